//! Tests of this crate with a real sshd. Each test starts its own server on loopback.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

mod commands;
mod delivery;
mod jump_hosts;
mod login;
mod server;
mod shell;

use std::time::Duration;

use remote::{Identity, Session};
use server::Server;
use tokio::time::Instant;

/// Long enough for a busy host. Successful tests do not wait for it.
fn deadline() -> Instant {
    Instant::now() + Duration::from_secs(60)
}

/// Starts a server that accepts a new key, and logs in.
async fn logged_in() -> (Server, Session) {
    let identity = Identity::generate();
    let server = Server::start(&[identity.public_openssh()]);
    let session = remote::wait_until_reachable(&server.target(), &identity, deadline()).await.unwrap();
    (server, session)
}
