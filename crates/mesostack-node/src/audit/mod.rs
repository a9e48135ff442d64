//! The checks of `mesostack audit`: what a node lets others do. Scripts collect facts, and pure functions judge them.

pub(crate) mod facts;
pub(crate) mod measures;
pub(crate) mod mesos_ports;
pub(crate) mod origin;
pub(crate) mod root_access;
pub(crate) mod script;
pub(crate) mod shared_network;
pub(crate) mod teams;
pub(crate) mod updates;
pub(crate) mod user_data;
