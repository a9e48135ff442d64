//! The names of units and folders, as variables for scripts that concern several services.

use crate::{
    data::{shell::Script, unit::Unit},
    services::{
        scheduler::{self, EARLIER_FOLDER, RESTORED_FILE},
        upkeep,
    },
};

/// Returns the start of a restore's script, with the variables for the programs that have to see the restored data before Marathon.
pub fn restore_variables() -> Script {
    Script::default().variables(&[
        ("RESTORED_FILE", RESTORED_FILE),
        ("SCHEDULER_FOLDER", scheduler::PROGRAM.folder),
        ("EARLIER_SCHEDULER_FOLDER", EARLIER_FOLDER),
        ("UPKEEP_FOLDER", upkeep::FOLDER),
        ("CHANGES_CURSOR_FILE", upkeep::CHANGES_CURSOR_FILE),
    ])
}

/// Returns the start of a script with the names of a master's units as variables.
pub fn daemon_variables() -> Script {
    let units = [("ZOOKEEPER", Unit::ZooKeeper), ("MASTER", Unit::MesosMaster), ("MARATHON", Unit::Marathon)];
    Script::default().variables(&units.map(|(variable, unit)| (variable, unit.name())))
}
