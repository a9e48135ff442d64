//! Variables of the original mesostack. They count where its resources do not say more.

use std::path::Path;

use super::{machines::host_label, module::Evaluated};
use crate::{
    evaluation::Setting, explain::propose_text, paths::absolute, proposal::Proposal, secrets::keep_keys,
    variables::Environment,
};

const TEXTS: &[(&str, &str)] = &[
    ("cs_api_url", "cloud.api_url"),
    ("cs_zone", "cloud.zone"),
    ("cs_key_name", "access.key_pair"),
    ("cs_ssh_user", "access.user"),
    ("cs_network_name", "network.name"),
    ("cs_nw_cidr_block", "network.range"),
    ("cs_image", "image.name"),
    ("master_instance_type", "cluster.master_offering"),
    ("slave_instance_type", "cluster.agent_offering"),
];

const NUMBERS: &[(&str, &str)] = &[
    ("num_masters", "cluster.masters"),
    ("num_slaves", "cluster.agents"),
    ("master_instance_ip_start", "cluster.first_master"),
    ("master_ssh_port_start", "access.first_master_port"),
    ("slave_ssh_port_start", "access.first_agent_port"),
];

/// Proposes values of variables for keys that have none yet.
pub(super) fn propose(
    evaluated: &Evaluated,
    folder: &Path,
    environment: Environment<'_>,
    proposal: &mut Proposal,
) {
    let named = |name: &str| evaluated.variables.iter().find(|variable| variable.name == name);
    // The address, the profile and the keys of a provider belong together.
    let is_of_cloud =
        |name: &&str| evaluated.providers.iter().any(|provider| provider.setting(&[*name]).is_some());
    let has_provider = ["api_key", "api_url", "profile", "secret_key"].iter().any(is_of_cloud);
    for (name, key) in TEXTS.iter().filter(|(_, key)| !has_provider || *key != "cloud.api_url") {
        if let Some(variable) = named(name)
            && proposal.get(key).is_none()
        {
            propose_text(variable, key, proposal);
        }
    }
    for (name, key) in NUMBERS {
        let number = named(name).and_then(|variable| Some((variable, variable.whole()?)));
        if let Some((variable, number)) = number
            && proposal.get(key).is_none()
        {
            proposal.add(key, number, &variable.place);
        }
    }
    let text = |name: &str| named(name).and_then(|variable| Some((variable, variable.text()?)));
    if let Some((variable, path)) = text("cs_ssh_private_key_file")
        && proposal.get("access.private_key").is_none()
    {
        proposal.add("access.private_key", absolute(&path, folder), &variable.place);
    }
    let name = text("cs_instance_basename").and_then(|(variable, name)| Some((variable, host_label(&name)?)));
    if let Some((variable, name)) = name
        && proposal.get("cluster.name").is_none()
    {
        proposal.add("cluster.name", name, &variable.place);
    }
    let secret = |name: &str| named(name).and_then(Setting::text);
    if let (Some((variable, key)), Some(secret)) = (text("cs_api_key"), secret("cs_secret_key")) {
        if has_provider {
            proposal.hide(&key);
            proposal.hide(&secret);
            return;
        }
        keep_keys(&key, &secret, &variable.place, environment, proposal);
    }
}
