//! The gateway: an HAProxy on every master. It forwards requests to the elected Mesos master, the leading
//! Marathon and the agents' pages.
//!
//! The cloud's load balancer cannot detect the leader, because every master answers `/health` with 200. The
//! gateway polls each server once per second instead ([`mesos`], [`marathon`]). Without a leader it answers
//! with 503, for Marathon after a wait. Masters advertise their guest addresses, so a redirect gets the public address.

mod agents;
pub(crate) mod change_log;
mod group_filter;
mod guard;
mod ingress;
pub(crate) mod logins;
mod marathon;
mod mesos;
pub(crate) mod metrics;

use std::net::Ipv4Addr;

use mesostack_config::{Node, Role, Spec};
use secrecy::ExposeSecret;

use self::guard::PortGuard;
use crate::{
    data::{
        facts::Facts,
        gateway::VersionPage,
        paths::CONFIG_DIRECTORY,
        ports::{GATEWAY_MARATHON_PORT, GATEWAY_MESOS_PORT},
        unit::Unit,
    },
    files::{
        file::File,
        hang_check::HangCheck,
        secret_part::SecretPart,
        service::{Daemon, Service, Start},
    },
};

/// `tune.bufsize` has to be large enough for most of a reply of `/metrics/snapshot`, which grows with the
/// number of frameworks.
const SETTINGS: &str = "\
# Written by mesostack
global
    log stdout format raw daemon notice
    maxconn 1000
    tune.bufsize 65536
    lua-load /etc/mesostack/gateway.lua

defaults
    mode http
    log global
    option dontlognull
    option forwardfor
    option redispatch
    option clitcpka
    option srvtcpka
    timeout connect 3s
    timeout client 5m
    timeout server 5m
    timeout tunnel 1h
    timeout http-request 15s
    timeout http-keep-alive 30s
    timeout queue 10s
    timeout check 4s
";

/// Health checks of the servers. A change of leader is detected after one second. Connections to the previous
/// leader are closed, so that no browser waits for it. `linger` closes a check's connection normally: Mesos
/// logs a warning for each reset.
const HEALTH_CHECKS: &str = "
    default-server check inter 1s fastinter 300ms fall 2 rise 1 on-marked-down shutdown-sessions
    option httpchk
    http-check connect linger
";

/// Owner of files that only root and HAProxy can read.
const OWNER: &str = "root:haproxy";
/// Certificate of the gateway, with its key.
pub(crate) const CERTIFICATE_PATH: &str = "/etc/mesostack/gateway.pem";

/// Service section of the gateway.
const SECTION: &str = "\
Type=notify
User=haproxy
Group=haproxy
ExecStartPre=/usr/sbin/haproxy -c -q -f /etc/mesostack/gateway.cfg
ExecStart=/usr/sbin/haproxy -Ws -f /etc/mesostack/gateway.cfg
ExecReload=/bin/kill -USR2 $MAINPID
KillMode=mixed
SuccessExitStatus=143
LimitNOFILE=16384
RestartSec=1
";

pub(super) const SERVICE: Service = Service {
    name: "gateway",
    about: Some("HAProxy"),
    units: &[Unit::Gateway.name()],
    role: Some(Role::Master),
    files: |node| files(node.spec, node.masters, node.facts),
    hang_checks: |_| {
        vec![HangCheck::of_haproxy(
            Unit::Gateway.name(),
            GATEWAY_MESOS_PORT,
            "Host: mesos\r\nLibprocess-From: watch",
        )]
    },
    start: Start::Daemon(Daemon {
        unit: Unit::Gateway,
        description: "Gateway to the elected Mesos master and the leading Marathon",
        section: |_| SECTION.to_owned(),
    }),
    ..Service::DEFAULTS
};

fn files(spec: &Spec, masters: &[Node], facts: &Facts) -> Vec<File> {
    let guard = PortGuard::of(facts.protection, masters, spec);

    let configuration = configuration(spec, masters, facts, &guard);
    let file = |name: &str, text| File {
        mode: 0o640,
        owner: OWNER.to_owned(),
        ..File::public(format!("{CONFIG_DIRECTORY}/{name}"), text, &[Unit::Gateway])
    };
    let protection = facts.protection;
    let secret = protection.has_secrets().then(|| SecretPart::Gateway {
        generations: protection.generations(),
        generation: protection.generation,
    });
    let ingress_metrics = spec.ingress.as_ref().map(|_| ingress::metrics()).unwrap_or_default();
    let lua = marathon::too_large() + &marathon::await_leader() + &metrics::service() + &ingress_metrics;
    let lua = lua + guard.with_secrets(include_str!("registered_agents.lua"));
    // Comments and indentation are left out, since user-data has a size limit.
    let code =
        lua.split_inclusive('\n').map(str::trim_start).filter(|line| !line.starts_with("--")).collect();
    let mut files = vec![File { secret, ..file("gateway.cfg", configuration) }, file("gateway.lua", code)];
    if !protection.accepted.tls {
        return files;
    }
    files.push(match &spec.security.certificate {
        Some(given) => file("gateway.pem", given.contents().expose_secret().to_owned()),
        None => {
            let addresses = vec![facts.public_address, Ipv4Addr::LOCALHOST];
            let generation = protection.generation;
            let secret = match spec.public_names.as_slice() {
                [] => SecretPart::Certificate { addresses, generation },
                names => SecretPart::CertificateWithNames { addresses, names: names.to_vec(), generation },
            };
            // Each set-up issues another certificate, which alone is no reason for a restart.
            File {
                restart_relevant: Some(String::new()),
                ..File::secret(CERTIFICATE_PATH, OWNER, secret, &[Unit::Gateway])
            }
        }
    });
    files
}

/// Creates the text of `gateway.cfg`, without its secrets.
fn configuration(spec: &Spec, masters: &[Node], facts: &Facts, guard: &PortGuard) -> String {
    let public_host = spec.public_names.first().cloned().unwrap_or_else(|| facts.public_address.to_string());
    let version = VersionPage::of(spec, facts.protection);
    let mut sections = vec![
        guard.settings(SETTINGS),
        mesos::frontend(guard),
        mesos::backend(masters, &public_host, guard),
        agents::backend(spec, masters, guard),
        metrics::backend(spec, masters),
        marathon_defaults(),
        marathon::frontend(&version, guard),
        marathon::backend(masters, guard),
        marathon::schedules_backend(),
    ];
    if version.changes_volumes {
        sections.push(marathon::volumes_backend());
    }
    if facts.protection.has_secrets() {
        sections.push(ingress::routes_backend(spec, masters) + &guard.with_logins(group_filter::backend));
    }
    if spec.ingress.is_some() {
        sections.push(ingress::frontend());
    }
    sections.extend(guard.listeners([("mesos", GATEWAY_MESOS_PORT), ("marathon", GATEWAY_MARATHON_PORT)]));
    sections.join("\n")
}

/// Repeats the defaults with `abortonclose`. Only with it does a frontend notice that the client of a waiting request has gone.
fn marathon_defaults() -> String {
    let defaults = SETTINGS.split_once("defaults\n").map_or("", |(_, defaults)| defaults);
    format!("defaults\n{defaults}    option abortonclose\n")
}

/// Creates a backend with these rules and servers, given as `(name, address)`.
fn leader_backend(name: &str, rules: &str, servers: impl Iterator<Item = (String, String)>) -> String {
    let servers: String = servers.map(|(name, address)| format!("    server {name} {address}\n")).collect();
    format!("backend {name}{HEALTH_CHECKS}{rules}{servers}")
}
