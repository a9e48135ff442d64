//! The systemd units of the ingress. They are files of the node, so that a running cluster gets routes without a new image.

use std::net::Ipv4Addr;

use mesostack_config::Spec;
use serde_json::json;

use super::{DIRECTORY, PROGRAM, USER};
use crate::{
    data::unit::Unit,
    files::{file::File, unit_files::unit},
};

pub(crate) const HAPROXY: &str = "mesostack-ingress.service";
pub(crate) const FOLLOWER: &str = "mesostack-follower.service";
pub(crate) const NAMES: &str = "mesostack-names.service";
pub(crate) const RESOLVER: &str = "mesostack-resolver.service";
pub(super) const RESOLV_CONF: &str = "mesostack-resolv-conf.service";
pub(super) const RESOLV_CONF_WATCHER: &str = "mesostack-resolv-conf.path";

/// Lets a service without root listen on the ports 53, 80 and 443.
const LOW_PORTS: &str = "AmbientCapabilities=CAP_NET_BIND_SERVICE\n";

/// Creates a service that always runs. `condition` has lines of the section `[Unit]`, and `lines` those of `[Service]`.
fn daemon(name: &str, description: &str, condition: &str, lines: &str) -> File {
    let sections = format!(
        "Wants=network-online.target\nAfter=network-online.target\n{condition}\n[Service]\nUser={USER}\n\
         NoNewPrivileges=yes\nRestart=always\nRestartSec=1\n{lines}"
    );
    unit(name, description, &sections)
}

pub(super) fn of_all_nodes() -> [File; 3] {
    let environment = format!("EnvironmentFile={DIRECTORY}/environment\n");
    let resolver = format!("{LOW_PORTS}{environment}ExecStart=/bin/sh {DIRECTORY}/resolver.sh\n");
    let resolv_conf = format!(
        "After=network-online.target\nBefore={}\n\n[Service]\nType=oneshot\n{environment}\
         ExecStart=/bin/sh {DIRECTORY}/resolv-conf.sh\n",
        Unit::MesosAgent.name()
    );
    [
        daemon(RESOLVER, "Resolver for the names of applications", "", &resolver),
        unit(RESOLV_CONF, "Puts the resolver into /etc/resolv.conf", &resolv_conf),
        unit(RESOLV_CONF_WATCHER, "Watches /etc/resolv.conf", "\n[Path]\nPathChanged=/etc/resolv.conf\n"),
    ]
}

/// Creates the agent's settings for containers in bridge networks. They get no other name server than the node's: musl would ask
/// all at once, and believe the router that a name in `mesos` does not exist.
pub(super) fn agent_drop_in(spec: &Spec, address: Ipv4Addr) -> String {
    let mut dns = json!({ "nameservers": [address] });
    if spec.shared_network.is_some() {
        // With the network's domain, the router would answer for a node's host name, which a neighbour's machine can have.
        dns["search"] = json!(["."]);
    }
    let of_docker = json!({ "docker": [{ "network_mode": "BRIDGE", "dns": dns }] });
    format!(
        "# Written by mesostack\n[Service]\nEnvironment='MESOS_DEFAULT_CONTAINER_DNS={of_docker}'\n\
         ExecStartPre=/bin/sh {DIRECTORY}/bridge-dns.sh\n"
    )
}

pub(super) fn of_masters() -> [File; 3] {
    let state = format!("/var/lib/{USER}");
    let run = format!("/run/{USER}");
    let folders = format!("StateDirectory={USER}\nRuntimeDirectory={USER}\nRuntimeDirectoryPreserve=yes\n");
    let when_exists = format!("{folders}ExecStart=/bin/sh {DIRECTORY}/when-exists.sh");
    let start = PROGRAM.unit_lines("settings.json follow");
    // The follower shortens this time when it has started. With `Type=notify`, the set-up would wait for that start.
    let follower = format!("{folders}{start}WatchdogSec=10min\nWatchdogSignal=SIGKILL\n");
    // After SIGUSR1, HAProxy stops listening and finishes its requests.
    let haproxy = format!(
        "{when_exists} {state}/haproxy.cfg /usr/sbin/haproxy -W -S {run}/haproxy-master.sock,mode,600 -f {state}/haproxy.cfg\n\
         {LOW_PORTS}LimitNOFILE=65536\nKillMode=mixed\nKillSignal=SIGUSR1\nSuccessExitStatus=SIGUSR1\nTimeoutStopSec=30\n"
    );
    let nsd = format!("{when_exists} {state}/nsd.conf /usr/sbin/nsd -d -c {state}/nsd.conf\n");
    [
        daemon(FOLLOWER, "Makes routes and names of Marathon's applications", "", &follower),
        daemon(HAPROXY, "HAProxy with the routes to applications", "", &haproxy),
        daemon(NAMES, "NSD with the names of applications", "ConditionPathExists=/usr/sbin/nsd\n", &nsd),
    ]
}
