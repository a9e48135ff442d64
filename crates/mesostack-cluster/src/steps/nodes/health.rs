//! The end of a run: the cluster becomes healthy, and the nodes are marked as set up.

use std::{collections::BTreeSet, time::Duration};

use futures::{StreamExt, stream::FuturesUnordered};
use mesostack_config::lengthened;
use mesostack_messages::events::{Event, Work};
use mesostack_node::{Ensemble, Health, NodeEndpoint};
use serde::Serialize;
use tokio::time::Instant;

use super::{Effect, Phase, RunContext, StepKind, StepResult, context::KnownResources};
use crate::{
    desired::WantedMachine,
    engine::StepError,
    record::{Entry, Tag, TagKind},
};

#[cfg(test)]
use crate::test_model::TestCloud;

/// The time that one health check may take. A master answers several requests, each within 5 s.
const HEALTH_CHECK_TIMEOUT: Duration = Duration::from_secs(20);
/// The pause between two health checks of a node.
const HEALTH_CHECK_INTERVAL: Duration = Duration::from_millis(300);

/// Waits until the nodes are healthy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AwaitHealth {
    pub host_names: Vec<String>,
}

impl StepKind for AwaitHealth {
    const KIND: &'static str = "await_health";
    const EFFECT: Effect = Effect::Waits;
    const TYPICAL_DURATION: Duration = Duration::from_secs(15);
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "await health".to_owned()
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let ready = run.wanted_machines(&self.host_names, |known| &known.set_up);
        if ready.is_empty() {
            return Err(StepError::NothingToDo { why: "none of its nodes was set up" });
        }
        run.check_master_majority(&self.host_names, &ready)?;
        run.initialize_registry_without_absent(work, &ready).await?;
        // Marathon's health checks need the names of new substitutes. A failure does not keep nodes from being awaited.
        let hosts = run.write_hosts(work).await;
        let of = ready.len();
        let waits = ready.into_iter().map(async |machine| {
            let node = machine.node.name();
            run.engine.emit_waiting_for_node(work, &machine.node, "its services to start");
            let healthy = async {
                let at = run.endpoint(&machine.node)?;
                run.wait_until_healthy(work, &at).await?;
                run.protect_zookeeper_if_new(machine, &at).await
            };
            if let Err(error) = healthy.await {
                return Some((machine.host_name.clone(), error.to_string()));
            }
            run.known().healthy.insert(machine.host_name.clone());
            run.engine.emit(Event::NodeReady { work: work.clone(), node });
            None
        });
        let all = waits.collect::<FuturesUnordered<_>>();
        let mut lacking = all.filter_map(std::future::ready).collect::<Vec<_>>().await;
        lacking.sort();
        if !lacking.is_empty() {
            run.wait(work, None).check_not_stopped()?;
            return Err(StepError::Unhealthy { lacking, of });
        }
        run.moves.mover().keep_drained();
        run.await_applications(work).await.and(hosts)?;
        Ok(None)
    }
}

/// Writes tags that say for which machines and configurations the set-up is finished.
///
/// The set-up of masters ends with the move of Marathon's applications to its role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MarkSetUp {
    pub host_names: Vec<String>,
}

impl StepKind for MarkSetUp {
    const KIND: &'static str = "mark_set_up";
    const EFFECT: Effect = Effect::WritesTags;
    const PHASE: Phase = Phase::Nodes;

    fn name(&self) -> String {
        "mark nodes as set up".to_owned()
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let healthy = run.wanted_machines(&self.host_names, |known| &known.healthy);
        if healthy.is_empty() {
            return Err(StepError::NothingToDo { why: "none of its nodes is healthy" });
        }
        // Until the masters have their marks, the next run configures them again, and so continues this.
        let moved = if healthy.iter().any(|machine| machine.is_master()) {
            run.move_applications().await?
        } else {
            None
        };
        let ensemble = Ensemble::of(run.desired.spec.cluster.masters);
        // The tags about replaced machines are needed until the new ones are set up.
        let replaced = healthy.iter().map(|machine| TagKind::Removal.key_for(&machine.host_name));
        let marks = healthy.iter().map(|machine| run.set_up_tag(&machine.node, ensemble));
        run.update_tags(work, &marks.collect::<Result<Vec<_>, _>>()?, &replaced.collect::<Vec<_>>()).await?;
        // Until a master's mark says who has a vote, the tags of the registry's initializers do.
        if healthy.iter().any(|machine| machine.is_master()) {
            run.update_tags(work, &[], &run.record.keys(TagKind::Initializer)).await?;
        }
        if let Some(outdated) = run.marks_if_all_masters_configured(ensemble, &healthy) {
            // From now on the masters' own marks say which of them have another configuration.
            if run.record.read(|record| record.is_reconfiguring_masters) {
                run.update_tags(work, &outdated, &[]).await?;
            }
            run.write_master_count(work, ensemble.masters).await?;
            run.update_tags(work, &[], &[TagKind::ReconfiguringMasters.key()]).await?;
        }
        run.readmit_masters(work, &healthy).await?;
        Ok(moved)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        for name in &self.host_names {
            cloud.mark_set_up(name);
        }
        let desired = cloud.desired;
        let is_master = |name: &String| desired.machine(name).is_some_and(|wanted| wanted.is_master());
        if self.host_names.iter().any(is_master) {
            cloud.remove_tags(TagKind::Initializer);
        }
        let masters = desired.spec.cluster.masters;
        let mark = |cloud: &TestCloud<'_>, name: &str| cloud.observed.record().node(name).set_up_mark.clone();
        let knows_all = |name: &str| mark(cloud, name).and_then(|mark| mark.masters()) == Some(masters);
        if !desired.masters().all(|master| knows_all(&master.host_name)) {
            return;
        }
        if cloud.observed.record().is_reconfiguring_masters {
            for name in desired.masters().map(|master| &master.host_name) {
                let mark = mark(cloud, name).expect("a mark");
                if mark != cloud.set_up_mark(name) && !mark.is_adopted() {
                    cloud.update_tags(&[Entry::SetUp(name, &mark.reconfiguring()).tag()], &[]);
                }
            }
        }
        cloud.remove_tags(TagKind::Masters);
        cloud.update_tags(&[Entry::Masters(masters).tag()], &[TagKind::ReconfiguringMasters.key()]);
    }
}

