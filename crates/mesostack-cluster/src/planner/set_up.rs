//! The nodes that a plan sets up, and their order.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_node::{self as node, Ensemble};

use super::{Comparison, ensemble, reasons};
use crate::{
    desired::{Desired, Entrance, WantedMachine, adopted},
    plan::Plan,
    record::{Entry, SetUpMark, Tag},
    state::Observed,
    steps::{AwaitHealth, InitializeRegistry, MarkSetUp, RollOut, SetUp, Stage},
};

/// Steps after which a node can be reached.
pub(super) struct AccessSteps {
    pub(super) start_machine: BTreeMap<String, usize>,
    pub(super) port_forwarding: BTreeMap<String, usize>,
    pub(super) open_ports: Vec<usize>,
    /// Steps that create the masters, if none exists yet. Agents without a forwarded port are reached through
    /// any master.
    pub(super) create_masters: Vec<usize>,
    /// The step that updates the marks of the nodes to configure.
    pub(super) update_marks: Option<usize>,
    /// Steps that destroy masters which are not part of the ensemble. They could still know another quorum.
    pub(super) discard_masters: Vec<usize>,
}

/// Returns the steps that create the masters, if all of them are created.
pub(super) fn master_creation_steps(desired: &Desired, deployed: &BTreeMap<String, usize>) -> Vec<usize> {
    let made = desired.masters().map(|master| deployed.get(&master.host_name).copied());
    made.collect::<Option<_>>().unwrap_or_default()
}

/// Nodes to configure: new ones, and those whose mark shows another configuration.
#[derive(Debug, Default)]
pub(super) struct NodesToConfigure<'a> {
    /// Masters that can be configured at once: none serves yet, or there is only one.
    initial_masters: Vec<&'a WantedMachine>,
    /// Masters without data. Each is configured on its own.
    empty_masters: Vec<&'a WantedMachine>,
    /// Masters that serve. They are reconfigured one at a time.
    serving_masters: Vec<&'a WantedMachine>,
    agents: Vec<&'a WantedMachine>,
    /// Names of the nodes whose machines are created, and of those whose machines are started.
    pub(super) new_machines: BTreeSet<&'a str>,
    pub(super) started_machines: BTreeSet<&'a str>,
    /// Serving masters that cannot be restarted, because the quorum would be lost without them.
    postponed_masters: Vec<&'a WantedMachine>,
}

impl<'a> NodesToConfigure<'a> {
    pub(super) fn of(comparison: Comparison<'a>) -> Self {
        let Comparison { desired, observed, machines, .. } = comparison;
        let mut to_configure = Self {
            new_machines: machines.to_create.iter().map(|wanted| wanted.host_name.as_str()).collect(),
            started_machines: machines.stopped.iter().map(|wanted| wanted.host_name.as_str()).collect(),
            ..Self::default()
        };
        let ensemble = Ensemble::of(desired.spec.cluster.masters);
        for wanted in &desired.machines {
            let is_adopted = adopted::machine(desired, observed, &wanted.node).is_some();
            if machines.blocked.contains(&wanted.host_name)
                || is_adopted
                || !desired.changes.include(&wanted.node)
            {
                continue;
            }
            if is_set_up(desired, wanted, observed, ensemble) && !to_configure.starts(wanted) {
                continue;
            }
            if wanted.is_master() {
                to_configure.add_master(comparison, wanted);
            } else {
                to_configure.agents.push(wanted);
            }
        }
        if !machines.blocked.can_restart_a_master(desired) && desired.changes.absent_masters.is_empty() {
            to_configure.postponed_masters = std::mem::take(&mut to_configure.serving_masters);
        }
        to_configure
    }

    fn add_master(&mut self, comparison: Comparison<'_>, wanted: &'a WantedMachine) {
        let Comparison { desired, observed, ensemble_state, .. } = comparison;
        let masters = desired.spec.cluster.masters;
        let changes_size = ensemble_state.grows(masters) || ensemble_state.shrinks(masters);
        // The machine replaces a machine with data, and copies the data from the other masters.
        let is_empty = self.is_new(wanted) || !ensemble_state.has_data(wanted.node.number);
        let joins_others = is_empty && ensemble_state.has_majority_with_data();
        let serves = !self.starts(wanted)
            && (observed.is_in_service(&wanted.host_name) || ensemble_state.has_majority_with_data());
        // A single master has no others to wait for.
        let waits_for_others = masters > 1 && (serves || joins_others);
        if changes_size || waits_for_others && !is_empty {
            self.serving_masters.push(wanted);
        } else if waits_for_others {
            self.empty_masters.push(wanted);
        } else {
            self.initial_masters.push(wanted);
        }
    }

