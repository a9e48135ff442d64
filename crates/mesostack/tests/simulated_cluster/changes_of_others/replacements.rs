//! The remarks of commands about a new machine, after a user or the provider has changed the present machine or its offering.

use std::sync::Arc;

use cloudstack::Client;
use devcloud::{InProcess, Limits, ZoneConfig};
use mesostack_cluster::discover_existing;
use mesostack_operations::{
    commands::{
        heal::new_healer,
        recover::{RecoverRequest, recover},
        upgrade::{UpgradeRequest, upgrade},
    },
    operation::Operation,
};
use rand::{SeedableRng, rngs::StdRng};
use serde_json::Value;

use super::{
    PlacedCluster,
    advice::advised_commands,
    other_user::{OtherUser, rows},
};
use crate::{
    account::Place,
    command::TestCommand,
    request::Request,
    rewritten_replies::RewrittenReplies,
    runs::preview,
    test_cluster::{TestCluster, file, stock_settings},
    upgrade::OPTIONS,
};

const SMALLER_OFFERING: &str = "$new_offering cpunumber=2 cpuspeed=1000 memory=512";
const LESS_MEMORY: &str = "memory 512MB instead of 1024MB";

/// Changes in the form of `calls.rs`, each with the difference that a replacement has to name.
const DIFFERENCES: &[(&str, &str)] = &[
    ("rebootVirtualMachine id=$machine", ""),
    (SMALLER_OFFERING, LESS_MEMORY),
    ("$new_offering cpunumber=1 cpuspeed=1000 memory=1024", "processors 1 instead of 2"),
    ("$new_offering cpunumber=2 cpuspeed=500 memory=1024", "clock rate 500 MHz instead of 1000 MHz"),
    ("$new_offering cpunumber=2 cpuspeed=1000 memory=1024 rootdisksize=30", "root disk 30GB instead of"),
    (
        "$new_offering cpunumber=2 cpuspeed=1000 memory=1024 offerha=true",
        "high availability true instead of false",
    ),
    (
        "$stop; scaleVirtualMachine id=$machine serviceofferingid=$other_offering; $start",
        "instead of Medium Instance",
    ),
    ("$stop; resizeVolume id=$root_disk size=50; $start", "GB instead of 50GB"),
    ("restoreVirtualMachine virtualmachineid=$machine templateid=$other_template", "image Debian 12"),
    ("updateVirtualMachine id=$machine group=theirs", "without the instance group theirs"),
    (
        "updateVirtualMachine id=$machine details[0].cpu.corespersocket=2",
        "cpu.corespersocket none instead of 2",
    ),
    (
        "createTags resourceids=$machine resourcetype=UserVm tags[0].key=owner tags[0].value=us",
        "without the tag owner",
    ),
    ("addIpToNic nicid=$nic ipaddress=10.9.1.222", "without the secondary address 10.9.1.222"),
    (
        "addNicToVirtualMachine virtualmachineid=$machine networkid=$other_network",
        "interface in the network elsewhere",
    ),
    (
        "createVolume name=theirs zoneid=$zone diskofferingid=$disk_offering size=5; attachVolume id=$last virtualmachineid=$machine",
        "without the volume theirs",
    ),
    (
        "createAffinityGroup name=theirs type=host+affinity; $stop; updateVMAffinityGroup id=$machine affinitygroupnames=theirs; $start",
        "without the affinity group theirs",
    ),
    (
        "createSSHKeyPair name=theirs; $stop; resetSSHKeyForVirtualMachine id=$machine keypair=theirs; $start",
        "without the key pair theirs",
    ),
    (
        "createPortForwardingRule ipaddressid=$address protocol=tcp publicport=99 privateport=80 virtualmachineid=$machine",
        "without the port forwarding rule for the port 99",
    ),
    (
        "associateIpAddress networkid=$network; enableStaticNat ipaddressid=$other_address virtualmachineid=$machine",
        "without the static NAT from",
    ),
    (
        "registerIso name=theirs displaytext=theirs url=http://images.invalid/a.iso zoneid=$zone bootable=false; $wait; \
         attachIso id=$iso virtualmachineid=$machine",
        "without the ISO theirs",
    ),
];

