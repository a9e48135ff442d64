//! The permits of the commands. The driver refuses everything that the command's permit does not name.

use mesostack_cluster::{ClusterChange, ClusterState, Effect, Observed, Plan};
use mesostack_config::{Source, Spec};
use mesostack_messages::UserError;
use miette::Result;

use super::{
    Planned, check_obstacles,
    harm::{Harm, Harms},
};
use crate::operation::Operation;

/// The states in which a command may run, and the changes that its plans may make.
#[derive(Debug)]
pub(crate) struct Permit {
    /// Returns true for the states in which the command may run besides [`ClusterState::InService`].
    also_runs_in: fn(ClusterState<'_>) -> bool,
    effects: &'static [&'static [Effect]],
    /// The harms that the command may do, also with `--yes`.
    harms: &'static [&'static [Harm]],
    /// The further harms that a person may confirm who has read them in the question.
    pub(super) harms_if_read: &'static [Harm],
}

const TAGS: &[Effect] = &[Effect::Waits, Effect::WritesTags];
/// The effects of a plan that makes nodes match the file. Some of these steps can be a [`Harm`].
const NODES: &[Effect] = &[
    Effect::Waits,
    Effect::WritesTags,
    Effect::ChangesResources,
    Effect::OpensAccess,
    Effect::ChangesOperators,
    Effect::CreatesMachine,
    Effect::StartsNodes,
    Effect::ConfiguresNodes,
    Effect::MovesTasks,
    Effect::RemovesNode,
    Effect::ReducesPolicy,
];
const DELETIONS: &[Effect] = &[Effect::DeletesDisk, Effect::DeletesSnapshot];
/// The harms that an outdated file does, apart from its operators.
const DIFFERENCES: &[Harm] =
    &[Harm::FewerNodes, Harm::WiderAccess, Harm::FewerSnapshots, Harm::KeptDiskReused];

const APPLY: Permit = Permit {
    also_runs_in: |_| false,
    effects: &[NODES, DELETIONS, &[Effect::AllowsDestruction]],
    harms: &[DIFFERENCES, &[Harm::OtherOperators, Harm::LastCopy]],
    harms_if_read: &[],
};

/// `apply --secure`.
pub(crate) const SECURE: Permit =
    Permit { also_runs_in: |_| false, effects: &[NODES], harms: &[DIFFERENCES], harms_if_read: &[] };

/// `replace` and `upgrade`.
pub(crate) const NEW_MACHINES: Permit =
    Permit { also_runs_in: |_| false, effects: &[NODES], harms: &[], harms_if_read: DIFFERENCES };

/// `secrets`, `credentials`, `rotate` and `restore --secrets-only`.
pub(crate) const SECRETS: Permit =
    Permit { also_runs_in: |_| false, effects: &[NODES], harms: &[], harms_if_read: &[] };

pub(crate) const HEAL: Permit =
    Permit { also_runs_in: |_| false, effects: &[NODES], harms: &[], harms_if_read: &[] };

/// The scaling of `heal --watch`. The consent names the agents that may be removed.
pub(crate) const SCALE: Permit =
    Permit { also_runs_in: |_| false, effects: &[NODES], harms: &[&[Harm::FewerNodes]], harms_if_read: &[] };

const DESTROY: Permit = Permit {
    also_runs_in: |_| true,
    effects: &[
        TAGS,
        DELETIONS,
        &[
            Effect::ChangesResources,
            Effect::RemovesNode,
            Effect::DisbandsMasters,
            Effect::ReducesPolicy,
            Effect::UsesTemporaryDisk,
        ],
    ],
    harms: &[&[Harm::FewerNodes, Harm::FewerSnapshots, Harm::LastCopy]],
    harms_if_read: &[],
};

/// `stop`, which pauses the snapshot policies.
pub(crate) const STOP: Permit = Permit {
    also_runs_in: |state| matches!(state, ClusterState::Stopped { .. }),
    effects: &[TAGS, &[Effect::StopsNodes, Effect::ReducesPolicy]],
    harms: &[&[Harm::FewerSnapshots]],
    harms_if_read: &[],
};

pub(crate) const START: Permit = Permit {
    also_runs_in: |state| matches!(state, ClusterState::Stopped { .. }),
    effects: &[TAGS, &[Effect::StartsNodes, Effect::ChangesResources]],
    harms: &[],
    harms_if_read: &[],
};

