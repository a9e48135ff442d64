//! The status of a cluster's daemons and agents.

pub(crate) mod faults;
pub(crate) mod quorum;
mod stopped_marathon;
mod summary;

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::{Node, NodeName};
use serde::Serialize;

use super::{
    condition::Condition,
    problem::{self, Problem, cause::Cause, exits::Exits},
};
use crate::ssh::endpoint::NodeEndpoint;

/// Nodes that a cluster should have, and what the cloud says about their machines.
#[derive(Clone, Copy, Debug)]
pub struct Members<'a> {
    pub masters: &'a [NodeEndpoint],
    pub agents: &'a [Node],
    /// Nodes whose machines do not run, by name. They are not asked.
    pub absent: &'a BTreeMap<String, Absence>,
    /// True if the masters have a gateway. Masters that others set up have none.
    pub gateways: bool,
}

/// Reason why a node cannot answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Absence {
    /// Stopped machine.
    Stopped,
    /// Missing machine, or one that cannot be started.
    Missing,
}

/// Status of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Status {
    /// True if the cluster matches the specification.
    pub healthy: bool,
    /// Problems that make the cluster unhealthy.
    #[serde(serialize_with = "problem::messages")]
    pub problems: Vec<Problem>,
    /// Status of each ZooKeeper server.
    pub zookeeper: Vec<ZooKeeperStatus>,
    /// Status of each Mesos master.
    pub masters: Vec<MasterStatus>,
    /// Node of the elected master.
    pub leading_master: Option<String>,
    /// Status of each agent in the specification.
    pub agents: Vec<AgentStatus>,
    /// Host names of registered agents that are not in the specification.
    pub unexpected_agents: Vec<String>,
    /// Status of each Marathon instance.
    pub marathon: Vec<MarathonStatus>,
    /// Node of the leading Marathon.
    pub leading_marathon: Option<String>,
    /// Status of the gateway on each master; empty if there are none.
    pub gateways: Vec<GatewayStatus>,
}

impl Status {
    /// Names a restore that was not finished as the cause, in place of the services that it has stopped. Only a restore starts them
    /// again.
    pub fn explain_unfinished_restore(&mut self, conditions: &[Condition]) {
        let stopped = |node: &str, cause: &Cause| {
            let condition = conditions.iter().find(|one| one.node == node);
            condition.is_some_and(|node| node.has_unfinished_restore) && cause.is_stopped_by_restore()
        };
        self.name_cause(&Cause::RestoreUnfinished, stopped);
    }

    /// Names the interrupted set-up of these nodes as the cause, in place of the services that do not run yet. Masters whose
    /// ZooKeeper answers were set up, and were only not seen healthy.
    pub fn explain_unfinished_set_ups(&mut self, nodes: &BTreeSet<String>) {
        self.explain_silence(&Cause::SetUpUnfinished, nodes, Cause::is_missing_service);
    }

    /// Names the new root disks of these nodes as the cause, in place of their silent services. Without a majority of the masters,
    /// a set-up could start masters that lack the cluster's data, so the problems then stay.
    pub fn explain_new_root_disks(&mut self, nodes: &BTreeSet<String>) {
        if self.has_zookeeper_leader() {
            self.explain_silence(&Cause::Reinstalled, nodes, |cause| {
                is_silence(cause) || matches!(cause, Cause::AgentReturning)
            });
        }
    }

    /// Explains a changed host key among the `refused` logins by the node's new root disk, if `reinstalled` names the node.
    /// Leaves out what the problems say already.
    pub fn explain_refused_logins(
        &self,
        refused: Vec<Problem>,
        reinstalled: &BTreeSet<String>,
    ) -> Vec<Problem> {
        let explained = refused.into_iter().map(|problem| match &problem.node {
            Some(node)
                if problem.cause == Cause::HostKeyChanged
                    && reinstalled.contains(node)
                    && self.has_zookeeper_leader() =>
            {
                Problem::of(node, Cause::Reinstalled)
            }
            _ => problem,
        });
        explained.filter(|problem| !self.problems.contains(problem)).collect()
    }

    fn has_zookeeper_leader(&self) -> bool {
        self.zookeeper
            .iter()
            .any(|server| matches!(server.role, ZooKeeperRole::Leader | ZooKeeperRole::Standalone))
    }

    fn explain_silence(&mut self, cause: &Cause, nodes: &BTreeSet<String>, is_effect: fn(&Cause) -> bool) {
        let serving =
            self.zookeeper.iter().filter(|server| server.answers()).map(|server| server.node.clone());
        let serving = serving.collect::<BTreeSet<_>>();
        let follows =
            |node: &str, cause: &Cause| nodes.contains(node) && !serving.contains(node) && is_effect(cause);
        self.name_cause(cause, follows);
    }

