//! A cluster whose network has lost its tags: no command changes the cluster, and `repair-tags` writes the tags back.

use std::{collections::BTreeMap, time::Duration};

use cloudstack::{
    JobLength, TagList,
    resource::{DeleteTags, ListLoadBalancerRules},
};
use jiff::SignedDuration;
use mesostack_cluster::{PlanOptions, Sign, discover_existing, inventory};
use mesostack_operations::commands::{
    apply::change_cluster,
    heal::new_healer,
    protect::{Change, protect},
    recover::{self, recover, recover_tags},
};
use tokio::time::{Instant, sleep};

use crate::{
    account::Place,
    changes_of_others::PlacedCluster,
    command::TestCommand,
    crashes::{RESTART, kill::kill_after_polls},
    request::Request,
    runs::change_of,
    sample::sample,
    test_cluster::{TestCluster, file, stock_settings},
    upgrade::OPTIONS,
    zone_contents::resources_by_id,
};

impl TestCluster {
    pub(crate) async fn delete_tags(&self, command: DeleteTags) {
        let deadline = Instant::now() + Duration::from_secs(60);
        self.client().run(&command, JobLength::Short, deadline).await.expect("tags");
    }

    /// Deletes all tags of the network, as Terraform does with the tags that its file lacks.
    pub(crate) async fn delete_network_tags(&self) {
        self.delete_tags(DeleteTags::new(vec![self.network().await.expect("a network").id], "Network")).await;
    }

    /// Deletes the copy, which a cluster of 94ed5e00 does not have.
    pub(crate) async fn delete_copy(&self) {
        let rules = self.client().list(&ListLoadBalancerRules::new()).await.expect("a list");
        self.delete_tags(DeleteTags::new(
            rules.into_iter().map(|rule| rule.id).collect::<Vec<_>>(),
            "LoadBalancer",
        ))
        .await;
    }

    /// Deletes some tags from the network and from their copy.
    pub(crate) async fn lose_tags(&self, keys: &[String]) {
        let rules = self.client().list(&ListLoadBalancerRules::new()).await.expect("a list");
        let network = self.network().await.expect("a network").id;
        for (ids, kind) in
            [(rules.into_iter().map(|rule| rule.id).collect(), "LoadBalancer"), (vec![network], "Network")]
        {
            self.delete_tags(DeleteTags::new(ids, kind).tags(TagList::keys(keys.to_vec()))).await;
        }
    }

    async fn network_tags(&self) -> BTreeMap<String, String> {
        self.network().await.expect("a network").tags.into_iter().map(|tag| (tag.key, tag.value)).collect()
    }

    async fn recover_tags(&self, file: &str) -> miette::Result<()> {
        let command = TestCommand::of(self);
        Box::pin(recover_tags(&command.operation(self, self.client(), file))).await.map(drop)
    }
}

#[track_caller]
fn assert_refused<T>(ended: miette::Result<T>, words: &str) {
    let text = format!("{:?}", ended.err().expect("a refusal"));
    let text = text.replace('│', " ").split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains(words), "{text}");
}

#[tokio::test(start_paused = true)]
async fn one_command_writes_the_tags_back_in_each_kind_of_network_and_no_other_changes_anything() {
    for place in Place::WITH_ROUTER {
        let PlacedCluster { zone, file, .. } = PlacedCluster::new(stock_settings(), place).await;
        let tags = zone.network_tags().await;
        let set_ups = zone.nodes.change_counts();
        zone.delete_network_tags().await;
        let before = resources_by_id(&zone).await;
        let command = TestCommand::of(&zone);
        let operation = command.operation(&zone, zone.client(), &file);

        let observed = discover_existing(&zone.client(), &operation.desired).await.expect("lists");
        assert_eq!(observed.machines.len(), 5);
        assert_eq!(*observed.record().texts(), tags);
        assert_eq!(inventory::clusters(&zone.client()).await.expect("lists")[0].running, 5);
        for destroys in [false, true] {
            assert_refused(
                Box::pin(change_cluster(&operation, change_of(&operation, destroys), PlanOptions::default()))
                    .await,
                "repair-tags",
            );
        }
        assert_refused(
            Box::pin(protect(&operation, Change::NewPasswords { all: true })).await,
            "repair-tags",
        );
        let request =
            recover::RecoverRequest { folder: zone.nodes.disks.folder(), without_data: true, identity: None };
        assert_refused(Box::pin(recover(&operation, request)).await, "repair-tags");
        assert_eq!(resources_by_id(&zone).await, before);

        zone.recover_tags(&file).await.expect("the tags");
        assert_eq!((zone.network_tags().await, zone.nodes.change_counts()), (tags, set_ups));
        zone.assert_complete(&file).await;
    }
}

