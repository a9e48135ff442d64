//! The scripts that collect the facts.

use std::net::Ipv4Addr;

use mesostack_config::{Node, Role, Spec};

use super::{
    mesos_ports::mesos_ports_audit_script,
    shared_network::shared_network_audit_script,
    teams::teams_audit_script,
    updates::{UPDATE_METRICS_PROGRAM, WAITING_UPDATES_SCRIPT},
    user_data::user_data_audit_script,
};
use crate::{
    actions::operators,
    data::{
        paths::{OPERATOR_FILE, SECRETS_FILE, ZOOKEEPER_URL_FILE},
        ports::{AGENT_PORT, GATEWAY_MARATHON_PORT, GATEWAY_MESOS_PORT, MARATHON_PORT, MASTER_PORT},
        shell::Script,
    },
    services::{authentication, encryption, proxy},
};

/// Functions of the script that handle passwords.
pub(super) const PASSWORD_FUNCTIONS: &str = include_str!("audit-passwords.sh");
/// Time limit for the search of a node's journal.
pub(super) const JOURNAL_SECONDS: u32 = 60;

/// Files that nobody but root may read.
const ROOT_FILES: [&str; 6] = [
    SECRETS_FILE,
    OPERATOR_FILE,
    ZOOKEEPER_URL_FILE,
    authentication::MASTER_CREDENTIALS_FILE,
    authentication::AGENT_CREDENTIAL_FILE,
    authentication::AGENT_HTTP_CREDENTIALS_FILE,
];

/// Scripts that collect the facts, and can run at the same time. They need root and bash, and change nothing.
pub fn audit_scripts(spec: &Spec, node: &Node, masters: &[Node]) -> [String; 3] {
    // A closed port shows only at a time limit, so these parts wait in the background. Each writes whole short lines.
    let of_user_data =
        if spec.security.measures.firewall { user_data_audit_script(spec) } else { String::new() };
    let of_ports = [
        services_script(node, masters),
        of_user_data,
        mesos_ports_audit_script(spec, node, masters),
        teams_audit_script(spec, node),
    ];
    [of_ports.concat() + "wait\n", files_script(node) + &shared_network_audit_script(spec), updates_script()]
}

/// Beginning of the scripts that send requests to the node's Mesos.
fn functions(node: &Node) -> Script {
    Script::default()
        .deadline_factor()
        .variable("MESOS_ADDRESS", node.address)
        .variable("MESOS_PORT", if node.role == Role::Master { MASTER_PORT } else { AGENT_PORT })
        .text(PASSWORD_FUNCTIONS)
}

fn services_script(node: &Node, masters: &[Node]) -> String {
    let own = node.address;
    let requests = match node.role {
        Role::Master => vec![
            ("master", own, MASTER_PORT, "/state"),
            ("mesos-gateway", Ipv4Addr::LOCALHOST, GATEWAY_MESOS_PORT, "/state"),
            ("marathon-gateway", Ipv4Addr::LOCALHOST, GATEWAY_MARATHON_PORT, "/v2/apps"),
        ],
        Role::Agent => vec![("agent", own, AGENT_PORT, "/state")],
    };
    let mut script = functions(node).text(include_str!("audit-services.sh"));
    for (name, address, port, path) in requests {
        script = script.command(["ask", name, &address.to_string(), &port.to_string(), path]);
    }
    match (node.role, masters.iter().find(|master| master.address != own)) {
        (Role::Agent, Some(master)) => {
            let master = master.address.to_string();
            let file = authentication::AGENT_CREDENTIAL_FILE;
            // Only masters may use Marathon's own port.
            script = script
                .command(["reach", "marathon-port", &master, &MARATHON_PORT.to_string()])
                .command(["log_in_as_agent", file, &master, &MASTER_PORT.to_string()]);
        }
        (Role::Master, _) | (Role::Agent, None) => {}
    }
    script.into_text()
}

fn files_script(node: &Node) -> String {
    functions(node)
        .variable("OPERATORS", operators::LIST)
        .variable("OPERATOR_FILE", OPERATOR_FILE)
        .variable("JOURNAL_SECONDS", JOURNAL_SECONDS)
        .variable("ENCRYPTION", encryption::FOLDER)
        .array("ROOT_FILES", ROOT_FILES)
        .text(include_str!("audit.sh"))
        .into_text()
}

fn updates_script() -> String {
    Script::default()
        .deadline_factor()
        .then(proxy::docker_check())
        .variable("UPDATE_METRICS", UPDATE_METRICS_PROGRAM)
        .text(WAITING_UPDATES_SCRIPT)
        .text(include_str!("audit-updates.sh"))
        .into_text()
}
