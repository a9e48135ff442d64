//! Takes a backup of the whole cluster: ZooKeeper's data, the secrets, and on request snapshots of the data disks.
//! A cluster with a repository also saves itself there.
//!
//! Only snapshots change the cloud, so a backup without snapshots takes no lease.

use std::{fmt, path::Path, time::Duration};

use futures::{FutureExt, StreamExt, future::try_join, stream};
use mesostack_backup::{
    ClusterPart, Recipient, SavedAgent, SavedSecrets, SecretsPart, Taken, take::BackupSource,
};
use mesostack_cluster::{
    Action, AppRestore, Desired, ONLY_PRIMARY_STORAGE, Observed, PersistentVolume, Plan, Saving,
    planner::{BackupPlans, plan_backup_snapshots},
};
use mesostack_config::{Routine, lengthened};
use mesostack_messages::{ErrorContext, UserError, events::Event};
use mesostack_node::{host_name, marathon_user, repository::RepositoryReport};
use miette::Result;
use serde::Serialize;
use tokio::time::Instant;

use crate::{
    HEALTH_TIMEOUT, Interrupted, OBSERVE_TIMEOUT,
    backup_keys::{OperatorKeys, own_cannot_decrypt, warn_of_plain_file},
    change::{Confirmed, Planned, Proposal, permit},
    check_obstacles,
    kept_secrets::{self, Answers},
    operation::Operation,
    routines,
};

/// Time limit for the file in a run without a deadline.
const LONGEST: Duration = Duration::from_secs(60 * 60);

/// The request for a backup.
#[derive(Clone, Copy, Debug)]
pub struct BackupRequest<'a> {
    pub file: &'a Path,
    /// The keys that can decrypt besides the operators' keys.
    pub recipients: &'a [Recipient],
    /// True to encrypt the whole backup, and false to encrypt only its secrets.
    pub encrypts_all: bool,
}

/// The user's decision whether a backup includes the data disks.
#[derive(Clone, Copy, Debug)]
pub enum DiskSnapshots<'a> {
    /// The backup takes no snapshots and no lease, so the caller's reading of the cloud is enough.
    Omit { observed: &'a Observed },
    /// The backup takes a snapshot of each data disk.
    Take {
        /// The number of finished backups whose snapshots each disk keeps, if there is a limit.
        keep: Option<usize>,
    },
}

/// A written backup.
#[derive(Clone, Debug)]
pub struct Written {
    pub taken: Taken,
    /// The parts that the backup should have, and lacks.
    pub missing: Vec<MissingPart>,
    /// The masters' report after their run, if the cluster has a repository.
    pub repository: Option<RepositoryReport>,
}

impl Written {
    /// Returns true if the backup has all that a backup can have. No backup has the volumes on root disks.
    fn is_finished(&self) -> bool {
        self.missing.iter().all(|part| matches!(part, MissingPart::Volume(_) | MissingPart::VolumeList))
    }
}

/// A part that a backup lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "part", rename_all = "snake_case")]
pub enum MissingPart {
    Applications,
    Secrets {
        why: &'static str,
    },
    Certificates,
    /// With the host name of the agent.
    Snapshot {
        agent: String,
    },
    /// A persistent volume on a root disk.
    Volume(PersistentVolume),
    /// The knowledge whether a volume is on a root disk.
    VolumeList,
}

impl fmt::Display for MissingPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Applications => f.write_str("Marathon did not answer: the backup has its state, but no list of applications"),
            Self::Secrets { why } => write!(f, "the backup lacks the secrets, the named logins and the authority: {why}"),
            Self::Certificates => f.write_str("the backup lacks any certificates of your own, since the masters differ or do not answer; see `mesostack plan`"),
            Self::Snapshot { agent } => write!(f, "the backup lacks the data disk of {agent}, which is lost or not ready; `mesostack status` says what to do"),
            Self::Volume(volume) => write!(f, "the backup lacks the {volume}, since that agent has no data disk; `mesostack status` says what to do"),
            Self::VolumeList => f.write_str("the backup may lack persistent volumes on agents without data disks, since Mesos or Marathon has not listed the volumes; see `mesostack status`"),
        }
    }
}

/// The parts of a backup that are collected before ZooKeeper's data.
#[derive(Default)]
struct Parts {
    secrets: Option<SecretsPart>,
    /// The plan that has taken the snapshots.
    snapshots: Plan,
    missing: Vec<MissingPart>,
}

