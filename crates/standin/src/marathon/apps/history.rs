//! Restarts of applications, and their earlier versions.

use serde_json::{Value, json};

use super::definition::with_defaults;
use super::{App, Apps, Change, Refused};

/// The number of earlier versions that an application keeps. All applications share one node of ZooKeeper.
const MAX_VERSIONS: usize = 5;

impl Apps {
    /// Replaces all tasks of an application.
    pub(in crate::marathon) fn restart(&mut self, id: &str, change: &Change) -> Result<(), Refused> {
        self.check_lock(id, change)?;
        let app = self.apps.get_mut(id).ok_or_else(|| Refused::Unknown(id.to_owned()))?;
        app.keep_version();
        app.tasks.iter_mut().for_each(|task| task.outdated = true);
        (app.version, app.configured, app.delay) =
            (change.version.clone(), Some(change.version.clone()), None);
        self.deployments.retain(|deployment| deployment.app != id);
        self.deploy(id, change);
        Ok(())
    }

    /// `/v2/apps/{id}/versions`, or with a version its definition.
    pub(in crate::marathon) fn versions(&self, id: &str, wanted: Option<&str>) -> Result<Value, Refused> {
        let unknown = || Refused::Unknown(id.to_owned());
        let app = self.apps.get(id).ok_or_else(unknown)?;
        let mut all = app.earlier.iter().chain([(&app.version, &app.definition)]);
        let Some(wanted) = wanted else {
            return Ok(json!({ "versions": all.map(|(version, _)| version).collect::<Vec<_>>() }));
        };
        let (_, definition) = all.find(|(version, _)| *version == wanted).ok_or_else(unknown)?;
        let mut shown = with_defaults(definition);
        shown.extend([("id".to_owned(), id.into()), ("version".to_owned(), wanted.into())]);
        Ok(shown.into())
    }
}

impl App {
    /// Adds the present definition to the earlier ones.
    pub(super) fn keep_version(&mut self) {
        let is_small = serde_json::to_vec(&self.definition).is_ok_and(|text| text.len() < 10_000);
        if !self.version.is_empty() && is_small {
            self.earlier.insert(self.version.clone(), self.definition.clone());
        }
        if self.earlier.len() > MAX_VERSIONS {
            self.earlier.pop_first();
        }
    }
}
