//! The ingress: routes from the public address to applications, and their names in the zone `mesos`.
//!
//! Each master runs `follower` of the Python package, which configures an HAProxy and an NSD. This HAProxy is not the gateway,
//! and has another user: it serves the public, and the gateway knows the cluster's passwords. Each node runs a dnsmasq, which
//! asks the masters for names in `mesos`. Without `[ingress]` in mesostack.toml, a node has none of these files.
//!
//! NSD serves the names of applications, since dnsmasq would have to restart for each change of an SRV record.

pub(crate) mod units;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use mesostack_config::{Ingress, Role, Team};
use secrecy::ExposeSecret;
use serde::Serialize;

use self::units::{FOLLOWER, HAPROXY, NAMES, RESOLV_CONF, RESOLV_CONF_WATCHER, RESOLVER};
use super::watch;
use crate::{
    data::{
        facts::Facts,
        ports::{AGENT_PORT, FOLLOWER_PORT, LAUNCHES_PORT, NODE_METRICS_PORT},
        shell::Script,
        teams,
        unit::Unit,
    },
    files::{
        file::File,
        hang_check::HangCheck,
        programs::Program,
        secret_part::SecretPart,
        service::{Inputs, Service, Start},
    },
};

/// Port of NSD on the masters.
pub(crate) const DNS_PORT: u16 = 8053;
/// Port on loopback at which the follower reads the leaders from the gateway.
pub(crate) const LEADERS_PORT: u16 = 18405;

pub(crate) const DIRECTORY: &str = "/etc/mesostack/ingress";
/// Folder with the certificates that HAProxy has accepted.
pub(crate) const CERTIFICATES_FOLDER: &str = "/etc/mesostack/ingress/certificates";

/// Folder with the certificates that the service `acme` has ordered.
pub(super) const ACME_DIRECTORY: &str = "/var/lib/mesostack-acme";

/// Name of the services' user, and of their folders in /var/lib and /run.
pub(super) const USER: &str = "mesostack-ingress";

pub(super) const SERVICE: Service = Service {
    name: "ingress",
    about: Some("Routes and names of applications"),
    units: &[HAPROXY, FOLLOWER, NAMES, RESOLVER, RESOLV_CONF, RESOLV_CONF_WATCHER],
    role: None,
    files,
    start: Start::BeforeDaemons(script),
    hang_checks,
    ..Service::DEFAULTS
};

const PROGRAM: Program = Program {
    name: "follower",
    folder: DIRECTORY,
    shared: &[
        "certificates",
        "files",
        "http_client",
        "http_server",
        "ingress_state",
        "systemd",
        "teams",
        "typed_json",
    ],
};

/// Settings of the follower. `follower/settings.py` explains the fields.
#[derive(Serialize)]
struct FollowerSettings<'a> {
    address: Ipv4Addr,
    masters: Vec<Ipv4Addr>,
    network: String,
    groups: &'a [String],
    internal_groups: &'a [String],
    client_addresses: bool,
    http_port: u16,
    https_port: u16,
    ports: &'a BTreeSet<u16>,
    proxy_ports: &'a [u16],
    masters_ports: &'a [u16],
    own_ports: &'a [u16],
    agent_port: u16,
    certificates: Option<String>,
    acme_directory: Option<&'a str>,
    leaders_port: u16,
    status_port: u16,
    dns_port: u16,
    state_directory: String,
    run_directory: String,
    refusing_file: &'a str,
    avoided_file: &'a str,
    foreign_ports: BTreeMap<&'a str, BTreeSet<u16>>,
    labelled: Option<Labelled<'a>>,
}

#[derive(Serialize)]
struct Labelled<'a> {
    teams: &'a [Team],
    traffic: teams::Traffic<'a>,
    first_ports: [u16; 3],
}

/// Returns the start of a script with the names of the units as variables.
pub(crate) fn unit_variables() -> Script {
    let services = [("HAPROXY", HAPROXY), ("FOLLOWER", FOLLOWER), ("NAMES", NAMES), ("RESOLVER", RESOLVER)];
    let script = Script::default().variables(&services).variable("AGENT", Unit::MesosAgent.name());
    script.array("RESOLV_CONF", [RESOLV_CONF_WATCHER, RESOLV_CONF])
}

fn file(name: &str, text: impl Into<String>) -> File {
    File::public(format!("{DIRECTORY}/{name}"), text.into(), &[])
}

/// Creates the files of a node, if the cluster has an ingress.
fn files(node: Inputs<'_>) -> Vec<File> {
    let Inputs { spec, own, .. } = node;
    let Some(ingress) = &spec.ingress else { return Vec::new() };
    let address = own.address;
    let masters = node.master_addresses();
    let servers = masters.iter().map(|master| format!("{master}#{DNS_PORT}")).collect::<Vec<_>>();
    let user = format!("# Written by mesostack\nu {USER} - \"Ingress of the Mesos cluster\" /nonexistent\n");
    // By default, systemd-resolved looks up a name without a dot by multicast, and does not ask the router, which knows it.
    let resolved =
        format!("[Resolve]\nDNS={address}\nDomains=~mesos\nLLMNR=no\nResolveUnicastSingleLabel=yes\n");
    let mut files = vec![
        File::public(format!("/etc/sysusers.d/{USER}.conf"), user, &[]),
        file("environment", format!("ADDRESS={address}\nMASTERS=\"{}\"\n", servers.join(" "))),
        file("resolved.conf", format!("# Written by mesostack\n{resolved}")),
        file("start.sh", unit_variables().text(include_str!("start.sh")).into_text()),
        file("remove.sh", unit_variables().text(include_str!("remove.sh")).into_text()),
        file("resolver.sh", include_str!("resolver.sh")),
        file("resolver.conf", include_str!("resolver.conf")),
        file("resolv-conf.sh", include_str!("resolv-conf.sh")),
    ];
    files.extend(units::of_all_nodes());
    if own.role == Role::Agent {
        files.push(file("bridge-dns.sh", include_str!("bridge-dns.sh")));
        files.push(file("mesos-agent.conf", units::agent_drop_in(spec, address)));
    } else {
        files.extend(files_of_master(node, ingress));
    }
    files
}

