//! Scripts that run on a machine: their input, their output and their exit status.

use std::{fmt, time::Duration};

use russh::{ChannelMsg, ChannelReadHalf, ChannelWriteHalf, Sig, client::Msg};
use tokio::time::Instant;

use crate::{Error, Session, error::with_deadline};

/// Additional time of the deadline on the machine, so that the local deadline is reported first.
const REMOTE_GRACE: Duration = Duration::from_secs(2);

/// A bash script to run on a machine, without the user's start-up files. The script is sent over the
/// connection and not as an argument, because every user can read a process's arguments.
///
/// ```
/// let command = remote::Command::new("systemctl restart nginx").as_root();
/// ```
#[derive(Clone)]
pub struct Command {
    script: String,
    stdin: Vec<u8>,
    as_root: bool,
}

impl Command {
    /// Creates a command that runs the script as the user of the session.
    pub fn new(script: impl Into<String>) -> Self {
        Self { script: script.into(), stdin: Vec::new(), as_root: false }
    }

    /// Runs the script as root, with `sudo -n` if the user is not root.
    #[must_use]
    pub fn as_root(mut self) -> Self {
        self.as_root = true;
        self
    }

    /// Sets the standard input of the script. It is empty by default.
    #[must_use]
    pub fn stdin(mut self, bytes: impl Into<Vec<u8>>) -> Self {
        self.stdin = bytes.into();
        self
    }

    /// Command line for sshd. It reads the script from the first line of its input. `timeout` limits it on
    /// the machine as well, because closing a connection does not end root's processes.
    pub(crate) fn line(&self, user: &str, remaining: Duration) -> String {
        let sudo = if self.as_root && user != "root" { "sudo -n " } else { "" };
        let seconds = (remaining + REMOTE_GRACE).as_secs() + 1;
        // The line has no line break, because the user's login shell can be csh.
        let reader = shell_quote(include_str!("scripts/read-script.sh").trim_end());
        format!("exec {sudo}timeout -k 5 {seconds} bash --noprofile --norc -c {reader}")
    }

    /// Complete input: the script as one line, then its standard input.
    pub(crate) fn input(&self) -> Vec<u8> {
        let mut input = base64(self.script.as_bytes()).into_bytes();
        input.push(b'\n');
        input.extend_from_slice(&self.stdin);
        input
    }
}

impl fmt::Debug for Command {
    /// Omits the standard input, because it may contain secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Command")
            .field("script", &self.script)
            .field("stdin", &format_args!("{} bytes", self.stdin.len()))
            .field("as_root", &self.as_root)
            .finish()
    }
}

/// Source of an output line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum OutputStream {
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
}

/// Exit status of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExitStatus {
    /// The command exited with this status.
    Code(u32),
    /// A signal such as `KILL` ended the command.
    Signal(String),
}

impl ExitStatus {
    /// Returns true if the exit status is 0.
    pub fn success(&self) -> bool {
        matches!(self, Self::Code(0))
    }
}

impl fmt::Display for ExitStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Code(code) => write!(f, "exit status {code}"),
            Self::Signal(name) => write!(f, "killed by SIG{name}"),
        }
    }
}

/// Result of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    pub status: ExitStatus,
    /// Complete standard output.
    pub stdout: Vec<u8>,
    /// Complete standard error.
    pub stderr: Vec<u8>,
}

impl Output {
    /// Returns standard output as text. Invalid UTF-8 is replaced.
    pub fn stdout_text(&self) -> String {
        String::from_utf8_lossy(&self.stdout).into_owned()
    }

    /// Returns standard error as text. Invalid UTF-8 is replaced.
    pub fn stderr_text(&self) -> String {
        String::from_utf8_lossy(&self.stderr).into_owned()
    }

    /// Returns the last five lines of standard error, or of standard output if standard error is empty.
    /// Useful for error messages.
    pub fn last_lines(&self) -> String {
        let said = if self.stderr.trim_ascii().is_empty() { &self.stdout } else { &self.stderr };
        let said = String::from_utf8_lossy(said);
        let lines: Vec<&str> = said.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect();
        lines[lines.len().saturating_sub(5)..].join("; ")
    }
}

impl Session {
    /// Runs a script and waits until it ends. `on_line` is called with each line of output, without the line
    /// ending.
    ///
    /// Dropping the future closes the command's input and sends it the signal TERM. A command that runs as
    /// root ends at its deadline at the latest.
    ///
    /// # Errors
    /// [`Error::Deadline`] if the script has not ended by `deadline`. [`Error::Closed`] if the connection
    /// breaks. [`Error::Protocol`] if the server refuses the command. An exit status other than 0 is not an
    /// error.
    ///
    /// # Example
    ///
    /// ```no_run
    /// # async fn example(session: remote::Session) -> Result<(), remote::Error> {
    /// use std::time::Duration;
    ///
    /// let deadline = tokio::time::Instant::now() + Duration::from_secs(10);
    /// let output = session.run(&remote::Command::new("uptime"), deadline, |_, _| ()).await?;
    /// println!("{}", output.stdout_text());
    /// # Ok(())
    /// # }
    /// ```
    pub async fn run(
        &self,
        command: &Command,
        deadline: Instant,
        mut on_line: impl FnMut(OutputStream, &str) + Send,
    ) -> Result<Output, Error> {
        const DOING: &str = "run a command";
        with_deadline(deadline, self.target(), DOING, async {
            let _place = self.commands().acquire().await;
            let remaining = deadline.saturating_duration_since(Instant::now());
            let line = command.line(&self.target().user, remaining);
            let (mut reader, writer) = self.execute(&line, DOING).await?;
            let input = command.input();
            let send_input = async {
                // A command may end without reading all of its input. Only its exit status counts.
                let _ = writer.half.data_bytes(input).await;
                let _ = writer.half.eof().await;
                std::future::pending::<()>().await;
            };
            let ended = tokio::select! {
                ended = collect(&mut reader, &mut on_line) => ended,
                () = send_input => None,
            };
            writer.done();
            ended.ok_or_else(|| Error::Closed { target: self.target().to_string(), doing: DOING })
        })
        .await
    }

