//! The requests that follow from one answer of Mesos and Marathon.

use std::{
    collections::{BTreeSet, HashMap},
    net::Ipv4Addr,
    time::Duration,
};

use mesos::{AgentCapacity, Amounts, DefinitionKind, Instance, RunSpec};
use mesostack_messages::counted;
use mesostack_node::{WorkloadChange, Workloads};
use tokio::time::Instant;

use super::{MoveFailure, Mover, Stage};
use crate::{
    moves::{
        applications::{Application, PLACEMENT_TIMEOUT},
        forecast::is_unmovable,
        room::{Move, Room, address_of, by_id, largest_first},
        spread::{half_of_one_agent, stays_spread},
    },
    record::{MoveRecord, application_digest},
};

/// The time that agents have to register with a new leader.
const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(60);

/// An answer, with the lookups that a decision needs.
pub(super) struct View<'a> {
    pub(super) agents: &'a [AgentCapacity],
    by_id: &'a HashMap<&'a str, &'a AgentCapacity>,
    /// The applications and pods, with the largest instances first.
    run_specs: Vec<&'a RunSpec>,
    now: Instant,
}

impl View<'_> {
    fn address(&self, instance: &Instance) -> Option<Ipv4Addr> {
        address_of(self.by_id.get(instance.agent_id.as_str())?)
    }
}

/// An application with its ready instances on the agents whose tasks move.
type Leaving<'a> = (&'a RunSpec, Vec<&'a Instance>);

/// The state of the applications that the moves concern.
#[derive(Default)]
struct MoveProgress<'a> {
    /// Requests that lower raised numbers.
    lowerings: Vec<WorkloadChange>,
    /// Applications that have their instances, and tasks that have yet to move.
    to_move: Vec<Leaving<'a>>,
    /// The first application that is awaited.
    waits_for: Option<String>,
    /// True if the unused resources are about to change.
    is_placing: bool,
}

impl Mover {
    /// Returns the next requests. `workloads` is `None` if no master leads.
    pub(crate) fn decide(&mut self, workloads: Option<&Workloads>, now: Instant) -> Vec<WorkloadChange> {
        let Some(Workloads { capacity, run_specs }) = workloads else {
            self.block("a master to lead", now);
            return Vec::new();
        };
        let agents = &capacity.agents;
        let by_id = by_id(&capacity.agents);
        let view = View {
            agents,
            by_id: &by_id,
            run_specs: largest_first(run_specs.as_deref().unwrap_or_default()),
            now,
        };
        self.registering_since = capacity.expects_agents.then(|| self.registering_since.unwrap_or(now));
        if self.registering_since.is_some_and(|since| now < since + REGISTRATION_TIMEOUT)
            && self.misses_agents(&view)
        {
            "agents to register with the new leader".clone_into(&mut self.waits_for);
            return Vec::new();
        }
        self.free_idle_agents(&view, run_specs.is_some());
        if run_specs.is_none() {
            if !self.can_rest_without_steps() {
                self.block("Marathon to answer", now);
            }
            return if self.failure.is_some() { self.switch_agents(&view, false) } else { Vec::new() };
        }
        self.admit_agents(&view);
        let progress = self.follow_applications(&view);
        let (starts, unplaced) = self.plan_starts(&view, &progress);
        if starts.is_empty() && !progress.is_placing || self.steers_until.is_some_and(|until| now >= until) {
            self.steers_until = None;
        }
        let switches = self.switch_agents(&view, self.is_busy());
        if !switches.is_empty() {
            self.block("Mesos to deactivate or reactivate agents", now);
            return switches;
        }
        self.blocked_since = None;
        let requests = [progress.lowerings, starts].concat();
        match progress.waits_for {
            Some(waits_for) => self.waits_for = waits_for,
            None if requests.is_empty() => self.free_moving_agents(&view, &unplaced),
            None => "its tasks to move".clone_into(&mut self.waits_for),
        }
        self.record(&view, &requests);
        requests
    }

