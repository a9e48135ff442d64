//! Reads and writes files of saved plans.

use std::{io::ErrorKind, path::Path};

use mesostack_cluster::{LARGEST_SAVED_PLAN, SavedPlan, SavedPlanError};
use mesostack_config::write_whole;

use crate::cli::terminal::report::{ErrorContext, UserError};

/// Writes a plan to a file, completely or not at all. It can replace only another saved plan.
///
/// A plan has no secrets, so the umask decides who can read the file.
pub(crate) fn write(path: &Path, plan: &SavedPlan) -> miette::Result<()> {
    let failure = || format!("could not save the plan to {}", path.display());
    match std::fs::symlink_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        Err(error) => return Err(error).context(failure()),
        // A typing mistake must not overwrite, for example, mesostack.toml.
        Ok(_) if !is_saved_plan(path).context(failure())? => {
            let message = format!("{} exists and is not a saved plan", path.display());
            return Err(UserError::new(message, "choose another file name").into());
        }
        Ok(_) => {}
    }
    write_whole(path, &plan.to_text().context(failure())?, 0o666).context(failure())
}

/// Reads a saved plan.
pub(crate) fn read(path: &Path) -> miette::Result<SavedPlan> {
    let bytes = match user_files::read_bytes(path, LARGEST_SAVED_PLAN) {
        Err(error) if error.kind() == ErrorKind::FileTooLarge => {
            let message = format!("{} is too large to be a saved plan", path.display());
            return Err(UserError::new(message, "`mesostack plan --out FILE` writes one").into());
        }
        read => read.context(format!("could not read the plan {}", path.display()))?,
    };
    let text =
        user_files::decode_text(&bytes).map_err(|error| SavedPlanError::NotASavedPlan(error.to_string()))?;
    // The parser's error would quote the whole text, which can be a secret.
    if text.trim_ascii_start().starts_with('"') {
        return Err(SavedPlanError::NotASavedPlan("it is a text in quotes".to_owned()).into());
    }
    Ok(SavedPlan::parse(text.as_bytes())?)
}

fn is_saved_plan(path: &Path) -> std::io::Result<bool> {
    if !path.metadata().is_ok_and(|file| file.is_file() && file.len() <= LARGEST_SAVED_PLAN) {
        return Ok(false);
    }
    let bytes = user_files::read_bytes(path, LARGEST_SAVED_PLAN)?;
    Ok(user_files::decode_text(&bytes).is_ok_and(|text| SavedPlan::is_saved_plan(text.as_bytes())))
}
