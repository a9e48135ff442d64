//! Only `apply` changes a range, and no command undoes the scaling.

use mesos::Constraint;
use mesostack_cluster::{MoveOptions, inspection::validate};
use mesostack_operations::commands::{
    heal::new_healer,
    upgrade::{UpgradeRequest, upgrade},
};

use super::*;
use crate::{account_limits::Limit, upgrade::OPTIONS};

#[tokio::test(start_paused = true)]
async fn apply_changes_the_size_only_as_far_as_the_new_range_needs() {
    let cluster = TestCluster::grown(&range(2, 5)).await;
    cluster.scale_web(2);
    let plan = cluster.shown_plan(&range(1, 8)).await.to_string();
    assert!(plan.contains("~ scaling: 1 to 8 agents, shrinks after 10m (was: 2 to 5 agents,"), "{plan}");
    for (file, agents) in [(range(1, 8), 4), (range(5, 8), 5), (range(1, 3), 3)] {
        cluster.run_apply(&file).await;
        cluster.assert_settled(&file, agents).await;
    }
    cluster.run_apply(Request::without(range(1, 3), &["agent-2"])).await;
    cluster.assert_settled(&range(1, 3), 2).await;
}

#[tokio::test(start_paused = true)]
async fn the_removal_of_the_key_leaves_nothing_of_the_scaling() {
    let cluster = TestCluster::scaling(&file(1, 2)).await;
    let before = cluster.inventory().await;
    cluster.run_apply(range(2, 6)).await;
    cluster.scale_web(20);
    cluster.watch_for(&range(2, 6), 3).await;
    cluster.scale_web(12);
    assert_eq!(cluster.watch_for(&range(2, 6), 14).await.size_changes().len(), 1);
    cluster.scale_web(2);
    cluster.run_apply(file(1, 2)).await;
    cluster.expunge_destroyed_machines().await;
    cluster.assert_complete(file(1, 2)).await;
    assert_eq!(cluster.inventory().await, before);
    cluster.scale_web(20);
    cluster.watch_for(&range(2, 6), 5).await.expect(&[], "");
}

