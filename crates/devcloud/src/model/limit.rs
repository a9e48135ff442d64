//! Resource limits and resource usage of accounts.

use uuid::Uuid;

use super::{Domain, MachineState, Model, Snapshot, Volume};
use crate::{config::Limits, error::ApiError};

/// Limited resource. The numbers are CloudStack's resource types.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resource {
    Machines = 0,
    PublicAddresses = 1,
    Volumes = 2,
    Snapshots = 3,
    Templates = 4,
    Projects = 5,
    Networks = 6,
    Vpcs = 7,
    Processors = 8,
    Memory = 9,
    /// GiB of volumes, and of snapshots on primary storage only.
    PrimaryStorage = 10,
    /// GiB of templates and snapshots.
    SecondaryStorage = 11,
}

/// All resource types of the API: number, name, and the limit of the types that a zone's configuration lacks.
pub(crate) const RESOURCE_TYPES: [(u8, &str, i64); 17] = [
    (0, "user_vm", 20),
    (1, "public_ip", 20),
    (2, "volume", 20),
    (3, "snapshot", 20),
    (4, "template", 20),
    (5, "project", 10),
    (6, "network", 20),
    (7, "vpc", 20),
    (8, "cpu", 40),
    (9, "memory", 40_960),
    (10, "primary_storage", 200),
    (11, "secondary_storage", 400),
    (12, "backup", 20),
    (13, "backup_storage", 400),
    (14, "bucket", 20),
    (15, "object_storage", 400),
    (16, "gpu", 20),
];

impl Resource {
    pub(crate) const ALL: [Self; 12] = [
        Self::Machines,
        Self::PublicAddresses,
        Self::Volumes,
        Self::Snapshots,
        Self::Templates,
        Self::Projects,
        Self::Networks,
        Self::Vpcs,
        Self::Processors,
        Self::Memory,
        Self::PrimaryStorage,
        Self::SecondaryStorage,
    ];

    pub(crate) fn number(self) -> u8 {
        self as u8
    }

    pub(crate) fn name(self) -> &'static str {
        RESOURCE_TYPES[usize::from(self.number())].1
    }

    /// Writes an amount as CloudStack's errors do: storage in bytes, after a readable size.
    fn amount_in_errors(self, amount: i64) -> String {
        match (self, amount) {
            (Self::PrimaryStorage | Self::SecondaryStorage, 0) => "(0 bytes) 0".to_owned(),
            (Self::PrimaryStorage | Self::SecondaryStorage, gib) => {
                format!("({gib}.00 GB) {}", gib.saturating_mul(1 << 30))
            }
            _ => amount.to_string(),
        }
    }

    fn default_limit(self, limits: &Limits) -> i64 {
        match self {
            Self::Machines => limits.machines,
            Self::PublicAddresses => limits.public_addresses,
            Self::Volumes => limits.volumes,
            Self::Snapshots => limits.snapshots,
            Self::Templates => limits.templates,
            Self::Projects => limits.projects,
            Self::Networks => limits.networks,
            Self::Vpcs => RESOURCE_TYPES[usize::from(self.number())].2,
            Self::Processors => limits.processors,
            Self::Memory => limits.memory_mib,
            Self::PrimaryStorage => limits.primary_storage_gib,
            Self::SecondaryStorage => limits.secondary_storage_gib,
        }
    }
}

impl Model {
    /// Returns the limit of an account; `-1` means none. Root admins have no limits.
    pub(crate) fn limit(&self, account: Uuid, resource: Resource, limits: &Limits) -> i64 {
        match self.accounts.get(account) {
            Some(account) if account.root_admin => -1,
            Some(account) => account
                .limits
                .get(&resource.number())
                .copied()
                .unwrap_or_else(|| resource.default_limit(limits)),
            None => 0,
        }
    }

    /// Returns the limit of a domain, by the number of the resource type; `-1` means none. ROOT has no limits.
    ///
    /// A domain without a limit of its own has its parent's. The default is twice an account's default, as in a stock
    /// CloudStack (`max.domain.*`).
    pub(crate) fn domain_limit(&self, domain: Option<Uuid>, number: u8, limits: &Limits) -> i64 {
        let resource = Resource::ALL.into_iter().find(|resource| resource.number() == number);
        let default = resource.filter(|_| domain.is_some()).map_or(-1, |resource| {
            let factor = if resource == Resource::Projects { 5 } else { 2 };
            resource.default_limit(limits).saturating_mul(factor).max(-1)
        });
        self.domain_and_parents(domain)
            .find_map(|domain| domain.limits.get(&number).copied())
            .unwrap_or(default)
    }

    /// Returns the usage of all accounts in a domain and below it.
    pub(crate) fn domain_usage(&self, domain: Option<Uuid>, resource: Resource) -> i64 {
        let inside = self.accounts.iter().filter(|account| self.domain_contains(domain, account.domain));
        inside.map(|account| self.usage(account.id, resource)).sum()
    }

