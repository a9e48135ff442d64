//! Questions about persistent volumes: to the leading master, to an agent's disk, and to Marathon.

use mesos::{AgentVolumes, FrameworkInfo, LocalVolume};
use remote::Command;
use tokio::time::{Instant, timeout_at};

use super::{NodeEndpoint, Script, SshNodes, health::ANSWER_TIMEOUT, ports::CONFIG_DIRECTORY};

/// The frameworks' knowledge of their persistent volumes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FrameworkVolumes {
    /// Marathon's volumes. `None` if it does not answer.
    pub marathon: Option<Vec<LocalVolume>>,
    /// Names of the frameworks that have a role, and whose volumes are not known.
    pub unknown: Vec<String>,
}

/// Returns a script that prints the id of each volume in the agent's `work_dir`. It fails where others set the agent up.
fn script(config_directory: &str) -> String {
    Script::default()
        .variable("AGENT_FLAGS", format!("{config_directory}/mesos-agent.env"))
        .text(include_str!("scripts/list-volumes.sh"))
        .into_text()
}

impl SshNodes {
    pub(super) async fn fetch_registered_volumes(
        &self,
        masters: &[NodeEndpoint],
    ) -> Option<Vec<AgentVolumes>> {
        self.ask_leading_master(
            masters,
            |master, deadline| async move { master.agent_volumes(deadline).await },
        )
        .await
    }

    pub(super) async fn fetch_volumes_on_disk(&self, at: &NodeEndpoint) -> Option<Vec<String>> {
        let deadline = Instant::now() + ANSWER_TIMEOUT;
        let session = timeout_at(deadline, self.reach(at, deadline)).await.ok()?.ok()?;
        let command = Command::new(script(CONFIG_DIRECTORY)).as_root();
        let deadline = Instant::now() + ANSWER_TIMEOUT;
        let output = session.run_checked("listing persistent volumes", &command, deadline, |_, _| ()).await;
        self.release(at).await;
        Some(output.ok()?.stdout_text().lines().map(str::to_owned).collect())
    }

    pub(super) async fn fetch_frameworks(&self, masters: &[NodeEndpoint]) -> Option<Vec<FrameworkInfo>> {
        self.ask_leading_master(masters, |master, deadline| async move { master.frameworks(deadline).await })
            .await
    }

    pub(super) async fn fetch_framework_volumes(&self, masters: &[NodeEndpoint]) -> FrameworkVolumes {
        let of_marathon = async {
            let marathon = self.leading_marathon(masters, Instant::now() + 3 * ANSWER_TIMEOUT).await?;
            let deadline = Instant::now() + 2 * ANSWER_TIMEOUT;
            Some((marathon.info(deadline).await.ok()?, marathon.local_volumes(deadline).await.ok()?))
        };
        let (of_marathon, frameworks) = tokio::join!(of_marathon, self.fetch_frameworks(masters));
        let (info, marathon) = of_marathon.unzip();
        let marathon_id = info.and_then(|info| info.framework_id);
        let others = frameworks
            .into_iter()
            .flatten()
            .filter(|one| one.has_role() && Some(&one.id) != marathon_id.as_ref());
        FrameworkVolumes { marathon, unknown: others.map(|one| one.name).collect() }
    }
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
