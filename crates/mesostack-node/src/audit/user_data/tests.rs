//! The scripts on user-data, run in a temporary folder. Functions answer in place of the programs, so that nothing connects.

use std::{fs, os::unix::fs::PermissionsExt, process::Command};

use mesostack_config::{Measures, SharedNetwork};

use super::*;
use crate::{services::firewall::user_data_access::program, tests};

/// A node with a redundant router, a second network, a config drive that users may mount, and a task in each of two bridges.
const NODE: &str = r#"
    mkdir -p leases cloud
    echo SERVER_ADDRESS=172.16.0.7 >leases/2
    echo '  option dhcp-server-identifier 10.9.0.1;' >leases/eth1.leases
    echo ed25519_private >cloud/user-data.txt; echo done >cloud/status; chmod 644 cloud/*
    : >drive; ln -sf drive cdrom
    [ -e fstab ] || printf '%s\n' '/dev/root / ext4 defaults' "$PWD/cdrom /media/cdrom0 iso9660 user,noauto" >fstab
    mkdir -p proc/{self,1,2,3,4,5}/{ns,net}; touch proc/{self,2,3,4,5}/ns/net; ln -f proc/self/ns/net proc/1/ns/net
    for task in 1:010010AC 2:01FEA8C0 3:01FEA8C0 4:010011AC; do echo "eth0 00000000 ${task#*:}" >"proc/${task%:*}/net/route"; done
    ip() { echo 'default via 172.16.0.1 dev eth0'; }
    blkid() { echo "$PWD/drive"; }
    findmnt() { false; }
    chown() { :; }
    nft() { if [ "$1" = -f ]; then cat; fi; }
    setpriv() { if [ "$4" = id ]; then echo 65534; else "${@:4}"; fi; }
    timeout() { echo "${*:2:2} ${*: -2}" >>connections; [ "${*: -1}" != 443 ]; }
"#;

fn run(folder: &tempfile::TempDir, node: &str, script: &str) -> String {
    let own_paths = [
        ("LEASES", "(leases)"),
        ("COPIES", "(cloud)"),
        ("FSTAB", "fstab"),
        ("KNOWN_ROUTERS", "routers"),
        ("PROCESSES", "proc"),
    ];
    let lines = script.lines().map(|line| {
        let own = own_paths.iter().find(|(name, _)| line.starts_with(&format!("{name}=")));
        own.map_or(format!("{line}\n"), |(name, path)| format!("{name}={path}\n"))
    });
    let script = format!("{node}\n{}", lines.collect::<String>());
    let output = Command::new("bash").args(["-c", &script]).current_dir(folder.path()).output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn audit_script(spec: &Spec) -> String {
    include_str!("../audit-services.sh").to_owned() + &user_data_audit_script(spec)
}

fn messages(facts: &str) -> Vec<String> {
    let problems = AuditFacts::parse(facts).judge_user_data(Protection::of_new_cluster(Measures::ALL));
    problems.into_iter().map(|problem| problem.message).collect()
}

#[test]
fn the_router_the_config_drive_and_the_copies_are_closed_also_after_a_boot_without_the_router() {
    let folder = tempfile::tempdir().unwrap();
    let rules = run(&folder, NODE, &program(&tests::spec(1, 1)));
    let servers = "ip daddr { 10.9.0.1,172.16.0.1,172.16.0.7, 169.254.169.254 } tcp dport { 80,443,8080 }";
    assert!(rules.contains(&format!("{servers} meta skuid != 0 drop\n")), "{rules}");
    assert!(
        rules.contains(&format!("hook forward priority filter; policy accept;\n{servers} drop\n")),
        "{rules}"
    );
    let mode = |name| fs::metadata(folder.path().join(name)).unwrap().permissions().mode() & 0o777;
    assert_eq!(["cloud/user-data.txt", "cloud/status", "drive"].map(mode), [0o600, 0o644, 0o600]);
    assert_eq!(
        run(&folder, &format!("{NODE}\nip() {{ :; }}; rm leases/*"), &program(&tests::spec(1, 1))),
        rules
    );
    let fstab = fs::read_to_string(folder.path().join("fstab")).unwrap();
    assert!(fstab.starts_with("/dev/root / ext4 defaults\n# /"), "{fstab}");
}

#[test]
fn the_gateway_of_a_shared_network_stays_open_unless_no_lease_names_the_router() {
    let folder = tempfile::tempdir().unwrap();
    let mut spec = tests::spec(1, 1);
    spec.shared_network = Some(SharedNetwork::new("10.9.0.0/24".parse().unwrap(), Default::default()));
    let rules = run(&folder, NODE, &program(&spec));
    assert!(rules.contains("ip daddr { 10.9.0.1,172.16.0.7, 169.254.169.254 }"), "{rules}");
    let found = messages(&run(&folder, NODE, &audit_script(&spec)));
    assert!(found[0].contains("172.16.0.7:80") && !found[0].contains("172.16.0.1:"), "{found:?}");
    let rules = run(&folder, &format!("{NODE}\nrm leases/*"), &program(&spec));
    assert!(rules.contains("ip daddr { 172.16.0.1, 169.254.169.254 }"), "{rules}");
}

#[test]
fn the_audit_names_each_open_place_and_connects_only_to_the_router_of_the_clusters_network() {
    let folder = tempfile::tempdir().unwrap();
    let found = messages(&run(&folder, NODE, &audit_script(&tests::spec(1, 1))));
    let ports = "172.16.0.1:80, 172.16.0.1:8080, 172.16.0.7:80, 172.16.0.7:8080";
    assert_eq!(found[0], format!("tasks reach the node's user-data or password at {ports}"));
    assert_eq!(
        found[1],
        format!("tasks in bridge networks reach the node's user-data or password at {ports}")
    );
    assert!(found[2].contains("cloud/user-data.txt") && found[2].contains("/drive"), "{found:?}");
    let connections = fs::read_to_string(folder.path().join("connections")).unwrap();
    assert!(connections.lines().all(|line| line.contains(" 172.16.0.")), "{connections}");
    for start in ["setpriv --reuid=65534", "nsenter --net=proc/2/", "nsenter --net=proc/4/"] {
        assert_eq!(connections.matches(start).count(), 6, "{connections}");
    }
    assert_eq!(connections.lines().count(), 18);
}

#[test]
fn a_node_passes_only_with_closed_places_a_rule_for_bridges_and_a_trial_that_has_run() {
    let closed = "user-data-ports \nuser-data-bridge-ports \nuser-data-files \nuser-data-bridge-rules";
    assert_eq!(messages(&format!("{closed} 1")), [""; 0]);
    assert_eq!(
        messages(&format!("{closed} 0")),
        ["no rule keeps tasks in bridge networks from the node's user-data"]
    );
    let script = audit_script(&tests::spec(1, 1));
    let facts = run(&tempfile::tempdir().unwrap(), &format!("{NODE}\nsetpriv() {{ false; }}"), &script);
    assert!(messages(&facts)[0].contains("could not be tried"));
}
