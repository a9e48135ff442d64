//! The end of machines' leases.

use crate::driver::Stop;
use crate::error::ApiError;
use crate::model::{LeaseAction, MachineState, VirtualMachine};
use crate::queues::OperationQueue;
use crate::zone_core::Core;

impl Core {
    /// Stops or destroys the machines whose leases have ended. Delete protection postpones a destruction.
    pub(super) async fn end_leases(&self) -> Result<(), ApiError> {
        if !self.read(|model| model.has_leases()) {
            return Ok(());
        }
        let now = self.now();
        let due_action = |machine: &VirtualMachine| {
            let action = machine.lease.filter(|lease| lease.end <= now)?.action;
            let is_protected = action == LeaseAction::Destroy && machine.delete_protection;
            (matches!(machine.state, MachineState::Running | MachineState::Stopped) && !is_protected)
                .then_some(action)
        };
        for id in self.read(|model| model.virtual_machines.ids_where(|machine| due_action(machine).is_some()))
        {
            let Some(_turn) = self.queues().enqueue(OperationQueue::Machine(id)).wait().await else {
                continue;
            };
            let Some(action) = self.read(|model| model.virtual_machines.get(id).and_then(due_action)) else {
                continue;
            };
            match action {
                LeaseAction::Stop => self.stop_machine(id, Stop::Forced).await?,
                LeaseAction::Destroy => _ = self.destroy_machine(id).await?,
            }
            self.change(|model, _| {
                if action == LeaseAction::Destroy {
                    model.detach_data_disks(id);
                }
                if let Some(machine) = model.virtual_machines.edit(id) {
                    machine.lease = None;
                }
                Ok(())
            })
            .await?;
        }
        Ok(())
    }
}
