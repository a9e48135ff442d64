//! No persistent volume is unsaved or lost without a finding.

use std::{sync::Arc, time::Duration};

use devcloud::InProcess;
use mesostack_cluster::{JudgedVolume, Loss, PersistentVolume, Saving};
use mesostack_node::{Status, volume_placement::ClosedAgents};
use mesostack_operations::{
    commands::{
        backup::{BackupRequest, DiskSnapshots, MissingPart, take_backup},
        heal::new_healer,
    },
    inventory::Inventory,
    snapshot_health::read_snapshot_health,
    strict::{Readings, Strictness, Verdict},
};
use serde_json::json;
use tokio::time::sleep;

use crate::{
    command::TestCommand,
    data_disks::file_with_disks,
    masters_runs::REPOSITORY,
    one_application::marathon::definition,
    rewritten_replies::RewrittenReplies,
    snapshots::NO_SNAPSHOTS,
    test_cluster::{TestCluster, stock_settings},
    volumes::DATABASE,
};

const WITH_DISK: &str = "mesos-agent-1";
const WITHOUT_DISK: &str = "mesos-agent-2";

fn mixed_file() -> String {
    file_with_disks(1)
        + "\n[[cluster.group]]\nname = 'burst'\ndata_disk = 'none'\nagents = 1\n"
        + NO_SNAPSHOTS
}

impl TestCluster {
    /// Judges the volumes as `status --strict` does.
    pub(crate) async fn saved_volumes(&self, file: &str) -> Vec<JudgedVolume> {
        let (_, desired, mut observed) = self.plan(&self.client(), file).await;
        read_snapshot_health(&mut observed, &self.client(), &desired, Strictness::Strict).await;
        let inventory = Inventory { desired: &desired.existing(&observed), observed: &observed };
        inventory.saved_volumes(&*self.nodes).await.expect("answers")
    }
}

/// Returns the states of the volumes, and the reasons for which they fail `status --strict`.
async fn judged(cluster: &TestCluster) -> (Vec<Saving>, Vec<String>) {
    let volumes = cluster.saved_volumes(&mixed_file()).await;
    let warnings = &Vec::from_iter(volumes.iter().filter_map(JudgedVolume::problem));
    let status = &Status { healthy: true, ..Status::default() };
    let verdict = Verdict::of(Readings { status, warnings, applications: Some(&[]), unchecked: &[] });
    (
        volumes.iter().map(|one| one.state).collect(),
        verdict.reasons.into_iter().map(|one| one.message).collect(),
    )
}

async fn missing_in_backup(cluster: &TestCluster) -> Vec<MissingPart> {
    // The cloud lists times in whole seconds.
    sleep(Duration::from_secs(2)).await;
    let command = TestCommand::of(cluster);
    let operation = command.operation(cluster, cluster.client(), &mixed_file());
    let file = &cluster.nodes.disks.folder().join("backup.tar.gz");
    let request = BackupRequest { file, recipients: &[], encrypts_all: false };
    let written = Box::pin(take_backup(&operation, request, DiskSnapshots::Take { keep: Some(1) })).await;
    written.expect("a backup").expect("no dry run").missing
}

