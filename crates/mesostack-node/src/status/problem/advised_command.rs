//! The commands of mesostack that a remedy can advise.

use std::fmt;

use crate::data::paths::AGENT_WORK_DIRECTORY;

/// A command line of mesostack. `Display` writes the line with the program's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AdvisedCommand<'a> {
    /// A change of the user's choice with the command `secrets` or `credentials`.
    AnyChangeWith {
        command: &'a str,
    },
    Apply,
    BuildImage,
    CancelAppRestore {
        application: &'a str,
    },
    DeleteReplacedData {
        application: &'a str,
    },
    Doctor,
    Heal,
    Logs {
        node: &'a str,
    },
    LogsOfService {
        node: &'a str,
        service: &'a str,
    },
    Plan,
    Recover,
    Replace {
        node: &'a str,
    },
    RestartUnit {
        node: &'a str,
        unit: &'a str,
    },
    RestoreDisk {
        node: &'a str,
    },
    RestoreEmptyDisk {
        node: &'a str,
    },
    RestoreApp {
        application: &'a str,
    },
    RestoreAppFrom {
        application: &'a str,
        snapshot: &'a str,
    },
    /// The repair of a host key. The user completes the fingerprint.
    RestoreHostKey {
        node: &'a str,
    },
    Rotate,
    RotateAll,
    Revoke,
    Backup,
    Watch,
    /// The interrupted restore. The user adds its arguments.
    SameRestore,
    ShowClock {
        node: &'a str,
    },
    ShowDataDiskUse {
        node: &'a str,
    },
    ShowDiskUse {
        node: &'a str,
    },
    ShowInodeUse {
        node: &'a str,
    },
    Start,
    Status,
    Stop,
    SynchronizeClock {
        node: &'a str,
    },
    Upgrade,
    WaitUntilHealthy,
}

impl<'a> AdvisedCommand<'a> {
    /// Lists the words after the program's name.
    pub fn arguments(self) -> Vec<&'a str> {
        match self {
            Self::AnyChangeWith { command } => vec![command],
            Self::Apply => vec!["apply"],
            Self::BuildImage => vec!["image", "build"],
            Self::CancelAppRestore { application } => vec!["restore", "--app", application, "--cancel"],
            Self::DeleteReplacedData { application } => {
                vec!["restore", "--app", application, "--delete-replaced"]
            }
            Self::Doctor => vec!["doctor"],
            Self::Heal => vec!["heal"],
            Self::Logs { node } => vec!["logs", node],
            Self::LogsOfService { node, service } => vec!["logs", node, "--service", service],
            Self::Plan => vec!["plan"],
            Self::Recover => vec!["recover"],
            Self::Replace { node } => vec!["replace", node],
            Self::RestartUnit { node, unit } => vec!["ssh", node, "--", "sudo", "systemctl", "restart", unit],
            Self::RestoreDisk { node } => vec!["restore", "--disk", node],
            Self::RestoreEmptyDisk { node } => vec!["restore", "--disk", node, "--empty"],
            Self::RestoreApp { application } => vec!["restore", "--app", application],
            Self::RestoreAppFrom { application, snapshot } => {
                vec!["restore", "--app", application, "--snapshot", snapshot]
            }
            Self::RestoreHostKey { node } => vec!["ssh", node, "--restore-host-key", "SHA256:…"],
            Self::Rotate => vec!["rotate"],
            Self::RotateAll => vec!["rotate", "--all"],
            Self::Revoke => vec!["rotate", "--revoke"],
            Self::Backup => vec!["backup"],
            Self::Watch => vec!["heal", "--watch"],
            Self::SameRestore => vec!["restore"],
            Self::ShowClock { node } => vec!["ssh", node, "--", "timedatectl"],
            Self::ShowDiskUse { node } => vec!["ssh", node, "--", "sudo", "du", "-xhd3", "/var"],
            Self::ShowDataDiskUse { node } => {
                vec!["ssh", node, "--", "sudo", "du", "-xhd3", AGENT_WORK_DIRECTORY]
            }
            Self::ShowInodeUse { node } => {
                vec!["ssh", node, "--", "sudo", "du", "--inodes", "-d4", "-t10000", "/var"]
            }
            Self::Start => vec!["start"],
            Self::Status => vec!["status"],
            Self::Stop => vec!["stop"],
            Self::SynchronizeClock { node } => {
                vec!["ssh", node, "--", "sudo", "timedatectl", "set-ntp", "true"]
            }
            Self::Upgrade => vec!["upgrade"],
            Self::WaitUntilHealthy => vec!["status", "--wait-healthy", "2m"],
        }
    }

    /// Returns true for the commands that only read the cloud when they start, so that no obstacle stops them.
    pub(super) fn ignores_obstacles(self) -> bool {
        matches!(
            self,
            Self::Backup
                | Self::Watch
                | Self::Logs { .. }
                | Self::LogsOfService { .. }
                | Self::Plan
                | Self::RestartUnit { .. }
                | Self::RestoreHostKey { .. }
                | Self::ShowClock { .. }
                | Self::ShowDataDiskUse { .. }
                | Self::ShowDiskUse { .. }
                | Self::ShowInodeUse { .. }
                | Self::Status
                | Self::SynchronizeClock { .. }
                | Self::WaitUntilHealthy
        )
    }
}

impl fmt::Display for AdvisedCommand<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "mesostack {}", self.arguments().join(" "))
    }
}
