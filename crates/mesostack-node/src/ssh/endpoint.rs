//! The address and the host key of a node.

use std::{net::Ipv4Addr, sync::Arc};

use mesostack_config::Node;
use remote::HostKey;

/// Address and host key of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeEndpoint {
    /// The node. Its `ssh_port`, if set, is forwarded to it from the public address.
    pub node: Node,
    /// Public address of the cluster. In a shared network, it is the address of the node's machine, and 0.0.0.0 without a machine.
    pub public_address: Ipv4Addr,
    /// Expected host key.
    pub host_key: HostKey,
    /// Masters of an agent. They are asked for its health, and any of them leads to it if it has no port of its own.
    pub masters: Arc<[NodeEndpoint]>,
}
