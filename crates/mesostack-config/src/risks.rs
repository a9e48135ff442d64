//! The section `[risks]`: the unsafe conditions that the user has accepted, each with its own line.

use std::collections::BTreeSet;

use super::section::Section;

/// An unsafe condition that a cluster may have only if its file names that condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Risk {
    ApiWithoutTls,
    NeighboursCanPoseAsNodes,
    UnencryptedBackups,
    ReadableHostKeys,
    WritableZooKeeper,
    VolumesOnRootDisks,
    TaskUsersWithSystemRights,
    RemovedOperatorsKnowPasswords,
    DeployLoginsCanBecomeRoot,
    ReadOnlyLoginsSeeVariables,
    TasksCanCommandMesos,
    TasksCanCommandExecutors,
    TeamsReachEachOther,
}

impl Risk {
    const ALL: [Self; 13] = [
        Self::ApiWithoutTls,
        Self::NeighboursCanPoseAsNodes,
        Self::UnencryptedBackups,
        Self::ReadableHostKeys,
        Self::WritableZooKeeper,
        Self::VolumesOnRootDisks,
        Self::TaskUsersWithSystemRights,
        Self::RemovedOperatorsKnowPasswords,
        Self::DeployLoginsCanBecomeRoot,
        Self::ReadOnlyLoginsSeeVariables,
        Self::TasksCanCommandMesos,
        Self::TasksCanCommandExecutors,
        Self::TeamsReachEachOther,
    ];

    /// Returns the key in the section.
    pub fn key(self) -> &'static str {
        match self {
            Self::ApiWithoutTls => "api_without_tls",
            Self::NeighboursCanPoseAsNodes => "neighbours_can_pose_as_nodes",
            Self::UnencryptedBackups => "unencrypted_backups",
            Self::ReadableHostKeys => "readable_host_keys",
            Self::WritableZooKeeper => "writable_zookeeper",
            Self::VolumesOnRootDisks => "volumes_on_root_disks",
            Self::TaskUsersWithSystemRights => "task_users_with_system_rights",
            Self::RemovedOperatorsKnowPasswords => "removed_operators_know_passwords",
            Self::DeployLoginsCanBecomeRoot => "deploy_logins_can_become_root",
            Self::ReadOnlyLoginsSeeVariables => "read_only_logins_see_variables",
            Self::TasksCanCommandMesos => "tasks_can_command_mesos",
            Self::TasksCanCommandExecutors => "tasks_can_command_executors",
            Self::TeamsReachEachOther => "teams_reach_each_other",
        }
    }

    /// Returns the key with its section.
    pub fn path(self) -> String {
        format!("risks.{}", self.key())
    }
}

pub(super) fn read(mut keys: Section<'_, '_>) -> BTreeSet<Risk> {
    let accepted = Risk::ALL.into_iter().filter(|risk| keys.boolean(risk.key(), false)).collect();
    keys.reject_unknown_keys();
    accepted
}
