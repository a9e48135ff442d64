//! The answers of fake nodes to operations.

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use mesostack::{
    node::{
        Absence, AgentState, AgentStatus, Cause, Condition, Members, NodeEndpoint, Nodes, Problem, Status,
    },
    operations::Services,
};
use tokio::time::Instant;

use crate::nodes::FakeNodes;

/// The virtual machines that were set up.
#[derive(Clone, Debug, Default)]
pub(crate) struct Machines {
    /// The host key of each node's machine.
    host_keys: BTreeMap<String, String>,
    /// Host keys of the machines whose agent does not register, also after a restart.
    broken: BTreeSet<String>,
}

impl Machines {
    pub(crate) fn set_up(&mut self, at: &NodeEndpoint) {
        self.host_keys.insert(at.node.name(), at.host_key.to_string());
    }

    /// Breaks an agent until it has a new machine.
    pub(crate) fn break_agent(&mut self, name: &str) {
        self.broken.insert(self.host_keys[name].clone());
    }

    fn works(&self, name: &str) -> bool {
        self.host_keys.get(name).is_some_and(|key| !self.broken.contains(key))
    }
}

#[async_trait(?Send)]
impl Services for FakeNodes {
    async fn status_of(&self, members: Members<'_>, deadline: Instant) -> Status {
        let mut status = self.status(members.masters, &[], deadline).await;
        let machines = self.machines.lock().expect("no panic");
        status.problems.extend(members.absent.iter().map(|(node, absence)| match absence {
            Absence::Stopped => Problem::of(node, Cause::MachineStopped),
            Absence::Missing => Problem::of(node, Cause::MachineMissing),
        }));
        let is_there = |node: &str| !members.absent.contains_key(node);
        let silent = status.masters.iter().filter(|master| !master.answers && is_there(&master.node));
        let silent =
            silent.map(|master| Problem::of(&master.node, Cause::MasterSilent("no answer".to_owned())));
        status.problems.extend(silent);
        for node in members.agents.iter().map(|agent| agent.name()) {
            let active = is_there(&node) && machines.works(&node);
            if !active && is_there(&node) {
                status.problems.push(Problem::of(&node, Cause::AgentMissing));
            }
            let state = if active { AgentState::Active } else { AgentState::Missing };
            status.agents.push(AgentStatus {
                node,
                registered: active,
                active,
                id: None,
                state,
                group: None,
            });
        }
        status.healthy = status.problems.is_empty();
        status
    }

    async fn conditions(&self, _: &[NodeEndpoint], _: Instant) -> Vec<Condition> {
        Vec::new()
    }
}
