//! The removal of a login while a master is down, and the ways in which that master returns.

use mesostack_node::protection::LoginKind;
use mesostack_operations::commands::logins::{LoginChange, change_logins};

use crate::{
    command::TestCommand,
    crashes::operations::kill_operation,
    logins::{change, logins},
    request::Request,
    test_cluster::{TestCluster, file},
};

fn removal() -> LoginChange {
    LoginChange::Remove("alice".parse().expect("a name"))
}

async fn with_login(kind: LoginKind) -> TestCluster {
    let cluster = TestCluster::running(&file(3, 1)).await;
    change(&cluster, &LoginChange::Add("alice".parse().expect("a name"), kind)).await.expect("added");
    cluster
}

/// Lets only these nodes neither answer nor vote.
pub(crate) fn cut_off(cluster: &TestCluster, nodes: &[&str]) {
    for names in [&cluster.nodes.unreachable, &cluster.nodes.silent] {
        *names.lock().expect("no panic") = nodes.iter().map(ToString::to_string).collect();
    }
}

/// Returns the numbers of members of the rules for Mesos and Marathon, and the number of changes to the logins.
async fn members_and_changes(cluster: &TestCluster) -> (Vec<usize>, u32) {
    let (.., observed) = cluster.plan(&cluster.client(), file(3, 1)).await;
    let members = observed.load_balancer_rules.iter().map(|rule| rule.members.len());
    (members.collect(), observed.protection().logins.all)
}

async fn assert_is_back(cluster: &TestCluster) {
    assert_eq!(members_and_changes(cluster).await, (vec![3, 3], 2));
    assert_eq!(logins(cluster), [] as [String; 0]);
    cluster.assert_complete(file(3, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn a_master_that_was_cut_off_gets_no_public_request_until_it_has_the_new_logins() {
    for (kind, heals) in [(LoginKind::Full, true), (LoginKind::Framework, false)] {
        let cluster = with_login(kind).await;
        cut_off(&cluster, &["master-1"]);
        assert_eq!(change(&cluster, &removal()).await.unwrap(), Some(true));
        assert_eq!(members_and_changes(&cluster).await, (vec![2, 2], 2));
        if !heals {
            cluster.apply_over(cluster.client(), file(3, 1)).await.expect_err("the master does not answer");
            assert_eq!(members_and_changes(&cluster).await, (vec![2, 2], 2));
        }

        cut_off(&cluster, &[]);
        let (plan, ..) = cluster.plan(&cluster.client(), file(3, 1)).await;
        assert!(plan.to_string().contains("it has missed the removal of a login"), "{plan}");
        if heals {
            let repairs = cluster.heal(&file(3, 1)).await.repairs;
            assert_eq!(repairs[0].to_string(), "set up master-1: it has missed the removal of a login");
        } else {
            cluster.apply(file(3, 1)).await;
        }
        assert_is_back(&cluster).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_stopped_master_returns_to_the_rules_after_its_start_or_its_replacement() {
    for is_replaced in [false, true] {
        let cluster = with_login(LoginKind::Full).await;
        cluster.stop_machine("mesos-master-1").await;
        assert_eq!(change(&cluster, &removal()).await.unwrap(), Some(true));
        assert_eq!(members_and_changes(&cluster).await, (vec![2, 2], 2));
        if is_replaced {
            drop(cluster.apply(Request::replacing(file(3, 1), "master-1")).await)
        } else {
            assert_eq!(cluster.heal(&file(3, 1)).await.repairs.len(), 1)
        }
        assert_eq!(members_and_changes(&cluster).await, (vec![3, 3], 2));
        cluster.assert_complete(file(3, 1)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_login_is_removed_while_a_destroyed_machine_keeps_the_address_of_a_master() {
    let cluster = with_login(LoginKind::Framework).await;
    let client = cluster.client();
    let machine = cluster.machine("mesos-master-3").await;
    let destroy = cloudstack::resource::DestroyVirtualMachine::new(&machine);
    let soon = tokio::time::Instant::now() + std::time::Duration::from_secs(600);
    client.run(&destroy, cloudstack::JobLength::Long, soon).await.unwrap();
    let before = cluster.nodes.change_counts();
    assert_eq!(change(&cluster, &removal()).await.unwrap(), Some(true));
    let mut changed = cluster.nodes.change_counts();
    changed.retain(|node, count| before[node] != *count);
    assert!(changed.keys().eq(["master-1", "master-2"]), "{changed:?}");
    assert_eq!(change(&cluster, &removal()).await.unwrap(), Some(false));
}

#[tokio::test(start_paused = true)]
async fn the_secrets_of_the_returned_master_are_not_used_when_it_alone_answers() {
    let cluster = with_login(LoginKind::Full).await;
    cut_off(&cluster, &["master-1"]);
    change(&cluster, &removal()).await.unwrap();
    cut_off(&cluster, &[]);
    *cluster.nodes.unreachable.lock().unwrap() = ["master-2", "master-3"].map(str::to_owned).into();
    cluster.apply_over(cluster.client(), file(3, 1)).await.expect_err("no present secrets");
    assert_eq!(members_and_changes(&cluster).await, (vec![2, 2], 2));
    cut_off(&cluster, &[]);
    cluster.apply(file(3, 1)).await;
    assert_is_back(&cluster).await;
}

#[tokio::test(start_paused = true)]
async fn nothing_changes_without_most_masters_or_with_a_file_that_restarts_mesos() {
    let cluster = with_login(LoginKind::Full).await;
    cut_off(&cluster, &["master-1", "master-2"]);
    let refused = change(&cluster, &removal()).await.unwrap_err();
    assert!(refused.to_string().contains("removing a login needs a majority"), "{refused}");
    cut_off(&cluster, &["master-1"]);
    let command = TestCommand::of(&cluster);
    let changed = file(3, 1) + "[mesos.master]\noffer_timeout = \"1mins\"\n";
    let operation = command.operation(&cluster, cluster.client(), &changed);
    let refused = Box::pin(change_logins(&operation, &removal())).await.unwrap_err();
    assert!(format!("{refused:?}").contains("mesos-master.service"), "{refused:?}");
    assert_eq!(members_and_changes(&cluster).await, (vec![3, 3], 1));
}

#[tokio::test(start_paused = true)]
async fn a_killed_removal_is_continued_and_never_leaves_the_absent_master_in_the_rules() {
    let prepared = with_login(LoginKind::Framework).await;
    let run = async |cluster: &TestCluster, client| {
        cut_off(cluster, &["master-1"]);
        let command = TestCommand::of(cluster);
        Box::pin(change_logins(&command.operation(cluster, client, &file(3, 1)), &removal()))
            .await
            .expect("a run without faults");
    };
    let finish = async |cluster: &TestCluster, at: &str| {
        let (members, changes) = members_and_changes(cluster).await;
        assert!(changes == 1 || members == [2, 2], "{at}");
        run(cluster, cluster.client()).await;
        assert_eq!(members_and_changes(cluster).await, (vec![2, 2], 2), "{at}");
        cut_off(cluster, &[]);
        cluster.apply(file(3, 1)).await;
        assert_is_back(cluster).await;
    };
    kill_operation("credentials remove without a master", &prepared, 8, &run, finish).await;
}
