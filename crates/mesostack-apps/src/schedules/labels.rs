//! The parts of a schedule's definition that mesostack checks and sets without a request.

use mesos::{DefinitionKind, StoredDefinitions};
use mesostack_config::most_similar;
use mesostack_node::{
    one_line,
    schedules::{RUN_OF_LABEL, RUNS_IN_LABEL, SCHEDULE_LABEL, TIME_LIMIT_LABEL},
};
use serde_json::Value;

use crate::{Definition, definition::Defect};

const PREFIX: &str = "MESOSTACK_";

pub(crate) fn has_schedule(json: &Value) -> bool {
    !json["labels"][SCHEDULE_LABEL].is_null()
}

/// Refuses a definition that is meant as a schedule, and whose command Marathon would start again and again.
pub(crate) fn check_labels(Definition { kind, id, json }: &Definition) -> Result<(), Defect> {
    let known = if has_schedule(json) { &[SCHEDULE_LABEL, TIME_LIMIT_LABEL][..] } else { &[SCHEDULE_LABEL] };
    let endings = Vec::from_iter(known.iter().map(|name| name.trim_start_matches(PREFIX)));
    let labels = json["labels"].as_object().into_iter().flatten();
    let has_times =
        |value: &Value| value.as_str().is_some_and(|text| text.contains('*') || text.starts_with('@'));
    let names = labels.filter(|(_, value)| has_schedule(json) || has_times(value)).map(|(name, _)| name);
    for name in names.filter(|name| !known.contains(&name.as_str())) {
        let plain = name.trim().to_uppercase().replace(['-', '.'], "_");
        if let Some(meant) = plain.strip_prefix(PREFIX).and_then(|ending| most_similar(ending, &endings)) {
            let problem = format!(
                "the label `{}` of {id} resembles {PREFIX}{meant}, and would have no effect",
                one_line(name)
            );
            let help = "correct the label's name. A time zone is a part of the schedule, as in \"CRON_TZ=Europe/Berlin @daily\"";
            return Err(Defect { field: format!("/labels/{name}"), problem, help });
        }
    }
    if !has_schedule(json) {
        return Ok(());
    }
    if *kind != DefinitionKind::App {
        let problem = format!("the {} {id} has the label {SCHEDULE_LABEL}", kind.name());
        return Err(Defect {
            field: format!("/labels/{SCHEDULE_LABEL}"),
            problem,
            help: "only an application can run on a schedule",
        });
    }
    if json["instances"].as_u64() > Some(1) {
        let problem = format!("the schedule {id} has several instances, but a run is one task");
        return Err(Defect { field: "/instances".to_owned(), problem, help: "remove `instances`" });
    }
    Ok(())
}

/// Gives each schedule in a definition no instances and its cluster. A paused schedule stays paused.
pub(super) fn complete(json: &mut Value, stored: &StoredDefinitions, cluster: &str) {
    for key in ["apps", "groups"] {
        for member in json.get_mut(key).and_then(Value::as_array_mut).into_iter().flatten() {
            complete(member, stored, cluster);
        }
    }
    if has_schedule(json) {
        json["labels"][RUNS_IN_LABEL] = cluster.into();
        let present = json["id"].as_str().and_then(|id| stored.get(DefinitionKind::App, id));
        keep_pause(json, present.unwrap_or(&Value::Null));
    }
}

/// Gives another version of a schedule no instances, and the pause or the cluster of the present definition.
pub(crate) fn keep_pause(json: &mut Value, present: &Value) {
    if !has_schedule(json) {
        return;
    }
    json["instances"] = 0.into();
    if let Some(runs_in) = present["labels"].get(RUNS_IN_LABEL) {
        json["labels"][RUNS_IN_LABEL] = runs_in.clone();
    }
}

/// Lists the runs that a change removes although their schedules stay. A group's definition removes all that it does not list.
pub(crate) fn removed_runs(before: &StoredDefinitions, after: &StoredDefinitions) -> Vec<String> {
    let stays = |id: &str| after.get(DefinitionKind::App, id).is_some();
    let schedule_of = |id: &str| before.get(DefinitionKind::App, id)?["labels"][RUN_OF_LABEL].as_str();
    let ids = before.below("/").map(|(_, id)| id);
    ids.filter(|id| !stays(id) && schedule_of(id).is_some_and(stays)).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn stored(apps: &[Value]) -> StoredDefinitions {
        StoredDefinitions::of(&Value::Null, &json!({ "id": "/" }), apps, &[])
    }

    fn schedule(id: &str, runs_in: &str) -> Value {
        json!({ "id": id, "cmd": "true", "labels": { SCHEDULE_LABEL: "@daily", RUNS_IN_LABEL: runs_in } })
    }

    #[test]
    fn a_new_schedule_runs_in_its_cluster_and_a_deployment_ends_no_pause() {
        let present = stored(&[schedule("/a/paused", ""), schedule("/a/restored", "original")]);
        let apps = ["/a/new", "/a/paused", "/a/restored"].map(|id| schedule(id, "exported"));
        let web = json!({ "id": "/web", "instances": 2 });
        let mut group = json!({ "id": "/", "apps": [web], "groups": [{ "id": "/a", "apps": apps }] });
        complete(&mut group, &present, "copy");
        let apps = group["groups"][0]["apps"].as_array().unwrap();
        assert_eq!(
            Vec::from_iter(apps.iter().map(|one| &one["labels"][RUNS_IN_LABEL])),
            ["copy", "", "original"]
        );
        assert!(apps.iter().all(|one| one["instances"] == 0));
        assert_eq!(group["apps"][0], web);
    }

    #[test]
    fn a_definition_that_would_run_all_the_time_by_mistake_is_refused() {
        let passes = |kind, label: &str, instances: u32| {
            let json = json!({ "instances": instances, "labels": { label: "@daily" } });
            check_labels(&Definition { kind, id: "/a".to_owned(), json }).is_ok()
        };
        for label in ["mesostack_schedule", "MESOSTACK_SHEDULE", "mesostack.schedule", "MESOSTACK_SCHEDULE "]
        {
            assert!(!passes(DefinitionKind::App, label, 1), "{label}");
        }
        for label in [
            SCHEDULE_LABEL,
            RUNS_IN_LABEL,
            RUN_OF_LABEL,
            "SCHEDULE",
            "MESOSTACK_RESTARTED_AT",
            "MESOSTACK_JOB_SECONDS",
        ] {
            assert!(passes(DefinitionKind::App, label, 1), "{label}");
        }
        assert!(!passes(DefinitionKind::App, SCHEDULE_LABEL, 2));
        assert!(!passes(DefinitionKind::Pod, SCHEDULE_LABEL, 1));
    }

    #[test]
    fn a_removed_run_counts_only_if_its_schedule_stays() {
        let run = |of: &str| json!({ "id": format!("{of}-run-1"), "labels": { RUN_OF_LABEL: of } });
        let before = stored(&[schedule("/a", "c"), run("/a"), schedule("/b", "c"), run("/b")]);
        assert_eq!(removed_runs(&before, &stored(&[schedule("/a", "c")])), ["/a-run-1"]);
        assert!(removed_runs(&before, &before).is_empty());
    }
}