#[tokio::test(start_paused = true)]
async fn neither_an_upgrade_nor_a_repair_begins_without_the_tags() {
    let three = file(3, 2);
    let cluster = TestCluster::with_upgrade_model(&three).await;
    cluster.build_newer_image("mesos-agent-1", "1.11.24").await;
    cluster.delete_network_tags().await;
    let stopped = cluster.try_upgrade(cluster.client(), &three, &OPTIONS).await.expect_err("a refusal");
    assert!(stopped.to_string().contains("deleted the cluster's tags"), "{stopped}");
    cluster.break_agent("agent-1");
    let command = TestCommand::of(&cluster);
    let mut healer = new_healer(command.operation(&cluster, cluster.client(), &three)).expect("a key");
    assert_refused(Box::pin(healer.repair_all()).await, "repair-tags");
    assert!(command.journals().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_cluster_of_an_earlier_version_gets_the_copy_with_its_next_apply() {
    let PlacedCluster { zone, file, .. } = PlacedCluster::new(stock_settings(), Place::ExistingNetwork).await;
    let tags = zone.network_tags().await;
    zone.delete_copy().await;

    let without_copy = zone.fork().await;
    without_copy.delete_network_tags().await;
    assert_refused(without_copy.recover_tags(&file).await, "has no copy of the tags");
    let refused = without_copy.try_run(without_copy.client(), None, &Request::from(&file)).await;
    assert!(refused.as_ref().is_err_and(|text| text.contains("mesos-agent-1")), "{refused:?}");

    let (plan, ..) = zone.plan(&zone.client(), &file).await;
    let line = "copy of the network's tags, on the load balancer rule for Mesos";
    assert_eq!(plan.lines(), [(Sign::Change, line.to_owned())]);
    zone.apply(&file).await;
    zone.delete_network_tags().await;
    zone.recover_tags(&file).await.expect("the tags");
    assert_eq!(zone.network_tags().await, tags);
}

#[tokio::test(start_paused = true)]
async fn the_copy_of_a_killed_run_lets_the_next_run_continue() {
    let finished = TestCluster::for_operations(stock_settings()).await;
    finished.apply(&file(3, 2)).await;
    let request = Request::replacing(file(3, 3), "agent-1");
    let mut kills = 0;
    for polls in sample("copy", 1..) {
        let cluster = finished.fork().await;
        if kill_after_polls(polls, cluster.try_run(cluster.client(), Some(&request), &request))
            .await
            .is_some()
        {
            break;
        }
        sleep(RESTART).await;
        let (plan, ..) = cluster.plan(&cluster.client(), &file(3, 3)).await;
        assert!(!plan.to_string().contains("somebody has deleted"), "killed after {polls} polls: {plan}");
        cluster.delete_network_tags().await;
        cluster.recover_tags(&file(3, 3)).await.expect("the tags");
        cluster.apply(&file(3, 3)).await;
        cluster.assert_complete(&file(3, 3)).await;
        kills += 1;
    }
    assert!(kills > 3, "{kills} kills");
}

#[tokio::test(start_paused = true)]
async fn tags_that_are_deleted_during_a_run_are_written_back() {
    let cluster = TestCluster::for_operations(stock_settings()).await;
    cluster.apply(&file(3, 2)).await;
    let deleting = async {
        sleep(Duration::from_secs(3)).await;
        cluster.delete_network_tags().await;
    };
    tokio::join!(cluster.apply(Request::replacing(file(3, 2), "agent-1")), deleting);
    cluster.apply(&file(3, 2)).await;
    cluster.assert_complete(&file(3, 2)).await;
    assert!(cluster.network_tags().await.contains_key("mesostack.cluster"));
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_mesostack_has_reinstalled_is_not_taken_for_a_change_by_others_whatever_the_clock() {
    let cluster = TestCluster::for_operations(stock_settings()).await;
    cluster.apply(&file(1, 2)).await;
    cluster.zone.advance_clock(Duration::from_secs(86_400), false).await.expect("a later time");
    for agent in ["agent-1", "agent-2"] {
        let behind =
            cluster.client_with_clock("mesostack", cluster.transport(), SignedDuration::from_hours(-24));
        cluster.apply_over(behind, Request::replacing(file(1, 2), agent)).await.expect("a replacement");
        cluster.assert_complete(&file(1, 2)).await;
    }
}
