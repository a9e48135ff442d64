//! The commands that the text of each remedy advises.

use super::{advised_command::AdvisedCommand, remedy::Remedy};

impl<'a> Remedy<'a> {
    /// Lists the advised commands, in the order of the text. The commands in a text from a plan are not known.
    pub fn commands(self) -> Vec<AdvisedCommand<'a>> {
        use AdvisedCommand::*;
        match self {
            Self::Refused { .. }
            | Self::WaitForCopy
            | Self::CheckAgents
            | Self::ReadSnapshotEvents
            | Self::RemoveLeases
            | Self::RemoveStuckSnapshot => Vec::new(),
            Self::RepeatChange { command } => vec![AnyChangeWith { command }],
            Self::ContinueSetUp
            | Self::WaitForDrain
            | Self::UpdateFileOrApply
            | Self::ApplyWhenNodeAnswers
            | Self::SetSnapshotPolicy
            | Self::DeleteOldVersions
            | Self::AddVolumePlacement
            | Self::EnlargeHeap { .. }
            | Self::RenewIngressCertificate { .. } => vec![Apply],
            Self::AdmitOperators { node } => vec![Apply, Replace { node }],
            Self::BuildNewImage | Self::BuildOnNewRelease => vec![BuildImage, Upgrade],
            Self::CheckAccess => vec![Doctor],
            Self::StartMachine | Self::CreateMaster | Self::CreateAgent | Self::AttachDisk => vec![Heal],
            Self::SetUpAgain => vec![Heal, Apply],
            Self::RestartService { node } => vec![Heal, Logs { node }],
            Self::StartTunnel { node } => vec![Heal, LogsOfService { node, service: "encryption" }],
            Self::StartIngress { node } => vec![Heal, LogsOfService { node, service: "ingress" }],
            Self::WaitForRegistration { node }
            | Self::CheckRefusingMaster { node }
            | Self::ReadLogOfExits { node } => vec![Logs { node }],
            Self::CheckSilentMaster { node } => vec![Logs { node }, Heal],
            Self::WaitForNextOrder => vec![LogsOfService { node: "master-1", service: "acme" }],
            Self::CheckUnexpectedAgent | Self::CheckSnapshotPolicy | Self::ShowOutdatedImages => vec![Plan],
            Self::BringMastersBack | Self::StartMasterBeforeRecovery | Self::RecoverMasters => vec![Recover],
            Self::WaitForUnreachableAgent { node }
            | Self::ReplaceGoneAgent { node }
            | Self::CheckNetworkOfAgent { node }
            | Self::CheckNetworkOfMaster { node } => vec![Replace { node }],
            Self::RestartUnit { node, unit } => vec![RestartUnit { node, unit }],
            Self::RestoreHostKey { node } => vec![RestoreHostKey { node }, Replace { node }],
            Self::RestoreDisk { node } => vec![RestoreDisk { node }],
            Self::RecoverVolumeOrUseEmptyDisk { node } => vec![RestoreEmptyDisk { node }],
            Self::IssueIngressCertificate => vec![Rotate],
            Self::RenewGatewayCertificate => vec![Rotate, Apply],
            Self::RepeatRestore => vec![SameRestore],
            Self::RepeatOrCancelAppRestore { application } => {
                vec![SameRestore, CancelAppRestore { application }]
            }
            Self::FinishAppRestore { application } => vec![RestoreApp { application }],
            Self::MoveVolume | Self::MoveVolumeOfFramework | Self::WipeInstance { .. } => Vec::new(),
            Self::WipeInstanceAndRestore { application, snapshot, .. } => {
                vec![RestoreAppFrom { application, snapshot }]
            }
            Self::DeleteReplacedData { application } => vec![DeleteReplacedData { application }],
            Self::SynchronizeClock { node } => vec![ShowClock { node }, SynchronizeClock { node }],
            Self::ShowDiskUse { node } => vec![ShowDiskUse { node }],
            Self::ShowDataDiskUse { node } => vec![ShowDataDiskUse { node }, Apply],
            Self::ShowInodeUse { node } => vec![ShowInodeUse { node }],
            Self::CheckUpkeep => vec![LogsOfService { node: "master-1", service: "upkeep" }],
            Self::StartCluster => vec![Start],
            Self::ReactivateAgent { node, .. } => vec![Start, Replace { node }],
            Self::FinishStartOrStop => vec![Start, Stop],
            Self::AskAgain => vec![Status],
            Self::CheckCron | Self::CheckRepository => vec![Backup],
            Self::BeginNewFolder => vec![RotateAll],
            Self::CheckWatcher => vec![Watch],
            Self::RepeatRevocation => vec![Revoke],
            Self::WaitForElection => vec![WaitUntilHealthy],
        }
    }

    /// Returns true if the remedy has a command that an obstacle to changes would stop.
    pub(super) fn advises_change(self) -> bool {
        self.commands().iter().any(|command| !command.ignores_obstacles())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_each_remedy_names_exactly_its_commands() {
        let node = "agent-2";
        let remedies = [
            Remedy::StartMachine,
            Remedy::BuildNewImage,
            Remedy::BuildOnNewRelease,
            Remedy::StartCluster,
            Remedy::FinishStartOrStop,
            Remedy::CreateMaster,
            Remedy::CreateAgent,
            Remedy::CheckSilentMaster { node },
            Remedy::BringMastersBack,
            Remedy::CheckAccess,
            Remedy::ContinueSetUp,
            Remedy::StartMasterBeforeRecovery,
            Remedy::RecoverMasters,
            Remedy::RestartService { node },
            Remedy::RepeatRestore,
            Remedy::RepeatOrCancelAppRestore { application: "/db" },
            Remedy::FinishAppRestore { application: "/db" },
            Remedy::AddVolumePlacement,
            Remedy::MoveVolume,
            Remedy::MoveVolumeOfFramework,
            Remedy::WipeInstance { wipe_path: "/v2" },
            Remedy::WipeInstanceAndRestore { wipe_path: "/v2", application: "/db", snapshot: "1" },
            Remedy::DeleteReplacedData { application: "/db" },
            Remedy::WaitForUnreachableAgent { node },
            Remedy::ReplaceGoneAgent { node },
            Remedy::WaitForRegistration { node },
            Remedy::WaitForDrain,
            Remedy::ReactivateAgent { node, id: "S2" },
            Remedy::CheckUnexpectedAgent,
            Remedy::WaitForCopy,
            Remedy::WaitForElection,
            Remedy::AskAgain,
            Remedy::StartIngress { node },
            Remedy::CheckAgents,
            Remedy::CheckNetworkOfAgent { node },
            Remedy::CheckNetworkOfMaster { node },
            Remedy::CheckRefusingMaster { node },
            Remedy::SetUpAgain,
            Remedy::UpdateFileOrApply,
            Remedy::ApplyWhenNodeAnswers,
            Remedy::RepeatChange { command: "secrets" },
            Remedy::AdmitOperators { node },
            Remedy::RestoreHostKey { node },
            Remedy::RestartUnit { node, unit: "mesostack-watch.service" },
            Remedy::RestoreDisk { node },
            Remedy::RecoverVolumeOrUseEmptyDisk { node },
            Remedy::AttachDisk,
            Remedy::ReadSnapshotEvents,
            Remedy::RemoveStuckSnapshot,
            Remedy::RemoveLeases,
            Remedy::SetSnapshotPolicy,
            Remedy::CheckSnapshotPolicy,
            Remedy::ShowDiskUse { node },
            Remedy::ShowDataDiskUse { node },
            Remedy::ShowInodeUse { node },
            Remedy::DeleteOldVersions,
            Remedy::CheckUpkeep,
            Remedy::CheckCron,
            Remedy::CheckWatcher,
            Remedy::CheckRepository,
            Remedy::BeginNewFolder,
            Remedy::RepeatRevocation,
            Remedy::EnlargeHeap { daemon: "zookeeper" },
            Remedy::ReadLogOfExits { node },
            Remedy::SynchronizeClock { node },
            Remedy::RenewGatewayCertificate,
            Remedy::IssueIngressCertificate,
            Remedy::RenewIngressCertificate { number: 1 },
            Remedy::WaitForNextOrder,
            Remedy::StartTunnel { node },
            Remedy::ShowOutdatedImages,
        ];
        for remedy in remedies {
            let text = remedy.to_string();
            let named = text.split('`').filter(|part| part.starts_with("mesostack ")).collect::<Vec<_>>();
            let commands = remedy.commands().iter().map(ToString::to_string).collect::<Vec<_>>();
            assert_eq!(named, commands, "{remedy:?}");
        }
    }
}
