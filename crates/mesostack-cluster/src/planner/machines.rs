//! Decides for each node whether its machine is created, started or replaced, and whether the node is set up.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::{Bootstrap, NodeName, Role};
use mesostack_node::{self as node, Ensemble, protection::Protection};

use super::{
    Prerequisites, blocked_nodes,
    ensemble::{self, EnsembleState},
    reasons,
};
use crate::{
    desired::{Desired, WantedMachine, adopted},
    plan::Plan,
    record::{Entry, SetUpMark, Tag},
    state::{MachineState, Observed, Obstacle, VirtualMachine},
    steps::{
        Action, AwaitHealth, Deploy, InitializeRegistry, Launch, MarkSetUp, RollOut, SetUp, Stage, Start,
    },
    storage::lost_disks::LostDisk,
};

/// Wanted and existing machines by what has to happen to them.
#[derive(Debug, Default)]
pub(super) struct MachineChanges<'a> {
    /// Machines to create. Where one with that name exists, it is removed first.
    pub(super) to_create: Vec<&'a WantedMachine>,
    /// Machines to replace because their first start failed.
    pub(super) failed: BTreeMap<&'a str, &'a VirtualMachine>,
    /// Machines to replace for other reasons.
    pub(super) replaced: BTreeMap<&'a str, &'a VirtualMachine>,
    /// Existing machines to start.
    pub(super) stopped: Vec<&'a WantedMachine>,
    /// Agents to remove, and masters that are not part of the ensemble.
    pub(super) to_remove: Vec<&'a VirtualMachine>,
    /// Masters that have to leave the ensemble before they are removed.
    pub(super) leaving_masters: Vec<&'a VirtualMachine>,
    /// Nodes that cannot be changed at present.
    pub(super) blocked: blocked_nodes::BlockedNodes<'a>,
}

impl MachineChanges<'_> {
    /// Returns true if the plan destroys the machine with that name, be it for good or for a replacement.
    pub(super) fn destroys(&self, host_name: &str) -> bool {
        self.replaced.contains_key(host_name)
            || self.failed.contains_key(host_name)
            || self
                .to_remove
                .iter()
                .chain(&self.leaving_masters)
                .any(|machine| machine.reference.name == host_name)
    }

    pub(super) fn any_to_start(&self) -> bool {
        !self.to_create.is_empty() || !self.stopped.is_empty()
    }
}

/// Sorts the machines, and reports obstacles.
pub(super) fn classify<'a>(
    desired: &'a Desired,
    observed: &'a Observed,
    obstacles: &mut Vec<Obstacle>,
) -> MachineChanges<'a> {
    let mut sorted = MachineChanges::default();
    for wanted in &desired.machines {
        let machine = observed.machine(&wanted.host_name);
        let state = machine.map(|machine| machine.state);
        let replaced = machine.filter(|machine| {
            machine.state != MachineState::BeingDestroyed && desired.must_replace(wanted, observed, machine)
        });
        let made = matches!(state, None | Some(MachineState::Failed)) || replaced.is_some();
        if made && let Some(holder) = blocked_nodes::holder_of_address(wanted, observed) {
            sorted.blocked.add_taken_address((desired, observed), wanted, holder, obstacles);
            continue;
        }
        // The restore of a disk needs the masters, so their recovery does without this agent.
        if made
            && desired.changes.recovers
            && let Some(lost) = LostDisk::of(desired, wanted, observed).filter(|lost| lost.needs_decision)
        {
            sorted.blocked.add_lost_disk(wanted, &lost);
            continue;
        }
        // An agent gets another address instead.
        if machine.is_none()
            && wanted.is_master()
            && observed.removed.kept_addresses.contains(&wanted.node.address)
        {
            sorted.blocked.add_kept_address((desired, observed), wanted, obstacles);
            continue;
        }
        let Some(machine) = machine else {
            sorted.to_create.push(wanted);
            continue;
        };
        if replaced.is_some() {
            sorted.to_create.push(wanted);
            sorted.replaced.insert(&wanted.host_name, machine);
            continue;
        }
        let mut fit = || sorted.blocked.check(wanted, machine, (desired, observed));
        match machine.state {
            MachineState::Running => {
                fit();
            }
            MachineState::Stopped | MachineState::Changing => {
                // Its configuration is not known, so it may be stopped on purpose.
                if fit() && !observed.is_adopted(machine) {
                    sorted.stopped.push(wanted);
                }
            }
            MachineState::Failed => {
                sorted.to_create.push(wanted);
                sorted.failed.insert(&wanted.host_name, machine);
            }
            MachineState::BeingDestroyed => {
                let message = format!("{} is being destroyed", wanted.host_name);
                obstacles.push(
                    Obstacle::new("cluster", message).with_help("run the command again when it is gone"),
                );
            }
        }
    }
    sorted.blocked.check_masters(desired, obstacles);
    for machine in observed.machines.iter().filter(|machine| machine.state != MachineState::BeingDestroyed) {
        let name = &machine.reference.name;
        match NodeName::of_host(desired.cluster(), name).filter(|_| desired.machine(name).is_none()) {
            Some(node) if node.role == Role::Agent => sorted.to_remove.push(machine),
            Some(_) => sorted.leaving_masters.push(machine),
            None => {}
        }
    }
    sorted
}

