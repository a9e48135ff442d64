//! The calls of the trait `Nodes` on the fake nodes. They assert that masters restart one at a time.

mod applications;

use std::{
    collections::BTreeSet,
    net::SocketAddrV4,
    sync::{Mutex, atomic::Ordering},
    time::Duration,
};

use async_trait::async_trait;
use mesos::{AgentResources, AgentVolumes, FrameworkInfo};
use mesostack_config::{CertificateCopies, Node, Role, Spec};
use mesostack_node::{
    self as node, Cause, ChangeOutcome, Configuration, DrainOutcome, DrainedAgent, FrameworkVolumes, Health,
    HostKeyChange, LostAgent, NodeEndpoint, PeerList, Problem, ReportWait, SetUp, Status, StoredRoles, Unit,
    WorkloadChange,
    nodes::{
        AgentRegistration, IngressRoutes, Load, MarathonRoles, NodeAccess, NodeHealth, NodeSecrets,
        NodeSetUp, PersistentVolumes, RunningTasks, TeamLimits, Workloads,
    },
};
use secrecy::SecretString;
use serde_json::Value;
use tokio::time::{Instant, sleep, sleep_until};

use crate::{
    host_keys::machine_of,
    nodes::{FakeNodes, unhealthy_error},
    upgrade_model::UpgradeModel,
};

/// A guard for the restart of a master, during which no other may restart.
struct Restart<'a>(&'a Mutex<BTreeSet<String>>, String);

impl<'a> Restart<'a> {
    fn of(restarting: &'a Mutex<BTreeSet<String>>, name: String) -> Self {
        let mut others = restarting.lock().expect("no panic");
        assert!(others.is_empty(), "{name} restarts while {others:?} does");
        others.insert(name.clone());
        drop(others);
        Self(restarting, name)
    }
}

