use super::*;

const CLOSED: VersionPage = VersionPage { version: 1, user: None, no_volumes: true, changes_volumes: true };

fn database() -> Value {
    let volume = json!({ "containerPath": "data", "mode": "RW", "persistent": { "size": 10 } });
    json!({ "id": "/db", "cmd": "db", "container": { "type": "MESOS", "volumes": [volume] } })
}

fn with(mut json: Value, field: &str, value: impl Into<Value>) -> Value {
    json[field] = value.into();
    json
}

/// Returns the definition that `apps` sends, if Marathon has stored `earlier`.
fn completed(
    kind: DefinitionKind,
    json: Value,
    earlier: Option<Value>,
    page: &VersionPage,
) -> Result<Value, Refusal> {
    let mut stored = StoredDefinitions::default();
    if let Some(earlier) = earlier {
        stored.put(kind, &earlier);
    }
    let mut definitions = [Definition { kind, id: json["id"].as_str().unwrap().to_owned(), json }];
    let changes = PlannedCalls::of(&stored, vec![MarathonCall::Put(definitions[0].clone())]).changes;
    complete_volumes(&mut definitions, &changes, page)?;
    Ok(definitions[0].json.clone())
}

#[test]
fn a_task_with_a_volume_gets_30_seconds_unless_that_alone_would_restart_it() {
    let grace = |json, earlier| {
        completed(DefinitionKind::App, json, earlier, &VersionPage::default()).unwrap()[GRACE_OF_APP].as_u64()
    };
    assert_eq!(grace(database(), None), Some(30));
    assert_eq!(grace(database(), Some(with(database(), GRACE_OF_APP, 30))), Some(30));
    assert_eq!(grace(with(database(), "cmd", "newer"), Some(database())), Some(30));
    assert_eq!(grace(with(database(), GRACE_OF_APP, 0), None), Some(0));
    assert_eq!(grace(database(), Some(database())), None);
    assert_eq!(grace(with(database(), "instances", 2), Some(database())), None);
    assert_eq!(grace(json!({ "id": "/web", "cmd": "web" }), None), None);
}

#[test]
fn members_of_groups_and_containers_of_pods_get_that_time_too() {
    let inner = json!({ "id": "/a/b", "apps": [with(database(), "id", "/a/b/db")] });
    let group = json!({ "id": "/a", "groups": [inner] });
    let group = completed(DefinitionKind::Group, group, None, &VersionPage::default()).unwrap();
    assert_eq!(group["groups"][0]["apps"][0][GRACE_OF_APP], 30);

    let containers = json!([{ "name": "a" }, { "name": "b", "lifecycle": { GRACE_OF_CONTAINER: 5 } }]);
    let volumes = json!([{ "name": "data", "persistent": { "size": 10 } }]);
    let pod = json!({ "id": "/pod", "containers": containers, "volumes": volumes });
    let pod = completed(DefinitionKind::Pod, pod, None, &VersionPage::default()).unwrap();
    let times = entries(&pod["containers"]).map(|one| one["lifecycle"][GRACE_OF_CONTAINER].as_u64());
    assert_eq!(Vec::from_iter(times), [Some(30), Some(5)]);
}

#[test]
fn without_data_disks_only_caches_and_stored_applications_are_deployed() {
    let refusal = completed(DefinitionKind::App, database(), None, &CLOSED).unwrap_err();
    assert!(refusal.to_string().contains("no agent has a data disk"), "{refusal}");
    let cache = with(database(), "labels", json!({ VOLUMES_LABEL: CACHE }));
    assert!(completed(DefinitionKind::App, cache, None, &CLOSED).is_ok());
    assert!(
        completed(DefinitionKind::App, with(database(), "cmd", "newer"), Some(database()), &CLOSED).is_ok()
    );
}

#[test]
fn only_an_application_that_has_run_as_root_keeps_root() {
    let page = VersionPage { user: Some("nobody".to_owned()), ..VersionPage::default() };
    let user = |mut json: Value, earlier: Option<Value>| {
        add_user(&mut json, earlier.as_ref(), &page);
        json["user"].as_str().map(str::to_owned)
    };
    let named = |name: &str| json!({ "user": name });
    assert_eq!(user(json!({}), None).as_deref(), Some("nobody"));
    assert_eq!(user(json!({}), Some(named("nobody"))).as_deref(), Some("nobody"));
    assert_eq!(user(json!({}), Some(named("shop"))).as_deref(), Some("nobody"));
    assert_eq!(user(named("root"), None).as_deref(), Some("root"));
    assert_eq!(user(json!({}), Some(json!({}))), None);
    assert_eq!(user(json!({ "container": { "docker": {} } }), None), None);
    assert_eq!(user(json!({}), Some(named("root"))), None);
}

#[test]
fn docker_gets_the_user_that_a_definition_names_unless_the_stored_one_has_ignored_it() {
    let image = json!({ "container": { "docker": { "image": "shop" } } });
    let named = with(image.clone(), "user", "shop");
    let mut complete = named.clone();
    add_user_parameter(&mut complete, "2001:2001");
    let needed = |ids: Option<&str>| DockerUser::Needed {
        user: "shop".to_owned(),
        stored_ids: ids.map(str::to_owned),
    };
    assert_eq!(DockerUser::of(&named, None), needed(None));
    assert_eq!(DockerUser::of(&named, Some(&complete)), needed(Some("2001:2001")));
    assert_eq!(DockerUser::of(&named, Some(&image)), needed(None));
    assert_eq!(DockerUser::of(&named, Some(&named)), DockerUser::StillIgnored);
    let mut of_mesos = named;
    of_mesos["container"]["type"] = "MESOS".into();
    for json in [image, complete, of_mesos] {
        assert_eq!(DockerUser::of(&json, None), DockerUser::AsWritten, "{json}");
    }
}
