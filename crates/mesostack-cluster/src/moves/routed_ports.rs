//! The readiness of routed instances without a health check. Marathon calls such an instance healthy as soon as it runs.
//!
//! A new instance has to accept connections on each routed port on which another instance has accepted one during the run.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddrV4,
};

use mesos::{Instance, RunSpec};
use mesostack_config::Ingress;
use mesostack_node::Workloads;

use super::room::{address_of, by_id};

/// A routed port of an instance.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RoutedPort {
    application: String,
    /// The index of the port in the definition.
    index: usize,
    /// The instance's id and its number of launches.
    launch: (String, u32),
    pub(crate) address: SocketAddrV4,
    /// True if the agent is deactivated, so that the instance is no replacement.
    is_leaving: bool,
}

/// The knowledge of a run about the routed ports.
#[derive(Debug, Default)]
pub(super) struct RoutedPorts {
    /// True after the first answers.
    has_begun: bool,
    /// The launches and indexes that are not tried again: they have accepted a connection, or were there before the moves.
    settled: BTreeSet<((String, u32), usize)>,
    /// The applications and indexes on which an instance has accepted a connection.
    served: BTreeSet<(String, usize)>,
    /// The address that each application waits for.
    pub(super) awaited: BTreeMap<String, SocketAddrV4>,
}

/// Returns true if the labels ask for a route to this port. The follower refuses some of these routes, such as one with a bad host name.
fn is_routed(spec: &RunSpec, index: usize, ingress: &Ingress) -> bool {
    let label = |name| spec.labels.get(&format!("HAPROXY_{index}_{name}"));
    let groups = label("GROUP").or_else(|| spec.labels.get("HAPROXY_GROUP"));
    let is_in = |own: &[String]| {
        groups.is_some_and(|groups| groups.split(',').any(|group| own.iter().any(|own| own == group.trim())))
    };
    let is_enabled = label("ENABLED")
        .is_none_or(|value| matches!(value.to_lowercase().as_str(), "true" | "t" | "yes" | "y"));
    let is_public = is_in(&ingress.groups) && (label("VHOST").is_some() || !ingress.ports.is_empty());
    is_enabled && (is_public || is_in(&ingress.internal_groups))
}

fn launch(instance: &Instance) -> (String, u32) {
    (instance.id.clone(), instance.launches)
}

impl RoutedPorts {
    /// Lists the ports to try.
    pub(super) fn unsettled(&self, workloads: &Workloads, ingress: &Ingress) -> Vec<RoutedPort> {
        let agents = by_id(&workloads.capacity.agents);
        let mut ports = Vec::new();
        for spec in workloads.run_specs.iter().flatten() {
            // A ready instance has a result of each health check.
            for instance in spec.instances.iter().filter(|one| one.is_ready && one.health.is_none()) {
                let Some(agent) = agents.get(instance.agent_id.as_str()) else { continue };
                ports.extend(instance.defined_ports.iter().enumerate().filter_map(|(index, port)| {
                    let address = SocketAddrV4::new(address_of(agent)?, (*port)?);
                    let launch = launch(instance);
                    let is_leaving = agent.agent.deactivated;
                    (is_routed(spec, index, ingress) && !self.settled.contains(&(launch.clone(), index)))
                        .then(|| RoutedPort {
                            application: spec.id.clone(),
                            index,
                            launch,
                            address,
                            is_leaving,
                        })
                }));
            }
        }
        ports
    }

    /// Notes which ports accept connections, and takes the readiness from the instances that are awaited.
    ///
    /// An application that `is_raised` at the first answers can have replacements that an interrupted run has started.
    pub(super) fn judge(
        &mut self,
        run_specs: &mut [RunSpec],
        answers: Vec<(RoutedPort, bool)>,
        is_raised: impl Fn(&str) -> bool,
    ) {
        let is_first = !std::mem::replace(&mut self.has_begun, true);
        let accepting = answers.iter().filter(|(_, accepts)| *accepts);
        self.served.extend(accepting.map(|(port, _)| (port.application.clone(), port.index)));
        self.awaited.clear();
        let mut unready = BTreeSet::new();
        for (RoutedPort { application, index, launch, address, is_leaving }, accepts) in answers {
            if accepts || is_first && (is_leaving || !is_raised(&application)) {
                self.settled.insert((launch, index));
            } else if self.served.contains(&(application.clone(), index)) {
                self.awaited.insert(application, address);
                unready.insert(launch);
            }
        }
        for spec in run_specs.iter_mut().filter(|spec| self.awaited.contains_key(&spec.id)) {
            spec.instances.iter_mut().for_each(|one| one.is_ready &= !unready.contains(&launch(one)));
        }
    }
}
