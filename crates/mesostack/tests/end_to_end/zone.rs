//! The zone of both clusters.

use std::{collections::BTreeSet, path::Path, process::Command};

use crate::{
    cloud::{Account, Cloud},
    host,
    rehearsal::Rehearsal,
};

pub(crate) const ZONE: &str = "e2e-clusters";
pub(crate) const API_PORT: &str = "8887";
const PUBLIC_RANGE: &str = "198.18.7.0/24";
/// The network of this host, as the zone sees it.
pub(crate) const HOST_NETWORK: &str = "198.18.7.1/32";

/// A zone that is removed on drop, also when the test fails.
#[derive(Debug)]
pub(crate) struct Zone {
    rehearsal: Rehearsal,
}

impl Zone {
    /// Starts a zone with stock settings.
    pub(crate) fn start() -> Self {
        let zone = Self { rehearsal: Rehearsal::new("zone") };
        // Removes the remains of an earlier run that was killed.
        zone.rehearsal.run(&["zone", "down", "--name", ZONE]);
        zone.up();
        zone
    }

    fn up(&self) {
        let addresses = ["--port", API_PORT, "--public-range", PUBLIC_RANGE];
        self.rehearsal.run(&[&["zone", "up", "--name", ZONE, "--stock"], &addresses[..]].concat());
    }

    /// Connects to the account that every zone has.
    pub(crate) fn first_account(&self) -> Cloud {
        let keys = self.rehearsal.ask(&["zone", "credentials", "--name", ZONE]);
        let text = |name: &str| keys[name].as_str().unwrap().to_owned();
        Cloud::new(Account {
            name: "mesostack",
            api_url: text("api_url"),
            api_key: text("api_key"),
            secret_key: text("secret_key"),
        })
    }

    /// Kills the zone's process, and starts another one.
    pub(crate) fn kill_and_restart(&self) {
        let status = self.rehearsal.ask(&["zone", "status", "--name", ZONE]);
        let pid = status["pid"].as_u64().unwrap_or_else(|| panic!("no process id: {status}"));
        assert!(Command::new("kill").args(["-9", &pid.to_string()]).status().unwrap().success());
        self.up();
    }

    pub(crate) fn freeze(&self, machine: &str) {
        self.rehearsal.run(&["zone", "freeze", "--name", ZONE, machine]);
    }

    /// Takes the zone down, and checks that the host has nothing of it.
    pub(crate) fn end(self) {
        let on_host = || host::seen(&ZONE.parse().unwrap(), PUBLIC_RANGE.parse().unwrap());
        assert!(!on_host().is_empty(), "the zone is not found on the host");
        self.rehearsal.run(&["zone", "down", "--name", ZONE]);
        assert_eq!(on_host(), BTreeSet::new(), "left on the host");
        assert!(!Path::new("/var/lib/mesostack/zones").join(ZONE).exists());
    }
}

impl Drop for Zone {
    fn drop(&mut self) {
        let output = self.rehearsal.try_run(&["zone", "down", "--name", ZONE]);
        if !output.status.success() {
            eprintln!("could not take zone {ZONE} down: {}", String::from_utf8_lossy(&output.stderr));
        }
    }
}
