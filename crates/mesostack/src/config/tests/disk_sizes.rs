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
fn a_wrong_size_is_refused_with_the_spelling_that_was_probably_meant() {
    let (spelling, range, unclear) =
        ("whole number of gigabytes", "from 1GB to 65536GB", "or remove the key");
    for (value, message, help) in [
        ("'40 GB'", spelling, "write \"40GB\""),
        ("'40gb'", spelling, "write \"40GB\""),
        ("'40Gi'", spelling, "write \"40GB\""),
        ("'+40GB'", spelling, "write \"40GB\""),
        ("'1.5TB'", spelling, "write \"1536GB\""),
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
