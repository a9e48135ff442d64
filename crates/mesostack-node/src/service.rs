//! The services of nodes. A [`Service`] describes one: its files, its units, how it restarts and how it is checked.
//!
//! Rendering, the set-up script, the watch, `heal`, `logs` and `status` take their lists from here.
//! To add a service, describe it in a file like `service/logs.rs`, and append it to [`ADDED`].
//! Nodes that do not get its files keep their digests.

mod daemons;
mod hangs;
mod logs;
pub(super) mod proxy;
mod stopped;

use std::{fmt::Display, net::Ipv4Addr};

use mesostack_config::{Node, Role, Spec};

pub(super) use self::{daemons::Daemon, hangs::HangCheck, stopped::for_stopped_units};
pub use self::{
    daemons::{DaemonFault, Fault, MARATHON_JAVA_VARIABLES, ZOOKEEPER_CLASSES},
    stopped::stopped_services,
};
use super::{
    Ensemble, Facts, File, Script, containers, encryption, firewall, haproxy::group_filter, ingress, jobs,
    rotation, tasks, teams, upkeep, watch,
};

/// The services whose files precede the files of flags and of secrets. A node's digest depends on the order of its files.
pub(super) const BASIC: &[Service] = &[
    daemons::ZOOKEEPER,
    daemons::MESOS_MASTER,
    daemons::MARATHON,
    daemons::MESOS_AGENT,
    daemons::GATEWAY,
    tasks::SERVICE,
    containers::SERVICE,
];

/// The services that are not part of the image. Their files are the last ones of a node.
pub(super) const ADDED: &[Service] = &[
    firewall::SERVICE,
    logs::SERVICE,
    ingress::SERVICE,
    watch::SERVICE,
    encryption::SERVICE,
    group_filter::SERVICE,
    rotation::SERVICE,
    jobs::LAUNCHES,
    jobs::SCHEDULER,
    upkeep::SERVICE,
    proxy::SERVICE,
    ingress::acme::SERVICE,
    teams::SERVICE,
];

/// Description of a service of nodes.
#[derive(Debug)]
pub struct Service {
    /// Name for `mesostack logs --service`.
    pub name: &'static str,
    /// Another name that the service has had in earlier releases.
    pub earlier_name: Option<&'static str>,
    /// Explanation of the name, if it needs one.
    pub about: Option<&'static str>,
    /// Names of the systemd units. A daemon is checked by its answers, and any other service by whether these units run.
    pub units: &'static [&'static str],
    /// Patterns for other units that write the service's log.
    pub(super) further_logging_units: &'static [&'static str],
    /// Role of the nodes that have the service. `None` means all nodes.
    pub(super) role: Option<Role>,
    /// Creates the files of a node. There are none if the service is turned off.
    pub(super) files: fn(Inputs<'_>) -> Vec<File>,
    /// False if a master gets the files only over SSH, since its user-data has no room for them.
    pub(super) fits_user_data: bool,
    pub(super) start: Start,
    /// Creates the requests with which a node's watch notices that a unit of the service hangs.
    pub(super) hang_checks: fn(Inputs<'_>) -> Vec<HangCheck>,
}

/// The way in which a set-up starts a service, and restarts it after a change.
#[derive(Debug)]
pub(super) enum Start {
    /// The unit is part of the image. It restarts when a file changes that it reads: see [`File::read_by`].
    Daemon(Daemon),
    /// systemd starts and restarts the service with the Mesos agent.
    WithAgent,
    /// The service restarts when a file at one of the `paths` changes, and is removed when it is turned off. `setting` returns
    /// its keys of mesostack.toml as one line, if the file has them. A saved plan is valid only with the same line.
    WhenChanged { paths: &'static [&'static str], setting: fn(&Spec) -> Option<String> },
    /// The service has its own part of the script, for a node with these files. The part runs before the daemons restart.
    BeforeDaemons(fn(&[File]) -> Script),
    /// The service has its own part of the script, which runs after the daemons have restarted.
    AfterDaemons(fn(&[File]) -> Script),
}

