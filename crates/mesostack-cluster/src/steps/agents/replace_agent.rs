//! An agent that an upgrade replaces while others are away too. Between these steps are the usual ones: its virtual machine is
//! drained, removed, created, started and set up.

use std::time::Duration;

use mesostack_config::Node;
use mesostack_messages::events::{Event, Work};
use mesostack_node::Ensemble;
use serde::Serialize;

use super::{Effect, Phase, RunContext, StepKind, StepResult};
use crate::{
    engine::ConcurrencyGroup,
    moves::Way,
    record::{Tag, TagKind},
    steps::machines::trial_deployment::NewDataDisks,
};

#[cfg(test)]
use crate::test_model::TestCloud;

/// Moves an agent's tasks when the cluster can do without it, and writes the tag that it leaves. A drained agent cannot return to
/// service, so the next run has to continue from there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Leave {
    pub host_name: String,
    /// The agent with the address that the masters know.
    pub node: Node,
    pub tag: Tag,
}

impl StepKind for Leave {
    const KIND: &'static str = "leave";
    const EFFECT: Effect = Effect::MovesTasks;
    const TYPICAL_DURATION: Duration = Duration::from_secs(1);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Departures;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        format!("let {} leave", self.host_name)
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let wanted = Vec::from_iter(run.desired.machine(&self.host_name));
        run.check_unread_limits_for(work, &wanted, NewDataDisks::Created).await?;
        run.await_snapshots(work, std::slice::from_ref(&self.host_name)).await?;
        run.let_leave(work, &self.node, Way::Upgrade).await?;
        run.update_tags(work, std::slice::from_ref(&self.tag), &[]).await?;
        run.engine.departures.keep();
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.update_tags(std::slice::from_ref(&self.tag), &[]);
    }
}

/// Writes a new host key for a machine that is about to be created again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RenewHostKey {
    pub host_name: String,
}

impl RenewHostKey {
    /// The keys of the tags about the old machine.
    fn old_tags(&self) -> [String; 2] {
        [TagKind::HostKey, TagKind::SetUp].map(|kind| kind.key_for(&self.host_name))
    }
}

impl StepKind for RenewHostKey {
    const KIND: &'static str = "renew_host_key";
    const EFFECT: Effect = Effect::WritesTags;

    fn name(&self) -> String {
        format!("renew the host key of {}", self.host_name)
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let host_names = [self.host_name.clone()];
        run.write_tags(work, &[], &host_names, &self.old_tags()).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        assert!(cloud.observed.machine(&self.host_name).is_none(), "{} needs its host key", self.host_name);
        let key = crate::record::Entry::HostKey(&self.host_name, "ssh-ed25519 AAAA").tag();
        cloud.update_tags(&[key], &self.old_tags());
    }
}

/// Waits until the new agent is healthy, lets the next one leave, and marks this one as set up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Return {
    pub host_name: String,
    pub node: Node,
    /// The old agent's address.
    #[serde(skip)]
    pub old_node: Node,
}

impl StepKind for Return {
    const KIND: &'static str = "return";
    const EFFECT: Effect = Effect::MovesTasks;
    const TYPICAL_DURATION: Duration = Duration::from_secs(5);
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        format!("await {}", self.host_name)
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let at = run.endpoint(&self.node)?;
        run.await_return(work, &at, &self.old_node).await?;
        run.engine.departures.give_back();
        run.engine.slots_added.notify_one();
        run.engine.emit(Event::NodeReady { work: work.clone(), node: self.node.name() });
        let mark = run.set_up_tag(&self.node, Ensemble::of(run.desired.spec.cluster.masters))?;
        run.update_tags_later(work, &[mark], &[TagKind::Removal.key_for(&self.host_name)]).await?;
        run.await_applications(work).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.mark_set_up(&self.host_name);
    }
}
