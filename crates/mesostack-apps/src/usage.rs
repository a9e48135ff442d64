//! The processor time and the memory that tasks use, as their agents measure them.

use std::time::Duration;

use futures::{StreamExt, stream};
use mesos::{ExecutorUsage, RegisteredAgent};
use mesostack_config::lengthened;
use miette::Result;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::{
    Client,
    tasks::{AGENT_TIMEOUT, connected_address, short_name},
};

/// Time between the two measurements of an agent.
pub(super) const INTERVAL: Duration = Duration::from_secs(2);
/// Largest number of agents that are measured at the same time.
const MAX_AGENTS: usize = 200;

/// The resources of an application's task, of a pod's instance, or of another framework's executor.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct TaskUsage {
    /// Id of the application or the pod. Executors of other frameworks have none.
    pub id: Option<String>,
    pub task: String,
    pub host: String,
    /// Average number of busy processors. `None` for a task that has just started.
    pub cpus_used: Option<f64>,
    pub cpus_reserved: Option<f64>,
    /// Processor time since the task's start.
    pub cpu_seconds: Option<f64>,
    pub mem_used_bytes: Option<u64>,
    pub mem_reserved_bytes: Option<u64>,
}

impl Client {
    /// Measures the tasks of all agents, in the order of their ids. Returns the agents that do not answer too.
    ///
    /// # Errors
    /// No master leads.
    pub async fn usage(&self) -> Result<(Vec<TaskUsage>, Vec<String>)> {
        let measure = async |agent: &RegisteredAgent| {
            let client = self.gateway.agent(connected_address(agent)?);
            let before = client.usage(Instant::now() + lengthened(AGENT_TIMEOUT)).await.ok()?;
            sleep(INTERVAL).await;
            let after = client.usage(Instant::now() + lengthened(AGENT_TIMEOUT)).await.ok()?;
            Some(after.iter().map(|now| TaskUsage::of(&agent.hostname, &before, now)).collect::<Vec<_>>())
        };
        let agents = self.agents().await?;
        let answers = stream::iter(&agents).map(measure).buffered(MAX_AGENTS).collect::<Vec<_>>().await;
        let silent = agents.iter().zip(&answers).filter(|(_, answer)| answer.is_none());
        let silent = silent.map(|(agent, _)| agent.hostname.clone()).collect();
        let mut all = answers.into_iter().flatten().flatten().collect::<Vec<_>>();
        all.sort_by(|one, other| (&one.id, &one.task).cmp(&(&other.id, &other.task)));
        Ok((all, silent))
    }
}

impl TaskUsage {
    fn of(host: &str, before: &[ExecutorUsage], now: &ExecutorUsage) -> Self {
        let before = before
            .iter()
            .find(|one| (&one.id, &one.framework_id) == (&now.id, &now.framework_id) && one.at < now.at);
        let busy = |before: &ExecutorUsage| {
            Some((now.cpu_seconds? - before.cpu_seconds?).max(0.0) / (now.at - before.at))
        };
        // An application's executor has the id of its task, such as `shop_web.instance-UUID._app.1`. A pod's is `instance-pod.UUID`.
        let of_pod =
            || now.id.strip_prefix("instance-").and_then(|rest| Some((rest.rsplit_once('.')?.0, rest)));
        let found = now.id.rsplit_once(".instance-").map(|(id, _)| (id, &*now.id)).or_else(of_pod);
        let found =
            found.and_then(|(id, task)| Some((format!("/{}", id.replace('_', "/")), short_name(id, task)?)));
        let (id, task) = found.unzip();
        Self {
            id,
            task: task.unwrap_or_else(|| now.id.clone()),
            host: host.to_owned(),
            cpus_used: before.and_then(busy),
            cpus_reserved: now.cpus_reserved,
            cpu_seconds: now.cpu_seconds,
            mem_used_bytes: now.mem_used_bytes,
            mem_reserved_bytes: now.mem_reserved_bytes,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn executor(id: &str, at: f64, cpu_seconds: f64) -> ExecutorUsage {
        let id = id.replace("UUID", "d44be01f-fa86-11f1-98a3-75729e1f4489");
        ExecutorUsage { id, at, cpu_seconds: Some(cpu_seconds), ..ExecutorUsage::default() }
    }

    #[test]
    fn an_executor_belongs_to_an_application_a_pod_or_another_framework() {
        for (executor_id, id, task) in [
            ("shop_web.v2.instance-UUID._app.3", Some("/shop/web.v2"), "d44be01f.3"),
            ("instance-shop_pod.UUID", Some("/shop/pod"), "d44be01f"),
            ("instance-a.instance-UUID._app.1", Some("/instance-a"), "d44be01f.1"),
            ("driver-7.instance-2", None, "driver-7.instance-2"),
        ] {
            let usage = TaskUsage::of("a", &[], &executor(executor_id, 1.0, 1.0));
            assert_eq!((usage.id.as_deref(), &*usage.task, usage.cpus_used), (id, task, None));
        }
    }

    #[test]
    fn the_busy_processors_follow_from_two_measurements_of_the_same_executor() {
        let before = [executor("a", 10.0, 0.0), executor("b", 10.0, 7.0)];
        assert_eq!(TaskUsage::of("a", &before, &executor("b", 12.0, 8.0)).cpus_used, Some(0.5));
    }
}
