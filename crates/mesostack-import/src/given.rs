//! Values that the user gives for single keys, such as `security.tls=false`.

use mesostack_config::{Mistake, check_keys};
use miette::Diagnostic;
use toml::{Table, Value};

use super::{proposal::Proposal, text::parse_value};

/// Keys or values that no `mesostack.toml` can have.
#[derive(Debug, thiserror::Error, Diagnostic)]
#[error("{message}")]
pub struct UnusableKeys {
    message: String,
    #[help]
    help: String,
}

impl Proposal {
    /// Sets keys of any depth, such as `cluster.agents` or `mesos.agent.attributes.rack`. The last value of a key counts.
    ///
    /// # Errors
    /// No file can have one of the keys or values. Nothing is set then.
    pub fn set_given(&mut self, given: &[(String, String)]) -> Result<(), UnusableKeys> {
        let values = given.iter().map(|(key, text)| (key.as_str(), typed(key, text)));
        // Keys of a group change the groups that other files gave.
        let has_group_key = given.iter().any(|(key, _)| key.starts_with("cluster.group."));
        let groups = if has_group_key {
            self.get("cluster.group").and_then(|groups| groups.value.as_array())
        } else {
            None
        };
        let by_name = |group: &Value| Some((group.get("name")?.as_str()?.to_owned(), group.clone()));
        let groups =
            groups.map(|groups| ("cluster.group", Value::Table(groups.iter().filter_map(by_name).collect())));
        let file = file_with(groups.into_iter().chain(values));
        let problems = check_keys(&file);
        if !problems.is_empty() {
            let messages = problems.iter().map(|problem| problem.message.as_str()).collect::<Vec<_>>();
            let mut advice =
                problems.iter().filter_map(|problem| problem.help.as_deref()).collect::<Vec<_>>();
            if advice.is_empty() {
                advice.push("docs/reference/mesostack.toml.md describes every key");
            }
            return Err(UnusableKeys { message: messages.join("; "), help: advice.join("; ") });
        }
        for (section, keys) in file {
            for (key, value) in keys.as_table().into_iter().flatten() {
                let path = format!("{section}.{key}");
                match value {
                    // `[mesos]` has only the sections of its programs.
                    Value::Table(flags) if section == "mesos" => {
                        for (flag, value) in flags {
                            self.set(&format!("{path}.{flag}"), value.clone());
                        }
                    }
                    value => self.set(&path, value.clone()),
                }
            }
        }
        Ok(())
    }
}

/// Turns a text into a value of the type that its key has.
fn typed(key: &str, text: &str) -> Value {
    let list = text.split(',').map(|entry| Value::from(entry.trim())).collect();
    let possible = [parse_value(key, text), Value::from(text), Value::Array(list)];
    let problems = |value: &Value| -> Vec<Mistake> { check_keys(&file_with([(key, value.clone())])) };
    let best = possible.iter().min_by_key(|value| problems(value).len());
    best.cloned().unwrap_or_else(|| Value::from(text))
}

/// Returns the contents of a file with these keys.
fn file_with<'a>(values: impl IntoIterator<Item = (&'a str, Value)>) -> Table {
    let mut file = Table::new();
    for (key, value) in values {
        insert(&mut file, key, value);
    }
    if let Some(groups) = file.get_mut("cluster").and_then(|cluster| cluster.get_mut("group")) {
        list_groups(groups);
    }
    file
}

/// Sets the value at a path below a table.
fn insert(table: &mut Table, path: &str, value: Value) {
    let Some((first, rest)) = path.split_once('.') else {
        table.insert(path.to_owned(), value);
        return;
    };
    let below = table.entry(first).or_insert_with(|| Table::new().into());
    if !below.is_table() {
        *below = Table::new().into();
    }
    if let Value::Table(below) = below {
        insert(below, rest, value);
    }
}

/// Turns groups by name, as in `cluster.group.gpu.agents`, into the list that the file has.
fn list_groups(groups: &mut Value) {
    let Some(by_name) = groups.as_table().filter(|groups| groups.values().all(Value::is_table)) else {
        return;
    };
    let named = by_name.iter().map(|(name, group)| {
        let mut group = group.clone();
        if let Value::Table(keys) = &mut group {
            keys.insert("name".to_owned(), Value::from(name.as_str()));
        }
        group
    });
    *groups = Value::Array(named.collect());
}
