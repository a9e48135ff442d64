//! The check that CloudStack will attach a temporary disk to an agent, before that disk is made.

use cloudstack::Effect;
use miette::Result;
use serde_json::Value;

use super::{cluster::Cluster, refusal::Refused};
use crate::OBSERVE_TIMEOUT;

impl Cluster<'_> {
    /// Refuses an agent whose machine has a VM snapshot or a backup offering.
    pub(super) async fn check_takes_disks(&self, agent: &str) -> Result<()> {
        let Some(machine) = self.observed.machine(agent) else { return Ok(()) };
        let id = machine.reference.id.as_str();
        let agent = agent.to_owned();
        if self.list("listVMSnapshot", ("virtualmachineid", id)).await?["count"].as_u64() > Some(0) {
            return Err(Refused::MachineHasSnapshot { agent }.into());
        }
        let listed = self.list("listVirtualMachines", ("id", id)).await?;
        if listed["virtualmachine"][0]["backupofferingid"].is_string() {
            let refused = Refused::MachineHasBackups { agent };
            // Only an administrator can read the setting that allows the disk, so a person may try.
            if !self.operation.command.waits_for_answers() {
                return Err(refused.into());
            }
            self.operation.command.note(&refused.to_string());
        }
        Ok(())
    }

    /// Returns null after a failed call, since an account's role need not allow these lists.
    async fn list(&self, command: &str, filter: (&str, &str)) -> Result<Value> {
        let listing = async {
            Ok(self.operation.client.raw(command, Effect::Read, &[filter]).await.unwrap_or_default())
        };
        self.operation.cancellable(OBSERVE_TIMEOUT, listing).await
    }
}
