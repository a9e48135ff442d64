//! The node's own firewall: connections between the cluster's services come from the cluster's network only.
//!
//! Other ports are left alone. SSH and the gateway have no rule here: the virtual router decides who reaches them.
//! The rules on user-data are in `user_data_access.rs`, and those between tasks and Mesos are in `mesos_filter`.

pub(crate) mod user_data_access;

use mesostack_config::Role;

use super::{containers, launches::LAUNCHES_USER, mesos_filter};
use crate::{
    data::{
        ports::{
            self, AGENT_PORT, MARATHON_LIBPROCESS_PORT, MARATHON_PORT, MASTER_PORT, TICKETS_PORT,
            ZOOKEEPER_PORT,
        },
        shell::Script,
    },
    files::{
        configuration::Configuration,
        file::File,
        restarts::restart_when_changed,
        service::{Inputs, Service, Start},
        unit_files::boot_unit,
    },
};

/// Rules of the firewall.
pub(crate) const RULES_PATH: &str = "/etc/mesostack/firewall.nft";
/// Unit that applies them when the node boots.
pub(crate) const UNIT: &str = "mesostack-firewall.service";
/// Ports of ZooKeeper's servers for each other.
const ENSEMBLE_PORTS: [u16; 2] = [2888, 3888];

pub(super) const SERVICE: Service = Service {
    name: "firewall",
    about: None,
    units: &[UNIT, user_data_access::UNIT],
    role: None,
    files: |inputs| [files(inputs), user_data_access::files(inputs)].concat(),
    start: Start::BeforeDaemons(|files| {
        if files.iter().any(|file| file.path == RULES_PATH) {
            mesos_filter::around_rules(files, script()).then(user_data_access::script(files))
        } else {
            Script::default()
        }
    }),
    ..Service::DEFAULTS
};

/// Part of a script that applies the rules, now and at each boot. Images of earlier releases have no `nft`: their nodes work
/// without it, and `mesostack audit` says so.
pub(crate) fn script() -> Script {
    let restart = restart_when_changed(SERVICE.name, &[UNIT], [RULES_PATH]);
    Script::default().text("if command -v nft >/dev/null; then\n").then(restart).text("fi\n")
}

/// Creates the files of a node, if the cluster is protected.
fn files(node: Inputs<'_>) -> Vec<File> {
    let protection = node.facts.protection;
    if !protection.has_secrets() {
        return Vec::new();
    }
    let service = boot_unit("Firewall of the Mesos cluster", "", RULES_PATH);
    let rules = if protection.required.firewall { rules(node) } else { String::new() };
    // The first two lines remove earlier rules, whether there are any or not.
    let text = format!("# Written by mesostack\ntable inet mesostack\ndelete table inet mesostack\n{rules}");
    vec![
        File::public(RULES_PATH, text, &[]),
        File::public(format!("/etc/systemd/system/{UNIT}"), service, &[]),
    ]
}

fn rules(node: Inputs<'_>) -> String {
    let Inputs { spec, masters, own, facts, .. } = node;
    let role = own.role;
    let network = spec.network.range.to_string();
    let known = masters.last().map_or(0, |last| last.number).max(spec.cluster.masters);
    let possible = (1..=known).filter_map(|number| spec.node(Role::Master, number));
    let masters = possible.map(|master| master.address.to_string()).collect::<Vec<_>>().join(", ");
    let [quorum, election] = ENSEMBLE_PORTS;
    let (from_masters, from_network) = match role {
        Role::Master => {
            let mut from_masters = vec![quorum, election, MARATHON_PORT];
            let mut from_network = vec![TICKETS_PORT, ZOOKEEPER_PORT, MASTER_PORT];
            let is_closed = spec.closes_mesos_ports(facts.protection.required);
            let senders = if is_closed { &mut from_masters } else { &mut from_network };
            senders.push(MARATHON_LIBPROCESS_PORT);
            (from_masters, from_network)
        }
        Role::Agent => (vec![AGENT_PORT], Vec::new()),
    };
    let rule = |ports: Vec<u16>, from: &str| {
        let ports = ports.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        if ports.is_empty() {
            String::new()
        } else {
            format!("        tcp dport {{ {ports} }} ip saddr != {{ {from} }} drop\n")
        }
    };
    // Executors in the bridge network connect to their agent.
    let bridge = match role {
        Role::Master => String::new(),
        Role::Agent => format!("        iifname \"{}\" meta nfproto ipv4 accept\n", containers::BRIDGE),
    };
    // Tasks could take all connections at which the masters grant tickets. Tasks in bridge networks send forwarded packets.
    let to_tickets = format!("ip daddr {{ {masters} }} tcp dport {TICKETS_PORT}");
    let chain = |hook: &str, condition: &str| {
        format!(
            "    chain {hook} {{\n        type filter hook {hook} priority filter; policy accept;\n        {condition} drop\n    }}\n"
        )
    };
    let of_tasks = match role {
        Role::Master => String::new(),
        Role::Agent => {
            chain("output", &format!("{to_tickets} meta skuid != \"{LAUNCHES_USER}\""))
                + &chain("forward", &to_tickets)
                + &mesos_filter::rules::chains(node, &masters)
        }
    };
    format!(
        "table inet mesostack {{\n    chain input {{\n        type filter hook input priority filter; policy accept;\n\
         \x20       iif lo accept\n{bridge}{}{}\
         \x20       meta nfproto ipv6 tcp dport {{ {} }} drop\n    }}\n{of_tasks}}}\n",
        rule(from_masters, &masters),
        rule(from_network, &network),
        ports::of_services().map(|port| port.to_string()).join(", "),
    )
}

impl Configuration {
    /// Takes the firewall's rules from another configuration. The digest stays, so the rules last until the next change.
    #[must_use]
    pub fn with_firewall_of(mut self, other: Self) -> Self {
        self.files.retain(|file| file.path != RULES_PATH);
        self.files.extend(other.files.into_iter().filter(|file| file.path == RULES_PATH));
        self
    }
}
