//! Plans that are limited to some nodes: the others keep their machines and their configuration.

use std::collections::BTreeSet;

use super::machines::MachineChanges;
use crate::{
    desired::Desired,
    state::{Observed, Obstacle},
};

/// Refuses a limited plan that would make new passwords. The agents outside of it could not log in any more.
pub(super) fn check(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    if desired.changes.only.is_some()
        && observed.protection().has_secrets()
        && desired.has_lost_secrets(observed)
    {
        obstacles.push(LimitedPlanObstacle::LostPasswords.into());
    }
}

impl MachineChanges<'_> {
    /// Drops the changes of other nodes if the command is limited.
    pub(super) fn limited_to(mut self, desired: &Desired) -> Self {
        let changes = &desired.changes;
        if changes.only.is_none() {
            return self;
        }
        self.to_create.retain(|wanted| changes.include(&wanted.node));
        self.stopped.retain(|wanted| changes.include(&wanted.node));
        let created = self.to_create.iter().map(|wanted| wanted.host_name.as_str()).collect::<BTreeSet<_>>();
        self.failed.retain(|name, _| created.contains(name));
        self.replaced.retain(|name, _| created.contains(name));
        self.to_remove.retain(|machine| desired.may_remove(&machine.reference.name));
        self
    }
}

/// A change that needs all nodes.
#[derive(Debug, thiserror::Error)]
enum LimitedPlanObstacle {
    #[error("no master is left, and the cluster's passwords and data are lost")]
    LostPasswords,
}

impl From<LimitedPlanObstacle> for Obstacle {
    fn from(obstacle: LimitedPlanObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            LimitedPlanObstacle::LostPasswords => Self::new("cluster", message).with_help(
                "`mesostack apply` gives all nodes new passwords, and `mesostack restore FILE` brings a \
                 backup back",
            ),
        }
    }
}
