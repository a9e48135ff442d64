//! The facts about teams that several services need.

use std::collections::BTreeSet;

use mesostack_config::{LABELLED_PORTS, LABELS, Spec, Team, TeamLabels};
use serde::Serialize;

/// The ports of the ingress for root's label, after which those of the other labels follow: for HTTP, for HTTPS, and for all further ports.
pub(crate) const FIRST_LABELLED_PORTS: [u16; 3] =
    [*LABELLED_PORTS.start(), *LABELLED_PORTS.start() + 200, *LABELLED_PORTS.start() + 400];

/// Lists the ports of the ingress for root and for each team.
pub(crate) fn labelled_ports(spec: &Spec) -> Vec<u16> {
    let root = *LABELS.start();
    let labels = spec.team_labels.values().copied().chain(spec.has_had_teams.then_some(root));
    labels.flat_map(|label| FIRST_LABELLED_PORTS.map(|first| first + u16::from(label - root))).collect()
}

/// The labels of connections, as in `teams.py`.
#[derive(Serialize)]
pub(crate) struct Traffic<'a> {
    labels: &'a TeamLabels,
    root_label: u8,
    last_label: u8,
    is_separated: bool,
}

impl<'a> Traffic<'a> {
    pub(crate) fn of(spec: &'a Spec) -> Self {
        Self {
            labels: &spec.team_labels,
            root_label: *LABELS.start(),
            last_label: *LABELS.end(),
            is_separated: spec.separates_teams(),
        }
    }
}

/// Lists the ports at the ingress that are public or another team's, and that a team does not have.
pub(crate) fn foreign_ports(spec: &Spec, team: &Team) -> BTreeSet<u16> {
    let public = spec.ingress.iter().flat_map(|ingress| &ingress.ports);
    let owned = public.chain(spec.teams.iter().flat_map(|other| &other.ports));
    owned.filter(|port| !team.ports.contains(port)).copied().collect()
}
