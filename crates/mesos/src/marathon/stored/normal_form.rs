//! The form in which Marathon 1.11 stores an application or a pod. Two definitions with the same form are the same to Marathon.

use serde_json::{Value, json};

use super::schema::with_defaults;
use crate::DefinitionKind;

/// Endings of the files that Marathon extracts when the older field `uris` names them.
const ARCHIVES: [&str; 8] = [".tar", ".tar.bz2", ".tar.xz", ".gz", ".tgz", ".tbz2", ".txz", ".zip"];

/// Returns the normal form. `settings` is the `marathon_config` of `/v2/info`.
pub(super) fn normal_form(kind: DefinitionKind, definition: &Value, settings: &Value) -> Value {
    let mut form = with_defaults(kind, definition);
    for path in ["/container/volumes", "/volumes"] {
        entries_mut(&mut form, path).for_each(complete_volume);
    }
    match kind {
        DefinitionKind::Pod => complete_pod(&mut form),
        _ => {
            replace_older_fields(&mut form, settings);
            complete_app(&mut form);
        }
    }
    for network in entries_mut(&mut form, "/networks").filter(|network| network["mode"] == "container") {
        set_default(&mut network["name"], settings["default_network_name"].clone());
    }
    with_defaults(kind, &form)
}

/// Translates `uris`, `ports`, `ipAddress` and the networks and ports of `container.docker`.
fn replace_older_fields(app: &mut Value, settings: &Value) {
    let fetch = entries(&app["uris"]).map(|uri| {
        let path = uri.as_str().unwrap_or_default().split(['?', '#']).next().unwrap_or_default();
        json!({ "uri": uri, "extract": ARCHIVES.iter().any(|ending| path.ends_with(ending)) })
    });
    let fetch = fetch.collect();
    set_default(&mut app["fetch"], fetch);
    let ports = app["ports"]
        .as_array()
        .map(|ports| ports.iter().map(|port| json!({ "port": port })).collect::<Value>());
    set_default(&mut app["portDefinitions"], ports.into());

    let address = app["ipAddress"].take();
    let (name, labels) = (&address["networkName"], &address["labels"]);
    let is_bridge = name.is_string() && *name == settings["mesos_bridge_name"];
    let network =
        match app["container"]["docker"].as_object().and_then(|docker| docker.get("network")?.as_str()) {
            Some("HOST") => json!([{ "mode": "host" }]),
            Some("BRIDGE") => json!([{ "mode": "container/bridge", "labels": labels }]),
            None if address.is_null() => json!([{ "mode": "host" }]),
            None if is_bridge => json!([{ "mode": "container/bridge", "labels": labels }]),
            _ => json!([{ "mode": "container", "name": name, "labels": labels }]),
        };
    set_default(&mut app["networks"], network);
    if address.is_object() {
        set_default(&mut app["container"], json!({ "type": "MESOS" }));
    }
    if let Some(container) = app.get_mut("container").filter(|container| container.is_object()) {
        let mappings = container.pointer_mut("/docker/portMappings").map(Value::take);
        set_default(&mut container["portMappings"], mappings.into());
        let discovered = address["discovery"]["ports"].as_array().map(|ports| {
            let mapping = |port: &Value| {
                json!({ "containerPort": port["number"], "name": port["name"], "protocol": port["protocol"], "labels": port["labels"] })
            };
            ports.iter().map(mapping).collect::<Value>()
        });
        set_default(&mut container["portMappings"], discovered.into());
        remove(&mut container["docker"], &["network"]);
    }
    remove(app, &["uris", "ports", "residency"]);
}

