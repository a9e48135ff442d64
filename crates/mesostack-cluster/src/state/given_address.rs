//! The public address that the file gives, while the cluster does not have it.

use cloudstack::Id;

/// The state of the given address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GivenAddress {
    /// No account has the address.
    Free(Id),
    /// The account has reserved the address.
    Reserved(Id),
    /// A network that a destroyed cluster of this name has left has the address.
    InLeftNetwork {
        /// Id of the address.
        id: Id,
        /// True while the network's router runs. CloudStack does not release its source NAT address then.
        has_router: bool,
    },
    /// Another network of the account has the address; the text is its name.
    InOtherNetwork(String),
    /// Another account has the address, or the zone does not.
    Unavailable,
}

impl GivenAddress {
    /// Returns true if the address counts against the account's limit already.
    pub(crate) fn is_in_account(&self) -> bool {
        !matches!(self, Self::Free(_) | Self::Unavailable)
    }
}
