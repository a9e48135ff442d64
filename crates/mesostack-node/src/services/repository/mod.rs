//! The service on masters that saves the cluster in the repository. The program is `repository` in the Python package.
//!
//! Only masters have the store's login. An agent gets the login and the key with each request, and keeps both in memory.

use std::collections::BTreeMap;

use mesostack_config::{Role, Routine, Spec};
use serde::Serialize;
use serde_json::{Value, json};

use super::{gateway::CERTIFICATE_PATH, ingress::CERTIFICATES_FOLDER, proxy, team_secrets, volume_changes};
use crate::{
    data::{
        paths::{OPERATORS_LIST, SECRETS_FILE, ZOOKEEPER_DATA},
        repository::{
            KEYS_FOLDER, KEYS_PASSWORD, PACKAGES_FOLDER, REPOSITORY_NODE, SAVED_CERTIFICATES, SAVED_SECRETS,
            SAVED_TEAM_SECRETS, STORE_FILE,
        },
        roles::marathon_user,
        shell::Script,
        volume_changes::AWAITING_LABEL,
        znodes::routine_node,
    },
    files::{
        file::File,
        programs::Program,
        service::{Inputs, Service, Start},
        unit_files::unit_file,
    },
};

const TIMER: &str = "mesostack-repository.timer";
pub(crate) const UNIT: &str = "mesostack-repository.service";
const ARCHIVE_FOLDER: &str = "mesostack-repository";
const METRICS_FILE: &str = "/var/lib/prometheus/node-exporter/mesostack-repository.prom";
#[rustfmt::skip]
pub(crate) const PROGRAM: Program = Program {
    name: "repository",
    folder: "/etc/mesostack/repository",
    shared: &[
        "files", "http_client", "restic", "typed_json", "znodes", "zookeeper",
        "volume_changes/__init__", "volume_changes/agents", "volume_changes/cluster", "volume_changes/definitions",
        "volume_changes/marathon", "volume_changes/records", "volume_changes/settings", "volume_changes/store",
        "volume_changes/work",
    ],
};

pub(super) const SERVICE: Service = Service {
    name: "repository",
    about: Some("Saves the cluster in the repository"),
    units: &[TIMER, UNIT],
    role: Some(Role::Master),
    files,
    fits_user_data: false,
    start: Start::BeforeDaemons(script),
    ..Service::DEFAULTS
};

/// Settings of `repository`, as in its `settings.py`.
#[derive(Serialize)]
struct Settings<'a> {
    changes: volume_changes::MastersSettings,
    cluster: &'a str,
    zone: &'a str,
    every_seconds: u64,
    keep_seconds: u64,
    longest_pause_seconds: u64,
    awaiting_label: &'static str,
    node: &'static str,
    time_node: String,
    keys_folder: &'static str,
    keys_password: &'static str,
    operators_script: String,
    secrets_scripts: BTreeMap<&'static str, String>,
    facts: Value,
    zookeeper_folder: String,
    packages_folder: &'static str,
    archive_folder: String,
    metrics_file: &'static str,
}

fn files(node: Inputs<'_>) -> Vec<File> {
    let spec = node.spec;
    let Some(repository) = &spec.repository else { return Vec::new() };
    let operators = Script::default().variables(&[("LIST", OPERATORS_LIST), ("LOGIN", &spec.access.user)]);
    let settings = Settings {
        changes: volume_changes::MastersSettings::of(node),
        cluster: &spec.cluster.name,
        zone: &spec.cloud.zone,
        every_seconds: repository.every.as_secs(),
        keep_seconds: repository.keep.as_secs(),
        longest_pause_seconds: repository.longest_pause.as_secs(),
        awaiting_label: AWAITING_LABEL,
        node: REPOSITORY_NODE,
        time_node: routine_node(Routine::Repository),
        keys_folder: KEYS_FOLDER,
        keys_password: KEYS_PASSWORD,
        operators_script: operators.text(include_str!("operators.sh")).into_text(),
        secrets_scripts: BTreeMap::from([
            (SAVED_SECRETS, format!("cat {SECRETS_FILE}")),
            (SAVED_TEAM_SECRETS, format!("echo {{}} | {}", team_secrets::request_script())),
            (SAVED_CERTIFICATES, certificates_script()),
        ]),
        facts: facts(spec),
        zookeeper_folder: format!("{ZOOKEEPER_DATA}/version-2"),
        packages_folder: PACKAGES_FOLDER,
        archive_folder: format!("/var/cache/{ARCHIVE_FOLDER}"),
        metrics_file: METRICS_FILE,
    };
    let mut store = repository.store.clone();
    store.environment.extend(proxy::variables(spec));
    // Each command of the program has its own time limit.
    let service = format!(
        "[Service]\nType=oneshot\nNice=10\nNoNewPrivileges=yes\nCacheDirectory={ARCHIVE_FOLDER}\n\
         CacheDirectoryMode=0700\nLogLevelMax=notice\nSyslogLevel=notice\n{}",
        PROGRAM.unit_lines("settings.json")
    );
    let others = [
        File { mode: 0o600, ..File::public(STORE_FILE, format!("{}\n", json!(store)), &[]) },
        unit_file(UNIT, &SERVICE, &service),
        unit_file(TIMER, &SERVICE, "[Timer]\nOnCalendar=*:*:20\nAccuracySec=1s\n"),
    ];
    [PROGRAM.files(&settings), others.into()].concat()
}

/// Returns the script that prints the user's certificates of a master.
pub(crate) fn certificates_script() -> String {
    let variables = [("GATEWAY_FILE", CERTIFICATE_PATH), ("INGRESS_FOLDER", CERTIFICATES_FOLDER)];
    Script::default().variables(&variables).text(include_str!("read-certificates.sh")).into_text()
}

/// Returns the fields of a backup's manifest that a restore compares with its mesostack.toml.
fn facts(spec: &Spec) -> Value {
    let safe_defaults = Vec::from_iter(spec.safe_defaults.iter().map(|default| default.name()));
    json!({ "safe_defaults": safe_defaults, "task_user": marathon_user(spec) })
}

fn script(files: &[File]) -> Script {
    if PROGRAM.is_in(files) {
        return PROGRAM.script(SERVICE.name, &[TIMER]);
    }
    // A master's user-data has no room for the script.
    if !super::upkeep::is_on_master(files) {
        return Script::default();
    }
    PROGRAM.removal_script(SERVICE.name, SERVICE.units).text(&format!(
        "rm -rf {STORE_FILE} {METRICS_FILE} /var/cache/{ARCHIVE_FOLDER} /var/cache/mesostack-restic\n"
    ))
}
