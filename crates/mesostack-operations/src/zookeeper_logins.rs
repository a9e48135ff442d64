//! The access rights with which ZooKeeper refuses the writes of clients without a login.
//!
//! The rights are part of ZooKeeper's data, and a tag records that the cluster is meant to have them. A new cluster gets the rights with
//! its first healthy master. An older cluster gets them from `apply --secure`, after its agents have stopped writing tickets themselves.

use std::{sync::Arc, time::Duration};

use mesostack_cluster::{Observed, Request};
use mesostack_messages::{UserError, events::Listener};
use mesostack_node::NodeEndpoint;
use miette::Result;
use tokio::time::Instant;

use crate::{
    DeadlinePassed, Interrupted, OBSERVE_TIMEOUT,
    change::{Confirmed, Planned},
    commands::protect::change_access_rights,
    node_requests::Services,
    operation::Operation,
};

/// Time limit for a master to try ZooKeeper without a login.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(20);

/// The effects for users.
pub(super) const EFFECTS: &str = "ZooKeeper will refuse writes without a login. The znodes of your own programs keep their access \
    rights, but such a program can no longer create a znode directly below /.";

/// Returns true if the cluster lacks the tag, or a client without a login can write although the cluster has the tag.
pub(super) async fn are_missing(operation: &Operation<'_>, observed: &Observed) -> Result<bool> {
    if !observed.record().requires_zookeeper_logins {
        return Ok(true);
    }
    let nodes = operation.nodes()?;
    for master in operation.inventory(observed).masters_in_service() {
        let deadline = operation.time_budget.step_deadline(TRIAL_TIMEOUT);
        let asking = async { Ok(nodes.is_zookeeper_open(&master, deadline).await) };
        if let Some(is_open) = operation.cancellable(OBSERVE_TIMEOUT, asking).await? {
            return Ok(is_open);
        }
    }
    Ok(false)
}

/// Changes the rights, and then writes the tag. `unchanged` is the cluster's plan, which has no steps.
pub(super) async fn require_and_record(confirmed: &Confirmed<'_>, unchanged: Planned) -> Result<()> {
    let Planned { desired, observed, .. } = unchanged;
    confirmed
        .with_journal(async |listener| require(confirmed.operation, &observed, listener, "").await)
        .await?;
    if observed.record().requires_zookeeper_logins {
        return Ok(());
    }
    let desired = desired.with_request(Request::RecordZooKeeperLogins);
    confirmed.apply(Planned::with_image(&desired, observed, None)).await.map(drop)
}

/// Gives restored data the rights that the cluster is meant to have. A backup has the rights of its own time.
pub(super) async fn require_after_restore(
    operation: &Operation<'_>,
    observed: &Observed,
    listener: Arc<dyn Listener>,
) -> Result<()> {
    let has_owner = observed.protection().required.authentication;
    if has_owner && observed.record().requires_zookeeper_logins {
        require(operation, observed, listener, "the data is restored, but ").await
    } else {
        Ok(())
    }
}

/// Lets one master change the rights.
pub(super) async fn request(nodes: &dyn Services, master: &NodeEndpoint, deadline: Instant) -> Result<()> {
    let changed = nodes.require_zookeeper_logins(master, deadline).await;
    changed.map_err(|error| mesostack_backup::Error::from(error).into())
}

/// Changes the rights. An error's message begins with `done_before`.
async fn require(
    operation: &Operation<'_>,
    observed: &Observed,
    listener: Arc<dyn Listener>,
    done_before: &str,
) -> Result<()> {
    change_access_rights(operation, observed, listener, request).await.map_err(|error| {
        if error.is::<Interrupted>() || error.is::<DeadlinePassed>() {
            return error;
        }
        let message = format!("{done_before}tasks can still write to ZooKeeper without a login: {error}");
        UserError::new(message, "check `mesostack status`, and run the same command again").into()
    })
}
