//! A service that sends a node's journal to a syslog server.
//!
//! The distribution's rsyslog does the work, with a configuration of its own: the package's service would also
//! write every line to the disk again. Without `[logs]` in mesostack.toml, a node has none of these files.

use super::{File, Script, ports};
use crate::config::{Spec, SyslogServer};

/// Name of the service.
const SERVICE: &str = "mesostack-logs.service";
/// Folder in which rsyslog keeps its place in the journal, and its queue.
const STATE_DIRECTORY: &str = "/var/lib/mesostack-logs";
/// File that Ubuntu 24.04 includes in rsyslog's AppArmor profile. Other distributions ignore it.
const APPARMOR_RULES_PATH: &str = "/etc/apparmor.d/rsyslog.d/mesostack-logs";

fn service_path() -> String {
    format!("/etc/systemd/system/{SERVICE}")
}

fn configuration_path() -> String {
    format!("{}/logs.conf", ports::CONFIG_DIRECTORY)
}

/// Creates the files of the service, if the journal is sent anywhere.
pub(super) fn files(spec: &Spec) -> Vec<File> {
    let Some(server) = &spec.logs.syslog else { return Vec::new() };
    vec![
        File::public(configuration_path(), configuration(server), &[]),
        File::public(service_path(), service(), &[]),
        File::public(APPARMOR_RULES_PATH, apparmor_rules(), &[]),
    ]
}

/// Rules that let a confined rsyslog read its configuration and the journal, and keep its state.
fn apparmor_rules() -> String {
    format!(
        "# Written by mesostack\n{} r,\n{STATE_DIRECTORY}/{{,**}} rwk,\n/{{run,var}}/log/journal/{{,**}} r,\n\
         /etc/machine-id r,\n/proc/sys/kernel/random/boot_id r,\n",
        configuration_path()
    )
}

/// Service. Images of earlier releases have no rsyslog, and their nodes send nothing. Only Ubuntu has the program that loads the
/// AppArmor profile again.
fn service() -> String {
    format!(
        "# Written by mesostack\n[Unit]\nDescription=Sends the journal to a syslog server\n\
         ConditionPathExists=/usr/sbin/rsyslogd\nWants=network-online.target\nAfter=network-online.target\n\
         StartLimitIntervalSec=0\n\n[Service]\nStateDirectory=mesostack-logs\n\
         ExecStartPre=-/usr/lib/rsyslog/reload-apparmor-profile\n\
         ExecStart=/usr/sbin/rsyslogd -n -i NONE -f {}\nRestart=always\nRestartSec=10\n\n\
         [Install]\nWantedBy=multi-user.target\n",
        configuration_path()
    )
}

/// Configuration of rsyslog. It starts with new messages, remembers its place in the journal, and keeps up to 100 MB on
/// the disk while a TCP server is away.
fn configuration(SyslogServer { protocol, host, port }: &SyslogServer) -> String {
    format!(
        "# Written by mesostack\n\
         global(workDirectory=\"{STATE_DIRECTORY}\")\n\
         module(load=\"imjournal\" StateFile=\"journal\" IgnorePreviousMessages=\"on\" Ratelimit.Interval=\"0\")\n\
         action(type=\"omfwd\" protocol=\"{protocol}\" target=\"{host}\" port=\"{port}\" template=\"RSYSLOG_SyslogProtocol23Format\"\n\
         \x20      action.resumeRetryCount=\"-1\" queue.type=\"LinkedList\" queue.filename=\"queue\" queue.maxDiskSpace=\"100m\"\n\
         \x20      queue.saveOnShutdown=\"on\")\n"
    )
}

/// Part of the script that applies a configuration. It starts the service again if its files have changed, and removes
/// it if the configuration has none.
pub(super) fn script(files: &[File]) -> Script {
    let service = service_path();
    let is_wanted = files.iter().any(|file| file.path == service);
    Script::default()
        .variable("LOGS_SERVICE", SERVICE)
        .array("LOGS_FILES", [configuration_path(), service, APPARMOR_RULES_PATH.to_owned()])
        .text(match is_wanted {
            true => include_str!("scripts/start-logs.sh"),
            false => include_str!("scripts/remove-logs.sh"),
        })
}
