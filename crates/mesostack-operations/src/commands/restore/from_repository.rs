//! Creates a cluster from a run in the repository.
//!
//! The new masters get the secrets and ZooKeeper's data as from a backup, but without Marathon's state. Marathon then gets each
//! definition without instances, and new volumes on whichever agents have room. So the new cluster can have other agents and disks.

use std::{collections::BTreeSet, fmt::Write, path::Path};

use jiff::Timestamp;
use mesos::StoredDefinitions;
use mesostack_backup::{Keys, held, repository::SavedRun};
use mesostack_cluster::Observed;
use mesostack_messages::{UserError, counted, events::Steps, first_few, time_text};
use mesostack_node::{
    has_role, one_line,
    repository::{MastersRequest, SavedInstance},
};
use miette::Result;
use serde::Serialize;
use serde_json::Value;

use super::{
    LONGEST, RestoreRequest, Restored,
    cluster::{Origin, restore_from},
    definitions::RunningMarathon,
    start::start,
};
use crate::{OBSERVE_TIMEOUT, change::Confirmed, operation::Operation};

/// The user's word on whether the copies of the applications may run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Applications {
    Start,
    Hold,
}

/// The request for a new cluster from the repository.
#[derive(Clone, Copy, Debug)]
pub struct RunRequest<'a> {
    pub run: &'a SavedRun<'a>,
    pub applications: Applications,
    /// True if an instance without a copy may start on empty volumes, and an application whose copy cannot be fetched may be left out.
    pub allows_empty: bool,
}

/// The contents of the run, shown before the confirmation.
#[derive(Debug, Serialize)]
pub struct RunOverview<'a> {
    cluster: &'a str,
    zone: &'a str,
    folder: &'a str,
    time: Timestamp,
    definitions: usize,
    instances: &'a [SavedInstance],
    spare_instances: &'a [SavedInstance],
    applications: Applications,
    #[serde(skip)]
    secrets: String,
}

/// Returns the time of the run from which an interrupted restore has begun to create the cluster.
pub fn time_of_interrupted_restore(observed: &Observed) -> Option<Timestamp> {
    observed.record().interrupted_restore.as_ref()?.rsplit(' ').next()?.parse().ok()
}

/// Returns true if the zone has no image for the file's nodes.
///
/// # Errors
/// The cloud does not answer.
pub async fn lacks_image(operation: &Operation<'_>) -> Result<bool> {
    Ok(operation.observe(&operation.desired).await?.catalogue.template.is_none())
}

/// Creates the file's cluster with all that the run has. Returns `None` if the user does not want that.
///
/// # Errors
/// The restore was refused, or did not finish. The same restore continues it.
pub async fn restore_run(operation: &Operation<'_>, request: RunRequest<'_>) -> Result<Option<Restored>> {
    let mut keys = Keys::default();
    let backup = request.run.backup_of_new_cluster(&mut keys)?;
    // All disks are new, so Marathon finds no volume that it could destroy.
    let of_backup = RestoreRequest {
        file: Path::new(&request.run.source.folder),
        backup: &backup,
        folder: Path::new(""),
        destroy_volumes: true,
    };
    let restored = Box::pin(restore_from(operation, of_backup, keys, Origin::Repository(request))).await?;
    Ok(restored.map(|restored| Restored {
        applications: Some(request.run.definitions.apps.len() as u64),
        ..restored
    }))
}

impl<'a> RunRequest<'a> {
    /// Checks what needs no image. Changes nothing.
    ///
    /// # Errors
    /// An instance has no copy, the file's cluster can have no volumes, or the zone has data disks of such a cluster.
    pub fn check(self, operation: &Operation<'_>, observed: &Observed) -> Result<(), UserError> {
        let lacking = self.run.instances.iter().filter(|instance| instance.copy.is_none());
        let lacking = BTreeSet::from_iter(lacking.map(|instance| one_line(&instance.application)));
        if !lacking.is_empty() && !self.allows_empty {
            return Err(UserError::new(
                format!(
                    "the run of {} lacks the volumes of {}",
                    time_text(self.run.time),
                    first_few(&Vec::from_iter(lacking), 10)
                ),
                "nothing was changed. --before chooses an earlier run, and --empty lets these instances start on empty volumes",
            ));
        }
        let mut definitions = self.run.definitions.apps.iter().chain(&self.run.definitions.pods);
        if !has_role(operation.desired.spec())
            && definitions.any(|one| !StoredDefinitions::volume_sizes(one).is_empty())
        {
            let message = "the run has applications with persistent volumes, and the file gives Marathon no role for them";
            return Err(UserError::new(
                message,
                "nothing was changed. Give the file the section [tasks] that the cluster had",
            ));
        }
        // A killed restore can have left disks that no machine has used.
        if observed.is_new_cluster() && observed.data_disks.by_agent.values().any(|disk| !disk.is_new) {
            return Err(UserError::new(
                format!(
                    "the zone still has data disks of cluster {}, which can have newer data than the repository",
                    operation.desired.cluster()
                ),
                "nothing was changed. `mesostack restore FILE` uses these disks, and `mesostack destroy --delete-data-disks` deletes them",
            ));
        }
        Ok(())
    }

