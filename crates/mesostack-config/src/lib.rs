//! The contents of `mesostack.toml`, parsed and checked.
//!
//! This crate knows nothing of what a cloud or a node has. It reads local files, and opens no connection.
//!
//! Each section has a file: its struct, its keys with their defaults, its checks. To add a key, add a field, read it in the
//! section's `read`, and add a row to docs/reference/mesostack.toml.md. The JSON Schema is made of those two.
//! A key that matters to a cluster also belongs in `saved_plan/facts.rs` of the crate `mesostack-cluster`.
//!
//! Everything that can be checked without the cloud is checked here: names, ranges, ports, numbers, unknown keys. Errors
//! point at the line of the file.

mod access;
mod acme;
mod additions;
mod addresses;
mod agent_group;
mod agent_range;
mod base_path;
mod certificate;
mod cloud;
mod cluster;
mod container_image;
mod custom_size;
mod daemons;
mod deadline_factor;
mod deadlines;
mod disk_size;
mod document;
mod durations;
mod encrypted;
mod file_checks;
mod flag_checks;
mod host_name;
mod image;
mod ingress;
mod isolation_checks;
mod key_page;
mod key_type;
mod logs;
mod misplaced_secrets;
mod mistake;
mod monitoring;
mod name_rules;
mod network;
mod node;
mod offered_ports;
mod operators;
mod packages;
mod parallel;
mod parent_folder;
mod ports;
mod program_flags;
mod proxy;
mod public_keys;
mod repository;
mod risks;
mod safe_defaults;
mod schema;
mod section;
mod security;
mod settings;
mod shared_network;
mod similarity;
mod snapshots;
mod source;
mod task_checks;
mod task_users;
mod tasks;
mod teams;
#[cfg(test)]
mod tests;
mod text_file;
mod times;
mod unknown_keys;
mod unreachable_servers;
mod whole_file;

use std::collections::{BTreeMap, BTreeSet};

// For the program and the operations only.
pub use self::{
    access::{Access, AgentAccess, Bootstrap},
    acme::Acme,
    additions::{AddedFile, AddedPackage, Additions},
    agent_group::AgentGroup,
    agent_range::{AgentRange, AgentRanges},
    base_path::expand_path,
    certificate::{CertificateCopies, GivenCertificate},
    cloud::{Cloud, Credentials},
    cluster::{AntiAffinity, Cluster, DEFAULT_NAME},
    container_image::ContainerImage,
    custom_size::CustomSize,
    daemons::{Daemons, Variables},
    deadline_factor::{DeadlineFactor, SLOW_MACHINE_HELP, deadline_factor, lengthened},
    deadlines::Deadlines,
    disk_size::{DiskSize, InvalidDiskSize},
    document::{Document, LocalFiles, check_keys, login_of},
    durations::{DURATION_HELP, parse_duration},
    encrypted::EncryptionTool,
    host_name::HostName,
    image::{BuildAccess, Image},
    ingress::Ingress,
    logs::{Logs, SyslogServer},
    misplaced_secrets::{
        HIDDEN_SECRET, MISPLACED_SECRET_HELP, hide_secrets, looks_like_secret, without_age_keys,
    },
    mistake::{Error, Invalid, Mistake, Warning},
    monitoring::{ExpectedRoutines, Routine, RoutineInterval},
    network::DEFAULT_RANGE,
    network::Network,
    node::{InvalidNodeName, Node, NodeName, Role},
    offered_ports::EXECUTOR_PORTS,
    operators::Operator,
    packages::{Archive, CLUSTERD_KEY_FINGERPRINT, PackageSource, Packages},
    parallel::Parallel,
    parent_folder::parent_folder,
    ports::{MARATHON_PORT, MESOS_PORT},
    program_flags::{FlagValue, FlagValues, MesosValue, ProgramFlags, entries},
    proxy::Proxy,
    public_keys::{parse as parse_public_keys, public_key_format_problem},
    repository::{Repository, Store},
    risks::Risk,
    safe_defaults::{AwaitedDisks, SafeDefault, UNPRIVILEGED_USER},
    security::{Measures, Security},
    settings::{Setting, without_passwords},
    shared_network::{AdmittedSources, SharedNetwork},
    similarity::most_similar,
    snapshots::{DEFAULT_DAILY_SNAPSHOTS, SnapshotInterval},
    source::Source,
    task_users::{POD_USER, POD_USER_ID},
    tasks::{RegistryLogins, TaskFeatures, Tasks},
    teams::{
        EPHEMERAL_PORTS, LABELLED_PORTS, LABELS, SERVICE_PORTS, Team, TeamLabels, TeamUser, choose_labels,
        looser_limits, set_teams,
    },
    text_file::{decode_unencrypted, read_text},
    times::{InvalidTime, parse_time},
    unreachable_servers::{UnreachableServer, unreachable_servers},
};
pub use self::{
    schema::json_schema,
    whole_file::{write_beside, write_whole},
};

/// The service offering of machines for which the file names none.
pub const DEFAULT_OFFERING: &str = "t1.medium";

