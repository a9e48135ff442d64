//! Persistent volumes, as frameworks know them and as an agent's disk has them.

use mesos::LocalVolume;

use super::Script;

/// The frameworks' knowledge of their persistent volumes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FrameworkVolumes {
    /// Marathon's volumes. `None` if it does not answer.
    pub marathon: Option<Vec<LocalVolume>>,
    /// Names of the frameworks that have a role, and whose volumes are not known.
    pub unknown: Vec<String>,
}

/// Returns a script that prints the id of each volume in the agent's `work_dir`. It fails where others set the agent up.
pub(super) fn script(config_directory: &str) -> String {
    Script::default()
        .variable("AGENT_FLAGS", format!("{config_directory}/mesos-agent.env"))
        .text(include_str!("scripts/list-volumes.sh"))
        .into_text()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn volumes_are_the_folders_below_each_role() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().to_str().unwrap();
        let read = || {
            let output = std::process::Command::new("bash").args(["-c", &script(path)]).output().unwrap();
            output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
        };
        assert_eq!(read(), None, "an agent that others set up");
        fs::write(folder.path().join("mesos-agent.env"), format!("MESOS_WORK_DIR={path}/work\n")).unwrap();
        fs::create_dir(folder.path().join("work")).unwrap();
        assert_eq!(read().as_deref(), Some(""));
        fs::create_dir_all(folder.path().join("work/volumes/roles/apps/db#data#1/tables")).unwrap();
        fs::create_dir_all(folder.path().join("work/volumes/roles/empty")).unwrap();
        assert_eq!(read().as_deref(), Some("db#data#1\n"));
    }
}
