//! The implementation of the engine's interface to nodes, over SSH.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use async_trait::async_trait;
use mesos::{AgentResources, AgentVolumes, FrameworkInfo};
use remote::{RemoteFile, Wait};
use secrecy::{ExposeSecret, SecretString};
use serde_json::Value;
use tokio::time::Instant;

use super::{
    ChangeOutcome, Configuration, DrainOutcome, DrainedAgent, Error, FrameworkVolumes, Health, LostAgent,
    Members, NodeEndpoint, Nodes, ReportWait, SetUp, SshNodes, Status, StoredRoles, Unit, WorkloadChange,
    Workloads, connect::read_file_command, health, hosts, ports::SECRETS_FILE,
};
use crate::config::Node;

/// Pause before connecting again to a node that disconnected.
const RECONNECT_PAUSE: Duration = Duration::from_millis(300);

#[async_trait]
impl Nodes for SshNodes {
    async fn wait_until_reachable(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), Error> {
        self.reach(at, Wait::for_started_machine(deadline)).await.map(drop)
    }

    async fn set_up(
        &self,
        at: &NodeEndpoint,
        configuration: &Configuration,
        deadline: Instant,
    ) -> Result<SetUp, Error> {
        loop {
            let session = self.reach(at, Wait::for_started_machine(deadline)).await?;
            match super::set_up::set_up_with_elections(&session, configuration, deadline).await {
                Ok((done, refusal)) => {
                    self.forget_password(at).await;
                    self.release(at).await;
                    return refusal.map_or(Ok(done), |refusal| Err(Error::zookeeper(at, refusal)));
                }
                // The machine restarted during the set-up: start again with a new connection.
                Err(remote::Error::Closed { .. }) if Instant::now() + RECONNECT_PAUSE < deadline => {
                    self.forget_session(at).await;
                    tokio::time::sleep(RECONNECT_PAUSE).await;
                }
                Err(source) => return Err(Error::Remote { node: at.node.name(), source }),
            }
        }
    }

    async fn check(&self, at: &NodeEndpoint, deadline: Instant) -> Result<Health, Error> {
        let session = match self.reach(at, deadline).await {
            Err(Error::Remote { source, .. }) if source.may_succeed_later() => {
                return Ok(Health::WaitingFor("SSH to answer".to_owned()));
            }
            // A booting machine refuses users.
            Err(Error::Remote { source, .. }) if source.is_key_refused() => {
                return Ok(Health::WaitingFor("SSH to accept our key".to_owned()));
            }
            reached => reached?,
        };
        let checked = async { health::check(self.through(session).await, &at.node).await };
        let checked = tokio::time::timeout_at(deadline, checked).await;
        // The session is released even if the node will be checked again, because there may be many unhealthy
        // nodes.
        self.release(at).await;
        Ok(match checked {
            Ok(Ok(())) => Health::Healthy,
            Ok(Err(lacks)) => Health::WaitingFor(lacks),
            Err(_) => Health::WaitingFor("its services to answer".to_owned()),
        })
    }

    async fn status(&self, masters: &[NodeEndpoint], agents: &[Node], deadline: Instant) -> Status {
        let members = Members { masters, agents, absent: &BTreeMap::new(), gateways: false };
        super::status(self, members, deadline).await
    }

    async fn drain(
        &self,
        masters: &[NodeEndpoint],
        agent: &DrainedAgent,
        limit: Duration,
        report: &ReportWait<'_>,
    ) -> DrainOutcome {
        super::drain::drain(self, &self.drain_state, masters, agent, limit, report).await
    }

    async fn remove_lost_agent(
        &self,
        masters: &[NodeEndpoint],
        agent: &LostAgent,
    ) -> Result<Option<String>, Error> {
        let removed = super::lost_agent::remove(self, &self.drain_state, masters, agent).await;
        removed.map_err(|why| Error::NotRemoved { node: agent.node.name(), why })
    }

    async fn agent_info(&self, at: &NodeEndpoint, deadline: Instant) -> Result<String, Error> {
        self.fetch_agent_info(at, deadline).await
    }

    async fn note_new_id(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), Error> {
        self.write_new_id_note(at, deadline).await
    }

    async fn end_old_id(&self, at: &NodeEndpoint, work_dir: &str, deadline: Instant) -> Result<(), Error> {
        self.remove_id(at, work_dir, deadline).await
    }

