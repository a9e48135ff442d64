//! The check whether a plan ends the access of the computer that runs it.

use std::{net::Ipv4Addr, time::Duration};

use mesostack_config::lengthened;
use mesostack_messages::UserError;
use mesostack_node::host_name;
use miette::Result;
use tokio::time::Instant;

use super::Planned;
use crate::{OBSERVE_TIMEOUT, Warning, operation::Operation};

/// Time limit for the masters to return the address that this run connects from.
const CALLER_ADDRESS_TIMEOUT: Duration = Duration::from_secs(10);

impl Operation<'_> {
    /// Returns the address of this computer as the masters see it, unless no master answers. They are asked once for a plan.
    pub(crate) async fn own_address(&self, planned: &Planned) -> Result<Option<Ipv4Addr>> {
        if let Some(known) = planned.own_address.get() {
            return Ok(*known);
        }
        let deadline = Instant::now() + lengthened(CALLER_ADDRESS_TIMEOUT);
        let asking = async { Ok(self.command.caller_address(&planned.observed, deadline).await) };
        let address = self.cancellable(OBSERVE_TIMEOUT, asking).await?;
        Ok(*planned.own_address.get_or_init(|| address))
    }

    /// Returns true if a plan narrows the nodes' own firewalls, and no master tells this computer its address.
    pub(crate) async fn is_own_access_unknown(&self, planned: &Planned) -> Result<bool> {
        let needs_address = planned.plan.narrows_firewalls_of_nodes() && has_real_master(planned);
        Ok(needs_address && self.own_address(planned).await?.is_none())
    }

    /// Refuses a plan that makes the nodes' own firewalls drop this computer, since the run could not finish.
    pub(crate) async fn check_own_access(&self, planned: &Planned) -> Result<()> {
        if !planned.plan.narrows_firewalls_of_nodes() {
            return Ok(());
        }
        let message = match self.own_address(planned).await? {
            Some(address) if planned.desired.spec().access.lets_in(address) => return Ok(()),
            Some(address) => format!(
                "`access.allow` lacks the address of this computer, {address}, which has to reach each node to change its firewall"
            ),
            None if !has_real_master(planned) => return Ok(()),
            None => Warning::ACCESS_UNKNOWN.to_owned(),
        };
        let help = "if the file is outdated, get the present one. Otherwise first apply a list with both the old and the new \
                    networks. Then remove the old ones, from a computer in a new one";
        Err(UserError::new(message, help).into())
    }
}

/// Returns true if a master runs that should answer.
fn has_real_master(Planned { desired, observed, .. }: &Planned) -> bool {
    let spec = desired.spec();
    !observed.is_simulated
        && spec.masters().iter().any(|master| observed.is_in_service(&host_name(spec, master)))
}
