//! `mesostack schemas`: writes the JSON Schemas with which editors complete and check files.

use std::path::{Path, PathBuf};

use mesostack_config::write_whole;
use serde_json::{Value, json};

use crate::cli::{run::Run, terminal::report::ErrorContext, usage::exit::Exit};

/// The file name of the schema of mesostack.toml.
pub(super) const FILE_SCHEMA: &str = "mesostack.schema.json";
const DEFINITIONS_SCHEMA: &str = "definitions.schema.json";
const PAGE_OF_KEYS: &str = include_str!("../../../../../docs/reference/mesostack.toml.md");

pub(super) fn write_all(run: &Run, folder: &Path) -> miette::Result<Exit> {
    std::fs::create_dir_all(folder).context(format!("could not create the folder {}", folder.display()))?;
    let files =
        [write_file_schema(folder)?, write(folder, DEFINITIONS_SCHEMA, &mesostack_apps::json_schema())?];
    let files = files.map(|path| path.display().to_string());
    run.print_answer(&json!({ "files": files }), || format!("wrote {}", files.join(" and ")))?;
    Ok(Exit::Done)
}

/// Writes the schema of mesostack.toml, in place of an earlier one. Returns its path.
pub(super) fn write_file_schema(folder: &Path) -> miette::Result<PathBuf> {
    write(folder, FILE_SCHEMA, &mesostack_config::json_schema(PAGE_OF_KEYS))
}

fn write(folder: &Path, name: &str, schema: &Value) -> miette::Result<PathBuf> {
    let path = folder.join(name);
    write_whole(&path, &format!("{schema:#}\n"), 0o666)
        .context(format!("could not write {}", path.display()))?;
    Ok(path)
}
