//! The zone's data: tables of entities, and the rules between them.
//!
//! This folder does no input or output and does not know how answers look. It uses only the types of
//! `driver`, `records`, `config` and `catalogue`. A change is made under the zone's lock and is complete or
//! undone.

mod account;
mod affinity_group;
mod domain;
mod event;
mod firewall_rule;
mod guest_address;
mod instance_group;
mod ip_forwarding_rule;
mod job;
mod key_pair;
mod lease;
mod limit;
mod load_balancer_rule;
mod network;
mod network_acl;
mod network_offering;
mod offering;
mod placement;
mod port_forwarding_rule;
mod port_range;
mod project;
mod public_ip_address;
mod resource_details;
mod router;
mod secret;
mod security_group;
mod setting;
mod shared_network;
mod snapshot;
mod snapshot_policy;
mod table;
mod tag;
mod template;
mod user_data;
mod virtual_machine;
mod volume;
mod vpc;

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use rand::rngs::StdRng;
use rand::{Rng, RngExt, SeedableRng};
use tokio::time::Instant;
use uuid::Uuid;

pub(crate) use self::account::{Account, AccountState, ApiKeyAccess, User};
pub(crate) use self::affinity_group::{AffinityGroup, AffinityType};
pub(crate) use self::domain::Domain;
pub(crate) use self::event::{Event, ResourceInfo};
pub(crate) use self::firewall_rule::{
    Direction, FirewallRule, Matcher, RuleConflict, RuleState, share_a_range,
};
pub(crate) use self::guest_address::{first_free, usable};
pub(crate) use self::instance_group::InstanceGroup;
pub(crate) use self::ip_forwarding_rule::IpForwardingRule;
pub(crate) use self::job::{Job, JobStatus};
pub(crate) use self::key_pair::KeyPair;
pub(crate) use self::lease::{Lease, LeaseAction, LeaseTerms};
pub(crate) use self::limit::{RESOURCE_TYPES, Resource};
pub(crate) use self::load_balancer_rule::{LoadBalancerRule, Member, StickinessPolicy};
pub(crate) use self::network::{Network, NetworkState};
pub(crate) use self::network_acl::{AclList, AclRule};
pub(crate) use self::network_offering::{GuestType, NetworkOffering, Service};
pub(crate) use self::offering::{DiskOffering, QEMU_HOST_TAG, ServiceOffering, Size, SizeBounds};
pub(crate) use self::placement::choose_host;
pub(crate) use self::port_forwarding_rule::{PortForwardingRule, PortUser};
pub(crate) use self::port_range::PortRange;
pub(crate) use self::project::Project;
pub(crate) use self::public_ip_address::{AddressState, PublicIpAddress, StaticNat};
pub(crate) use self::resource_details::ResourceDetails;
pub(crate) use self::router::ProgrammedGuests;
pub(crate) use self::security_group::{DEFAULT_GROUP, Peer, SecurityGroup, SecurityGroupRule, Traffic};
pub(crate) use self::setting::Setting;
pub(crate) use self::shared_network::{SYSTEM_ACCOUNT, Shared, SharingDomain};
pub(crate) use self::snapshot::{Snapshot, SnapshotLocation, SnapshotProgress};
pub(crate) use self::snapshot_policy::{INTERVALS, MAX_SNAPS, Schedule, SnapshotPolicy};
use self::table::entity;
pub(crate) use self::table::{Entity, Key, Table};
pub(crate) use self::tag::{TagSet, TaggedKind};
pub(crate) use self::template::{Format, Template, TemplateKind};
pub(crate) use self::user_data::UserData;
pub(crate) use self::virtual_machine::{MachineState, Nic, VirtualMachine};
pub(crate) use self::volume::{Volume, VolumeActivity, VolumeKind};
pub(crate) use self::vpc::Vpc;
use crate::driver::{LayerId, Password};
use crate::records::{RecordsError, Row, StoredRow};