    pub fn overview(self) -> RunOverview<'a> {
        let run = self.run;
        RunOverview {
            cluster: &run.cluster,
            zone: &run.zone,
            folder: &run.source.folder,
            time: run.time,
            definitions: run.definitions.apps.len() + run.definitions.pods.len(),
            instances: &run.instances,
            spare_instances: &run.spare_instances,
            applications: self.applications,
            secrets: run.secrets().secrets.totals().to_string(),
        }
    }

    /// Gives the new cluster the applications with their data. Only then may it save itself.
    pub(super) async fn fill(self, confirmed: &Confirmed<'_>, observed: &Observed) -> Result<()> {
        let operation = confirmed.operation;
        let marathon = RunningMarathon::read(operation, observed).await?;
        let mut wanted = marathon.accepted(&held::held(&self.run.definitions, &self.run.cluster));
        let adding = async |listener| {
            let steps = Steps { phase: "restore", listener };
            let failures =
                marathon.add_with_data(operation, &steps, marathon.additions(&wanted), self.run).await?;
            if !self.allows_empty {
                failures.check("With --empty, the restore ends without these applications")?;
            }
            for line in failures.lines() {
                operation.command.note(&format!("{line}. It is left out, and `mesostack restore --app` with --repository and --before can follow"));
            }
            let is_created = |one: &Value| one["id"].as_str().is_some_and(|id| !failures.0.contains_key(id));
            wanted.apps.retain(is_created);
            wanted.pods.retain(is_created);
            operation.cancellable(LONGEST, marathon.check_has(&wanted)).await?;
            operation
                .ask_masters::<()>(
                    &*marathon.nodes,
                    &marathon.masters,
                    &MastersRequest::EndRestore,
                    OBSERVE_TIMEOUT,
                )
                .await
        };
        confirmed.with_journal(adding).await
    }

    pub(super) async fn start_if_wanted(self, confirmed: &Confirmed<'_>, observed: &Observed) -> Result<()> {
        if self.applications == Applications::Start { start(confirmed, observed).await } else { Ok(()) }
    }
}

impl RunOverview<'_> {
    /// Returns lines for people.
    pub fn text(&self) -> String {
        let mut text = format!(
            "cluster    {} in zone {}, {}\n",
            one_line(self.cluster),
            one_line(self.zone),
            time_text(self.time)
        );
        let _ = writeln!(text, "folder     {}", one_line(self.folder));
        let _ = writeln!(text, "Marathon   {}", counted(self.definitions, "definition"));
        let _ = writeln!(text, "secrets    {}, the authority", self.secrets);
        for SavedInstance { application, copy, .. } in self.instances {
            let application = one_line(application);
            let _ = match copy {
                Some(copy) => writeln!(
                    text,
                    "  {application} returns to {}, with {} MB",
                    time_text(copy.time),
                    copy.bytes().div_ceil(1 << 20)
                ),
                None => {
                    writeln!(text, "  ! an instance of {application} has no copy, and gets empty volumes")
                }
            };
        }
        for SavedInstance { application, .. } in self.spare_instances {
            let _ = writeln!(
                text,
                "  ! the volumes that {} has kept after a scaling stay in the repository",
                one_line(application)
            );
        }
        text + match self.applications {
            Applications::Start => {
                "! the applications and schedules start with the original's secrets, so the original should no longer run\n"
            }
            Applications::Hold => "no application and no schedule starts, since the original may still run\n",
        }
    }
}
