//! The end of connections through the ingress, before a master's machine is destroyed or a task is killed.

use std::sync::Arc;

use super::RunContext;
use crate::{
    config::Role,
    events::Work,
    node::{NodeEndpoint, WorkloadChange},
};

impl RunContext<'_> {
    /// Lets the ingress of a running master finish its requests. Does nothing for other machines, or without `[ingress]`.
    pub(super) async fn drain_ingress(&self, work: &Work, host_name: &str) {
        let machine = self.observed.machine(host_name).filter(|_| self.desired.spec.ingress.is_some());
        let master = machine.filter(|machine| self.desired.role_of(machine) == Some(Role::Master));
        let at = master.and_then(|master| self.desired.endpoint(self.observed, master, &Arc::default()));
        if let (Some(at), Ok(nodes)) = (at, self.nodes()) {
            self.engine.emit_waiting_for_node(work, &at.node, "its connections to applications to end");
            nodes.drain_ingress(&at).await;
        }
    }

    /// Lets the requests end to the tasks that these changes kill. Does nothing without `[ingress]`.
    pub(super) async fn drain_killed_tasks(&self, masters: &[NodeEndpoint], changes: &[WorkloadChange]) {
        let tasks = changes.iter().flat_map(|change| match change {
            WorkloadChange::KillAndScale { tasks, .. } => tasks.as_slice(),
            WorkloadChange::Kill { instance, .. } => std::slice::from_ref(instance),
            _ => &[],
        });
        let tasks = tasks.cloned().collect::<Vec<_>>();
        if let (Some(_), Ok(nodes), false) = (&self.desired.spec.ingress, self.nodes(), tasks.is_empty()) {
            nodes.drain_connections(masters, &tasks).await;
        }
    }
}