/// Removed resource. Its id is still known, but nothing is found under it.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub(crate) struct Removed {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    /// Table that contained the resource.
    pub(crate) kind: String,
    /// Layers of a removed template of the driver. The template is not registered again when the zone is
    /// opened.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) layers: Vec<LayerId>,
}

entity!(Removed, "removed");

/// Types of entities that stay when a zone is reset to the state of a new one.
pub(crate) const KEPT_AT_RESET: [&str; 3] = [Account::KIND, Domain::KIND, Project::KIND];

macro_rules! tables {
    ($($field:ident: $entity:ty,)*) => {
        /// All entities of the zone.
        pub(crate) struct Model {
            $(pub(crate) $field: Table<$entity>,)*
            /// Ids of running jobs, by resource.
            pub(crate) running_jobs: BTreeMap<Uuid, Uuid>,
            /// Time for which past states are kept, for reading the zone as it was.
            history_length: Duration,
            random: StdRng,
            last_number: u64,
        }

        impl Model {
            /// Creates a model from stored rows.
            pub(crate) fn load(rows: Vec<StoredRow>, seed: Option<u64>) -> Result<Self, RecordsError> {
                let mut model = Self {
                    $($field: Table::default(),)*
                    running_jobs: BTreeMap::new(),
                    history_length: Duration::ZERO,
                    random: seed.map_or_else(|| StdRng::from_rng(&mut rand::rng()), StdRng::seed_from_u64),
                    last_number: 0,
                };
                for row in rows {
                    model.last_number = model.last_number.max(row.number);
                    let wrap = |source| RecordsError::Row { kind: row.kind.clone(), number: row.number, source };
                    match row.kind.as_str() {
                        $(<$entity>::KIND => model.$field.load(serde_json::from_str(&row.json).map_err(wrap)?),)*
                        other => tracing::warn!(kind = other, "a record of an unknown type was ignored"),
                    }
                }
                Ok(model)
            }

            /// Ends a transaction and returns the changed rows.
            pub(crate) fn commit(&mut self) -> Result<Vec<Row>, serde_json::Error> {
                let mut rows = Vec::new();
                $(if self.$field.is_changed() { self.$field.changes(&mut rows)?; })*
                if self.history_length.is_zero() {
                    $(if self.$field.is_changed() { self.$field.forget_changes(); })*
                } else {
                    let now = Instant::now();
                    $(self.$field.remember_changes(now, self.history_length);)*
                }
                Ok(rows)
            }

            /// Restores the state of a past instant. [`Model::return_from`] must follow, with no changes in
            /// between.
            pub(crate) fn go_back_to(&mut self, then: Instant) {
                $(self.$field.go_back_to(then);)*
            }

            /// Undoes [`Model::go_back_to`] with the same instant.
            pub(crate) fn return_from(&mut self, then: Instant) {
                $(self.$field.return_from(then);)*
            }

            /// Undoes the changes of a transaction.
            pub(crate) fn roll_back(&mut self) {
                $(if self.$field.is_changed() { self.$field.roll_back(); })*
            }
        }
    };
}

tables! {
    accounts: Account,
    acl_lists: AclList,
    acl_rules: AclRule,
    affinity_groups: AffinityGroup,
    disk_offerings: DiskOffering,
    domains: Domain,
    events: Event,
    firewall_rules: FirewallRule,
    instance_groups: InstanceGroup,
    ip_forwarding_rules: IpForwardingRule,
    jobs: Job,
    key_pairs: KeyPair,
    load_balancer_rules: LoadBalancerRule,
    network_offerings: NetworkOffering,
    networks: Network,
    port_forwarding_rules: PortForwardingRule,
    projects: Project,
    public_ip_addresses: PublicIpAddress,
    removed: Removed,
    resource_details: ResourceDetails,
    security_group_rules: SecurityGroupRule,
    security_groups: SecurityGroup,
    service_offerings: ServiceOffering,
    settings: Setting,
    snapshot_policies: SnapshotPolicy,
    snapshots: Snapshot,
    tags: TagSet,
    templates: Template,
    user_data: UserData,
    virtual_machines: VirtualMachine,
    volumes: Volume,
    vpcs: Vpc,
}

