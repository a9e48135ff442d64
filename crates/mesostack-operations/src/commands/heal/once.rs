//! Repairs the cluster once: until it is healthy, or nothing more can be tried.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_cluster::{Observed, scaling::Verdict};
use mesostack_config::{NodeName, lengthened};
use mesostack_messages::wait::Waiter;
use mesostack_node::{Cause, Problem, Status, host_name_of};
use miette::Result;
use serde::Serialize;
use tokio::time::Instant;

use super::{
    Case, Healer, Next, NodeFault, Repair,
    events::HealEvent,
    healer::Examination,
    lost_volumes::can_list_volumes,
    repair::{Failed, plan_repair},
    steps,
};
use crate::{
    HEALTH_INTERVAL, OBSERVE_TIMEOUT,
    change::{Planned, limited_to},
};

/// The repairs that are needed, as they are shown before they are made.
#[derive(Clone, Debug, Default, Serialize)]
pub struct HealOverview {
    pub repairs: Vec<Repair>,
    /// Nodes that cannot be repaired at present, with the reasons.
    pub given_up: BTreeMap<NodeName, String>,
    /// The problems of the status.
    pub problems: Vec<Problem>,
    /// True if the cluster differs from the file besides.
    pub differs_from_file: bool,
    #[serde(skip)]
    pub healthy: bool,
}

/// The repairs that are needed, with their effects on machines. Its JSON is that of `mesostack heal --dry-run`.
#[derive(Clone, Debug, Serialize)]
pub struct HealPreview {
    #[serde(flatten)]
    pub overview: HealOverview,
    /// Texts on how new machines would differ from the present machines; `None` if the cloud has not answered.
    pub differences: Option<Vec<String>>,
    /// The problems of lost disks, which the reasons in `given_up` describe too.
    #[serde(skip)]
    pub disks_to_restore: Vec<Problem>,
    /// The decision for each range, which only a watching run carries out.
    pub scaling: Vec<Verdict>,
    /// The persistent volumes that no repair brings back; `None` if Mesos or Marathon has not listed them.
    pub lost_volumes: Option<Vec<Problem>>,
}

/// The end of a run.
#[derive(Clone, Debug, Serialize)]
pub struct Healed {
    /// Name of the cluster.
    pub cluster: String,
    pub healthy: bool,
    /// The repairs that were tried, in their order.
    pub repairs: Vec<Repair>,
    /// Nodes that are not repaired, with the reasons.
    pub given_up: BTreeMap<NodeName, String>,
    /// The problems that are left.
    pub problems: Vec<Problem>,
}