/// Returns true if one job can create and start the machine. That works if no rule leads to it, since nothing
/// has to be done in between.
pub(super) fn can_launch(wanted: &WantedMachine) -> bool {
    !wanted.is_master() && wanted.node.ssh_port.is_none()
}

/// Adds steps that create machines without starting them; returns them by machine name. Machines that are
/// created and started by one job are not among them.
pub(super) fn deploy(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    before: &Prerequisites,
    discarded: &BTreeMap<String, usize>,
    plan: &mut Plan,
) -> BTreeMap<String, usize> {
    let mut deployed = BTreeMap::new();
    for wanted in machines.to_create.iter().filter(|wanted| !can_launch(wanted)) {
        let apart = desired.is_in_affinity_group(&wanted.node);
        let Some(action) = creation(wanted, observed, apart) else { continue };
        let after = steps_before_creation(desired, wanted, before, discarded);
        let step = plan.add(action, after, []);
        plan.set_reason(step, reasons::for_creating(wanted, observed, machines));
        deployed.insert(wanted.host_name.clone(), step);
    }
    deployed
}

/// Adds steps that start machines; returns them by machine name. In a network without a router, they wait for
/// the step `written`, after which all rules exist.
pub(super) fn start(
    (desired, observed): (&Desired, &Observed),
    machines: &MachineChanges<'_>,
    (before, discarded): (&Prerequisites, &BTreeMap<String, usize>),
    deployed: &BTreeMap<String, usize>,
    written: Option<usize>,
    plan: &mut Plan,
) -> BTreeMap<String, usize> {
    let mut started = BTreeMap::new();
    let (launched, written_down): (Vec<_>, Vec<_>) =
        machines.to_create.iter().copied().partition(|wanted| can_launch(wanted));
    let fresh = written_down.into_iter().map(|wanted| (wanted, true));
    let old = machines.stopped.iter().map(|wanted| (*wanted, false));
    for (wanted, fresh) in fresh.chain(old) {
        let host_name = wanted.host_name.clone();
        let after = deployed.get(&host_name).copied().into_iter().chain(written);
        let action = Start { host_name: host_name.clone(), fresh };
        let step = plan.add(action, after.chain(before.network.iter().copied()).collect::<Vec<_>>(), []);
        plan.set_reason(step, (!fresh).then(|| reasons::for_starting(wanted, observed)).flatten());
        started.insert(host_name, step);
    }
    for wanted in launched {
        let Some(action) = creation(wanted, observed, false) else { continue };
        let mut after = steps_before_creation(desired, wanted, before, discarded);
        after.extend(written);
        let step = plan.add(action, after, []);
        plan.set_reason(step, reasons::for_creating(wanted, observed, machines));
        started.insert(wanted.host_name.clone(), step);
    }
    started
}

/// Returns the step that creates a machine. The step also starts the machine if [`can_launch`] allows that. With
/// `apart`, the machine joins the masters' affinity group.
pub(super) fn creation(wanted: &WantedMachine, observed: &Observed, apart: bool) -> Option<Action> {
    let catalogue = &observed.catalogue;
    let size = wanted.requested_size(catalogue).ok()?;
    let offering = catalogue.offerings.get(&wanted.offering)?.clone();
    let template = catalogue.template.clone()?;
    let host_name = wanted.host_name.clone();
    let node = wanted.node.clone();
    Some(if can_launch(wanted) {
        Action::Launch(Launch { host_name, node, offering, size, template })
    } else {
        Action::Deploy(Deploy { host_name, node, offering, size, template, apart })
    })
}