    /// Runs a script as [`Session::run`] does, and fails if its exit status is not 0. `doing` names the
    /// operation in the error message.
    ///
    /// # Errors
    /// [`Error::Failed`] with the last lines of output if the exit status is not 0. Otherwise the errors of
    /// [`Session::run`].
    pub async fn run_checked(
        &self,
        doing: &str,
        command: &Command,
        deadline: Instant,
        on_line: impl FnMut(OutputStream, &str) + Send,
    ) -> Result<Output, Error> {
        let output = self.run(command, deadline, on_line).await?;
        if output.status.success() {
            return Ok(output);
        }
        Err(Error::Failed {
            target: self.target().to_string(),
            doing: doing.to_owned(),
            detail: output.last_lines(),
            status: output.status,
        })
    }

    pub(crate) async fn execute(
        &self,
        line: &str,
        doing: &'static str,
    ) -> Result<(ChannelReadHalf, Writer), Error> {
        let failed = |source| Error::from_russh(self.target(), doing, source);
        let channel = self.open_channel(doing).await?;
        let (reader, half) = channel.split();
        let writer = Writer::new(half);
        writer.half.exec(true, line).await.map_err(failed)?;
        Ok((reader, writer))
    }
}

/// Input of a running command. Dropping it before the command has ended sends the signal TERM.
pub(crate) struct Writer {
    pub(crate) half: std::sync::Arc<ChannelWriteHalf<Msg>>,
    running: bool,
}

impl Writer {
    pub(crate) fn new(half: ChannelWriteHalf<Msg>) -> Self {
        Self { half: std::sync::Arc::new(half), running: true }
    }

    /// Marks the command as ended.
    pub(crate) fn done(mut self) {
        self.running = false;
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        let half = std::sync::Arc::clone(&self.half);
        let running = self.running;
        // Without a runtime, the connection and the command have ended too.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(async move {
                if running {
                    let _ = half.signal(Sig::TERM).await;
                }
                let _ = half.close().await;
            });
        }
    }
}

/// Reads the output of a command until it ends. Returns `None` if the connection ends before the exit status
/// arrives.
async fn collect(
    reader: &mut ChannelReadHalf,
    on_line: &mut (impl FnMut(OutputStream, &str) + Send),
) -> Option<Output> {
    let mut status = None;
    let mut stdout = Lines::default();
    let mut stderr = Lines::default();
    while let Some(message) = reader.wait().await {
        match message {
            ChannelMsg::Data { data } => stdout.push(&data, |line| on_line(OutputStream::Stdout, line)),
            ChannelMsg::ExtendedData { data, ext: 1 } => {
                stderr.push(&data, |line| on_line(OutputStream::Stderr, line));
            }
            ChannelMsg::ExitStatus { exit_status } => status = Some(ExitStatus::Code(exit_status)),
            ChannelMsg::ExitSignal { signal_name, .. } => {
                status = Some(ExitStatus::Signal(signal_text(&signal_name)));
            }
            ChannelMsg::Failure | ChannelMsg::Close => break,
            _ => {}
        }
    }
    stdout.finish(|line| on_line(OutputStream::Stdout, line));
    stderr.finish(|line| on_line(OutputStream::Stderr, line));
    Some(Output { status: status?, stdout: stdout.all, stderr: stderr.all })
}

pub(crate) fn signal_text(signal: &Sig) -> String {
    match signal {
        Sig::Custom(name) => name.clone(),
        known => format!("{known:?}"),
    }
}

/// Splits received bytes into lines.
#[derive(Debug, Default)]
struct Lines {
    all: Vec<u8>,
    emitted: usize,
}

impl Lines {
    fn push(&mut self, bytes: &[u8], mut on_line: impl FnMut(&str)) {
        let mut from = self.all.len();
        self.all.extend_from_slice(bytes);
        while let Some(at) = self.all[from..].iter().position(|byte| *byte == b'\n') {
            let end = from + at;
            on_line(text(&self.all[self.emitted..end]).as_ref());
            self.emitted = end + 1;
            from = self.emitted;
        }
    }

    fn finish(&mut self, mut on_line: impl FnMut(&str)) {
        if self.emitted < self.all.len() {
            on_line(text(&self.all[self.emitted..]).as_ref());
            self.emitted = self.all.len();
        }
    }
}

fn text(line: &[u8]) -> std::borrow::Cow<'_, str> {
    String::from_utf8_lossy(line.strip_suffix(b"\r").unwrap_or(line))
}

/// Quotes text as one word of a shell script.
pub(crate) fn shell_quote(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

fn base64(bytes: &[u8]) -> String {
    use russh::keys::ssh_key::encoding::base64::{Base64, Encoding};
    Base64::encode_string(bytes)
}
