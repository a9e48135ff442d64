//! Blocks of all spellings: as attributes, in JSON, and repeated ones.

use super::{assert_allow, number, read};
use crate::tests::{assert_remark, terraform};

fn forwards(text: &str) -> String {
    format!("resource \"cloudstack_port_forward\" \"a\" {{\n  ip_address_id = \"x\"\n{text}}}\n")
}

#[test]
fn attributes_can_stand_for_blocks() {
    let rule = "resource \"cloudstack_firewall\" \"a\" {\n  rule = {\n    cidr_list = [\"203.0.113.5\"]\n    protocol = \"tcp\"\n    ports = [22]\n  }\n}\n";
    assert_allow(&read(rule, &[]), &["203.0.113.5/32"]);
    let forward =
        "{ private_port = 22, public_port = 3100, virtual_machine_id = cloudstack_instance.master.0.id }";
    for forward in [forward.to_owned(), format!("[{forward}]")] {
        let proposal = read(&forwards(&format!("  forward = {forward}\n")), &[]);
        assert_eq!(number(&proposal, "access.first_master_port"), Some(3100), "{forward}");
    }
}

#[test]
fn dynamic_blocks_are_repeated_in_json_and_with_another_name() {
    let json = r#"{ "resource": { "cloudstack_firewall": { "f": { "dynamic": { "rule": { "for_each": ["203.0.113.9/32"],
        "content": { "protocol": "tcp", "ports": ["22"], "cidr_list": ["${rule.value}"] } } } } } } }"#;
    assert_allow(&terraform(&[("main.tf.json", json)]), &["203.0.113.9/32"]);
    let named = "  dynamic \"forward\" {\n    for_each = cloudstack_instance.master\n    iterator = it\n    content {\n      private_port = 22\n      \
                 public_port = 3300 + it.key\n      virtual_machine_id = it.value.id\n    }\n  }\n";
    assert_eq!(number(&read(&forwards(named), &[]), "access.first_master_port"), Some(3300));
}

#[test]
fn ports_that_are_not_known_are_named() {
    let port = "  forward {\n    private_port = 22\n    public_port = data.x.y\n    virtual_machine_id = cloudstack_instance.master[0].id\n  }\n";
    let unknown = read(&forwards(port), &[]);
    assert_remark(
        &unknown,
        "public_port: `data` is not known here; --set access.first_master_port=… sets it",
    );
    let repeated = "  dynamic \"forward\" {\n    for_each = data.x.y\n    content {\n      private_port = 22\n      public_port = forward.value\n    }\n  }\n";
    assert_remark(
        &read(&forwards(repeated), &[]),
        "for_each: `data` is not known here, so the `forward` blocks are not read",
    );
}
