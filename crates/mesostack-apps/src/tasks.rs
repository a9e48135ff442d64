//! The tasks of an application or a pod, as the agents know them. Marathon forgets a task when it ends.

use std::net::Ipv4Addr;

use futures::{StreamExt, stream};
use mesos::{AgentTask, DefinitionKind, RegisteredAgent, RunSpec};
use mesostack_config::lengthened;
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::schedules::is_schedule;
use miette::Result;
use serde::Deserialize;
use tokio::time::{Duration, Instant};

use super::{Client, client::soon};

/// Largest number of agents of which all are asked. In a larger cluster, only those that Marathon names are.
pub(super) const MAX_AGENTS: usize = 20;
/// Time limit for the state of an agent.
pub(super) const AGENT_TIMEOUT: Duration = Duration::from_secs(10);

/// Largest difference between the times at which an agent and Marathon see the same failure.
const SAME_FAILURE_SECONDS: f64 = 5.0;

/// A task with its agent.
#[derive(Clone, Debug, PartialEq)]
pub struct Task {
    /// Short name: the start of the instance's id, a pod's container, and the number of the launch.
    pub name: String,
    /// Host name of the agent.
    pub host: String,
    pub(super) address: Ipv4Addr,
    pub on_agent: AgentTask,
    /// True if the Mesos agent does not know the task, so that only the teams' service reads its output.
    pub is_only_on_disk: bool,
}

impl Client {
    /// Lists the agents that the leading master knows.
    pub(super) async fn agents(&self) -> Result<Vec<RegisteredAgent>> {
        let agents = self.gateway.master.agents(soon()).await.context("could not list the agents")?;
        Ok(agents
            .leading()
            .ok_or_else(|| UserError::new("no Mesos master leads", "`mesostack status` shows why"))?)
    }

    /// Lists the tasks that run and those that have ended, the latest change last. Returns the agents that do not answer too.
    ///
    /// # Errors
    /// No master leads.
    pub async fn tasks(&self, of: &RunSpec) -> Result<(Vec<Task>, Vec<String>)> {
        if is_schedule(of) && of.wanted == 0 {
            let runs = self.runs(of).await?.unwrap_or_default();
            return Ok((runs.iter().rev().filter_map(Task::of_run).collect(), Vec::new()));
        }
        let mut agents = self.agents().await?;
        if agents.len() > MAX_AGENTS {
            let now = self
                .gateway
                .marathon
                .run_spec(of.kind, &of.id, soon())
                .await
                .context("could not list the instances")?;
            let now = now.as_ref().unwrap_or(of);
            let failed_on = now.last_failure.as_ref().and_then(|failure| failure.host.as_ref());
            agents.retain(|agent| {
                Some(&agent.hostname) == failed_on || now.instances.iter().any(|one| one.agent_id == agent.id)
            });
        }
        let ask = async |agent: RegisteredAgent| {
            let Some(address) = connected_address(&agent) else {
                return Err(agent.hostname);
            };
            let tasks = self
                .gateway
                .agent(address)
                .tasks(Instant::now() + lengthened(AGENT_TIMEOUT))
                .await
                .map_err(|_| agent.hostname.clone())?;
            let own = |on_agent: AgentTask| {
                Some(Task {
                    name: short_name(&of.id, &on_agent.id)?,
                    host: agent.hostname.clone(),
                    address,
                    on_agent,
                    is_only_on_disk: false,
                })
            };
            Ok(tasks.into_iter().filter_map(own).collect::<Vec<_>>())
        };
        let mut tasks = Vec::new();
        let mut silent = Vec::new();
        for answer in stream::iter(agents.iter().cloned())
            .map(ask)
            .buffer_unordered(MAX_AGENTS)
            .collect::<Vec<_>>()
            .await
        {
            match answer {
                Ok(found) => tasks.extend(found),
                Err(host) => silent.push(host),
            }
        }
        if let Some(failed) = self.unlisted_failed_task(of, &tasks, &agents).await {
            tasks.push(failed);
        }
        tasks.sort_by(|one, other| one.on_agent.changed_at.total_cmp(&other.on_agent.changed_at));
        Ok((tasks, silent))
    }

