//! Applications keep their instances while agents leave.

use std::{sync::atomic::Ordering, time::Duration};

use mesos::DefinitionKind::{App, Pod};
use mesostack_cluster::{MoveOptions, Plan};
use mesostack_operations::commands::upgrade::{self, MaxUnavailable, Options};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    command::TestCommand,
    crashes::RESTART,
    request::Request,
    runs::{apply_or_replace, inspect},
    sample::sample,
    scheduler::{Application, Scheduler},
    test_cluster::{TestCluster, file},
    upgrade::OPTIONS,
};

impl TestCluster {
    /// Changes or reads the model of Marathon's applications.
    pub(crate) fn scheduler<T>(&self, work: impl FnOnce(&mut Scheduler) -> T) -> T {
        work(&mut self.nodes.scheduler.lock().expect("no panic"))
    }

    /// Starts an application, and waits until the instances with room are ready.
    pub(crate) async fn start_application(&self, id: &str, application: Application) {
        self.scheduler(|scheduler| {
            scheduler.applications.insert(id.to_owned(), application);
            scheduler.place();
        });
        sleep(Duration::from_secs(30)).await;
    }

    /// Asserts that an application has these instances, that it never had fewer than `fewest`, and that all agents take tasks.
    pub(crate) fn assert_instances(&self, id: &str, wanted: u32, fewest: u32) {
        self.scheduler(|scheduler| {
            assert_eq!(scheduler.deactivated_agents(), Vec::<&str>::new());
            let application = scheduler.application(id);
            assert_eq!((application.wanted, application.ready()), (wanted, wanted), "{application:?}");
            assert!(application.fewest >= fewest, "{application:?}");
        });
    }

    /// Creates a cluster with 3 agents of 4 processors, a newer image, and a web server of one processor for each instance.
    pub(crate) async fn with_web_servers(instances: u32) -> Self {
        let cluster = Self::with_upgrade_model(&file(3, 3)).await;
        cluster.build_newer_image("mesos-agent-3", "1.11.24").await;
        cluster.start_application("/web", Application::new(App, instances)).await;
        cluster
    }

    /// Asserts that the cluster has its three agents, and no tag of a move or a removal.
    pub(crate) async fn assert_nothing_is_pending(&self) {
        let (.., observed) = self.plan(&self.client(), file(3, 3)).await;
        assert_eq!(observed.machines.len(), 3 + 3);
        let tags = observed.record().texts();
        assert!(!tags.keys().any(|key| key.contains(".moving.") || key.contains(".leaving.")), "{tags:?}");
    }

    /// Returns the plan for a request, with its effects on applications.
    pub(crate) async fn plan_with_effects(&self, request: impl Into<Request>) -> Plan {
        let (mut plan, desired, observed) = self.plan(&self.client(), request).await;
        inspect(&mut plan, &desired, &observed, &*self.nodes).await;
        plan
    }

    /// Runs an upgrade of the cluster of [`Self::with_web_servers`].
    pub(crate) async fn upgrade_with(&self, moves: MoveOptions, options: Options) -> miette::Result<()> {
        let command = TestCommand::of(self);
        let mut operation = command.operation(self, self.client(), &file(3, 3));
        operation.desired = operation.desired.with_moves(moves);
        Box::pin(upgrade::upgrade(&operation, upgrade::UpgradeRequest { options, destroy_volumes: false }))
            .await
            .map(drop)
    }
}