impl Drop for Restart<'_> {
    fn drop(&mut self) {
        self.0.lock().expect("no panic").remove(&self.1);
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the tests have to see each request")]
impl NodeSetUp for FakeNodes {
    async fn wait_until_reachable(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), node::Error> {
        sleep(Duration::from_secs(1)).await;
        if self.unreachable.lock().expect("no panic").contains(&at.node.name()) {
            sleep_until(deadline).await;
            return Err(unhealthy_error(at, "SSH to answer"));
        }
        Ok(())
    }

    async fn set_up(
        &self,
        at: &NodeEndpoint,
        configuration: &Configuration,
        deadline: Instant,
    ) -> Result<SetUp, node::Error> {
        // A running master restarts when its configuration changes.
        let known =
            self.configured.lock().expect("no panic").get(&at.node.name()).map(|(digest, _)| digest.clone());
        let runs = self.passwords.lock().expect("no panic").is_set_up(at);
        let _restarts = known
            .filter(|_| runs)
            .filter(|_| !self.masters_may_restart_together.load(Ordering::Relaxed))
            .filter(|digest| at.node.role == Role::Master && *digest != configuration.digest)
            .map(|_| Restart::of(&self.restarting, at.node.name()));
        sleep(Duration::from_secs(3)).await;
        if self.unreachable.lock().expect("no panic").contains(&at.node.name()) {
            sleep_until(deadline).await;
            return Err(unhealthy_error(at, "SSH to answer"));
        }
        // A node without an SSH port can be reached only through a master.
        assert!(at.node.ssh_port.is_some() || !at.masters.is_empty(), "no way to {}", at.node.name());
        self.firewalls.lock().expect("no panic").set_up(at, configuration);
        self.tunnels.lock().expect("no panic").set_up(at, configuration);
        self.machines.lock().expect("no panic").set_up(at);
        if at.node.role == Role::Master {
            self.voters.lock().expect("no panic").configure(at, configuration);
            self.leaders.lock().expect("no panic").set_up(at, configuration);
            self.roles.lock().expect("no panic").configure(at, configuration);
        } else {
            self.agents.lock().expect("no panic").start(at, configuration);
            self.scheduler.lock().expect("no panic").set_up(at);
        }
        if let Some(model) = &mut *self.upgrade.lock().expect("no panic") {
            model.set_up(at);
        }
        let mut configured = self.configured.lock().expect("no panic");
        let entry = configured.entry(at.node.name()).or_default();
        let is_changed = entry.0 != configuration.digest;
        self.passwords.lock().expect("no panic").configure(at, configuration, is_changed);
        if entry.0 == configuration.digest {
            return Ok(SetUp::Unchanged);
        }
        let hosts = configuration.files.iter().filter(|file| file.path == "/etc/mesostack/hosts");
        let lines = hosts.flat_map(|file| file.contents.split_inclusive('\n'));
        let lines = lines.filter(|line| line.ends_with("# substitute\n")).collect();
        self.substitutes.lock().expect("no panic").insert(at.node.name(), lines);
        *entry = (configuration.digest.clone(), entry.1 + 1);
        self.change_order.lock().expect("no panic").push(at.node.name());
        Ok(SetUp::Changed { restarted: Vec::new() })
    }

    async fn set_firewall(
        &self,
        at: &NodeEndpoint,
        configuration: &Configuration,
        deadline: Instant,
    ) -> Result<(), node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        self.firewalls.lock().expect("no panic").replace_rules(at, configuration);
        Ok(())
    }

    async fn set_substitutes(
        &self,
        at: &NodeEndpoint,
        lines: &str,
        deadline: Instant,
    ) -> Result<(), node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        self.substitutes.lock().expect("no panic").insert(at.node.name(), lines.to_owned());
        Ok(())
    }

    async fn public_keys(
        &self,
        at: &NodeEndpoint,
        generations: &[u32],
        deadline: Instant,
    ) -> Result<Vec<String>, node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        self.tunnels.lock().expect("no panic").public_keys(at, generations)
    }

    async fn give_peers(
        &self,
        at: &NodeEndpoint,
        peers: &PeerList,
        deadline: Instant,
    ) -> Result<(), node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        self.tunnels.lock().expect("no panic").give(at, peers);
        Ok(())
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the tests have to see each request")]
impl NodeHealth for FakeNodes {
    async fn check(&self, at: &NodeEndpoint, deadline: Instant) -> Result<Health, node::Error> {
        sleep(Duration::from_secs(2)).await;
        if self.unhealthy.lock().expect("no panic").contains(&at.node.name()) {
            sleep_until(deadline).await;
            return Ok(Health::WaitingFor("the agent to answer".to_owned()));
        }
        if at.node.role == Role::Master && !self.voters.lock().expect("no panic").master_votes(at) {
            return Ok(Health::WaitingFor("the Mesos master to copy the other masters' state".to_owned()));
        }
        if at.node.role == Role::Agent && at.masters.is_empty() {
            return Ok(Health::WaitingFor("a leading master to answer".to_owned()));
        }
        if at.node.role == Role::Agent && !self.passwords.lock().expect("no panic").lets_in(at) {
            return Ok(Health::WaitingFor("the masters to accept its password".to_owned()));
        }
        Ok(Health::Healthy)
    }

    async fn status(&self, masters: &[NodeEndpoint], _: &[Node], _: Instant) -> Status {
        sleep(Duration::from_secs(1)).await;
        let silent = self.silent.lock().expect("no panic");
        let mut voters = self.voters.lock().expect("no panic");
        let (zookeeper, mesos, leading_master) = voters.status(masters, |name| silent.contains(name));
        let mut model = self.upgrade.lock().expect("no panic");
        let (marathon, leading_marathon) =
            model.as_mut().map(|model| model.marathon_status(masters)).unwrap_or_default();
        let mut status = Status {
            zookeeper,
            masters: mesos,
            leading_master,
            marathon,
            leading_marathon,
            ..Status::default()
        };
        self.leaders.lock().expect("no panic").correct(&mut status, masters);
        // The models above elect no leader of Marathon in a cluster that a restore has created.
        if self.scheduler.lock().expect("no panic").has_restored_instances() {
            status.leading_marathon = masters.first().map(|at| at.node.name());
        }
        let stopped = status.marathon.iter().filter(|instance| !instance.answers);
        let stopped =
            stopped.map(|one| Problem::of(&one.node, Cause::MarathonSilent("it does not run".to_owned())));
        let silent = silent.iter().map(|node| Problem::of(node, Cause::MasterSilent("no answer".to_owned())));
        let problems = silent.chain(stopped).collect::<Vec<_>>();
        Status { healthy: problems.is_empty(), problems, ..status }
    }

