//! The labels by which a node knows from which team a connection comes. A label is the TTL of the connection's first packet.

use std::{collections::BTreeMap, ops::RangeInclusive};

use sha2::{Digest, Sha256};

use super::Team;

/// The label of root, and after it those of teams. No usual system sends packets with such a TTL.
pub const LABELS: RangeInclusive<u8> = 130..=250;
/// The ports of masters to which the firewall leads labelled connections to the ingress.
pub const LABELLED_PORTS: RangeInclusive<u16> = 61_000..=61_599;

/// The label of each team by its name.
pub type TeamLabels = BTreeMap<String, u8>;

/// Gives each team its `recorded` label, or a free one. The nodes get their files one after another, so no label may change.
pub fn choose_labels(teams: &[Team], recorded: &TeamLabels) -> TeamLabels {
    let mut free = Vec::from_iter(LABELS.skip(1));
    let mut labels = TeamLabels::new();
    for Team { name, .. } in teams {
        if let Some(at) = free.iter().position(|label| recorded.get(name) == Some(label)) {
            labels.insert(name.clone(), free.remove(at));
        }
    }
    let new = Vec::from_iter(teams.iter().filter(|team| !labels.contains_key(&team.name)));
    // The containers of a removed team, and an absent agent, still write that team's label.
    let mut unused = free.clone();
    unused.retain(|label| !recorded.values().any(|other| other == label));
    let mut free = if unused.len() >= new.len() { unused } else { free };
    for Team { name, .. } in new {
        // The first free label would often be that of a team which an earlier run has removed.
        let at = usize::from(Sha256::digest(name)[0]) % free.len();
        labels.insert(name.clone(), free.remove(at));
    }
    labels
}
