//! Carries out one repair with the lease of the cluster.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::{FutureExt, future::join_all};
use mesostack_cluster::{Desired, Observed, Plan, Request, Unfinished};
use mesostack_config::{NodeName, Spec, lengthened};
use mesostack_messages::{ErrorContext, UserError, events::Steps};
use mesostack_node::{Status, Unit, host_name_of};
use miette::{Report, Result};
use tokio::time::Instant;

use super::{
    Healer, LOST_MASTERS, Repair, SetUpReason, events::HealEvent, healer::Finding, keep_running_image,
};
use crate::{
    Interrupted, Refusal,
    change::{Confirmed, Planned, Proposal, limited_to, permit},
    inventory::Inventory,
    operation::Operation,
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
        let operation = self.operation.clone();
        let mut is_counted = false;
        let healer = &mut *self;
        let counts = &mut is_counted;
        let repairing = operation.run(&permit::HEAL, async move |operation| {
            let planned = match healer.plan(operation, repair).await? {
                Ok(planned) => planned,
                Err(ended) => return Ok(Proposal::Done(ended)),
            };
            // A refused repair does not end the run, which goes on with the other nodes.
            if let Err(error) = operation.check_permit(&permit::HEAL, &planned).await {
                if error.is::<Interrupted>() {
                    return Err(error);
                }
                let next = error.help().map(|help| format!(". Next: {help}")).unwrap_or_default();
                return Ok(Proposal::Done(Ended::Refused(format!("{error}{next}"))));
            }
            // The user has agreed to the repair of all broken nodes before the lease was taken.
            let nodes = Vec::from_iter(repair.nodes());
            Ok(Proposal::replacing(nodes, None, planned, async move |confirmed, planned| {
                // A repair counts only after it has passed the check. A refused one is tried again later.
                // A plan without steps counts too: it leaves the nodes as they are, and would be made again at once.
                let earlier = healer.history.clone();
                healer.history.note(repair, Instant::now());
                *counts = true;
                match repair {
                    Repair::Restart(services) => healer.restart(confirmed, &planned, services).await?,
                    _ if planned.plan().is_empty() => return Ok(Ended::Recovered),
                    _ => {
                        let Err(error) = confirmed.apply(planned).await else { return Ok(Ended::Repaired) };
                        // A limit that the account may not read is a refusal too, and says nothing about the node.
                        let reason = error.downcast_ref().and_then(Unfinished::limit_advice).ok_or(error)?;
                        healer.history = earlier;
                        *counts = false;
                        return Ok(Ended::Refused(reason));
                    }
                }
                Ok(Ended::Repaired)
            }))
        });
        let ended = repairing.await;
        self.cloud.expect_changes();
        // A node gets time to recover after a failed restart too: the machine may be booting, and the repair after the restarts replaces it.
        if is_counted {
            self.history.note_end(repair, Instant::now());
        }
        let shown = ended.and_then(|ended| {
            match ended.unwrap_or_else(|| Ended::Refused("this is a dry run".to_owned())) {
                Ended::Repaired => HealEvent::Repaired { repair }.show(&operation),
                Ended::Recovered => HealEvent::Recovered { repair }.show(&operation),
                Ended::Refused(reason) => {
                    self.history.refuse(repair, &reason, Instant::now());
                    HealEvent::Refused { repair, reason: &reason }.show(&operation)
                }
            }
        });
        shown.map_err(|error| Failed { error, is_counted })
    }

    /// Returns the inspected plan of a repair, or the end of a repair that is not needed or is refused. A restart has no steps.
    async fn plan(&mut self, operation: &Operation<'_>, repair: &Repair) -> Result<Result<Planned, Ended>> {
        // Another run may have repaired the nodes while this one waited.
        self.cloud.expect_changes();
        let finding = self.read(operation).await?;
        if !is_needed(repair, &finding) {
            return Ok(Err(Ended::Recovered));
        }
        if finding.status.has_lost_masters() {
            return Ok(Err(Ended::Refused(LOST_MASTERS.to_owned())));
        }
        HealEvent::Repairing { repair }.show(operation)?;
        if let Repair::Restart(_) = repair {
            let observed = operation.observe_existing().await?;
            return Ok(Ok(Planned::new(&operation.desired.existing(&observed), observed, Plan::default())));
        }
        let observed = operation.observe_for_repair().await?;
        let mut planned = plan_repair(
            &operation.with_applied_settings(&observed).await?,
            observed,
            repair,
            &finding.status,
        );
        Ok(match operation.refusal(&mut planned).await? {
            None => {
                let differences = &planned.difference_texts();
                if !differences.is_empty() {
                    HealEvent::Differing { repair, differences }.show(operation)?;
                }
                Ok(planned)
            }
            Some(Refusal::Volumes(at_risk)) => {
                let replaced = planned.desired.changes().replace.first();
                let command = replaced.map_or_else(|| "apply".to_owned(), |node| format!("replace {node}"));
                Err(Ended::Refused(format!(
                    "{at_risk}. Next: save the data that you need, then run `mesostack {command} --destroy-volumes`"
                )))
            }
            Some(refusal) => Err(Ended::Refused(refusal.to_string())),
        })
    }

    /// Restarts services on all these nodes at once. An interruption does not drop restarts that have begun.
    async fn restart(
        &self,
        confirmed: &Confirmed<'_>,
        Planned { desired, observed, .. }: &Planned,
        services: &BTreeMap<NodeName, BTreeSet<Unit>>,
    ) -> Result<()> {
        let budget = confirmed.operation.time_budget;
        let deadline =
            budget.step_deadline(RESTART_TIMEOUT).min(Instant::now() + lengthened(RESTART_TIMEOUT));
        let peers = observed.peer_list();
        let restart = async |name: NodeName, units: &BTreeSet<Unit>| {
            let node = desired.node(name, observed);
            let node = node.ok_or("no address is left for it").context(format!("{name}: not restarted"))?;
            let at = Inventory { desired, observed }.endpoint(node)?;
            if let Some(peers) = &peers {
                // The services may only lack their tunnel: a node that was away can know no present master's key.
                self.nodes
                    .give_peers(&at, peers, deadline)
                    .await
                    .context(format!("{name}: not restarted"))?;
                if !units.is_empty() {
                    self.nodes.start_stopped_units(&at, deadline).await.ok();
                }
            }
            let restarted = if units.is_empty() {
                self.nodes.start_stopped_units(&at, deadline).await
            } else {
                self.nodes.restart(&at, units, deadline).await
            };
            restarted.context(format!("{name}: not restarted"))
        };
        let restarting = confirmed.with_journal(async |listener| {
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

/// Returns false if the nodes of a repair work again.
fn is_needed(repair: &Repair, finding: &Finding) -> bool {
    let nodes = repair.nodes();
    let has_fault = nodes.iter().any(|node| finding.faults.contains_key(node));
    match repair {
        // The plan of a set-up that is not needed any more has no steps.
        Repair::SetUp(_, SetUpReason::OutdatedLogins) => true,
        // A stopped service that is no daemon is no reason for any other repair.
        Repair::Restart(units) if units.values().all(BTreeSet::is_empty) => {
            has_fault || finding.status.with_stopped_services().any(|node| nodes.contains(&node))
        }
        _ => has_fault,
    }
}

/// Plans a repair that starts, creates, replaces or sets up machines.
pub(super) fn plan_repair(
    desired: &Desired,
    mut observed: Observed,
    repair: &Repair,
    status: &Status,
) -> Planned {
    let replaced = if let Repair::Replace(node) = repair { Some(*node) } else { None };
    let has_unknown_group =
        repair.nodes().into_iter().any(|node| unknown_group(desired.spec(), &observed, node).is_some());
    let desired = limited_to(desired, &observed, repair.nodes(), replaced);
    keep_running_image(&mut observed, &desired, repair, status);
    let only_starts = has_unknown_group && matches!(repair, Repair::Start(_) | Repair::AttachDisks(_));
    let request = if only_starts { Request::StartMachines } else { Request::MatchFile };
    Planned::with_image(&desired.with_request(request), observed, None)
}

/// Returns the group of an agent, if the file lacks that group.
pub(super) fn unknown_group<'a>(file: &Spec, observed: &'a Observed, node: NodeName) -> Option<&'a str> {
    observed
        .record()
        .node(&host_name_of(file, node))
        .group
        .as_deref()
        .filter(|group| file.cluster.group(group).is_none())
}
