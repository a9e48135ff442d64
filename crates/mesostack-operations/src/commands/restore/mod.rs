//! Brings ZooKeeper's data back from a backup. The modules restore only applications, only secrets, the volumes of one
//! application, one disk, or a whole cluster.

mod agents;
mod app;
mod applications;
mod cluster;
mod definitions;
mod disk;
mod disk_choice;
mod from_repository;
mod named_snapshot;
mod overview;
mod secrets;
mod start;
mod unknown_volumes;
mod volumes;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use futures::FutureExt;
use jiff::Timestamp;
use mesostack_backup::{
    self as backup, Backup, BackupFile, Definitions, Keys, Readiness, Summary, Taken, check_masters, compare,
    restore::RestoreTarget, take::BackupSource,
};
use mesostack_cluster::{
    Desired, MachineState, Observed, PersistentVolume, VolumeLoss, planner::plan_recovery_end,
    volumes::VolumeSearch,
};
use mesostack_config::{NodeName, Routine, lengthened};
use mesostack_messages::{ErrorContext, UserError, events::Listener};
use mesostack_node::{
    MARATHON_TIMEOUT, NodeEndpoint, RoleChange, StoredRoles, marathon_role, marathon_user,
    nodes::move_applications,
};
use miette::{IntoDiagnostic, Report, Result};
use serde::Serialize;
use tokio::time::Instant;

use self::overview::RestoreOverview;
use crate::{
    backup_keys::{default_recipients, warn_of_plain_file},
    change::{Confirmed, Planned, Proposal, permit},
    commands::backup::part_with_defaults,
    node_requests::Services,
    operation::Operation,
};

pub(crate) use self::disk::plan_for_lost_disk;
pub use self::{
    app::{AppAction, AppRequest, BackupData, NotReady, ReplacedData, RestoredApp, SavedData, restore_app},
    applications::{Sent, restore_applications},
    cluster::{needs_creation, restore_cluster},
    disk::{RestoredDisk, restore_data_disk},
    disk_choice::DiskChoice,
    from_repository::{Applications, RunRequest, lacks_image, restore_run, time_of_interrupted_restore},
    secrets::restore_secrets,
    start::{Started, start_held},
    unknown_volumes::UnknownVolumes,
};

/// Time limit for each part of the work in a run without a deadline. Large data takes most of it.
pub const LONGEST: Duration = Duration::from_secs(2 * 60 * 60);

/// The advice for a running cluster whose Marathon has another role than the backup needs.
const ROLE_HELP: &str =
    "give Marathon that role in the file and apply it first, or use --apps-only, which changes the roles";

/// The request for a restore.
#[derive(Clone, Copy, Debug)]
pub struct RestoreRequest<'a> {
    pub file: &'a Path,
    /// Contents of the file.
    pub backup: &'a Backup,
    /// Folder in which the present state is saved.
    pub folder: &'a Path,
    /// True if persistent volumes that the backup does not know may be destroyed.
    pub destroy_volumes: bool,
}

/// A finished restore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Restored {
    /// Name of the cluster.
    pub cluster: String,
    /// File of the backup.
    pub restored: PathBuf,
    /// File with the earlier state, if it could be saved.
    pub saved: Option<PathBuf>,
    /// Number of ZooKeeper's nodes.
    pub nodes: u64,
    /// Number of applications, if the backup lists them.
    pub applications: Option<u64>,
}

impl Restored {
    fn of(
        operation: &Operation<'_>,
        RestoreRequest { file, backup, .. }: RestoreRequest<'_>,
        saved: Option<PathBuf>,
    ) -> Self {
        Self {
            cluster: operation.desired.cluster().to_owned(),
            restored: file.to_owned(),
            saved,
            nodes: backup.contents.nodes,
            applications: backup.manifest.marathon.as_ref().map(|marathon| marathon.applications),
        }
    }
}

/// Reads a backup in its own thread.
///
/// # Errors
/// The file is no intact backup, or none of the keys decrypts it.
pub(crate) async fn read_backup(file: &Path, keys: Keys) -> Result<Backup> {
    let file = file.to_owned();
    let read = move || Backup::of(&BackupFile::open(&file)?, &keys);
    Ok(tokio::task::spawn_blocking(read).await.context("the backup could not be read")??)
}

