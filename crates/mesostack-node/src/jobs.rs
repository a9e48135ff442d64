//! The services for `mesostack apps run`. Their programs are `launches` and `job_cleaner` in the Python package.

use std::net::Ipv4Addr;

use mesostack_config::Role;
use serde::Serialize;

use super::{
    File,
    ports::{LAUNCHES_PORT, MARATHON_PORT, ZOOKEEPER_PORT},
    programs::{Program, unit_file},
    service::{Inputs, Service, Start},
};

/// Label that marks an application as a job. Its value is the job's time limit in seconds.
pub const JOB_LABEL: &str = "MESOSTACK_JOB_SECONDS";

const LAUNCHES_UNIT: &str = "mesostack-launches.service";
const LAUNCHES_PROGRAM: Program = Program {
    name: "launches",
    folder: "/etc/mesostack/launches",
    shared: &["typed_json", "znodes", "zookeeper"],
};
const CLEANER_UNITS: [&str; 2] = ["mesostack-job-cleaner.timer", "mesostack-job-cleaner.service"];
const CLEANER_PROGRAM: Program =
    Program { name: "job_cleaner", folder: "/etc/mesostack/job-cleaner", shared: &["typed_json"] };

pub(super) const LAUNCHES: Service = Service {
    name: "launches",
    about: Some("Lets a job run only once, and tells which users the agent has"),
    units: &[LAUNCHES_UNIT],
    role: Some(Role::Agent),
    files: launches_files,
    start: Start::BeforeDaemons(|_| LAUNCHES_PROGRAM.script(LAUNCHES.name, &[LAUNCHES_UNIT])),
    hang_checks: |_| Vec::new(),
};

pub(super) const CLEANER: Service = Service {
    name: "job-cleaner",
    about: Some("Removes the jobs that their clients have left behind"),
    units: &CLEANER_UNITS,
    role: Some(Role::Master),
    files: cleaner_files,
    start: Start::AfterDaemons(|_| CLEANER_PROGRAM.script(CLEANER.name, &CLEANER_UNITS[..1])),
    hang_checks: |_| Vec::new(),
};

/// Settings of `launches`, as in its `settings.py`.
#[derive(Serialize)]
struct LaunchesSettings {
    port: u16,
    masters: Vec<Ipv4Addr>,
    zookeeper_port: u16,
}

/// Settings of `job_cleaner`, as in its `settings.py`.
#[derive(Serialize)]
struct CleanerSettings {
    marathon: String,
    label: &'static str,
}

fn launches_files(node: Inputs<'_>) -> Vec<File> {
    let settings = LaunchesSettings {
        port: LAUNCHES_PORT,
        masters: node.master_addresses(),
        zookeeper_port: ZOOKEEPER_PORT,
    };
    // Tasks of the user `nobody` could end a process of the same user.
    LAUNCHES_PROGRAM.with_unit(&settings, LAUNCHES_UNIT, &LAUNCHES, "User=daemon\nNoNewPrivileges=yes\n")
}

fn cleaner_files(Inputs { own, .. }: Inputs<'_>) -> Vec<File> {
    let settings = CleanerSettings { marathon: format!("{}:{MARATHON_PORT}", own.address), label: JOB_LABEL };
    let [timer, service] = CLEANER_UNITS;
    let start = CLEANER_PROGRAM.unit_lines("settings.json");
    let service = unit_file(
        service,
        &CLEANER,
        &format!("[Service]\nUser=nobody\nLogLevelMax=notice\nSyslogLevel=notice\n{start}"),
    );
    let timer = unit_file(timer, &CLEANER, "[Timer]\nOnActiveSec=1min\nOnUnitInactiveSec=1min\n");
    [CLEANER_PROGRAM.files(&settings), vec![service, timer]].concat()
}