    /// Puts one problem with this cause in place of those that follow from it on the same node.
    fn name_cause(&mut self, cause: &Cause, follows: impl Fn(&str, &Cause) -> bool) {
        let follows =
            |problem: &Problem| problem.node.as_ref().is_some_and(|node| follows(node, &problem.cause));
        let (following, others): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.problems).into_iter().partition(follows);
        let nodes = following.into_iter().filter_map(|problem| problem.node).collect::<BTreeSet<_>>();
        let named = nodes.iter().map(|node| Problem::of(node, cause.clone()));
        self.problems = named.chain(others).collect();
    }

    /// Adds problems that make the cluster unhealthy.
    pub fn add_problems(&mut self, problems: Vec<Problem>) {
        self.healthy &= problems.is_empty();
        self.problems.extend(problems);
    }

    /// Lists the services that keep exiting.
    pub fn exiting_services(&self) -> impl Iterator<Item = &Exits> {
        self.problems.iter().filter_map(|problem| match &problem.cause {
            Cause::KeepsExiting(exits) => Some(exits),
            _ => None,
        })
    }

    /// Returns true if `mesostack stop` has stopped the cluster, or has begun to.
    pub fn is_stopped(&self) -> bool {
        self.problems.iter().any(|problem| matches!(problem.cause, Cause::ClusterStopped { .. }))
    }

    /// Returns true if the node has a problem with this cause.
    pub fn has_problem(&self, node: &str, cause: &Cause) -> bool {
        self.problems.iter().any(|problem| problem.node.as_deref() == Some(node) && problem.cause == *cause)
    }

    /// Names a recovery as the next step for the problems of the masters and of the whole cluster. Most masters are lost with their
    /// data then.
    pub fn explain_lost_masters(&mut self) {
        let is_master = |node: &String| self.masters.iter().any(|master| master.node == *node);
        for problem in self.problems.iter_mut().filter(|problem| problem.node.as_ref().is_none_or(is_master))
        {
            let cause = std::mem::replace(&mut problem.cause, Cause::NoLeadingMaster);
            problem.cause = Cause::MastersLost(Box::new(cause));
        }
    }

    /// Returns the nodes with a service that does not answer. Returns none without a leader, since all depend on it.
    pub fn silent_nodes(&self) -> BTreeSet<&str> {
        let silent = self
            .problems
            .iter()
            .filter(|problem| self.leading_master.is_some() && is_silence(&problem.cause));
        silent.filter_map(|problem| problem.node.as_deref()).collect()
    }

    /// Lists the nodes with a stopped service that is no daemon.
    pub fn with_stopped_services(&self) -> impl Iterator<Item = NodeName> {
        let stopped =
            self.problems.iter().filter(|problem| matches!(problem.cause, Cause::ServiceStopped(_)));
        stopped.filter_map(Problem::node_name)
    }

    /// Returns true if most masters are lost with their data.
    pub fn has_lost_masters(&self) -> bool {
        self.problems.iter().any(|problem| matches!(problem.cause, Cause::MastersLost(_)))
    }

    /// Returns true if a restore that was not finished keeps services stopped.
    pub fn has_unfinished_restore(&self) -> bool {
        self.problems.iter().any(|problem| problem.cause == Cause::RestoreUnfinished)
    }

    /// Returns whether a gateway finds the leaders that there are.
    pub(super) fn finds_leaders(&self, gateway: &GatewayStatus) -> bool {
        (gateway.finds_mesos || self.leading_master.is_none())
            && (gateway.finds_marathon || self.leading_marathon.is_none())
    }
}

/// Returns true if a problem with this cause is that of a service which does not answer.
fn is_silence(cause: &Cause) -> bool {
    cause.is_missing_service()
        || matches!(cause, Cause::AgentDisconnected | Cause::AgentUnreachable | Cause::Reinstalled)
}

/// Status of a ZooKeeper server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ZooKeeperStatus {
    pub node: String,
    /// Role in the ensemble.
    pub role: ZooKeeperRole,
}

impl ZooKeeperStatus {
    /// Returns true if the server has answered, with or without a quorum.
    fn answers(&self) -> bool {
        !matches!(self.role, ZooKeeperRole::Down | ZooKeeperRole::Unreachable)
    }
}

/// Role of a ZooKeeper server in the ensemble.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ZooKeeperRole {
    Leader,
    Follower,
    /// The only server.
    Standalone,
    /// Follows the leader without a vote.
    Observer,
    /// Runs, but has no quorum.
    NotServing,
    /// Does not run, although its machine was reached.
    Down,
    /// Does not answer.
    Unreachable,
}

/// Status of a Mesos master.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MasterStatus {
    pub node: String,
    /// True if the master answers.
    pub answers: bool,
    /// True if its replica of the registry has caught up with the others. Before that it has no vote.
    pub recovered: bool,
    /// True if the master is elected.
    pub leading: bool,
}

/// Status of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AgentStatus {
    pub node: String,
    /// True if the leading master lists the agent.
    pub registered: bool,
    /// True if the agent is connected and can get tasks.
    pub active: bool,
    /// Id of the agent in Mesos.
    pub id: Option<String>,
    /// State of the agent for the masters.
    pub state: AgentState,
    /// Group of an agent that is in one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
}

/// State of an agent in the eyes of the masters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum AgentState {
    /// Connected; it can get tasks.
    Active,
    /// An operator drains it, and tasks are left.
    Draining,
    /// An operator has drained it.
    Drained,
    /// An operator deactivated it, so that it gets no new tasks.
    Deactivated,
    /// Registered, but without a connection.
    Disconnected,
    /// Registered with an earlier leader, and not yet with the new one.
    Returning,
    /// Failed the masters' health checks, and can return.
    Unreachable,
    /// Marked as gone, and never accepted again.
    Gone,
    /// Not registered.
    Missing,
    /// No leading master reports the agents.
    Unknown,
}

impl AgentState {
    /// Returns true if the agent should work and does not. Operators deactivate agents on purpose.
    pub fn is_broken(self) -> bool {
        use AgentState::{Disconnected, Gone, Missing, Returning, Unreachable};
        matches!(self, Disconnected | Gone | Missing | Returning | Unreachable)
    }
}

/// Status of a Marathon instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MarathonStatus {
    pub node: String,
    /// True if the instance answers.
    pub answers: bool,
    /// True if the instance is leading.
    pub leading: bool,
}

/// Status of the gateway on a master.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct GatewayStatus {
    pub node: String,
    /// True if the gateway answers.
    pub answers: bool,
    /// True if it leads to the elected Mesos master.
    pub finds_mesos: bool,
    /// True if it leads to the leading Marathon.
    pub finds_marathon: bool,
}
