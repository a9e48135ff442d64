//! Masters that leave the ensemble. `planner/ensemble.rs` explains the order.

use std::time::Duration;

use futures::future::try_join_all;
use mesostack_config::{Node, Role, lengthened};
use mesostack_messages::events::Work;
use mesostack_node::{self as node, Configuration, Ensemble, NodeEndpoint, Status, Unit};
use serde::Serialize;
use tokio::time::Instant;

use super::{
    Check, Effect, Line, RunContext, StepKind, StepResult,
    configure_masters::{MARATHON_TIMEOUT, STATUS_INTERVAL, quorum_at_risk},
};
use crate::{engine::StepError, record::Entry};

#[cfg(test)]
use crate::record::TagKind;
#[cfg(test)]
use crate::state::MachineState;
#[cfg(test)]
use crate::test_model::TestCloud;

/// The time in which the leaving master's ZooKeeper server votes again after a restart, unless it is broken.
const VOTE_TIMEOUT: Duration = Duration::from_secs(20);

/// Takes the master with the highest number out of the ensemble, and configures the others for one less. Its machine is
/// destroyed afterwards.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RemoveMaster {
    pub host_name: String,
    pub node: Node,
}

impl StepKind for RemoveMaster {
    const KIND: &'static str = "remove_master";
    const EFFECT: Effect = Effect::RemovesNode;
    const TYPICAL_DURATION: Duration = Duration::from_secs(12);
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        format!("take {} out of the quorum", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        let others = match self.node.number {
            2 => "the other one is set up to serve alone".to_owned(),
            number => format!("the other {} are set up one at a time, leaders last", number - 1),
        };
        Some(Line::change(format!("master {}: leaves the quorum, and {others}", self.host_name)))
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    fn parts(&self) -> Option<u32> {
        Some(self.node.number.into())
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let others = (1..self.node.number).filter_map(|number| run.desired.spec.node(Role::Master, number));
        let removal = Removal {
            run,
            work,
            leaving: &self.node,
            host_name: &self.host_name,
            others: others.collect(),
            at: run.endpoint(&self.node).ok(),
            votes: false,
        };
        removal.run().await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let ensemble = Ensemble::of(self.node.number - 1);
        let public_address = cloud.observed.public_address().expect("an address").address;
        let protection = cloud.desired.protection(cloud.observed);
        let mut tags = Vec::new();
        for number in 1..self.node.number {
            let node = cloud.desired.spec.node(Role::Master, number).expect("a master");
            let host_name = node::host_name(&cloud.desired.spec, &node);
            let machine = cloud.machine(&host_name);
            assert_eq!(machine.state, MachineState::Running);
            let template = Some(machine.template.id.to_string());
            let facts = node::Facts { public_address, template, protection };
            let mark = cloud.desired.set_up_mark(&node, ensemble, &machine.reference.id, &facts);
            tags.push(Entry::SetUp(&host_name, &mark).tag());
        }
        if let Some(machine) = cloud.observed.machine(&self.host_name) {
            assert_eq!(machine.state, MachineState::Running);
            tags.push(Entry::Removal(&self.host_name, &machine.reference.id).tag());
        }
        tags.push(Entry::Masters(ensemble.masters).tag());
        cloud.remove_tags(TagKind::Masters);
        cloud.update_tags(&tags, &[]);
    }
}

/// The removal of a master from the ensemble.
struct Removal<'a, 'b> {
    run: &'a RunContext<'b>,
    work: &'a Work,
    leaving: &'a Node,
    host_name: &'a str,
    /// The masters that stay.
    others: Vec<Node>,
    /// Way to the leaving master; none if its machine is gone.
    at: Option<NodeEndpoint>,
    /// True while the leaving master's ZooKeeper server runs.
    votes: bool,
}

/// The state of the leaving master's ZooKeeper server after Mesos and Marathon have stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ZooKeeperServer {
    Votes,
    Stops,
}

/// The condition under which a Mesos master restarts with its new configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MesosRestart {
    IfChanged,
    Always,
}

/// The master that is configured next.
struct NextMaster {
    node: Node,
    leads_mesos: bool,
}