fn complete_app(app: &mut Value) {
    if uses_host_network(app) {
        set_default(&mut app["portDefinitions"], json!([{ "name": "default" }]));
        remove(&mut app["container"], &["portMappings"]);
    } else {
        // An existing container gets a mapping for each port of `portDefinitions`.
        let defined =
            entries(&app["portDefinitions"].take()).filter(|_| app["container"].is_object()).count();
        set_default(&mut app["container"], json!({ "type": "MESOS" }));
        set_default(&mut app["container"]["portMappings"], json!([{ "name": "default" }]));
        if let Some(mappings) = app["container"]["portMappings"].as_array_mut() {
            mappings.resize(defined.max(mappings.len()), json!({}));
        }
        if app["networks"][0]["mode"] == "container/bridge" {
            entries_mut(app, "/container/portMappings")
                .for_each(|one| set_default(&mut one["hostPort"], 0.into()));
        }
        app["requirePorts"] = false.into();
    }
    if app["container"]["type"] == "DOCKER" {
        remove(&mut app["container"], &["linuxInfo"]);
    } else if let Some(docker) = app.pointer_mut("/container/docker") {
        remove(docker, &["privileged"]);
    }
    for check in entries_mut(app, "/healthChecks") {
        remove(check, &["ignoreHttp1xx"]);
        let unused: &[&str] = match check["protocol"].as_str().unwrap_or_default() {
            "COMMAND" => &["path", "port", "portIndex"],
            "TCP" => &["path", "delaySeconds"],
            "MESOS_TCP" => &["path"],
            "HTTP" | "HTTPS" => &["delaySeconds"],
            _ => &[],
        };
        remove(check, unused);
    }
    entries_mut(app, "/readinessChecks")
        .for_each(|one| set_default(&mut one["httpStatusCodesForReady"], json!([200])));
    let is_external = entries(&app["container"]["volumes"]).any(|volume| volume["external"].is_object());
    let is_resident = persistent_volumes(app).next().is_some();
    set_default(&mut app["upgradeStrategy"], upgrade_strategy(is_resident || is_external));
    set_default(&mut app["unreachableStrategy"], unreachable_strategy(is_resident));
}

fn complete_pod(pod: &mut Value) {
    let is_resident = persistent_volumes(pod).next().is_some();
    set_default(&mut pod["executorResources"], json!({}));
    set_default(&mut pod["scaling"], json!({}));
    set_default(&mut pod["scheduling"]["backoff"], json!({}));
    set_default(&mut pod["scheduling"]["placement"], json!({}));
    set_default(&mut pod["scheduling"]["upgrade"], upgrade_strategy(is_resident));
    set_default(&mut pod["scheduling"]["unreachableStrategy"], unreachable_strategy(is_resident));
    if entries(&pod["networks"]).all(|network| network["mode"] != "container") {
        let endpoints =
            entries_mut(pod, "/containers").flat_map(|container| entries_mut(container, "/endpoints"));
        endpoints.for_each(|endpoint| set_default(&mut endpoint["hostPort"], 0.into()));
    }
}

/// Decides the kind of a volume. Marathon takes the first kind whose fields it can read, and ignores the fields of the other kinds.
fn complete_volume(volume: &mut Value) {
    if volume["persistent"]["size"].is_u64() {
        let disk = if volume["persistent"]["profileName"].is_null() { "root" } else { "mount" };
        set_default(&mut volume["persistent"]["type"], disk.into());
        remove(volume, &["external", "host", "hostPath", "secret"]);
    } else {
        remove(volume, &["persistent"]);
    }
}

fn upgrade_strategy(has_volumes: bool) -> Value {
    if has_volumes { json!({ "minimumHealthCapacity": 0.5, "maximumOverCapacity": 0 }) } else { json!({}) }
}

fn unreachable_strategy(is_resident: bool) -> Value {
    if is_resident { "disabled".into() } else { json!({}) }
}

pub(super) fn uses_host_network(app: &Value) -> bool {
    entries(&app["networks"]).all(|network| network["mode"] == "host")
}

/// Lists the persistent volumes of an application or a pod.
pub(super) fn persistent_volumes(form: &Value) -> impl Iterator<Item = &Value> {
    let volumes = entries(&form["container"]["volumes"]).chain(entries(&form["volumes"]));
    volumes.filter(|volume| volume["persistent"].is_object())
}

/// Lists the entries of a list. Any other value has none.
pub(super) fn entries(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

pub(super) fn entries_mut<'a>(
    value: &'a mut Value,
    pointer: &str,
) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    value.pointer_mut(pointer).and_then(Value::as_array_mut).into_iter().flatten()
}

pub(super) fn set_default(field: &mut Value, default: Value) {
    if field.is_null() {
        *field = default;
    }
}

fn remove(object: &mut Value, names: &[&str]) {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|name, _| !names.contains(&name.as_str()));
    }
}
