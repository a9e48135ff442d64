//! The released forms of operations, for programs written for earlier releases. mesostack itself calls none of them.

use std::{fmt, net::Ipv4Addr};

use futures::FutureExt;
use mesostack_backup::Keys;
use mesostack_cluster::{
    Applied, ClusterChange, Observed, Plan, PlanOptions, Request, SavedPlan, Subjects, Volumes,
    lease::HeldLease,
};
use mesostack_config::NodeName;
use mesostack_messages::first_few;
use mesostack_timeline::Estimate;
use miette::Result;

use crate::{
    Inventory, Operation, Planned, Services, Warning,
    apply::{ApplyOutcome, change_cluster, run_plan, warning_of_lock_out},
    backup::{BackupRequest, DiskSnapshots, Written, take_backup},
    change::{Confirmed, permit},
    restore::{
        DiskChoice, RestoreRequest, Restored, RestoredDisk, UnknownVolumes, restore_data_disk,
        restore_zookeeper,
    },
};

pub use mesostack_cluster::ExistingSnapshots as Snapshots;

/// The earlier name of [`revoke`](crate::revoke).
pub mod renew {
    pub use crate::revoke::{Revocation as Renewal, revoke as renew};
}

/// The plan that a command asks for. The operation's changes name the nodes to remove or replace.
#[derive(Clone, Copy, Debug, Default)]
pub struct ApplyRequest<'a> {
    /// True to destroy the cluster, and false to make it match the file.
    pub destroys: bool,
    /// True if the persistent volumes that the plan names may be destroyed.
    pub destroy_volumes: bool,
    /// True to leave out the steps on nodes.
    pub only_infrastructure: bool,
    /// A saved plan that the whole plan has to equal.
    pub saved: Option<&'a SavedPlan>,
}

impl<'a> ApplyRequest<'a> {
    fn change(self, operation: &Operation<'_>) -> ClusterChange {
        if self.destroys {
            ClusterChange::Destroy
        } else if operation.desired.changes.replace.is_empty() {
            ClusterChange::Apply
        } else {
            ClusterChange::Replace
        }
    }

    fn options(self, snapshots: Snapshots) -> PlanOptions<'a> {
        let Self { destroy_volumes, only_infrastructure, saved, .. } = self;
        PlanOptions { volumes: Volumes::of_option(destroy_volumes), snapshots, only_infrastructure, saved }
    }
}

/// Returns the plan that [`apply`] would carry out. Changes nothing, and needs no lease.
///
/// # Errors
/// The cloud cannot be read, or the saved plan is not current.
pub async fn preview(operation: &Operation<'_>, request: ApplyRequest<'_>) -> Result<Planned> {
    let desired = operation.desired.clone().with_request(Request::Change(request.change(operation)));
    let mut planned = operation.plan(&desired, None).boxed_local().await?;
    planned.draft().complete_preview(operation, request.options(Snapshots::Keep)).boxed_local().await?;
    planned.desired = desired.for_later_plans();
    Ok(planned)
}

/// Calls [`change_cluster`].
pub async fn apply_or_destroy(
    operation: &Operation<'_>,
    request: ApplyRequest<'_>,
    snapshots: Snapshots,
) -> Result<Option<ApplyOutcome>> {
    change_cluster(operation, request.change(operation), request.options(snapshots)).await
}

/// Shows the plan, asks the user, and carries the plan out. Deletes no snapshots. Returns `None` if the user does not want that.
///
/// # Errors
/// The plan was refused, or did not finish. The next apply continues it.
pub async fn apply(operation: &Operation<'_>, request: ApplyRequest<'_>) -> Result<Option<ApplyOutcome>> {
    apply_or_destroy(operation, request, Snapshots::Keep).await
}

/// Calls [`apply_or_destroy`].
pub async fn apply_with_snapshots(
    operation: &Operation<'_>,
    request: ApplyRequest<'_>,
    deletes: bool,
) -> Result<Option<ApplyOutcome>> {
    apply_or_destroy(operation, request, Snapshots::of_option(deletes)).await
}

/// Works like [`apply`], with the plan that `make_plan` returns while the operation has the lease.
///
/// The plan may have any step, so this function is only for other programs.
///
/// # Errors
/// The plan was refused, or did not finish.
pub async fn apply_plan(
    operation: &Operation<'_>,
    question: &str,
    make_plan: impl AsyncFnOnce(&Operation<'_>) -> Result<Planned>,
) -> Result<Option<ApplyOutcome>> {
    run_plan(operation, &permit::OF_OTHER_PROGRAM, question, make_plan).await
}

/// Calls [`take_backup`] with [`DiskSnapshots::Take`].
pub async fn backup_with_snapshots(
    operation: &Operation<'_>,
    request: BackupRequest<'_>,
    keep: Option<usize>,
) -> Result<Option<Written>> {
    take_backup(operation, request, DiskSnapshots::Take { keep }).await
}

/// Replaces ZooKeeper's data on all masters. Returns `None` if the user does not want that.
///
/// # Errors
/// The restore was refused, or did not finish. The same restore continues it.
pub async fn restore(operation: &Operation<'_>, request: RestoreRequest<'_>) -> Result<Option<Restored>> {
    restore_zookeeper(operation, request, Keys::default()).await
}

/// Calls [`restore_zookeeper`].
pub async fn restore_with(
    operation: &Operation<'_>,
    request: RestoreRequest<'_>,
    keys: Keys,
) -> Result<Option<Restored>> {
    restore_zookeeper(operation, request, keys).await
}

impl Inventory<'_> {
    /// Names the agents whose persistent volumes have no snapshot, and will get none. Unlike [`Self::saved_volumes`], it asks only Mesos.
    pub async fn volumes_without_snapshots(self, nodes: &dyn Services) -> Option<String> {
        let snapshots = &self.observed.snapshots;
        let is_covered = |name: &str| {
            self.observed.mounted_data_disk(name).is_some_and(|disk| {
                let gets_snapshots =
                    !self.desired.spec.snapshots.is_empty() || snapshots.shortest_interval(disk).is_some();
                gets_snapshots || !snapshots.are_known() || !snapshots.of(name).is_empty()
            })
        };
        let agents = nodes.registered_volumes(&self.masters_in_service()).await?.into_iter();
        let mut names = agents
            .filter(|registered| !registered.volumes.is_empty())
            .map(|registered| registered.agent.hostname)
            .filter(|name| !is_covered(name) && self.observed.lost_data_disk(name).is_none())
            .collect::<Vec<_>>();
        names.sort();
        (!names.is_empty()).then(|| {
            format!(
                "the persistent volumes on {} have no snapshots. With data disks and `daily = 3` in [snapshots], the cloud takes some",
                first_few(&names, 5).escape_debug()
            )
        })
    }
}

