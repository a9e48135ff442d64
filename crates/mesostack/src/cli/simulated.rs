//! The error of commands that connect to nodes, in a zone whose virtual machines are simulated.

pub(crate) use mesostack::operations::{SimulatedMachines, check_machines_are_real};