fn surge() -> MoveOptions {
    MoveOptions::new(true, false)
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_costs_no_instance_and_moves_tasks_to_upgraded_agents() {
    let cluster = TestCluster::with_web_servers(3).await;
    cluster.start_application("/pod", Application::new(Pod, 1)).await;
    cluster.upgrade(&file(3, 3), &Options { max_unavailable: MaxUnavailable::Agents(1), ..OPTIONS }).await;
    cluster.assert_instances("/web", 3, 3);
    cluster.assert_instances("/pod", 1, 1);
    cluster.assert_nothing_is_pending().await;
    // Only the first agent's task moves twice, since no agent is upgraded before it.
    assert_eq!(cluster.scheduler(|scheduler| scheduler.application("/web").launches), 3 + 3 + 1);
}

#[tokio::test(start_paused = true)]
async fn agents_of_an_upgrade_wait_for_the_room_of_those_that_are_away() {
    let cluster = TestCluster::with_web_servers(8).await;
    cluster.upgrade(&file(3, 3), &OPTIONS).await;
    cluster.assert_instances("/web", 8, 8);
    assert_eq!(cluster.model(|model| model.most_away), 1);
}

#[tokio::test(start_paused = true)]
async fn a_replacement_fewer_agents_and_new_ids_cost_no_instance() {
    let with_rack =
        |agents, rack| format!("{}[mesos.agent]\nattributes = \"rack:{rack}\"\n", file(1, agents));
    let cluster = TestCluster::new().await;
    cluster.apply(with_rack(4, "a")).await;
    cluster.start_application("/web", Application::new(App, 7)).await;
    for request in
        [Request::replacing(with_rack(4, "a"), "agent-2"), with_rack(4, "b").into(), with_rack(2, "b").into()]
    {
        assert_eq!(cluster.plan_with_effects(&request).await.service().instance_losses, []);
        cluster.apply(&request).await;
        cluster.assert_instances("/web", 7, 7);
    }
    cluster.assert_complete(with_rack(2, "b")).await;
}

#[tokio::test(start_paused = true)]
async fn without_room_an_application_loses_one_instance_at_a_time_and_the_plan_says_so() {
    let cluster = TestCluster::with_web_servers(0).await;
    cluster.start_application("/each", Application::new(App, 3).unique()).await;
    cluster.start_application("/fixed", Application::new(App, 4).without_extra_instances()).await;
    let plan = cluster.plan_with_effects(Request::replacing(file(3, 3), "agent-1")).await.to_string();
    let line = "! /each loses one instance at a time on agent-1, since the other agents have no room for it within its constraints; --surge adds";
    assert!(plan.contains(line) && plan.contains("/fixed loses one instance at a time"), "{plan}");
    cluster.upgrade(&file(3, 3), &OPTIONS).await;
    cluster.assert_instances("/each", 3, 2);
    cluster.assert_instances("/fixed", 4, 3);
}

#[tokio::test(start_paused = true)]
async fn a_full_cluster_is_refused_unless_an_extra_agent_gives_room() {
    let cluster = TestCluster::with_web_servers(12).await;
    let plan = cluster.plan_with_effects(file(3, 2)).await;
    assert!(
        plan.is_empty() && plan.to_string().contains("no room for the tasks of /web on agent-3"),
        "{plan}"
    );
    cluster.upgrade_with(MoveOptions::default(), OPTIONS).await.expect_err("no room");
    assert!(cluster.nodes.drained.lock().expect("no panic").is_empty());
    cluster.upgrade_with(surge(), OPTIONS).await.expect("an upgrade");
    cluster.assert_instances("/web", 12, 12);
    cluster.assert_nothing_is_pending().await;

    let command = TestCommand::of(&cluster);
    let before = cluster.machine("mesos-agent-1").await;
    let replacement = Request::replacing(file(3, 3), "agent-2");
    let plan =
        cluster.apply_with_surge(&command, cluster.client(), replacement).await.expect("a replacement");
    assert!(
        plan.to_string().contains("+ extra agent agent-4") && plan.service().instance_losses.is_empty(),
        "{plan}"
    );
    cluster.assert_instances("/web", 12, 12);
    cluster.assert_nothing_is_pending().await;
    assert_eq!(cluster.machine("mesos-agent-1").await, before);
}

#[tokio::test(start_paused = true)]
async fn replacements_that_do_not_become_healthy_stop_the_run_and_the_agent_stays() {
    let cluster = TestCluster::with_web_servers(6).await;
    cluster.scheduler(|scheduler| scheduler.bad_agents = ["agent-1", "agent-2"].map(str::to_owned).into());
    let unfinished =
        cluster.apply_over(cluster.client(), file(3, 2)).await.expect_err("no healthy replacement");
    let error = unfinished.failures[0].error.to_string();
    assert!(
        error.starts_with("agent-3 stays in service, since /web has 6 of 8 healthy instances"),
        "{error}"
    );
    cluster.assert_instances("/web", 6, 6);
    cluster.assert_nothing_is_pending().await;
}

#[tokio::test(start_paused = true)]
async fn the_wait_for_an_application_warns_at_once_of_the_first_new_failure() {
    let cluster = TestCluster::with_web_servers(6).await;
    let fail = |message: &str| {
        let failure =
            mesos::TaskFailure { at: jiff::Timestamp::UNIX_EPOCH, host: None, message: message.to_owned() };
        cluster.scheduler(|scheduler| scheduler.failures.insert("/web".to_owned(), failure));
    };
    fail("an old failure");
    cluster.scheduler(|scheduler| scheduler.bad_agents = ["agent-1", "agent-2"].map(str::to_owned).into());
    let command = TestCommand::of(&cluster);
    let operation = command.operation(&cluster, cluster.client(), &file(3, 2));
    let watching = async {
        while cluster.scheduler(|scheduler| scheduler.application("/web").wanted) == 6 {
            sleep(Duration::from_secs(1)).await;
        }
        for message in ["No such user 'shop'", "a later failure"] {
            sleep(Duration::from_secs(5)).await;
            fail(message);
        }
        sleep(Duration::from_secs(5)).await;
    };
    tokio::select! {
        ended = Box::pin(apply_or_replace(&operation)) => panic!("{:?}", ended.map(drop)),
        () = watching => {}
    }
    assert_eq!(
        command.warnings(),
        "the run waits for /web, whose last task has failed: No such user 'shop'. Marathon tries again, so the run waits up to 300 s: \
         remove the cause meanwhile, or press Ctrl-C"
    );
}

#[tokio::test(start_paused = true)]
async fn an_application_that_does_not_recover_stops_an_upgrade() {
    let cluster = TestCluster::with_web_servers(0).await;
    cluster.start_application("/each", Application::new(App, 3).unique()).await;
    cluster.scheduler(|scheduler| scheduler.bad_agents.insert("agent-1".to_owned()));
    let stopped =
        cluster.try_upgrade(cluster.client(), &file(3, 3), &OPTIONS).await.expect_err("a bad image");
    assert!(stopped.to_string().contains("/each has 2 of 3 healthy instances"), "{stopped}");
    assert_eq!(*cluster.nodes.drained.lock().expect("no panic"), ["agent-1"]);
}

#[tokio::test(start_paused = true)]
async fn an_application_that_was_broken_before_does_not_block_and_keeps_what_it_had() {
    let cluster = TestCluster::with_web_servers(0).await;
    cluster.start_application("/each", Application::new(App, 5).unique()).await;
    cluster.upgrade(&file(3, 3), &OPTIONS).await;
    let each = cluster.scheduler(|scheduler| scheduler.application("/each").clone());
    assert_eq!((each.wanted, each.ready(), each.fewest), (5, 3, 2));
}

#[tokio::test(start_paused = true)]
async fn a_refused_drain_and_a_silent_marathon_stop_the_run_unless_an_outage_is_allowed() {
    let cluster = TestCluster::with_web_servers(3).await;
    let error = async || {
        cluster.apply_over(cluster.client(), file(3, 2)).await.expect_err("a stop").failures[0]
            .error
            .to_string()
    };
    cluster.scheduler(|scheduler| scheduler.is_silent = true);
    assert!(error().await.contains("waited 300 s for Marathon to answer"));
    cluster.scheduler(|scheduler| scheduler.is_silent = false);
    cluster.nodes.refuses_drains.store(true, Ordering::Relaxed);
    assert!(error().await.starts_with("agent-3 stays in service, since it was not drained: forbidden"));
    cluster.assert_instances("/web", 3, 3);
    cluster.assert_nothing_is_pending().await;
    cluster.upgrade_with(MoveOptions::default(), OPTIONS).await.expect_err("a refused drain");
    cluster.upgrade_with(MoveOptions::new(false, true), OPTIONS).await.expect("an upgrade");
}

#[tokio::test(start_paused = true)]
async fn the_next_run_lowers_a_raised_number_and_keeps_one_that_the_user_has_chosen() {
    for (scaled, expected) in [(None, 6), (Some(7), 7), (Some(4), 4)] {
        let cluster = TestCluster::with_web_servers(6).await;
        let is_raised = async {
            while cluster.scheduler(|scheduler| scheduler.application("/web").wanted) != 8 {
                sleep(Duration::from_millis(100)).await;
            }
        };
        tokio::select! {
            _ = cluster.upgrade_with(MoveOptions::default(), OPTIONS) => panic!("no number was raised"),
            () = is_raised => {}
        }
        scaled.inspect(|instances| {
            cluster.scheduler(|scheduler| scheduler.application("/web").scale(*instances))
        });
        cluster.apply(file(3, 3)).await;
        cluster.assert_instances("/web", expected, expected.min(6));
        cluster.assert_nothing_is_pending().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_killed_upgrade_with_an_extra_agent_is_continued_by_an_apply_or_an_upgrade() {
    let prepared = TestCluster::with_web_servers(10).await;
    prepared.start_application("/pod", Application::new(Pod, 1)).await;
    let copy = async || {
        let cluster = prepared.fork().await;
        cluster.scheduler(|scheduler| scheduler.failing_requests = 5);
        cluster
    };
    let undisturbed = copy().await;
    let started = Instant::now();
    undisturbed.upgrade_with(surge(), OPTIONS).await.expect("an upgrade that is not killed");
    let took = started.elapsed();
    for (index, part) in sample("extra agent", 1..48).enumerate() {
        let cluster = copy().await;
        let seconds = took.as_secs() * part / 50;
        let ended = timeout(Duration::from_secs(seconds), cluster.upgrade_with(surge(), OPTIONS)).await;
        assert!(ended.is_err(), "the upgrade ended before its kill after {seconds} s: {ended:?}");
        sleep(RESTART).await;
        assert_eq!(cluster.plan_with_effects(file(3, 3)).await.obstacles(), [], "{seconds}");
        match index % 2 {
            0 => cluster
                .upgrade_with(surge(), OPTIONS)
                .await
                .unwrap_or_else(|error| panic!("{seconds}: {error:?}")),
            _ => drop(cluster.apply(file(3, 3)).await),
        }
        cluster.assert_instances("/web", 10, 10);
        cluster.assert_instances("/pod", 1, 1);
        cluster.assert_nothing_is_pending().await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_extra_instances_of_a_killed_run_do_not_count_against_the_room() {
    let cluster = TestCluster::with_web_servers(12).await;
    let are_extra_instances_ready = async {
        while cluster.scheduler(|scheduler| scheduler.application("/web").ready()) != 16 {
            sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::select! {
        _ = cluster.upgrade_with(surge(), OPTIONS) => panic!("no number was raised"),
        () = are_extra_instances_ready => {}
    }
    cluster.upgrade_with(surge(), OPTIONS).await.expect("the rest of the upgrade");
    cluster.assert_instances("/web", 12, 12);
}

#[tokio::test(start_paused = true)]
async fn an_agent_that_gets_a_new_id_uses_the_room_of_one_that_the_same_plan_replaces() {
    let with_rack = |rack| format!("{}[mesos.agent]\nattributes = \"rack:{rack}\"\n", file(1, 3));
    let cluster = TestCluster::new().await;
    cluster.apply(with_rack("a")).await;
    cluster.start_application("/web", Application::new(App, 8)).await;
    let run = cluster.apply(Request::replacing(with_rack("b"), "agent-1"));
    timeout(Duration::from_secs(900), run).await.expect("no step waits for a later one");
    cluster.assert_instances("/web", 8, 8);
}

#[tokio::test(start_paused = true)]
async fn applications_take_turns_with_the_one_extra_instance_that_their_quota_allows() {
    let cluster = TestCluster::running(&file(1, 2)).await;
    for id in ["/a", "/b", "/c"] {
        cluster.start_application(id, Application::new(App, 1).running_on("agent-2")).await;
    }
    cluster.scheduler(|scheduler| scheduler.quota = Some(4));
    cluster.apply(Request::without(file(1, 1), &["agent-2"])).await;
    for id in ["/a", "/b", "/c"] {
        cluster.assert_instances(id, 1, 1);
    }
}