/// Replaces ZooKeeper's data on all masters. Returns `None` if the user does not want that.
///
/// # Errors
/// The restore was refused, or did not finish. The same restore continues it.
pub async fn restore_zookeeper(
    operation: &Operation<'_>,
    request: RestoreRequest<'_>,
    keys: Keys,
) -> Result<Option<Restored>> {
    let restoring = operation.run(&permit::RESTORE_DATA, async |operation| {
        let planned = checked_plan(operation).await?;
        let prepared = Prepared::new(operation, &planned.observed, request, keys).await?;
        Ok(Proposal::ask("Replace ZooKeeper's data?", planned, async move |confirmed, planned| {
            prepared.restore(confirmed, planned.observed).await
        }))
    });
    restoring.await
}

/// Reads the cloud, and checks that the cluster's data can be replaced. The plan only ends a recovery that waits for the data.
pub(crate) async fn checked_plan(operation: &Operation<'_>) -> Result<Planned> {
    let mut planned = recovery_end(operation, operation.observe_existing().await?);
    operation.check(&mut planned, "nothing was changed").await?;
    operation.inventory(&planned.observed).check_not_stopped()?;
    Ok(planned)
}

/// A restore that has the lease, and was checked and shown.
pub(crate) struct Prepared<'a> {
    request: RestoreRequest<'a>,
    keys: Keys,
    nodes: Arc<dyn Services>,
    masters: Vec<NodeEndpoint>,
    readiness: Vec<Readiness>,
    /// The role that Marathon has, or that of the file if it does not answer.
    role: String,
}

impl<'a> Prepared<'a> {
    /// Asks the nodes, checks the restore, and shows its effects. Changes nothing. `observed` is from [`checked_plan`].
    pub(crate) async fn new(
        operation: &Operation<'_>,
        observed: &Observed,
        request: RestoreRequest<'a>,
        keys: Keys,
    ) -> Result<Self> {
        let masters = all_masters(operation, observed)?;
        let nodes = operation.nodes()?;
        let preparing = async {
            let target =
                RestoreTarget { nodes: &*nodes, masters: &masters, listener: operation.listener.clone() };
            let readiness = target.prepare().await?;
            let changes = nodes.volume_changes(&masters).await.unwrap_or_default();
            if let Some(change) = changes.iter().find(|change| !change.phase.is_finished()) {
                let message = format!(
                    "the restore would erase the record of where the data of {} is: {change}",
                    change.id
                );
                let help = "wait until its persistent volumes have changed. `mesostack status` says what to do if that does not end";
                return Err(UserError::new(message, help).into());
            }
            let present = present_definitions(&*nodes, &masters).await;
            let role = nodes.stored_roles(&masters).await.ok().and_then(|stored| stored.role);
            let role = role.unwrap_or_else(|| marathon_role(operation.desired.spec()).to_owned());
            let prepared = Self { request, keys, nodes, masters, readiness, role };
            let overview = prepared.overview(&operation.desired, observed, present).await?;
            operation.show("restore", &overview, &overview.text())?;
            overview.volume_loss.check()?;
            Ok(prepared)
        };
        operation.cancellable(LONGEST, preparing).await
    }

