//! A profile of cloudmonkey. `mesostack.toml` names it, so that its address and its keys stay where they are.

use std::path::Path;

use cloudstack::credentials;

use super::proposal::Proposal;

/// Checks that a profile has keys, and proposes it.
///
/// # Errors
/// The file cannot be read, or has no such profile with keys.
pub fn import_cmk(config: &Path, profile: &str) -> Result<Proposal, credentials::Error> {
    credentials::cmk_profile(config, Some(profile))?;
    let mut proposal = Proposal::default();
    proposal.set("cloud.profile", profile);
    Ok(proposal)
}
