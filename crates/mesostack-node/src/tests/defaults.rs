//! The default methods of [`Nodes`], which an implementation for an earlier release gets.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use super::{draining::endpoints, *};

/// An implementation with the required methods only.
#[derive(Debug)]
struct RequiredOnly;

#[async_trait]
impl Nodes for RequiredOnly {
    async fn wait_until_reachable(&self, _: &NodeEndpoint, _: Instant) -> Result<(), Error> {
        Ok(())
    }

    async fn set_up(&self, _: &NodeEndpoint, _: &Configuration, _: Instant) -> Result<SetUp, Error> {
        Ok(SetUp::Unchanged)
    }

    async fn check(&self, _: &NodeEndpoint, _: Instant) -> Result<Health, Error> {
        Ok(Health::Healthy)
    }

    async fn status(&self, _: &[NodeEndpoint], _: &[Node], _: Instant) -> Status {
        Status::default()
    }

    async fn drain(
        &self,
        _: &[NodeEndpoint],
        _: &DrainedAgent,
        _: Duration,
        _: &ReportWait<'_>,
    ) -> DrainOutcome {
        DrainOutcome::Completed
    }
}

#[tokio::test]
async fn a_method_that_is_not_implemented_fails_with_its_name() {
    let spec = spec(1, 1);
    let nodes = RequiredOnly;
    let now = Instant::now();
    let masters = endpoints(spec.masters());
    let at = &masters[0];
    let configuration = render(&spec, &masters[0].node, &facts());
    let lost =
        LostAgent { host_name: "lost".to_owned(), node: spec.agents().remove(0), has_data_disk: false };
    let errors = [
        ("remove_lost_agent", nodes.remove_lost_agent(&masters, &lost).await.err()),
        ("agent_info", nodes.agent_info(at, now).await.err()),
        ("note_new_id", nodes.note_new_id(at, now).await.err()),
        ("end_old_id", nodes.end_old_id(at, "/var/lib/mesos/agent", now).await.err()),
        ("read_secrets", nodes.read_secrets(at, now).await.err()),
        ("save_secrets", nodes.save_secrets(at, &"secret".into(), now).await.err()),
        ("set_firewall", nodes.set_firewall(at, &configuration, now).await.err()),
        ("set_substitutes", nodes.set_substitutes(at, "", now).await.err()),
        ("require_zookeeper_logins", nodes.require_zookeeper_logins(at, now).await.err()),
        ("protect_election", nodes.protect_election(at, now).await.err()),
        ("restart", nodes.restart(at, &[Unit::Marathon].into(), now).await.err()),
        ("stored_roles", nodes.stored_roles(&masters).await.err()),
        ("update_applications", nodes.update_applications(&masters, &[]).await.err()),
        ("switch_marathon", nodes.switch_marathon(at, true, now).await.err()),
    ];
    for (method, error) in errors {
        let message = error.map(|error| error.to_string()).unwrap_or_default();
        assert!(message.contains(&format!("`Nodes::{method}`")), "{method}: {message:?}");
    }
}

#[tokio::test]
async fn a_question_that_is_not_implemented_claims_no_routes_tasks_or_volumes() {
    let masters = endpoints(spec(1, 1).masters());
    assert!(!RequiredOnly.serves_routes(&masters[0]).await);
    assert_eq!(RequiredOnly.workloads(&masters).await, None);
    assert_eq!(RequiredOnly.framework_volumes(&masters).await.marathon, None);
}
