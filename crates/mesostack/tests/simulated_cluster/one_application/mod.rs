//! `mesostack restore --app`. `disks`, `marathon` and `agents` are the model, and `shop` is the cluster that the tests start from.

mod agents;
pub(crate) mod disks;
mod kills;
pub(crate) mod marathon;
mod refusals;
mod restores;
mod rotation;
mod shop;
