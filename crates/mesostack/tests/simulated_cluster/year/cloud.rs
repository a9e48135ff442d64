//! The contents of the zone. The test reads them without mesostack's discovery, which is part of what the test judges.

use std::collections::BTreeMap;

use cloudstack::Effect;
use serde_json::Value;

use crate::test_cluster::TestCluster;

#[derive(Clone, Debug, Default)]
pub(super) struct Cloud {
    /// The tags of the cluster's network.
    pub(super) tags: BTreeMap<String, String>,
    /// The id and the type of the resource with these tags. In a shared network, that is a security group.
    pub(super) holder: Option<(String, String)>,
    pub(super) machines: Vec<Value>,
    pub(super) disks: Vec<Value>,
    /// The finished snapshots, the oldest first.
    pub(super) snapshots: Vec<Value>,
    pub(super) policies: Vec<Value>,
    /// The sources of the rules of the firewall or of the security group.
    pub(super) sources: Vec<String>,
}

/// Returns a field of a listed resource, or an empty text.
pub(super) fn field<'a>(resource: &'a Value, name: &str) -> &'a str {
    resource[name].as_str().unwrap_or_default()
}

pub(super) async fn list(cluster: &TestCluster, command: &str, parameters: &[(&str, &str)]) -> Vec<Value> {
    let reply = cluster.client().raw(command, Effect::Read, parameters).await.expect("a list");
    reply
        .as_object()
        .and_then(|fields| fields.values().find_map(Value::as_array))
        .cloned()
        .unwrap_or_default()
}

impl Cloud {
    pub(super) async fn read(cluster: &TestCluster) -> Self {
        let groups = list(cluster, "listSecurityGroups", &[]).await;
        let of_record = groups.iter().find(|group| field(group, "name").ends_with("-record"));
        let mut tags = list(cluster, "listTags", &[("resourcetype", "Network")]).await;
        tags.extend(of_record.and_then(|group| group["tags"].as_array()).into_iter().flatten().cloned());
        let name_tag =
            tags.iter().find(|tag| ["mesostack.cluster", "mesostack.existing"].contains(&field(tag, "key")));
        let network = name_tag.map(|tag| field(tag, "resourceid").to_owned());
        let holder = network.clone().zip(name_tag.map(|tag| field(tag, "resourcetype").to_owned()));
        let tags = tags.iter().filter(|tag| tag["resourceid"].as_str() == network.as_deref());
        let mut disks = list(cluster, "listVolumes", &[("type", "DATADISK")]).await;
        disks.retain(|disk| !["Destroy", "Expunged"].contains(&field(disk, "state")));
        let mut snapshots = list(cluster, "listSnapshots", &[]).await;
        snapshots.retain(|snapshot| snapshot["state"] == "BackedUp");
        snapshots.sort_by_key(|snapshot| field(snapshot, "created").to_owned());
        let mut firewall_rules = list(cluster, "listFirewallRules", &[]).await;
        firewall_rules.retain(|rule| rule["networkid"].as_str() == network.as_deref());
        let of_groups = groups.iter().filter_map(|group| group["ingressrule"].as_array()).flatten();
        let sources = firewall_rules
            .iter()
            .map(|rule| field(rule, "cidrlist"))
            .chain(of_groups.map(|rule| field(rule, "cidr")));
        Self {
            sources: sources.map(str::to_owned).collect(),
            tags: tags.map(|tag| (field(tag, "key").to_owned(), field(tag, "value").to_owned())).collect(),
            machines: list(cluster, "listVirtualMachines", &[]).await,
            policies: list(cluster, "listSnapshotPolicies", &[]).await,
            holder,
            disks,
            snapshots,
        }
    }

    /// Returns the value of a tag about a node, such as `hostkey`.
    pub(super) fn tag_of(&self, kind: &str, node: &str) -> Option<&str> {
        self.tags.get(&format!("mesostack.{kind}.mesos-{node}")).map(String::as_str)
    }

    /// Returns the values of a kind of tag, by the names of their nodes. Nodes that a run has begun to remove are left out.
    pub(super) fn by_node(&self, kind: &str) -> BTreeMap<&str, &str> {
        let prefix = format!("mesostack.{kind}.mesos-");
        let tags =
            self.tags.iter().filter_map(|(key, value)| Some((key.strip_prefix(&prefix)?, value.as_str())));
        tags.filter(|(node, _)| self.tag_of("leaving", node).is_none_or(|value| value.contains("anew")))
            .collect()
    }

    /// Returns a node's machine, if that machine runs and was set up.
    pub(super) fn serving_machine(&self, node: &str) -> Option<&str> {
        let mark = self.tag_of("node", node)?;
        let running = self.machines.iter().filter(|machine| machine["state"] == "Running");
        running.map(|machine| field(machine, "id")).find(|id| mark.contains(id))
    }

    /// Returns the disks to which applications can write, by the names of their agents.
    pub(super) fn serving_disks(&self) -> BTreeMap<&str, &str> {
        let mut disks = self.by_node("disk");
        disks.retain(|agent, id| {
            let machine = self.disk(id).and_then(|disk| disk["virtualmachineid"].as_str());
            machine.is_some() && machine == self.serving_machine(agent)
        });
        disks
    }

    pub(super) fn disk(&self, id: &str) -> Option<&Value> {
        self.disks.iter().find(|disk| disk["id"] == id)
    }

    pub(super) fn has_snapshot(&self, id: &str) -> bool {
        self.snapshots.iter().any(|snapshot| snapshot["id"] == id)
    }

    /// Lists the snapshots without a tag, which mesostack never deletes.
    pub(super) fn snapshots_of_others(&self) -> impl Iterator<Item = &Value> {
        self.snapshots.iter().filter(|snapshot| snapshot["tags"][0].is_null())
    }

    /// Returns the number of snapshots that the policies of a disk keep.
    pub(super) fn kept_by_policies(&self, disk: &str) -> u64 {
        let own = self.policies.iter().filter(|policy| policy["volumeid"] == disk);
        own.filter_map(|policy| policy["maxsnaps"].as_u64()).sum()
    }

    /// Returns true while a restore or a recovery has not finished.
    pub(super) fn awaits_data(&self) -> bool {
        self.tags.contains_key("mesostack.restoring") || self.tags.contains_key("mesostack.recovering")
    }

    /// Returns true if `restore --app` has left its record or a temporary disk.
    pub(super) fn has_unfinished_app_restore(&self) -> bool {
        self.tags.contains_key("mesostack.app-restore")
            || self.disks.iter().any(|disk| field(disk, "name").contains("-temporary-"))
    }

    /// Returns a text that changes with each change of the tags, the machines, the disks or the number of policies.
    pub(super) fn state(&self) -> String {
        let resources = self.machines.iter().chain(&self.disks);
        let states = resources.map(|one| ["id", "state", "virtualmachineid"].map(|name| field(one, name)));
        format!("{:?} {:?} {}", self.tags, Vec::from_iter(states), self.policies.len())
    }
}
