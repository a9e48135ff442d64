//! The applied `ingress.groups` and `[teams]`. The cloud does not know them, so the nodes are asked.

use std::time::Duration;

use futures::future::select_ok;
use mesostack_cluster::{Desired, Observed, inspection::applied_teams};
use mesostack_config::Team;
use miette::Result;

use crate::{HEALTH_TIMEOUT, OBSERVE_TIMEOUT, operation::Operation};

/// Times for which the nodes are asked for their teams. The second one is for a slow link, over which an outdated file must not
/// lift limits either.
const TEAMS_TIMEOUTS: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(25)];

impl Operation<'_> {
    /// Returns the groups that the first master to answer publishes. Returns `None` without an answer, or without `[ingress]`.
    pub(crate) async fn public_groups(&self, observed: &Observed) -> Result<Option<Vec<String>>> {
        let masters = self.inventory(observed).masters_in_service();
        if self.desired.spec().ingress.is_none() || masters.is_empty() {
            return Ok(None);
        }
        let nodes = self.nodes()?;
        let deadline = self.time_budget.step_deadline(HEALTH_TIMEOUT);
        let asking = select_ok(
            masters.iter().map(|at| Box::pin(async { nodes.public_groups(at, deadline).await.ok_or(()) })),
        );
        self.cancellable(OBSERVE_TIMEOUT, async { Ok(asking.await.ok().map(|(groups, _)| groups)) }).await
    }

    /// Returns the teams that the nodes have. Returns `None` without an answer.
    pub(crate) async fn applied_teams(&self, observed: &Observed) -> Result<Option<Vec<Team>>> {
        let nodes = self.any_nodes(observed)?;
        let asking = async { Ok(applied_teams(&self.desired, observed, &*nodes, &TEAMS_TIMEOUTS).await) };
        self.cancellable(OBSERVE_TIMEOUT, asking).await
    }

    /// Returns the file's cluster with the applied groups and teams, so that a new node allows what the other nodes allow.
    pub(crate) async fn with_applied_settings(&self, observed: &Observed) -> Result<Desired> {
        let mut desired = self.desired.clone();
        if let Some(groups) = self.public_groups(observed).await? {
            desired.set_public_groups(groups);
        }
        if let Some(teams) = self.applied_teams(observed).await? {
            desired.set_teams(teams);
        }
        Ok(desired)
    }
}
