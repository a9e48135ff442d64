//! The wait of `scripts/host-setup.sh` for another apt, with a mock of apt-get.

use std::{fs, os::unix::fs::PermissionsExt};

use assert_cmd::Command;

use super::run;

const LISTS: &str = "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7 (apt-get)";

/// Runs the script with an apt-get whose first run fails with `error`.
fn run_after(error: &str, seconds: &str) -> (i32, String, String) {
    let folder = tempfile::tempdir().unwrap();
    let mock = folder.path().join("apt-get");
    let script = format!(
        "#!/bin/sh\nmkdir \"$0.ran\" 2>/dev/null || exec echo \"$@\"\necho '{error}' >&2\nexit 100\n"
    );
    fs::write(&mock, script).unwrap();
    fs::set_permissions(&mock, PermissionsExt::from_mode(0o755)).unwrap();
    let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/apt-get-waiting.sh"));
    run(command.env("PATH", format!("{}:/usr/bin:/bin", folder.path().display())).args([seconds, "check"]))
}

#[test]
fn a_lock_is_waited_for() {
    for error in [LISTS, "dpkg: error: dpkg frontend lock was locked by another process with pid 7"] {
        let (code, output, errors) = run_after(error, "600");
        assert_eq!(code, 0, "{errors}");
        assert!(output.starts_with("waiting up to 600 s") && output.ends_with("check\n"), "{output}");
    }
}

#[test]
fn the_deadline_and_other_errors_end_the_wait() {
    let (code, _, errors) = run_after(LISTS, "0");
    assert!(code == 100 && errors.contains("still uses apt") && errors.contains("process 7"), "{errors}");
    let (code, _, errors) = run_after("E: Unable to locate package", "600");
    assert!(code == 100 && errors == "E: Unable to locate package\n", "{errors}");
}
