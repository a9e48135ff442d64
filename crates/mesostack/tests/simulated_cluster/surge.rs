//! `--surge` plans three times, and still does what the user has confirmed.

use std::time::Duration;

use cloudstack::{
    Id, JobLength,
    resource::{CreateFirewallRule, ListFirewallRules, Protocol},
};
use mesos::DefinitionKind::App;
use mesostack::{
    cluster::{MoveOptions, RequestedChanges, inspect, plan_keeping_marathon},
    config::Role,
    upgrade::Options,
};
use tokio::time::Instant;

use crate::{
    command::TestCommand,
    scheduler::Application,
    test_cluster::{TestCluster, file},
    upgrade::OPTIONS,
};

impl TestCluster {
    /// Creates a firewall rule that the file does not have.
    async fn open_other_port(&self, port: u16) -> Id {
        let (.., observed) = self.plan(&self.client(), file(3, 2)).await;
        let rule = CreateFirewallRule::new(&observed.public_address().expect("an address").id, Protocol::Tcp)
            .start_port(port)
            .end_port(port)
            .cidr_list(["192.0.2.0/24"]);
        let soon = Instant::now() + Duration::from_secs(600);
        self.client().run(&rule, JobLength::Short, soon).await.expect("a rule").id
    }

    async fn has_firewall_rule(&self, id: &Id) -> bool {
        self.client().list(&ListFirewallRules::new()).await.expect("a list").iter().any(|rule| rule.id == *id)
    }

    /// Replaces agent-1 of a full cluster with `--surge`. `meanwhile` happens after the plan was shown.
    async fn replace_with_surge(
        &self,
        prune: bool,
        meanwhile: impl Future<Output = ()>,
    ) -> miette::Result<()> {
        let command = TestCommand::of(self);
        let mut operation = command.operation(self, self.client(), &file(3, 2));
        let replace = ["agent-1".parse().expect("a name")].into();
        let changes = RequestedChanges { replace, prune, ..RequestedChanges::default() };
        operation.desired = operation.desired.with_changes(changes).with_moves(MoveOptions::new(true, false));
        let mut observed =
            mesostack::cluster::Observed::read(&self.client(), &operation.desired).await.expect("lists");
        let mut plan = plan_keeping_marathon(&operation.desired, &mut observed);
        inspect(&mut plan, (&operation.desired, &observed), Some(&*self.nodes), &[]).await;
        assert_eq!(plan.service.extra_agents.len(), 1, "{plan}");
        meanwhile.await;
        Box::pin(operation.apply_with_extra_agents(observed, &plan, None)).await.map(drop)
    }
}

#[tokio::test(start_paused = true)]
async fn surge_gives_a_missing_master_the_marathon_of_the_other_masters() {
    let cluster = TestCluster::with_upgrade_model(&file(3, 2)).await;
    let running = cluster.build_newer_image("mesos-agent-2", "1.11.24").await;
    cluster.upgrade(&file(3, 2), &Options { only: Some(Role::Master), canary: 0, ..OPTIONS }).await;
    cluster.build_newer_image("mesos-agent-2", "1.11.30").await;
    cluster.start_application("/web", Application::new(App, 8)).await;
    cluster.destroy_machine("mesos-master-3").await;
    cluster.replace_with_surge(false, async {}).await.expect("a replacement");
    assert_eq!(
        [cluster.image_of("master-3").await, cluster.image_of("agent-1").await],
        [running.clone(), running]
    );
    cluster.assert_instances("/web", 8, 8);
}

#[tokio::test(start_paused = true)]
async fn surge_prunes_only_what_the_confirmed_plan_has_shown() {
    let cluster = TestCluster::with_upgrade_model(&file(3, 2)).await;
    cluster.start_application("/web", Application::new(App, 8)).await;
    let (shown, mut unshown) = (cluster.open_other_port(9001).await, None);
    let meanwhile = async { unshown = Some(cluster.open_other_port(9002).await) };
    let refused = cluster.replace_with_surge(true, meanwhile).await.expect_err("a refusal").to_string();
    assert!(refused.contains("9002") && !refused.contains("9001"), "{refused}");
    let unshown = unshown.expect("a rule");
    assert!(cluster.has_firewall_rule(&unshown).await);

    cluster.replace_with_surge(true, async {}).await.expect("a plan that shows both rules");
    assert!(!cluster.has_firewall_rule(&shown).await && !cluster.has_firewall_rule(&unshown).await);
    cluster.assert_complete(file(3, 2)).await;
    cluster.assert_instances("/web", 8, 8);
}