    async fn read_secrets(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<Option<SecretString>, Error> {
        let session = self.reach(at, Wait::for_started_machine(deadline)).await?;
        let command = read_file_command(SECRETS_FILE);
        let output =
            session.run_checked("reading the cluster's secrets", &command, deadline, |_, _| ()).await;
        let output = output.map_err(|source| Error::Remote { node: at.node.name(), source })?;
        let text = SecretString::from(output.stdout_text());
        Ok(Some(text).filter(|text| !text.expose_secret().trim().is_empty()))
    }

    async fn save_secrets(
        &self,
        at: &NodeEndpoint,
        secrets: &SecretString,
        deadline: Instant,
    ) -> Result<(), Error> {
        let session = self.reach(at, Wait::for_started_machine(deadline)).await?;
        let file = RemoteFile {
            path: SECRETS_FILE.to_owned(),
            mode: 0o600,
            owner: "root:root".to_owned(),
            contents: secrets.expose_secret().as_bytes().to_vec(),
        };
        let saved = session.deliver(&[file], deadline).await;
        saved.map_err(|source| Error::Remote { node: at.node.name(), source })
    }

    async fn set_firewall(
        &self,
        at: &NodeEndpoint,
        configuration: &Configuration,
        deadline: Instant,
    ) -> Result<(), Error> {
        self.apply_firewall(at, configuration, deadline).await
    }

    async fn set_substitutes(&self, at: &NodeEndpoint, lines: &str, deadline: Instant) -> Result<(), Error> {
        let script = hosts::substitutes_script(hosts::PATH, lines);
        self.run_as_root(at, "writing /etc/hosts", script, deadline).await?;
        self.release(at).await;
        Ok(())
    }

    async fn protect_election(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), Error> {
        let data = self.zookeeper_data(at, deadline).await?;
        data.protect_election(deadline).await.map_err(|error| Error::zookeeper(at, error))
    }

    async fn restart(
        &self,
        at: &NodeEndpoint,
        services: &BTreeSet<Unit>,
        deadline: Instant,
    ) -> Result<(), Error> {
        self.restart_services(at, services, deadline).await
    }

    async fn serves_routes(&self, master: &NodeEndpoint) -> bool {
        let report = self.ingress_report(master, Instant::now() + Duration::from_secs(10)).await;
        report.is_ok_and(|report| report.serves_routes())
    }

    async fn drain_ingress(&self, master: &NodeEndpoint) {
        self.stop_ingress(master).await;
    }

    async fn drain_connections(&self, masters: &[NodeEndpoint], tasks: &[String]) {
        self.drain_routes(masters, tasks).await;
    }

    async fn agent_resources(&self, masters: &[NodeEndpoint]) -> Option<Vec<AgentResources>> {
        self.fetch_agent_resources(masters).await
    }

    async fn workloads(&self, masters: &[NodeEndpoint]) -> Option<Workloads> {
        self.fetch_workloads(masters).await
    }

    async fn change_workloads(
        &self,
        masters: &[NodeEndpoint],
        changes: &[WorkloadChange],
    ) -> Vec<ChangeOutcome> {
        self.send_changes(masters, changes).await
    }

    async fn registered_volumes(&self, masters: &[NodeEndpoint]) -> Option<Vec<AgentVolumes>> {
        self.fetch_registered_volumes(masters).await
    }

    async fn volumes_on_disk(&self, at: &NodeEndpoint) -> Option<Vec<String>> {
        self.fetch_volumes_on_disk(at).await
    }

    async fn framework_volumes(&self, masters: &[NodeEndpoint]) -> FrameworkVolumes {
        self.fetch_framework_volumes(masters).await
    }

    async fn frameworks(&self, masters: &[NodeEndpoint]) -> Option<Vec<FrameworkInfo>> {
        self.fetch_frameworks(masters).await
    }

    async fn stored_roles(&self, masters: &[NodeEndpoint]) -> Result<StoredRoles, Error> {
        self.fetch_stored_roles(masters).await
    }

    async fn update_applications(&self, masters: &[NodeEndpoint], updates: &[Value]) -> Result<(), Error> {
        self.send_updates(masters, updates).await
    }

    async fn switch_marathon(&self, at: &NodeEndpoint, runs: bool, deadline: Instant) -> Result<(), Error> {
        self.switch_marathon_service(at, runs, deadline).await
    }
}
