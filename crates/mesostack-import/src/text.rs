//! Writes `mesostack.toml`: the example with all keys and comments, with the proposed values in place of its own.

use std::{collections::BTreeMap, fmt::Write};

use toml::Value;

use super::proposal::{Proposal, ProposedValue};

/// The example, whose comments describe every usual key and show its default.
const EXAMPLE: &str = include_str!("../../../examples/mesostack.toml");

/// Width of a value with a comment behind it.
const COMMENT_COLUMN: usize = 28;
/// The largest number of other values in a comment.
const MAX_OTHERS: usize = 12;

/// A line such as `name = "mesos"   # comment`, maybe behind a `#`.
struct KeyLine<'a> {
    key: &'a str,
    written: &'a str,
    is_commented: bool,
    comment: Option<&'a str>,
}

impl<'a> KeyLine<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let (line, is_commented) = line.strip_prefix("# ").map_or((line, false), |line| (line, true));
        let (key, _) = line.split_once(" = ")?;
        if !key.chars().all(|c| c.is_ascii_lowercase() || c == '_') {
            return None;
        }
        let (written, comment) = match line.split_once("  #") {
            Some((written, comment)) => (written.trim_end(), Some(comment.trim())),
            None => (line, None),
        };
        Some(Self { key, written, is_commented, comment })
    }

    fn value(&self) -> Option<Value> {
        self.written.parse::<toml::Table>().ok()?.remove(self.key)
    }
}

/// Returns the text of a `mesostack.toml` with these values. All other keys are comments with their defaults.
pub fn to_toml(proposal: &Proposal) -> String {
    let mut left = proposal.values().collect::<BTreeMap<_, _>>();
    let mut text = String::new();
    let mut section = "";
    for line in EXAMPLE.lines() {
        let heading = line.trim_start_matches("# ");
        if let Some(name) = heading
            .strip_prefix('[')
            .and_then(|line| line.strip_suffix(']'))
            .filter(|name| !name.starts_with('['))
        {
            write_rest(&mut text, section, &mut left);
            section = name;
            // These headings turn something on, and need keys.
            if ["ingress", "repository"].contains(&name) {
                let has_keys = left.keys().any(|key| key.starts_with(&format!("{name}.")));
                text.push_str(&format!("{}{heading}\n", if has_keys { "" } else { "# " }));
                continue;
            }
        }
        let known = KeyLine::parse(line);
        let value = known.as_ref().and_then(|known| left.remove(format!("{section}.{}", known.key).as_str()));
        match (known, value) {
            (Some(known), Some(value)) => write_value(&mut text, known.key, value, known.comment),
            // A value of the example is no default.
            (Some(known), None) if !known.is_commented => text.push_str(&format!("# {line}\n")),
            _ => text.push_str(&format!("{line}\n")),
        }
    }
    write_rest(&mut text, section, &mut left);
    text
}

/// Writes the values of a section whose keys the example does not have, before the empty line at its end.
fn write_rest(text: &mut String, section: &str, left: &mut BTreeMap<&str, &ProposedValue>) {
    let here = left.keys().copied().filter(|key| key.rsplit_once('.').is_some_and(|(one, _)| one == section));
    let here = here.collect::<Vec<_>>();
    if here.is_empty() {
        return;
    }
    let is_apart = text.ends_with("\n\n");
    if is_apart {
        text.pop();
    }
    let groups = if section == "cluster" { left.remove("cluster.group") } else { None };
    for path in here {
        if let (Some(value), Some((_, key))) = (left.remove(path), path.rsplit_once('.')) {
            write_value(text, key, value, None);
        }
    }
    for group in groups.and_then(|groups| groups.value.as_array()).into_iter().flatten() {
        text.push_str("\n[[cluster.group]]\n");
        let mut keys = group.as_table().into_iter().flatten().collect::<Vec<_>>();
        keys.sort_by_key(|(key, _)| *key != "name");
        for (key, value) in keys {
            let _ = writeln!(text, "{key} = {}", written(value));
        }
    }
    if is_apart {
        text.push('\n');
    }
}

fn write_value(text: &mut String, key: &str, value: &ProposedValue, comment: Option<&str>) {
    if !value.others.is_empty() {
        let shown = value.others.iter().take(MAX_OTHERS).map(|other| quoted(other)).collect::<Vec<_>>();
        let more = value.others.len().saturating_sub(MAX_OTHERS);
        let more = if more == 0 { String::new() } else { format!(" and {more} more") };
        let _ = writeln!(text, "# The cloud also has {}{more}.", shown.join(", "));
    }
    let line = format!("{key} = {}", written(&value.value));
    let origin = value.origin.as_ref().map(|place| format!("from {}", plain(&place.to_string())));
    match origin.as_deref().or(comment) {
        Some(comment) => {
            let _ = writeln!(text, "{line:COMMENT_COLUMN$}  # {comment}");
        }
        None => {
            let _ = writeln!(text, "{line}");
        }
    }
}

/// Returns a value in TOML, in one line.
pub(super) fn written(value: &Value) -> String {
    match value {
        Value::String(text) => quoted(text),
        Value::Array(list) => format!("[{}]", list.iter().map(written).collect::<Vec<_>>().join(", ")),
        other => other.to_string(),
    }
}

/// Returns a text in quotes, with escapes for everything that could end the line or the text.
fn quoted(text: &str) -> String {
    let mut result = String::from('"');
    for c in text.chars() {
        match c {
            '"' | '\\' => result.extend(['\\', c]),
            c if c.is_control() || matches!(c, '\u{2028}' | '\u{2029}') => {
                let _ = write!(result, "\\u{:04X}", u32::from(c));
            }
            c => result.push(c),
        }
    }
    result.push('"');
    result
}

