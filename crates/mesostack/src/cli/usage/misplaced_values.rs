//! Words that are meant for an option, and that clap reads as another argument.

use std::{
    any::TypeId,
    ffi::OsString,
    path::{Path, PathBuf},
};

use clap::{
    Arg, ArgAction, Command,
    error::{ContextKind, ErrorKind},
};
use mesostack_backup::Recipient;
use mesostack_config::{DURATION_HELP, parse_duration, parse_time};

/// The commands whose argument is a path that need not exist.
const COMMANDS_THAT_WRITE: [&str; 4] = ["backup", "packages", "man-pages", "schemas"];
/// The most words of a time or a duration.
const MOST_WORDS: usize = 8;

/// An option that is followed by more words than it takes.
struct Surplus<'a> {
    command: &'a Command,
    option: &'a Arg,
    /// The option's value, if it has one.
    value: Option<&'a str>,
    /// The further words up to the next option or command. There is at least one.
    words: &'a [String],
}

/// Says which word has missed its option, and what to write. `error` is what clap says about the line.
///
/// A line that clap accepts gets a cause only if that word would be the path of a missing file.
pub(crate) fn cause(
    program: &Command,
    arguments: &[OsString],
    error: Option<&clap::Error>,
) -> Option<String> {
    let words = arguments.iter().skip(1).take_while(|word| *word != "--");
    let words = Vec::from_iter(words.map(|word| word.to_string_lossy().into_owned()));
    surpluses(program, &words).iter().find_map(|surplus| match error {
        Some(error) => surplus.cause_of_error(error),
        None => surplus.cause_of_missing_file(),
    })
}

fn surpluses<'a>(mut command: &'a Command, mut rest: &'a [String]) -> Vec<Surplus<'a>> {
    let mut found = Vec::new();
    while let Some(word) = rest.split_off_first() {
        command = command.find_subcommand(word).unwrap_or(command);
        let Some(long) = word.strip_prefix("--") else { continue };
        let (long, mut value) =
            long.split_once('=').map_or((long, None), |(long, value)| (long, Some(value)));
        let Some(option) = command.get_arguments().find(|option| option.get_long() == Some(long)) else {
            continue;
        };
        if value.is_none() && option.get_action().takes_values() && !option.is_require_equals_set() {
            value = rest.split_off_first().map(String::as_str);
        }
        let count = rest
            .iter()
            .take_while(|word| !is_option(word) && command.find_subcommand(word).is_none())
            .count();
        if count > 0 {
            found.push(Surplus { command, option, value, words: &rest[..count.min(MOST_WORDS)] });
        }
    }
    found
}

/// Returns true for a word with a hyphen at its start, except for an offset such as `-05:00`.
fn is_option(word: &str) -> bool {
    word.strip_prefix('-').is_some_and(|name| !name.starts_with(char::is_numeric))
}

