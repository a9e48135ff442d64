//! An unsafe condition about which the user has to decide, with the two ways to decide.

use std::fmt;

use mesostack_config::{EXECUTOR_PORTS, Measures, Risk};
use serde::{Serialize, Serializer};
use serde_json::Value;

use super::OUTDATED_EXPORTS;
use crate::state::{Obstacle, join_first_few};

/// A condition that `apply` does not end by itself, since a client would notice or the cloud does not allow that.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpenChoice {
    ApiWithoutTls,
    /// A shared network whose router serves the user-data.
    ForgingNeighbours {
        network: String,
    },
    /// A shared network whose router's DNS serves the tasks in bridge networks.
    NamesFromRouter,
    NoKeyForBackups,
    /// `rotate --revoke` has not followed the removal of an operator.
    RemovedOperator,
    /// Logins for deployments from before `--may-become-root`.
    UnconfinedLogins,
    /// Read-only logins from before the gateways hid variables.
    VisibleVariables,
    OtherProtection {
        missing: Measures,
        surplus: Measures,
        has_adopted_nodes: bool,
    },
    /// A change of the measures that was interrupted. No line of the file describes that state.
    UnfinishedProtection,
    WritableZooKeeper,
    /// Agents from before the filter between tasks and Mesos.
    OpenMesosPorts,
    /// Agents that offer the ports of executors to tasks.
    OfferedExecutorPorts,
    UnseparatedTeams,
    ReadableHostKeys {
        host_names: Vec<String>,
    },
    TasksRunAsRoot {
        has_adopted_nodes: bool,
    },
    TaskUsersWithSystemRights {
        names: Vec<String>,
    },
    /// Marathon can create volumes on the agents of a group without data disks.
    OpenRootDisks {
        has_own_plugins: bool,
    },
    /// Agents whose machines are older than the data disks of their group.
    MissingDataDisks {
        host_names: Vec<String>,
        /// True if Marathon creates no volumes on these agents.
        are_closed: bool,
    },
    /// The cloud cannot take the snapshots of a file without `[snapshots]`.
    NoSnapshots(Obstacle),
}

impl OpenChoice {
    /// Returns the line of `[risks]` that decides this choice. The other choices have keys of their own.
    pub fn risk(&self) -> Option<Risk> {
        match self {
            Self::ApiWithoutTls => Some(Risk::ApiWithoutTls),
            Self::ForgingNeighbours { .. } | Self::NamesFromRouter => Some(Risk::NeighboursCanPoseAsNodes),
            Self::RemovedOperator => Some(Risk::RemovedOperatorsKnowPasswords),
            Self::UnconfinedLogins => Some(Risk::DeployLoginsCanBecomeRoot),
            Self::VisibleVariables => Some(Risk::ReadOnlyLoginsSeeVariables),
            Self::NoKeyForBackups => Some(Risk::UnencryptedBackups),
            Self::OtherProtection { .. }
            | Self::UnfinishedProtection
            | Self::TasksRunAsRoot { .. }
            | Self::NoSnapshots(_) => None,
            Self::OpenRootDisks { .. } | Self::MissingDataDisks { .. } => Some(Risk::VolumesOnRootDisks),
            Self::TaskUsersWithSystemRights { .. } => Some(Risk::TaskUsersWithSystemRights),
            Self::WritableZooKeeper => Some(Risk::WritableZooKeeper),
            Self::OpenMesosPorts => Some(Risk::TasksCanCommandMesos),
            Self::OfferedExecutorPorts => Some(Risk::TasksCanCommandExecutors),
            Self::UnseparatedTeams => Some(Risk::TeamsReachEachOther),
            Self::ReadableHostKeys { .. } => Some(Risk::ReadableHostKeys),
        }
    }

