//! The ingress: routes from the public address to applications, and their names in the zone `mesos`.
//!
//! Each master runs the follower (`ingress/follower`), which configures an HAProxy and an NSD. This HAProxy is not the gateway,
//! and has another user: it serves the public, and the gateway knows the cluster's passwords. Each node runs a dnsmasq, which
//! asks the masters for names in `mesos`. Without `[ingress]` in mesostack.toml, a node has none of these files.

mod report;
pub(super) mod requests;
mod units;

use secrecy::ExposeSecret;
use serde_json::json;

pub use self::report::{ApplicationRoutes, IngressReport, ingress_remarks};
use super::{
    Facts, File, Script, SecretPart,
    ports::{AGENT_PORT, NODE_METRICS_PORT},
    service::{Inputs, Service, Start},
    watch,
};
use crate::config::{Ingress, Role};

/// Port of NSD on the masters.
pub(super) const DNS_PORT: u16 = 8053;
/// Port on loopback at which the follower reads the leaders from the gateway.
pub(super) const LEADERS_PORT: u16 = 18405;
/// Port of the follower for its metrics.
pub(super) const STATUS_PORT: u16 = 18406;

const DIRECTORY: &str = "/etc/mesostack/ingress";
/// Name of the services' user, and of their folders in /var/lib and /run.
const USER: &str = "mesostack-ingress";

pub(super) const SERVICE: Service = Service {
    name: "ingress",
    about: Some("Routes and names of applications"),
    units: &[
        "mesostack-ingress.service",
        "mesostack-follower.service",
        "mesostack-names.service",
        "mesostack-resolver.service",
        "mesostack-resolv-conf.service",
        "mesostack-resolv-conf.path",
    ],
    role: None,
    files,
    start: Start::BeforeDaemons(script),
};

/// Pairs of a file's name and its text.
macro_rules! sources {
    ($($name:literal),* $(,)?) => { &[$(($name, include_str!(concat!("ingress/", $name)))),*] };
}

const OF_ALL_NODES: &[(&str, &str)] =
    sources!["start.sh", "remove.sh", "resolver.sh", "resolver.conf", "resolv-conf.sh"];
const OF_MASTERS: &[(&str, &str)] = sources![
    "when-exists.sh",
    "follower/__init__.py",
    "follower/__main__.py",
    "follower/agents.py",
    "follower/check.py",
    "follower/connections.py",
    "follower/daemons.py",
    "follower/drain.py",
    "follower/files.py",
    "follower/follow.py",
    "follower/haproxy_config.py",
    "follower/labels.py",
    "follower/marathon.py",
    "follower/memory.py",
    "follower/report.py",
    "follower/restrictions.py",
    "follower/settings.py",
    "follower/status_server.py",
    "follower/table.py",
    "follower/workloads.py",
    "follower/zone.py",
];

fn file(name: &str, text: impl Into<String>) -> File {
    File::public(format!("{DIRECTORY}/{name}"), text.into(), &[])
}

/// Creates the files of a node, if the cluster has an ingress.
fn files(Inputs { spec, masters, own, facts, .. }: Inputs<'_>) -> Vec<File> {
    let Some(ingress) = &spec.ingress else { return Vec::new() };
    let address = own.address;
    let servers = masters.iter().map(|master| format!("{}#{DNS_PORT}", master.address)).collect::<Vec<_>>();
    let user = format!("# Written by mesostack\nu {USER} - \"Ingress of the Mesos cluster\" /nonexistent\n");
    let mut files = vec![
        File::public(format!("/etc/sysusers.d/{USER}.conf"), user, &[]),
        file("environment", format!("ADDRESS={address}\nMASTERS=\"{}\"\n", servers.join(" "))),
        file("resolved.conf", format!("# Written by mesostack\n[Resolve]\nDNS={address}\nDomains=~mesos\n")),
    ];
    files.extend(OF_ALL_NODES.iter().map(|(name, text)| file(name, *text)));
    files.extend(units::of_all_nodes());
    if own.role == Role::Agent {
        files.push(file("bridge-dns.sh", include_str!("ingress/bridge-dns.sh")));
        files.push(file("mesos-agent.conf", units::agent_drop_in(address)));
        return files;
    }
    let certificates = certificates(ingress, facts);
    let settings = json!({
        "address": address,
        "masters": masters.iter().map(|master| master.address).collect::<Vec<_>>(),
        "network": spec.network.range.to_string(),
        "groups": ingress.groups,
        "internal_groups": ingress.internal_groups,
        "client_addresses": ingress.client_addresses.unwrap_or(false),
        "http_port": Ingress::HTTP_PORT,
        "https_port": Ingress::HTTPS_PORT,
        "ports": ingress.ports,
        "proxy_ports": Ingress::PROXY_PORTS,
        "masters_ports": Ingress::MASTERS_PORTS,
        "own_ports": [22, 53, AGENT_PORT, NODE_METRICS_PORT],
        "agent_port": AGENT_PORT,
        "certificates": (!certificates.is_empty()).then(|| format!("{DIRECTORY}/certificates")),
        "leaders_port": LEADERS_PORT,
        "status_port": STATUS_PORT,
        "dns_port": DNS_PORT,
        "state_directory": format!("/var/lib/{USER}"),
        "run_directory": format!("/run/{USER}"),
        "refusing_file": watch::REFUSING_FILE,
        "avoided_file": watch::AVOIDED_FILE,
    });
    files.push(file("settings.json", format!("{settings:#}\n")));
    files.extend(OF_MASTERS.iter().map(|(name, text)| file(name, *text)));
    files.extend(units::of_masters());
    files.extend(certificates);
    files
}

/// Creates the files with certificates. HAProxy chooses by host name, and takes the first file for unknown names.
fn certificates(ingress: &Ingress, facts: &Facts) -> Vec<File> {
    let path = |name: &str| format!("{DIRECTORY}/delivered/{name}.pem");
    let given = (1..).zip(&ingress.certificates).map(|(number, given): (u32, _)| File {
        mode: 0o600,
        ..File::public(path(&format!("{number:03}")), given.contents().expose_secret().to_owned(), &[])
    });
    let issued = facts.protection.map(|protection| {
        let (address, names) = (facts.public_address, ingress.names.clone());
        let secret = SecretPart::IngressCertificate { address, names, generation: protection.generation };
        File::secret(path("000"), "root:root", secret, &[])
    });
    issued.into_iter().chain(given).collect()
}

/// Part of the script that applies a configuration. It starts the ingress, or removes one that the configuration has no more.
fn script(files: &[File]) -> Script {
    let (start, remove) = (format!("{DIRECTORY}/start.sh"), format!("{DIRECTORY}/remove.sh"));
    match files.iter().any(|file| file.path == start) {
        true => Script::default().command(["bash", &start]),
        false => Script::default().text(&format!("[ ! -e {remove} ] || bash {remove}\n")),
    }
}
