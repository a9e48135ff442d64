//! A command that plans again removes only what the user has confirmed. `surge.rs` has the test for `--prune`.

use mesostack_config::Role;
use mesostack_operations::commands::{
    protect::{Change, protect},
    recover::{self, recover},
    upgrade::{self, Options},
};

use crate::{
    command::TestCommand,
    test_cluster::{TestCluster, file},
    upgrade::OPTIONS,
};

#[tokio::test(start_paused = true)]
async fn an_upgrade_replaces_no_node_that_its_overview_did_not_name() {
    let cluster = TestCluster::with_upgrade_model(&file(3, 1)).await;
    let shown = cluster.build_newer_image("mesos-agent-1", "1.11.24").await;
    cluster.upgrade(&file(3, 1), &Options { only: Some(Role::Master), canary: 0, ..OPTIONS }).await;
    let command = TestCommand::with_slow_user(&cluster);
    let operation = command.operation(&cluster, cluster.client(), &file(3, 1));
    let request = upgrade::UpgradeRequest { options: OPTIONS, destroy_volumes: false };
    let (refused, _) = tokio::join!(Box::pin(upgrade::upgrade(&operation, request)), async {
        command.question_is_open().await;
        cluster.build_newer_image("mesos-agent-1", "1.11.24").await
    });
    let refused = refused.expect_err("the masters were not in the overview").to_string();
    assert!(refused.contains("not confirmed:\n  - virtual machine mesos-master-"), "{refused}");
    for master in ["master-1", "master-2", "master-3"] {
        assert_eq!(cluster.image_of(master).await, shown);
    }
}

#[tokio::test(start_paused = true)]
async fn a_rotation_closes_no_port_that_was_opened_after_its_question() {
    let cluster = TestCluster::running(&file(1, 1)).await;
    let command = TestCommand::with_slow_user(&cluster);
    let operation = command.operation(&cluster, cluster.client(), &file(1, 1));
    let (refused, rule) =
        tokio::join!(Box::pin(protect(&operation, Change::NewPasswords { all: false })), async {
            command.question_is_open().await;
            cluster.open_other_port(5050).await
        });
    let refused = refused.expect_err("the rule was not in the question").to_string();
    assert!(refused.contains("not confirmed:\n  - firewall rule"), "{refused}");
    assert!(cluster.has_firewall_rule(&rule).await);
}

#[tokio::test(start_paused = true)]
async fn a_recovery_removes_no_agent_that_its_file_lacks() {
    let cluster = TestCluster::running(&file(3, 2)).await;
    cluster.lose_masters().await;
    let command = TestCommand::of(&cluster);
    let request =
        recover::RecoverRequest { folder: cluster.nodes.disks.folder(), without_data: true, identity: None };
    let operation = command.operation(&cluster, cluster.client(), &file(3, 1));
    Box::pin(recover(&operation, request)).await.expect("a recovery").expect("a confirmation");
    let shown = command.shown.take();
    assert!(!shown.contains("removed:"), "{shown}");
    cluster.assert_complete(file(3, 2)).await;
}
