//! The user's request for one application, and the checks that need neither the cloud nor the cluster.

use jiff::Timestamp;
use mesostack_backup::{Definitions, Manifest, repository::SavedRun};
use mesostack_cluster::{AppRestore, Observed};
use mesostack_node::marathon_definition::is_id;
use serde::Serialize;
use sha2::{Digest, Sha256};

use super::refusal::Refused;

/// A request of `mesostack restore --app`.
#[derive(Clone, Debug)]
pub struct AppRequest<'a> {
    /// The absolute id of the application or pod whose volumes change.
    pub target: String,
    pub action: AppAction<'a>,
}

/// The things that `mesostack restore --app` can do.
#[derive(Clone, Debug)]
pub enum AppAction<'a> {
    Restore(SavedData<'a>),
    /// Gives the volumes the copies that the application `original` has in a run of the repository.
    FromRepository {
        original: String,
        run: &'a SavedRun<'a>,
    },
    /// Puts back the data that the restore with this id has replaced.
    Undo {
        run: String,
    },
    /// Removes the temporary disks and the copies of an interrupted restore.
    Cancel,
    /// Deletes the data that restores of the application have replaced.
    DeleteReplaced,
}

/// The user's choice of the data that returns.
#[derive(Clone, Debug, Default)]
pub struct SavedData<'a> {
    /// The absolute id of the application or pod that has written the data.
    pub application: String,
    /// The latest time that a snapshot may have.
    pub before: Option<Timestamp>,
    /// Ids or names of snapshots, in place of the newest snapshots.
    pub snapshots: Vec<String>,
    /// Ids of volumes, which choose among the instances in the snapshots.
    pub volumes: Vec<String>,
    /// The definitions of a backup, from which an application that was removed is deployed again.
    pub definitions: Option<&'a Definitions>,
    /// The backup that the user has named. It chooses the snapshots, unless `before` or `snapshots` does.
    pub backup: Option<BackupData>,
}

/// The snapshots that belong to a backup.
#[derive(Clone, Debug, Serialize)]
pub struct BackupData {
    pub created: Timestamp,
    /// The ids of the snapshots that were taken for the backup. There are none without `backup --snapshots`.
    pub snapshots: Vec<String>,
}

impl From<&Manifest> for BackupData {
    fn from(manifest: &Manifest) -> Self {
        let agents = manifest.of_cluster.agents.iter();
        Self {
            created: manifest.created,
            snapshots: agents.filter_map(|agent| agent.snapshot.clone()).collect(),
        }
    }
}

impl SavedData<'_> {
    /// Returns the backup's definition of an application or a pod.
    pub(super) fn definition(&self, id: &str) -> Option<&serde_json::Value> {
        self.definitions?.find(id)
    }

    /// Returns true if the user has named the data, and so may leave instances out.
    pub(super) fn is_named(&self) -> bool {
        !self.snapshots.is_empty() || !self.volumes.is_empty()
    }
}

impl AppRequest<'_> {
    pub(super) fn check(&self) -> Result<(), Refused> {
        check_id(&self.target)?;
        match &self.action {
            AppAction::Restore(saved) => check_id(&saved.application),
            AppAction::FromRepository { original, .. } => check_id(original),
            AppAction::Undo { .. } | AppAction::Cancel | AppAction::DeleteReplaced => Ok(()),
        }
    }

    /// Returns true if the request is that of an interrupted restore, or only names the application of that restore.
    pub(super) fn finishes(&self, restore: &AppRestore) -> bool {
        let has_no_options = matches!(&self.action, AppAction::Restore(saved) if saved.application == self.target && saved.before.is_none() && saved.backup.is_none() && !saved.is_named());
        // The repository can have a newer run by now, and the copies of the interrupted restore are complete.
        let is_from_repository = matches!(self.action, AppAction::FromRepository { .. });
        self.target == restore.application
            && (has_no_options || is_from_repository || self.digest() == restore.request)
    }

    /// Returns the interrupted restore that had the same request.
    pub(super) fn repeats(&self, observed: &Observed) -> Option<AppRestore> {
        observed
            .record()
            .app_restore
            .clone()
            .filter(|restore| restore.application == self.target && restore.request == self.digest())
    }

    /// Returns a short text that is the same for requests that ask for the same data.
    pub(super) fn digest(&self) -> String {
        let options = match &self.action {
            AppAction::Restore(SavedData {
                application,
                before,
                snapshots,
                volumes,
                definitions: _,
                backup,
            }) => match backup {
                Some(backup) => serde_json::json!([application, before, snapshots, volumes, backup]),
                None => serde_json::json!([application, before, snapshots, volumes]),
            },
            AppAction::FromRepository { original, run } => {
                serde_json::json!([original, run.source.folder, run.time])
            }
            AppAction::Undo { run } => serde_json::json!(run),
            AppAction::Cancel | AppAction::DeleteReplaced => serde_json::Value::Null,
        };
        hex::encode(&Sha256::digest(options.to_string())[..6])
    }
}

fn check_id(id: &str) -> Result<(), Refused> {
    let has_relative_part = id.split('/').any(|part| part.starts_with('.'));
    if !is_id(id) || has_relative_part || id.len() > AppRestore::LONGEST_APPLICATION {
        return Err(Refused::InvalidId { id: id.to_owned() });
    }
    Ok(())
}
