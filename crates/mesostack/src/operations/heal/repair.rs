//! Carries out one repair with the lease of the cluster.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::{FutureExt, future::join_all};
use miette::{Report, Result};
use tokio::time::Instant;

use super::{Healer, LOST_MASTERS, Repair, events::HealEvent, keep_running_image};
use crate::{
    cluster::{Observed, RequestedChanges},
    config::NodeName,
    events::Steps,
    node::{Status, Unit},
    operations::{ErrorContext, Operation, Refusal, UserError},
};

/// Time limit for restarting the services of a node.
const RESTART_TIMEOUT: Duration = Duration::from_secs(60);

/// End of a repair that did not fail.
enum Ended {
    Repaired,
    /// The nodes work again.
    Recovered,
    Refused(String),
}

/// A repair that failed.
pub(super) struct Failed {
    pub(super) error: Report,
    /// True if it counts as an attempt, so that it is not repeated for ever.
    pub(super) is_counted: bool,
}

impl Healer<'_> {
    /// Carries out a repair. The lease of the cluster is taken only for that time.
    ///
    /// # Errors
    /// The repair failed, or another run has the lease.
    pub(super) async fn repair(&mut self, repair: &Repair) -> Result<(), Failed> {
        let (operation, mut is_counted) = (self.operation.clone(), false);
        let repairing = operation.with_lease(async |leased| {
            // Another run may have repaired the nodes while this one waited.
            self.cloud.expect_changes();
            let found = self.read(leased).await?;
            if !repair.nodes().iter().any(|node| found.ailing.contains_key(node)) {
                return Ok(Ended::Recovered);
            }
            if found.status.has_lost_masters() {
                return Ok(Ended::Refused(LOST_MASTERS.to_owned()));
            }
            HealEvent::Repairing { repair }.show(leased)?;
            self.carry_out(leased, repair, &found.status, &mut is_counted).await
        });
        let ended = repairing.await;
        self.cloud.expect_changes();
        if is_counted {
            self.history.note_end(repair, Instant::now());
        }
        let shown = ended.and_then(|ended| match ended {
            Ended::Repaired => HealEvent::Repaired { repair }.show(&operation),
            Ended::Recovered => HealEvent::Recovered { repair }.show(&operation),
            Ended::Refused(reason) => {
                self.history.refuse(repair, &reason, Instant::now());
                HealEvent::Refused { repair, reason: &reason }.show(&operation)
            }
        });
        shown.map_err(|error| Failed { error, is_counted })
    }

    async fn carry_out(
        &mut self,
        operation: &Operation<'_>,
        repair: &Repair,
        status: &Status,
        is_counted: &mut bool,
    ) -> Result<Ended> {
        // A repair counts only after it has passed the check. A refused one is tried again later.
        let mut count = || {
            self.history.note(repair, Instant::now());
            *is_counted = true;
        };
        if let Repair::Restart(services) = repair {
            let observed = operation.observe_existing().await?;
            let existing = operation.limited_to(&observed, repair.nodes(), None);
            count();
            self.restart(&existing, &observed, services).await?;
            return Ok(Ended::Repaired);
        }
        let mut observed = operation.observe().await?;
        let replaced = match repair {
            Repair::Replace(node) => Some(*node),
            _ => None,
        };
        let target = operation.limited_to(&observed, repair.nodes(), replaced);
        keep_running_image(&mut observed, &target.desired, repair, status);
        let plan = match target.check(&observed, target.plan(&observed)).await? {
            Ok(plan) => plan,
            Err(Refusal::Volumes(at_risk)) => {
                let command = replaced.map_or_else(|| "apply".to_owned(), |node| format!("replace {node}"));
                return Ok(Ended::Refused(format!(
                    "{at_risk}. Next: save the data that you need, then run `mesostack {command} --destroy-volumes`"
                )));
            }
            Err(refusal) => return Ok(Ended::Refused(refusal.to_string())),
        };
        // A plan without steps counts too: it leaves the nodes as they are, and would be made again at once.
        count();
        if plan.is_empty() {
            return Ok(Ended::Recovered);
        }
        target.apply(observed, &plan, None).await?;
        Ok(Ended::Repaired)
    }

    /// Restarts services on all these nodes at once. An interruption does not drop restarts that have begun.
    async fn restart(
        &self,
        operation: &Operation<'_>,
        observed: &Observed,
        services: &BTreeMap<NodeName, BTreeSet<Unit>>,
    ) -> Result<()> {
        let deadline =
            operation.time_budget.step_deadline(RESTART_TIMEOUT).min(Instant::now() + RESTART_TIMEOUT);
        let restart = async |name: NodeName, units: &BTreeSet<Unit>| {
            let node = operation.desired.node(name, observed);
            let node = node.ok_or("no address is left for it").context(format!("{name}: not restarted"))?;
            let at = operation.inventory(observed).endpoint(node)?;
            self.nodes.restart(&at, units, deadline).await.context(format!("{name}: not restarted"))
        };
        let restarting = operation.with_journal(async |listener| {
            let steps = Steps { phase: "nodes", listener };
            let restarts = services.iter().map(async |(name, units)| {
                let step = format!("restart services on {name}");
                steps.run(&step, restart(*name, units).boxed_local(), |()| None).await
            });
            let failed = join_all(restarts).await.into_iter().filter_map(Result::err);
            let failed = failed.map(|error| error.to_string()).collect::<Vec<_>>();
            if failed.is_empty() {
                return Ok(());
            }
            let message = format!("services were not restarted: {}", failed.join("; "));
            Err(UserError::new(message, "`mesostack status` shows their last log lines").into())
        });
        restarting.await
    }
}

impl Operation<'_> {
    /// Limits the changes to these nodes, in the cluster with the nodes that it had. `replace` gets a new virtual machine.
    pub(super) fn limited_to(
        &self,
        observed: &Observed,
        only: BTreeSet<NodeName>,
        replace: Option<NodeName>,
    ) -> Self {
        let replace = replace.into_iter().collect();
        let existing = Self { desired: self.desired.existing(observed), ..self.clone() };
        existing.with_changes(RequestedChanges { only: Some(only), replace, ..RequestedChanges::default() })
    }
}
