//! The steps in which the plans of two versions of mesostack may differ, for the same file and the same cloud.
//!
//! A later version writes other tags, and has other files for the nodes. Every other step has to be in both plans.

use std::collections::BTreeSet;

use mesostack_config::Ingress;
use serde_json::Value;

use super::SavedPlan;
use crate::steps::{
    AdmitOperators, CloseFirewalls, CreateLoadBalancerRule, PublishPeers, RepairRecord, RollOut, SetUp,
    SpreadInstances, StepKind, WriteHosts,
};

/// The comparison of two plans that were made from the same settings and resources.
pub(super) struct Updates<'a> {
    /// The nodes that the saved plan sets up, and the nodes that the current plan sets up.
    set_up_then: BTreeSet<&'a str>,
    set_up_now: BTreeSet<&'a str>,
    reinstalled: &'a BTreeSet<String>,
}

impl<'a> Updates<'a> {
    pub(super) fn between(then: &'a SavedPlan, now: &'a SavedPlan) -> Self {
        let set_up = |plan: &'a SavedPlan| plan.steps().flat_map(nodes_set_up_by).collect();
        Self { set_up_then: set_up(then), set_up_now: set_up(now), reinstalled: &now.reinstalled }
    }

    /// Returns true if a step of the current plan may be missing in the saved plan, or may have other data there.
    pub(super) fn may_add(&self, step: &Value, saved: Option<&Value>) -> bool {
        let action = &step["action"];
        let has_saved_lists = |fields: [&str; 2]| {
            fields.into_iter().all(|field| match saved {
                Some(saved) => saved["action"][field] == action[field],
                None => action[field].as_array().is_some_and(Vec::is_empty),
            })
        };
        match action["kind"].as_str().unwrap_or_default() {
            SetUp::KIND | RollOut::KIND => {
                let is_expected =
                    |node: &str| self.set_up_then.contains(node) || !self.reinstalled.contains(node);
                nodes_set_up_by(step).all(is_expected) && saved.is_none_or(|saved| self.may_drop(saved))
            }
            RepairRecord::KIND => has_saved_lists(["deleted", "data_disks"]),
            AdmitOperators::KIND => has_saved_lists(["added", "removed"]),
            CreateLoadBalancerRule::KIND => saved.and_then(with_client_addresses).as_ref() == Some(action),
            // These steps follow the set-up or the removal of a node.
            CloseFirewalls::KIND | PublishPeers::KIND | WriteHosts::KIND | SpreadInstances::KIND => true,
            _ => is_bookkeeping(step),
        }
    }

    /// Returns true if a step of the saved plan may be missing in the current plan.
    pub(super) fn may_drop(&self, step: &Value) -> bool {
        match step["action"]["kind"].as_str().unwrap_or_default() {
            // The name of the masters' step depends on their number.
            SetUp::KIND | RollOut::KIND => nodes_set_up_by(step).all(|node| self.set_up_now.contains(node)),
            _ => is_bookkeeping(step),
        }
    }
}

/// Returns true for a step without a line in the plan: it writes tags, waits, or completes a step that has a line.
pub(super) fn is_bookkeeping(step: &Value) -> bool {
    step.get("sign").is_some_and(Value::is_null)
}

/// Returns the data of a new rule of the ingress, with the private port that versions after a88e1dd choose by default.
fn with_client_addresses(step: &Value) -> Option<Value> {
    let mut action = step["action"].clone();
    let public_port = u16::try_from(action["public_port"].as_u64()?).ok()?;
    action["private_port"] = Ingress::private_port(public_port, true).into();
    Some(action)
}

fn nodes_set_up_by(step: &Value) -> impl Iterator<Item = &str> {
    let action = &step["action"];
    let sets_up = action["kind"] == SetUp::KIND || action["kind"] == RollOut::KIND;
    let names = action["host_names"].as_array().into_iter().flatten().chain([&action["host_name"]]);
    names.filter(move |_| sets_up).filter_map(Value::as_str)
}