    /// Describes the condition.
    pub fn message(&self) -> String {
        match self {
            Self::ApiWithoutTls => {
                "the cloud's API has no TLS, so whoever can read the traffic to the API gets the first SSH \
                                    host key of each new machine, and can pose as that machine"
                    .to_owned()
            }
            Self::ForgingNeighbours { network } => format!(
                "the shared network {} has no config drive, so a machine of another account can pose as a new node or as the \
                 server of its user-data, and get the cluster's secrets",
                network.escape_debug()
            ),
            Self::NamesFromRouter => "tasks in bridge networks ask the shared network's router for the nodes' host names, and another \
                account can give these names to its machines".to_owned(),
            Self::RemovedOperator => "a removed operator can still have the cluster's passwords and the key of its authority".to_owned(),
            Self::UnconfinedLogins => {
                "earlier logins for deployments can become root and read all secrets, unless their groups have limits".to_owned()
            }
            Self::VisibleVariables => "read-only logins see the values of all applications' variables".to_owned(),
            Self::NoKeyForBackups => "your SSH key cannot decrypt, so the backups that this computer writes have the passwords of definitions in plain text".to_owned(),
            Self::OtherProtection { missing, surplus, .. } => {
                let lists =
                    [("not", missing), ("still", surplus)].into_iter().filter(|(_, list)| !list.is_empty());
                let lists =
                    lists.map(|(word, list)| format!("{word} protected by: {}", list.names().join(", ")));
                format!("the services are {}", Vec::from_iter(lists).join("; "))
            }
            Self::UnfinishedProtection => "a change of the protection was interrupted".to_owned(),
            Self::WritableZooKeeper => "every task can write to ZooKeeper without a login".to_owned(),
            Self::OpenMesosPorts => {
                "every task can send Mesos messages that start tasks as root, end other tasks or delete volumes".to_owned()
            }
            Self::UnseparatedTeams => "the tasks of each team can connect to the tasks and the internal routes of all others".to_owned(),
            Self::OfferedExecutorPorts => format!(
                "an agent offers ports from {} on, so it cannot close these ports for its executors, and a task there can end each \
                 other task",
                EXECUTOR_PORTS.start()
            ),
            Self::ReadableHostKeys { host_names } => format!(
                "mesostack trusts the SSH host key that is in the user-data of {}, where tasks may have read that key",
                join_first_few(host_names)
            ),
            Self::TasksRunAsRoot { .. } => "each task that names no user runs as root, and can read all secrets".to_owned(),
            Self::TaskUsersWithSystemRights { names } => format!(
                "the agents have a login or a group with the name of the tasks' user {}, whose rights can let that user's tasks become root",
                join_first_few(names)
            ),
            Self::OpenRootDisks { .. } => {
                "a new persistent volume can land on a root disk, which is lost with its machine".to_owned()
            }
            Self::MissingDataDisks { host_names, are_closed: true } => format!(
                "no persistent volume can land on {}, which is older than the file's data disks",
                join_first_few(host_names)
            ),
            Self::MissingDataDisks { host_names, are_closed: false } => format!(
                "a new persistent volume can land on the root disk of {}, which is lost with its machine",
                join_first_few(host_names)
            ),
            Self::NoSnapshots(obstacle) => format!("data disks get no daily snapshots: {}", obstacle.message),
        }
    }

    /// Describes how to end the condition.
    pub fn safe_way(&self) -> String {
        match self {
            Self::ApiWithoutTls => "use an address of the API that begins with https://, or an SSH tunnel to the API".to_owned(),
            Self::ForgingNeighbours { .. } => {
                "ask the cloud's administrator for an isolated network, or for a network whose user-data come on a config drive".to_owned()
            }
            Self::NamesFromRouter => "add [ingress], whose resolver knows the nodes, or write `docker = false` into [tasks]".to_owned(),
            Self::RemovedOperator => "run `mesostack rotate --revoke`, after which all clients need new logins".to_owned(),
            Self::UnconfinedLogins => {
                "give the groups in `mesostack credentials list` limits with [teams.NAME], or remove their logins, and run \
                 `mesostack apply`".to_owned()
            }
            Self::VisibleVariables => {
                "run `mesostack apply --secure`, after which these logins get neither those values nor Marathon's events".to_owned()
            }
            Self::NoKeyForBackups => "use an Ed25519 or RSA key that is in a file, and not only in ssh-agent".to_owned(),
            Self::OtherProtection { has_adopted_nodes: true, .. } | Self::TasksRunAsRoot { has_adopted_nodes: true } => {
                "replace the adopted nodes with `mesostack upgrade`, and then run `mesostack apply --secure`".to_owned()
            }
            Self::OtherProtection { .. } | Self::UnfinishedProtection => {
                "run `mesostack apply --secure`, which changes the protection while the cluster stays in service".to_owned()
            }
            Self::WritableZooKeeper => "run `mesostack apply --secure`, which restarts nothing for that".to_owned(),
            Self::OpenMesosPorts => {
                "run `mesostack apply --secure`, which restarts Mesos on the agents. Marathon's tasks keep running, and the tasks of \
                 frameworks without checkpointing end".to_owned()
            }
            Self::UnseparatedTeams => {
                "write the connections that you need into [clients], restart the teams' applications in bridge networks, and run \
                 `mesostack apply --secure`".to_owned()
            }
            Self::OfferedExecutorPorts => {
                "write lower ports into the agents' `resources`, and give each existing agent a new machine".to_owned()
            }
            Self::ReadableHostKeys { .. } => {
                format!("run `mesostack apply --secure`, which gives the nodes new keys. {OUTDATED_EXPORTS}")
            }
            Self::TasksRunAsRoot { .. } => {
                "run `mesostack apply --secure`, after which `mesostack apps` gives new applications the user nobody".to_owned()
            }
            Self::TaskUsersWithSystemRights { .. } => "give these tasks a user of another name".to_owned(),
            Self::OpenRootDisks { has_own_plugins: true } => {
                "give all agents data disks, since your `plugin_dir` replaces the plugin that chooses among them".to_owned()
            }
            Self::OpenRootDisks { has_own_plugins: false } => {
                "run `mesostack apply --secure`, after which new volumes need a data disk. Existing volumes stay".to_owned()
            }
            Self::MissingDataDisks { .. } => {
                "give each of these agents its data disk with `mesostack replace`, and then run `mesostack apply`".to_owned()
            }
            Self::NoSnapshots(obstacle) => obstacle.help.clone().unwrap_or_default(),
        }
    }

