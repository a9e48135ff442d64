//! The definition of a removed application between its return and its data. It has volumes, and no instances.

use mesos::RunSpec;
use mesostack_backup::held::set_instances;
use mesostack_node::volume_changes::AWAITING_LABEL;
use serde_json::Value;

/// Returns the definition that starts no task, and remembers its instances.
pub(super) fn awaiting(definition: &Value, instances: u64) -> Value {
    let mut awaiting = definition.clone();
    set_instances(&mut awaiting, 0);
    awaiting["labels"][AWAITING_LABEL] = instances.to_string().into();
    awaiting
}

/// Returns the definition that starts the tasks on their data.
pub(super) fn started(definition: &Value, instances: u32) -> Value {
    let mut started = definition.clone();
    set_instances(&mut started, instances.into());
    if let Some(labels) = started["labels"].as_object_mut() {
        labels.remove(AWAITING_LABEL);
    }
    started
}

/// Returns the number of instances that an application gets with its data, if it waits for that data.
pub(super) fn awaited_instances(spec: &RunSpec) -> Option<u32> {
    let remembered = spec.labels.get(AWAITING_LABEL)?.parse().ok()?;
    Some(if spec.wanted > 0 { spec.wanted } else { remembered })
}

#[cfg(test)]
mod tests {
    use mesos::DefinitionKind;
    use serde_json::json;

    use super::*;

    #[test]
    fn an_application_that_was_scaled_up_while_it_waited_keeps_that_number() {
        let awaited = |definition: &Value| {
            awaited_instances(&RunSpec::of_definition(DefinitionKind::App, definition).unwrap())
        };
        let mut definition = awaiting(&json!({ "id": "/db", "instances": 2 }), 2);
        assert_eq!(awaited(&definition), Some(2));
        set_instances(&mut definition, 3);
        assert_eq!(awaited(&definition), Some(3));
        assert_eq!(awaited(&started(&definition, 3)), None);
    }
}