    fn is_new(&self, wanted: &WantedMachine) -> bool {
        self.new_machines.contains(wanted.host_name.as_str())
    }

    /// Returns true if the plan starts a new or a stopped machine of the node.
    fn starts(&self, wanted: &WantedMachine) -> bool {
        self.is_new(wanted) || self.started_machines.contains(wanted.host_name.as_str())
    }

    /// Reports the masters that are not reconfigured at present.
    pub(super) fn describe_postponed(&self, plan: &mut Plan) {
        if self.postponed_masters.is_empty() {
            return;
        }
        let names = self.postponed_masters.iter().map(|wanted| wanted.host_name.as_str()).collect::<Vec<_>>();
        let note =
            "postponed, because other masters cannot be configured and a restart could lose the quorum";
        plan.add_unresolved(format!("node {}: set up", names.join(", ")), note);
    }

    /// Returns all nodes in the order in which they are configured.
    fn all(&self) -> impl Iterator<Item = &'a WantedMachine> {
        [&self.initial_masters, &self.empty_masters, &self.serving_masters, &self.agents]
            .into_iter()
            .flatten()
            .copied()
    }
}

/// The facts from which the steps on nodes are made.
pub(super) struct SetUpSteps<'a> {
    pub(super) comparison: Comparison<'a>,
    pub(super) to_configure: &'a NodesToConfigure<'a>,
    pub(super) access_steps: &'a AccessSteps,
}

impl SetUpSteps<'_> {
    /// Adds the steps that set nodes up. Serving masters are reconfigured one at a time, or were by the steps
    /// `removed`, after which masters have left the ensemble.
    pub(super) fn add(&self, removed: Vec<usize>, plan: &mut Plan) {
        let Comparison { desired, ensemble_state, .. } = self.comparison;
        let masters = desired.spec.cluster.masters;
        let registry = self.add_registry_step(plan);
        let mut initial = Vec::new();
        for wanted in &self.to_configure.initial_masters {
            initial.push(self.add_node(wanted, registry, &[], plan));
        }
        // The agents' new firewalls would refuse a master that could not be removed.
        let last_removal = removed.last().copied();

        // Masters without data come first, each with its own step: the more masters serve, the safer is the
        // restart of one. A failure does not stop the others.
        let mut groups = self.to_configure.empty_masters.chunks(1).collect::<Vec<_>>();
        if !self.to_configure.serving_masters.is_empty() && !ensemble_state.shrinks(masters) {
            groups.push(&self.to_configure.serving_masters);
        }
        let mut roll_outs = removed;
        for group in groups {
            let earlier = [initial.as_slice(), &roll_outs].concat();
            roll_outs.push(self.add_roll_out(group, earlier, plan));
        }

        // Agents connect to the masters in their configuration, so they come last.
        let mut all = [initial.as_slice(), &roll_outs].concat();
        for wanted in &self.to_configure.agents {
            all.push(self.add_node(wanted, last_removal, &roll_outs, plan));
        }
        if all.is_empty() {
            return;
        }
        let host_names = self.to_configure.all().map(|wanted| wanted.host_name.clone()).collect::<Vec<_>>();
        // The failure of a node does not keep the others from being awaited and marked.
        let healthy = plan.add(AwaitHealth { host_names: host_names.clone() }, [], all);
        plan.add(MarkSetUp { host_names }, [], [healthy]);
    }

    /// Adds the set-up of a single node, after the success of the step `needed` and the end of the `roll_outs`.
    fn add_node(
        &self,
        wanted: &WantedMachine,
        needed: Option<usize>,
        roll_outs: &[usize],
        plan: &mut Plan,
    ) -> usize {
        let Comparison { desired, observed, .. } = self.comparison;
        let fresh = self.to_configure.is_new(wanted);
        let action = SetUp { host_name: wanted.host_name.clone(), node: wanted.node.clone(), fresh };
        // A node is set up even if a master could not be created or configured.
        let mut once_over = Vec::new();
        if wanted.node.ssh_port.is_none() {
            once_over.extend_from_slice(&self.access_steps.create_masters);
        }
        once_over.extend_from_slice(roll_outs);
        let step = plan.add(action, self.access_steps.steps_before(wanted).chain(needed), once_over);
        if !fresh {
            plan.set_reason(
                step,
                Some(reasons::for_configuring(desired, wanted, observed, self.to_configure)),
            );
        }
        step
    }

    /// Adds a step that configures a group of masters one at a time.
    fn add_roll_out(&self, group: &[&WantedMachine], once_over: Vec<usize>, plan: &mut Plan) -> usize {
        let Comparison { desired, ensemble_state, .. } = self.comparison;
        let masters = desired.spec.cluster.masters;
        let stages = if ensemble_state.grows(masters) {
            ensemble::stages(&desired.spec, ensemble_state.masters, masters)
        } else {
            let nodes = group.iter().map(|wanted| wanted.node.clone()).collect();
            vec![Stage { ensemble: Ensemble::of(masters), nodes }]
        };
        let host_names = group.iter().map(|wanted| wanted.host_name.clone()).collect();
        let step = plan.add(RollOut { host_names, stages }, self.access_steps.before_all(group), once_over);
        plan.set_reason(step, Some(reasons::for_rolling_out(self.comparison, group, self.to_configure)));
        step
    }

    /// Adds the step that records which masters initialize the registry, before any master is configured. None is
    /// needed if Mesos does it itself or the registry exists.
    fn add_registry_step(&self, plan: &mut Plan) -> Option<usize> {
        let Comparison { desired, ensemble_state, .. } = self.comparison;
        let initial = &self.to_configure.initial_masters;
        if initial.is_empty() || !ensemble_state.needs_initializers(desired.spec.cluster.masters) {
            return None;
        }
        let host_names = initial.iter().map(|wanted| wanted.host_name.clone()).collect();
        // A master that could not be created does not stop the others.
        Some(plan.add(InitializeRegistry { host_names }, [], self.access_steps.before_all(initial)))
    }
}