#[tokio::test(start_paused = true)]
async fn the_applied_range_counts_whatever_the_file_of_the_watcher_says() {
    let applied = &range(2, 4);
    let with_wider_access = range(6, 9).replace("10.0.0.0/8", "0.0.0.0/0");
    for outdated in [file(1, 1), range(1, 3) + "shrink_after = '1s'\n", with_wider_access] {
        let cluster = TestCluster::scaling(applied).await;
        cluster.watch_for(&outdated, 2).await.expect(&[], "(2 to 4)");
        cluster.scale_web(30);
        cluster.watch_for(&outdated, 3).await.expect(&["added agent-3 agent-4"], "allows no further agent");
        cluster.assert_settled(applied, 4).await;
        cluster.scale_web(0);
        cluster.watch_for(&outdated, 5).await.expect(&[], "");
        cluster.watch_for(&outdated, 13).await.expect(&["removed agent-3 agent-4"], "");
        cluster.assert_settled(applied, 2).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_watcher_whose_file_lacks_the_group_adds_no_agent_and_says_so() {
    let applied = &(file(1, 1) + "[[cluster.group]]\nname = 'web'\nagents = 1\nmax_agents = 3\n");
    let cluster = TestCluster::scaling(applied).await;
    cluster.scale_web(12);
    cluster.watch_for(&file(1, 1), 3).await.expect(&["not_added agent-3"], "lacks the group");
    cluster.watch_for(applied, 12).await.expect(&["added agent-3"], "2 agents in group web (1 to 3)");
    cluster.assert_settled(applied, 3).await;
}

#[tokio::test(start_paused = true)]
async fn upgrade_replace_and_heal_keep_the_size_also_with_an_outdated_file() {
    for (applied, used) in [(range(2, 6), range(2, 6)), (range(2, 4), file(1, 2))] {
        let applied = applied.replace("masters = 1", "masters = 3");
        let used = used.replace("masters = 1", "masters = 3");
        let cluster = TestCluster::grown(&applied).await;
        cluster.scheduler(|scheduler| scheduler.reports_resources = true);
        cluster.register_image().await;
        let mut command = TestCommand::of(&cluster);
        command.has_yes = true;
        let mut operation = command.operation(&cluster, cluster.client(), &used);
        operation.desired.set_moves(MoveOptions::new(true, false));
        let upgraded =
            Box::pin(upgrade(&operation, UpgradeRequest { options: OPTIONS, destroy_volumes: false })).await;
        assert!(upgraded.expect("an upgrade").expect("no question").replaced.len() >= 4);
        cluster.assert_instances("/web", 14, 14);
        cluster.assert_settled(&applied, 4).await;
        cluster.scale_web(2);
        cluster.run_apply(Request::replacing(used.clone(), "agent-4")).await;
        assert_eq!(cluster.heal(&used).await.repairs, []);
        cluster.assert_settled(&applied, 4).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_dry_run_shows_the_decision_and_changes_nothing() {
    let file = &range(2, 5);
    let cluster = TestCluster::scaling(file).await;
    cluster.spread_web(13).await;
    let expected =
        "2 agents (2 to 5), grows: instances of /web wait for room, so `heal --watch` adds 2 agents";
    assert_eq!(cluster.verdicts(file).await, expected);
    cluster.assert_settled(file, 2).await;
}

#[tokio::test(start_paused = true)]
async fn validate_remarks_on_a_limit_below_the_maximum() {
    let cluster = TestCluster::for_operations(stock_settings()).await;
    cluster.set_account_limit(Limit::Machines, 5).await;
    for _ in ["before the first apply", "after that apply"] {
        for (max, has_remark) in [(4, false), (5, true)] {
            let found = validate(&cluster.client(), &cluster.desired(range(2, max))).await.expect("lists");
            assert!(found.problems.iter().all(|problem| !problem.is_limit), "{:?}", found.problems);
            assert_eq!(
                found.remarks.concat().contains("cannot grow to max_agents"),
                has_remark,
                "{:?}",
                found.remarks
            );
        }
        cluster.run_apply(range(2, 5)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn replace_keeps_the_size_of_a_group_whose_range_has_yet_to_be_applied() {
    let cluster = TestCluster::scaling(&file(1, 4)).await;
    cluster.run_apply(Request::replacing(range(2, 6), "agent-1")).await;
    cluster.assert_settled(&file(1, 4), 4).await;
}

#[tokio::test(start_paused = true)]
async fn only_apply_removes_a_group_with_a_range() {
    let applied = &(file(1, 2) + "[[cluster.group]]\nname = 'web'\nagents = 1\nmax_agents = 3\n");
    let cluster = TestCluster::scaling(applied).await;
    let request = Request::replacing(file(1, 2), "agent-1");
    let refused = cluster.try_run(cluster.client(), Some(&request), &request).await.map(drop);
    assert!(format!("{refused:?}").contains("lacks the group web"), "{refused:?}");
    cluster.assert_settled(applied, 3).await;
    cluster.run_apply(file(1, 2)).await;
    cluster.assert_settled(&file(1, 2), 2).await;
}

#[tokio::test(start_paused = true)]
async fn a_running_watcher_notices_that_its_file_has_got_a_needed_attribute() {
    let outdated = &range(2, 5);
    let applied = &format!("{outdated}[mesos.agent]\nattributes = 'rack:r1'\n");
    let cluster = TestCluster::scaling(applied).await;
    let rack = Constraint { field: "rack".to_owned(), operator: "IS".to_owned(), value: "r1".to_owned() };
    cluster.scheduler(|scheduler| scheduler.application("/web").constraints.push(rack));
    cluster.scale_web(12);
    cluster.watch_for(outdated, 3).await.expect(&[], "meet the constraints of /web");
    let command = TestCommand::of(&cluster);
    let time_budget = TimeBudget::start(Some(3 * MINUTE));
    let operation = Operation { time_budget, ..command.operation(&cluster, cluster.client(), outdated) };
    let mut healer = new_healer(operation).expect("a key");
    Box::pin(healer.watch(&|| Ok(document(applied)))).await.expect("a run until its deadline");
    cluster.assert_settled(applied, 3).await;
}
