//! The description of a service: its files, its units, how it restarts and how it is checked.

use std::net::Ipv4Addr;

use mesostack_config::{Node, Packages, Role, Spec};

use super::{
    file::File,
    hang_check::HangCheck,
    restarts::{remove_service, restart_when_changed},
};
use crate::data::{
    facts::{Ensemble, Facts},
    shell::Script,
    unit::Unit,
};

/// Description of a service of nodes.
#[derive(Debug)]
pub struct Service {
    /// Name for `mesostack logs --service`.
    pub name: &'static str,
    /// Explanation of the name, if it needs one.
    pub about: Option<&'static str>,
    /// Names of the systemd units. A daemon is checked by its answers, and any other service by whether these units run.
    pub units: &'static [&'static str],
    /// Patterns for other units that write the service's log.
    pub(crate) further_logging_units: &'static [&'static str],
    /// Role of the nodes that have the service. `None` means all nodes.
    pub(crate) role: Option<Role>,
    /// Creates the files of a node. There are none if the service is turned off.
    pub(crate) files: fn(Inputs<'_>) -> Vec<File>,
    /// False if a master gets the files only over SSH, since its user-data has no room for them.
    pub(crate) fits_user_data: bool,
    pub(crate) start: Start,
    /// Creates the requests with which a node's watch notices that a unit of the service hangs.
    pub(crate) hang_checks: fn(Inputs<'_>) -> Vec<HangCheck>,
}

/// The way in which a set-up starts a service, and restarts it after a change.
#[derive(Debug)]
pub(crate) enum Start {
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

/// The unit of a daemon. It is part of the image.
#[derive(Debug)]
pub(crate) struct Daemon {
    pub(crate) unit: Unit,
    pub(crate) description: &'static str,
    /// Creates the unit's section `[Service]`.
    pub(crate) section: fn(&Packages) -> String,
}

/// The values that the files of a node depend on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Inputs<'a> {
    pub(crate) spec: &'a Spec,
    pub(crate) ensemble: Ensemble,
    /// The masters of the ensemble.
    pub(crate) masters: &'a [Node],
    /// The node that gets the files.
    pub(crate) own: &'a Node,
    pub(crate) facts: &'a Facts,
    /// All services that a node of this role can have.
    pub(crate) services: &'a [&'a Service],
}

impl Inputs<'_> {
    /// Lists the addresses of the masters.
    pub(crate) fn master_addresses(self) -> Vec<Ipv4Addr> {
        self.masters.iter().map(|master| master.address).collect()
    }

    /// Lists the addresses of the masters, with the node's own address first.
    pub(crate) fn master_addresses_from_own(self) -> Vec<Ipv4Addr> {
        let mut addresses = self.master_addresses();
        addresses.sort_by_key(|address| *address != self.own.address);
        addresses
    }
}

impl Service {
    /// The values of the fields that a service leaves out.
    pub(crate) const DEFAULTS: Self = Self {
        name: "",
        about: None,
        units: &[],
        further_logging_units: &[],
        role: None,
        files: |_| Vec::new(),
        fits_user_data: true,
        start: Start::WithAgent,
        hang_checks: |_| Vec::new(),
    };

    /// Lists the units that write the service's log, as `journalctl --unit` takes them.
    pub fn logging_units(&self) -> Vec<&'static str> {
        [self.units, self.further_logging_units].concat()
    }

    /// Returns true if nodes with this role can have the service.
    pub(crate) fn is_for(&self, role: Role) -> bool {
        self.role.is_none_or(|own| own == role)
    }

    pub(crate) fn daemon(&self) -> Option<&Daemon> {
        if let Start::Daemon(daemon) = &self.start { Some(daemon) } else { None }
    }

    /// Returns the line of the service for the digest of a saved plan.
    pub fn setting(&self, spec: &Spec) -> Option<String> {
        if let Start::WhenChanged { setting, .. } = self.start { setting(spec) } else { None }
    }

    /// Part of the set-up script that runs before the daemons restart, on a node with these files.
    pub(crate) fn script_before_daemons(&self, files: &[File]) -> Script {
        if let Start::BeforeDaemons(script) = self.start { script(files) } else { Script::default() }
    }

    /// Part of the set-up script that runs after the daemons have restarted, on a node with these files.
    pub(crate) fn script_after_daemons(&self, files: &[File]) -> Script {
        match self.start {
            Start::AfterDaemons(script) => script(files),
            Start::WhenChanged { paths, .. } => {
                if files.iter().any(|file| paths.contains(&&*file.path)) {
                    restart_when_changed(self.name, self.units, paths)
                } else {
                    remove_service(self.name, self.units, paths)
                }
            }
            _ => Script::default(),
        }
    }
}

impl Daemon {
    /// Creates the unit file for the image.
    pub(crate) fn unit_file(&self, packages: &Packages) -> File {
        let Self { unit, description, section, .. } = *self;
        let needs_zookeeper = matches!(unit, Unit::MesosMaster | Unit::Marathon);
        let after = if needs_zookeeper { format!(" {}", Unit::ZooKeeper.name()) } else { String::new() };
        // All daemons exit when they lose ZooKeeper or the leadership, so systemd has to restart them
        // without a limit. On an overloaded machine, a start can need more than systemd's 90 s.
        let text = format!(
            "# Written by mesostack\n[Unit]\nDescription={description}\nWants=network-online.target\n\
             After=network-online.target{after}\nStartLimitIntervalSec=0\n\n[Service]\n{}TimeoutStartSec=10min\nRestart=always\n\n\
             [Install]\nWantedBy=multi-user.target\n",
            section(packages)
        );
        File::public(format!("/etc/systemd/system/{}", unit.name()), text, &[unit])
    }
}
