//! The section `[ingress]`: how applications are reached from outside.

use std::collections::BTreeSet;

use ipnet::Ipv4Net;
use secrecy::ExposeSecret;
use toml::de::DeValue;

use super::{
    Acme, AgentAccess, GivenCertificate, NodeName, Role, Spec,
    access::read_network,
    base_path::BasePath,
    key_type::KeyType,
    logs::is_host,
    mistake::Mistake,
    section::{Findings, Located, Section, wrong_type},
};

/// Largest number of further ports. Each takes two rules of the router, which applies all rules again at each change.
const MAX_PORTS: usize = 100;
/// Port of the virtual router's statistics, by default. CloudStack refuses a load balancer rule for it.
const ROUTER_STATISTICS_PORT: u16 = 8081;
/// Value of `HAPROXY_GROUP` in marathon-lb's own examples.
const DEFAULT_GROUP: &str = "external";
/// Value of `HAPROXY_GROUP` for marathon-lb's instance inside a cluster.
const INTERNAL_GROUP: &str = "internal";

/// Routes from the public address to applications, and names for tasks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ingress {
    /// Networks that can reach the applications. Never empty.
    pub allow: Vec<Ipv4Net>,
    /// TCP ports beside those of HTTP and HTTPS.
    pub ports: BTreeSet<u16>,
    /// Values of `HAPROXY_GROUP` that get routes. Never empty.
    pub groups: Vec<String>,
    /// Values of `HAPROXY_GROUP` whose routes are served inside the cluster only. None of them is in `groups`.
    pub internal_groups: Vec<String>,
    /// True if the router passes the clients' addresses on. `None` if the file leaves the choice to the plan.
    pub client_addresses: Option<bool>,
    /// Host names for the certificate from the cluster's authority.
    pub names: Vec<String>,
    /// The user's own certificates.
    pub certificates: Vec<GivenCertificate>,
    /// The authority for the certificates of the routes' other host names.
    pub acme: Option<Acme>,
}

impl Ingress {
    /// Returns all settings, with digests in place of the certificates. Saved plans store a digest of this text, so the text of
    /// existing settings must not change.
    pub fn text_for_saved_plans(&self, digest: fn(&[u8]) -> String) -> String {
        let Self { allow, ports, groups, internal_groups, client_addresses, names, certificates, acme } =
            self;
        let certificates =
            certificates.iter().map(|given| digest(given.contents().expose_secret().as_bytes()));
        let certificates = certificates.collect::<Vec<_>>();
        let mut text = format!("\ningress: {allow:?}, {ports:?}, {groups:?}, {names:?}, {certificates:?}");
        if *internal_groups != self.default_internal_groups() {
            text += &format!("\ningress.internal_groups={internal_groups:?}");
        }
        text.extend(acme.iter().map(|acme| format!("\ningress.acme={}, {}", acme.directory, acme.mail)));
        text.extend(client_addresses.map(|is_on| format!("\ningress.client_addresses={is_on}")));
        text
    }

    pub const HTTP_PORT: u16 = 80;
    pub const HTTPS_PORT: u16 = 443;
    /// Ports of the masters whose connections begin with a PROXY header: for HTTP, for HTTPS, and for all further ports.
    pub const PROXY_PORTS: [u16; 3] = [18407, 18408, 18409];
    /// Ports on which a master's own services listen. The ingress listens on the masters too.
    pub const MASTERS_PORTS: [u16; 19] = [
        22, 53, 2181, 2888, 3888, 5050, 5051, 8053, 8080, 9090, 9100, 15050, 18080, 18404, 18405, 18406,
        18407, 18408, 18409,
    ];

    /// Reads the section. Returns `None` if the file has none.
    pub(super) fn read(mut keys: Section<'_, '_>, base_path: &BasePath) -> Option<Self> {
        let is_group = |text: &str| !text.contains(',') && text.trim() == text;
        let is_name = |text: &str| certificate_name(text).is_some();
        keys.set_default("groups", format!("[\"{DEFAULT_GROUP}\"]"));
        keys.set_default("internal_groups", format!("[\"{INTERNAL_GROUP}\"]"));
        let mut ingress = Self {
            allow: read_allow(&mut keys),
            ports: read_ports(&mut keys),
            groups: read_texts(&mut keys, "groups", is_group, "one value of HAPROXY_GROUP"),
            internal_groups: read_texts(&mut keys, "internal_groups", is_group, "one value of HAPROXY_GROUP"),
            client_addresses: keys.optional_boolean("client_addresses"),
            names: read_texts(
                &mut keys,
                "names",
                is_name,
                "a host name such as shop.example.org or *.example.org",
            )
            .iter()
            .filter_map(|name| certificate_name(name))
            .collect(),
            certificates: read_certificates(&mut keys, base_path),
            acme: Acme::read(&mut keys),
        };
        if ingress.groups.is_empty() {
            ingress.groups.push(DEFAULT_GROUP.to_owned());
        }
        if !keys.contains("internal_groups") {
            ingress.internal_groups = ingress.default_internal_groups();
        }
        let exists = keys.exists();
        keys.reject_unknown_keys();
        exists.then_some(ingress)
    }

