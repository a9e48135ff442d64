//! The checks of a plan, before it is applied.

use std::{fmt, sync::Arc};

use mesostack_cluster::{Observed, Obstacle, Volumes, VolumesAtRisk, obstacles_error};
use mesostack_config::Source;
use mesostack_messages::UserError;
use mesostack_node::{SimulatedNodes, nodes::Nodes};
use miette::Result;

use super::{
    Planned,
    harm::{Harm, Harms},
    permit::Permit,
};
use crate::{check_machines_are_real, operation::Operation};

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
    /// Inspects the plan of a command that works on the nodes, and may destroy no persistent volume.
    pub(crate) async fn refusal(&self, planned: &mut Planned) -> Result<Option<Refusal>> {
        check_machines_are_real(&planned.observed)?;
        planned.draft().inspect(self, Volumes::MustStay).await?;
        Ok(match planned.plan.obstacles().as_slice() {
            [] => planned.plan.volume_loss().check().err().map(Refusal::Volumes),
            obstacles => Some(Refusal::Obstacles(obstacles.to_vec())),
        })
    }

    /// Fails with the [refusal](Self::refusal) of a plan. `volumes_help` says what to do about volumes, without `--destroy-volumes`.
    pub(crate) async fn check(&self, planned: &mut Planned, volumes_help: &str) -> Result<()> {
        match self.refusal(planned).await? {
            None => Ok(()),
            Some(Refusal::Volumes(at_risk)) => Err(UserError::new(at_risk.to_string(), volumes_help).into()),
            Some(Refusal::Obstacles(obstacles)) => check_obstacles(&obstacles, &self.source),
        }
    }

    /// Checks a command's first plan against its permit. Returns the harms that the user has to read before the question.
    ///
    /// The driver calls this for each command. A command calls it too where the refusal has to come earlier, or in a dry run.
    pub(crate) async fn check_permit(&self, permit: &Permit, planned: &Planned) -> Result<Harms> {
        let harms = self.check_harms(permit, planned).await?;
        self.check_own_access(planned).await?;
        Ok(harms)
    }

    /// Works like [`Self::check_permit`], but needs no answer of a master about the address of this computer.
    pub(crate) async fn check_harms(&self, permit: &Permit, planned: &Planned) -> Result<Harms> {
        let mut harms = permit.check(self, planned)?;
        if !permit.allows(Harm::WiderAccess) {
            harms.add_applied_settings(self, planned).await?;
        }
        harms.check(permit.harms_if_read)?;
        if !self.command.waits_for_answers() {
            harms.check_unread()?;
        }
        Ok(harms)
    }

    /// Checks that a plan has no obstacles, and that its steps on nodes have real machines.
    pub(super) fn check_can_run(&self, planned: &Planned) -> Result<()> {
        check_obstacles(&planned.plan.obstacles(), &self.source)?;
        if planned.plan.has_steps_on_nodes() {
            check_machines_are_real(&planned.observed)?;
        }
        Ok(())
    }

    /// Returns the connections to the nodes, real or simulated.
    pub(crate) fn any_nodes(&self, observed: &Observed) -> Result<Arc<dyn Nodes>> {
        if observed.is_simulated {
            return Ok(Arc::new(SimulatedNodes));
        }
        Ok(self.nodes()?)
    }
}

/// Checks that there are no obstacles.
///
/// # Errors
/// The obstacles, with their lines in the file.
pub fn check_obstacles(obstacles: &[Obstacle], source: &Source) -> Result<()> {
    match obstacles_error(obstacles, source) {
        Some(error) => Err(error.into()),
        None => Ok(()),
    }
}