    /// Finds the effects of the restore. `present` has Marathon's definitions, if Marathon has answered.
    async fn overview(
        &self,
        desired: &Desired,
        observed: &Observed,
        present: Option<Definitions>,
    ) -> Result<RestoreOverview<'a>> {
        let backup = self.request.backup;
        check_default_user(backup, desired, observed)?;
        let role_change = role_change(backup, &self.role, ROLE_HELP)?;
        let search = VolumeSearch::new(desired, observed, Some(&*self.nodes));
        let on_agents = search.on_all_agents().await;
        let mut volumes = BTreeSet::from_iter(on_agents.loss.volumes);
        // An agent without a machine has its volumes on its data disk.
        for volume in search.of_marathon().await.unwrap_or_default() {
            if observed.data_disks.by_agent.contains_key(&volume.agent) {
                volumes.insert(volume);
            }
        }
        let volume_loss = VolumeLoss {
            volumes: volumes.into_iter().filter(|volume| is_unknown_to(backup, volume)).collect(),
            is_allowed: self.request.destroy_volumes,
            ..VolumeLoss::default()
        };
        Ok(RestoreOverview {
            volume_loss,
            remark: on_agents.remark,
            role_change,
            backup: Summary::of(&backup.manifest),
            masters: self.masters.iter().map(|at| at.node.name()).collect(),
            applications: present.map(|present| compare(&present, &backup.definitions)),
            continues: self.is_interrupted(),
            has_secrets: backup.manifest.of_cluster.secrets.is_some(),
            is_of_other_cluster: backup.manifest.cluster != desired.cluster(),
        })
    }

    /// Returns true if an earlier restore was interrupted while ZooKeeper was stopped.
    fn is_interrupted(&self) -> bool {
        self.readiness.iter().any(|master| master.is_interrupted)
    }

    /// Replaces the data, and ends the recovery that waits for it.
    pub(crate) async fn restore(self, confirmed: &Confirmed<'_>, observed: Observed) -> Result<Restored> {
        let replacing = async |listener| self.replace_data(confirmed.operation, &observed, listener).await;
        let restored = confirmed.with_journal(replacing).await?;
        end_recovery(confirmed, observed).await?;
        Ok(restored)
    }

    async fn replace_data(
        &self,
        operation: &Operation<'_>,
        observed: &Observed,
        listener: Arc<dyn Listener>,
    ) -> Result<Restored> {
        let nodes = &*self.nodes;
        let masters = &self.masters[..];
        let is_interrupted = self.is_interrupted();
        let is_new_cluster = observed.record().interrupted_restore.is_some();
        let has_new_masters = (operation.desired.changes().recovers || is_new_cluster) && !is_interrupted;
        agents::await_registration(operation, observed, nodes, has_new_masters, listener.clone()).await?;
        let saved = if is_interrupted {
            None
        } else {
            operation.cancellable(LONGEST, self.save(operation, observed, listener.clone())).await?
        };
        let target = RestoreTarget { nodes, masters, listener: listener.clone() };
        let file = self.request.backup.file(self.request.file)?;
        let sending = async { Ok(target.copy_to_masters(file, self.keys.clone(), &self.readiness).await?) };
        let backup = operation.cancellable(LONGEST, sending).await?;
        let replacing =
            async { target.replace(&backup).await.map_err(|error| interrupted(error, saved.as_deref())) };
        let restored = operation.cancellable(LONGEST, replacing).await?;
        crate::zookeeper_logins::require_after_restore(operation, observed, listener).await?;
        let deadline = Instant::now() + lengthened(operation.desired.spec().deadlines.health);
        let moving = async {
            let moved = move_applications(nodes, masters, &self.role, deadline).await;
            moved.context(
                "the data is restored, but its applications may still have another role than Marathon",
            )
        };
        operation.cancellable(LONGEST, moving).await?;
        if !restored.differences.is_empty() {
            let message =
                format!("the cluster runs with the restored data, but {}", restored.differences.join("; "));
            let help =
                "`mesostack restore` can be repeated. Data also differs if another program has written since";
            return Err(UserError::new(message, help).into());
        }
        // A backup records its time after it has read ZooKeeper, so the restored data lacks that time.
        // If this record fails, `status` only asks for the next backup too early.
        let recording = crate::routines::record(nodes, masters, Routine::Backup, backup.manifest.created);
        operation.stop.run_until_cancelled(Box::pin(recording)).await;
        Ok(Restored::of(operation, self.request, saved))
    }

    /// Saves the present state. Returns `None` if ZooKeeper has no quorum that could have one.
    async fn save(
        &self,
        operation: &Operation<'_>,
        observed: &Observed,
        listener: Arc<dyn Listener>,
    ) -> Result<Option<PathBuf>> {
        let command = operation.command;
        let cluster = operation.desired.cluster();
        let recipients = default_recipients(&operation.desired, observed);
        let name = backup::default_name(
            &format!("{cluster}-before-restore"),
            Timestamp::now(),
            !recipients.is_empty(),
        );
        let source = BackupSource { cluster, nodes: &*self.nodes, masters: &self.masters, listener };
        let file = self.request.folder.join(name);
        let part = part_with_defaults(&operation.desired, observed);
        match source.write_backup(&file, part, &recipients).boxed_local().await {
            Ok(Taken { file, .. }) => {
                command.note(&format!("the present state is saved in {}", file.display()));
                if recipients.is_empty() {
                    warn_of_plain_file(operation, &file);
                }
                Ok(Some(file))
            }
            Err(backup::Error::NoLeader) => {
                command.note(
                    "ZooKeeper has no leader, so the present state cannot be saved; each master keeps its own data in \
                     /var/lib/zookeeper/before-restore*",
                );
                Ok(None)
            }
            Err(error) => {
                Err(Report::new(error)
                    .wrap_err("the present state could not be saved, and nothing was changed"))
            }
        }
    }
}

/// Shows a plan and its effects on data as one event, since a dry run prints one document.
fn show_with_plan(
    operation: &Operation<'_>,
    event: &str,
    planned: &Planned,
    fields: &impl Serialize,
    text: &str,
) -> Result<()> {
    let mut fields = serde_json::to_value(fields).into_diagnostic()?;
    fields["plan"] = serde_json::to_value(planned).into_diagnostic()?;
    operation.show(event, &fields, &format!("{planned}\n{text}"))
}

