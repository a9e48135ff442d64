//! The cluster's network among those of the files.

use super::{number, read};
use crate::tests::{assert_remark, terraform};

const NETWORKS: &str = "resource \"cloudstack_network\" \"dmz\" {\n  name = \"dmz\"\n  cidr = \"10.1.0.0/24\"\n  zone = \"z1\"\n  project = \"shop\"\n}\n\
                        resource \"cloudstack_network\" \"inner\" {\n  name = \"inner\"\n  cidr = \"10.2.0.0/24\"\n  zone = \"z2\"\n}\n";

fn agent(network: &str) -> String {
    format!(
        "resource \"cloudstack_instance\" \"agent\" {{\n  {network}\n  name = \"lab-agent\"\n  ip_address = \"10.2.0.9\"\n}}\n"
    )
}

#[test]
fn the_network_is_the_one_that_the_machines_name() {
    for network in [
        "network_id = cloudstack_network.inner.id",
        "network = \"${cloudstack_network.inner.id}\"",
        "network = \"inner\"",
    ] {
        let proposal = read(&format!("{NETWORKS}{}", agent(network)), &[]);
        let values = ["network.name", "network.range", "cloud.zone", "cloud.project"];
        let values = values.map(|key| proposal.text(key));
        assert_eq!(values, [Some("inner"), Some("10.2.0.0/24"), Some("z2"), None], "{network}");
        assert_eq!(number(&proposal, "cluster.first_agent"), Some(9));
        assert_remark(&proposal, "network dmz: the cluster's machines are not in it");
    }
}

#[test]
fn nothing_is_taken_from_networks_of_others() {
    for network in ["network_id = \"c1a0b2d4-1111\"", "network = \"office\"", "network_id = data.x.y.id"] {
        let proposal = read(&format!("{NETWORKS}{}", agent(network)), &[]);
        for key in ["network.name", "network.range", "cloud.zone", "cloud.project", "cluster.first_agent"] {
            assert_eq!(proposal.get(key), None, "{network}: {key}");
        }
        assert_remark(&proposal, "no network of the files is known to be that of the machines");
        assert_remark(&proposal, "--set cluster.first_agent=… sets it");
    }
    // Nothing says which of them it is.
    let unclear = read(NETWORKS, &[]);
    assert_eq!(unclear.text("network.name"), None);
    assert_remark(&unclear, "the machines do not say which of the networks is theirs");
}

#[test]
fn networks_of_the_same_module_are_told_apart() {
    let net = "variable \"name\" {}\nresource \"cloudstack_network\" \"n\" {\n  name = var.name\n}\noutput \"id\" { value = cloudstack_network.n.id }\n";
    let main = format!(
        "module \"a\" {{\n  source = \"./net\"\n  name = \"dmz\"\n}}\nmodule \"b\" {{\n  source = \"./net\"\n  name = \"lab\"\n}}\n{}",
        agent("network_id = module.b.id")
    );
    let proposal = terraform(&[("main.tf", &main), ("net/main.tf", net)]);
    assert_eq!(proposal.text("network.name"), Some("lab"));
}
