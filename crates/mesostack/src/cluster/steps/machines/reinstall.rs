//! A retired machine that becomes its node's new one. It keeps its id, address, rules and data disks.

use cloudstack::{Id, JobLength, resource::*};

use super::{Deploy, RunContext, context::KnownMachine};
use crate::{
    cluster::{
        convert,
        engine::{StepError, retry_policy},
        record::{self},
        state::{self, MachineState},
    },
    config::{DiskSize, Node, Role},
    events::Work,
};

impl RunContext<'_> {
    /// Returns true if the node gets a new machine, and its present one may be reinstalled for that.
    ///
    /// Plans count on the end of the rules that others made for an adopted machine, and of those on a load balancer's port.
    pub(super) fn is_kept_for_reinstall(&self, host_name: &str) -> bool {
        let Some(machine) = self.observed.machine(host_name) else { return false };
        let is_in_the_way = |rule: &state::PortForwardingRule| {
            let (ports, mut wanted) =
                (rule.public_ports.0..=rule.public_ports.1, self.desired.load_balancer_rules.iter());
            rule.machine == machine.reference.id && wanted.any(|wanted| ports.contains(&wanted.public_port))
        };
        self.desired.machine(host_name).is_some()
            && !self.observed.is_adopted(machine)
            && !self.observed.port_forwarding_rules.iter().any(is_in_the_way)
    }

    /// Gives the node's retired machine a new root disk and new user-data, and leaves it stopped.
    ///
    /// Returns false if the node has none. One that cannot be reinstalled is destroyed first.
    pub(super) async fn reinstall(&self, work: &Work, step: &Deploy) -> Result<bool, StepError> {
        let (host_name, node, template) = (step.host_name.as_str(), &step.node, &step.template.id);
        let Some(id) = self.known().retired.remove(host_name) else { return Ok(false) };
        let Some(listed) = self.find_machine(work, &id).await? else { return Ok(false) };
        let is_substitute = record::is_substitute(&listed, host_name);
        let has_name = is_substitute || listed.name == host_name;
        let machine = convert::virtual_machine(listed, &self.network_id()?);
        if machine.state != MachineState::Stopped {
            // Somebody has started it. A restore would start it again, with the old user-data.
            self.stop_if(work, &id, &async || Ok(())).await?;
        }
        let keeps_address = is_substitute && node.role == Role::Agent;
        let node = Node {
            address: machine.address.filter(|_| keeps_address).unwrap_or(node.address),
            ..node.clone()
        };
        let (_, size) = self.desired.spec.cluster.root_disk_of(&node);
        if !(has_name
            && machine.size.differing_from(step.size).is_none()
            && self.can_become(&machine, &node, &step.offering.id)
            && self.restore(work, &id, template, size).await?
            && self.has_root_disk(work, &id, template, size).await?)
        {
            return self.free_and_destroy(work, &id).await.map(|()| false);
        }
        // The display name makes it the node's machine, so it changes last, and together with the host key.
        let user_data = self.user_data(host_name, &node, template)?;
        let command = UpdateVirtualMachine::new(&id).display_name(host_name).user_data(user_data);
        self.update_machine(work, &command).await?;
        let known = KnownMachine { id, template: template.clone() };
        self.known().add_created(host_name, known, node.address, is_substitute);
        Ok(true)
    }

    /// Returns true if the machine has everything that a new one would get and that a restore does not change.
    fn can_become(&self, machine: &state::VirtualMachine, node: &Node, offering: &Id) -> bool {
        // Such a tag says that the machine leaves for good, or may initialize the registry. Neither holds for the new one.
        let is_named_by_tag =
            self.record.read(|record| record.is_leaving_or_initializer(&machine.reference.id));
        machine.offering.id == *offering
            && machine.address == Some(node.address)
            && !machine.in_other_networks
            && machine.uses_key_pair(&self.desired.spec.access.key_pair) != Some(false)
            && (!self.desired.is_in_affinity_group(node)
                || machine.affinity_groups.contains(&self.desired.affinity_group))
            && !is_named_by_tag
    }

    /// Replaces the root disk of a stopped machine. Returns false if the cloud refuses, as for a machine with snapshots.
    async fn restore(
        &self,
        work: &Work,
        id: &Id,
        template: &Id,
        size: Option<DiskSize>,
    ) -> Result<bool, StepError> {
        let (engine, mut command) = (&self.engine, RestoreVirtualMachine::new(id).template_id(template));
        command.root_disk_size = size.map(DiskSize::gib);
        let restore = async || engine.client.run(&command, JobLength::Long, engine.long_job_deadline()).await;
        // No list shows whether a restore from the same template has happened, so it is repeated after a lost reply.
        match engine.create_once(work, async || Ok(None), restore).await {
            Ok(_) => Ok(true),
            Err(StepError::Cloud(error)) if error.code() == Some(431) => Ok(false),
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
        let (gib, least) =
            (root.size.div_ceil(1 << 30), self.observed.catalogue.template_sizes.get(template));
        Ok(size.map_or(least.is_none_or(|least| gib >= *least), |size| gib == size.gib()))
    }
}
