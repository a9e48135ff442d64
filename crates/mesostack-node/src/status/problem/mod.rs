//! A problem of a cluster, and its text.
//!
//! `cause` has the causes, `remedy` has the next steps, and `remedy_choice` chooses one.

pub(crate) mod advised_command;
pub(crate) mod cause;
pub(crate) mod exits;
pub(crate) mod remedy;
mod remedy_choice;
mod remedy_commands;

use std::fmt;

use mesostack_config::{NodeName, Routine};
use mesostack_messages::{counted, first_few};
use serde::{Serialize, Serializer, ser::SerializeStruct};

use self::{cause::Cause, exits::Exits, remedy::Remedy};

/// Largest number of nodes that a text names for an image.
const MAX_NAMES: usize = 5;

/// Problem of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// Node that has the problem; none if it concerns the whole cluster.
    pub node: Option<String>,
    pub cause: Cause,
}

impl Problem {
    /// Creates the problem of a node.
    pub fn of(node: &str, cause: Cause) -> Self {
        Self { node: Some(node.to_owned()), cause }
    }

    /// Returns the node that has the problem, unless the problem concerns the whole cluster.
    pub fn node_name(&self) -> Option<NodeName> {
        self.node.as_ref()?.parse().ok()
    }

    /// Returns the words for the node or the cluster in a text.
    fn subject(&self) -> &str {
        self.node.as_deref().unwrap_or("the cluster")
    }

    /// Returns what to do about the problem.
    pub fn remedy(&self) -> Remedy<'_> {
        Remedy::of(self)
    }

    /// Returns true if the remedy has a command that changes the cluster.
    pub fn advises_change(&self) -> bool {
        self.remedy().advises_change()
    }

    /// Returns the text of the remedy.
    pub fn next_step(&self) -> String {
        self.remedy().to_string()
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let node = self.subject();
        match &self.cause {
            Cause::MachineStopped => write!(f, "{node} is stopped"),
            Cause::LeasesEnd { nodes, destroys, first_end, .. } => {
                let verb = if *destroys { "destroys" } else { "stops" };
                let nodes = first_few(nodes, MAX_NAMES);
                write!(f, "the cloud {verb} {nodes} at the end of each machine's lease, first at {first_end}")
            }
            Cause::SupportEnds { release, last_day, has_ended, nodes } => {
                let verb = if *has_ended { "ended" } else { "ends" };
                write!(
                    f,
                    "the image of {} has {release}, whose support {verb} on {last_day}",
                    first_few(nodes, MAX_NAMES)
                )
            }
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
            Cause::Reinstalled => write!(
                f,
                "the services of {node} do not answer, and its root disk is newer than its set-up, as after a reinstall"
            ),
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
                let command = command.name();
                write!(
                    f,
                    "{node} may lack the last change of `mesostack {command}`, since its set-up has not finished"
                )
            }
            Cause::ChangeInterrupted(command) => {
                let command = command.name();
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
            Cause::KeepsExiting(Exits { unit, count, minutes, log_line, .. }) => {
                match count {
                    1 => write!(f, "{unit} of {node} has exited")?,
                    _ => write!(
                        f,
                        "{unit} of {node} keeps exiting, {count} times within {}",
                        counted(*minutes, "minute")
                    )?,
                }
                log_line.as_ref().map_or(Ok(()), |line| write!(f, ": {line}"))
            }
            Cause::DataDiskLost { loss, .. } => f.write_str(loss),
            Cause::DataDiskDetached => write!(f, "the data disk of {node} is detached"),
            Cause::SnapshotStuck { since } => {
                write!(f, "the snapshot of the data disk of {node} from {since} has never ended")
            }
            Cause::SnapshotFailed(time) => {
                write!(f, "the snapshot of the data disk of {node} from {time} has failed")
            }
            Cause::VolumeLeftOut { description, .. } | Cause::VolumeLost { description, .. } => {
                f.write_str(description)
            }
            Cause::NoVolumePlacement => write!(
                f,
                "Marathon on {node} lacks mesostack's plugin, so it can create volumes on agents without data disks"
            ),
            Cause::ReplacedDataLeft { application } => {
                write!(
                    f,
                    "{node} keeps data of {application} that a restore has replaced, although that volume is gone"
                )
            }
            Cause::AppCopyUnfinished { application } => write!(
                f,
                "the restore of {application} has not finished. No volume has changed, but a temporary disk can be left"
            ),
            Cause::AppSwitchUnfinished { application } => {
                write!(f, "the restore of {application} has not finished, and the application can be stopped")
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
            Cause::DataDiskNearlyFull { free_mb, size_mb } => {
                write!(f, "the data disk of {node} is nearly full: {free_mb} of {size_mb} MB are free")
            }
            Cause::FewInodes { is_data_disk, free_inodes, inodes } => {
                let disk = if *is_data_disk { "data disk" } else { "disk" };
                write!(f, "the {disk} of {node} has room for only {free_inodes} more files, of {inodes}")
            }
            Cause::ZooKeeperHeapFilling { needed_mb, heap_mb } => {
                write!(f, "ZooKeeper's data needs about {needed_mb} MB of its heap of {heap_mb} MB")
            }
            Cause::RoutineOverdue { routine, interval, last } => {
                let (expected, last_one) = match routine {
                    Routine::Backup => ("a backup", "the last one has finished"),
                    Routine::Watcher => ("a reading by the watcher", "the last one was"),
                    Routine::Repository => ("a copy in the repository", "the last one has finished"),
                };
                let last = last
                    .as_ref()
                    .map_or("none is recorded".to_owned(), |time| format!("{last_one} at {time}"));
                write!(f, "{expected} is expected every {interval}, and {last}")
            }
            Cause::RepositoryFails(reason) => {
                write!(f, "the last run has not saved the cluster in the repository: {reason}")
            }
            Cause::RepositoryCheckFailed(reason) => {
                write!(f, "the repository has failed its daily check: {reason}")
            }
            Cause::CopyOverdue { application, agent, last, failure } => {
                match last {
                    Some(time) => write!(
                        f,
                        "the newest copy of {application} on {agent} in the repository is from {time}"
                    )?,
                    None => write!(f, "{application} on {agent} has no copy in the repository")?,
                }
                failure.iter().try_for_each(|reason| write!(f, ": {reason}"))
            }
            Cause::RevocationUnfinished => f.write_str(
                "a revocation has not finished, so the old passwords, logins and keys may still work",
            ),
            Cause::ManyVersions { versions } => {
                write!(f, "Marathon has stored {versions} versions, and exits at about 150000")
            }
            Cause::UpkeepStopped { minutes } => {
                write!(f, "no master has measured ZooKeeper's size for {minutes} minutes")
            }
            Cause::NoUpkeep { znodes } => write!(
                f,
                "ZooKeeper has {znodes} znodes, and the masters have the programs of an earlier release, which never delete Marathon's old versions"
            ),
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
                    if name.is_empty() { "the cluster's address" } else { name }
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
