//! Types of resources, and the lookup of a resource by its id.

use uuid::Uuid;

use crate::model::{self, Model};
use crate::zone_core::Settings;

/// Type of the resource that an id belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Entity {
    Account,
    AclList,
    AclRule,
    AffinityGroup,
    DiskOffering,
    Domain,
    Event,
    FirewallRule,
    /// Hosts, pods, clusters, storage and the physical network.
    Infrastructure,
    InstanceGroup,
    IpForwardingRule,
    Job,
    KeyPair,
    LoadBalancerRule,
    Network,
    NetworkOffering,
    Nic,
    OsCategory,
    OsType,
    PortForwardingRule,
    Project,
    PublicIpAddress,
    Role,
    SecondaryIp,
    SecurityGroup,
    SecurityGroupRule,
    ServiceOffering,
    Snapshot,
    SnapshotPolicy,
    StickinessPolicy,
    Template,
    User,
    UserData,
    VirtualMachine,
    Volume,
    Vpc,
    VpcOffering,
    Zone,
    /// A resource that this zone does not support, such as certificates and backup offerings.
    Nothing,
}

/// Resource found by its id.
pub(crate) struct Resolved {
    pub(crate) id: Uuid,
    /// Account that owns the resource, if it has an owner.
    pub(super) owner: Option<Uuid>,
    /// `false` if the resource was removed.
    pub(super) exists: bool,
    /// Internal number of the server, or 0 if no response shows it.
    pub(super) number: u64,
}

