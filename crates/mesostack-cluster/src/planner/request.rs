//! The phases of each request that need only the observed cluster. `inspection/draft.rs` has the phases that need further answers.

use super::{
    destroy_protection, disk_restores::plan_disk_restores, expected_routines, kept_disk_snapshot,
    marathon::plan_with_same_marathon, moves, plan_destruction,
};
use crate::{
    desired::{ClusterChange, Desired, Request},
    plan::Plan,
    state::Observed,
};

/// Plans the [request](Desired::request) of a command. Except in an upgrade, a new master gets the other masters' version of Marathon.
pub fn plan_request(desired: &Desired, observed: &mut Observed) -> Plan {
    match desired.request() {
        Request::MatchFile
        | Request::MatchFileAndRanges
        | Request::Scale(_)
        | Request::RecordZooKeeperLogins => plan_with_same_marathon(desired, observed),
        Request::SetUpRestoredCluster(_) => {
            let mut plan = plan_with_same_marathon(desired, observed);
            expected_routines::add_steps(desired, observed, &mut plan);
            plan
        }
        Request::Upgrade => super::plan(desired, observed),
        Request::StartMachines => plan_with_same_marathon(desired, observed).infrastructure_only(),
        Request::Change(ClusterChange::Apply) => {
            let mut plan = plan_with_same_marathon(desired, observed);
            moves::spread_after_replacement(desired, observed, &mut plan);
            expected_routines::add_steps(desired, observed, &mut plan);
            destroy_protection::add_step(desired, observed, &mut plan);
            plan
        }
        Request::Change(ClusterChange::Replace) => {
            let mut plan = plan_with_same_marathon(desired, observed);
            moves::spread_after_replacement(desired, observed, &mut plan);
            plan
        }
        Request::Change(ClusterChange::Destroy) => plan_destruction(desired, observed),
        Request::RestoreCluster(_) => plan_disk_restores(desired, observed),
        Request::RestoreDisk { restore, saves_kept_disk } => {
            let mut plan = plan_disk_restores(desired, observed);
            if *saves_kept_disk {
                kept_disk_snapshot::insert_steps(restore, observed, &mut plan);
            }
            if observed.is_simulated {
                plan = plan.infrastructure_only();
            }
            plan
        }
    }
}