pub(crate) const BACKUP: Permit = Permit {
    also_runs_in: |_| false,
    effects: &[TAGS, &[Effect::TakesSnapshot, Effect::DeletesSnapshot]],
    harms: &[],
    harms_if_read: &[],
};

/// The restore of ZooKeeper's data, which also ends a recovery.
pub(crate) const RESTORE_DATA: Permit = Permit {
    also_runs_in: |state| matches!(state, ClusterState::Recovering { .. }),
    effects: &[TAGS],
    harms: &[],
    harms_if_read: &[],
};

pub(crate) const RESTORE_APPLICATIONS: Permit =
    Permit { also_runs_in: |_| false, effects: &[], harms: &[], harms_if_read: &[] };

/// `restore --app`, which can pause a snapshot policy.
pub(crate) const RESTORE_VOLUMES: Permit = Permit {
    also_runs_in: |_| false,
    effects: &[TAGS, &[Effect::UsesTemporaryDisk, Effect::ReducesPolicy, Effect::ChangesResources]],
    harms: &[&[Harm::FewerSnapshots]],
    harms_if_read: &[],
};

pub(crate) const RESTORE_DISK: Permit = Permit {
    also_runs_in: |_| false,
    effects: &[NODES, &[Effect::RestoresDisk, Effect::TakesSnapshot, Effect::DeletesSnapshot]],
    harms: &[],
    harms_if_read: DIFFERENCES,
};

/// The restore of a lost cluster. Like the first `apply`, it has only the file to go by.
pub(crate) const RESTORE_CLUSTER: Permit = Permit {
    also_runs_in: |state| matches!(state, ClusterState::Restoring { .. }),
    effects: &[NODES, &[Effect::RestoresDisk]],
    harms: &[DIFFERENCES, &[Harm::OtherOperators]],
    harms_if_read: &[],
};

pub(crate) const RECOVER: Permit = Permit {
    also_runs_in: |state| matches!(state, ClusterState::Recovering { .. }),
    effects: &[NODES, &[Effect::DisbandsMasters]],
    harms: &[],
    harms_if_read: DIFFERENCES,
};

/// `adopt` and `repair-tags`.
pub(crate) const ONLY_TAGS: Permit =
    Permit { also_runs_in: |_| true, effects: &[TAGS], harms: &[], harms_if_read: &[] };

/// Returns the permit of `apply`, `replace` or `destroy`. The other requests name no permit, since commands with different
/// permits can make the same request.
pub(crate) fn of_change(change: ClusterChange) -> &'static Permit {
    match change {
        ClusterChange::Apply => &APPLY,
        ClusterChange::Replace => &NEW_MACHINES,
        ClusterChange::Destroy => &DESTROY,
    }
}

impl Permit {
    /// Checks the state of the cluster and the effects of a plan. Returns the plan's harms that this permit does not allow by itself.
    pub(super) fn check(&self, operation: &Operation<'_>, planned: &Planned) -> Result<Harms> {
        self.check_state(&planned.observed, &operation.source)?;
        self.check_effects(&planned.plan)?;
        Ok(self.other_harms(planned, operation.desired.spec()))
    }

    /// Describes in one line a harm of the plan's steps that the command would refuse, with the next step. Asks no node.
    pub(crate) fn refused_harm(&self, planned: &Planned, file: &Spec) -> Option<String> {
        self.other_harms(planned, file).refusal_line(self.harms_if_read)
    }

    /// Returns the harms of a plan that this permit does not allow by itself.
    fn other_harms(&self, planned: &Planned, file: &Spec) -> Harms {
        Harms::of(planned, file).without(&self.harms.concat())
    }

    pub(super) fn allows(&self, harm: Harm) -> bool {
        self.harms.concat().contains(&harm)
    }

    /// Checks the state of the cluster. A command calls this itself if it asks the nodes before it has a plan.
    pub(crate) fn check_state(&self, observed: &Observed, source: &Source) -> Result<()> {
        let state = observed.state();
        if (self.also_runs_in)(state) {
            return Ok(());
        }
        check_obstacles(state.obstacle().as_slice(), source)
    }

    fn check_effects(&self, plan: &Plan) -> Result<(), UserError> {
        let allowed = self.effects.concat();
        let Some(step) = plan.steps().iter().find(|step| !allowed.contains(&step.action.effect())) else {
            return Ok(());
        };
        let message = format!(
            "the plan was refused, since this command may not take the step \"{}\"",
            step.action.name()
        );
        Err(UserError::new(
            message,
            "run `mesostack apply` first, which shows all differences. If the error stays, report it as a bug",
        ))
    }
}
