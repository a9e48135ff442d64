//! Restores that end before an application stops, and leave nothing behind.

use std::sync::Arc;

use devcloud::{InProcess, Limits};
use futures::FutureExt;
use mesostack_operations::commands::{
    restore::{AppAction, AppRequest, SavedData},
    stop::stop,
};

use super::{marathon::definition, shop::*};
use crate::{
    absent_masters::cut_off, command::TestCommand, limits::changes, rewritten_replies::RewrittenReplies,
    snapshots::file_without_snapshots, test_cluster::TestCluster,
};

async fn assert_refused(cluster: &TestCluster, request: &AppRequest<'_>, words: &str) {
    let said = try_run(cluster, request).await.expect_err(words);
    assert!(said.contains(words), "{said}");
    assert_untouched(cluster, &request.target);
    assert_untouched(cluster, NEIGHBOUR);
    assert_no_leftovers(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn too_little_room_in_the_volume_or_on_the_disk_is_refused() {
    let cluster = shop().await;
    let mut small = definition("/small", 1, &["data"]);
    small["container"]["volumes"][0]["persistent"]["size"] = 49.into();
    cluster.deploy_resident(small, &[AGENT]).await;
    cluster.nodes.residents().write("latest");
    assert_refused(&cluster, &AppRequest { target: "/small".to_owned(), ..newest(DB) }, "has 49 MiB").await;
    cluster.nodes.residents().disks.are_full = true;
    assert_refused(&cluster, &newest(DB), "mesos-agent-2 has 50 MiB free").await;
}

#[tokio::test(start_paused = true)]
async fn a_restore_needs_one_more_volume_within_the_limit_of_the_account() {
    let prepared = shop().await;
    // The cluster has three root disks and two data disks.
    let full = prepared.fork_with_limits(Limits { volumes: 5, ..Limits::NONE }).await;
    assert_refused(&full, &newest(DB), "limit volume").await;
    let sufficient = prepared.fork_with_limits(Limits { volumes: 6, ..Limits::NONE }).await;
    run(&sufficient, &newest(DB)).await;
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_without_the_volume_is_refused() {
    let cluster = shop().await;
    let snapshots = vec![save(&cluster, OTHER_AGENT, "other").await.to_string()];
    assert_refused(&cluster, &from(SavedData { snapshots, ..saved_db() }), "no volume of /shop/db").await;
}

#[tokio::test(start_paused = true)]
async fn only_the_agent_with_the_volume_has_to_serve() {
    let cluster = shop().await;
    let stopped = cluster.fork().await;
    stopped.stop_machine(AGENT).await;
    assert_refused(&stopped, &newest(DB), "mesos-agent-2 does not serve").await;
    cut_off(&cluster, &["agent-2"]);
    assert_refused(&cluster, &newest(DB), "the volumes of mesos-agent-2").await;
    cut_off(&cluster, &["agent-1"]);
    run(&cluster, &newest(DB)).await;
}

#[tokio::test(start_paused = true)]
async fn a_stopped_cluster_is_refused() {
    let cluster = shop().await;
    cluster.scheduler(|scheduler| scheduler.keeps_drained_agents = true);
    let command = TestCommand::of(&cluster);
    stop(&command.operation(&cluster, cluster.client(), &file_without_snapshots(2)), false)
        .boxed_local()
        .await
        .expect("a stop");
    assert_refused(&cluster, &newest(DB), "stopped on purpose").await;
}

#[tokio::test(start_paused = true)]
async fn a_dry_run_and_the_answer_no_change_nothing() {
    let cluster = shop().await;
    let restored = run(&cluster, &newest(DB)).await;
    let before = cluster.nodes.residents().disks.by_id.clone();
    let client = cluster.client();
    for request in [newest(DB), undo(restored), for_db(AppAction::DeleteReplaced), for_db(AppAction::Cancel)]
    {
        for is_dry_run in [true, false] {
            let mut command = TestCommand::of(&cluster);
            command.is_dry_run = is_dry_run;
            command.declined_question = Some(1);
            assert!(run_as(&command, &cluster, client.clone(), &request).await.expect("a plan").is_none());
            assert_eq!(command.events.take()[0].0, "restore_app");
            assert_eq!(command.questions.take().is_empty(), is_dry_run);
        }
    }
    assert_eq!(changes(&client), [""; 0]);
    assert_eq!(cluster.nodes.residents().disks.by_id, before);
    assert_eq!(cluster.nodes.residents().applications[DB].stops, 1);
}

#[tokio::test(start_paused = true)]
async fn the_answer_no_after_a_search_removes_the_temporary_disks() {
    let cluster = shop().await;
    cluster.nodes.residents().remove(DB);
    cluster.deploy_resident(definition(DB, 1, &["data"]), &[OTHER_AGENT]).await;
    cluster.nodes.residents().write("latest");
    let mut command = TestCommand::of(&cluster);
    command.declined_question = Some(2);
    assert!(run_as(&command, &cluster, cluster.client(), &newest(DB)).await.expect("a search").is_none());
    assert_eq!(command.questions.take(), ["Search these snapshots?", "Restore these volumes?"]);
    assert_untouched(&cluster, DB);
    assert_no_leftovers(&cluster).await;
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_takes_no_disk_is_refused_before_a_disk_is_made() {
    let cluster = shop().await;
    let mut with_yes = TestCommand::of(&cluster);
    with_yes.has_yes = true;
    for (command, words, cause) in [
        ("listVMSnapshot", ("{}", r#"{"count":1}"#), "has a VM snapshot"),
        (
            "listVirtualMachines",
            (r#""haenable":false"#, r#""backupofferingid":"1""#),
            "has a backup offering",
        ),
    ] {
        let transport = RewrittenReplies { zone: InProcess::new(cluster.zone.clone()), command, words };
        let client = cluster.client_over(Arc::new(transport));
        let said = run_as(&with_yes, &cluster, client.clone(), &newest(DB)).await.expect_err(cause);
        assert!(said.contains(cause), "{said}");
        assert_eq!(changes(&client), [""; 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_volume_that_its_disk_lacks_is_refused_before_a_disk_is_made() {
    let cluster = shop().await;
    cluster.nodes.residents().disks.of_agent(AGENT).expect("a disk").volumes.clear();
    let client = cluster.client();
    let said = run_as(&TestCommand::of(&cluster), &cluster, client.clone(), &newest(DB))
        .await
        .expect_err("a refusal");
    assert!(said.contains("of /shop/db on mesos-agent-2 is lost"), "{said}");
    assert_eq!(changes(&client), [""; 0]);
}