impl std::fmt::Debug for Model {
    // Entities contain keys and user-data, which must not be logged.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Model").field("last_number", &self.last_number).finish_non_exhaustive()
    }
}

impl Model {
    /// Keeps past states for at least this time.
    pub(crate) fn keep_history(&mut self, time: Duration) {
        self.history_length = self.history_length.max(time);
    }

    /// Returns a new number, higher than all before it.
    pub(crate) fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// Returns a new random id.
    pub(crate) fn next_id(&mut self) -> Uuid {
        let mut bytes = [0; 16];
        self.random.fill_bytes(&mut bytes);
        uuid::Builder::from_random_bytes(bytes).into_uuid()
    }

    /// Returns random text for keys, passwords and sessions.
    pub(crate) fn next_secret(&mut self, bytes: usize) -> String {
        use base64::Engine;
        let mut buffer = vec![0; bytes];
        self.random.fill_bytes(&mut buffer);
        base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(buffer)
    }

    /// Returns a new password for a machine. It has no characters that look alike.
    pub(crate) fn next_password(&mut self) -> Password {
        const LETTERS: &[u8] = b"abcdefghijkmnpqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789";
        let letters = (0..12).map(|_| LETTERS[self.random.random_range(0..LETTERS.len())]);
        Password::new(letters.map(char::from).collect::<String>())
    }

    /// Records that a resource was removed, so that its id is still known.
    pub(crate) fn mark_removed(&mut self, id: Uuid, kind: &str) {
        let number = self.next_number();
        self.removed.insert(Removed { number, id, kind: kind.to_owned(), layers: Vec::new() });
        self.tags.remove(id);
        self.resource_details.remove(id);
        if kind == Volume::KIND {
            self.remove_snapshot_policies(|policy| policy.volume == id);
            self.remove_snapshots_on_primary(id);
        }
    }

    /// Records that a template was removed. A template of the driver is not registered again.
    pub(crate) fn mark_template_removed(&mut self, template: &Template) {
        self.mark_removed(template.id, Template::KIND);
        if template.account.is_none()
            && let Some(mark) = self.removed.edit(template.id)
        {
            mark.layers.clone_from(&template.layers);
        }
    }

    /// Returns true if the driver's template with these layers was removed.
    pub(crate) fn is_removed_template(&self, layers: &[LayerId]) -> bool {
        !layers.is_empty() && self.removed.iter().any(|mark| mark.layers == layers)
    }

    /// Returns true if a template, volume or snapshot uses the layer.
    pub(crate) fn layer_in_use(&self, layer: &LayerId) -> bool {
        self.templates.iter().any(|template| template.uses_layer(layer))
            || self.volumes.iter().any(|volume| volume.layers.contains(layer))
            || self.snapshots.iter().any(|snapshot| snapshot.layers.contains(layer))
    }

    /// Returns the machines with an interface in `network`, in the order of their creation.
    pub(crate) fn machines_in(&self, network: Uuid) -> impl Iterator<Item = &VirtualMachine> {
        let found = self.virtual_machines.with_key(Key::of(network));
        found.filter(move |machine| machine.nic_in(network).is_some())
    }

    /// Returns the network's firewall rules of both directions, in the order of their creation.
    pub(crate) fn firewall_rules_of(&self, network: Uuid) -> impl Iterator<Item = &FirewallRule> {
        self.firewall_rules.with_key(Key::of(network)).filter(move |rule| rule.network == network)
    }

    /// Returns the hypervisor's name of a machine.
    pub(crate) fn instance_name(&self, machine: &VirtualMachine) -> String {
        let owner = self.accounts.get(machine.account).map_or(0, |owner| owner.number);
        format!("i-{owner}-{}-VM", machine.number)
    }

