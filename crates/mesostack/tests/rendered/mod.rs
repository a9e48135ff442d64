//! A specification for a network of the test, and access to its rendered files.

use std::{net::Ipv4Addr, path::Path};

use mesostack_config::{Node, Spec};
use mesostack_node::{Configuration, Ensemble, Facts, protection::Protection};

pub(crate) fn facts() -> Facts {
    Facts { public_address: Ipv4Addr::new(198, 18, 0, 10), template: None, protection: Protection::none() }
}

/// Returns the content of a rendered file.
pub(crate) fn file<'a>(configuration: &'a Configuration, path: &str) -> &'a str {
    let file = configuration.files.iter().find(|file| file.path == path);
    &file.unwrap_or_else(|| panic!("no {path}")).contents
}

/// Creates a specification whose nodes have addresses in `network`/24.
pub(crate) fn spec_for_network(network: Ipv4Addr, masters: u16) -> Spec {
    let text = r#"
        cloud.zone = "zone"
        access.allow = ["198.18.0.1/32"]
        image.packages = "standin"
        cluster.agents = 1
    "#;
    let (mut spec, _) = Spec::parse(text, "mesostack.toml", Path::new("/")).unwrap();
    spec.cluster.masters = masters;
    // Files cannot name a range of this host.
    spec.network.range = format!("{network}/24").parse().unwrap();
    spec
}

/// Renders the configuration of a node, for the masters of the file.
pub(crate) fn render(spec: &Spec, node: &Node, facts: &Facts) -> Configuration {
    mesostack_node::render(spec, Ensemble::of(spec.cluster.masters), node, facts)
}
