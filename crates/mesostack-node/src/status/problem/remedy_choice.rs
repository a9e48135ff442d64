//! The choice of the remedy for each cause of a problem.

use mesostack_config::{Role, Routine};

use super::{Problem, cause::Cause, exits::ExitReason, remedy::Remedy};

impl<'a> Remedy<'a> {
    /// Chooses the remedy for a problem.
    pub(crate) fn of(problem: &'a Problem) -> Self {
        let node = problem.subject();
        let is_master = problem.node_name().is_some_and(|name| name.role == Role::Master);
        match &problem.cause {
            Cause::MachineStopped => Self::StartMachine,
            Cause::LeasesEnd { .. } => Self::RemoveLeases,
            Cause::SupportEnds { .. } => Self::BuildOnNewRelease,
            Cause::OldImage { .. } => Self::BuildNewImage,
            Cause::ClusterStopped { running: 0, .. } => Self::StartCluster,
            Cause::ClusterStopped { .. } => Self::FinishStartOrStop,
            Cause::RemedyRefused { obstacle, .. } => Self::Refused { text: obstacle },
            // A master needs its earlier address. Users do not see a destroyed machine that keeps the address.
            Cause::MachineMissing if is_master => Self::CreateMaster,
            Cause::MachineMissing => Self::CreateAgent,
            Cause::AllServicesSilent => Self::CheckSilentMaster { node },
            Cause::NoMajority { .. } => Self::BringMastersBack,
            Cause::NoMasterReached(_) => Self::CheckAccess,
            Cause::SetUpUnfinished => Self::ContinueSetUp,
            Cause::Reinstalled => Self::SetUpAgain,
            Cause::MastersLost(cause) if **cause == Cause::MachineStopped => Self::StartMasterBeforeRecovery,
            Cause::MastersLost(_) => Self::RecoverMasters,
            Cause::ZooKeeperSilent(_)
            | Cause::ZooKeeperDown(_)
            | Cause::ZooKeeperAlone
            | Cause::MasterSilent(_)
            | Cause::AgentMissing
            | Cause::AgentDisconnected
            | Cause::MarathonSilent(_)
            | Cause::GatewaySilent(_)
            | Cause::GatewayWithout(_) => Self::RestartService { node },
            Cause::RestoreUnfinished => Self::RepeatRestore,
            Cause::AppCopyUnfinished { application } => Self::RepeatOrCancelAppRestore { application },
            Cause::AppSwitchUnfinished { application } => Self::FinishAppRestore { application },
            Cause::VolumeLeftOut { is_of_marathon: true, .. } => Self::MoveVolume,
            Cause::VolumeLeftOut { is_of_marathon: false, .. } => Self::MoveVolumeOfFramework,
            Cause::NoVolumePlacement => Self::AddVolumePlacement,
            Cause::VolumeLost { wipe_path, snapshot: None, .. } => Self::WipeInstance { wipe_path },
            Cause::VolumeLost { wipe_path, application, snapshot: Some(snapshot), .. } => {
                Self::WipeInstanceAndRestore { wipe_path, application, snapshot }
            }
            Cause::ReplacedDataLeft { application } => Self::DeleteReplacedData { application },
            Cause::AgentUnreachable => Self::WaitForUnreachableAgent { node },
            Cause::AgentGone => Self::ReplaceGoneAgent { node },
            Cause::AgentReturning => Self::WaitForRegistration { node },
            Cause::AgentDraining => Self::WaitForDrain,
            Cause::AgentDrained(id) | Cause::AgentDeactivated(id) => Self::ReactivateAgent { node, id },
            Cause::UnexpectedAgent(_) => Self::CheckUnexpectedAgent,
            Cause::FollowersBehind { .. } | Cause::RegistryBehind => Self::WaitForCopy,
            Cause::ZooKeeperWithoutQuorum
            | Cause::NoLeadingMaster
            | Cause::AgentsUnknown
            | Cause::MarathonLeaderless
            | Cause::NoLeadingMarathon => Self::WaitForElection,
            Cause::SeveralLeadingMasters(_) | Cause::SeveralLeadingMarathons(_) => Self::AskAgain,
            Cause::IngressSilent => Self::StartIngress { node },
            Cause::RoutesUnreachable(_) => Self::CheckAgents,
            Cause::AgentLosesPackets(_) => Self::CheckNetworkOfAgent { node },
            Cause::LosesPackets(_) => Self::CheckNetworkOfMaster { node },
            Cause::Refusing { .. } => Self::CheckRefusingMaster { node },
            Cause::LoginsOutdated => Self::SetUpAgain,
            Cause::OperatorsUnapplied(_) => Self::UpdateFileOrApply,
            Cause::ChangeMissed(_) => Self::ApplyWhenNodeAnswers,
            Cause::ChangeInterrupted(command) => Self::RepeatChange { command: command.name() },
            Cause::OperatorsOutdated | Cause::KeyRefused => Self::AdmitOperators { node },
            Cause::HostKeyChanged => Self::RestoreHostKey { node },
            Cause::ServiceStopped(unit) => Self::RestartUnit { node, unit },
            Cause::DataDiskLost { has_snapshot: true, .. } => Self::RestoreDisk { node },
            Cause::DataDiskLost { has_snapshot: false, .. } => Self::RecoverVolumeOrUseEmptyDisk { node },
            Cause::DataDiskDetached => Self::AttachDisk,
            Cause::SnapshotStuck { .. } => Self::RemoveStuckSnapshot,
            Cause::SnapshotFailed(_) => Self::ReadSnapshotEvents,
            Cause::SnapshotPolicyMissing => Self::SetSnapshotPolicy,
            Cause::SnapshotOverdue(_) => Self::CheckSnapshotPolicy,
            Cause::DiskNearlyFull { .. } => Self::ShowDiskUse { node },
            Cause::DataDiskNearlyFull { .. } => Self::ShowDataDiskUse { node },
            Cause::FewInodes { .. } => Self::ShowInodeUse { node },
            Cause::ZooKeeperHeapFilling { .. } => Self::EnlargeHeap { daemon: "zookeeper" },
            Cause::ManyVersions { .. } | Cause::UpkeepStopped { .. } => Self::CheckUpkeep,
            Cause::RoutineOverdue { routine: Routine::Backup, .. } => Self::CheckCron,
            Cause::RoutineOverdue { routine: Routine::Watcher, .. } => Self::CheckWatcher,
            Cause::RoutineOverdue { routine: Routine::Repository, .. }
            | Cause::RepositoryFails(_)
            | Cause::CopyOverdue { .. } => Self::CheckRepository,
            Cause::RepositoryCheckFailed(_) => Self::BeginNewFolder,
            Cause::RevocationUnfinished => Self::RepeatRevocation,
            Cause::NoUpkeep { .. } => Self::DeleteOldVersions,
            Cause::KeepsExiting(exits) => match exits.reason {
                ExitReason::TooManyVersions => Self::DeleteOldVersions,
                ExitReason::FullHeap => Self::EnlargeHeap { daemon: exits.unit.trim_end_matches(".service") },
                ExitReason::OnSeveralMasters | ExitReason::Unknown => Self::ReadLogOfExits { node },
            },
            Cause::ClockDiffers { .. } => Self::SynchronizeClock { node },
            Cause::CertificateExpires { .. } => Self::RenewGatewayCertificate,
            Cause::IngressCertificateExpires { number: Some(0), .. } => Self::IssueIngressCertificate,
            Cause::IngressCertificateExpires { number: Some(number), .. } => {
                Self::RenewIngressCertificate { number: *number }
            }
            Cause::IngressCertificateExpires { .. } | Cause::OrderFails { .. } => Self::WaitForNextOrder,
            Cause::TunnelBroken(_) => Self::StartTunnel { node },
            Cause::DifferentImages(_) => Self::ShowOutdatedImages,
        }
    }
}
