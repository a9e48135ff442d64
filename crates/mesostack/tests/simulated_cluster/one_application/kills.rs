//! Restores that are killed, and the commands that follow.

use std::time::Duration;

use devcloud::ZoneConfig;
use mesostack_operations::commands::restore::{AppAction, AppRequest, SavedData};
use tokio::time::sleep;

use super::{
    disks::{Disks, NextData},
    shop::*,
};
use crate::{
    command::TestCommand, crashes::kill_operation, request::Request, snapshots::file_without_snapshots,
    test_cluster::TestCluster,
};

/// Kills a request at its polls. `finish` makes the next runs, and checks the cluster.
async fn kill(
    name: &str,
    prepared: &TestCluster,
    request: &AppRequest<'_>,
    finish: impl AsyncFn(&TestCluster),
) {
    // A copy of the zone keeps only this part of the time. Its clock would otherwise be behind the snapshots and earlier restores.
    prepared.pass_days(1).await;
    let killed = async |cluster: &TestCluster, client| {
        run_as(&TestCommand::of(cluster), cluster, client, request).await.expect("a restore");
    };
    kill_operation(name, prepared, 5, killed, async |cluster, _| finish(cluster).await).await;
}

/// Kills the restore of the database as soon as the disks are in a certain state.
async fn kill_when(cluster: &TestCluster, is_reached: fn(&Disks) -> bool) {
    let request = newest(DB);
    let waiting = async {
        while !is_reached(&cluster.nodes.residents().disks) {
            sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::select! {
        _ = run(cluster, &request) => panic!("the restore was not killed"),
        () = waiting => {}
    }
}

fn is_half_copied(disks: &Disks) -> bool {
    disks.in_use().flat_map(|folders| folders.copies.values()).any(|copy| *copy == NextData::HalfCopied)
}

/// Runs another request after a kill. Finishes the killed restore first if the error asks for that.
async fn run_as_advised(cluster: &TestCluster, request: &AppRequest<'_>) {
    if let Err(said) = try_run(cluster, request).await {
        assert!(said.contains("`mesostack restore --app /shop/db` finishes"), "{said}");
        assert!(run(cluster, &newest(DB)).await.was_interrupted);
        run(cluster, request).await;
    }
    if replaced(cluster).contains(&format!("{DB} 0 latest")) {
        assert_runs_with(cluster, DB, "saved");
    } else {
        assert_untouched(cluster, DB);
    }
    assert_no_leftovers(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn the_same_command_finishes_a_killed_restore_and_keeps_the_original_data() {
    let prepared = shop_with(&[AGENT, OTHER_AGENT], &["data", "log"]).await;
    let original = data(&prepared, DB);
    kill("restore --app", &prepared, &newest(DB), async |cluster| {
        run(cluster, &newest(DB)).await;
        assert_db_has(cluster, "saved").await;
        let kept = replaced(cluster);
        assert!(original.iter().all(|data| kept.contains(data)), "{kept:?}");
        for host in [AGENT, OTHER_AGENT] {
            assert_eq!(cluster.root_disk(host).await, prepared.root_disk(host).await);
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_kill_during_a_copy_and_another_between_two_swaps_lose_nothing() {
    let cluster = shop_with(&[AGENT], &["data", "log"]).await;
    kill_when(&cluster, is_half_copied).await;
    assert_untouched(&cluster, DB);
    kill_when(&cluster, Disks::is_half_swapped).await;
    let restored = run(&cluster, &newest(DB)).await;
    assert!(restored.was_interrupted);
    assert_db_has(&cluster, "saved").await;
    run(&cluster, &undo(restored)).await;
    assert_db_has(&cluster, "latest").await;
}

#[tokio::test(start_paused = true)]
async fn the_same_command_finishes_the_killed_restore_of_a_removed_application() {
    let prepared = shop().await;
    prepared.nodes.residents().remove(DB);
    let definitions = backup_definitions();
    let request = from(SavedData { definitions: Some(&definitions), ..saved_db() });
    kill("restore FILE --app", &prepared, &request, async |cluster| {
        run(cluster, &request).await;
        assert_db_has(cluster, "saved").await;
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn the_same_command_finishes_a_killed_undo() {
    let prepared = shop().await;
    let request = undo(run(&prepared, &newest(DB)).await);

    kill("restore --app --undo", &prepared, &request, async |cluster| {
        if let Err(said) = try_run(cluster, &request).await {
            // The killed run had only its lease left to release.
            assert!(said.contains("can be undone once"), "{said}");
        }
        assert_db_has(cluster, "latest").await;
        assert_eq!(replaced(cluster), ["/shop/db 0 saved"]);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn cancel_removes_the_leftovers_of_a_killed_restore_or_says_how_to_finish_it() {
    kill("restore --app before --cancel", &shop().await, &newest(DB), async |cluster| {
        run_as_advised(cluster, &for_db(AppAction::Cancel)).await;
        assert_untouched(cluster, NEIGHBOUR);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn the_restore_of_a_neighbour_never_leaves_the_application_of_a_killed_restore_stopped() {
    kill("restore --app before another", &shop().await, &newest(DB), async |cluster| {
        run_as_advised(cluster, &newest(NEIGHBOUR)).await;
        assert_runs_with(cluster, NEIGHBOUR, "saved");
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn destroy_deletes_the_temporary_disk_of_a_killed_restore() {
    kill("restore --app before destroy", &shop().await, &newest(DB), async |cluster| {
        cluster.run_with_snapshots(file_without_snapshots(2), true, false).await;
        assert_clean_zone(cluster).await;
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_repeated_restore_ignores_a_snapshot_that_was_taken_after_the_kill() {
    let cluster = shop().await;
    kill_when(&cluster, is_half_copied).await;
    save(&cluster, AGENT, "damaged").await;
    run(&cluster, &newest(DB)).await;
    assert_db_has(&cluster, "saved").await;
}

#[tokio::test(start_paused = true)]
async fn a_reinstalled_agent_does_not_boot_with_the_temporary_disk_of_a_killed_restore() {
    let prepared = shop().await;
    let cluster = prepared.fork_with(ZoneConfig { users_may_expunge: false, ..prepared.zone.config() }).await;
    kill_when(&cluster, is_half_copied).await;
    let machine = cluster.disk_of(AGENT).await.virtual_machine_id;
    cluster.apply(Request::replacing(file_without_snapshots(2), "agent-2")).await;
    let mut attached = cluster.data_volumes().await;
    attached.retain(|disk| disk.virtual_machine_id == machine);
    assert_eq!(Vec::from_iter(attached.iter().map(|disk| disk.name.as_str())), ["mesos-agent-2-data"]);
}

#[tokio::test(start_paused = true)]
async fn list_names_the_temporary_disk_of_a_killed_restore() {
    let cluster = shop().await;
    kill_when(&cluster, is_half_copied).await;
    let names = mesostack_cluster::inventory::left_disks(&cluster.client()).await.expect("a list").temporary;
    assert!(matches!(&names[..], [name] if name.starts_with("mesos-temporary-")), "{names:?}");
}

#[tokio::test(start_paused = true)]
async fn a_cancellation_keeps_the_record_until_the_agent_has_forgotten_the_temporary_disk() {
    let cluster = shop().await;
    kill_when(&cluster, is_half_copied).await;
    crate::absent_masters::cut_off(&cluster, &["agent-2"]);
    for _ in 0..2 {
        try_run(&cluster, &for_db(AppAction::Cancel)).await.expect_err("a silent agent");
    }
    crate::absent_masters::cut_off(&cluster, &[]);
    run(&cluster, &for_db(AppAction::Cancel)).await;
    assert_no_leftovers(&cluster).await;
}
