//! Creates a cluster from a backup: first the disks and the machines, then the secrets, and then ZooKeeper's data.
//!
//! A tag names the backup until the data and its applications are back. So the same command continues, and no other command changes the cluster meanwhile.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
};

use mesostack_backup::{Backup, Filling, Keys, Manifest, Summary, compare, restore::RestoreTarget};
use mesostack_cluster::{
    ClusterRestore, Desired, DiskSource, Observed, Request, Restore, planner::plan_restored_mark,
};
use mesostack_config::{NodeName, SafeDefault};
use mesostack_messages::UserError;
use mesostack_node::{
    marathon_role,
    protection::{ChangeCounts, Protection, Secrets},
};
use miette::Result;
use serde::Serialize;

use super::{
    DiskChoice, LONGEST, Prepared, RestoreRequest, Restored, all_masters, checked_plan,
    disk_choice::state_text,
    end_recovery,
    from_repository::{Applications, RunOverview, RunRequest},
    present_definitions, role_change, show_with_plan,
    start::start_without_data,
    volumes,
};
use crate::{
    change::{Confirmed, Planned, Proposal, permit},
    check_obstacles,
    commands::apply::provide_key,
    kept_secrets,
    node_requests::Services,
    operation::Operation,
};

const UNFINISHED: &str =
    "the cluster is not complete. Run the same `mesostack restore` again, and not `mesostack apply`";

/// The effects of the restore, shown before the confirmation.
#[derive(Debug, Serialize)]
struct Overview<'a> {
    backup: Summary<'a>,
    /// The contents of the run, if the backup is made of one in the repository.
    #[serde(skip_serializing_if = "Option::is_none")]
    run: Option<RunOverview<'a>>,
    /// The sources of the data disks, by the host names of their agents.
    disks: &'a BTreeMap<String, DiskSource>,
    /// Texts on what the new cluster lacks.
    not_returned: Vec<String>,
    /// True if an earlier restore was interrupted.
    continues: bool,
    /// True if the logins, the secrets and the authority return as the backup has them.
    #[serde(skip)]
    has_secrets: bool,
}

/// Returns true if a restore has to create the cluster, or to finish its creation.
pub fn needs_creation(observed: &Observed) -> bool {
    observed.is_new_cluster() || observed.record().interrupted_restore.is_some()
}

/// Creates the file's cluster with all that the backup and its snapshots have. Returns `None` if the user does not want that.
///
/// # Errors
/// The restore was refused, or did not finish. The same restore continues it.
pub async fn restore_cluster(
    operation: &Operation<'_>,
    request: RestoreRequest<'_>,
    keys: Keys,
    choice: &DiskChoice,
    applications: Applications,
) -> Result<Option<Restored>> {
    restore_from(operation, request, keys, Origin::Zone { choice, applications }).await
}

/// The place of the volumes' data.
#[derive(Clone, Copy, Debug)]
pub(super) enum Origin<'a> {
    /// Snapshots and kept disks. Marathon's state names their volumes, and Marathon starts its tasks at once.
    Zone {
        choice: &'a DiskChoice,
        applications: Applications,
    },
    Repository(RunRequest<'a>),
}