impl AccessSteps {
    /// Returns the steps after which all these nodes can be reached.
    fn before_all(&self, nodes: &[&WantedMachine]) -> BTreeSet<usize> {
        nodes.iter().flat_map(|wanted| self.steps_before(wanted)).collect()
    }

    /// Returns the steps after which all masters can be reached.
    pub(super) fn before_masters(&self, desired: &Desired) -> Vec<usize> {
        let steps = desired.masters().flat_map(|master| self.steps_before(master));
        steps.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Returns the steps after which the node can be reached.
    pub(super) fn steps_before(&self, wanted: &WantedMachine) -> impl Iterator<Item = usize> {
        let mut steps = Vec::<usize>::new();
        steps.extend(self.start_machine.get(&wanted.host_name));
        steps.extend(self.port_forwarding.get(&wanted.host_name));
        steps.extend(&self.open_ports);
        steps.extend(self.update_marks);
        if wanted.is_master() {
            steps.extend(&self.discard_masters);
        }
        steps.into_iter()
    }
}

/// Returns the tags to write before nodes are reconfigured. They say that the nodes' configuration is unknown
/// until the set-up is finished.
pub(super) fn reconfiguration_marks(
    desired: &Desired,
    observed: &Observed,
    to_configure: &NodesToConfigure<'_>,
) -> Vec<Tag> {
    let ensemble = Ensemble::of(desired.spec.cluster.masters);
    let to_configure = to_configure.all().filter(|wanted| !is_set_up(desired, wanted, observed, ensemble));
    // An agent that this plan leaves out misses a change of the secrets, and `status` finds it by its mark.
    let changes_secrets = desired.protection(observed).task_secrets != observed.protection().task_secrets;
    let agents = desired.machines.iter().filter(|wanted| changes_secrets && !wanted.is_master());
    let marks = to_configure.chain(agents).filter_map(|wanted| {
        let name = &wanted.host_name;
        let mark = observed
            .record()
            .node(name)
            .set_up_mark
            .as_ref()
            .filter(|mark| observed.was_set_up(name) && !mark.is_adopted())?;
        Some(if wanted.is_master() {
            Entry::ReconfiguringMasters.tag()
        } else {
            Entry::SetUp(name, &mark.reconfiguring()).tag()
        })
    });
    marks.collect()
}

/// Returns true if the mark says that this machine has this configuration, for an ensemble of this size.
fn is_set_up(desired: &Desired, wanted: &WantedMachine, observed: &Observed, ensemble: Ensemble) -> bool {
    if wanted.is_master()
        && (observed.record().is_reconfiguring_masters
            || observed.record().node(&wanted.host_name).has_outdated_logins)
    {
        return false;
    }
    let mark = wanted_mark(desired, wanted, observed, ensemble);
    mark.is_some() && observed.record().node(&wanted.host_name).set_up_mark == mark
}

/// Returns the mark that a node's present machine has after its set-up.
pub(super) fn wanted_mark(
    desired: &Desired,
    wanted: &WantedMachine,
    observed: &Observed,
    ensemble: Ensemble,
) -> Option<SetUpMark> {
    let machine = observed.machine(&wanted.host_name)?;
    let facts = node::Facts {
        public_address: Entrance::of(observed, &wanted.host_name)?.address()?,
        template: Some(machine.template.id.to_string()),
        protection: desired.protection(observed),
    };
    Some(desired.set_up_mark(&wanted.node, ensemble, &machine.reference.id, &facts))
}
