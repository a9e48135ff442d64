use std::io::Write;

use super::*;
use crate::{DefinitionFiles, Variables, yaml_text};

fn plan(before: &StoredDefinitions, file: &Value) -> PlannedCalls {
    let mut written = tempfile::NamedTempFile::new().unwrap();
    write!(written, "{file}").unwrap();
    let definitions =
        DefinitionFiles::read(&[written.path().to_owned()], &Variables::default()).unwrap().definitions;
    PlannedCalls::of(before, definitions.into_iter().map(MarathonCall::Put).collect())
}

fn with_apps(apps: &[Value]) -> StoredDefinitions {
    StoredDefinitions::of(&json!({ "mesos_role": "marathon" }), &json!({ "id": "/" }), apps, &[])
}

/// Each line has the definitions of a real Marathon 1.11.24, a file, and what Marathon did with the file.
/// `tests/real/parts/definitions/compare.py --record` writes the lines.
#[test]
fn a_plan_says_what_the_real_marathon_did() {
    let lines = include_str!("recorded.jsonl").lines();
    assert!(lines.clone().count() > 100);
    for line in lines {
        let pair: Value = serde_json::from_str(line).unwrap();
        let list = |name: &str| pair[name].as_array().unwrap();
        let before = StoredDefinitions::of(&pair["settings"], &pair["root"], list("apps"), list("pods"));
        let planned = plan(&before, &pair["file"]);
        let is_refused =
            planned.conflicts.iter().any(|conflict| conflict.way_out != Some(mesos::WayOut::Force));
        assert_eq!(is_refused, pair["refused"].is_string(), "{:?} in {line}", planned.conflicts);
        let ids = |is_listed: fn(&Change) -> bool| {
            json!(
                planned
                    .changes
                    .iter()
                    .filter(|one| is_listed(one))
                    .map(|one| &one.id)
                    .collect::<BTreeSet<_>>()
            )
        };
        if !is_refused {
            assert_eq!(ids(Change::has_effect), pair["changed"], "{:?} in {line}", planned.changes);
            assert_eq!(ids(Change::restarts_tasks), pair["restarted"], "{:?} in {line}", planned.changes);
        }
    }
}

#[test]
fn a_second_plan_may_not_remove_what_was_deployed_during_the_question() {
    let old = json!({ "id": "/shop/old" });
    let group = json!({ "id": "/shop", "apps": [] });
    let with_volume = |id| json!({ "id": id, "container": { "volumes": [{ "persistent": { "size": 1 } }] } });
    let confirmed = plan(&with_apps(std::slice::from_ref(&old)), &group);
    let checked = |apps: &[Value]| {
        plan(&with_apps(apps), &group).check_removals(&confirmed).map_err(|error| error.to_string())
    };
    assert_eq!(checked(&[old.clone(), json!({ "id": "/other" })]), Ok(()));
    assert_eq!(checked(&[]), Ok(()));
    assert!(
        checked(&[old, with_volume("/shop/db")]).unwrap_err().contains("/shop/db has been deployed since")
    );
    assert!(checked(&[with_volume("/shop/old")]).is_err());
}

#[test]
fn executor_resources_get_a_remark_where_marathon_drops_them() {
    let app = json!({ "id": "/shop/a", "executorResources": { "cpus": 0.2 } });
    let remarks = |file: &Value| plan(&with_apps(&[]), file).changes.remove(0).remarks;
    assert!(remarks(&app)[0].contains("executorResources"));
    assert_eq!(remarks(&json!({ "id": "/shop", "apps": [app] })), [""; 0]);
}

#[test]
fn a_definition_of_the_real_marathon_means_the_same_as_yaml_without_its_defaults() {
    for line in include_str!("recorded.jsonl").lines() {
        let pair: Value = serde_json::from_str(line).unwrap();
        let stored = StoredDefinitions::of(&pair["settings"], &pair["root"], &[], &[]);
        for (kind, list) in [(DefinitionKind::App, "apps"), (DefinitionKind::Pod, "pods")] {
            let after = |json: &Value| {
                let mut after = stored.clone();
                after.put(kind, json);
                after.get(kind, json["id"].as_str().unwrap()).cloned()
            };
            for whole in pair[list].as_array().unwrap() {
                let text = yaml_text(&stored.without_defaults(kind, whole));
                assert!(text.starts_with("id: ") && !text.contains("YOUNGEST_FIRST"), "{text}");
                let files = DefinitionFiles::of_text("web.yaml", &text, &Variables::default()).unwrap();
                assert_eq!(after(&files.definitions[0].json), after(whole), "{text}");
            }
        }
    }
}

#[test]
fn a_cycle_is_found_in_a_long_chain_and_between_two_requests() {
    let app = |id: usize, on: &[usize]| {
        let dependencies = Vec::from_iter(on.iter().map(|other| format!("/{other}")));
        json!({ "id": format!("/{id}"), "cmd": "serve", "dependencies": dependencies })
    };
    let has_cycle = |stored: &[Value], sent: &[Value]| {
        let planned = plan(&with_apps(stored), &sent.into());
        planned.conflicts.iter().any(|conflict| conflict.reason.contains("cycle"))
    };
    let chain = Vec::from_iter((1..3000).map(|id| app(id, &[id - 1])));
    assert!(!has_cycle(&[app(0, &[])], &chain));
    assert!(has_cycle(&[app(0, &[2999])], &chain));
    assert!(!has_cycle(&[], &[app(0, &[1, 2]), app(1, &[3]), app(2, &[3]), app(3, &[])]));
    let stored = [app(0, &[1]), app(1, &[])];
    assert!(!has_cycle(&stored, &[app(0, &[]), app(1, &[0])]));
    assert!(has_cycle(&stored, &[app(1, &[0]), app(0, &[])]), "Marathon refuses the first request");
}
