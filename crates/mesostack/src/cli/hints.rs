//! Command lines as users of other tools write them: some work here too, and others get the right words.

use std::{ffi::OsString, path::Path};

use super::help;

/// Commands whose last arguments belong to another program.
const COMMANDS_THAT_RUN_OTHERS: [&str; 2] = ["ssh", "exec"];

/// Joins `--wait 10m` into `--wait=10m`. Without the sign, `10m` would be the next argument.
pub(super) fn join_wait(arguments: impl Iterator<Item = OsString>) -> Vec<OsString> {
    let mut joined: Vec<OsString> = Vec::new();
    let mut runs_other = false;
    for word in arguments {
        let text = word.to_str().unwrap_or_default();
        runs_other |= COMMANDS_THAT_RUN_OTHERS.contains(&text);
        match joined.last_mut() {
            Some(last) if !runs_other && last == "--wait" && is_duration(text) => {
                last.push("=");
                last.push(&word);
            }
            _ => joined.push(word),
        }
    }
    joined
}

fn is_duration(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_digit()) && text.parse::<jiff::SignedDuration>().is_ok()
}

/// Says what a word on the command line is called here, if another tool has it.
pub(super) fn hint(arguments: impl Iterator<Item = OsString>) -> Option<String> {
    let words = arguments.skip(1).take_while(|word| word != "--").collect::<Vec<_>>();
    let mut program = help::command();
    program.build();
    let command =
        words.iter().fold(&program, |command, word| command.find_subcommand(word).unwrap_or(command));
    words.iter().find_map(|word| hint_for(word.to_str()?, command))
}

/// Returns true if clap has read a word such as `-force` as `-f` with the name of a file.
pub(super) fn is_misread_as_file(file: &Path, mut arguments: impl Iterator<Item = OsString>) -> bool {
    let word = format!("-f{}", file.display());
    let is_option = ["-force", "-file", "-follow"].contains(&word.split('=').next().unwrap_or_default());
    is_option && !file.exists() && arguments.any(|argument| argument == *word)
}

fn hint_for(word: &str, command: &clap::Command) -> Option<String> {
    let (name, value) = word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value)));
    let long = name.strip_prefix('-')?;
    let has_option = |long| command.get_arguments().any(|option| option.get_long() == Some(long));
    let instead = match (name, value) {
        ("-auto-approve", _) => "write `--yes`".to_owned(),
        ("-out", Some(file)) => format!("write `--out {file}`"),
        ("-out", None) => "write `--out FILE`".to_owned(),
        _ if has_option(long) => format!("write `-{word}`"),
        ("-force", _) if has_option("yes") => "write `--yes`".to_owned(),
        ("-force", _) => "leave it out".to_owned(),
        ("-no-color", _) => "set the variable NO_COLOR".to_owned(),
        ("-input", _) => "nothing is asked without a terminal, and `--yes` confirms".to_owned(),
        ("-detailed-exitcode", _) => {
            "`plan` always has the exit code 2 if there is something to do".to_owned()
        }
        ("-chdir", _) => format!("write `--file {}/mesostack.toml`", value.unwrap_or("FOLDER")),
        ("-target", _) => "write `apply --only infrastructure`, or `replace NODE`".to_owned(),
        ("-var" | "-var-file", _) => "write the value into mesostack.toml".to_owned(),
        ("-destroy", _) => "write `mesostack destroy`".to_owned(),
        _ => return None,
    };
    Some(format!("mesostack has no option `{name}`: {instead}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> impl Iterator<Item = OsString> + use<'_> {
        line.split(' ').map(OsString::from)
    }

    #[test]
    fn words_of_terraform_get_a_hint_and_commands_for_nodes_none() {
        let hint = |line: &str| hint(words(line));
        let no = "mesostack has no option";
        assert_eq!(hint("mesostack plan -out=x"), Some(format!("{no} `-out`: write `--out x`")));
        assert_eq!(
            hint("mesostack apply -auto-approve"),
            Some(format!("{no} `-auto-approve`: write `--yes`"))
        );
        for (line, instead) in [
            ("mesostack init -var-file=x", "`--var-file=x`"),
            ("mesostack plan -var-file=x", "into mesostack.toml"),
            ("mesostack image list -json", "`--json`"),
            ("mesostack -version", "`--version`"),
            ("mesostack destroy -force", "`--yes`"),
            ("mesostack init -force", "`--force`"),
        ] {
            assert!(hint(line).is_some_and(|hint| hint.ends_with(instead)), "{line}: {:?}", hint(line));
        }
        assert!(is_misread_as_file(Path::new("orce"), words("mesostack destroy -force")));
        assert!(!is_misread_as_file(Path::new("a.toml"), words("mesostack destroy -fa.toml")));
        assert_eq!(hint("mesostack ssh master-1 -- tool -json"), None);
        assert_eq!(hint("mesostack apply --yess"), None);
    }

    #[test]
    fn a_duration_after_wait_belongs_to_it() {
        let joined = |line: &str| {
            let words = join_wait(words(line));
            words.iter().filter_map(|word| word.to_str()).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(joined("mesostack apply --wait 10m --yes"), "mesostack apply --wait=10m --yes");
        assert_eq!(joined("mesostack --json destroy --wait 1h30m"), "mesostack --json destroy --wait=1h30m");
        assert_eq!(joined("mesostack restore --wait 10m file"), "mesostack restore --wait=10m file");
        for unchanged in [
            "mesostack apply --wait plan.json",
            "mesostack apply --wait --yes",
            "mesostack apply --wait=5m 10m",
            "mesostack ssh master-1 tool --wait 10m",
        ] {
            assert_eq!(joined(unchanged), unchanged);
        }
    }
}
