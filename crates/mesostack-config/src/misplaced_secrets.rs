//! Recognizes secrets that stand in the place of a path or in mesostack.toml, so that no message quotes them.
//!
//! A secret is recognized by its form. A short password without a name before it cannot be told from a file's name.

use std::{ops::Range, path::Path, sync::LazyLock};

use regex_lite::Regex;
use toml::{
    Spanned,
    de::{DeTable, DeValue},
};

use super::{
    mistake::Mistake,
    settings::{is_for_secrets, without_passwords},
};

/// The text that messages have instead of a secret. [`expand_path`](super::expand_path) returns it as the path.
pub const HIDDEN_SECRET: &str = "<a secret, not shown>";
/// Advice for a secret in the place of a path.
pub const MISPLACED_SECRET_HELP: &str = "write the secret into a file that only you can read, and give the path of that \
    file. If the value is a path, begin it with `./`";

/// A private key of age or of one of its plugins, or the beginning of such a key.
const AGE_KEY: &str = r"(?i:AGE-(?:SECRET-KEY-(?:PQ-)?|PLUGIN-[\w.+-]+-)1([A-Z0-9]{16,}))";

/// Secrets that the text before them marks. Each pattern has the secret as its only group.
static MARKED: LazyLock<Regex> = LazyLock::new(|| {
    let patterns = [
        r"(?s:BEGIN[A-Z2 ]* PRIVATE KEY(.*?)(?:-END |\z))",
        r"(?s:PuTTY-User-Key-File(.*?)(?:Private-MAC|\z))",
        AGE_KEY,
        r#"://[^/\s:"']*:([^\s"']+)@"#,
        r#"(?i:password|secret|(?:secret|api)_?key|\bauth)(?:\\?" *:|: | *=) *(?:true\b|false\b|\{|(.+))"#,
    ];
    Regex::new(&patterns.join("|")).expect("a valid pattern")
});
/// A long word in Base64, with the further lines or words of a wrapped text.
static BASE64: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?:[\w+/-]{60,}(?:\s|\\[rn])+)+[\w+/-]*=*|[\w+/-]{32,}=*").expect("a valid pattern")
});

fn marked_secrets(text: &str) -> impl Iterator<Item = Range<usize>> {
    MARKED.captures_iter(text).filter_map(|found| found.iter().flatten().nth(1).map(|secret| secret.range()))
}

/// Returns true for a password of mesostack, and for Base64 such as an API key. Names have fewer capitals, or more separators.
fn is_random(text: &str) -> bool {
    let count = |is_counted: fn(&u8) -> bool| text.bytes().filter(is_counted).count();
    let rarer_case = count(u8::is_ascii_uppercase).min(count(u8::is_ascii_lowercase));
    let separators = count(|byte| b"/-_".contains(byte));
    match text.len() {
        32 => rarer_case >= 5 && separators == 0,
        length @ 40.. => {
            rarer_case * 5 >= length && separators * 8 <= length && count(u8::is_ascii_digit) > 0
        }
        _ => false,
    }
}

/// Returns true if a value has the form of a private key, a login, an address with a password, or a random key.
pub fn looks_like_secret(value: &str) -> bool {
    let value = value.trim().trim_matches(['"', '\'']);
    let is_base64 = || BASE64.find(value).is_some_and(|found| found.len() == value.len());
    // Temporary folders have random names.
    let is_in_folder =
        || Path::new(value).ancestors().any(|path| path.file_name().is_some() && path.exists());
    marked_secrets(value).next().is_some() || is_random(value) && is_base64() && !is_in_folder()
}

/// Replaces the private keys of age in a message. Such a key is one word, so any argument that takes a name accepts it.
pub fn without_age_keys(text: &str) -> String {
    static KEY: LazyLock<Regex> = LazyLock::new(|| Regex::new(AGE_KEY).expect("a valid pattern"));
    KEY.replace_all(text, HIDDEN_SECRET).into_owned()
}

/// Lists the texts below a TOML value that are secrets by their key or by their form, each with its span.
fn secret_values(path: &str, value: &Spanned<DeValue<'_>>) -> Vec<(Range<usize>, String)> {
    match value.get_ref() {
        DeValue::Table(table) if !table.contains_key("file") => table
            .iter()
            .flat_map(|(key, below)| secret_values(&format!("{path}.{}", key.get_ref()), below))
            .collect(),
        DeValue::Table(table) => table.values().flat_map(|below| secret_values("", below)).collect(),
        DeValue::Array(list) => list.iter().flat_map(|entry| secret_values(path, entry)).collect(),
        DeValue::String(text)
            if is_for_secrets(path) || super::proxy::has_login(path, text) || looks_like_secret(text) =>
        {
            vec![(value.span(), text.to_string())]
        }
        _ => Vec::new(),
    }
}

/// Removes the secrets of a TOML file from its problems. Returns the file with `*` for each byte of a secret, so that
/// spans stay right. The file may be invalid, or no TOML at all.
pub fn hide_secrets(file: &str, problems: &mut [Mistake]) -> String {
    let table = DeTable::parse_recoverable(file).0.into_inner();
    let values =
        table.iter().flat_map(|(key, value)| secret_values(key.get_ref(), value)).collect::<Vec<_>>();
    // A value such as `1` of an environment variable is no secret in a message.
    let secrets =
        values.iter().map(|(_, text)| text.trim()).filter(|text| looks_like_secret(text)).collect::<Vec<_>>();
    for Mistake { message, help, .. } in problems {
        if message.contains(HIDDEN_SECRET) {
            *help = Some(MISPLACED_SECRET_HELP.to_owned());
        }
        for text in help.iter_mut().chain([message]) {
            for secret in &secrets {
                *text = text.replace(secret, HIDDEN_SECRET);
            }
            *text = without_passwords(text);
        }
    }
    // Public SSH keys begin with `AAAA`.
    let random =
        BASE64.find_iter(file).filter(|word| is_random(word.as_str()) && !word.as_str().starts_with("AAAA"));
    let spans = values
        .into_iter()
        .map(|(span, _)| span)
        .chain(marked_secrets(file))
        .chain(random.map(|word| word.range()));
    let mut bytes = file.as_bytes().to_vec();
    for span in spans {
        let hidden = bytes.get_mut(span).into_iter().flatten().filter(|byte| !b"\r\n\"'".contains(byte));
        for byte in hidden {
            *byte = b'*';
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
