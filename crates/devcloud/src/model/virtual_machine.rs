//! Virtual machines and their interfaces.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Key, Lease, Size, entity};
use crate::driver::{MacAddress, Password};

/// Virtual machine, from its deployment until it is expunged.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct VirtualMachine {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) account: Uuid,
    /// User who deployed it, if the user belongs to the account.
    #[serde(default)]
    pub(crate) user: Option<Uuid>,
    /// Host name.
    pub(crate) name: String,
    pub(crate) display_name: String,
    pub(crate) state: MachineState,
    pub(crate) template: Uuid,
    /// Id of the service offering.
    pub(crate) offering: Uuid,
    /// Size of the machine, if its offering does not define one.
    #[serde(default)]
    pub(crate) size: Option<Size>,
    /// Interfaces, the default one first.
    pub(crate) nics: Vec<Nic>,
    pub(crate) volume: Uuid,
    /// User-data in base64, as given.
    pub(crate) user_data: Option<String>,
    /// Names of the key pairs at deployment. The pairs may no longer exist.
    pub(crate) key_pairs: Vec<String>,
    pub(crate) public_keys: Vec<String>,
    pub(crate) affinity_groups: Vec<Uuid>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) security_groups: Vec<Uuid>,
    pub(crate) details: BTreeMap<String, String>,
    pub(crate) group: Option<String>,
    /// Attached ISOs.
    #[serde(default)]
    pub(crate) isos: Vec<Uuid>,
    /// Id of the registered user-data.
    #[serde(default)]
    pub(crate) user_data_id: Option<Uuid>,
    #[serde(default)]
    pub(crate) user_data_details: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) ha: bool,
    /// Operating system, if it differs from the template's.
    #[serde(default)]
    pub(crate) os_type: Option<Uuid>,
    /// Password that the router's password service sends, if the template supports it.
    #[serde(default)]
    pub(crate) password: Option<Password>,
    /// True if the next start of the machine answers the password.
    #[serde(default)]
    pub(crate) password_due: bool,
    pub(crate) delete_protection: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) lease: Option<Lease>,
    pub(crate) dynamically_scalable: bool,
    /// True if only root admins see the machine.
    #[serde(default)]
    pub(crate) hidden: bool,
    /// Number of the host, while the machine runs.
    pub(crate) host: Option<u32>,
    pub(crate) created: Timestamp,
    pub(crate) updated: Option<Timestamp>,
}

/// State of a machine, with CloudStack's names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum MachineState {
    Stopped,
    Starting,
    Running,
    Stopping,
    Destroyed,
    Expunging,
    Error,
}

impl MachineState {
    /// Returns true if the driver may have the machine: it runs, starts or stops.
    pub(crate) fn is_up(self) -> bool {
        matches!(self, Self::Starting | Self::Running | Self::Stopping)
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Stopped => "Stopped",
            Self::Starting => "Starting",
            Self::Running => "Running",
            Self::Stopping => "Stopping",
            Self::Destroyed => "Destroyed",
            Self::Expunging => "Expunging",
            Self::Error => "Error",
        }
    }
}

/// Interface of a machine in a guest network.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Nic {
    pub(crate) id: Uuid,
    pub(crate) network: Uuid,
    pub(crate) address: Ipv4Addr,
    pub(crate) mac: MacAddress,
    /// Secondary addresses with their ids.
    #[serde(default)]
    pub(crate) secondary: Vec<(Uuid, Ipv4Addr)>,
}

impl Nic {
    /// Returns the primary address and all secondary ones.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = Ipv4Addr> {
        std::iter::once(self.address).chain(self.secondary.iter().map(|(_, address)| *address))
    }
}

// Machines are looked up by their networks and by name.
entity!(VirtualMachine, "virtual machine", keys: |machine| {
    machine.nics.iter().map(|nic| Key::of(nic.network)).chain([Key::of(&machine.name)]).collect()
});

impl std::fmt::Debug for VirtualMachine {
    // User-data may contain private keys.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("VirtualMachine")
            .field("id", &self.id)
            .field("name", &self.name)
            .field("state", &self.state)
            .finish_non_exhaustive()
    }
}

impl VirtualMachine {
    /// Returns true if the machine's default interface is in this network. That network's router sends the
    /// password.
    pub(super) fn is_default_in(&self, network: Uuid) -> bool {
        self.nics.first().is_some_and(|nic| nic.network == network)
    }

    /// Returns the interface in this network.
    pub(crate) fn nic_in(&self, network: Uuid) -> Option<&Nic> {
        self.nics.iter().find(|nic| nic.network == network)
    }
}
