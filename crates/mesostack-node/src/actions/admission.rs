//! The way back to a node whose firewall no longer admits any operator's address.
//!
//! In other networks, the API keys change the cloud's firewall. In a shared network, they read a machine's user-data, which has a
//! private key and so cannot be guessed. A datagram with a digest of that text and of the time lets its sender reach sshd for a while.
//! The time keeps a neighbour who has seen a datagram from using it for long. sshd still asks for an operator's key.
//! `shared_network/admission.py` loads the rules, so no program listens for the datagram.

use std::{net::Ipv4Addr, time::Duration};

use jiff::Timestamp;
use mesostack_config::lengthened;
use sha2::{Digest, Sha256};
use tokio::{
    net::{TcpStream, UdpSocket},
    time::timeout,
};

use crate::{data::ports::SSH_PORT, services::shared_network::TOKEN_SECONDS};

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
    socket.send_to(&token(user_data, Timestamp::now()), (machine, SSH_PORT)).await.map(drop)
}

fn token(user_data: &str, time: Timestamp) -> Vec<u8> {
    let period = time.as_second() / TOKEN_SECONDS;
    Sha256::digest(format!("{}\n{period}", user_data.trim()))[..TOKEN_SIZE].to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// test_shared_network.py has the same token.
    #[test]
    fn a_token_changes_with_the_period() {
        let at = |second| hex::encode(token("text\n", Timestamp::from_second(second).unwrap()));
        assert_eq!([at(1200), at(1799)], ["385cd2c94644f4725982c2bb6a1119c5"; 2]);
        assert_ne!(at(1800), at(1799));
    }
}
