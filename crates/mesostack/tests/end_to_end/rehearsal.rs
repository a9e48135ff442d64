//! A zone with a cluster, used through the program's commands. The zone is removed also after a failure.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    process::{Command, Output},
    time::Instant,
};

use ipnet::Ipv4Net;
use serde_json::Value;

use crate::{first_cluster::Examples, host};

/// Settings of systemd with which Java starts in half the processor time. The tests start ZooKeeper about 50 times.
const JAVA_SETTINGS: &str = "[Manager]\nDefaultEnvironment=JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1\n";
/// The value of `image.files` that puts these settings into the image.
pub(crate) const IMAGE_FILES: &str = r#"[{source="java.conf",path="/etc/systemd/system.conf.d/java.conf"}]"#;

/// A zone that is removed on drop, also when the test fails.
#[derive(Debug)]
pub(crate) struct Rehearsal {
    pub(crate) zone: String,
    /// Environment variables of all commands.
    pub(crate) variables: Vec<(&'static str, String)>,
    number: u8,
    folder: tempfile::TempDir,
}

impl Rehearsal {
    /// Starts a zone with stock settings, this name and the public range 198.18.`number`.0/24.
    pub(crate) fn start(zone: &str, number: u8) -> Self {
        let mut rehearsal = Self {
            zone: zone.to_owned(),
            variables: Vec::new(),
            number,
            folder: tempfile::tempdir().unwrap(),
        };
        std::fs::write(rehearsal.folder().join("java.conf"), JAVA_SETTINGS).unwrap();
        // Removes the remains of an earlier run that was killed.
        rehearsal.run(&["zone", "down", "--name", zone]);
        rehearsal.zone_up();
        rehearsal
    }

    pub(crate) fn zone_up(&mut self) {
        let (zone, range) = (self.zone.clone(), self.range().to_string());
        let port = (8880 + u16::from(self.number)).to_string();
        self.run(&["zone", "up", "--name", &zone, "--port", &port, "--public-range", &range, "--stock"]);
    }

    fn range(&self) -> Ipv4Net {
        format!("198.18.{}.0/24", self.number).parse().unwrap()
    }

    pub(crate) fn examples(&self) -> Examples {
        Examples { zone: self.zone.clone(), network: format!("198.18.{}.1/32", self.number) }
    }

    /// Takes the zone down, and checks that the host has nothing of it.
    pub(crate) fn end(mut self) {
        let (zone, range) = (self.zone.clone(), self.range());
        let on_host = || host::seen(&zone.parse().unwrap(), range);
        assert!(!on_host().is_empty(), "the zone is not found on the host");
        self.run(&["zone", "down", "--name", &zone]);
        assert_eq!(on_host(), BTreeSet::new(), "left on the host");
        assert!(!Path::new("/var/lib/mesostack/zones").join(&zone).exists());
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
    pub(crate) fn run(&mut self, arguments: &[&str]) -> String {
        let started = Instant::now();
        let output = self.try_run(arguments);
        let took = started.elapsed();
        println!(
            "{:7.1} s  mesostack {}",
            took.as_secs_f64(),
            arguments.join(" ").lines().next().unwrap_or_default()
        );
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
    pub(crate) fn ask(&mut self, arguments: &[&str]) -> Value {
        let answer = self.run(&[arguments, &["--json"]].concat());
        serde_json::from_str(&answer).unwrap()
    }
}

impl Drop for Rehearsal {
    fn drop(&mut self) {
        let output = self.try_run(&["zone", "down", "--name", &self.zone]);
        if !output.status.success() {
            eprintln!("could not take zone {} down: {}", self.zone, String::from_utf8_lossy(&output.stderr));
        }
    }
}

pub(crate) fn program() -> PathBuf {
    env!("CARGO_BIN_EXE_mesostack").into()
}
