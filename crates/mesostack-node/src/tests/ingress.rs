//! Files of nodes with an ingress. The follower has tests of its own, in python/tests of this crate.

use std::{fs, process::Command};

use jiff::civil::Date;
use mesostack_config::{Ingress, Measures};

use super::*;
use crate::{
    data::ports::{self, FOLLOWER_PORT, GATEWAY_MARATHON_PORT, GATEWAY_MESOS_PORT},
    protection::{Protection, Secrets},
    services::ingress,
};

fn with_ingress(lines: &str) -> Spec {
    let text =
        format!("cloud.zone = 'z'\naccess.allow = ['198.18.0.1']\n[ingress]\nallow = ['0.0.0.0/0']\n{lines}");
    Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap().0
}

/// Writes the files of the first master, with their secrets, below a new folder.
fn written(spec: &Spec, secrets: &Secrets) -> tempfile::TempDir {
    let facts = Facts { protection: Protection::of_new_cluster(Measures::ALL), ..facts() };
    let configuration =
        render_for_file(spec, &spec.masters()[0], &facts).with_secrets(secrets, TODAY).unwrap();
    let folder = tempfile::tempdir().unwrap();
    for file in configuration.files {
        assert!(!file.contents.contains("PRIVATE KEY") || file.mode & 0o007 == 0, "{file:?}");
        let path = folder.path().join(&file.path[1..]);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, file.contents).unwrap();
    }
    folder
}

const TODAY: Date = Date::constant(2026, 12, 18);

fn secrets() -> Secrets {
    Secrets::new("mesos", TODAY).unwrap().for_protection(Protection::of_new_cluster(Measures::ALL))
}

#[test]
fn the_authority_certifies_the_public_address_and_the_listed_names_only() {
    let secrets = secrets();
    let folder = written(&with_ingress("names = ['*.apps.example']"), &secrets);
    fs::write(folder.path().join("authority.pem"), secrets.authority_certificate()).unwrap();
    let is_valid = |option, name| {
        let arguments = ["verify", "-no_check_time", "-CAfile", "authority.pem", option, name];
        let mut openssl = Command::new("openssl");
        openssl.args(arguments).arg("etc/mesostack/ingress/delivered/000.pem").current_dir(folder.path());
        openssl.output().unwrap().status.success()
    };
    assert!(is_valid("-verify_hostname", "shop.apps.example") && is_valid("-verify_ip", "198.18.0.10"));
    assert!(!is_valid("-verify_hostname", "other.example"));
}

#[test]
fn an_ingress_restarts_only_marathon_and_the_gateway_and_its_keys_restart_nothing() {
    let first = with_ingress("");
    let changed = with_ingress("ports = [10000]\ngroups = ['a']\nclient_addresses = true");
    let restarted = |before: &Spec, after: &Spec| {
        let mut units = Vec::new();
        for node in [&before.masters()[0], &before.agents()[0]] {
            let before = render_for_file(before, node, &facts());
            let after = render_for_file(after, node, &facts());
            units.extend(
                after
                    .enable
                    .iter()
                    .filter(|unit| before.restart_digest(**unit) != after.restart_digest(**unit))
                    .copied(),
            );
        }
        units
    };
    assert_eq!(restarted(&Spec { ingress: None, ..first.clone() }, &first), [Unit::Marathon, Unit::Gateway]);
    assert_eq!(restarted(&first, &changed), []);
}

#[test]
fn containers_in_the_bridge_of_mesos_get_only_the_nodes_name_server() {
    let folder = tempfile::tempdir().unwrap();
    let scripts = [
        include_str!("../services/containers/prepare-bridge.sh"),
        include_str!("../services/ingress/bridge-dns.sh"),
    ];
    let script =
        format!("iptables() {{ :; }}\nnft() {{ :; }}\n{}", scripts.concat()).replace("/etc/mesostack", ".");
    let mut shell = Command::new("sh");
    assert!(
        shell
            .args(["-c", &script])
            .env("MESOS_IP", "10.0.0.7")
            .current_dir(folder.path())
            .status()
            .unwrap()
            .success()
    );
    let network = fs::read(folder.path().join("cni/mesos-bridge.json")).unwrap();
    let network: serde_json::Value = serde_json::from_slice(&network).unwrap();
    assert_eq!(network["delegate"]["dns"]["nameservers"], serde_json::json!(["10.0.0.7"]));
}

