//! The HAProxy that takes the ingress' connections at a master's address in a shared network.
//!
//! The ingress knows a client from outside by the PROXY header that a router's load balancer sends, and keeps such a client from
//! its internal routes. A shared network has no load balancer, so this service sends that header. It leads only to its own master,
//! and stops with that master's ingress. So a client gets a refusal there, and tries the next address.

use mesostack_config::{Ingress, Role};

use super::ingress::{USER, units::HAPROXY};
use crate::{
    data::shell::Script,
    files::{
        file::File,
        restarts::{remove_service, restart_when_changed},
        service::{Inputs, Service, Start},
        unit_files::unit_file,
    },
};

const UNIT: &str = "mesostack-relay.service";
const CONFIGURATION_PATH: &str = "/etc/mesostack/relay.cfg";
/// Copy of the configuration that the running service has.
const LOADED_PATH: &str = "/etc/mesostack/relay.loaded";

pub(super) const SERVICE: Service = Service {
    name: "relay",
    about: Some("Passes the clients in a shared network to the ingress"),
    units: &[UNIT],
    role: Some(Role::Master),
    files,
    start: Start::BeforeDaemons(|files| {
        let has = |path: &str| files.iter().any(|file| file.path == path);
        let unit_path = format!("/etc/systemd/system/{UNIT}");
        if has(CONFIGURATION_PATH) {
            let reload = Script::default().variables(&[
                ("RELAY", UNIT),
                ("SETTINGS", CONFIGURATION_PATH),
                ("LOADED", LOADED_PATH),
            ]);
            restart_when_changed(SERVICE.name, &[UNIT], [unit_path])
                .then(reload.text(include_str!("reload.sh")))
        } else if has(super::shared_network::RULES_PATH) {
            remove_service(SERVICE.name, &[UNIT], [CONFIGURATION_PATH, LOADED_PATH, &unit_path])
        } else {
            Default::default()
        }
    }),
    ..Service::DEFAULTS
};

/// The ingress has the shorter limits for idle connections.
const SETTINGS: &str = "\
# Written by mesostack
global
    maxconn 8192
    no strict-limits

defaults
    mode tcp
    option clitcpka
    timeout connect 10s
    timeout client 2h
    timeout server 2h
    timeout client-fin 1m
";

fn files(Inputs { spec, own, facts, .. }: Inputs<'_>) -> Vec<File> {
    let Some(ingress) = spec.ingress.as_ref().filter(|_| spec.shared_network.is_some()) else {
        return Vec::new();
    };
    let listener = |port: u16| {
        let private_port = Ingress::private_port(port, true);
        format!(
            "\nlisten port-{port}\n    bind {}:{port}\n    server ingress {}:{private_port} send-proxy\n",
            facts.public_address, own.address
        )
    };
    let configuration = SETTINGS.to_owned() + &ingress.public_ports().map(listener).collect::<String>();
    // A new ingress listens only once it has routes. Until then, a client has to get a refusal.
    let address = format!("{}:{}", own.address, Ingress::private_port(80, true));
    let start = format!(
        "trap \"\" USR2; until ss -Hltn src {address} | grep -q .; do sleep 0.2; done; exec /usr/sbin/haproxy -W -f {CONFIGURATION_PATH}"
    );
    // After SIGUSR1, HAProxy stops listening and keeps its connections until they end.
    let section = format!(
        "Wants=network-online.target\nAfter=network-online.target\nPartOf={HAPROXY}\n\n\
         [Service]\nUser={USER}\nNoNewPrivileges=yes\nAmbientCapabilities=CAP_NET_BIND_SERVICE\n\
         ExecStart=/bin/sh -c '{start}'\nExecReload=/bin/sh -c 'kill -USR2 $$MAINPID'\nLimitNOFILE=65536\nKillMode=mixed\nKillSignal=SIGUSR1\n\
         SuccessExitStatus=SIGUSR1\nTimeoutStopSec=30\nRestart=always\nRestartSec=1\n\n[Install]\nWantedBy={HAPROXY}\n"
    );
    vec![File::public(CONFIGURATION_PATH, configuration, &[]), unit_file(UNIT, &SERVICE, &section)]
}