    /// Returns the description of a machine in the real server's texts.
    pub(crate) fn describe_machine(&self, machine: Uuid) -> String {
        let Some(machine) = self.virtual_machines.get(machine) else { return machine.to_string() };
        format!(
            "VM instance {{\"id\":{},\"instanceName\":\"{}\",\"state\":\"{}\",\"type\":\"User\",\"uuid\":\"{}\"}}",
            machine.number,
            self.instance_name(machine),
            machine.state.name(),
            machine.id,
        )
    }

    /// Returns the user who deployed a machine, or the first user of its account.
    pub(crate) fn user_of(&self, machine: &VirtualMachine) -> Option<&User> {
        let owner = self.accounts.get(machine.account)?;
        let deployer = owner.users.iter().find(|user| Some(user.id) == machine.user);
        deployer.or_else(|| owner.first_user())
    }

    /// Returns the number of public addresses in use.
    pub(crate) fn addresses_taken(&self) -> usize {
        self.public_ip_addresses.iter().filter(|address| address.state != AddressState::Free).count()
    }

    /// Records that the configuration of the network's router has changed.
    pub(crate) fn router_changed(&mut self, network: Uuid) {
        if let Some(network) = self.networks.edit(network) {
            network.revision += 1;
        }
    }

    /// Removes the rules of an expunged machine: port forwarding rules with their firewall rules, places in
    /// load balancer rules, and static NAT.
    pub(crate) fn remove_rules_of(&mut self, machine: Uuid) {
        let forwards = self.port_forwarding_rules.remove_all(|rule| rule.virtual_machine == machine);
        let opened = |rule: &FirewallRule| rule.opened_for.is_some_and(|rule| forwards.contains(&rule));
        let opened = self.firewall_rules.remove_all(opened);
        self.untag(forwards.into_iter().chain(opened));
        let balanced = self
            .load_balancer_rules
            .ids_where(|rule| rule.members.iter().any(|member| member.virtual_machine == machine));
        for rule in balanced {
            if let Some(rule) = self.load_balancer_rules.edit(rule) {
                rule.members.retain(|member| member.virtual_machine != machine);
            }
        }
        let translated: Vec<Uuid> = self.static_nat_addresses_of(machine).map(|address| address.id).collect();
        for address in translated {
            self.end_static_nat(address);
        }
    }

    /// Lets the rules that lead to a machine's address in a network lead to its new address.
    pub(crate) fn readdress_rules_of(
        &mut self,
        machine: Uuid,
        network: Uuid,
        (before, after): (std::net::Ipv4Addr, std::net::Ipv4Addr),
    ) {
        let readdress = |to: Uuid, guest: &mut std::net::Ipv4Addr| {
            if (to, *guest) == (machine, before) {
                *guest = after;
            }
        };
        let forwards = self
            .port_forwarding_rules
            .ids_where(|rule| (rule.network, rule.virtual_machine) == (network, machine));
        for id in forwards {
            if let Some(rule) = self.port_forwarding_rules.edit(id) {
                readdress(rule.virtual_machine, &mut rule.guest);
            }
        }
        for id in self.load_balancer_rules.ids_where(|rule| rule.network == network) {
            for member in self.load_balancer_rules.edit(id).into_iter().flat_map(|rule| &mut rule.members) {
                readdress(member.virtual_machine, &mut member.guest);
            }
        }
        for id in self.static_nat_addresses_of(machine).map(|address| address.id).collect::<Vec<_>>() {
            if let Some(nat) =
                self.public_ip_addresses.edit(id).and_then(|address| address.static_nat.as_mut())
            {
                readdress(nat.virtual_machine, &mut nat.guest);
            }
        }
    }