impl RunContext<'_> {
    /// Checks a node until it is healthy.
    ///
    /// A node has a slot only during a check. So all nodes are checked in turn, each at least once, however long others are
    /// unhealthy.
    pub(crate) async fn wait_until_healthy(&self, work: &Work, at: &NodeEndpoint) -> Result<(), StepError> {
        let lacks = async || {
            // The semaphore is never closed.
            let _slot = self.health_check_slots.acquire().await.ok();
            match self.nodes()?.check(at, Instant::now() + lengthened(HEALTH_CHECK_TIMEOUT)).await? {
                Health::Healthy => Ok(None),
                Health::WaitingFor(lacks) => Ok(Some(lacks)),
            }
        };
        self.wait_for_node(work, &at.node, HEALTH_CHECK_INTERVAL, lacks).await
    }

    /// Protects the masters' election and ZooKeeper's root when a master begins to serve. An interrupted run leaves no mark, so it is repeated.
    async fn protect_zookeeper_if_new(
        &self,
        machine: &WantedMachine,
        at: &NodeEndpoint,
    ) -> Result<(), StepError> {
        let has_one_owner = !self.protection.ignores_access_rights() && !self.protection.changes_owner();
        if has_one_owner && machine.is_master() && !self.still_serves(&machine.host_name) {
            let deadline = Instant::now() + self.engine.limits.set_up;
            self.nodes()?.protect_election(at, deadline).await?;
            if self.record.read(|record| record.requires_zookeeper_logins) {
                self.nodes()?.require_zookeeper_logins(at, deadline).await?;
            }
        }
        Ok(())
    }

    /// Returns the wanted machines of these names that are also in a set of the known resources.
    fn wanted_machines(
        &self,
        host_names: &[String],
        set: impl Fn(&KnownResources) -> &BTreeSet<String>,
    ) -> Vec<&WantedMachine> {
        let known = self.known();
        let names = host_names.iter().filter(|name| set(&known).contains(*name));
        names.filter_map(|name| self.desired.machine(name)).collect()
    }

    /// Checks that a majority of the masters exists: without it none is elected, and no node becomes healthy.
    fn check_master_majority(
        &self,
        host_names: &[String],
        ready: &[&WantedMachine],
    ) -> Result<(), StepError> {
        let masters = self.desired.masters().collect::<Vec<_>>();
        // Masters that this run does not set up were set up before. Others served before, and could not be reconfigured.
        let served_before = |name: &String| !host_names.contains(name) || self.still_serves(name);
        let existing = masters.iter().filter(|master| {
            served_before(&master.host_name) || ready.iter().any(|ready| ready.host_name == master.host_name)
        });
        let there = existing.count();
        let needed = usize::from(self.desired.spec.quorum());
        if there < needed {
            return Err(StepError::TooFewMasters { there, masters: masters.len(), needed });
        }
        Ok(())
    }

    /// If each master's machine is marked as configured for this ensemble, returns new marks for the masters that may have
    /// another configuration, since this run could not reach them. If one of them may still have a smaller ensemble, returns
    /// `None`: the recorded number of masters stays, since no two masters may differ by more than one.
    fn marks_if_all_masters_configured(
        &self,
        ensemble: Ensemble,
        marked: &[&WantedMachine],
    ) -> Option<Vec<Tag>> {
        let mut outdated = Vec::new();
        // An earlier run may have started to configure them otherwise.
        let may_differ = self.observed.record().is_reconfiguring_masters;
        // An absent master has a tag that makes it get its configuration later.
        for master in self
            .desired
            .masters()
            .filter(|wanted| !self.desired.changes.absent_masters.contains(&wanted.host_name))
        {
            let name = &master.host_name;
            let mark = self.record.read(|record| record.node(name).set_up_mark.clone())?;
            let wanted = self.set_up_mark(&master.node, ensemble).ok()?;
            // The configuration of a master that others set up is never known.
            if marked.contains(&master) || mark == wanted && !may_differ || mark.is_adopted() {
                continue;
            }
            if mark.masters() != Some(ensemble.masters) || !mark.is_of(&self.machine_id(name).ok()?) {
                return None;
            }
            outdated.push(Entry::SetUp(name, &mark.reconfiguring()).tag());
        }
        Some(outdated)
    }
}
