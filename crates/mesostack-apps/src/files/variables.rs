//! The values of `--var` and `--var-file`.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    path::{Path, PathBuf},
};

use mesostack_config::most_similar;
use mesostack_messages::first_few;
use regex_lite::Captures;
use secrecy::{ExposeSecret as _, SecretString};

use super::{
    Content, FileError, Mistake, Source, foreign, source::or_standard_input, tree::Field, values::PLACEHOLDER,
};

const FILE_HELP: &str =
    "a file of variables is YAML or JSON, with a line such as `version: 1.10` for each variable";
const NAME_HELP: &str = "the name of a variable has ASCII letters, digits, `_` and `-`";

/// The variables of a command. Each value is the text that was typed.
#[derive(Debug, Default)]
pub struct Variables {
    values: BTreeMap<String, SecretString>,
    of_command_line: BTreeSet<String>,
    /// The variables of files whose values have a placeholder.
    with_placeholder: BTreeSet<String>,
}

impl Variables {
    /// Reads the files, and then the assignments `NAME=VALUE`. A later file replaces the values of an earlier file, and an assignment replaces both.
    ///
    /// # Errors
    /// A file cannot be read, or a variable lacks a valid name or a single value. No error shows a value.
    pub fn read(files: &[PathBuf], assignments: &[String]) -> Result<Self, FileError> {
        let mut variables = Self::default();
        for path in files {
            let source = Source::read(path, FILE_HELP).map_err(FileError::without_excerpt)?;
            if source.documents.is_empty() && is_pipe(path) {
                let help = "check that the program before the pipe has succeeded";
                return Err(FileError::new(format!("--var-file {} is empty", source.name), help));
            }
            variables
                .add_file(&source)
                .map_err(|mistake| FileError::in_file(&source, mistake).without_excerpt())?;
        }
        for assignment in assignments {
            let Some((name, value)) = assignment.split_once('=').filter(|(name, _)| is_name(name)) else {
                let help = format!("write --var version=1.10, or --var-file for a file; {NAME_HELP}");
                return Err(FileError::new("a value of --var is not NAME=VALUE".to_owned(), &help));
            };
            if variables.of_command_line.contains(name) && variables.get(name) != Some(value) {
                return Err(FileError::new(
                    format!("--var gives `{name}` two different values"),
                    "leave one of them out",
                ));
            }
            variables.values.insert(name.to_owned(), value.into());
            variables.with_placeholder.remove(name);
            variables.of_command_line.insert(name.to_owned());
        }
        Ok(variables)
    }

    fn add_file(&mut self, source: &Source) -> Result<(), Mistake> {
        if let Some(advice) = foreign::assignment_advice(&source.text) {
            return Err(Mistake::new(0..0, "this is not `NAME: VALUE`", advice));
        }
        let mut own = BTreeMap::new();
        for document in &source.documents {
            let Content::Object(fields) = &*document.content else {
                return Err(Mistake::new(document.span.clone(), "this is not `NAME: VALUE`", FILE_HELP));
            };
            for Field { name, name_span, value } in fields {
                let wrong = |problem: String, help| Err(Mistake::new(name_span.clone(), problem, help));
                match &*value.content {
                    _ if !is_name(name) => {
                        return wrong("this is no name of a variable".to_owned(), NAME_HELP);
                    }
                    _ if value.is_null() => {
                        let help = "write a value that begins with `#` in quotes, and \"\" for an empty text";
                        return wrong(format!("`{name}` has no value"), help);
                    }
                    Content::Scalar(text, _)
                        if own.insert(name, text).is_some_and(|earlier| earlier != text) =>
                    {
                        return wrong(format!("`{name}` has two different values"), "remove one of them");
                    }
                    Content::Scalar(text, _) => self.add_value_of_file(name, text),
                    _ => {
                        return wrong(
                            format!("`{name}` is a list or an object"),
                            "give each text or number its own variable",
                        );
                    }
                }
            }
        }
        Ok(())
    }

    /// Adds a value in which `$${var.` stands for the text `${var.`, as in a definition.
    fn add_value_of_file(&mut self, name: &str, text: &str) {
        if PLACEHOLDER.captures_iter(text).any(|found| found.name("escape").is_none()) {
            self.with_placeholder.insert(name.to_owned());
        } else {
            self.with_placeholder.remove(name);
        }
        let unescaped = PLACEHOLDER.replace_all(text, |found: &Captures<'_>| found[0][1..].to_owned());
        self.values.insert(name.to_owned(), unescaped.as_ref().into());
    }

    /// Refuses a value that is certainly not meant for a task, at the place of its use. Returns a warning for a doubtful value.
    pub(super) fn check_value(&self, name: &str, span: &Range<usize>) -> Result<Option<Mistake>, Mistake> {
        let value = self.get(name).unwrap_or_default();
        let about = |problem: &str, help: &str| {
            Mistake::new(span.clone(), format!("the variable `{name}` {problem}"), help)
        };
        foreign::check_decrypted(&format!("the variable `{name}`"), value, span)?;
        if self.with_placeholder.contains(name) {
            let help = "values are not filled in: write both placeholders in the definition, or $${var. for the text itself";
            return Err(about("has a placeholder ${var.…} in its --var-file", help));
        }
        // A value of `--var` can be a text from others, such as the message of a commit, so it is never refused for its form.
        let is_typed = self.of_command_line.contains(name);
        let (problem, help) = if is_typed && PLACEHOLDER.is_match(value)
            || foreign::has_placeholder(value)
            || foreign::is_shell_variable(value)
        {
            ("has a placeholder", "values are sent as they are")
        } else if is_typed && value.is_empty() {
            ("is empty", "check that the shell's variable is set")
        } else if value.ends_with('\r') {
            ("ends with a carriage return", "a file from Windows may have left it there")
        } else {
            return Ok(None);
        };
        Ok(Some(about(problem, help)))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(SecretString::expose_secret)
    }

    pub(super) fn most_similar(&self, name: &str) -> Option<&str> {
        most_similar(name, &Vec::from_iter(self.values.keys().map(String::as_str)))
    }

    /// Refuses an unused `--var`. Returns a warning for the unused variables of files, which can serve other definitions too.
    pub(super) fn check_unused(&self, used: &BTreeSet<String>) -> Result<Option<String>, FileError> {
        if let Some(name) = self.of_command_line.difference(used).next() {
            let help = format!("write ${{var.{name}}} in a definition, or leave out that --var");
            return Err(FileError::new(format!("no definition uses the variable `{name}`"), &help));
        }
        let unused = Vec::from_iter(self.values.keys().filter(|name| !used.contains(*name)).cloned());
        Ok((!unused.is_empty())
            .then(|| format!("no definition uses these variables of --var-file: {}", first_few(&unused, 20))))
    }
}

/// Returns true for the output of another program, which is empty if that program fails.
fn is_pipe(path: &Path) -> bool {
    !or_standard_input(path).is_file() && path != Path::new("/dev/null")
}

fn is_name(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte))
}
