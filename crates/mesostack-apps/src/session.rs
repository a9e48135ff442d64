//! A command in a team's task, or a connection to one of its ports, through the gateway.
//!
//! The agents' program `confinement` is the other end. Its `frames.py` describes the frames.

use std::{convert::Infallible, io};

use mesos::{Agent, Error, Stream};
use mesostack_messages::UserError;
use mesostack_node::one_line;
use miette::{Report, Result};
use remote::TerminalSize;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    sync::mpsc,
};

use super::{Client, Task, client::soon};

const PROTOCOL: &str = "mesostack-session";
/// The kinds of frames.
const INPUT: u8 = 0;
const SIZE: u8 = 1;
const OUTPUT: u8 = 2;
const ERRORS: u8 = 3;
const EXIT: u8 = 4;
/// The largest content of a frame.
const MAX_BYTES: usize = 1 << 16;

/// An agent's permission for a session. That for a command serves once, and that for a port for some minutes.
#[derive(Clone)]
#[expect(missing_debug_implementations, reason = "the name is a secret")]
pub struct Ticket {
    agent: Agent,
    name: String,
}

/// The connection of a session.
#[expect(missing_debug_implementations, reason = "the stream is a trait object")]
pub struct TaskSession(Box<dyn Stream>);

impl Client {
    /// Asks for a command in a task. `terminal` is the type of the terminal that the command gets.
    ///
    /// # Errors
    /// The gateway or the agent refuses, or does not answer.
    pub async fn ticket_for_command(
        &self,
        task: &Task,
        command: &[String],
        terminal: Option<&str>,
    ) -> Result<Ticket> {
        let body = json!({ "command": command, "terminal": terminal });
        self.ticket(task, &format!("/exec?task={}", task.on_agent.id), body).await
    }

    /// Asks for connections to a port in a task's network.
    ///
    /// # Errors
    /// The gateway or the agent refuses, or does not answer.
    pub async fn ticket_for_port(&self, task: &Task, port: u16) -> Result<Ticket> {
        self.ticket(task, &format!("/open?task={}&port={port}", task.on_agent.id), json!({})).await
    }

    async fn ticket(&self, task: &Task, path: &str, mut body: Value) -> Result<Ticket> {
        body["container"] = json!(task.on_agent.docker_container);
        let agent = self.gateway.agent(task.address);
        match agent.post_to_page(path, &body, soon()).await {
            Ok(name) => Ok(Ticket { agent, name }),
            Err(error) => Err(refusal(error, self.advice_on_outdated_nodes().await)),
        }
    }
}

fn refusal(error: Error, advice: Option<&str>) -> Report {
    let advice = advice.unwrap_or("`mesostack apps show ID` lists the tasks and their ports");
    match error {
        Error::Status { status: 403 | 409, text, .. } => {
            UserError::new(format!("the task cannot be entered: {}", one_line(&text)), advice).into()
        }
        error => UserError::new("the task cannot be entered", advice).caused_by(error).into(),
    }
}

impl Ticket {
    /// Starts the command, or connects to the port.
    ///
    /// # Errors
    /// The ticket has ended, the task has ended, or the agent does not answer.
    pub async fn open(&self) -> Result<TaskSession> {
        let upgraded = self.agent.upgrade(&format!("/sessions/{}", self.name), PROTOCOL, soon()).await;
        upgraded.map(TaskSession).map_err(|error| refusal(error, None))
    }
}

/// The terminal of a session: its first size, and later ones.
#[derive(Debug)]
pub struct SessionTerminal {
    pub size: TerminalSize,
    pub resizes: mpsc::Receiver<TerminalSize>,
}

impl TaskSession {
    /// Passes the streams on until the command ends, or the task closes its connection. Returns the exit status.
    ///
    /// # Errors
    /// The connection has ended before, or an output cannot be written.
    pub async fn attach(
        self,
        input: impl AsyncRead + Unpin,
        output: impl AsyncWrite + Unpin,
        errors: impl AsyncWrite + Unpin,
        terminal: Option<SessionTerminal>,
    ) -> io::Result<u8> {
        let (from_agent, to_agent) = tokio::io::split(self.0);
        // A command can end without reading its input, so only the agent's frames decide the result.
        let sending = async {
            let _ = send(to_agent, input, terminal).await;
            std::future::pending::<Infallible>().await
        };
        tokio::select! {
            status = receive(from_agent, output, errors) => status,
            never = sending => match never {},
        }
    }
}

