//! The findings of `status --strict` in the cloud, on a host whose file has fewer agents and no `[snapshots]`.

use std::sync::Arc;

use cloudstack::{Client, Effect, resource::CreateSnapshotPolicy};
use devcloud::{
    InProcess, Limits,
    faults::{CallFault, EffectTiming, Faults, FaultyTransport, When},
};
use mesostack_cluster::discover_existing;
use mesostack_operations::{
    inventory::Inventory,
    snapshot_health::read_snapshot_health,
    strict::{Strictness, Unchecked},
};

use crate::{
    rewritten_replies::RewrittenReplies,
    snapshots::{file_with_snapshots, file_without_snapshots},
    test_cluster::{TestCluster, file},
};

struct Findings {
    snapshots: Vec<String>,
    /// The checks that are left when no master answers.
    unchecked: Vec<Unchecked>,
}

async fn findings(cluster: &TestCluster, client: Client) -> Findings {
    let desired = cluster.desired(file(1, 1));
    let mut observed = discover_existing(&client, &desired).await.expect("a cluster");
    read_snapshot_health(&mut observed, &client, &desired, Strictness::Strict).await;
    let inventory = Inventory { desired: &desired, observed: &observed };
    let snapshots = inventory.overdue_snapshots().iter().map(ToString::to_string).collect();
    Findings { snapshots, unchecked: inventory.unchecked(&[], &[]) }
}

async fn assert_findings(cluster: &TestCluster, expected: &[&str]) {
    let Findings { snapshots, unchecked } = findings(cluster, cluster.client()).await;
    assert!(!unchecked.contains(&Unchecked::Snapshots));
    assert_eq!(snapshots.len(), expected.len(), "{snapshots:?}");
    assert!(snapshots.iter().zip(expected).all(|(found, part)| found.contains(part)), "{snapshots:?}");
}

/// Returns the cluster after two days in which the cloud could take no snapshot.
async fn after_two_days_at_the_limit(cluster: &TestCluster) -> TestCluster {
    let full = cluster.fork_with_limits(Limits { snapshots: 0, ..cluster.zone.config().limits }).await;
    full.pass_days(2).await;
    full
}

#[tokio::test(start_paused = true)]
async fn the_policies_and_the_agents_are_those_of_the_cloud() {
    let cluster = TestCluster::running(&file_with_snapshots(2)).await;
    assert_findings(&cluster, &[]).await;
    let later = after_two_days_at_the_limit(&cluster).await;
    assert_findings(&later, &["agent-1 is overdue", "agent-2 is overdue"]).await;

    let policy = cluster.policies().await.remove(0).id;
    cluster.client().raw("deleteSnapshotPolicies", Effect::Write, &[("id", policy.as_str())]).await.unwrap();
    assert_findings(&cluster, &["has no snapshot policy"]).await;
    cluster.apply(file_without_snapshots(2)).await;
    assert_findings(&cluster, &[]).await;
}

#[tokio::test(start_paused = true)]
async fn a_policy_of_others_counts() {
    let cluster = TestCluster::running(&file_without_snapshots(2)).await;
    let policy =
        CreateSnapshotPolicy::new(&cluster.disk_of("mesos-agent-2").await.id, "DAILY", 7_u32, "0:1", "UTC");
    cluster.client().call(&policy).await.unwrap();
    cluster.pass_days(1).await;
    assert_findings(&cluster, &[]).await;
    assert_findings(&after_two_days_at_the_limit(&cluster).await, &["agent-2 is overdue"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_failed_snapshot_counts_until_a_later_one_has_finished() {
    let cluster = TestCluster::running(&file_with_snapshots(1)).await;
    cluster.snapshot_by_hand("mesos-agent-1").await;
    // Only the snapshot by hand has no tag.
    let words = (r#""BackedUp","tags":[]"#, r#""Error","tags":[]"#);
    let zone = InProcess::new(cluster.zone.clone());
    let client = cluster.client_over(Arc::new(RewrittenReplies { zone, command: "listSnapshots", words }));
    let found = findings(&cluster, client.clone()).await.snapshots;
    assert!(found.len() == 1 && found[0].ends_with("has failed"), "{found:?}");
    cluster.pass_days(1).await;
    assert_eq!(findings(&cluster, client).await.snapshots, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn refused_lists_and_silent_masters_leave_checks_open() {
    let cluster = TestCluster::running(&file_with_snapshots(1)).await;
    for command in ["listSnapshots", "listSnapshotPolicies"] {
        for status in [432, 503] {
            let faults = Faults::seeded(1).call(
                command,
                When::chance(1.0),
                CallFault::Status(status, EffectTiming::Before),
            );
            let client = cluster.client_over(Arc::new(FaultyTransport::with_faults(&cluster.zone, &faults)));
            let expected = [
                Unchecked::Snapshots,
                Unchecked::GatewayCertificate { master: "master-1".to_owned() },
                Unchecked::IngressCertificates { master: "master-1".to_owned() },
            ];
            assert_eq!(findings(&cluster, client).await.unchecked, expected, "{command}");
        }
    }
}
