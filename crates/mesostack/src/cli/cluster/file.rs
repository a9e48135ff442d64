//! Finds and reads `mesostack.toml` for a command.

use std::{
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use mesostack_config::Document;
use mesostack_node::quote as shell_quote;
use miette::MietteDiagnostic;

use super::private_key;
use crate::cli::{run::Run, usage::environment};

/// Folder of `mesostack demo`, unless another one is named.
pub(crate) const DEMO_FOLDER: &str = ".mesostack/demo";
/// Name of the file, unless an option or a variable names another one.
const NAME: &str = "mesostack.toml";

/// Returns the path of the file for a command that names none: in the current folder, or else in the nearest parent folder.
pub(crate) fn default_file() -> PathBuf {
    find_upwards(Path::new(NAME)).unwrap_or_else(|| PathBuf::from(NAME))
}

/// Looks for a relative path in the current folder, and then in its parent folders.
///
/// A file can name a program that prints API keys. So a file in a parent folder, such as /tmp, counts only if the owner of the
/// current folder owns that file too.
fn find_upwards(path: &Path) -> Option<PathBuf> {
    if path.symlink_metadata().is_ok() {
        return Some(path.to_owned());
    }
    let here = std::env::current_dir().ok()?;
    let owner = here.metadata().ok()?.uid();
    let mut files = here.ancestors().skip(1).map(|folder| folder.join(path));
    files.find(|file| file.symlink_metadata().is_ok_and(|found| found.uid() == owner))
}

impl Run {
    /// Returns true if the command looks for `mesostack.toml`, and no folder has that file.
    pub(crate) fn lacks_default_file(&self) -> bool {
        self.options.file == Path::new(NAME) && self.options.file.symlink_metadata().is_err()
    }

    /// Adds the way to the demo's file to the error about a missing file, if there is a demo.
    fn with_demo_advice(&self, error: miette::Report) -> miette::Report {
        if !self.lacks_default_file() {
            return error;
        }
        let demo = find_upwards(&Path::new(DEMO_FOLDER).join(NAME));
        let Some(demo) = demo.and_then(|file| std::path::absolute(file).ok()) else { return error };
        let help = format!(
            "use the demo's cluster with `export {}={}`, or write a file for your own cloud with `mesostack init`",
            environment::FILE.name,
            shell_quote(&demo.display().to_string())
        );
        let code = error.code().map(|code| code.to_string());
        MietteDiagnostic { code, ..MietteDiagnostic::new(error.to_string()).with_help(help) }.into()
    }

    /// Reads the file and shows its warnings unless the command is everyday work.
    pub(crate) fn read_file(&self) -> miette::Result<Document> {
        let read = Document::read(&self.options.file, self.local_files);
        let mut document = read.map_err(|error| self.with_demo_advice(error.into()))?;
        private_key::choose_file(&mut document.spec.access)?;
        if !self.is_everyday {
            for warning in &document.warnings {
                self.warn(warning.to_string());
            }
        }
        // A command uses only one file, so a second read has the same contents.
        let _ = self.document.set(document.clone());
        Ok(document)
    }
}
