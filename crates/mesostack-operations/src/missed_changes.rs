//! The nodes that lack the last change of the operators, of the named logins, or of the secrets of applications.

use std::time::Duration;

use futures::{StreamExt, future::join_all, stream};
use mesostack_cluster::OperatorList;
use mesostack_config::{Node, NodeName, Role};
use mesostack_node::{
    self as node, Cause, Problem,
    protection::{Protection, Secrets},
};
use tokio::time::{Instant, timeout_at};

use super::{Inventory, Services};

/// Time limit for all nodes to answer.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Number of agents that are asked at the same time.
const MAX_CONCURRENT: usize = 32;

impl Inventory<'_> {
    /// Lists the masters that have missed the removal of a login. They do not make the cluster unhealthy.
    pub fn outdated_logins(self) -> Vec<Problem> {
        let masters = self.desired.spec.masters().into_iter();
        let masters = masters.filter(|one| self.observed.has_outdated_logins(&self.host_name(one)));
        masters.map(|master| Problem::of(&master.name(), Cause::LoginsOutdated)).collect()
    }

    /// Lists the nodes that have missed a change of the operators. They do not make the cluster unhealthy.
    pub fn outdated_operators(self) -> Vec<Problem> {
        let record = self.observed.record();
        let operators = record.operators();
        let machines = self.observed.machines.iter().filter(|machine| machine.state.is_usable());
        let listed = &self.desired.spec.access.operators;
        let outdated =
            machines.map(|machine| &machine.reference.name).filter(|name| match operators.is_empty() {
                // A run has created this machine and was interrupted, and the file has lost its first operators since.
                true => listed.is_empty() && record.admits_operators(name),
                false => !self.observed.admits_only(name, &operators),
            });
        let nodes = outdated.filter_map(|name| NodeName::of_host(self.desired.cluster(), name));
        nodes.map(|node| Problem::of(&node.to_string(), Cause::OperatorsOutdated)).collect()
    }

    /// Returns a problem of all nodes if the file has other operators than the cluster. Returns none if a key is unreadable.
    pub fn unapplied_operators(self) -> Option<Problem> {
        let operators = &self.desired.spec.access.operators;
        let listed = OperatorList::of(operators);
        let recorded = self.observed.record().operators();
        let mut names = [recorded.names_without(&listed), listed.names_without(&recorded)].concat();
        names.sort();
        names.dedup();
        (!names.is_empty() && operators.iter().all(|one| one.key().is_some()))
            .then(|| Problem { node: None, cause: Cause::OperatorsUnapplied(names.join(", ")) })
    }

    /// Lists the nodes that may lack the last change of the named logins or of the secrets of applications.
    ///
    /// The masters are asked for a change that they have saved, and that no tag names yet. The only agents that are asked are those
    /// whose last set-up no run has recorded.
    pub async fn outdated_secrets(self, nodes: &dyn Services, deadline: Instant) -> Vec<Problem> {
        let Some(recorded) = self.observed.protection() else { return Vec::new() };
        let deadline = deadline.min(Instant::now() + TIMEOUT);
        let mut masters = self.masters().unwrap_or_default();
        masters.retain(|at| {
            let name = self.host_name(&at.node);
            self.observed.runs(&name) && !self.observed.has_outdated_logins(&name)
        });
        let reading = masters.iter().map(async |at| {
            Secrets::parse(&timeout_at(deadline, nodes.read_secrets(at, deadline)).await.ok()?.ok()??).ok()
        });
        let (saved, mut agents) =
            tokio::join!(join_all(reading), self.agents_behind(recorded, nodes, deadline));
        let mut masters = self.with_machines(Role::Master);
        let saved = saved.iter().flatten();
        let of_agents = if saved.clone().any(|one| one.of_tasks.changes > recorded.task_secrets) {
            agents = self.with_machines(Role::Agent);
            Cause::ChangeInterrupted("secrets")
        } else {
            Cause::ChangeMissed("secrets")
        };
        let of_masters = if saved.clone().any(|one| one.logins.changes() > recorded.logins) {
            Cause::ChangeInterrupted("credentials")
        } else {
            let is_unfinished = self.observed.record().is_reconfiguring_masters();
            masters
                .retain(|one| recorded.logins.all > 0 && (is_unfinished || !self.has_finished_set_up(one)));
            Cause::ChangeMissed("credentials")
        };
        let masters = masters.iter().map(|one| Problem::of(&one.name(), of_masters.clone()));
        masters.chain(agents.iter().map(|one| Problem::of(&one.name(), of_agents.clone()))).collect()
    }

    /// Lists the agents that are not known to have the recorded change of the secrets of applications.
    async fn agents_behind(self, recorded: Protection, nodes: &dyn Services, deadline: Instant) -> Vec<Node> {
        let mut agents = self.with_machines(Role::Agent);
        agents.retain(|agent| recorded.task_secrets > 0 && !self.has_finished_set_up(agent));
        let asked = stream::iter(agents).map(async |agent| {
            let asking =
                async { nodes.last_change_of_secrets(&self.endpoint(agent.clone()).ok()?, deadline).await };
            let change = timeout_at(deadline, asking).await.ok().flatten();
            (change != Some(recorded.task_secrets)).then_some(agent)
        });
        asked.buffered(MAX_CONCURRENT).filter_map(std::future::ready).collect().await
    }

    /// Lists the nodes of a role that have a machine, whether the file has a place for them or not.
    fn with_machines(self, role: Role) -> Vec<Node> {
        let machines = self.observed.machines.iter().filter(|machine| machine.state.is_usable());
        let names =
            machines.filter_map(|machine| NodeName::of_host(self.desired.cluster(), &machine.reference.name));
        names
            .filter(|name| name.role == role)
            .filter_map(|name| self.desired.node(name, self.observed))
            .collect()
    }

    fn has_finished_set_up(self, node: &Node) -> bool {
        let name = self.host_name(node);
        let mark = self.observed.record().set_up_mark(&name);
        self.observed.was_set_up(&name) && mark.is_some_and(|mark| !mark.is_reconfiguring())
    }

    fn host_name(self, node: &Node) -> String {
        node::host_name(&self.desired.spec, node)
    }
}
