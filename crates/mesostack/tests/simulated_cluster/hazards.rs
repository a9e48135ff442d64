//! Offerings and templates with which machines fail, vanish or miss their user-data, and keys that may not be used.

use std::{sync::Arc, time::Duration};

use cloudstack::{
    Effect, Id,
    resource::{ListVirtualMachines, VirtualMachineState},
};
use devcloud::faults::FaultyTransport;
use jiff::SignedDuration;
use mesostack_cluster::{Plan, inspection::validate};
use mesostack_operations::lease_problems;
use miette::Diagnostic as _;
use serde_json::Value;

use crate::{
    command::TestCommand,
    data_disks::file_with_disks,
    request::Request,
    rewritten_replies::RewrittenReplies,
    test_cluster::{TestCluster, file, stock_settings},
};

async fn as_admin(cluster: &TestCluster, command: &str, parameters: &[(&str, &str)]) -> Value {
    cluster.client_for_account("admin").raw(command, Effect::Write, parameters).await.expect(command)
}

impl TestCluster {
    pub(crate) async fn enable_local_storage(&self) {
        let zones = as_admin(self, "listZones", &[]).await;
        let id = zones["zone"][0]["id"].as_str().expect("an id");
        as_admin(self, "updateZone", &[("id", id), ("localstorageenabled", "true")]).await;
    }
}

/// Opens a zone with the offering `special`, which has these properties.
async fn zone(properties: &[(&str, &str)]) -> TestCluster {
    let cluster = TestCluster::for_operations(stock_settings()).await;
    as_admin(&cluster, "updateConfiguration", &[("name", "instance.lease.enabled"), ("value", "true")]).await;
    let size = [("name", "special"), ("cpunumber", "2"), ("memory", "4096")];
    cluster.create_service_offering(&[&size[..], properties].concat()).await;
    cluster
}

fn special(agents: u16) -> String {
    file(1, agents) + "agent_offering = 'special'\n"
}

async fn plan_of(cluster: &TestCluster, request: impl Into<Request>) -> Plan {
    cluster.plan(&cluster.client(), request).await.0
}

#[track_caller]
fn assert_refused(plan: &Plan, key: &str, words: &str) {
    let is_named =
        plan.obstacles().iter().any(|obstacle| obstacle.path == key && obstacle.message.contains(words));
    assert!(is_named && plan.steps().is_empty(), "{:?}", plan.obstacles());
}

/// Creates a cluster whose two agents have a lease of a week, as a release did that ignored leases.
async fn leased_cluster(action: &str) -> TestCluster {
    let cluster = zone(&[("leaseduration", "7"), ("leaseexpiryaction", action)]).await;
    let zone = FaultyTransport::new(&cluster.zone);
    let unaware =
        RewrittenReplies { zone, command: "listServiceOfferings", words: ("leaseduration", "unknown") };
    cluster.apply_over(cluster.client_over(Arc::new(unaware)), special(2)).await.expect("a cluster");
    cluster
}

#[tokio::test(start_paused = true)]
async fn an_offering_with_a_lease_is_refused_for_a_new_cluster_and_for_a_build() {
    let cluster = zone(&[("leaseduration", "7"), ("leaseexpiryaction", "DESTROY")]).await;
    assert_refused(
        &plan_of(&cluster, special(1)).await,
        "cluster.agent_offering",
        "destroys each machine after 7 days",
    );
    let file = special(1).replace("[image]", "[image]\noffering = 'special'");
    let problems = validate(&cluster.client(), &cluster.desired(file)).await.expect("an answer").problems;
    let keys = problems
        .iter()
        .filter(|problem| problem.message.contains("has a lease"))
        .map(|problem| &problem.path);
    assert_eq!(keys.collect::<Vec<_>>(), ["cluster.agent_offering", "image.offering"]);
}

