//! The released view of a plan. Its remarks, drift and obstacles are texts.

use std::{collections::BTreeMap, fmt, net::Ipv4Addr};

use mesostack_messages::events::GraphStep;
use mesostack_node::RoleChange;
use serde::{Serialize, Serializer};

use super::Desired;
use crate::{
    plan::{
        Drift, DriftEntry, NEW_MACHINE, ObstacleEntry, Plan as LivePlan, RUNNING_JOBS, Remark, Resources,
        ServiceEffects, Step, Totals,
    },
    planner::add_destroy_protection,
    state::{Observed, Obstacle, RuleLabel, VolumeLoss},
    steps::{Action, Sign},
    storage::retention::CleanUp,
};

/// The view of [`LivePlan`], which describes the fields and the methods.
#[deprecated = "mesostack uses `plan::Plan`"]
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    pub cluster: String,
    pub public_address: Option<Ipv4Addr>,
    pub steps: Vec<Step>,
    pub drift: Vec<Drift>,
    pub obstacles: Vec<Obstacle>,
    pub remarks: Vec<String>,
    pub resources: Option<Resources>,
    pub replacements: usize,
    pub volume_loss: VolumeLoss,
    pub role_change: Option<RoleChange>,
    pub service: ServiceEffects,
    pub names_in_cloud: BTreeMap<String, String>,
}

/// The knowledge which entries of a plan are rules. Without it, [`Plan::text`] has a line for each rule.
#[deprecated = "the entries of `plan::Plan` have their subjects"]
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct Subjects {
    knows_rules: bool,
}

impl Subjects {
    /// Returns the subjects with which [`Plan::text`] finds the kinds of rules by the start of their descriptions.
    pub fn from_descriptions(_plan: &Plan) -> Self {
        Self { knows_rules: true }
    }
}

impl From<LivePlan> for Plan {
    fn from(live: LivePlan) -> Self {
        let drift = live.drift();
        let obstacles = live.obstacles();
        let remarks = live.remarks();
        let LivePlan {
            cluster,
            public_address,
            steps,
            resources,
            replacements,
            volume_loss,
            role_change,
            service,
            names_in_cloud,
            ..
        } = live;
        Self {
            cluster,
            public_address,
            steps,
            drift,
            obstacles,
            remarks,
            resources,
            replacements,
            volume_loss,
            role_change,
            service,
            names_in_cloud,
        }
    }
}

impl From<&Plan> for LivePlan {
    fn from(view: &Plan) -> Self {
        let Plan {
            cluster,
            public_address,
            steps,
            drift,
            obstacles,
            remarks,
            resources,
            replacements,
            volume_loss,
            role_change,
            service,
            names_in_cloud,
        } = view.clone();
        let drift = drift.into_iter().map(drift_entry).collect();
        let obstacles = obstacles.into_iter().map(ObstacleEntry::Other).collect();
        let remarks = remarks.into_iter().map(Remark::Worded).collect();
        Self {
            cluster,
            public_address,
            steps,
            drift,
            obstacles,
            remarks,
            resources,
            replacements,
            volume_loss,
            role_change,
            service,
            names_in_cloud,
        }
    }
}

/// Finds the kind of a rule by the start of its description.
fn drift_entry(drift: Drift) -> DriftEntry {
    match RuleLabel::ALL.into_iter().find(|label| drift.what.starts_with(&label.describe(""))) {
        Some(label) => DriftEntry::Rule { label, drift },
        None => DriftEntry::Other(drift),
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.live().fmt(f)
    }
}

impl Serialize for Plan {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.live().serialize(serializer)
    }
}

impl Plan {
    pub(super) fn live(&self) -> LivePlan {
        self.into()
    }

    /// Converts the plan, lets `change` edit the live plan, and converts it back.
    pub(super) fn edit(&mut self, change: impl FnOnce(&mut LivePlan)) {
        let mut live = self.live();
        change(&mut live);
        *self = live.into();
    }

    /// Returns the text for people.
    pub fn text(&self, subjects: &Subjects) -> String {
        let mut live = self.live();
        if !subjects.knows_rules {
            live.drift = self.drift.iter().cloned().map(DriftEntry::Other).collect();
        }
        live.to_string()
    }

    /// Returns the remarks on how new machines differ from present machines.
    pub fn machine_differences(&self) -> Vec<String> {
        self.remarks.iter().filter(|remark| remark.starts_with(NEW_MACHINE)).cloned().collect()
    }

    /// Returns the remark on running jobs.
    pub fn remark_on_jobs(&self) -> Option<String> {
        self.remarks.iter().find(|remark| remark.starts_with(RUNNING_JOBS)).cloned()
    }

    pub fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    pub fn unresolved_drift(&self) -> impl Iterator<Item = &Drift> {
        self.drift.iter().filter(|drift| drift.holds_up)
    }

    pub fn last_actions(&self) -> impl Iterator<Item = &Action> {
        Step::last_actions(&self.steps)
    }

    #[must_use]
    pub fn infrastructure_only(self) -> Self {
        self.live().infrastructure_only().into()
    }

    pub fn removes_key_in_use(&self, desired: &Desired, observed: &Observed) -> bool {
        self.live().removes_key_in_use(&desired.into(), observed)
    }

    pub fn last_copies(&self, observed: &Observed) -> Vec<String> {
        self.live().last_copies(observed)
    }

    pub fn lines(&self) -> Vec<(Sign, String)> {
        self.live().lines()
    }

    pub fn effects(&self) -> String {
        self.live().effects()
    }

    pub fn totals(&self) -> Totals {
        self.live().totals()
    }

    pub fn closes_ports(&self) -> bool {
        self.live().closes_ports()
    }

    pub fn has_steps_on_nodes(&self) -> bool {
        self.live().has_steps_on_nodes()
    }

    pub fn creates_master(&self) -> bool {
        self.live().creates_master()
    }

    pub fn needs_key(&self) -> bool {
        self.live().needs_key()
    }

    pub fn graph(&self) -> Vec<GraphStep> {
        self.live().graph()
    }

    pub fn dot(&self) -> String {
        self.live().dot()
    }

    pub fn svg(&self) -> String {
        self.live().svg()
    }

    /// Adds the step that turns `cluster.prevent_destroy` on or off as the file says.
    pub fn apply_prevent_destroy(&mut self, desired: &Desired, observed: &Observed) {
        self.edit(|plan| add_destroy_protection(&desired.into(), observed, plan));
    }

    pub fn delete_snapshots(&mut self, desired: &Desired, observed: &Observed, clean_up: CleanUp) {
        self.edit(|plan| plan.delete_snapshots(&desired.into(), observed, clean_up));
    }

    pub fn describe_without_expunge(&mut self, observed: &Observed) {
        self.edit(|plan| plan.describe_without_expunge(observed));
    }

    pub fn remark_on_kept_snapshots(&mut self, observed: &Observed) {
        self.edit(|plan| plan.remark_on_kept_snapshots(observed));
    }

    pub fn remove_surge_advice(&mut self) {
        self.edit(LivePlan::remove_surge_advice);
    }
}
