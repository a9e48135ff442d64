//! The question whether a deployment that lacks room waits for new agents.

use mesostack_apps::Client;
use mesostack_node::{ApplicationCause, ApplicationProblem};

use super::ObservedCluster;

/// The knowledge of a command about agents that are coming.
#[derive(Clone, Copy)]
pub(super) enum NewAgents<'a> {
    /// The user expects agents: `--wait-for-room`.
    Expected,
    /// The decision of this cluster's scaling says whether agents come.
    OfScaling(&'a ObservedCluster),
    /// A login cannot read the ranges, which are in the cloud.
    Unknown,
}

impl NewAgents<'_> {
    /// Returns a line for the user if new agents will end the problem.
    pub(super) async fn reason_to_wait(
        self,
        client: &Client,
        problem: &ApplicationProblem,
    ) -> Option<String> {
        let id = &problem.id;
        match self {
            _ if !problem.cause.lacks_room() => None,
            Self::Unknown => None,
            Self::Expected if matches!(problem.cause, ApplicationCause::ExceedsQuota(_)) => {
                Some(format!("{id}: waiting, since {}", problem.cause))
            }
            Self::Expected => Some(format!("{id}: waiting for an agent with room")),
            Self::OfScaling(ObservedCluster { observed, .. })
                if observed.record().agent_ranges.is_empty() =>
            {
                None
            }
            Self::OfScaling(ObservedCluster { cluster, observed }) => {
                let present = cluster.observe_existing().await;
                let decision = cluster.scaling(client.nodes(), present.as_ref().unwrap_or(observed)).await;
                if decision.awaits_election() {
                    return Some(format!(
                        "{id}: waiting for the leaders, to learn whether an agent is added"
                    ));
                }
                decision
                    .getting_room
                    .contains(id)
                    .then(|| format!("{id}: waiting for an agent that `mesostack heal --watch` adds"))
            }
        }
    }
}
