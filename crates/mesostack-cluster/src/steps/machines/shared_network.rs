//! The names and the addresses of machines in a shared network.
//!
//! A host name there is unique across all accounts, so each machine has the name of a substitute, with a number that follows from
//! the cluster. CloudStack chooses the addresses. Clients know the masters by their addresses, so a master's new machine first
//! asks for the address of the master's earlier machine.

use std::net::Ipv4Addr;

use cloudstack::{JobLength, resource::*};
use mesostack_messages::events::{Event, Work};
use sha2::{Digest, Sha256};

use super::RunContext;
use crate::engine::StepError;
use crate::networks::shared::ADDRESS_IN_RANGE_HELP;

impl RunContext<'_> {
    /// Returns the number in the name of a node's first machine, which has five digits. It is the same in each run, so that the
    /// cloud refuses a machine that a killed run has created already.
    pub(super) async fn number_in_names(&self, work: &Work) -> Result<usize, StepError> {
        let digest = Sha256::digest(self.record_holder(work).await?.as_str());
        Ok(10_000 + usize::from(u16::from_be_bytes([digest[0], digest[1]])))
    }

    /// Returns the address that a master's earlier machine has had.
    pub(super) fn earlier_address(&self, host_name: &str) -> Option<Ipv4Addr> {
        self.record.read(|record| record.node(host_name).machine_address)
    }

    /// Returns a machine's address if the network is a shared one.
    pub(super) fn address_in_shared_network(
        &self,
        machine: &VirtualMachine,
    ) -> Result<Option<Ipv4Addr>, StepError> {
        let Some(shared) = &self.observed.shared_network else { return Ok(None) };
        let address =
            machine.nic.iter().find(|nic| nic.network_id == shared.id).and_then(|nic| nic.ip_address);
        let address = address
            .ok_or_else(|| StepError::unknown(format!("the address of the machine {}", machine.name)))?;
        // The plan has compared only the network's first range, since CloudStack shows users no other.
        let range = self.desired.range();
        if range.contains(&address) {
            let problem = format!(
                "the cloud has given it the address {address}, which is in `network.range` ({range}); {ADDRESS_IN_RANGE_HELP}"
            );
            return Err(StepError::Conflict { what: format!("the machine {}", machine.name), problem });
        }
        Ok(Some(address))
    }

    /// Warns if a master's new machine has another address than clients know.
    pub(super) fn warn_of_other_address(&self, host_name: &str, address: Option<Ipv4Addr>) {
        let Some((earlier, address)) = self.earlier_address(host_name).zip(address) else { return };
        if earlier != address {
            let message = format!(
                "{host_name} has the address {address} now, since the cloud has refused its earlier address {earlier}. Replace \
                 {earlier} in your DNS records and balancers, since it can belong to somebody else. Login files keep working \
                 through the other masters; write them again to add this master"
            );
            self.engine.emit(Event::Warning { message });
        }
    }

    /// Makes a stopped machine give up what it would keep until it is expunged: a master's address, and the cluster's security
    /// group, which could not be deleted. `update` has the machine's new name.
    pub(super) async fn leave_shared_network(
        &self,
        work: &Work,
        machine: &VirtualMachine,
        update: UpdateVirtualMachine,
    ) -> Result<(), StepError> {
        let is_of_master = |nic: &&Nic| {
            nic.ip_address.is_some()
                && self
                    .desired
                    .masters()
                    .any(|master| self.earlier_address(&master.host_name) == nic.ip_address)
        };
        if let Some(nic) = machine.nic.iter().find(is_of_master) {
            // If the cloud has no other address for this machine, the master's next machine gets another one.
            self.engine.run_job(&UpdateVmNicIp::new(&nic.id), JobLength::Short).await.ok();
            self.wait(work, None).check_not_stopped()?;
        }
        if machine.security_groups.is_empty() {
            return self.update_machine(work, &update).await;
        }
        let default = self.find_group(DEFAULT_SECURITY_GROUP).await?.map(|group| group.id);
        match self.update_machine(work, &update.clone().security_group_ids(default)).await {
            // CloudStack 4.20.0 refuses each change of the groups.
            Err(StepError::Cloud(error)) if error.code().is_some() => {
                let name = &machine.name;
                let message = format!(
                    "the machine {name} keeps its security groups until the cloud expunges it: {error}"
                );
                self.engine.emit(Event::Warning { message });
                self.update_machine(work, &update).await
            }
            updated => updated,
        }
    }
}