    /// Returns true if the master doesn't list an agent that has tasks, that is to leave, or that was deactivated.
    fn misses_agents(&self, view: &View<'_>) -> bool {
        let listed = view.agents.iter().filter_map(address_of).collect::<BTreeSet<_>>();
        let mut instances = view.run_specs.iter().flat_map(|spec| &spec.instances);
        instances.any(|one| one.is_active && view.address(one).is_none())
            || self
                .departures
                .iter()
                .any(|(agent, (_, stage))| *stage < Stage::Free && !listed.contains(agent))
            || self
                .records
                .iter()
                .any(|record| matches!(record, MoveRecord::Deactivated(agent) if !listed.contains(agent)))
    }

    /// Returns true if no step needs an answer.
    fn can_rest_without_steps(&self) -> bool {
        !self.has_stage(Stage::Waiting)
            && !self.has_stage(Stage::Moving)
            && self.can_rest()
            && !self.awaits_recovery()
    }

    /// Returns true if tasks may be starting because of a move.
    fn is_busy(&self) -> bool {
        self.has_stage(Stage::Moving)
            || self.records.iter().any(|record| matches!(record, MoveRecord::Raised { .. }))
    }

    /// Waits for a daemon, and fails after the time limit.
    fn block(&mut self, waits_for: &str, now: Instant) {
        waits_for.clone_into(&mut self.waits_for);
        if now >= *self.blocked_since.get_or_insert(now) + self.time_limit {
            let seconds = self.time_limit.as_secs();
            self.fail(MoveFailure::Other(format!("the run has waited {seconds} s for {waits_for}")), now);
        }
    }

    /// Frees the waiting agents that have no connection, or no task of Marathon.
    fn free_idle_agents(&mut self, view: &View<'_>, marathon_answers: bool) {
        let instances = view.run_specs.iter().flat_map(|spec| &spec.instances).filter(|one| one.is_active);
        let mut in_use = instances.filter_map(|one| view.address(one)).collect::<BTreeSet<_>>();
        let is_connected = |agent: &&AgentCapacity| agent.agent.active || agent.agent.deactivated;
        let connected = || view.agents.iter().filter(is_connected);
        if !marathon_answers {
            in_use
                .extend(connected().filter(|agent| agent.used != Amounts::default()).filter_map(address_of));
        }
        let connected = connected().filter_map(address_of).collect::<BTreeSet<_>>();
        let is_busy = self.is_busy();
        for (agent, (_, stage)) in
            self.departures.iter_mut().filter(|(_, (_, stage))| *stage == Stage::Waiting)
        {
            // While tasks start, an idle agent could get one before it is deactivated.
            if !connected.contains(agent) || !in_use.contains(agent) && !is_busy {
                *stage = Stage::Free;
            }
        }
    }

