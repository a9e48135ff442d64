//! `mesostack zone` with simulated zones. Their names contain the process id, so other zones of this host are not touched.

use std::net::TcpListener;

use cloudstack::{Client, Credentials, Effect};
use serde_json::Value;
use tempfile::TempDir;

use super::{mesostack, run};

/// Returns a free port outside the kernel's ephemeral range, so that it stays free while a zone is stopped.
pub(super) fn free_port() -> u16 {
    let free = |port: &u16| TcpListener::bind(("127.0.0.1", *port)).is_ok();
    let ports = std::iter::repeat_with(|| rand::random_range(11_000..32_000));
    ports.take(1_000).find(free).unwrap()
}

/// A zone that is removed at the end of its test.
pub(crate) struct Zone<'a> {
    folder: &'a TempDir,
    name: String,
}

impl Drop for Zone<'_> {
    fn drop(&mut self) {
        let _ = mesostack(self.folder.path()).args(["zone", "down", "--name", &self.name]).output();
    }
}

impl<'a> Zone<'a> {
    pub(crate) fn up(folder: &'a TempDir, label: &str) -> Self {
        let zone = Self { folder, name: format!("test-{label}-{}", std::process::id()) };
        zone.ok("up", &["--simulator", "--port", &free_port().to_string()]);
        zone
    }

    fn run(&self, command: &str, arguments: &[&str]) -> (i32, String, String) {
        let mut all = vec!["zone", command, "--name", &self.name];
        all.extend(arguments);
        run(mesostack(self.folder.path()).args(all))
    }

    fn ok(&self, command: &str, arguments: &[&str]) -> String {
        let (code, text, errors) = self.run(command, arguments);
        assert_eq!(code, 0, "{command}: {errors}");
        text
    }

    fn refused(&self, command: &str, arguments: &[&str]) -> String {
        let (code, text, errors) = self.run(command, arguments);
        assert_eq!((code, text.as_str()), (1, ""), "{command}");
        errors.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    pub(crate) fn keys(&self) -> Value {
        serde_json::from_str(&self.ok("credentials", &["--json"])).unwrap()
    }

    fn client(&self) -> Client {
        let keys = self.keys();
        let key = |name: &str| keys[name].as_str().unwrap().to_owned();
        let credentials =
            Credentials { api_key: key("api_key").into(), secret_key: key("secret_key").into() };
        Client::builder(key("api_url").parse().unwrap(), credentials).build().unwrap()
    }

    fn ask(&self, command: &str, parameters: &[(&str, &str)]) -> Result<Value, cloudstack::Error> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(self.client().raw(command, Effect::Write, parameters))
    }

    /// Creates an affinity group.
    fn make(&self, name: &str) {
        self.ask("createAffinityGroup", &[("name", name), ("type", "host anti-affinity")]).unwrap();
    }

    /// Lists the names of the affinity groups.
    fn groups(&self) -> Vec<String> {
        let found = self.ask("listAffinityGroups", &[]).unwrap();
        let groups = found["affinitygroup"].as_array().cloned().unwrap_or_default();
        groups.iter().map(|group| group["name"].as_str().unwrap().to_owned()).collect()
    }
}

#[test]
fn a_reset_does_not_affect_another_zone() {
    let folder = tempfile::tempdir().unwrap();
    let (one, other) = (Zone::up(&folder, "one"), Zone::up(&folder, "other"));
    let keys = one.keys();
    one.make("first");
    other.make("elsewhere");
    one.ok("snapshot", &["ready"]);
    one.make("second");
    assert_eq!(one.groups(), ["first", "second"]);

    one.ok("reset", &["ready"]);
    assert_eq!(one.groups(), ["first"]);
    assert_eq!(one.keys(), keys, "its keys and its address stay the same");
    one.ok("reset", &[]);
    assert!(one.groups().is_empty());
    assert_eq!(one.keys(), keys);
    one.ok("reset", &["ready"]);
    assert_eq!(one.groups(), ["first"]);
    let refused = one.refused("reset", &["never"]);
    assert!(refused.contains("no snapshot never; it has ready"), "{refused}");

    assert_eq!(other.groups(), ["elsewhere"], "the other zone did not change");
}

