//! Renders a node's configuration from the specification. A pure function.

use std::net::Ipv4Addr;

use serde::Serialize;

use super::{
    Configuration, Unit, containers, environment, firewall, haproxy, hosts, ingress, journal, logs,
    secret_part, settings, tasks, unit, zookeeper,
};
use crate::{
    config::{Node, Role, Spec, majority},
    protection::Protection,
};

/// Data that only the cloud knows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Facts {
    /// Public address of the cluster.
    pub public_address: Ipv4Addr,
    /// Id of the template that the node was created from. Agents report it as the attribute `image`.
    pub template: Option<String>,
    /// Protection of the services. `None` for a cluster without any.
    pub protection: Option<Protection>,
}

/// Number of masters, and their quorum, as configured on the masters. It changes only in steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Ensemble {
    /// Number of masters. The ensemble contains the masters from 1 to this number.
    pub masters: u16,
    /// Size of the quorum: a majority of these masters, or of those in the next step.
    pub quorum: u16,
}

impl Ensemble {
    /// Creates an ensemble with this number of masters and their majority.
    pub fn of(masters: u16) -> Self {
        Self { masters, quorum: majority(masters) }
    }
}

/// Renders the complete configuration of a node.
pub fn render(spec: &Spec, node: &Node, facts: &Facts) -> Configuration {
    render_with_ensemble(spec, Ensemble::of(spec.cluster.masters), node, facts)
}

/// Renders the configuration of a node while the number of masters changes.
pub fn render_with_ensemble(spec: &Spec, ensemble: Ensemble, node: &Node, facts: &Facts) -> Configuration {
    let spec = &*spec.for_node(node);
    let masters = (1..=ensemble.masters).filter_map(|number| spec.node(Role::Master, number));
    let masters = masters.collect::<Vec<_>>();
    let mut files =
        vec![hosts::file(spec, &masters, node), journal::journald_config(), unit::needrestart_config()];
    let enable = match node.role {
        Role::Master => {
            files.extend(zookeeper::files(spec, ensemble.masters, node, facts.protection));
            files.push(environment::master(spec, (&masters, ensemble.quorum), node, facts));
            files.push(environment::marathon(spec, node, facts));
            files.push(journal::marathon_logback());
            files.extend(haproxy::files(spec, &masters, facts));
            Unit::OF_MASTERS.to_vec()
        }
        Role::Agent => {
            files.push(environment::agent(spec, &masters, node, facts));
            files.extend(tasks::files());
            files.extend(containers::files(spec));
            vec![Unit::MesosAgent]
        }
    };
    files.extend(enable.iter().flat_map(|unit| settings::files(spec, *unit)));
    if let Some(protection) = facts.protection {
        files.extend(secret_part::files(&masters, node, protection));
        files.extend(firewall::files(spec, &masters, node, protection));
    }
    files.extend(logs::files(spec));
    files.extend(ingress::files(spec, &masters, node, facts));
    let disable = Unit::ALL.into_iter().filter(|unit| !enable.contains(unit)).collect();
    Configuration::new(files, enable, disable)
}
