//! Changes of the number of instances, and kills of chosen instances.

use hyper::StatusCode;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::definitions::{change_reply, with_erased_fields};
use super::{ChangeReply, DefinitionKind, Marathon};
use crate::Error;

impl Marathon {
    /// Sets the number of instances of an application or a pod, and keeps its other fields. `force` cancels its running deployment.
    ///
    /// For a lower number, Marathon kills running instances before it gives up those that wait for an agent.
    ///
    /// # Errors
    /// See [`Marathon::create`].
    pub async fn scale(
        &self,
        (kind, id): (DefinitionKind, &str),
        instances: u32,
        force: bool,
        deadline: Instant,
    ) -> Result<ChangeReply, Error> {
        if kind != DefinitionKind::Pod {
            let present = self.definition((kind, id), None, deadline).await?;
            let update = with_erased_fields(json!({ "instances": instances }), &present);
            return self.patch(id, &update, force, deadline).await;
        }
        let path = format!("{}?force={force}", kind.path_of(id));
        let answer = self.daemon.get(&kind.path_of(id), deadline).await?;
        let mut pod: serde_json::Map<String, Value> = answer.json()?;
        pod.insert("scaling".to_owned(), json!({ "kind": "fixed", "instances": instances }));
        change_reply(self.daemon.put(&path, &pod.into(), deadline).await?)
    }

    /// Kills tasks of applications, and lowers their numbers of instances by as many. `force` cancels running deployments.
    ///
    /// # Errors
    /// See [`Marathon::create`].
    pub async fn kill_and_scale(
        &self,
        tasks: &[String],
        force: bool,
        deadline: Instant,
    ) -> Result<ChangeReply, Error> {
        let path = format!("/v2/tasks/delete?scale=true&force={force}");
        change_reply(self.daemon.post(&path, &json!({ "ids": tasks }), "", deadline).await?)
    }

    /// Kills an instance of an application or a pod. Marathon launches it again.
    ///
    /// # Errors
    /// See [`Marathon::create`].
    pub async fn kill(
        &self,
        (kind, id): (DefinitionKind, &str),
        instance: &str,
        deadline: Instant,
    ) -> Result<ChangeReply, Error> {
        change_reply(match kind {
            DefinitionKind::Pod => {
                self.daemon.delete(&format!("{}::instances/{instance}", kind.path_of(id)), deadline).await?
            }
            _ => self.daemon.post("/v2/tasks/delete", &json!({ "ids": [instance] }), "", deadline).await?,
        })
    }

    /// Returns true if no task of an application or a pod can still run. A task that is being killed or is unreachable can.
    ///
    /// # Errors
    /// See [`Marathon::definition`].
    pub async fn have_all_tasks_ended(
        &self,
        kind: DefinitionKind,
        id: &str,
        deadline: Instant,
    ) -> Result<bool, Error> {
        let path = kind.path_of(id) + if kind == DefinitionKind::Pod { "::status" } else { "" };
        let reply: Value = self.daemon.get(&path, deadline).await?.json()?;
        Ok(!has_task_that_can_run(&reply))
    }

    /// Ends the delay before the next launch of an application or a pod, if there is one.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn reset_delay(&self, id: &str, deadline: Instant) -> Result<(), Error> {
        let answer = self.daemon.delete(&format!("/v2/queue{id}/delay"), deadline).await?;
        let is_reset = answer.status.is_success() || answer.status == StatusCode::NOT_FOUND;
        if is_reset { Ok(()) } else { Err(answer.refused()) }
    }
}

/// Reads the states of the tasks in the reply about an application, or in the status of a pod.
fn has_task_that_can_run(reply: &Value) -> bool {
    let of_app = items(&reply["app"]["tasks"]).map(|task| &task["state"]);
    let containers = items(&reply["instances"]).flat_map(|instance| items(&instance["containers"]));
    let of_pod = containers.map(|container| &container["status"]);
    let mut states = of_app.chain(of_pod).filter_map(Value::as_str);
    states.any(|state| {
        matches!(
            state,
            "TASK_STAGING" | "TASK_STARTING" | "TASK_RUNNING" | "TASK_KILLING" | "TASK_UNREACHABLE"
        )
    })
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_that_is_being_killed_has_not_ended() {
        for (state, can_run) in [("TASK_KILLING", true), ("TASK_UNREACHABLE", true), ("TASK_KILLED", false)] {
            let app = json!({ "app": { "tasks": [{ "state": state }] } });
            let pod = json!({ "instances": [{ "containers": [{ "status": "TASK_FINISHED" }, { "status": state }] }] });
            assert_eq!(has_task_that_can_run(&app), can_run, "{state}");
            assert_eq!(has_task_that_can_run(&pod), can_run, "{state}");
        }
    }
}
