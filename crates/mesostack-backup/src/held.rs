//! Definitions that a restore has deployed, and that run nothing until the user starts them. Pure functions.
//!
//! A label has all that the start needs. So the start needs no repository, and a deployment of the user's own file ends the hold.

use mesos::DefinitionKind;
use mesostack_node::schedules::RUNS_IN_LABEL;
use serde_json::{Value, json};

use super::Definitions;

/// The label with the number of instances that a held application or pod will get, or with [`SCHEDULE`].
pub const HELD_LABEL: &str = "MESOSTACK_HELD";
/// The value for a schedule that was active in the original.
const SCHEDULE: &str = "schedule";

/// Returns the number of instances that a definition has, or that it will get at its start.
pub fn wanted_instances(definition: &Value) -> u64 {
    let held = definition["labels"][HELD_LABEL].as_str().and_then(|text| text.parse().ok());
    held.filter(|_| instances(definition) == 0).unwrap_or(instances(definition))
}

/// Returns the definitions without instances, and with paused schedules. `original` is the name of their cluster.
pub fn held(definitions: &Definitions, original: &str) -> Definitions {
    let mut held = definitions.clone();
    for definition in held.apps.iter_mut().chain(&mut held.pods) {
        let wanted = instances(definition);
        if let Some(runs_in) = definition["labels"].get(RUNS_IN_LABEL) {
            if runs_in == original {
                definition["labels"][HELD_LABEL] = SCHEDULE.into();
            }
            definition["labels"][RUNS_IN_LABEL] = "".into();
        } else if wanted > 0 {
            definition["labels"][HELD_LABEL] = wanted.to_string().into();
            set_instances(definition, 0);
        }
    }
    held
}

/// Returns the definitions in which the held ones run in this cluster. One that somebody has scaled up stays as it is.
pub fn started(present: &Definitions, cluster: &str) -> Definitions {
    let mut started = present.clone();
    for definition in started.apps.iter_mut().chain(&mut started.pods).filter(|one| instances(one) == 0) {
        let wanted = wanted_instances(definition);
        let labels = definition.get_mut("labels").and_then(Value::as_object_mut);
        match labels.and_then(|labels| labels.remove(HELD_LABEL)) {
            Some(value) if value == SCHEDULE => definition["labels"][RUNS_IN_LABEL] = cluster.into(),
            Some(_) => set_instances(definition, wanted),
            None => {}
        }
    }
    started
}

/// Returns the definitions with each schedule paused that is active in this cluster.
pub fn with_paused_schedules(present: &Definitions, cluster: &str) -> Definitions {
    let mut paused = present.clone();
    for app in paused.apps.iter_mut().filter(|app| app["labels"][RUNS_IN_LABEL] == cluster) {
        app["labels"][RUNS_IN_LABEL] = "".into();
    }
    paused
}

fn kind_of(definition: &Value) -> DefinitionKind {
    if definition.get("containers").is_some() { DefinitionKind::Pod } else { DefinitionKind::App }
}

fn instances(definition: &Value) -> u64 {
    let scaled = if kind_of(definition) == DefinitionKind::Pod { &definition["scaling"] } else { definition };
    scaled["instances"].as_u64().unwrap_or(1)
}

/// Sets the number of instances of an application or a pod.
pub fn set_instances(definition: &mut Value, instances: u64) {
    if kind_of(definition) == DefinitionKind::Pod {
        definition["scaling"] = json!({ "kind": "fixed", "instances": instances });
    } else {
        definition["instances"] = instances.into();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn definitions(cluster: &str) -> Definitions {
        let schedule =
            |id, runs_in| json!({ "id": id, "instances": 0, "labels": { RUNS_IN_LABEL: runs_in } });
        Definitions {
            groups: Vec::new(),
            apps: vec![
                json!({ "id": "/web", "instances": 3, "labels": {} }),
                json!({ "id": "/stopped", "instances": 0 }),
                schedule("/active", cluster),
                schedule("/paused", ""),
            ],
            pods: vec![
                json!({ "id": "/pod", "containers": [], "labels": {}, "scaling": { "kind": "fixed", "instances": 2 } }),
            ],
        }
    }

    #[test]
    fn nothing_runs_until_the_start_and_then_all_that_ran_in_the_original() {
        let held = held(&definitions("mesos"), "mesos");
        assert!(held.apps.iter().chain(&held.pods).all(|one| instances(one) == 0));
        assert_eq!(with_paused_schedules(&held, "mesos"), held);
        assert_eq!(wanted_instances(&held.pods[0]), 2);
        assert_eq!(started(&held, "copy"), definitions("copy"));
    }

    #[test]
    fn a_copy_of_a_held_cluster_starts_like_the_first_original() {
        assert_eq!(
            started(&held(&held(&definitions("mesos"), "mesos"), "copy"), "third"),
            definitions("third")
        );
    }

    #[test]
    fn an_application_that_the_user_has_scaled_keeps_its_tasks() {
        let mut present = held(&definitions("mesos"), "mesos");
        present.apps[0]["instances"] = 1.into();
        assert_eq!(started(&present, "mesos").apps[0], present.apps[0]);
    }
}