pub(super) async fn restore_from(
    operation: &Operation<'_>,
    request: RestoreRequest<'_>,
    keys: Keys,
    origin: Origin<'_>,
) -> Result<Option<Restored>> {
    let manifest = &request.backup.manifest;
    let mut operation = operation.clone();
    let saved =
        manifest.of_cluster.secrets.as_ref().map(|part| part.open(&keys, request.file)).transpose()?;
    if let Some(saved) = &saved {
        for file in operation.desired.take_certificates(&saved.certificates) {
            operation
                .command
                .note(&format!("{} is missing here, so the backup's copy is used", file.display()));
        }
    }
    let help = "set `tasks.role` in the file to that role, and run the restore again. Do not apply the file first, which makes empty disks";
    role_change(request.backup, marathon_role(operation.desired.spec()), help)?;
    let protection = Protection::of_new_cluster(operation.desired.spec().security.measures);
    let secrets = if protection.has_secrets() { saved.map(|saved| saved.secrets) } else { None };
    let restoring = operation.run(&permit::RESTORE_CLUSTER, async |operation| {
        let Proposed { planned, has_only_copies, has_all_data } =
            Box::pin(propose(operation, request.backup, secrets.as_ref(), origin)).await?;
        // Marathon destroys the volumes that the backup does not know. On a new copy of a snapshot, that loses nothing.
        let request =
            RestoreRequest { destroy_volumes: request.destroy_volumes || has_only_copies, ..request };
        let question = "Create the cluster from this backup?";
        Ok(Proposal::ask(question, planned, async move |confirmed, mut planned| {
            let operation = confirmed.operation;
            provide_key(operation, &mut planned).await?;
            let creating = Box::pin(create(confirmed, planned, request, secrets.as_ref(), keys));
            let Created { restored, observed } =
                creating.await.inspect_err(|_| operation.command.note(UNFINISHED))?;
            let awaited = match origin {
                Origin::Zone { choice, .. } => {
                    if choice.empty {
                        Box::pin(start_without_data(confirmed, &observed))
                            .await
                            .inspect_err(|_| operation.command.note(UNFINISHED))?;
                    }
                    let awaited_ids =
                        if has_all_data { application_ids(request.backup) } else { BTreeSet::new() };
                    volumes::await_applications(confirmed, &observed, &awaited_ids, None).await
                }
                Origin::Repository(run) => {
                    Box::pin(run.fill(confirmed, &observed))
                        .await
                        .inspect_err(|_| operation.command.note(UNFINISHED))?;
                    Box::pin(run.start_if_wanted(confirmed, &observed)).await
                }
            };
            // After an interruption the tag stays, so that the same command only waits again.
            if !operation.stop.is_cancelled() {
                end_recovery(confirmed, observed).await?;
            }
            awaited.map(|()| restored)
        }))
    });
    restoring.await
}

/// Lists the ids of a backup's applications and pods.
fn application_ids(backup: &Backup) -> BTreeSet<String> {
    let definitions = backup.definitions.apps.iter().chain(&backup.definitions.pods);
    definitions.filter_map(|definition| definition["id"].as_str()).map(str::to_owned).collect()
}

/// A restore that was planned and shown.
struct Proposed {
    planned: Planned,
    /// True if the cluster is new, and no agent gets a disk that exists already.
    has_only_copies: bool,
    /// True if there are data disks, and each of them gets data.
    has_all_data: bool,
}

/// Plans and shows the restore. Changes nothing.
async fn propose(
    operation: &Operation<'_>,
    backup: &Backup,
    secrets: Option<&Secrets>,
    origin: Origin<'_>,
) -> Result<Proposed> {
    let manifest = &backup.manifest;
    let mut observed = operation.observe(&operation.desired).await?;
    if !needs_creation(&observed) {
        return Err(
            UserError::new("another run has created the cluster meanwhile", "run the command again").into()
        );
    }
    operation.read(observed.read_snapshots(&operation.client)).await?;
    let desired = with_backup(operation.desired.clone(), manifest, secrets);
    super::check_default_user(backup, &desired, &observed)?;
    let (disks, run) = match origin {
        Origin::Zone { choice, applications } => {
            let disks = choice.for_cluster(&desired, &observed, manifest)?;
            if applications == Applications::Hold && !choice.empty {
                check_original_is_gone(&desired, &observed, manifest)?;
            }
            (disks, None)
        }
        Origin::Repository(request) => {
            request.check(operation, &observed)?;
            (BTreeMap::new(), Some(request.overview()))
        }
    };

    let has_secrets = secrets.is_some();
    let overview = Overview {
        backup: Summary::of(manifest),
        disks: &disks,
        not_returned: not_returned(&desired.with_existing_agents(&observed), backup, has_secrets, origin),
        run,
        continues: observed.record().interrupted_restore.is_some(),
        has_secrets,
    };
    let text = overview.text(&observed, &manifest.cluster, desired.cluster());

    let wanted = desired.with_existing_agents(&observed);
    let is_unused = |agent: &String| {
        wanted.machine(agent).is_none() || matches!(disks.get(agent), Some(DiskSource::Snapshot(_)))
    };
    let has_only_copies = observed.is_new_cluster() && observed.data_disks.by_agent.keys().all(is_unused);
    let has_all_data = !disks.is_empty() && disks.values().all(|source| *source != DiskSource::Empty);

    let request = Request::RestoreCluster(Restore { disks: disks.clone(), ..desired.restore().clone() });
    let planned = Planned::with_image(&desired.with_request(request), observed, None);
    check_obstacles(&planned.plan().obstacles(), &operation.source)?;
    show_with_plan(operation, "restore_cluster", &planned, &overview, &text)?;
    Ok(Proposed { planned, has_only_copies, has_all_data })
}

