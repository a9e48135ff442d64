//! The check of a plan before the first change of an operation.

use std::fmt;

use miette::{Report, Result};

use super::{OBSERVE_TIMEOUT, Operation, UserError, check_machines_are_real};
use crate::{
    cluster::{Observed, Obstacle, Plan, VolumesAtRisk, inspect, obstacles_error},
    config::Source,
};

/// The reason why an operation does not begin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    Obstacles(Vec<Obstacle>),
    /// The plan destroys persistent volumes.
    Volumes(VolumesAtRisk),
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Volumes(at_risk) => at_risk.fmt(f),
            Self::Obstacles(obstacles) => {
                let reasons = obstacles.iter().map(|obstacle| match &obstacle.help {
                    Some(help) => format!("{}. Next: {help}", obstacle.message),
                    None => obstacle.message.clone(),
                });
                f.write_str(&reasons.collect::<Vec<_>>().join("\n  "))
            }
        }
    }
}

impl Operation<'_> {
    /// Checks that a plan can be carried out, and destroys no persistent volume. Returns it with what only the nodes know.
    pub(super) async fn check(&self, observed: &Observed, mut plan: Plan) -> Result<Result<Plan, Refusal>> {
        check_machines_are_real(observed)?;
        self.inspect(observed, &mut plan, &[]).await?;
        Ok(match plan.volume_loss.check() {
            _ if !plan.obstacles.is_empty() => Err(Refusal::Obstacles(plan.obstacles)),
            Err(at_risk) => Err(Refusal::Volumes(at_risk)),
            Ok(()) => Ok(plan),
        })
    }

    /// Adds to a plan the obstacles and the volumes that [`Self::check`] judges. The plan may leave the `replaced` nodes for later.
    pub(super) async fn inspect(
        &self,
        observed: &Observed,
        plan: &mut Plan,
        replaced: &[String],
    ) -> Result<()> {
        let nodes = self.any_nodes(observed).ok();
        let later =
            replaced.iter().map(|node| format!("{}-{node}", self.desired.cluster())).collect::<Vec<_>>();
        let checking = async {
            inspect(plan, (&self.desired, observed), nodes.as_deref(), &later).await;
            Ok(())
        };
        self.cancellable(OBSERVE_TIMEOUT, checking).await
    }

    /// Turns a refusal into an error. `volumes_help` says what to do about volumes, without `--destroy-volumes`.
    pub(super) fn refused(&self, refusal: Refusal, volumes_help: &str) -> Report {
        match refusal {
            Refusal::Volumes(at_risk) => UserError::new(at_risk.to_string(), volumes_help).into(),
            Refusal::Obstacles(obstacles) => {
                let problems = obstacles.iter().map(|obstacle| obstacle.to_problem(&self.source));
                self.source.report(problems.collect()).into()
            }
        }
    }
}

/// Checks that there are no obstacles.
///
/// # Errors
/// The obstacles, with their lines in the file.
pub fn check_obstacles(obstacles: &[Obstacle], source: &Source) -> Result<()> {
    obstacles_error(obstacles, source).map_or(Ok(()), |refused| Err(refused.into()))
}
