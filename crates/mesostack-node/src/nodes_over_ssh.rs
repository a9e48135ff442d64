//! The implementation of the engine's interface to nodes, over SSH.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddrV4,
    time::Duration,
};

use async_trait::async_trait;
use futures::{StreamExt, future::join_all, stream};
use mesos::{AgentResources, AgentVolumes, ChangeReply, FrameworkInfo};
use mesostack_config::{CertificateCopies, Node, Role, Spec, lengthened};
use remote::{Command, HostKeyPair, RemoteFile, Wait};
use secrecy::{ExposeSecret, SecretString};
use serde_json::Value;
use tokio::time::{Instant, timeout_at};

use super::{
    ChangeOutcome, Configuration, DetailedLoad, DetailedWorkloads, DrainOutcome, DrainedAgent, Error,
    FrameworkVolumes, Health, HostKeyChange, Load, LostAgent, Members, NodeEndpoint, Nodes, PeerList,
    RefusedLogin, ReportWait, Script, SetUp, SshNodes, Status, StoredRoles, Unit, WorkloadChange, Workloads,
    clients::MARATHON_TIMEOUT,
    connect::read_file_command,
    firewall,
    haproxy::CERTIFICATE_PATH,
    health::{self, ANSWER_TIMEOUT},
    hosts,
    ingress::{CERTIFICATES_FOLDER, requests::DRAIN_TIMEOUT},
    new_id, one_line,
    ports::{CONFIG_DIRECTORY, SECRETS_FILE},
    script,
    service::for_stopped_units,
    teams::{AppliedTeams, Finding},
    volumes,
};

/// Largest number of simultaneous requests that move tasks.
const MAX_CONCURRENT_REQUESTS: usize = 8;
/// Largest number of simultaneous connections that check the ports of tasks.
const MAX_CONCURRENT_CONNECTIONS: usize = 64;
/// Pause before connecting again to a node that disconnected.
const RECONNECT_PAUSE: Duration = Duration::from_millis(300);

impl SshNodes {
    /// Returns true if a request should begin again with a new connection, since the machine has restarted during the request.
    pub(super) async fn prepares_reconnection(
        &self,
        at: &NodeEndpoint,
        error: &remote::Error,
        deadline: Instant,
    ) -> bool {
        let repeats =
            matches!(error, remote::Error::Closed { .. }) && Instant::now() + RECONNECT_PAUSE < deadline;
        if repeats {
            self.forget_session(at).await;
            tokio::time::sleep(RECONNECT_PAUSE).await;
        }
        repeats
    }
}

