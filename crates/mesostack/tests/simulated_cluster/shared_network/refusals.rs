//! Files that a shared network does not allow.

use mesostack_cluster::{ClusterChange, PlanOptions};
use mesostack_operations::commands::{
    apply::{change_cluster, plan_with_warnings},
    protect::{Change, protect},
};

use super::{Filtering, SHARED_NETWORK, shared_file};
use crate::{
    command::TestCommand,
    operators::{file_with, new_key},
    runs::change_of,
    test_cluster::{TestCluster, file},
};

#[tokio::test(start_paused = true)]
async fn each_refusal_says_what_to_write() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    let in_network = |line: &str| format!("{SHARED_NETWORK}{line}\n{}", file(1, 1));
    let with_security = |line: &str| format!("{}[security]\n{line}\n", shared_file(1, 1));
    let long_name = format!("[cluster]\nname = '{}'", "a".repeat(47));
    for (file, advice) in [
        (with_security("encryption = false"), "write `encryption = true`"),
        (with_security("firewall = false"), "write `firewall = true`"),
        (in_network("public_address = '198.18.0.77'"), "`network.public_names`"),
        (shared_file(1, 1).replace("10.0.0.0/8", "172.16.0.9"), "write `range = \"172.16.1.0/24\"`"),
        (in_network("proxy = 'http://172.16.0.5:3128'"), "a `network.range` without its address"),
        (shared_file(1, 1).replace("[cluster]", &long_name), "a shorter name"),
    ] {
        let (plan, ..) = cluster.plan(&cluster.client(), &file).await;
        let help = plan.obstacles().into_iter().filter_map(|obstacle| obstacle.help).collect::<String>();
        assert!(plan.is_empty() && help.contains(advice), "{advice}: {plan}");
    }
    cluster.assert_empty().await;
}

#[tokio::test(start_paused = true)]
async fn a_network_with_the_addresses_of_the_containers_bridge_needs_another_range() {
    let cluster = TestCluster::new().await;
    let network = devcloud::SharedNetwork::new("192.168.254.0/24".parse().expect("a range"), false);
    cluster.zone.add_shared_network(network).await.expect("a network");
    let (plan, ..) = cluster.plan(&cluster.client(), shared_file(1, 1)).await;
    assert_eq!(
        plan.obstacles()[0].help.as_deref(),
        Some("write `range = \"192.168.0.0/24\"` into [network]")
    );
}

#[tokio::test(start_paused = true)]
async fn a_list_without_the_own_computer_is_refused_before_any_change() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, false).await;
    cluster.apply(shared_file(1, 1)).await;
    let mut command = TestCommand::of(&cluster);
    let moved = shared_file(1, 1).replace("198.18.0.1", "198.18.0.2");
    for (address, reason) in
        [(Some([198, 18, 0, 1].into()), "lacks the address of this computer"), (None, "no master answers")]
    {
        command.caller_address = address;
        let operation = command.operation(&cluster, cluster.client(), &moved);
        let ended =
            Box::pin(change_cluster(&operation, change_of(&operation, false), PlanOptions::default())).await;
        assert!(ended.is_err_and(|error| error.to_string().contains(reason)), "{reason}");
        cluster.assert_complete(shared_file(1, 1)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_api_keys_lead_back_to_nodes_that_admit_only_an_earlier_address() {
    for filtering in Filtering::BOTH {
        let cluster = TestCluster::shared(filtering, false).await;
        cluster.apply(shared_file(1, 1)).await;
        cluster.nodes.machines.lock().unwrap().closed = ["master-1", "agent-1"].map(str::to_owned).into();
        let wider = &shared_file(1, 1).replace("10.0.0.0/8", "10.0.0.0/7");
        cluster.apply(wider.as_str()).await;
        assert_eq!(cluster.nodes.machines.lock().unwrap().closed, [].into());
        // The rule for the datagrams is gone.
        cluster.assert_unchanged(&cluster.client(), wider).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_narrower_list_is_shown_without_a_master_and_applied_after_one_answer() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, false).await;
    cluster.apply(shared_file(1, 1)).await;
    let narrower = &shared_file(1, 1).replace("10.0.0.0/8", "10.1.0.0/16");
    let apply = async |command: &TestCommand| {
        let operation = command.operation(&cluster, cluster.client(), narrower);
        let ended = Box::pin(change_cluster(&operation, ClusterChange::Apply, PlanOptions::default())).await;
        ended.expect("no refusal").expect("an outcome").planned
    };
    let mut unanswered = TestCommand::of(&cluster);
    unanswered.caller_address = None;
    let operation = unanswered.operation(&cluster, cluster.client(), narrower);
    let planned = Box::pin(plan_with_warnings(&operation, PlanOptions::default())).await.expect("a plan");
    unanswered.is_dry_run = true;
    for planned in [planned, apply(&unanswered).await] {
        assert!(
            planned.to_string().contains("no master answers this computer. Apply the plan from"),
            "{planned}"
        );
    }
    let answered = TestCommand::of(&cluster);
    apply(&answered).await;
    assert_eq!(answered.address_requests.get(), 1);
    cluster.assert_complete(narrower).await;
}

#[tokio::test(start_paused = true)]
async fn a_removed_key_hides_no_finding_about_the_own_address() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    let bob = new_key();
    cluster.apply(format!("{SHARED_NETWORK}{}", file_with(1, &[("ada", &cluster.key), ("bob", &bob)]))).await;
    let file =
        format!("{SHARED_NETWORK}{}", file_with(1, &[("bob", &bob)])).replace("198.18.0.1", "198.18.0.2");
    let preview = async |command: &TestCommand| {
        let operation = command.operation(&cluster, cluster.client(), &file);
        Box::pin(plan_with_warnings(&operation, PlanOptions::default())).await
    };
    let mut command = TestCommand::of(&cluster);
    let refused = preview(&command).await.expect_err("a refusal");
    assert!(refused.to_string().contains("lacks the address of this computer"), "{refused}");
    command.caller_address = None;
    let text = preview(&command).await.expect("a plan").to_string();
    assert!(text.contains("refuse your SSH key") && text.contains("no master answers"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn other_commands_refuse_an_outdated_list_without_the_own_computer() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    let outdated = &shared_file(1, 1);
    let present = outdated.replace("10.0.0.0/8", r#"10.0.0.0/8", "192.0.2.0/24"#);
    cluster.apply(&present).await;
    let mut command = TestCommand::of(&cluster);
    command.caller_address = Some([192, 0, 2, 7].into());
    let operation = command.operation(&cluster, cluster.client(), outdated);
    for change in [Change::NewPasswords { all: true }, Change::ToFile] {
        let error = Box::pin(protect(&operation, change)).await.expect_err("a refusal");
        assert!(error.to_string().contains("lacks the address of this computer"), "{error}");
        cluster.assert_complete(&present).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_range_of_the_nodes_cannot_change() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    cluster.apply(shared_file(1, 1)).await;
    let moved = format!("{SHARED_NETWORK}range = '172.16.9.0/24'\n{}", file(1, 1));
    let (plan, ..) = cluster.plan(&cluster.client(), &moved).await;
    assert!(plan.is_empty() && plan.obstacles()[0].path == "network.range", "{plan}");
}

#[tokio::test(start_paused = true)]
async fn a_file_without_the_network_still_finds_the_cluster() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    cluster.apply(shared_file(1, 1)).await;
    let (plan, _, observed) = cluster.plan(&cluster.client(), file(1, 1)).await;
    assert_eq!(observed.machines.len(), 2);
    assert!(plan.is_empty() && !plan.obstacles().is_empty(), "{plan}");
}
