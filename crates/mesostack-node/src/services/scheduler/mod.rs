//! The service on masters that starts the runs of schedules. The program is `scheduler` in the Python package.

use std::net::Ipv4Addr;

use mesostack_config::Role;
use serde::Serialize;

use super::zookeeper::restoring_file;
use crate::{
    data::{
        gateway::SCHEDULES_PATH,
        jobs::{JOB_FIELDS, JOB_LABEL},
        paths::{OPERATOR_FILE, ZOOKEEPER_URL_FILE},
        ports::{GATEWAY_MESOS_PORT, LAUNCHES_PORT, MARATHON_PORT, TICKETS_PORT, ZOOKEEPER_PORT},
        schedules::{RUN_OF_LABEL, RUNS_IN_LABEL, SCHEDULE_LABEL, TIME_LIMIT_LABEL},
        shell::Script,
    },
    files::{
        file::File,
        programs::Program,
        restarts::restart_when_changed,
        service::{Inputs, Service, Start},
        unit_files::unit_file,
    },
};

const TIMER: &str = "mesostack-scheduler.timer";
const TIMER_SERVICE: &str = "mesostack-scheduler.service";
/// The sockets for the gateway's requests about schedules and for the agents' requests for tickets.
/// systemd starts a service of the same name for each connection.
const REQUESTS_SOCKET_UNIT: &str = "mesostack-scheduler.socket";
const TICKETS_SOCKET_UNIT: &str = "mesostack-tickets.socket";
/// The name of the scheduler in 0.1.4 to 0.1.6, and its folder.
const EARLIER_NAME: &str = "job-cleaner";
pub(crate) const EARLIER_FOLDER: &str = "/etc/mesostack/job-cleaner";
pub(crate) const PROGRAM: Program = Program {
    name: "scheduler",
    folder: "/etc/mesostack/scheduler",
    shared: &["files", "http_client", "http_server", "tickets", "typed_json", "znodes", "zookeeper"],
};
/// The socket to which the gateway passes the requests about schedules.
pub(super) const SCHEDULES_SOCKET: &str = "/run/mesostack-schedules.sock";
/// The file whose time of modification is the time of the last restore. No due time before that time gets a run.
pub(crate) const RESTORED_FILE: &str = "/var/lib/mesostack-restored";

pub(super) const SERVICE: Service = Service {
    name: "scheduler",
    about: Some("Starts scheduled runs, and removes the jobs that their clients have left behind"),
    units: &[TIMER, REQUESTS_SOCKET_UNIT, TICKETS_SOCKET_UNIT, TIMER_SERVICE],
    // The services of the connections, and the units of earlier releases.
    further_logging_units: &["mesostack-scheduler@*", "mesostack-tickets@*", "mesostack-job-cleaner*"],
    role: Some(Role::Master),
    files,
    fits_user_data: false,
    start: Start::AfterDaemons(script),
    ..Service::DEFAULTS
};

/// Returns the end of a job's script. The start of `job.sh` describes its variables.
pub fn job_script() -> String {
    Script::default().text(include_str!("job.sh")).into_code()
}

/// Settings of `scheduler`, as in its `settings.py`.
#[derive(Serialize)]
struct SchedulerSettings<'a> {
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
    teams: Vec<&'a str>,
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

fn files(node: Inputs<'_>) -> Vec<File> {
    let settings = SchedulerSettings {
        cluster: &node.spec.cluster.name,
        masters: node.master_addresses_from_own(),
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
        script: job_script(),
        teams: node.spec.teams.iter().map(|team| team.name.as_str()).collect(),
        zookeeper_login_file: ZOOKEEPER_URL_FILE,
        gateway_login_file: OPERATOR_FILE,
        restoring_file: restoring_file(),
        restored_file: RESTORED_FILE,
        metrics_file: "/var/lib/prometheus/node-exporter/mesostack-schedules.prom",
    };
    let timer = "[Timer]\nOnActiveSec=1\nOnCalendar=minutely\nAccuracySec=100ms\n";
    let requests = format!("ListenStream={SCHEDULES_SOCKET}\nSocketGroup=haproxy\nSocketMode=0660\n");
    // Each connection takes a process with 13 MB, and one agent cannot take all connections. An agent repeats a refused request.
    let tickets = format!(
        "ListenStream={}:{TICKETS_PORT}\nFreeBind=yes\nMaxConnections=16\nMaxConnectionsPerSource=4\n",
        node.own.address
    );
    let mut files = PROGRAM.files(&settings);
    files.push(unit_file(TIMER_SERVICE, &SERVICE, &service_section("settings.json")));
    files.push(unit_file(TIMER, &SERVICE, timer));
    files.extend(socket_units(REQUESTS_SOCKET_UNIT, &requests, "settings.json answer"));
    files.extend(socket_units(TICKETS_SOCKET_UNIT, &tickets, "settings.json ticket"));
    files
}

/// Creates the section of a service that runs the scheduler. Only root can read the passwords.
fn service_section(arguments: &str) -> String {
    let start = PROGRAM.unit_lines(arguments);
    format!(
        "[Service]\nNoNewPrivileges=yes\nRuntimeMaxSec=5min\nLogLevelMax=notice\nSyslogLevel=notice\n{start}"
    )
}

/// Creates a socket with these lines, and the service of its connections.
fn socket_units(socket: &str, lines: &str, arguments: &str) -> [File; 2] {
    let service = service_section(arguments);
    let service =
        format!("CollectMode=inactive-or-failed\n{service}StandardInput=socket\nStandardOutput=journal\n");
    [
        unit_file(&socket.replace(".socket", "@.service"), &SERVICE, &service),
        unit_file(socket, &SERVICE, &format!("[Socket]\n{lines}Accept=yes\nTriggerLimitBurst=0\n")),
    ]
}

/// Part of the set-up script that starts the scheduler in place of that of earlier releases. A master's user-data lacks the service.
fn script(files: &[File]) -> Script {
    if !PROGRAM.is_in(files) {
        return Script::default();
    }
    // systemd forks a process that sets the group of the socket for requests. That process holds all open sockets for a moment,
    // so the port for tickets would still be taken if both sockets restarted together.
    let tickets = restart_when_changed(
        "tickets",
        &[TICKETS_SOCKET_UNIT],
        [format!("/etc/systemd/system/{TICKETS_SOCKET_UNIT}")],
    );
    Script::default()
        .variables(&[("NAME", EARLIER_NAME), ("FOLDER", EARLIER_FOLDER)])
        .text(include_str!("remove-earlier-scheduler.sh"))
        .then(PROGRAM.script(SERVICE.name, &[TIMER, REQUESTS_SOCKET_UNIT]))
        .then(tickets)
}
