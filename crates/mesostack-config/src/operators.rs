//! The key `access.operators`: the people who may log in to the nodes, each with public SSH keys.

use std::{iter::successors, mem::take, path::PathBuf};

use remote::PublicKey;
use toml::{Spanned, de::DeValue};

use super::{
    base_path::BasePath,
    key_type::KeyType,
    mistake::Mistake,
    public_keys::parse,
    section::{Findings, Section, text_of, wrong_type},
    text_file::read_for_nodes,
};

const PATH: &str = "access.operators";
const EXAMPLE: &str = "{ ada = \"ssh-ed25519 AAAA…\", bob = \"keys/bob.pub\" }";
/// Largest length of a name. The gateway logs no longer name.
const MAX_NAME_LENGTH: usize = 40;
/// Largest number of bytes of all names and keys. They have to fit into the user-data of a machine.
const MAX_SIZE: usize = 16_000;

/// A person who may log in to the nodes, with one key. A person with several keys has an `Operator` for each key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operator {
    pub name: String,
    file: Option<PathBuf>,
    key: Option<PublicKey>,
}

impl Operator {
    fn with_keys(name: &str, keys: Vec<PublicKey>) -> Vec<Self> {
        keys.into_iter().map(|key| Self { name: name.to_owned(), file: None, key: Some(key) }).collect()
    }

    /// Returns the public key. Returns `None` if its file was not read.
    pub fn key(&self) -> Option<&PublicKey> {
        self.key.as_ref()
    }

    /// Returns the operator's line of `authorized_keys`, with the name as its comment.
    pub fn line(&self) -> Option<String> {
        Some(format!("{} {}", self.key.as_ref()?, self.name))
    }
}

/// Reads the operators, sorted by name. There are none if the file lacks the key.
pub(super) fn read(keys: &mut Section<'_, '_>, base_path: &BasePath) -> Vec<Operator> {
    let public_keys = KeyType::AnyOf(vec![KeyType::Text, KeyType::list_of(KeyType::Text)]);
    let Some(value) = keys.value("operators", KeyType::named(public_keys)) else { return Vec::new() };
    let DeValue::Table(table) = value.get_ref() else {
        keys.found.add_problem(wrong_type(
            PATH,
            value.span(),
            &format!("a table such as {EXAMPLE}"),
            value.get_ref(),
        ));
        return Vec::new();
    };
    if table.is_empty() {
        let problem =
            Mistake::new(value.span(), format!("`{PATH}` is empty: nobody could log in to the nodes"));
        keys.found.add_problem(problem.help(format!("list at least one operator: operators = {EXAMPLE}")));
    }
    let mut operators = Vec::new();
    for (key, value) in table {
        let name = key.get_ref().to_string();
        let found = &mut *keys.found;
        let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "._@-".contains(letter);
        if !(1..=MAX_NAME_LENGTH).contains(&name.len()) || !name.chars().all(is_allowed) {
            let message = format!(
                "an operator's name has up to {MAX_NAME_LENGTH} of A-Z, a-z, 0-9, `.`, `_`, `@` and `-`"
            );
            found.add_problem(Mistake::new(key.span(), message));
        }
        let path = format!("{PATH}.{name}");
        found.spans.insert(path.clone(), value.span());
        let entries = value.get_ref().as_array().map_or(std::slice::from_ref(value), |list| &list[..]);
        if entries.is_empty() {
            let problem = Mistake::new(value.span(), format!("`{path}` has no key"));
            found.add_problem(problem.help("add a key, or remove the operator"));
        }
        operators.extend(entries.iter().flat_map(|entry| read_entry(&name, entry, found, base_path)));
    }
    sort(&mut operators);
    operators
}

/// Reads a text with keys, or the path of a file with keys.
fn read_entry(
    name: &str,
    entry: &Spanned<DeValue<'_>>,
    found: &mut Findings,
    base_path: &BasePath,
) -> Vec<Operator> {
    let path = format!("{PATH}.{name}");
    let reason = match entry.get_ref() {
        DeValue::String(text) if text.contains("AAAA") && text.trim().contains(char::is_whitespace) => {
            match parse(text) {
                Ok(keys) => return Operator::with_keys(name, keys),
                Err(reason) => reason,
            }
        }
        DeValue::Table(table) if !table.is_empty() => {
            let first_key = |value| DeValue::as_table(value)?.iter().next();
            let parts = successors(table.iter().next(), |&(_, below)| first_key(below.get_ref()));
            let rest = parts.map(|(part, _)| format!(".{}", part.get_ref())).collect::<String>();
            format!(
                "is a section, since TOML splits a name at each dot; write the name in quotes: \"{name}{rest}\" = …"
            )
        }
        _ => {
            let file = text_of(found, &path, entry).map(|text| base_path.resolve(&text.value));
            return vec![Operator { name: name.to_owned(), file, key: None }];
        }
    };
    found.add_problem(Mistake::new(entry.span(), format!("`{path}` {reason}")));
    Vec::new()
}

