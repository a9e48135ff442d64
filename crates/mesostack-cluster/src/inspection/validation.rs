//! Checks a file against the cloud.

use cloudstack::Client;

use crate::{
    desired::Desired,
    discovery::{Error, ValidationReading, read_for_validation},
    plan::Remark,
    planner::{self, limits},
    state::{Observed, Obstacle},
};

/// Result of checking a file against the cloud.
#[derive(Clone, Debug, Default)]
pub struct Validation {
    /// Names that the cloud does not have, and everything else that an apply would refuse.
    pub problems: Vec<Obstacle>,
    /// Remarks that do not prevent an apply.
    pub remarks: Vec<String>,
    /// The existing cluster.
    pub observed: Observed,
}

/// Checks everything that an apply needs, in up to 14 calls that change nothing.
///
/// # Errors
/// The API keys are rejected, or a list call fails.
pub async fn validate(client: &Client, desired: &Desired) -> Result<Validation, Error> {
    let desired = &desired.with_ranges_of_file();
    let ValidationReading { mut observed, catalogue, remarks_on_names } =
        read_for_validation(client, desired).await?;
    let plan = planner::plan(desired, &observed);
    let remains = plan.unresolved_drift().map(|drift| drift.to_string());
    let mut remarks = plan.remarks().into_iter().chain(remains).chain(remarks_on_names).collect::<Vec<_>>();
    if !desired.spec.agent_ranges.is_empty() {
        observed.read_limits(client).await?;
        remarks.extend(limits_below_maximum(desired, &observed));
    }
    let needs = limits::Needs::for_image_build(&catalogue);
    let mut problems = catalogue.problems;
    limits::check(&needs, observed.known_allowance(), &mut problems);
    for obstacle in plan.obstacles() {
        let is_same =
            |problem: &Obstacle| problem.path == obstacle.path && problem.message == obstacle.message;
        if !problems.iter().any(is_same) {
            problems.push(obstacle);
        }
    }
    Ok(Validation { problems, remarks, observed })
}

/// Describes the limits that the cluster would exceed with the most agents that the file allows.
fn limits_below_maximum(desired: &Desired, observed: &Observed) -> Vec<String> {
    let mut largest = desired.clone();
    for range in largest.spec.agent_ranges.values_mut() {
        range.min = range.max;
    }
    let exceeded = limits::of_command(&largest, observed, &[], &[], true);
    exceeded.into_iter().map(|limit| Remark::LimitBelowMaxAgents { limit }.to_string()).collect()
}
