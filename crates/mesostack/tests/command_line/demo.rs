//! `mesostack demo` from start to end, with the stack of a small thread for the program's first one. The demo runs other commands
//! nested in each other, which need more in a debug build.

use std::process::Command;

use tempfile::TempDir;

use super::{mesostack, run, zone::free_port};

/// Size in KiB of the first thread's stack. A usual limit is 8192.
const STACK: &str = "1024";

/// A demo that is removed at the end of its test.
struct Demo {
    folder: TempDir,
    zone: String,
}

impl Drop for Demo {
    fn drop(&mut self) {
        // Also after a demo that has overflowed its stack.
        let _ = mesostack(self.folder.path()).args(["demo", "--down", "--zone", &self.zone]).output();
    }
}

impl Demo {
    /// Returns the command for the demo in an empty folder, without the user's environment.
    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("/bin/sh");
        let script = format!("ulimit -s {STACK} && exec \"$0\" \"$@\"");
        command.args(["-c", &script, env!("CARGO_BIN_EXE_mesostack"), "demo", "--zone", &self.zone]);
        command.args(arguments).current_dir(&self.folder).env_clear().env("HOME", self.folder.path());
        command
    }
}

#[test]
fn a_simulated_demo_runs_from_start_to_end_whatever_the_limit_of_the_stack() {
    let demo = Demo { folder: TempDir::new().unwrap(), zone: format!("test-demo-{}", std::process::id()) };
    let port = free_port().to_string();
    // Addresses of this host: nothing is sent elsewhere.
    let up = ["--simulator", "--port", &port, "--public-range", "127.27.0.0/24"];
    let (code, output, errors) = run(&mut demo.command(&up).into());
    assert_eq!(code, 0, "{output}{errors}");
    assert!(output.contains("The cluster exists in a simulated zone, at 127.27.0."), "{output}");
    let (code, _, errors) = run(mesostack(demo.folder.path()).arg("status"));
    assert!(code == 1 && errors.contains("MESOSTACK_FILE="), "{errors}");
    let (code, output, errors) = run(&mut demo.command(&["--down"]).into());
    assert_eq!(code, 0, "{errors}");
    assert!(output.contains(&format!("removed zone {}", demo.zone)), "{output}");
    assert!(!demo.folder.path().join(".mesostack/demo").exists());
}
