//! `--surge` plans three times, and still does what the user has confirmed.

use std::time::Duration;

use cloudstack::{
    Client, Id, JobLength,
    resource::{CreateFirewallRule, ListFirewallRules, Protocol},
};
use mesos::DefinitionKind::App;
use mesostack_cluster::{Action, ExistingSnapshots, MoveOptions, Plan, PlanOptions};
use mesostack_config::Role;
use mesostack_operations::{
    commands::{apply::change_cluster, upgrade::Options},
    operation::Operation,
};
use tokio::time::Instant;

use crate::{
    command::TestCommand,
    request::Request,
    runs::{apply_or_replace, change_of, preview},
    scheduler::Application,
    snapshots::{file_with_snapshots, file_without_snapshots},
    test_cluster::{TestCluster, file},
    upgrade::OPTIONS,
};

impl TestCluster {
    /// Creates a firewall rule that the file does not have.
    pub(crate) async fn open_other_port(&self, port: u16) -> Id {
        let (.., observed) = self.plan(&self.client(), file(1, 1)).await;
        let rule = CreateFirewallRule::new(&observed.public_address().expect("an address").id, Protocol::Tcp)
            .start_port(port)
            .end_port(port)
            .cidr_list(["192.0.2.0/24"]);
        let soon = Instant::now() + Duration::from_secs(600);
        self.client().run(&rule, JobLength::Short, soon).await.expect("a rule").id
    }

    pub(crate) async fn has_firewall_rule(&self, id: &Id) -> bool {
        self.client().list(&ListFirewallRules::new()).await.expect("a list").iter().any(|rule| rule.id == *id)
    }

    /// Runs `apply` or `replace` with `--surge`, and returns the confirmed plan.
    pub(crate) async fn apply_with_surge(
        &self,
        command: &TestCommand,
        client: Client,
        request: Request,
    ) -> miette::Result<Plan> {
        let desired = self.desired(&request).with_moves(MoveOptions::new(true, false));
        let operation = Operation { desired, ..command.operation(self, client, &request.file) };
        let outcome = Box::pin(apply_or_replace(&operation)).await?;
        Ok(outcome.expect("a confirmation").planned.plan().clone())
    }
}

/// Returns a file whose agents are in a rack. Another rack gives them new ids, so their tasks have to move.
pub(crate) fn in_rack(rack: &str) -> String {
    format!("{}[mesos.agent]\nattributes = \"rack:{rack}\"\n", file(1, 2))
}

#[tokio::test(start_paused = true)]
async fn surge_gives_a_missing_master_the_marathon_of_the_other_masters() {
    let cluster = TestCluster::with_upgrade_model(&file(3, 2)).await;
    let running = cluster.build_newer_image("mesos-agent-2", "1.11.24").await;
    cluster.upgrade(&file(3, 2), &Options { only: Some(Role::Master), canary: 0, ..OPTIONS }).await;
    cluster.build_newer_image("mesos-agent-2", "1.11.30").await;
    cluster.start_application("/web", Application::new(App, 8)).await;
    cluster.destroy_machine("mesos-master-3").await;
    let command = TestCommand::of(&cluster);
    let request = Request::replacing(file(3, 2), "agent-1");
    let plan = cluster.apply_with_surge(&command, cluster.client(), request).await.expect("a replacement");
    assert_eq!(plan.service().extra_agents.len(), 1, "{plan}");
    assert_eq!(
        [cluster.image_of("master-3").await, cluster.image_of("agent-1").await],
        [running.clone(), running]
    );
    cluster.assert_instances("/web", 8, 8);
}

#[tokio::test(start_paused = true)]
async fn surge_prunes_only_what_the_confirmed_plan_has_shown() {
    let cluster = TestCluster::running(&in_rack("a")).await;
    cluster.start_application("/web", Application::new(App, 8)).await;
    let shown = cluster.open_other_port(9001).await;
    let prune = async |command| {
        cluster.apply_with_surge(command, cluster.client(), Request::pruned(in_rack("b"))).await
    };
    let slow = TestCommand::with_slow_user(&cluster);
    let quick = TestCommand::of(&cluster);
    let (refused, unshown) = tokio::join!(prune(&slow), async {
        slow.question_is_open().await;
        cluster.open_other_port(9002).await
    });
    let refused = refused.expect_err("a refusal").to_string();
    assert!(refused.contains("9002") && !refused.contains("9001"), "{refused}");
    assert!(cluster.has_firewall_rule(&unshown).await);

    prune(&quick).await.expect("a plan that shows both rules");
    assert!(!cluster.has_firewall_rule(&shown).await && !cluster.has_firewall_rule(&unshown).await);
    cluster.assert_complete(in_rack("b")).await;
    cluster.assert_instances("/web", 8, 8);
}

