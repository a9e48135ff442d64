//! The mark that says with which machine and configuration a node was set up.

use cloudstack::Id;
use mesostack_config::Role;

/// Whole mark of a master whose machine was replaced.
const EMPTY_REPLICA: &str = "new";
/// Stands for the configuration's digest while another configuration is sent to the node.
const UNKNOWN_CONFIGURATION: &str = "-";
/// Stands for the configuration's digest if others set the node up.
const ADOPTED_CONFIGURATION: &str = "adopted";

/// A node's mark. Its words are the machine's id, the digest of the configuration, and details that depend on the role. A
/// replaced machine has another id, so the old mark does not apply to the new machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SetUpMark(pub(super) String);

impl SetUpMark {
    /// Creates a master's mark, with the number of masters that it knows and a short digest of each service's files.
    pub(crate) fn of_master(machine: &Id, digest: &str, masters: u16, services: &[String]) -> Self {
        Self(format!("{machine} {digest} {masters} {}", services.join(".")).trim_end().to_owned())
    }

    /// Creates an agent's mark, with the attributes and resources that the file gives. A Mesos agent compares them with its
    /// old ones when it starts.
    pub(crate) fn of_agent(machine: &Id, digest: &str, info: Option<&str>) -> Self {
        Self(info.map_or_else(|| format!("{machine} {digest}"), |info| format!("{machine} {digest} {info}")))
    }

    /// Creates the mark of a node that others set up. `masters` is the number of masters that a master knows.
    pub(crate) fn adopted(machine: &Id, role: Role, masters: u16) -> Self {
        match role {
            Role::Master => Self::of_master(machine, ADOPTED_CONFIGURATION, masters, &[]),
            Role::Agent => Self::of_agent(machine, ADOPTED_CONFIGURATION, None),
        }
    }

    /// Creates the mark of a master whose machine was replaced. The new replica of the registry is empty, and has to learn the
    /// data from the other masters.
    pub(crate) fn empty_replica() -> Self {
        Self(EMPTY_REPLICA.to_owned())
    }

    /// Returns the mark with an unknown configuration. It is written while the node is reconfigured, so that a later run sets
    /// the node up again.
    pub(crate) fn reconfiguring(&self) -> Self {
        let words = self.0.split(' ').enumerate();
        let words = words.map(|(at, word)| if at == 1 { UNKNOWN_CONFIGURATION } else { word });
        Self(words.collect::<Vec<_>>().join(" "))
    }

    /// Returns true if this machine was set up.
    pub(crate) fn is_of(&self, machine: &Id) -> bool {
        self.word(0) == Some(machine.as_str())
    }

    pub(crate) fn is_empty_replica(&self) -> bool {
        self.0 == EMPTY_REPLICA
    }

    pub(crate) fn is_adopted(&self) -> bool {
        self.word(1) == Some(ADOPTED_CONFIGURATION)
    }

    pub fn is_reconfiguring(&self) -> bool {
        self.word(1) == Some(UNKNOWN_CONFIGURATION)
    }

    /// Returns the number of masters that a master knows.
    pub(crate) fn masters(&self) -> Option<u16> {
        self.word(2)?.parse().ok()
    }

    /// Returns the digests of a master's services. Marks of earlier releases have none.
    pub(crate) fn service_digests(&self) -> Vec<&str> {
        self.word(3).map(|digests| digests.split('.').collect()).unwrap_or_default()
    }

    /// Returns an agent's attributes and resources; empty if the file gave none.
    pub(crate) fn agent_info(&self) -> &str {
        self.word(2).unwrap_or_default()
    }

    /// Returns true if the mark has a form that this version knows for the role.
    pub(super) fn is_readable(&self, role: Role) -> bool {
        match role {
            Role::Master => self.is_empty_replica() || self.masters().is_some() && self.word(4).is_none(),
            Role::Agent => self.word(1).is_some() && self.word(3).is_none(),
        }
    }

    pub(super) fn word(&self, at: usize) -> Option<&str> {
        self.0.split(' ').nth(at)
    }
}
