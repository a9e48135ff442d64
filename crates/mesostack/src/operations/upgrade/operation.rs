//! An upgrade as an [`Operation`], with the lease, the check and the journals that all operations have.

use std::{sync::Arc, time::Duration};

use futures::FutureExt;
use miette::{Report, Result};
use tokio::time::Instant;

use super::{Command, Options, Overview, Rounds, Upgrade, Upgraded};
use crate::{
    cluster::{Desired, Observed, Plan},
    config::NodeName,
    node::Nodes,
    operations::{OBSERVE_TIMEOUT, Operation, cancellable, check_machines_are_real, check_obstacles},
};

/// The request for an upgrade. The operation's changes name the image, unless that is the one that new machines get.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    pub options: Options,
    /// True if the persistent volumes that the overview names may be destroyed.
    pub destroy_volumes: bool,
}

/// Replaces all nodes from another image. Returns `None` if the user does not want that.
///
/// # Errors
/// The upgrade was refused, a node could not be replaced, or the cluster did not stay healthy. Another upgrade continues.
pub async fn upgrade(operation: &Operation<'_>, request: Request) -> Result<Option<Upgraded>> {
    let upgrading = operation.with_lease(async |operation| {
        operation.lease.inspect(|lease| lease.expect_leftover_groups());
        Upgrading { operation, request }.rounds().run(OBSERVE_TIMEOUT).await
    });
    upgrading.await
}

/// Returns the steps that come first, and the nodes to replace. Changes nothing, and needs no lease.
///
/// # Errors
/// The state could not be read, or the upgrade would be refused.
pub async fn preview(operation: &Operation<'_>, request: Request) -> Result<(Plan, Upgrade)> {
    let upgrading = Upgrading { operation, request };
    let (_, plan, upgrade) =
        upgrading.rounds().observe(upgrading.deadline(OBSERVE_TIMEOUT)).boxed_local().await?;
    Ok((plan, upgrade))
}

struct Upgrading<'a> {
    operation: &'a Operation<'a>,
    request: Request,
}

impl Upgrading<'_> {
    fn rounds(&self) -> Rounds<'_, Self> {
        let Operation { client, desired, .. } = self.operation;
        Rounds { command: self, client, desired, options: self.request.options }
    }
}

impl Command for Upgrading<'_> {
    type Error = Report;

    fn deadline(&self, usual: Duration) -> Instant {
        self.operation.time_budget.step_deadline(usual)
    }

    fn read<T>(
        &self,
        deadline: Instant,
        work: impl Future<Output = Result<T>>,
    ) -> impl Future<Output = Result<T>> {
        cancellable(&self.operation.stop, deadline, Box::pin(work))
    }

    async fn pause(&self, duration: Duration) -> Result<()> {
        self.operation.pause(duration).await
    }

    fn nodes(&self) -> Result<Arc<dyn Nodes>> {
        Ok(self.operation.nodes()?)
    }

    async fn inspect(
        &self,
        plan: &mut Plan,
        (_, observed): (&Desired, &Observed),
        replaced: &[NodeName],
    ) -> Result<()> {
        let replaced = replaced.iter().map(ToString::to_string).collect::<Vec<_>>();
        self.operation.inspect(observed, plan, &replaced).await?;
        plan.volume_loss.is_allowed = self.request.destroy_volumes;
        Ok(())
    }

    async fn confirm(&self, overview: &Overview<'_>) -> Result<bool> {
        self.operation.show("upgrade", overview, &overview.text(&self.request.options))?;
        overview.plan.volume_loss.check()?;
        self.operation.confirm("Upgrade the cluster?").await
    }

    fn note(&self, text: &str) {
        self.operation.command.note(text);
    }

    fn check(&self, observed: &Observed, plan: &Plan) -> Result<()> {
        // Without a lease, the upgrade is only shown.
        if self.operation.lease.is_some() {
            check_machines_are_real(observed)?;
        }
        check_obstacles(&plan.obstacles, &self.operation.source)
    }

    async fn apply(&self, desired: &Desired, observed: Observed, plan: &Plan) -> Result<()> {
        let operation = Operation { desired: desired.clone(), ..self.operation.clone() };
        operation.apply(observed, plan, None).await.map(drop)
    }
}
