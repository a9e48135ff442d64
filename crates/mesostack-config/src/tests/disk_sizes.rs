//! Sizes of disks in the file.

use super::*;

#[test]
fn a_group_has_its_own_disks_or_those_of_all_agents() {
    let cluster = accepted(&format!(
        "{MINIMAL}[cluster]\nagent_root_disk = '40GB'\nagent_data_disk = '100GB'\n\
         [[cluster.group]]\nname = 'a'\nagents = 1\nroot_disk = '65536GB'\n\
         [[cluster.group]]\nname = 'b'\nagents = 1\ndata_disk = '1GB'\n"
    ))
    .spec
    .cluster;
    let disks = |group| {
        [cluster.agent_root_disk_of(group), cluster.agent_data_disk_of(group)]
            .map(|(path, size)| format!("{path} {}", size.expect("a size")))
    };
    assert_eq!(disks(None), ["cluster.agent_root_disk 40GB", "cluster.agent_data_disk 100GB"]);
    assert_eq!(disks(Some("a")), ["cluster.group.a.root_disk 65536GB", "cluster.agent_data_disk 100GB"]);
    assert_eq!(disks(Some("b")), ["cluster.agent_root_disk 40GB", "cluster.group.b.data_disk 1GB"]);
}

#[test]
fn disks_memory_and_heaps_take_the_same_spellings() {
    for size in ["512G", "512gb", "512 GB", "512 GiB", "512Gi", "0.5TB", "0.5t", "524288MB"] {
        let spec = accepted(&format!(
            "{MINIMAL}[cluster]\nagent_data_disk = '{size}'\nmaster_memory = '{size}'\n[heap]\nmarathon = '{size}'\n"
        ))
        .spec;
        assert_eq!(spec.cluster.agent_data_disk.map(|disk| disk.gib()), Some(512), "{size}");
        assert_eq!(
            [spec.cluster.master_size.memory_mib, spec.daemons.marathon_heap],
            [Some(524_288); 2],
            "{size}"
        );
    }
}

#[test]
fn a_group_can_do_without_the_data_disks_of_the_other_agents() {
    for none in ["'none'", "'None'", "false", "0", "'0GB'"] {
        let cluster = accepted(&format!(
            "{MINIMAL}[cluster]\nagent_data_disk = '100GB'\n[[cluster.group]]\nname = 'a'\nagents = 1\ndata_disk = {none}\n"
        ))
        .spec
        .cluster;
        assert_eq!(cluster.agent_data_disk_of(Some("a")).1, None, "{none}");
        assert!(cluster.agent_data_disk_of(None).1.is_some());
    }
}

#[test]
fn a_wrong_size_is_refused_with_the_spelling_that_was_probably_meant() {
    let spelling = "whole number of gigabytes";
    let range = "from 1GB to 65536GB";
    let unclear = "or remove the key";
    for (value, message, help) in [
        ("'40'", spelling, "write \"40GB\""),
        ("'0.5GB'", spelling, "write \"1GB\""),
        ("'2500MiB'", spelling, "write \"3GB\""),
        ("40", "a size in quotes", "write \"40GB\""),
        ("true", "a size in quotes", unclear),
        ("'40B'", spelling, unclear),
        ("'-4GB'", spelling, unclear),
        ("'GB'", spelling, unclear),
        ("''", spelling, unclear),
        ("'0GB'", range, unclear),
        ("'65537GB'", range, unclear),
        ("'99999999999999999999999GB'", range, unclear),
    ] {
        let text = with(&[&format!("image: root_disk = {value}")]);
        refused(&text, message, "root_disk");
        let given = parse(&text).expect_err("refused").problems()[0].help.clone().unwrap_or_default();
        assert!(given.contains(help), "{value}: {given}");
    }
}
