//! Networks that could reach the cluster, and the keys for its machines.

use super::{assert_allow, read};
use crate::{Proposal, tests::assert_remark};

const ADDRESSES: &str = "resource \"cloudstack_ipaddress\" \"shop\" {}\nresource \"cloudstack_ipaddress\" \"lab\" {}\n\
                         resource \"cloudstack_instance\" \"db\" {\n  name = \"db\"\n}\n";
/// SSH to a machine of the cluster.
const FORWARD: &str = "resource \"cloudstack_port_forward\" \"a\" {\n  ip_address_id = cloudstack_ipaddress.lab.id\n  forward {\n    \
                       private_port = 22\n    public_port = 1222\n    virtual_machine_id = cloudstack_instance.master[0].id\n  }\n}\n";
/// Another machine with an address of its own.
const NAT: &str = "resource \"cloudstack_static_nat\" \"a\" {\n  ip_address_id = cloudstack_ipaddress.shop.id\n  \
                   virtual_machine_id = cloudstack_instance.db.id\n}\n";

/// Returns a firewall rule for an address.
fn rule(address: &str, protocol: &str, network: &str, ports: &str) -> String {
    format!(
        "resource \"cloudstack_firewall\" \"{address}\" {{\n  ip_address_id = cloudstack_ipaddress.{address}.id\n  rule {{\n    \
         protocol = \"{protocol}\"\n    cidr_list = [\"{network}\"]\n    ports = [{ports}]\n  }}\n}}\n"
    )
}

fn with_addresses(text: &[&str]) -> Proposal {
    read(&format!("{ADDRESSES}{}", text.concat()), &[])
}

#[test]
fn only_rules_on_the_address_of_the_cluster_count() {
    let shop = rule("shop", "tcp", "198.51.100.0/24", "22, 1222");
    let lab = rule("lab", "tcp", "203.0.113.0/28", "22, 1222");
    for other in [FORWARD, NAT] {
        let both = with_addresses(&[other, &shop, &lab]);
        assert_allow(&both, &["203.0.113.0/28"]);
        assert_remark(&both, "rule: it is for another public address than the cluster's");
        assert_eq!(with_addresses(&[other, &shop]).get("access.allow"), None);
    }
    assert_allow(&with_addresses(&[&shop]), &["198.51.100.0/24"]);
}

#[test]
fn rules_for_other_protocols_and_for_the_interfaces_open_no_ssh() {
    let udp = with_addresses(&[&rule("lab", "udp", "198.51.100.0/24", "\"1-65535\"")]);
    assert_eq!(udp.get("access.allow"), None);
    let interfaces = with_addresses(&[&rule("lab", "TCP", "10.0.0.0/8", "5050, 8080")]);
    assert_eq!(interfaces.get("access.allow"), None);
    assert_remark(
        &interfaces,
        "port 5050, 8080: `access.allow` opens SSH too, which these networks could not use",
    );
}

#[test]
fn port_22_is_open_for_ssh_unless_another_machine_has_it() {
    let rule = rule("lab", "tcp", "203.0.113.0/28", "22");
    assert_allow(&with_addresses(&[FORWARD, &rule]), &["203.0.113.0/28"]);
    let other = FORWARD.replace("1222", "22").replace("master[0]", "db").replace("\"a\"", "\"b\"");
    assert_eq!(with_addresses(&[FORWARD, &other, &rule]).get("access.allow"), None);
}

#[test]
fn rules_for_ssh_add_up() {
    let rules =
        ["203.0.113.2/32", "203.0.113.1/32", "203.0.113.2/32"].map(|one| rule("lab", "tcp", one, "22"));
    let proposal = with_addresses(&[&rules[0], &rules[1], &rules[2]]);
    assert_allow(&proposal, &["203.0.113.2/32", "203.0.113.1/32"]);
}

#[test]
fn only_connections_of_the_machines_have_the_key() {
    let connection = |host: &str| {
        format!(
            "resource \"null_resource\" \"x\" {{\n  connection {{\n    host = {host}\n    user = \"root\"\n    private_key = file(\"/k\")\n  }}\n}}\n"
        )
    };
    for host in ["cloudstack_instance.master[0].ip_address", "cloudstack_ipaddress.lab.ip_address"] {
        let own = with_addresses(&[FORWARD, &connection(host)]);
        assert_eq!(own.text("access.private_key"), Some("/k"), "{host}");
    }
    let other = with_addresses(&[&connection("cloudstack_instance.db.ip_address")]);
    assert_eq!((other.text("access.private_key"), other.text("access.user")), (None, None));
    assert_remark(&other, "connection: it is not known to be one of the cluster's machines");
    let machine = "resource \"cloudstack_instance\" \"pg\" {\n  connection {\n    private_key = file(\"/pg\")\n  }\n}\n";
    assert_eq!(read(machine, &[]).text("access.private_key"), None);
}

#[test]
fn the_security_groups_of_the_nodes_say_who_may_use_ssh() {
    let rules = |group: &str, rules: &[&str]| {
        let rules = String::from_iter(
            rules.iter().map(|rule| format!("  rule {{\n{}\n  }}\n", rule.replace("; ", "\n"))),
        );
        format!(
            "resource \"cloudstack_security_group\" \"{group}\" {{\n  name = \"{group}\"\n}}\n\
             resource \"cloudstack_security_group_rule\" \"{group}\" {{\n  \
             security_group_id = cloudstack_security_group.{group}.id\n{rules}}}\n"
        )
    };
    let of_nodes = [
        r#"cidr_list = ["203.0.113.0/28"]; protocol = "tcp"; ports = ["22", "5050"]"#,
        r#"cidr_list = ["192.0.2.0/24"]; protocol = "all""#,
        r#"cidr_list = ["10.0.0.0/8"]; protocol = "tcp"; ports = ["2222"]"#,
        r#"cidr_list = ["10.1.0.0/16"]; protocol = "tcp"; ports = ["22"]; traffic_type = "egress""#,
        r#"user_security_group_list = ["nodes"]; protocol = "tcp"; ports = ["1-65535"]"#,
    ];
    let of_others = [r#"cidr_list = ["198.51.100.0/24"]; protocol = "tcp"; ports = ["22"]"#];
    for named in
        ["security_group_ids = [cloudstack_security_group.nodes.id]", r#"security_group_names = ["nodes"]"#]
    {
        let agent = format!(
            "resource \"cloudstack_instance\" \"agent\" {{\n  name = \"lab-agent-1\"\n  {named}\n}}\n"
        );
        let proposal = read(&[agent, rules("nodes", &of_nodes), rules("mail", &of_others)].concat(), &[]);
        assert_allow(&proposal, &["203.0.113.0/28", "192.0.2.0/24"]);
        for remark in
            ["port 2222", "is known to be in its security group", "of other groups", "all traffic out"]
        {
            assert_remark(&proposal, remark);
        }
    }
}
