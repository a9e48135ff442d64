//! The causes of problems.

use mesostack_config::{Routine, RoutineInterval};

use super::exits::Exits;

/// Cause of a problem. A text is the error of the question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    MachineStopped,
    MachineMissing,
    /// The machine runs, and no run has finished its set-up.
    SetUpUnfinished,
    /// The services do not answer, and the root disk is newer than the node's set-up. A majority of the masters works.
    Reinstalled,
    /// No service of a master answers, although the cloud says that its machine runs.
    AllServicesSilent,
    /// With the masters whose ZooKeeper does not answer, and the number of all masters.
    NoMajority {
        lacking: Vec<String>,
        masters: usize,
    },
    NoMasterReached(String),
    ZooKeeperSilent(String),
    ZooKeeperDown(String),
    ZooKeeperWithoutQuorum,
    /// A restore has stopped the master's services, and has not finished.
    RestoreUnfinished,
    /// The server runs alone although the cluster has several masters.
    ZooKeeperAlone,
    FollowersBehind {
        synced: u32,
        expected: usize,
    },
    MasterSilent(String),
    /// The master's replica of the registry has not caught up with the others.
    RegistryBehind,
    NoLeadingMaster,
    SeveralLeadingMasters(Vec<String>),
    /// No leading master reports the agents.
    AgentsUnknown,
    AgentMissing,
    AgentReturning,
    AgentUnreachable,
    AgentGone,
    AgentDisconnected,
    AgentDraining,
    /// With the agent's id.
    AgentDrained(String),
    /// With the agent's id.
    AgentDeactivated(String),
    /// With the agent's host name.
    UnexpectedAgent(String),
    MarathonSilent(String),
    MarathonLeaderless,
    NoLeadingMarathon,
    SeveralLeadingMarathons(Vec<String>),
    GatewaySilent(String),
    /// The gateway does not find this leader.
    GatewayWithout(&'static str),
    /// The master's ingress does not answer a request.
    IngressSilent,
    /// The master reaches no agent with a task of this many routes.
    RoutesUnreachable(u32),
    /// Percentage of the master's messages to the other masters that get no answer.
    LosesPackets(u8),
    /// A percentage of the agent's messages to the masters gets no answer.
    AgentLosesPackets(u8),
    /// The master refuses connections for Mesos, Marathon or applications, so that the router uses the other masters.
    Refusing {
        service: &'static str,
        reason: String,
    },
    /// With the unit of a service that is no daemon. The cluster can be healthy without it.
    ServiceStopped(String),
    /// A service exits again and again, although it can answer in between.
    KeepsExiting(Exits),
    /// The master was down when a login was removed.
    LoginsOutdated,
    /// The node has missed a change of `access.operators`.
    OperatorsOutdated,
    /// With the names of the operators in whom the file and the cluster differ.
    OperatorsUnapplied(String),
    /// The node's set-up after a change of the command has not finished.
    ChangeMissed(SecretsCommand),
    /// A master has saved a change, and no node's set-up has begun.
    ChangeInterrupted(SecretsCommand),
    /// The node does not accept the SSH key in use.
    KeyRefused,
    /// The node has shown another SSH host key than the network's tags have.
    HostKeyChanged,
    /// The cloud no longer has the agent's data disk. The text describes the loss.
    DataDiskLost {
        loss: String,
        has_snapshot: bool,
    },
    /// The agent's data disk exists, and is attached to no machine.
    DataDiskDetached,
    /// With the time of the newest finished snapshot of the agent's data disk, if the disk has a snapshot.
    SnapshotOverdue(Option<String>),
    /// With the time of a failed snapshot of the agent's data disk. No later snapshot has finished.
    SnapshotFailed(String),
    /// The cloud has neither finished nor given up a snapshot of the agent's data disk within six hours.
    SnapshotStuck {
        since: String,
    },
    /// The agent's data disk has no policy, and another disk has one of `[snapshots]`.
    SnapshotPolicyMissing,
    /// `restore --app` has not finished its copies, and has changed no volume.
    AppCopyUnfinished {
        application: String,
    },
    /// The cluster's snapshots do not have a persistent volume.
    VolumeLeftOut {
        description: String,
        is_of_marathon: bool,
    },
    /// A master's Marathon lacks the plugin that keeps new volumes on data disks.
    NoVolumePlacement,
    /// An instance waits for a persistent volume that is gone.
    VolumeLost {
        description: String,
        application: String,
        wipe_path: String,
        /// True if the cluster has snapshots, and the volume is no cache.
        needs_copy: bool,
        /// The id of the newest snapshot with the volume.
        snapshot: Option<String>,
    },
    /// An agent keeps the data that a restore has replaced, although the volume is gone.
    ReplacedDataLeft {
        application: String,
    },
    /// `restore --app` has finished its copies, and has not started the application again.
    AppSwitchUnfinished {
        application: String,
    },
    DiskNearlyFull {
        free_mb: u64,
        size_mb: u64,
    },
    DataDiskNearlyFull {
        free_mb: u64,
        size_mb: u64,
    },
    FewInodes {
        is_data_disk: bool,
        free_inodes: u64,
        inodes: u64,
    },
    /// With an estimate of the heap that ZooKeeper's data needs.
    ZooKeeperHeapFilling {
        needed_mb: u64,
        heap_mb: u64,
    },
    /// The masters have not deleted the old versions of Marathon's root group.
    ManyVersions {
        versions: u64,
    },
    /// No master's service `upkeep` has finished for this time.
    UpkeepStopped {
        minutes: u64,
    },
    /// ZooKeeper has much data, and the masters are of a release that deletes no old versions.
    NoUpkeep {
        znodes: u64,
    },
    /// Difference to most other nodes, in milliseconds. It is negative if the clock is behind.
    ClockDiffers {
        ahead_ms: i64,
    },
    /// The gateway's certificate expires soon. The number of whole days is negative if it has expired.
    CertificateExpires {
        days_left: i64,
    },
    /// A certificate of the ingress expires soon. Its number is 0 if it is from the cluster's authority, its place in
    /// `ingress.certificates`, or `None` if it was ordered. The seconds are negative if it has expired.
    IngressCertificateExpires {
        name: String,
        number: Option<u32>,
        seconds_left: i64,
    },
    /// The last order of a host name's certificate has failed.
    OrderFails {
        name: String,
        reason: String,
    },
    /// With the other nodes that do not reach the node through WireGuard.
    TunnelBroken(Vec<String>),
    /// An image with its age in days, and its nodes.
    OldImage {
        days: i64,
        nodes: Vec<String>,
    },
    /// The machines of these nodes have leases, at whose end the cloud destroys or stops them.
    LeasesEnd {
        nodes: Vec<String>,
        destroys: bool,
        first_end: String,
        days_left: i64,
    },
    /// The release of these nodes gets no security updates after a day that has passed or is near.
    SupportEnds {
        release: String,
        last_day: String,
        has_ended: bool,
        nodes: Vec<String>,
    },
    /// `mesostack stop` has begun at this time, and no `mesostack start` has finished. This many machines are not stopped.
    ClusterStopped {
        since: String,
        running: usize,
    },
    /// An expected routine has not run in time. `last` is its last recorded time.
    RoutineOverdue {
        routine: Routine,
        interval: RoutineInterval,
        last: Option<String>,
    },
    /// The reason why the last run has not saved the cluster in the repository.
    RepositoryFails(String),
    /// The reason why the masters could not read a part of the repository back.
    RepositoryCheckFailed(String),
    /// The volumes of an instance have missed a whole run. `last` is the time of their newest copy.
    CopyOverdue {
        application: String,
        agent: String,
        last: Option<String>,
        failure: Option<String>,
    },
    /// `mesostack rotate --revoke` has begun, and has not finished.
    RevocationUnfinished,
    /// Images with their nodes.
    DifferentImages(Vec<(String, Vec<String>)>),
    /// Problem of a cluster that has lost most masters with their data. Only new masters end it.
    MastersLost(Box<Cause>),
    /// Problem whose remedy is refused at present, with the obstacle and the way to remove the obstacle.
    RemedyRefused {
        cause: Box<Cause>,
        obstacle: String,
    },
}

