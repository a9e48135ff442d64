//! The way back to a node whose firewall no longer admits any operator's address.
//!
//! In other networks, the API keys change the cloud's firewall. In a shared network, they read a machine's user-data, which has a
//! private key and so cannot be guessed. A datagram with the digest of that text lets its sender reach sshd for a while.
//! sshd still asks for an operator's key. `shared_network/admission.py` loads the rules, so no program listens for the datagram.

use std::{net::Ipv4Addr, time::Duration};

use mesostack_config::lengthened;
use sha2::{Digest, Sha256};
use tokio::{
    net::{TcpStream, UdpSocket},
    time::timeout,
};

use crate::data::ports::SSH_PORT;

/// Mark that the packets of an admitted sender get, and that the node's firewall accepts.
pub(super) const MARK: u32 = 0x6d73_0016;
/// Number of the digest's bytes that are sent. nftables compares at most 128 bits at once.
const TOKEN_SIZE: usize = 16;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns true if a machine drops this computer's connections to SSH. A refusal has passed the firewall.
pub(crate) async fn drops_ssh(machine: Ipv4Addr) -> bool {
    timeout(lengthened(CONNECT_TIMEOUT), TcpStream::connect((machine, SSH_PORT))).await.is_err()
}

/// Sends the token of a machine that has this user-data.
pub(crate) async fn send_token(machine: Ipv4Addr, user_data: &str) -> std::io::Result<()> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).await?;
    socket.send_to(&Sha256::digest(user_data.trim())[..TOKEN_SIZE], (machine, SSH_PORT)).await.map(drop)
}
