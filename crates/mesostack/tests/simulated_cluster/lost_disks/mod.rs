//! Data disks that are lost or damaged, and that return from snapshots.

mod unknown_volumes;

use std::{sync::Arc, time::Duration};

use cloudstack::{
    Client, Effect, Id, JobLength,
    resource::{CreateSnapshotPolicy, DeleteVolume, DetachVolume},
};
use devcloud::{InProcess, Limits, ZoneConfig};
use mesostack_cluster::{ClusterChange, PlanOptions, SnapshotOrigin, inventory, name_of_copy};
use mesostack_operations::commands::{
    apply::plan_change,
    restore::{DiskChoice, RestoredDisk, UnknownVolumes, restore_data_disk},
};
use tokio::time::sleep;

use crate::{
    command::TestCommand,
    crashes::operations::kill_operation,
    data_disks::soon,
    limits::{changes, scenario::all_text},
    plan_calls,
    request::Request,
    rewritten_replies::RewrittenReplies,
    runs::restore_disk,
    snapshots::file_with_snapshots,
    test_cluster::{TestCluster, file, stock_settings},
    upgrade::OPTIONS,
    volumes::DATABASE,
};

const AGENT: &str = "mesos-agent-2";
/// A volume from 2020, and a volume from 2030.
const OLD_AND_NEW: [&str; 2] =
    ["old#data#95feff6a-005a-11eb-ba20-0200000002ab", "new#data#95feff6a-005a-11f6-ba20-0200000002ab"];

async fn running(users_may_expunge: bool) -> TestCluster {
    let cluster = TestCluster::for_operations(ZoneConfig { users_may_expunge, ..stock_settings() }).await;
    cluster.apply(file_with_snapshots(2)).await;
    cluster
}

async fn lose_disk(cluster: &TestCluster) {
    let client = cluster.client();
    let disk = cluster.disk_of(AGENT).await.id;
    client.run(&DetachVolume::new(&disk), JobLength::Long, soon()).await.expect("detached");
    client.call(&DeleteVolume::new(&disk)).await.expect("deleted");
}

async fn restore_as(
    command: &TestCommand,
    cluster: &TestCluster,
    client: Client,
    choice: &DiskChoice,
) -> Result<Option<RestoredDisk>, String> {
    let operation = command.operation(cluster, client, &file_with_snapshots(2));
    Box::pin(restore_disk(&operation, "agent-2".parse().expect("a node"), choice))
        .await
        .map_err(|error| all_text(error.as_ref()))
}

async fn restore(cluster: &TestCluster, client: Client, choice: &DiskChoice) -> RestoredDisk {
    restore_as(&TestCommand::of(cluster), cluster, client, choice)
        .await
        .expect("a restore")
        .expect("a confirmation")
}

/// Asserts that the agent mounts a copy of this snapshot, and that Marathon has not been told to give up the agent's volumes.
async fn assert_returned(cluster: &TestCluster, snapshot: &Id) {
    let disk = cluster.disk_of(AGENT).await;
    assert_eq!(disk.name, name_of_copy(AGENT, snapshot));
    let data = cluster.user_data_of(&disk.virtual_machine_id.expect("a machine")).await;
    assert!(data.contains(&format!("VOLUME={}", disk.id)) && data.contains("IS_NEW=false"));
    assert!(!cluster.removals().contains(&"gone agent-2".to_owned()));
    cluster.assert_complete(file_with_snapshots(2)).await;
}

