//! Options of Packer's CloudStack builder, and the keys of `mesostack.toml` that replace them.

use std::path::Path;

use super::text_template::without_moments;
use crate::{
    evaluation::Record,
    explain::{as_disk_size, explain_others, propose_setting, propose_text},
    paths::absolute,
    proposal::Proposal,
    ranges::propose_ranges,
    secrets::take_keys,
    variables::Environment,
};

/// Texts that become texts: names of the option, old and new, and the key.
const NAMES: &[(&[&str], &str)] = &[
    (&["api_url"], "cloud.api_url"),
    (&["zone", "zone_id"], "cloud.zone"),
    (&["project", "project_id"], "cloud.project"),
    (&["source_template", "template_id"], "image.base"),
    (&["service_offering", "service_offering_id"], "image.offering"),
    (&["network", "network_id", "network_ids"], "image.network"),
    (&["ssh_username"], "image.user"),
    (&["ssh_keypair_name"], "access.key_pair"),
];

/// Options that are covered, or that mean nothing here.
const COVERED: &[&str] = &[
    "api_key",
    "async_timeout",
    "cidr_list",
    "communicator",
    "disk_size",
    "expunge",
    "hypervisor",
    "instance_display_name",
    "instance_name",
    "name",
    "secret_key",
    "ssh_agent_auth",
    "ssh_handshake_attempts",
    "ssh_port",
    "ssh_private_key_file",
    "ssh_pty",
    "ssh_timeout",
    "ssh_wait_timeout",
    "state_timeout",
    "template_display_text",
    "template_name",
    "template_os",
    "template_os_id",
    "temporary_keypair_name",
    "type",
    "use_local_ip_address",
];

/// Options that are not carried over, and why.
const REASONS: &[(&str, &str)] = &[
    ("create_security_group", GROUP),
    ("disk_offering", DISK),
    ("disk_offering_id", DISK),
    ("http_get_only", "keys and user-data are always sent in the body of a request"),
    ("prevent_firewall_changes", "the build opens SSH for `access.allow` only, and closes it again"),
    ("public_ip_address", ADDRESS),
    ("public_port", ADDRESS),
    ("security_groups", GROUP),
    ("source_iso", "images are built from a template with cloud-init: `image.base`"),
    ("ssh_password", "SSH uses keys only: `access.private_key`"),
    ("ssl_no_verify", "the certificate of the API is checked: name its authority in `cloud.ca_file`"),
    ("tags", "mesostack has its own tags on what it makes"),
    ("template_featured", SHARING),
    ("template_public", SHARING),
    ("template_password_enabled", "nodes have no passwords"),
    ("user_data", USER_DATA),
    ("user_data_file", USER_DATA),
];
const ADDRESS: &str = "the build has a temporary address and port";
const DISK: &str = "the build machine has only a root disk, of the size in `image.root_disk`";
const GROUP: &str = "the build has a temporary security group, which admits SSH from `access.allow`";
const SHARING: &str = "the image belongs to your account; share it in the user interface of CloudStack";
const USER_DATA: &str = "mesostack writes the user-data of the build machine itself";

/// Adds what a builder says to the proposal.
pub(super) fn propose(builder: &Record, environment: Environment<'_>, proposal: &mut Proposal) {
    take_keys(builder, environment, proposal);
    for (options, key) in NAMES {
        propose_setting(builder, options, key, proposal);
    }
    propose_name(builder, proposal);
    if let Some(size) = builder.setting(&["disk_size"]).and_then(as_disk_size) {
        propose_text(&size, "image.root_disk", proposal);
    }
    // With the default access, a build in a shared network uses the machine's own address, and has its own security group.
    let has_groups = builder.setting(&["security_groups"]).is_some()
        || builder.setting(&["create_security_group"]).is_some_and(|creates| creates.is_true());
    if let Some(local) =
        builder.setting(&["use_local_ip_address"]).filter(|local| local.is_true() && !has_groups)
    {
        proposal.add("image.access", "guest", &local.place);
    }
    if let Some(setting) = builder.setting(&["ssh_private_key_file"])
        && let Some(path) = setting.path()
    {
        // Packer starts at the current folder. The template's own one is right if Packer was run there.
        let folder = if Path::new(&path).is_file() { None } else { Path::new(&*setting.place.file).parent() };
        let path = absolute(&path, folder.unwrap_or(Path::new("")));
        proposal.add("access.private_key", path, &setting.place);
    }
    if let Some(setting) = builder.setting(&["cidr_list"]) {
        propose_ranges(&[setting], proposal);
    }
    let names = NAMES.iter().flat_map(|(options, _)| options.iter().copied());
    let covered = names.chain(COVERED.iter().copied()).collect::<Vec<_>>();
    explain_others(builder, &covered, REASONS, proposal);
}

fn propose_name(builder: &Record, proposal: &mut Proposal) {
    let Some(setting) = builder.setting(&["template_name"]) else { return };
    let Some(name) = setting.text() else { return propose_text(setting, "image.name", proposal) };
    let constant = without_moments(&name);
    if constant != name {
        let text = "template_name: without its time or random part; of several images with a name, the newest is used";
        proposal.remark(Some(&setting.place), text);
    }
    if !constant.is_empty() {
        proposal.add("image.name", constant, &setting.place);
    }
}

/// Says what replaces a provisioner or a post-processor.
pub(super) fn explain_step(step: &Record, proposal: &mut Proposal) {
    let kind = step.labels.first().map(String::as_str).unwrap_or_default();
    let reason = match (step.kind.as_str(), kind) {
        ("provisioner", _) => {
            "`mesostack image build` installs ZooKeeper, Mesos and Marathon itself; own scripts go into `image.scripts`, packages \
             into `image.install`, files into `image.files`"
        }
        (_, "manifest") => "`mesostack image list --json` has the builds with their packages",
        _ => "`mesostack image build` ends with the template",
    };
    proposal.remark(Some(&step.place), format!("{} \"{kind}\": {reason}", step.kind));
}
