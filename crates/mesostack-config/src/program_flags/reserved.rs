//! Flags that mesostack sets itself, and the reasons.

use std::ops::Range;

use mesos::flags::Program;

use super::Mistake;

/// The reason why the file cannot set a flag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ReservedFlag {
    reason: &'static str,
    /// The key of the file that changes the flag.
    key: Option<&'static str>,
}

impl ReservedFlag {
    pub(super) fn problem(self, name: &str, span: Range<usize>) -> Mistake {
        let problem = Mistake::new(span, format!("mesostack sets `{name}` itself: {}", self.reason));
        let help = match self.key {
            Some(key) => format!("change `{key}` instead"),
            None => "remove it".to_owned(),
        };
        problem.label("cannot be set").help(help)
    }
}

/// Returns why mesostack sets this flag itself. Returns `None` if the file can set it.
pub(super) fn reservation(program: Program, name: &str) -> Option<ReservedFlag> {
    let only = |reason| Some(ReservedFlag { reason, key: None });
    let by = |key, reason| Some(ReservedFlag { reason, key: Some(key) });
    const PRINTS: &str = "the program would only print a text and exit";
    const ADDRESS: &str = "other nodes, the gateway and the firewall rules use this address";
    const PASSWORD: &str = "mesostack and the gateway send requests without a password";
    match (program, name) {
        (_, "help" | "version") => only(PRINTS),
        (Program::Marathon, "master" | "zk")
        | (Program::Master, "zk" | "quorum")
        | (Program::Agent, "master") => by("cluster.masters", "it depends on the masters of the cluster"),
        (Program::Master, "ip") => by("cluster.first_master", ADDRESS),
        (Program::Agent, "ip") => by("cluster.first_agent", ADDRESS),
        (
            Program::Master | Program::Agent,
            "port" | "advertise_ip" | "advertise_port" | "ip_discovery_command",
        ) => only(ADDRESS),
        (Program::Master, "hostname" | "hostname_lookup") => {
            only("it is the master's guest address, so that frameworks can follow its redirects")
        }
        (Program::Agent, "hostname" | "hostname_lookup") => by("cluster.name", "it is the name of the node"),
        (Program::Master, "cluster") => by("cluster.name", "it is the name of the cluster"),
        (Program::Master, "work_dir" | "registry" | "log_auto_initialize") => {
            only("mesostack manages the registry of the masters")
        }
        (Program::Master, "webui_dir") => only("the web interface is part of the image"),
        (Program::Master, "master_contender" | "master_detector") | (Program::Agent, "master_detector") => {
            only("the masters are elected and found with ZooKeeper")
        }
        (Program::Master | Program::Agent, "authenticate_http_readonly" | "authenticate_http_readwrite")
        | (Program::Marathon, "http_credentials") => only(PASSWORD),
        (Program::Agent, "reconfiguration_policy" | "recover") => {
            only("an agent must keep its tasks when it restarts")
        }
        (Program::Marathon, "hostname" | "http_address" | "http_port" | "http") => only(ADDRESS),
        (Program::Marathon, "webui_url" | "mesos_leader_ui_url") => only("it is the public address"),
        (Program::Marathon, "ha") => only("each master runs a Marathon, and one of them is the leader"),
        _ => None,
    }
}
