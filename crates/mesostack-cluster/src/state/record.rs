//! The facts in the tags of a cluster's network. `record` parses and spells them, and its `Entry` says when each fact is written.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    time::Duration,
};

use cloudstack::Id;
use ipnet::Ipv4Net;
use jiff::Timestamp;
use mesostack_config::{
    AdmittedSources, AgentRanges, ExpectedRoutines, SafeDefault, SnapshotInterval, TeamLabels,
};
use mesostack_node::protection::Protection;

/// The tags of a resource, by their keys.
pub(crate) type Tags = BTreeMap<String, String>;

/// The number of snapshots that the cloud keeps for each interval.
pub(crate) type Policies = BTreeMap<SnapshotInterval, u32>;

/// The facts in the tags of a network.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// The tags as the cloud stores them, also those of others. Only `record` reads them.
    pub(crate) tags: Tags,
    /// The keys of the tags of mesostack that this version cannot read.
    pub(crate) unreadable: Vec<String>,

    /// The name of the cluster that the network belongs to.
    pub cluster: Option<String>,
    /// True if the network is the user's, and the cluster is in it beside other machines.
    pub is_existing: bool,
    /// True if others made the network, and a cluster has adopted it.
    pub(crate) is_adopted: bool,
    /// The public address that others chose for an adopted cluster.
    pub(crate) adopted_address: Option<Id>,
    /// The public address that the cluster has acquired beside the source NAT address, or is about to acquire.
    pub(crate) own_address: Option<Ipv4Addr>,
    pub(crate) key_pairs: Vec<RecordedKeyPair>,

    /// The id of a cluster in a shared network.
    pub(crate) cluster_id: Option<Id>,
    /// `network.range` of a cluster in a shared network.
    pub(crate) nodes_range: Option<Ipv4Net>,
    /// The applied `access.allow` and `ingress.allow` of a cluster in a shared network, with the sources in order.
    pub(crate) admitted_sources: AdmittedSources,

    /// The nodes by their host names.
    pub(crate) nodes: BTreeMap<String, NodeRecord>,
    /// The host names of nodes that are not set up, by the ids of their machines, if only the user-data shows a machine's node.
    /// No tag has these.
    pub(crate) renamed_machines: BTreeMap<String, String>,
    /// The numbers of masters. An interrupted run can leave several.
    pub(crate) master_counts: BTreeSet<u16>,
    /// The machines with which masters initialize the registry, by the masters' host names.
    pub(crate) initializers: BTreeMap<String, Id>,
    pub is_reconfiguring_masters: bool,
    /// The changes that runs have made to move tasks, and have not taken back.
    pub(crate) moves: Vec<MoveRecord>,

    /// The states of the protection. An interrupted change can leave two.
    pub(crate) protections: Vec<Protection>,
    /// True if ZooKeeper is meant to refuse the writes of clients without a login.
    pub requires_zookeeper_logins: bool,
    /// True if `mesostack rotate --revoke` has begun, and has not finished.
    pub is_revoking: bool,
    /// True if an operator was removed after the last revocation.
    pub has_removed_operator: bool,
    pub operators: OperatorList,
    pub(crate) published_peers: Option<Published>,

    /// True if the agents rotate the tasks' output unless the file says otherwise.
    pub(crate) rotates_output: bool,
    pub safe_defaults: BTreeSet<SafeDefault>,
    pub(crate) prevents_destroy: bool,
    /// A digest of the applied `[teams]`.
    pub(crate) teams: Option<String>,
    pub(crate) team_labels: TeamLabels,
    /// True if the nodes keep the secrets that teams set.
    pub has_had_teams: bool,
    /// The applied `[monitoring]`.
    pub(crate) expected_routines: ExpectedRoutines,
    pub(crate) policies: RecordedPolicies,

    /// The applied ranges.
    pub agent_ranges: AgentRanges,
    /// The last pause of each group that has not grown since. A pause may be over.
    pub(crate) growth_pauses: BTreeMap<Option<String>, GrowthPause>,
    /// The declines by the keys under which the cloud stores them.
    pub(crate) declines: BTreeMap<String, Decline>,

    /// The images that upgrades chose, by the numbers of their tags. The highest number counts.
    pub(crate) targets: BTreeMap<u32, Target>,
    /// The soaks that upgrades have not finished, by the ids of their images.
    pub unfinished_soaks: BTreeMap<Id, Soak>,
    /// True if an upgrade has stopped Marathon on masters, and was interrupted.
    pub is_marathon_stopped: bool,

    /// The time of `mesostack stop`, unless `mesostack start` has followed.
    pub stopped_since: Option<String>,
    /// The file with the masters' data, if a recovery was interrupted.
    pub interrupted_recovery: Option<String>,
    /// The text that identifies the backup, if the creation of the cluster from a backup was interrupted.
    pub interrupted_restore: Option<String>,
    /// True if that restore has given the masters their data.
    pub has_restored_data: bool,
    /// The restore of an application that is running, or was interrupted.
    pub app_restore: Option<AppRestore>,
}

