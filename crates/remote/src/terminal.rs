//! Shells and interactive commands.
//!
//! [`Session::attach`] connects any streams to a shell or command. [`Session::interactive`] uses the local
//! terminal, and restores its mode afterwards.

use std::{
    convert::Infallible,
    io::{self, Read},
    os::fd::{AsFd, OwnedFd},
    pin::Pin,
    task::{Context, Poll, ready},
};

use russh::{ChannelMsg, Pty};
use rustix::{
    fs::{Mode, OFlags},
    termios::{self, OptionalActions, Termios},
};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf, unix::AsyncFd},
    signal::unix::{SignalKind, signal},
    sync::mpsc,
    time::Instant,
};

use crate::{
    Error, ExitStatus, Session,
    command::{Writer, signal_text},
    error::with_deadline,
};

/// Size of a terminal, in characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TerminalSize {
    pub columns: u16,
    pub rows: u16,
}

/// Command and terminal to attach to.
#[derive(Clone, Debug, Default)]
pub struct Attachment {
    /// Command line for the user's shell. `None` starts the login shell.
    pub command: Option<String>,
    /// Terminal type (as in `TERM`) and size. `None` uses pipes without a terminal.
    pub terminal: Option<(String, TerminalSize)>,
}

impl Session {
    /// Connects the streams to a shell or command until it ends. `resizes` receives new sizes of the
    /// terminal. `deadline` only limits the start.
    ///
    /// # Errors
    /// [`Error::Deadline`] if it does not start in time. [`Error::Closed`] if the connection ends first.
    /// [`Error::Protocol`] if the server refuses it. [`Error::Terminal`] if its output cannot be written to
    /// `stdout` or `stderr`.
    pub async fn attach(
        &self,
        attachment: &Attachment,
        mut stdin: impl AsyncRead + Unpin + Send,
        mut stdout: impl AsyncWrite + Unpin + Send,
        mut stderr: impl AsyncWrite + Unpin + Send,
        mut resizes: mpsc::Receiver<TerminalSize>,
        deadline: Instant,
    ) -> Result<ExitStatus, Error> {
        const DOING: &str = "open a shell";
        let failed = |source| Error::from_russh(self.target(), DOING, source);
        let local = |source| Error::Terminal { source };
        let (_place, mut reader, writer) = with_deadline(deadline, self.target(), DOING, async {
            let place = self.commands().acquire().await;
            let (reader, half) = self.open_channel(DOING).await?.split();
            let writer = Writer::new(half);
            if let Some((kind, size)) = &attachment.terminal {
                let (columns, rows) = (u32::from(size.columns), u32::from(size.rows));
                let modes = [(Pty::TTY_OP_ISPEED, 38_400), (Pty::TTY_OP_OSPEED, 38_400)];
                writer.half.request_pty(false, kind, columns, rows, 0, 0, &modes).await.map_err(failed)?;
            }
            match &attachment.command {
                Some(command) => writer.half.exec(true, command.as_str()).await,
                None => writer.half.request_shell(true).await,
            }
            .map_err(failed)?;
            Ok((place, reader, writer))
        })
        .await?;

        // Input is sent separately, so that a machine that does not read it can still send output.
        let input = async {
            let mut buffer = vec![0; 16 * 1024];
            loop {
                match stdin.read(&mut buffer).await {
                    Ok(0) | Err(_) => break,
                    Ok(length) => {
                        if writer.half.data_bytes(buffer[..length].to_vec()).await.is_err() {
                            break;
                        }
                    }
                }
            }
            let _ = writer.half.eof().await;
            std::future::pending::<Infallible>().await
        };
        let sizes = async {
            while let Some(size) = resizes.recv().await {
                let (columns, rows) = (u32::from(size.columns), u32::from(size.rows));
                let _ = writer.half.window_change(columns, rows, 0, 0).await;
            }
            std::future::pending::<Infallible>().await
        };
        let output = async {
            let mut status = None;
            while let Some(message) = reader.wait().await {
                match message {
                    ChannelMsg::Data { data } => {
                        stdout.write_all(&data).await.map_err(local)?;
                        stdout.flush().await.map_err(local)?;
                    }
                    ChannelMsg::ExtendedData { data, ext: 1 } => {
                        stderr.write_all(&data).await.map_err(local)?;
                        stderr.flush().await.map_err(local)?;
                    }
                    ChannelMsg::ExitStatus { exit_status } => status = Some(ExitStatus::Code(exit_status)),
                    ChannelMsg::ExitSignal { signal_name, .. } => {
                        status = Some(ExitStatus::Signal(signal_text(&signal_name)));
                    }
                    ChannelMsg::Failure | ChannelMsg::Close => break,
                    _ => {}
                }
            }
            status.ok_or_else(|| Error::Closed { target: self.target().to_string(), doing: DOING })
        };
        let ended = tokio::select! {
            ended = output => ended,
            never = input => match never {},
            never = sizes => match never {},
        };
        if ended.is_ok() {
            writer.done();
        }
        ended
    }