/// Creates the follower with its settings, the units of a master, and the certificates.
fn files_of_master(node: Inputs<'_>, ingress: &Ingress) -> Vec<File> {
    let Inputs { spec, own, facts, .. } = node;
    let certificates = certificates(ingress, &spec.public_names, facts);
    let mut files = PROGRAM.files(&FollowerSettings {
        address: own.address,
        masters: node.master_addresses(),
        network: spec.network.range.to_string(),
        groups: &ingress.groups,
        internal_groups: &ingress.internal_groups,
        client_addresses: ingress.client_addresses.unwrap_or(false),
        http_port: Ingress::HTTP_PORT,
        https_port: Ingress::HTTPS_PORT,
        ports: &ingress.ports,
        proxy_ports: &Ingress::PROXY_PORTS,
        masters_ports: &Ingress::MASTERS_PORTS,
        own_ports: &[22, 53, AGENT_PORT, LAUNCHES_PORT, NODE_METRICS_PORT],
        agent_port: AGENT_PORT,
        certificates: (!certificates.is_empty()).then(|| CERTIFICATES_FOLDER.to_owned()),
        acme_directory: ingress.acme.as_ref().map(|_| ACME_DIRECTORY),
        leaders_port: LEADERS_PORT,
        status_port: FOLLOWER_PORT,
        dns_port: DNS_PORT,
        state_directory: format!("/var/lib/{USER}"),
        run_directory: format!("/run/{USER}"),
        refusing_file: watch::REFUSING_FILE,
        avoided_file: watch::AVOIDED_FILE,
        foreign_ports: spec
            .teams
            .iter()
            .map(|team| (&*team.name, teams::foreign_ports(spec, team)))
            .collect(),
        // The ports outlast the last team, whose rules still lead there until a later part of the set-up.
        labelled: spec.has_had_teams.then(|| Labelled {
            teams: &spec.teams,
            traffic: teams::Traffic::of(spec),
            first_ports: teams::FIRST_LABELLED_PORTS,
        }),
    });
    files.push(file("when-exists.sh", include_str!("when-exists.sh")));
    files.extend(units::of_masters());
    files.extend(certificates);
    files
}

fn hang_checks(Inputs { spec, own, .. }: Inputs<'_>) -> Vec<HangCheck> {
    // A query for the address of `localhost`, which neither name server forwards.
    let query = "\0\x1b\0\0\0\0\0\x01\0\0\0\0\0\0\x09localhost\0\0\x01\0\x01";
    let resolver = HangCheck::new(RESOLVER, 53, query);
    match (&spec.ingress, own.role) {
        (None, _) => Vec::new(),
        (Some(_), Role::Agent) => vec![resolver],
        (Some(_), Role::Master) => vec![
            resolver,
            HangCheck::of_haproxy(HAPROXY, Ingress::HTTP_PORT, "Host: /"),
            HangCheck::get(FOLLOWER, FOLLOWER_PORT, "/", "Host: follower"),
            HangCheck::new(NAMES, DNS_PORT, query),
        ],
    }
}

/// Creates the files with certificates. HAProxy chooses by host name, and takes the first file for unknown names.
fn certificates(ingress: &Ingress, public_names: &[String], facts: &Facts) -> Vec<File> {
    let path = |name: &str| format!("{DIRECTORY}/delivered/{name}.pem");
    let given = (1..).zip(&ingress.certificates).map(|(number, given): (u32, _)| File {
        mode: 0o600,
        ..File::public(path(&format!("{number:03}")), given.contents().expose_secret().to_owned(), &[])
    });
    let protection = facts.protection;
    let issued = protection.has_secrets().then(|| {
        let address = facts.public_address;
        let names = [&ingress.names, public_names].concat();
        let secret = SecretPart::IngressCertificate { address, names, generation: protection.generation };
        File::secret(path("000"), "root:root", secret, &[])
    });
    issued.into_iter().chain(given).collect()
}

/// Part of the script that applies a configuration. It starts the ingress, or removes one that the configuration has no more.
fn script(files: &[File]) -> Script {
    let start = format!("{DIRECTORY}/start.sh");
    let remove = format!("{DIRECTORY}/remove.sh");
    let has = |path: &str| files.iter().any(|file| file.path.ends_with(path));
    if !has(&start) {
        return Script::default().text(&format!("[ ! -e {remove} ] || bash {remove}\n"));
    }
    let script = Script::default().command(["bash", &start]);
    if has(FOLLOWER) { script.then(PROGRAM.script(FOLLOWER, &[FOLLOWER])) } else { script }
}
