//! Persistent volumes of Marathon's applications and pods.

use serde::Deserialize;
use tokio::time::Instant;

use super::{Marathon, definitions::is_unknown_path};
use crate::Error;

/// A persistent volume that Marathon has created.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalVolume {
    /// Id in Mesos.
    pub id: String,
    /// Advertised host name of the agent.
    pub host: String,
}

impl Marathon {
    /// Returns the volumes of all applications and pods. Suspended ones and those on unreachable agents are included.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn local_volumes(&self, deadline: Instant) -> Result<Vec<LocalVolume>, Error> {
        let tasks: TasksReply = self.daemon.get("/v2/tasks", deadline).await?.json()?;
        let answer = self.daemon.get("/v2/pods/::status", deadline).await?;
        Ok(volumes(tasks, if is_unknown_path(&answer) { Vec::new() } else { answer.json()? }))
    }
}

#[derive(Deserialize)]
struct TasksReply {
    tasks: Vec<Instance>,
}

#[derive(Deserialize)]
struct PodStatus {
    #[serde(default)]
    instances: Vec<Instance>,
}

/// A task of an application, or an instance of a pod.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Instance {
    #[serde(alias = "agentHostname")]
    host: Option<String>,
    local_volumes: Vec<VolumeId>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct VolumeId {
    persistence_id: String,
}

fn volumes(tasks: TasksReply, pods: Vec<PodStatus>) -> Vec<LocalVolume> {
    let instances = tasks.tasks.into_iter().chain(pods.into_iter().flat_map(|pod| pod.instances));
    let volumes = instances.flat_map(|Instance { host, local_volumes }| {
        let host = host.unwrap_or_default();
        local_volumes.into_iter().map(move |id| LocalVolume { id: id.persistence_id, host: host.clone() })
    });
    volumes.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::from_json;

    #[test]
    fn volumes_of_tasks_and_of_pods_have_their_agents() {
        let tasks = br#"{"tasks":[{"host":"agent-1"},{"host":"agent-2","localVolumes":[{"persistenceId":"db#data#1"}]}]}"#;
        let pods = br#"[{"instances":[{"agentHostname":"agent-3","localVolumes":[{"persistenceId":"pod#v#2"}]}]},{}]"#;
        let volume = |id: &str, host: &str| LocalVolume { id: id.to_owned(), host: host.to_owned() };
        assert_eq!(
            volumes(from_json(tasks).unwrap(), from_json(pods).unwrap()),
            [volume("db#data#1", "agent-2"), volume("pod#v#2", "agent-3")]
        );
    }
}