impl Healer<'_> {
    /// Finds the repairs that are needed. Changes nothing.
    ///
    /// # Errors
    /// The cloud or the nodes cannot be asked.
    pub async fn overview(&mut self) -> Result<HealOverview> {
        Ok(Box::pin(self.preview()).await?.overview)
    }

    /// Finds the repairs that are needed, and how new machines would differ. Changes nothing.
    ///
    /// # Errors
    /// The cloud or the nodes cannot be asked.
    pub async fn preview(&mut self) -> Result<HealPreview> {
        let finding = self.examine().await?.finding;
        let (repairs, mut given_up) = steps(&Case { ailing: &finding.faults, status: &finding.status });
        given_up.extend(finding.awaiting_person);
        let whole = self.operation.plan(&self.operation.desired.with_ranges_of_file(), None).await?;
        let mut differences = Vec::new();
        for repair in &repairs {
            differences.push(self.note_machine_differences(repair, &whole.observed, &finding.status).await?);
        }
        let differences = differences.into_iter().collect::<Option<Vec<_>>>().map(|texts| texts.concat());
        let differs_from_file = Self::differs_from_file(whole, &finding.faults);
        let lost_volumes = if can_list_volumes(&finding.status) { self.lost_volumes().await } else { None };
        let Status { problems, healthy, .. } = finding.status;
        let overview = HealOverview { repairs, given_up, problems, differs_from_file, healthy };
        let scaling = self.decide_size().await?.verdicts;
        Ok(HealPreview {
            overview,
            differences,
            disks_to_restore: finding.disks_to_restore,
            scaling,
            lost_volumes,
        })
    }

    /// Returns the end of a run whose overview has nothing to repair or to wait for.
    pub fn without_work(&self, overview: &HealOverview) -> Option<Healed> {
        let HealOverview { repairs, given_up, problems, healthy, .. } = overview;
        (*healthy && repairs.is_empty() && given_up.is_empty() && problems.is_empty()).then(|| Healed {
            cluster: self.operation.desired.cluster().to_owned(),
            healthy: true,
            repairs: Vec::new(),
            given_up: BTreeMap::new(),
            problems: Vec::new(),
        })
    }

    /// Makes repairs until the cluster is healthy or nothing more can be done.
    ///
    /// # Errors
    /// The cloud or the nodes cannot be asked, another run has the lease, or the run was interrupted.
    pub async fn repair_all(&mut self) -> Result<Healed> {
        let patience = lengthened(self.operation.desired.spec().deadlines.health);
        let mut waits_until = Instant::now() + patience;
        let mut repairs = Vec::new();
        let mut shown = String::new();
        let (status, given_up) = loop {
            let Examination { finding, next } = self.examine().await?;
            let reason = match next {
                Next::Repair(repair) => {
                    if let Err(Failed { error, is_counted }) = self.repair(&repair).await {
                        // Neither an interruption nor another run's lease ends by itself.
                        if self.operation.stop.is_cancelled() || !is_counted {
                            return Err(error);
                        }
                        HealEvent::Failed { error: &error.to_string() }.show(&self.operation)?;
                    }
                    repairs.push(repair);
                    waits_until = Instant::now() + patience;
                    continue;
                }
                Next::GivenUp(reasons) => {
                    HealEvent::GivenUp { nodes: &reasons }.show(&self.operation)?;
                    break (finding.status, reasons);
                }
                Next::Nothing if finding.status.problems.iter().all(|problem| is_lasting(&problem.cause)) => {
                    break (finding.status, BTreeMap::new());
                }
                Next::Nothing => "the services need a moment".to_owned(),
                Next::Wait(reason) => reason,
            };
            if Instant::now() + HEALTH_INTERVAL >= waits_until {
                break (finding.status, finding.faults.keys().map(|node| (*node, reason.clone())).collect());
            }
            if shown != reason {
                HealEvent::Waiting { reason: &reason }.show(&self.operation)?;
                shown = reason;
            }
            self.operation.pause(HEALTH_INTERVAL).await?;
        };
        let cluster = self.operation.desired.cluster().to_owned();
        Ok(Healed { cluster, healthy: status.healthy, repairs, given_up, problems: status.problems })
    }

    /// Tells the user how new machines would differ. Each node of a repair gets a new machine if the node stays broken.
    ///
    /// Returns the differences, or `None` if they are not known.
    async fn note_machine_differences(
        &self,
        repair: &Repair,
        observed: &Observed,
        status: &Status,
    ) -> Result<Option<Vec<String>>> {
        let operation = &self.operation;
        let mut planned = plan_repair(&operation.desired, observed.clone(), repair, status);
        let broken = repair.nodes().into_iter().map(|node| host_name_of(planned.desired.spec(), node));
        let broken = broken.filter(|name| planned.observed.machine(name).is_some()).collect::<Vec<_>>();
        let mut draft = planned.draft();
        let reading = draft.inspect_account(&operation.client, &broken);
        // The repair may need no new machine, so a failed call does not prevent it.
        let read = operation.cancellable(OBSERVE_TIMEOUT, async { Ok(reading.await) }).await?;
        if let Err(error) = &read {
            operation.command.note(&format!("it is not known how new machines would differ: {error}"));
        }
        let differences = planned.difference_texts();
        for difference in &differences {
            operation.command.note(difference);
        }
        Ok(read.is_ok().then_some(differences))
    }

    /// Finds out whether `apply` would change more than machines that do not run.
    fn differs_from_file(whole: Planned, faults: &BTreeMap<NodeName, NodeFault>) -> bool {
        let nodes = faults.iter().filter(|(_, fault)| {
            matches!(fault, NodeFault::Missing | NodeFault::Stopped | NodeFault::DiskDetached)
        });
        let nodes = nodes.map(|(name, _)| *name).collect();
        let limited = limited_to(&whole.desired, &whole.observed, nodes, None);
        let (whole, observed) = whole.into_parts();
        let limited = Planned::with_image(&limited, observed, None);
        let names = limited.plan().steps().iter().map(|step| step.action.name()).collect::<BTreeSet<_>>();
        whole.steps().iter().any(|step| !names.contains(&step.action.name()))
    }
}

/// Returns true if waiting does not end the problem: an operator or the masters' data has caused it, or a service has not started again.
fn is_lasting(cause: &Cause) -> bool {
    use Cause::*;
    cause.is_in_shared_data()
        || matches!(
            cause,
            AgentDraining
                | AgentDrained(_)
                | AgentDeactivated(_)
                | MachineStopped
                | ClusterStopped { .. }
                | ServiceStopped(_)
                | LoginsOutdated
                | DataDiskLost { .. }
        )
}