#[async_trait]
#[deny(
    clippy::missing_trait_methods,
    reason = "the defaults are only for implementations of earlier releases"
)]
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
            match super::set_up::set_up(&session, configuration, deadline).await {
                Ok(finished) => {
                    self.forget_password(at).await;
                    self.release(at).await;
                    return match finished.refusal {
                        Some(refusal) => Err(Error::zookeeper(at, refusal)),
                        None => Ok(finished.outcome),
                    };
                }
                Err(error) if self.prepares_reconnection(at, &error, deadline).await => {}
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
        let checked = async { health::check(self, self.through(session).await, at).await };
        let checked = timeout_at(deadline, checked).await;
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
        let session = self.reach(at, deadline).await?;
        let output = session.run(&Command::new(new_id::query_script()).as_root(), deadline, |_, _| ()).await;
        output.map(|output| output.stdout_text()).map_err(at.error())
    }

    async fn note_new_id(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), Error> {
        self.run_as_root(at, "noting that the agent gets a new id", new_id::note_script(), deadline).await
    }

    async fn end_old_id(&self, at: &NodeEndpoint, work_dir: &str, deadline: Instant) -> Result<(), Error> {
        self.run_as_root(at, "removing the agent's old id", new_id::removal_script(work_dir), deadline).await
    }

    async fn read_secrets(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<Option<SecretString>, Error> {
        let session = self.reach(at, Wait::for_started_machine(deadline)).await?;
        let command = read_file_command(if at.node.role == Role::Master {
            SECRETS_FILE
        } else {
            super::task_secrets::AGENTS_COPY
        });
        let output =
            session.run_checked("reading the cluster's secrets", &command, deadline, |_, _| ()).await;
        self.release(at).await;
        let text = SecretString::from(output.map_err(at.error())?.stdout_text());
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
        session.deliver(&[file], deadline).await.map_err(at.error())
    }

    async fn set_firewall(
        &self,
        at: &NodeEndpoint,
        configuration: &Configuration,
        deadline: Instant,
    ) -> Result<(), Error> {
        let is_of_firewall = |path: &str| path == firewall::RULES_PATH || path.ends_with(firewall::UNIT);
        let files = configuration.files.iter().filter(|file| is_of_firewall(&file.path));
        let files = files.map(RemoteFile::from).collect::<Vec<_>>();
        self.reach(at, deadline).await?.deliver(&files, deadline).await.map_err(at.error())?;
        self.run_as_root(at, "changing the firewall", script::only_firewall_script(), deadline).await?;
        self.release(at).await;
        Ok(())
    }

    async fn set_substitutes(&self, at: &NodeEndpoint, lines: &str, deadline: Instant) -> Result<(), Error> {
        let script = hosts::substitutes_script(lines);
        self.run_as_root(at, "writing /etc/hosts", script, deadline).await?;
        self.release(at).await;
        Ok(())
    }

    async fn admit_operators(
        &self,
        at: &NodeEndpoint,
        lines: &[String],
        deadline: Instant,
    ) -> Result<(), Error> {
        let script = super::operators::admission_script(&self.user, lines);
        loop {
            match self.run_as_root(at, "writing the operators' keys", script.clone(), deadline).await {
                Err(Error::Remote { source, .. })
                    if self.prepares_reconnection(at, &source, deadline).await => {}
                written => break written?,
            }
        }
        self.release(at).await;
        Ok(())
    }

    async fn send_host_key(
        &self,
        at: &NodeEndpoint,
        key: &HostKeyPair,
        deadline: Instant,
    ) -> Result<bool, Error> {
        self.send_next_key(at, key, deadline).await.map(|()| true)
    }

    async fn make_host_key(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<Option<HostKeyChange>, Error> {
        self.make_next_key(at, deadline).await.map(Some)
    }

    async fn use_host_key(
        &self,
        at: &NodeEndpoint,
        change: &HostKeyChange,
        deadline: Instant,
    ) -> Result<(), Error> {
        self.use_next_key(at, change, deadline).await
    }

    fn refused_login(&self) -> Option<RefusedLogin> {
        self.logins.refusal_of_cluster()
    }

    async fn given_certificates(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<CertificateCopies, Error> {
        let script = Script::default()
            .variables(&[("GATEWAY_FILE", CERTIFICATE_PATH), ("INGRESS_FOLDER", CERTIFICATES_FOLDER)])
            .text(include_str!("scripts/read-certificates.sh"));
        let text = self.output_as_root(at, "reading the certificates", &script.into_text(), deadline).await?;
        let text = SecretString::from(text);
        let mut files = text.expose_secret().split_terminator('\0');
        let gateway = files.next().filter(|text| !text.is_empty()).map(SecretString::from);
        Ok(CertificateCopies::new(gateway, files.map(SecretString::from).collect()))
    }

    async fn public_keys(
        &self,
        at: &NodeEndpoint,
        generations: &[u32],
        deadline: Instant,
    ) -> Result<Vec<String>, Error> {
        self.read_public_keys(at, generations, deadline).await
    }

    async fn give_peers(&self, at: &NodeEndpoint, peers: &PeerList, deadline: Instant) -> Result<(), Error> {
        self.write_peers(at, peers, deadline).await
    }

    async fn protect_election(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), Error> {
        let data = self.zookeeper_data(at, deadline).await?;
        data.protect_election(deadline).await.map_err(|error| Error::zookeeper(at, error))
    }

    async fn require_zookeeper_logins(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), Error> {
        let data = self.zookeeper_data(at, deadline).await?;
        data.require_logins(deadline).await.map_err(|error| Error::zookeeper(at, error))
    }

    async fn restart(
        &self,
        at: &NodeEndpoint,
        services: &BTreeSet<Unit>,
        deadline: Instant,
    ) -> Result<(), Error> {
        self.restart_services(at, services, deadline).await
    }

    async fn stopped_units(&self, at: &NodeEndpoint, deadline: Instant) -> Result<Vec<String>, Error> {
        let session = self.reach(at, deadline).await?;
        let command = Command::new(for_stopped_units("echo"));
        let output = session.run_checked("checking services", &command, deadline, |_, _| ()).await;
        self.release(at).await;
        Ok(output.map_err(at.error())?.stdout_text().lines().map(one_line).collect())
    }

    async fn start_stopped_units(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), Error> {
        self.run_as_root(at, "starting services", for_stopped_units("systemctl restart"), deadline).await
    }

    async fn serves_routes(&self, master: &NodeEndpoint) -> bool {
        let report = self.ingress_report(master, Instant::now() + lengthened(Duration::from_secs(10))).await;
        report.is_ok_and(|report| report.serves_routes())
    }

    async fn drain_ingress(&self, master: &NodeEndpoint) {
        self.run_drain(master, include_str!("ingress/drain-master.sh")).await;
    }

    async fn drain_connections(&self, masters: &[NodeEndpoint], tasks: &[String]) {
        let script = Script::default().variable("LIMIT", DRAIN_TIMEOUT.as_secs()).array("TASKS", tasks);
        let script = script.text(include_str!("ingress/drain-tasks.sh")).into_text();
        join_all(masters.iter().map(|at| self.run_drain(at, &script))).await;
    }

    async fn agent_resources(&self, masters: &[NodeEndpoint]) -> Option<Vec<AgentResources>> {
        self.ask_leading_master(masters, |master, by| async move { master.agent_resources(by).await }).await
    }

    async fn workloads(&self, masters: &[NodeEndpoint]) -> Option<Workloads> {
        Some(self.read_workloads(masters).await?.workloads)
    }

    async fn detailed_workloads(&self, masters: &[NodeEndpoint]) -> Option<DetailedWorkloads> {
        self.read_workloads(masters).await
    }

    async fn load(&self, masters: &[NodeEndpoint]) -> Option<Load> {
        Some(self.read_load(masters).await?.load)
    }

    async fn detailed_load(&self, masters: &[NodeEndpoint]) -> Option<DetailedLoad> {
        self.read_load(masters).await
    }

    async fn accept_connections(
        &self,
        masters: &[NodeEndpoint],
        addresses: &[SocketAddrV4],
    ) -> Option<Vec<bool>> {
        // A master whose gateway finds the leader is not cut off from the other nodes.
        let master = self.gateway(masters, Instant::now() + lengthened(MARATHON_TIMEOUT)).await?;
        let tries = addresses.iter().map(async |address| {
            let host = address.ip().to_string();
            let deadline = Instant::now() + lengthened(ANSWER_TIMEOUT);
            matches!(timeout_at(deadline, master.connect(&host, address.port())).await, Ok(Ok(_)))
        });
        Some(stream::iter(tries.collect::<Vec<_>>()).buffered(MAX_CONCURRENT_CONNECTIONS).collect().await)
    }

    async fn change_workloads(
        &self,
        masters: &[NodeEndpoint],
        changes: &[WorkloadChange],
    ) -> Vec<ChangeOutcome> {
        let marathon = self.leading_marathon(masters, Instant::now() + lengthened(MARATHON_TIMEOUT)).await;
        let sent = changes
            .iter()
            .map(|change| self.send_change(masters, marathon.as_ref(), change))
            .collect::<Vec<_>>();
        stream::iter(sent).buffered(MAX_CONCURRENT_REQUESTS).collect().await
    }

    async fn registered_volumes(&self, masters: &[NodeEndpoint]) -> Option<Vec<AgentVolumes>> {
        self.ask_leading_master(masters, |master, by| async move { master.agent_volumes(by).await }).await
    }

    async fn volumes_on_disk(&self, at: &NodeEndpoint) -> Option<Vec<String>> {
        let deadline = Instant::now() + lengthened(ANSWER_TIMEOUT);
        let session = timeout_at(deadline, self.reach(at, deadline)).await.ok()?.ok()?;
        let command = Command::new(volumes::script(CONFIG_DIRECTORY)).as_root();
        let deadline = Instant::now() + lengthened(ANSWER_TIMEOUT);
        let output = session.run_checked("listing persistent volumes", &command, deadline, |_, _| ()).await;
        self.release(at).await;
        Some(output.ok()?.stdout_text().lines().map(str::to_owned).collect())
    }

    async fn framework_volumes(&self, masters: &[NodeEndpoint]) -> FrameworkVolumes {
        let of_marathon = async {
            let marathon =
                self.leading_marathon(masters, Instant::now() + 3 * lengthened(ANSWER_TIMEOUT)).await?;
            let deadline = Instant::now() + 2 * lengthened(ANSWER_TIMEOUT);
            Some((marathon.info(deadline).await.ok()?, marathon.local_volumes(deadline).await.ok()?))
        };
        let (of_marathon, frameworks) = tokio::join!(of_marathon, self.frameworks(masters));
        let (info, marathon) = of_marathon.unzip();
        let marathon_id = info.and_then(|info| info.framework_id);
        let others = frameworks
            .into_iter()
            .flatten()
            .filter(|one| one.has_role() && Some(&one.id) != marathon_id.as_ref());
        FrameworkVolumes { marathon, unknown: others.map(|one| one.name).collect() }
    }

    async fn frameworks(&self, masters: &[NodeEndpoint]) -> Option<Vec<FrameworkInfo>> {
        self.ask_leading_master(masters, |master, by| async move { master.frameworks(by).await }).await
    }

    async fn stored_roles(&self, masters: &[NodeEndpoint]) -> Result<StoredRoles, Error> {
        let marathon = self.answering_marathon(masters).await?;
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        let answers =
            tokio::try_join!(marathon.role(deadline), marathon.apps(deadline), marathon.pods(deadline));
        answers.map(|(role, apps, pods)| StoredRoles { role, apps, pods }).map_err(Error::marathon)
    }

    async fn applied_teams(&self, at: &NodeEndpoint, deadline: Instant) -> Option<AppliedTeams> {
        self.read_applied_teams(at, deadline).await
    }

    async fn review_teams(&self, masters: &[NodeEndpoint], spec: &Spec) -> Option<Vec<Finding>> {
        self.read_findings(masters, spec).await
    }

    async fn update_applications(&self, masters: &[NodeEndpoint], updates: &[Value]) -> Result<(), Error> {
        let marathon = self.answering_marathon(masters).await?;
        let reply = marathon.update_apps(updates, Instant::now() + lengthened(MARATHON_TIMEOUT)).await;
        match reply.map_err(Error::marathon)? {
            ChangeReply::Accepted => Ok(()),
            ChangeReply::Busy { reason } => Err(Error::marathon(reason)),
            ChangeReply::Exists => Err(Error::marathon("it reports a conflict")),
        }
    }

    async fn switch_marathon(&self, at: &NodeEndpoint, runs: bool, deadline: Instant) -> Result<(), Error> {
        let what = if runs { "starting Marathon" } else { "stopping Marathon" };
        let verb = if runs { "enable" } else { "disable" };
        let script = Script::default()
            .variables(&[("SERVICE", Unit::Marathon.name()), ("VERB", verb)])
            .text(include_str!("scripts/switch-service.sh"))
            .into_text();
        self.run_as_root(at, what, script, deadline).await
    }
}
