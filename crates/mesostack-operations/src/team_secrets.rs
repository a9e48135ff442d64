//! The secrets that teams have set with their logins, as an operator's command reads and changes them.

use mesostack_cluster::Observed;
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::{NodeEndpoint, protection::TeamSecrets};
use miette::{Result, miette};
use tokio::time::Instant;

use crate::{OBSERVE_TIMEOUT, inventory::Inventory, node_requests::Services, operation::Operation};

impl Inventory<'_> {
    /// Asks one master after another, since each answers for a majority of the masters.
    ///
    /// # Errors
    /// No master answers.
    pub async fn team_secrets(self, nodes: &dyn Services, deadline: Instant) -> Result<TeamSecrets> {
        // Only a named login can set such a secret.
        if !self.observed.record().has_had_teams || self.observed.protection().logins.all == 0 {
            return Ok(TeamSecrets::default());
        }
        let masters = self.masters_in_service();
        let mut answer = Err(miette!("no master runs"));
        for (master, left) in masters.iter().zip((1..=u32::try_from(masters.len()).unwrap_or(1)).rev()) {
            let now = Instant::now();
            let read =
                nodes.read_team_secrets(master, now + deadline.saturating_duration_since(now) / left).await;
            answer = read.context("could not read the secrets that teams have set");
            if answer.is_ok() {
                break;
            }
        }
        answer
    }
}

impl Operation<'_> {
    pub(crate) async fn team_secrets(&self, observed: &Observed) -> Result<TeamSecrets> {
        let nodes = self.nodes()?;
        let reading =
            self.inventory(observed).team_secrets(&*nodes, self.time_budget.step_deadline(OBSERVE_TIMEOUT));
        self.cancellable(2 * OBSERVE_TIMEOUT, reading).await
    }

    /// Gives all nodes these changes through a master that has just answered.
    pub(crate) async fn change_team_secrets(
        &self,
        master: &NodeEndpoint,
        changes: &TeamSecrets,
    ) -> Result<()> {
        let nodes = self.nodes()?;
        let deadline = self.time_budget.step_deadline(OBSERVE_TIMEOUT);
        let changing = async {
            let changed = nodes.change_team_secrets(master, changes, deadline).await;
            changed.context("could not replace the values that a team has set; run the same command again")
        };
        let silent = self.cancellable(2 * OBSERVE_TIMEOUT, changing).await?;
        if silent.is_empty() {
            return Ok(());
        }
        let message = format!("the secret has changed, but not yet on {}", silent.join(", "));
        Err(UserError::new(
            message,
            "each agent gets the change as soon as it answers; `mesostack status` shows its state",
        )
        .into())
    }
}
