//! A plan: steps, their order, and the obstacles. Plans are shown before anything is changed.

mod choice;
pub(crate) mod document;
mod drift;
mod graph;
mod machine_difference;
mod obstacles;
mod remark;
mod remark_list;
mod team_remark;
mod text;

use std::{collections::BTreeMap, fmt, net::Ipv4Addr};

use mesostack_config::Node;
use mesostack_messages::counted;
use mesostack_node::RoleChange;
use serde::Serialize;

use crate::{
    desired::Desired,
    moves::{InstanceLoss, LossCause},
    state::{Observed, VolumeLoss},
    steps::{Action, Destroy, Discard, Phase, Sign},
    storage::lost_disks::LostDisk,
};

pub use self::choice::OpenChoice;
pub use self::drift::Drift;
pub use self::machine_difference::MachineDifference;
pub use self::remark::{ONLY_PRIMARY_STORAGE, OUTDATED_EXPORTS};
pub(crate) use self::{
    drift::DriftEntry,
    machine_difference::{DifferenceKind, PropertyChange},
    obstacles::ObstacleEntry,
    remark::{MemoryProblem, Remark, UpgradeAdvice, features_text},
    team_remark::TeamRemark,
};

/// A graph of steps from the observed cluster to the wanted one. Only this crate makes and edits plans.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// The cluster's name.
    pub(crate) cluster: String,
    /// The cluster's public address, if it has one already.
    pub(crate) public_address: Option<Ipv4Addr>,
    /// The steps. Each depends only on earlier ones.
    pub(crate) steps: Vec<Step>,
    /// Differences from the file that the plan leaves as they are.
    pub(crate) drift: Vec<DriftEntry>,
    /// Problems that have to be solved first. While there is one, nothing is changed.
    pub(crate) obstacles: Vec<ObstacleEntry>,
    /// Conditions about which the user has to decide. They prevent no step.
    pub(crate) open_choices: Vec<OpenChoice>,
    /// Remarks that do not prevent the plan, such as information that could not be read.
    pub(crate) remarks: Vec<Remark>,
    /// Sum of the new virtual machines' sizes, if there are any.
    pub(crate) resources: Option<Resources>,
    /// The most agents that the steps replace at the same time. Only an upgrade has such steps.
    pub(crate) replacements: usize,
    /// The persistent volumes that the steps destroy. The inspection finds them.
    pub(crate) volume_loss: VolumeLoss,
    /// The change of Marathon's role. The inspection finds it.
    pub(crate) role_change: Option<RoleChange>,
    /// The effects of agents that leave on applications. The inspection finds them.
    pub(crate) service: ServiceEffects,
    /// The names that adopted machines and substitutes have in the cloud, by the host names of their nodes.
    pub(crate) names_in_cloud: BTreeMap<String, String>,
}

/// Virtual machines, and what they take together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Resources {
    pub machines: u64,
    pub processors: u64,
    pub memory_mib: u64,
    /// Root disks. 0 if the sizes of offerings and image are unknown.
    pub disk_gib: u64,
}

impl fmt::Display for Resources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { machines, processors, memory_mib, disk_gib } = self;
        let memory = if memory_mib % 1024 == 0 {
            format!("{} GiB", memory_mib / 1024)
        } else {
            format!("{memory_mib} MiB")
        };
        let machines = counted(machines, "new virtual machine");
        let processors = counted(processors, "processor");
        write!(f, "{machines}: {processors}, {memory} of memory")?;
        if *disk_gib > 0 { write!(f, ", {disk_gib} GiB of disk") } else { Ok(()) }
    }
}

/// A step of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// The step's kind and data.
    pub action: Action,
    /// Earlier steps that have to succeed.
    pub after: Vec<usize>,
    /// Earlier steps that have to end, with success or without.
    pub once_over: Vec<usize>,
    /// The reason, if it is not obvious.
    pub reason: Option<String>,
}

impl Step {
    /// Returns the line that a plan shows, with the reason. See [`Action::line`].
    pub fn line(&self) -> Option<(Sign, String)> {
        let (sign, text) = self.line_without_reason()?;
        match &self.reason {
            Some(reason) => Some((sign, format!("{text}, since {reason}"))),
            None => Some((sign, text)),
        }
    }

    fn line_without_reason(&self) -> Option<(Sign, String)> {
        match &self.action {
            Action::DeleteNetwork(deletion) if deletion.leaves_network => Some(deletion.line_if_left()),
            action => action.line(),
        }
    }
}

/// The effects of agents that leave.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ServiceEffects {
    /// Applications that run with fewer instances for a while.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub instance_losses: Vec<InstanceLoss>,
    /// Agents that are created before the steps, and removed after them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub extra_agents: Vec<Node>,
}

impl fmt::Display for ServiceEffects {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for agent in &self.extra_agents {
            writeln!(
                f,
                "  + extra agent {}, which takes tasks meanwhile and is removed at the end",
                agent.name()
            )?;
        }
        for loss in &self.instance_losses {
            let advice =
                if loss.cause == LossCause::NoRoom { "; --surge adds an agent meanwhile" } else { "" };
            writeln!(f, "  ! {loss}{advice}")?;
        }
        Ok(())
    }
}

/// The number of resources that a plan adds, changes and removes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Totals {
    /// Resources that are added.
    pub add: usize,
    /// Resources that are changed.
    pub change: usize,
    /// Resources that are removed.
    pub remove: usize,
}

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to add, {} to change, {} to remove", self.add, self.change, self.remove)
    }
}

impl Plan {
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Returns the steps. Each depends only on earlier ones.
    pub fn steps(&self) -> &[Step] {
        &self.steps
    }

