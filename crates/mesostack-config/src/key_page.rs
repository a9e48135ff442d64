//! The tables of keys in docs/reference/mesostack.toml.md.
//!
//! The first cell of a table's head says whose keys the rows are: `section` for the whole file, `key` for the section of the
//! heading, or `key of` with the paths of tables as code.

use std::collections::BTreeMap;

use super::section::join;

/// The default and the description of a key, as Markdown.
#[derive(Clone, Copy, Debug)]
pub(super) struct KeyRow<'a> {
    pub(super) default: &'a str,
    pub(super) description: &'a str,
}

impl<'a> KeyRow<'a> {
    pub(super) fn is_required(self) -> bool {
        self.default == "required"
    }

    /// Returns the default if the cell has one value as code, and no further words.
    pub(super) fn fixed_default(self) -> Option<&'a str> {
        self.default.strip_prefix('`')?.strip_suffix('`').filter(|value| !value.contains('`'))
    }
}

/// Returns the rows by the paths of their keys, in lower case.
pub(super) fn key_rows(page: &str) -> BTreeMap<String, KeyRow<'_>> {
    let mut rows = BTreeMap::new();
    let mut section = "";
    let mut tables = Vec::new();
    for line in page.lines() {
        if let Some(heading) = line.strip_prefix("## ") {
            section = heading.trim_matches(['[', ']']);
        }
        let cells = Vec::from_iter(line.split('|').map(str::trim));
        let (first, row) = match cells[..] {
            ["", first, default, description, ""] => (first, KeyRow { default, description }),
            ["", first, description, ""] => (first, KeyRow { default: "", description }),
            _ => {
                tables.clear();
                continue;
            }
        };
        match first {
            "section" => tables = vec![""],
            "key" => tables = vec![section],
            _ if first.starts_with("key of ") => tables = code_in(first).collect(),
            _ => {
                for key in code_in(first) {
                    rows.extend(tables.iter().map(|table| (join(table, key).to_lowercase(), row)));
                }
            }
        }
    }
    rows
}

fn code_in(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
}
