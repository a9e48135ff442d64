//! Numbers with their nouns, and short lists, for messages.

use std::{borrow::Borrow, fmt::Display};

/// Writes a number with its noun: `1 step`, `2 steps`, `0 addresses`, `3 copies`.
pub fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    match noun.strip_suffix('y').filter(|stem| !stem.ends_with(['a', 'e', 'o', 'u'])) {
        _ if count == "1" => format!("1 {noun}"),
        Some(stem) => format!("{count} {stem}ies"),
        None if noun.ends_with('s') => format!("{count} {noun}es"),
        None => format!("{count} {noun}s"),
    }
}

/// Joins at most this many names, and says how many more there are.
pub fn first_few(names: &[impl Borrow<str>], most: usize) -> String {
    match names.len().saturating_sub(most) {
        0 => names.join(", "),
        more => format!("{} and {more} more", names[..most].join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_has_the_singular() {
        let texts = [(1, "step"), (11, "step"), (0, "address"), (2, "copy"), (1, "copy"), (2, "key")];
        let texts = texts.map(|(count, noun)| counted(count, noun));
        assert_eq!(texts, ["1 step", "11 steps", "0 addresses", "2 copies", "1 copy", "2 keys"]);
    }
}
