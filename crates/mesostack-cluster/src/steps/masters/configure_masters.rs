//! Masters in service that get another configuration, one at a time.
//!
//! With one change at a time, two majorities always share a master. The leader changes last. The network's tags record
//! which masters have which configuration, so that the next `apply` can continue an interrupted change.

use std::time::Duration;

use mesostack_config::{Node, Role, lengthened};
use mesostack_messages::events::Work;
use mesostack_node::{self as node, Ensemble, RestartedServices, Status};
use serde::Serialize;
use tokio::time::Instant;

use super::{Check, Deadline, Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::engine::StepError;

#[cfg(test)]
use crate::state::MachineState;
#[cfg(test)]
use crate::test_model::TestCloud;

/// The pause between two requests for the masters' status.
pub(super) const STATUS_INTERVAL: Duration = Duration::from_secs(1);
/// The time that the leading Marathon waits for another one before it restarts. The new configuration may be what the others
/// need.
pub(super) const MARATHON_TIMEOUT: Duration = Duration::from_secs(60);

/// Delivers the configuration to masters in service, one at a time and the leaders last. Each has to serve again before the
/// next one is restarted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RollOut {
    pub host_names: Vec<String>,
    pub stages: Vec<Stage>,
}

/// A stage of the change from one ensemble of masters to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Stage {
    /// The number of masters and the quorum that the nodes are configured with.
    #[serde(flatten)]
    pub ensemble: Ensemble,
    /// The masters that get the configuration.
    pub nodes: Vec<Node>,
}

impl StepKind for RollOut {
    const KIND: &'static str = "roll_out";
    const EFFECT: Effect = Effect::ConfiguresNodes;
    const TYPICAL_DURATION: Duration = Duration::from_secs(12);
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        match self.host_names.as_slice() {
            [host_name] => format!("set up {host_name}"),
            _ => "set up masters one at a time".to_owned(),
        }
    }

    fn line(&self) -> Option<Line> {
        let line = match self.host_names.as_slice() {
            [host_name] => format!("node {host_name}: set up, when the quorum survives its restart"),
            all => format!("nodes {}: set up, one at a time, leaders last", all.join(", ")),
        };
        Some(Line::change(line))
    }

    fn host_name(&self) -> Option<&str> {
        match self.host_names.as_slice() {
            [host_name] => Some(host_name),
            _ => None,
        }
    }

    fn parts(&self) -> Option<u32> {
        u32::try_from(self.stages.iter().map(|stage| stage.nodes.len()).sum::<usize>()).ok()
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.roll_out(work, &self.stages).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        for node in self.stages.iter().flat_map(|stage| &stage.nodes) {
            let machine = cloud.machine(&node::host_name(&cloud.desired.spec, node));
            assert_eq!(machine.state, MachineState::Running);
        }
    }
}

impl Stage {
    /// The master that this stage adds to the ensemble, if it adds one.
    pub(crate) fn new_master(&self) -> Option<&Node> {
        match self.nodes.as_slice() {
            [master] if master.number == self.ensemble.masters => Some(master),
            _ => None,
        }
    }

    /// The services that restart on the stage's masters, given the stage before it while masters are added.
    pub(crate) fn restarts(&self, before: Option<&Stage>) -> RestartedServices {
        let masters = self.ensemble.masters;
        match before {
            // The ZooKeeper servers get the address of the master that the stage before added.
            Some(before) if before.new_master().is_some() && self.ensemble == before.ensemble => {
                RestartedServices {
                    mesos: node::required_server_count(masters) > node::required_server_count(masters - 1),
                    zookeeper: true,
                }
            }
            _ => RestartedServices { mesos: true, zookeeper: true },
        }
    }
}