impl Entity {
    pub(super) fn listed_by(self) -> &'static str {
        match self {
            Self::Account => "listAccounts",
            Self::AclList => "listNetworkACLLists",
            Self::AclRule => "listNetworkACLs",
            Self::AffinityGroup => "listAffinityGroups",
            Self::DiskOffering => "listDiskOfferings",
            Self::Event => "listEvents",
            Self::FirewallRule => "listFirewallRules,listEgressFirewallRules",
            Self::InstanceGroup => "listInstanceGroups",
            Self::IpForwardingRule => "listIpForwardingRules",
            Self::Snapshot => "listSnapshots",
            Self::SnapshotPolicy => "listSnapshotPolicies",
            Self::Infrastructure => "listHosts",
            Self::Nic | Self::SecondaryIp => "listNics",
            Self::UserData => "listUserData",
            Self::StickinessPolicy => "listLBStickinessPolicies",
            Self::Job => "listAsyncJobs",
            Self::KeyPair => "listSSHKeyPairs",
            Self::LoadBalancerRule => "listLoadBalancerRules",
            Self::Network => "listNetworks",
            Self::NetworkOffering => "listNetworkOfferings",
            Self::OsCategory => "listOsCategories",
            Self::OsType => "listOsTypes",
            Self::PortForwardingRule => "listPortForwardingRules",
            Self::PublicIpAddress => "listPublicIpAddresses",
            Self::SecurityGroup | Self::SecurityGroupRule => "listSecurityGroups",
            Self::ServiceOffering => "listServiceOfferings",
            Self::Template => "listTemplates",
            Self::User => "listUsers",
            Self::VirtualMachine => "listVirtualMachines",
            Self::Volume => "listVolumes",
            Self::Vpc => "listVPCs",
            Self::VpcOffering => "listVPCOfferings",
            Self::Zone => "listZones",
            Self::Domain => "listDomains",
            Self::Project => "listProjects",
            Self::Role => "listRoles",
            Self::Nothing => "",
        }
    }

    /// Returns whether the server keeps a database row after the resource was removed. Rules have none.
    pub(super) fn keeps_removed_row(self) -> bool {
        matches!(
            self,
            Self::Account
                | Self::Domain
                | Self::Network
                | Self::Snapshot
                | Self::Template
                | Self::VirtualMachine
                | Self::Volume
                | Self::Vpc
        )
    }

    /// Name of the resource type in an error text.
    pub(super) fn display_name(self) -> &'static str {
        match self {
            Self::Account => "account",
            Self::Domain => "domain",
            Self::Network => "network",
            Self::Snapshot => "snapshot",
            Self::Template => "template",
            Self::VirtualMachine => "virtual machine",
            Self::Volume => "volume",
            Self::Vpc => "VPC",
            _ => "resource",
        }
    }

    /// Instance type that jobs on this resource report.
    pub(super) fn job_instance(self) -> Option<&'static str> {
        match self {
            Self::Account => Some("Account"),
            Self::Domain => Some("Domain"),
            Self::Network => Some("Network"),
            Self::Snapshot => Some("Snapshot"),
            Self::Template => Some("Template"),
            Self::VirtualMachine => Some("VirtualMachine"),
            Self::Volume => Some("Volume"),
            Self::Vpc => Some("Vpc"),
            _ => None,
        }
    }

    /// Finds a resource by its id or by its internal number, which CloudStack accepts too.
    pub(super) fn resolve(self, text: &str, model: &Model, settings: &Settings) -> Option<Resolved> {
        let id = text.parse::<Uuid>().ok();
        let number = text.parse::<u64>().ok();
        let catalogue = &settings.catalogue;
        let fixed = |mut ids: Box<dyn Iterator<Item = Uuid> + '_>| {
            // Built-in resources are numbered from 1.
            let found = match number {
                Some(number) => ids.nth(usize::try_from(number.checked_sub(1)?).ok()?),
                None => ids.find(|fixed| Some(*fixed) == id),
            };
            found.map(|id| Resolved { id, owner: None, exists: true, number: 0 })
        };
        macro_rules! kept {
            ($table:ident: $entity:ty, $owner:expr) => {{
                let table = &model.$table;
                let found = id
                    .and_then(|id| table.get(id))
                    .or_else(|| number.and_then(|number| table.numbered(number)));
                let owner: fn(&$entity) -> Option<Uuid> = $owner;
                found
                    .map(|found| Resolved {
                        id: model::Entity::id(found),
                        owner: owner(found),
                        exists: true,
                        number: model::Entity::number(found),
                    })
                    .or_else(|| {
                        let removed = model
                            .removed
                            .iter()
                            .find(|removed| Some(removed.id) == id && removed.kind == kind_of(table))?;
                        Some(Resolved { id: removed.id, owner: None, exists: false, number: removed.number })
                    })
            }};
        }
        match self {
            Self::Account => kept!(accounts: model::Account, |account| Some(account.id)),
            Self::User => id.and_then(|id| model.user(id)).map(|(account, user)| Resolved {
                id: user.id,
                owner: Some(account.id),
                exists: true,
                number: 0,
            }),
            Self::AclList => kept!(acl_lists: model::AclList, |_| None)
                .map(|list| Resolved { owner: model.owner_of_acl_list(list.id), ..list }),
            Self::AclRule => kept!(acl_rules: model::AclRule, |_| None).map(|found| {
                let owner = model.acl_rules.get(found.id).and_then(|rule| model.owner_of_acl_list(rule.list));
                Resolved { owner, ..found }
            }),
            Self::AffinityGroup => kept!(affinity_groups: model::AffinityGroup, |group| Some(group.account)),
            Self::Event => kept!(events: model::Event, |event| Some(event.account)),
            Self::FirewallRule => kept!(firewall_rules: model::FirewallRule, |rule| Some(rule.account)),
            Self::InstanceGroup => kept!(instance_groups: model::InstanceGroup, |group| Some(group.account)),
            Self::IpForwardingRule => {
                kept!(ip_forwarding_rules: model::IpForwardingRule, |rule| Some(rule.account))
            }
            Self::SecurityGroup => kept!(security_groups: model::SecurityGroup, |group| Some(group.account)),
            Self::SecurityGroupRule => kept!(security_group_rules: model::SecurityGroupRule, |_| None)
                .map(|rule| Resolved { owner: model.owner_of_group_rule(rule.id), ..rule }),
            Self::Snapshot => kept!(snapshots: model::Snapshot, |snapshot| Some(snapshot.account)),
            Self::SnapshotPolicy => kept!(snapshot_policies: model::SnapshotPolicy, |_| None)
                .map(|policy| Resolved { owner: model.owner_of_snapshot_policy(policy.id), ..policy }),
            Self::StickinessPolicy => {
                let id = id?;
                super::load_balancer_policy::rule_of(model, id).map(|rule| Resolved {
                    id,
                    owner: Some(rule.account),
                    exists: true,
                    number: 0,
                })
            }
            Self::Infrastructure => {
                let below = ["pod", "cluster", "storage pool", "image store"];
                let below = below.map(|kind| catalogue.built_in_id(kind, "1"));
                let below = below.into_iter().chain([catalogue.physical_network]);
                let host = number.and_then(|number| u32::try_from(number.checked_sub(1)?).ok());
                let host =
                    host.filter(|host| *host < settings.config.hosts).map(|host| catalogue.host_id(host));
                let mut hosts = (0..settings.config.hosts).map(|host| catalogue.host_id(host)).chain(below);
                host.or_else(|| hosts.find(|known| Some(*known) == id)).map(|id| Resolved {
                    id,
                    owner: None,
                    exists: true,
                    number: 0,
                })
            }
            Self::Nic => part_of_machine(id?, super::virtual_machine::nic::machine_of_nic(model, id?)),
            Self::SecondaryIp => {
                part_of_machine(id?, super::virtual_machine::nic::machine_of_secondary_ip(model, id?))
            }
            Self::UserData => kept!(user_data: model::UserData, |data| Some(data.account)),
            Self::Job => kept!(jobs: model::Job, |job| Some(job.account)),
            Self::KeyPair => kept!(key_pairs: model::KeyPair, |pair| Some(pair.account)),
            Self::LoadBalancerRule => {
                kept!(load_balancer_rules: model::LoadBalancerRule, |rule| Some(rule.account))
            }
            Self::Network => kept!(networks: model::Network, |network| Some(network.account)),
            Self::PortForwardingRule => {
                kept!(port_forwarding_rules: model::PortForwardingRule, |rule| Some(rule.account))
            }
            Self::PublicIpAddress => {
                let found = kept!(public_ip_addresses: model::PublicIpAddress, |address| address.account)?;
                let address = model.public_ip_addresses.get(found.id);
                address.is_none_or(|address| !address.is_hidden()).then_some(found)
            }
            Self::Template => kept!(templates: model::Template, |template| template.account),
            Self::VirtualMachine => {
                kept!(virtual_machines: model::VirtualMachine, |machine| Some(machine.account))
            }
            Self::Volume => kept!(volumes: model::Volume, |volume| Some(volume.account)),
            Self::Vpc => kept!(vpcs: model::Vpc, |vpc| Some(vpc.account)),
            Self::VpcOffering => fixed(Box::new(std::iter::once(super::vpc::offering_id(catalogue)))),
            Self::Zone => fixed(Box::new(std::iter::once(catalogue.zone_id))),
            Self::Domain => fixed(Box::new(std::iter::once(catalogue.domain_id)))
                .or_else(|| kept!(domains: model::Domain, |_| None)),
            Self::Project => kept!(projects: model::Project, |_| None),
            Self::Role => fixed(Box::new(catalogue.roles().map(|role| role.id))),
            Self::DiskOffering => kept!(disk_offerings: model::DiskOffering, |_| None),
            Self::NetworkOffering => kept!(network_offerings: model::NetworkOffering, |_| None),
            Self::ServiceOffering => kept!(service_offerings: model::ServiceOffering, |_| None),
            Self::OsType => fixed(Box::new(catalogue.os_types.iter().map(|os_type| os_type.id))),
            Self::OsCategory => fixed(Box::new(catalogue.os_categories.iter().map(|category| category.id))),
            Self::Nothing => None,
        }
    }
}

/// Resolves a part of a machine, which has no table of its own.
fn part_of_machine(id: Uuid, machine: Option<&model::VirtualMachine>) -> Option<Resolved> {
    machine.map(|machine| Resolved { id, owner: Some(machine.account), exists: true, number: 0 })
}

fn kind_of<T: model::Entity>(_: &model::Table<T>) -> &'static str {
    T::KIND
}
