//! The removal of a machine where users may not expunge: it is retired, and gives up what it would keep when destroyed.

use cloudstack::{Id, JobLength, resource::*};
use mesostack_messages::events::Work;

use super::RunContext;
use crate::{
    engine::{OnDuplicate, StepError},
    record,
    state::{MachineState, removed},
};

impl RunContext<'_> {
    /// Stops a machine if `check` succeeds, and marks it as retired. Returns false if it is gone, or in the state `Error`.
    ///
    /// One call marks it, after the stop. So an interrupted run leaves a node with all its data, or no node.
    pub(super) async fn retire_if(
        &self,
        work: &Work,
        host_name: &str,
        id: &Id,
        check: &impl AsyncFn() -> Result<(), StepError>,
    ) -> Result<bool, StepError> {
        if !self.wait_for_stable_state(work, id).await?.is_usable() {
            return Ok(false);
        }
        self.stop_if(work, id, check).await?;
        let shown = record::retired_display_name(host_name);
        self.update_machine(work, &UpdateVirtualMachine::new(id).display_name(shown)).await?;
        Ok(true)
    }

    /// Stops a machine if `check` succeeds right before each attempt. The machine may be stopped already.
    pub(super) async fn stop_if(
        &self,
        work: &Work,
        id: &Id,
        check: &impl AsyncFn() -> Result<(), StepError>,
    ) -> Result<(), StepError> {
        let engine = &self.engine;
        let command = StopVirtualMachine::new(id);
        let stop = async || self.behind_copies(work, &[id], engine.run_job(&command, JobLength::Long)).await;
        engine.create_once_if(work, check, OnDuplicate::Refused, async || Ok(None), stop).await.map(drop)
    }

    /// Changes a machine's names or user-data. The call can be repeated.
    pub(super) async fn update_machine(
        &self,
        work: &Work,
        command: &UpdateVirtualMachine,
    ) -> Result<(), StepError> {
        let update = async || self.engine.client.call(command).await.map(drop);
        self.engine.create_once(work, async || Ok(None), update).await
    }

    /// Destroys a machine after it has given up its rules, and its address and name. In the state `Error` it keeps the last two.
    ///
    /// Fails before the destruction if the machine cannot give up a master's address, since a master gets no other one.
    pub(super) async fn free_and_destroy(&self, work: &Work, id: &Id) -> Result<(), StepError> {
        self.remove_rules_of(work, id).await?;
        let Some(machine) = self.find_machine(work, id).await? else { return Ok(()) };
        if MachineState::of(machine.state.as_str()).is_usable() {
            let network = self.network_id()?;
            let update = UpdateVirtualMachine::new(id).name(format!("removed-{id}"));
            if self.network_kind().chooses_addresses() {
                self.leave_shared_network(work, &machine, update).await?;
                return self.destroy(work, id).await;
            }
            if let Some(nic) = machine.nic.iter().find(|nic| nic.network_id == network)
                && !self.move_to_spare_address(work, &nic.id).await?
                && self.desired.masters().any(|master| Some(master.node.address) == nic.ip_address)
            {
                let problem = format!(
                    "it is not destroyed, since it would keep a master's address {}, and the cloud refuses to move the \
                     machine to a spare address. Ask the cloud's administrator to expunge destroyed machines, or undo \
                     the change in the file that needs a new machine; then apply again",
                    removed::KEPT_UNTIL
                );
                return Err(StepError::Conflict { what: format!("the machine {}", machine.name), problem });
            }
            self.update_machine(work, &update).await?;
        }
        self.destroy(work, id).await
    }

    /// Deletes a machine's port forwarding rules, and removes it from the cluster's load balancer rules.
    pub(super) async fn remove_rules_of(&self, work: &Work, id: &Id) -> Result<(), StepError> {
        if !self.network_kind().is_behind_router() {
            return Ok(());
        }
        let command = ListPortForwardingRules::new().network_id(&self.network_id()?);
        let mut forwards = self.engine.client.list(&command).await?;
        forwards.retain(|rule| rule.virtual_machine_id == *id);
        let _lock = self.engine.network_rule_lock.lock().await;
        if !forwards.is_empty() && self.observed.nothing_runs() {
            // Other machines may be starting the network's router, which accepts no rules meanwhile.
            self.await_network(work).await?;
        }
        for rule in forwards {
            self.delete_port_forwarding_rule(work, &rule.id).await?;
        }
        for rule in self.observed.load_balancer_rules.iter().filter(|rule| rule.members.contains(id)) {
            self.remove_member(work, &rule.id, id).await?;
        }
        Ok(())
    }

    /// Gives an interface an address that no node needs. Returns false if the cloud refuses each candidate.
    async fn move_to_spare_address(&self, work: &Work, nic: &Id) -> Result<bool, StepError> {
        for address in self.desired.spare_addresses(nic.as_str()) {
            let command = UpdateVmNicIp::new(nic).ip_address(address);
            let change = async || self.engine.run_job(&command, JobLength::Short).await;
            match self.engine.create_once(work, async || Ok(None), change).await {
                // Another machine has the address.
                Err(StepError::Cloud(error)) if error.code() == Some(431) => {}
                other => return other.map(|_| true),
            }
        }
        Ok(false)
    }
}
