//! Asks for confirmation before something is changed or removed.

use std::io::{BufRead, IsTerminal, Write};

use super::report::{ErrorContext, UserError};
use crate::cli::{arguments::Confirmation, run::Run};

impl Confirmation {
    /// Asks for confirmation, unless `--yes` was given. Returns the answer, which is no in a dry run.
    /// The question names the zone and the cloud.
    ///
    /// # Errors
    /// There is no terminal, or the command was interrupted.
    pub(crate) async fn confirm(self, run: &Run, text: &str) -> miette::Result<bool> {
        if self.yes || run.is_dry_run {
            return Ok(!run.is_dry_run);
        }
        run.progress.finish();
        if !has_terminal() {
            // Some commands name their effects only in the question.
            run.print_note(text);
        }
        let location = run.location().map(|location| format!(" ({location})")).unwrap_or_default();
        run.until_interrupted(ask_yes_or_no(&format!("{text}{location}"))).await?
    }
}

fn has_terminal() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}

/// Asks a yes-or-no question on the terminal.
///
/// # Errors
/// There is no terminal, or the answer cannot be read.
pub(crate) async fn ask_yes_or_no(text: &str) -> miette::Result<bool> {
    if !has_terminal() {
        return Err(UserError::new(
            "confirmation needed, but there is no terminal",
            "check the output above, then add --yes",
        )
        .into());
    }
    Ok(is_yes(&ask_line(&format!("{text} [y/N] ")).await?))
}

/// Asks for a line on the terminal. The answer ends with a line break, unless the user ended the input.
///
/// # Errors
/// The terminal was closed, or the answer cannot be read.
pub(crate) async fn ask_line(question: &str) -> miette::Result<String> {
    let question = question.to_owned();
    // The read blocks, so it has its own thread. Ctrl-C does not wait for that thread.
    let (answer, answered) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || answer.send(read(&question)).is_ok());
    answered.await.context("the terminal was closed")?.context("could not read the answer")
}

fn read(question: &str) -> std::io::Result<String> {
    let mut terminal = std::io::stderr();
    write!(terminal, "{question}")?;
    terminal.flush()?;
    let mut line = String::new();
    std::io::stdin().lock().read_line(&mut line)?;
    Ok(line)
}

/// Returns whether an answer is `y` or `yes`.
fn is_yes(line: &str) -> bool {
    matches!(line.trim().to_lowercase().as_str(), "y" | "yes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_y_and_yes_confirm() {
        for yes in ["y\n", " Yes ", "YES"] {
            assert!(is_yes(yes), "{yes:?}");
        }
        for no in ["", "\n", "n", "no", "yess", "ok", "ye s"] {
            assert!(!is_yes(no), "{no:?}");
        }
    }
}