impl Operation<'_> {
    /// Carries out a plan that the user has confirmed, and writes the journal of the run.
    ///
    /// # Errors
    /// The nodes cannot be reached at all, or the run did not finish.
    #[deprecated = "use `operations::apply::apply_plan`, which takes the lease and asks the user"]
    pub async fn apply(
        &self,
        observed: Observed,
        plan: &Plan,
        estimate: Option<Estimate>,
    ) -> Result<Applied> {
        let planned = Planned { estimate, ..Planned::new(&self.desired, observed, plan.clone()) };
        Confirmed::by_other_program(self, plan).apply(planned).await
    }

    /// Carries out a plan that the user has confirmed, with the extra agents that it names.
    ///
    /// # Errors
    /// The nodes cannot be reached at all, or a run did not finish.
    #[deprecated = "use `operations::apply::apply`, which takes the lease and asks the user"]
    pub async fn apply_with_extra_agents(
        &self,
        observed: Observed,
        plan: &Plan,
        estimate: Option<Estimate>,
    ) -> Result<Applied> {
        let planned = Planned { estimate, ..Planned::new(&self.desired, observed, plan.clone()) };
        Confirmed::by_other_program(self, plan).apply_with_extra_agents(planned).await
    }
}

/// Restores an agent's disk. Takes a snapshot of a kept disk first. Returns `None` if the user does not want that.
///
/// # Errors
/// The restore was refused, or did not finish. The same restore continues it.
pub async fn restore_disk(
    operation: &Operation<'_>,
    node: NodeName,
    choice: &DiskChoice,
) -> Result<Option<RestoredDisk>> {
    restore_data_disk(operation, node, choice, UnknownVolumes::Save).await
}

/// Works like [`Planned::text`], also for a plan that the caller has made or edited.
impl fmt::Display for Planned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text_with(&Subjects::from_descriptions(&self.plan)))
    }
}

/// A remark of a command on its plan.
#[derive(Clone, Debug)]
pub enum Remark {
    /// The plan has harms that a person may confirm.
    OutdatedFile {
        /// The indented lines of the steps, each after a line break.
        harmful_steps: String,
    },
    /// The plan removes the SSH key of this run from the nodes.
    KeyLockedOut,
    /// The plan closes the ports for the address of this run.
    AddressLockedOut { address: Ipv4Addr },
    /// The plan destroys a cluster that has had named logins or secrets of applications.
    SecretsEnd {
        /// The numbers of both, as text. `None` if no master has answered.
        counts: Option<String>,
    },
    /// Another run has the lease.
    OtherRun(HeldLease),
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.clone() {
            Self::OutdatedFile { harmful_steps } => Warning::OutdatedFile { harmful_steps }.fmt(f),
            Self::KeyLockedOut => Warning::KeyLockedOut.fmt(f),
            Self::AddressLockedOut { address } => Warning::AddressLockedOut { address }.fmt(f),
            Self::OtherRun(held) => Warning::OtherRun(held).fmt(f),
            Self::SecretsEnd { counts } => {
                let unknown = "all named logins and secrets of applications (no master says how many)";
                write!(
                    f,
                    "! {}, and the certificate authority end with the cluster. Only a file of `mesostack backup` keeps them",
                    counts.as_deref().unwrap_or(unknown)
                )
            }
        }
    }
}

impl Planned {
    /// Adds the text of a remark to the plan.
    pub fn add_remark(&mut self, remark: &Remark) {
        self.plan.remarks.push(remark.to_string());
    }
}

/// Returns a warning if the plan blocks the access of this run to the cluster.
///
/// # Errors
/// The run was interrupted.
pub async fn lock_out_warning(operation: &Operation<'_>, planned: &Planned) -> Result<Option<Remark>> {
    Ok(warning_of_lock_out(operation, planned).await?.map(|warning| match warning {
        Warning::OutdatedFile { harmful_steps } => Remark::OutdatedFile { harmful_steps },
        Warning::KeyLockedOut => Remark::KeyLockedOut,
        Warning::AddressLockedOut { address } => Remark::AddressLockedOut { address },
        Warning::OtherRun(held) => Remark::OtherRun(held),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remark_on_secrets_has_its_released_text() {
        let text = Remark::SecretsEnd { counts: Some("1 named login".to_owned()) }.to_string();
        assert!(
            text.starts_with("! 1 named login, and the certificate authority end with the cluster."),
            "{text}"
        );
        let text = Remark::SecretsEnd { counts: None }.to_string();
        assert!(text.starts_with("! all named logins and secrets of applications (no master says"), "{text}");
    }
}
