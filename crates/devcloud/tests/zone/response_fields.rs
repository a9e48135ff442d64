//! Compares every response in the tests with `listApis`. Each field has to be listed there with its type.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use serde_json::Value;

use crate::kit;

type Fields = BTreeMap<String, Shown>;

/// A field as `listApis` shows it.
struct Shown {
    kind: String,
    inside: Option<Fields>,
}

fn fields(shown: &Value) -> Fields {
    let text = |field: &Value, name: &str| field[name].as_str().expect("text").to_owned();
    let shown = shown.as_array().expect("fields").iter();
    shown
        .map(|field| {
            let inside = field.get("response").map(fields);
            (text(field, "name"), Shown { kind: text(field, "type"), inside })
        })
        .collect()
}

/// Fields of every command in `listApis`. They come from a separate zone, so that the zones of the tests are not
/// affected.
fn shown() -> &'static BTreeMap<String, Fields> {
    static SHOWN: OnceLock<BTreeMap<String, Fields>> = OnceLock::new();
    SHOWN.get_or_init(|| {
        let asked = std::thread::spawn(|| {
            let runtime =
                tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
            runtime.block_on(async {
                let world = kit::world().await;
                let reply = world.admin().ask("listApis", &[]).await;
                kit::inside(&reply)["api"].as_array().expect("commands").clone()
            })
        });
        let commands = asked.join().expect("an answer");
        commands
            .iter()
            .map(|command| {
                (command["name"].as_str().expect("a name").to_owned(), fields(&command["response"]))
            })
            .collect()
    })
}

fn fits(kind: &str, value: &Value) -> bool {
    match kind {
        "boolean" => value.is_boolean(),
        "integer" | "int" | "long" | "short" => value.is_i64() || value.is_u64(),
        "float" | "double" => value.is_number(),
        "list" | "set" => value.is_array(),
        "map" => value.is_object(),
        kind if kind == "responseobject" || kind.ends_with("response") => value.is_object(),
        _ => value.is_string(),
    }
}

/// Commands whose response has more fields than `listApis` shows, as in CloudStack. Another command with the same
/// response is used for the comparison.
const SAME_RESPONSE_AS: [(&str, &str); 5] = [
    ("authorizeSecurityGroupEgress", "listSecurityGroups"),
    ("authorizeSecurityGroupIngress", "listSecurityGroups"),
    ("scaleVirtualMachine", "startVirtualMachine"),
    ("registerUserData", "listUserData"),
    ("updateNetworkACLList", "listNetworkACLLists"),
];

/// Fields of CloudStack's responses that `listApis` does not show.
const UNDOCUMENTED_FIELDS: [(&str, &str); 7] = [
    ("PortForwardingRule", "networkname"),
    ("ProjectAccounts", "project"),
    ("ProjectAccounts", "projectid"),
    ("ProjectAccounts", "account"),
    ("ProjectAccounts", "accountid"),
    ("ProjectAccounts", "accounttype"),
    ("ProjectAccounts", "role"),
];

fn check_object(place: &str, object: &Value, known: &Fields) {
    for (name, value) in object.as_object().into_iter().flatten() {
        let shown = known.get(name);
        if UNDOCUMENTED_FIELDS.iter().any(|(of, field)| place.contains(of) && field == name) {
            continue;
        }
        let shown = shown
            .unwrap_or_else(|| panic!("{place} has the field {name}, which listApis does not show: {value}"));
        assert!(
            fits(&shown.kind, value),
            "{place} has the field {name} with the value {value}, which is not of type {}",
            shown.kind
        );
        if let Some(inside) = &shown.inside {
            for object in value.as_array().into_iter().flatten() {
                check_object(&format!("{place}.{name}"), object, inside);
            }
        }
    }
}

/// Compares the contents of a response, or a job's result, with the fields of the command.
pub(crate) fn check(command: &str, inside: &Value) {
    let said = SAME_RESPONSE_AS.iter().find(|(here, _)| *here == command).map_or(command, |(_, there)| there);
    let Some(known) = shown().get(said) else { return };
    let Some(answer) = inside.as_object() else { return };
    // Other responses have one key with an object or a list. This one has its fields directly.
    if command == "queryAsyncJobResult" {
        return check_object(command, inside, known);
    }
    for (name, value) in answer {
        // Without `lbvmips` the list contains the machines themselves, which `listApis` does not show, as in
        // CloudStack.
        let known = if name == "loadbalancerruleinstance" { &shown()["listVirtualMachines"] } else { known };
        match value {
            Value::Array(objects) => objects.iter().for_each(|object| check_object(command, object, known)),
            Value::Object(_) => check_object(command, value, known),
            _ if name == "count" || name == "id" || name == "jobid" => {}
            _ => {
                let shown = known.get(name).unwrap_or_else(|| panic!("{command} answers {name}: {value}"));
                assert!(fits(&shown.kind, value), "{command} answers {name} as {value}");
            }
        }
    }
}