fn small_file() -> String {
    format!("{}[network]\nrange = '{}'\n", file(1, 1), crate::account::RANGE)
}

/// Makes the calls of a change, in which `$machine` is agent-1.
async fn change(zone: &TestCluster, calls: &str) {
    let user = OtherUser::new(zone, StdRng::seed_from_u64(1));
    user.with_machine(&zone.machine("mesos-agent-1").await).change(calls).await.expect(calls);
}

/// Returns the plan of `replace agent-1`.
async fn replacement(zone: &TestCluster, client: Client, file: &str) -> String {
    let user = TestCommand::of(zone);
    let desired = zone.desired(Request::replacing(file.to_owned(), "agent-1"));
    let operation = Operation { desired, ..user.operation(zone, client, file) };
    Box::pin(preview(&operation)).await.expect("a plan").to_string()
}

/// Returns what the cloud says about agent-1, without the ids and times that each new machine has.
async fn properties(zone: &TestCluster) -> Vec<Value> {
    let client = zone.client();
    let id = zone.machine("mesos-agent-1").await;
    let mut machine = rows(&client, "listVirtualMachines", &[("id", id.as_str())]).await.remove(0);
    for path in ["/id", "/created", "/lastupdated", "/nic/0/id", "/nic/0/macaddress"] {
        machine.pointer_mut(path).expect(path).take();
    }
    let mut found = vec![machine];
    for (command, field) in [("listVolumes", "size"), ("listPortForwardingRules", "publicport")] {
        let own = rows(&client, command, &[])
            .await
            .into_iter()
            .filter(|row| row["virtualmachineid"] == id.as_str());
        found.extend(own.map(|row| row[field].clone()));
    }
    found.sort_by_key(ToString::to_string);
    found
}

#[tokio::test(start_paused = true)]
async fn replace_names_a_difference_exactly_if_the_new_machine_differs() {
    let file = small_file();
    let mut failures = Vec::new();
    for config in [stock_settings(), ZoneConfig::simulated_time()] {
        let finished = TestCluster::for_operations(config).await;
        finished.apply(&file).await;
        for (calls, words) in DIFFERENCES {
            let zone = finished.fork().await;
            change(&zone, calls).await;
            let before = properties(&zone).await;
            let said = replacement(&zone, zone.client(), &file).await;
            zone.apply(Request::replacing(file.clone(), "agent-1")).await;
            let differs = properties(&zone).await != before;
            let named =
                said.lines().filter(|line| line.contains("new machine for agent-1: ")).collect::<Vec<_>>();
            let is_certain = named.iter().any(|line| !line.contains("if CloudStack refuses to reinstall"));
            if !named.concat().contains(words)
                || named.is_empty() != words.is_empty()
                || is_certain != differs
            {
                failures.push(format!("after {calls}: differs: {differs}, named: {named:?}"));
            }
        }
    }
    assert!(
        failures.is_empty(),
        "{} of {} cases:\n{}",
        failures.len(),
        2 * DIFFERENCES.len(),
        failures.join("\n")
    );
}

