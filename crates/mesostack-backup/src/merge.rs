//! Differences between Marathon's definitions and those of a backup, and sending them to Marathon.

use std::{collections::BTreeMap, time::Duration};

use mesos::{ChangeReply, DefinitionKind, Marathon};
use mesostack_config::lengthened;
use mesostack_messages::wait::{Check, poll};
use mesostack_node::{JOB_LABEL, schedules::RUNS_IN_LABEL, set_role};
use serde::Serialize;
use serde_json::Value;
use tokio::time::Instant;

use super::{Definitions, Error, definitions::id};

/// Time limit for one answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);
/// Time limit for a change that other deployments hold up.
const BUSY_TIMEOUT: Duration = Duration::from_secs(300);
/// Pause before the same change is sent again.
const PAUSE: Duration = Duration::from_secs(2);

/// Differences between what Marathon has and a backup. Applications and pods are named by their ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Comparison {
    /// Only in the backup.
    pub missing: Vec<String>,
    /// In both, with different definitions.
    pub different: Vec<String>,
    /// Not in the backup.
    pub newer: Vec<String>,
}

/// A definition to send to Marathon.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    pub kind: DefinitionKind,
    pub id: String,
    /// True if Marathon has another definition with this id.
    pub replaces: bool,
    pub definition: Value,
}

/// Additions of a backup to a Marathon.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Merge {
    /// In the order in which they are sent.
    pub changes: Vec<Change>,
    /// Applications and pods that stay as they are, although the backup has another definition.
    pub kept: Vec<String>,
}

type ById<'a> = BTreeMap<(DefinitionKind, &'a str), &'a Value>;

fn by_id(definitions: &Definitions) -> ById<'_> {
    definitions.all().map(|(kind, definition)| ((kind, id(definition)), definition)).collect()
}

/// Compares what Marathon has with a backup. Groups and jobs are left out.
pub fn compare(present: &Definitions, backup: &Definitions) -> Comparison {
    let present = by_id(present);
    let backup = by_id(backup);
    let is_compared = |kind, definition: &Value| kind != DefinitionKind::Group && !is_job(definition);
    let mut comparison = Comparison::default();
    for (&(kind, id), &saved) in &backup {
        if !is_compared(kind, saved) {
            continue;
        }
        match present.get(&(kind, id)) {
            None => comparison.missing.push(id.to_owned()),
            Some(&own) if own != saved => comparison.different.push(id.to_owned()),
            Some(_) => {}
        }
    }
    for (&(kind, id), &own) in &present {
        if is_compared(kind, own) && !backup.contains_key(&(kind, id)) {
            comparison.newer.push(id.to_owned());
        }
    }
    comparison
}

/// Finds what to send to Marathon, so that it has all applications and pods of a backup. Existing ones are only changed with
/// `replace`, and none is deleted.
pub fn merge(present: &Definitions, backup: &Definitions, replace: bool) -> Merge {
    let own = by_id(present);
    let mut merge = Merge::default();
    for (kind, definition) in backup.all().filter(|(_, definition)| !is_job(definition)) {
        let id = id(definition);
        let change = |replaces| Change { kind, id: id.to_owned(), replaces, definition: definition.clone() };
        match own.get(&(kind, id)) {
            None if kind == DefinitionKind::Group && !is_needed(definition, backup) => {}
            None => merge.changes.push(change(false)),
            Some(own) if *own == definition || kind == DefinitionKind::Group => {}
            Some(_) if replace => merge.changes.push(change(true)),
            Some(_) => merge.kept.push(id.to_owned()),
        }
    }
    merge
}

/// Returns true for the application of `apps run`. It would run again where ZooKeeper lacks its ticket.
fn is_job(definition: &Value) -> bool {
    definition["labels"].get(JOB_LABEL).is_some()
}

impl Definitions {
    /// Returns the definitions with roles that a Marathon accepts, which has this role and the `present` definitions.
    /// A schedule that Marathon has stays paused, or stays active.
    #[must_use]
    pub fn accepted_by(&self, role: &str, present: &Self) -> Self {
        let mut accepted = self.clone();
        let own = by_id(present);
        let apps = accepted.apps.iter_mut().map(|app| (DefinitionKind::App, app));
        let pods = accepted.pods.iter_mut().map(|pod| (DefinitionKind::Pod, pod));
        for (kind, definition) in apps.chain(pods) {
            if let Some(runs_in) =
                own.get(&(kind, id(definition))).and_then(|own| own["labels"].get(RUNS_IN_LABEL))
                && definition["labels"].get(RUNS_IN_LABEL).is_some()
            {
                definition["labels"][RUNS_IN_LABEL] = runs_in.clone();
            }
            let Some(stored) = definition["role"].as_str() else { continue };
            let group =
                id(definition).trim_start_matches('/').split_once('/').map(|(group, _)| group.to_owned());
            let is_kept = own.get(&(kind, id(definition))).is_some_and(|own| own["role"] == stored);
            if is_kept || group.as_deref() == Some(stored) {
                continue;
            }
            let enforced = group.filter(|name| {
                let mut groups = present.groups.iter().chain(&self.groups);
                groups
                    .find(|group| id(group) == format!("/{name}"))
                    .is_some_and(|group| group["enforceRole"] == true)
            });
            set_role(definition, enforced.as_deref().unwrap_or(role));
        }
        accepted
    }
}

