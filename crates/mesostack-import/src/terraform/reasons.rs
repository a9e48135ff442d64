//! Says what of Terraform's configuration is not carried over, and why.

use super::module::Evaluated;
use crate::{evaluation::Record, explain::explain_others, proposal::Proposal, syntax::Body};

/// Attributes that Terraform itself reads or gives.
const OF_TERRAFORM: &[&str] = &["count", "depends_on", "for_each", "id", "provider"];

const MACHINE: &[&str] = &[
    "affinity_group_ids",
    "affinity_group_names",
    "details",
    "disk_offering",
    "display_name",
    "expunge",
    "ip_address",
    "ipaddress",
    "keypair",
    "keypairs",
    "name",
    "network",
    "network_id",
    "project",
    "root_disk_size",
    "service_offering",
    "start_vm",
    "template",
    "zone",
];
const MACHINE_REASONS: &[(&str, &str)] = &[
    ("group", "mesostack finds its machines by their network"),
    (
        "override_disk_offering",
        "`cluster.master_root_disk` and `cluster.agent_root_disk` set the size of root disks",
    ),
    ("security_group_ids", "in a shared network with security groups, the cluster has a group of its own"),
    ("security_group_names", "in a shared network with security groups, the cluster has a group of its own"),
    ("tags", "mesostack has its own tags on what it makes"),
    ("user_data", "mesostack writes the user-data of the nodes itself"),
];

const NETWORK: &[&str] = &[
    "acl_id",
    "aclid",
    "cidr",
    "display_text",
    "gateway",
    "name",
    "network_offering",
    "project",
    "source_nat_ip",
    "vpc",
    "vpc_id",
    "zone",
];
const NETWORK_REASONS: &[(&str, &str)] =
    &[("endip", RANGE), ("startip", RANGE), ("tags", "mesostack has its own tags on what it makes")];
const RANGE: &str = "`cluster.first_master` and `cluster.first_agent` set the addresses";

/// Resources that mesostack makes itself.
const COVERED: &[&str] = &[
    "cloudstack_affinity_group",
    "cloudstack_attach_volume",
    "cloudstack_disk",
    "cloudstack_egress_firewall",
    "cloudstack_firewall",
    "cloudstack_network_acl",
    "cloudstack_network_acl_rule",
    "cloudstack_network_acl_ruleset",
    "cloudstack_port_forward",
    "cloudstack_security_group",
    "cloudstack_security_group_rule",
    "cloudstack_vpc",
    "cloudstack_ssh_keypair",
];

/// Adds a remark for each part that is not carried over.
pub(super) fn explain(evaluated: &Evaluated, body: &Body, proposal: &mut Proposal) {
    for record in evaluated.records() {
        explain_resource(record, proposal);
        for provisioner in record.all_blocks("provisioner") {
            let kind = provisioner.labels.first().map(String::as_str).unwrap_or_default();
            let text = format!(
                "provisioner \"{kind}\": `mesostack apply` sets up ZooKeeper, Mesos and Marathon itself"
            );
            proposal.remark(Some(&provisioner.place), text);
        }
    }
    for provider in &evaluated.providers {
        let covered = ["alias", "api_key", "api_url", "profile", "secret_key", "version"];
        let reasons = [
            (
                "config",
                "profiles are read from ~/.cmk/config: copy this one there, and name it in `cloud.profile`",
            ),
            ("http_get_only", "keys and user-data are always sent in the body of a request"),
            ("timeout", "[deadlines] has a limit for each kind of step"),
        ];
        explain_others(provider, &covered, &reasons, proposal);
    }
    for output in body.blocks("output") {
        let text = format!("output \"{}\": `mesostack output` prints the addresses", output.label(0));
        proposal.remark(Some(&output.place), text);
    }
    for backend in body.blocks("terraform").flat_map(|block| block.body.blocks("backend")) {
        proposal.remark(Some(&backend.place), "backend: there is no state file; the cloud is the state");
    }
    for call in body.blocks("module") {
        let source = call.body.value("source").map(|source| source.expression);
        if !matches!(source, Some(hcl::Expression::String(source)) if source.starts_with('.')) {
            let text =
                format!("module \"{}\": not in this folder, so only its arguments are read", call.label(0));
            proposal.remark(Some(&call.place), text);
        }
    }
}

fn explain_resource(record: &Record, proposal: &mut Proposal) {
    let name = record.labels.get(1).map(String::as_str).unwrap_or_default();
    match record.kind.as_str() {
        "cloudstack_instance" => {
            explain_others(record, &[MACHINE, OF_TERRAFORM].concat(), MACHINE_REASONS, proposal);
        }
        "cloudstack_network" => {
            explain_others(record, &[NETWORK, OF_TERRAFORM].concat(), NETWORK_REASONS, proposal);
        }
        "cloudstack_ipaddress"
            if record
                .text(&["ip_address"])
                .is_some_and(|it| proposal.text("network.public_address") == Some(&it)) => {}
        "cloudstack_ipaddress" => {
            let text =
                "the cluster gets another public address, that of its network; `mesostack output` prints it";
            proposal.remark(Some(&record.place), text);
        }
        "cloudstack_loadbalancer_rule" => {
            let text = "mesostack balances the ports 5050 and 8080 itself, and no others";
            proposal.remark(Some(&record.place), text);
        }
        kind if COVERED.contains(&kind) => {
            for blocks in &record.unread {
                let reason = blocks.value.as_ref().err().map(String::as_str).unwrap_or_default();
                let text = format!("{reason}, so the `{}` blocks are not read", blocks.name);
                proposal.remark(Some(&blocks.place), text);
            }
        }
        kind => {
            let text = format!("{kind} \"{name}\": not a part of the cluster; keep it in Terraform");
            proposal.remark(Some(&record.place), text);
        }
    }
}
