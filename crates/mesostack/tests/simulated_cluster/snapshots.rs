//! The snapshot policies of data disks, and the snapshots that they leave.

use std::{sync::Arc, time::Duration};

use cloudstack::{Effect, Id, JobLength, resource::*};
use devcloud::{InProcess, Limits, ZoneConfig};
use mesostack_cluster::{ExistingSnapshots, PlanOptions, SnapshotOrigin, Volumes, inventory};
use mesostack_operations::{commands::apply::change_cluster, inventory::Inventory};

use crate::{
    command::TestCommand,
    crashes::operations::kill_operation,
    data_disks::{file_with_disks, soon},
    request::Request,
    rewritten_replies::RewrittenReplies,
    runs::change_of,
    task_secrets::put,
    test_cluster::{TestCluster, file, stock_settings},
    volumes::DATABASE,
};

pub(crate) fn file_with_snapshots(agents: u16) -> String {
    file_with_disks(agents) + "[snapshots]\ndaily = 2\n"
}

pub(crate) const NO_SNAPSHOTS: &str = "[snapshots]\ndaily = 0\n";

pub(crate) fn file_without_snapshots(agents: u16) -> String {
    file_with_disks(agents) + NO_SNAPSHOTS
}

impl TestCluster {
    pub(crate) async fn pass_days(&self, days: u32) {
        for _ in 0..days {
            self.zone.advance_clock(Duration::from_secs(24 * 3600), false).await.expect("a later time");
        }
    }

    /// Returns the disk that is attached to an agent.
    pub(crate) async fn disk_of(&self, host_name: &str) -> Volume {
        let mut disks = self.data_volumes().await;
        disks.retain(|disk| disk.vm_name.as_ref().is_some_and(|name| name.starts_with(host_name)));
        disks.retain(|disk| !disk.name.contains("-temporary-copy-of-"));
        assert_eq!(disks.len(), 1, "{disks:?}");
        disks.remove(0)
    }

    pub(crate) async fn snapshot_by_hand(&self, host_name: &str) -> Id {
        let command = CreateSnapshot::new(&self.disk_of(host_name).await.id);
        self.client().run(&command, JobLength::Long, soon()).await.expect("a snapshot").id
    }

    pub(crate) async fn policies(&self) -> Vec<SnapshotPolicy> {
        self.client().list(&ListSnapshotPolicies::new()).await.expect("a list")
    }

    /// Returns the numbers of snapshots that the policies keep.
    async fn kept_numbers(&self) -> Vec<u32> {
        let mut numbers = Vec::from_iter(self.policies().await.iter().map(|policy| policy.max_snaps));
        numbers.sort_unstable();
        numbers
    }

    /// Returns the origins of the snapshots that `mesostack list` shows.
    pub(crate) async fn origins(&self) -> Vec<SnapshotOrigin> {
        inventory::snapshots(&self.client())
            .await
            .expect("a list")
            .into_values()
            .flatten()
            .map(|one| one.snapshot.origin)
            .collect()
    }

    /// Runs `apply` or `destroy`, and returns its plan.
    pub(crate) async fn run_with_snapshots(
        &self,
        request: impl Into<Request>,
        destroys: bool,
        deletes: bool,
    ) -> String {
        let request = request.into();
        let command = if destroys { TestCommand::destroying(self) } else { TestCommand::of(self) };
        let mut operation = command.operation(self, self.client(), &request.file);
        operation.desired = self.desired(request);
        let snapshots = ExistingSnapshots::of_option(deletes);
        let options = PlanOptions { volumes: Volumes::MayBeDestroyed, snapshots, ..PlanOptions::default() };
        Box::pin(change_cluster(&operation, change_of(&operation, destroys), options)).await.expect("a run");
        command.shown.take()
    }

    pub(crate) async fn fork_with_limits(&self, limits: Limits) -> Self {
        self.fork_with(ZoneConfig { limits, ..self.zone.config() }).await
    }

