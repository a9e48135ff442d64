//! The checks between the phases of encryption: no node sends through a tunnel that does not work.

use std::time::Duration;

use mesostack_messages::{
    UserError,
    wait::{Check, poll},
};
use mesostack_node::{Cause, Status, condition_problems, protection::Protection};
use miette::Result;

use crate::{change::Planned, operation::Operation};

/// Time limit for all nodes to try their peers.
const TUNNELS_TIMEOUT: Duration = Duration::from_secs(300);
/// Number of tries. A handshake of WireGuard that was lost is repeated after 5 s.
const TRIES: u32 = 5;
const PAUSE: Duration = Duration::from_secs(2);

/// Returns the nodes that have a machine, and have not published their key of this generation.
fn without_key(planned: &Planned, generation: u32) -> Vec<String> {
    let existing = planned
        .desired
        .machines()
        .iter()
        .filter(|wanted| planned.observed.machine(&wanted.host_name).is_some());
    let lacking = existing.filter(|wanted| !planned.observed.has_public_key(&wanted.host_name, generation));
    lacking.map(|wanted| wanted.node.name()).collect()
}

/// Returns the state without encryption, if a node has never got a key. No node has used the tunnel then, and the present state
/// need not be completed first.
pub(super) fn abandoned(planned: &Planned, current: Protection) -> Option<Protection> {
    let is_begun = current.accepted.encryption && !current.used.encryption;
    if !is_begun || without_key(planned, current.key_generation).is_empty() {
        return None;
    }
    let mut next = Protection { revision: current.revision + 1, ..current };
    next.accepted.encryption = false;
    Some(next)
}

/// Checks that all nodes have keys and reach each other, if they begin to send with these keys in the `next` state.
pub(super) async fn check(
    operation: &Operation<'_>,
    planned: &Planned,
    current: Protection,
    next: Protection,
) -> Result<()> {
    if !next.used.encryption {
        return Ok(());
    }
    let generation = next.used_key_generation();
    if current.used.encryption && current.used_key_generation() == generation {
        return Ok(());
    }
    if let Some(node) = without_key(planned, generation).first() {
        let help =
            "`mesostack plan` says why the node cannot be set up. Run this command again when that is mended";
        return Err(UserError::new(format!("{node} has no key for WireGuard"), help).into());
    }
    let nodes = operation.nodes()?;
    let endpoints = operation.inventory(&planned.observed).condition_endpoints(&Status::default(), true);
    let mut tries = 0;
    let trying = poll(async || {
        let conditions =
            nodes.conditions(&endpoints, operation.time_budget.step_deadline(TUNNELS_TIMEOUT)).await;
        let mut problems = condition_problems(&conditions).into_iter();
        tries += 1;
        match problems.find(|problem| matches!(problem.cause, Cause::TunnelBroken(_))) {
            Some(_) if tries < TRIES => Check::again(PAUSE),
            broken => Check::Done(Ok(broken)),
        }
    });
    let help = "the nodes still reach each other as before. Let the UDP ports 507 and 508 pass between them and run this command \
                again, or set `security.encryption = false` and run `mesostack apply --secure`";
    match operation.cancellable(TUNNELS_TIMEOUT, trying).await? {
        Some(problem) => Err(UserError::new(problem.to_string(), help).into()),
        None => Ok(()),
    }
}
