//! Texts of the help.

use insta::assert_snapshot;

use super::{mesostack, run};

fn help_of(arguments: &[&str]) -> String {
    let folder = tempfile::tempdir().unwrap();
    let (code, text, errors) = run(mesostack(folder.path()).args(arguments));
    assert_eq!((code, errors.as_str()), (0, ""));
    text
}

#[test]
fn the_short_help_shows_commands_in_groups() {
    assert_snapshot!(help_of(&["-h"]));
}

#[test]
fn the_long_help_explains_variables_and_exit_codes() {
    assert_snapshot!(help_of(&["--help"]));
}

#[test]
fn a_command_s_help_says_what_it_does() {
    assert_snapshot!(help_of(&["apply", "--help"]));
}

#[test]
fn help_and_version_are_commands_too() {
    assert_eq!(help_of(&["help"]), help_of(&["--help"]));
    assert_eq!(help_of(&["help", "image", "build"]), help_of(&["image", "build", "--help"]));
    assert_eq!(help_of(&["version"]), help_of(&["--version"]));
}

#[test]
fn words_of_other_tools_get_the_right_ones() {
    let folder = tempfile::tempdir().unwrap();
    let (code, _, errors) = run(mesostack(folder.path()).args(["apply", "-auto-approve"]));
    assert_eq!(
        (code, errors.as_str()),
        (64, "error: mesostack has no option `-auto-approve`: write `--yes`\n")
    );
}

/// Completes a command line with the script of a shell.
fn complete(shell: &str, line: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let file =
        "[cloud]\nzone = \"z\"\n[access]\nallow = [\"192.0.2.1\"]\n[cluster]\nmasters = 3\nagents = 1\n";
    std::fs::write(folder.path().join("mesostack.toml"), file).unwrap();
    std::fs::create_dir(folder.path().join(".cmk")).unwrap();
    std::fs::write(folder.path().join(".cmk/config"), "[lab]\nurl = x\n").unwrap();
    let words = line.split(' ').collect::<Vec<_>>();
    let mut command = mesostack(folder.path());
    command.env("MESOSTACK_COMPLETE", shell).env("_CLAP_COMPLETE_INDEX", (words.len() - 1).to_string());
    let (code, output, errors) = run(command.env("_CLAP_IFS", "\n").arg("--").args(words));
    assert_eq!((code, errors.as_str()), (0, ""));
    output
}

#[test]
fn names_of_nodes_and_profiles_are_completed() {
    for shell in ["bash", "zsh", "fish"] {
        let nodes = complete(shell, "mesostack ssh mas");
        assert!(["master-1", "master-3"].iter().all(|name| nodes.contains(name)), "{shell}: {nodes}");
        assert!(!nodes.contains("agent-1"), "{shell}: {nodes}");
    }
    assert!(complete("bash", "mesostack copy x agents").contains("agents:"));
    assert_eq!(complete("bash", "mesostack zone credentials --profile ").trim(), "lab");
}

#[test]
fn each_shell_accepts_its_completions() {
    for (shell, check) in [("bash", "bash -n"), ("zsh", "zsh -n"), ("fish", "fish --no-execute")] {
        let folder = tempfile::tempdir().unwrap();
        let script = help_of(&["completions", shell]);
        assert!(script.contains("mesostack"), "{shell}: {script}");
        std::fs::write(folder.path().join("script"), script).unwrap();
        let (program, option) = check.split_once(' ').unwrap();
        let output = std::process::Command::new(program)
            .arg(option)
            .arg(folder.path().join("script"))
            .output()
            .expect(shell);
        assert!(output.status.success(), "{shell}: {}", String::from_utf8_lossy(&output.stderr));
    }
}