impl Surplus<'_> {
    fn cause_of_error(&self, error: &clap::Error) -> Option<String> {
        let names = |text: &str| {
            let kinds = [ContextKind::InvalidArg, ContextKind::InvalidSubcommand, ContextKind::PriorArg];
            kinds.into_iter().filter_map(|kind| error.get(kind)).any(|named| named.to_string() == text)
        };
        let word = &self.words[0];
        let is_about_word = match error.kind() {
            ErrorKind::UnknownArgument if self.is_missing_file() => {
                self.words.iter().any(|word| names(word) || word.starts_with('-'))
            }
            ErrorKind::UnknownArgument => names(word),
            ErrorKind::ArgumentConflict => {
                self.is_missing_file() && self.command.get_positionals().any(|file| names(&file.to_string()))
            }
            ErrorKind::InvalidSubcommand | ErrorKind::ValueValidation => return self.certain_cause(),
            _ => false,
        };
        if !is_about_word {
            return None;
        }
        self.certain_cause()
            .or_else(|| Some(format!("unexpected argument '{word}': {}", self.rule_of_option()?)))
    }

    fn cause_of_missing_file(&self) -> Option<String> {
        if !self.is_missing_file() {
            return None;
        }
        let word = &self.words[0];
        if COMMANDS_THAT_WRITE.contains(&self.command.get_name()) {
            return Some(format!(
                "{}. For a new file or folder of that name, write ./{word}",
                self.certain_cause()?
            ));
        }
        let may_be_value = if self.takes("TIME") || self.takes("DURATION") {
            !word.contains(char::is_lowercase)
        } else {
            self.is_repeatable() && (word.contains('=') || !word.contains('.'))
        };
        let rule = self.rule_of_option().filter(|_| may_be_value);
        self.certain_cause().or_else(|| Some(format!("there is no file '{word}', and {}", rule?)))
    }

    /// Returns the cause if the form of the words shows that they belong to the option.
    fn certain_cause(&self) -> Option<String> {
        let long = self.option.get_long()?;
        let word = self.words[0].as_str();
        if !self.option.get_action().takes_values() && ["true", "false"].contains(&word) {
            return Some(format!(
                "`--{long}` takes no value such as '{word}': write the option alone, or leave it out"
            ));
        }
        if long == "recipient" && Recipient::new("", word).is_some() {
            return self.rule_of_option();
        }
        let value = self.value?;
        let mut texts =
            (1..=self.words.len()).rev().map(|count| format!("{value} {}", self.words[..count].join(" ")));
        let whole = texts.find(|text| {
            self.takes("TIME") && parse_time(text).is_ok()
                || self.takes("DURATION") && parse_duration(text).is_some()
        })?;
        Some(format!(
            "`--{long}` has got only '{value}', since a value with spaces needs quotes: write --{long} \"{whole}\""
        ))
    }

    /// Says what the option takes. The text does not have the value, which can be a secret.
    fn rule_of_option(&self) -> Option<String> {
        let long = self.option.get_long()?;
        if self.value.is_none() {
            return self
                .takes("DURATION")
                .then(|| format!("`--{long}` takes only a duration; {DURATION_HELP}"));
        }
        let repeat = if self.is_repeatable() { "repeat the option for each value, and " } else { "" };
        Some(format!("`--{long}` takes one value; {repeat}put a value with spaces in quotes"))
    }

    /// Returns true if the first word would be the command's path, and is neither a file nor written as a path.
    fn is_missing_file(&self) -> bool {
        let word = &self.words[0];
        self.command
            .get_positionals()
            .any(|argument| argument.get_value_parser().type_id() == TypeId::of::<PathBuf>())
            && !word.contains(['/', '~', '$'])
            && !Path::new(word).exists()
    }

    fn takes(&self, value_name: &str) -> bool {
        self.option.get_value_names().is_some_and(|names| names.iter().any(|name| name == value_name))
    }

    fn is_repeatable(&self) -> bool {
        matches!(self.option.get_action(), ArgAction::Append)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::usage::{help, hints};

    fn cause_of(line: &str) -> Option<String> {
        let words = hints::join_wait(format!("mesostack {line}").split(' ').map(OsString::from));
        let mut program = help::command();
        let error = program.try_get_matches_from_mut(&words).err();
        cause(&program, &words, error.as_ref())
    }

    #[test]
    fn a_word_that_has_missed_its_option_gets_that_cause() {
        let mut wrong = Vec::new();
        for (line, expected) in [
            ("restore --app a --before 2027-01-31 14:30", "--before \"2027-01-31 14:30\""),
            ("restore --app a --before=2027-01-31 9:30 UTC a.tar.gz", "--before \"2027-01-31 9:30 UTC\""),
            ("restore a.tar.gz --app a --before 2027-01-31 14:30 --yes", "--before \"2027-01-31 14:30\""),
            ("restore --app a --before 2027-01-31 14:30 -05:00", "--before \"2027-01-31 14:30 -05:00\""),
            ("restore --app a --before Sat Jan 2 09:30:00 UTC 2027", "\"Sat Jan 2 09:30:00 UTC 2027\""),
            ("restore --app a --before 2027-01-31 14-15", "in quotes"),
            ("--deadline 1h 30m status", "--deadline \"1h 30m\""),
            ("image build --deadline 2 hours", "--deadline \"2 hours\""),
            ("apply --lease 5 min", "--lease \"5 min\""),
            ("apply --wait 1h 30m", "--wait \"1h 30m\""),
            ("apply --wait 10", "takes only a duration"),
            ("destroy --wait 10 minutes", "takes only a duration"),
            ("backup --wait 1h 30m", "write ./30m"),
            ("backup --encrypt false", "takes no value"),
            ("destroy --yes true", "takes no value"),
            ("apply --remove agent-1 agent-2", "repeat the option"),
            ("verify --agent agent-1 agent-2", "repeat the option"),
            ("restore --disk agent-1 --snapshot before update", "in quotes"),
            ("init --set image.base=Debian 12", "in quotes"),
        ] {
            let cause = cause_of(line).unwrap_or_default();
            if !cause.contains(expected) {
                wrong.push(format!("{line}: {cause}"));
            }
        }
        assert!(wrong.is_empty(), "{wrong:#?}");
    }

    #[test]
    fn an_argument_after_an_option_keeps_its_place() {
        for line in [
            "restore --app a --before 2027-01-31 a.tar.gz",
            "restore --app a --before 2027-01-31 ./14:30",
            "restore --snapshot a -",
            "restore --snapshot a src",
            "apply --wait plan",
            "backup --wait 20270131",
            "backup --recipient a.pub nightly",
            "apps show --deadline 1m 3d",
            "ssh master-1 tool --deadline 1h 30m",
            "ssh master-1 --quiet true",
            "--deadline 1h aply",
        ] {
            assert_eq!(cause_of(line), None, "{line}");
        }
    }
}
