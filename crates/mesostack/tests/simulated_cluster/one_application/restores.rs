//! Restores that nothing disturbs.

use futures::FutureExt;
use mesostack_operations::commands::restore::{AppAction, AppRequest, SavedData, restore_app};

use super::{marathon::definition, shop::*};
use crate::{command::TestCommand, data_disks::file_with_disks, test_cluster::file};

#[tokio::test(start_paused = true)]
async fn an_application_returns_to_the_newest_snapshot_with_one_question_one_disk_and_one_stop() {
    let cluster = shop().await;
    save(&cluster, AGENT, "newer").await;
    let command = TestCommand::of(&cluster);
    let client = cluster.client();
    run_as(&command, &cluster, client.clone(), &newest(DB)).await.expect("a restore");
    assert_db_has(&cluster, "newer").await;
    assert_eq!(replaced(&cluster), ["/shop/db 0 latest"]);
    assert_eq!(command.questions.take(), ["Restore these volumes?"]);
    assert_eq!(client.counts().by_command["createVolume"], 1);
    assert_eq!(cluster.nodes.residents().applications[DB].stops, 1);
}

#[tokio::test(start_paused = true)]
async fn a_time_or_an_id_chooses_an_earlier_snapshot() {
    let cluster = shop().await;
    let before = Some(cluster.zone.now());
    let snapshots = vec![save(&cluster, AGENT, "second").await.to_string()];
    save(&cluster, AGENT, "third").await;
    run(&cluster, &from(SavedData { before, ..saved_db() })).await;
    assert_db_has(&cluster, "saved").await;
    run(&cluster, &from(SavedData { snapshots, ..saved_db() })).await;
    assert_db_has(&cluster, "second").await;
}

#[tokio::test(start_paused = true)]
async fn another_application_gets_the_data_while_the_original_runs() {
    let cluster = shop().await;
    cluster.deploy_resident(definition("/copy", 1, &["files"]), &[OTHER_AGENT]).await;
    run(&cluster, &AppRequest { target: "/copy".to_owned(), ..newest(DB) }).await;
    assert_eq!(data(&cluster, "/copy"), ["/shop/db 0 saved"]);
    assert_untouched(&cluster, DB);
    assert_no_leftovers(&cluster).await;
}

#[tokio::test(start_paused = true)]
async fn a_restore_and_its_undo_can_each_be_undone_once() {
    let cluster = shop().await;
    let first = undo(run(&cluster, &newest(DB)).await);
    let second = undo(run(&cluster, &first).await);
    assert_db_has(&cluster, "latest").await;
    let said = try_run(&cluster, &first).await.expect_err("a repetition");
    assert!(said.contains("can be undone once"), "{said}");
    run(&cluster, &second).await;
    assert_db_has(&cluster, "saved").await;
    assert_eq!(replaced(&cluster), ["/shop/db 0 latest"]);
}

#[tokio::test(start_paused = true)]
async fn only_the_replaced_data_of_the_named_application_is_deleted() {
    let cluster = shop().await;
    run(&cluster, &newest(DB)).await;
    run(&cluster, &newest(NEIGHBOUR)).await;
    for count in [1, 0] {
        assert_eq!(run(&cluster, &for_db(AppAction::DeleteReplaced)).await.deleted.len(), count);
        assert_eq!(replaced(&cluster), ["/shop/db2 0 latest"]);
    }
    assert_runs_with(&cluster, DB, "saved");
}

#[tokio::test(start_paused = true)]
async fn a_removed_application_returns_on_another_agent_with_the_definition_of_a_backup() {
    let cluster = shop().await;
    cluster.nodes.residents().remove(DB);
    run(&cluster, &from(SavedData { definitions: Some(&backup_definitions()), ..saved_db() })).await;
    assert_db_has(&cluster, "saved").await;
    let residents = cluster.nodes.residents();
    assert_eq!(residents.volumes(DB)[0].agent, OTHER_AGENT);
    assert_eq!(residents.applications[DB].definition["labels"], serde_json::json!({}));
    assert_eq!(Vec::from_iter(residents.applications.keys()), [DB, NEIGHBOUR]);
}

