//! `mesostack schemas`: writes the JSON Schemas with which editors complete and check files.

use std::path::Path;

use mesostack_config::write_whole;
use serde_json::{Value, json};

use crate::cli::{run::Run, terminal::report::ErrorContext, usage::exit::Exit};

/// The file name of the schema of mesostack.toml.
pub(super) const FILE_SCHEMA: &str = "mesostack-toml.schema.json";
const DEFINITIONS_SCHEMA: &str = "definitions.schema.json";
const PAGE_OF_KEYS: &str = include_str!("../../../../../docs/reference/mesostack.toml.md");

pub(super) fn write_all(run: &Run, folder: &Path) -> miette::Result<Exit> {
    std::fs::create_dir_all(folder).context(format!("could not create the folder {}", folder.display()))?;
    let mut files = Vec::new();
    for (name, text) in
        [(FILE_SCHEMA, file_schema()), (DEFINITIONS_SCHEMA, text_of(&mesostack_apps::json_schema()))]
    {
        let path = folder.join(name);
        write_whole(&path, &text, 0o666).context(format!("could not write {}", path.display()))?;
        files.push(path.display().to_string());
    }
    run.print_answer(&json!({ "files": files }), || format!("wrote {}", files.join(" and ")))?;
    Ok(Exit::Done)
}

/// Returns the schema of mesostack.toml.
pub(super) fn file_schema() -> String {
    text_of(&mesostack_config::json_schema(PAGE_OF_KEYS))
}

fn text_of(schema: &Value) -> String {
    format!("{schema:#}\n")
}
