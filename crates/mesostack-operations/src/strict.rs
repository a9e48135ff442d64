//! The decision of `status --strict`, as pure functions. A check that could not be made counts as failed.

use std::fmt;

use mesostack_config::Routine;
use mesostack_node::{ApplicationProblem, Cause, Condition, IngressReport, Problem, Status};
use serde::Serialize;

use crate::inventory::Inventory;

/// The days before the end of a machine's lease from which the check fails.
const LEASE_WARNING_DAYS: i64 = 30;

/// The findings that decide the exit code of `status`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strictness {
    /// Only the health of the file's nodes.
    HealthOnly,
    /// The health of the cloud's nodes, and the applications, snapshots, certificates and storage.
    Strict,
}

/// A check that could not be made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unchecked {
    Applications,
    Snapshots,
    Volumes,
    GatewayCertificate {
        master: String,
    },
    IngressCertificates {
        master: String,
    },
    Storage {
        node: String,
    },
    Exits {
        node: String,
    },
    /// A backup or a watcher is expected, and no master has told its last time.
    Routines,
    /// The copies in the repository.
    Repository,
    /// The last reading of the cloud has failed, so an earlier reading was judged.
    Cloud,
}

/// The findings that `status` has read.
#[derive(Clone, Copy, Debug)]
pub struct Readings<'a> {
    pub status: &'a Status,
    /// The findings that leave a cluster healthy.
    pub warnings: &'a [Problem],
    /// `None` if no Marathon has named them.
    pub applications: Option<&'a [ApplicationProblem]>,
    pub unchecked: &'a [Unchecked],
}

/// The result of the strict check.
#[derive(Clone, Debug, Serialize)]
pub struct Verdict {
    pub passed: bool,
    pub reasons: Vec<Reason>,
}

/// A reason why the strict check fails.
#[derive(Clone, Debug, Serialize)]
pub struct Reason {
    pub kind: ReasonKind,
    pub message: String,
}

/// The subject of a [`Reason`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ReasonKind {
    Health,
    Snapshot,
    Certificate,
    Unchecked,
    Application,
    Restore,
    Storage,
    Machine,
    Backup,
    Watcher,
    Repository,
}

impl Verdict {
    /// Judges a cluster. The applications are last, since there can be many.
    pub fn of(Readings { status, warnings, applications, unchecked }: Readings<'_>) -> Self {
        let mut reasons = Vec::new();
        let mut add =
            |kind, message: &dyn fmt::Display| reasons.push(Reason { kind, message: message.to_string() });
        if status.is_stopped() {
            add(ReasonKind::Health, &"the cluster is stopped, so nothing else was checked");
            return Self { passed: false, reasons };
        }
        if !status.healthy {
            add(ReasonKind::Health, &"the cluster is not healthy");
        }
        for warning in warnings {
            if let Some(kind) = kind_of(&warning.cause) {
                add(kind, warning);
            }
        }
        for check in unchecked {
            add(ReasonKind::Unchecked, check);
        }
        if applications.is_none() {
            add(ReasonKind::Unchecked, &Unchecked::Applications);
        }
        for application in applications.unwrap_or_default() {
            add(ReasonKind::Application, application);
        }
        Self { passed: reasons.is_empty(), reasons }
    }
}

/// Returns `None` for a warning that does not fail the check.
fn kind_of(cause: &Cause) -> Option<ReasonKind> {
    match cause {
        Cause::SnapshotOverdue(_)
        | Cause::SnapshotFailed(_)
        | Cause::SnapshotStuck { .. }
        | Cause::SnapshotPolicyMissing
        | Cause::VolumeLost { needs_copy: true, .. }
        | Cause::VolumeLeftOut { .. } => Some(ReasonKind::Snapshot),
        Cause::CertificateExpires { .. } | Cause::IngressCertificateExpires { .. } => {
            Some(ReasonKind::Certificate)
        }
        Cause::AppCopyUnfinished { .. } | Cause::AppSwitchUnfinished { .. } => Some(ReasonKind::Restore),
        Cause::DiskNearlyFull { .. }
        | Cause::DataDiskNearlyFull { .. }
        | Cause::FewInodes { .. }
        | Cause::ZooKeeperHeapFilling { .. }
        | Cause::ManyVersions { .. }
        | Cause::UpkeepStopped { .. }
        | Cause::NoUpkeep { .. } => Some(ReasonKind::Storage),
        Cause::LeasesEnd { days_left: ..LEASE_WARNING_DAYS, .. } => Some(ReasonKind::Machine),
        Cause::RoutineOverdue { routine: Routine::Backup, .. } => Some(ReasonKind::Backup),
        Cause::RoutineOverdue { routine: Routine::Watcher, .. } => Some(ReasonKind::Watcher),
        Cause::RoutineOverdue { routine: Routine::Repository, .. }
        | Cause::RepositoryFails(_)
        | Cause::RepositoryCheckFailed(_)
        | Cause::CopyOverdue { .. } => Some(ReasonKind::Repository),
        _ => None,
    }
}

impl Inventory<'_> {
    /// Lists the snapshots and the certificates about which the cloud and the masters' answers say nothing.
    pub fn unchecked(self, conditions: &[Condition], ingress: &[IngressReport]) -> Vec<Unchecked> {
        let mut unchecked = Vec::new();
        if self.has_unknown_snapshots() {
            unchecked.push(Unchecked::Snapshots);
        }
        let has_tls = self.observed.protection().accepted.tls;
        let has_ingress = ingress.iter().any(|report| !report.is_absent());
        for master in self.desired.spec().masters().iter().map(mesostack_config::Node::name) {
            if has_tls
                && !conditions
                    .iter()
                    .any(|condition| condition.node == master && condition.certificate_days_left.is_some())
            {
                unchecked.push(Unchecked::GatewayCertificate { master: master.clone() });
            }
            let report = ingress.iter().find(|report| report.node() == master);
            if report.is_none_or(|report| has_ingress && !report.knows_certificates()) {
                unchecked.push(Unchecked::IngressCertificates { master });
            }
        }
        unchecked
    }
}