    /// Returns the section of the file in which the user can accept the condition.
    pub fn section(&self) -> &'static str {
        match self {
            Self::OtherProtection { .. } | Self::UnfinishedProtection => "security",
            Self::TasksRunAsRoot { .. } => "marathon",
            Self::NoSnapshots(_) => "snapshots",
            _ => "risks",
        }
    }

    /// Lists the keys of that section that accept the condition, with their values.
    pub fn settings(&self) -> Vec<(&'static str, Value)> {
        match self {
            Self::OtherProtection { missing, surplus, .. } => {
                let off = missing.names().into_iter().map(|name| (name, false.into()));
                off.chain(surplus.names().into_iter().map(|name| (name, true.into()))).collect()
            }
            Self::TasksRunAsRoot { .. } => vec![("mesos_user", "root".into())],
            Self::NoSnapshots(_) => vec![("daily", 0.into())],
            _ => Vec::from_iter(self.risk().map(|risk| (risk.key(), true.into()))),
        }
    }

    fn lines(&self) -> Vec<String> {
        self.settings().iter().map(|(key, value)| format!("{key} = {value}")).collect()
    }

    fn other_way(&self) -> String {
        if *self == Self::UnfinishedProtection {
            return "write the earlier measures into [security], and run the same command".to_owned();
        }
        let way = match self {
            Self::MissingDataDisks { are_closed: true, .. } => "allow volumes on root disks",
            _ => "keep that state",
        };
        format!("{way}, and write `{}` into [{}]", self.lines().join("`, `"), self.section())
    }

    /// Describes both ways in one text.
    pub fn help(&self) -> String {
        format!("{}. Or {}", self.safe_way(), self.other_way())
    }

    /// Returns the refusal of a new cluster with this condition.
    pub fn obstacle(&self) -> Obstacle {
        let path = match self {
            Self::ApiWithoutTls => "cloud",
            Self::OfferedExecutorPorts => "mesos.agent",
            Self::UnseparatedTeams => "teams",
            Self::ForgingNeighbours { .. } | Self::NamesFromRouter => "network.name",
            Self::NoKeyForBackups
            | Self::RemovedOperator
            | Self::UnconfinedLogins
            | Self::VisibleVariables => "access",
            Self::TasksRunAsRoot { .. } | Self::TaskUsersWithSystemRights { .. } => "tasks",
            Self::OpenRootDisks { .. } | Self::MissingDataDisks { .. } | Self::NoSnapshots(_) => "cluster",
            Self::OtherProtection { .. }
            | Self::UnfinishedProtection
            | Self::WritableZooKeeper
            | Self::OpenMesosPorts
            | Self::ReadableHostKeys { .. } => "security",
        };
        Obstacle::new(path, self.message()).with_help(self.help())
    }
}

/// The lines of a plan.
impl fmt::Display for OpenChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "  ? {}", self.message())?;
        writeln!(f, "      either {}", self.safe_way())?;
        write!(f, "      or {}", self.other_way())
    }
}

impl Serialize for OpenChoice {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Document {
            message: String,
            help: String,
            section: &'static str,
            lines: Vec<String>,
        }
        Document {
            message: self.message(),
            help: self.safe_way(),
            section: self.section(),
            lines: self.lines(),
        }
        .serialize(serializer)
    }
}