    /// Ends the static NAT of a public address, and removes the rules that let traffic in to its machine.
    pub(crate) fn end_static_nat(&mut self, address: Uuid) {
        let forwards = self.ip_forwarding_rules.remove_all(|rule| rule.address == address);
        let allowed = self.firewall_rules.remove_all(|rule| rule.address == Some(address));
        self.untag(forwards.into_iter().chain(allowed));
        if let Some(address) = self.public_ip_addresses.edit(address) {
            address.static_nat = None;
        }
    }

    /// Returns true if a public address has a port forwarding rule or a load balancer rule.
    pub(crate) fn has_rules(&self, address: Uuid) -> bool {
        self.port_forwarding_rules.iter().any(|rule| rule.address == address)
            || self.load_balancer_rules.iter().any(|rule| rule.address == address)
    }

    /// Removes every rule of a public address, and its static NAT.
    pub(crate) fn remove_rules_of_address(&mut self, address: Uuid) {
        self.end_static_nat(address);
        let forwards = self.port_forwarding_rules.remove_all(|rule| rule.address == address);
        let balancers = self.load_balancer_rules.remove_all(|rule| rule.address == address);
        self.untag(forwards.into_iter().chain(balancers));
    }

    /// Removes every rule of a public address and frees the address.
    pub(crate) fn release(&mut self, address: Uuid) {
        self.remove_rules_of_address(address);
        self.tags.remove(address);
        if let Some(address) = self.public_ip_addresses.edit(address) {
            address.make_free();
        }
    }

    fn untag(&mut self, resources: impl IntoIterator<Item = Uuid>) {
        for resource in resources {
            self.tags.remove(resource);
        }
    }

    /// Allocates a free public address, for a network if one is given.
    pub(crate) fn take_address(
        &mut self,
        account: Uuid,
        network: Option<Uuid>,
        wanted: Option<std::net::Ipv4Addr>,
        now: Timestamp,
    ) -> Option<Uuid> {
        let id = self
            .public_ip_addresses
            .iter()
            .find(|address| {
                address.state == AddressState::Free && wanted.is_none_or(|wanted| address.address == wanted)
            })?
            .id;
        let source_nat = network.is_some_and(|network| self.source_nat_of(network).is_none());
        let address = self.public_ip_addresses.edit(id)?;
        address.state = AddressState::Allocating;
        address.account = Some(account);
        address.network = network;
        address.allocated = Some(now);
        address.source_nat = source_nat;
        Some(id)
    }

    /// Allocates the source NAT addresses that a network's router needs and lacks. Returns `None` if too few are free.
    pub(crate) fn take_source_nat(&mut self, network: Uuid, now: Timestamp) -> Option<()> {
        let &Network { account, vpc, shared, .. } = self.networks.get(network)?;
        if shared.is_some() || self.source_nat_of(network).is_some() {
            return Some(());
        }
        let id = match vpc {
            Some(vpc) => self.start_vpc(vpc, now).and_then(|()| self.take_router_address(network))?,
            None => self.take_address(account, Some(network), None, now)?,
        };
        self.public_ip_addresses.edit(id)?.state = AddressState::Allocated;
        Some(())
    }

    /// Returns the address from which a network's router connects to the outside.
    pub(crate) fn source_nat_of(&self, network: Uuid) -> Option<&PublicIpAddress> {
        self.addresses_of(network).find(|address| address.is_router_source())
    }

    /// Returns the public addresses of a network.
    pub(crate) fn addresses_of(&self, network: Uuid) -> impl Iterator<Item = &PublicIpAddress> {
        let found = self.public_ip_addresses.with_key(Key::of(network));
        found.filter(move |address| address.network == Some(network))
    }

    /// Returns the public addresses with static NAT to a machine.
    pub(crate) fn static_nat_addresses_of(&self, machine: Uuid) -> impl Iterator<Item = &PublicIpAddress> {
        let found = self.public_ip_addresses.with_key(Key::of(machine));
        found.filter(move |address| {
            address.static_nat.as_ref().is_some_and(|nat| nat.virtual_machine == machine)
        })
    }
}
