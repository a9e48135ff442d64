//! Masters that are down while a login is removed.

use mesostack_node::{Ensemble, Unit};

use super::{rules::load_balancer_rule_at, set_up::wanted_mark};
use crate::{
    desired::Desired,
    plan::Plan,
    state::{Observed, Obstacle},
    steps::{ExcludeMaster, RuleMember},
};

/// Refuses changes of the file that restart more than the gateways of the other masters. The quorum may need each of them.
pub(super) fn check(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    if desired.changes.absent_masters.is_empty() || desired.changes.protection.is_some() {
        return;
    }
    // The interrupted removal of a framework's login has yet to restart Mesos masters.
    let is_interrupted = observed.record().is_reconfiguring_masters;
    let must_keep_running =
        |unit: Unit| unit != Unit::Gateway && !(unit == Unit::MesosMaster && is_interrupted);
    let ensemble = Ensemble::of(desired.spec.cluster.masters);
    let mut others = desired.masters().filter(|master| {
        desired.changes.include(&master.node)
            && !observed.record().node(&master.host_name).has_outdated_logins
    });
    let restarted = others.find_map(|master| {
        let before = observed.record().node(&master.host_name).set_up_mark.as_ref()?;
        let after = wanted_mark(desired, master, observed, ensemble)?;
        let digests = before.service_digests()?.iter().zip(after.service_digests()?);
        let mut units = Unit::OF_MASTERS.into_iter().zip(digests);
        units
            .find(|(unit, (before, after))| must_keep_running(*unit) && before != after)
            .map(|(unit, _)| unit)
    });
    if let Some(unit) = restarted {
        obstacles.push(AbsentMasterObstacle::PendingRestart { unit }.into());
    }
}

/// Adds the steps that keep public requests from the absent masters.
pub(super) fn exclude(desired: &Desired, observed: &Observed, network: &[usize], plan: &mut Plan) {
    for host_name in &desired.changes.absent_masters {
        let machine = observed.machine(host_name).map(|machine| &machine.reference.id);
        let rules = desired.load_balancer_rules.iter().filter(|rule| rule.leads_to_gateway());
        let memberships = rules.filter_map(|wanted| {
            let rule = load_balancer_rule_at(observed, wanted.public_port)?;
            let machine = machine?;
            rule.members
                .contains(machine)
                .then(|| RuleMember { rule: rule.id.clone(), machine: machine.clone() })
        });
        let memberships = memberships.collect::<Vec<_>>();
        if !memberships.is_empty() || !observed.record().node(host_name).has_outdated_logins {
            plan.add(
                ExcludeMaster {
                    host_name: host_name.clone(),
                    memberships,
                    is_reached_directly: !observed.network_kind().is_behind_router(),
                },
                network.to_vec(),
                [],
            );
        }
    }
}

/// A change that needs all masters.
#[derive(Debug, thiserror::Error)]
enum AbsentMasterObstacle {
    #[error("a change is pending that restarts {}, and a master is down", .unit.name())]
    PendingRestart { unit: Unit },
}

impl From<AbsentMasterObstacle> for Obstacle {
    fn from(obstacle: AbsentMasterObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            AbsentMasterObstacle::PendingRestart { .. } => Self::new("cluster", message).with_help(
                "undo that change in the file until the login is removed. If you did not change the file, \
                 the change comes from a newer mesostack: run `mesostack heal` first",
            ),
        }
    }
}
