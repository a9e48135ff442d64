//! The removals that the user has confirmed. A command that plans again removes nothing else.

use std::collections::BTreeSet;

use mesostack_cluster::{Action, Desired, Observed, Plan, Sign, SnapshotOrigin, VolumeLoss};
use mesostack_config::NodeName;
use mesostack_messages::UserError;

use super::Planned;

/// The removals that the user has confirmed.
#[derive(Debug, Default)]
pub(super) struct Consent {
    /// The removals of the confirmed plan. See [`removal`].
    removals: BTreeSet<String>,
    /// Host names of the nodes that may lose whichever machine they have.
    nodes: BTreeSet<String>,
    /// The names of the snapshots that the confirmed plan takes for a restore, and that the restore may delete again.
    extra_snapshots: BTreeSet<String>,
    /// The public SSH ports of the extra agents.
    extra_ports: Vec<u16>,
    /// The persistent volumes that may be destroyed. The steps check them.
    pub(super) volume_loss: VolumeLoss,
}

impl Consent {
    /// Returns the consent to a plan. It includes the machines that the command creates, such as those of extra agents.
    pub(super) fn to(plan: &Plan) -> Self {
        let actions = || plan.steps().iter().map(|step| &step.action);
        let created = actions().filter(|action| action.creates_machine());
        let extra_agents = plan.service().extra_agents.iter();
        let consent = Self {
            removals: actions().filter_map(removal).collect(),
            nodes: created.filter_map(Action::host_name).map(str::to_owned).collect(),
            extra_snapshots: actions().filter_map(extra_snapshot).collect(),
            extra_ports: extra_agents.clone().filter_map(|agent| agent.ssh_port).collect(),
            volume_loss: plan.volume_loss().clone(),
        };
        consent.and_machines_of(plan.cluster(), extra_agents.map(NodeName::from))
    }

    /// Adds nodes whose machines later plans replace.
    pub(super) fn and_machines_of(
        mut self,
        cluster: &str,
        nodes: impl IntoIterator<Item = NodeName>,
    ) -> Self {
        self.nodes.extend(nodes.into_iter().map(|node| node.host_name(cluster)));
        self
    }

    /// Checks that a plan removes only what the user has confirmed.
    pub(super) fn check(&self, Planned { desired, observed, plan, .. }: &Planned) -> Result<(), UserError> {
        let refused = plan.steps().iter().filter(|step| !self.allows(desired, observed, &step.action));
        let lines = refused.filter_map(|step| step.line()).map(|(_, line)| format!("\n  - {line}"));
        let lines = lines.collect::<String>();
        if lines.is_empty() {
            return Ok(());
        }
        Err(UserError::new(
            format!("the command has stopped, since it would now remove what you have not confirmed:{lines}"),
            "the cloud has changed since the confirmation. Run the command again, and check what it shows",
        ))
    }

    fn allows(&self, desired: &Desired, observed: &Observed, action: &Action) -> bool {
        if removal(action).is_none_or(|removal| self.removals.contains(&removal)) {
            return true;
        }
        match action {
            Action::Discard(_) | Action::Destroy(_) => {
                action.host_name().is_some_and(|name| self.nodes.contains(name))
            }
            Action::ClosePorts(step) => {
                let rule = observed.firewall_rules.iter().find(|rule| rule.id == step.rule);
                let Some(open) = rule.and_then(|rule| rule.open_ports.as_ref()) else { return false };
                // The agents have one range of ports. So the command has also opened the unused ports below those of extra agents.
                let last_used = desired.agents(observed).iter().filter_map(|agent| agent.ssh_port).max();
                let is_above_agents = last_used.is_some_and(|last| last < open.first);
                self.extra_ports
                    .iter()
                    .any(|port| open.first <= *port && (*port <= open.last || is_above_agents))
            }
            // These resources are the cluster's own, hold no data, and become obsolete when machines are replaced.
            Action::RemoveNodeTags(_)
            | Action::DeletePortForwardingRule(_)
            | Action::DeleteKeyPair(_)
            | Action::DeleteAffinityGroup(_) => !self.nodes.is_empty(),
            Action::DeleteSnapshot(step) => self.extra_snapshots.contains(&step.snapshot.name),
            // This disk has only a copy of a snapshot.
            Action::DeleteTemporaryDisk(_) => true,
            // A repeated API call has created this network, and no machine is in it.
            Action::DeleteNetwork(step) => observed.duplicate_networks.contains(&step.network),
            _ => false,
        }
    }
}

/// Returns the name of the snapshot that a step takes for a restore.
fn extra_snapshot(action: &Action) -> Option<String> {
    match action {
        Action::TakeSnapshot(step) if step.origin == SnapshotOrigin::Restore => Some(step.snapshot.clone()),
        _ => None,
    }
}

/// Returns a text that identifies a removal in all plans. Returns `None` for a step that removes nothing.
fn removal(action: &Action) -> Option<String> {
    match action {
        // The step's name has only the machine's name, which a later machine can have too.
        Action::Discard(step) => Some(step.machine.to_string()),
        _ => action.line().filter(|(sign, _)| *sign == Sign::Remove).map(|_| action.name()),
    }
}
