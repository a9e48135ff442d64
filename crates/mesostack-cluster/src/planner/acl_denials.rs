//! Rules of others in the cluster's ACL list that deny SSH. The first matching rule decides, and no plan moves a rule of others.

use ipnet::Ipv4Net;

use crate::{
    desired::Desired,
    plan::{Drift, DriftEntry, Plan},
    state::{AclRule, Observed, Obstacle, RuleLabel, open_ports::join_ranges},
    steps::Action,
};

const REMEDY: &str = "in CloudStack, give the rule a number far above the other rules; or `mesostack apply --prune` removes the rule";

/// Reports the parts of `access.allow` that SSH is closed for after the plan. Refuses a plan that would itself close such a part.
pub(super) fn check(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let rules = &observed.changes_of_others.acl_rules;
    // A new rule gets the lowest free number, before any rule is removed.
    let mut free = (1..=i64::MAX).filter(|number| rules.iter().all(|rule| rule.number != *number));
    let mut removed = Vec::new();
    let mut added = Vec::new();
    for step in &plan.steps {
        match &step.action {
            Action::OpenPorts(step) => {
                if let Some(number) = free.next() {
                    added.push((number, step.opening.sources.clone()));
                }
            }
            Action::ClosePorts(step) => removed.push(step.rule.clone()),
            Action::RemoveRule(step) => removed.push(step.id.clone()),
            _ => {}
        }
    }
    for denial in rules.iter().filter(|rule| !rule.allows && !removed.contains(&rule.id)) {
        let earlier = rules.iter().filter(|rule| rule.allows && rule.number < denial.number);
        let (going, staying): (Vec<&AclRule>, Vec<_>) = earlier.partition(|rule| removed.contains(&rule.id));
        let new = added.iter().filter(|(number, _)| *number < denial.number).flat_map(|(_, sources)| sources);
        let admitted = staying.iter().flat_map(|rule| &rule.ssh_sources).chain(new).copied().collect();
        let admitted = Ipv4Net::aggregate(&admitted);
        let is_closed = |range: &Ipv4Net| !admitted.iter().any(|open| open.contains(range));
        let mut closed = shared(&desired.spec.access.allow, &denial.ssh_sources);
        closed.retain(is_closed);

        if going.iter().any(|rule| shared(&closed, &rule.ssh_sources).iter().any(is_closed)) {
            plan.add_obstacle(AclObstacle::DenialComesFirst { denial, closed: &closed });
            plan.steps.clear();
        } else if !closed.is_empty() {
            let drift =
                Drift::unresolved(denial_text(denial, &closed), format!("SSH stays closed; {REMEDY}"));
            plan.drift.push(DriftEntry::Rule { label: RuleLabel::Acl, drift });
        }
    }
}

/// Returns the ranges that are in both lists.
fn shared(ranges: &[Ipv4Net], others: &[Ipv4Net]) -> Vec<Ipv4Net> {
    let mut shared = Vec::new();
    for range in ranges {
        for other in others {
            if range.contains(other) {
                shared.push(*other);
            } else if other.contains(range) {
                shared.push(*range);
            }
        }
    }
    Ipv4Net::aggregate(&shared)
}

fn denial_text(denial: &AclRule, closed: &[Ipv4Net]) -> String {
    RuleLabel::Acl.describe(format!("{} denies SSH from {}", denial.text, join_ranges(closed)))
}

/// A rule of others with which the plan would close SSH.
#[derive(Debug, thiserror::Error)]
enum AclObstacle<'a> {
    #[error(
        "after this plan, {what}: the cluster's new rule would come after that rule",
        what = denial_text(.denial, .closed)
    )]
    DenialComesFirst { denial: &'a AclRule, closed: &'a [Ipv4Net] },
}

impl From<AclObstacle<'_>> for Obstacle {
    fn from(obstacle: AclObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            AclObstacle::DenialComesFirst { .. } => Self::new("access.allow", message).with_help(REMEDY),
        }
    }
}
