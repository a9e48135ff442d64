//! The cloud that files name: its address, a profile or keys. They belong together.

use super::proposal::Proposal;

/// Leaves out what Packer's files say about the cloud if Terraform's can mean another one.
pub(super) fn keep_one(packer: &mut Proposal, terraform: &Proposal) {
    let address =
        |proposal: &Proposal| Some(proposal.text("cloud.api_url")?.trim_end_matches('/').to_owned());
    let has_profile = terraform.get("cloud.profile").is_some();
    if address(terraform).is_none() && !has_profile && terraform.api_keys.is_none() {
        return;
    }
    let is_same = !has_profile && address(terraform).is_some() && address(terraform) == address(packer);
    if is_same && terraform.api_keys.is_none() {
        return;
    }
    let has_keys = packer.api_keys.take().is_some();
    if has_keys {
        packer.forget_missing("cloud.profile");
    }
    let removed_url = packer.remove("cloud.api_url");
    if !is_same && let Some(url) = removed_url {
        let text = "api_url: not used, because Terraform's files name another cloud";
        packer.remark(url.origin.as_ref(), text);
    } else if has_keys && !is_same {
        packer.remark(
            None,
            "API keys of Packer's files are not used, because Terraform's files can name another cloud",
        );
    }
}
