//! Advice to replace machines. A plan gives such advice only if it knows no reason for a refusal.

use std::fmt;

use mesostack_config::{NodeName, majority};

use super::{data_disks, hazards, keys, protection_obstacle, root_disks};
use crate::{
    desired::{Desired, WantedMachine},
    plan::ObstacleEntry,
    state::{Observed, Obstacle},
};

/// Reports the reasons why the cloud cannot give these nodes new machines.
pub(crate) fn check_replacements(
    desired: &Desired,
    observed: &Observed,
    host_names: &[String],
) -> Vec<ObstacleEntry> {
    let replaced = host_names.iter().filter_map(|name| desired.machine(name)).collect::<Vec<_>>();
    let is_needed = |problem: &&Obstacle| {
        replaced
            .iter()
            .any(|wanted| problem.path == keys::IMAGE_NAME || wanted.offering_path == problem.path.as_str())
    };
    let mut obstacles = observed.catalogue.problems.iter().filter(is_needed).cloned().collect::<Vec<_>>();
    obstacles.extend(hazards::obstacles(desired, observed, &replaced));
    root_disks::check(&replaced, &observed.catalogue, &mut obstacles);
    let mut entries = obstacles.into_iter().map(ObstacleEntry::Other).collect::<Vec<_>>();
    entries.extend(data_disks::check(desired, observed, &replaced));
    entries.extend(protection_obstacle(observed, host_names).map(ObstacleEntry::Other));
    entries
}

/// Returns `advice`, which names a command that replaces these nodes, or else the reason why that command would be refused.
pub(super) fn checked(
    desired: &Desired,
    observed: &Observed,
    nodes: &[&WantedMachine],
    advice: &str,
) -> String {
    match refusal(desired, observed, nodes) {
        Some(refusal) => refusal.to_string(),
        None => advice.to_owned(),
    }
}

/// Returns the reason why a command that replaces these nodes would be refused.
pub fn replacement_refusal(
    desired: &Desired,
    observed: &Observed,
    nodes: &[&WantedMachine],
) -> Option<String> {
    refusal(desired, observed, nodes).map(|refusal| refusal.to_string())
}

pub(super) fn refusal(desired: &Desired, observed: &Observed, nodes: &[&WantedMachine]) -> Option<Refusal> {
    let has_master = nodes.iter().any(|wanted| wanted.is_master());
    let masters = desired.spec.cluster.masters;
    if has_master && masters < 3 {
        return Some(Refusal::TooFewMasters);
    }
    let host_names = nodes.iter().map(|wanted| wanted.host_name.clone()).collect::<Vec<_>>();
    let obstacles = check_replacements(desired, observed, &host_names);
    if let Some(Obstacle { message, help, .. }) = obstacles.first().map(ObstacleEntry::shown) {
        return Some(Refusal::Obstacle { message, help });
    }
    if let [wanted] = nodes
        && let Some(holder) = holder_of_new_address(desired, observed, wanted)
    {
        return Some(Refusal::TakenAddress { holder: holder.to_owned(), node: NodeName::from(&wanted.node) });
    }
    let is_needed = |master: &&WantedMachine| has_master && host_names != [master.host_name.as_str()];
    let others = || desired.masters().filter(is_needed);
    let is_blocked = |master: &&WantedMachine| {
        let address = observed.machine(&master.host_name).and_then(|machine| machine.address);
        address != Some(master.node.address) || observed.record().node(&master.host_name).host_key.is_none()
    };
    // The quorum has to do without the replaced master, and without the masters that cannot be configured.
    let spare = usize::from(masters - majority(masters)).saturating_sub(1);
    let stopped = others().find(|master| !observed.runs(&master.host_name));
    let master = stopped.or_else(|| others().filter(is_blocked).nth(spare))?;
    Some(Refusal::BrokenMaster { master: NodeName::from(&master.node) })
}

/// Returns the name of another machine that has the address of a node's next machine.
fn holder_of_new_address<'a>(
    desired: &Desired,
    observed: &'a Observed,
    wanted: &WantedMachine,
) -> Option<&'a str> {
    let name = &wanted.host_name;
    // An adopted agent keeps its own address only until it is replaced.
    let address = if observed.machine(name).is_some_and(|machine| observed.is_adopted(machine)) {
        desired.spec.node(wanted.node.role, wanted.node.number)?.address
    } else {
        wanted.node.address
    };
    let holders = observed.machines.iter().filter(|machine| machine.address == Some(address));
    holders.map(|machine| machine.reference.name.as_str()).find(|holder| *holder != name.as_str())
}

/// The reason why nodes cannot be replaced.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    TooFewMasters,
    Obstacle { message: String, help: Option<String> },
    TakenAddress { holder: String, node: NodeName },
    BrokenMaster { master: NodeName },
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooFewMasters => {
                write!(f, "a master can be replaced only in a cluster with at least 3 masters")
            }
            Self::Obstacle { message, help } => {
                let help = help.as_ref().map(|help| format!(" ({help})")).unwrap_or_default();
                write!(f, "no replacement is possible, since {message}{help}")
            }
            Self::TakenAddress { holder, node } => {
                write!(f, "no replacement is possible while {holder} has the address that {node} needs")
            }
            Self::BrokenMaster { master } => write!(f, "no replacement is possible until {master} works"),
        }
    }
}
