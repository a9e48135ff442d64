//! Events: records of who did what.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::entity;

/// Maximum number of events. The oldest are removed.
pub(super) const MAX_EVENTS: usize = 5_000;

/// Event of the zone.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Event {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) account: Uuid,
    /// User who caused the event.
    #[serde(default)]
    pub(crate) user: Option<Uuid>,
    #[serde(default)]
    pub(crate) archived: bool,
    /// Event type, such as `VM.START`.
    pub(crate) kind: String,
    pub(crate) error: bool,
    pub(crate) description: String,
    /// Scheduled, Started, Completed or Created.
    pub(crate) state: String,
    pub(crate) created: Timestamp,
    pub(crate) resource_kind: Option<String>,
    pub(crate) resource: Option<Uuid>,
    /// Name of the resource at that time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) resource_name: Option<String>,
    /// Event that started the operation.
    pub(crate) parent: Option<Uuid>,
}

entity!(Event, "event");

impl super::Model {
    /// Adds an event and removes the oldest if there are too many.
    pub(crate) fn record(&mut self, event: Event) {
        self.events.insert(event);
        while self.events.len() > MAX_EVENTS {
            let Some(oldest) = self.events.iter().next().map(|event| event.id) else { break };
            self.events.remove(oldest);
        }
    }
}

/// Name and owner of a resource that an event is about.
#[derive(Clone, Debug, Default)]
pub(crate) struct ResourceInfo {
    pub(crate) name: Option<String>,
    /// Account that owns the resource, if there is one.
    pub(crate) owner: Option<Uuid>,
}

impl super::Model {
    /// Returns the name and owner of a resource. `kind` is the name that events and jobs use for its type.
    pub(crate) fn resource_info(&self, kind: &str, id: Uuid) -> Option<ResourceInfo> {
        let of = |name: &str, owner: Uuid| ResourceInfo { name: Some(name.to_owned()), owner: Some(owner) };
        let nameless = |owner: Uuid| ResourceInfo { name: None, owner: Some(owner) };
        match kind {
            "Account" => self.accounts.get(id).map(|account| of(&account.name, account.id)),
            "AffinityGroup" => self.affinity_groups.get(id).map(|group| of(&group.name, group.account)),
            "DiskOffering" => {
                let offering = self.disk_offerings.get(id);
                offering.map(|offering| ResourceInfo { name: Some(offering.name.clone()), owner: None })
            }
            "Domain" => {
                let domain = self.domains.get(id);
                domain.map(|domain| ResourceInfo { name: Some(domain.name.clone()), owner: None })
            }
            "FirewallRule" | "LoadBalancerRule" => {
                let firewall = self.firewall_rules.get(id).map(|rule| rule.account);
                let forward = || self.port_forwarding_rules.get(id).map(|rule| rule.account);
                let balancer = || self.load_balancer_rules.get(id).map(|rule| rule.account);
                let translated = || self.ip_forwarding_rules.get(id).map(|rule| rule.account);
                firewall.or_else(forward).or_else(balancer).or_else(translated).map(nameless)
            }
            "IpAddress" => {
                let address = self.public_ip_addresses.get(id)?;
                Some(ResourceInfo { name: None, owner: address.account })
            }
            "Network" => self.networks.get(id).map(|network| ResourceInfo {
                name: Some(network.name.clone()),
                owner: network.sharing_domain().is_none().then_some(network.account),
            }),
            "NetworkAcl" => {
                let list = self.acl_lists.get(id)?;
                Some(ResourceInfo { name: Some(list.name.clone()), owner: self.owner_of_acl_list(id) })
            }
            "NetworkAclItem" => {
                Some(ResourceInfo { name: None, owner: self.owner_of_acl_list(self.acl_rules.get(id)?.list) })
            }
            "NetworkOffering" => {
                let offering = self.network_offerings.get(id);
                offering.map(|offering| ResourceInfo { name: Some(offering.name.clone()), owner: None })
            }
            "Project" => self.projects.get(id).map(|project| of(&project.name, project.account)),
            "SecurityGroup" => self.security_groups.get(id).map(|group| of(&group.name, group.account)),
            "SSHKeyPair" => self.key_pairs.get(id).map(|pair| of(&pair.name, pair.account)),
            "ServiceOffering" => {
                let offering = self.service_offerings.get(id);
                offering.map(|offering| ResourceInfo { name: Some(offering.name.clone()), owner: None })
            }
            "Snapshot" => self.snapshots.get(id).map(|snapshot| of(&snapshot.name, snapshot.account)),
            "Template" | "Iso" => {
                let template = self.templates.get(id)?;
                Some(ResourceInfo { name: Some(template.name.clone()), owner: template.account })
            }
            "User" => self.user(id).map(|(account, user)| of(&user.name, account.id)),
            "UserData" => self.user_data.get(id).map(|data| of(&data.name, data.account)),
            "VirtualMachine" => {
                self.virtual_machines.get(id).map(|machine| of(&machine.name, machine.account))
            }
            "Volume" => self.volumes.get(id).map(|volume| of(&volume.name, volume.account)),
            "Vpc" => self.vpcs.get(id).map(|vpc| of(&vpc.name, vpc.account)),
            _ => None,
        }
    }

    /// Returns true if the resource exists or was removed.
    pub(crate) fn resource_existed(&self, kind: &str, id: Uuid) -> bool {
        self.resource_info(kind, id).is_some() || self.removed.contains(id)
    }
}