/// Refuses a copy whose original may still run. No zone has two clusters of one name, so only then is the original known to be gone.
fn check_original_is_gone(
    desired: &Desired,
    observed: &Observed,
    manifest: &Manifest,
) -> Result<(), UserError> {
    let zones = manifest.of_cluster.zone_id.as_ref().zip(observed.catalogue.zone.as_ref());
    let is_same_zone = zones.is_none_or(|(earlier, present)| earlier == present.id.as_str());
    if (is_same_zone && manifest.cluster == desired.cluster())
        || observed.record().interrupted_restore.is_some()
    {
        return Ok(());
    }
    Err(UserError::new(
        format!(
            "cluster {} may still run, and the copies of its applications would start at once, with its secrets",
            manifest.cluster.escape_debug()
        ),
        "nothing was changed. Add --start if these copies may run. A restore with --repository starts nothing unless you say so",
    ))
}

/// Adds the backup's agents, and the numbers of changes of its secrets, to the file's cluster.
fn with_backup(mut desired: Desired, manifest: &Manifest, secrets: Option<&Secrets>) -> Desired {
    let agents = manifest
        .of_cluster
        .agents
        .iter()
        .map(|saved| (NodeName::agent(saved.number).host_name(desired.cluster()), saved.group.clone()));
    let backup = format!("{} from {:.0}", manifest.cluster, manifest.created);
    let safe_defaults = manifest.of_cluster.safe_defaults.iter().filter_map(|name| SafeDefault::named(name));
    let cluster =
        Some(ClusterRestore { backup, agents: agents.collect(), safe_defaults: safe_defaults.collect() });
    let first = Protection::of_new_cluster(desired.spec().security.measures);
    desired.changes_mut().protection = secrets.filter(|_| first.has_secrets()).map(|secrets| {
        let ChangeCounts { logins, task_secrets } = secrets.changes();
        Protection { logins, task_secrets, ..first }
    });
    desired.with_request(Request::RestoreCluster(Restore { cluster, ..Restore::default() }))
}

/// A cluster that has the data of the backup.
struct Created {
    restored: Restored,
    observed: Observed,
}

/// Carries out the plan, and gives the masters the secrets and ZooKeeper's data.
async fn create(
    confirmed: &Confirmed<'_>,
    planned: Planned,
    request: RestoreRequest<'_>,
    secrets: Option<&Secrets>,
    keys: Keys,
) -> Result<Created> {
    let operation = confirmed.operation;
    let nodes = operation.nodes()?;
    let planned = Box::pin(kept_secrets::give_to_new_masters(confirmed, planned, secrets)).await?;
    let mut has_data = planned.observed.record().has_restored_data;
    // Only with secrets do the masters' machines run by now.
    if !has_data && secrets.is_some() {
        // Unless volumes may be destroyed, those on the disks are checked before Marathon gets its data.
        let filling = if request.destroy_volumes { Filling::BeginOrContinue } else { Filling::OnlyContinue };
        let fill = async |listener| {
            let masters = all_masters(operation, &planned.observed)?;
            let target = RestoreTarget { nodes: &*nodes, masters: &masters, listener };
            let giving = async {
                let file = request.backup.file(request.file)?;
                Ok(target.give_first_data(file, keys.clone(), filling).await?)
            };
            operation.cancellable(LONGEST, giving).await
        };
        has_data = confirmed.with_journal(fill).await?;
    }
    confirmed.apply(planned).await?;
    if has_data {
        Box::pin(finish_first_start(confirmed, &*nodes, request)).await
    } else {
        Box::pin(replace_empty_data(confirmed, request, keys)).await
    }
}

/// Restores ZooKeeper's data on masters that have started without it, and records that in a tag.
async fn replace_empty_data(
    confirmed: &Confirmed<'_>,
    request: RestoreRequest<'_>,
    keys: Keys,
) -> Result<Created> {
    let operation = confirmed.operation;
    let observed = Box::pin(checked_plan(operation)).await?.observed;
    let prepared = Box::pin(Prepared::new(operation, &observed, request, keys)).await?;
    let replacing = async |listener| prepared.replace_data(operation, &observed, listener).await;
    let restored = Box::pin(confirmed.with_journal(replacing)).await?;
    let mark = plan_restored_mark(&operation.desired, &observed);
    confirmed.apply(Planned::new(&operation.desired, observed, mark)).await?;
    Ok(Created { restored, observed: operation.observe_existing().await? })
}