/// Ends a recovery in the cloud, if there was one: other commands can change the cluster again.
pub(crate) async fn end_recovery(confirmed: &Confirmed<'_>, observed: Observed) -> Result<()> {
    let end = recovery_end(confirmed.operation, observed);
    if !end.plan().is_empty() {
        confirmed.apply(end).await?;
    }
    Ok(())
}

fn recovery_end(operation: &Operation<'_>, observed: Observed) -> Planned {
    let plan = plan_recovery_end(&operation.desired, &observed);
    Planned::new(&operation.desired, observed, plan)
}

/// Refuses a backup whose applications would get another default user, unless the file names that user.
fn check_default_user(backup: &Backup, desired: &Desired, observed: &Observed) -> Result<()> {
    let desired = desired.clone().with_safe_defaults(observed);
    let user = marathon_user(desired.spec());
    // In the releases whose backups lack the user, a file that names none meant root.
    let earlier = backup.manifest.of_cluster.task_user.as_deref().unwrap_or("root");
    // The file of a recovery has the cluster's own data.
    if user == earlier || desired.spec().named_task_user().is_some() || desired.changes().recovers {
        return Ok(());
    }
    Err(UserError::new(
        format!("the backup cannot be restored: its applications without a `user` would run as {user} instead of {}", earlier.escape_debug()),
        format!(
            "write `mesos_user = {user:?}` into [marathon] to accept that. Or write {earlier:?} there, and let `mesostack restore` \
             create the cluster"
        ),
    )
    .into())
}

/// Returns the move of the backup's applications to Marathon's role. Fails if some cannot move.
fn role_change(backup: &Backup, role: &str, help: &str) -> Result<Option<RoleChange>> {
    let Definitions { apps, pods, .. } = backup.definitions.clone();
    let change = RoleChange::of(&StoredRoles { role: Some(role.to_owned()), apps, pods }, role);
    if let Some(change) = &change
        && let Err(conflict) = change.check()
    {
        return Err(UserError::new(format!("the backup cannot be restored: {conflict}"), help).into());
    }
    Ok(change)
}

/// Returns all masters. Fails if one is missing, or if there are others.
fn all_masters(operation: &Operation<'_>, observed: &Observed) -> Result<Vec<NodeEndpoint>> {
    let spec = operation.desired.spec();
    let running = observed.machines.iter().filter(|machine| machine.state == MachineState::Running);
    let existing = running
        .filter_map(|machine| NodeName::of_host(&spec.cluster.name, &machine.reference.name))
        .collect::<Vec<_>>();
    let wanted = spec.masters();
    let wanted_names = wanted.iter().map(NodeName::from).collect::<Vec<_>>();
    if let Err(problem) = check_masters(&wanted_names, &existing) {
        let message = format!("not all ZooKeeper servers can get the restored data: {problem}");
        let help = if observed.machines.is_empty() {
            "run `mesostack destroy`, which keeps data disks and snapshots. The same restore then creates the whole cluster again"
        } else {
            "`mesostack plan` shows what is missing, and `mesostack apply` creates it"
        };
        return Err(UserError::new(message, help).into());
    }
    wanted.into_iter().map(|node| operation.inventory(observed).endpoint(node)).collect()
}

/// Returns true for a volume of Marathon that is newer than the backup, or whose application the backup lacks.
fn is_unknown_to(backup: &Backup, volume: &PersistentVolume) -> bool {
    let Some(application) = &volume.application else { return false };
    let Definitions { apps, pods, .. } = &backup.definitions;
    let is_listed = apps.iter().chain(pods).any(|definition| definition["id"] == **application);
    let lacks_application = backup.manifest.marathon.is_some() && !is_listed;
    let is_newer = volume.created().is_none_or(|created| created > backup.manifest.created);
    lacks_application || is_newer
}

/// Returns what Marathon has now, if it answers.
async fn present_definitions(nodes: &dyn Services, masters: &[NodeEndpoint]) -> Option<Definitions> {
    let soon = Instant::now() + lengthened(MARATHON_TIMEOUT);
    let marathon = nodes.marathon(masters, soon).await?;
    Definitions::read(&marathon, soon).await.ok()
}

/// Returns the error for a restore that has begun to change the cluster.
fn interrupted(error: backup::Error, saved: Option<&Path>) -> Report {
    let saved = saved.map(|file| format!("; the earlier state is in {}", file.display())).unwrap_or_default();
    let help = format!(
        "run the same command again: ZooKeeper starts only when all masters have the same data{saved}"
    );
    UserError::new("the restore is not complete", help).caused_by(error).into()
}
