//! The progress of each application that a move concerns, and the requests that lower raised numbers.

use std::{collections::BTreeSet, net::Ipv4Addr};

use mesos::{DefinitionKind, Instance, RunSpec};
use mesostack_messages::counted;
use mesostack_node::WorkloadChange;

use super::{MoveFailure, Mover, Stage, decision::View};
use crate::{
    moves::{
        applications::{Application, Completeness},
        spread::{half_of_one_agent, stays_spread},
    },
    record::{MoveRecord, digest},
};

/// An application with its instances on the agents whose tasks move.
#[derive(Clone)]
pub(super) struct Leaving<'a> {
    pub(super) spec: &'a RunSpec,
    pub(super) instances: Vec<&'a Instance>,
}

impl Leaving<'_> {
    /// Returns the part that runs on this agent, if any instance does.
    pub(super) fn on_agent(&self, view: &View<'_>, agent: Ipv4Addr) -> Option<Self> {
        let mut part = self.clone();
        part.instances.retain(|instance| view.address(instance) == Some(agent));
        if part.instances.is_empty() { None } else { Some(part) }
    }
}

/// The state of the applications that the moves concern.
#[derive(Default)]
pub(super) struct MoveProgress<'a> {
    /// Requests that lower raised numbers.
    pub(super) lowerings: Vec<WorkloadChange>,
    /// Applications that have their instances, and ready tasks that have yet to move.
    pub(super) to_move: Vec<Leaving<'a>>,
    /// The first application that is awaited.
    pub(super) waits_for: Option<String>,
    /// True if the unused resources are about to change.
    pub(super) is_placing: bool,
}

impl Mover {
    /// Returns the number of instances that the user has asked for.
    pub(super) fn own_number(&self, spec: &RunSpec) -> u32 {
        for record in &self.records {
            if let MoveRecord::Raised { application, raised, own } = record
                && *raised == spec.wanted
                && *application == digest(&spec.id)
            {
                return *own;
            }
        }
        spec.wanted
    }

