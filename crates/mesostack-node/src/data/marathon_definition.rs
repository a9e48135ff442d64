//! A definition of Marathon as JSON: its id, and the fields that a running Marathon adds.

use serde_json::Value;

/// Fields that Marathon adds to the definitions of applications and pods.
pub const ADDED: &[&str] = &[
    "version",
    "versionInfo",
    "tasks",
    "tasksStaged",
    "tasksRunning",
    "tasksHealthy",
    "tasksUnhealthy",
    "taskStats",
    "lastTaskFailure",
    "readinessCheckResults",
    "deployments",
];

/// Older fields, each with the newer one for the same purpose. Marathon refuses both together.
const REPLACED: &[(&str, &str)] =
    &[("uris", "fetch"), ("ports", "portDefinitions"), ("ipAddress", "networks")];

/// Returns true for ids such as `/shop/web-1`.
pub fn is_id(id: &str) -> bool {
    let is_legal = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-.".contains(&byte);
    let mut parts = id.split('/');
    id.len() > 1
        && parts.next() == Some("")
        && parts.all(|part| !part.is_empty() && part.bytes().all(is_legal))
}

/// Removes what only a running Marathon knows from a definition.
pub fn cleaned(definition: Value) -> Value {
    let Value::Object(mut fields) = definition else { return definition };
    fields.retain(|name, value| !ADDED.contains(&name.as_str()) && !value.is_null());
    for (older, newer) in REPLACED {
        let is_empty = |name: &str| fields.get(name).and_then(Value::as_array).is_some_and(Vec::is_empty);
        if fields.contains_key(*newer) && (!is_empty(newer) || is_empty(older)) {
            fields.remove(*older);
        }
    }
    Value::Object(fields)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_paths_of_legal_names() {
        for right in ["/web", "/shop/web-1.2"] {
            assert!(is_id(right), "{right}");
        }
        for wrong in ["", "web", "/", "/a//b", "/a b", "/a?force=true", "/A", "/a\r\nx: y"] {
            assert!(!is_id(wrong), "{wrong:?}");
        }
    }
}
