//! The state of a run that repairs a cluster, and its readings.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use mesostack_cluster::Reading;
use mesostack_config::{NodeName, lengthened};
use mesostack_node::{
    Cause, NodeEndpoint, Problem, Status, host_name_of, nodes::stopped_services, unknown_exits_note,
};
use miette::Result;
use tokio::{sync::watch, time::Instant};

use super::{
    Case, History, Next, NodeFault, WatcherReport, known_exits::KnownExits, next, node_faults,
    scaling::ScalingHistory,
};
use crate::{
    HEALTH_TIMEOUT, KnownCloud, cancellable,
    inventory::Inventory,
    node_requests::Services,
    operation::{Operation, observe_for_health},
};

/// Time that a service has to be broken before it is restarted. A change of leader takes some seconds.
const PATIENCE: Duration = Duration::from_secs(20);

/// A run that repairs a cluster. It takes the lease for each repair.
#[derive(Debug)]
pub struct Healer<'a> {
    pub(super) operation: Operation<'a>,
    /// Connections, which are kept from one reading to the next.
    pub(super) nodes: Arc<dyn Services>,
    pub(super) cloud: KnownCloud,
    pub(super) history: History,
    pub(super) scaling: ScalingHistory,
    /// The time at which a watcher repeats an unanswered question for the lost volumes.
    pub(super) volumes_due: Option<Instant>,
    exits: KnownExits,
    /// The error of a watcher's last round, until a round succeeds.
    pub(super) failure: Option<String>,
    pub(super) reports: watch::Sender<Option<WatcherReport>>,
}

/// Result of a reading of the cluster.
pub(super) struct Finding {
    pub(super) status: Status,
    pub(super) faults: BTreeMap<NodeName, NodeFault>,
    /// Agents that only a person can bring back, with the reasons: a lost disk has snapshots, or the file lacks the group of a lost agent.
    pub(super) awaiting_person: BTreeMap<NodeName, String>,
    /// The problems of the lost disks among these reasons.
    pub(super) disks_to_restore: Vec<Problem>,
    /// The masters that run and were set up.
    pub(super) masters: Vec<NodeEndpoint>,
}

/// A reading of the cluster, with the action that follows from the reading.
pub(super) struct Examination {
    pub(super) finding: Finding,
    pub(super) next: Next,
}

/// Creates a run that has tried nothing yet.
///
/// # Errors
/// There is no private key.
pub fn new_healer(operation: Operation<'_>) -> Result<Healer<'_>> {
    let cloud = KnownCloud::default();
    let history = History::with_patience(lengthened(PATIENCE));
    Ok(Healer {
        nodes: operation.nodes()?,
        operation,
        cloud,
        history,
        scaling: ScalingHistory::default(),
        volumes_due: None,
        exits: KnownExits::default(),
        failure: None,
        reports: watch::Sender::new(None),
    })
}

impl<'a> Healer<'a> {
    /// Returns the results of the readings of [`Self::watch`]. The value is `None` before the first reading.
    pub fn reports(&self) -> watch::Receiver<Option<WatcherReport>> {
        self.reports.subscribe()
    }

    /// Reads the health of the cluster, and chooses what to do next.
    pub(super) async fn examine(&mut self) -> Result<Examination> {
        let finding = self.read(&self.operation.clone()).await?;
        let now = Instant::now();
        self.history.observe(&finding.faults, now);
        let next = match next(&Case { ailing: &finding.faults, status: &finding.status }, &self.history, now)
        {
            Next::Nothing if !finding.awaiting_person.is_empty() => {
                Next::GivenUp(finding.awaiting_person.clone())
            }
            Next::GivenUp(others) => {
                Next::GivenUp(others.into_iter().chain(finding.awaiting_person.clone()).collect())
            }
            other => other,
        };
        Ok(Examination { finding, next })
    }

    /// Reads the health of the nodes that the cluster had, whatever the file says now.
    pub(super) async fn read(&mut self, operation: &Operation<'_>) -> Result<Finding> {
        let deadline = operation.time_budget.reading_deadline(HEALTH_TIMEOUT);
        let reading = observe_for_health(&operation.client, &operation.desired, &operation.source);
        let stop = &operation.stop;
        let observed = self.cloud.observe(Box::pin(cancellable(stop, deadline, reading))).await?;
        let existing = operation.desired.existing(&observed);
        let inventory = Inventory { desired: &existing, observed: &observed };
        let missing = inventory.masters_without_key();
        let status =
            cancellable(stop, deadline, inventory.status_without(&missing, &*self.nodes, deadline)).await;
        self.cloud.note_problems(status.as_ref().ok().map(|status| status.problems.as_slice()));
        let mut status = status?;
        if status.is_stopped() {
            return Ok(Finding {
                status,
                faults: BTreeMap::new(),
                awaiting_person: BTreeMap::new(),
                disks_to_restore: Vec::new(),
                masters: Vec::new(),
            });
        }
        let endpoints = inventory.condition_endpoints(&status, false);
        if status.leading_master.is_none() {
            let asked = async { Ok(self.nodes.conditions(&endpoints, deadline).await) };
            status.explain_unfinished_restore(&cancellable(stop, deadline, asked).await?);
        }
        let asked = stop.run_until_cancelled(self.nodes.exiting_services(&endpoints, deadline));
        let exiting = asked.await.unwrap_or_default();
        if status.healthy
            && let Some(note) = unknown_exits_note(&exiting.silent)
        {
            operation.command.note(&note);
        }
        status.add_problems(self.exits.update(exiting, Instant::now()));
        let mut faults = node_faults(&existing, &observed, &status);
        let mut awaiting_person = BTreeMap::new();
        let mut disks_to_restore = Vec::new();
        let may_have_snapshot = |host_name: &str| match observed.snapshots.exist_for(host_name) {
            Reading::Known(exist) => exist,
            Reading::Forbidden => true,
            // `Observed::read_data_disks` lists the snapshots whenever a recorded agent has lost its disk.
            Reading::NotRead => false,
        };
        for problem in &status.problems {
            if let Cause::DataDiskLost { .. } = problem.cause
                && let Some(agent) = problem.node_name()
                && may_have_snapshot(&host_name_of(existing.spec(), agent))
            {
                awaiting_person.insert(agent, format!("{problem}. Next: {}", problem.remedy()));
                disks_to_restore.push(problem.clone());
            }
        }
        // Otherwise the refusal for such an agent would also hold back the other lost agents.
        for (name, _) in faults.iter().filter(|(_, fault)| **fault == NodeFault::Missing) {
            if let Some(group) = super::repair::unknown_group(operation.desired.spec(), &observed, *name) {
                let reason = format!(
                    "mesostack.toml lacks the group {} with its offering and its flags. Next: get the team's present mesostack.toml",
                    group.escape_debug()
                );
                awaiting_person.entry(*name).or_insert(reason);
            }
        }
        faults.retain(|name, _| !awaiting_person.contains_key(name));
        if faults.is_empty() {
            let asked = stop.run_until_cancelled(stopped_services(&*self.nodes, &endpoints, deadline));
            status.problems.extend(asked.await.into_iter().flatten());
        }
        status.problems.extend(inventory.outdated_logins());
        Ok(Finding {
            faults,
            status,
            awaiting_person,
            disks_to_restore,
            masters: inventory.masters_in_service(),
        })
    }
}