    /// Returns what `status` says about snapshots.
    async fn findings(&self, file: &str) -> Vec<String> {
        let (_, desired, mut observed) = self.plan(&self.client(), file).await;
        observed.read_snapshots(&self.client()).await.expect("a list");
        let inventory = Inventory { desired: &desired, observed: &observed };
        let remark = mesostack_operations::no_snapshots_note(&self.saved_volumes(file).await);
        inventory.overdue_snapshots().iter().map(ToString::to_string).chain(remark).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn policies_are_created_repaired_and_removed_but_those_of_others_stay() {
    let file = file_with_snapshots(2);
    let cluster = TestCluster::running(&file_without_snapshots(1)).await;
    let of_others =
        CreateSnapshotPolicy::new(&cluster.disk_of("mesos-agent-1").await.id, "DAILY", 7_u32, "0:1", "UTC");
    cluster.client().call(&of_others).await.expect("a policy");
    let plan = cluster.run_with_snapshots(&file, false, false).await;
    assert!(
        plan.contains("+ daily snapshot policy of mesos-agent-2: keep 2")
            && plan.contains("? daily snapshot policy of mesos-agent-1"),
        "{plan}"
    );
    let own = cluster.policies().await.into_iter().find(|policy| policy.max_snaps == 2).expect("a policy");
    cluster.client().call(&DeleteSnapshotPolicies::new(&own.id)).await.expect("a deletion");
    for (file, numbers) in [
        (file.clone(), &[2, 7][..]),
        (file.replace("daily = 2", "daily = 3\nweekly = 1"), &[1, 1, 3, 7]),
        (file_with_snapshots(1), &[7]),
        (file, &[2, 7]),
        (file_without_snapshots(2), &[7]),
    ] {
        cluster.apply(&file).await;
        assert_eq!(cluster.kept_numbers().await, numbers, "{file}");
        assert!(cluster.plan(&cluster.client(), &file).await.0.is_empty(), "{file}");
    }
}

#[tokio::test(start_paused = true)]
async fn snapshots_outlast_the_cluster_until_an_option_deletes_those_of_mesostack() {
    use SnapshotOrigin::{Others, Policy};
    let file = &file_with_snapshots(1);
    let cluster = TestCluster::running(file).await;
    cluster.snapshot_by_hand("mesos-agent-1").await;
    cluster.pass_days(3).await;
    assert_eq!(cluster.policies().await[0].tags.len(), 1, "CloudStack 4.22 lists only one tag of a snapshot");
    assert!(cluster.run_with_snapshots(file, true, false).await.contains("kept: 2 snapshots"));
    assert_eq!(cluster.policies().await, [], "a policy would replace the snapshots by those of an idle disk");
    cluster.run_with_snapshots(Request::deleting_disks(file.clone()), true, false).await;
    assert_eq!(cluster.origins().await, [Policy, Policy, Others]);
    assert!(
        cluster.plan_text(file).await.contains("an empty data disk, although an earlier disk has a snapshot")
    );
    cluster.run_with_snapshots(file, true, true).await;
    assert_eq!(cluster.origins().await, [Others]);
}

#[tokio::test(start_paused = true)]
async fn a_plan_refuses_policies_that_cannot_work() {
    let file = &file_with_snapshots(2);
    for cluster in [
        TestCluster::for_operations(stock_settings()).await,
        TestCluster::running(&file_without_snapshots(2)).await,
    ] {
        let refusal = async |cluster: &TestCluster, client| {
            let plan = cluster.plan(&client, file).await.0;
            assert_ne!(plan.is_empty(), plan.obstacles().is_empty());
            plan.obstacles().iter().map(|one| one.with_its_help()).collect::<String>()
        };
        for (snapshots, gib, words) in
            [(5, 10, "limit snapshot to 6"), (6, 9, "limit secondary_storage"), (6, 400, "")]
        {
            let limits = Limits { snapshots, secondary_storage_gib: gib, ..cluster.zone.config().limits };
            let limited = cluster.fork_with_limits(limits).await;
            let said = refusal(&limited, limited.client()).await;
            assert!(said.contains(words) && said.is_empty() == words.is_empty(), "{said}");
        }
        let (command, words) = match cluster.network().await {
            Some(_) => ("listVolumes", (r#""type":"#, r#""encryptformat":"luks","type":"#)),
            None => ("listDiskOfferings", (r#""encrypt":false"#, r#""encrypt":true"#)),
        };
        let client = cluster.client_over(Arc::new(RewrittenReplies {
            zone: InProcess::new(cluster.zone.clone()),
            command,
            words,
        }));
        assert!(refusal(&cluster, client).await.contains("encrypted data disks of agent-1"), "{command}");
        let setting = [("name", "kvm.snapshot.enabled"), ("value", "false")];
        cluster
            .client_for_account("admin")
            .raw("updateConfiguration", Effect::Write, &setting)
            .await
            .expect("a setting");
        assert!(refusal(&cluster, cluster.client()).await.contains("kvm.snapshot.enabled"));
    }
}

#[tokio::test(start_paused = true)]
async fn status_names_overdue_snapshots_and_volumes_without_any() {
    let file = &file_with_snapshots(2);
    let cluster = TestCluster::running(&file_without_snapshots(2)).await;
    assert_eq!(cluster.findings(&file_without_snapshots(2)).await, [""; 0]);
    cluster.create_volume(DATABASE);
    assert!(
        cluster.findings(&file_without_snapshots(2)).await[0]
            .contains("volumes of /shop/db on mesos-agent-2 have no snapshots")
    );
    cluster.apply(file).await;
    for _ in 0..3 {
        assert_eq!(cluster.findings(file).await, [""; 0]);
        cluster.pass_days(1).await;
    }
    let full = cluster.fork_with_limits(Limits { snapshots: 4, ..cluster.zone.config().limits }).await;
    full.pass_days(2).await;
    let found = full.findings(file).await;
    assert!(found.len() == 2 && found[0].contains("agent-1 is overdue"), "{found:?}");
}

#[tokio::test(start_paused = true)]
async fn a_plan_without_changes_needs_one_call_for_all_policies() {
    let cluster = TestCluster::new().await;
    let mut calls = Vec::new();
    for file in [file_without_snapshots(3), file_with_snapshots(3)] {
        cluster.apply(&file).await;
        let client = cluster.client();
        assert!(cluster.plan(&client, &file).await.0.is_empty());
        calls.push(Vec::from_iter(
            client.counts().by_command.into_iter().filter(|(name, _)| name.contains("Snapshot")),
        ));
    }
    assert_eq!(calls, [vec![], vec![("listSnapshotPolicies".to_owned(), 1)]]);
}

#[tokio::test(start_paused = true)]
async fn a_change_of_a_secret_with_an_outdated_file_ends_no_policy() {
    let cluster =
        TestCluster::running(&(file(3, 2) + "agent_data_disk = '10GB'\n[snapshots]\ndaily = 2")).await;
    put(&cluster, cluster.client(), Some("nobody")).await.expect("a change");
    assert_eq!(cluster.kept_numbers().await, [2, 2]);
}

#[tokio::test(start_paused = true)]
async fn a_change_of_policies_killed_at_polls() {
    let prepared = TestCluster::running(&file_with_snapshots(1)).await;
    let request = &Request::from(file_with_snapshots(2).replace("daily = 2", "hourly = 3"));
    let run = async |cluster: &TestCluster, client| {
        cluster.try_run(client, Some(request), request).await.expect("a run")
    };
    let finish = async |cluster: &TestCluster, at: &str| {
        run(cluster, cluster.client()).await;
        assert_eq!(cluster.kept_numbers().await, [3, 3], "{at}");
    };
    kill_operation("policies", &prepared, 4, &run, finish).await;
}
