//! Persistent volumes of Marathon's applications and pods.

use std::collections::BTreeMap;

use serde::Deserialize;
use tokio::time::Instant;

use super::{DefinitionKind, Marathon, definitions::is_unknown_path};
use crate::Error;

/// A persistent volume that Marathon has created.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalVolume {
    /// Id in Mesos.
    pub id: String,
    /// Advertised host name of the agent.
    pub host: String,
}

/// A persistent volume, with what Marathon knows of its instance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InstanceVolume {
    /// Id in Mesos.
    pub id: String,
    /// Advertised host name of the agent.
    pub host: String,
    /// Labels of the application or pod.
    pub labels: BTreeMap<String, String>,
    /// Path of the request `DELETE` with which Marathon gives up the instance's volumes, and starts another instance.
    pub wipe_path: String,
}

impl Marathon {
    /// Returns the volumes of all applications and pods. Suspended ones and those on unreachable agents are included.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn local_volumes(&self, deadline: Instant) -> Result<Vec<LocalVolume>, Error> {
        let tasks = self.daemon.get("/v2/tasks", deadline).await?.json()?;
        let volumes = volumes(tasks, Vec::new(), self.pod_statuses(deadline).await?);
        Ok(volumes.into_iter().map(|InstanceVolume { id, host, .. }| LocalVolume { id, host }).collect())
    }

    /// Returns the same volumes as [`Marathon::local_volumes`], with their instances.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn instance_volumes(&self, deadline: Instant) -> Result<Vec<InstanceVolume>, Error> {
        let tasks: TasksReply = self.daemon.get("/v2/tasks", deadline).await?.json()?;
        let apps = if tasks.tasks.iter().any(|task| !task.local_volumes.is_empty()) {
            self.daemon.get("/v2/apps", deadline).await?.json::<AppsReply>()?.apps
        } else {
            Vec::new()
        };
        Ok(volumes(tasks, apps, self.pod_statuses(deadline).await?))
    }

    async fn pod_statuses(&self, deadline: Instant) -> Result<Vec<PodStatus>, Error> {
        let answer = self.daemon.get("/v2/pods/::status", deadline).await?;
        if is_unknown_path(&answer) { Ok(Vec::new()) } else { answer.json() }
    }
}

#[derive(Deserialize)]
struct AppsReply {
    apps: Vec<Definition>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Definition {
    id: String,
    labels: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct TasksReply {
    tasks: Vec<Instance>,
}

#[derive(Deserialize)]
struct PodStatus {
    #[serde(default)]
    spec: Definition,
    #[serde(default)]
    instances: Vec<Instance>,
}

/// A task of an application, or an instance of a pod.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Instance {
    id: String,
    app_id: String,
    #[serde(alias = "agentHostname")]
    host: Option<String>,
    local_volumes: Vec<VolumeId>,
}

impl Instance {
    /// Lists the volumes. `path` is that of all instances of the definition.
    fn volumes(&self, path: &str, labels: &BTreeMap<String, String>) -> Vec<InstanceVolume> {
        let volumes = self.local_volumes.iter().map(|volume| InstanceVolume {
            id: volume.persistence_id.clone(),
            host: self.host.clone().unwrap_or_default(),
            labels: labels.clone(),
            wipe_path: format!("{path}/{}?wipe=true", self.id),
        });
        volumes.collect()
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct VolumeId {
    persistence_id: String,
}

/// Lists the volumes of tasks and of pods. The `apps` only add their labels.
fn volumes(tasks: TasksReply, apps: Vec<Definition>, pods: Vec<PodStatus>) -> Vec<InstanceVolume> {
    let labels = BTreeMap::from_iter(apps.into_iter().map(|app| (app.id, app.labels)));
    let mut volumes = Vec::new();
    for task in tasks.tasks {
        let path = format!("{}/tasks", DefinitionKind::App.path_of(&task.app_id));
        volumes.extend(task.volumes(&path, labels.get(&task.app_id).unwrap_or(&BTreeMap::new())));
    }
    for PodStatus { spec, instances } in pods {
        let path = format!("{}::instances", DefinitionKind::Pod.path_of(&spec.id));
        volumes.extend(instances.iter().flat_map(|instance| instance.volumes(&path, &spec.labels)));
    }
    volumes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::from_json;

    #[test]
    fn volumes_of_tasks_and_of_pods_have_their_agents() {
        let tasks = br#"{"tasks":[{"host":"agent-1"},{"host":"agent-2","localVolumes":[{"persistenceId":"db#data#1"}]}]}"#;
        let pods = br#"[{"instances":[{"agentHostname":"agent-3","localVolumes":[{"persistenceId":"pod#v#2"}]}]},{}]"#;
        let volumes = volumes(from_json(tasks).unwrap(), Vec::new(), from_json(pods).unwrap());
        assert_eq!(
            Vec::from_iter(volumes.iter().map(|one| (one.id.as_str(), one.host.as_str()))),
            [("db#data#1", "agent-2"), ("pod#v#2", "agent-3")]
        );
    }
}
