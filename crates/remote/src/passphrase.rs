//! Passphrases, typed on the terminal without being shown.

use std::{
    fs::{File, OpenOptions},
    io::{self, BufRead, BufReader, Write},
};

use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};
use secrecy::SecretString;
use tokio::sync::oneshot;
use zeroize::Zeroizing;

/// Asks for a passphrase on the terminal of this process. Returns `None` if it has none, or if the answer is empty.
///
/// Drop the future to stop waiting. The terminal then shows typed text again.
///
/// # Errors
/// The terminal cannot be used.
pub async fn ask_passphrase(question: &str) -> io::Result<Option<SecretString>> {
    let Ok(mut terminal) = OpenOptions::new().read(true).write(true).open("/dev/tty") else {
        return Ok(None);
    };
    let _hidden = HiddenInput::start(terminal.try_clone()?)?;
    write!(terminal, "{question} ")?;
    // The read blocks, so it has its own thread. Nobody waits for it after an interruption.
    let (answer, answered) = oneshot::channel();
    let input = terminal.try_clone()?;
    std::thread::spawn(move || {
        let mut line = Zeroizing::new(String::new());
        let _ = answer.send(BufReader::new(input).read_line(&mut line).map(|_| line));
    });
    let line = answered.await.map_err(io::Error::other)??;
    let line = line.trim_end_matches(['\r', '\n']);
    Ok((!line.is_empty()).then(|| SecretString::from(line)))
}

/// Hides what is typed until it is dropped.
struct HiddenInput {
    terminal: File,
    before: Termios,
}

impl HiddenInput {
    fn start(terminal: File) -> io::Result<Self> {
        let before = tcgetattr(&terminal)?;
        let mut hidden = before.clone();
        hidden.local_modes.remove(LocalModes::ECHO);
        tcsetattr(&terminal, OptionalActions::Flush, &hidden)?;
        Ok(Self { terminal, before })
    }
}

impl Drop for HiddenInput {
    fn drop(&mut self) {
        let _ = tcsetattr(&self.terminal, OptionalActions::Now, &self.before);
        // The terminal has shown neither Enter nor Ctrl-C, so the cursor is still behind the question.
        let _ = writeln!(self.terminal);
    }
}