impl Removal<'_, '_> {
    async fn run(mut self) -> Result<(), StepError> {
        let ensemble = Ensemble::of(self.leaving.number - 1);
        let had_election = self.stop_leaving_master().await?;
        let mut left = self.others.clone();
        while !left.is_empty() {
            let next = self.next_to_configure(&mut left).await?;
            if left.is_empty() && self.votes {
                self.stop_services(ZooKeeperServer::Stops).await?;
            }
            // The leader's flags may stay the same, but another master has to be elected.
            let restart = if next.leads_mesos && !had_election && !restarts_mesos(ensemble) {
                MesosRestart::Always
            } else {
                MesosRestart::IfChanged
            };
            self.configure(&next.node, ensemble, restart).await?;
            self.wait_until_serving(&next.node).await?;
        }
        self.wait_for_others().await?;
        self.record(ensemble).await
    }

    /// Records the removal, and stops the leaving master's services. Returns true if that has made Mesos elect another leader.
    async fn stop_leaving_master(&mut self) -> Result<bool, StepError> {
        if self.at.is_none() {
            self.wait_for_others().await?;
            return Ok(false);
        }
        let run = self.run;
        let tag = Entry::Removal(self.host_name, &run.machine_id(self.host_name)?).tag();
        let is_continued = run.record.read(|record| record.has_tag(&tag));
        let mut had_election = false;
        if !is_continued {
            let status = self.wait_for_others().await?;
            had_election = status.leading_master.as_ref() == Some(&self.leaving.name());
            run.update_tags(self.work, &[tag], &[]).await?;
            if self.leaving.number > 3 {
                had_election |= Box::pin(self.move_leaders(status)).await?;
            }
        }
        // A server joins a leader that a majority of its own list follows. With a list of two, the server never finds a leader.
        let server = if self.leaving.number > 3 && !self.keeps_list() {
            ZooKeeperServer::Votes
        } else {
            ZooKeeperServer::Stops
        };
        self.stop_services(server).await?;
        Ok(had_election)
    }

    async fn status(&self) -> Result<Status, StepError> {
        self.run.masters_status(self.leaving.number).await
    }

    /// Returns true if the others' ZooKeeper servers keep their list, and so need no restart.
    fn keeps_list(&self) -> bool {
        node::listed_servers(self.leaving.number - 1, self.run.desired.spec.cluster.masters)
            == self.leaving.number
    }

    /// Moves the leaders to the master that is configured last, all within one gap of Marathon's API. Does nothing if the order
    /// of the restarts causes no more gaps. Returns true if Mesos has elected another leader without the leaving replica.
    async fn move_leaders(&mut self, mut status: Status) -> Result<bool, StepError> {
        let run = self.run;
        let leaving = self.leaving;
        let others = self.others.clone();
        let find =
            |leads: &dyn Fn(&str) -> bool| others.iter().chain([leaving]).find(|node| leads(&node.name()));
        let mesos_leader = find(&|name| status.leading_master.as_deref() == Some(name));
        let marathon_leader = find(&|name| status.leading_marathon.as_deref() == Some(name));
        let Some(zookeeper_leader) = find(&|name| status.leads_zookeeper(name)) else { return Ok(false) };
        // The master before the leaving one is next to leave if the list stays.
        let configured_last = zookeeper_leader.number.min(leaving.number - 1 - u16::from(self.keeps_list()));
        let is_early = |leader: Option<&Node>| leader.is_some_and(|node| node.number != configured_last);
        let needs_election = !restarts_mesos(Ensemble::of(leaving.number - 1));
        let moves_zookeeper = zookeeper_leader.number != configured_last;
        let moves_mesos = needs_election || is_early(mesos_leader);
        let are_apart =
            is_early(mesos_leader) && is_early(marathon_leader) && mesos_leader != marathon_leader;
        if !(needs_election
            || moves_zookeeper
            || are_apart
            || [mesos_leader, marathon_leader].contains(&Some(leaving)))
        {
            return Ok(false);
        }
        let early = || others.iter().filter(|node| node.number != configured_last);
        let mut standbys = Vec::new();
        if moves_mesos {
            standbys.push(Unit::MesosMaster);
        }
        if !moves_zookeeper {
            standbys.push(Unit::Marathon);
        }
        for node in early() {
            status = run.restart_standby(self.work, node, &standbys, status).await?;
        }
        // A leading Marathon exits with Mesos' leader. If it stopped earlier, its successor would exit too.
        if moves_zookeeper {
            self.stop_services(ZooKeeperServer::Stops).await?
        } else if marathon_leader != Some(leaving) {
            self.stop_services(ZooKeeperServer::Votes).await?
        } else {
            self.stop(&[Unit::MesosMaster]).await?
        }
        let stopped = self.wait_for_others().await?;
        let next_to_leave =
            others.iter().find(|node| node.number > configured_last && stopped.leads_zookeeper(&node.name()));
        if let Some(node) = next_to_leave
            && self.keeps_list()
        {
            run.try_restart(node, &[Unit::ZooKeeper].into()).await?;
        }
        let leader = others.iter().find(|node| stopped.leading_master == Some(node.name()));
        if let Some(node) = leader
            && moves_mesos
            && mesos_leader != Some(leaving)
        {
            run.try_restart(node, &[Unit::MesosMaster].into()).await?;
        }
        // All instances are starting, and the first one leads.
        let late = early().filter(|node| moves_zookeeper && status.marathon_answers(&node.name()));
        let units = [Unit::Marathon].into();
        try_join_all(late.map(|node| run.try_restart(node, &units)).collect::<Vec<_>>()).await?;
        Ok(self.wait_for_others().await?.leading_master != stopped.leading_master)
    }

