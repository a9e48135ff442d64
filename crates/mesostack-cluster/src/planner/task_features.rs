//! Differences between `[tasks]` and the images of the agents. An agent has limits and Docker if its image has them.

use std::collections::BTreeMap;

use mesostack_config::TaskFeatures;

use super::machines::MachineChanges;
use crate::{desired::Desired, state::Observed};

/// Describes the agents whose image has other features than the file, now or after this plan.
pub(super) fn remarks(desired: &Desired, observed: &Observed, machines: &MachineChanges<'_>) -> Vec<String> {
    let wanted = desired.spec.tasks.as_ref().map(|tasks| tasks.features()).unwrap_or_default();
    let catalogue = &observed.catalogue;
    let newest = catalogue.template.as_ref().and_then(|template| catalogue.task_features.get(&template.id));
    let mut agents = BTreeMap::<&str, Vec<String>>::new();
    for agent in desired.machines.iter().filter(|machine| !machine.is_master()) {
        let has = match observed.machine(&agent.host_name).filter(|_| !machines.destroys(&agent.host_name)) {
            Some(machine) => catalogue.task_features.get(&machine.template.id),
            None => newest,
        };
        if let Some(has) = has.filter(|has| **has != wanted) {
            agents.entry(describe(*has)).or_default().push(agent.node.name());
        }
    }
    // Fewer than three masters cannot be replaced.
    let only = if desired.spec.cluster.masters < 3 { " --only agents" } else { "" };
    let commands = if newest == Some(&wanted) {
        format!("`mesostack upgrade{only}` replaces the nodes")
    } else {
        format!("`mesostack image build` and then `mesostack upgrade{only}` replace the nodes")
    };
    let remark = |(has, agents): (&str, Vec<String>)| {
        let agents = if agents.len() > 5 { format!("{} agents", agents.len()) } else { agents.join(", ") };
        format!(
            "the file asks for {}, but the image of {agents} has {has}. {commands} one after another, and their tasks \
             restart on other agents",
            describe(wanted)
        )
    };
    agents.into_iter().map(remark).chain(without_principal(desired, observed)).collect()
}

/// Says that persistent volumes don't work. Marathon reserves only with a principal, and Mesos never lets it get one later.
fn without_principal(desired: &Desired, observed: &Observed) -> Option<String> {
    let has_own = desired.spec.program_flags.marathon.text("mesos_authentication_principal").is_some();
    let has_principal =
        has_own || desired.protection(observed).is_some_and(|protection| protection.frameworks);
    (desired.spec.tasks.is_some() && !has_principal).then(|| {
        "persistent volumes don't work in this cluster: Marathon has no principal, and can get one only before its first \
         start, from `security.authentication` or `marathon.mesos_authentication_principal`"
            .to_owned()
    })
}

fn describe(features: TaskFeatures) -> &'static str {
    match (features.limits, features.docker) {
        (true, true) => "limits and Docker",
        (true, false) => "limits without Docker",
        (false, true) => "Docker without limits",
        (false, false) => "neither limits nor Docker",
    }
}