    /// Returns the room on the agents that take tasks.
    fn room<'a>(&self, view: &View<'a>) -> Room<'a> {
        Room::new(view.agents, view.by_id, |agent| {
            address_of(agent).is_some_and(|address| {
                let is_offered = if agent.agent.deactivated {
                    self.records.contains(&MoveRecord::Deactivated(address))
                } else {
                    agent.agent.active
                };
                is_offered && !self.is_closed(address)
            })
        })
    }

    /// Lets the tasks of waiting agents move, unless they lack room that other agents are about to give.
    fn admit_agents(&mut self, view: &View<'_>) {
        let registered = view
            .agents
            .iter()
            .filter(|agent| agent.agent.active || agent.agent.deactivated)
            .filter_map(address_of);
        for address in registered {
            self.coming.0.remove(&address);
        }
        // The step that awaits the successor of a marked agent comes after all others.
        let offered = view.agents.iter().filter(|agent| agent.agent.takes_tasks());
        let offered = offered.filter_map(address_of).collect::<BTreeSet<_>>();
        self.departures.retain(|agent, (departure, stage)| {
            !(departure.is_marked && *stage == Stage::Away && offered.contains(agent))
        });
        let are_coming = !self.coming.0.is_empty() && view.now < self.coming.1;
        let are_replaced =
            self.departures.values().any(|(other, _)| other.returns) && view.now < self.coming.1;
        let waiting = self.departures.iter().filter(|(_, (_, stage))| *stage == Stage::Waiting);
        for (agent, departure) in
            waiting.map(|(agent, (departure, _))| (*agent, *departure)).collect::<Vec<_>>()
        {
            let will_return = self.departures.values().any(|(other, stage)| {
                other.returns && *stage >= Stage::Moving && (!other.is_marked || are_replaced)
            });
            // The new machines of a plan are created after all marked agents that it replaces are gone.
            let can_wait = if departure.is_marked {
                !departure.returns && (are_coming || are_replaced)
            } else {
                are_coming || will_return
            };
            if can_wait && self.lacks_room(view, agent) {
                "other agents to come, so that they can take its tasks".clone_into(&mut self.waits_for);
            } else {
                self.departures.insert(agent, (departure, Stage::Moving));
            }
        }
    }

    /// Returns true if the tasks of this agent don't fit, beside those of the others that leave with it.
    fn lacks_room(&self, view: &View<'_>, agent: Ipv4Addr) -> bool {
        let mut room = self.room(view).without(|other| address_of(other) == Some(agent));
        let leaves =
            |address| address == agent || self.is_closed(address) && self.stage(address) < Some(Stage::Free);
        view.run_specs.iter().filter(|spec| !spec.needs.is_resident).any(|spec| {
            let leaving =
                spec.instances.iter().filter(|one| one.is_ready && view.address(one).is_some_and(leaves));
            let leaving = leaving.collect::<Vec<_>>();
            !leaving.is_empty() && room.reserve(spec, &leaving, true).unplaced > 0
        })
    }

    /// Returns the number of instances that the user has asked for.
    fn own_number(&self, spec: &RunSpec) -> u32 {
        let mut raised = self.records.iter().filter_map(|record| match record {
            MoveRecord::Raised { application, raised, own } if *raised == spec.wanted => {
                Some((application, *own))
            }
            _ => None,
        });
        raised
            .find(|(application, _)| **application == application_digest(&spec.id))
            .map_or(spec.wanted, |(_, own)| own)
    }

    /// Checks each application that has tasks on a moving agent, or that a move has changed.
    fn follow_applications<'a>(&mut self, view: &View<'a>) -> MoveProgress<'a> {
        let mut progress = MoveProgress::default();
        let mut unfinished = BTreeSet::new();
        for spec in &view.run_specs {
            let own = self.own_number(spec);
            let mut application =
                self.applications.remove(&spec.id).unwrap_or_else(|| Application::new(view.now));
            let is_moving = |one: &&Instance| {
                view.address(one).and_then(|agent| self.stage(agent)) == Some(Stage::Moving)
            };
            let spreads = self.spreading.contains(&spec.id);
            application.was_spread |= spreads && own < spec.wanted;
            let mut leaving = if spreads && !application.was_spread {
                half_of_one_agent(application.active(spec))
            } else {
                application.active(spec).filter(|_| self.spreading.is_empty()).collect()
            };
            leaving.retain(is_moving);
            let is_back =
                application.awaited_agent.is_some_and(|agent| self.stage(agent) < Some(Stage::Free));
            application.is_judged |= own < spec.wanted;
            if leaving.is_empty() && own == spec.wanted && !application.is_recovering && !is_back {
                application.since = view.now;
                application.error = None;
            } else if self.follow(view, (spec, own, leaving), &mut application, &mut progress) {
                unfinished.insert(application_digest(&spec.id));
            }
            self.applications.insert(spec.id.clone(), application);
        }
        let ids = view.run_specs.iter().map(|spec| spec.id.as_str()).collect::<BTreeSet<_>>();
        self.applications.retain(|id, _| ids.contains(id.as_str()));
        self.records.retain(|record| match record {
            MoveRecord::Raised { application, .. } => unfinished.contains(application),
            MoveRecord::Deactivated(_) => true,
        });
        progress
    }

    /// Adds an application to the progress. Returns true if its number of instances is raised, or a request may yet raise it.
    fn follow<'a>(
        &mut self,
        view: &View<'a>,
        (spec, own, mut leaving): (&'a RunSpec, u32, Vec<&'a Instance>),
        application: &mut Application,
        progress: &mut MoveProgress<'a>,
    ) -> bool {
        let is_raised = own < spec.wanted;
        let now = view.now;
        let has_instances = application.has_its_instances(spec, self.time_limit, now);
        leaving.retain(|one| one.is_ready);
        if has_instances {
            application.is_recovering = false;
            application.awaited_agent = None;
        } else {
            self.warnings.extend(application.failure_warning(spec, self.time_limit));
        }
        let is_away = application.awaited_agent.is_some_and(|agent| self.stage(agent) >= Some(Stage::Free));
        // The steps that replace an agent have time limits of their own, unless they wait for this move.
        let holds_up = self.departures.values().any(|(other, stage)| {
            *stage == Stage::Moving && other.is_marked && (other.returns || now >= self.coming.1)
        });
        if is_away && !holds_up || has_instances && !is_raised && application.error.is_none() {
            application.since = now;
        }
        let port = self.ports.awaited.get(&spec.id);
        let port = port.map(|address| format!(" (a new task accepts no connections at {address})"));
        if application.is_judged && now >= application.since + self.time_limit && self.failure.is_none() {
            let ready = application.ready(spec);
            let goal = application.goal(spec);
            let seconds = self.time_limit.as_secs();
            let why = match (&application.error, &spec.last_failure) {
                (Some(error), _) => format!("Marathon does not change {}: {error}", spec.id),
                (None, failure) => {
                    let failure = failure.as_ref().map(|last| format!(" (last failure: {})", last.message));
                    let failure = port.clone().or(failure).unwrap_or_default();
                    format!(
                        "{} has {ready} of {} after {seconds} s{failure}",
                        spec.id,
                        counted(goal, "healthy instance")
                    )
                }
            };
            self.fail(MoveFailure::Other(why), now);
            application.since = now;
        }
        let is_deactivated = |one: &Instance| {
            view.by_id.get(one.agent_id.as_str()).is_some_and(|agent| agent.agent.deactivated)
        };
        let is_closed = |one: &Instance| view.address(one).is_some_and(|agent| self.is_closed(agent));
        let is_spread_pod = spec.kind == DefinitionKind::Pod
            && self.spreading.contains(&spec.id)
            && stays_spread(&application.active(spec).collect::<Vec<_>>(), is_closed);
        match (has_instances, is_raised) {
            (true, true) => progress.lowerings.push(match self.has_stage(Stage::Moving) {
                _ if is_spread_pod => application.lower(spec, own, |_| false),
                true => application.lower(spec, own, is_closed),
                false => application.lower(spec, own, is_deactivated),
            }),
            (false, true) if self.failure.is_some() => {
                progress.lowerings.extend(application.give_up_one(spec, now))
            }
            (true, false) if !leaving.is_empty() => progress.to_move.push((spec, leaving)),
            (true, false) | (false, _) => {}
        }
        progress.is_placing |= application.awaits_placement(spec);
        if !has_instances || is_raised {
            let goal = counted(application.goal(spec), "healthy instance");
            let port = port.unwrap_or_default();
            progress.waits_for.get_or_insert_with(|| format!("{} to have {goal}{port}", spec.id));
        }
        is_raised || application.error.is_some() && self.failure.is_none()
    }

    /// Returns the requests that start replacements, and the instances that have no place.
    fn plan_starts<'a>(
        &mut self,
        view: &View<'a>,
        progress: &MoveProgress<'a>,
    ) -> (Vec<WorkloadChange>, Vec<Leaving<'a>>) {
        if progress.to_move.is_empty() || progress.is_placing || self.failure.is_some() {
            return (Vec::new(), Vec::new());
        }
        let may_raise = |spec: &RunSpec| self.applications.get(&spec.id).is_some_and(Application::may_raise);
        let reserve = |room: &mut Room<'a>| {
            progress
                .to_move
                .iter()
                .map(|(spec, leaving)| room.reserve(spec, leaving, may_raise(spec)))
                .collect::<Vec<_>>()
        };
        let mut room = self.room(view);
        let mut preferred =
            room.without(|agent| address_of(agent).is_some_and(|address| self.outdated.contains(&address)));
        let moves = reserve(&mut room);
        let steers = !self.outdated.is_empty() && reserve(&mut preferred) == moves;
        // Marathon places instances in any order. Where room is short, the largest go first.
        let is_short = reserve(if steers { &mut preferred } else { &mut room }) != moves;
        let mut starts = Vec::new();
        let mut unplaced = Vec::new();
        for ((spec, leaving), moved) in progress.to_move.iter().zip(moves) {
            // An application rather stays on one agent than loses an instance.
            if moved.extra == 0 && !self.spreading.is_empty() {
                continue;
            }
            if progress.waits_for.is_none() && self.is_unmovable(view, (spec, leaving), moved) {
                self.fail(MoveFailure::NoRoom(spec.id.clone()), view.now);
                return (Vec::new(), Vec::new());
            }
            let kind = spec.kind;
            let id = spec.id.clone();
            match moved {
                Move { extra: 1.., .. } => starts.push(WorkloadChange::Scale {
                    kind,
                    id,
                    instances: spec.wanted + moved.extra,
                    force: false,
                }),
                Move { one_at_a_time: 1.., .. } => {
                    starts.push(WorkloadChange::Kill { kind, id, instance: leaving[0].id.clone() })
                }
                _ => unplaced.push((*spec, leaving.clone())),
            }
        }
        starts.truncate(if is_short { 1 } else { usize::MAX });
        self.steers_until = (steers && !starts.is_empty()).then(|| view.now + PLACEMENT_TIMEOUT);
        (starts, unplaced)
    }

    fn is_unmovable(&self, view: &View<'_>, (spec, leaving): (&RunSpec, &[&Instance]), moved: Move) -> bool {
        let returns = |one: &&Instance| {
            view.address(one).and_then(|agent| self.departures.get(&agent)).is_some_and(|(it, _)| it.returns)
        };
        let was_complete =
            self.applications.get(&spec.id).is_some_and(|application| application.fewer.is_none());
        was_complete && is_unmovable(spec, moved, leaving.iter().all(returns))
    }

    /// Frees the moving agents. Instances without a place end with their agent, but those of one application on one agent at a time.
    fn free_moving_agents(&mut self, view: &View<'_>, unplaced: &[Leaving<'_>]) {
        let moving = self.departures.iter().filter(|(_, (_, stage))| *stage == Stage::Moving);
        let mut reduced = BTreeSet::new();
        for (agent, departure) in
            moving.map(|(agent, (departure, _))| (*agent, *departure)).collect::<Vec<_>>()
        {
            let own = unplaced.iter().map(|(spec, leaving)| {
                (*spec, leaving.iter().filter(|one| view.address(one) == Some(agent)).collect::<Vec<_>>())
            });
            let own = own.filter(|(_, instances)| !instances.is_empty()).collect::<Vec<_>>();
            if own.iter().any(|(spec, _)| reduced.contains(&spec.id)) {
                continue;
            }
            for (spec, instances) in own {
                let Some(application) = self.applications.get_mut(&spec.id) else { continue };
                application.ended.extend(instances.iter().map(|one| (one.id.clone(), one.launches)));
                if departure.returns {
                    application.awaited_agent = Some(agent)
                } else {
                    application.fewer = Some(application.ready(spec))
                }
                reduced.insert(&spec.id);
            }
            self.departures.insert(agent, (departure, Stage::Free));
        }
        // This drops the records of the agents that are active again.
        self.switch_agents(view, self.is_busy());
    }

    /// Adds the records for requests after which an application has more instances than the user has asked for.
    fn record(&mut self, view: &View<'_>, requests: &[WorkloadChange]) {
        for request in requests {
            let (WorkloadChange::Scale { id, .. } | WorkloadChange::KillAndScale { id, .. }) = request else {
                continue;
            };
            let Some(spec) = view.run_specs.iter().find(|spec| spec.id == *id) else { continue };
            let numbers = match request {
                WorkloadChange::Scale { instances, .. } => *instances..=*instances,
                // Marathon does not count a task that has ended meanwhile.
                WorkloadChange::KillAndScale { tasks, .. } => {
                    spec.wanted - tasks.iter().map(|_| 1).sum::<u32>()..=spec.wanted
                }
                _ => continue,
            };
            let application = application_digest(id);
            let own = self.own_number(spec);
            // A record of an earlier number would claim this one.
            self.records.retain(|record| {
                !matches!(record, MoveRecord::Raised { application: other, raised, .. } if *other == application && numbers.contains(raised))
            });
            let record = |raised| MoveRecord::Raised { application: application.clone(), raised, own };
            self.records.extend(numbers.filter(|raised| own < *raised).map(record));
        }
    }
}