/// Writes a backup. Returns `None` in a dry run with snapshots.
///
/// # Errors
/// The cluster is not in service, a snapshot was refused or has failed, ZooKeeper has no leader, the file cannot be written,
/// or the masters' run does not end.
pub async fn take_backup(
    operation: &Operation<'_>,
    request: BackupRequest<'_>,
    snapshots: DiskSnapshots<'_>,
) -> Result<Option<Written>> {
    BackupSource::check_target(request.file)?;
    let (written, report) = match snapshots {
        DiskSnapshots::Omit { observed } => {
            let writing = Box::pin(write_only_file(operation, observed, request));
            try_join(writing, Box::pin(operation.save_in_repository(observed)).map(Ok)).await?
        }
        DiskSnapshots::Take { keep } => {
            let Some((written, observed)) =
                Box::pin(take_snapshots_and_write(operation, request, keep)).await?
            else {
                return Ok(None);
            };
            // The run comes second, since a snapshot would have the copy that a run makes on the disk.
            (written, Box::pin(operation.save_in_repository(&observed)).await)
        }
    };
    let file = written.taken.file.display();
    let repository = report.map_err(|error| {
        error.wrap_err(format!("{file} is written, but the repository may lack this run"))
    })?;
    Ok(Some(Written { repository, ..written }))
}

/// Writes a backup without snapshots.
async fn write_only_file(
    operation: &Operation<'_>,
    observed: &Observed,
    request: BackupRequest<'_>,
) -> Result<Written> {
    permit::BACKUP.check_state(observed, &operation.source)?;
    let operation = &with_existing_nodes(operation, observed);
    let recipients = &recipients(operation, observed, request)?;
    // A backup without the secrets is still worth having.
    let parts = read_secrets(operation, observed, recipients).await?;
    write(operation, observed, BackupRequest { recipients, ..request }, parts).await
}

/// Lists the operators whose keys can decrypt, and the recipients of the request.
fn recipients(
    operation: &Operation<'_>,
    observed: &Observed,
    request: BackupRequest<'_>,
) -> Result<Vec<Recipient>> {
    // A missing private key is the cause if no recipient is left.
    operation.nodes()?;
    let OperatorKeys { mut recipients, warnings } = OperatorKeys::of(&operation.desired, observed);
    for warning in warnings {
        warn(operation, warning);
    }
    recipients.extend_from_slice(request.recipients);
    if recipients.is_empty() && request.encrypts_all {
        let message = "no backup was written, since no operator has a key that could decrypt it";
        return Err(UserError::new(message, "name a public key with --recipient").into());
    }
    Ok(recipients)
}

/// Returns the operation for the nodes that the cluster has, whatever the file says.
fn with_existing_nodes<'a>(operation: &Operation<'a>, observed: &Observed) -> Operation<'a> {
    Operation { desired: operation.desired.existing(observed), ..operation.clone() }
}

/// Takes a snapshot of each data disk, and writes a backup that names these snapshots.
async fn take_snapshots_and_write(
    operation: &Operation<'_>,
    request: BackupRequest<'_>,
    keep: Option<usize>,
) -> Result<Option<(Written, Observed)>> {
    let taking = operation.run(&permit::BACKUP, async |operation| {
        let mut observed = operation.observe(&operation.desired).await?;
        permit::BACKUP.check_state(&observed, &operation.source)?;
        let operation = &with_existing_nodes(operation, &observed);
        let recipients = recipients(operation, &observed, request)?;
        operation.read(observed.read_snapshot_limits(&operation.client)).await?;
        let plans = plan_backup_snapshots(&operation.desired, &observed, operation.client.now(), keep);
        check_obstacles(&plans.snapshots.obstacles(), &operation.source)?;
        let parts = read_secrets(operation, &observed, &recipients).await?;
        if let [MissingPart::Secrets { why }] = parts.missing.as_slice() {
            let message = format!("no backup was taken, since it would lack the secrets: {why}");
            return Err(UserError::new(message, "without --snapshots, a backup can lack the secrets").into());
        }
        let planned = Planned::new(&operation.desired, observed, plans.whole());
        // The output of a real backup is its result alone, for cron.
        if operation.command.is_dry_run() {
            operation.show("plan", &planned, &planned.to_string())?;
        }
        Ok(Proposal::ask("Take these snapshots?", planned, async move |confirmed, planned| {
            let request = BackupRequest { recipients: &recipients, ..request };
            Box::pin(carry_out(confirmed, &planned.observed, request, plans, parts)).await
        }))
    });
    taking.await
}

