//! `cluster.prevent_destroy`. The cloud records the key, so that the key also holds against a file that lacks it.

use crate::{
    desired::Desired,
    plan::Plan,
    state::{ClusterState, Observed, Obstacle},
    steps::{Action, AllowDestruction, PreventDestruction},
};

/// Adds the step that turns `cluster.prevent_destroy` on or off as the file says. Only the plan of `apply` gets this step.
pub(crate) fn add_step(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let is_wanted = desired.spec.prevents_destroy == Some(true);
    if is_wanted == observed.record().prevents_destroy {
        return;
    }
    // The way back for a lost cluster begins with `destroy`. New masters with an empty Marathon must not come first.
    let has_no_master = desired.masters().all(|master| observed.machine(&master.host_name).is_none());
    let can_write = observed.state() == ClusterState::InService && observed.record_obstacles().is_empty();
    if desired.spec.prevents_destroy == Some(false)
        && can_write
        && (has_no_master || !plan.obstacles.is_empty())
    {
        *plan = super::empty_plan(desired, observed);
        plan.add_unresolved(
            "the rest of the cluster",
            "this run only turns prevent_destroy off; `mesostack plan` then shows what is wrong",
        );
    }
    if !plan.obstacles.is_empty() {
        return;
    }
    let first_tags = plan.steps.iter().position(|step| matches!(step.action, Action::WriteTags(_)));
    if is_wanted {
        plan.add(PreventDestruction, first_tags, [])
    } else {
        plan.add(AllowDestruction, first_tags, [])
    };
}

/// Returns the obstacle to the destruction of a protected cluster. An unfinished restore can be removed, since `apply` is refused then.
pub(super) fn obstacle(desired: &Desired, observed: &Observed) -> Option<Obstacle> {
    let cluster = desired.cluster();
    if matches!(observed.state(), ClusterState::Restoring { .. }) {
        None
    } else if observed.record().prevents_destroy {
        Some(PreventDestroyObstacle::InRecord { cluster }.into())
    } else if desired.spec.prevents_destroy == Some(true) {
        Some(PreventDestroyObstacle::OnlyInFile { cluster }.into())
    } else {
        None
    }
}

/// The place that protects a cluster.
#[derive(Debug, thiserror::Error)]
enum PreventDestroyObstacle<'a> {
    #[error("cluster {cluster} is protected by cluster.prevent_destroy")]
    InRecord { cluster: &'a str },
    #[error("cluster {cluster} is protected by cluster.prevent_destroy")]
    OnlyInFile { cluster: &'a str },
}

impl From<PreventDestroyObstacle<'_>> for Obstacle {
    fn from(obstacle: PreventDestroyObstacle<'_>) -> Self {
        let help = match obstacle {
            PreventDestroyObstacle::InRecord { .. } => {
                "to destroy the cluster, write `prevent_destroy = false` in [cluster], and run `mesostack \
                 apply` first"
            }
            PreventDestroyObstacle::OnlyInFile { .. } => {
                "to destroy the cluster, write `prevent_destroy = false` in [cluster]"
            }
        };
        Self::new("cluster.prevent_destroy", obstacle.to_string()).with_help(help)
    }
}
