//! The client of ZooKeeper's protocol: requests and replies on a connection to one server. This crate is internal.
//!
//! The published clients open their own TCP connections. This client works over any stream, such as SSH. The client knows
//! no addresses and no time: callers connect, set deadlines, and decide whether a session outlives its connection.

#![allow(missing_debug_implementations, reason = "requests and replies can contain passwords")]

mod connection;
mod message;
mod record;

pub use connection::{Connection, SessionInfo};
pub use message::{AUTHENTICATION, Acl, CreateMode, NO_NODE, PING, Reply, Request, WATCH_EVENT};
