//! Creates a cluster from a backup: first the disks and the machines, then the secrets, and then ZooKeeper's data.
//!
//! A tag names the backup until the data and its applications are back. So the same command continues, and no other command changes the cluster meanwhile.

use std::{collections::BTreeMap, fmt::Write};

use mesostack_backup::{Backup, Keys, RestoreTarget, Summary, compare};
use mesostack_cluster::{
    ClusterRestore, Desired, DiskSource, Observed, plan_disk_restores, plan_restored_mark,
};
use mesostack_messages::UserError;
use mesostack_node::{
    marathon_role,
    protection::{Protection, Secrets},
};
use miette::Result;
use serde::Serialize;

use super::{
    DiskChoice, LONGEST, Prepared, RestoreRequest, Restored, all_masters, disk_choice::state_text,
    end_recovery, present_definitions, role_change, show_with_plan, volumes,
};
use crate::{
    Operation, Planned,
    apply::provide_key,
    change::{Confirmed, Proposal, permit},
    check_obstacles, kept_secrets,
};

const UNFINISHED: &str =
    "the cluster is not complete. Run the same `mesostack restore` again, and not `mesostack apply`";

/// The effects of the restore, shown before the confirmation.
#[derive(Debug, Serialize)]
struct Overview<'a> {
    backup: Summary<'a>,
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
    observed.is_new_cluster() || observed.interrupted_restore().is_some()
}

/// Creates the file's cluster with all that the backup and its snapshots have. Returns `None` if the user does not want that.
///
/// # Errors
/// The restore was refused, or did not finish. The same restore continues it.
pub async fn restore_cluster(
    operation: &Operation<'_>,
    mut request: RestoreRequest<'_>,
    keys: Keys,
    choice: &DiskChoice,
) -> Result<Option<Restored>> {
    let manifest = &request.backup.manifest;
    let mut operation = operation.clone();
    let saved =
        manifest.of_cluster.secrets.as_ref().map(|part| part.open(&keys, request.file)).transpose()?;
    for file in saved.iter().flat_map(|saved| operation.desired.spec.take_certificates(&saved.certificates)) {
        operation.command.note(&format!("{} is missing here, so the backup's copy is used", file.display()));
    }
    let help = "set `tasks.role` in the file to that role, and run the restore again. Do not apply the file first, which makes empty disks";
    role_change(request.backup, marathon_role(&operation.desired.spec), help)?;
    let protection = Protection::of_new_cluster(operation.desired.spec.security.measures);
    let secrets = protection.and(saved).map(|saved| saved.secrets);
    let restoring = operation.run(&permit::RESTORE_CLUSTER, async |operation| {
        let (planned, has_all_data) =
            Box::pin(propose(operation, &mut request, secrets.as_ref(), choice)).await?;
        Ok(Proposal::ask(
            "Create the cluster from this backup?",
            planned,
            async move |confirmed, mut planned| {
                let operation = confirmed.operation;
                provide_key(operation, &mut planned).await?;
                let restoring = Box::pin(create(confirmed, planned, request, (secrets.as_ref(), keys)));
                let (restored, observed) =
                    restoring.await.inspect_err(|_| operation.command.note(UNFINISHED))?;
                let definitions =
                    request.backup.definitions.apps.iter().chain(&request.backup.definitions.pods);
                let ids = definitions
                    .filter_map(|one| one["id"].as_str())
                    .filter(|_| has_all_data)
                    .map(str::to_owned);
                let awaited = volumes::await_applications(confirmed, &observed, &ids.collect(), None).await;
                // After an interruption the tag stays, so that the same command only waits again.
                if !operation.stop.is_cancelled() {
                    end_recovery(confirmed, observed).await?;
                }
                awaited.map(|()| restored)
            },
        ))
    });
    restoring.await
}

/// Plans and shows the restore, and allows the loss of volumes on new copies. Also returns true if each data disk gets data.
async fn propose(
    operation: &Operation<'_>,
    request: &mut RestoreRequest<'_>,
    secrets: Option<&Secrets>,
    choice: &DiskChoice,
) -> Result<(Planned, bool)> {
    let manifest = &request.backup.manifest;
    let mut desired = operation.desired.clone();
    let mut observed = operation.observe(&operation.desired).await?;
    if !needs_creation(&observed) {
        return Err(
            UserError::new("another run has created the cluster meanwhile", "run the command again").into()
        );
    }
    operation.read(observed.read_snapshots(&operation.client)).await?;
    let agents = manifest
        .of_cluster
        .agents
        .iter()
        .map(|one| (format!("{}-agent-{}", desired.cluster(), one.number), one.group.clone()));
    let backup = format!("{} from {:.0}", manifest.cluster, manifest.created);
    desired.restore_mut().cluster = Some(ClusterRestore { backup, agents: agents.collect() });
    let first = Protection::of_new_cluster(desired.spec.security.measures);
    desired.changes.protection = first.zip(secrets).map(|(first, secrets)| {
        let (logins, task_secrets) = secrets.changes();
        Protection { logins, task_secrets, ..first }
    });
    let disks = choice.for_cluster(&desired, &observed, manifest)?;
    let overview = Overview {
        backup: Summary::of(manifest),
        disks: &disks,
        not_returned: not_returned(&desired, request.backup, secrets.is_some()),
        continues: observed.interrupted_restore().is_some(),
        has_secrets: secrets.is_some(),
    };
    let text = overview.text(&observed, &manifest.cluster, desired.cluster());
    // Marathon destroys the volumes that the backup does not know. On a new copy of a snapshot, that loses nothing.
    let wanted = desired.with_existing_agents(&observed);
    let is_unused = |agent: &String| {
        wanted.machine(agent).is_none() || matches!(disks.get(agent), Some(DiskSource::Snapshot(_)))
    };
    let has_only_copies = observed.is_new_cluster() && observed.data_disks.by_agent.keys().all(is_unused);
    request.destroy_volumes |= has_only_copies;
    let has_all_data = !disks.is_empty() && disks.values().all(|source| *source != DiskSource::Empty);
    desired.restore_mut().disks.clone_from(&disks);
    let plan = plan_disk_restores(&desired, &mut observed);
    let planned = Planned::new(&desired, observed, plan);
    check_obstacles(&planned.plan.obstacles, &operation.source)?;
    show_with_plan(operation, "restore_cluster", &planned, (&overview, &text))?;
    Ok((planned, has_all_data))
}