    /// Starts a login shell in the local terminal. With a command, runs it with this process's standard
    /// streams and without a terminal. `deadline` only limits the start.
    ///
    /// # Errors
    /// [`Error::Terminal`] if the local terminal cannot be used. Otherwise the errors of [`Session::attach`].
    ///
    /// # Example
    ///
    /// ```no_run
    /// # async fn example(session: remote::Session) -> Result<(), remote::Error> {
    /// use std::time::Duration;
    ///
    /// let deadline = tokio::time::Instant::now() + Duration::from_secs(10);
    /// let status = session.interactive(None, deadline).await?;
    /// println!("{status}");
    /// # Ok(())
    /// # }
    /// ```
    pub async fn interactive(&self, command: Option<&str>, deadline: Instant) -> Result<ExitStatus, Error> {
        self.attach_standard_streams(command, command.is_none(), deadline).await
    }

    /// Runs a command like [`interactive`](Self::interactive), and gives it a terminal if this process reads from one.
    ///
    /// # Errors
    /// The same as [`interactive`](Self::interactive).
    pub async fn on_terminal(&self, command: &str, deadline: Instant) -> Result<ExitStatus, Error> {
        self.attach_standard_streams(Some(command), true, deadline).await
    }

    async fn attach_standard_streams(
        &self,
        command: Option<&str>,
        wants_terminal: bool,
        deadline: Instant,
    ) -> Result<ExitStatus, Error> {
        let attached = with_standard_streams(wants_terminal, |streams| async move {
            let StandardStreams { terminal, input, output, errors, resizes } = streams;
            let attachment = Attachment { command: command.map(str::to_owned), terminal };
            self.attach(&attachment, input, output, errors, resizes, deadline).await
        });
        attached.await.map_err(|source| Error::Terminal { source })?
    }
}

/// The standard streams of this process, for a remote command.
#[expect(missing_debug_implementations, reason = "the input is a trait object")]
pub struct StandardStreams {
    /// Type and size of the terminal, if the streams are those of a terminal in raw mode.
    pub terminal: Option<(String, TerminalSize)>,
    /// Standard input.
    pub input: Box<dyn AsyncRead + Unpin + Send>,
    /// Standard output, without a buffer.
    pub output: tokio::fs::File,
    /// Standard error, without a buffer.
    pub errors: tokio::fs::File,
    /// New sizes of the terminal.
    pub resizes: mpsc::Receiver<TerminalSize>,
}