/// Deletes Marathon's old versions, and checks that Marathon has the backup's applications.
///
/// If some are missing, ends the restore, so that `--apps-only` can follow.
async fn finish_first_start(
    confirmed: &Confirmed<'_>,
    nodes: &dyn Services,
    request: RestoreRequest<'_>,
) -> Result<Created> {
    let operation = confirmed.operation;
    let observed = operation.observe_existing().await?;
    let masters = all_masters(operation, &observed)?;
    let finish = async |listener| {
        let target = RestoreTarget { nodes, masters: &masters, listener };
        operation.cancellable(LONGEST, async { Ok(target.finish_first_start().await?) }).await
    };
    confirmed.with_journal(finish).await?;
    let present =
        operation.cancellable(LONGEST, async { Ok(present_definitions(nodes, &masters).await) }).await?;
    let present = present.ok_or_else(|| {
        UserError::new("the restored Marathon does not answer", "`mesostack status` shows why")
    })?;
    let missing = compare(&present, &request.backup.definitions).missing;
    if missing.is_empty() {
        return Ok(Created { restored: Restored::of(operation, request, None), observed });
    }
    end_recovery(confirmed, observed).await?;
    Err(UserError::new(
        format!("the restored Marathon lacks {}", missing.join(", ")),
        "--apps-only sends these applications",
    )
    .into())
}

fn not_returned(desired: &Desired, backup: &Backup, has_secrets: bool, origin: Origin<'_>) -> Vec<String> {
    let part = &backup.manifest.of_cluster;
    let mut texts = Vec::new();
    if desired.spec().shared_network.is_some() {
        texts.push("the masters' addresses. Write the new ones into DNS and into login files".to_owned());
    } else if part.public_address.is_none() || part.public_address != desired.spec().network.public_address {
        let address = part.public_address.map(|address| format!(" {address}")).unwrap_or_default();
        let advice = if backup.manifest.cluster == desired.cluster() {
            "Write the new address into DNS and into login files, or first set network.public_address"
        } else {
            "Copies of the login files need the new address"
        };
        texts.push(format!("the public address{address}. {advice}"));
    }
    if !has_secrets {
        texts.push("the secrets of applications, the named logins and the certificate authority".to_owned());
    }
    if matches!(origin, Origin::Repository(_)) {
        texts.push(
            "the earlier versions of definitions, and the volumes of caches and of other frameworks"
                .to_owned(),
        );
    } else if part.agents.is_empty() {
        texts.push(
            "deleted data disks, since the backup names no agents. `mesostack restore --disk` can follow"
                .to_owned(),
        );
    }
    texts.push("the password of the login mesos, and the nodes' host keys".to_owned());
    texts.push(
        "the files on root disks, and the quotas, weights and maintenance schedules of Mesos".to_owned(),
    );
    texts
}

impl Overview<'_> {
    fn text(&self, observed: &Observed, original: &str, cluster: &str) -> String {
        let mut text = self.run.as_ref().map_or_else(|| self.backup.text(), RunOverview::text);
        let _ = writeln!(
            text,
            "{} cluster {cluster} from this backup",
            if self.continues { "continues to create" } else { "creates" }
        );
        for (agent, source) in self.disks {
            let _ = writeln!(text, "  {agent} {}", state_text(observed, source));
            if let DiskSource::Snapshot(chosen) = source
                && let Some(node) = NodeName::of_host(cluster, agent)
                && let Some(newest) = observed.snapshots.of(&node.host_name(original)).first()
                && newest != chosen
            {
                let _ = writeln!(text, "    --snapshot {} has newer data, from {}", newest.id, newest.time());
            }
        }
        text.extend(self.not_returned.iter().map(|what| format!("  does not return: {what}\n")));
        if self.has_secrets {
            text.push_str("! the named logins, the secrets and the authority return as the backup has them, even if they were removed or revoked \
                 since. Whoever has known these values can use them again, until you remove them or run `mesostack rotate --revoke`\n");
        }
        if original != cluster && self.run.is_none() {
            let _ = writeln!(
                text,
                "! cluster {} is not changed, but the copies of its applications reach the same outside services, with the same secrets",
                original.escape_debug()
            );
        }
        text
    }
}
