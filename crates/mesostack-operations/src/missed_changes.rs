//! The nodes that lack the last change of the operators, of the named logins, or of the secrets of applications.

use std::time::Duration;

use futures::{StreamExt, future::join_all, stream};
use mesostack_cluster::OperatorList;
use mesostack_config::{Node, NodeName, Role, lengthened};
use mesostack_node::{
    self as node, Cause, Problem, SecretsCommand,
    protection::{Protection, Secrets},
};
use tokio::time::{Instant, timeout_at};

use crate::{inventory::Inventory, node_requests::Services};

/// Time limit for all nodes to answer.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Number of agents that are asked at the same time.
const MAX_CONCURRENT: usize = 32;

impl Inventory<'_> {
    /// Lists the masters that have missed the removal of a login. They do not make the cluster unhealthy.
    pub fn outdated_logins(self) -> Vec<Problem> {
        let masters = self.desired.spec().masters().into_iter();
        let masters =
            masters.filter(|master| self.observed.record().node(&self.host_name(master)).has_outdated_logins);
        masters.map(|master| Problem::of(&master.name(), Cause::LoginsOutdated)).collect()
    }

    /// Reports a revocation that is running, or was interrupted.
    pub fn unfinished_revocation(self) -> Option<Problem> {
        self.observed
            .record()
            .is_revoking
            .then_some(Problem { node: None, cause: Cause::RevocationUnfinished })
    }

    /// Lists the nodes that have missed a change of the operators. They do not make the cluster unhealthy.
    pub fn outdated_operators(self) -> Vec<Problem> {
        let record = self.observed.record();
        let operators = &record.operators;
        let machines = self.observed.machines.iter().filter(|machine| machine.state.is_usable());
        let listed = &self.desired.spec().access.operators;
        let is_outdated = |name: &&String| {
            if operators.is_empty() {
                // A run has created this machine and was interrupted, and the file has lost its first operators since.
                listed.is_empty() && record.node(name).operators_digest.is_some()
            } else {
                !self.observed.was_given(name, operators)
            }
        };
        let outdated = machines.map(|machine| &machine.reference.name).filter(is_outdated);
        let nodes = outdated.filter_map(|name| NodeName::of_host(self.desired.cluster(), name));
        nodes.map(|node| Problem::of(&node.to_string(), Cause::OperatorsOutdated)).collect()
    }

    /// Returns a problem of all nodes if the file has other operators than the cluster. Returns none if a key is unreadable.
    pub fn unapplied_operators(self) -> Option<Problem> {
        let operators = &self.desired.spec().access.operators;
        let listed = OperatorList::of(operators);
        let recorded = &self.observed.record().operators;
        let mut names = [recorded.names_without(&listed), listed.names_without(recorded)].concat();
        names.sort();
        names.dedup();
        if names.is_empty() || operators.iter().any(|operator| operator.key().is_none()) {
            return None;
        }
        Some(Problem { node: None, cause: Cause::OperatorsUnapplied(names.join(", ")) })
    }

    /// Lists the nodes that may lack the last change of the named logins or of the secrets of applications.
    ///
    /// The masters are asked for a change that they have saved, and that no tag names yet. The only agents that are asked are those
    /// whose last set-up no run has recorded.
    pub async fn outdated_secrets(self, nodes: &dyn Services, deadline: Instant) -> Vec<Problem> {
        let recorded = self.observed.protection();
        if !recorded.has_secrets() {
            return Vec::new();
        }
        let deadline = deadline.min(Instant::now() + lengthened(TIMEOUT));
        let (saved, agents_behind) =
            tokio::join!(self.saved_secrets(nodes, deadline), self.agents_behind(recorded, nodes, deadline));

        let mut problems = Vec::new();
        let mut add = |outdated: Vec<Node>, cause: Cause| {
            problems.extend(outdated.iter().map(|node| Problem::of(&node.name(), cause.clone())));
        };
        if saved.iter().any(|secrets| secrets.logins.changes() > recorded.logins) {
            add(self.with_machines(Role::Master), Cause::ChangeInterrupted(SecretsCommand::Credentials));
        } else {
            add(self.masters_behind(recorded), Cause::ChangeMissed(SecretsCommand::Credentials));
        }
        if saved.iter().any(|secrets| secrets.of_tasks.changes > recorded.task_secrets) {
            add(self.with_machines(Role::Agent), Cause::ChangeInterrupted(SecretsCommand::Secrets));
        } else {
            add(agents_behind, Cause::ChangeMissed(SecretsCommand::Secrets));
        }
        problems
    }

    /// Reads the secrets of each running master that answers, and whose logins are not outdated.
    async fn saved_secrets(self, nodes: &dyn Services, deadline: Instant) -> Vec<Secrets> {
        let mut masters = self.masters().unwrap_or_default();
        masters.retain(|at| {
            let name = self.host_name(&at.node);
            self.observed.runs(&name) && !self.observed.record().node(&name).has_outdated_logins
        });
        let reading = masters.iter().map(async |at| {
            match timeout_at(deadline, nodes.read_secrets(at, deadline)).await {
                Ok(Ok(Some(text))) => Secrets::parse(&text).ok(),
                _ => None,
            }
        });
        join_all(reading).await.into_iter().flatten().collect()
    }

    /// Lists the masters that are not known to have the recorded change of the named logins.
    fn masters_behind(self, recorded: Protection) -> Vec<Node> {
        if recorded.logins.all == 0 {
            return Vec::new();
        }
        let mut masters = self.with_machines(Role::Master);
        if !self.observed.record().is_reconfiguring_masters {
            masters.retain(|master| !self.has_finished_set_up(master));
        }
        masters
    }

    /// Lists the agents that are not known to have the recorded change of the secrets of applications.
    async fn agents_behind(self, recorded: Protection, nodes: &dyn Services, deadline: Instant) -> Vec<Node> {
        if recorded.task_secrets == 0 {
            return Vec::new();
        }
        let mut agents = self.with_machines(Role::Agent);
        agents.retain(|agent| !self.has_finished_set_up(agent));
        let asked = stream::iter(agents).map(async |agent| {
            let asking =
                async { nodes.last_change_of_secrets(&self.endpoint(agent.clone()).ok()?, deadline).await };
            let change = timeout_at(deadline, asking).await.ok().flatten();
            (change != Some(recorded.task_secrets)).then_some(agent)
        });
        asked.buffered(MAX_CONCURRENT).filter_map(std::future::ready).collect().await
    }

    /// Lists the nodes of a role that have a machine, whether the file has a place for them or not.
    pub(super) fn with_machines(self, role: Role) -> Vec<Node> {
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
        let mark = self.observed.record().node(&name).set_up_mark.as_ref();
        self.observed.was_set_up(&name) && mark.is_some_and(|mark| !mark.is_reconfiguring())
    }

    fn host_name(self, node: &Node) -> String {
        node::host_name(self.desired.spec(), node)
    }
}