/// Carries out the plan, and gives the masters the secrets and ZooKeeper's data.
async fn create(
    confirmed: &Confirmed<'_>,
    planned: Planned,
    request: RestoreRequest<'_>,
    (secrets, keys): (Option<&Secrets>, Keys),
) -> Result<(Restored, Observed)> {
    let operation = confirmed.operation;
    let nodes = confirmed.operation.nodes()?;
    let planned = Box::pin(kept_secrets::give_to_new_masters(confirmed, planned, secrets)).await?;
    let filling = async |listener| {
        let target =
            RestoreTarget { nodes: &*nodes, masters: &all_masters(operation, &planned.observed)?, listener };
        // Otherwise the volumes on the disks are checked before Marathon gets its data.
        let may_begin = request.destroy_volumes;
        operation
            .cancellable(LONGEST, async {
                Ok(target
                    .fill_new_masters_from(request.backup.file(request.file)?, keys.clone(), may_begin)
                    .await?)
            })
            .await
    };
    let has_data = planned.observed.record().has_restored_data()
        || secrets.is_some() && confirmed.with_journal(filling).await?;
    confirmed.apply(planned).await?;
    if !has_data {
        let (Planned { observed, .. }, prepared) = Box::pin(Prepared::new(operation, request, keys)).await?;
        let replacing = async |listener| prepared.replace_data(operation, &observed, listener).await;
        let restored = Box::pin(confirmed.with_journal(replacing)).await?;
        let mark = plan_restored_mark(&operation.desired, &observed);
        confirmed.apply(Planned::new(&operation.desired, observed, mark)).await?;
        return Ok((restored, operation.observe_existing().await?));
    }
    let observed = operation.observe_existing().await?;
    let masters = all_masters(operation, &observed)?;
    let present =
        operation.cancellable(LONGEST, async { Ok(present_definitions(&*nodes, &masters).await) }).await?;
    let present = present.ok_or_else(|| {
        UserError::new("the restored Marathon does not answer", "`mesostack status` shows why")
    })?;
    let missing = compare(&present, &request.backup.definitions).missing;
    if missing.is_empty() {
        return Ok((Restored::of(operation, request, None), observed));
    }
    end_recovery(confirmed, observed).await?;
    Err(UserError::new(
        format!("the restored Marathon lacks {}", missing.join(", ")),
        "--apps-only sends these applications",
    )
    .into())
}

fn not_returned(desired: &Desired, backup: &Backup, has_secrets: bool) -> Vec<String> {
    let part = &backup.manifest.of_cluster;
    let address = part.public_address.map(|address| format!(" {address}")).unwrap_or_default();
    let advice = if backup.manifest.cluster == desired.cluster() {
        "Write the new address into DNS and into login files, or first set network.public_address"
    } else {
        "Copies of the login files need the new address"
    };
    let address = format!("the public address{address}. {advice}");
    let all = [
        (
            part.public_address.is_none() || part.public_address != desired.spec.network.public_address,
            address.as_str(),
        ),
        (!has_secrets, "the secrets of applications, the named logins and the certificate authority"),
        (
            part.agents.is_empty(),
            "deleted data disks, since the backup names no agents. `mesostack restore --disk` can follow",
        ),
        (true, "the password of the login mesos, and the nodes' host keys"),
        (true, "the files on root disks, and the quotas, weights and maintenance schedules of Mesos"),
    ];
    all.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned()).collect()
}

impl Overview<'_> {
    fn text(&self, observed: &Observed, original: &str, cluster: &str) -> String {
        let mut text = self.backup.text();
        let _ = writeln!(
            text,
            "{} cluster {cluster} from this backup",
            if self.continues { "continues to create" } else { "creates" }
        );
        for (agent, source) in self.disks {
            let _ = writeln!(text, "  {agent} {}", state_text(observed, source));
            let newest = observed.snapshots.of(&agent.replacen(cluster, original, 1)).first();
            if let Some(newest) =
                newest.filter(|newest| matches!(source, DiskSource::Snapshot(chosen) if chosen != *newest))
            {
                let _ = writeln!(text, "    --snapshot {} has newer data, from {}", newest.id, newest.time());
            }
        }
        text.extend(self.not_returned.iter().map(|what| format!("  does not return: {what}\n")));
        if self.has_secrets {
            text.push_str("! the named logins, the secrets and the authority return as the backup has them, even if they were removed or revoked \
                 since. Whoever has known these values can use them again, until you remove them or run `mesostack rotate --revoke`\n");
        }
        if original != cluster {
            let _ = writeln!(
                text,
                "! cluster {} is not changed, but the copies of its applications reach the same outside services, with the same secrets",
                original.escape_debug()
            );
        }
        text
    }
}
