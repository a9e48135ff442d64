//! Custom sizes, anti-affinity and the given public address.

use super::*;

#[test]
fn a_group_inherits_a_custom_size_only_with_the_offering() {
    let group =
        |name: &str, lines: &str| format!("[[cluster.group]]\nname = '{name}'\nagents = 1\n{lines}\n");
    let groups = group("a", "") + &group("b", "memory = '1.5GB'") + &group("c", "offering = 'fixed'");
    let text =
        format!("{MINIMAL}[cluster]\nagents = 0\nagent_processors = 2\nagent_memory = '4GB'\n{groups}");
    let spec = accepted(&text).spec;
    let sizes = spec.agents().into_iter().map(|agent| spec.cluster.custom_size_of(&agent));
    assert_eq!(
        sizes.map(|(prefix, size)| format!("{prefix} {size}")).collect::<Vec<_>>(),
        ["cluster.agent_ 2 processors, 4096MB", "cluster.group.b. 2 processors, 1536MB", "cluster.group.c. "]
    );
}

#[test]
fn nodes_encrypt_their_traffic_wherever_other_machines_can_be() {
    for (network, is_encrypted) in
        [("", false), ("existing = true", true), ("existing = true\nvpc = 'v'", true)]
    {
        let spec = accepted(&format!("{MINIMAL}[network]\nname = 'n'\n{network}\n")).spec;
        assert_eq!(spec.security.measures.encryption, is_encrypted, "{network}");
    }
}

#[test]
fn wrong_values_are_refused_at_their_lines() {
    for (section, key, value, what) in [
        ("cluster", "master_processors", "0", "whole number from 1"),
        ("cluster", "agent_memory", "'4096'", "a size of 32MB or more"),
        ("image", "memory", "'16MB'", "a size of 32MB or more"),
        ("cluster", "anti_affinity", "'soft'", "\"strict\", \"non-strict\", \"none\""),
        ("network", "public_address", "'203.0.113.7/32'", "is not an IPv4 address"),
    ] {
        refused(&format!("{MINIMAL}[{section}]\n{key} = {value}\n"), what, value);
    }
}