async fn send(
    mut to_agent: impl AsyncWrite + Unpin,
    mut input: impl AsyncRead + Unpin,
    terminal: Option<SessionTerminal>,
) -> io::Result<()> {
    let mut resizes = match terminal {
        Some(SessionTerminal { size, resizes }) => {
            write_size(&mut to_agent, size).await?;
            resizes
        }
        None => mpsc::channel(1).1,
    };
    let mut buffer = vec![0; MAX_BYTES];
    loop {
        tokio::select! {
            Some(size) = resizes.recv() => write_size(&mut to_agent, size).await?,
            read = input.read(&mut buffer) => {
                let length = read.unwrap_or(0);
                write_frame(&mut to_agent, INPUT, &buffer[..length]).await?;
                if length == 0 {
                    return Ok(());
                }
            }
        }
    }
}

async fn write_size(to_agent: &mut (impl AsyncWrite + Unpin), size: TerminalSize) -> io::Result<()> {
    write_frame(to_agent, SIZE, &[size.rows.to_be_bytes(), size.columns.to_be_bytes()].concat()).await
}

async fn write_frame(to_agent: &mut (impl AsyncWrite + Unpin), kind: u8, content: &[u8]) -> io::Result<()> {
    let length = u32::try_from(content.len()).map_err(io::Error::other)?;
    to_agent.write_all(&[&[kind][..], &length.to_be_bytes(), content].concat()).await?;
    to_agent.flush().await
}

async fn receive(
    mut from_agent: impl AsyncRead + Unpin,
    mut output: impl AsyncWrite + Unpin,
    mut errors: impl AsyncWrite + Unpin,
) -> io::Result<u8> {
    let mut buffer = vec![0; MAX_BYTES];
    let invalid = || io::Error::new(io::ErrorKind::InvalidData, "the agent has sent an unknown frame");
    loop {
        let kind = from_agent.read_u8().await?;
        let length = usize::try_from(from_agent.read_u32().await?).map_err(io::Error::other)?;
        let content = buffer.get_mut(..length).ok_or_else(invalid)?;
        from_agent.read_exact(content).await?;
        match (kind, &*content) {
            (OUTPUT, content) => pass_on(&mut output, content).await?,
            (ERRORS, content) => pass_on(&mut errors, content).await?,
            (EXIT, [status]) => return Ok(*status),
            _ => return Err(invalid()),
        }
    }
}

async fn pass_on(to: &mut (impl AsyncWrite + Unpin), content: &[u8]) -> io::Result<()> {
    to.write_all(content).await?;
    to.flush().await
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the result, the two outputs, and what the agent gets.
    async fn exchange(input: &[u8], of_agent: &[u8]) -> (Result<u8, io::ErrorKind>, [Vec<u8>; 3]) {
        let (own, mut agent) = tokio::io::duplex(MAX_BYTES);
        let [mut output, mut errors, mut sent] = [Vec::new(), Vec::new(), vec![0; 9 + 5 + input.len() + 5]];
        let terminal =
            SessionTerminal { size: TerminalSize { columns: 258, rows: 3 }, resizes: mpsc::channel(1).1 };
        let attached = TaskSession(Box::new(own)).attach(input, &mut output, &mut errors, Some(terminal));
        let answering = async {
            agent.read_exact(&mut sent).await.unwrap();
            agent.write_all(of_agent).await.unwrap();
            agent.shutdown().await.unwrap();
        };
        let (status, ()) = tokio::join!(attached, answering);
        (status.map_err(|error| error.kind()), [output, errors, sent])
    }

    #[tokio::test]
    async fn a_session_passes_each_stream_and_ends_with_the_exit_status() {
        let of_agent = b"\x02\0\0\0\x01a\x02\0\0\0\0\x03\0\0\0\x01b\x04\0\0\0\x01\x07";
        let sent = b"\x01\0\0\0\x04\0\x03\x01\x02\0\0\0\0\x02in\0\0\0\0\0";
        assert_eq!(exchange(b"in", of_agent).await, (Ok(7), [b"a".to_vec(), b"b".to_vec(), sent.to_vec()]));
    }

    #[tokio::test]
    async fn a_connection_that_ends_without_a_status_is_no_success() {
        assert_eq!(exchange(b"in", b"\x02\0\0\0\x01a").await.0, Err(io::ErrorKind::UnexpectedEof));
        assert_eq!(exchange(b"in", b"\x02\xff\0\0\0").await.0, Err(io::ErrorKind::InvalidData));
    }
}
