//! The warnings that follow the remarks of a finished plan. They are about the run that shows the plan.

use std::{fmt, net::Ipv4Addr};

use mesostack_cluster::lease::{self, HeldLease};

/// A warning of a command about its plan.
#[derive(Clone, Debug)]
pub(crate) enum Warning {
    /// The plan has harms that a person may confirm.
    OutdatedFile {
        /// The indented lines of the steps, each after a line break.
        harmful_steps: String,
    },
    /// The plan removes the SSH key of this run from the nodes.
    KeyLockedOut,
    /// The plan closes the ports for the address of this run.
    AddressLockedOut { address: Ipv4Addr },
    /// The plan narrows the nodes' own firewalls, and this run does not know whether it keeps its access.
    AccessUnknown,
    /// Another run has the lease.
    OtherRun(HeldLease),
}

impl Warning {
    /// The cause of [`Self::AccessUnknown`], for which a change is refused.
    pub(crate) const ACCESS_UNKNOWN: &str =
        "the plan removes networks from the nodes' firewalls, and no master answers this computer";
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OutdatedFile { harmful_steps } => write!(
                f,
                "! mesostack.toml may be outdated. With --yes, the command would refuse these changes:{harmful_steps}"
            ),
            Self::KeyLockedOut => {
                f.write_str("after this, the nodes refuse your SSH key: access.operators does not list it")
            }
            Self::AddressLockedOut { address } => write!(
                f,
                "after this, the cluster cannot be reached from here: access.allow does not include {address}, \
                 the address of this run"
            ),
            Self::AccessUnknown => write!(
                f,
                "{}. Apply the plan from a computer that both the present and the new `access.allow` admit",
                Self::ACCESS_UNKNOWN
            ),
            Self::OtherRun(held) => write!(
                f,
                "{} (process {}) has been working on this cluster since {}; the plan can change",
                held.holder.name,
                held.holder.process,
                lease::format_time(held.since)
            ),
        }
    }
}
