//! The return of Marathon's tasks to the volumes on restored disks.
//!
//! Marathon uses a volume again only after it has learnt the end of the volume's last task. Mesos reports the tasks of an
//! unreachable agent as unreachable until an agent with the same id registers. A restored disk may not know the last task, and then
//! Marathon learns the end only by asking: every ten minutes, and soon after it has begun to lead.

use std::{collections::BTreeSet, time::Duration};

use futures::FutureExt;
use mesos::Instance;
use mesostack_cluster::Observed;
use mesostack_config::lengthened;
use mesostack_messages::{
    UserError,
    events::Steps,
    wait::{Check, until},
};
use mesostack_node::{
    NodeEndpoint, Stability, Unit,
    nodes::{Nodes, Workloads},
};
use miette::Result;
use tokio::time::Instant;

use crate::{HEALTH_TIMEOUT, OBSERVE_TIMEOUT, change::Confirmed, inventory::Inventory};

const STEP: &str = "wait for the applications with volumes";
/// Time after which a task whose end Marathon has not learnt needs a new leader of Marathon.
const PATIENCE: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Returns the agent id from which Marathon expects the end of a task with a volume on this host.
pub(super) async fn awaited_agent_id(
    nodes: &dyn Nodes,
    inventory: Inventory<'_>,
    host_name: &str,
) -> Option<String> {
    let run_specs = nodes.workloads(&inventory.masters_in_service()).await?.run_specs?;
    let mut instances =
        run_specs.into_iter().filter(|spec| spec.needs.is_resident).flat_map(|spec| spec.instances);
    instances
        .find(|instance| instance.host == host_name && (instance.is_active || instance.is_unreachable))
        .map(|instance| instance.agent_id)
}

/// Waits until these applications run their instances with volumes, on one host or on all hosts.
pub(super) async fn await_applications(
    confirmed: &Confirmed<'_>,
    observed: &Observed,
    ids: &BTreeSet<String>,
    host: Option<&str>,
) -> Result<()> {
    if ids.is_empty() {
        return Ok(());
    }
    let operation = confirmed.operation;
    let nodes = operation.nodes()?;
    let masters = operation.inventory(observed).masters_in_service();
    let began = Instant::now();
    let waiting = async {
        let mut late = Vec::from_iter(ids.iter().cloned());
        let mut has_restarted = false;
        let mut stability = Stability::default();
        let end = began + lengthened(operation.desired.spec().deadlines.health);
        let is_running = until(operation, async || {
            let workloads = operation.cancellable(OBSERVE_TIMEOUT, nodes.workloads(&masters).map(Ok)).await?;
            let instances =
                workloads.as_ref().map(|workloads| instances_of(workloads, ids, host)).unwrap_or_default();
            if let Some(awaited) = workloads.and_then(|workloads| awaited(workloads, ids, host)) {
                if stability.observe(&instances, awaited.is_empty(), Instant::now()) {
                    return Ok(Check::Done(true));
                }
                if awaited.iter().any(AwaitedApplication::needs_reconciliation)
                    && !has_restarted
                    && began.elapsed() > lengthened(PATIENCE)
                {
                    has_restarted = restart_leading_marathon(&*nodes, &masters).await;
                }
                if !awaited.is_empty() {
                    late = awaited.into_iter().map(|application| application.id).collect();
                }
            }
            Ok(Check::again_until(POLL_INTERVAL, end, false))
        })
        .await?;
        if is_running {
            return Ok(());
        }
        let message = format!(
            "the data is restored, but these applications do not run with their volumes yet: {}",
            late.join(", ")
        );
        Err(UserError::new(message, "`mesostack status` says why. The restore need not be repeated").into())
    };
    confirmed
        .with_journal(async |listener| {
            Steps { phase: "restore", listener }.run(STEP, waiting.boxed_local(), |()| None).await
        })
        .await
}

/// Lists the instances with volumes of these applications, on one host or on all hosts.
fn instances_of(workloads: &Workloads, ids: &BTreeSet<String>, host: Option<&str>) -> Vec<Instance> {
    let specs =
        workloads.run_specs.iter().flatten().filter(|spec| spec.needs.is_resident && ids.contains(&spec.id));
    let instances = specs.flat_map(|spec| &spec.instances);
    instances.filter(|instance| host.is_none_or(|host| instance.host == host)).cloned().collect()
}

/// Restarts the leading Marathon, so that the next leader asks Mesos for its tasks. Returns true after a restart.
async fn restart_leading_marathon(nodes: &dyn Nodes, masters: &[NodeEndpoint]) -> bool {
    let leader =
        nodes.status(masters, &[], Instant::now() + lengthened(HEALTH_TIMEOUT)).await.leading_marathon;
    let Some(at) = masters.iter().find(|at| Some(at.node.name()) == leader) else { return false };
    nodes.restart(at, &[Unit::Marathon].into(), Instant::now() + lengthened(HEALTH_TIMEOUT)).await.is_ok()
}

/// An application that runs fewer instances than it should.
struct AwaitedApplication {
    id: String,
    late_instance: Instance,
}

impl AwaitedApplication {
    /// Returns true if Marathon has not learnt the end of the last task.
    ///
    /// A late task that counts as running is on an agent that Mesos lacks. Marathon has then asked Mesos before it had registered.
    fn needs_reconciliation(&self) -> bool {
        self.late_instance.is_unreachable || self.late_instance.is_running
    }
}

/// Lists each application that still lacks an instance, with such an instance. A restored Marathon lists tasks on agents that no longer exist.
fn awaited(
    Workloads { capacity, run_specs, .. }: Workloads,
    ids: &BTreeSet<String>,
    host: Option<&str>,
) -> Option<Vec<AwaitedApplication>> {
    let agents = capacity.agents.iter().map(|registered| &registered.agent.id).collect::<BTreeSet<_>>();
    let specs = run_specs?.into_iter().filter(|spec| spec.needs.is_resident && ids.contains(&spec.id));
    let awaited = specs.filter_map(|spec| {
        let (running, others): (Vec<_>, Vec<_>) = spec
            .instances
            .into_iter()
            .partition(|instance| instance.is_running && agents.contains(&instance.agent_id));
        let late_instance =
            others.into_iter().find(|instance| host.is_none_or(|host| instance.host == host))?;
        (running.len() < spec.wanted as usize).then_some(AwaitedApplication { id: spec.id, late_instance })
    });
    Some(awaited.collect())
}
