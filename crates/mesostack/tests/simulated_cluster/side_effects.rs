//! The commands that change secrets, logins and passwords, with a file that differs from the cluster.

use futures::FutureExt;
use mesostack_node::protection::LoginKind;
use mesostack_operations::commands::{
    apply::apply_tags,
    logins::{LoginChange, change_logins},
    protect::{Change, protect},
    recover::{RecoverRequest, recover},
    revoke::revoke,
    task_secrets::change_secret,
};

use crate::{
    access_lists::cluster_in,
    account::{ALLOW, Place},
    command::TestCommand,
    runs::preview,
    task_secrets::setting,
    test_cluster::{TestCluster, file, file_with_bastion},
};

async fn run(cluster: &TestCluster, command: &str, file: &str) -> miette::Result<()> {
    let user = TestCommand::of(cluster);
    let operation = &user.operation(cluster, cluster.client(), file);
    let name = "a".parse().expect("a name");
    let secret = setting("root", b"value");
    match command {
        "secrets" => change_secret(operation, &name, &secret).boxed_local().await.map(drop),
        "credentials" => {
            change_logins(operation, &LoginChange::Add(name, LoginKind::Full)).boxed_local().await.map(drop)
        }
        "rotate" => protect(operation, Change::NewPasswords { all: false }).boxed_local().await.map(drop),
        _ => revoke(operation).boxed_local().await.map(drop),
    }
}

async fn assert_refused(cluster: &TestCluster, file: &str) {
    let before = (cluster.inventory().await, cluster.secrets());
    for command in ["secrets", "credentials", "rotate", "rotate --revoke"] {
        let refused = run(cluster, command, file).await.expect_err(file).to_string();
        assert!(refused.contains("removes no node and widens no access"), "{command}: {refused}\n{file}");
    }
    assert!((cluster.inventory().await, cluster.secrets()) == before, "{file}");
}

