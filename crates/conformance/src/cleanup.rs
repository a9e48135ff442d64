//! Deletes what the suite has created: by the recorded ids, and by the name prefix after a killed run. Addresses and
//! rules are deleted with their network, and ACL lists with their VPC.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::caller::Caller;
use crate::finding::{Finding, Verdict};

/// The prefix of all names that the suite gives.
pub(crate) const PREFIX: &str = "conform-";

/// Kinds of resources, in the order in which they can be deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ResourceKind {
    VirtualMachine,
    Snapshot,
    Template,
    Volume,
    Network,
    Vpc,
    NetworkOffering,
    AffinityGroup,
    SecurityGroup,
    KeyPair,
}

/// A resource that the suite has created.
#[derive(Clone, Debug)]
pub(crate) struct CreatedResource {
    pub(crate) kind: ResourceKind,
    /// The id; for a key pair, the name.
    pub(crate) id: String,
    pub(crate) name: String,
}

/// Deletes resources with the keys of one account.
#[derive(Clone, Debug)]
pub(crate) struct Remover {
    pub(crate) caller: Caller,
    pub(crate) may_expunge: bool,
    /// A root admin, if its keys are configured: expunges if the account may not.
    pub(crate) admin: Option<Caller>,
    /// The commands that the account may call. Kinds that it cannot list were never created.
    pub(crate) available_commands: BTreeSet<String>,
}

impl ResourceKind {
    const ALL: [Self; 10] = [
        Self::VirtualMachine,
        Self::Snapshot,
        Self::Template,
        Self::Volume,
        Self::Network,
        Self::Vpc,
        Self::NetworkOffering,
        Self::AffinityGroup,
        Self::SecurityGroup,
        Self::KeyPair,
    ];

    /// The command that lists the kind, the key in its reply, and its required filter.
    const fn listing(self) -> (&'static str, &'static str, Option<(&'static str, &'static str)>) {
        match self {
            Self::VirtualMachine => ("listVirtualMachines", "virtualmachine", None),
            Self::Snapshot => ("listSnapshots", "snapshot", None),
            Self::Template => ("listTemplates", "template", Some(("templatefilter", "self"))),
            Self::Volume => ("listVolumes", "volume", Some(("type", "DATADISK"))),
            Self::Network => ("listNetworks", "network", None),
            Self::Vpc => ("listVPCs", "vpc", None),
            Self::NetworkOffering => ("listNetworkOfferings", "networkoffering", None),
            Self::AffinityGroup => ("listAffinityGroups", "affinitygroup", None),
            Self::SecurityGroup => ("listSecurityGroups", "securitygroup", None),
            Self::KeyPair => ("listSSHKeyPairs", "sshkeypair", None),
        }
    }

    const fn label(self) -> &'static str {
        match self {
            Self::VirtualMachine => "virtual machine",
            Self::Snapshot => "snapshot",
            Self::Template => "template",
            Self::Volume => "volume",
            Self::Network => "network",
            Self::Vpc => "VPC",
            Self::NetworkOffering => "network offering",
            Self::AffinityGroup => "affinity group",
            Self::SecurityGroup => "security group",
            Self::KeyPair => "key pair",
        }
    }
}

/// Compares in any case, because one behaviour creates names in upper case.
fn has_prefix(name: &str, prefix: &str) -> bool {
    name.to_lowercase().starts_with(prefix)
}

impl std::fmt::Display for CreatedResource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.kind.label(), self.name)
    }
}

impl Remover {
    /// Finds resources by the prefix of their names, and all virtual machines in the networks found.
    async fn find_by_prefix(&self, prefix: &str) -> Verdict<Vec<CreatedResource>> {
        let mut found = Vec::new();
        for kind in ResourceKind::ALL {
            let (command, key, filter) = kind.listing();
            if !self.available_commands.contains(command) {
                continue;
            }
            let mut parameters = vec![("keyword", prefix)];
            parameters.extend(filter);
            let resources = self.caller.list(command, key, &parameters).await?;
            let ours = resources.iter().filter_map(|resource| {
                let name = resource["name"].as_str()?;
                let id = if kind == ResourceKind::KeyPair { name } else { resource["id"].as_str()? };
                has_prefix(name, prefix).then(|| CreatedResource {
                    kind,
                    id: id.to_owned(),
                    name: name.to_owned(),
                })
            });
            found.extend(ours);
        }
        let mut machines = Vec::new();
        for network in found.iter().filter(|resource| resource.kind == ResourceKind::Network) {
            let parameters = [("networkid", network.id.as_str())];
            for machine in self.caller.list("listVirtualMachines", "virtualmachine", &parameters).await? {
                let (Some(id), Some(name)) = (machine["id"].as_str(), machine["name"].as_str()) else {
                    continue;
                };
                if !has_prefix(name, prefix) {
                    machines.push(CreatedResource {
                        kind: ResourceKind::VirtualMachine,
                        id: id.to_owned(),
                        name: name.to_owned(),
                    });
                }
            }
        }
        // A network can be deleted only after its virtual machines.
        machines.append(&mut found);
        Ok(machines)
    }

