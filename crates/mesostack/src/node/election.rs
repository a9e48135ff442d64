//! Planned stops of a Mesos master, after which another one leads at once.
//!
//! Each master has a node `/mesos/json.info_N` in ZooKeeper, and the one with the lowest number leads. A master that stops
//! leaves its node behind until its session expires, which takes 10 s. The scripts here delete the node instead.

use std::collections::BTreeSet;

use super::{Script, Unit, ports::CONFIG_DIRECTORY, zookeeper};

/// Defines the function `end_master` for bash. Its argument is `stop` or `restart`. Needs root.
/// Later parts of a script can use the variables `MASTER` and `MASTER_FLAGS`.
///
/// The nodes are listed before the process ends, and deleted afterwards. So the node of a running master is never deleted.
/// Failures of ZooKeeper are ignored, since the session expires anyway.
pub(super) fn end_master_function() -> Script {
    zookeeper::client_functions()
        .variable("MASTER", Unit::MesosMaster.name())
        .variable("MASTER_FLAGS", format!("{CONFIG_DIRECTORY}/mesos-master.env"))
        .text(include_str!("scripts/end-master.sh"))
}

/// Script that restarts services. Needs root and bash.
pub fn restart_script(services: &BTreeSet<Unit>) -> String {
    end_master_function()
        .array("SERVICES", services.iter().map(|unit| unit.name()))
        .text(include_str!("scripts/restart-services.sh"))
        .into_text()
}