    /// Waits until all other masters serve, and one of them can lead.
    async fn wait_for_others(&self) -> Result<Status, StepError> {
        let started_at = Instant::now();
        let check = async || {
            let status = self.status().await?;
            let Some(why) = self.first_problem(&status, started_at) else { return Ok(Check::Done(status)) };
            Ok(self.again(started_at, self.leaving, why))
        };
        self.run.wait(self.work, None).until(check).await
    }

    fn first_problem(&self, status: &Status, started_at: Instant) -> Option<String> {
        let waits = |node: &Node| {
            Some(format!("{} waits for {}", node.name(), status.missing_for_vote(&node.name())?))
        };
        if let Some(why) = self.others.iter().find_map(waits) {
            return Some(why);
        }
        if status.leading_master.is_none() {
            return Some("no Mesos master is leading".to_owned());
        }
        let alone = status.leaves_marathon_without_a_leader(&self.leaving.name());
        (alone && started_at.elapsed() < lengthened(MARATHON_TIMEOUT))
            .then(|| "no other Marathon answers yet".to_owned())
    }

    /// Returns the result of a check that has found that the quorum needs `node`. The wait has the time limit for health.
    fn again<T>(&self, started_at: Instant, node: &Node, why: String) -> Check<T> {
        quorum_at_risk(node.name(), why, started_at + self.run.engine.limits.health - STATUS_INTERVAL)
    }

    /// Stops Mesos and Marathon of the leaving master for good. The gateway runs to the end, since the load balancer still sends
    /// requests there.
    async fn stop_services(&mut self, server: ZooKeeperServer) -> Result<(), StepError> {
        let stopped: &[Unit] = match server {
            ZooKeeperServer::Votes => &[Unit::MesosMaster, Unit::Marathon],
            ZooKeeperServer::Stops => &[Unit::MesosMaster, Unit::Marathon, Unit::ZooKeeper],
        };
        self.stop(stopped).await
    }

    async fn stop(&mut self, stopped: &[Unit]) -> Result<(), StepError> {
        let Some(at) = &self.at else { return Ok(()) };
        let facts = self.run.facts(self.host_name)?;
        let spec = &self.run.desired.spec;
        let ensemble = Ensemble::of(self.leaving.number);
        let configuration = node::render(spec, ensemble, self.leaving, &facts).without(stopped);
        self.run.engine.emit_waiting_for_node(self.work, self.leaving, "its services to stop");
        self.deliver(at, &configuration).await?;
        self.votes = !stopped.contains(&Unit::ZooKeeper);
        Ok(())
    }

    async fn deliver(&self, at: &NodeEndpoint, configuration: &Configuration) -> Result<(), StepError> {
        let configuration = self.run.with_secrets(self.work, configuration.clone()).await?;
        self.run.exchange_keys(self.work, at).await?;
        let deadline = Instant::now() + self.run.engine.limits.set_up;
        self.run.nodes()?.set_up(at, &configuration, deadline).await?;
        Ok(())
    }

    /// Reads the status of the masters, and makes sure that the leaving one does not lead ZooKeeper: servers that do not
    /// know it any more could not follow it.
    async fn status_with_other_leader(&mut self) -> Result<Status, StepError> {
        let leads = |status: &Status, leaving: &Node| status.leads_zookeeper(&leaving.name());
        let status = self.status().await?;
        if !self.votes || !leads(&status, self.leaving) {
            return Ok(status);
        }
        self.stop_services(ZooKeeperServer::Stops).await?;
        let started_at = Instant::now();
        let check = async || {
            let status = self.status().await?;
            if self.others.iter().any(|other| leads(&status, other)) {
                return Ok(Check::Done(()));
            }
            Ok(self.again(started_at, self.leaving, "no other ZooKeeper server leads yet".to_owned()))
        };
        self.run.wait(self.work, None).until(check).await?;
        self.stop_services(ZooKeeperServer::Votes).await?;
        self.status().await
    }