    /// Returns the internal groups of a file that names none.
    pub(crate) fn default_internal_groups(&self) -> Vec<String> {
        let is_public = self.groups.iter().any(|group| group == INTERNAL_GROUP);
        if is_public { Vec::new() } else { vec![INTERNAL_GROUP.to_owned()] }
    }

    /// Returns the port of the masters to which a public port of the ingress leads.
    pub fn private_port(public_port: u16, has_client_addresses: bool) -> u16 {
        let [http, https, further] = Self::PROXY_PORTS;
        match public_port {
            _ if !has_client_addresses => public_port,
            Self::HTTP_PORT => http,
            Self::HTTPS_PORT => https,
            _ => further,
        }
    }

    /// Returns the protocol that a load balancer rule to this port of the masters needs.
    pub fn protocol_for(private_port: u16) -> &'static str {
        if Self::PROXY_PORTS.contains(&private_port) { "tcp-proxy" } else { "tcp" }
    }

    /// Lists all ports at the public address.
    pub fn public_ports(&self) -> impl Iterator<Item = u16> {
        [Self::HTTP_PORT, Self::HTTPS_PORT].into_iter().chain(self.ports.iter().copied())
    }
}

/// Reports ports that nodes have for SSH, groups that are both public and internal, and names without an authority.
pub(super) fn check(spec: &Spec, found: &mut Findings) {
    let Some(ingress) = &spec.ingress else { return };
    let agents = if spec.access.agents == AgentAccess::PortForwarding {
        spec.largest_cluster().all_agents()
    } else {
        0
    };
    let ranges = [
        (Role::Master, spec.access.first_master_port, spec.cluster.masters),
        (Role::Agent, spec.access.first_agent_port, agents),
    ];
    for (role, first, count) in ranges {
        if let Some(port) =
            ingress.public_ports().find(|port| port.checked_sub(first).is_some_and(|at| at < count))
        {
            let key = format!("access.first_{}_port", role.name());
            let span = found.spans.of(if ingress.ports.contains(&port) { "ingress.ports" } else { &key });
            let node = NodeName { role, number: port - first + 1 };
            let message = format!("the ingress and SSH to {node} both need the port {port}");
            found.add_problem(Mistake::new(span, message).help(format!("change `ingress.ports` or `{key}`")));
        }
    }
    if let Some(group) = ingress.internal_groups.iter().find(|group| ingress.groups.contains(group)) {
        let message = format!("the group `{group}` is in `ingress.groups` and in `ingress.internal_groups`");
        let problem = Mistake::new(found.spans.of("ingress.internal_groups"), message);
        found.add_problem(
            problem.help("a group is either public or internal: remove the group from one of the keys"),
        );
    } else if ingress.groups.iter().any(|group| group == INTERNAL_GROUP) {
        let message = "`ingress.groups` opens the routes of the group `internal` to `ingress.allow`; remove the group \
                       from the key to serve these routes inside the cluster only";
        found.warn("ingress.groups", message);
    }
    if ingress.acme.is_some() && !spec.security.measures.authentication {
        let problem =
            Mistake::new(found.spans.of("ingress.acme_directory"), "ACME needs `security.authentication`");
        found.add_problem(
            problem.help(
                "turn that key on: ZooKeeper has the certificates' keys, and every task could read them",
            ),
        );
    }
    if let Some(acme) = &ingress.acme {
        acme.check(&ingress.allow, found);
    }
    if ingress.acme.is_some() && !ingress.names.is_empty() {
        found.warn("ingress.names", "the names in `ingress.names` get no certificate from the ACME authority; remove public names from the key");
    }
    if spec.security.measures.is_empty() && !ingress.names.is_empty() {
        let message = "`ingress.names` has no effect in a cluster without protection, which has no authority";
        found.warn("ingress.names", message);
    }
}