#[tokio::test(start_paused = true)]
async fn a_volume_on_a_root_disk_fails_the_strict_check_unless_the_file_accepts_that() {
    let cluster = TestCluster::running(&mixed_file()).await;
    cluster.deploy_resident(definition("/a", 2, &["data"]), &[WITH_DISK, WITHOUT_DISK]).await;
    let (states, reasons) = judged(&cluster).await;
    assert_eq!((states, reasons.len()), (vec![Saving::NoSnapshots, Saving::LeftOut], 1));
    let accepted = cluster.saved_volumes(&(mixed_file() + "[risks]\nvolumes_on_root_disks = true")).await;
    assert!(accepted.iter().all(|volume| volume.problem().is_none()), "{accepted:?}");

    assert_eq!(missing_in_backup(&cluster).await.len(), 1);
    sleep(Duration::from_secs(2)).await;
    cluster.deploy_resident(definition("/b", 1, &["data"]), &[WITH_DISK]).await;
    let (states, reasons) = judged(&cluster).await;
    assert_eq!(states, [Saving::Saved, Saving::Pending, Saving::LeftOut]);
    assert_eq!(
        reasons,
        ["the persistent volume data of /a on mesos-agent-2 is not saved, since that agent has no data disk"]
    );

    let cache = json!({ "id": "/a", "labels": { "MESOSTACK_VOLUMES": "cache" } });
    cluster.nodes.applications.lock().expect("no panic").all.push(cache);
    assert_eq!(judged(&cluster).await, (vec![Saving::Cache, Saving::Pending, Saving::Cache], Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn a_backup_names_the_volumes_that_it_lacks_and_still_rotates_its_snapshots() {
    let cluster = TestCluster::running(&mixed_file()).await;
    assert_eq!(missing_in_backup(&cluster).await, []);
    let ids = ["of-another-framework", DATABASE];
    for id in ids {
        cluster.create_volume(id);
    }
    let lacking = ids.map(|id| MissingPart::Volume(PersistentVolume::new(WITHOUT_DISK, id)));
    assert_eq!(missing_in_backup(&cluster).await, lacking);
    cluster.nodes.volumes.lock().expect("no panic").marathon_is_silent = true;
    assert_eq!(missing_in_backup(&cluster).await, [MissingPart::VolumeList]);
    let snapshots = cluster.client().list(&cloudstack::resource::ListSnapshots::new()).await;
    assert_eq!(snapshots.expect("a list").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn heal_names_only_the_volume_that_was_on_a_root_disk_before_and_after_the_repair() {
    let cluster = TestCluster::running(&mixed_file()).await;
    cluster.deploy_resident(definition("/db", 2, &["data"]), &[WITH_DISK, WITHOUT_DISK]).await;
    for host in [WITH_DISK, WITHOUT_DISK] {
        cluster.destroy_machine(host).await;
    }
    let command = TestCommand::of(&cluster);
    let mut healer = new_healer(command.operation(&cluster, cluster.client(), &mixed_file())).expect("a key");
    let before = Box::pin(healer.preview()).await.expect("a preview").lost_volumes;
    let Some([lost]) = before.as_deref() else { panic!("{before:?}") };
    assert_eq!(
        lost.to_string(),
        "the persistent volume data of /db on mesos-agent-2 is lost with that agent's machine, unless CloudStack can still recover the machine"
    );
    assert!(Box::pin(healer.repair_all()).await.expect("repairs").healthy);
    // The fake master lists only the agents that have a volume.
    cluster.create_volume("of-another-framework");
    assert_eq!(healer.lost_volumes().await, before);
}

#[tokio::test(start_paused = true)]
async fn heal_does_not_take_a_silent_marathon_for_one_without_lost_volumes() {
    let cluster = TestCluster::running(&mixed_file()).await;
    let command = TestCommand::of(&cluster);
    let mut healer = new_healer(command.operation(&cluster, cluster.client(), &mixed_file())).expect("a key");
    assert_eq!(Box::pin(healer.preview()).await.expect("a preview").lost_volumes, Some(Vec::new()));
    cluster.nodes.volumes.lock().expect("no panic").marathon_is_silent = true;
    assert_eq!(healer.lost_volumes().await, None);
}

#[tokio::test(start_paused = true)]
async fn a_loss_names_the_place_that_can_still_have_the_volume() {
    let cluster = TestCluster::running(&mixed_file()).await;
    cluster.deploy_resident(definition("/db", 2, &["data"]), &[WITHOUT_DISK, "mesos-agent-3"]).await;
    cluster.destroy_without_expunge(&cluster.machine(WITHOUT_DISK).await).await;
    let losses = Vec::from_iter(cluster.saved_volumes(&mixed_file()).await.into_iter().map(|one| one.loss));
    assert_eq!(losses, [Some(Loss::WithRootDisk), Some(Loss::WithRemovedAgent)]);
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_by_hand_promises_no_snapshot_of_later_volumes() {
    let cluster = TestCluster::running(&mixed_file()).await;
    cluster.snapshot_by_hand(WITH_DISK).await;
    sleep(Duration::from_secs(2)).await;
    cluster.deploy_resident(definition("/db", 1, &["data"]), &[WITH_DISK]).await;
    assert_eq!(judged(&cluster).await.0, [Saving::NoSnapshots]);
}

#[tokio::test(start_paused = true)]
async fn a_lost_volume_fails_the_strict_check() {
    let cluster = TestCluster::running(&mixed_file()).await;
    cluster.deploy_resident(definition("/db", 1, &["data"]), &[WITHOUT_DISK]).await;
    cluster.destroy_machine(WITHOUT_DISK).await;
    let (states, reasons) = judged(&cluster).await;
    assert_eq!((states, reasons.len()), (vec![Saving::Lost], 1));
}

#[tokio::test(start_paused = true)]
async fn a_repair_with_a_file_that_lacks_a_group_keeps_volumes_away_from_that_group() {
    let cluster = TestCluster::running(&mixed_file()).await;
    let (_, desired, observed) = cluster.plan(&cluster.client(), &file_with_disks(1)).await;
    assert_eq!(ClosedAgents::of(desired.existing(&observed).spec()).groups, [Some("burst")]);

    let with_disks = file_with_disks(1);
    let plain =
        Vec::from_iter(with_disks.lines().filter(|line| !line.contains("agent_data_disk"))).join("\n");
    let cluster = TestCluster::running(&format!(
        "{plain}\n[[cluster.group]]\nname = 'db'\ndata_disk = '10GB'\nagents = 1"
    ))
    .await;
    let (_, desired, observed) = cluster.plan(&cluster.client(), &plain).await;
    assert_eq!(ClosedAgents::of(desired.existing(&observed).spec()).groups, [None]);
}

#[tokio::test(start_paused = true)]
async fn status_names_an_agent_that_still_lacks_the_data_disk_of_its_group() {
    let mixed = mixed_file() + "\n[tasks]\n";
    let cluster = TestCluster::running(&mixed).await;
    let note = async |file: &str| {
        let (_, desired, observed) = &cluster.plan(&cluster.client(), file).await;
        Inventory { desired, observed }.note_on_volume_placement()
    };
    assert_eq!(note(&mixed).await, None);
    let with_disks = mixed.replace("data_disk = 'none'\n", "");
    assert_eq!(note(&with_disks).await, None, "the agent stays closed to volumes");
    let accepting = format!("risks.volumes_on_root_disks = true\n{with_disks}");
    assert_eq!(note(&accepting).await, None, "another agent has a disk");
    let own_plugin = "marathon = { plugin_dir = '/plugins', plugin_conf = '/plugins.json' }";
    let note = note(&format!("{own_plugin}\n{accepting}")).await.expect("a note");
    assert!(note.contains("root disk of agent-2."), "{note}");
}

#[tokio::test(start_paused = true)]
async fn a_cluster_with_encrypted_disks_is_saved_in_its_repository() {
    let cluster = TestCluster::for_operations(stock_settings()).await;
    let words = (r#""type":"#, r#""encryptformat":"luks","type":"#);
    let zone = InProcess::new(cluster.zone.clone());
    let client = cluster.client_over(Arc::new(RewrittenReplies { zone, command: "listVolumes", words }));
    let text = &(file_with_disks(1) + NO_SNAPSHOTS + REPOSITORY);
    cluster.apply_over(client.clone(), text).await.expect("a cluster");
    cluster.deploy_resident(definition("/a", 1, &["data"]), &[WITH_DISK]).await;
    let (plan, _, observed) = cluster.plan(&client, text).await;
    assert!(plan.is_empty() && plan.obstacles().is_empty(), "{plan}");

    let command = TestCommand::of(&cluster);
    let operation = command.operation(&cluster, client, text);
    let file = &cluster.nodes.disks.folder().join("backup.tar.gz");
    let request = BackupRequest { file, recipients: &[], encrypts_all: false };
    let written =
        Box::pin(take_backup(&operation, request, DiskSnapshots::Omit { observed: &observed })).await;
    let written = written.expect("a backup").expect("no dry run");
    assert_eq!((written.missing.len(), written.repository.map(|report| report.answered)), (0, Some(1)));
    let volumes = cluster.saved_volumes(text).await;
    assert!(volumes.len() == 1 && volumes[0].problem().is_none(), "{volumes:?}");
}