    /// Checks each application that has tasks on a moving agent, or that a move has changed.
    pub(super) fn follow_applications<'a>(&mut self, view: &View<'a>) -> MoveProgress<'a> {
        let mut progress = MoveProgress::default();
        let mut unfinished = BTreeSet::new();
        for spec in &view.run_specs {
            let own = self.own_number(spec);
            let mut application =
                self.applications.remove(&spec.id).unwrap_or_else(|| Application::new(view.now));
            let is_moving = |instance: &&Instance| {
                view.address(instance).is_some_and(|agent| {
                    self.stage(agent) == Some(Stage::Moving) && self.awaited_jobs(agent).is_none()
                })
            };
            let spreads = self.spreading.contains(&spec.id);
            application.was_spread |= spreads && own < spec.wanted;
            let mut leaving = if spreads && !application.was_spread {
                half_of_one_agent(application.active(spec))
            } else if self.spreading.is_empty() {
                application.active(spec).collect()
            } else {
                Vec::new()
            };
            leaving.retain(is_moving);
            let is_back =
                application.awaited_agent.is_some_and(|agent| self.stage(agent) < Some(Stage::Free));
            // An earlier run has raised the number only for a complete application.
            if own < spec.wanted && application.completeness == Completeness::Unknown {
                application.completeness = Completeness::Complete;
            }
            if leaving.is_empty() && own == spec.wanted && !application.is_recovering && !is_back {
                application.progressed_at = view.now;
                application.error = None;
            } else {
                let leaving = Leaving { spec, instances: leaving };
                let may_be_raised = self.follow(view, leaving, own, &mut application, &mut progress);
                if may_be_raised {
                    unfinished.insert(digest(&spec.id));
                }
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
        mut leaving: Leaving<'a>,
        own: u32,
        application: &mut Application,
        progress: &mut MoveProgress<'a>,
    ) -> bool {
        let spec = leaving.spec;
        let is_raised = own < spec.wanted;
        let now = view.now;
        let has_instances = application.has_its_instances(spec, self.time_limit, now);
        leaving.instances.retain(|instance| instance.is_ready);
        if has_instances {
            application.is_recovering = false;
            application.awaited_agent = None;
        } else {
            self.warnings.extend(application.failure_warning(spec, self.time_limit));
        }
        let is_away = application.awaited_agent.is_some_and(|agent| self.stage(agent) >= Some(Stage::Free));
        // The steps that replace an agent have time limits of their own, unless they wait for this move.
        let holds_up = self.departures.values().any(|other| {
            other.stage == Stage::Moving
                && other.departure.is_marked
                && (other.departure.returns || now >= self.awaits_room_until)
        });
        if is_away && !holds_up || has_instances && !is_raised && application.error.is_none() {
            application.progressed_at = now;
        }
        if let Some(waits_for) = self.await_room_of_jobs(spec, application, now) {
            progress.waits_for.get_or_insert(waits_for);
        }
        if application.completeness != Completeness::Unknown
            && now >= application.progressed_at + self.time_limit
            && self.failure.is_none()
        {
            self.fail(MoveFailure::Other(self.describe_timeout(spec, application)), now);
            application.progressed_at = now;
        }
        if is_raised && has_instances {
            progress.lowerings.push(self.lowering(view, spec, own, application));
        } else if is_raised && self.failure.is_some() {
            progress.lowerings.extend(application.give_up_one(spec, now));
        } else if has_instances && !leaving.instances.is_empty() {
            progress.to_move.push(leaving);
        }
        progress.is_placing |= application.awaits_placement(spec);
        if !has_instances || is_raised {
            let goal = counted(application.goal(spec), "healthy instance");
            let port = self.describe_awaited_port(spec).unwrap_or_default();
            progress.waits_for.get_or_insert_with(|| format!("{} to have {goal}{port}", spec.id));
        }
        is_raised || application.error.is_some() && self.failure.is_none()
    }

    /// Returns the request that lowers a raised number towards `own`, and chooses the instances that end first.
    fn lowering(
        &self,
        view: &View<'_>,
        spec: &RunSpec,
        own: u32,
        application: &Application,
    ) -> WorkloadChange {
        let is_deactivated = |instance: &Instance| {
            view.by_id.get(instance.agent_id.as_str()).is_some_and(|agent| agent.agent.deactivated)
        };
        let is_closed = |instance: &Instance| {
            view.address(instance)
                .is_some_and(|agent| self.is_closed(agent) && self.awaited_jobs(agent).is_none())
        };
        let is_spread_pod = spec.kind == DefinitionKind::Pod
            && self.spreading.contains(&spec.id)
            && stays_spread(&application.active(spec).collect::<Vec<_>>(), is_closed);
        if is_spread_pod {
            application.lower(spec, own, |_| false)
        } else if self.has_stage(Stage::Moving) {
            application.lower(spec, own, is_closed)
        } else {
            application.lower(spec, own, is_deactivated)
        }
    }

    /// Says why an application has made no progress within the time limit.
    fn describe_timeout(&self, spec: &RunSpec, application: &Application) -> String {
        if let Some(error) = &application.error {
            return format!("Marathon does not change {}: {error}", spec.id);
        }
        let ready = application.ready(spec);
        let goal = counted(application.goal(spec), "healthy instance");
        let seconds = self.time_limit.as_secs();
        let last_failure =
            spec.last_failure.as_ref().map(|last| format!(" (last failure: {})", last.message));
        let cause = self.describe_awaited_port(spec).or(last_failure).unwrap_or_default();
        format!("{} has {ready} of {goal} after {seconds} s{cause}", spec.id)
    }

    fn describe_awaited_port(&self, spec: &RunSpec) -> Option<String> {
        let address = self.ports.awaited.get(&spec.id)?;
        Some(format!(" (a new task accepts no connections at {address})"))
    }
}