#[test]
fn faults_of_a_running_zone_can_be_changed() {
    let folder = tempfile::tempdir().unwrap();
    let zone = Zone::up(&folder, "faults");
    let file = "[[call]]\ncommand = \"createAffinityGroup\"\nfault = \"status\"\nstatus = 418\n";
    std::fs::write(folder.path().join("faults.toml"), file).unwrap();
    zone.ok("faults", &["--set", "faults.toml"]);
    assert_eq!(zone.ok("faults", &["--show"]).trim_end(), file.trim_end());
    assert!(zone.ask("createAffinityGroup", &[("name", "a"), ("type", "host anti-affinity")]).is_err());
    zone.ok("faults", &["--clear"]);
    assert!(zone.ok("faults", &["--show"]).contains("no injected faults"));
    zone.make("b");

    let absent = zone.refused("exec", &["nobody", "--", "true"]);
    assert!(absent.contains("the zone has no machine nobody; it has none"), "{absent}");
    assert!(zone.ok("logs", &["--lines", "5"]).contains("the zone answers"));
    let (code, ..) = zone.run("faults", &[]);
    assert_eq!(code, 64, "an action is required");
}

#[test]
fn users_of_a_zone_with_stock_settings_may_not_expunge() {
    let folder = TempDir::new().unwrap();
    let zone = Zone { folder: &folder, name: format!("test-stock-{}", std::process::id()) };
    let port = free_port().to_string();
    for (option, may_expunge) in [(None, true), (Some("--stock"), false), (None, false)] {
        zone.ok("up", &[&["--simulator", "--port", &port], option.as_slice()].concat());
        let answer = zone.ask("listCapabilities", &[]).unwrap();
        assert_eq!(answer["capability"]["allowuserexpungerecovervm"], may_expunge, "{option:?}");
    }
}

#[test]
fn a_zone_with_security_groups_keeps_its_shared_network_after_a_reset() {
    let folder = TempDir::new().unwrap();
    let zone = Zone { folder: &folder, name: format!("test-groups-{}", std::process::id()) };
    let port = free_port().to_string();
    let with = |option| ["--simulator", "--port", &port, option];
    let text = zone.ok("up", &with("--security-groups"));
    assert!(text.contains("shared     198.19.0.0/24, with security groups"), "{text}");
    let refusal = zone.refused("up", &with("--shared-network"));
    assert!(refusal.contains("was created with the shared network 198.19.0.0/24, with"), "{refusal}");
    zone.ok("reset", &[]);
    let (runtime, client) = (tokio::runtime::Runtime::new().unwrap(), zone.client());
    let list = |command| runtime.block_on(client.raw(command, Effect::Read, &[])).unwrap();
    assert_eq!(list("listZones")["zone"][0]["securitygroupsenabled"], true);
    assert_eq!(list("listNetworks")["network"][0]["name"], "shared");
}

#[test]
fn the_zones_of_this_host_are_listed() {
    let folder = tempfile::tempdir().unwrap();
    let zone = Zone::up(&folder, "list");
    let list = |options: &[&str]| {
        let (code, output, errors) = run(mesostack(folder.path()).args(["zone", "list"]).args(options));
        assert_eq!(code, 0, "{errors}");
        output
    };
    let (name, text) = (zone.name.clone(), list(&[]));
    let row = text.lines().find(|line| line.starts_with(&format!("{name} "))).unwrap();
    assert_eq!(row.split_whitespace().skip(1).take(2).collect::<Vec<_>>(), ["running", "simulated"]);
    let json = list(&["--json"]);
    super::json::check("zone list", &json);
    let zones: Vec<Value> = serde_json::from_str(&json).unwrap();
    let listed = zones.iter().find(|listed| listed["name"] == name.as_str()).unwrap();
    assert_eq!(listed["api_url"], zone.keys()["api_url"]);
    drop(zone);
    assert!(!list(&[]).contains(&format!("{name} ")));
}