    /// Removes the next master to configure from `left`. All others have to serve.
    async fn next_to_configure(&mut self, left: &mut Vec<Node>) -> Result<NextMaster, StepError> {
        let wait = self.run.wait(self.work, None);
        let started_at = Instant::now();
        let check = async || {
            let status = self.status_with_other_leader().await?;
            let order = |node: &Node| status.removal_order(&node.name());
            let serves = |other: &Node| status.missing_for_vote(&other.name()).is_none();
            let can_restart = |node: &Node| self.others.iter().all(|other| other == node || serves(other));
            let able = (0..left.len()).filter(|at| can_restart(&left[*at]));
            let absent =
                self.others.iter().filter(|other| !serves(other)).map(Node::name).collect::<Vec<_>>();
            let Some(at) = able.min_by_key(|at| order(&left[*at])) else {
                return Ok(self.again(started_at, &left[0], format!("{} do not serve", absent.join(", "))));
            };
            let lacks_vote = self.votes && !status.zookeeper_serves(&self.leaving.name());
            if lacks_vote && absent.is_empty() && started_at.elapsed() < lengthened(VOTE_TIMEOUT) {
                return Ok(self.again(
                    started_at,
                    &left[at],
                    format!("{} does not vote yet", self.leaving.name()),
                ));
            }
            // All instances restart when ZooKeeper's leader changes. Before that, Marathon's successor has to be ready.
            let leads = order(&left[at]);
            let is_starting = |other: &Node| *other != left[at] && !status.marathon_answers(&other.name());
            let lacks_successor = !status.marathon.is_empty() && self.others.iter().any(is_starting);
            let needs_marathon = status.lacks_marathon()
                || !leads.zookeeper && (leads.marathon || leads.mesos) && lacks_successor;
            if needs_marathon && absent.is_empty() && started_at.elapsed() < lengthened(MARATHON_TIMEOUT) {
                return Ok(self.again(started_at, &left[at], "no other Marathon answers yet".to_owned()));
            }
            let leads_mesos = status.leading_master.as_ref() == Some(&left[at].name());
            Ok(Check::Done(NextMaster { node: left.remove(at), leads_mesos }))
        };
        wait.until(check).await
    }

    /// Configures a master for the smaller ensemble.
    async fn configure(
        &self,
        node: &Node,
        ensemble: Ensemble,
        restart: MesosRestart,
    ) -> Result<(), StepError> {
        let at = self.run.endpoint(node)?;
        let facts = self.run.facts(&self.run.host_name(node))?;
        let render = |ensemble| node::render(&self.run.desired.spec, ensemble, node, &facts);
        // The leaving master's ZooKeeper server and gateway still connect to this one.
        let configuration = render(ensemble).with_firewall_of(render(Ensemble::of(self.leaving.number)));
        self.run.engine.emit_waiting_for_node(self.work, node, "its configuration");
        if restart == MesosRestart::Always {
            self.deliver(&at, &configuration.clone().without(&[Unit::MesosMaster])).await?;
        }
        self.deliver(&at, &configuration).await
    }

    async fn wait_until_serving(&mut self, node: &Node) -> Result<(), StepError> {
        let run = self.run;
        let work = self.work;
        let lacks = async || Ok(self.status_with_other_leader().await?.missing_for_vote(&node.name()));
        run.wait_for_node(work, node, STATUS_INTERVAL, lacks).await
    }

    /// Writes the tags that say how many masters there are now.
    async fn record(&self, ensemble: Ensemble) -> Result<(), StepError> {
        let run = self.run;
        let host_name = |node: &Node| run.host_name(node);
        let marks = self.others.iter().map(|node| run.set_up_tag(node, ensemble));
        run.update_tags(self.work, &marks.collect::<Result<Vec<_>, _>>()?, &[]).await?;
        run.write_master_count(self.work, ensemble.masters).await?;
        if ensemble.masters == run.desired.spec.cluster.masters {
            run.known().set_up.extend(self.others.iter().map(host_name));
        }
        Ok(())
    }
}

/// Returns true if the flags of the Mesos masters change when the ensemble shrinks to this one.
fn restarts_mesos(ensemble: Ensemble) -> bool {
    let before = Ensemble::of(ensemble.masters + 1);
    before.quorum != ensemble.quorum
        || node::required_server_count(before.masters) != node::required_server_count(ensemble.masters)
}
