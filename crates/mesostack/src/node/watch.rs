//! The watch, a service of every node. It restarts services that hang, and makes a master that cannot serve refuse connections.
//!
//! The virtual router only checks whether a master accepts connections. The program is Python (`watch/watch`), like the follower.

mod report;

use std::sync::LazyLock;

use serde_json::{Value, json};

pub(super) use self::report::WatchReport;
use super::{
    File, Unit, encryption,
    ingress::{DNS_PORT, STATUS_PORT},
    ports::{
        self, AGENT_PORT, GATEWAY_MARATHON_PORT, GATEWAY_MESOS_PORT, MARATHON_PORT, MASTER_PORT,
        ZOOKEEPER_PORT,
    },
    secret_part::ZOOKEEPER_URL_FILE,
    service::{Inputs, Service, Start},
};
use crate::config::{Ingress, Role};

/// Port for the reports of masters over UDP, and for `status` on loopback. Only root can use it.
const PORT: u16 = 505;
/// File with the names of the services that refuse connections.
pub(super) const REFUSING_FILE: &str = "/run/mesostack-watch/refusing";
/// File with the addresses of the agents that the ingress avoids, because they lose packets.
pub(super) const AVOIDED_FILE: &str = "/run/mesostack-watch/avoided";

const DIRECTORY: &str = "/etc/mesostack/watch";
const UNIT_PATH: &str = "/etc/systemd/system/mesostack-watch.service";

pub(super) const SERVICE: Service = Service {
    name: "watch",
    about: Some(
        "Restarts services that hang, and takes a master that cannot serve out of the router's balancing",
    ),
    units: &["mesostack-watch.service"],
    role: None,
    files,
    start: Start::AfterDaemons(|files| {
        let paths = files.iter().map(|file| file.path.as_str());
        SERVICE.restart_script(
            &paths.filter(|path| *path == UNIT_PATH || path.starts_with(DIRECTORY)).collect::<Vec<_>>(),
        )
    }),
};

const SOURCES: [(&str, &str); 9] = [
    ("__init__", include_str!("watch/watch/__init__.py")),
    ("__main__", include_str!("watch/watch/__main__.py")),
    ("candidates", include_str!("watch/watch/candidates.py")),
    ("decision", include_str!("watch/watch/decision.py")),
    ("exchange", include_str!("watch/watch/exchange.py")),
    ("hangs", include_str!("watch/watch/hangs.py")),
    ("master", include_str!("watch/watch/master.py")),
    ("start_order", include_str!("watch/watch/start_order.py")),
    ("zookeeper", include_str!("watch/watch/zookeeper.py")),
];

/// The paths and texts of the sources as nodes get them. They are computed once, since every plan renders the nodes' files.
static DELIVERED: LazyLock<[(String, String); SOURCES.len()]> = LazyLock::new(|| {
    SOURCES.map(|(name, text)| (format!("{DIRECTORY}/watch/{name}.py"), without_comments(text)))
});

fn files(node: Inputs<'_>) -> Vec<File> {
    let others = [
        (format!("{DIRECTORY}/settings.json"), format!("{}\n", settings(node))),
        (UNIT_PATH.to_owned(), unit(node.own.role)),
    ];
    let run =
        |name| format!("-+/usr/bin/env -C {DIRECTORY} /usr/bin/python3 -B -m watch.{name} settings.json");
    let (candidates, start_order) = (run("candidates"), run("start_order"));
    let elected = [
        (Unit::MesosMaster, format!("ExecStopPost={candidates} mesos")),
        (Unit::Marathon, format!("ExecStartPre={start_order}\nExecStopPost={candidates} marathon")),
    ];
    let drop_ins = elected.into_iter().filter(|_| node.own.role == Role::Master).map(|(unit, lines)| {
        let path = format!("/etc/systemd/system/{}.d/mesostack-watch.conf", unit.name());
        (path, format!("# Written by mesostack\n[Service]\n{lines}\n"))
    });
    DELIVERED
        .iter()
        .cloned()
        .chain(others)
        .chain(drop_ins)
        .map(|(path, text)| File::public(path, text, &[]))
        .collect()
}

/// Empties the lines of comments and docstrings, and indents with tabs, since user-data has a size limit.
/// The other lines keep their numbers.
fn without_comments(python: &str) -> String {
    let mut in_docstring = false;
    let lines = python.lines().map(|line| {
        let is_comment =
            in_docstring || line.trim_start().starts_with('#') || line.trim_start().starts_with("\"\"\"");
        in_docstring ^= line.matches("\"\"\"").count() == 1;
        let code = line.trim_start();
        if is_comment { "\n".to_owned() } else { "\t".repeat((line.len() - code.len()) / 4) + code + "\n" }
    });
    lines.collect()
}

/// Creates the unit. systemd's watchdog restarts the watch itself. A master whose watch has stopped accepts all connections.
fn unit(role: Role) -> String {
    let seconds = if role == Role::Master { 5 } else { 15 };
    format!(
        "# Written by mesostack\n[Unit]\nDescription=Watches the services of the node\nWants=network-online.target\n\
         After=network-online.target\nStartLimitIntervalSec=0\n\n[Service]\nType=notify\nWatchdogSec={seconds}\n\
         WatchdogSignal=SIGKILL\nWorkingDirectory={DIRECTORY}\nRuntimeDirectory=mesostack-watch\n\
         ExecStart=/usr/bin/python3 -B -m watch settings.json\n\
         ExecStopPost=-/usr/sbin/nft \"table inet mesostack-watch; delete table inet mesostack-watch\"\n\
         Restart=always\nRestartSec=500ms\n\n[Install]\nWantedBy=multi-user.target\n"
    )
}