#[tokio::test(start_paused = true)]
async fn no_access_is_widened_in_any_kind_of_network_and_harmless_changes_are_made() {
    for place in Place::ALL {
        let (cluster, _account, file) = cluster_in(place).await;
        for (old, new) in [
            (ALLOW, "allow = ['0.0.0.0/0']"),
            ("198.18.0.1", "198.18.0.2"),
            ("'203.0.113.0/24'", "'203.0.113.0/24', '198.18.0.1'"),
            ("[ingress]", "[ingress]\nports = [10000]"),
            ("[ingress]", "[ingress]\ngroups = ['external', 'staff']"),
            ("agents = 1", "agents = 0"),
        ] {
            assert_refused(&cluster, &file.replace(old, new)).await;
        }
        let harmless = file.replace(ALLOW, "allow = ['198.18.0.1']").replace("agents = 1", "agents = 2");
        run(&cluster, "secrets", &harmless).await.unwrap();
        let (plan, ..) = cluster.plan(&cluster.client(), harmless).await;
        assert!(plan.is_empty(), "{place:?}: {plan}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_master_is_removed_and_no_agent_gets_a_public_port() {
    let cluster = TestCluster::running(&file_with_bastion(5, 1)).await;
    assert_refused(&cluster, &file_with_bastion(3, 1)).await;
    assert_refused(&cluster, &file(5, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn stopped_and_lost_agents_still_come_back() {
    let cluster = TestCluster::running(&file(1, 2)).await;
    cluster.stop_machine("mesos-agent-1").await;
    cluster.destroy_machine("mesos-agent-2").await;
    run(&cluster, "secrets", &file(1, 2)).await.unwrap();
    cluster.assert_complete(file(1, 2)).await;
}

#[tokio::test(start_paused = true)]
async fn the_driver_refuses_a_step_that_the_command_does_not_allow() {
    let cluster = TestCluster::running(&file(1, 1)).await;
    let user = TestCommand::of(&cluster);
    let operation = user.operation(&cluster, cluster.client(), &file(1, 2));
    let writing = apply_tags(&operation, "Write tags?", async |operation| preview(operation).await);
    let refused = writing.boxed_local().await.expect_err("a new agent is more than tags").to_string();
    assert!(refused.contains("this command may not take the step"), "{refused}");
    cluster.assert_complete(file(1, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn repairs_with_an_outdated_file_publish_no_further_group() {
    let present = file(3, 1) + "[ingress]\nallow = ['198.18.0.1']\n";
    let outdated = present.clone() + "groups = ['external', 'staff']\n";
    let cluster = TestCluster::running(&present).await;
    cluster.destroy_machine("mesos-master-2").await;
    assert!(cluster.heal(&outdated).await.healthy);
    cluster.assert_complete(&present).await;
    cluster.lose_masters().await;
    cluster.recover(cluster.client(), &outdated).await.expect("a recovery");
    cluster.assert_complete(&present).await;
}

#[tokio::test(start_paused = true)]
async fn an_outdated_file_lifts_no_limit_of_a_team() {
    let without_teams = file(3, 2) + "[tasks]\nuser = 'root'\nusers = ['shop']\n";
    let present = without_teams.clone() + "[teams.shop]\ncpus = 2\n";
    for outdated in [&without_teams, &present.replace("cpus = 2", "cpus = 3")] {
        let cluster = TestCluster::running(&present).await;
        assert_refused(&cluster, outdated).await;
        for machine in ["mesos-master-2", "mesos-agent-1"] {
            cluster.destroy_machine(machine).await;
            assert!(cluster.heal(outdated).await.healthy);
        }
        cluster.assert_complete(&present).await;
        cluster.lose_masters().await;
        cluster.recover(cluster.client(), outdated).await.expect("a recovery");
        cluster.assert_complete(&present).await;
    }
    let cluster = TestCluster::running(&present).await;
    let tighter = present.replace("cpus = 2", "cpus = 1");
    run(&cluster, "credentials", &tighter).await.unwrap();
    cluster.assert_complete(&tighter).await;
}

#[tokio::test(start_paused = true)]
async fn limits_that_no_node_tells_are_not_replaced_by_the_file() {
    let without_teams = file(3, 1) + "[tasks]\nusers = ['shop']\n";
    let present = without_teams.clone() + "[teams.shop]\ncpus = 2\n";
    let cluster = TestCluster::running(&present).await;
    cluster.lose_masters().await;
    cluster.nodes.unreachable.lock().expect("no panic").extend(["master-1", "agent-1"].map(str::to_owned));
    let mut user = TestCommand::of(&cluster);
    user.has_yes = true;
    user.is_dry_run = true;
    for (file, is_refused) in
        [(without_teams, true), (present.replace("cpus = 2", "cpus = 3"), true), (present, false)]
    {
        let operation = user.operation(&cluster, cluster.client(), &file);
        let request =
            RecoverRequest { folder: cluster.nodes.disks.folder(), without_data: false, identity: None };
        let error = recover(&operation, request).boxed_local().await.err().map(|error| error.to_string());
        assert_eq!(
            error.as_ref().is_some_and(|text| text.contains("[teams]: no node answers")),
            is_refused,
            "{error:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_link_does_not_let_the_tag_count_before_the_nodes() {
    let without_teams = file(3, 1) + "[tasks]\nusers = ['shop']\n";
    let present = without_teams.clone() + "[teams.shop]\ncpus = 2\n";
    let looser = present.replace("cpus = 2", "cpus = 3");
    let cluster = TestCluster::running(&present).await;
    let applied = cluster.nodes.passwords.lock().expect("no panic").access.clone();
    cluster.apply(&looser).await;
    // An `apply` that is killed early has written the tag, and has not changed the nodes.
    for (machine, access) in &mut cluster.nodes.passwords.lock().expect("no panic").access {
        access.teams = applied[machine].teams.clone();
    }
    *cluster.nodes.time_for_teams.lock().expect("no panic") = std::time::Duration::from_secs(10);
    // Such a run leaves nodes to set up, as this flag does.
    let unfinished = looser + "[mesos.agent]\ngc_delay = '2days'\n";
    assert_refused(&cluster, &unfinished).await;
    *cluster.nodes.time_for_teams.lock().expect("no panic") = std::time::Duration::from_secs(60);
    run(&cluster, "secrets", &unfinished).await.expect("the tag counts if no node answers");
}
