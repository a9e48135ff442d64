//! Offerings and bases that a build refuses before its first change.

use cloudstack::Effect;

use super::*;

const LEASE: [(&str, &str); 2] = [("leaseduration", "7"), ("leaseexpiryaction", "DESTROY")];

/// Creates an offering with these properties, and returns a file that builds with it.
async fn with_offering(cloud: &SimulatedCloud, properties: &[(&str, &str)]) -> Spec {
    let setting = [("name", "instance.lease.enabled"), ("value", "true")];
    cloud.admin.raw("updateConfiguration", Effect::Write, &setting).await.unwrap();
    let size = [("name", "special"), ("cpunumber", "2"), ("memory", "4096")];
    cloud.admin.raw("createServiceOffering", Effect::Write, &[&size[..], properties].concat()).await.unwrap();
    let mut spec = spec();
    spec.image.offering = "special".to_owned();
    spec
}

async fn assert_refused(cloud: &SimulatedCloud, spec: &Spec, key: &str, words: &str) {
    let earlier = cloud.transport.calls().len();
    let built = cloud.builder(&FakeMachines::default()).build(spec, &recipe().await, &options()).await;
    let Err(Error::Obstacles { obstacles }) = built else { panic!("{built:?}") };
    assert!(obstacles.iter().any(|one| one.path == key && one.message.contains(words)), "{obstacles:?}");
    let calls = cloud.transport.calls().split_off(earlier);
    assert!(calls.iter().all(|call| call.starts_with("list")), "{calls:?}");
}

#[tokio::test(start_paused = true)]
async fn an_unusable_offering_is_refused_in_a_new_and_in_an_existing_network() {
    for (properties, words) in [
        (&LEASE[..], "has a lease"),
        (&[("storagetype", "local")], "needs local storage"),
        (&[("encryptroot", "true")], "encrypts"),
    ] {
        let cloud = SimulatedCloud::start().await;
        let mut spec = with_offering(&cloud, properties).await;
        assert_refused(&cloud, &spec, "image.offering", words).await;
        network_in_use(&cloud).await;
        spec.image.network = Some("office".to_owned());
        assert_refused(&cloud, &spec, "image.offering", words).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_base_with_linked_user_data_is_refused() {
    let cloud = SimulatedCloud::start().await;
    let base = ListTemplates::new(TemplateFilter::Executable).name("Debian 12");
    let base = cloud.client.list(&base).await.unwrap().remove(0).id;
    let data = [("name", "theirs"), ("userdata", "I2Nsb3VkLWNvbmZpZwo=")];
    cloud.admin.raw("registerUserData", Effect::Write, &data).await.unwrap();
    let listed = cloud.admin.raw("listUserData", Effect::Read, &[]).await.unwrap();
    let data = listed["userdata"][0]["id"].as_str().unwrap();
    for policy in ["DENYOVERRIDE", "APPEND"] {
        let link = [("templateid", base.as_str()), ("userdataid", data), ("userdatapolicy", policy)];
        cloud.admin.raw("linkUserDataToTemplate", Effect::Write, &link).await.unwrap();
        assert_refused(&cloud, &spec(), "image.base", policy).await;
    }
}

#[tokio::test(start_paused = true)]
async fn packages_are_copied_from_a_machine_with_a_lease() {
    let cloud = SimulatedCloud::start().await;
    let builder = cloud.builder(&FakeMachines { keeps_packages: true, ..FakeMachines::default() });
    let recipe = recipe().await;
    builder.build(&spec(), &recipe, &options()).await.unwrap();
    let leased = with_offering(&cloud, &LEASE).await;
    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().join("packages");
    builder.export_packages(&leased, &recipe, &options(), &folder).await.unwrap();
    assert!(folder.join("mesos.deb").exists());
}

#[tokio::test(start_paused = true)]
async fn a_base_with_a_lease_is_refused_only_while_the_cloud_has_leases() {
    let cloud = SimulatedCloud::start().await;
    let base = ListTemplates::new(TemplateFilter::Executable).name("Debian 12");
    let base = cloud.client.list(&base).await.unwrap().remove(0).id;
    let lease = [
        ("id", base.as_str()),
        ("details[0].leaseexpirydate", "2001-01-01 12:00:00"),
        ("details[0].leaseactionexecution", "PENDING"),
    ];
    cloud.admin.raw("updateTemplate", Effect::Write, &lease).await.unwrap();
    let spec = with_offering(&cloud, &[]).await;
    assert_refused(&cloud, &spec, "image.base", "has ended").await;
    let setting = [("name", "instance.lease.enabled"), ("value", "false")];
    cloud.admin.raw("updateConfiguration", Effect::Write, &setting).await.unwrap();
    cloud.builder(&FakeMachines::default()).build(&spec, &recipe().await, &options()).await.unwrap();
}