    /// Lists the tasks whose sandboxes are on the agents' disks, the latest output last. Only a cluster with teams has that list.
    ///
    /// An agent with a new machine keeps its data disk, and knows none of the earlier tasks.
    ///
    /// # Errors
    /// No master leads.
    pub async fn tasks_on_disks(&self, of: &RunSpec) -> Result<Vec<Task>> {
        #[derive(Deserialize)]
        struct Sandbox {
            id: String,
            directory: String,
            changed_at: f64,
        }
        if !self.teams().await?.have(&of.id) {
            return Ok(Vec::new());
        }
        let path = format!("/sandboxes?of={}", of.id.trim_start_matches('/').replace('/', "_"));
        let ask = async |agent: RegisteredAgent| {
            let address = connected_address(&agent)?;
            let deadline = Instant::now() + lengthened(AGENT_TIMEOUT);
            let sandboxes: Vec<Sandbox> = self.gateway.agent(address).page(&path, deadline).await.ok()?;
            let task = |Sandbox { id, directory, changed_at }| {
                let name = short_name(&of.id, &id)?;
                let state = "TASK_UNKNOWN".to_owned();
                let on_agent =
                    AgentTask { id, state, is_active: false, changed_at, directory, docker_container: None };
                Some(Task { name, host: agent.hostname.clone(), address, on_agent, is_only_on_disk: true })
            };
            Some(sandboxes.into_iter().filter_map(task).collect::<Vec<_>>())
        };
        let answers = stream::iter(self.agents().await?)
            .map(ask)
            .buffer_unordered(MAX_AGENTS)
            .collect::<Vec<_>>()
            .await;
        let mut tasks = answers.into_iter().flatten().flatten().collect::<Vec<_>>();
        tasks.sort_by(|one, other| one.on_agent.changed_at.total_cmp(&other.on_agent.changed_at));
        Ok(tasks)
    }

    /// Finds the last failed task of an application, if its agent has the sandbox and does not list the task.
    ///
    /// An agent lists only its last 150 ended executors, and a schedule can end that many within hours.
    async fn unlisted_failed_task(
        &self,
        of: &RunSpec,
        listed: &[Task],
        agents: &[RegisteredAgent],
    ) -> Option<Task> {
        let failed_at = of.last_failure.as_ref().filter(|_| of.kind == DefinitionKind::App)?.at;
        let ended_with_failure = |task: &Task| {
            let distance = task.on_agent.changed_at - failed_at.as_duration().as_secs_f64();
            !task.on_agent.is_active && distance.abs() < SAME_FAILURE_SECONDS
        };
        if listed.iter().any(ended_with_failure) {
            return None;
        }
        let failed = self.gateway.marathon.last_failed_task(&of.id, soon()).await.ok()??;
        if listed.iter().any(|task| task.on_agent.id == failed.task.id) {
            return None;
        }
        let agent = agents.iter().find(|agent| agent.id == failed.agent_id)?;
        let address = connected_address(agent)?;
        let output = format!("{}/stderr", failed.task.directory);
        self.gateway
            .agent(address)
            .file_size(&output, Instant::now() + lengthened(AGENT_TIMEOUT))
            .await
            .ok()?;
        let name = short_name(&of.id, &failed.task.id)?;
        Some(Task {
            name,
            host: agent.hostname.clone(),
            address,
            on_agent: failed.task,
            is_only_on_disk: false,
        })
    }
}

impl Task {
    /// Returns true if a user's text is a part of the task's name, or its whole id.
    pub fn is_called(&self, text: &str) -> bool {
        self.name.contains(text) || self.on_agent.id == text
    }
}

/// Returns the address of an agent, unless the master has lost its connection to the agent.
pub(super) fn connected_address(agent: &RegisteredAgent) -> Option<Ipv4Addr> {
    if agent.active || agent.deactivated { agent.ip_address() } else { None }
}

/// Shortens the id of a task, such as `shop_web.instance-9b25827b-….server.3`. Returns `None` for another application's task.
pub(super) fn short_name(application: &str, task: &str) -> Option<String> {
    let rest =
        task.strip_prefix(&application.trim_start_matches('/').replace('/', "_"))?.strip_prefix('.')?;
    let rest = rest.strip_prefix("instance-").or(rest.strip_prefix("marathon-")).unwrap_or(rest);
    let (instance, rest) = rest.split_at_checked(36)?;
    let is_uuid = instance.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
    let is_plain = rest.bytes().all(|byte| byte.is_ascii_graphic()) && !rest.contains(".instance-");
    (is_uuid && is_plain).then(|| format!("{}{}", &instance[..8], rest.replace("._app", "")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_belongs_to_exactly_one_application() {
        let name = |application, start, end| {
            short_name(application, &format!("{start}d44be01f-fa86-11f1-98a3-75729e1f4489{end}"))
        };
        assert_eq!(name("/shop/web", "shop_web.instance-", "._app.3").unwrap(), "d44be01f.3");
        assert_eq!(name("/pod", "pod.instance-", ".server.1").unwrap(), "d44be01f.server.1");
        assert_eq!(name("/web", "web.", "").unwrap(), "d44be01f");
        for other in ["web.v2.instance-", "web-2.instance-", "shop_web.instance-"] {
            assert_eq!(name("/web", other, "._app.1"), None, "{other}");
        }
    }
}