/// Makes room, takes the snapshots, writes the file, and deletes the snapshots that the new backup replaces.
async fn carry_out(
    confirmed: &Confirmed<'_>,
    observed: &Observed,
    request: BackupRequest<'_>,
    plans: BackupPlans,
    mut parts: Parts,
) -> Result<(Written, Observed)> {
    let operation = &with_existing_nodes(confirmed.operation, observed);
    let apply = async |observed: &Observed, plan: Plan| {
        if plan.is_empty() {
            Ok(())
        } else {
            confirmed.apply(Planned::new(&operation.desired, observed.clone(), plan)).await.map(drop)
        }
    };
    // A snapshot that cannot be deleted does not prevent the backup.
    let room_made = apply(observed, plans.room).await;
    flush_disks(operation, observed).await?;
    apply(observed, plans.snapshots.clone()).await?;
    let was_known = observed.snapshots.stay_on_primary_storage();
    let mut observed = operation.observe_existing().await?;
    operation.read(observed.read_snapshots(&operation.client)).await?;
    // Only a snapshot shows this setting. `status` repeats the warning, so that cron need not mail it each night.
    if observed.snapshots.stay_on_primary_storage() && !was_known {
        warn(operation, ONLY_PRIMARY_STORAGE.to_owned());
    }

    parts.snapshots = plans.snapshots;
    parts.missing.extend(plans.skipped_agents.into_iter().map(|agent| MissingPart::Snapshot { agent }));
    parts.missing.extend(left_out_volumes(operation, &observed).await?);
    let written = write(operation, &observed, request, parts).await?;
    let clean_up = if written.is_finished() { plans.end_if_complete } else { plans.end_if_incomplete };
    let cleaned_up = apply(&observed, clean_up).await.and(room_made);
    if cleaned_up.is_err() {
        warn(
            operation,
            format!("{} is written, but the clean-up of snapshots has failed", written.taken.file.display()),
        );
    }
    cleaned_up.map(|()| (written, observed))
}

/// Returns the part that each backup has: the defaults on which its applications rely.
pub(super) fn part_with_defaults(desired: &Desired, observed: &Observed) -> ClusterPart {
    let desired = desired.clone().with_safe_defaults(observed);
    ClusterPart {
        safe_defaults: desired.spec().safe_defaults.iter().map(|default| default.name().to_owned()).collect(),
        task_user: Some(marathon_user(desired.spec()).to_owned()),
        zone_id: observed.catalogue.zone.as_ref().map(|zone| zone.id.to_string()),
        ..ClusterPart::default()
    }
}

/// Lists the persistent volumes that the snapshots do not have.
async fn left_out_volumes(operation: &Operation<'_>, observed: &Observed) -> Result<Vec<MissingPart>> {
    let inventory = operation.inventory(observed);
    if !inventory.can_leave_volumes_out() {
        return Ok(Vec::new());
    }
    let nodes = operation.nodes()?;
    let reading = async { Ok(inventory.saved_volumes(&*nodes).await) };
    let Some(volumes) = operation.cancellable(OBSERVE_TIMEOUT, reading).await? else {
        return Ok(vec![MissingPart::VolumeList]);
    };
    let left_out = volumes.into_iter().filter(|one| one.state == Saving::LeftOut);
    Ok(left_out.map(|one| MissingPart::Volume(one.volume)).collect())
}

/// Asks the agents to write what they still have in memory. An agent that does not answer gets its snapshot all the same.
async fn flush_disks(operation: &Operation<'_>, observed: &Observed) -> Result<()> {
    let nodes = operation.nodes()?;
    let spec = operation.desired.spec();
    let deadline = Instant::now() + lengthened(HEALTH_TIMEOUT);
    let agents =
        operation.desired.agents(observed).into_iter().filter(|agent| observed.runs(&host_name(spec, agent)));
    let agents =
        Vec::from_iter(agents.filter_map(|agent| operation.inventory(observed).endpoint(agent).ok()));
    let flushing = stream::iter(&agents)
        .map(|at| nodes.flush_disks(at, deadline))
        .buffer_unordered(spec.parallel.nodes.into());
    operation.cancellable(OBSERVE_TIMEOUT, async { Ok(flushing.count().await) }).await.map(drop)
}

fn warn(operation: &Operation<'_>, message: String) {
    operation.listener.on_event(Event::Warning { message });
}