/// Lends the standard streams to a remote command. If it `wants_terminal` and this process reads from one, that terminal is in raw
/// mode meanwhile.
///
/// # Errors
/// The local terminal cannot be used, or a signal has ended the command on a terminal.
pub async fn with_standard_streams<F: Future>(
    wants_terminal: bool,
    attach: impl FnOnce(StandardStreams) -> F,
) -> io::Result<F::Output> {
    let (announce, resizes) = mpsc::channel(4);
    let output = unbuffered(io::stdout())?;
    let errors = unbuffered(io::stderr())?;
    if !wants_terminal || !termios::isatty(io::stdin()) {
        drop(announce);
        let input = Box::new(piped_stdin());
        return Ok(attach(StandardStreams { terminal: None, input, output, errors, resizes }).await);
    }
    let input = Box::new(Keyboard::open()?);
    let kind = std::env::var("TERM").unwrap_or_else(|_| "xterm".to_owned());
    let terminal = Some((kind, terminal_size()?));
    let mut resized = signal(SignalKind::window_change())?;
    let mut ended = signal(SignalKind::terminate())?;
    let mut hung_up = signal(SignalKind::hangup())?;
    let sizes = async {
        while resized.recv().await.is_some() {
            if let Ok(size) = terminal_size() {
                let _ = announce.send(size).await;
            }
        }
        std::future::pending::<Infallible>().await
    };
    let _raw = RawMode::enter()?;
    tokio::select! {
        status = attach(StandardStreams { terminal, input, output, errors, resizes }) => Ok(status),
        never = sizes => match never {},
        _ = ended.recv() => Err(io::ErrorKind::Interrupted.into()),
        _ = hung_up.recv() => Err(io::ErrorKind::Interrupted.into()),
    }
}

/// Opens an output stream of this process without the line buffer, which would delay prompts.
fn unbuffered(stream: impl AsFd) -> io::Result<tokio::fs::File> {
    Ok(tokio::fs::File::from_std(std::fs::File::from(stream.as_fd().try_clone_to_owned()?)))
}

fn terminal_size() -> io::Result<TerminalSize> {
    let size = termios::tcgetwinsize(io::stdin())?;
    // Some terminals do not know their size and report 0.
    let or = |value, otherwise| if value == 0 { otherwise } else { value };
    Ok(TerminalSize { columns: or(size.ws_col, 80), rows: or(size.ws_row, 24) })
}

/// Sets the local terminal to raw mode, and restores it when dropped.
struct RawMode {
    before: Termios,
}

impl RawMode {
    fn enter() -> io::Result<Self> {
        let before = termios::tcgetattr(io::stdin())?;
        let mut raw = before.clone();
        raw.make_raw();
        termios::tcsetattr(io::stdin(), OptionalActions::Now, &raw)?;
        Ok(Self { before })
    }
}

impl Drop for RawMode {
    fn drop(&mut self) {
        let _ = termios::tcsetattr(io::stdin(), OptionalActions::Drain, &self.before);
    }
}

/// The controlling terminal, read without a blocking thread. Such a thread would take the next key after the
/// end of the session.
struct Keyboard {
    terminal: AsyncFd<OwnedFd>,
}

impl Keyboard {
    fn open() -> io::Result<Self> {
        // The terminal is opened again, because a non-blocking standard input would also affect the shell
        // that started this process.
        let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
        let terminal = rustix::fs::open("/dev/tty", flags, Mode::empty())?;
        #[expect(deprecated, reason = "its danger is a type whose descriptor changes; an OwnedFd's does not")]
        let terminal = AsyncFd::new(terminal)?;
        Ok(Self { terminal })
    }
}

impl AsyncRead for Keyboard {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        loop {
            let mut ready = ready!(self.terminal.poll_read_ready(cx))?;
            let read = ready.try_io(|terminal| {
                rustix::io::read(terminal.get_ref(), buf.initialize_unfilled()).map_err(io::Error::from)
            });
            match read {
                Ok(length) => {
                    buf.advance(length?);
                    return Poll::Ready(Ok(()));
                }
                Err(_would_block) => {}
            }
        }
    }
}

/// Reads standard input in a thread that the runtime does not wait for, because the command may end before
/// its input does.
fn piped_stdin() -> impl AsyncRead + Unpin + Send {
    let (mut writer, reader) = tokio::io::duplex(64 * 1024);
    let (pass, mut passed) = mpsc::channel::<Vec<u8>>(4);
    std::thread::spawn(move || {
        let mut buffer = vec![0; 16 * 1024];
        loop {
            match io::stdin().read(&mut buffer) {
                Ok(0) => break,
                Ok(length) => {
                    if pass.blocking_send(buffer[..length].to_vec()).is_err() {
                        break;
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(_) => break,
            }
        }
    });
    tokio::spawn(async move {
        while let Some(bytes) = passed.recv().await {
            if writer.write_all(&bytes).await.is_err() {
                break;
            }
        }
    });
    reader
}
