//! SSH with host keys that are known before the first connection.
//!
//! This crate knows neither CloudStack nor Mesos.
//!
//! A [`Session`] is an authenticated connection to a [`Target`]. The caller has to know the server's
//! [`HostKey`]: a server with another key is refused before the login. One session can carry several
//! operations at the same time:
//!
//! - commands ([`Session::run`])
//! - file transfers ([`Session::deliver`])
//! - connections to addresses that the server can reach ([`Session::open_stream`])
//! - sessions with machines behind the server ([`Session::connect_through`])
//! - terminals ([`Session::interactive`])
//!
//! Every operation has a deadline, and stops when its future is dropped.
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use remote::{Command, Identity, Session, Target};
//! use tokio::time::Instant;
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let target = Target {
//!     host: "192.0.2.10".to_owned(),
//!     port: 22,
//!     user: "debian".to_owned(),
//!     host_key: std::fs::read_to_string("host_key.pub")?.parse()?,
//! };
//! let identity = Identity::load("id_ed25519".as_ref())?;
//! let deadline = Instant::now() + Duration::from_secs(30);
//! let session = Session::connect(&target, &identity, deadline).await?;
//! let output = session.run(&Command::new("uptime"), deadline, |_, _| ()).await?;
//! println!("{}", output.stdout_text());
//! # Ok(())
//! # }
//! ```

mod agent;
mod cancellable_stream;
mod command;
mod deliver;
mod error;
mod host_key;
mod identity;
mod key_error;
mod known_hosts;
mod openssh;
mod passphrase;
mod reach;
mod session;
mod stream;
mod terminal;
mod transfer;

pub use command::{Command, ExitStatus, Output, OutputStream};
pub use deliver::RemoteFile;
pub use error::Error;
pub use host_key::{HostKey, HostKeyPair, InvalidHostKey, PublicKey};
pub use identity::Identity;
pub use key_error::KeyError;
pub use known_hosts::{known_host_keys, shown_host_key, shown_host_key_through};
pub use openssh::OpenSshObstacle;
pub use passphrase::ask_passphrase;
pub use reach::{Wait, wait_until_reachable, wait_until_reachable_through};
pub use session::{Session, Target};
pub use stream::Stream;
pub use terminal::{Attachment, StandardStreams, TerminalSize, with_standard_streams};
