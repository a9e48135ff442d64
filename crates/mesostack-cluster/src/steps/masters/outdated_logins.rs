//! Masters that miss the removal of a login. They are out of the load balancer rules of the gateways until they are set up again.

use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::{
    desired::WantedMachine,
    engine::{ConcurrencyGroup, StepError},
    record::{Entry, TagKind},
};

/// Records that a master's logins are outdated, and removes it from the rules of Mesos and Marathon.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ExcludeMaster {
    pub host_name: String,
    /// The rules that have the master, each with its machine.
    #[serde(skip)]
    pub memberships: Vec<RuleMember>,
    /// True if clients reach the master without a load balancer. It then leaves the list of peers instead.
    #[serde(skip)]
    pub is_reached_directly: bool,
}

/// A machine in a load balancer rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuleMember {
    pub rule: cloudstack::Id,
    pub machine: cloudstack::Id,
}

impl StepKind for ExcludeMaster {
    const KIND: &'static str = "exclude_master";
    const EFFECT: Effect = Effect::ChangesResources;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("exclude {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        let place = if self.is_reached_directly {
            "list of peers"
        } else {
            "load balancer rules of Mesos and Marathon"
        };
        Some(Line::change(format!("{place}: without {} until it is set up again", self.host_name)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.update_tags(work, &[Entry::OutdatedLogins(&self.host_name).tag()], &[]).await?;
        for RuleMember { rule, machine } in &self.memberships {
            run.remove_member(work, rule, machine).await?;
        }
        if self.is_reached_directly {
            run.update_peers(work).await?;
        }
        Ok(None)
    }
}

impl RunContext<'_> {
    /// Returns those of these nodes to the rules that were excluded. This run has given them the present logins.
    pub(in crate::steps) async fn readmit_masters(
        &self,
        work: &Work,
        set_up: &[&WantedMachine],
    ) -> Result<(), StepError> {
        for WantedMachine { host_name, .. } in
            set_up.iter().filter(|wanted| self.observed.record().node(&wanted.host_name).has_outdated_logins)
        {
            let _lock = self.engine.network_rule_lock.lock().await;
            for rule in self.desired.load_balancer_rules.iter().filter(|rule| rule.leads_to_gateway()) {
                self.assign_members(work, rule.public_port, vec![self.machine_id(host_name)?]).await?;
            }
            self.update_tags(work, &[], &[TagKind::OutdatedLogins.key_for(host_name)]).await?;
        }
        Ok(())
    }
}
