//! The values of `backup --recipient`: public keys, or files with such keys. No message quotes a line, which may be a private key.

use std::path::Path;

use mesostack_backup::Recipient;
use mesostack_config::{
    HIDDEN_SECRET, expand_path, parse_public_keys, public_key_format_problem, read_text, without_age_keys,
};

use super::backup_path::or_standard_input;
use crate::cli::{run::Run, terminal::report::UserError};

/// The text of one `--recipient`.
struct KeyList {
    text: String,
    /// The name in messages.
    subject: String,
    /// The name of the recipients in the backup, if the text is from a file.
    file: Option<String>,
}

/// Reads all values. A key of a type that cannot decrypt is left out with a warning, if its list has a usable key.
pub(crate) fn read(run: &Run, values: &[String]) -> Result<Vec<Recipient>, UserError> {
    let mut recipients = Vec::new();
    for (number, value) in (1..).zip(values) {
        recipients.extend(KeyList::of(number, value)?.recipients(run)?);
    }
    Ok(recipients)
}

fn refusal(message: String) -> UserError {
    let help =
        format!("--recipient takes a public key, or a file with a key in each line: {}", Recipient::KINDS);
    UserError::new(message, help)
}

fn is_age_key(word: &str) -> bool {
    word.to_ascii_lowercase().starts_with("age1") && !word.contains(['.', '/'])
}

impl KeyList {
    fn of(number: usize, value: &str) -> Result<Self, UserError> {
        let path = expand_path(value);
        let has_key = value.split_whitespace().any(|word| word.starts_with("AAAA") || is_age_key(word));
        let is_text =
            has_key || value.contains('\n') || value.trim().is_empty() || path == Path::new(HIDDEN_SECRET);
        if is_text && !path.exists() {
            return Ok(Self { text: value.to_owned(), subject: format!("recipient {number}"), file: None });
        }
        let subject = format!("the file {} of --recipient", path.display());
        let text = read_text(or_standard_input(&path))
            .map_err(|error| refusal(format!("cannot read {subject}: {error}")))?;
        Ok(Self { text, subject, file: Some(value.to_owned()) })
    }

    fn recipients(&self, run: &Run) -> Result<Vec<Recipient>, UserError> {
        let Self { text, subject, file } = self;
        if without_age_keys(text) != *text {
            return Err(refusal(format!(
                "{subject} is a private key; `age-keygen -y FILE` prints its public key"
            )));
        }
        if let Some(reason) = public_key_format_problem(text) {
            return Err(refusal(format!("{subject} {reason}")));
        }
        let mut recipients = Vec::new();
        let mut unusable = Vec::new();
        for (number, line) in (1..).zip(text.lines()) {
            let words = line.split_whitespace().take_while(|word| !word.starts_with('#')).collect::<Vec<_>>();
            let Some(comment) = words.last() else { continue };
            let place = format!("line {number} of {subject}");
            for key in keys_in(&words).map_err(|reason| refusal(format!("{place} {reason}")))? {
                if let Some(recipient) = Recipient::new(file.as_deref().unwrap_or(comment), &key) {
                    recipients.push(recipient);
                } else {
                    let kind = key.split(' ').next().unwrap_or_default();
                    unusable.push(format!("{place} has a key ({kind}) whose type or size cannot decrypt"));
                }
            }
        }
        if recipients.is_empty() {
            return Err(refusal(unusable.join("; ")));
        }
        for reason in unusable {
            run.warn(format!("{reason}, so the backup is not encrypted to that key"));
        }
        Ok(recipients)
    }
}

/// Returns the keys among the words of a line. An error continues a sentence about the line.
fn keys_in(words: &[&str]) -> Result<Vec<String>, String> {
    let mut keys = Vec::new();
    let mut others = Vec::new();
    for word in words {
        if Recipient::new("", word).is_some() {
            keys.push((*word).to_owned());
        } else if is_age_key(word) && others.is_empty() {
            return Err("has a key of age that is damaged, post-quantum or for a plugin".to_owned());
        } else {
            others.push(*word);
        }
    }
    if keys.is_empty() || others.iter().any(|word| word.starts_with("AAAA")) {
        keys.extend(parse_public_keys(&others.join(" "))?.iter().map(ToString::to_string));
    }
    Ok(keys)
}
