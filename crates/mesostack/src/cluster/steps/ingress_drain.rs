//! The end of connections through the ingress, before a master's machine is destroyed or a task is killed.

use std::sync::Arc;

use mesos::{DefinitionKind, RunSpec};

use super::RunContext;
use crate::{
    config::Role,
    events::Work,
    node::{NodeEndpoint, WorkloadChange, Workloads},
};

impl RunContext<'_> {
    /// Lets the ingress of a running master finish its requests. Does nothing for other machines, or without `[ingress]`.
    pub(super) async fn drain_ingress(&self, work: &Work, host_name: &str) {
        let machine = self.observed.machine(host_name).filter(|_| self.desired.spec.ingress.is_some());
        let master = machine.filter(|machine| self.desired.role_of(machine) == Some(Role::Master));
        let at = master.and_then(|master| self.desired.endpoint(self.observed, master, &Arc::default()));
        if let (Some(at), Ok(nodes)) = (at, self.nodes()) {
            self.engine.emit_waiting_for_node(work, &at.node, "its connections to applications to end");
            nodes.drain_ingress(&at).await;
        }
    }

    /// Lets the requests end to the tasks that these changes kill. Does nothing without `[ingress]`.
    pub(super) async fn drain_killed_tasks(
        &self,
        masters: &[NodeEndpoint],
        workloads: &Workloads,
        changes: &[WorkloadChange],
    ) {
        let run_specs = workloads.run_specs.as_deref().unwrap_or_default();
        let tasks = changes.iter().flat_map(|change| killed_by(change, run_specs)).collect::<Vec<_>>();
        if let (Some(_), Ok(nodes), false) = (&self.desired.spec.ingress, self.nodes(), tasks.is_empty()) {
            nodes.drain_connections(masters, &tasks).await;
        }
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
            let running = all.filter(|one| one.is_running).map(|one| one.id.clone());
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
        let (kind, id) = (DefinitionKind::Pod, "/pod".to_owned());
        let pod = [RunSpec {
            kind,
            id: id.clone(),
            labels: [].into(),
            wanted: 4,
            instances: instances.into(),
            is_deploying: false,
            changed_at: None,
            last_failure: None,
            needs: Needs::default(),
        }];
        let killed = |instances| {
            killed_by(&WorkloadChange::Scale { kind, id: id.clone(), instances, force: false }, &pod).concat()
        };
        assert_eq!([5, 3, 2, 1].map(killed), ["", "", "a", "ab"]);
    }
}
