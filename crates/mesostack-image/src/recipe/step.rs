//! A step of the recipe, with its script.

use super::additions;

/// A script of the recipe. It runs as root in bash, after all previous steps. `Debug` omits the script, which can have passwords.
#[derive(Clone, PartialEq, Eq)]
pub struct Step {
    /// Name for the user, such as `install packages`.
    pub name: &'static str,
    /// Kind of the step in events and journals. It stays the same when the name changes.
    pub kind: &'static str,
    /// Complete script.
    pub script: String,
}

impl Step {
    /// Returns the script without comments and indentation, for user-data. The first lines of the files that it writes stay.
    pub(crate) fn shortened(&self) -> String {
        // The user's variables can have any lines.
        if self.kind == additions::OWN_SCRIPTS_KIND {
            return self.script.clone();
        }
        let is_comment = |line: &str| line.starts_with("# ") && !line.starts_with("# Written by mesostack");
        self.script
            .lines()
            .map(str::trim_start)
            .filter(|line| !is_comment(line))
            .flat_map(|line| [line, "\n"])
            .collect()
    }
}

impl std::fmt::Debug for Step {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}