    async fn restart(
        &self,
        at: &NodeEndpoint,
        units: &BTreeSet<Unit>,
        _: Instant,
    ) -> Result<(), node::Error> {
        sleep(Duration::from_secs(1)).await;
        for unit in units {
            self.leaders.lock().expect("no panic").end(at.node.number, *unit, true);
        }
        if units.contains(&Unit::Marathon) {
            self.scheduler.lock().expect("no panic").reconcile();
        }
        self.restarted.lock().expect("no panic").push((at.node.name(), units.clone()));
        Ok(())
    }

    async fn stopped_units(&self, at: &NodeEndpoint, _: Instant) -> Result<Vec<String>, node::Error> {
        let stopped = self.stopped.lock().expect("no panic");
        Ok(stopped.keys().filter(|(node, _)| *node == at.node.name()).map(|(_, unit)| unit.clone()).collect())
    }

    async fn start_stopped_units(&self, at: &NodeEndpoint, _: Instant) -> Result<(), node::Error> {
        self.stopped
            .lock()
            .expect("no panic")
            .retain(|(node, _), starts| *node != at.node.name() || !*starts);
        Ok(())
    }

    async fn switch_marathon(&self, at: &NodeEndpoint, runs: bool, _: Instant) -> Result<(), node::Error> {
        sleep(Duration::from_secs(1)).await;
        self.leaders.lock().expect("no panic").switch_marathon(at.node.number, runs);
        if let Some(model) = &mut *self.upgrade.lock().expect("no panic") {
            model.switch_marathon(&at.node.name(), runs);
        }
        Ok(())
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the tests have to see each request")]
impl AgentRegistration for FakeNodes {
    async fn drain(
        &self,
        masters: &[NodeEndpoint],
        DrainedAgent { node: agent, keeps_volumes, .. }: &DrainedAgent,
        limit: Duration,
        _: &ReportWait<'_>,
    ) -> DrainOutcome {
        assert!(!masters.is_empty(), "no master to ask");
        self.log_drain(agent).await;
        sleep(Duration::from_secs(4)).await;
        if self.leaderless.load(Ordering::Relaxed) {
            return DrainOutcome::NoLeader;
        }
        if self.refuses_drains.load(Ordering::Relaxed) {
            return DrainOutcome::Refused("forbidden".to_owned());
        }
        if self.busy.lock().expect("no panic").contains(&agent.name()) {
            sleep(limit).await;
            return DrainOutcome::TimedOut;
        }
        self.drained.lock().expect("no panic").push(agent.name());
        if *keeps_volumes && self.scheduler.lock().expect("no panic").drain_for_stop(&agent.name()) {
            return DrainOutcome::Completed;
        }
        if !keeps_volumes {
            self.removals.lock().expect("no panic").push(format!("gone {}", agent.name()));
        }
        self.scheduler.lock().expect("no panic").drain(&agent.name());
        self.volumes.lock().expect("no panic").drain(&agent.name());
        self.agents.lock().expect("no panic").drain(&agent.name());
        if let Some(model) = &mut *self.upgrade.lock().expect("no panic") {
            model.drain(&agent.name());
        }
        DrainOutcome::Completed
    }

    async fn remove_lost_agent(
        &self,
        _: &[NodeEndpoint],
        agent: &LostAgent,
    ) -> Result<Option<String>, node::Error> {
        sleep(Duration::from_millis(100)).await;
        let disk = if agent.has_data_disk { " with a disk" } else { "" };
        self.removals.lock().expect("no panic").push(format!("lost {}{disk}", agent.node.name()));
        Ok(None)
    }

    async fn agent_info(&self, at: &NodeEndpoint, _: Instant) -> Result<String, node::Error> {
        sleep(Duration::from_millis(100)).await;
        Ok(self.agents.lock().expect("no panic").info(&at.node.name()))
    }

    async fn note_new_id(&self, at: &NodeEndpoint, _: Instant) -> Result<(), node::Error> {
        sleep(Duration::from_millis(100)).await;
        self.agents.lock().expect("no panic").note(&at.node.name());
        Ok(())
    }

    async fn end_old_id(&self, at: &NodeEndpoint, work_dir: &str, _: Instant) -> Result<(), node::Error> {
        assert_eq!(work_dir, "/var/lib/mesos/agent");
        sleep(Duration::from_millis(100)).await;
        self.agents.lock().expect("no panic").remove(&at.node.name());
        Ok(())
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the tests have to see each request")]
impl NodeSecrets for FakeNodes {
    async fn read_secrets(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<Option<SecretString>, node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        Ok(self.passwords.lock().expect("no panic").of_node(at))
    }

    async fn save_secrets(
        &self,
        at: &NodeEndpoint,
        secrets: &SecretString,
        deadline: Instant,
    ) -> Result<(), node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        // The masters save one after another, so that a run can be killed in between.
        sleep(Duration::from_millis(500) * u32::from(at.node.number - 1)).await;
        self.passwords.lock().expect("no panic").keep(at, secrets);
        Ok(())
    }

    async fn given_certificates(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<CertificateCopies, node::Error> {
        self.wait_until_reachable(at, deadline).await.map(|()| CertificateCopies::default())
    }

    async fn protect_election(&self, _: &NodeEndpoint, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }

    async fn require_zookeeper_logins(&self, _: &NodeEndpoint, _: Instant) -> Result<(), node::Error> {
        self.machines.lock().expect("no panic").zookeeper_requires_logins = true;
        Ok(())
    }

    async fn read_team_secrets(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<node::protection::TeamSecrets, node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        Ok(self.passwords.lock().expect("no panic").of_teams.clone())
    }

    async fn change_team_secrets(
        &self,
        at: &NodeEndpoint,
        changes: &node::protection::TeamSecrets,
        deadline: Instant,
    ) -> Result<Vec<String>, node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        self.passwords.lock().expect("no panic").of_teams.extend(changes.clone());
        Ok(Vec::new())
    }

    async fn log_secrets(
        &self,
        at: &NodeEndpoint,
        change: &node::LoggedSecrets,
        deadline: Instant,
    ) -> Result<(), node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        let line =
            format!("{}: {} {} {}", at.node.name(), change.method, change.paths.concat(), change.is_done);
        self.machines.lock().expect("no panic").logged_secrets.push(line);
        Ok(())
    }

    async fn keep_changes(&self, at: &NodeEndpoint, _: Instant) {
        self.machines.lock().expect("no panic").copied_logs.insert(at.node.name());
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the tests have to see each request")]
impl NodeAccess for FakeNodes {
    async fn admit_operators(
        &self,
        at: &NodeEndpoint,
        lines: &[String],
        deadline: Instant,
    ) -> Result<(), node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        self.operators.lock().expect("no panic").insert(at.node.name(), lines.to_vec());
        let mut passwords = self.passwords.lock().expect("no panic");
        passwords.access.entry(machine_of(at)).or_default().operators = Some(lines.concat());
        Ok(())
    }

    async fn send_host_key(
        &self,
        at: &NodeEndpoint,
        key: &remote::HostKeyPair,
        deadline: Instant,
    ) -> Result<bool, node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        self.host_keys.lock().expect("no panic").keep(at, key.public.clone());
        Ok(true)
    }

    async fn make_host_key(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<Option<HostKeyChange>, node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        Ok(Some(self.host_keys.lock().expect("no panic").make(at)))
    }

    async fn use_host_key(
        &self,
        at: &NodeEndpoint,
        change: &HostKeyChange,
        deadline: Instant,
    ) -> Result<(), node::Error> {
        self.wait_until_reachable(at, deadline).await?;
        self.host_keys.lock().expect("no panic").show(at, &change.next);
        // A run can be killed before the answer.
        sleep(Duration::from_millis(100)).await;
        Ok(())
    }

    async fn drops_ssh(&self, at: &NodeEndpoint) -> bool {
        let drops = self.machines.lock().expect("no panic").closed.contains(&at.node.name());
        if drops {
            sleep(Duration::from_secs(2)).await;
        }
        drops
    }

    async fn ask_for_admission(&self, at: &NodeEndpoint, user_data: &str) {
        assert!(user_data.contains(&format!("-{}\"", at.node.name())), "the user-data of another node");
        self.machines.lock().expect("no panic").closed.remove(&at.node.name());
    }

    fn refused_login(&self) -> Option<node::RefusedLogin> {
        None
    }
}
