//! A service on agents that rotates the tasks' `stdout` and `stderr`. The program is `rotation` in the Python package.

use serde::Serialize;

use super::{
    File, Script,
    environment::AGENT_WORK_DIRECTORY,
    programs::Program,
    service::{Inputs, Service, Start},
};
use crate::config::Role;

const UNIT: &str = "mesostack-rotation.service";
const PROGRAM: Program =
    Program { name: "rotation", folder: "/etc/mesostack/rotation", shared: &["typed_json"] };

pub(super) const SERVICE: Service = Service {
    name: "rotation",
    about: Some("Rotates the output of tasks"),
    units: &[UNIT],
    role: Some(Role::Agent),
    files,
    start: Start::AfterDaemons(script),
    hang_checks: |_| Vec::new(),
};

/// Settings of the program. `rotation/settings.py` explains the fields.
#[derive(Serialize)]
struct RotationSettings<'a> {
    work_directory: &'a str,
    limit: u64,
}

fn files(Inputs { spec, own, .. }: Inputs<'_>) -> Vec<File> {
    let Some(megabytes @ 1..) = spec.logs.task_output_mb else { return Vec::new() };
    let flags = spec.agent_flags(own);
    let work_directory = flags.text("work_dir").unwrap_or(AGENT_WORK_DIRECTORY);
    let unit = format!(
        "# Written by mesostack\n[Unit]\nDescription=Rotates the output of tasks\nStartLimitIntervalSec=0\n\n\
         [Service]\n{}Restart=always\nRestartSec=1\n\n[Install]\nWantedBy=multi-user.target\n",
        PROGRAM.unit_lines("settings.json"),
    );
    let mut files = PROGRAM.files(&RotationSettings { work_directory, limit: u64::from(megabytes) << 20 });
    files.push(File::public(format!("/etc/systemd/system/{UNIT}"), unit, &[]));
    files
}

fn script(files: &[File]) -> Script {
    let has = |name| files.iter().any(|file| file.path.ends_with(name));
    match (has(UNIT), has("/mesos-agent.env")) {
        (true, _) => PROGRAM.script(SERVICE.name, &[UNIT]),
        (false, true) => PROGRAM.removal_script(SERVICE.name, &[UNIT]),
        (false, false) => Script::default(),
    }
}
