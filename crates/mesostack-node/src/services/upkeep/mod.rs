//! The service that keeps a node's data from growing and a master's certificates from expiring, and copies the log of changes.
//!
//! Its programs are `upkeep` on masters and `old_sandboxes` on agents, in the Python package.

use std::net::Ipv4Addr;

use mesostack_config::Role;
use serde::Serialize;

use super::{
    gateway::{CERTIFICATE_PATH, change_log},
    ingress::CERTIFICATES_FOLDER,
    zookeeper,
};
use crate::{
    data::{
        paths::{SECRETS_FILE, ZOOKEEPER_URL_FILE, agent_work_directory},
        ports::{GATEWAY_MESOS_PORT, MARATHON_PORT, ZOOKEEPER_PORT},
        shell::Script,
        unit::Unit,
    },
    files::{
        file::File,
        programs::Program,
        service::{Inputs, Service, Start},
        unit_files::unit_file,
    },
    protection::CERTIFICATE_DAYS,
};

const TIMER: &str = "mesostack-upkeep.timer";
const UNIT: &str = "mesostack-upkeep.service";
/// Folder of the program on a master.
pub(crate) const FOLDER: &str = "/etc/mesostack/upkeep";
/// File with the metrics of ZooKeeper's size, on a master.
pub(crate) const METRICS_FILE: &str = "/var/lib/prometheus/node-exporter/mesostack-upkeep.prom";
/// File that a master touches after a large deletion of Marathon's versions.
pub(crate) const LARGE_DELETION_FILE: &str = "/var/lib/mesostack-versions-deleted";
/// File with the last entry of a master's journal that the log of changes in ZooKeeper has.
pub(crate) const CHANGES_CURSOR_FILE: &str = "/var/lib/mesostack-changes-copied";
/// Marathon's default for its flag `zk_max_versions`.
const DEFAULT_KEPT_VERSIONS: u32 = 50;
/// Mesos' default for the agent's flag `gc_delay`.
const DEFAULT_GC_DELAY: &str = "1weeks";
/// The present version, and one version for a rollback.
const MIN_KEPT_VERSIONS: u32 = 2;

const ON_MASTERS: Program = Program {
    name: "upkeep",
    folder: FOLDER,
    shared: &["certificates", "files", "http_client", "tickets", "typed_json", "znodes", "zookeeper"],
};
const ON_AGENTS: Program =
    Program { name: "old_sandboxes", folder: "/etc/mesostack/old-sandboxes", shared: &["typed_json"] };

pub(super) const SERVICE: Service = Service {
    name: "upkeep",
    about: Some("Deletes old versions of applications and old sandboxes of jobs, and renews certificates"),
    units: &[TIMER, UNIT],
    role: None,
    files,
    fits_user_data: false,
    start: Start::BeforeDaemons(script),
    ..Service::DEFAULTS
};

/// Settings of `upkeep`, as in its `settings.py`.
#[derive(Serialize)]
struct MasterSettings {
    masters: Vec<Ipv4Addr>,
    zookeeper_port: u16,
    zookeeper_login_file: &'static str,
    zookeeper_environment_file: &'static str,
    kept_versions: u32,
    restoring_file: String,
    metrics_file: &'static str,
    large_deletion_file: &'static str,
    renewal: Renewal,
    marathon_heap: MarathonHeap,
    changes: Changes,
}

