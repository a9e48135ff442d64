//! The nodes' public keys for WireGuard.

use sha2::{Digest, Sha256};

/// The nodes of a cluster with their public keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PeerList {
    /// Number of the list. A node takes the list with the highest number.
    pub serial: u64,
    /// A line for each node: its name, its address, and each public key after its generation and a colon.
    /// In a shared network, `machine=` and the address of the node's machine follow.
    pub lines: String,
}

impl PeerList {
    /// Returns the SHA-256 of the lines.
    pub(crate) fn digest(&self) -> String {
        hex::encode(Sha256::digest(&self.lines))
    }
}

/// Returns true if a text has the form of WireGuard's public keys.
pub fn is_public_key(text: &str) -> bool {
    let is_base64 = |c: char| c.is_ascii_alphanumeric() || "+/".contains(c);
    text.strip_suffix('=').is_some_and(|rest| rest.len() == 43 && rest.chars().all(is_base64))
}
