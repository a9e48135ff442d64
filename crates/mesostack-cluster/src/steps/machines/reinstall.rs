//! A retired machine that becomes its node's new one. It keeps its id, address, rules and data disks.
//!
//! A step decides whether a machine is reinstalled, when the cloud refuses to expunge the machine. Plans count a
//! retired machine as gone, so they are the same for all accounts. Before a run, only the inspection asks whether the
//! account may expunge, and checks the limits of the whole command with that answer.

use cloudstack::{Id, JobLength, resource::*};
use mesostack_config::{DiskSize, Role};
use mesostack_messages::events::Work;

use super::{Deploy, RunContext, context::KnownMachine};
use crate::{
    convert,
    desired::{Needs, Removal},
    engine::{StepError, retry_policy},
    record,
    state::MachineState,
};

impl RunContext<'_> {
    /// Returns true if the node gets a new machine, and its present one may be reinstalled for that.
    pub(super) fn is_kept_for_reinstall(&self, host_name: &str) -> bool {
        let is_wanted = self.desired.machine(host_name).is_some();
        let machine = self.observed.machine(host_name);
        is_wanted && machine.is_some_and(|machine| self.desired.may_keep(self.observed, machine))
    }

    /// Gives the node's retired machine a new root disk and new user-data, and leaves it stopped.
    ///
    /// Returns false if the node has none. One that cannot be reinstalled is destroyed first.
    pub(super) async fn reinstall(&self, work: &Work, step: &Deploy) -> Result<bool, StepError> {
        let host_name = step.host_name.as_str();
        let Some(id) = self.known().retired.remove(host_name) else { return Ok(false) };
        let Some(listed) = self.find_machine(work, &id).await? else { return Ok(false) };
        let is_substitute = record::is_substitute(&listed, host_name);
        let has_name = is_substitute || listed.name == host_name;
        let shared_address = self.address_in_shared_network(&listed)?;
        let machine = convert::virtual_machine(listed, &self.network_id()?);
        if machine.state != MachineState::Stopped {
            // Somebody has started it. A restore would start it again, with the old user-data.
            self.stop_if(work, &id, &async || Ok(())).await?;
        }
        let mut node = step.node.clone();
        // An agent's substitute keeps its address.
        if is_substitute
            && shared_address.is_none()
            && node.role == Role::Agent
            && let Some(address) = machine.address
        {
            node.address = address;
        }
        let (_, size) = self.desired.spec.cluster.root_disk_of(&node);
        // Such a tag says that the machine leaves for good, or may initialize the registry. Neither holds for the new one.
        let is_named_by_tag = self.record.read(|record| record.is_leaving_or_initializer(&id));
        if !has_name
            || is_named_by_tag
            || !self.desired.can_become(&machine, &node, &step.offering.id, step.size)
        {
            self.free_and_destroy(work, &id).await?;
            return Ok(false);
        }
        let template = &step.template.id;
        // A reinstalled machine keeps its disks, and could mount the temporary disk of an interrupted restore as its data disk.
        for temporary in &self.observed.snapshots.temporary_disks {
            if temporary.disk.is_attached_to(&id) {
                self.detach_temporary_disk(work, &temporary.disk.reference.id).await?;
            }
        }
        let refusal = self.restore(work, &id, template, size).await?;
        if refusal.is_some() || !self.has_root_disk(work, &id, template, size).await? {
            let why = refusal.unwrap_or_else(|| "its new root disk has another size".to_owned());
            self.check_room_without_reinstall(work, host_name, why).await?;
            self.free_and_destroy(work, &id).await?;
            return Ok(false);
        }
        // The display name makes it the node's machine, so it changes last, and together with the host key.
        let user_data = self.user_data(host_name, &node, template)?;
        let command = UpdateVirtualMachine::new(&id).display_name(host_name).user_data(user_data);
        self.update_machine(work, &command).await?;
        let known = KnownMachine { id, template: template.clone(), address: shared_address };
        self.known().add_created(host_name, known, node.address, is_substitute);
        Ok(true)
    }

    /// Checks that the limits allow a new machine beside a destroyed one. The earlier check has counted on the reinstall.
    async fn check_room_without_reinstall(
        &self,
        work: &Work,
        host_name: &str,
        why: String,
    ) -> Result<(), StepError> {
        let Some(wanted) = self.desired.machine(host_name) else { return Ok(()) };
        let needs = Needs::with_removal(self.observed, &[wanted], |_, _| Removal::Destroyed);
        self.try_deployment(work, wanted, None, &needs).await.map_err(|error| match error {
            StepError::Cloud(source) => StepError::NotReinstalled { why, source: Box::new(source) },
            other => other,
        })
    }

    /// Replaces the root disk of a stopped machine. Returns the cloud's refusal, as for a machine with snapshots.
    async fn restore(
        &self,
        work: &Work,
        id: &Id,
        template: &Id,
        size: Option<DiskSize>,
    ) -> Result<Option<String>, StepError> {
        let mut command = RestoreVirtualMachine::new(id).template_id(template);
        command.root_disk_size = size.map(DiskSize::gib);
        let engine = &self.engine;
        let restore =
            async || self.behind_copies(work, &[id], engine.run_job(&command, JobLength::Long)).await;
        // No list shows whether a restore from the same template has happened, so it is repeated after a lost reply.
        match engine.create_once(work, async || Ok(None), restore).await {
            Ok(_) => Ok(None),
            Err(StepError::Cloud(error)) if error.code() == Some(431) => Ok(Some(error.to_string())),
            Err(error) => Err(error),
        }
    }

    /// Returns true if a restored root disk has the file's size, or else at least the template's. CloudStack 4.18 ignores
    /// `rootdisksize`, and keeps an earlier size even if the template needs more.
    async fn has_root_disk(
        &self,
        work: &Work,
        id: &Id,
        template: &Id,
        size: Option<DiskSize>,
    ) -> Result<bool, StepError> {
        let command = ListVolumes::new().virtual_machine_id(id).type_("ROOT");
        let find = async || Ok(self.engine.client.list(&command).await?.pop());
        let Some(root) = self.engine.find(work, retry_policy::LOOKUP_DELAYS, &find).await? else {
            return Ok(false);
        };
        self.record.note_root_disk(root.created);
        let gib = root.size.div_ceil(1 << 30);
        let least = self.observed.catalogue.template_sizes.get(template);
        Ok(match size {
            Some(size) => gib == size.gib(),
            None => least.is_none_or(|least| gib >= *least),
        })
    }
}
