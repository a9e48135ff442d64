//! Life cycle of the rules that a network's router applies. It is the same for all kinds of rules: a new rule is `Staged`
//! until its job runs, `Adding` until the router has it, and then `Active`. A deleted rule is `Revoked` until the router
//! has removed it.

use std::fmt::Display;

use serde_json::json;
use uuid::Uuid;

use super::firewall_rule::update_opened_rules;
use super::{AcceptedJob, Call, JobContext};
use crate::error::ApiError;
use crate::model::{Entity, Model, RuleState, Table};

/// A kind of rule that a router applies.
pub(super) trait Rule: Entity + Send + 'static {
    /// Error text of the job if the rule was deleted before the job ran.
    const DELETED_EARLY: &'static str;
    /// Error text of the job if the router refused the rule.
    const REFUSED: &'static str = Self::DELETED_EARLY;

    /// Error text if the router refused the deletion.
    fn not_deleted(error: &dyn Display) -> String;

    fn table(model: &mut Model) -> &mut Table<Self>;

    fn network(&self) -> Uuid;

    fn state(&mut self) -> &mut RuleState;

    /// Restores the rule after its deletion failed. `self` is the rule before the deletion.
    fn restore(self, model: &mut Model) {
        set_state::<Self>(model, self.id(), RuleState::Active);
    }
}

/// Implements the accessors of [`Rule`] for a record with the fields `network` and `state`, and its table in the model.
macro_rules! rule_accessors {
    ($table:ident) => {
        fn table(model: &mut crate::model::Model) -> &mut crate::model::Table<Self> {
            &mut model.$table
        }

        fn network(&self) -> uuid::Uuid {
            self.network
        }

        fn state(&mut self) -> &mut crate::model::RuleState {
            &mut self.state
        }
    };
}
pub(super) use rule_accessors;

/// Sets the state of a rule and of the firewall rules opened for it.
fn set_state<R: Rule>(model: &mut Model, id: Uuid, state: RuleState) {
    if let Some(rule) = R::table(model).edit(id) {
        *rule.state() = state;
        update_opened_rules(model, id, Some(state));
    }
}

/// Changes the state of a rule if it is in the state `from`. Returns whether it was.
fn advance<R: Rule>(model: &mut Model, id: Uuid, from: RuleState, to: RuleState) -> bool {
    let Some(rule) = R::table(model).edit(id) else { return false };
    let matches = *rule.state() == from;
    if matches {
        *rule.state() = to;
        update_opened_rules(model, id, Some(to));
    }
    matches
}

/// Removes a rule. If it was the last rule of a VPC's address, takes the address from the tier's router.
async fn remove<R: Rule>(
    job: &JobContext,
    id: Uuid,
    network: Uuid,
    changes_router: bool,
) -> Result<(), ApiError> {
    let remove = |model: &mut Model, _| {
        R::table(model).remove(id);
        model.tags.remove(id);
        update_opened_rules(model, id, None);
        if changes_router {
            model.router_changed(network);
        }
        Ok(model.detach_unused_addresses(network))
    };
    if job.core.change(remove).await? {
        job.core.try_refresh_router(network).await;
    }
    Ok(())
}

/// Applies a new rule, or removes it if the router refuses it. Returns whether the rule is active afterwards: it may have
/// been deleted meanwhile.
pub(super) async fn apply<R: Rule>(job: &JobContext, id: Uuid, network: Uuid) -> Result<bool, ApiError> {
    let core = &job.core;
    core.change(|model, _| {
        // The rule may have been deleted while this job was queued.
        if !advance::<R>(model, id, RuleState::Staged, RuleState::Adding) {
            return Err(ApiError::internal(R::DELETED_EARLY));
        }
        model.router_changed(network);
        Ok(())
    })
    .await?;
    if let Err(error) = core.apply_rules(network).await {
        tracing::info!(%error, kind = R::KIND, rule = %id, "a rule was not applied");
        remove::<R>(job, id, network, true).await?;
        return Err(ApiError::internal(R::REFUSED));
    }
    core.change(|model, _| Ok(advance::<R>(model, id, RuleState::Adding, RuleState::Active))).await
}

/// Revokes a rule, and returns the job that removes it from the router.
pub(super) fn delete<R: Rule>(call: &mut Call<'_>, rule: R) -> AcceptedJob {
    let (id, network) = (rule.id(), rule.network());
    set_state::<R>(call.model, id, RuleState::Revoked);
    call.model.router_changed(network);
    AcceptedJob::changing_rule(id, network, move |job| async move {
        let core = &job.core;
        if let Err(error) = core.apply_rules(network).await {
            tracing::info!(%error, kind = R::KIND, rule = %id, "a rule was not deleted");
            core.change(|model, _| {
                rule.restore(model);
                model.router_changed(network);
                Ok(())
            })
            .await?;
            return Err(ApiError::internal(R::not_deleted(&error)));
        }
        remove::<R>(&job, id, network, false).await?;
        Ok(json!({ "success": true }))
    })
}