#[tokio::test(start_paused = true)]
async fn the_port_of_an_extra_agent_is_open_before_its_set_up_and_closed_at_the_end() {
    let cluster = TestCluster::with_upgrade_model(&file(3, 2)).await;
    cluster.start_application("/web", Application::new(App, 8)).await;
    let command = TestCommand::of(&cluster);
    let request = Request::replacing(file(3, 2), "agent-1");
    let rules = cluster.inventory().await["firewall rules"];
    cluster.apply_with_surge(&command, cluster.client(), request).await.expect("a replacement");
    let steps = command.journals().concat();
    let position = |start: &str| steps.iter().position(|step| step.starts_with(start)).expect(start);
    assert!(position("open tcp 2224") < position("set up mesos-agent-3"), "{steps:?}");
    assert_eq!(cluster.inventory().await["firewall rules"], rules);
    cluster.assert_complete(file(3, 2)).await;
}

#[tokio::test(start_paused = true)]
async fn surge_gives_room_to_agents_whose_marks_an_interrupted_run_has_removed() {
    let cluster = TestCluster::running(&in_rack("a")).await;
    cluster.start_application("/web", Application::new(App, 8)).await;
    cluster.lose_tags(&[1, 2].map(|number| format!("mesostack.node.mesos-agent-{number}"))).await;
    let command = TestCommand::of(&cluster);
    let plan = cluster.apply_with_surge(&command, cluster.client(), in_rack("b").into()).await.expect("room");
    assert!(
        plan.service().extra_agents.len() == 1 && plan.to_string().contains("never seen healthy"),
        "{plan}"
    );
    cluster.assert_complete(in_rack("b")).await;
    cluster.assert_instances("/web", 8, 8);
}

#[tokio::test(start_paused = true)]
async fn surge_turns_prevent_destroy_on_and_off() {
    let cluster = TestCluster::running(&in_rack("a")).await;
    cluster.start_application("/web", Application::new(App, 8)).await;
    let changes_protection = |plan: &Plan| {
        plan.steps()
            .iter()
            .any(|step| matches!(step.action, Action::PreventDestruction(_) | Action::AllowDestruction(_)))
    };
    for (rack, value) in [("b", true), ("c", false)] {
        let file =
            in_rack(rack).replace("[mesos.agent]", &format!("prevent_destroy = {value}\n[mesos.agent]"));
        let command = TestCommand::of(&cluster);
        let plan =
            cluster.apply_with_surge(&command, cluster.client(), file.clone().into()).await.expect("a run");
        assert!(plan.service().extra_agents.len() == 1 && changes_protection(&plan), "{plan}");
        let operation = command.operation(&cluster, cluster.client(), &file);
        let left = Box::pin(preview(&operation)).await.expect("a plan");
        assert!(left.plan().obstacles().is_empty() && !changes_protection(left.plan()), "{left}");
    }
}

#[tokio::test(start_paused = true)]
async fn surge_deletes_the_snapshots_that_its_plan_has_shown() {
    let rack = |name: &str| format!("[mesos.agent]\nattributes = \"rack:{name}\"\n");
    let cluster = TestCluster::running(&(file_with_snapshots(2) + &rack("a"))).await;
    cluster.pass_days(3).await;
    cluster.start_application("/web", Application::new(App, 8)).await;
    let before = cluster.origins().await.len();
    let command = TestCommand::of(&cluster);
    let file = file_without_snapshots(2) + &rack("b");
    let mut operation = command.operation(&cluster, cluster.client(), &file);
    operation.desired.set_moves(MoveOptions::new(true, false));
    let outcome = Box::pin(change_cluster(
        &operation,
        change_of(&operation, false),
        PlanOptions { snapshots: ExistingSnapshots::Delete, ..PlanOptions::default() },
    ))
    .await;
    let plan = outcome.expect("a run").expect("a confirmation").planned.plan().clone();
    let shown = plan.steps().iter().filter(|step| matches!(step.action, Action::DeleteSnapshot(_))).count();
    assert!(plan.service().extra_agents.len() == 1 && shown > 0, "{plan}");
    assert_eq!(cluster.origins().await.len(), before - shown);
}
