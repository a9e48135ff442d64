//! Command lines as users of other tools write them: some work here too, and others get the right words.

use std::{ffi::OsString, path::Path};

use clap::error::{ContextKind, ErrorKind};
use mesostack_config::parse_duration;

use super::{help, misplaced_values};

/// Commands whose last arguments belong to another program.
const COMMANDS_THAT_RUN_OTHERS: [&str; 2] = ["ssh", "exec"];

/// Commands of Terraform, Packer and similar tools, with what to do here.
const OTHER_COMMANDS: &[(&[&str], &str)] = &[
    (&["create", "provision", "up"], "`mesostack apply` creates a cluster"),
    (
        &["deploy", "run"],
        "`mesostack apps deploy FILE` starts an application, and `mesostack apply` creates a cluster",
    ),
    (&["delete", "down", "remove"], "`mesostack destroy` removes a cluster"),
    (&["diff", "preview", "refresh"], "`mesostack plan` compares the file with the cloud"),
    (&["show", "state", "nodes"], "`mesostack output` lists the nodes, and `mesostack status` their health"),
    (&["import"], "`mesostack adopt` takes over a running cluster"),
    (
        &["operator", "operators", "user", "users", "team"],
        "for operators, change access.operators in the file and run `mesostack apply`; `mesostack credentials` has the other logins",
    ),
    (
        &["disk", "disks", "snapshot", "snapshots"],
        "`mesostack list --snapshots` lists the snapshots of data disks, and `mesostack restore --disk NODE` restores a disk",
    ),
    (&["taint"], "`mesostack replace NODE` gives a node a new machine"),
    (&["scale"], "for nodes, change the numbers under [cluster] in the file, and run `mesostack apply`"),
];

/// Joins `--wait 10m` into `--wait=10m`. Without the sign, `10m` would be the next argument.
pub(crate) fn join_wait(arguments: impl Iterator<Item = OsString>) -> Vec<OsString> {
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
    text.starts_with(|first: char| first.is_ascii_digit()) && parse_duration(text).is_some()
}

/// Says what a word on the command line is called here, if another tool has it. `error` is what clap says about the line.
pub(crate) fn hint(arguments: impl Iterator<Item = OsString>, error: &clap::Error) -> Option<String> {
    let arguments = join_wait(arguments);
    let words = arguments.iter().skip(1).take_while(|word| *word != "--").cloned().collect::<Vec<_>>();
    let mut program = help::command();
    program.build();
    let command =
        words.iter().fold(&program, |command, word| command.find_subcommand(word).unwrap_or(command));
    let for_option = words.iter().find_map(|word| hint_for(word.to_str()?, command));
    for_option
        .or_else(|| hint_for_short_file(&words, command))
        .or_else(|| hint_for_error(error, command))
        .or_else(|| misplaced_values::cause(&program, &arguments, Some(error)))
}

/// Explains a `-f` that is not followed by a file. Other tools have it for `--follow` and `--force`.
fn hint_for_short_file(words: &[OsString], command: &clap::Command) -> Option<String> {
    let at = words.iter().position(|word| word == "-f")?;
    let is_file = |word: &Path| word.exists() || word.extension().is_some();
    if words.get(at + 1).is_some_and(|next| is_file(Path::new(next))) {
        return None;
    }
    let meant = ["follow", "force", "yes"].into_iter().find(|long| has_option(command, long))?;
    Some(format!("`-f` is short for `--file PATH`: write `--{meant}`"))
}

/// Explains a word that `command` has refused.
fn hint_for_error(error: &clap::Error, command: &clap::Command) -> Option<String> {
    let word = error.get(ContextKind::InvalidSubcommand).or(error.get(ContextKind::InvalidArg))?.to_string();
    let path = command.get_bin_name().unwrap_or(command.get_name());
    match (error.kind(), command.get_name(), word.as_str()) {
        (ErrorKind::InvalidSubcommand, "mesostack", word) => hint_for_command(word, command),
        (ErrorKind::UnknownArgument, name, "--dry-run") => {
            let instead = match name {
                "plan" => "it changes nothing anyway",
                "build" => "`mesostack image validate` checks a build",
                _ => "the commands that ask for confirmation have it",
            };
            Some(format!("`{path}` has no option `--dry-run`: {instead}"))
        }
        (ErrorKind::UnknownArgument, _, "--plan" | "--check" | "--preview")
            if has_option(command, "dry-run") =>
        {
            Some(format!("`{path}` has no option `{word}`: write `--dry-run`"))
        }
        (ErrorKind::UnknownArgument, _, word) if word.ends_with(".toml") => {
            Some(format!("`{path}` takes the cluster's file only as an option: write `--file {word}`"))
        }
        (ErrorKind::UnknownArgument, "output", word)
            if !word.starts_with('-') || word == "-r" || word == "--raw" =>
        {
            Some(format!("`{path}` prints all values; for one, write `{path} --json | jq -r .public_ip`"))
        }
        _ => None,
    }
}

