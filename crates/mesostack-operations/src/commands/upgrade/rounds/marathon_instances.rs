//! Starting and stopping the instances of Marathon, so that two versions of it do not lead in turn.

use std::collections::BTreeMap;

use mesostack_cluster::{Observed, Plan, ResourceRef, planner::plan_marathon};
use mesostack_config::{NodeName, Role};
use mesostack_node::Status;
use miette::Result;

use super::{Rounds, Upgrade};
use crate::change::running_image;

/// Number of times that Marathon is started or stopped on a master.
const MAX_SWITCHES: usize = 3;

/// The instances that a run has started or stopped. Masters that others set up may run Marathon in another way, and never
/// follow.
#[derive(Debug, Default)]
pub(super) struct Switches {
    starts: Attempts,
    stops: Attempts,
}

/// The number of attempts on each master.
#[derive(Debug, Default)]
struct Attempts(BTreeMap<NodeName, usize>);

impl Attempts {
    /// Counts an attempt for each of these masters, and returns the masters that are still within the limit.
    fn allow(&mut self, masters: Vec<NodeName>) -> Vec<NodeName> {
        let mut allowed = Vec::new();
        for master in masters {
            let attempts = self.0.entry(master).or_default();
            *attempts += 1;
            if *attempts <= MAX_SWITCHES {
                allowed.push(master);
            }
        }
        allowed
    }
}

impl Rounds<'_> {
    /// Returns a plan for the instances of Marathon that have to be stopped or started before the next master is replaced.
    pub(super) async fn switch_marathon(
        &self,
        observed: &Observed,
        upgrade: &Upgrade,
        switched: &mut Switches,
    ) -> Result<Option<Plan>> {
        let Some(change) = &upgrade.marathon else {
            if !observed.record().is_marathon_stopped {
                return Ok(None);
            }
            // All masters have the same version now, so all instances run again.
            let all = (1..=self.desired.spec().cluster.masters).map(NodeName::master).collect::<Vec<_>>();
            return Ok(Some(plan_marathon(self.desired, observed, (&all, &[]), true)));
        };
        // The first agents and their soak precede the change, unless it has begun.
        let is_canary_left = upgrade.canary_size(&self.request.options) > 0
            || upgrade.due_soak(&self.request.options).is_some();
        if upgrade.masters.is_empty() || change.new.is_empty() && is_canary_left {
            return Ok(None);
        }
        if observed.record().is_marathon_stopped {
            let status = self.status(observed, upgrade).await?;
            let start = switched.starts.allow(change.to_start(&status));
            if !start.is_empty() {
                return Ok(Some(plan_marathon(self.desired, observed, (&start, &[]), false)));
            }
        }
        let status = self.wait_until_healthy(observed, upgrade).await?;
        let stop = switched.stops.allow(change.to_stop(&status));
        Ok(self.plan_to_stop(observed, &stop))
    }

    /// Returns a plan that stops Marathon on these masters, if there are any.
    fn plan_to_stop(&self, observed: &Observed, masters: &[NodeName]) -> Option<Plan> {
        if masters.is_empty() {
            return None;
        }
        Some(plan_marathon(self.desired, observed, (&[], masters), false))
    }

    /// Returns a plan that stops the old instances if a master with the new version works. It does not wait for other nodes.
    pub(super) async fn end_old_marathon(
        &self,
        observed: &Observed,
        upgrade: &Upgrade,
        switched: &mut Switches,
    ) -> Result<Option<Plan>> {
        let Some(change) = upgrade.marathon.as_ref().filter(|change| !change.new.is_empty()) else {
            return Ok(None);
        };
        let status = self.status_of_known_masters(observed, upgrade).await?;
        let stop = switched.stops.allow(change.to_stop_at_once(&status));
        Ok(self.plan_to_stop(observed, &stop))
    }

    /// Stops all old instances but one, before a broken or missing master gets the new image.
    pub(super) async fn leave_one_old_marathon(
        &self,
        observed: &Observed,
        upgrade: &Upgrade,
        broken: &[NodeName],
    ) -> Result<()> {
        let Some(change) = &upgrade.marathon else { return Ok(()) };
        let stop = change.to_stop_before(&self.status_of_known_masters(observed, upgrade).await?, broken);
        let Some(plan) = self.plan_to_stop(observed, &stop) else { return Ok(()) };
        self.apply(self.desired, observed.clone(), &plan).await
    }

    /// Returns the masters' image if Marathon's version is to change, the change has not begun, and the cloud has that image.
    pub(super) fn image_of_old_marathon(
        &self,
        observed: &Observed,
        upgrade: &Upgrade,
    ) -> Option<ResourceRef> {
        let change = upgrade.marathon.as_ref()?;
        if !change.new.is_empty() || observed.record().is_marathon_stopped {
            return None;
        }
        running_image(self.desired, observed, Role::Master, None)
    }

    /// Asks the masters whose host keys are known. A missing master may have none.
    async fn status_of_known_masters(&self, observed: &Observed, upgrade: &Upgrade) -> Result<Status> {
        let masters = self.desired.spec().masters().into_iter();
        let masters = masters.filter_map(|node| self.endpoint(observed, node).ok()).collect::<Vec<_>>();
        if masters.is_empty() {
            return Ok(Status::default());
        }
        self.status_of(&masters, observed, upgrade).await
    }
}
