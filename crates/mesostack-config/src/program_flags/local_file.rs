//! Flags with the contents of a local file: `credentials = { file = "credentials.json" }`. The contents go to the nodes.

use std::{fmt, path::PathBuf};

use mesos::flags::{Flag, Program, ValueType};

use super::limits;
use crate::text_file::read_for_nodes;

/// The largest file in bytes. Each node gets a copy.
const MAX_FILE_SIZE: u64 = 256 * 1024;

/// A local file. [`Debug`](fmt::Debug) prints only its path, since the contents can be secret.
#[derive(Clone, PartialEq, Eq)]
pub struct LocalFile {
    pub(super) path: PathBuf,
    /// `None` until [`load`](Self::load).
    pub(super) contents: Option<String>,
}

impl fmt::Debug for LocalFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.path.display())
    }
}

impl LocalFile {
    /// Returns the contents. They are empty until [`load`](Self::load).
    pub fn contents(&self) -> &str {
        self.contents.as_deref().unwrap_or_default()
    }

    /// Reads the file for a flag, and checks for mistakes that the program would reject.
    pub(super) fn load(&mut self, program: Program, flag: Flag) -> Result<(), String> {
        let path = self.path.display();
        let text = read_for_nodes(&self.path, MAX_FILE_SIZE)?;
        let text = text.trim();
        if text.is_empty() {
            return Err(format!("{path} is empty"));
        }
        let json = serde_json::from_str::<serde_json::Value>(text);
        if let (ValueType::Json, Err(error)) = (flag.kind, &json) {
            return Err(format!("{path} is not JSON: line {}, column {}", error.line(), error.column()));
        }
        if let Some(wrong) = credentials_problem(flag.name, text, json.ok().as_ref()) {
            return Err(format!("{path} {wrong}"));
        }
        if let Some(allowed) = limits::allowed_instead(program, flag, text)
            && flag.kind == ValueType::Json
        {
            return Err(format!("the contents of {path} must be {allowed}"));
        }
        if program == Program::Marathon && !is_plain(text) {
            return Err(format!(
                "{path} has more than one line, a backslash or outer quotes: Marathon cannot read it"
            ));
        }
        self.contents = Some(format!("{text}\n"));
        Ok(())
    }
}

/// Returns what the program would reject in a file of credentials. Masters take a list, agents take one credential.
fn credentials_problem(flag: &str, text: &str, json: Option<&serde_json::Value>) -> Option<&'static str> {
    let is_one = |value: &serde_json::Value| value.get("principal").is_some_and(serde_json::Value::is_string);
    match (flag, json) {
        ("credentials", Some(json)) => {
            let list = json.get("credentials").and_then(serde_json::Value::as_array);
            let all = list.is_some_and(|list| !list.is_empty() && list.iter().all(is_one));
            (!all).then_some(
                "is not a list of credentials: {\"credentials\": [{\"principal\": \"…\", \"secret\": \"…\"}]}",
            )
        }
        ("credential", Some(json)) => {
            (!is_one(json)).then_some("is not one credential: {\"principal\": \"…\", \"secret\": \"…\"}")
        }
        ("credentials" | "credential", None) => {
            let lines = text.lines().filter(|line| !line.trim().is_empty());
            let words = lines.map(|line| line.split_whitespace().count()).collect::<Vec<_>>();
            let fits = words.iter().all(|words| *words == 2) && (flag == "credentials" || words.len() == 1);
            (!fits).then_some("is neither JSON nor a line with a principal and its secret")
        }
        _ => None,
    }
}

/// Returns whether systemd and podman read the same value from an environment file. systemd interprets outer quotes and
/// backslashes, podman does not.
pub(crate) fn is_plain(text: &str) -> bool {
    text.trim() == text
        && !text.starts_with(['"', '\''])
        && !text.contains(|c: char| c == '\\' || c.is_control())
}
