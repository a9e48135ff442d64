//! The safe defaults that an existing cluster gets only on request, since its clients would notice them.

use std::collections::BTreeSet;

use super::{Measures, Risk, Spec};

/// The user of tasks for which neither the file nor a definition names one.
pub const UNPRIVILEGED_USER: &str = "nobody";

/// A default that the record of a cluster has to list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SafeDefault {
    /// Marathon has registered with [`UNPRIVILEGED_USER`], unless the file names a user.
    UnprivilegedTasks,
    /// `apps` writes that user into new definitions. Mesos never lets a Marathon that has registered as root change its user.
    UnprivilegedNewApplications,
    /// Marathon creates no persistent volume on a root disk, except for a cache.
    ClosedRootDisks,
    /// Read-only logins do not get the values of variables.
    HiddenVariables,
    /// No login for deployments from before `--may-become-root` has lacked a team's limits when this default was added.
    ConfinedLogins,
    /// The agents filter what tasks send to Mesos. Each agent restarts for that, which ends the tasks of frameworks without checkpointing.
    ClosedMesosPorts,
    /// The tasks of a team have connections only among themselves, and as `[clients]` says. A cluster gets this default with its first team.
    SeparatedTeams,
}

impl SafeDefault {
    const ALL: [Self; 7] = [
        Self::UnprivilegedTasks,
        Self::UnprivilegedNewApplications,
        Self::ClosedRootDisks,
        Self::HiddenVariables,
        Self::ConfinedLogins,
        Self::ClosedMesosPorts,
        Self::SeparatedTeams,
    ];

    /// The defaults that only named logins notice.
    pub const OF_LOGINS: [Self; 2] = [Self::HiddenVariables, Self::ConfinedLogins];

    pub fn of_new_cluster() -> BTreeSet<Self> {
        let later = [Self::UnprivilegedNewApplications, Self::SeparatedTeams];
        Self::ALL.into_iter().filter(|default| !later.contains(default)).collect()
    }

    /// Returns the name in tags and in backups.
    pub fn name(self) -> &'static str {
        match self {
            Self::UnprivilegedTasks => "unprivileged-tasks",
            Self::UnprivilegedNewApplications => "unprivileged-new-applications",
            Self::ClosedRootDisks => "closed-root-disks",
            Self::HiddenVariables => "hidden-variables",
            Self::ConfinedLogins => "confined-logins",
            Self::ClosedMesosPorts => "closed-mesos-ports",
            Self::SeparatedTeams => "separated-teams",
        }
    }

    /// Returns the line of `[risks]` with which a cluster loses this default, since the default keeps somebody out.
    pub fn ending_risk(self) -> Option<Risk> {
        match self {
            Self::HiddenVariables => Some(Risk::ReadOnlyLoginsSeeVariables),
            Self::ClosedMesosPorts => Some(Risk::TasksCanCommandMesos),
            Self::SeparatedTeams => Some(Risk::TeamsReachEachOther),
            Self::UnprivilegedTasks
            | Self::UnprivilegedNewApplications
            | Self::ClosedRootDisks
            | Self::ConfinedLogins => None,
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|default| default.name() == name)
    }
}

/// The agents whose machines are older than the data disks of their group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AwaitedDisks {
    pub host_names: Vec<String>,
    /// True if there are such agents, and no other agent gets a data disk.
    pub are_all_disks: bool,
}

impl Spec {
    /// Returns the user that the file gives Marathon's tasks, if the file names one or has `[tasks]`.
    pub fn named_task_user(&self) -> Option<&str> {
        let of_tasks = self.tasks.as_ref().map(|tasks| tasks.user.as_str());
        self.program_flags.marathon.text("mesos_user").or(of_tasks)
    }

    /// Returns true if Marathon's tasks run as root, although the file does not say so.
    pub fn has_unasked_root(&self) -> bool {
        self.named_task_user().is_none() && !self.safe_defaults.contains(&SafeDefault::UnprivilegedTasks)
    }

    /// Returns true if read-only logins do not get the values of variables.
    pub fn hides_variables(&self) -> bool {
        self.safe_defaults.contains(&SafeDefault::HiddenVariables)
    }

    /// Returns true if the file asks that the agents filter what tasks send to Mesos.
    pub fn asks_for_closed_mesos_ports(&self) -> bool {
        self.security.measures.can_close_mesos_ports() && !self.accepts(Risk::TasksCanCommandMesos)
    }

    /// Returns true if agents with these measures filter what tasks send to Mesos.
    pub fn closes_mesos_ports(&self, measures: Measures) -> bool {
        measures.can_close_mesos_ports() && self.safe_defaults.contains(&SafeDefault::ClosedMesosPorts)
    }

    /// Returns true if the file has teams, and the nodes keep their connections apart.
    pub fn separates_teams(&self) -> bool {
        !self.teams.is_empty() && self.safe_defaults.contains(&SafeDefault::SeparatedTeams)
    }

    /// Returns true if only the volumes of caches may be created on root disks.
    pub fn closes_root_disks(&self) -> bool {
        self.safe_defaults.contains(&SafeDefault::ClosedRootDisks) && !self.accepts(Risk::VolumesOnRootDisks)
    }
}

impl Measures {
    /// Returns true if a filter of messages is of use. Without `authentication`, a task could use Mesos' HTTP API in their place.
    pub fn can_close_mesos_ports(self) -> bool {
        self.firewall && self.authentication
    }
}
