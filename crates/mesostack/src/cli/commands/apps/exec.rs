//! `mesostack apps exec`: a command in a task, over SSH or with the login of a team.

use std::io::{self, ErrorKind, IsTerminal};

use mesos::RunSpec;
use mesostack_apps::{Client, SessionTerminal, Task, exec_command, refuse_schedule};
use remote::{StandardStreams, with_standard_streams};

use super::{ObservedCluster, Opened, TIMEOUT, no_task, task_choice, tasks};
use crate::cli::{commands::ssh, run::Run, terminal::report::UserError, usage::exit::Exit};

pub(super) async fn exec(
    run: &Run,
    Opened { client, of_operator, .. }: &Opened,
    of: &RunSpec,
    name: Option<&str>,
    command: Vec<String>,
) -> miette::Result<Exit> {
    refuse_schedule(of)?;
    if command.is_empty() && run.options.json {
        return Err(UserError::new("a shell has no JSON", "add a command, or leave out --json").into());
    }
    let mut running = tasks(run, client, of, name).await?;
    running.retain(|task| task.on_agent.state == "TASK_RUNNING");
    let names = Vec::from_iter(running.iter().map(|task| task.name.as_str()));
    let position = name.map_or(0, |name| task_choice::choose(of.kind, name, &names));
    let task = running.get(position).ok_or_else(|| no_task(of, "running task", name))?;
    if running.len() > 1 {
        run.print_note(&format!("in task {} on {}; --task chooses another one", task.name, task.host));
    }
    let has_terminal = !run.options.json && io::stdin().is_terminal() && io::stdout().is_terminal();
    let command = if command.is_empty() { vec!["sh".to_owned()] } else { command };
    match of_operator {
        Some(known) => over_ssh(run, known, task, &command, has_terminal).await,
        None if run.options.json => with_login_for_json(run, client, task, &command).await,
        None => with_login(run, client, task, &command, has_terminal).await,
    }
}

async fn over_ssh(
    run: &Run,
    ObservedCluster { cluster, observed }: &ObservedCluster,
    task: &Task,
    command: &[String],
    has_terminal: bool,
) -> miette::Result<Exit> {
    let command = exec_command(task, command, has_terminal);
    let node = cluster.parse_node_name(&task.host)?;
    let nodes = cluster.nodes()?;
    let endpoint = cluster.existing_endpoint(observed, node)?;
    let session = run.within(TIMEOUT, cluster.reach(&nodes, &endpoint, run.deadline(TIMEOUT))).await?;
    run.progress.finish();
    if run.options.json {
        return ssh::run_for_json(run, &task.host, session, &command).await;
    }
    let program = if has_terminal {
        ssh::RemoteProgram::CommandOnTerminal(&command)
    } else {
        ssh::RemoteProgram::Command(&command)
    };
    ssh::attach_to(run, &task.host, session, program).await
}

async fn with_login(
    run: &Run,
    client: &Client,
    task: &Task,
    command: &[String],
    has_terminal: bool,
) -> miette::Result<Exit> {
    run.progress.finish();
    let attached = with_standard_streams(has_terminal, |streams| async move {
        let StandardStreams { terminal, input, output, errors, resizes } = streams;
        let (kind, size) = terminal.unzip();
        let opening = async { client.ticket_for_command(task, command, kind.as_deref()).await?.open().await };
        let session = run.within(TIMEOUT, opening).await?;
        let terminal = size.map(|size| SessionTerminal { size, resizes });
        Ok::<_, miette::Report>(session.attach(input, output, errors, terminal).await)
    });
    // With a terminal, Ctrl-C goes to the task. Without one, it stops this command.
    let Some(attached) = run.stop.run_until_cancelled(attached).await else { return Ok(Exit::Interrupted) };
    match attached.map_err(ended)?? {
        // The reader of the output has enough, as in `… | head`.
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(Exit::Done),
        status => Ok(ssh::exit(status.map_err(ended)?.into())),
    }
}

async fn with_login_for_json(
    run: &Run,
    client: &Client,
    task: &Task,
    command: &[String],
) -> miette::Result<Exit> {
    let mut output = Vec::new();
    let mut errors = Vec::new();
    let running = async {
        let session = client.ticket_for_command(task, command, None).await?.open().await?;
        Ok(session.attach(tokio::io::empty(), &mut output, &mut errors, None).await.map_err(ended)?)
    };
    let status = run.within(ssh::JSON_TIMEOUT, running).await?;
    let [stdout, stderr] = [output, errors].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    ssh::Answer { node: task.host.clone(), status: Some(status.into()), stdout, stderr }.print(run)
}

fn ended(error: io::Error) -> UserError {
    let help = "the command has ended with it. A change of the cluster's logins ends all such connections: run the command again";
    UserError::new("the connection to the task has ended", help).caused_by(error)
}
