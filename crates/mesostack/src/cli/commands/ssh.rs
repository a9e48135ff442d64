//! `mesostack ssh`: opens a shell on a node, or runs a command there.

use std::{io::ErrorKind, time::Duration};

use remote::{ExitStatus, Session};
use serde::Serialize;

use crate::cli::{
    arguments,
    cluster::Cluster,
    run::Run,
    terminal::report::{ErrorContext, UserError},
    usage::exit::Exit,
};

/// Time limit for the connection. The session itself has no limit.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for a command whose output is collected for JSON.
pub(super) const JSON_TIMEOUT: Duration = Duration::from_secs(60 * 60);

/// The result of a command as JSON.
#[derive(Debug, Serialize)]
pub(super) struct Answer {
    pub(super) node: String,
    /// Exit status of the command; null if a signal ended it.
    pub(super) status: Option<u32>,
    pub(super) stdout: String,
    pub(super) stderr: String,
}

impl Answer {
    /// Prints the document, and returns the command's exit status.
    pub(super) fn print(&self, run: &Run) -> miette::Result<Exit> {
        run.print_answer(self, String::new)?;
        Ok(exit(self.status.unwrap_or(u32::MAX)))
    }
}

pub(super) async fn ssh(run: &Run, arguments: arguments::Ssh) -> miette::Result<Exit> {
    if let Some(fingerprint) = &arguments.restore_host_key {
        return run.within(2 * TIMEOUT, restore_host_key(run, &arguments.node, fingerprint.trim())).await;
    }
    // Like ssh, this joins the words, and the node's shell parses them.
    let command = (!arguments.command.is_empty()).then(|| arguments.command.join(" "));
    match command {
        Some(command) if run.options.json => {
            run_for_json(run, &arguments.node, connect(run, &arguments.node).await?, &command).await
        }
        None if run.options.json => {
            Err(UserError::new("a shell has no JSON", "add a command, or leave out --json").into())
        }
        command => attach(run, &arguments.node, command.as_deref()).await,
    }
}

async fn restore_host_key(run: &Run, node: &str, fingerprint: &str) -> miette::Result<Exit> {
    let (cluster, observed) = Cluster::open_existing(run).await?;
    let at = cluster.existing_endpoint(&observed, cluster.parse_node_name(node)?)?;
    let nodes = cluster.nodes()?;
    let shown_key = async || {
        nodes.shown_host_key(&at, run.deadline(TIMEOUT)).await.context("could not read the host key")
    };
    let shown = shown_key().await?;
    let changed = !at.host_key.accepts(&shown);
    if changed {
        if shown.fingerprint() != fingerprint {
            let message = format!("{node} shows the host key {}, and not the given one", shown.fingerprint());
            return Err(UserError::new(
                message,
                "compare that key with the key on the machine's console in CloudStack",
            )
            .into());
        }
        nodes
            .restore_host_key(&at, shown, run.deadline(TIMEOUT))
            .await
            .context("could not restore the host key")?;
        if !at.host_key.accepts(&shown_key().await?) {
            let message = format!("the machine that answers for {node} does not have the node's host key");
            return Err(UserError::new(
                message,
                format!("check in CloudStack to which machine the node's address and port lead. `mesostack replace {node}` gives the node a new machine"),
            )
            .into());
        }
    }
    let answer = serde_json::json!({ "node": node, "changed": changed });
    run.print_answer(&answer, || {
        format!("{node} has its recorded host key; `mesostack apply` makes it keep that key")
    })?;
    Ok(Exit::Done)
}

async fn connect(run: &Run, node: &str) -> miette::Result<Session> {
    let deadline = run.deadline(TIMEOUT);
    let connecting = async { Cluster::open(run).await?.connect_to_node(node, deadline).await };
    let session = run.run_cancellable(deadline, connecting).await?;
    run.progress.finish();
    Ok(session)
}

/// Runs a command, or a shell, with the standard streams of this process.
pub(super) async fn attach(run: &Run, node: &str, command: Option<&str>) -> miette::Result<Exit> {
    let program = command.map_or(RemoteProgram::Shell, RemoteProgram::Command);
    attach_to(run, node, connect(run, node).await?, program).await
}

/// The program to which the standard streams are attached.
#[derive(Clone, Copy)]
pub(super) enum RemoteProgram<'a> {
    Shell,
    Command(&'a str),
    CommandOnTerminal(&'a str),
}

/// Runs a command or a shell in a session.
pub(super) async fn attach_to(
    run: &Run,
    node: &str,
    session: Session,
    program: RemoteProgram<'_>,
) -> miette::Result<Exit> {
    let ended = async {
        let deadline = run.deadline(TIMEOUT);
        match program {
            RemoteProgram::Shell => session.interactive(None, deadline).await,
            RemoteProgram::Command(command) => session.interactive(Some(command), deadline).await,
            RemoteProgram::CommandOnTerminal(command) => session.on_terminal(command, deadline).await,
        }
    };
    let status = tokio::select! {
        // With a terminal, Ctrl-C goes to the node. Without one, it stops this command.
        () = run.stop.cancelled() => return Ok(Exit::Interrupted),
        status = ended => status,
    };
    let status = match status {
        // The reader of the output has enough, as in `… | head`.
        Err(remote::Error::Terminal { source }) if source.kind() == ErrorKind::BrokenPipe => {
            return Ok(Exit::Done);
        }
        status => status.context(format!("the connection to {node} ended"))?,
    };
    session.close().await;
    match status {
        ExitStatus::Code(code) => Ok(exit(code)),
        signal @ ExitStatus::Signal(_) => Err(UserError::new(
            format!("the command was {signal}"),
            "the journal of the node can show the reason: journalctl",
        )
        .into()),
    }
}

/// Runs a command, and prints its output and its exit status as one document.
pub(super) async fn run_for_json(
    run: &Run,
    node: &str,
    session: Session,
    command: &str,
) -> miette::Result<Exit> {
    let deadline = run.deadline(JSON_TIMEOUT);
    let ended = run.run_cancellable(deadline, async {
        let command = remote::Command::new(command);
        session.run(&command, deadline, |_, _| ()).await.context(format!("the connection to {node} ended"))
    });
    let output = ended.await?;
    let status = match &output.status {
        ExitStatus::Code(code) => Some(*code),
        ExitStatus::Signal(_) => None,
    };
    let stdout = output.stdout_text();
    let stderr = output.stderr_text();
    Answer { node: node.to_owned(), status, stdout, stderr }.print(run)
}

pub(super) fn exit(status: u32) -> Exit {
    match status {
        0 => Exit::Done,
        status => Exit::Command(u8::try_from(status).unwrap_or(u8::MAX)),
    }
}
