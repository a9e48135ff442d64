//! Another user of the account and the cloud's provider, who make the changes of `calls.rs`.

use std::{collections::BTreeMap, time::Duration};

use cloudstack::{Client, Effect, Id, JobId, JobLength};
use rand::{RngExt, rngs::StdRng, seq::IndexedRandom};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::test_cluster::TestCluster;

/// A user who has chosen some of the cluster's resources.
pub(super) struct OtherUser {
    client: Client,
    provider: Client,
    random: StdRng,
    /// The ids that the words after `$` stand for.
    chosen: BTreeMap<String, String>,
}

/// Lists the rows of a list command.
pub(super) async fn rows(client: &Client, command: &str, parameters: &[(&str, &str)]) -> Vec<Value> {
    let reply = client.raw(command, Effect::Read, parameters).await.expect(command);
    let lists = reply.as_object().into_iter().flatten().filter_map(|(_, rows)| rows.as_array());
    lists.flatten().cloned().collect()
}

pub(super) fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

impl OtherUser {
    pub(super) fn new(zone: &TestCluster, random: StdRng) -> Self {
        Self {
            client: zone.client(),
            provider: zone.client_for_account("admin"),
            random,
            chosen: BTreeMap::new(),
        }
    }

    /// Lets `$machine` stand for this machine.
    pub(super) fn with_machine(mut self, machine: &Id) -> Self {
        self.chosen.insert("machine".to_owned(), machine.to_string());
        self
    }

    /// Makes the calls of a change. Stops at a call that the zone refuses, or whose resource this kind of network lacks.
    pub(super) async fn change(&mut self, calls: &str) -> Result<(), String> {
        let anew =
            "provider deleteServiceOffering id=$offering; provider createServiceOffering name=$offering_name";
        for call in calls.replace("$new_offering", anew).split("; ") {
            let call = match call {
                "$stop" => "stopVirtualMachine id=$machine",
                "$start" => "startVirtualMachine id=$machine",
                "$stop_agent" => "stopVirtualMachine id=$agent",
                "$start_agent" => "startVirtualMachine id=$agent",
                "$wait" => {
                    sleep(Duration::from_secs(600)).await;
                    continue;
                }
                call => call,
            };
            self.call(call).await?;
        }
        Ok(())
    }

    async fn call(&mut self, call: &str) -> Result<(), String> {
        let (client, call) = match call.strip_prefix("provider ") {
            Some(call) => (self.provider.clone(), call),
            None => (self.client.clone(), call),
        };
        let (command, words) = call.split_once(' ').expect("parameters");
        let mut parameters = Vec::new();
        for (name, value) in words.split(' ').map(|word| word.split_once('=').expect("a value")) {
            let value = match value.strip_prefix('$') {
                Some(word) => self.id(word).await.ok_or(format!("there is no {word}"))?,
                None => value.replace('+', " "),
            };
            parameters.push((name, value));
        }
        let parameters = parameters.iter().map(|(name, value)| (*name, value.as_str())).collect::<Vec<_>>();
        let reply =
            client.raw(command, Effect::Write, &parameters).await.map_err(|error| error.to_string())?;
        self.chosen.extend(reply["id"].as_str().map(|id| ("last".to_owned(), id.to_owned())));
        if let Some(job) = reply["jobid"].as_str() {
            let deadline = Instant::now() + Duration::from_secs(900);
            let ended = client.jobs().wait::<Value>(JobId::from(job), JobLength::Long, deadline).await;
            ended.map_err(|error| format!("{command}: {error}"))?;
        }
        Ok(())
    }

    /// Returns the id that a word stands for. The first use of a word chooses the resource.
    async fn id(&mut self, word: &str) -> Option<String> {
        if !self.chosen.contains_key(word) {
            let id = Box::pin(self.choose(word)).await?;
            self.chosen.insert(word.to_owned(), id);
        }
        self.chosen.get(word).cloned()
    }