    /// Deletes a resource. A missing resource is no error.
    pub(crate) async fn remove(&self, resource: &CreatedResource) -> Verdict {
        let id = resource.id.as_str();
        match resource.kind {
            ResourceKind::VirtualMachine => self.remove_machine(id).await,
            ResourceKind::SecurityGroup => self.ignore_missing(self.remove_security_group(id).await),
            ResourceKind::KeyPair => {
                self.ignore_missing(self.caller.call("deleteSSHKeyPair", &[("name", id)]).await)
            }
            ResourceKind::Volume => {
                self.ignore_missing(self.caller.call("deleteVolume", &[("id", id)]).await)
            }
            ResourceKind::Snapshot => {
                self.ignore_missing(self.caller.run("deleteSnapshot", &[("id", id)]).await)
            }
            ResourceKind::Template => {
                self.ignore_missing(self.caller.run("deleteTemplate", &[("id", id)]).await)
            }
            ResourceKind::Network => {
                self.ignore_missing(self.caller.run("deleteNetwork", &[("id", id)]).await)
            }
            ResourceKind::Vpc => self.ignore_missing(self.caller.run("deleteVPC", &[("id", id)]).await),
            ResourceKind::NetworkOffering => match &self.admin {
                Some(admin) => self.ignore_missing(admin.call("deleteNetworkOffering", &[("id", id)]).await),
                None => Ok(()),
            },
            ResourceKind::AffinityGroup => {
                self.ignore_missing(self.caller.run("deleteAffinityGroup", &[("id", id)]).await)
            }
        }
    }

    /// Deletes a security group, and before that its rules that name groups.
    async fn remove_security_group(&self, id: &str) -> Verdict<Value> {
        for group in self.caller.list("listSecurityGroups", "securitygroup", &[("id", id)]).await? {
            for rule in group["ingressrule"].as_array().into_iter().flatten() {
                if let (Some(rule), Some(_)) = (rule["ruleid"].as_str(), rule.get("securitygroupname")) {
                    self.caller.run("revokeSecurityGroupIngress", &[("id", rule)]).await?;
                }
            }
        }
        self.caller.call("deleteSecurityGroup", &[("id", id)]).await
    }

    async fn remove_machine(&self, id: &str) -> Verdict {
        if self.may_expunge {
            // Users do not see a destroyed virtual machine, which must still be expunged.
            let parameters = [("id", id), ("expunge", "true")];
            return self.ignore_missing(self.caller.run("destroyVirtualMachine", &parameters).await);
        }
        let seen = self.caller.list("listVirtualMachines", "virtualmachine", &[("id", id)]).await;
        if seen.is_ok_and(|seen| !seen.is_empty()) {
            self.ignore_missing(self.caller.run("destroyVirtualMachine", &[("id", id)]).await)?;
        }
        let Some(admin) = &self.admin else { return Ok(()) };
        let there = admin.list("listVirtualMachines", "virtualmachine", &[("id", id)]).await?;
        if there.is_empty() {
            return Ok(());
        }
        self.ignore_missing(admin.run("expungeVirtualMachine", &[("id", id)]).await)
    }

    /// Accepts errors that mean that the resource does not exist.
    fn ignore_missing(&self, removed: Verdict<Value>) -> Verdict {
        match removed {
            Err(Finding::Differs { actual, .. })
                if actual.contains("entity does not exist")
                    || actual.contains("does not exist for account")
                    || actual.contains("doesn't exist")
                    || actual.contains("unable to find") =>
            {
                Ok(())
            }
            other => other.map(drop),
        }
    }

    /// Deletes everything with this prefix, and repeats that until nothing is left or the time is over. A network can
    /// be deleted only after the server has expunged its destroyed virtual machines. Returns what is left, or why the
    /// list failed.
    pub(crate) async fn remove_all(&self, prefix: &str, time_limit: Duration) -> Vec<String> {
        let deadline = Instant::now() + time_limit;
        loop {
            self.expunge_destroyed(prefix).await;
            for resource in self.find_by_prefix(prefix).await.unwrap_or_default() {
                let _ = self.remove(&resource).await;
            }
            let left = match self.find_by_prefix(prefix).await {
                Ok(resources) => resources.iter().map(ToString::to_string).collect(),
                Err(Finding::Differs { actual: why, .. } | Finding::Skipped(why)) => {
                    vec![format!("resources with the prefix {prefix}, which cannot be listed: {why}")]
                }
            };
            if left.is_empty() || Instant::now() >= deadline {
                return left;
            }
            sleep(Duration::from_secs(2)).await;
        }
    }

    /// Expunges destroyed virtual machines, which only a root admin sees.
    async fn expunge_destroyed(&self, prefix: &str) {
        let Some(admin) = &self.admin else { return };
        let parameters = [("listall", "true"), ("state", "Destroyed"), ("keyword", prefix)];
        let Ok(machines) = admin.list("listVirtualMachines", "virtualmachine", &parameters).await else {
            return;
        };
        for machine in machines {
            let ours = machine["name"].as_str().is_some_and(|name| has_prefix(name, prefix));
            if let (true, Some(id)) = (ours, machine["id"].as_str()) {
                let _ = admin.run("expungeVirtualMachine", &[("id", id)]).await;
            }
        }
    }
}