/// Sorts by name and key, and removes a person's repeated keys. So the order in the files changes no plan.
fn sort(operators: &mut Vec<Operator>) {
    operators.sort_by_cached_key(|operator| (operator.name.clone(), operator.line()));
    operators.dedup();
}

/// Reads the files with keys, and checks all keys together. Returns each problem with its path in mesostack.toml.
pub(super) fn load(operators: &mut Vec<Operator>) -> Vec<(String, String)> {
    let mut problems = Vec::new();
    let read = |file: &PathBuf| {
        parse(&read_for_nodes(file, 64 * 1024)?).map_err(|reason| format!("{} {reason}", file.display()))
    };
    for operator in take(operators) {
        match operator.file.as_ref().map(read) {
            Some(Ok(keys)) => operators.extend(Operator::with_keys(&operator.name, keys)),
            Some(Err(reason)) => {
                problems.push((format!("{PATH}.{}", operator.name), reason));
                operators.push(operator);
            }
            None => operators.push(operator),
        }
    }
    sort(operators);
    if operators.iter().filter_map(Operator::line).map(|line| line.len()).sum::<usize>() > MAX_SIZE {
        let reason = format!(
            "the operators' keys have more than {MAX_SIZE} bytes; list fewer operators, or use Ed25519 keys"
        );
        return vec![(PATH.to_owned(), reason)];
    }
    for (at, operator) in operators.iter().enumerate().filter(|(_, operator)| operator.key.is_some()) {
        if let Some(other) = operators[..at].iter().find(|other| other.key == operator.key) {
            let reason = format!(
                "{} and {} have the same key, so neither could be removed alone",
                other.name, operator.name
            );
            problems.push((format!("{PATH}.{}", operator.name), reason));
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use std::fs;

    use remote::Identity;

    use crate::{Document, LocalFiles};

    /// Reads a file with these operators, beside the file `a.pub`. Returns their lines, or the first problem.
    fn lines(operators: &str, public_file: &[u8], files: LocalFiles) -> Result<Vec<String>, String> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("mesostack.toml");
        let text = format!(
            "cloud.zone = 'z'\n[access]\nallow = ['192.0.2.1']\nprivate_key = 'none'\noperators = {operators}"
        );
        fs::write(&path, text).unwrap();
        fs::write(folder.path().join("a.pub"), public_file).unwrap();
        let read = Document::read(&path, files).map_err(|error| error.problems()[0].message.clone())?;
        Ok(read.spec.access.operators.iter().filter_map(super::Operator::line).collect())
    }

    #[test]
    fn a_key_is_the_same_in_the_file_and_in_any_saved_form_of_its_own_file() {
        let ada = Identity::generate().public_openssh();
        let bob = Identity::generate().public_openssh();
        let utf_16 =
            format!("\u{feff}{bob}\r\n").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        let texts = [
            format!("{bob} bob@my laptop\n"),
            format!("\u{feff}# new\r\n{}\r\n\r\n", bob.replace(' ', "\t")),
        ];
        for saved in texts.map(String::into_bytes).into_iter().chain([utf_16]) {
            let read = lines(&format!("{{ bob = 'a.pub', ada = ' {ada} x' }}"), &saved, LocalFiles::All);
            assert_eq!(read.unwrap(), [format!("{ada} ada"), format!("{bob} bob")]);
        }
    }

    #[test]
    fn each_mistake_is_named() {
        let key = Identity::generate().public_openssh();
        let many = (0..200).map(|at| format!("operator-{at} = '{}'", Identity::generate().public_openssh()));
        let many = format!("{{ {} }}", many.collect::<Vec<_>>().join(", "));
        for (operators, public_file, wanted) in [
            ("{}", "", "nobody could log in"),
            ("['a.pub']", "", "must be a table"),
            ("{ a = 7 }", "", "must be a text"),
            ("{ 'a b' = 'a.pub' }", "", "an operator's name"),
            ("{ a = 'b.pub' }", "", "cannot read"),
            ("{ a = 'a.pub' }", "", "is empty"),
            ("{ a = 'a.pub' }", "-----BEGIN OPENSSH PRIVATE KEY-----\nb3Bl", "is a private key"),
            ("{ a = 'a.pub' }", "---- BEGIN SSH2 PUBLIC KEY ----\nAAAA", "ssh-keygen -i -f"),
            ("{ a = 'a.pub' }", &format!("{key}\nada@laptop"), "in line 2 is no public key"),
            ("{ a = 'a.pub' }", &format!("command=\"true\" {key}"), "without options"),
            (&format!("{{ a = '{}' }}", &key[..40]), "", "is no public key"),
            (&format!("{{ a = 'a.pub', b = '{key}' }}"), &key, "a and b have the same key"),
            (&many, "", "more than 16000 bytes"),
        ] {
            let problem = lines(operators, public_file.as_bytes(), LocalFiles::All).unwrap_err();
            assert!(problem.contains(wanted), "{wanted}: {problem}");
        }
    }

    #[test]
    fn a_command_that_only_reads_works_without_the_files_of_keys() {
        assert_eq!(lines("{ a = 'missing.pub' }", b"", LocalFiles::None).unwrap(), [""; 0]);
    }
}
