//! The end of connections through the ingress, before a master's machine is destroyed or a task is killed.

use std::sync::Arc;

use futures::future::join_all;
use mesos::{DefinitionKind, RunSpec};
use mesostack_config::Role;
use mesostack_messages::events::Work;
use mesostack_node::{NodeEndpoint, WorkloadChange, nodes::Workloads};
use tokio::time::Instant;

use super::{Check, Deadline, RunContext, configure_masters::STATUS_INTERVAL};
use crate::engine::StepError;

impl RunContext<'_> {
    /// Returns the way to an observed machine, if it is a master that can be reached.
    pub(crate) fn master_endpoint(&self, host_name: &str) -> Option<NodeEndpoint> {
        let machine = self.observed.machine(host_name);
        let master = machine.filter(|machine| self.desired.role_of(machine) == Some(Role::Master))?;
        self.desired.endpoint(self.observed, master, &Arc::default())
    }

    /// Lets the ingress of a running master finish its requests. Does nothing for other machines, or without `[ingress]`.
    ///
    /// Fails if the master is to be replaced, and the quorum or the routes need it.
    pub(crate) async fn drain_ingress(&self, work: &Work, host_name: &str) -> Result<(), StepError> {
        if self.desired.spec.ingress.is_none() {
            return Ok(());
        }
        if let (Some(at), Ok(nodes)) = (self.master_endpoint(host_name), self.nodes()) {
            if self.replaced_master(host_name).is_some() {
                self.check_removable(host_name).await?;
                self.wait_for_another_ingress(work, &at).await?;
            }
            self.engine.emit_waiting_for_node(work, &at.node, "its connections to applications to end");
            nodes.drain_ingress(&at).await;
        }
        Ok(())
    }

    /// Waits until another master serves routes, if this one does. A bad image would otherwise end them on all masters in turn.
    async fn wait_for_another_ingress(&self, work: &Work, at: &NodeEndpoint) -> Result<(), StepError> {
        let nodes = self.nodes()?;
        let mut others = self.reachable_masters();
        others.retain(|other| other.node != at.node);
        let deadline = Instant::now() + self.engine.limits.health;
        let check = async || {
            let serving = join_all(others.iter().map(|other| nodes.serves_routes(other))).await;
            if serving.contains(&true) || !nodes.serves_routes(at).await {
                return Ok(Check::Done(()));
            }
            let deadline =
                Deadline::At { time: deadline, result: Err(StepError::LastIngress { node: at.node.name() }) };
            Ok(Check::Again {
                pause: 5 * STATUS_INTERVAL,
                waits_for: "another master to serve the routes".to_owned(),
                deadline,
            })
        };
        self.wait(work, Some(&at.node)).until(check).await
    }

    /// Lets the requests end to the tasks that these changes kill. Returns false if that was done before, or without `[ingress]`.
    pub(crate) async fn drain_killed_tasks(
        &self,
        work: &Work,
        masters: &[NodeEndpoint],
        workloads: &Workloads,
        changes: &[WorkloadChange],
    ) -> bool {
        if self.desired.spec.ingress.is_none() {
            return false;
        }
        let Ok(nodes) = self.nodes() else { return false };
        let run_specs = workloads.run_specs.as_deref().unwrap_or_default();
        let tasks = changes.iter().flat_map(|change| killed_by(change, run_specs)).collect::<Vec<_>>();
        if !self.moves.note_drained_tasks(&tasks) {
            return false;
        }
        self.engine.emit_waiting(work, "the connections of the old tasks to end");
        nodes.drain_connections(masters, &tasks).await;
        true
    }
}

/// Returns the ids of the tasks and instances that a change kills.
///
/// No request names the instances that a pod loses with a lower number. Marathon takes those that do not run yet, and then follows the
/// pod's `killSelection`. A constraint `GROUP_BY` can make it choose others.
fn killed_by(change: &WorkloadChange, run_specs: &[RunSpec]) -> Vec<String> {
    match change {
        WorkloadChange::KillAndScale { tasks, .. } => tasks.clone(),
        WorkloadChange::Kill { instance, .. } => vec![instance.clone()],
        WorkloadChange::Scale { kind: DefinitionKind::Pod, id, instances, .. } => {
            let all = run_specs.iter().filter(|spec| spec.id == *id).flat_map(|spec| &spec.instances);
            let running = all.filter(|instance| instance.is_running).map(|instance| instance.id.clone());
            let mut running = running.collect::<Vec<_>>();
            running.truncate(running.len().saturating_sub(*instances as usize));
            running
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use mesos::{Instance, Needs};

    use super::*;

    #[test]
    fn a_pod_with_a_lower_number_loses_starting_instances_and_then_its_first_ones() {
        let instances = [("a", true), ("starts", false), ("b", true), ("c", true)];
        let instances = instances.map(|(id, is_running)| Instance {
            id: id.to_owned(),
            is_running,
            ..Instance::default()
        });
        let kind = DefinitionKind::Pod;
        let id = "/pod".to_owned();
        let pod = [RunSpec {
            kind,
            id: id.clone(),
            labels: [].into(),
            wanted: 4,
            instances: instances.into(),
            is_deploying: false,
            changed_at: None,
            last_failure: None,
            versions: Default::default(),
            needs: Needs::default(),
        }];
        let killed = |instances| {
            killed_by(&WorkloadChange::Scale { kind, id: id.clone(), instances, force: false }, &pod).concat()
        };
        assert_eq!([5, 3, 2, 1].map(killed), ["", "", "a", "ab"]);
    }
}
