//! The fields in which a user's definition differs from the definition that Marathon has.
//!
//! Marathon adds defaults and assigns ports. A field that only Marathon's definition has counts if it is neither of the two.
//! The result is only shown: Marathon gets each definition, and decides itself what restarts.

use std::{collections::BTreeMap, fmt};

use serde::Serialize;
use serde_json::Value;

use crate::node::one_line;

/// Marathon's defaults that are not zero, false or empty, by the last part of a field's name.
const DEFAULTS: &str = "backoffFactor=1.15 backoffSeconds=1 backoff=1 cpus=1 mem=128 instances=1 maxLaunchDelaySeconds=300 \
    maxLaunchDelay=300 killSelection=YOUNGEST_FIRST maximumOverCapacity=1 minimumHealthCapacity=1 mode=host name=default protocol=tcp \
    protocol=HTTP kind=fixed gracePeriodSeconds=300 intervalSeconds=60 timeoutSeconds=20 maxConsecutiveFailures=3 delaySeconds=15 \
    ipProtocol=IPv4 scheme=HTTP path=/ extract=true type=root type=DOCKER type=MESOS";
/// Beginnings of the names of fields that Marathon sets if a definition omits them.
const ASSIGNED: [&str; 6] = [
    "role",
    "residency",
    "unreachableStrategy",
    "scheduling.unreachableStrategy",
    "executorResources",
    "acceptedResourceRoles",
];

/// A field that changes.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Difference {
    /// Name with its parents, such as `healthChecks[0].path`.
    pub field: String,
    /// The present value; none if the field is new.
    pub from: Option<Value>,
    /// The next value; none if the field is removed, or gets its default.
    pub to: Option<Value>,
}

/// Lists the differences by field. The values of variables are hidden, since they can be passwords.
pub(super) fn differences(present: &Value, wanted: &Value) -> Vec<Difference> {
    let (mut from, mut to) = (BTreeMap::new(), BTreeMap::new());
    flatten(String::new(), present, &mut from);
    flatten(String::new(), wanted, &mut to);
    let mut fields = from.keys().chain(to.keys()).collect::<Vec<_>>();
    fields.sort();
    fields.dedup();
    let has_check = |field: &str| {
        field.split_once(']').is_none_or(|(entry, _)| {
            !entry.starts_with("healthChecks") || to.keys().any(|other| other.starts_with(entry))
        })
    };
    let differences = fields.iter().copied().filter_map(|field| {
        let (from, to) = (from.get(field).copied(), to.get(field).copied());
        let is_within = |parents: &[&str]| field.split('.').any(|part| parents.contains(&part));
        let is_variable = is_within(&["env", "environment"]);
        let is_free_text = is_variable || is_within(&["labels"]);
        let is_assigned_port =
            ["port", "servicePort"].contains(&name(field)) && !field.starts_with("healthChecks");
        let is_same = match (from, to) {
            (Some(from), Some(to)) if text(from) == text(to) => true,
            _ if is_free_text || !has_check(field) && name(field) == "protocol" => false,
            (Some(_), Some(to)) => is_assigned_port && text(to) == "0",
            (Some(from), None) => {
                is_assigned_port
                    || is_default(field, from)
                    || ASSIGNED.iter().any(|start| field.starts_with(start))
            }
            (None, to) => to.is_none_or(|to| is_default(field, to)),
        };
        let shown = |value: &Value| if is_variable { "(hidden)".into() } else { value.clone() };
        (!is_same).then(|| Difference { field: field.clone(), from: from.map(shown), to: to.map(shown) })
    });
    differences.collect()
}

fn flatten<'a>(path: String, value: &'a Value, leaves: &mut BTreeMap<String, &'a Value>) {
    match value {
        Value::Null => {}
        Value::Array(list) => {
            list.iter().enumerate().for_each(|(at, one)| flatten(format!("{path}[{at}]"), one, leaves))
        }
        Value::Object(fields) => {
            let dot = if path.is_empty() { "" } else { "." };
            fields.iter().for_each(|(name, one)| flatten(format!("{path}{dot}{name}"), one, leaves));
        }
        leaf => drop(leaves.insert(path, leaf)),
    }
}

/// Returns the last part of a field's name, without an index.
fn name(field: &str) -> &str {
    field.rsplit('.').next().and_then(|last| last.split('[').next()).unwrap_or_default()
}

/// Returns a value as text, in which 1 and 1.0 are the same.
fn text(value: &Value) -> String {
    value
        .as_f64()
        .map(|number| number.to_string())
        .or(value.as_str().map(str::to_owned))
        .unwrap_or_else(|| value.to_string())
}

fn is_default(field: &str, value: &Value) -> bool {
    let (name, value) = (name(field), text(value));
    let is_empty = ["", "0", "false"].contains(&&*value) && !["instances", "cpus", "mem"].contains(&name);
    is_empty || DEFAULTS.split(' ').any(|default| default.split_once('=') == Some((name, &value)))
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = |value: &Option<Value>| {
            value.as_ref().map_or("(not set)".to_owned(), |value| one_line(&value.to_string()))
        };
        write!(f, "{}: {} → {}", one_line(&self.field), shown(&self.from), shown(&self.to))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Marathon 1.11.24 returns these fields for `{"id": "/a", "cmd": "x", "mem": 16}`.
    fn present() -> Value {
        json!({
            "id": "/a", "backoffFactor": 1.15, "backoffSeconds": 1, "cmd": "x", "cpus": 1.0, "disk": 0.0, "executor": "", "instances": 1,
            "labels": {}, "maxLaunchDelaySeconds": 300, "mem": 16.0, "gpus": 0, "networks": [{ "mode": "host" }], "role": "*",
            "portDefinitions": [{ "port": 10000, "name": "default", "protocol": "tcp" }], "requirePorts": false,
            "upgradeStrategy": { "maximumOverCapacity": 1.0, "minimumHealthCapacity": 1.0 }, "killSelection": "YOUNGEST_FIRST",
        })
    }

    #[test]
    fn defaults_and_assigned_ports_are_no_differences() {
        assert_eq!(
            differences(
                &present(),
                &json!({ "id": "/a", "cmd": "x", "mem": 16, "portDefinitions": [{ "port": 0 }] })
            ),
            []
        );
    }

    #[test]
    fn changed_new_and_omitted_fields_are_listed_without_the_values_of_variables() {
        let wanted =
            json!({ "id": "/a", "cmd": "y", "env": { "PASSWORD": "secret" }, "labels": { "mode": "host" } });
        assert_eq!(
            differences(&present(), &wanted).iter().map(ToString::to_string).collect::<Vec<_>>(),
            [
                r#"cmd: "x" → "y""#,
                r#"env.PASSWORD: (not set) → "(hidden)""#,
                r#"labels.mode: (not set) → "host""#,
                "mem: 16.0 → (not set)"
            ]
        );
    }
}
