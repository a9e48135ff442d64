//! `mesostack man-pages`: writes the manual pages, one for each command.

use std::path::Path;

use crate::cli::{
    terminal::report::ErrorContext,
    usage::{exit::Exit, help},
};

pub(super) fn write(folder: &Path) -> miette::Result<Exit> {
    let failure = || format!("could not write manual pages to {}", folder.display());
    std::fs::create_dir_all(folder).context(failure())?;
    clap_mangen::generate_to(help::command(), folder).context(failure())?;
    Ok(Exit::Done)
}
