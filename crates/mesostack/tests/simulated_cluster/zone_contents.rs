//! The contents of a zone, in a form that allows to compare two zones: ids are replaced by names, random values by
//! placeholders, and lists are sorted.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::{Client, Effect};
use devcloud::driver::LoadBalancerRule;
use serde_json::Value;

use crate::test_cluster::TestCluster;

/// The list commands, with the key of the rows in their replies. The root admin calls them.
const LISTS: [(&str, &str); 10] = [
    ("listVirtualMachines", "virtualmachine"),
    ("listNetworks", "network"),
    ("listPublicIpAddresses", "publicipaddress"),
    ("listFirewallRules", "firewallrule"),
    ("listEgressFirewallRules", "firewallrule"),
    ("listPortForwardingRules", "portforwardingrule"),
    ("listLoadBalancerRules", "loadbalancerrule"),
    ("listAffinityGroups", "affinitygroup"),
    ("listSSHKeyPairs", "sshkeypair"),
    ("listVolumes", "volume"),
];

/// Fields that differ between two equal zones, such as times and hosts.
const VOLATILE_FIELDS: [&str; 16] = [
    "created",
    "lastupdated",
    "macaddress",
    "instancename",
    "hostid",
    "hostname",
    "hostcontrolstate",
    "jobid",
    "jobstatus",
    "associated",
    "allocated",
    "attached",
    "vlan",
    "broadcasturi",
    "isolationuri",
    "related",
];

/// The contents of a zone: rows by list.
pub(crate) type Census = BTreeMap<&'static str, Vec<Value>>;

/// Reads the contents of a zone, after the cloud has expunged the destroyed machines.
pub(crate) async fn census(cluster: &TestCluster) -> Census {
    cluster.expunge_destroyed_machines().await;
    let client = cluster.client_for_account("admin");
    let mut rows = BTreeMap::new();
    for (command, member) in LISTS {
        let mut all = list(&client, command, member, &[("listall", "true")]).await;
        // The groups of a killed run's lease are deleted by the next run, or with the cluster.
        all.retain(|row| !row["name"].as_str().is_some_and(|name| name.contains(".lease")));
        rows.insert(command, all);
    }
    let mut names = IdNames::of(&rows);
    let mut members = Vec::new();
    for rule in &rows["listLoadBalancerRules"] {
        let id = rule["id"].as_str().expect("an id");
        let machines =
            list(&client, "listLoadBalancerRuleInstances", "loadbalancerruleinstance", &[("id", id)]).await;
        let machines = machines.iter().map(|machine| machine["name"].clone()).collect::<Vec<_>>();
        members.push(serde_json::json!({ "rule": rule["name"], "members": machines }));
    }
    rows.insert("members", members);
    // The state of the simulated host is compared too: the records could be right and the host wrong.
    let machines = rows["listVirtualMachines"].iter().map(|machine| {
        let id = machine["id"].as_str().expect("an id");
        let runs = cluster.simulator.machine(id.parse().expect("an id")).is_some();
        serde_json::json!({ "machine": id, "runs": runs })
    });
    let routers = rows["listNetworks"].iter().filter_map(|network| {
        let router = cluster.simulator.router(network["id"].as_str()?.parse().ok()?)?;
        let lines = |lines: Vec<String>| Value::from(lines);
        // A master that was created again is the last of the members.
        let in_order = |rule: &LoadBalancerRule| {
            let mut rule = rule.clone();
            rule.members.sort_unstable();
            format!("{rule:?}")
        };
        Some(serde_json::json!({
            "ingress": lines(router.ingress.iter().map(|rule| format!("{rule:?}")).collect()),
            "egress": lines(router.egress.iter().map(|rule| format!("{rule:?}")).collect()),
            "forwards": lines(router.forwards.iter().map(|rule| format!("{rule:?}")).collect()),
            "balancers": lines(router.balancers.iter().map(in_order).collect()),
            "guests": lines(router.guests.iter().map(|guest| format!("{} {}", guest.host_name, guest.address)).collect()),
        }))
    });
    let machines = machines.collect::<Vec<_>>();
    let routers = routers.collect::<Vec<_>>();
    rows.insert("machines on the host", machines);
    rows.insert("routers on the host", routers);
    let configured = cluster.nodes.configured.lock().expect("no panic");
    let nodes =
        configured.iter().map(|(name, (digest, _))| serde_json::json!({ "node": name, "digest": digest }));
    rows.insert("nodes", nodes.collect());
    for rows in rows.values_mut() {
        rows.iter_mut().for_each(|row| names.normalize(row));
        rows.sort_by_key(Value::to_string);
    }
    rows
}

/// Reads the contents of a zone with a shared network, without the addresses and the ids, which the cloud chooses anew each time.
pub(crate) async fn census_in_shared_network(cluster: &TestCluster) -> Census {
    cluster.expunge_destroyed_machines().await;
    let client = cluster.client();
    let sorted = |rows: &Value, fields: &[&str]| {
        let row = |row: &Value| Value::from_iter(fields.iter().map(|field| row[*field].clone()));
        let mut rows = rows.as_array().into_iter().flatten().map(row).collect::<Vec<_>>();
        rows.sort_by_key(Value::to_string);
        rows
    };
    let machines = Value::from(list(&client, "listVirtualMachines", "virtualmachine", &[]).await);
    let mut groups = list(&client, "listSecurityGroups", "securitygroup", &[]).await;
    groups.sort_by_key(|group| group["name"].to_string());
    let groups = groups.iter().map(|group| {
        let rules = sorted(&group["ingressrule"], &["protocol", "startport", "endport", "cidr", "securitygroupname"]);
        // A node's own key moves between two tags with each change.
        let tags = Value::from(sorted(&group["tags"], &["key"])).to_string().replace("sshkey1", "sshkey0");
        let tags = tags.split(',').collect::<BTreeSet<_>>();
        serde_json::json!({ "name": group["name"], "rules": rules, "tags": tags, "members": group["virtualmachinecount"] })
    });
    let volumes = Value::from(list(&client, "listVolumes", "volume", &[]).await);
    Census::from([
        ("machines", sorted(&machines, &["displayname", "state"])),
        ("groups", groups.collect()),
        ("volumes", sorted(&volumes, &["type", "vmdisplayname"])),
    ])
}