/// A cluster and its image, as `mesostack.toml` describes them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spec {
    /// `[cloud]`: the CloudStack API and its credentials.
    pub cloud: Cloud,
    /// `[access]`: how operators reach the nodes.
    pub access: Access,
    /// `[network]`: the network of the cluster.
    pub network: Network,
    /// `[image]`: the template of all nodes, and how it is built.
    pub image: Image,
    /// `[cluster]`: masters and agents.
    pub cluster: Cluster,
    /// `[deadlines]`: time limits of steps.
    pub deadlines: Deadlines,
    /// `[parallel]`: numbers of steps that run at the same time.
    pub parallel: Parallel,
    /// `[logs]`: where the nodes' journals are sent.
    pub logs: Logs,
    /// `[mesos.master]`, `[mesos.agent]` and `[marathon]`: flags of the programs.
    pub program_flags: ProgramFlags,
    /// `[security]`: what protects the services from others.
    pub security: Security,
    /// `[risks]`: the unsafe conditions that the user has accepted.
    pub accepted_risks: BTreeSet<Risk>,
    /// The safe defaults of a new cluster, until the cloud has been read. An existing cluster has those of its record.
    pub safe_defaults: BTreeSet<SafeDefault>,
    /// Empty until the cloud has been read.
    pub awaited_disks: AwaitedDisks,
    /// `[tasks]`: limits, Docker, the tasks' user and Marathon's role. `None` if the file has no such section.
    pub tasks: Option<Tasks>,
    /// `[heap]` and `[environment]`: settings of the daemons' processes.
    pub daemons: Daemons,
    /// `[ingress]`: routes and names of applications. `None` if the file has no such section.
    pub ingress: Option<Ingress>,
    /// `[snapshots]`: the number of snapshots of each data disk that the cloud keeps for each interval.
    pub snapshots: BTreeMap<SnapshotInterval, u32>,
    /// True if `[snapshots]` has no key. Data disks then get daily snapshots, as far as the account has room.
    pub has_default_snapshots: bool,
    /// `[repository]`: the store outside of the zone. `None` if the file has no such section.
    pub repository: Option<Repository>,
    /// `network.proxy`, with its login and its exceptions.
    pub proxy: Option<Proxy>,
    /// `image.updates`: true if a build installs the distribution's updates.
    pub installs_updates: bool,
    /// `image.registry_logins`: the logins for the pull of Marathon's container image. Only such a pull reads the file.
    pub build_logins: Option<RegistryLogins>,
    /// `cluster.prevent_destroy`: true if `destroy` is refused. `None` if the file lacks the key.
    pub prevents_destroy: Option<bool>,
    /// The groups with `max_agents`.
    pub agent_ranges: AgentRanges,
    /// `[teams]`: the limits of groups of applications, in the order of their names.
    pub teams: Vec<Team>,
    /// The labels of a new cluster's teams, until the cloud has been read. An existing team has that of the record.
    pub team_labels: TeamLabels,
    /// True if the file has teams, or if the record says that the cluster has had some.
    pub has_had_teams: bool,
    /// `[monitoring]`: how often a backup and a watcher are expected. `repository.every` is among them.
    pub expected_routines: ExpectedRoutines,
    /// `network.public_names`: the user's DNS names and balancers for the cluster, which its certificates have.
    pub public_names: Vec<String>,
    /// `security.encryption`, if the file has that key. Without it, an existing network has encryption.
    pub written_encryption: Option<bool>,
    /// The shared network that the cluster is in. `None` in other networks, and until the cloud has been read.
    pub shared_network: Option<SharedNetwork>,
}

/// Returns how many of `members` are a majority: half of them, rounded down, plus one.
pub fn majority(members: u16) -> u16 {
    members / 2 + 1
}

impl Spec {
    /// Lists the masters, by number.
    pub fn masters(&self) -> Vec<Node> {
        (1..=self.cluster.masters).filter_map(|number| self.node(Role::Master, number)).collect()
    }

    /// Lists the agents of a new cluster, by number. An existing cluster can have other ones: see `mesostack_cluster::Desired::agents`.
    pub fn agents(&self) -> Vec<Node> {
        let groups = self.cluster.agent_counts();
        let groups = groups.flat_map(|(group, count)| std::iter::repeat_n(group, count.into()));
        let agents = (1..=u16::MAX).zip(groups);
        agents.filter_map(|(number, group)| Some(self.node(Role::Agent, number)?.in_group(group))).collect()
    }

    /// Returns the node with this role and number, without its group. Returns `None` if the file leaves no address or port for
    /// it.
    pub fn node(&self, role: Role, number: u16) -> Option<Node> {
        let index = number.checked_sub(1)?;
        let first = match role {
            Role::Master => self.cluster.first_master,
            Role::Agent => self.cluster.first_agent,
        };
        let first_port = match (role, self.access.agents) {
            _ if self.shared_network.is_some() => None,
            (Role::Master, _) => Some(self.access.first_master_port),
            (Role::Agent, AgentAccess::PortForwarding) => Some(self.access.first_agent_port),
            (Role::Agent, AgentAccess::Bastion) => None,
        };
        let ssh_port = match first_port {
            Some(first) => Some(first.checked_add(index)?),
            None => None,
        };
        let address = match (role, self.cluster.master_addresses.as_slice()) {
            (Role::Master, list @ [_, ..]) => *list.get(usize::from(index))?,
            _ => addresses::address_at(self.network.range, first.checked_add(u32::from(index))?)?,
        };
        Some(Node { role, number, address, ssh_port, group: None })
    }

    /// Returns the parts of `[tasks]` that an image from this file provides.
    pub fn task_features(&self) -> TaskFeatures {
        self.tasks.as_ref().map(|tasks| tasks.effective(&self.image.packages).features()).unwrap_or_default()
    }

    pub fn accepts(&self, risk: Risk) -> bool {
        self.accepted_risks.contains(&risk)
    }

    /// Returns how many masters are a majority.
    pub fn quorum(&self) -> u16 {
        majority(self.cluster.masters)
    }
}