#[tokio::test(start_paused = true)]
async fn a_cluster_with_leases_is_planned_and_repaired_but_gets_no_further_such_machine() {
    let cluster = leased_cluster("DESTROY").await;
    let plan = plan_of(&cluster, special(2)).await;
    assert!(
        plan.obstacles().is_empty() && plan.remarks().iter().any(|remark| remark.contains("has a lease")),
        "{plan}"
    );
    assert_refused(&plan_of(&cluster, special(3)).await, "cluster.agent_offering", "has a lease");
    assert_refused(
        &plan_of(&cluster, Request::replacing(special(2), "agent-1")).await,
        "cluster.agent_offering",
        "has a lease",
    );
    cluster.destroy_machine("mesos-agent-1").await;
    assert!(cluster.heal(&special(2)).await.healthy);
}

#[tokio::test(start_paused = true)]
async fn a_lease_is_named_until_it_is_removed_and_only_then_the_machine_stays() {
    for (action, verb) in [("DESTROY", "destroys"), ("STOP", "stops")] {
        let cluster = leased_cluster(action).await;
        let client = cluster.client();
        let kept = cluster.machine("mesos-agent-1").await;
        let removal = [("id", kept.as_str()), ("leaseduration", "-1")];
        client.raw("updateVirtualMachine", Effect::Write, &removal).await.expect("no lease");
        let (_, _, observed) = cluster.plan(&client, special(2)).await;
        let problems = lease_problems("mesos", &observed, cluster.zone.now());
        assert_eq!(problems.len(), 1);
        assert!(
            problems[0].to_string().starts_with(&format!("the cloud {verb} agent-2 at")),
            "{}",
            problems[0]
        );
        assert!(problems[0].next_step().contains("leaseduration=-1"));

        cluster.zone.advance_clock(Duration::from_secs(8 * 86_400), false).await.expect("a later time");
        let running = ListVirtualMachines::new().state(VirtualMachineState::Running);
        let running = client.list(&running).await.expect("a list");
        assert!(running.len() == 2 && running.iter().all(|machine| machine.name != "mesos-agent-2"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_volatile_offering_is_only_named() {
    let cluster = zone(&[("isvolatile", "true")]).await;
    assert!(
        plan_of(&cluster, special(1)).await.remarks().iter().any(|remark| remark.contains("is volatile"))
    );
    cluster.apply(special(1)).await;
    let before = cluster.root_disk("mesos-agent-1").await;
    as_admin(&cluster, "rebootVirtualMachine", &[("id", cluster.machine("mesos-agent-1").await.as_str())])
        .await;
    tokio::time::sleep(Duration::from_secs(600)).await;
    assert_ne!(cluster.root_disk("mesos-agent-1").await, before);
}

#[tokio::test(start_paused = true)]
async fn local_storage_is_refused_until_the_zone_has_it() {
    let cluster = zone(&[("storagetype", "local")]).await;
    as_admin(
        &cluster,
        "createDiskOffering",
        &[("name", "near"), ("customized", "true"), ("storagetype", "local")],
    )
    .await;
    let file = &(file_with_disks(1) + "agent_offering = 'special'\ndata_disk_offering = 'near'\n");
    let plan = plan_of(&cluster, file).await;
    for key in ["cluster.agent_offering", "cluster.data_disk_offering"] {
        assert_refused(&plan, key, "needs local storage");
    }
    let problems = validate(&cluster.client(), &cluster.desired(file)).await.expect("an answer").problems;
    assert!(problems.iter().any(|problem| problem.path == "cluster.data_disk_offering"), "{problems:?}");
    cluster.enable_local_storage().await;
    cluster.apply(file).await;
}

async fn create_encrypted_disk_offering(cluster: &TestCluster) {
    as_admin(
        cluster,
        "createDiskOffering",
        &[("name", "A safe"), ("customized", "true"), ("encrypt", "true")],
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn encryption_without_kvm_is_found_before_the_image_is_built() {
    let cluster = TestCluster::new().await;
    create_encrypted_disk_offering(&cluster).await;
    let offering = [("name", "special"), ("cpunumber", "2"), ("memory", "4096"), ("encryptroot", "true")];
    cluster.create_service_offering(&offering).await;
    let file = file_with_disks(1).replace("Debian 12", "unbuilt")
        + "agent_offering = 'special'\ndata_disk_offering = 'A safe'\n";
    let problems = validate(&cluster.client(), &cluster.desired(file)).await.expect("an answer").problems;
    for (key, words) in [
        ("image.name", "no image"),
        ("cluster.agent_offering", "needs KVM"),
        ("cluster.data_disk_offering", "needs KVM"),
    ] {
        assert!(problems.iter().any(|one| one.path == key && one.message.contains(words)), "{problems:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_encrypted_disk_offering_is_not_chosen_and_is_accepted_only_with_kvm() {
    for (cluster, is_kvm) in [(zone(&[]).await, true), (TestCluster::new().await, false)] {
        create_encrypted_disk_offering(&cluster).await;
        let (_, _, observed) = cluster.plan(&cluster.client(), file_with_disks(1)).await;
        let chosen = observed.data_disks.offerings.values().flatten().next().expect("an offering");
        assert_ne!(chosen.reference.name, "A safe");
        let plan = plan_of(&cluster, file_with_disks(1) + "data_disk_offering = 'A safe'\n").await;
        if is_kvm {
            assert_eq!(plan.obstacles(), []);
        } else {
            assert_refused(&plan, "cluster.data_disk_offering", "needs KVM");
        }
    }
}

/// Gives the file's image a lease that ends in so many hours. Returns the image's id.
async fn give_image_a_lease(cluster: &TestCluster, file: &str, hours: i64) -> Id {
    let image = cluster.plan(&cluster.client(), file).await.2.catalogue.template.expect("an image").id;
    let end = (cluster.zone.now() + SignedDuration::from_hours(hours)).strftime("%F %T").to_string();
    let lease = [
        ("id", image.as_str()),
        ("details[0].leaseexpirydate", &end),
        ("details[0].leaseexpiryaction", "DESTROY"),
        ("details[0].leaseactionexecution", "PENDING"),
    ];
    as_admin(cluster, "updateTemplate", &lease).await;
    image
}

#[tokio::test(start_paused = true)]
async fn a_repair_uses_an_image_with_a_lease_only_before_its_end() {
    for (hours, is_repaired) in [(24, true), (-1, false)] {
        let cluster = zone(&[]).await;
        let file = &file(1, 2);
        cluster.apply(file).await;
        give_image_a_lease(&cluster, file, hours).await;
        cluster.destroy_machine("mesos-agent-1").await;
        let command = TestCommand::of(&cluster);
        let is_healthy = cluster.heal_with(&command, cluster.client(), file).await.healthy;
        let shown = command.shown.take();
        assert_eq!((is_healthy, shown.contains("which has ended")), (is_repaired, !is_repaired), "{shown}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_lease_of_an_image_is_only_named_while_the_cloud_has_leases_turned_off() {
    let cluster = zone(&[]).await;
    let file = &file(1, 2);
    cluster.apply(file).await;
    let image = give_image_a_lease(&cluster, file, -1).await;
    let with_base = cluster.desired(file.replace("[image]", &format!("[image]\nbase = '{image}'")));
    for (value, refused) in [("true", &["image.name", "image.base"][..]), ("false", &[][..])] {
        as_admin(&cluster, "updateConfiguration", &[("name", "instance.lease.enabled"), ("value", value)])
            .await;
        let found = validate(&cluster.client(), &with_base).await.expect("an answer");
        let of_lease = found.problems.iter().filter(|problem| problem.message.contains("with a lease"));
        assert_eq!(of_lease.map(|problem| problem.path.as_str()).collect::<Vec<_>>(), refused);
        assert_eq!(found.remarks.concat().contains("leases turned off"), refused.is_empty());
    }
    cluster.destroy_machine("mesos-agent-1").await;
    assert!(cluster.heal(file).await.healthy);
}

#[tokio::test(start_paused = true)]
async fn an_ended_lease_of_the_image_does_not_prevent_the_repair_of_a_node_with_its_own_lease() {
    // The master's offering has no lease.
    let cluster = leased_cluster("DESTROY").await;
    give_image_a_lease(&cluster, &special(2), -1).await;
    assert_refused(&plan_of(&cluster, special(3)).await, "image.name", "which has ended");
    cluster.destroy_machine("mesos-agent-1").await;
    assert!(cluster.heal(&special(2)).await.healthy);
}

#[tokio::test(start_paused = true)]
async fn linked_user_data_prevents_new_machines_unless_ours_replaces_it() {
    let cluster = zone(&[]).await;
    let client = cluster.client();
    let image = cluster.plan(&client, file(1, 1)).await.2.catalogue.template.expect("an image").id;
    let data = [("name", "theirs"), ("userdata", "I2Nsb3VkLWNvbmZpZwo=")];
    client.raw("registerUserData", Effect::Write, &data).await.expect("user-data");
    let listed = client.raw("listUserData", Effect::Read, &[]).await.expect("a list");
    let data = listed["userdata"][0]["id"].as_str().expect("an id");
    let link = async |policy| {
        let parameters = [("templateid", image.as_str()), ("userdataid", data), ("userdatapolicy", policy)];
        client.raw("linkUserDataToTemplate", Effect::Write, &parameters).await.expect("a link");
    };
    for policy in ["DENYOVERRIDE", "APPEND"] {
        link(policy).await;
        assert_refused(&plan_of(&cluster, file(1, 2)).await, "image.name", policy);
    }
    link("ALLOWOVERRIDE").await;
    cluster.apply(file(1, 1)).await;
    link("DENYOVERRIDE").await;
    assert_refused(&plan_of(&cluster, file(1, 2)).await, "image.name", "DENYOVERRIDE");
    assert_eq!(plan_of(&cluster, file(1, 1)).await.obstacles(), []);
    // An appended script works, and a cluster of an earlier release can have one.
    link("APPEND").await;
    let plan = plan_of(&cluster, file(1, 2)).await;
    assert!(plan.obstacles().is_empty() && plan.remarks().concat().contains("APPEND"), "{plan}");
}

#[tokio::test(start_paused = true)]
async fn a_proxy_in_the_range_is_refused_only_for_a_new_network() {
    let cluster = TestCluster::new().await;
    let with_proxy = || file(1, 1) + "[network]\nproxy = 'http://172.16.0.9:3128'\n";
    assert_refused(&plan_of(&cluster, with_proxy()).await, "network.proxy", "network.range");
    cluster.apply(file(1, 1)).await;
    assert_eq!(plan_of(&cluster, with_proxy()).await.obstacles(), []);
}

#[tokio::test(start_paused = true)]
async fn access_that_is_turned_off_is_named_as_a_cause_of_rejected_keys() {
    let cluster = TestCluster::new().await;
    let users = cluster.client().raw("listUsers", Effect::Read, &[]).await.expect("a list");
    let id = |field: &str| ("id", users["user"][0][field].as_str().expect("an id"));
    let desired = cluster.desired(file(1, 1));
    as_admin(&cluster, "updateAccount", &[id("accountid"), ("apikeyaccess", "Disabled")]).await;
    let error = validate(&cluster.client(), &desired).await.expect_err("no access");
    assert!(
        error.help().is_some_and(|help| help.to_string().contains("API-key access is turned off")),
        "{error}"
    );
    as_admin(&cluster, "updateUser", &[id("id"), ("apikeyaccess", "Enabled")]).await;
    validate(&cluster.client(), &desired).await.expect("the user's own access");
}