/// All resources by id, as the root admin sees them, without volatile fields.
pub(crate) async fn resources_by_id(cluster: &TestCluster) -> BTreeMap<String, Value> {
    let client = cluster.client_for_account("admin");
    let mut things = BTreeMap::new();
    for (command, member) in LISTS {
        for mut row in list(&client, command, member, &[("listall", "true")]).await {
            let Some(id) = row["id"].as_str().map(str::to_owned) else { continue };
            let Some(members) = row.as_object_mut() else { continue };
            members.retain(|name, _| !VOLATILE_FIELDS.contains(&name.as_str()));
            // A rule's state changes when the router starts.
            if command.ends_with("Rules") {
                members.remove("state");
            }
            things.insert(id, row);
        }
    }
    things
}

/// Lists the differences between two zones.
pub(crate) fn difference(is: &Census, should: &Census) -> Vec<String> {
    let mut lines = Vec::new();
    for (list, should) in should {
        let is = &is[list];
        let text = |row: &Value| format!("{list}: {row}");
        lines.extend(is.iter().filter(|row| !should.contains(row)).map(|row| format!("+ {}", text(row))));
        lines.extend(should.iter().filter(|row| !is.contains(row)).map(|row| format!("- {}", text(row))));
        if lines.is_empty() && is.len() != should.len() {
            lines.push(format!("{list}: {} instead of {}", is.len(), should.len()));
        }
    }
    lines
}

async fn list(client: &Client, command: &str, member: &str, parameters: &[(&str, &str)]) -> Vec<Value> {
    let reply = client.raw(command, Effect::Read, parameters).await.expect("a list");
    reply[member].as_array().cloned().unwrap_or_default()
}

/// Names of resources, by their ids.
#[derive(Debug)]
struct IdNames(BTreeMap<String, String>);

impl IdNames {
    fn of(rows: &BTreeMap<&'static str, Vec<Value>>) -> Self {
        let mut names = BTreeMap::new();
        for (list, field) in [
            ("listVirtualMachines", "name"),
            ("listNetworks", "name"),
            ("listPublicIpAddresses", "ipaddress"),
            ("listAffinityGroups", "name"),
            ("listLoadBalancerRules", "name"),
        ] {
            for row in &rows[list] {
                let id = row["id"].as_str().expect("an id");
                let name = row[field].as_str().expect("a name");
                names.insert(id.to_owned(), format!("<{list} {name}>"));
            }
        }
        Self(names)
    }

    fn normalize(&mut self, value: &mut Value) {
        match value {
            Value::String(text) => *text = self.normalized(text),
            Value::Array(values) => {
                values.iter_mut().for_each(|value| self.normalize(value));
                values.sort_by_key(Value::to_string);
                // Tags that differ in volatile fields only are the same.
                values.dedup();
            }
            Value::Object(members) => {
                members.retain(|name, _| !VOLATILE_FIELDS.contains(&name.as_str()));
                tag(members);
                members.values_mut().for_each(|value| self.normalize(value));
            }
            _ => {}
        }
    }

    fn normalized(&self, text: &str) -> String {
        let mut words = text.split(' ').map(|word| match self.0.get(word) {
            Some(name) => name.clone(),
            None if word.trim_end_matches(',').parse::<uuid::Uuid>().is_ok() => "<id>".to_owned(),
            // The names of root volumes end with a serial number.
            None if word.strip_prefix("ROOT-").is_some_and(|number| number.parse::<u64>().is_ok()) => {
                "ROOT-<number>".to_owned()
            }
            None => word.to_owned(),
        });
        let first = words.next().unwrap_or_default();
        words.fold(first, |all, word| all + " " + &word)
    }
}

/// Replaces a host key, which is random, a digest of it, and the time of the last set-up by placeholders.
fn tag(members: &mut serde_json::Map<String, Value>) {
    let Some(key) = members.get("key").and_then(Value::as_str).map(str::to_owned) else { return };
    if key.starts_with("mesostack.hosts.") {
        members.insert("value".to_owned(), Value::from("<digest>"));
    }
    if key == "mesostack.set-up" {
        members.insert("value".to_owned(), Value::from("<time>"));
    }
    // A node's own key moves between two tags with each change.
    let key = key.replace("mesostack.sshkey1.", "mesostack.sshkey0.");
    members.insert("key".to_owned(), Value::from(key.as_str()));
    if ["hostkey", "secondkey", "sshkey0"].iter().any(|kind| key.starts_with(&format!("mesostack.{kind}."))) {
        let is_key = members["value"].as_str().is_some_and(|value| value.starts_with("ssh-ed25519 "));
        members.insert("value".to_owned(), Value::from(if is_key { "<host key>" } else { "<no key>" }));
    }
}
