//! An operator's folder, in which the program's commands run.

use std::{
    path::{Path, PathBuf},
    process::{Command, Output},
    time::{Duration, Instant},
};

use serde_json::Value;

/// Settings of systemd with which Java starts in half the processor time. The tests start ZooKeeper about 50 times.
const JAVA_SETTINGS: &str = "[Manager]\nDefaultEnvironment=JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1\n";
/// The value of `image.files` that puts these settings into the image.
pub(crate) const IMAGE_FILES: &str = r#"[{source="java.conf",path="/etc/systemd/system.conf.d/java.conf"}]"#;

/// The folder and the environment of one operator.
#[derive(Debug)]
pub(crate) struct Rehearsal {
    /// The first word of each printed line.
    label: &'static str,
    /// Environment variables of all commands.
    pub(crate) variables: Vec<(&'static str, String)>,
    folder: tempfile::TempDir,
}

impl Rehearsal {
    pub(crate) fn new(label: &'static str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("java.conf"), JAVA_SETTINGS).unwrap();
        Self { label, variables: Vec::new(), folder }
    }

    /// Prints the time of a step, and the first line of its text.
    pub(crate) fn print_step(&self, time: Duration, text: &str) {
        let line = text.trim().lines().next().unwrap_or_default();
        println!("{:<8} {:7.1} s  {line}", self.label, time.as_secs_f64());
    }

    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Writes `mesostack.toml`.
    pub(crate) fn write_file(&self, text: &str) {
        std::fs::write(self.folder().join("mesostack.toml"), text).unwrap();
    }

    /// Runs the program, and accepts any exit code.
    pub(crate) fn try_run(&self, arguments: &[&str]) -> Output {
        self.command(arguments).output().unwrap()
    }

    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(program());
        command
            .current_dir(self.folder())
            .args(arguments)
            .env("HOME", self.folder())
            .env_remove("CLOUDSTACK_API_KEY")
            .envs(self.variables.iter().cloned());
        command
    }

    /// Runs the program, which must succeed, and prints the time. Returns the standard output.
    pub(crate) fn run(&self, arguments: &[&str]) -> String {
        let started = Instant::now();
        let output = self.try_run(arguments);
        self.print_step(started.elapsed(), &format!("mesostack {}", arguments.join(" ")));
        assert!(
            output.status.success(),
            "mesostack {} ended with {}\n{}\n{}",
            arguments.join(" "),
            output.status,
            String::from_utf8_lossy(&output.stdout),
            String::from_utf8_lossy(&output.stderr),
        );
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs a command with `--json`, and returns its output.
    pub(crate) fn ask(&self, arguments: &[&str]) -> Value {
        let answer = self.run(&[arguments, &["--json"]].concat());
        serde_json::from_str(&answer).unwrap()
    }
}

pub(crate) fn program() -> PathBuf {
    env!("CARGO_BIN_EXE_mesostack").into()
}