/// Writes the file, and warns of each part that the file lacks.
async fn write(
    operation: &Operation<'_>,
    observed: &Observed,
    request: BackupRequest<'_>,
    parts: Parts,
) -> Result<Written> {
    let Parts { secrets, snapshots, mut missing } = parts;
    let masters = operation.inventory(observed).masters()?;
    let nodes = operation.nodes()?;
    let cluster = operation.desired.cluster();
    let mut part = ClusterPart {
        public_address: observed.public_address().map(|address| address.address),
        secrets,
        ..part_with_defaults(&operation.desired, observed)
    };
    for agent in operation.desired.agents(observed) {
        let name = host_name(operation.desired.spec(), &agent);

        let data_disk =
            observed.node(cluster, &name).and_then(|node| node.data_disk).map(ToString::to_string);
        part.agents.push(SavedAgent {
            number: agent.number,
            group: agent.group,
            data_disk,
            snapshot: id_of_snapshot(&snapshots, observed, &name)?,
        });
    }
    let source =
        BackupSource { cluster, nodes: &*nodes, masters: &masters, listener: operation.listener.clone() };
    let recipients_of_file = if request.encrypts_all { request.recipients } else { &[] };
    let taken = operation
        .cancellable(LONGEST, async {
            Ok(source.write_backup(request.file, part, recipients_of_file).await?)
        })
        .await?;
    if !request.encrypts_all && own_cannot_decrypt(&operation.desired) {
        warn_of_plain_file(operation, &taken.file);
    }
    if taken.manifest.marathon.is_none() {
        missing.push(MissingPart::Applications);
    }
    if let Some(AppRestore { application, switch: Some(_), .. }) = &observed.record().app_restore {
        let advice = format!("run `mesostack restore --app {application}`, and take another backup");
        warn(
            operation,
            format!(
                "the backup can have {application} with 0 instances, since its restore is unfinished; {advice}"
            ),
        );
    }
    let changes = source.nodes.volume_changes(source.masters).await.unwrap_or_default();
    for change in changes.iter().filter(|change| change.phase.is_switching()) {
        let reason = format!("a change of its persistent volumes has stopped it: {change}");
        warn(
            operation,
            format!(
                "the backup can lack {}, since {reason}; take another backup after that change",
                change.id
            ),
        );
    }
    for part in &missing {
        warn(operation, part.to_string());
    }
    let written = Written { taken, missing, repository: None };
    if written.is_finished() {
        let running = operation.inventory(observed).masters_in_service();
        let recording = routines::record(&*nodes, &running, Routine::Backup, operation.client.now());
        if let Some(Err(error)) = operation.stop.run_until_cancelled(Box::pin(recording)).await {
            let advice = "`mesostack status` shows the cluster's health";
            warn(
                operation,
                format!(
                    "the backup is written, but the cluster has not recorded its time: {error}; {advice}"
                ),
            );
        }
    }
    Ok(written)
}

/// Returns the id of the snapshot that the plan has taken of an agent's disk, if the plan has such a step.
fn id_of_snapshot(plan: &Plan, observed: &Observed, agent: &str) -> Result<Option<String>, UserError> {
    let taken = plan.steps().iter().find_map(|step| match &step.action {
        Action::TakeSnapshot(step) if step.agent == agent => Some(&step.snapshot),
        _ => None,
    });
    let Some(taken) = taken else { return Ok(None) };
    let Some(snapshot) = observed.snapshots.of(agent).iter().find(|snapshot| snapshot.name == *taken) else {
        let message =
            format!("no backup was written, since the cloud does not list the snapshot {taken} as finished");
        return Err(UserError::new(message, "run the command again"));
    };
    Ok(Some(snapshot.id.to_string()))
}

/// Reads and encrypts the secrets, if the cluster has any.
async fn read_secrets(
    operation: &Operation<'_>,
    observed: &Observed,
    recipients: &[Recipient],
) -> Result<Parts> {
    let mut parts = Parts::default();
    let recorded = observed.protection();
    if recorded.accepted.is_empty() {
        return Ok(parts);
    }
    let lacking = |why| Ok(Parts { missing: vec![MissingPart::Secrets { why }], ..Parts::default() });
    if recipients.is_empty() {
        return lacking("no key could decrypt them; name a public key with --recipient");
    }
    let Answers { newest: Some(secrets), error: None } =
        kept_secrets::ask_masters(operation, observed, recorded).await?
    else {
        return lacking("no master with their last change has answered; `mesostack status` shows why");
    };
    let secrets = match operation.with_team_secrets(secrets, observed).await {
        Ok(all) => all,
        Err(error) if error.is::<Interrupted>() => return Err(error),
        Err(_) => return lacking("no master has answered with those of teams; `mesostack status` shows why"),
    };
    let certificates = operation.copies_of_certificates(observed).await?;
    if certificates.is_none() {
        parts.missing.push(MissingPart::Certificates);
    }
    let saved = SavedSecrets { secrets, certificates: certificates.unwrap_or_default() };
    parts.secrets = Some(SecretsPart::new(&saved, recipients).context("could not encrypt the secrets")?);
    Ok(parts)
}
