//! Texts of problems, and the next step for each of them.

use std::fmt;

use mesostack_messages::first_few;
use serde::{Serialize, Serializer, ser::SerializeStruct};

/// Largest number of nodes that a text names for an image.
const MAX_NAMES: usize = 5;
/// The commands in next steps that only read the cloud, so that no obstacle stops them.
const READING_COMMANDS: [&str; 4] = ["logs", "plan", "ssh", "status"];
/// Next step after the loss of most masters with their data.
pub const LOST_MASTERS_HELP: &str = "restore the masters' machines in the cloud if the cloud still has them. \
    Otherwise `mesostack recover` creates new masters, and says first what is lost";

/// Problem of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// Node that has the problem; none if it concerns the whole cluster.
    pub node: Option<String>,
    pub cause: Cause,
}

/// Cause of a problem. A text is the error of the question.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cause {
    MachineStopped,
    MachineMissing,
    /// The machine runs, and no run has finished its set-up.
    SetUpUnfinished,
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
    /// The master was down when a login was removed.
    LoginsOutdated,
    /// The node has missed a change of `access.operators`.
    OperatorsOutdated,
    /// With the names of the operators in whom the file and the cluster differ.
    OperatorsUnapplied(String),
    /// With the command `secrets` or `credentials`. The node's set-up after a change of that command has not finished.
    ChangeMissed(&'static str),
    /// With the same commands. A master has saved a change, and no node's set-up has begun.
    ChangeInterrupted(&'static str),
    /// The node does not accept the SSH key in use.
    KeyRefused,
    /// The node has shown another SSH host key than the network's tags have.
    HostKeyChanged,
    /// The cloud no longer has the agent's data disk. The texts describe the loss and its remedy.
    DataDiskLost {
        loss: String,
        remedy: String,
    },
    /// The agent's data disk exists, and is attached to no machine.
    DataDiskDetached,
    /// With the time of the newest finished snapshot of the agent's data disk, if the disk has a snapshot.
    SnapshotOverdue(Option<String>),
    /// With the time of a failed snapshot of the agent's data disk. No later snapshot has finished.
    SnapshotFailed(String),
    /// The agent's data disk has no policy, and another disk has one of `[snapshots]`.
    SnapshotPolicyMissing,
    DiskNearlyFull {
        free_mb: u64,
        size_mb: u64,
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
    /// `mesostack stop` has begun at this time, and no `mesostack start` has finished. This many machines are not stopped.
    ClusterStopped {
        since: String,
        running: usize,
    },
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
    /// Returns true if a service does not work that a restore stops until all masters have the same data.
    pub(super) fn is_stopped_by_restore(&self) -> bool {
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
    pub(super) fn is_missing_service(&self) -> bool {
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
    fn about(&self) -> &'static str {
        use Cause::*;
        match self {
            MachineStopped | MachineMissing | SetUpUnfinished | AllServicesSilent | NoMasterReached(_) => {
                "machine"
            }
            ZooKeeperSilent(_)
            | ZooKeeperDown(_)
            | ZooKeeperWithoutQuorum
            | ZooKeeperAlone
            | RestoreUnfinished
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
            ChangeMissed(_) | ChangeInterrupted(_) => "access",
            ServiceStopped(_) => "service",
            DiskNearlyFull { .. } | DataDiskDetached | DataDiskLost { .. } => "disk",
            SnapshotOverdue(_) | SnapshotFailed(_) | SnapshotPolicyMissing => "snapshot",
            ClockDiffers { .. } => "clock",
            CertificateExpires { .. } | IngressCertificateExpires { .. } | OrderFails { .. } => "certificate",
            TunnelBroken(_) => "encryption",
            DifferentImages(_) | OldImage { .. } => "image",
            ClusterStopped { .. } => "stopped",
            MastersLost(cause) | RemedyRefused { cause, .. } => cause.about(),
        }
    }
}

impl Problem {
    /// Creates the problem of a node.
    pub fn of(node: &str, cause: Cause) -> Self {
        Self { node: Some(node.to_owned()), cause }
    }

    fn node(&self) -> &str {
        self.node.as_deref().unwrap_or("the cluster")
    }

    /// Returns true if the next step names a command that changes the cluster.
    pub fn advises_change(&self) -> bool {
        let next_step = self.next_step();
        let mut commands = next_step.split("`mesostack ").skip(1);
        commands.any(|command| !READING_COMMANDS.iter().any(|name| command.starts_with(name)))
    }

    /// Returns what to do about the problem.
    pub fn next_step(&self) -> String {
        let node = self.node();
        match &self.cause {
            Cause::MachineStopped => "`mesostack heal` starts it".to_owned(),
            Cause::OldImage { .. } => crate::updates::NEW_IMAGE.to_owned(),
            Cause::ClusterStopped { running: 0, .. } => "`mesostack start` starts the cluster".to_owned(),
            Cause::ClusterStopped { .. } => "`mesostack start` starts the cluster, and `mesostack stop` stops all machines".to_owned(),
            Cause::RemedyRefused { obstacle, .. } => obstacle.clone(),
            // A master needs its earlier address. Users do not see a destroyed machine that keeps the address.
            Cause::MachineMissing if node.starts_with("master-") => {
                "`mesostack heal` creates it again once the cloud has expunged its earlier machine".to_owned()
            }
            Cause::MachineMissing => "`mesostack heal` creates it again".to_owned(),
            Cause::AllServicesSilent => format!(
                "if `mesostack logs {node}` gets no answer either, check the machine and its network in CloudStack; `mesostack \
                 heal` replaces a master that stays away"
            ),
            Cause::NoMajority { .. } => {
                "bring these masters back, and they elect a leader by themselves. Unless a line below has the cause, check \
                 their machines and their network in CloudStack. Use `mesostack recover` only if the machines are lost for good"
                    .to_owned()
            }
            Cause::NoMasterReached(_) => {
                "unless a line below has the cause, run `mesostack doctor`: the address of this computer has to be in \
                 `access.allow`. Otherwise check the router and the masters' machines in CloudStack"
                    .to_owned()
            }
            Cause::SetUpUnfinished => "`mesostack apply` continues the set-up".to_owned(),
            Cause::MastersLost(cause) if **cause == Cause::MachineStopped => {
                "most masters are lost: start this machine in the cloud first, so that `mesostack recover` saves its data"
                    .to_owned()
            }
            Cause::MastersLost(_) => format!("most masters and their data are lost: {LOST_MASTERS_HELP}"),
            Cause::ZooKeeperSilent(_)
            | Cause::ZooKeeperDown(_)
            | Cause::ZooKeeperAlone
            | Cause::MasterSilent(_)
            | Cause::AgentMissing
            | Cause::AgentDisconnected
            | Cause::MarathonSilent(_)
            | Cause::GatewaySilent(_)
            | Cause::GatewayWithout(_) => format!(
                "`mesostack heal` restarts the service, or else replaces the node; `mesostack logs {node}` shows why"
            ),
            Cause::RestoreUnfinished => {
                "if it was interrupted, run the same `mesostack restore` again: ZooKeeper starts only when \
                                         all masters have the same data"
                    .to_owned()
            }
            Cause::AgentUnreachable => format!(
                "the agent returns with its tasks when its machine and the network work; `mesostack replace {node}` gives \
                 the node a new machine"
            ),
            Cause::AgentGone => {
                format!(
                    "Mesos never accepts this agent again: `mesostack replace {node}` gives the node a new machine"
                )
            }
            Cause::AgentReturning => {
                format!("an agent has ten minutes to register again; `mesostack logs {node}` shows what the agent is doing")
            }
            Cause::AgentDraining => {
                "the agent's tasks move to other agents, and the move cannot be cancelled; `mesostack apply` completes a \
                 removal that was interrupted"
                    .to_owned()
            }
            Cause::AgentDrained(id) | Cause::AgentDeactivated(id) => format!(
                "Mesos' operator call REACTIVATE_AGENT for {id} returns it to service, and `mesostack start` returns all \
                 agents; `mesostack replace {node}` gives the node a new machine"
            ),
            Cause::UnexpectedAgent(_) => {
                "`mesostack plan` shows whether the file no longer has this node; otherwise \
                                          stop the Mesos agent on that machine"
                    .to_owned()
            }
            Cause::FollowersBehind { .. } | Cause::RegistryBehind => {
                "wait up to a minute while the data is copied from the other masters".to_owned()
            }
            Cause::ZooKeeperWithoutQuorum
            | Cause::NoLeadingMaster
            | Cause::AgentsUnknown
            | Cause::MarathonLeaderless
            | Cause::NoLeadingMarathon => {
                "electing a leader needs a majority of the masters, and takes up to a minute: `mesostack status \
                 --wait-healthy 2m` waits for the election"
                    .to_owned()
            }
            Cause::SeveralLeadingMasters(_) | Cause::SeveralLeadingMarathons(_) => {
                "this lasts some seconds after a change of leader: run `mesostack status` again".to_owned()
            }
            Cause::IngressSilent => {
                format!("`mesostack heal` starts a stopped ingress; `mesostack logs {node} --service ingress` shows why")
            }
            Cause::RoutesUnreachable(_) => {
                "check the agents' machines and the network; Marathon replaces the tasks of an agent that stays away".to_owned()
            }
            Cause::AgentLosesPackets(_) => format!(
                "requests to the tasks of this agent can fail: check the network of its host, or move the agent with \
                 `mesostack replace {node}`"
            ),
            Cause::LosesPackets(_) => format!(
                "requests through this master can fail: check the network of its host, or move the master with \
                 `mesostack replace {node}`"
            ),
            Cause::Refusing { .. } => format!(
                "the other masters serve meanwhile, and this master returns by itself: check its network, and read \
                 `mesostack logs {node}`"
            ),
            Cause::LoginsOutdated => "`mesostack heal` or `mesostack apply` sets it up again".to_owned(),
            Cause::OperatorsUnapplied(_) => {
                "if your file is outdated, get the team's present mesostack.toml. Otherwise run `mesostack apply`".to_owned()
            }
            Cause::ChangeMissed(_) => "run `mesostack apply` when the node answers".to_owned(),
            Cause::ChangeInterrupted(command) => format!(
                "run the interrupted command again. Any other change with `mesostack {command}` finishes the interrupted change too"
            ),
            Cause::OperatorsOutdated | Cause::KeyRefused => format!(
                "`mesostack apply` gives the node the keys of `access.operators`. If the node admits no present operator, \
                 `mesostack replace {node}` gives it a new machine"
            ),
            Cause::HostKeyChanged => format!(
                "if the node has booted while its router was away, run `mesostack ssh {node} --restore-host-key SHA256:…` with the \
                 fingerprint on its console. Otherwise check the machine and its port forwarding rule in CloudStack; \
                 `mesostack replace {node}` gives the node a new machine"
            ),
            Cause::ServiceStopped(unit) => format!("`mesostack ssh {node} -- sudo systemctl restart {unit}` starts it"),
            Cause::DataDiskLost { remedy, .. } => remedy.clone(),
            Cause::DataDiskDetached => "`mesostack heal` attaches the disk again".to_owned(),
            Cause::SnapshotFailed(_) => {
                "the events SNAPSHOT.CREATE in CloudStack have the reason. The next finished snapshot ends this finding".to_owned()
            }
            Cause::SnapshotPolicyMissing => {
                "`mesostack apply` with the team's present mesostack.toml sets the policy again".to_owned()
            }
            Cause::SnapshotOverdue(_) => {
                "`mesostack plan` shows a missing policy. Otherwise read the events SNAPSHOT.CREATE in CloudStack, and check the \
                 account's limits: the cloud takes no snapshot while the snapshots or the secondary storage are used up"
                    .to_owned()
            }
            Cause::DiskNearlyFull { .. } => {
                format!("`mesostack ssh {node} -- sudo du -xhd3 /var` shows what takes the space")
            }
            Cause::ClockDiffers { .. } => format!(
                "`mesostack ssh {node} -- timedatectl` shows whether its clock is synchronized, and `mesostack ssh {node} \
                 -- sudo timedatectl set-ntp true` turns that on"
            ),
            Cause::CertificateExpires { .. } => {
                "`mesostack rotate` issues new certificates; if `security.certificate` names your own certificate, renew \
                 that file and run `mesostack apply`"
                    .to_owned()
            }
            Cause::IngressCertificateExpires { number: Some(0), .. } => "`mesostack rotate` issues a new one".to_owned(),
            Cause::IngressCertificateExpires { number: Some(number), .. } => {
                format!("renew the file of entry {number} in `ingress.certificates`, and run `mesostack apply`")
            }
            Cause::IngressCertificateExpires { .. } | Cause::OrderFails { .. } => {
                "the masters order again after a pause. The name has to lead to the public address, and `ingress.allow` has to \
                 admit the authority; `mesostack logs master-1 --service acme` shows the orders of that master"
                    .to_owned()
            }
            Cause::TunnelBroken(_) => format!(
                "`mesostack heal` starts the tunnel, and gives a node that was away the present keys; `mesostack logs {node} \
                 --service encryption` shows other causes"
            ),
            Cause::DifferentImages(_) => {
                "`mesostack plan` shows which nodes lack the newest image, and how to upgrade them".to_owned()
            }
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let node = self.node();
        match &self.cause {
            Cause::MachineStopped => write!(f, "{node} is stopped"),
            Cause::OldImage { days, nodes } => {
                write!(f, "the image of {} is {days} days old", first_few(nodes, MAX_NAMES))
            }
            Cause::ClusterStopped { since, running: 0 } => {
                write!(f, "the cluster was stopped on purpose at {since}")
            }
            Cause::ClusterStopped { since, running } => write!(
                f,
                "the cluster was stopped on purpose at {since}, but a stop or a start has not finished (running machines: {running})"
            ),
            Cause::MachineMissing => write!(f, "{node} has no virtual machine"),
            Cause::AllServicesSilent => {
                write!(f, "{node} does not answer, although the cloud says that its machine runs")
            }
            Cause::NoMajority { lacking, masters } if lacking.len() == *masters => {
                write!(
                    f,
                    "none of the {masters} masters works. Agents that run keep their tasks, but no task can be started"
                )
            }
            Cause::NoMajority { lacking, masters } => write!(
                f,
                "the majority of the masters is missing: {} of {masters} do not answer ({}). Applications keep running, but no task \
                 can be started or replaced",
                lacking.len(),
                lacking.join(", ")
            ),
            Cause::NoMasterReached(reason) => {
                write!(f, "no master answers, so the cluster's state is unknown: {reason}")
            }
            Cause::SetUpUnfinished => write!(f, "{node} was not set up completely"),
            Cause::MastersLost(cause) | Cause::RemedyRefused { cause, .. } => {
                write!(f, "{}", Self { node: self.node.clone(), cause: (**cause).clone() })
            }
            Cause::ZooKeeperSilent(reason) => write!(f, "ZooKeeper of {node} does not answer: {reason}"),
            Cause::ZooKeeperDown(reason) => write!(f, "ZooKeeper of {node} does not run: {reason}"),
            Cause::ZooKeeperWithoutQuorum => write!(f, "ZooKeeper of {node} has no quorum"),
            Cause::RestoreUnfinished => {
                write!(f, "a restore has stopped the services of {node}, and has not finished")
            }
            Cause::ZooKeeperAlone => write!(f, "ZooKeeper of {node} runs alone, not in the ensemble"),
            Cause::FollowersBehind { synced, expected } => {
                write!(f, "only {synced} of {expected} ZooKeeper followers are in sync with {node}")
            }
            Cause::MasterSilent(reason) => {
                write!(f, "the Mesos master of {node} does not answer: {reason}")
            }
            Cause::RegistryBehind => {
                write!(f, "the Mesos master on {node} has not copied the other masters' state yet")
            }
            Cause::NoLeadingMaster => f.write_str("no Mesos master leads"),
            Cause::SeveralLeadingMasters(names) => {
                write!(f, "more than one Mesos master claims to lead: {}", names.join(", "))
            }
            Cause::AgentsUnknown => f.write_str("no leading master reports the registered agents"),
            Cause::AgentMissing => write!(f, "{node} is not registered"),
            Cause::AgentReturning => write!(f, "{node} has not registered with the new leader yet"),
            Cause::AgentUnreachable => write!(f, "{node} is unreachable for the masters"),
            Cause::AgentGone => write!(f, "{node} was marked as gone"),
            Cause::AgentDisconnected => write!(f, "{node} is registered but disconnected"),
            Cause::AgentDraining => write!(f, "{node} is draining"),
            Cause::AgentDrained(_) => write!(f, "{node} is drained"),
            Cause::AgentDeactivated(_) => write!(f, "{node} is deactivated"),
            Cause::UnexpectedAgent(name) => {
                write!(f, "{name} is registered as an agent, but the file does not ask for it")
            }
            Cause::MarathonSilent(reason) => write!(f, "Marathon of {node} does not answer: {reason}"),
            Cause::MarathonLeaderless => write!(f, "Marathon of {node} knows no leader"),
            Cause::NoLeadingMarathon => f.write_str("no Marathon leads"),
            Cause::SeveralLeadingMarathons(names) => {
                write!(f, "more than one Marathon claims to lead: {}", names.join(", "))
            }
            Cause::GatewaySilent(reason) => write!(f, "the gateway of {node} does not answer: {reason}"),
            Cause::GatewayWithout(leader) => write!(f, "the gateway of {node} does not find the {leader}"),
            Cause::IngressSilent => write!(f, "the ingress of {node} does not answer"),
            Cause::RoutesUnreachable(routes) => {
                write!(f, "the ingress of {node} reaches no task of {routes} of its routes")
            }
            Cause::AgentLosesPackets(percent) => {
                write!(f, "{node} loses packets: {percent} % of its messages to the masters get no answer")
            }
            Cause::LosesPackets(percent) => {
                write!(
                    f,
                    "{node} loses packets: {percent} % of its messages to the other masters get no answer"
                )
            }
            Cause::Refusing { service, reason } => {
                write!(f, "{node} refuses connections for {service}: {reason}")
            }
            Cause::LoginsOutdated => {
                write!(
                    f,
                    "{node} has missed the removal of a login, and gets no public requests for Mesos and Marathon"
                )
            }
            Cause::OperatorsUnapplied(names) => {
                write!(f, "all nodes differ from mesostack.toml in these operators: {names}")
            }
            Cause::ChangeMissed(command) => {
                write!(
                    f,
                    "{node} may lack the last change of `mesostack {command}`, since its set-up has not finished"
                )
            }
            Cause::ChangeInterrupted(command) => {
                write!(f, "{node} may lack the last change of `mesostack {command}`, which was interrupted")
            }
            Cause::OperatorsOutdated => {
                write!(
                    f,
                    "{node} has missed a change of the operators or of sshd's settings, so a removed operator may still log in there"
                )
            }
            Cause::KeyRefused => write!(f, "{node} refuses your SSH key"),
            Cause::HostKeyChanged => {
                write!(f, "the SSH host key of {node} has changed, so mesostack has not logged in")
            }
            Cause::ServiceStopped(unit) => write!(f, "{unit} does not run on {node}"),
            Cause::DataDiskLost { loss, .. } => f.write_str(loss),
            Cause::DataDiskDetached => write!(f, "the data disk of {node} is detached"),
            Cause::SnapshotFailed(time) => {
                write!(f, "the snapshot of the data disk of {node} from {time} has failed")
            }
            Cause::SnapshotPolicyMissing => {
                write!(
                    f,
                    "the data disk of {node} has no snapshot policy, although other data disks have one"
                )
            }
            Cause::SnapshotOverdue(None) => {
                write!(f, "the first snapshot of the data disk of {node} is overdue")
            }
            Cause::SnapshotOverdue(Some(time)) => {
                write!(
                    f,
                    "a snapshot of the data disk of {node} is overdue: the newest snapshot is from {time}"
                )
            }
            Cause::DiskNearlyFull { free_mb, size_mb } => {
                write!(f, "the disk of {node} is nearly full: {free_mb} of {size_mb} MB are free")
            }
            Cause::ClockDiffers { ahead_ms } => {
                let seconds = ahead_ms.unsigned_abs().div_ceil(1000);
                let direction = if *ahead_ms < 0 { "behind" } else { "ahead of" };
                write!(f, "the clock of {node} is {seconds} s {direction} the other nodes'")
            }
            Cause::CertificateExpires { days_left } => {
                write!(f, "the certificate of the gateway of {node} ")?;
                match days_left {
                    ..0 => f.write_str("has expired"),
                    0 => f.write_str("expires within a day"),
                    days => write!(f, "expires within {} days", days + 1),
                }
            }
            Cause::IngressCertificateExpires { name, seconds_left, .. } => {
                write!(
                    f,
                    "the ingress' certificate for {} ",
                    if name.is_empty() { "the public address" } else { name }
                )?;
                match seconds_left {
                    ..=0 => f.write_str("has expired"),
                    1..=86_400 => f.write_str("expires within a day"),
                    seconds => write!(f, "expires within {} days", seconds.unsigned_abs().div_ceil(86_400)),
                }
            }
            Cause::OrderFails { name, reason } => {
                write!(f, "the order of a certificate for {name} fails: {reason}")
            }
            Cause::TunnelBroken(others) => {
                write!(f, "{node} cannot be reached through WireGuard from {}", first_few(others, MAX_NAMES))
            }
            Cause::DifferentImages(images) => {
                let images = images
                    .iter()
                    .map(|(image, nodes)| format!("{} from {image}", first_few(nodes, MAX_NAMES)));
                let images = images.collect::<Vec<_>>().join("; ");
                write!(f, "the nodes come from different images: {images}")
            }
        }
    }
}

impl Serialize for Problem {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Problem", 4)?;
        fields.serialize_field("about", self.cause.about())?;
        fields.serialize_field("node", &self.node)?;
        fields.serialize_field("message", &self.to_string())?;
        fields.serialize_field("next_step", &self.next_step())?;
        fields.end()
    }
}

/// Serializes only the texts of problems.
pub(super) fn messages<S: Serializer>(problems: &[Problem], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(problems.iter().map(ToString::to_string))
}
