//! The changes of the teams' limits that a new configuration of the nodes would make.

use std::{collections::BTreeMap, time::Duration};

use mesostack_config::{Role, Team, looser_limits};
use mesostack_node::{
    nodes::TeamLimits,
    one_line,
    teams::{Finding, newest_teams},
};

use crate::{
    desired::Desired,
    plan::{Plan, Remark, TeamRemark},
    record::Entry,
    state::Observed,
};

/// Number of agents that are asked if no master answers.
const ASKED_AGENTS: usize = 3;
/// Time for which a plan waits for the nodes' teams.
const REMARK_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the teams that the masters have, or else the agents.
///
/// The nodes are asked once for each timeout. If none has answered then, the tag counts, and the result is `None` if the tag shows other
/// teams than the file's.
pub async fn applied_teams(
    desired: &Desired,
    observed: &Observed,
    nodes: &dyn TeamLimits,
    timeouts: &[Duration],
) -> Option<Vec<Team>> {
    let wanted = &desired.spec.teams;
    let is_recorded = observed.record().teams.is_some();
    if !is_recorded && wanted.is_empty() {
        return Some(Vec::new());
    }
    let masters = desired.running_masters(observed);
    let in_service = |role| {
        let machines = observed.machines.iter().filter(|machine| desired.role_of(machine) == Some(role));
        let machines = machines.filter(|machine| observed.is_in_service(&machine.reference.name));
        machines.filter_map(|machine| desired.endpoint(observed, machine, &masters)).collect::<Vec<_>>()
    };
    let mut agents = in_service(Role::Agent);
    agents.truncate(ASKED_AGENTS);
    let groups = [in_service(Role::Master), agents];
    for timeout in timeouts {
        for asked in &groups {
            if let Some(teams) = newest_teams(nodes, asked, *timeout).await {
                return Some(teams);
            }
        }
    }
    if !is_recorded {
        return Some(Vec::new());
    }
    observed.record().has_tag(&Entry::Teams(wanted).tag()).then(|| wanted.clone())
}

/// Adds remarks on the limits that change, and on the applications that do not fit them.
pub(super) async fn inspect(plan: &mut Plan, desired: &Desired, observed: &Observed, nodes: &dyn TeamLimits) {
    let Some(applied) = applied_teams(desired, observed, nodes, &[REMARK_TIMEOUT]).await else {
        return plan.add_remark(Remark::Team(TeamRemark::NotCompared));
    };
    let spec = &desired.spec;
    let changed = spec.teams.iter().filter(|team| !applied.contains(team)).collect::<Vec<_>>();
    let new = changed.iter().filter(|team| applied.iter().all(|earlier| earlier.name != team.name));
    let mut remarks = new.map(|team| TeamRemark::New(team.name.clone())).collect::<Vec<_>>();
    if !remarks.is_empty() && !observed.protection().frameworks {
        remarks.push(TeamRemark::OpenMasters);
    }
    remarks.extend(looser_limits(&applied, &spec.teams).into_iter().map(TeamRemark::Looser));
    let findings = if changed.is_empty() {
        Some(Vec::new())
    } else {
        nodes.review_teams(&desired.running_masters(observed), spec).await
    };
    match findings {
        Some(findings) => remarks.extend(describe(findings)),
        None => remarks.push(TeamRemark::NotReviewed),
    }
    for remark in remarks {
        plan.add_remark(Remark::Team(remark));
    }
}

/// Turns findings into remarks. Findings that most applications have at first share one remark for each team.
fn describe(findings: Vec<Finding>) -> Vec<TeamRemark> {
    let mut remarks = Vec::new();
    let [mut not_confined, mut not_counted, mut with_volumes] =
        <[BTreeMap<String, Vec<String>>; 3]>::default();
    for finding in findings {
        match finding {
            Finding::Locked { team, id, reason } => {
                remarks.push(TeamRemark::Locked { team, id, reason: one_line(&reason) });
            }
            Finding::ForeignRoute { team, id, reason } => {
                remarks.push(TeamRemark::ForeignRoute { team, id, reason: one_line(&reason) });
            }
            Finding::LosesPort { team, id, port } => remarks.push(TeamRemark::LosesPort { team, id, port }),
            Finding::AboveShare { team, amount, share } => {
                remarks.push(TeamRemark::AboveShare { team, amount, share });
            }
            Finding::NotConfined { team, id } => not_confined.entry(team).or_default().push(id),
            Finding::NotCounted { team, id } => not_counted.entry(team).or_default().push(id),
            Finding::VolumesNotCounted { team, id } => with_volumes.entry(team).or_default().push(id),
        }
    }
    remarks.extend(not_confined.into_iter().map(|(team, ids)| TeamRemark::NotConfined { team, ids }));
    remarks.extend(not_counted.into_iter().map(|(team, ids)| TeamRemark::NotCounted { team, ids }));
    remarks.extend(with_volumes.into_iter().map(|(team, ids)| TeamRemark::VolumesNotCounted { team, ids }));
    remarks
}
