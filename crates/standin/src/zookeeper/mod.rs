//! The use of a real ZooKeeper: its URL, sessions, and groups of ephemeral nodes for elections.

mod client;
mod group;
mod session;
mod url;

pub(crate) use self::group::{Group, Member, leader};
pub(crate) use self::session::{Session, SessionLost};
pub(crate) use self::url::Ensemble;