/// Returns a text for a comment: without anything that could end the line.
fn plain(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// Turns a text of the command line into a value of the type that the key has: `5`, `name`, `10.0.0.0/8,192.0.2.1`.
pub(super) fn parse_value(key: &str, text: &str) -> Value {
    let (section, name) = key.rsplit_once('.').unwrap_or(("", key));
    let mut lines = EXAMPLE.lines().skip_while(|line| *line != format!("[{section}]")).skip(1);
    let lines = lines.by_ref().take_while(|line| !line.starts_with('['));
    let example =
        lines.filter_map(KeyLine::parse).find(|line| line.key == name).and_then(|line| line.value());
    let parsed = format!("v = {text}").parse::<toml::Table>().ok().and_then(|mut table| table.remove("v"));
    match (example, parsed) {
        (Some(Value::String(_)) | None, Some(Value::String(text))) => Value::String(text),
        (Some(Value::Array(_)), Some(list @ Value::Array(_))) => list,
        (Some(Value::Array(_)), _) => {
            Value::Array(text.split(',').map(|entry| Value::from(entry.trim().trim_matches('"'))).collect())
        }
        (Some(Value::String(_)), Some(table @ Value::Table(_))) | (None, Some(table)) => table,
        (Some(Value::Integer(_) | Value::Boolean(_)), Some(value)) => value,
        _ => Value::from(text),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use mesostack_config::{Document, Spec};
    use proptest::prelude::*;

    use super::*;

    fn read(text: &str) -> Spec {
        let document = Document::parse(text, "mesostack.toml", Path::new("/srv"));
        document.unwrap_or_else(|error| panic!("{:?}\n{text}", error.problems())).spec
    }

    fn least() -> Proposal {
        let mut proposal = Proposal::default();
        proposal.set("cloud.zone", "z");
        proposal.set("access.allow", vec!["192.0.2.0/24"]);
        proposal
    }

    #[test]
    fn without_other_values_tasks_are_on_and_everything_is_a_default() {
        let text = to_toml(&least());
        let smallest = "[cloud]\nzone = \"z\"\n[access]\nallow = [\"192.0.2.0/24\"]\n[tasks]\n";
        assert_eq!(read(&text), read(smallest));
        assert!(text.contains("# masters = 3"), "{text}");
    }

    #[test]
    fn values_of_the_command_line_get_the_type_of_their_key() {
        for (key, text, value) in [
            ("cluster.masters", "5", Value::from(5)),
            ("cloud.zone", "5", Value::from("5")),
            ("cloud.zone", "\"a b\"", Value::from("a b")),
            ("cloud.zone", "a b", Value::from("a b")),
            ("access.allow", "192.0.2.1, 10.0.0.0/8", Value::from(vec!["192.0.2.1", "10.0.0.0/8"])),
            ("access.allow", "[\"192.0.2.1\"]", Value::from(vec!["192.0.2.1"])),
            ("cloud.verify_tls", "false", Value::from(false)),
            ("cloud.calls_per_second", "9", Value::from(9)),
            ("cloud.project", "Web Team", Value::from("Web Team")),
        ] {
            assert_eq!(parse_value(key, text), value, "{key}={text}");
        }
    }

    proptest! {
        #[test]
        fn what_is_written_is_read_back(
            name in "[^\\p{Cc}\\s]([^\\p{Cc}]{0,20}[^\\p{Cc}\\s])?", other in "(?s).{0,20}", masters in 1u16..9, agents in 0u16..99,
            host in "[a-z]{1,9}", port in 9000u16..10000, prefix in 22u8..25,
        ) {
            let mut proposal = least();
            for key in ["cloud.zone", "cloud.project", "network.name", "network.offering", "image.name", "image.base",
                "image.offering", "image.network", "cluster.master_offering", "cluster.agent_offering", "access.key_pair"] {
                proposal.set_with_others(key, name.as_str(), vec![other.clone()]);
            }
            proposal.set("cluster.name", host.as_str());
            proposal.set("cluster.masters", i64::from(masters));
            proposal.set("cluster.agents", i64::from(agents));
            proposal.set("access.first_master_port", i64::from(port));
            proposal.set("network.range", format!("10.0.0.0/{prefix}"));
            let spec = read(&to_toml(&proposal));
            for text in [Some(&spec.cloud.zone), spec.cloud.project.as_ref(), Some(&spec.network.name), Some(&spec.network.offering),
                Some(&spec.image.name), Some(&spec.image.base), Some(&spec.image.offering), spec.image.network.as_ref(),
                Some(&spec.cluster.master_offering), Some(&spec.cluster.agent_offering), Some(&spec.access.key_pair)] {
                prop_assert_eq!(text, Some(&name));
            }
            prop_assert_eq!((spec.cluster.masters, spec.cluster.agents, &spec.cluster.name), (masters, agents, &host));
            prop_assert_eq!((spec.access.first_master_port, spec.network.range.prefix_len()), (port, prefix));
        }

        #[test]
        fn any_text_stays_within_its_quotes(text in "(?s).{0,40}") {
            let mut proposal = Proposal::default();
            proposal.set_with_others("cloud.zone", text.as_str(), vec![text.clone()]);
            let read = to_toml(&proposal).parse::<toml::Table>().unwrap();
            prop_assert_eq!(read["cloud"]["zone"].as_str(), Some(text.as_str()));
            prop_assert_eq!(read["cloud"].as_table().unwrap().len(), 1);
        }
    }
}
