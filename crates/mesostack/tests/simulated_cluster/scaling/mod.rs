//! `heal --watch` adds and removes agents. Each agent has room for four instances of `/web`.

mod commands;
mod declines;
mod failures;
mod kills;
mod late_tasks;
mod load;
mod speed;

use std::time::Duration;

use cloudstack::{Client, resource::ListVirtualMachines};
use devcloud::{MemoryRecords, ZoneConfig, simulator::Simulator};
use mesos::DefinitionKind::App;
use mesostack_cluster::Plan;
use mesostack_operations::{TimeBudget, commands::heal::new_healer, operation::Operation};

use crate::{
    command::{TestCommand, document},
    request::Request,
    runs::preview,
    scheduler::Application,
    test_cluster::{TestCluster, file, stock_settings},
};

const MINUTE: Duration = Duration::from_secs(60);

/// Returns a file with one master, and a range of agents.
fn range(min: u16, max: u16) -> String {
    format!("{}max_agents = {max}\n", file(1, min))
}

impl TestCommand {
    /// Lists the events about agents, such as `added agent-3 agent-4`.
    fn size_changes(&self) -> Vec<String> {
        let events = self.events.borrow();
        let changes = events.iter().filter(|(event, _)| event == "scaling").filter_map(|(_, fields)| {
            let agents = fields["agents"].as_array()?.iter().filter_map(|agent| agent.as_str());
            let state = fields["state"].as_str().filter(|state| !state.ends_with("ing"))?;
            Some(format!("{state} {}", Vec::from_iter(agents).join(" ")))
        });
        changes.collect()
    }

    #[track_caller]
    fn expect(&self, changes: &[&str], words: &str) {
        let shown = self.shown.borrow();
        assert_eq!(self.size_changes(), changes, "{shown}");
        assert!(shown.contains(words), "{shown}");
    }
}

impl TestCluster {
    /// Creates a cluster with two instances, in an account that may not expunge.
    async fn scaling(file: &str) -> Self {
        Self::for_operations(stock_settings()).await.with_web(file).await
    }

    /// Creates a cluster that has grown from two agents to four.
    async fn grown(file: &str) -> Self {
        let cluster = Self::scaling(file).await;
        cluster.scale_web(14);
        cluster.watch_for(file, 3).await.expect(&["added agent-3 agent-4"], "");
        cluster
    }

    async fn on_simulator(config: ZoneConfig, simulator: Simulator) -> Self {
        let cluster =
            Self::with_records(config, simulator.with_hypervisor("KVM"), MemoryRecords::default()).await;
        cluster.register_image().await;
        cluster
    }

    async fn with_web(self, file: &str) -> Self {
        self.run_apply(file).await;
        self.start_application("/web", Application::new(App, 2)).await;
        self
    }

    async fn run_apply(&self, request: impl Into<Request>) {
        let request = request.into();
        self.try_run(self.client(), Some(&request), &request).await.expect("an apply");
    }

    /// Sets the number of instances. Only later losses of instances count.
    pub(crate) fn scale_web(&self, instances: u32) {
        self.scheduler(|scheduler| {
            let web = scheduler.application("/web");
            web.scale(instances);
            web.fewest = u32::MAX;
            scheduler.place();
        });
    }

    /// Starts the application again, so that all agents get instances.
    async fn spread_web(&self, instances: u32) {
        self.start_application("/web", Application::new(App, instances)).await;
    }

    async fn watch_over(&self, client: Client, file: &str, minutes: u32) -> TestCommand {
        let command = TestCommand::of(self);
        let time_budget = TimeBudget::start(Some(MINUTE * minutes));
        let mut healer =
            new_healer(Operation { time_budget, ..command.operation(self, client, file) }).expect("a key");
        Box::pin(healer.watch(&|| Ok(document(file)))).await.expect("a run until its deadline");
        drop(healer);
        command
    }

    async fn watch_for(&self, file: &str, minutes: u32) -> TestCommand {
        self.watch_over(self.client(), file, minutes).await
    }

    /// Returns the plan of `mesostack plan`.
    async fn shown_plan(&self, file: &str) -> Plan {
        let command = TestCommand::of(self);
        let operation = command.operation(self, self.client(), file);
        Box::pin(preview(&operation)).await.expect("a plan").plan().clone()
    }

    /// Returns the verdicts of `mesostack heal --dry-run` for a healthy cluster.
    async fn verdicts(&self, file: &str) -> String {
        let command = TestCommand::of(self);
        let mut healer = new_healer(command.operation(self, self.client(), file)).expect("a key");
        let preview = Box::pin(healer.preview()).await.expect("a preview");
        assert!(preview.overview.healthy, "{preview:?}");
        preview.scaling.iter().map(ToString::to_string).collect()
    }

    async fn running_agents(&self) -> usize {
        let machines = self.client().list(&ListVirtualMachines::new()).await.expect("a list");
        machines.iter().filter(|one| one.name.contains("-agent-") && one.state.as_str() == "Running").count()
    }

    /// Asserts the number of agents, and that the plan shows nothing.
    async fn assert_settled(&self, file: &str, agents: usize) {
        let plan = self.shown_plan(file).await;
        assert!(plan.is_empty() && plan.obstacles().is_empty() && plan.drift().is_empty(), "{plan}");
        assert_eq!(self.running_agents().await, agents);
    }
}
