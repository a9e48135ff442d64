//! The facts that a run records as tags of the cluster's network.

use std::net::Ipv4Addr;

use cloudstack::Id;
use ipnet::Ipv4Net;
use mesostack_config::{Routine, RoutineInterval, SafeDefault, Team};
use mesostack_node::protection::{LoginChanges, Protection};
use serde_json::json;
use sha2::{Digest, Sha256};

use super::{PendingRemoval, Policies, RecordedRemoval, SetUpMark, TagKind, snapshots::policies_value};

/// The key and the value of a tag.
pub(crate) type Tag = (String, String);

/// Value of tags whose key says everything.
pub(super) const FLAG_VALUE: &str = "told";
/// Word after the machine's id in a removal's tag, if a new machine replaces the old machine.
pub(super) const REPLACEMENT: &str = "anew";
/// Number of a host key's last characters that distinguish it from another key.
const KEY_END_LENGTH: usize = 12;

/// A fact to record. A variant about one node has the node's host name first.
///
/// CloudStack changes a tag only by deleting it first. So a fact that must be known at every moment is part of its key.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Entry<'a> {
    /// The name of the cluster that the network belongs to.
    Cluster(&'a str),
    /// The cluster's name, if others made the network.
    AdoptedCluster(&'a str),
    /// The public address that leads to an adopted cluster. While the tag exists, the firewall rules that others made stay.
    AdoptedAddress(&'a Id),
    /// The cluster's name, if the network is the user's and stays. It is written before any other tag, and removed after all others.
    GuestCluster(&'a str),
    /// The cluster's public address, where that is not the source NAT address. It is written before the address is acquired.
    OwnAddress(Ipv4Addr),
    /// The number of masters in the ensemble. It is written before the first master is configured for that number, and the
    /// earlier number is removed after the last master.
    Masters(u16),
    /// Running masters are being reconfigured. The masters' marks cannot say this: a mark is deleted before it is written
    /// again, and it also says which masters have ever been healthy.
    ReconfiguringMasters,
    /// An upgrade has stopped Marathon on some masters, since its version changes.
    MarathonStopped,
    /// The file with the masters' data that `mesostack recover` has not brought back yet.
    Recovering(&'a str),
    /// The protection of the nodes. It is written before the first node is configured in that way, and the earlier
    /// protection is removed afterwards.
    Protection(Protection),
    /// The public host key in a node's user-data. It is written before the machine is created.
    HostKey(&'a str, &'a str),
    /// The public host key that a new machine gets with its set-up. It is written with the first key.
    SecondHostKey(&'a str, &'a str),
    /// The only host key of a new machine from now on. It is written with the node's mark at the latest.
    OwnHostKey(&'a str, &'a str),
    /// An agent's group. It is written before the machine is created, and stays as long as the agent.
    Group(&'a str, &'a str),
    /// The data disk that an agent's machine mounts. It is written with the host key.
    DataDisk(&'a str, &'a Id),
    /// A digest of the substitute agents in a node's `/etc/hosts`.
    Hosts(&'a str, &'a str),
    /// The machine and the configuration with which a node was set up.
    SetUp(&'a str, &'a SetUpMark),
    /// The machine of a node that is removed for good. It is written before an agent is drained: Mesos cannot undo a drain, so a
    /// later run has to finish the removal.
    Removal(&'a str, &'a Id),
    /// The machine of a node that gets another machine, and its host key. A reinstalled machine has the same id and another
    /// host key, so the tag does not apply to a reinstalled machine.
    Replacement { node: &'a str, machine: &'a Id, host_key: Option<&'a str> },
    /// The machine of a master that initializes the registry. It is written before any master has a vote. A later machine has
    /// another id, and so learns the data from the other masters.
    Initializer(&'a str, &'a Id),
    /// A master misses the removal of a login. It is written before the other masters get the new secrets, and stays until this
    /// master is set up again.
    OutdatedLogins(&'a str),
    /// The agents rotate the tasks' output unless the file says otherwise. It is written before a cluster's first machine is created.
    RotatesOutput,
    /// ZooKeeper refuses the writes of clients without a login, also after a restore. A new cluster gets the tag before its first
    /// machine, and an older cluster after the change of the access rights.
    ZooKeeperLogins,
    /// The applied `[snapshots]`, which repairs give to new disks. It is written before the first policy. Other clusters need no list of policies.
    SnapshotPolicies(&'a Policies),
    /// The backup from which the cluster is being created. It is written before the first machine, and stays until the data is back.
    Restoring(&'a str),
    /// The time at which `mesostack stop` began. It is written before the first task ends, and `mesostack start` removes it.
    Stopped(jiff::Timestamp),
    /// The masters of a cluster that is being created have the backup's data, so that a continued restore does not replace the data again.
    DataRestored,
    /// The snapshot from which an agent's data disk was made. It is written with the disk's tag, and outlasts the loss of the disk.
    DiskSource(&'a str, &'a Id),
    /// An agent exists only for the time of a run with `--surge`. It is written before the machine is created.
    ExtraAgent(&'a str),
    /// `heal --watch` has added an agent with its present machine. It is written with the host key.
    ScaledAgent(&'a str),
    /// `cluster.prevent_destroy` is applied.
    PreventsDestroy,
    /// A digest of the last applied `[teams]`, whose limits only the nodes know. It is written before the first node gets them.
    Teams(&'a [Team]),
    /// The applied interval of a routine in `[monitoring]`.
    ExpectedRoutine(Routine, RoutineInterval),
    /// `mesostack rotate --revoke` has not finished. It is written before the first secret changes.
    Revoking,
    /// An operator was removed after the last `mesostack rotate --revoke`.
    RemovedOperator,
    /// `network.range` of a cluster in a shared network, whose own range is another one. It is written with the cluster's name.
    NodesRange(Ipv4Net),
    /// The nodes in a shared network admit this source at this TCP port. It is written before the first node does.
    AdmittedSource(u16, Ipv4Net),
    /// The address of a master's machine in a shared network, for which the master's next machine asks. It is written with
    /// WireGuard's keys.
    MachineAddress(&'a str, Ipv4Addr),
    /// The random id that tells a cluster in a shared network from earlier ones of its name. It is written with the cluster's name.
    ClusterId(&'a str),
    /// The cluster has this default. It is written before the first node is configured in that way.
    SafeDefault(SafeDefault),
    /// The label of the team with this name. It is written before the first node gets the team.
    TeamLabel(&'a str, u8),
    /// The nodes keep the secrets that teams set. It is written with the first team, and stays.
    TeamSecrets,
}

impl Entry<'_> {
    /// Spells the fact as a tag.
    pub(crate) fn tag(self) -> Tag {
        let flag = || FLAG_VALUE.to_owned();
        match self {
            Self::Cluster(name) => (TagKind::Cluster.key(), name.to_owned()),
            Self::AdoptedCluster(name) => (TagKind::AdoptedCluster.key(), name.to_owned()),
            Self::AdoptedAddress(id) => (TagKind::AdoptedAddress.key(), id.to_string()),
            Self::GuestCluster(name) => (TagKind::GuestCluster.key(), name.to_owned()),
            Self::OwnAddress(address) => (TagKind::OwnAddress.key(), address.to_string()),
            Self::Masters(masters) => (TagKind::Masters.key_for(masters), flag()),
            Self::ReconfiguringMasters => (TagKind::ReconfiguringMasters.key(), flag()),
            Self::MarathonStopped => (TagKind::MarathonStopped.key(), flag()),
            Self::Recovering(file) => (TagKind::Recovering.key(), file.to_owned()),
            Self::Protection(state) => (TagKind::Protection.key_for(state), protection_value(state)),
            Self::HostKey(node, key) => (TagKind::HostKey.key_for(node), key.to_owned()),
            Self::SecondHostKey(node, key) => (TagKind::SecondHostKey.key_for(node), key.to_owned()),
            Self::OwnHostKey(node, key) => (TagKind::OwnHostKey.key_for(node), key.to_owned()),
            Self::Group(node, group) => (TagKind::Group.key_for(node), group.to_owned()),
            Self::DataDisk(node, id) => (TagKind::DataDisk.key_for(node), id.to_string()),
            Self::Hosts(node, digest) => (TagKind::Hosts.key_for(node), digest.to_owned()),
            Self::SetUp(node, mark) => (TagKind::SetUp.key_for(node), mark.to_string()),
            Self::Removal(node, id) => (TagKind::Removal.key_for(node), id.to_string()),
            Self::Replacement { node, machine, host_key } => {
                let value = format!("{machine} {REPLACEMENT} {}", end_of_host_key(host_key));
                (TagKind::Removal.key_for(node), value)
            }
            Self::Initializer(node, id) => (TagKind::Initializer.key_for(node), id.to_string()),
            Self::SnapshotPolicies(policies) => (TagKind::SnapshotPolicies.key(), policies_value(policies)),
            Self::DataRestored => (TagKind::DataRestored.key(), flag()),
            Self::DiskSource(node, id) => (TagKind::DiskSource.key_for(node), id.to_string()),
            Self::ExtraAgent(node) => (TagKind::ExtraAgent.key_for(node), flag()),
            Self::ScaledAgent(node) => (TagKind::ScaledAgent.key_for(node), flag()),
            Self::Teams(teams) => (TagKind::Teams.key(), digest(&json!(teams).to_string())),
            Self::ExpectedRoutine(routine, interval) => {
                (TagKind::ExpectedRoutine.key_for(routine.name()), interval.seconds.to_string())
            }
            Self::ClusterId(id) => (TagKind::ClusterId.key(), id.to_owned()),
            Self::NodesRange(range) => (TagKind::NodesRange.key(), range.to_string()),
            Self::AdmittedSource(port, source) => {
                (TagKind::AdmittedSource.key_for(format!("{port}-{source}")), flag())
            }
            Self::MachineAddress(node, address) => {
                (TagKind::MachineAddress.key_for(node), address.to_string())
            }
            Self::SafeDefault(default) => (TagKind::SafeDefault.key_for(default.name()), flag()),
            Self::TeamLabel(team, label) => (TagKind::TeamLabel.key_for(team), label.to_string()),
            Self::TeamSecrets => (TagKind::TeamSecrets.key(), flag()),
            Self::Revoking => (TagKind::Revoking.key(), flag()),
            Self::RemovedOperator => (TagKind::RemovedOperator.key(), flag()),
            Self::PreventsDestroy => (TagKind::PreventsDestroy.key(), flag()),
            Self::Restoring(backup) => (TagKind::Restoring.key(), backup.to_owned()),
            Self::Stopped(time) => (TagKind::Stopped.key(), time.strftime("%F %R UTC").to_string()),
            Self::ZooKeeperLogins => (TagKind::ZooKeeperLogins.key(), flag()),
            Self::RotatesOutput => (TagKind::RotatesOutput.key(), flag()),
            Self::OutdatedLogins(node) => (TagKind::OutdatedLogins.key_for(node), flag()),
        }
    }
}

/// Returns the characters that distinguish a host key from those of the node's other machines.
pub(super) fn end_of_host_key(key: Option<&str>) -> &str {
    let key = key.and_then(|key| key.split(' ').nth(1)).unwrap_or("-");
    key.get(key.len().saturating_sub(KEY_END_LENGTH)..).unwrap_or(key)
}

/// Returns the value of the protection's tag: the numbers that the text of the state lacks.
fn protection_value(protection: Protection) -> String {
    let Protection { masters_generation, key_generation, task_secrets, logins, .. } = protection;
    let LoginChanges { all, frameworks } = logins;
    format!("{masters_generation}.{all}.{frameworks}.{key_generation}.{task_secrets}")
}

/// Reads the protection from the subject and the value of its tag.
pub(super) fn read_protection(state: &str, value: &str) -> Option<Protection> {
    let numbers = value.split('.').map(|number| number.parse().ok()).collect::<Option<Vec<u32>>>()?;
    let [masters_generation, all, frameworks, key_generation, task_secrets] = numbers[..] else {
        return None;
    };
    let logins = LoginChanges { all, frameworks };
    Some(Protection { masters_generation, key_generation, logins, task_secrets, ..state.parse().ok()? })
}

impl RecordedRemoval {
    pub(super) fn read(value: &str) -> Option<Self> {
        let (kind, machine, end) = match *value.split(' ').collect::<Vec<_>>() {
            [machine] => (PendingRemoval::Permanent, machine, None),
            [machine, REPLACEMENT, end] => (PendingRemoval::Replacement, machine, Some(end)),
            _ => return None,
        };
        Some(Self { kind, machine: machine.into(), end_of_host_key: end.map(str::to_owned) })
    }
}

/// Returns the 16 characters that stand for a text in a tag, such as an application's id, which can be longer than a key.
pub(crate) fn digest(text: &str) -> String {
    hex::encode(&Sha256::digest(text)[..8])
}
