//! Plain data and small rules that several layers share. Nothing here creates a node's files or reaches a node.

pub(crate) mod facts;
pub(crate) mod gateway;
pub(crate) mod host_names;
pub(crate) mod jobs;
pub mod marathon_definition;
pub(crate) mod one_line;
pub(crate) mod paths;
pub(crate) mod peers;
pub(crate) mod ports;
pub(crate) mod repository;
pub(crate) mod roles;
pub(crate) mod schedules;
pub(crate) mod shell;
pub(crate) mod task_use;
pub(crate) mod teams;
pub(crate) mod unit;
pub(crate) mod volume_changes;
pub mod volume_placement;
pub(crate) mod znodes;
pub(crate) mod zookeeper_servers;