/// Returns a host name or a wildcard as a certificate has it: in ASCII, and without a final dot.
pub(super) fn certificate_name(text: &str) -> Option<String> {
    let (wildcard, name) = text.strip_prefix("*.").map_or(("", text), |name| ("*.", name));
    // Capitals stay, since clients ignore them and saved plans have a digest of the names.
    let name = if name.is_ascii() { name.to_owned() } else { url::Host::parse(name).ok()?.to_string() };
    let name = name.strip_suffix('.').unwrap_or(&name);
    is_host(name).then(|| format!("{wildcard}{name}"))
}

fn read_allow(keys: &mut Section<'_, '_>) -> Vec<Ipv4Net> {
    let is_missing = !keys.contains("allow");
    let entries = keys.texts("allow");
    if keys.exists() && (is_missing || entries.as_ref().is_some_and(|entries| entries.value.is_empty())) {
        let problem =
            keys.missing_key("`ingress.allow` names no network: it says who can reach the applications");
        keys.found.add_problem(
            problem.help("allow = [\"0.0.0.0/0\"] opens them to the whole internet, and leaves SSH as it is"),
        );
    }
    let entries = entries.map(|entries| entries.value).unwrap_or_default();
    entries.iter().filter_map(|entry| read_network(entry, keys.found)).collect()
}

fn read_texts(
    keys: &mut Section<'_, '_>,
    key: &'static str,
    is_valid: impl Fn(&str) -> bool,
    what: &str,
) -> Vec<String> {
    let entries = keys.texts(key).map(|entries| entries.value).unwrap_or_default();
    for Located { value, span } in entries.iter().filter(|entry| !is_valid(&entry.value)) {
        keys.found.add_problem(Mistake::new(span.clone(), format!("`{value}` is not {what}")));
    }
    entries.into_iter().map(|entry| entry.value).collect()
}

fn read_ports(keys: &mut Section<'_, '_>) -> BTreeSet<u16> {
    const PATH: &str = "ingress.ports";
    let mut ports = BTreeSet::new();
    let Some(list) = keys.list("ports", KeyType::PORT, "a list of ports, such as [8000]") else {
        return ports;
    };
    for entry in list.value {
        let number = entry.get_ref().as_integer();
        let message = match number
            .and_then(|number| u16::from_str_radix(number.as_str(), number.radix()).ok())
        {
            None | Some(0) => format!("`{PATH}` must have whole numbers from 1 to 65535"),
            Some(port @ (Ingress::HTTP_PORT | Ingress::HTTPS_PORT)) => {
                format!("the port {port} is open for host names already; remove it from `{PATH}`")
            }
            Some(port) if Ingress::MASTERS_PORTS.contains(&port) => {
                format!("a service of the cluster has the port {port}; choose another, such as 8000")
            }
            Some(port @ ROUTER_STATISTICS_PORT) => format!(
                "CloudStack's router keeps the port {port} for its statistics; choose another, such as 8000"
            ),
            Some(port) => {
                ports.insert(port);
                continue;
            }
        };
        keys.found.add_problem(Mistake::new(entry.span(), message));
    }
    if ports.len() > MAX_PORTS {
        let problem = Mistake::new(list.span, format!("`{PATH}` has more than {MAX_PORTS} ports"));
        keys.found.add_problem(problem.help("applications with host names share the ports 80 and 443"));
    }
    ports
}

fn read_certificates(section: &mut Section<'_, '_>, base_path: &BasePath) -> Vec<GivenCertificate> {
    const PATH: &str = "ingress.certificates";
    const EXPECTED: &str = "a list of { certificate = \"…\", private_key = \"…\" }";
    let mut certificates = Vec::new();
    let Some(list) = section.list("certificates", KeyType::Table, EXPECTED) else { return certificates };
    for entry in list.value {
        let DeValue::Table(table) = entry.get_ref() else {
            section.found.add_problem(wrong_type(PATH, entry.span(), EXPECTED, entry.get_ref()));
            continue;
        };
        let mut keys = Section::inline(PATH, entry.span(), table, section.found);
        keys.require("certificate", "entry");
        let mut path = |key| keys.optional_text(key).map(|text| base_path.resolve(&text.value));
        let certificate = path("certificate");
        let private_key = path("private_key");
        certificates.extend(certificate.map(|certificate| GivenCertificate::new(certificate, private_key)));
        keys.reject_unknown_keys();
    }
    certificates
}