fn settings(node: Inputs<'_>) -> Value {
    let Inputs { spec, masters, own, .. } = node;
    let gateway = json!({ "mesos": GATEWAY_MESOS_PORT, "marathon": GATEWAY_MARATHON_PORT });
    let ingress = spec.ingress.as_ref().map(|ingress| {
        let ports = ingress.public_ports().chain(Ingress::PROXY_PORTS);
        json!({ "ports": ports.collect::<Vec<_>>(), "follower_port": STATUS_PORT })
    });
    json!({
        "address": own.address,
        "masters": masters.iter().map(|master| master.address).collect::<Vec<_>>(),
        "port": PORT,
        "checks": checks(node),
        "gateway": (own.role == Role::Master).then_some(gateway),
        "ingress": ingress,
        "daemons": { "mesos": MASTER_PORT, "marathon": MARATHON_PORT, "zookeeper": ZOOKEEPER_PORT },
        "zookeeper_login_file": ZOOKEEPER_URL_FILE,
        "login_file": ports::OPERATOR_FILE,
        "refusing_file": REFUSING_FILE,
        "avoided_file": AVOIDED_FILE,
    })
}

/// Lists the services of a node, each with a request that it answers without any other service. The numbers are the seconds
/// between requests, and the seconds without an answer and without work after which the service is killed.
fn checks(Inputs { spec, own, facts, .. }: Inputs<'_>) -> Vec<Value> {
    let get =
        |path: &str, header: &str| format!("GET {path} HTTP/1.1\r\n{header}\r\nConnection: close\r\n\r\n");
    let health = get("/health", "Host: mesos");
    // A query for the address of `localhost`, which neither name server forwards.
    let query = "\0\x1b\0\0\0\0\0\x01\0\0\0\0\0\0\x09localhost\0\0\x01\0\x01".to_owned();
    let mut checks = match own.role {
        Role::Agent => vec![(Unit::MesosAgent.name(), AGENT_PORT, health, 5, 20)],
        Role::Master => {
            // With this header, an instance that does not lead refuses the request instead of forwarding it.
            let via = format!("Host: marathon\r\nX-Marathon-Via: 1.1 {}:{MARATHON_PORT}", own.address);
            vec![
                (Unit::ZooKeeper.name(), ZOOKEEPER_PORT, "srvr".to_owned(), 10, 15),
                (Unit::MesosMaster.name(), MASTER_PORT, health, 2, 12),
                (Unit::Marathon.name(), MARATHON_PORT, get("/ping", &via), 2, 12),
                (
                    Unit::Gateway.name(),
                    GATEWAY_MESOS_PORT,
                    get("/", "Host: mesos\r\nLibprocess-From: watch"),
                    1,
                    5,
                ),
            ]
        }
    };
    if spec.ingress.is_some() {
        checks.push(("mesostack-resolver.service", 53, query.clone(), 5, 15));
        if own.role == Role::Master {
            checks.push(("mesostack-ingress.service", Ingress::HTTP_PORT, get("/", "Host: /"), 1, 5));
            checks.push(("mesostack-follower.service", STATUS_PORT, get("/", "Host: follower"), 5, 15));
            checks.push(("mesostack-names.service", DNS_PORT, query, 5, 15));
        }
    }
    // The service itself notices a hang later, and its master would accept requests without a tunnel meanwhile.
    // No TCP port of `wireguard-go` listens, so it is only killed if a signal has stopped it.
    if own.role == Role::Master && facts.protection.is_some_and(|it| it.accepted.encryption) {
        checks.push((encryption::UNIT, encryption::PORT, String::new(), 5, 15));
        checks.push((encryption::WIREGUARD_GO_UNITS, encryption::PORT + 1, String::new(), 5, 15));
    }
    let checks = checks.into_iter().map(|(unit, port, request, interval, limit)| {
        // Both HAProxies have a `maxconn` of at least 1,000.
        let full_at = [GATEWAY_MESOS_PORT, Ingress::HTTP_PORT].contains(&port).then_some(1000);
        json!({ "unit": unit, "port": port, "request": request, "interval": interval, "limit": limit, "full_at": full_at })
    });
    checks.collect()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn the_delivered_program_is_its_source_without_comments() {
        let compare = "import ast, sys\n\
            def code(text): return [(type(one), getattr(one, 'lineno', 0)) for one in ast.walk(ast.parse(text))\n\
            if not isinstance(one, (ast.Expr, ast.Constant))]\n\
            sys.exit(code(sys.argv[1]) != code(sys.argv[2]))";
        for (name, source) in SOURCES {
            let delivered = without_comments(source);
            assert!(delivered.len() < source.len(), "{name}");
            let status = Command::new("python3").args(["-c", compare, source, &delivered]).status();
            assert!(status.expect("python3").success(), "{name}");
        }
    }
}
