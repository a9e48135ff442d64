//! The answers of Mesos and Marathon from which the number of agents and the moves of tasks are decided.

use mesos::{
    AgentCapacity, AgentOverview, AgentVolumes, Capacity, CountedQueue, Marathon, RoleQuotas, RunSpec,
};
use mesostack_config::lengthened;
use tokio::time::Instant;

use super::workloads::Workloads;
use crate::ssh::{
    endpoint::NodeEndpoint,
    reach::SshNodes,
    time_limits::{ANSWER_TIMEOUT, MARATHON_TIMEOUT},
};

/// The agents, what runs on the agents, and what waits for room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Load {
    pub capacity: Capacity,
    /// The same agents without tasks.
    pub empty_agents: Vec<AgentCapacity>,
    pub volumes: Vec<AgentVolumes>,
    /// The applications and pods. Here [`RunSpec::is_deploying`] is known for pods too.
    pub run_specs: Vec<RunSpec>,
    pub launches: CountedQueue,
    pub quotas: RoleQuotas,
}

impl SshNodes {
    pub(crate) async fn read_workloads(&self, masters: &[NodeEndpoint]) -> Option<Workloads> {
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        // Marathon is first, so that the resources of each listed task count as used.
        let run_specs = match self.leading_marathon(masters, deadline).await {
            Some(marathon) => self.run_specs_with_versions(&marathon, deadline).await,
            None => None,
        };
        let (agents, quotas) = self.agents_and_quotas(masters).await?;
        Some(Workloads { capacity: agents.capacity, run_specs, quotas })
    }

    pub(crate) async fn read_load(&self, masters: &[NodeEndpoint]) -> Option<Load> {
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        let marathon = self.leading_marathon(masters, deadline).await?;
        // Marathon is first, so that the resources of each listed task count as used.
        let mut run_specs = self.run_specs_with_versions(&marathon, deadline).await?;
        let (agents, quotas) = self.agents_and_quotas(masters).await?;
        // The queue is last, so that no instance counts as waiting whose resources count as used.
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        let (launches, deploying) =
            tokio::try_join!(marathon.counted_queue(deadline), marathon.locked(deadline)).ok()?;
        let launches = launches?;
        for spec in &mut run_specs {
            spec.is_deploying |= deploying.contains(&spec.id);
        }
        Some(Load {
            capacity: agents.capacity,
            empty_agents: agents.empty_agents,
            volumes: agents.volumes,
            run_specs,
            launches,
            quotas,
        })
    }

    async fn run_specs_with_versions(&self, marathon: &Marathon, deadline: Instant) -> Option<Vec<RunSpec>> {
        let mut listed = marathon.run_specs(deadline).await.ok()?;
        let mut known = self.known_versions.lock().await;
        let deadline = deadline.min(Instant::now() + lengthened(ANSWER_TIMEOUT));
        if let Err(error) = marathon.read_earlier_versions(&mut listed, &mut known, deadline).await {
            // One missing version must not end the scaling and the moves for all applications.
            tracing::debug!(%error, "the instances of an unread version count as instances of the present version");
        }
        Some(listed)
    }

    async fn agents_and_quotas(&self, masters: &[NodeEndpoint]) -> Option<(AgentOverview, RoleQuotas)> {
        let (agents, quotas) = tokio::join!(
            self.ask_leading_master(masters, |master, by| async move { master.agent_overview(by).await }),
            self.ask_leading_master(masters, |master, by| async move { master.quotas(by).await }),
        );
        agents.zip(quotas)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    };

    use hyper::Response;
    use remote::Identity;
    use serde_json::{Value, json};

    use super::*;
    use crate::{scripted_http::scripted, ssh::clients::Gateway};

    const FIRST: &str = "2027-01-01T00:00:01.001Z";
    const SECOND: &str = "2027-01-01T00:00:02.001Z";
    const THIRD: &str = "2027-01-01T00:00:03.001Z";

    /// Reads from a Marathon with these replies by their paths. Also counts the requests for versions.
    async fn read(nodes: &SshNodes, replies: Value) -> (Vec<RunSpec>, usize) {
        let requests = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&requests);
        let Gateway { marathon, .. } = Gateway::new(scripted(move |_, request| {
            counter.fetch_add(1, Ordering::Relaxed);
            let reply = &replies[request.uri().path()];
            Response::builder()
                .status(if reply.is_null() { 404 } else { 200 })
                .body(reply.to_string())
                .unwrap()
        }));
        let listed = nodes.run_specs_with_versions(&marathon, Instant::now() + MARATHON_TIMEOUT).await;
        (listed.unwrap(), requests.load(Ordering::Relaxed) - 2)
    }

    /// Returns the replies for scaled applications. Only `/web` still has its first version.
    fn scaled(ids: &[&str]) -> Value {
        let app = |id| {
            json!({
                "id": id, "instances": 3, "version": SECOND, "constraints": [["hostname", "GROUP_BY", "2"]],
                "tasks": [{ "id": "old", "version": FIRST }],
            })
        };
        json!({
            "/v2/apps": { "apps": ids.iter().map(app).collect::<Value>() },
            "/v2/pods/::status": [],
            format!("/v2/apps/web/versions/{FIRST}"): { "instances": 2 },
        })
    }

    #[tokio::test(start_paused = true)]
    async fn a_version_is_read_once_and_kept_while_an_instance_has_it() {
        let nodes = SshNodes::new("nobody", Identity::generate());
        for (ids, expected) in [(&["/lost", "/web"][..], 2), (&["/web"], 0), (&[], 0), (&["/web"], 1)] {
            let (listed, requests) = read(&nodes, scaled(ids)).await;
            assert_eq!(requests, expected, "{ids:?}");
            assert!(ids.is_empty() || listed[ids.len() - 1].versions.wanted_at_launch["old"] == 2);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_pod_is_read_again_after_each_change() {
        let nodes = SshNodes::new("nobody", Identity::generate());
        let placement = json!({ "constraints": [{ "fieldName": "hostname", "operator": "UNIQUE" }] });
        let pod = |version, user| json!({ "version": version, "user": user, "scheduling": { "placement": placement } });
        let first = &format!("/v2/pods/pod::versions/{FIRST}");
        for (version, user, expected) in [(SECOND, "a", (0, 2)), (SECOND, "a", (0, 0)), (THIRD, "b", (1, 1))]
        {
            let instances = json!([{ "id": "old", "specReference": first }]);
            let replies = json!({
                "/v2/apps": { "apps": [] },
                "/v2/pods/::status": [{ "id": "/pod", "spec": pod(version, user), "instances": instances }],
                "/v2/pods/pod": pod(version, user),
                first: pod(FIRST, "a"),
            });
            let (listed, requests) = read(&nodes, replies).await;
            assert_eq!((listed[0].versions.outdated_instances.len(), requests), expected);
        }
    }
}
