//! The advice for a key that its section does not have.

use std::{collections::BTreeSet, sync::LazyLock};

use super::{document::all_keys, section::join, similarity::most_similar};

/// The words of our keys, each with the words of other tools for the same thing. All are in the singular.
const OTHER_WORDS: &[(&str, &[&str])] = &[
    ("agent", &["slave", "worker", "node", "instance", "replica"]),
    ("max", &["maximum"]),
    ("memory", &["mem", "ram"]),
    ("offering", &["flavor"]),
    ("processor", &["cpu", "vcpu", "core"]),
    ("proxy", &["http"]),
    ("range", &["cidr", "subnet"]),
];
/// The words that our keys for amounts leave out: `agents` is both the number and the minimum.
const AMOUNT_WORDS: [&str; 9] =
    ["min", "minimum", "desired", "initial", "num", "number", "count", "size", "capacity"];

/// Returns the advice for the key `name` in the section at `path`, which has the `known` keys.
pub(super) fn advice(path: &str, name: &str, known: &[&str]) -> String {
    let here = match with_same_meaning(name, known).or_else(|| most_similar(name, known)) {
        Some("agents") if name.contains("min") => {
            format!("write `{}`, which is the minimum beside `max_agents`", join(path, "agents"))
        }
        Some(meant) => format!("did you mean `{}`?", join(path, meant)),
        None => format!("the keys here are {}", known.join(", ")),
    };
    match sections_with(name).as_slice() {
        [] => here,
        sections => format!("`{name}` is a key of {}; {here}", sections.join(" and ")),
    }
}

fn with_same_meaning<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    let name = name.to_lowercase();
    let mut wanted = own_words(&name);
    // Keys such as `min_size` and `max_count` do not say what they count.
    if known.contains(&"max_agents") && wanted.iter().all(|word| *word == "max") {
        wanted.insert("agent");
    }
    known.iter().copied().find(|key| own_words(key) == wanted)
}

/// Splits a key into the words that our keys would have.
fn own_words(key: &str) -> BTreeSet<&str> {
    let words = key.split(['_', '-']).map(|word| word.trim_end_matches('s'));
    words
        .filter(|word| !AMOUNT_WORDS.contains(word))
        .map(|word| {
            OTHER_WORDS.iter().find(|(_, others)| others.contains(&word)).map_or(word, |(own, _)| *own)
        })
        .collect()
}

/// Lists the headings of the sections that have this key.
fn sections_with(name: &str) -> Vec<String> {
    static PATHS: LazyLock<Vec<String>> = LazyLock::new(all_keys);
    let keys = PATHS.iter().filter_map(|path| path.rsplit_once('.'));
    keys.filter(|(_, key)| *key == name).map(|(section, _)| format!("[{section}]")).collect()
}