/// The values that the files of a node depend on.
#[derive(Clone, Copy, Debug)]
pub(super) struct Inputs<'a> {
    pub(super) spec: &'a Spec,
    pub(super) ensemble: Ensemble,
    /// The masters of the ensemble.
    pub(super) masters: &'a [Node],
    /// The node that gets the files.
    pub(super) own: &'a Node,
    pub(super) facts: &'a Facts,
}

impl Inputs<'_> {
    /// Lists the addresses of the masters.
    pub(super) fn master_addresses(self) -> Vec<Ipv4Addr> {
        self.masters.iter().map(|master| master.address).collect()
    }

    /// Lists the addresses of the masters, with the node's own address first.
    pub(super) fn master_addresses_from_own(self) -> Vec<Ipv4Addr> {
        let mut addresses = self.master_addresses();
        addresses.sort_by_key(|address| *address != self.own.address);
        addresses
    }
}

impl Service {
    /// The values of the fields that a service leaves out.
    pub(super) const DEFAULTS: Self = Self {
        name: "",
        earlier_name: None,
        about: None,
        units: &[],
        further_logging_units: &[],
        role: None,
        files: |_| Vec::new(),
        fits_user_data: true,
        start: Start::WithAgent,
        hang_checks: |_| Vec::new(),
    };

    /// Lists all services.
    pub fn all() -> impl Iterator<Item = &'static Self> {
        BASIC.iter().chain(ADDED)
    }

    /// Lists the units that write the service's log, as `journalctl --unit` takes them.
    pub fn logging_units(&self) -> Vec<&'static str> {
        [self.units, self.further_logging_units].concat()
    }

    /// Returns true if nodes with this role can have the service.
    pub(super) fn is_for(&self, role: Role) -> bool {
        self.role.is_none_or(|own| own == role)
    }

    pub(super) fn daemon(&self) -> Option<&Daemon> {
        if let Start::Daemon(daemon) = &self.start { Some(daemon) } else { None }
    }

    /// Returns the line of the service for the digest of a saved plan.
    pub fn setting(&self, spec: &Spec) -> Option<String> {
        if let Start::WhenChanged { setting, .. } = self.start { setting(spec) } else { None }
    }

    /// Part of the set-up script that runs before the daemons restart, on a node with these files.
    pub(super) fn script_before_daemons(&self, files: &[File]) -> Script {
        if let Start::BeforeDaemons(script) = self.start { script(files) } else { Script::default() }
    }

    /// Part of the set-up script that runs after the daemons have restarted, on a node with these files.
    pub(super) fn script_after_daemons(&self, files: &[File]) -> Script {
        match self.start {
            Start::AfterDaemons(script) => script(files),
            Start::WhenChanged { paths, .. } => {
                if files.iter().any(|file| paths.contains(&&*file.path)) {
                    restart_when_changed(self.name, self.units, paths)
                } else {
                    remove(self.name, self.units, paths)
                }
            }
            _ => Script::default(),
        }
    }
}

/// Part of a script that enables and starts units, and restarts them if a file at one of the `paths` has changed.
/// `record` names the node's record of these files.
pub(super) fn restart_when_changed(
    record: &str,
    units: &[&str],
    paths: impl IntoIterator<Item = impl Display>,
) -> Script {
    variables(record, units, paths).text(include_str!("scripts/restart-changed-service.sh"))
}

/// Part of a script that stops units and removes the files at `paths`, if the node has these units.
pub(super) fn remove(record: &str, units: &[&str], paths: impl IntoIterator<Item = impl Display>) -> Script {
    variables(record, units, paths).text(include_str!("scripts/remove-service.sh"))
}

fn variables(record: &str, units: &[&str], paths: impl IntoIterator<Item = impl Display>) -> Script {
    Script::default().variable("NAME", record).array("UNITS", units).array("FILES", paths)
}
