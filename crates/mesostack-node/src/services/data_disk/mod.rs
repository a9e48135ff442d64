//! The files that mount an agent's data disk as its work directory.
//!
//! They belong to the machine and come with its user-data. So a change of the configuration never mounts a disk over an agent's
//! data, and never removes the mount.

use mesostack_config::Spec;

use crate::{
    data::{paths::CONFIG_DIRECTORY, shell::Script, unit::Unit},
    files::file::File,
};

/// The file on the root disk with the ids of the volumes that a restored disk had before Mesos first started.
pub(crate) const RESTORED_VOLUMES: &str = "data-disk.restored-volumes";

/// A data disk that a new machine mounts.
#[derive(Clone, Copy, Debug)]
pub struct DataDiskMount<'a> {
    /// Id of the volume.
    pub volume: &'a str,
    /// Id of the cluster's network, or in a shared network that of the cluster. The disk records it, to notice another
    /// cluster of the same name.
    pub network: &'a str,
    /// True if no machine has used the volume. A new volume does not read as zeros on every storage.
    pub is_new: bool,
    /// The agent id that the machine takes in place of the outdated id on a restored disk. An empty text asks for a new id.
    pub agent_id: Option<&'a str>,
}

impl DataDiskMount<'_> {
    /// Creates the script, and the drop-in that runs it before each start of the agent. The agent does not start if it fails.
    ///
    /// A cluster with a repository formats a new disk with XFS, whose copies of files share their blocks with the originals.
    pub(crate) fn files(self, spec: &Spec) -> [File; 2] {
        let path = format!("{CONFIG_DIRECTORY}/mount-data-disk");
        let file_system = if spec.repository.is_some() { "xfs" } else { "ext4" };
        let functions = self.functions("/dev", CONFIG_DIRECTORY).variable("FILE_SYSTEM", file_system);
        let script = self.add_calls(functions, CONFIG_DIRECTORY);
        let script = format!("#!/bin/bash\n{}", script.into_code());
        let drop_in = format!("/etc/systemd/system/{}.d/mesostack-data-disk.conf", Unit::MesosAgent.name());
        [
            File::public(drop_in, format!("[Service]\nExecStartPre={path}\nTimeoutStartSec=10min\n"), &[]),
            File { mode: 0o755, ..File::public(path, script, &[]) },
        ]
    }

    /// Adds the mount, and for a restored disk the record of its volumes.
    fn add_calls(self, functions: Script, state: &str) -> Script {
        let script = functions.command(["mount_data_disk"]);
        if self.agent_id.is_none() {
            return script;
        }
        script
            .text(include_str!("record-restored-volumes.sh"))
            .command(["record_restored_volumes", &format!("{state}/{RESTORED_VOLUMES}")])
    }

    fn functions(self, devices: &str, state: &str) -> Script {
        Script::default()
            .variables(&[
                ("VOLUME", self.volume),
                ("NETWORK", self.network),
                ("IS_NEW", &self.is_new.to_string()),
            ])
            .variables(self.agent_id.map(|id| ("AGENT_ID", id)).as_slice())
            .variables(&[("DEVICES", devices), ("STATE", state)])
            .text(include_str!("inherit-agent-id.sh"))
            .text(include_str!("mount-data-disk.sh"))
    }
}

#[cfg(test)]
mod tests;
