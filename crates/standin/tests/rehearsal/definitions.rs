//! Requests that validate or partly change definitions. The expected replies are those of the real Marathon 1.11.24.

use mesos::DefinitionKind::{App, Group};
use serde_json::{Value, json};

use super::daemon::Daemon;
use super::{marathon_at, soon};

pub(crate) async fn are_validated_without_a_change(daemon: &Daemon) {
    let marathon = marathon_at(daemon);
    let app = |id| json!({ "id": id, "cmd": "sleep 1" });
    let group =
        json!({ "id": "/g", "apps": [app("/g/a")], "groups": [{ "id": "/g/in", "apps": [app("/g/in/c")] }] });
    let actions = |action| json!({ "actions": [{ "action": action, "app": "/g/a" }, { "action": action, "app": "/g/in/c" }] });
    let steps = json!({ "steps": [actions("StartApplication"), actions("ScaleApplication")] });
    assert_eq!(daemon.ask("PUT", "/v2/groups?dryRun=true", &group), (200, steps));

    assert_eq!(marathon.validate(App, &[app("/a"), app("/b")], soon()).await.unwrap(), None);
    assert_eq!(marathon.validate(Group, &[group], soon()).await.unwrap(), None);
    let reason = "Object is not valid: /: AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'.";
    let refused = marathon.validate(App, &[app("/a"), json!({ "id": "/b" })], soon()).await;
    assert_eq!(refused.unwrap(), Some((1, reason.to_owned())));
    let refused =
        marathon.validate(Group, &[json!({ "id": "/h", "apps": [{ "id": "/h/a" }] })], soon()).await;
    assert_eq!(refused.unwrap(), Some((0, reason.to_owned())));
    assert_eq!(daemon.ask("GET", "/v2/apps", &Value::Null).1, json!({ "apps": [] }));
}

pub(crate) async fn keep_their_limits(daemon: &Daemon) {
    let marathon = marathon_at(daemon);
    let limits = [json!({ "cpus": 2 }), json!({ "cpus": 0.2, "mem": 32, "disk": 10 })];
    let app = json!({ "id": "/g/a", "cmd": "sleep 1", "instances": 0, "resourceLimits": limits[0], "executorResources": limits[1] });
    let stored = async || {
        let app = marathon.definition((App, "/g/a"), None, soon()).await.unwrap();
        [app["resourceLimits"].clone(), app["executorResources"].clone()]
    };
    marathon.create(App, &app, soon()).await.unwrap();
    marathon.scale((App, "/g/a"), 1, true, soon()).await.unwrap();
    assert_eq!(stored().await, limits);
    marathon.update_apps(&[json!({ "id": "/g/a", "role": "g" })], soon()).await.unwrap();
    assert_eq!(stored().await, limits);
    marathon.patch("/g/a", &json!({ "instances": 0 }), true, soon()).await.unwrap();
    assert_eq!(stored().await, [Value::Null, Value::Null], "Marathon erases the fields that an update omits");
    marathon.remove(App, "/g/a", soon()).await.unwrap();
}
