//! The services for `mesostack apps run` and for schedules. Their programs are `launches` and `job_cleaner` in the Python package.

use std::net::Ipv4Addr;

use mesos::RunSpec;
use mesostack_config::Role;
use serde::Serialize;

use super::{
    Configuration, File, Script,
    ports::{GATEWAY_MESOS_PORT, LAUNCHES_PORT, MARATHON_PORT, OPERATOR_FILE, ZOOKEEPER_PORT},
    programs::{Program, unit_file},
    schedules::{RUN_OF_LABEL, RUNS_IN_LABEL, SCHEDULE_LABEL, SCHEDULES_PATH, TIME_LIMIT_LABEL},
    secret_part::ZOOKEEPER_URL_FILE,
    service::{Inputs, Service, Start},
    zookeeper::restoring_file,
};

/// Label that marks an application as a job. Its value is the job's time limit in seconds.
pub const JOB_LABEL: &str = "MESOSTACK_JOB_SECONDS";
/// The fields that a job takes from its application. With `disk`, Mesos would end the job for the size of its output.
#[rustfmt::skip]
pub const JOB_FIELDS: [&str; 15] = [
    "acceptedResourceRoles", "constraints", "container", "cpus", "env", "fetch", "gpus", "mem", "networks",
    "resourceLimits", "role", "secrets", "taskKillGracePeriodSeconds", "uris", "user",
];

const LAUNCHES_UNIT: &str = "mesostack-launches.service";
const LAUNCHES_PROGRAM: Program = Program {
    name: "launches",
    folder: "/etc/mesostack/launches",
    shared: &["typed_json", "znodes", "zookeeper"],
};
/// The two units that start the program, and the timer's service.
const CLEANER_UNITS: [&str; 3] =
    ["mesostack-job-cleaner.timer", "mesostack-job-cleaner.socket", "mesostack-job-cleaner.service"];
/// The service that systemd starts for each connection to the socket.
const ANSWER_UNIT: &str = "mesostack-job-cleaner@.service";
const CLEANER_PROGRAM: Program = Program {
    name: "job_cleaner",
    folder: "/etc/mesostack/job-cleaner",
    shared: &["files", "typed_json", "znodes", "zookeeper"],
};
/// The socket to which the gateway passes the requests about schedules.
pub(super) const SCHEDULES_SOCKET: &str = "/run/mesostack-schedules.sock";
/// The file whose time of modification is the time of the last restore. No due time before that time gets a run.
const RESTORED_FILE: &str = "/var/lib/mesostack-restored";

/// Returns true if an application is a job: that of `apps run`, or a run of a schedule.
pub fn is_job(spec: &RunSpec) -> bool {
    spec.labels.contains_key(JOB_LABEL)
}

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
    about: Some("Starts scheduled runs, and removes the jobs that their clients have left behind"),
    units: &CLEANER_UNITS,
    role: Some(Role::Master),
    files: cleaner_files,
    start: Start::AfterDaemons(|files| {
        CLEANER_PROGRAM.script_if_present(files, CLEANER.name, &CLEANER_UNITS[..2])
    }),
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
struct CleanerSettings<'a> {
    cluster: &'a str,
    masters: Vec<Ipv4Addr>,
    marathon_port: u16,
    zookeeper_port: u16,
    gateway_port: u16,
    launches_port: u16,
    path: &'a str,
    labels: Labels,
    fields: &'a [&'a str],
    script: String,
    zookeeper_login_file: &'a str,
    gateway_login_file: &'a str,
    restoring_file: String,
    restored_file: &'a str,
    metrics_file: &'a str,
}

#[derive(Serialize)]
struct Labels {
    job: &'static str,
    schedule: &'static str,
    time_limit: &'static str,
    runs_in: &'static str,
    run_of: &'static str,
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

fn cleaner_files(node: Inputs<'_>) -> Vec<File> {
    let mut masters = node.master_addresses();
    masters.sort_by_key(|address| *address != node.own.address);
    let settings = CleanerSettings {
        cluster: &node.spec.cluster.name,
        masters,
        marathon_port: MARATHON_PORT,
        zookeeper_port: ZOOKEEPER_PORT,
        gateway_port: GATEWAY_MESOS_PORT,
        launches_port: LAUNCHES_PORT,
        path: SCHEDULES_PATH,
        labels: Labels {
            job: JOB_LABEL,
            schedule: SCHEDULE_LABEL,
            time_limit: TIME_LIMIT_LABEL,
            runs_in: RUNS_IN_LABEL,
            run_of: RUN_OF_LABEL,
        },
        fields: &JOB_FIELDS,
        script: Script::default().text(include_str!("scripts/scheduled-run.sh")).into_code(),
        zookeeper_login_file: ZOOKEEPER_URL_FILE,
        gateway_login_file: OPERATOR_FILE,
        restoring_file: restoring_file(),
        restored_file: RESTORED_FILE,
        metrics_file: "/var/lib/prometheus/node-exporter/mesostack-schedules.prom",
    };
    // Only root can read the passwords.
    let section = |arguments| {
        let start = CLEANER_PROGRAM.unit_lines(arguments);
        format!(
            "[Service]\nNoNewPrivileges=yes\nRuntimeMaxSec=5min\nLogLevelMax=notice\nSyslogLevel=notice\n{start}"
        )
    };
    let answer = section("settings.json answer") + "StandardInput=socket\nStandardOutput=journal\n";
    let listen = format!(
        "[Socket]\nListenStream={SCHEDULES_SOCKET}\nSocketGroup=haproxy\nSocketMode=0660\nAccept=yes\nTriggerLimitBurst=0\n"
    );
    let [timer, socket, service] = CLEANER_UNITS;
    let units = vec![
        unit_file(service, &CLEANER, &section("settings.json")),
        unit_file(timer, &CLEANER, "[Timer]\nOnActiveSec=1\nOnCalendar=minutely\nAccuracySec=100ms\n"),
        unit_file(ANSWER_UNIT, &CLEANER, &format!("CollectMode=inactive-or-failed\n{answer}")),
        unit_file(socket, &CLEANER, &listen),
    ];
    [CLEANER_PROGRAM.files(&settings), units].concat()
}

impl Configuration {
    /// Returns the configuration without `job_cleaner`. The digest differs, so the next set-up adds that program.
    pub(super) fn without_cleaner(self) -> Self {
        let files = self.files.into_iter().filter(|file| !file.path.contains(CLEANER.name));
        Self::new(files.collect(), self.enable, self.disable)
    }
}

/// Returns the start of a restore's script, with the variables that keep the runs of schedules from being repeated.
pub fn schedule_variables() -> Script {
    Script::default()
        .variables(&[("RESTORED_FILE", RESTORED_FILE), ("CLEANER_FOLDER", CLEANER_PROGRAM.folder)])
}