#[derive(Serialize)]
struct Changes {
    matches: [String; 4],
    dry_runs: [[&'static str; 2]; 2],
    max_line: usize,
    cursor_file: &'static str,
}

#[derive(Serialize)]
struct MarathonHeap {
    unit: &'static str,
    port: u16,
    percent: u32,
    deployments: u32,
}

#[derive(Serialize)]
struct Renewal {
    secrets_file: &'static str,
    gateway: Option<Gateway>,
    ingress_certificate_file: String,
    days: i32,
}

#[derive(Serialize)]
struct Gateway {
    unit: &'static str,
    port: u16,
    certificate_file: &'static str,
}

/// Settings of `old_sandboxes`, as in its `settings.py`.
#[derive(Serialize)]
struct AgentSettings {
    work_directory: String,
    gc_seconds: Option<f64>,
}

fn files(node: Inputs<'_>) -> Vec<File> {
    let (program, mut files) = match node.own.role {
        Role::Master => (ON_MASTERS, ON_MASTERS.files(&master_settings(node))),
        Role::Agent => {
            let work_directory = agent_work_directory(node.spec, node.own);
            let gc_seconds = node.spec.agent_flags(node.own).seconds("gc_delay", DEFAULT_GC_DELAY);
            (ON_AGENTS, ON_AGENTS.files(&AgentSettings { work_directory, gc_seconds }))
        }
    };
    let service = format!(
        "[Service]\nType=oneshot\nTimeoutStartSec=1h\nLogLevelMax=notice\nSyslogLevel=notice\n{}",
        program.unit_lines("settings.json")
    );
    files.push(unit_file(UNIT, &SERVICE, &service));
    // The runs of schedules start at the full minute.
    files.push(unit_file(TIMER, &SERVICE, "[Timer]\nOnCalendar=*:*:40\nAccuracySec=5s\n"));
    files
}

fn master_settings(node: Inputs<'_>) -> MasterSettings {
    let kept_versions = node.spec.program_flags.marathon.text("zk_max_versions");
    let kept_versions = kept_versions.and_then(|text| text.parse().ok()).unwrap_or(DEFAULT_KEPT_VERSIONS);
    let has_tls = node.facts.protection.accepted.tls;
    let gateway =
        Gateway { unit: Unit::Gateway.name(), port: GATEWAY_MESOS_PORT, certificate_file: CERTIFICATE_PATH };
    MasterSettings {
        masters: node.master_addresses_from_own(),
        zookeeper_port: ZOOKEEPER_PORT,
        zookeeper_login_file: ZOOKEEPER_URL_FILE,
        zookeeper_environment_file: zookeeper::ENVIRONMENT_PATH,
        kept_versions: kept_versions.max(MIN_KEPT_VERSIONS),
        restoring_file: zookeeper::restoring_file(),
        metrics_file: METRICS_FILE,
        large_deletion_file: LARGE_DELETION_FILE,
        renewal: Renewal {
            secrets_file: SECRETS_FILE,
            gateway: has_tls.then_some(gateway),
            ingress_certificate_file: format!("{CERTIFICATES_FOLDER}/000.pem"),
            days: CERTIFICATE_DAYS,
        },
        marathon_heap: MarathonHeap {
            unit: Unit::Marathon.name(),
            port: MARATHON_PORT,
            percent: 75,
            deployments: 1000,
        },
        changes: Changes {
            matches: change_log::journal_matches(),
            dry_runs: change_log::DRY_RUNS,
            max_line: change_log::MAX_LINE,
            cursor_file: CHANGES_CURSOR_FILE,
        },
    }
}

/// Returns the script that copies a master's newest changes to ZooKeeper at once.
pub(crate) fn copy_changes_script() -> String {
    let missing = "the master has the programs of an earlier release, which keep no copy";
    let check = format!("[ -e mesostack_node/upkeep/changes.py ] || {{ echo '{missing}' >&2; exit 1; }}");
    format!("cd {FOLDER} || exit\n{check}\n{}", ON_MASTERS.command("settings.json changes"))
}

/// Returns true for the files of a master, unless they are those of its user-data.
pub(super) fn is_on_master(files: &[File]) -> bool {
    ON_MASTERS.is_in(files)
}

/// Part of the set-up script that starts the timer. A master's user-data lacks the service.
fn script(files: &[File]) -> Script {
    if is_on_master(files) {
        let timer = ON_MASTERS.script(SERVICE.name, &[TIMER]);
        timer.variable("UPKEEP", UNIT).text(include_str!("start-upkeep.sh"))
    } else {
        ON_AGENTS.script_if_present(files, SERVICE.name, &[TIMER])
    }
}