#[tokio::test(start_paused = true)]
async fn an_application_that_waits_for_its_data_does_not_start_on_a_snapshot_of_its_empty_volumes() {
    let cluster = shop().await;
    cluster.nodes.residents().remove(DB);
    let mut waiting = definition(DB, 0, &["data"]);
    waiting["labels"] = serde_json::json!({ "MESOSTACK_AWAITS_DATA": "1" });
    cluster.deploy_resident(waiting, &[AGENT]).await;
    save(&cluster, AGENT, "newer").await;
    let said = try_run(&cluster, &newest(DB)).await.expect_err("empty volumes");
    assert!(said.contains("only the empty volumes"), "{said}");
}

#[tokio::test(start_paused = true)]
async fn without_a_backup_a_removed_application_has_to_be_deployed_first() {
    let cluster = shop().await;
    cluster.nodes.residents().remove(DB);
    let said = try_run(&cluster, &newest(DB)).await.expect_err("no definition");
    assert!(said.contains("deploy the definition first"), "{said}");
    cluster.deploy_resident(definition(DB, 1, &["data"]), &[OTHER_AGENT]).await;
    run(&cluster, &newest(DB)).await;
    assert_db_has(&cluster, "saved").await;
}

#[tokio::test(start_paused = true)]
async fn each_volume_of_two_instances_gets_its_own_data() {
    for hosts in [[AGENT, OTHER_AGENT], [AGENT, AGENT]] {
        let cluster = shop_with(&hosts, &["data", "log"]).await;
        assert_eq!(run(&cluster, &newest(DB)).await.volumes.len(), 4);
        assert_db_has(&cluster, "saved").await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_user_chooses_between_two_saved_instances_with_the_id_of_a_volume() {
    let cluster = shop_with(&[AGENT, OTHER_AGENT], &["data"]).await;
    let second = cluster.nodes.residents().volumes(DB).remove(1).id;
    cluster.nodes.residents().remove(DB);
    cluster.deploy_resident(definition(DB, 1, &["data"]), &[AGENT]).await;
    let said = try_run(&cluster, &newest(DB)).await.expect_err("two candidates");
    assert!(said.contains(&second), "{said}");
    assert_no_leftovers(&cluster).await;
    run(&cluster, &from(SavedData { volumes: vec![second], ..saved_db() })).await;
    assert_eq!(data(&cluster, DB), ["/shop/db 1 saved"]);
}

#[tokio::test(start_paused = true)]
async fn an_outdated_file_neither_stops_a_restore_nor_changes_the_cluster() {
    let cluster = shop().await;
    for outdated in [file(1, 1), file_with_disks(3).replace("198.18.0.1", "198.18.0.2")] {
        cluster.nodes.residents().write("latest");
        let mut command = TestCommand::of(&cluster);
        command.has_yes = true;
        let operation = command.operation(&cluster, cluster.client(), &outdated);
        restore_app(&operation, &newest(DB)).boxed_local().await.expect("a restore");
        assert_db_has(&cluster, "saved").await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_restore_fails_with_its_undo_if_the_tasks_keep_exiting() {
    let cluster = shop().await;
    cluster.nodes.residents().applications.get_mut(DB).expect("the database").keeps_exiting = true;
    let said = try_run(&cluster, &newest(DB)).await.expect_err("tasks that exit");
    assert!(said.contains("its tasks are not ready") && said.contains("--undo"), "{said}");
    assert_db_has(&cluster, "saved").await;
}

#[tokio::test(start_paused = true)]
async fn files_get_the_present_user_after_a_second_question_unless_that_user_is_root() {
    for (user, changes) in [("shop", 0), ("root", 0), ("bank", 1)] {
        let cluster = shop().await;
        cluster.nodes.residents().later_user = Some(user);
        let command = TestCommand::of(&cluster);
        run_as(&command, &cluster, cluster.client(), &newest(DB)).await.expect("a restore");
        assert_eq!(command.questions.take().len(), 1 + changes, "{user}");
        assert_eq!(cluster.nodes.residents().owner_changes, changes, "{user}");
    }
}
