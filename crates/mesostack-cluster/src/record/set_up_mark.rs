//! The mark that says with which machine and configuration a node was set up.
//!
//! Its words are the machine's id, the digest of the configuration, and details that depend on the role.

use std::fmt;

use cloudstack::Id;
use mesostack_config::Role;

use super::{MarkedConfiguration, SetUpMark};

/// Whole mark of a master whose machine was replaced.
const EMPTY_REPLICA: &str = "new";
/// Stands for the configuration's digest while another configuration is sent to the node.
const UNKNOWN_CONFIGURATION: &str = "-";
/// Stands for the configuration's digest if others set the node up.
const ADOPTED_CONFIGURATION: &str = "adopted";

impl SetUpMark {
    /// Creates the mark of a node that others set up. `masters` is the number of masters that a master knows.
    pub(crate) fn adopted(machine: &Id, role: Role, masters: u16) -> Self {
        let machine = machine.clone();
        let configuration = MarkedConfiguration::Adopted;
        match role {
            Role::Master => Self::Master { machine, configuration, masters, services: None },
            Role::Agent => Self::Agent { machine, configuration, info: None },
        }
    }

    /// Takes the words of a mark.
    pub(super) fn read<'a>(role: Role, words: &mut impl Iterator<Item = &'a str>) -> Option<Self> {
        let machine = match words.next()? {
            EMPTY_REPLICA => return (role == Role::Master).then_some(Self::EmptyReplica),
            id => Id::from(id),
        };
        let configuration = match words.next()? {
            UNKNOWN_CONFIGURATION => MarkedConfiguration::Unknown,
            ADOPTED_CONFIGURATION => MarkedConfiguration::Adopted,
            digest => MarkedConfiguration::Digest(digest.to_owned()),
        };
        Some(match role {
            Role::Master => {
                let masters = words.next()?.parse().ok()?;
                let services = words.next().map(|digests| digests.split('.').map(str::to_owned).collect());
                Self::Master { machine, configuration, masters, services }
            }
            Role::Agent => Self::Agent { machine, configuration, info: words.next().map(str::to_owned) },
        })
    }

    /// Returns the mark with an unknown configuration. It is written while the node is reconfigured, so that a later run sets
    /// the node up again.
    pub(crate) fn reconfiguring(&self) -> Self {
        let mut mark = self.clone();
        if let Self::Master { configuration, .. } | Self::Agent { configuration, .. } = &mut mark {
            *configuration = MarkedConfiguration::Unknown;
        }
        mark
    }

    pub(super) fn machine(&self) -> Option<&Id> {
        match self {
            Self::EmptyReplica => None,
            Self::Master { machine, .. } | Self::Agent { machine, .. } => Some(machine),
        }
    }

    fn configuration(&self) -> Option<&MarkedConfiguration> {
        match self {
            Self::EmptyReplica => None,
            Self::Master { configuration, .. } | Self::Agent { configuration, .. } => Some(configuration),
        }
    }

    /// Returns true if this machine was set up.
    pub(crate) fn is_of(&self, machine: &Id) -> bool {
        self.machine() == Some(machine)
    }

    pub(crate) fn is_empty_replica(&self) -> bool {
        *self == Self::EmptyReplica
    }

    pub(crate) fn is_adopted(&self) -> bool {
        self.configuration() == Some(&MarkedConfiguration::Adopted)
    }

    pub fn is_reconfiguring(&self) -> bool {
        self.configuration() == Some(&MarkedConfiguration::Unknown)
    }

    /// Returns the number of masters that a master knows.
    pub(crate) fn masters(&self) -> Option<u16> {
        if let Self::Master { masters, .. } = self { Some(*masters) } else { None }
    }

    /// Returns the digests of a master's services, if they are known.
    pub(crate) fn service_digests(&self) -> Option<&[String]> {
        if let Self::Master { services, .. } = self { services.as_deref() } else { None }
    }
}

impl fmt::Display for SetUpMark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::EmptyReplica => f.write_str(EMPTY_REPLICA),
            Self::Master { machine, configuration, masters, services } => {
                write!(f, "{machine} {configuration} {masters}")?;
                services.as_ref().map_or(Ok(()), |digests| write!(f, " {}", digests.join(".")))
            }
            Self::Agent { machine, configuration, info } => {
                write!(f, "{machine} {configuration}")?;
                info.as_ref().map_or(Ok(()), |info| write!(f, " {info}"))
            }
        }
    }
}

impl fmt::Display for MarkedConfiguration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Digest(digest) => digest,
            Self::Unknown => UNKNOWN_CONFIGURATION,
            Self::Adopted => ADOPTED_CONFIGURATION,
        })
    }
}