/// Returns false for a group that Marathon creates by itself, with the first application in it.
fn is_needed(group: &Value, backup: &Definitions) -> bool {
    let prefix = format!("{}/", id(group));
    let is_empty =
        !backup.apps.iter().chain(&backup.pods).any(|definition| id(definition).starts_with(&prefix));
    let has_dependencies = group["dependencies"].as_array().is_some_and(|all| !all.is_empty());
    is_empty || has_dependencies || group["enforceRole"] == true
}

/// Sends a change to Marathon. Waits if other deployments hold it up.
///
/// # Errors
/// Marathon refuses the definition, does not answer, or is busy for too long.
pub async fn send(marathon: &Marathon, change: &Change) -> Result<(), Error> {
    let started = Instant::now();
    poll(async || {
        let soon = Instant::now() + lengthened(ANSWER_TIMEOUT);
        let reply = if change.replaces {
            marathon.replace(change.kind, &change.id, &change.definition, soon).await
        } else {
            marathon.create(change.kind, &change.definition, soon).await
        };
        match reply {
            Ok(ChangeReply::Busy { reason }) => {
                let what = format!("other deployments of {} ({reason})", change.id);
                let late = Error::Late { what, waited: started.elapsed() };
                Check::again_until(PAUSE, started + lengthened(BUSY_TIMEOUT), Err(late))
            }
            // Somebody else was faster, or an earlier reply was lost.
            Ok(ChangeReply::Accepted | ChangeReply::Exists) => Check::Done(Ok(())),
            Err(error) => Check::Done(Err(error.into())),
        }
    })
    .await
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn definitions(apps: &[(&str, u32)], groups: Vec<Value>) -> Definitions {
        let apps = apps.iter().map(|(id, instances)| json!({ "id": id, "instances": instances })).collect();
        Definitions { groups, apps, pods: Vec::new() }
    }

    fn changes(merge: &Merge) -> Vec<(&str, bool)> {
        merge.changes.iter().map(|change| (change.id.as_str(), change.replaces)).collect()
    }

    #[test]
    fn existing_applications_are_kept_unless_they_are_to_be_replaced() {
        let present = definitions(&[("/a", 1), ("/b", 1), ("/new", 1)], vec![]);
        let backup = definitions(&[("/a", 1), ("/b", 2), ("/c", 1)], vec![]);
        let kept = merge(&present, &backup, false);
        assert_eq!((changes(&kept), &kept.kept[..]), (vec![("/c", false)], &["/b".to_owned()][..]));
        let replaced = merge(&present, &backup, true);
        assert_eq!((changes(&replaced), replaced.kept.len()), (vec![("/b", true), ("/c", false)], 0));
        let ids = |text: &str| vec![text.to_owned()];
        let compared = Comparison { missing: ids("/c"), different: ids("/b"), newer: ids("/new") };
        assert_eq!(compare(&present, &backup), compared);
    }

    #[test]
    fn a_job_is_neither_restored_nor_missed() {
        let none = Definitions::default();
        let job = json!({ "id": "/web-job-1", "labels": { JOB_LABEL: "60" } });
        let backup = Definitions { apps: vec![job], ..Definitions::default() };
        assert_eq!(changes(&merge(&none, &backup, true)), []);
        assert_eq!(compare(&none, &backup), compare(&none, &none));
    }

    #[test]
    fn definitions_get_a_role_that_marathon_accepts() {
        let apps = |roles: &[(&str, &str)]| {
            roles.iter().map(|(id, role)| json!({ "id": id, "role": role })).collect()
        };
        let present = Definitions { apps: apps(&[("/shop/kept", "*")]), ..Definitions::default() };
        let backup = Definitions {
            groups: vec![json!({ "id": "/strict", "enforceRole": true })],
            apps: apps(&[
                ("/web", "*"),
                ("/shop/a", "*"),
                ("/shop/b", "shop"),
                ("/shop/kept", "*"),
                ("/strict/c", "*"),
            ]),
            pods: apps(&[("/pod", "*")]),
        };
        let accepted = backup.accepted_by("apps", &present);
        let roles = accepted.apps.iter().chain(&accepted.pods).map(|one| &one["role"]).collect::<Vec<_>>();
        assert_eq!(roles, ["apps", "apps", "shop", "*", "strict", "apps"]);
    }

    #[test]
    fn only_groups_that_marathon_does_not_make_by_itself_are_created() {
        let group = |id: &str, dependencies: &[&str]| json!({ "id": id, "dependencies": dependencies });
        let role = json!({ "id": "/role", "dependencies": [], "enforceRole": true });
        let groups = vec![group("/plain", &[]), group("/shop", &["/db"]), group("/empty", &[]), role];
        let backup = definitions(&[("/plain/a", 1), ("/shop/b", 1), ("/role/c", 1)], groups.clone());
        let all = merge(&Definitions::default(), &backup, false);
        let created = changes(&all).into_iter().map(|(id, _)| id).collect::<Vec<_>>();
        assert_eq!(created, ["/shop", "/empty", "/role", "/plain/a", "/shop/b", "/role/c"]);
        assert_eq!(merge(&backup, &backup, true), Merge::default(), "a second run has nothing to do");
    }
}