/// The facts about one node. They are removed with the node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeRecord {
    /// The public host key with which the present or next machine first boots, as a line of `known_hosts` has it. That key
    /// identifies the machine in other tags. Connections use [`Record::trusted_host_key`].
    pub host_key: Option<String>,
    /// The public host key that a new machine gets with its set-up.
    pub(crate) second_host_key: Option<String>,
    /// The public host keys that are not in user-data. A node has both while its key changes.
    pub(crate) own_host_keys: [Option<String>; 2],
    pub set_up_mark: Option<SetUpMark>,
    pub(crate) removal: Option<RecordedRemoval>,
    /// The group in which an agent was created.
    pub group: Option<String>,
    /// The data disk that an agent's machine mounts.
    pub data_disk: Option<Id>,
    /// The snapshot from which that disk was made.
    pub(crate) disk_source: Option<Id>,
    /// True if a run has created the agent only for the time of that run.
    pub is_extra: bool,
    /// True if `heal --watch` has added the agent with its present machine.
    pub(crate) is_scaled: bool,
    /// True if a master has missed the removal of a login. Its secrets are never read, and its gateway gets no public requests.
    pub has_outdated_logins: bool,
    /// A digest of the operators whose keys the machine has got.
    pub operators_digest: Option<String>,
    /// A digest of the substitute agents in `/etc/hosts`.
    pub(crate) hosts_digest: Option<String>,
    /// The keys for WireGuard, also those of an earlier machine.
    pub(crate) wireguard_keys: Vec<RecordedKey>,
    /// The address that a master's last machine in a shared network has had.
    pub(crate) machine_address: Option<Ipv4Addr>,
}

/// The machine and the configuration with which a node was set up. A replaced machine has another id, so the old mark does not
/// apply to the new machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SetUpMark {
    /// A master's machine was replaced. The new replica of the registry is empty, and has to learn the data from the other masters.
    EmptyReplica,
    Master {
        machine: Id,
        configuration: MarkedConfiguration,
        /// The number of masters that the master knows.
        masters: u16,
        /// A short digest of each service's files, if they are known.
        services: Option<Vec<String>>,
    },
    Agent {
        machine: Id,
        configuration: MarkedConfiguration,
        /// The attributes and resources that the file gives. A Mesos agent compares them with its old ones when it starts.
        info: Option<String>,
    },
}

/// The configuration in a node's mark.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MarkedConfiguration {
    Digest(String),
    /// Another configuration is being sent to the node.
    Unknown,
    /// Others set the node up.
    Adopted,
}

/// Removal of a machine that a run has started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PendingRemoval {
    /// The node is removed too.
    Permanent,
    /// A new machine replaces the old machine.
    Replacement,
}

/// The content of a removal's tag.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RecordedRemoval {
    pub(crate) kind: PendingRemoval,
    pub(crate) machine: Id,
    /// The end of the old machine's host key. Without it, the id alone identifies the machine.
    pub(crate) end_of_host_key: Option<String>,
}

/// A key pair that was registered for the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RecordedKeyPair {
    pub(crate) name: String,
    /// The fingerprint, which distinguishes the key pair from a later key pair with the same name.
    pub(crate) fingerprint: Option<String>,
    /// The key of its tag.
    pub(crate) key: String,
}

/// A change that is about to be made to move tasks. Its tag is written first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MoveRecord {
    /// The agent at this address is deactivated.
    Deactivated(Ipv4Addr),
    /// The application has `raised` instances in place of `own`. Any other number is the user's.
    Raised { application: String, raised: u32, own: u32 },
}

/// The names of operators, by the digests of their keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OperatorList(pub(crate) BTreeMap<String, String>);

/// A public key of a node's machine for WireGuard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PublicKey {
    pub(crate) address: Ipv4Addr,
    pub(crate) generation: u32,
    pub(crate) key: String,
}

/// The content of the tag with a key for WireGuard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RecordedKey {
    pub(crate) key: PublicKey,
    pub(crate) end_of_host_key: String,
}

/// The list of peers that the masters have got.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Published {
    pub(crate) serial: u64,
    /// Digest of the list.
    pub(crate) digest: String,
    /// Digest of the masters' lines in the last list that was sent to the agents too.
    pub(crate) masters: String,
}

/// The applied `[snapshots]`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum RecordedPolicies {
    /// No disk has ever got a policy.
    #[default]
    NeverApplied,
    /// Disks can have policies, and only these policies tell the numbers.
    WithoutNumbers,
    Known(Policies),
}

/// The wait of a group after a failed growth. The record has it, so that `status` and a restarted watcher know it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GrowthPause {
    pub(crate) until: Timestamp,
    /// The number of attempts since the last success whose agents did not register.
    pub(crate) unregistered: u8,
    pub(crate) cause: String,
}

/// The fact that Marathon has not launched one version of an application or a pod on an empty agent of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decline {
    pub(crate) group: Option<String>,
    /// A digest of the id and the version of the application or pod.
    pub(crate) version: String,
    /// Marathon's time at which the instances waited.
    pub(crate) at: Timestamp,
    /// Marathon's reason.
    pub(crate) cause: String,
}

/// The image that an upgrade chose instead of the newest image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Target {
    pub(crate) image: Id,
    /// The creation time of the image that was the newest at the time of the choice.
    pub(crate) newest: Timestamp,
    /// The file's name of the image, in lower case.
    pub(crate) name: String,
}

/// The time for which an upgrade watches the cluster after its first agents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Soak {
    pub duration: Duration,
    /// Number of the first agents.
    pub agents: u16,
}

/// An unfinished restore of one application's volumes. A cluster has at most one such restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppRestore {
    /// The id of the restore, which is the time of its start.
    pub run: String,
    /// A digest of the command's options, by which a repeated command is recognized.
    pub request: String,
    /// The application or pod whose volumes get other data.
    pub application: String,
    /// The state of the application once all copies are complete. Until then, the application and its volumes are unchanged.
    pub switch: Option<VolumeSwitch>,
}

/// The facts that are recorded before a restore stops the application.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VolumeSwitch {
    /// The number of instances that the application has to get back.
    pub instances: u32,
    /// The number of volumes that get other data.
    pub volumes: usize,
}
