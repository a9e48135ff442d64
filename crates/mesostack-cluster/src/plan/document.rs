//! A plan as a JSON document: the output of `plan --json`, described in docs/formats.md.
//!
//! Within a version, fields keep their names and meanings, and new ones may be added. Texts for readers (`text`,
//! `what`, `note`, `message`) may change at any time.

use std::net::Ipv4Addr;

use mesostack_node::RoleChange;
use serde::{Serialize, Serializer};

use crate::{
    plan::{Drift, OpenChoice, Plan, Resources, ServiceEffects, Totals},
    state::{Obstacle, VolumeLoss},
    steps::{Action, Sign},
};

/// The version of the document.
pub const VERSION: u32 = 1;

#[derive(Serialize)]
struct Document<'a> {
    version: u32,
    cluster: &'a str,
    public_address: Option<Ipv4Addr>,
    summary: Totals,
    steps: Vec<StepDocument<'a>>,
    drift: &'a [Drift],
    obstacles: &'a [Obstacle],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    open_choices: &'a [OpenChoice],
    remarks: &'a [String],
    resources: Option<Resources>,
    #[serde(flatten)]
    volume_loss: &'a VolumeLoss,
    #[serde(skip_serializing_if = "Option::is_none")]
    role_change: Option<&'a RoleChange>,
    #[serde(flatten)]
    service: &'a ServiceEffects,
}

#[derive(Serialize)]
struct StepDocument<'a> {
    name: String,
    phase: &'static str,
    sign: Option<Sign>,
    text: Option<String>,
    why: Option<&'a str>,
    after: &'a [usize],
    once_over: &'a [usize],
    action: &'a Action,
}

impl Serialize for Plan {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let steps = self.steps.iter().map(|step| {
            let (sign, text) = self.line(step).unzip();
            StepDocument {
                name: step.action.name(),
                phase: step.action.phase().name(),
                sign,
                text,
                why: step.reason.as_deref().or_else(|| step.action.reason()),
                after: &step.after,
                once_over: &step.once_over,
                action: &step.action,
            }
        });
        let document = Document {
            version: VERSION,
            cluster: &self.cluster,
            public_address: self.public_address,
            summary: self.totals(),
            steps: steps.collect(),
            drift: &self.drift(),
            obstacles: &self.obstacles(),
            open_choices: &self.open_choices,
            remarks: &self.remarks(),
            resources: self.resources,
            volume_loss: &self.volume_loss,
            role_change: self.role_change.as_ref(),
            service: &self.service,
        };
        document.serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_json_snapshot;

    use crate::{planner::plan, test_model::*};

    #[test]
    fn the_document_of_a_first_plan() {
        let desired = desired(1, 1);
        assert_json_snapshot!(plan(&desired, &empty_zone(&desired)));
    }

    #[test]
    fn the_document_tells_drift_and_obstacles() {
        let desired = desired(1, 1);
        let mut observed = complete_cluster(&desired);
        observed.machines[1].offering = named("t1.large");
        observed.egress_rules.push(unmanaged_egress_rule());
        observed.load_balancer_rules[0].private_port = 1;
        assert_json_snapshot!(plan(&desired, &observed));
    }
}
