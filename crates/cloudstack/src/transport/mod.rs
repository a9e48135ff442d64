//! Transports. A [`Transport`] sends one signed request and returns one reply without reading it. The client decodes
//! replies and decides about retries.
//!
//! [`HttpTransport`] is the usual one. Other transports call a server in the same process, or return prepared replies in tests.

mod certificates;
mod http;
mod obstruction;
mod proxy;
pub(crate) mod redirect;
mod request;

pub use http::{BuildError, HttpSettings, HttpTransport};
pub use obstruction::Obstruction;
pub use proxy::{Proxy, is_loopback};
pub use request::{Method, RawReply, SignedRequest, Transport};
