//! Scripts that are joined from script files, with values as quoted variables and arguments.

use std::fmt::Display;

/// Quotes `text` so that a POSIX shell reads it as exactly one word. The text must not contain NUL.
pub fn quote(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "@%+=:,./-_".contains(c);
    if !text.is_empty() && text.chars().all(plain) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// A script for bash. Its parts follow in the order of the calls.
#[derive(Default)]
#[must_use]
#[expect(missing_debug_implementations, reason = "a script can have secrets")]
pub struct Script(String);

impl Script {
    /// Assigns a variable.
    pub fn variable(self, name: &str, value: impl Display) -> Self {
        self.text(&format!("{name}={}\n", quote(&value.to_string())))
    }

    /// Assigns several variables, each given by its name and its value.
    pub fn variables(self, variables: &[(&str, &str)]) -> Self {
        variables.iter().fold(self, |script, (name, value)| script.variable(name, value))
    }

    /// Assigns `DEADLINE_FACTOR`, by which scripts multiply their time limits, unless the factor is 1.
    pub fn deadline_factor(self) -> Self {
        match mesostack_config::deadline_factor() {
            1 => self,
            factor => self.variable("DEADLINE_FACTOR", factor),
        }
    }

    /// Assigns an array.
    pub(crate) fn array(self, name: &str, words: impl IntoIterator<Item = impl Display>) -> Self {
        self.text(&format!("{name}=({})\n", quote_all(words)))
    }

    /// Adds a command with its arguments.
    pub fn command(self, words: impl IntoIterator<Item = impl Display>) -> Self {
        self.text(&format!("{}\n", quote_all(words)))
    }

    /// Adds text as it is, such as that of a script file.
    pub fn text(mut self, text: &str) -> Self {
        self.0.push_str(text);
        self
    }

    /// Adds another script.
    pub(crate) fn then(self, other: Self) -> Self {
        self.text(&other.0)
    }

    /// Returns the text without comments and indentation, for user-data. No text in the script may span several lines.
    pub(crate) fn into_code(self) -> String {
        let code = self.0.lines().map(str::trim_start).filter(|line| !line.starts_with('#'));
        code.flat_map(|line| [line, "\n"]).collect()
    }

    pub fn into_text(self) -> String {
        self.0
    }
}

/// Quotes each word, and joins the words with spaces.
pub fn quote_all(words: impl IntoIterator<Item = impl Display>) -> String {
    words.into_iter().map(|word| quote(&word.to_string())).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn plain_words_stay_readable() {
        assert_eq!(quote("/var/lib/mesos-1.11_x"), "/var/lib/mesos-1.11_x");
        assert_eq!(quote(""), "''");
        assert_eq!(quote("it's"), r"'it'\''s'");
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        #[test]
        fn bash_reads_back_exactly_the_words_that_were_quoted(words in prop::collection::vec("[^\0]{0,40}", 1..6)) {
            let script = Script::default()
                .variable("FIRST", &words[0])
                .array("OTHERS", &words[1..])
                .text("printf '%s\\0' \"$FIRST\" \"${OTHERS[@]}\"\n")
                .command(["printf", r"%s\0", &words[0]])
                .into_text();
            let output = Command::new("bash").args(["--noprofile", "--norc", "-c", &script]).output().unwrap();
            let read: Vec<&[u8]> = output.stdout.split(|byte| *byte == 0).collect();
            let expected: Vec<&[u8]> = words.iter().chain(&words[..1]).map(String::as_bytes).chain([&b""[..]]).collect();
            prop_assert_eq!(read, expected);
        }
    }
}
