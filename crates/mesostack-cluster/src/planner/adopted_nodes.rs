//! Nodes that others set up, in an adopted cluster. A plan leaves them as they are, and says so.

use super::{
    ensemble::EnsembleState,
    replacement_advice::{checked, refusal},
};
use crate::{
    desired::{Desired, WantedMachine, adopted},
    plan::Plan,
    state::{MachineState, Observed, Obstacle, VirtualMachine},
};

/// Note for a rule that leads to the user interface of a master that others set up.
pub(super) const INTERFACE_NOTE: &str =
    "leads to masters without a gateway; kept until those masters are replaced";

/// Lists the nodes that others set up, with their machines.
pub(super) fn nodes<'a>(
    desired: &'a Desired,
    observed: &'a Observed,
) -> impl Iterator<Item = (&'a WantedMachine, &'a VirtualMachine)> {
    let machines = desired.machines.iter();
    machines.filter_map(|wanted| Some((wanted, adopted::machine(desired, observed, &wanted.node)?)))
}

/// Refuses more masters while others' configurations are unknown: every master has to know the new ones.
pub(super) fn check(
    desired: &Desired,
    observed: &Observed,
    ensemble_state: &EnsembleState,
    obstacles: &mut Vec<Obstacle>,
) {
    let masters = nodes(desired, observed).filter(|(wanted, _)| wanted.is_master());
    let masters = masters.map(|(wanted, _)| wanted.node.name()).collect::<Vec<_>>();
    if !masters.is_empty() && ensemble_state.grows(desired.spec.cluster.masters) {
        obstacles.push(
            AdoptedNodeObstacle::MoreMasters { adopted: masters, present: ensemble_state.masters }.into(),
        );
    }
}

/// Reports the nodes that others set up.
pub(super) fn describe(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let (stopped, running): (Vec<_>, Vec<_>) =
        nodes(desired, observed).partition(|(_, machine)| machine.state == MachineState::Stopped);
    for (wanted, _) in stopped {
        let node = wanted.node.name();
        let advice = checked(desired, observed, &[wanted], &format!("or run `mesostack replace {node}`"));
        let note = format!("set up by other means, so not started; start it in the cloud; {advice}");
        plan.add_changed(format!("{node} is stopped"), note);
    }
    let refusals =
        running.into_iter().map(|(wanted, _)| (wanted.node.name(), refusal(desired, observed, &[wanted])));
    let refusals = refusals.collect::<Vec<_>>();
    for same in refusals.chunk_by(|(_, refusal), (_, other)| refusal == other) {
        let advice = match same {
            [(_, Some(refusal)), ..] => refusal.to_string(),
            [(node, None)] => {
                format!("after `mesostack replace {node}`, mesostack manages the node")
            }
            _ => "after `mesostack replace NODE`, mesostack manages that node".to_owned(),
        };
        let names = same.iter().map(|(node, _)| node.as_str()).collect::<Vec<_>>();
        plan.add_changed(names.join(", "), format!("set up by other means, so not changed; {advice}"));
    }
}

/// Returns true if masters that others set up are reached by this port, which is one for a user interface.
pub(super) fn serves_interface(desired: &Desired, observed: &Observed, port: u16) -> bool {
    [mesostack_config::MESOS_PORT, mesostack_config::MARATHON_PORT].contains(&port)
        && nodes(desired, observed).any(|(wanted, _)| wanted.is_master())
}

fn were(names: &[String]) -> String {
    let verb = if names.len() == 1 { "was" } else { "were" };
    format!("{} {verb}", names.join(", "))
}

/// A change that nodes of others prevent.
#[derive(Debug, thiserror::Error)]
enum AdoptedNodeObstacle {
    #[error(
        "{} set up by other means: masters can be added only when mesostack has set up all existing ones",
        were(.adopted)
    )]
    MoreMasters { adopted: Vec<String>, present: u16 },
}

impl From<AdoptedNodeObstacle> for Obstacle {
    fn from(obstacle: AdoptedNodeObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            AdoptedNodeObstacle::MoreMasters { present, .. } => Self::new("cluster.masters", message)
                .with_help(format!(
                    "set `masters = {present}`: `mesostack plan` then shows how to replace those masters, or \
                 what prevents their replacement"
                )),
        }
    }
}
