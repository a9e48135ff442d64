//! Renders a node's configuration from the specification. A pure function.

use std::net::Ipv4Addr;

use mesostack_config::{Node, Role, Spec, majority};
use serde::Serialize;

use super::{
    Configuration, Service, Unit, host_key, hosts, journal, own_znodes, secret_part,
    service::{self, Inputs},
    settings, unit,
};
use crate::protection::Protection;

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

/// Renders the complete configuration of a node. The ensemble differs from the file while the number of masters changes.
pub fn render_with_ensemble(spec: &Spec, ensemble: Ensemble, node: &Node, facts: &Facts) -> Configuration {
    render_extent(spec, ensemble, node, facts, Extent::Whole)
}

/// Renders what fits into a node's user-data. A master's digest differs from that of [`render`], so its next set-up adds the rest.
pub(super) fn render_for_user_data(spec: &Spec, node: &Node, facts: &Facts) -> Configuration {
    let extent = if node.role == Role::Master { Extent::UserDataOfMaster } else { Extent::Whole };
    render_extent(spec, Ensemble::of(spec.cluster.masters), node, facts, extent)
}

/// The part of a node's files that is rendered.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    Whole,
    UserDataOfMaster,
}

fn render_extent(
    spec: &Spec,
    ensemble: Ensemble,
    node: &Node,
    facts: &Facts,
    extent: Extent,
) -> Configuration {
    let spec = &*spec.for_node(node);
    let masters = (1..=ensemble.masters).filter_map(|number| spec.node(Role::Master, number));
    let masters = masters.collect::<Vec<_>>();
    let inputs = Inputs { spec, ensemble, masters: &masters, own: node, facts };
    let is_whole = extent == Extent::Whole;
    let is_included = |service: &&Service| service.is_for(node.role) && (is_whole || service.fits_user_data);
    let of_node = |services: &'static [Service]| services.iter().filter(is_included);
    let files_of = |services| of_node(services).flat_map(|service| (service.files)(inputs));
    let daemons = of_node(service::BASIC).filter_map(Service::daemon);
    let enable = daemons.map(|daemon| daemon.unit).collect::<Vec<_>>();
    let mut files =
        vec![hosts::file(spec, &masters, node), journal::journald_config(), unit::needrestart_config()];
    files.extend(files_of(service::BASIC));
    files.extend(enable.iter().flat_map(|unit| settings::files(spec, *unit)));
    files.extend(facts.protection.iter().flat_map(|it| secret_part::files(&masters, node, *it)));
    files.extend(files_of(service::ADDED));
    if node.role == Role::Master && is_whole {
        files.extend(own_znodes::files(inputs));
    }
    files.push(host_key::cloud_init_config());
    let disable = Unit::ALL.into_iter().filter(|unit| !enable.contains(unit)).collect();
    Configuration::new(files, enable, disable)
}