#[tokio::test(start_paused = true)]
async fn replace_names_properties_that_only_other_clouds_have() {
    let zone = TestCluster::running(&small_file()).await;
    change(&zone, SMALLER_OFFERING).await;
    let old_offering = r#""state":"Inactive""#;
    let machine = r#""haenable":false"#;
    let offerings = "listServiceOfferings";
    let machines = "listVirtualMachines";
    for (command, words, expected) in [
        (offerings, (old_offering, r#""networkrate":1000"#), "networkrate none instead of 1000"),
        (offerings, (old_offering, r#""storagetags":"ssd""#), "storagetags none instead of ssd"),
        (machines, (machine, r#""haenable":true"#), "high availability false instead of true"),
        (machines, (machine, r#""gpucount":2"#), "gpucount none instead of 2"),
        (machines, (machine, r#""backupofferingname":"daily""#), "without the backup offering daily"),
        (machines, (r#""hypervisor":"KVM""#, r#""hypervisor":"VMware""#), "hypervisor KVM instead of VMware"),
        (machines, (r#""serviceofferingid":""#, r#""serviceofferingid":"0"#), "the cloud no longer shows"),
        (
            "listVolumes",
            (r#""type":"ROOT""#, r#""type":"ROOT","miniops":500"#),
            "miniops none instead of 500",
        ),
    ] {
        let transport = RewrittenReplies { zone: InProcess::new(zone.zone.clone()), command, words };
        let said = replacement(&zone, zone.client_over(Arc::new(transport)), &small_file()).await;
        assert!(said.contains(expected), "{expected}:\n{said}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_command_names_a_smaller_machine_before_it_creates_the_machine() {
    let file = file(3, 2);
    let finished = TestCluster::with_upgrade_model(&file).await;
    finished.build_newer_image("mesos-agent-1", "1.11.24").await;
    change(&finished, SMALLER_OFFERING).await;
    let mut silent = Vec::new();
    for command in ["plan", "upgrade", "recover", "heal's question", "heal", "heal of a lost agent"] {
        let zone = finished.fork().await;
        let mut user = TestCommand::of(&zone);
        user.is_dry_run = ["upgrade", "recover"].contains(&command);
        let operation = user.operation(&zone, zone.client(), &file);
        match command {
            "plan" => *user.shown.borrow_mut() = zone.plan(&zone.client(), &file).await.0.to_string(),
            "upgrade" => {
                let request = UpgradeRequest { options: OPTIONS, destroy_volumes: false };
                Box::pin(upgrade(&operation, request)).await.expect("an overview");
            }
            "recover" => {
                zone.lose_masters().await;
                let request =
                    RecoverRequest { folder: zone.nodes.disks.folder(), without_data: true, identity: None };
                Box::pin(recover(&operation, request)).await.expect("an overview");
            }
            "heal's question" => {
                zone.break_agent("agent-1");
                let preview = Box::pin(new_healer(operation).expect("a key").preview()).await;
                let json = serde_json::to_value(preview.expect("a preview")).expect("JSON");
                assert!(json["differences"].to_string().contains(LESS_MEMORY), "{json}");
                assert_eq!(json["repairs"][0]["action"], "restart", "{json}");
            }
            _ => {
                if command == "heal" {
                    zone.break_agent("agent-1")
                } else {
                    zone.destroy_machine("mesos-agent-1").await
                }
                zone.heal_with(&user, zone.client(), &file).await;
            }
        }
        let said = user.shown.take() + &user.notes.take();
        println!("{command}:\n{said}");
        if !said.contains(LESS_MEMORY) {
            silent.push(command);
        }
    }
    assert_eq!(silent, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_larger_offering_with_the_earlier_name_counts_against_the_limits() {
    let limits = Limits { memory_mib: 2048, ..Limits::NONE };
    let zone = TestCluster::for_operations(ZoneConfig { limits, ..ZoneConfig::simulated_time() }).await;
    zone.apply(small_file()).await;
    change(&zone, "$new_offering cpunumber=2 cpuspeed=1000 memory=4096").await;
    let said = replacement(&zone, zone.client(), &small_file()).await;
    assert!(said.contains("3072 more needed"), "{said}");
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_replaces_no_agent_if_the_offering_of_the_masters_is_gone() {
    let file = format!("{}master_offering = 'Medium Instance'\n", file(3, 2));
    let zone = TestCluster::with_upgrade_model(&file).await;
    zone.build_newer_image("mesos-agent-1", "1.11.24").await;
    change(&zone, "provider deleteServiceOffering id=$other_offering").await;
    let before = zone.root_disk("mesos-agent-1").await;
    let refusal = zone.try_upgrade(zone.client(), &file, &OPTIONS).await.expect_err("no offering");
    assert!(refusal.to_string().contains("no service offering called Medium Instance"), "{refusal}");
    assert_eq!(zone.root_disk("mesos-agent-1").await, before, "agent-1 was replaced");
}

#[tokio::test(start_paused = true)]
async fn status_advises_no_repair_that_is_refused() {
    let finished = PlacedCluster::new(stock_settings(), Place::Isolated).await;
    for (calls, words) in [
        ("$stop", "`mesostack heal` starts it"),
        ("destroyVirtualMachine id=$master", "until the cloud expunges it"),
        ("destroyVirtualMachine id=$machine", "`mesostack heal` creates it again"),
        (
            "destroyVirtualMachine id=$machine; provider updateServiceOffering id=$offering name=earlier",
            "no repair is possible",
        ),
        ("$stop; deleteTags resourceids=$network resourcetype=Network", "`mesostack repair-tags`"),
        (
            "detachVolume id=$disk; deleteVolume id=$disk; provider deleteDiskOffering id=$disk_offering",
            "the restore would be refused",
        ),
        (
            "deleteTags resourceids=$mesos_rule resourcetype=LoadBalancer; deleteTags resourceids=$network resourcetype=Network",
            "Write the tags back",
        ),
    ] {
        let cluster = finished.fork().await;
        change(&cluster.zone, calls).await;
        let desired = cluster.zone.desired(&cluster.file);
        let mut existing = discover_existing(&cluster.zone.client(), &desired).await.expect("lists");
        existing.find_reinstalled(&cluster.zone.client()).await.expect("lists");
        let advice = cluster.status_advice(&existing).await;
        let (plan, _) = cluster.plan().await;
        assert!(advice.contains(words), "{calls}: {advice}");
        assert_eq!(Box::pin(cluster.check_status_advice(&plan, &existing)).await, Ok(()), "{calls}");
    }
}

#[tokio::test(start_paused = true)]
async fn status_says_that_no_disk_is_restored_with_a_file_without_data_disks() {
    let mut cluster = PlacedCluster::new(stock_settings(), Place::Isolated).await;
    change(&cluster.zone, "detachVolume id=$disk; deleteVolume id=$disk").await;
    cluster.file = file(3, 2);
    let desired = cluster.zone.desired(&cluster.file);
    let existing = discover_existing(&cluster.zone.client(), &desired).await.expect("lists");
    let advice = cluster.status_advice(&existing).await;
    assert!(advice.contains("the restore would be refused"), "{advice}");
}

#[tokio::test(start_paused = true)]
async fn a_data_disk_whose_tag_and_copy_are_deleted_needs_no_replacement() {
    let cluster = PlacedCluster::new(stock_settings(), Place::Isolated).await;
    let tag = "resourceids=$network resourcetype=Network tags[0].key=mesostack.disk.mesos-agent-2";
    change(
        &cluster.zone,
        &format!("deleteTags resourceids=$mesos_rule resourcetype=LoadBalancer; deleteTags {tag}"),
    )
    .await;
    let (plan, said) = cluster.plan().await;
    assert!(advised_commands(&plan).is_empty(), "{said}");
    let id = said.split(" write ").nth(1).and_then(|rest| rest.split(' ').next()).expect(&said);
    change(&cluster.zone, &format!("createTags {tag} tags[0].value={id}")).await;
    assert!(!cluster.plan().await.1.contains("data disk"));
}

#[tokio::test(start_paused = true)]
async fn no_plan_advises_a_replacement_that_is_refused() {
    let finished = PlacedCluster::new(stock_settings(), Place::Isolated).await;
    change(
        &finished.zone,
        "$stop; scaleVirtualMachine id=$machine serviceofferingid=$other_offering; $start",
    )
    .await;
    assert_eq!(Vec::from_iter(advised_commands(&finished.plan().await.0)), ["replace agent-1"]);
    for calls in [
        "updateVirtualMachine id=$machine deleteprotection=true",
        "provider updateServiceOffering id=$offering name=earlier",
        "$new_offering customized=true",
        "provider deleteTemplate id=$template forced=true",
    ] {
        let cluster = finished.fork().await;
        change(&cluster.zone, calls).await;
        assert_eq!(cluster.check_advice(&cluster.plan().await.0).await, Ok(()), "{calls}");
    }
    let zone = TestCluster::running(&file(1, 0)).await;
    let (plan, ..) = zone.plan(&zone.client(), format!("{}master_offering = 't1.small'\n", file(1, 0))).await;
    assert!(!plan.drift().is_empty() && advised_commands(&plan).is_empty(), "the only master: {plan}");
}