#[test]
fn dnsmasq_never_gets_a_list_of_servers_that_can_name_the_stub_of_systemd_resolved() {
    const OF_RESOLVED: &str = "run/systemd/resolve/resolv.conf";
    for (base, servers) in [
        ("echo nameserver 10.0.0.1 >etc/resolv.conf", "etc/resolv.conf"),
        ("echo nameserver 127.0.0.53 >etc/resolv.conf", OF_RESOLVED),
        ("ln -s ../run/systemd/resolve/stub-resolv.conf etc/resolv.conf", OF_RESOLVED),
        // Debian's cloud image
        ("ln -s ../run/systemd/resolve/resolv.conf etc/resolv.conf", OF_RESOLVED),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let script = include_str!("../services/ingress/resolver.sh").replace("exec ", "echo ");
        let script = script.replace("=/etc/", "=etc/").replace("=/run/", "=run/");
        let script = format!("ADDRESS=10.0.0.7 MASTERS=; mkdir etc; {base}\n{script}");
        let output = Command::new("sh").args(["-c", &script]).current_dir(folder.path()).output().unwrap();
        let line = String::from_utf8(output.stdout).unwrap();
        assert!(line.ends_with(&format!(" --resolv-file={servers}\n")), "{base}: {line}");
    }
}

#[test]
fn the_removal_of_the_ingress_restores_the_bases_link_to_the_name_servers() {
    const NODE: &str = "systemctl() { :; }
        mkdir -p ROOT/run/systemd/resolve ROOT/etc/systemd/system ROOT/etc/mesostack/ingress
        echo RESOLV_CONF=a FOLLOWER=b HAPROXY=c NAMES=d RESOLVER=e AGENT=f ADDRESS=10.0.0.7 >ROOT/etc/mesostack/ingress/environment
        echo nameserver 10.0.0.1 >ROOT/run/systemd/resolve/resolv.conf
        echo nameserver 127.0.0.53 >ROOT/run/systemd/resolve/stub-resolv.conf";
    for of_base in ["resolv.conf", "stub-resolv.conf"] {
        let folder = tempfile::tempdir().unwrap();
        let mut script = format!("{NODE}\nln -s ROOT/run/systemd/resolve/{of_base} ROOT/etc/resolv.conf\n");
        for text in [
            include_str!("../services/ingress/resolv-conf.sh"),
            include_str!("../services/ingress/remove.sh"),
        ] {
            let text = ["/etc/", "/run/", "/var/"]
                .iter()
                .fold(text.to_owned(), |text, top| text.replace(top, &format!("ROOT{top}")));
            script.extend(["(\n", &text, ")\nbasename $(readlink ROOT/etc/resolv.conf)\n"]);
        }
        let script = script.replace("ROOT", folder.path().canonicalize().unwrap().to_str().unwrap());
        let output = Command::new("bash").args(["-ec", &script]).output().unwrap();
        assert_eq!(
            str::from_utf8(&output.stdout),
            Ok(&*format!("stub-resolv.conf\n{of_base}\n")),
            "{output:?}"
        );
    }
}

#[test]
fn no_listed_port_can_be_one_of_a_masters_services() {
    let gateway =
        [GATEWAY_MESOS_PORT, GATEWAY_MARATHON_PORT, ports::GATEWAY_METRICS_PORT, ports::NODE_METRICS_PORT];
    let own = [ingress::DNS_PORT, ingress::LEADERS_PORT, FOLLOWER_PORT];
    for port in ports::of_services().into_iter().chain(gateway).chain(own).chain(Ingress::PROXY_PORTS) {
        assert!(Ingress::MASTERS_PORTS.contains(&port), "{port}");
    }
}
