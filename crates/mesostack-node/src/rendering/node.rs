//! The configuration of a node: the files of all its services, in the order that its digest depends on.

use mesostack_config::{Node, Role, Spec};

use super::{
    hosts, secret_files,
    system_files::{cloud_init_config, journald_config, needrestart_config},
};
use crate::{
    data::{
        facts::{Ensemble, Facts},
        unit::Unit,
    },
    files::{
        configuration::Configuration,
        own_flags,
        service::{Inputs, Service},
    },
    services::{self, own_znodes},
};

/// Renders the complete configuration of a node. The ensemble differs from the file while the number of masters changes.
pub fn render(spec: &Spec, ensemble: Ensemble, node: &Node, facts: &Facts) -> Configuration {
    render_extent(spec, ensemble, node, facts, Extent::Whole)
}

/// Renders what fits into a node's user-data. A master's digest differs from that of [`render`], so its next set-up adds the rest.
pub(crate) fn render_for_user_data(spec: &Spec, node: &Node, facts: &Facts) -> Configuration {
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
    let of_role = Service::all().filter(|service| service.is_for(node.role)).collect::<Vec<_>>();
    let inputs = Inputs { spec, ensemble, masters: &masters, own: node, facts, services: &of_role };
    let is_whole = extent == Extent::Whole;
    let is_included = |service: &&Service| service.is_for(node.role) && (is_whole || service.fits_user_data);
    let of_node = |services: &'static [Service]| services.iter().filter(is_included);
    let files_of = |services| of_node(services).flat_map(|service| (service.files)(inputs));
    let daemons = of_node(services::BASIC).filter_map(Service::daemon);
    let enable = daemons.map(|daemon| daemon.unit).collect::<Vec<_>>();
    let mut files = vec![hosts::file(spec, &masters, node), journald_config(), needrestart_config()];
    files.extend(files_of(services::BASIC));
    files.extend(enable.iter().flat_map(|unit| own_flags::files(spec, *unit)));
    if facts.protection.has_secrets() {
        files.extend(secret_files::files(spec, &masters, node, facts.protection));
    }
    files.extend(files_of(services::ADDED));
    if node.role == Role::Master && is_whole {
        files.extend(own_znodes::files(inputs));
    }
    files.push(cloud_init_config());
    let disable = Unit::ALL.into_iter().filter(|unit| !enable.contains(unit)).collect();
    Configuration::new(files, enable, disable)
}