impl fmt::Display for Unchecked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Applications => f.write_str("the applications were not checked, since Marathon has not listed them; try `mesostack apps`"),
            Self::Volumes => f.write_str("it is not known whether all persistent volumes are saved, since Mesos or Marathon has not listed them; try `mesostack apps`"),
            Self::Snapshots => f.write_str(
                "the snapshots were not checked, since the cloud has not listed them or their policies; check that the account's \
                 role allows listSnapshots and listSnapshotPolicies",
            ),
            Self::GatewayCertificate { master } => write!(
                f,
                "the certificate of the gateway of {master} was not checked, since it could not be read in time; see `mesostack logs {master}`"
            ),
            Self::IngressCertificates { master } => write!(
                f,
                "the certificates of an ingress on {master} were not checked, since that master has not reported them; see `mesostack logs {master}`"
            ),
            Self::Exits { node } => {
                write!(f, "the exits of the services of {node} were not checked, since its journal was not read in time; try `mesostack logs {node}`")
            }
            Self::Storage { node } => {
                write!(f, "the disks of {node} were not checked, since no answer came in time; try `mesostack ssh {node}`")
            }
            Self::Routines => f.write_str("the last backup and the watcher were not checked, since no master's ZooKeeper has answered; try again"),
            Self::Repository => f.write_str("the copies in the repository were not checked, since no master's ZooKeeper has answered; try again"),
            Self::Cloud => f.write_str("machines and snapshots were not checked again, since the cloud has not answered; try `mesostack doctor`"),
        }
    }
}

#[cfg(test)]
mod tests {
    use mesostack_node::ApplicationCause;

    use super::*;

    fn kinds(readings: Readings<'_>) -> Vec<ReasonKind> {
        let verdict = Verdict::of(readings);
        assert_eq!(verdict.passed, verdict.reasons.is_empty());
        verdict.reasons.iter().map(|reason| reason.kind).collect()
    }

    #[test]
    fn each_finding_and_each_missing_answer_fails_the_check() {
        let status = &Status { healthy: true, ..Status::default() };
        let good = Readings { status, warnings: &[], applications: Some(&[]), unchecked: &[] };
        assert_eq!(kinds(good), []);
        assert_eq!(kinds(Readings { status: &Status::default(), ..good }), [ReasonKind::Health]);
        assert_eq!(kinds(Readings { applications: None, ..good }), [ReasonKind::Unchecked]);
        assert_eq!(kinds(Readings { unchecked: &[Unchecked::Snapshots], ..good }), [ReasonKind::Unchecked]);
        let starting = ApplicationProblem {
            kind: mesos::DefinitionKind::App,
            id: "/web".to_owned(),
            running: 1,
            healthy: 1,
            wanted: 2,
            cause: ApplicationCause::Starting,
        };
        assert_eq!(kinds(Readings { applications: Some(&[starting]), ..good }), [ReasonKind::Application]);
        let of_ingress =
            Cause::IngressCertificateExpires { name: String::new(), number: None, seconds_left: -1 };
        let lease = |days_left| Cause::LeasesEnd {
            nodes: Vec::new(),
            destroys: true,
            first_end: String::new(),
            days_left,
        };
        let interval = mesostack_config::RoutineInterval { seconds: 300 };
        let overdue = |routine| Cause::RoutineOverdue { routine, interval, last: None };
        for (cause, kind) in [
            (overdue(Routine::Backup), Some(ReasonKind::Backup)),
            (overdue(Routine::Watcher), Some(ReasonKind::Watcher)),
            (overdue(Routine::Repository), Some(ReasonKind::Repository)),
            (Cause::RepositoryFails(String::new()), Some(ReasonKind::Repository)),
            (Cause::RepositoryCheckFailed(String::new()), Some(ReasonKind::Repository)),
            (lease(29), Some(ReasonKind::Machine)),
            (lease(30), None),
            (Cause::SnapshotOverdue(None), Some(ReasonKind::Snapshot)),
            (Cause::SnapshotFailed(String::new()), Some(ReasonKind::Snapshot)),
            (Cause::SnapshotPolicyMissing, Some(ReasonKind::Snapshot)),
            (Cause::CertificateExpires { days_left: 3 }, Some(ReasonKind::Certificate)),
            (Cause::AppCopyUnfinished { application: String::new() }, Some(ReasonKind::Restore)),
            (Cause::AppSwitchUnfinished { application: String::new() }, Some(ReasonKind::Restore)),
            (of_ingress, Some(ReasonKind::Certificate)),
            (Cause::DiskNearlyFull { free_mb: 1, size_mb: 9 }, Some(ReasonKind::Storage)),
            (Cause::DataDiskNearlyFull { free_mb: 1, size_mb: 9 }, Some(ReasonKind::Storage)),
            (Cause::FewInodes { is_data_disk: true, free_inodes: 1, inodes: 9 }, Some(ReasonKind::Storage)),
            (Cause::ZooKeeperHeapFilling { needed_mb: 8, heap_mb: 9 }, Some(ReasonKind::Storage)),
            (Cause::ManyVersions { versions: 9000 }, Some(ReasonKind::Storage)),
            (Cause::NoUpkeep { znodes: 20_000 }, Some(ReasonKind::Storage)),
            (Cause::OperatorsUnapplied("ada".to_owned()), None),
        ] {
            assert_eq!(kinds(Readings { warnings: &[Problem::of("node", cause)], ..good }), kind.as_slice());
        }
    }
}