/// Names the commands that an unknown one may stand for, such as `image build` for `build`.
fn hint_for_command(word: &str, program: &clap::Command) -> Option<String> {
    let other = OTHER_COMMANDS.iter().filter(|(words, _)| words.contains(&word));
    let nested = program.get_subcommands().filter(|group| {
        group.get_name() != "help" && group.find_subcommand(word).is_some_and(|found| !found.is_hide_set())
    });
    let nested = nested.map(|group| format!("`mesostack {} {word}`", group.get_name())).collect::<Vec<_>>();
    let nested = (!nested.is_empty()).then(|| format!("did you mean {}?", nested.join(" or ")));
    let hints = other.map(|(_, hint)| (*hint).to_owned()).chain(nested).collect::<Vec<_>>();
    (!hints.is_empty()).then(|| format!("mesostack has no command `{word}`: {}", hints.join("; ")))
}

fn has_option(command: &clap::Command, long: &str) -> bool {
    command.get_arguments().any(|option| option.get_long() == Some(long))
}

/// Returns true if clap has read a word such as `-force` as `-f` with the name of a file.
pub(crate) fn is_misread_as_file(file: &Path, mut arguments: impl Iterator<Item = OsString>) -> bool {
    let word = format!("-f{}", file.display());
    let is_option = ["-force", "-file", "-follow"].contains(&word.split('=').next().unwrap_or_default());
    is_option && !file.exists() && arguments.any(|argument| argument == *word)
}

fn hint_for(word: &str, command: &clap::Command) -> Option<String> {
    let (name, value) = word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value)));
    let long = name.strip_prefix('-')?;
    let instead = match (name, value) {
        ("-auto-approve", _) => "write `--yes`".to_owned(),
        ("-out", Some(file)) => format!("write `--out {file}`"),
        ("-out", None) => "write `--out FILE`".to_owned(),
        _ if has_option(command, long) => format!("write `-{word}`"),
        ("-force", _) if has_option(command, "yes") => "write `--yes`".to_owned(),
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

    /// Returns the hint for a line. clap accepts some wrong lines, such as one with `-force`.
    fn hint(line: &str) -> Option<String> {
        let error = help::command().try_get_matches_from(words(line)).err();
        super::hint(words(line), &error.unwrap_or_else(|| clap::Error::new(ErrorKind::UnknownArgument)))
    }

    #[test]
    fn commands_and_short_options_of_other_tools_get_a_hint() {
        for (line, instead) in [
            ("mesostack logs -f master-1", "write `--follow`"),
            ("mesostack logs master-1 -f", "write `--follow`"),
            ("mesostack destroy -f", "write `--yes`"),
            ("mesostack build", "did you mean `mesostack image build`?"),
            ("mesostack --json up", "`mesostack apply` creates a cluster; did you mean `mesostack zone up`?"),
            ("mesostack deploy web.json", "`mesostack apps deploy FILE`"),
            ("mesostack apps logs web -f", "write `--follow`"),
            ("mesostack validate other.toml", "write `--file other.toml`"),
            ("mesostack taint agent-1", "`mesostack replace NODE`"),
            ("mesostack output public_ip", "`mesostack output --json | jq -r .public_ip`"),
            ("mesostack output -raw public_ip", "jq -r .public_ip"),
            ("mesostack image build --dry-run", "`mesostack image validate`"),
            ("mesostack zone down --dry-run", "`mesostack zone down` has no option `--dry-run`"),
            ("mesostack destroy --plan", "write `--dry-run`"),
        ] {
            assert!(hint(line).is_some_and(|hint| hint.contains(instead)), "{line}: {:?}", hint(line));
        }
        // clap's own messages are right for these.
        for line in ["mesostack logs -f other.toml", "mesostack aply", "mesostack image show"] {
            assert_eq!(hint(line), None, "{line}");
        }
    }

    #[test]
    fn words_of_terraform_get_a_hint_and_commands_for_nodes_none() {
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
