//! Repairs of a running cluster, one step at a time.
//!
//! `node_faults` finds out which nodes do not work and what they lack, and [`next`] chooses the next repair. Both are
//! pure functions. [`History`] remembers what was tried: a service that fails is restarted, a node that stays broken
//! gets a new machine, and after that it is given up. A [`Healer`] reads the cluster and makes the repairs.
//!
//! Differences from the file are no faults: only `apply` changes them. While no repair is due, a watching run also adds and removes
//! agents within the applied ranges.

mod choice;
mod continuous;
mod events;
mod growth;
mod healer;
mod history;
mod image;
mod known_exits;
mod lost_volumes;
mod node_faults;
mod once;
mod refused_advice;
mod repair;
mod reports;
mod scaling;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use mesostack_config::NodeName;
use mesostack_node::Unit;
use serde::{Serialize, Serializer, ser::SerializeStruct};

pub(crate) use self::choice::LOST_MASTERS;
pub(crate) use self::image::keep_running_image;
pub(crate) use self::node_faults::node_faults;
pub(crate) use self::refused_advice::refusal_text;
pub use self::{
    choice::{Case, Next, next, steps},
    events::given_up_text,
    healer::{Healer, new_healer},
    history::History,
    node_faults::NodeFault,
    once::{HealOverview, HealPreview, Healed},
    refused_advice::explain_refused_advice,
    reports::WatcherReport,
};

/// Repair of one or more nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Repair {
    /// Starts stopped machines.
    Start(BTreeSet<NodeName>),
    /// Creates missing machines again: one master, or agents.
    Create(BTreeSet<NodeName>),
    /// Restarts services: on one master, or on agents. An empty set stands for the stopped services that are no daemons.
    Restart(BTreeMap<NodeName, BTreeSet<Unit>>),
    /// Replaces the machine of a node that stays broken.
    Replace(NodeName),
    /// Sets a node up again on its present machine.
    SetUp(NodeName, SetUpReason),
    /// Attaches the detached data disks of agents.
    AttachDisks(BTreeSet<NodeName>),
}

/// The reason for a set-up. A node gets one attempt for each reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum SetUpReason {
    #[error("it has missed the removal of a login")]
    OutdatedLogins,
    #[error("its root disk is newer than its set-up")]
    NewRootDisk,
}

impl Repair {
    /// Returns the nodes that the repair changes.
    pub fn nodes(&self) -> BTreeSet<NodeName> {
        match self {
            Self::Start(nodes) | Self::Create(nodes) | Self::AttachDisks(nodes) => nodes.clone(),
            Self::Restart(services) => services.keys().copied().collect(),
            Self::Replace(node) | Self::SetUp(node, _) => [*node].into(),
        }
    }

    fn action(&self) -> &'static str {
        match self {
            Self::Start(_) => "start",
            Self::Create(_) => "create",
            Self::Restart(_) => "restart",
            Self::Replace(_) => "replace",
            Self::SetUp(..) => "set_up",
            Self::AttachDisks(_) => "attach_disk",
        }
    }
}

impl fmt::Display for Repair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list =
            |nodes: &BTreeSet<NodeName>| nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        match self {
            Self::Start(nodes) => write!(f, "start {}: stopped", list(nodes)),
            Self::Create(nodes) => write!(f, "create {} again: no virtual machine", list(nodes)),
            Self::Restart(services) => {
                let services = services.iter().map(|(node, units)| {
                    let units = units.iter().map(|unit| unit.name()).collect::<Vec<_>>();
                    let units = if units.is_empty() { vec!["the stopped services"] } else { units };
                    format!("{} on {node}", units.join(", "))
                });
                write!(f, "restart {}", services.collect::<Vec<_>>().join("; "))
            }
            Self::AttachDisks(nodes) => write!(f, "attach the data disk of {}: detached", list(nodes)),
            Self::Replace(node) => write!(f, "replace {node}: it stays broken"),
            Self::SetUp(node, reason) => write!(f, "set up {node}: {reason}"),
        }
    }
}

impl Serialize for Repair {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let services = match self {
            Self::Restart(services) => services.values().flatten().map(|unit| unit.name()).collect(),
            _ => BTreeSet::new(),
        };
        let mut fields = serializer.serialize_struct("Repair", 3)?;
        fields.serialize_field("action", self.action())?;
        fields.serialize_field("nodes", &self.nodes())?;
        fields.serialize_field("services", &services)?;
        fields.end()
    }
}
