//! The settings that follow from a shared network.

use mesostack_config::{self as config, AdmittedSources, Spec};
use mesostack_node::SSH_PORT;

use super::{Desired, ports_to_open};
use crate::state::{Observed, OpenPortRange};

impl Desired {
    /// Adapts the wanted cluster if it is in a shared network, which has no public address and no load balancer.
    ///
    /// The nodes of a limited plan admit the recorded sources, since the file can have an edit that nobody has applied.
    pub(super) fn adapt_to_shared_network(&mut self, observed: &Observed) {
        let Some(shared) = &observed.shared_network else { return };
        // A killed first run can have created machines before it has recorded a source.
        let recorded = Some(&observed.record().admitted_sources)
            .filter(|recorded| recorded.contains_key(&SSH_PORT))
            .cloned();
        let admitted =
            recorded.filter(|_| self.changes.only.is_some()).unwrap_or_else(|| admitted_sources(&self.spec));
        self.spec.shared_network = Some(config::SharedNetwork::new(shared.range, admitted));
        self.load_balancer_rules.clear();
        if let Some(ingress) = &mut self.spec.ingress {
            ingress.client_addresses = Some(true);
        }
    }
}

/// Returns the sources that the file admits at each port of a machine in a shared network.
pub(crate) fn admitted_sources(spec: &Spec) -> AdmittedSources {
    let ssh = OpenPortRange::new(SSH_PORT, SSH_PORT, spec.access.allow.iter().copied());
    let ports = ports_to_open(spec, &[], &[]).into_iter().chain([ssh]);
    ports.map(|opening| (opening.first, opening.sources)).collect()
}
