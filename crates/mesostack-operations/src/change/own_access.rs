//! The check whether a plan ends the access of the computer that runs it.

use std::{net::Ipv4Addr, time::Duration};

use mesostack_config::lengthened;
use mesostack_messages::UserError;
use miette::Result;
use tokio::time::Instant;

use super::Planned;
use crate::{OBSERVE_TIMEOUT, operation::Operation};

/// Time limit for the masters to return the address that this run connects from.
const CALLER_ADDRESS_TIMEOUT: Duration = Duration::from_secs(10);

impl Operation<'_> {
    /// Returns the address of this computer as the masters see it, if `access.allow` lacks that address.
    pub(crate) async fn own_address_unless_admitted(&self, planned: &Planned) -> Result<Option<Ipv4Addr>> {
        let deadline = Instant::now() + lengthened(CALLER_ADDRESS_TIMEOUT);
        let asking = async { Ok(self.command.caller_address(&planned.observed, deadline).await) };
        let address = self.cancellable(OBSERVE_TIMEOUT, asking).await?;
        Ok(address.filter(|address| !planned.desired.spec().access.lets_in(*address)))
    }

    /// Refuses a plan that makes the nodes' own firewalls drop this computer, since only a run with access could undo that.
    pub(crate) async fn check_own_access(&self, planned: &Planned) -> Result<()> {
        if !planned.plan.narrows_firewalls_of_nodes() {
            return Ok(());
        }
        let Some(address) = self.own_address_unless_admitted(planned).await? else { return Ok(()) };
        let message = format!(
            "`access.allow` lacks the address of this computer, {address}, which has to reach each node to change its firewall"
        );
        let help = "if the file is outdated, get the present one. Otherwise first apply a list with both the old and the new \
                    networks. Then remove the old ones, from a computer in a new one";
        Err(UserError::new(message, help).into())
    }
}
