//! Takes a backup of the whole cluster: ZooKeeper's data, the secrets, and on request snapshots of the data disks.
//!
//! Only snapshots change the cloud, so a backup without snapshots takes no lease.

use std::{path::Path, time::Duration};

use futures::{StreamExt, stream};
use mesostack_apps::backup::{
    BackupSource, ClusterPart, Recipient, SavedAgent, SavedSecrets, SecretsPart, Taken,
};
use mesostack_cluster::{Action, Observed, Plan, plan_backup_snapshots};
use mesostack_config::CertificateCopies;
use mesostack_messages::{ErrorContext, UserError, events::Event};
use mesostack_node::host_name;
use miette::Result;
use tokio::time::Instant;

use crate::{
    HEALTH_TIMEOUT, OBSERVE_TIMEOUT, Operation, Planned, change::Proposal, check_obstacles, kept_secrets,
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

/// Writes a backup without snapshots.
///
/// # Errors
/// ZooKeeper has no leader, or the file cannot be written.
pub async fn backup(
    operation: &Operation<'_>,
    observed: &Observed,
    request: BackupRequest<'_>,
) -> Result<Taken> {
    let recipients = recipients(operation, observed, request)?;
    // A backup without the secrets is still worth having.
    let secrets = secrets_part(operation, observed, &recipients).await?.unwrap_or_else(|why| {
        warn(operation, format!("the backup lacks the secrets, the named logins and the authority: {why}"));
        None
    });
    write(
        operation,
        observed,
        BackupRequest { recipients: &recipients, ..request },
        (secrets, &Plan::default()),
    )
    .await
}

/// Takes a snapshot of each data disk, and writes a backup that names these snapshots. Then deletes the snapshots of earlier backups
/// beyond `keep`. Returns `None` in a dry run.
///
/// # Errors
/// The plan was refused, a snapshot has failed, or [`backup`] would fail.
pub async fn backup_with_snapshots(
    operation: &Operation<'_>,
    request: BackupRequest<'_>,
    keep: Option<usize>,
) -> Result<Option<Taken>> {
    BackupSource::check_target(request.file)?;
    let taking = operation.run(async |operation| {
        let (desired, client) = (&operation.desired, &operation.client);
        let mut observed = operation.observe(desired).await?;
        let recipients = recipients(operation, &observed, request)?;
        operation.read(observed.read_snapshot_limits(client)).await?;
        let plan = plan_backup_snapshots(desired, &observed, client.now(), keep);
        check_obstacles(&plan.obstacles, &operation.source)?;
        // This backup can take the place of an earlier complete backup.
        let secrets = secrets_part(operation, &observed, &recipients).await?.map_err(|why| {
            UserError::new(
                format!("no backup was taken, since it would lack the secrets: {why}"),
                "without --snapshots, a backup can lack the secrets",
            )
        })?;
        let planned = Planned::new(desired, observed, plan);
        // The output of a real backup is its result alone, for cron.
        if operation.command.is_dry_run() {
            operation.show("plan", &planned, &planned.to_string())?;
        }
        Ok(Proposal::ask("Take these snapshots?", planned, async move |confirmed, mut planned| {
            let (operation, mut deletions) = (confirmed.operation, planned.clone());
            (planned.plan.steps, deletions.plan.steps) = planned
                .plan
                .steps
                .into_iter()
                .partition(|step| matches!(step.action, Action::TakeSnapshot(_)));
            flush_disks(operation, &planned.observed).await?;
            confirmed.apply(planned.clone()).await?;
            let mut observed = operation.observe_existing().await?;
            operation.read(observed.read_snapshots(&operation.client)).await?;
            let taken = write(
                operation,
                &observed,
                BackupRequest { recipients: &recipients, ..request },
                (secrets, &planned.plan),
            )
            .await?;
            if !deletions.plan.is_empty() {
                confirmed.apply(deletions).await?;
            }
            Ok(taken)
        }))
    });
    taking.await
}

/// Asks the agents to write what they still have in memory. An agent that does not answer gets its snapshot all the same.
async fn flush_disks(operation: &Operation<'_>, observed: &Observed) -> Result<()> {
    let (nodes, spec, deadline) =
        (operation.nodes()?, &operation.desired.spec, Instant::now() + HEALTH_TIMEOUT);
    let agents =
        operation.desired.agents(observed).into_iter().filter(|agent| observed.runs(&host_name(spec, agent)));
    let agents =
        agents.map(|agent| operation.inventory(observed).endpoint(agent)).collect::<Result<Vec<_>>>()?;
    let flushing = stream::iter(&agents)
        .map(|at| nodes.flush_disks(at, deadline))
        .buffer_unordered(spec.parallel.nodes.into());
    operation.cancellable(OBSERVE_TIMEOUT, async { Ok(flushing.count().await) }).await.map(drop)
}

/// Lists the operators whose keys can decrypt, and the recipients of the request.
fn recipients(
    operation: &Operation<'_>,
    observed: &Observed,
    request: BackupRequest<'_>,
) -> Result<Vec<Recipient>> {
    let (operators, recorded) = (&operation.desired.spec.access.operators, observed.record().operators());
    let keys = operators.iter().map(|one| (one.name.as_str(), one.key().map(ToString::to_string)));
    let shared = operation
        .desired
        .key
        .iter()
        .filter(|_| recorded.is_empty())
        .map(|key| ("access.private_key", Some(key.public.clone())));
    let mut recipients = Vec::new();
    for (name, key) in keys.chain(shared) {
        let why = match key
            .map(|key| (recorded.is_empty() || recorded.has_key(&key), Recipient::new(name, &key)))
        {
            Some((true, Some(recipient))) => {
                recipients.push(recipient);
                continue;
            }
            Some((true, None)) => {
                format!("only {} can decrypt; --recipient names another key", Recipient::KINDS)
            }
            // An outdated file must not give the secrets to a removed operator.
            Some((false, _)) => {
                "the cluster does not admit that key; get the team's present mesostack.toml".to_owned()
            }
            None => "the file of that key cannot be read; `mesostack validate` says why".to_owned(),
        };
        warn(operation, format!("the backup is not encrypted to a key of {name}: {why}"));
    }
    recipients.extend_from_slice(request.recipients);
    if recipients.is_empty() && request.encrypts_all {
        let message = "no backup was written, since no operator has a key that could decrypt it";
        return Err(UserError::new(message, "name a public key with --recipient").into());
    }
    Ok(recipients)
}

fn warn(operation: &Operation<'_>, message: String) {
    operation.listener.on_event(Event::Warning { message });
}

/// Writes the file, with the snapshots that `plan` has taken.
async fn write(
    operation: &Operation<'_>,
    observed: &Observed,
    request: BackupRequest<'_>,
    (secrets, plan): (Option<SecretsPart>, &Plan),
) -> Result<Taken> {
    let (masters, nodes, cluster) =
        (operation.inventory(observed).masters()?, operation.nodes()?, operation.desired.cluster());
    let mut part = ClusterPart {
        public_address: observed.public_address().map(|address| address.address),
        agents: Vec::new(),
        secrets,
    };
    for agent in operation.desired.existing(observed).agents(observed) {
        let name = host_name(&operation.desired.spec, &agent);
        let taken = plan.steps.iter().find_map(|step| match &step.action {
            Action::TakeSnapshot(step) if step.agent == name => Some(&step.snapshot),
            _ => None,
        });
        let snapshot = taken.map(|taken| {
            let found = observed.snapshots.of(&name).iter().find(|one| one.name == *taken);
            let message = format!(
                "no backup was written, since the cloud does not list the snapshot {taken} as finished"
            );
            found
                .map(|one| one.id.to_string())
                .ok_or_else(|| UserError::new(message, "run the command again"))
        });
        let data_disk = observed.node(cluster, &name).and_then(|node| node.data_disk).map(str::to_owned);
        part.agents.push(SavedAgent {
            number: agent.number,
            group: agent.group,
            data_disk,
            snapshot: snapshot.transpose()?,
        });
    }
    let source =
        BackupSource { cluster, nodes: &*nodes, masters: &masters, listener: operation.listener.clone() };
    let of_whole = if request.encrypts_all { request.recipients } else { &[] };
    operation.cancellable(LONGEST, async { Ok(source.take_with(request.file, part, of_whole).await?) }).await
}

/// Reads and encrypts the secrets, if the cluster has any. The inner error says why they cannot be saved.
async fn secrets_part(
    operation: &Operation<'_>,
    observed: &Observed,
    recipients: &[Recipient],
) -> Result<Result<Option<SecretsPart>, &'static str>> {
    let Some(recorded) = observed.protection().filter(|now| !now.accepted.is_empty()) else {
        return Ok(Ok(None));
    };
    if recipients.is_empty() {
        return Ok(Err("no key could decrypt them; name a public key with --recipient"));
    }
    let (Some(secrets), None) = kept_secrets::ask_masters(operation, observed, recorded, "").await? else {
        return Ok(Err("no master with their last change has answered; `mesostack status` shows why"));
    };
    let certificates = operation.copies_of_certificates(observed).await?.unwrap_or_else(|| {
        warn(operation, "the backup lacks any certificates of your own, since the masters differ or do not answer; see `mesostack plan`".to_owned());
        CertificateCopies::default()
    });
    let part = SecretsPart::new(&SavedSecrets { secrets, certificates }, recipients)
        .context("could not encrypt the secrets")?;
    Ok(Ok(Some(part)))
}
