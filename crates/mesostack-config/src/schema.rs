//! The JSON Schema of mesostack.toml, for editors.
//!
//! The keys and their types are those that the sections' readers ask for. The descriptions and the defaults are those of the
//! page of keys, which a test compares with the readers. The schema allows every file that mesostack accepts, and some more.

use std::collections::BTreeMap;

use regex_lite::Regex;
use serde_json::{Map, Value, json};

use super::{
    document::findings_of_sections,
    key_page::{KeyRow, key_rows},
    key_type::KeyType,
    program_flags::flags_schema,
    section::{Findings, join},
};

/// Files that together have each table, since the keys of an absent table are not always asked for.
const FILES_WITH_ALL_TABLES: [&str; 5] = [
    "cloud.ini = {}\ncluster.group = [{}]\ntasks = {}\ningress.certificates = [{}]\nteams.name = {}\n\
     image = { files = [{}], packages.folder = '' }",
    "image.packages.clusterd.package.url = ''",
    "image.packages.clusterd.package.apt = ''",
    "image.packages.debs = [{ url = '' }, { apt = '' }]",
    "image.packages.debs.folder = ''",
];
/// The part of a path that stands for a name that the user chooses.
const ANY_NAME: &str = "name";

/// Returns the schema. `page` is the text of docs/reference/mesostack.toml.md.
pub fn json_schema(page: &str) -> Value {
    let keys = Keys {
        types: findings_of_all_tables().types,
        rows: key_rows(page),
        link: Regex::new(r"\[((?:`[^`]*`|[^\[\]`])+)\]\([^)]*\)").expect("a valid pattern"),
    };
    let mut schema = keys.table("");
    schema["$schema"] = "http://json-schema.org/draft-07/schema#".into();
    schema["title"] = format!("mesostack.toml of mesostack {}", env!("CARGO_PKG_VERSION")).into();
    schema["required"] = json!(["cloud", "access"]);
    schema
}

/// Returns the types and the defaults of all keys.
pub(super) fn findings_of_all_tables() -> Findings {
    let mut all = Findings::default();
    for found in FILES_WITH_ALL_TABLES.map(findings_of_sections) {
        all.types.extend(found.types);
        all.defaults.extend(found.defaults);
    }
    all
}

/// All keys, by path.
struct Keys<'a> {
    types: BTreeMap<String, KeyType>,
    rows: BTreeMap<String, KeyRow<'a>>,
    /// A link of Markdown, with its text.
    link: Regex,
}

impl Keys<'_> {
    fn table(&self, path: &str) -> Value {
        let mut properties = Map::new();
        let mut required = Vec::new();
        for (key_path, key_type) in &self.types {
            let (parent, key) = key_path.rsplit_once('.').unwrap_or(("", key_path));
            if parent != path {
                continue;
            }
            let mut schema = self.values(key_path, key_type);
            if let Some(row) = self.rows.get(key_path) {
                self.describe(&mut schema, *row);
                required.extend(row.is_required().then_some(key));
            }
            properties.insert(key.to_owned(), schema);
        }
        json!({ "type": "object", "properties": properties, "required": required, "additionalProperties": false })
    }

    fn values(&self, path: &str, key_type: &KeyType) -> Value {
        match key_type {
            KeyType::Text => json!({ "type": "string" }),
            KeyType::Boolean => json!({ "type": "boolean" }),
            KeyType::Number => json!({ "type": "number" }),
            KeyType::WholeNumber { low, high } => {
                json!({ "type": "integer", "minimum": low, "maximum": high })
            }
            KeyType::Choice(words) => json!({ "type": "string", "enum": words }),
            KeyType::Table => self.table(path),
            KeyType::Named(value) => {
                json!({ "type": "object", "additionalProperties": self.values(&join(path, ANY_NAME), value) })
            }
            KeyType::Flags(program) => flags_schema(*program),
            KeyType::List(entry) => json!({ "type": "array", "items": self.values(path, entry) }),
            KeyType::AnyOf(types) => {
                json!({ "anyOf": Vec::from_iter(types.iter().map(|one| self.values(path, one))) })
            }
        }
    }

    /// Adds the description and the default of a key.
    fn describe(&self, schema: &mut Value, row: KeyRow<'_>) {
        let mut description = row.description.to_owned();
        if let Some(text) = row.fixed_default() {
            // The page writes texts without their quotes.
            let value = serde_json::from_str(text).ok().filter(|_| schema["type"] != "string");
            schema["default"] = value.unwrap_or_else(|| text.into());
        }
        if !row.default.is_empty() && !row.is_required() {
            description += &format!("\n\nDefault: {}", row.default);
        }
        schema["description"] = self.link.replace_all(&description, "$1").into();
    }
}
