//! Adoption of a running cluster that Terraform or somebody else made.
//!
//! ```text
//! Observed ───────────┐
//! Desired ────────────┼─▶ Proposal::of() ──▶ Proposal ──(host keys)──▶ planner::plan_adoption()
//! Terraform's state ──┘
//! ```
//!
//! Only tags of the network are written. Machines, rules and addresses stay as they are.

mod addresses;
mod disks;
mod host_keys;
mod numbering;
mod obstacle;
pub mod proposal;
mod roles;
mod terraform_state;

pub use self::{
    host_keys::{GivenHostKey, InvalidGivenHostKey, KnownHosts, fits_into_tag},
    proposal::{Difference, ProposedNode},
    terraform_state::{Instance, StateError, TerraformState},
};
