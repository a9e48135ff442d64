//! The remarks of plans.

use std::{collections::BTreeSet, fmt};

use cloudstack::Id;
use mesostack_config::{Role, TaskFeatures};
use mesostack_messages::counted;
use mesostack_node::{protection::SecretTotals, quote};

use crate::{
    moves::{InstanceLoss, RunningJob, job_timeout_text},
    plan::{MachineDifference, TeamRemark},
    state::{Hazard, Obstacle, OpenPortRange, ResourceRef, Snapshot, join_first_few},
    steps::smaller_disk_remark,
};

/// The warning of plans and of `status` in a cloud that copies no snapshot to secondary storage.
pub const ONLY_PRIMARY_STORAGE: &str = "this cloud keeps snapshots only on primary storage, so a deleted or lost disk loses its \
    snapshots too. Keep dumps outside of the cloud, or ask the cloud's administrator to turn on snapshot.backup.to.secondary";

/// The effect of new host keys on the user's files.
pub const OUTDATED_EXPORTS: &str = "Files of `mesostack export ssh-config`, `known-hosts` and `ansible` become outdated: export them again afterwards";

/// A finding that does not prevent a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Remark {
    SameClusterInOtherZone {
        zone: String,
        cluster: String,
    },
    NewHostKeys {
        host_names: Vec<String>,
    },
    NoRulesToReplace,
    LimitBelowMaxAgents {
        limit: Obstacle,
    },
    PortsClosedBriefly {
        ranges: Vec<OpenPortRange>,
    },
    NetworkStays {
        kept: &'static str,
    },
    NetworkMayStay {
        name: String,
    },
    ImageOfUpgrade {
        image: ResourceRef,
        name_in_file: String,
    },
    ImageOfMasters {
        image: ResourceRef,
    },
    NewMachine {
        difference: MachineDifference,
    },
    Hazard {
        hazard: Hazard,
    },
    LowMemory {
        key: String,
        role: Role,
        mib: u64,
        problem: MemoryProblem,
    },
    AgentsKeepTheirGroups {
        shrinking: Vec<Option<String>>,
        new: Vec<String>,
    },
    OtherTaskFeatures {
        wanted: TaskFeatures,
        present: TaskFeatures,
        agents: Vec<String>,
        commands: UpgradeAdvice,
    },
    MarathonWithoutPrincipal,
    UnknownRoles {
        role: String,
    },
    Team(TeamRemark),
    OutageAllowed,
    UnknownWorkloads,
    RunningJobs {
        jobs: Vec<RunningJob>,
    },
    FewerInstances {
        loss: InstanceLoss,
    },
    DataDisksKept {
        names: Vec<String>,
    },
    LostAgentGivenUp {
        agent: String,
        disk: String,
    },
    SmallerRestoredDisk {
        agent: String,
        gib: u64,
        wanted_gib: u64,
    },
    DiskGetsNoSnapshot {
        agent: String,
    },
    LaterSnapshotsFail {
        obstacle: Obstacle,
    },
    BackupsLoseSnapshots {
        backups: BTreeSet<String>,
    },
    SnapshotsKept {
        count: usize,
    },
    SnapshotsCanFillStorage {
        kept: u64,
        needed_gib: u64,
        limit_gib: u64,
    },
    SnapshotsOnPrimaryStorage,
    SnapshotsEndWithDisk {
        id: Id,
        count: usize,
    },
    SnapshotsMayEndWithDisk {
        id: Id,
        count: usize,
    },
    DisksOfRestoresKept {
        ids: Vec<Id>,
    },

    DiskIsLastCopy {
        id: Id,
        agent: String,
        newest_snapshot: Option<Snapshot>,
    },
    SnapshotOfRestoredDisk {
        agent: String,
        snapshot: Snapshot,
    },
    SnapshotIsLastCopy {
        agent: String,
        snapshot: Snapshot,
    },
    SecretsEnd {
        /// `None` if no master has answered.
        counts: Option<SecretTotals>,
    },
    StepsAddedToSavedPlan {
        steps: Vec<String>,
    },
    /// A remark that arrives as text: from discovery, from the crate `node`, or as a command's warning.
    Worded(String),
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LimitBelowMaxAgents { limit } => {
                write!(f, "the cluster cannot grow to max_agents: {}", limit.with_its_help())
            }
            Self::SameClusterInOtherZone { zone, cluster } => write!(
                f,
                "zone {zone} has a cluster {cluster} too. If the cloud requires unique host names beyond \
                 a network (vm.distinct.hostname.scope), it refuses this cluster's machines; another \
                 cluster.name avoids that"
            ),
            Self::NewHostKeys { host_names } => write!(
                f,
                "new SSH host keys for {}, after an interrupted change of keys or a new root disk. {OUTDATED_EXPORTS}",
                join_first_few(host_names)
            ),
            Self::NoRulesToReplace => {
                write!(f, "--replace-rules changes nothing: the cluster has its own rules")
            }
            Self::PortsClosedBriefly { ranges } => write!(
                f,
                "new connections are refused for some seconds, since CloudStack cannot change a firewall \
                 rule: {reopened}",
                reopened = ranges.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
            ),
            Self::NetworkStays { kept } => write!(
                f,
                "the network keeps {kept}, and the machines keep their root disks. The cloud expunges the \
                 machines after one or two days by default; `mesostack destroy` can then delete the \
                 network"
            ),
            Self::NetworkMayStay { name } => {
                write!(f, "network {name} stays if the cloud has not yet expunged all machines in it")
            }
            Self::ImageOfUpgrade { image, name_in_file } => write!(
                f,
                "nodes get the image {} ({}), since an upgrade chose it: `mesostack upgrade --image {}` \
                 changes to the newest one",
                image.name,
                image.id,
                quote(name_in_file)
            ),
            Self::ImageOfMasters { image } => write!(
                f,
                "new nodes get the masters' image {} ({}), since the newer one has another version of \
                 Marathon; `mesostack upgrade` changes it",
                image.name, image.id
            ),
            Self::NewMachine { difference } => write!(f, "{difference}"),
            Self::Hazard { hazard } => write!(f, "{hazard}; {}", hazard.help()),
            Self::LowMemory { key, role, mib, problem } => {
                write!(f, "`{key}` gives {}s only {mib}MB of memory: {problem}", role.name())
            }
            Self::AgentsKeepTheirGroups { shrinking, new } => write!(
                f,
                "agents do not change their group: {} are removed, and new ones are created for group {}. \
                 To keep agents of a renamed group, write its earlier name",
                agents_of_groups(shrinking),
                new.join(", ")
            ),
            Self::OtherTaskFeatures { wanted, present, agents, commands } => write!(
                f,
                "the file asks for {}, but the image of {agents} has {has}. {commands} one after another, \
                 and their tasks restart on other agents",
                features_text(*wanted),
                agents = names_or_count(agents),
                has = features_text(*present)
            ),
            Self::MarathonWithoutPrincipal => write!(
                f,
                "persistent volumes don't work in this cluster: Marathon has no principal, and can get \
                 one only before its first start, from `security.authentication` or \
                 `marathon.mesos_authentication_principal`"
            ),
            Self::UnknownRoles { role } => write!(
                f,
                "Marathon does not answer: applications directly under / restart unless they have the \
                 role {role}"
            ),
            Self::Worded(text) => f.write_str(text),
            Self::Team(remark) => remark.fmt(f),
            Self::OutageAllowed => {
                write!(f, "with --allow-outage, tasks end with their agent before others take their place")
            }
            Self::UnknownWorkloads => write!(
                f,
                "Mesos or Marathon does not answer: it is not known whether applications lose instances"
            ),
            Self::RunningJobs { jobs } => write!(
                f,
                "running jobs: {}. Before an agent's tasks end, the command waits up to {} for jobs",
                join_first_few(jobs),
                job_timeout_text()
            ),
            Self::FewerInstances { loss } => write!(f, "! {loss}"),
            Self::DataDisksKept { names } => write!(
                f,
                "data disks are kept with their persistent volumes: {}. A later agent of the same name \
                 gets its disk again; --delete-data-disks deletes them",
                join_first_few(names)
            ),
            Self::LostAgentGivenUp { agent, disk } => write!(
                f,
                "{agent} is lost, and is not created again because the file asks for fewer agents. Its \
                 data disk {disk} is kept. To get the agent back instead, restore the number in the file, \
                 or name another agent with --remove"
            ),
            Self::SmallerRestoredDisk { agent, gib, wanted_gib } => {
                write!(f, "! {}", smaller_disk_remark(agent, *gib, *wanted_gib))
            }
            Self::DiskGetsNoSnapshot { agent } => {
                write!(f, "! the data disk of {agent} is lost or not ready, and gets no snapshot")
            }
            Self::LaterSnapshotsFail { obstacle } => {
                write!(f, "! later snapshots will fail: {}", obstacle.with_its_help())
            }
            Self::BackupsLoseSnapshots { backups } => write!(
                f,
                "! the backups of these times lose snapshots, and cannot be restored whole afterwards: {}",
                join_first_few(backups)
            ),
            Self::SnapshotsKept { count } => write!(
                f,
                "kept: {} of data disks. `mesostack list` shows them, and --delete-snapshots deletes them",
                counted(*count, "snapshot")
            ),
            Self::SnapshotsCanFillStorage { kept, needed_gib, limit_gib } => write!(
                f,
                "! with {} of each data disk, full disks need {needed_gib} GiB of secondary storage besides the images, and the limit is \
                 {limit_gib} GiB. The cloud takes no snapshot of a disk that is larger than the free storage. Keep fewer snapshots, or \
                 ask an administrator to raise the limit secondary_storage",
                counted(*kept, "snapshot")
            ),
            Self::SnapshotsOnPrimaryStorage => write!(f, "! {ONLY_PRIMARY_STORAGE}"),
            Self::SnapshotsEndWithDisk { id, count } => write!(
                f,
                "! the cloud deletes {} together with the data disk {id}, since only primary storage has a copy",
                counted(*count, "snapshot")
            ),
            Self::SnapshotsMayEndWithDisk { id, count } => write!(
                f,
                "! the cloud deletes {} together with the data disk {id}, if snapshot.backup.to.secondary is off. CloudStack before 4.19 \
                 does not show that, so ask the cloud's administrator",
                counted(*count, "snapshot")
            ),
            Self::DisksOfRestoresKept { ids } => write!(
                f,
                "the data disks that restores have left are kept too: {}. --delete-data-disks deletes them",
                join_first_few(ids)
            ),

            Self::DiskIsLastCopy { id, agent, newest_snapshot } => {
                let data = match newest_snapshot {
                    Some(newest) => format!("the writes since {}", newest.time()),
                    None => "all of its data that no snapshot has".to_owned(),
                };
                write!(f, "! the data disk {id} of {agent} is the last copy of {data}")
            }
            Self::SnapshotOfRestoredDisk { agent, snapshot } => write!(
                f,
                "! the snapshot {} is the last copy of any volumes that Marathon no longer knew when the disk of {agent} was restored",
                snapshot.id
            ),
            Self::SnapshotIsLastCopy { agent, snapshot } => write!(
                f,
                "! the snapshot {} is the last copy of the data that {agent} had at {}",
                snapshot.id,
                snapshot.time()
            ),
            Self::SecretsEnd { counts } => {
                let counts = match counts {
                    Some(counts) => counts.to_string(),
                    None => {
                        "all named logins and secrets of applications (no master says how many)".to_owned()
                    }
                };
                write!(
                    f,
                    "! {counts}, and the certificate authority end with the cluster. Only a file of `mesostack backup` keeps them"
                )
            }
            Self::StepsAddedToSavedPlan { steps } => write!(
                f,
                "this version of mesostack updates the cluster, and adds these steps to the saved plan: \
                 {names}",
                names = join_first_few(steps)
            ),
        }
    }
}

