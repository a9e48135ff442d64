//! Differences between `[tasks]` and the images of the agents. An agent has limits and Docker if its image has them.

use std::collections::BTreeMap;

use mesostack_node::has_principal;

use super::machines::MachineChanges;
use crate::{
    desired::Desired,
    plan::{Plan, Remark, UpgradeAdvice, features_text},
    state::{Observed, join_first_few},
};

/// Describes the agents whose image has other features than the file, now or after this plan.
pub(super) fn add_remarks(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    plan: &mut Plan,
) {
    let wanted = desired.spec.tasks.as_ref().map(|tasks| tasks.features()).unwrap_or_default();
    let catalogue = &observed.catalogue;
    let newest = catalogue.template.as_ref().and_then(|template| catalogue.task_features.get(&template.id));
    // The descriptions of the features sort the remarks.
    let mut differing = BTreeMap::new();
    for agent in desired.machines.iter().filter(|machine| !machine.is_master()) {
        let present = match observed.machine(&agent.host_name) {
            Some(machine) if !machines.destroys(&agent.host_name) => {
                catalogue.task_features.get(&machine.template.id)
            }
            _ => newest,
        };
        if let Some(&present) = present
            && present != wanted
        {
            let (_, agents) = differing.entry(features_text(present)).or_insert((present, Vec::new()));
            agents.push(agent.node.name());
        }
    }
    let commands = UpgradeAdvice {
        needs_new_image: newest != Some(&wanted),
        can_replace_masters: desired.spec.cluster.masters >= 3,
    };
    for (present, agents) in differing.into_values() {
        plan.add_remark(Remark::OtherTaskFeatures { wanted, present, agents, commands });
    }
    if desired.spec.tasks.is_some() && !has_principal(&desired.spec, desired.protection(observed)) {
        plan.add_remark(Remark::MarathonWithoutPrincipal);
    }
}

/// Keeps a plan without steps from saying "no changes" while agents lack a feature. The run that adds `[tasks]` has steps, and
/// succeeds, since the new image and the upgrade follow that run.
pub(super) fn add_drift(plan: &mut Plan) {
    let lacking = plan.remarks.iter().filter_map(|remark| match remark {
        Remark::OtherTaskFeatures { wanted, present, agents, .. }
            if wanted.limits && !present.limits || wanted.docker && !present.docker =>
        {
            Some(agents)
        }
        _ => None,
    });
    let lacking = Vec::from_iter(lacking.flatten().cloned());
    if plan.steps.is_empty() && !lacking.is_empty() {
        plan.add_unresolved(
            format!("the image of {}", join_first_few(&lacking)),
            "it lacks a part of [tasks]",
        );
    }
}