/// Returns the steps that must finish before a machine is created, with the one that removes its predecessor.
fn steps_before_creation(
    desired: &Desired,
    wanted: &WantedMachine,
    before: &Prerequisites,
    discarded: &BTreeMap<String, usize>,
) -> Vec<usize> {
    // The configuration in the user-data contains the public address.
    let address = match desired.spec.access.bootstrap {
        Bootstrap::UserData => before.address.as_slice(),
        Bootstrap::Ssh => &[],
    };
    before.deploy.iter().chain(address).chain(discarded.get(&wanted.host_name)).copied().collect()
}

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
    pub(super) fn of(
        desired: &'a Desired,
        observed: &Observed,
        (machines, ensemble_state): (&MachineChanges<'a>, &EnsembleState),
    ) -> Self {
        let masters = desired.spec.cluster.masters;
        let grows = ensemble_state.grows(masters);
        let shrinks = ensemble_state.shrinks(masters);
        let fresh =
            machines.to_create.iter().map(|wanted| wanted.host_name.as_str()).collect::<BTreeSet<_>>();
        let started = machines.stopped.iter().map(|wanted| wanted.host_name.as_str());
        let started = started.collect::<BTreeSet<_>>();
        // The machine replaces one with data, and copies the data from the other masters.
        let is_empty = |wanted: &WantedMachine| {
            fresh.contains(wanted.host_name.as_str()) || !ensemble_state.has_data(wanted.node.number)
        };
        let starts = |wanted: &WantedMachine| {
            fresh.contains(wanted.host_name.as_str()) || started.contains(wanted.host_name.as_str())
        };
        let ensemble = Ensemble::of(masters);
        let lacking = desired.machines.iter().filter(|wanted| {
            !machines.blocked.contains(&wanted.host_name)
                && adopted::machine(desired, observed, &wanted.node).is_none()
        });
        let lacking = lacking.filter(|wanted| desired.changes.include(&wanted.node));
        let lacking =
            lacking.filter(|wanted| !is_set_up(desired, wanted, observed, ensemble) || starts(wanted));
        let mut to_configure = Self::default();
        for wanted in lacking {
            let serves = || {
                !starts(wanted)
                    && (observed.is_in_service(&wanted.host_name) || ensemble_state.has_majority_with_data())
            };
            // A single master has no others to wait for.
            let is_rolled =
                || grows || serves() || ensemble_state.has_majority_with_data() && is_empty(wanted);
            let rolled = wanted.is_master() && (shrinks || masters > 1 && is_rolled());
            match (wanted.is_master(), rolled) {
                (false, _) => to_configure.agents.push(wanted),
                (true, false) => to_configure.initial_masters.push(wanted),
                (true, true) if !grows && !shrinks && is_empty(wanted) => {
                    to_configure.empty_masters.push(wanted)
                }
                (true, true) => to_configure.serving_masters.push(wanted),
            }
        }
        to_configure.new_machines = fresh.clone();
        to_configure.started_machines = started.clone();
        if !machines.blocked.can_restart_a_master(desired) && desired.changes.absent_masters.is_empty() {
            to_configure.postponed_masters = std::mem::take(&mut to_configure.serving_masters);
        }
        to_configure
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

/// Adds the steps that set nodes up. Serving masters are reconfigured one at a time, or were by the steps
/// `removed`, after which masters have left the ensemble.
pub(super) fn set_up(
    (desired, observed): (&Desired, &Observed),
    (to_configure, ensemble_state): (&NodesToConfigure<'_>, &EnsembleState),
    (access_steps, removed): (&AccessSteps, Vec<usize>),
    plan: &mut Plan,
) {
    let from = ensemble_state.masters;
    let masters = desired.spec.cluster.masters;
    let is_fresh = |wanted: &WantedMachine| to_configure.new_machines.contains(wanted.host_name.as_str());
    let mut done = Vec::new();
    let one = |wanted: &WantedMachine, needed: Option<usize>, rolls: &[usize], plan: &mut Plan| {
        let name = &wanted.host_name;
        let action = SetUp { host_name: name.clone(), node: wanted.node.clone(), fresh: is_fresh(wanted) };
        // A node is set up even if a master could not be created or configured.
        let create_masters =
            access_steps.create_masters.iter().filter(|_| wanted.node.ssh_port.is_none()).copied();
        let after = access_steps.steps_before(wanted).chain(needed).collect::<Vec<_>>();
        let step = plan.add(action, after, create_masters.chain(rolls.iter().copied()));
        if !is_fresh(wanted) {
            plan.set_reason(step, Some(reasons::for_configuring(desired, wanted, observed, to_configure)));
        }
        step
    };
    let registry = registry_step(desired, (to_configure, ensemble_state), access_steps, plan);
    done.extend(to_configure.initial_masters.iter().map(|wanted| one(wanted, registry, &[], plan)));
    // The agents' new firewalls would refuse a master that could not be removed.
    let refuses_leaving = from > masters + node::further_masters_accepted(&desired.spec);
    let last_removal = removed.last().copied().filter(|_| refuses_leaving);
    let mut rolls = removed;
    let mut roll = |those: &[&WantedMachine], done: &[usize], plan: &mut Plan| {
        let nodes = those.iter().map(|wanted| wanted.node.clone()).collect();
        let stages = if ensemble_state.grows(masters) {
            ensemble::stages(&desired.spec, from, masters)
        } else {
            vec![Stage { ensemble: Ensemble::of(masters), nodes }]
        };
        let after =
            those.iter().flat_map(|wanted| access_steps.steps_before(wanted)).collect::<BTreeSet<_>>();
        let host_names = those.iter().map(|wanted| wanted.host_name.clone()).collect();
        let once_over = done.iter().chain(&rolls).copied().collect::<Vec<_>>();
        let step = plan.add(RollOut { host_names, stages }, after, once_over);
        let why = reasons::for_rolling_out(desired, those, observed, (to_configure, ensemble_state));
        plan.set_reason(step, Some(why));
        rolls.push(step);
    };
    // Masters without data come first, each with its own step: the more masters serve, the safer is the
    // restart of one. A failure does not stop the others.
    to_configure.empty_masters.iter().for_each(|wanted| roll(&[wanted], &done, plan));
    if !to_configure.serving_masters.is_empty() && !ensemble_state.shrinks(masters) {
        roll(&to_configure.serving_masters, &done, plan);
    }
    done.extend(&rolls);
    // Agents connect to the masters in their configuration, so they come last.
    done.extend(to_configure.agents.iter().map(|wanted| one(wanted, last_removal, &rolls, plan)));
    if done.is_empty() {
        return;
    }
    let host_names = to_configure.all().map(|wanted| wanted.host_name.clone()).collect::<Vec<_>>();
    // The failure of a node does not keep the others from being awaited and marked.
    let healthy = plan.add(AwaitHealth { host_names: host_names.clone() }, [], done);
    plan.add(MarkSetUp { host_names }, [], [healthy]);
}

/// Adds the step that records which masters initialize the registry, before any master is configured. None is
/// needed if Mesos does it itself or the registry exists.
fn registry_step(
    desired: &Desired,
    (to_configure, ensemble_state): (&NodesToConfigure<'_>, &EnsembleState),
    access_steps: &AccessSteps,
    plan: &mut Plan,
) -> Option<usize> {
    if to_configure.initial_masters.is_empty()
        || !ensemble_state.needs_initializers(desired.spec.cluster.masters)
    {
        return None;
    }
    let host_names = to_configure.initial_masters.iter().map(|wanted| wanted.host_name.clone()).collect();
    // A master that could not be created does not stop the others.
    let once_over = to_configure
        .initial_masters
        .iter()
        .flat_map(|wanted| access_steps.steps_before(wanted))
        .collect::<BTreeSet<_>>();
    Some(plan.add(InitializeRegistry { host_names }, [], once_over))
}

impl AccessSteps {
    /// Returns the steps after which all masters can be reached.
    pub(super) fn before_masters(&self, desired: &Desired) -> Vec<usize> {
        let steps = desired.masters().flat_map(|master| self.steps_before(master));
        steps.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Returns the steps after which the node can be reached.
    pub(super) fn steps_before(&self, wanted: &WantedMachine) -> impl Iterator<Item = usize> {
        let steps = [&self.start_machine, &self.port_forwarding].into_iter();
        let own = steps.filter_map(|steps| steps.get(&wanted.host_name));
        let others = self.discard_masters.iter().filter(|_| wanted.is_master());
        own.chain(&self.open_ports).chain(&self.update_marks).chain(others).copied()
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
    let changes = |protection: Option<Protection>| protection.map_or(0, |it| it.task_secrets);
    let changes_secrets = changes(desired.protection(observed)) != changes(observed.protection());
    let agents = desired.machines.iter().filter(|wanted| changes_secrets && !wanted.is_master());
    let marks = to_configure.chain(agents).filter_map(|wanted| {
        let name = &wanted.host_name;
        let mark = observed
            .record()
            .set_up_mark(name)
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
        && (observed.record().is_reconfiguring_masters() || observed.has_outdated_logins(&wanted.host_name))
    {
        return false;
    }
    let mark = wanted_mark(desired, wanted, observed, ensemble);
    mark.is_some() && observed.record().set_up_mark(&wanted.host_name) == mark
}

/// Returns the mark that a node's present machine has after its set-up.
pub(super) fn wanted_mark(
    desired: &Desired,
    wanted: &WantedMachine,
    observed: &Observed,
    ensemble: Ensemble,
) -> Option<SetUpMark> {
    let machine = observed.machine(&wanted.host_name)?;
    let address = observed.public_address()?;
    let facts = node::Facts {
        public_address: address.address,
        template: Some(machine.template.id.to_string()),
        protection: desired.protection(observed),
    };
    Some(desired.set_up_mark(&wanted.node, ensemble, &machine.reference.id, &facts))
}