/// The reason why a node needs more memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MemoryProblem {
    SmallMaster { least_mib: u64 },
    LargeHeaps { heaps_mib: u64 },
    SmallAgent { least_mib: u64 },
}

impl fmt::Display for MemoryProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SmallMaster { least_mib } => write!(
                f,
                "ZooKeeper, Mesos and Marathon may run out of memory. Give the masters {least_mib}MB or \
                 more"
            ),
            Self::LargeHeaps { heaps_mib } => write!(
                f,
                "[heap] takes {heaps_mib}MB, more than three quarters of the memory. Lower the heaps, or give \
                 the masters more memory"
            ),
            Self::SmallAgent { least_mib } => {
                write!(f, "little memory is left for tasks. Give the agents {least_mib}MB or more")
            }
        }
    }
}

/// The commands that give the agents an image with the file's features.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct UpgradeAdvice {
    pub(crate) needs_new_image: bool,
    pub(crate) can_replace_masters: bool,
}

impl fmt::Display for UpgradeAdvice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let only = if self.can_replace_masters { "" } else { " --only agents" };
        if self.needs_new_image {
            write!(f, "`mesostack image build` and then `mesostack upgrade{only}` replace the nodes")
        } else {
            write!(f, "`mesostack upgrade{only}` replaces the nodes")
        }
    }
}

pub(crate) fn features_text(features: TaskFeatures) -> &'static str {
    match (features.limits, features.docker) {
        (true, true) => "limits and Docker",
        (true, false) => "limits without Docker",
        (false, true) => "Docker without limits",
        (false, false) => "neither limits nor Docker",
    }
}

fn names_or_count(agents: &[String]) -> String {
    if agents.len() > 5 { format!("{} agents", agents.len()) } else { agents.join(", ") }
}

fn agents_of_groups(groups: &[Option<String>]) -> String {
    let texts = groups.iter().map(|group| match group {
        Some(name) => format!("agents of group {name}"),
        None => "agents without a group".to_owned(),
    });
    texts.collect::<Vec<_>>().join(", ")
}
