//! The address of this machine, as the cloud sees it.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};

use url::Url;

#[cfg(feature = "devcloud")]
use crate::cli::commands::zone::operator_address;

/// Returns no address, since this build knows no local zones.
#[cfg(not(feature = "devcloud"))]
fn operator_address(_zone: &str, _api: &Url) -> Option<Ipv4Addr> {
    None
}

/// Returns the address with which this machine reaches the cloud. Nothing is sent, and no other server is asked.
///
/// Returns `None` if a router between the two probably replaces the address.
pub(super) async fn own_address(api: &Url, zone: &str) -> Option<Ipv4Addr> {
    let url = api.clone();
    let zone = zone.to_owned();
    let found = tokio::task::spawn_blocking(move || {
        let server = url.socket_addrs(|| None).ok()?.into_iter().find(SocketAddr::is_ipv4)?;
        if server.ip().is_loopback() {
            return operator_address(&zone, &url);
        }
        // To connect a UDP socket only chooses the way and the local address.
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
        socket.connect(server).ok()?;
        match (socket.local_addr().ok()?.ip(), server.ip()) {
            (IpAddr::V4(own), IpAddr::V4(server)) if is_private(own) == is_private(server) => Some(own),
            _ => None,
        }
    });
    found.await.ok().flatten()
}

/// Returns whether an address is of RFC 1918 or RFC 6598, which routers replace.
pub(in crate::cli) fn is_private(address: Ipv4Addr) -> bool {
    let [first, second, ..] = address.octets();
    address.is_private() || first == 100 && (64..128).contains(&second)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_that_routers_replace_are_private() {
        for (address, private) in
            [("10.0.0.1", true), ("100.64.0.1", true), ("100.128.0.1", false), ("203.0.113.1", false)]
        {
            assert_eq!(is_private(address.parse().unwrap()), private, "{address}");
        }
    }
}
