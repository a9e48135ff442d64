//! The masters' replicated registry.
//!
//! Mesos initializes the registry by itself for an odd number of masters. An even number needs `mesos-log initialize`
//! once, which the first `apply` runs. A master that is added or replaced later learns the registry from the other
//! masters, and votes when it has caught up. The exception is the second master of a cluster that had only one master.

use std::time::Duration;

use futures::{StreamExt, future::try_join_all, stream::FuturesUnordered};
use mesostack_config::{lengthened, majority};
use mesostack_messages::{counted, events::Work};
use serde::Serialize;
use tokio::time::{Instant, timeout_at};

use super::{Effect, Phase, RunContext, StepKind, StepResult};
use crate::{
    desired::WantedMachine,
    engine::StepError,
    record::{Entry, Tag},
};

#[cfg(test)]
use crate::state::MachineState;
#[cfg(test)]
use crate::state::ResourceRef;
#[cfg(test)]
use crate::test_model::TestCloud;

/// The time that the other masters have to answer once a majority answers. Later ones copy the registry from the others.
const LATE_MASTERS_TIMEOUT: Duration = Duration::from_secs(60);

/// Writes tags that say which masters initialize the registry, once enough of them answer. Only an even number of masters
/// needs it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct InitializeRegistry {
    pub host_names: Vec<String>,
}

impl StepKind for InitializeRegistry {
    const KIND: &'static str = "begin_registry";
    const EFFECT: Effect = Effect::ConfiguresNodes;
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "begin the registry".to_owned()
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let needed = usize::from(majority(run.desired.spec.cluster.masters));
        let limit = Instant::now() + run.engine.limits.set_up;
        run.engine.emit_waiting(work, "the masters to answer");
        let answers = self.host_names.iter().map(async |host_name| {
            let node = &run.desired.machine(host_name)?.node;
            let at = run.endpoint(node).ok()?;
            if let Err(error) = run.nodes().ok()?.wait_until_reachable(&at, limit).await {
                return Some(Err(error));
            }
            Some(Ok(run.initializer_tag(host_name).ok()?))
        });
        let mut answers = answers.collect::<FuturesUnordered<_>>();
        let mut until = limit;
        let mut refused = None;
        let mut tags = Vec::new();
        while let Ok(Some(answer)) = timeout_at(until, answers.next()).await {
            match answer {
                Some(Ok(tag)) => tags.push(tag),
                Some(Err(error)) if error.is_key_refused() => refused = Some(error),
                Some(Err(_)) | None => {}
            }
            if tags.len() == needed {
                until = limit.min(Instant::now() + lengthened(LATE_MASTERS_TIMEOUT));
            }
        }
        let there = tags.len();
        let masters = self.host_names.len();
        if let Some(refused) = refused
            && there < needed
        {
            return Err(refused.into());
        }
        if there < needed {
            return Err(StepError::TooFewMastersForRegistry { there, masters, needed });
        }
        run.update_tags(work, &tags, &[]).await?;
        Ok(Some(format!("{there} of {}", counted(masters, "master"))))
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let machines = self.host_names.iter().filter_map(|name| cloud.observed.machine(name));
        let running = machines.filter(|machine| machine.state == MachineState::Running);
        let tags = running.map(|machine| {
            let ResourceRef { id, name } = &machine.reference;
            Entry::Initializer(name, id).tag()
        });
        let tags = tags.collect::<Vec<_>>();
        if tags.len() >= usize::from(majority(cloud.desired.spec.cluster.masters)) {
            cloud.update_tags(&tags, &[]);
        }
    }
}

impl RunContext<'_> {
    /// Lets the existing masters of a new cluster initialize the registry if others could not be created: Mesos would wait for
    /// all of them. Does nothing unless all masters are new, since a replacement must not vote before it has the data.
    pub(crate) async fn initialize_registry_without_absent(
        &self,
        work: &Work,
        ready: &[&WantedMachine],
    ) -> Result<(), StepError> {
        let all = self.desired.spec.cluster.masters;
        let masters = ready.iter().filter(|machine| machine.is_master()).collect::<Vec<_>>();
        let existing = masters.len();
        let are_new = self.desired.masters().all(|master| self.observed.machine(&master.host_name).is_none());
        let is_initialized = self.record.read(|record| !record.initializers.is_empty());
        if !are_new || is_initialized || existing == usize::from(all) || existing < usize::from(majority(all))
        {
            return Ok(());
        }
        let tags = masters.iter().map(|master| self.initializer_tag(&master.host_name));
        self.update_tags(work, &tags.collect::<Result<Vec<_>, _>>()?, &[]).await?;
        let set_up = masters.iter().map(|master| self.set_up(work, &master.host_name, &master.node));
        try_join_all(set_up).await.map(drop)
    }

    /// Records that the second master initializes the registry together with the first one, which was alone. It may vote at
    /// once: a quorum of two masters is both, so that the first one, which has all data, is in each.
    pub(super) async fn mark_second_master_as_initializer(&self, work: &Work) -> Result<(), StepError> {
        let second = self.desired.masters().nth(1).ok_or_else(|| StepError::unknown("the second master"))?;
        let tag = self.initializer_tag(&second.host_name)?;
        self.update_tags(work, &[tag], &[]).await
    }

    /// Returns the tag that says that a master's machine initializes the registry.
    fn initializer_tag(&self, host_name: &str) -> Result<Tag, StepError> {
        Ok(Entry::Initializer(host_name, &self.machine_id(host_name)?).tag())
    }

    /// Returns whether a master's machine is one of those that initialize the registry.
    pub(crate) fn initializes_registry(&self, host_name: &str) -> bool {
        self.initializer_tag(host_name).is_ok_and(|tag| self.record.read(|record| record.has_tag(&tag)))
    }
}