#[tokio::test(start_paused = true)]
async fn no_command_puts_an_empty_disk_in_place_of_a_lost_disk_with_a_snapshot() {
    for loses_machine in [true, false] {
        let file = &file_with_snapshots(2);
        let cluster = running(true).await;
        cluster.create_volume(DATABASE);
        let snapshot = cluster.snapshot_by_hand(AGENT).await;
        lose_disk(&cluster).await;
        if loses_machine {
            cluster.destroy_machine(AGENT).await;
        }
        cluster.destroy_machine("mesos-agent-1").await;
        cluster.pass_days(3).await;
        let healed = cluster.heal(file).await;
        assert!(!healed.healthy && healed.repairs.len() == 1, "only the other agent returns: {healed:?}");
        for said in [
            cluster.plan_text(file).await,
            healed.given_up.into_values().collect(),
            healed.problems[0].to_string(),
        ] {
            assert!(
                ["mesos-agent-2 is lost", "3 days ago", "volumes of /shop/db"]
                    .iter()
                    .all(|words| said.contains(words)),
                "{said}"
            );
        }
        let replacement =
            cluster.plan(&cluster.client(), Request::replacing(file.clone(), "agent-2")).await.0;
        assert!(
            replacement.obstacles()[0].with_its_help().contains("restore --disk agent-2"),
            "{replacement}"
        );

        let other = cluster.fork().await;
        restore(&other, other.client(), &DiskChoice { empty: true, ..DiskChoice::default() }).await;
        assert_eq!(other.disk_of(AGENT).await.name, "mesos-agent-2-data");
        assert_eq!(restore(&cluster, cluster.client(), &DiskChoice::default()).await.kept_disk, None);
        assert_returned(&cluster, &snapshot).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_plans_of_commands_name_the_applications_of_a_lost_disk() {
    for (has_snapshot, loses_machine, change, expected) in [
        (true, false, ClusterChange::Apply, "  ~ the data disk of mesos-agent-2 is lost"),
        (true, true, ClusterChange::Apply, "  ✗ the data disk of mesos-agent-2 is lost"),
        (true, false, ClusterChange::Replace, "  ✗ the data disk of mesos-agent-2 is lost"),
        (false, true, ClusterChange::Apply, "  ! new machine for agent-2: an empty data disk"),
    ] {
        let file = &file_with_snapshots(2);
        let cluster = running(true).await;
        cluster.create_volume(DATABASE);
        if has_snapshot {
            cluster.snapshot_by_hand(AGENT).await;
        }
        lose_disk(&cluster).await;
        if loses_machine {
            cluster.destroy_machine(AGENT).await;
        }
        let command = TestCommand::of(&cluster);
        let mut operation = command.operation(&cluster, cluster.client(), file);
        if change == ClusterChange::Replace {
            operation.desired = cluster.desired(Request::replacing(file.clone(), "agent-2"));
        }
        let planned =
            Box::pin(plan_change(&operation, change, PlanOptions::default())).await.expect("a plan");
        let text = planned.to_string();
        let lines = text.lines().filter(|line| line.starts_with(expected)).collect::<Vec<_>>();
        assert!(matches!(lines[..], [line] if line.contains("The disk had volumes of /shop/db")), "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_is_refused_and_names_the_applications_of_a_lost_disk() {
    let file = &file_with_snapshots(2).replace("masters = 1", "masters = 3");
    let cluster = TestCluster::with_upgrade_model(file).await;
    cluster.build_newer_image("mesos-agent-1", "1.11.24").await;
    cluster.create_volume(DATABASE);
    cluster.snapshot_by_hand(AGENT).await;
    lose_disk(&cluster).await;
    let said =
        cluster.try_upgrade(cluster.client(), file, &OPTIONS).await.expect_err("a lost disk").to_string();
    assert!(said.contains("the data disk of mesos-agent-2 is lost"), "{said}");
    assert!(said.contains("The disk had volumes of /shop/db"), "{said}");
}

#[tokio::test(start_paused = true)]
async fn heal_says_that_a_lost_disk_without_a_snapshot_is_replaced_by_an_empty_disk() {
    let cluster = running(true).await;
    cluster.create_volume(DATABASE);
    lose_disk(&cluster).await;
    cluster.destroy_machine(AGENT).await;
    let command = TestCommand::of(&cluster);
    assert!(cluster.heal_with(&command, cluster.client(), &file_with_snapshots(2)).await.healthy);
    let said = command.shown.take();
    assert!(said.contains("an empty data disk, since") && said.contains("volumes of /shop/db"), "{said}");
    assert_eq!(cluster.policies().await.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_disk_returns_to_a_chosen_snapshot_and_the_kept_disk_undoes_that() {
    for may_expunge in [true, false] {
        let file = &file_with_snapshots(2);
        let cluster = running(may_expunge).await;
        OLD_AND_NEW.into_iter().for_each(|id| cluster.create_volume(id));
        let first = cluster.disk_of(AGENT).await.id;
        let chosen = cluster.snapshot_by_hand(AGENT).await;
        cluster.pass_days(1).await;
        let restored = restore(
            &cluster,
            cluster.client(),
            &DiskChoice { snapshots: vec![chosen.to_string()], ..DiskChoice::default() },
        )
        .await;
        assert_eq!([&restored.returned[0].id, &restored.missing[0].id], OLD_AND_NEW);
        assert_returned(&cluster, &chosen).await;
        assert_eq!(
            (restored.kept_disk.as_ref(), cluster.kept().await),
            (Some(&first), vec![AGENT.to_owned()])
        );

        let said = restore_as(&TestCommand::of(&cluster), &cluster, cluster.client(), &DiskChoice::default())
            .await
            .expect_err("a repetition");
        assert!(said.contains("has finished already"), "{said}");
        assert!(
            cluster.run_with_snapshots(file, false, true).await.contains("no changes"),
            "the newest snapshot stays"
        );
        cluster.snapshot_by_hand(AGENT).await;
        cluster.run_with_snapshots(file, false, true).await;
        assert_eq!(
            cluster.origins().await,
            [SnapshotOrigin::Policy, SnapshotOrigin::Others, SnapshotOrigin::Others],
            "the kept disk has lost its own snapshot"
        );
        restore(
            &cluster,
            cluster.client(),
            &DiskChoice { kept_disk: Some(first.to_string()), ..DiskChoice::default() },
        )
        .await;
        cluster.assert_complete(file).await;
        cluster.apply(Request::deleting_disks(file.clone())).await;
        assert_eq!((cluster.disk_of(AGENT).await.id, cluster.data_disks().await.len()), (first, 2));
    }
}

#[tokio::test(start_paused = true)]
async fn a_wrong_choice_and_a_dry_run_change_nothing() {
    let cluster = running(false).await;
    let client = cluster.client();
    let mut command = TestCommand::of(&cluster);
    let none = DiskChoice::default;
    let of_other_agent = cluster.snapshot_by_hand("mesos-agent-1").await.to_string();
    for (choice, words) in [
        (none(), "has no finished snapshot"),
        (DiskChoice { snapshots: vec![of_other_agent], ..none() }, "has no finished snapshot"),
        (
            DiskChoice { kept_disk: Some(cluster.disk_of("mesos-agent-1").await.id.to_string()), ..none() },
            "has no kept disk",
        ),
        (DiskChoice { empty: true, ..none() }, "is not lost"),
    ] {
        let said =
            restore_as(&TestCommand::of(&cluster), &cluster, client.clone(), &choice).await.expect_err(words);
        assert!(said.contains(words), "{said}");
    }
    cluster.snapshot_by_hand(AGENT).await;
    cluster.create_volume(OLD_AND_NEW[0]);
    command.is_dry_run = true;
    assert!(restore_as(&command, &cluster, client.clone(), &none()).await.expect("a dry run").is_none());
    assert!(command.shown.take().contains("volume data of /old on mesos-agent-2 returns to 20"));
    assert_eq!(changes(&client), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn an_empty_disk_is_refused_for_an_agent_whose_volumes_are_on_its_root_disk() {
    let cluster = TestCluster::running(&file(1, 2)).await;
    cluster.create_volume(DATABASE);
    let choice = DiskChoice { empty: true, ..DiskChoice::default() };
    assert!(
        restore_as(&TestCommand::of(&cluster), &cluster, cluster.client(), &choice)
            .await
            .expect_err("no loss")
            .contains("is not lost")
    );
}

#[tokio::test(start_paused = true)]
async fn a_role_that_cannot_list_snapshots_gets_an_empty_disk_only_on_request() {
    let cluster = running(true).await;
    lose_disk(&cluster).await;
    cluster.destroy_machine(AGENT).await;
    let client = plan_calls::client(&cluster, &["listSnapshots"]);
    let plan = cluster.plan(&client, file_with_snapshots(2)).await.0;
    assert!(plan.obstacles()[0].message.contains("its snapshots are unknown"), "{plan}");
    restore(&cluster, client, &DiskChoice { empty: true, ..DiskChoice::default() }).await;
}

#[tokio::test(start_paused = true)]
async fn lost_masters_are_recovered_while_an_agent_waits_for_its_disk() {
    let file = &file_with_snapshots(2).replace("masters = 1", "masters = 3");
    let cluster = TestCluster::running(file).await;
    let snapshot = cluster.snapshot_by_hand(AGENT).await;
    lose_disk(&cluster).await;
    cluster.destroy_machine(AGENT).await;
    cluster.lose_masters().await;
    cluster.recover(cluster.client(), file).await.expect("a recovery");
    restore(&cluster, cluster.client(), &DiskChoice::default()).await;
    assert_eq!(cluster.disk_of(AGENT).await.name, name_of_copy(AGENT, &snapshot));
    cluster.assert_complete(file).await;
}

#[tokio::test(start_paused = true)]
async fn a_policy_of_others_stays_on_a_disk_that_is_kept_and_returns() {
    let cluster = running(true).await;
    let first = cluster.disk_of(AGENT).await.id;
    cluster
        .client()
        .call(&CreateSnapshotPolicy::new(&first, "DAILY", 7_u32, "0:1", "UTC"))
        .await
        .expect("a policy");
    cluster.snapshot_by_hand(AGENT).await;
    for kept_disk in [None, Some(first.to_string())] {
        restore(&cluster, cluster.client(), &DiskChoice { kept_disk, ..DiskChoice::default() }).await;
        assert!(
            cluster.policies().await.iter().any(|policy| policy.volume_id == first && policy.max_snaps == 7)
        );
    }
}

/// After the kill, either the same command finishes the restore, or `apply` gives the agent one of its two disks.
#[tokio::test(start_paused = true)]
async fn the_restore_of_a_disk_killed_at_polls() {
    for (is_lost, may_expunge, applies) in
        [(false, false, false), (false, false, true), (false, true, true), (true, true, false)]
    {
        let file = &file_with_snapshots(2);
        let prepared = running(may_expunge).await;
        let first = prepared.disk_of(AGENT).await.id;
        let snapshot = prepared.snapshot_by_hand(AGENT).await;
        if is_lost {
            lose_disk(&prepared).await;
        }
        let run = async |cluster: &TestCluster, client| {
            drop(restore(cluster, client, &DiskChoice::default()).await)
        };
        let finish = async |cluster: &TestCluster, at: &str| {
            let observed = cluster.plan(&cluster.client(), file).await.2;
            let has_finished = observed.was_set_up(AGENT)
                && observed.mounted_data_disk(AGENT).is_some_and(|disk| disk.reference.id != first);
            if applies || has_finished {
                cluster.apply(file).await;
            }
            if !has_finished && (!applies || cluster.disk_of(AGENT).await.id == first) {
                run(cluster, cluster.client()).await;
            }
            assert_returned(cluster, &snapshot).await;
            assert_eq!(cluster.kept().await.len(), usize::from(!is_lost), "{at}");
        };
        kill_operation("a restored disk", &prepared, 3, &run, finish).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_restore_says_that_its_disk_is_smaller_than_the_file_asks_for() {
    for has_grown in [false, true] {
        let cluster = running(true).await;
        cluster.snapshot_by_hand(AGENT).await;
        if has_grown {
            let disk = cluster.disk_of(AGENT).await.id;
            cluster
                .client()
                .raw("resizeVolume", Effect::Write, &[("id", disk.as_str()), ("size", "20")])
                .await
                .expect("a job");
            sleep(Duration::from_secs(60)).await;
        }
        let command = TestCommand::of(&cluster);
        let operation =
            command.operation(&cluster, cluster.client(), &file_with_snapshots(2).replace("10GB", "20GB"));
        Box::pin(restore_disk(&operation, "agent-2".parse().expect("a node"), &DiskChoice::default()))
            .await
            .expect("a restore");
        let said = command.shown.take() + &command.warnings();
        assert!(said.contains("has 10GB, as at the time of the snapshot, and not 20GB"), "{said}");
    }
}

#[tokio::test(start_paused = true)]
async fn list_has_the_snapshot_of_a_renamed_disk_that_a_restore_uses() {
    let cluster = running(true).await;
    let words = ("mesos-agent-2-data", "database");
    let client = cluster.client_over(Arc::new(RewrittenReplies {
        zone: InProcess::new(cluster.zone.clone()),
        command: "listSnapshots",
        words,
    }));
    let snapshot = cluster.snapshot_by_hand(AGENT).await;
    assert_eq!(inventory::snapshots(&client).await.expect("a list")[AGENT][0].snapshot.id, snapshot);
    restore(&cluster, client, &DiskChoice::default()).await;
    assert_returned(&cluster, &snapshot).await;
}

#[tokio::test(start_paused = true)]
async fn status_names_a_lost_disk_although_the_policies_cannot_be_listed() {
    use devcloud::faults::{CallFault, EffectTiming, Faults, FaultyTransport, When};
    use mesostack_operations::{inventory::Inventory, snapshot_health::read_snapshot_health, strict};

    let cluster = TestCluster::running(&file_with_snapshots(2)).await;
    cluster.pass_days(1).await;
    lose_disk(&cluster).await;
    let refusal = CallFault::Status(432, EffectTiming::Before);
    let faults = Faults::seeded(1).call("listSnapshotPolicies", When::chance(1.0), refusal);
    let client = cluster.client_over(Arc::new(FaultyTransport::with_faults(&cluster.zone, &faults)));
    let desired = cluster.desired(file_with_snapshots(2));
    let mut observed = mesostack_cluster::discover_existing(&client, &desired).await.expect("a cluster");
    read_snapshot_health(&mut observed, &client, &desired, strict::Strictness::Strict).await;
    let inventory = Inventory { desired: &desired, observed: &observed };
    let status = inventory.status(&*cluster.nodes, soon()).await.expect("a status");
    let problems = Vec::from_iter(status.problems.iter().map(ToString::to_string));
    assert!(problems.iter().any(|text| text.contains("is lost, and its newest snapshot")), "{problems:?}");
    let unchecked = inventory.unchecked(&[], &[]).iter().map(ToString::to_string).collect::<String>();
    assert!(unchecked.contains("role allows listSnapshots and listSnapshotPolicies"), "{unchecked}");
}