    /// Checks that an account may use this additional amount of a resource: first the account's limit, then those of its
    /// domain and the domain's parents. Root admins have no limits.
    pub(crate) fn check_limit(
        &self,
        account: Uuid,
        (resource, more): (Resource, i64),
        limits: &Limits,
    ) -> Result<(), ApiError> {
        let Some(owner) = self.accounts.get(account).filter(|owner| !owner.root_admin) else { return Ok(()) };
        let (name, shown) = (resource.name(), |amount| resource.amount_in_errors(amount));
        let exceeding = |limit: i64, used: &dyn Fn() -> i64| {
            (limit >= 0)
                .then(used)
                .filter(|used| used.saturating_add(more) > limit)
                .map(|used| [limit, used, 0, more])
        };
        let of_account = exceeding(self.limit(account, resource, limits), &|| self.usage(account, resource));
        if let Some([limit, used, reserved, more]) = of_account.map(|amounts| amounts.map(shown)) {
            let whose = match owner.project.and_then(|project| self.projects.get(project)) {
                Some(project) => format!("Project Name = {}", project.name),
                None => format!("Account Name = {}", owner.name),
            };
            let domain = self.domain_and_parents(owner.domain).next().map_or(1, |domain| domain.number);
            return Err(ApiError::limit(format!(
                "Maximum amount of resources of Type = '{name}', tag = 'null' for {whose} in Domain Id = {domain} is exceeded: \
                 Account Resource Limit = {limit}, Current Account Resource Amount = {used}, Current Account Resource \
                 Reservation = {reserved}, Requested Resource Amount = {more}."
            )));
        }
        for Domain { id, .. } in self.domain_and_parents(owner.domain) {
            let limit = self.domain_limit(Some(*id), resource.number(), limits);
            let of_domain = exceeding(limit, &|| self.domain_usage(Some(*id), resource));
            if let Some([limit, used, reserved, more]) = of_domain.map(|amounts| amounts.map(shown)) {
                return Err(ApiError::limit(format!(
                    "Maximum domain resource limits of Type '{name}' for Domain Id = {id} is exceeded: Domain Resource Limit = \
                     {limit}, Current Domain Resource Amount = {used}, Current Resource Reservation = {reserved}, Requested \
                     Resource Amount = {more}."
                )));
            }
        }
        Ok(())
    }

    /// Returns the usage of an account. Stopped machines count; destroyed and failed ones don't. The root disk of a
    /// destroyed machine counts until the machine is expunged, and that of a failed machine does not count.
    pub(crate) fn usage(&self, account: Uuid, resource: Resource) -> i64 {
        let machines = || {
            self.virtual_machines.iter().filter(|machine| {
                machine.account == account
                    && !matches!(
                        machine.state,
                        MachineState::Destroyed | MachineState::Error | MachineState::Expunging
                    )
            })
        };
        let is_of_failed_machine = |volume: &Volume| {
            let machine = volume.virtual_machine.and_then(|machine| self.virtual_machines.get(machine));
            machine.is_some_and(|machine| machine.state == MachineState::Error && machine.volume == volume.id)
        };
        let volumes = || {
            let own = self.volumes.iter().filter(|volume| volume.account == account);
            own.filter(|volume| !volume.destroyed && !is_of_failed_machine(volume))
        };
        let snapshots =
            || self.snapshots.iter().filter(|snapshot| snapshot.account == account && !snapshot.has_failed());
        let snapshot_bytes = || {
            let stored = snapshots().filter(|snapshot| snapshot.location.resource() == resource);
            stored.map(Snapshot::booked_bytes).fold(0, u64::saturating_add)
        };
        let templates = || self.templates.iter().filter(|template| template.account == Some(account));
        let count = |number: usize| i64::try_from(number).unwrap_or(i64::MAX);
        let gigabytes = |bytes: u64| i64::try_from(bytes.div_ceil(1 << 30)).unwrap_or(i64::MAX);
        match resource {
            Resource::Machines => count(machines().count()),
            Resource::PublicAddresses => count(
                self.public_ip_addresses.iter().filter(|address| address.account == Some(account)).count(),
            ),
            Resource::Volumes => count(volumes().count()),
            Resource::Snapshots => count(snapshots().count()),
            Resource::Templates => count(templates().count()),
            Resource::Projects => count(
                self.projects.iter().filter(|project| project.members.first() == Some(&account)).count(),
            ),
            Resource::Networks => {
                let own = self.networks.iter().filter(|network| network.account == account);
                count(own.filter(|network| network.shared.is_none()).count())
            }
            Resource::Vpcs => count(self.vpcs.iter().filter(|vpc| vpc.account == account).count()),
            Resource::Processors => {
                machines().map(|machine| i64::from(self.size_of(machine).processors)).sum()
            }
            Resource::Memory => machines()
                .map(|machine| i64::try_from(self.size_of(machine).memory_mib).unwrap_or(i64::MAX))
                .sum(),
            Resource::PrimaryStorage => {
                volumes().map(|volume| gigabytes(volume.bytes)).sum::<i64>() + gigabytes(snapshot_bytes())
            }
            Resource::SecondaryStorage => {
                templates().map(|template| gigabytes(template.bytes)).sum::<i64>()
                    + gigabytes(snapshot_bytes())
            }
        }
    }
}