impl Cause {
    /// Returns true if a service keeps exiting for the data that all masters share.
    pub fn is_in_shared_data(&self) -> bool {
        matches!(self, Self::KeepsExiting(exits) if exits.reason.is_in_shared_data())
    }

    /// Returns true if a service does not work that a restore stops until all masters have the same data.
    pub(crate) fn is_stopped_by_restore(&self) -> bool {
        matches!(
            self,
            Self::ZooKeeperSilent(_)
                | Self::ZooKeeperDown(_)
                | Self::ZooKeeperWithoutQuorum
                | Self::MasterSilent(_)
                | Self::MarathonSilent(_)
                | Self::MarathonLeaderless
        )
    }

    /// Returns true if a service does not answer that a set-up starts.
    pub(crate) fn is_missing_service(&self) -> bool {
        matches!(
            self,
            Self::ZooKeeperSilent(_)
                | Self::ZooKeeperDown(_)
                | Self::MasterSilent(_)
                | Self::MarathonSilent(_)
                | Self::GatewaySilent(_)
                | Self::AgentMissing
        )
    }

    /// Part of the cluster that has the problem, for programs.
    pub(super) fn about(&self) -> &'static str {
        use Cause::*;
        match self {
            MachineStopped
            | MachineMissing
            | SetUpUnfinished
            | Reinstalled
            | AllServicesSilent
            | NoMasterReached(_)
            | LeasesEnd { .. } => "machine",
            ZooKeeperSilent(_)
            | ZooKeeperDown(_)
            | ZooKeeperWithoutQuorum
            | ZooKeeperAlone
            | RestoreUnfinished
            | ZooKeeperHeapFilling { .. }
            | ManyVersions { .. }
            | NoUpkeep { .. }
            | UpkeepStopped { .. }
            | NoMajority { .. }
            | FollowersBehind { .. } => "zookeeper",
            MasterSilent(_) | NoLeadingMaster | SeveralLeadingMasters(_) => "mesos",
            RegistryBehind => "registry",
            AgentsUnknown | AgentMissing | AgentReturning | AgentUnreachable | AgentGone
            | AgentDisconnected | AgentDraining | AgentDrained(_) | AgentDeactivated(_)
            | AgentLosesPackets(_) | UnexpectedAgent(_) => "agent",
            MarathonSilent(_) | MarathonLeaderless | NoLeadingMarathon | SeveralLeadingMarathons(_) => {
                "marathon"
            }
            GatewaySilent(_) | GatewayWithout(_) | LoginsOutdated => "gateway",
            IngressSilent | RoutesUnreachable(_) | Refusing { service: "applications", .. } => "ingress",
            LosesPackets(_) | Refusing { .. } => "gateway",
            OperatorsOutdated | OperatorsUnapplied(_) | KeyRefused | HostKeyChanged => "access",
            ChangeMissed(_) | ChangeInterrupted(_) | RevocationUnfinished => "access",
            RoutineOverdue { routine, .. } => routine.name(),
            RepositoryFails(_) | RepositoryCheckFailed(_) | CopyOverdue { .. } => "repository",
            ServiceStopped(_) | KeepsExiting(_) => "service",
            DiskNearlyFull { .. }
            | DataDiskNearlyFull { .. }
            | FewInodes { .. }
            | DataDiskDetached
            | DataDiskLost { .. } => "disk",
            SnapshotOverdue(_) | SnapshotFailed(_) | SnapshotStuck { .. } | SnapshotPolicyMissing => {
                "snapshot"
            }
            AppCopyUnfinished { .. } | AppSwitchUnfinished { .. } | ReplacedDataLeft { .. } => "restore",
            VolumeLeftOut { .. } | VolumeLost { .. } | NoVolumePlacement => "volume",
            ClockDiffers { .. } => "clock",
            CertificateExpires { .. } | IngressCertificateExpires { .. } | OrderFails { .. } => "certificate",
            TunnelBroken(_) => "encryption",
            DifferentImages(_) | OldImage { .. } | SupportEnds { .. } => "image",
            ClusterStopped { .. } => "stopped",
            MastersLost(cause) | RemedyRefused { cause, .. } => cause.about(),
        }
    }
}

/// A command that changes a cluster's secrets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretsCommand {
    Credentials,
    Secrets,
}

impl SecretsCommand {
    /// Returns the word on the command line.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Credentials => "credentials",
            Self::Secrets => "secrets",
        }
    }
}
