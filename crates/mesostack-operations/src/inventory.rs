//! The nodes of an existing cluster: their endpoints and their health.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use jiff::Timestamp;
use mesostack_cluster::{
    Desired, Entrance, LostDisk, MachineState, Observed, VirtualMachine,
    planner::has_lost_masters,
    scaling::{Decision, Situation, settled_load},
    stop_obstacle,
};
use mesostack_config::{Node, NodeName, Role};
use mesostack_messages::UserError;
use mesostack_node::{
    self as node, Absence, Cause, Members, NodeEndpoint, Problem, RefusedLogin, Status, nodes::RunningTasks,
};
use miette::Result;
use tokio::time::Instant;

use crate::{check_machines_are_real, commands::heal::refusal_text, node_requests::Services};

/// Largest number of agents whose conditions are always read.
const FEW_AGENTS: usize = 20;
/// Largest number of broken agents that are asked in a larger cluster.
const MAX_BROKEN_AGENTS: usize = 5;

/// The nodes of a cluster, with the state of the cloud. No method makes API calls.
#[derive(Clone, Copy, Debug)]
pub struct Inventory<'a> {
    pub desired: &'a Desired,
    pub observed: &'a Observed,
}

impl<'a> Inventory<'a> {
    pub(super) fn machine(self, node: &Node) -> Option<&'a VirtualMachine> {
        self.observed.machine(&node::host_name(self.desired.spec(), node))
    }

    /// Checks that `mesostack stop` has not stopped the cluster.
    ///
    /// # Errors
    /// The cluster is stopped.
    pub fn check_not_stopped(self) -> Result<(), UserError> {
        match stop_obstacle(self.observed) {
            Some(stopped) => Err(UserError::new(stopped.message, stopped.help.unwrap_or_default())),
            None => Ok(()),
        }
    }

    /// Returns the addresses and the host key of a node.
    ///
    /// # Errors
    /// The cloud lacks one of them, or the node is simulated.
    pub fn endpoint(self, node: Node) -> Result<NodeEndpoint> {
        check_machines_are_real(self.observed)?;
        self.recorded_endpoint(node)
    }

    /// Returns the addresses and the host key that the cloud has for a node, whether the node is real or simulated.
    pub(super) fn recorded_endpoint(self, node: Node) -> Result<NodeEndpoint> {
        let spec = self.desired.spec();
        let observed = self.observed;
        let missing = |what: &str| {
            let message = format!("cluster {} has no {what}", spec.cluster.name);
            let obstacle = self.obstacle_to_changes();
            UserError::new(
                message,
                obstacle.as_deref().unwrap_or("`mesostack apply` creates missing resources"),
            )
        };
        let host_name = node::host_name(spec, &node);
        let entrance = Entrance::of(observed, &host_name).ok_or_else(|| missing("public address"))?;
        let record = observed.record();
        record
            .node(&host_name)
            .host_key
            .as_deref()
            .ok_or_else(|| missing(&format!("host key for {}", node.name())))?;
        let host_key = record.trusted_host_key(&host_name).ok_or_else(|| {
            let message = format!("the host key of {host_name} in the tags of the network is invalid");
            UserError::new(
                message,
                format!("`mesostack replace {}` gives the node a new machine", node.name()),
            )
        })?;
        let masters = match node.role {
            Role::Master => Vec::new(),
            // Connections go only through masters with a known host key.
            Role::Agent => spec.masters().into_iter().flat_map(|master| self.endpoint(master)).collect(),
        };
        Ok(entrance.endpoint(node, host_key, masters.into()))
    }

    /// Returns the endpoints of those of these nodes that have a virtual machine.
    ///
    /// # Errors
    /// None has one, or an endpoint is not known.
    pub fn existing_endpoints(self, nodes: Vec<Node>) -> Result<Vec<NodeEndpoint>> {
        let mut machines = nodes.iter().filter_map(|node| self.machine(node));
        if !machines.any(|machine| machine.state == MachineState::Running) {
            self.check_not_stopped()?;
        }
        let endpoints =
            nodes.into_iter().filter(|node| self.machine(node).is_some()).map(|node| self.endpoint(node));
        let endpoints = endpoints.collect::<Result<Vec<_>>>()?;
        if endpoints.is_empty() {
            let message = "the cluster has no such nodes yet";
            return Err(UserError::new(message, "`mesostack apply` creates them").into());
        }
        Ok(endpoints)
    }

    /// Returns the endpoints of the masters that have a virtual machine.
    ///
    /// # Errors
    /// No master has one, or an endpoint is not known.
    pub fn masters(self) -> Result<Vec<NodeEndpoint>> {
        self.existing_endpoints(self.desired.spec().masters())
    }

    /// Returns the endpoints of the masters that run and were set up.
    pub(super) fn masters_in_service(self) -> Vec<NodeEndpoint> {
        let mut masters = self.masters().unwrap_or_default();
        masters.retain(|at| self.observed.is_in_service(&node::host_name(self.desired.spec(), &at.node)));
        masters
    }

    /// Returns true if an agent was set up and runs, and somebody has detached its data disk.
    pub(super) fn runs_without_disk(self, host_name: &str) -> bool {
        self.observed.has_detached_disk(host_name) && self.observed.is_in_service(host_name)
    }

    /// Lists the agents without those that scaling is adding. The cluster is healthy without these.
    fn joined_agents(self) -> Vec<Node> {
        let mut agents = self.desired.agents(self.observed);
        agents.retain(|agent| !self.observed.is_joining(&node::host_name(self.desired.spec(), agent)));
        agents
    }

    /// Decides whether the groups with a range grow, shrink or stay. Asks no node in a cluster without ranges.
    ///
    /// `unneeded_for` is what a watcher knows from its earlier decisions. `now` is the cloud's time.
    pub async fn scaling(
        self,
        nodes: &dyn RunningTasks,
        unneeded_for: &BTreeMap<NodeName, Duration>,
        now: Timestamp,
    ) -> Decision {
        let Self { desired, observed } = self;
        if observed.record().agent_ranges.is_empty() {
            return Decision::default();
        }
        let masters = self.masters_in_service();
        let load = if masters.is_empty() {
            None
        } else if unneeded_for.is_empty() {
            nodes.load(&masters).await
        } else {
            settled_load(nodes, &masters).await
        };
        Decision::new(&Situation { desired, observed, load: load.as_ref(), unneeded_for, now })
    }

    /// Returns the nodes whose machines do not run.
    pub fn absent_nodes(self) -> BTreeMap<String, Absence> {
        let all = [self.desired.spec().masters(), self.joined_agents()].concat();
        let absent = all.iter().filter_map(|node| {
            let absence = match self.machine(node).map(|machine| machine.state) {
                Some(MachineState::Running | MachineState::Changing) => return None,
                Some(MachineState::Stopped) => Absence::Stopped,
                _ => Absence::Missing,
            };
            Some((node.name(), absence))
        });
        absent.collect()
    }

    /// Reads the health of the cluster from the masters.
    ///
    /// # Errors
    /// The endpoint of a master is not known, or no master lets mesostack in.
    pub async fn status(self, nodes: &dyn Services, deadline: Instant) -> Result<Status> {
        self.status_without(&[], nodes, deadline).await
    }

    /// Names an obstacle in place of each next step that the obstacle prevents. Only the obstacles of the record count,
    /// so no call is needed. [`explain_refused_advice`](crate::commands::heal::explain_refused_advice) finds the other obstacles.
    pub fn explain_refused_remedies(self, problems: &mut [Problem]) {
        let Some(obstacle) = self.obstacle_to_changes() else { return };
        for problem in problems.iter_mut().filter(|problem| problem.advises_change()) {
            let cause = Box::new(problem.cause.clone());
            problem.cause = Cause::RemedyRefused { cause, obstacle: obstacle.clone() };
        }
    }

    /// Describes the first obstacle to every change, and how to remove that obstacle.
    fn obstacle_to_changes(self) -> Option<String> {
        let lost = self.observed.changes_of_others.lost_record.as_ref();
        self.observed.record_obstacles().first().or(lost).map(refusal_text)
    }

    /// Lists the masters that have neither a machine nor a host key, while others have one.
    ///
    /// A run that was killed while it wrote the key of a master's next machine leaves such a master.
    pub(super) fn masters_without_key(self) -> Vec<Node> {
        let masters = self.desired.spec().masters().into_iter();
        let (mut without_key, with_key): (Vec<_>, Vec<_>) =
            masters.partition(|master| self.endpoint(master.clone()).is_err());
        if with_key.is_empty() {
            return Vec::new();
        }
        without_key.retain(|master| self.machine(master).is_none());
        without_key
    }

    /// Reads the health of the cluster. The `missing` masters need no endpoint.
    pub(super) async fn status_without(
        self,
        missing: &[Node],
        nodes: &dyn Services,
        deadline: Instant,
    ) -> Result<Status> {
        let spec = self.desired.spec();
        let observed = self.observed;
        if let Some(since) = observed.record().stopped_since.as_deref().map(node::one_line) {
            let running = spec.masters().len() + self.joined_agents().len() - self.absent_nodes().len();
            let problems = vec![Problem { node: None, cause: Cause::ClusterStopped { since, running } }];
            return Ok(Status { problems, ..Status::default() });
        }
        let masters = spec.masters().into_iter().filter(|master| !missing.contains(master));
        let masters = masters.map(|node| self.endpoint(node)).collect::<Result<Vec<_>>>()?;
        let agents = self.joined_agents();
        let mut machines = masters.iter().filter_map(|master| self.machine(&master.node));
        let gateways = !machines.any(|machine| observed.is_adopted(machine));
        let absent = self.absent_nodes();
        let members = Members { masters: &masters, agents: &agents, absent: &absent, gateways };
        let mut status = nodes.status_of(members, deadline).await;
        // An earlier reading can have left the refusal of a node that was not asked this time.
        let is_asked =
            |name: String| masters.iter().any(|at| at.node.name() == name) && !absent.contains_key(&name);
        let is_of_asked_master = |refused: &RefusedLogin| refused.problem().node.is_some_and(is_asked);
        if let Some(refused) = nodes.refused_login().filter(is_of_asked_master) {
            return Err(refused.into());
        }
        status
            .unexpected_agents
            .retain(|name| !observed.is_joining(name) && !observed.is_leaving_range(name));
        for master in missing {
            status = status.with_missing_master(master.name());
        }
        let all = masters.iter().map(|master| &master.node).chain(&agents);
        status.explain_new_root_disks(&self.reinstalled_nodes());
        let not_set_up = all.filter(|node| observed.lacks_set_up(node.role, &node::host_name(spec, node)));
        status.explain_unfinished_set_ups(&not_set_up.map(Node::name).collect());
        self.add_disk_problems(&mut status, &agents, nodes).await;
        if has_lost_masters(self.desired, observed) {
            status.explain_lost_masters();
        }
        Ok(status)
    }

    /// Lists the names of the nodes whose root disks are newer than their set-up.
    pub fn reinstalled_nodes(self) -> BTreeSet<String> {
        let host_names = self.observed.machines.iter().map(|machine| &machine.reference.name);
        let reinstalled = host_names.filter(|name| self.observed.may_be_reinstalled(name));
        let nodes = reinstalled.filter_map(|name| NodeName::of_host(self.desired.cluster(), name));
        nodes.map(|node| node.to_string()).collect()
    }

    /// Adds the lost and the detached data disks to the problems.
    async fn add_disk_problems(self, status: &mut Status, agents: &[Node], nodes: &dyn Services) {
        for lost in Box::pin(LostDisk::list(self.desired, self.observed, nodes)).await {
            if lost.needs_decision {
                // The remedies of the agent's other problems would be refused.
                status.problems.retain(|other| other.node != Some(lost.agent.name()));
            }
            status.problems.push(lost.problem());
            status.healthy = false;
        }
        let spec = self.desired.spec();
        for agent in agents.iter().filter(|agent| self.runs_without_disk(&node::host_name(spec, agent))) {
            // The agent's other problems end with this one.
            status.problems.retain(|other| other.node != Some(agent.name()));
            status.problems.push(Problem::of(&agent.name(), Cause::DataDiskDetached));
            status.healthy = false;
        }
    }

    /// Selects the nodes whose conditions are read: the masters, and all agents if there are few or `deep` is set. Otherwise
    /// only broken agents are selected.
    pub fn condition_endpoints(self, status: &Status, deep: bool) -> Vec<NodeEndpoint> {
        let mut agents = self.joined_agents();
        if !deep && agents.len() > FEW_AGENTS {
            let is_broken =
                |name: &str| status.agents.iter().any(|agent| agent.node == name && agent.state.is_broken());
            agents.retain(|agent| is_broken(&agent.name()));
            agents.truncate(MAX_BROKEN_AGENTS);
        }
        let absent = self.absent_nodes();
        let mut asked = [self.desired.spec().masters(), agents].concat();
        asked.retain(|node| !absent.contains_key(&node.name()));
        asked.into_iter().filter_map(|node| self.endpoint(node).ok()).collect()
    }
}
