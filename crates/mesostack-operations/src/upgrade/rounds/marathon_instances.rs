//! Starting and stopping the instances of Marathon, so that two versions of it do not lead in turn.

use mesostack_cluster::{Observed, Plan, ResourceRef, plan_marathon};
use mesostack_config::{NodeName, Role};
use mesostack_node::Status;

use super::{Command, Rounds, Upgrade};
use crate::change::running_image;

/// Number of times that Marathon is started or stopped on a master.
const MAX_SWITCHES: usize = 3;

/// The instances that a run has started or stopped. Masters that others set up may run Marathon in another way, and never
/// follow.
#[derive(Debug, Default)]
pub(super) struct Switches(Vec<(NodeName, bool)>);

impl Switches {
    /// Returns those instances that were not yet switched too often, and counts them.
    fn allow(&mut self, mut names: Vec<NodeName>, runs: bool) -> Vec<NodeName> {
        names.retain(|name| self.0.iter().filter(|before| **before == (*name, runs)).count() < MAX_SWITCHES);
        self.0.extend(names.iter().map(|name| (*name, runs)));
        names
    }
}

impl<C: Command> Rounds<'_, C> {
    /// Returns a plan for the instances of Marathon that have to be stopped or started before the next master is replaced.
    pub(super) async fn switch_marathon(
        &self,
        observed: &Observed,
        upgrade: &Upgrade,
        switched: &mut Switches,
    ) -> Result<Option<Plan>, C::Error> {
        let plan = |start: &[NodeName], stop: &[NodeName], is_over| {
            Some(plan_marathon(self.desired, observed, (start, stop), is_over))
        };
        let Some(change) = &upgrade.marathon else {
            let all =
                (1..=self.desired.spec.cluster.masters).map(|number| NodeName { role: Role::Master, number });
            let all = all.collect::<Vec<_>>();
            return Ok(observed.is_marathon_stopped().then(|| plan(&all, &[], true)).flatten());
        };
        // The first agents and their soak precede the change, unless it has begun.
        let is_canary_left =
            upgrade.canary_size(&self.options) > 0 || upgrade.due_soak(&self.options).is_some();
        if upgrade.masters.is_empty() || change.new.is_empty() && is_canary_left {
            return Ok(None);
        }
        if observed.is_marathon_stopped() {
            let start = switched.allow(change.to_start(&self.status(observed, upgrade).await?), true);
            if !start.is_empty() {
                return Ok(plan(&start, &[], false));
            }
        }
        let status = self.wait_until_healthy(observed, upgrade).await?;
        let stop = switched.allow(change.to_stop(&status), false);
        Ok(if stop.is_empty() { None } else { plan(&[], &stop, false) })
    }

    /// Returns a plan that stops the old instances if a master with the new version works. It does not wait for other nodes.
    pub(super) async fn end_old_marathon(
        &self,
        observed: &Observed,
        upgrade: &Upgrade,
        switched: &mut Switches,
    ) -> Result<Option<Plan>, C::Error> {
        let Some(change) = upgrade.marathon.as_ref().filter(|change| !change.new.is_empty()) else {
            return Ok(None);
        };
        let status = self.status_of_known_masters(observed, upgrade).await?;
        let stop = switched.allow(change.to_stop_at_once(&status), false);
        Ok((!stop.is_empty()).then(|| plan_marathon(self.desired, observed, (&[], &stop), false)))
    }

    /// Stops all old instances but one, before a broken or missing master gets the new image.
    pub(super) async fn leave_one_old_marathon(
        &self,
        observed: &Observed,
        upgrade: &Upgrade,
        broken: &[NodeName],
    ) -> Result<(), C::Error> {
        let Some(change) = &upgrade.marathon else { return Ok(()) };
        let stop = change.to_stop_before(&self.status_of_known_masters(observed, upgrade).await?, broken);
        if stop.is_empty() {
            return Ok(());
        }
        let plan = plan_marathon(self.desired, observed, (&[], &stop), false);
        self.command.apply(self.desired, observed.clone(), &plan).await
    }

    /// Returns the masters' image if Marathon's version is to change, the change has not begun, and the cloud has that image.
    pub(super) fn image_of_old_marathon(
        &self,
        observed: &Observed,
        upgrade: &Upgrade,
    ) -> Option<ResourceRef> {
        let change = upgrade.marathon.as_ref()?;
        if !change.new.is_empty() || observed.is_marathon_stopped() {
            return None;
        }
        running_image(self.desired, observed, Role::Master, None)
    }

    /// Asks the masters whose host keys are known. A missing master may have none.
    async fn status_of_known_masters(
        &self,
        observed: &Observed,
        upgrade: &Upgrade,
    ) -> Result<Status, C::Error> {
        let masters = self.desired.spec.masters().into_iter();
        let masters = masters.filter_map(|node| self.endpoint(observed, node).ok()).collect::<Vec<_>>();
        if masters.is_empty() {
            return Ok(Status::default());
        }
        self.status_of(&masters, observed, upgrade).await
    }
}