    async fn choose(&mut self, word: &str) -> Option<String> {
        let is = |field: &'static str, wanted: &str| {
            let wanted = wanted.to_owned();
            move |row: &Value| row[field] == wanted.as_str()
        };
        let starts = |start: &'static str| move |row: &Value| text(&row["name"]).starts_with(start);
        let row = match word {
            "machine" => {
                let role = if self.random.random() { "master" } else { "agent" };
                return self.id(role).await;
            }
            "master" => self.any("listVirtualMachines", starts("mesos-master-")).await?,
            "agent" => self.any("listVirtualMachines", starts("mesos-agent-")).await?,
            "nic" | "other_nic" => {
                let machine = self.id("machine").await?;
                let network = self.id("network").await?;
                let machine = self.any("listVirtualMachines", is("id", &machine)).await?;
                let mut nics = machine["nic"].as_array()?.iter();
                nics.find(|nic| (nic["networkid"] == network.as_str()) == (word == "nic"))?.clone()
            }
            "disk" | "root_disk" => {
                let (owner, kind) = if word == "disk" { ("agent", "DATADISK") } else { ("machine", "ROOT") };
                let is_attached = is("virtualmachineid", &self.id(owner).await?);
                self.any("listVolumes", |row| is_attached(row) && row["type"] == kind).await?
            }
            "template" => {
                let machine = self.any("listVirtualMachines", starts("mesos-")).await?;
                return Some(text(&machine["templateid"]));
            }
            "offering" | "offering_name" => {
                let machine = self.any("listVirtualMachines", starts("mesos-master-")).await?;
                return Some(text(
                    &machine[if word == "offering" { "serviceofferingid" } else { "serviceofferingname" }],
                ));
            }
            "other_template" => self.any("listTemplates", |row| row["isfeatured"] == true).await?,
            "iso" => self.any("listIsos", starts("theirs")).await?,
            "snapshot" => self.any("listSnapshots", |_| true).await?,
            "other_offering" => self.any("listServiceOfferings", starts("Medium Instance")).await?,
            "disk_offering" => self.any("listDiskOfferings", |row| row["iscustomized"] == true).await?,
            "zone" => self.any("listZones", |_| true).await?,
            "affinity_group" => self.any("listAffinityGroups", starts("mesos-masters")).await?,
            "key_pair" => return Some(text(&self.any("listSSHKeyPairs", |_| true).await?["name"])),
            "vpc" => self.any("listVPCs", |_| true).await?,
            "network" => self.any("listNetworks", is("cidr", crate::account::RANGE)).await?,
            "other_network" => {
                let offering = "DefaultIsolatedNetworkOfferingWithSourceNatService";
                let offering = text(&self.any("listNetworkOfferings", is("name", offering)).await?["id"]);
                let call = format!("createNetwork name=elsewhere zoneid=$zone networkofferingid={offering}");
                self.call(&call).await.expect("a network");
                self.any("listNetworks", starts("elsewhere")).await?
            }
            "network_offering" => {
                let is_ours = is("id", &self.id("network").await?);
                return Some(text(&self.any("listNetworks", is_ours).await?["networkofferingid"]));
            }
            "other_network_offering" => {
                let is_ours = is("id", &self.id("network").await?);
                let present = self.any("listNetworks", is_ours).await?["networkofferingid"].clone();
                self.any("listNetworkOfferings", |row| {
                    row["id"] != present && row["guestiptype"] == "Isolated" && row["state"] == "Enabled"
                })
                .await?
            }
            "acl_list" | "tag" | "host_key_tag" => {
                let is_ours = is("id", &self.id("network").await?);
                let network = self.any("listNetworks", is_ours).await?;
                if word == "acl_list" {
                    return network["aclid"].as_str().map(str::to_owned);
                }
                let start = if word == "tag" { "mesostack." } else { "mesostack.hostkey." };
                let keys = network["tags"].as_array()?.iter().map(|tag| text(&tag["key"]));
                return keys
                    .filter(|key| key.starts_with(start))
                    .collect::<Vec<_>>()
                    .choose(&mut self.random)
                    .cloned();
            }
            "acl_rule" => {
                let is_in_list = is("aclid", &self.id("acl_list").await?);
                self.any("listNetworkACLs", is_in_list).await?
            }
            "address" => {
                return Some(text(&self.any("listLoadBalancerRules", starts("m")).await?["publicipid"]));
            }
            "other_address" => return self.id("last").await,
            "forward" => {
                let leads_to_machine = is("virtualmachineid", &self.id("machine").await?);
                self.any("listPortForwardingRules", leads_to_machine).await?
            }
            "firewall_rule" => {
                let is_on_ours = is("ipaddressid", &self.id("address").await?);
                self.any("listFirewallRules", is_on_ours).await?
            }
            "egress_rule" => self.any("listEgressFirewallRules", |_| true).await?,
            "balancer" => self.any("listLoadBalancerRules", starts("m")).await?,
            "mesos_rule" => self.any("listLoadBalancerRules", is("publicport", "5050")).await?,
            other => panic!("${other} stands for nothing"),
        };
        Some(text(&row["id"]))
    }

    /// Chooses one of the listed resources that `fits`.
    async fn any(&mut self, command: &str, fits: impl Fn(&Value) -> bool) -> Option<Value> {
        let filters = [("templatefilter", "executable"), ("isofilter", "self")];
        let filters = if matches!(command, "listTemplates" | "listIsos") { &filters[..] } else { &[] };
        let mut rows = rows(&self.client, command, filters).await;
        rows.retain(fits);
        rows.choose(&mut self.random).cloned()
    }
}
