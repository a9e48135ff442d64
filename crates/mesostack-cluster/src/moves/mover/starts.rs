//! The requests that start the replacements of instances, as far as the other agents have room.

use mesos::Instance;
use mesostack_config::lengthened;
use mesostack_node::{WorkloadChange, placement::Room};

use super::{
    MoveFailure, Mover,
    decision::View,
    progress::{Leaving, MoveProgress},
};
use crate::moves::{
    applications::{Application, PLACEMENT_TIMEOUT},
    forecast::{Absence, is_unmovable},
    room::{ExtraInstances, Move, address_of, reserve},
};

/// The replacements that can start now.
#[derive(Default)]
pub(super) struct Starts<'a> {
    pub(super) requests: Vec<WorkloadChange>,
    /// The instances whose replacements have no place.
    pub(super) unplaced: Vec<Leaving<'a>>,
}

impl Mover {
    /// Returns the requests that start replacements, and the instances that have no place.
    pub(super) fn plan_starts<'a>(&mut self, view: &View<'a>, progress: &MoveProgress<'a>) -> Starts<'a> {
        if progress.to_move.is_empty() || progress.is_placing || self.failure.is_some() {
            return Starts::default();
        }
        let reserve = |room: &mut Room<'a>| self.reserve_all(room, &progress.to_move);
        let mut room = self.room(view);
        // An extra instance uses its role's quota until the old instance ends. Meanwhile, others would seem to have no room.
        if room.has_quotas() && view.run_specs.iter().any(|spec| self.own_number(spec) < spec.wanted) {
            return Starts::default();
        }
        let mut preferred =
            room.without(|agent| address_of(agent).is_some_and(|address| self.outdated.contains(&address)));
        let moves = reserve(&mut room);
        let steers = !self.outdated.is_empty() && reserve(&mut preferred) == moves;
        // Marathon places instances in any order. Where room is short, the largest go first.
        let is_short = reserve(if steers { &mut preferred } else { &mut room }) != moves;
        let mut requests = Vec::new();
        let mut unplaced = Vec::new();
        for (leaving, moved) in progress.to_move.iter().zip(moves) {
            let spec = leaving.spec;
            // An application rather stays on one agent than loses an instance.
            if moved.extra == 0 && !self.spreading.is_empty() {
                continue;
            }
            if progress.waits_for.is_none() && self.is_unmovable(view, leaving, moved) {
                self.fail(MoveFailure::NoRoom(spec.id.clone()), view.now);
                return Starts::default();
            }
            let kind = spec.kind;
            let id = spec.id.clone();
            if moved.extra > 0 {
                let instances = spec.wanted + moved.extra;
                requests.push(WorkloadChange::Scale { kind, id, instances, force: false });
            } else if moved.one_at_a_time > 0 {
                requests.push(WorkloadChange::Kill { kind, id, instance: leaving.instances[0].id.clone() });
            } else {
                unplaced.push(leaving.clone());
            }
        }
        if is_short || room.has_quotas() {
            requests.truncate(1);
        }
        self.steers_until = if steers && !requests.is_empty() {
            Some(view.now + lengthened(PLACEMENT_TIMEOUT))
        } else {
            None
        };
        Starts { requests, unplaced }
    }

    /// Takes room for the replacements of each application in turn.
    fn reserve_all<'a>(&self, room: &mut Room<'a>, to_move: &[Leaving<'a>]) -> Vec<Move> {
        let mut moves = Vec::new();
        for leaving in to_move {
            let may_raise = self.applications.get(&leaving.spec.id).is_some_and(Application::may_raise);
            let extra = if may_raise { ExtraInstances::Allowed } else { ExtraInstances::Forbidden };
            moves.push(reserve(room, leaving.spec, &leaving.instances, extra));
        }
        moves
    }

    fn is_unmovable(&self, view: &View<'_>, leaving: &Leaving<'_>, moved: Move) -> bool {
        let agent_returns = |instance: &&Instance| {
            let agent = view.address(instance).and_then(|address| self.departures.get(&address));
            agent.is_some_and(|agent| agent.departure.returns)
        };
        let absence =
            if leaving.instances.iter().all(agent_returns) { Absence::Temporary } else { Absence::Permanent };
        let was_complete =
            self.applications.get(&leaving.spec.id).is_some_and(|application| !application.is_incomplete());
        was_complete && is_unmovable(leaving.spec, moved, absence)
    }
}