    pub fn open_choices(&self) -> &[OpenChoice] {
        &self.open_choices
    }

    /// Returns true if the cluster still differs from the file after the steps.
    pub fn leaves_differences(&self) -> bool {
        self.unresolved_drift().next().is_some() || !self.open_choices.is_empty()
    }

    pub fn volume_loss(&self) -> &VolumeLoss {
        &self.volume_loss
    }

    pub fn service(&self) -> &ServiceEffects {
        &self.service
    }

    /// Returns the names that adopted machines and substitutes have in the cloud, by the host names of their nodes.
    pub fn names_in_cloud(&self) -> &BTreeMap<String, String> {
        &self.names_in_cloud
    }

    /// Returns whether the plan has no steps.
    pub fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// Returns the lines that a plan shows, in the order of the steps.
    pub fn lines(&self) -> Vec<(Sign, String)> {
        self.steps.iter().filter_map(|step| self.line(step)).collect()
    }

    /// Returns the line of a step. A machine that is removed also has its name in the cloud, if that is another one.
    pub(super) fn line(&self, step: &Step) -> Option<(Sign, String)> {
        let mut shown = step.clone();
        if let Action::Discard(Discard { host_name, .. }) | Action::Destroy(Destroy { host_name, .. }) =
            &mut shown.action
            && let Some(name_in_cloud) = self.names_in_cloud.get(host_name)
        {
            *host_name = format!("{name_in_cloud} of node {host_name}");
        }
        shown.line()
    }

    /// Returns the lines about Marathon's role, its applications and persistent volumes.
    pub fn effects(&self) -> String {
        let role = self.role_change.as_ref().map(|change| format!("  ~ {change}\n")).unwrap_or_default();
        format!("{role}{}{}", self.service, self.volume_loss)
    }

    /// Counts the resources that are added, changed and removed.
    pub fn totals(&self) -> Totals {
        let lines = self.lines();
        let count = |wanted: Sign| lines.iter().filter(|(sign, _)| *sign == wanted).count();
        Totals { add: count(Sign::Add), change: count(Sign::Change), remove: count(Sign::Remove) }
    }

    /// Counts the steps of a phase.
    pub(crate) fn step_count(&self, phase: Phase) -> usize {
        self.steps.iter().filter(|step| step.action.phase() == phase).count()
    }

    /// Returns true if the plan removes or replaces a rule or an ACL list that can have let operators in, in any kind of network.
    pub fn closes_ports(&self) -> bool {
        self.steps.iter().any(|step| match &step.action {
            Action::ClosePorts(_)
            | Action::RefuseSources(_)
            | Action::DeletePortForwardingRule(_)
            | Action::RemoveRule(_) => true,
            Action::CreateLoadBalancerRule(step) => step.replaces.is_some(),
            Action::ProvideAclList(step) => step.tier.is_some(),
            _ => false,
        })
    }

    /// Returns true if the nodes' own firewalls admit fewer sources after this plan.
    pub fn narrows_firewalls_of_nodes(&self) -> bool {
        self.steps.iter().any(|step| matches!(step.action, Action::RefuseSources(_)))
    }

    /// Returns true if the nodes refuse the key in use after this plan.
    pub fn removes_key_in_use(&self, desired: &Desired, observed: &Observed) -> bool {
        self.steps.iter().any(|step| matches!(step.action, Action::AdmitOperators(_)))
            && desired.lacks_key_in_use(observed)
    }

    /// Returns true if the plan has steps on nodes, which [`Self::infrastructure_only`] leaves out.
    pub fn has_steps_on_nodes(&self) -> bool {
        self.steps.iter().any(|step| step.action.phase() == Phase::Nodes)
    }

    /// Returns the plan without the steps on nodes, and without the steps that wait for them.
    #[must_use]
    pub fn infrastructure_only(self) -> Self {
        // `places` has the new index of each step that is kept.
        let mut steps = Vec::new();
        let mut places = Vec::<Option<usize>>::new();
        for step in self.steps {
            let moved = |earlier: &[usize]| earlier.iter().map(|at| places[*at]).collect::<Option<Vec<_>>>();
            if step.action.phase() != Phase::Nodes
                && let Some(after) = moved(&step.after)
                && let Some(once_over) = moved(&step.once_over)
            {
                places.push(Some(steps.len()));
                steps.push(Step { after, once_over, ..step });
            } else {
                places.push(None);
            }
        }
        Self { steps, role_change: None, ..self }
    }

    pub(crate) fn add(
        &mut self,
        action: impl Into<Action>,
        after: impl IntoIterator<Item = usize>,
        once_over: impl IntoIterator<Item = usize>,
    ) -> usize {
        let after = after.into_iter().collect();
        let once_over = once_over.into_iter().collect();
        self.steps.push(Step { action: action.into(), after, once_over, reason: None });
        self.steps.len() - 1
    }

    /// Adds the applications that had volumes to each entry on one of these disks.
    pub(crate) fn add_applications(&mut self, lost_disks: &[LostDisk]) {
        for entry in &mut self.obstacles {
            if let ObstacleEntry::LostDisk { loss, .. } = entry {
                loss.add_applications(lost_disks);
            }
        }
        for entry in &mut self.drift {
            if let DriftEntry::LostDisk { loss, .. } = entry {
                loss.add_applications(lost_disks);
            }
        }
        for remark in &mut self.remarks {
            if let Remark::NewMachine { difference } = remark {
                difference.add_applications(lost_disks);
            }
        }
    }

    /// Sets the reason for a step.
    pub(crate) fn set_reason(&mut self, step: usize, why: Option<String>) {
        self.steps[step].reason = why;
    }
}