/// Returns the result of a check that has found that the quorum needs a master.
pub(super) fn quorum_at_risk<T>(node: String, why: String, deadline: Instant) -> Check<T> {
    let waits_for = format!("the quorum to survive without {node}: {why}");
    let error = StepError::QuorumAtRisk { node, why };
    Check::Again {
        pause: STATUS_INTERVAL,
        waits_for,
        deadline: Deadline::At { time: deadline, result: Err(error) },
    }
}

/// The time at which a configured master gets its mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Marking {
    AtOnce,
    /// The masters are marked together, when all of them are configured.
    Together,
}

impl RunContext<'_> {
    /// Configures the masters of each stage, one at a time.
    async fn roll_out(&self, work: &Work, stages: &[Stage]) -> Result<(), StepError> {
        let first = stages.first().ok_or_else(|| StepError::unknown("the masters' new configuration"))?;
        // Only adding masters takes several stages.
        let grows = stages.len() > 1;
        // A single master restarts without another one to take over. It and the second master are configured before either
        // can serve.
        let grows_from_one = grows && first.ensemble.masters == 2 && first.new_master().is_none();
        let first_stage_counts_new_master = grows_from_one || grows && first.new_master().is_some();
        // The number of masters in service. A new master is in the ensemble from its own stage on.
        let mut serving = first.ensemble.masters - u16::from(first_stage_counts_new_master);
        if grows {
            self.check_new_masters_answer(work, stages, serving).await?;
            self.open_firewalls_to_new_masters(work).await?;
        }
        if grows_from_one {
            self.mark_second_master_as_initializer(work).await?;
        }
        let marking = if grows { Marking::Together } else { Marking::AtOnce };
        for (index, stage) in stages.iter().enumerate() {
            let forms_first_pair = grows_from_one && index < 2;
            let restarts = stage.restarts(stages[..index].last());
            let mut left = stage.nodes.clone();
            while !left.is_empty() {
                let node = self.next_master_to_configure(work, &mut left, serving, restarts).await?;
                self.configure_master(work, stage, &node).await?;
                let awaited = match (forms_first_pair, index) {
                    (false, _) => vec![&node],
                    (true, 0) => Vec::new(),
                    (true, _) => vec![&first.nodes[0], &node],
                };
                for node in awaited {
                    self.wait_until_serving(work, node, stage.ensemble.masters).await?;
                    self.record_configured(work, stage, node, marking).await?;
                }
            }
            serving = stage.ensemble.masters;
            // Another master may join only when all masters in service know the newest one.
            let known_to_all = if forms_first_pair {
                index == 1
            } else {
                stage.nodes.iter().all(|node| node.number < stage.ensemble.masters)
            };
            if known_to_all && index + 1 < stages.len() {
                self.mark_master_added(work, stage).await?;
            }
        }
        Ok(())
    }

    /// Waits until the new masters answer. The quorum must not grow before there are masters for it.
    async fn check_new_masters_answer(
        &self,
        work: &Work,
        stages: &[Stage],
        masters: u16,
    ) -> Result<(), StepError> {
        let deadline = Instant::now() + self.engine.limits.set_up;
        for node in stages.iter().filter_map(Stage::new_master) {
            let at = self.endpoint(node)?;
            let waits_for = "SSH to answer, before the other masters are reconfigured";
            self.engine.emit_waiting_for_node(work, node, waits_for);
            self.nodes()?.wait_until_reachable(&at, deadline).await.map_err(|source| {
                StepError::MasterNotAdded { node: node.name(), masters, source: Box::new(source) }
            })?;
        }
        Ok(())
    }

    /// Writes the tags that say that the newest master of a stage belongs to the ensemble.
    async fn mark_master_added(&self, work: &Work, stage: &Stage) -> Result<(), StepError> {
        let newest = self.desired.spec.node(Role::Master, stage.ensemble.masters);
        let newest = newest.ok_or_else(|| StepError::unknown("the newest master"))?;
        self.update_tags(work, &[self.set_up_tag(&newest, stage.ensemble)?], &[]).await?;
        self.write_master_count(work, stage.ensemble.masters).await
    }

    /// Removes the next master to configure from `left`: one that the quorum can do without, and the leaders last.
    async fn next_master_to_configure(
        &self,
        work: &Work,
        left: &mut Vec<Node>,
        serving: u16,
        restarts: RestartedServices,
    ) -> Result<Node, StepError> {
        let started_at = Instant::now();
        let deadline = started_at + self.engine.limits.health;
        let check = async || {
            // The status is read again each time, since the leaders change with every restart.
            let status = self.masters_status(serving).await?;
            let order =
                left.iter().map(|node| status.restart_order(&node.name(), restarts)).collect::<Vec<_>>();
            let next = order.iter().min().copied();
            let mut first_problem = None;
            // Of the masters that are next, the first one that can restart. It may be down for want of this configuration.
            for at in (0..left.len()).filter(|at| Some(order[*at]) == next) {
                let leaves_no_marathon = restarts.zookeeper
                    && started_at.elapsed() < lengthened(MARATHON_TIMEOUT)
                    && status.leaves_marathon_without_a_leader(&left[at].name());
                let can_restart = if leaves_no_marathon {
                    Err("no other Marathon answers yet".to_owned())
                } else {
                    self.can_restart(&status, &left[at], serving)
                };
                match can_restart {
                    Ok(()) => return Ok(Check::Done(left.remove(at))),
                    Err(why) => first_problem.get_or_insert(quorum_at_risk(left[at].name(), why, deadline)),
                };
            }
            first_problem.ok_or_else(|| StepError::unknown("the next master"))
        };
        self.wait(work, None).until(check).await
    }

    /// Checks that the quorum survives the restart of a master.
    fn can_restart(&self, status: &Status, node: &Node, serving: u16) -> Result<(), String> {
        // The quorum does not need a new master. Of two masters it needs both, and there is no other way.
        let is_needed = node.number <= serving && serving > 2;
        // Without a quorum there is none to lose, and the new configuration may bring it back. A master without data would
        // not.
        let has_data = self.still_serves(&self.host_name(node));
        // The removal of a login does not wait for absent masters. Its plan restarts no ZooKeeper server.
        let is_urgent = !self.desired.changes.absent_masters.is_empty();
        if !is_needed || is_urgent || has_data && status.lacks_quorum() {
            return Ok(());
        }
        status.survives_without(&node.name())
    }

    /// Delivers the configuration of a stage to a master.
    async fn configure_master(&self, work: &Work, stage: &Stage, node: &Node) -> Result<(), StepError> {
        let host_name = self.host_name(node);
        let at = self.endpoint(node)?;
        let configuration = self.configuration(work, &host_name, node, stage.ensemble).await?;
        self.engine.emit_waiting_for_node(work, node, "its configuration");
        self.deliver(work, &at, &configuration).await.map(drop)
    }

    /// Waits until a master votes in ZooKeeper and in the registry. The step [`AwaitHealth`](crate::steps::AwaitHealth) waits for its
    /// other services.
    async fn wait_until_serving(&self, work: &Work, node: &Node, masters: u16) -> Result<(), StepError> {
        let lacks = async || Ok(self.masters_status(masters).await?.missing_for_vote(&node.name()));
        self.wait_for_node(work, node, STATUS_INTERVAL, lacks).await
    }

    /// Records that a master serves with the configuration of the last stage.
    async fn record_configured(
        &self,
        work: &Work,
        stage: &Stage,
        node: &Node,
        marking: Marking,
    ) -> Result<(), StepError> {
        if stage.ensemble != Ensemble::of(self.desired.spec.cluster.masters) {
            return Ok(());
        }
        let host_name = self.host_name(node);
        self.known().set_up.insert(host_name.clone());
        if marking == Marking::Together {
            return Ok(());
        }
        // The mark is written at once: even if the run is interrupted, this master counts as one that has the data.
        self.update_tags(work, &[self.set_up_tag(node, stage.ensemble)?], &[]).await
    }
}
