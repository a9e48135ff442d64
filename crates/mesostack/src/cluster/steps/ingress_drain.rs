//! The end of a master's connections to applications, before its machine is destroyed.

use std::sync::Arc;

use super::RunContext;
use crate::{config::Role, events::Work};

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
}
