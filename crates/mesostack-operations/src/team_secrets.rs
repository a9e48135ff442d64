//! The secrets that teams have set with their logins, as an operator's command reads and changes them.

use futures::future::select_ok;
use mesostack_cluster::Observed;
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::{
    NodeEndpoint,
    protection::{Secrets, TeamSecrets},
};
use miette::Result;
use tokio::time::Instant;

use crate::{
    HEALTH_TIMEOUT, OBSERVE_TIMEOUT, inventory::Inventory, node_requests::Services, operation::Operation,
};

const FAILURE: &str = "could not read the secrets that teams have set";

/// Returns false if no team can have set a secret. Only a named login can do that.
pub(crate) fn may_exist(observed: &Observed) -> bool {
    observed.record().has_had_teams && observed.protection().logins.all > 0
}

impl Inventory<'_> {
    /// Takes the first answer of a master, since each answers for a majority of the masters.
    ///
    /// # Errors
    /// No master answers.
    pub async fn team_secrets(self, nodes: &dyn Services, deadline: Instant) -> Result<TeamSecrets> {
        if !may_exist(self.observed) {
            return Ok(TeamSecrets::default());
        }
        let masters = self.masters_in_service();
        if masters.is_empty() {
            return Err(UserError::new(
                format!("{FAILURE}, since no master runs"),
                "`mesostack status` shows why",
            )
            .into());
        }
        let asking = select_ok(masters.iter().map(|master| nodes.read_team_secrets(master, deadline)));
        asking.await.map(|(secrets, _)| secrets).context(FAILURE)
    }
}

impl Operation<'_> {
    pub(crate) async fn team_secrets(&self, observed: &Observed) -> Result<TeamSecrets> {
        let nodes = self.nodes()?;
        let reading =
            self.inventory(observed).team_secrets(&*nodes, self.time_budget.step_deadline(HEALTH_TIMEOUT));
        self.cancellable(2 * OBSERVE_TIMEOUT, reading).await
    }

    /// Returns the masters' secrets with the values that teams have set.
    pub(crate) async fn with_team_secrets(
        &self,
        mut secrets: Secrets,
        observed: &Observed,
    ) -> Result<Secrets> {
        secrets.of_tasks = self.team_secrets(observed).await?.over(&secrets.of_tasks);
        Ok(secrets)
    }

    /// Gives all nodes these changes through a master that has just answered. Returns the agents that do not answer.
    pub(crate) async fn change_team_secrets(
        &self,
        master: &NodeEndpoint,
        changes: &TeamSecrets,
    ) -> Result<Vec<String>> {
        let nodes = self.nodes()?;
        let deadline = self.time_budget.step_deadline(OBSERVE_TIMEOUT);
        let changing = async {
            let changed = nodes.change_team_secrets(master, changes, deadline).await;
            changed.context("could not replace the values that a team has set; run the same command again")
        };
        self.cancellable(2 * OBSERVE_TIMEOUT, changing).await
    }
}
