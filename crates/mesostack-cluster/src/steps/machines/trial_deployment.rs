//! The check of limits that the account may not read, before a machine is removed for a new one.
//!
//! Users may not list their domain, but a refusal names the domain's limit and its use. CloudStack checks the limits of a
//! deployment before it looks for the key pair. So a deployment with a key pair that does not exist creates nothing, and shows the
//! first limit without room for one more machine.

use std::collections::BTreeSet;

use cloudstack::resource::DeployVirtualMachine;
use mesostack_messages::events::Work;

use super::{Action, RunContext};
use crate::{
    desired::{Needs, WantedMachine},
    engine::StepError,
};

/// The name of a key pair that no account has.
const MISSING_KEY_PAIR: &str = "mesostack checks the limits, and creates nothing";

/// The state of the machines' new data disks at the time of the check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::steps) enum NewDataDisks {
    /// The disks need room too.
    Missing,
    Created,
}

impl RunContext<'_> {
    /// Checks the unread limits for the machines of these steps, if the steps replace a machine.
    pub(crate) async fn check_unread_limits<'a>(
        &self,
        work: &Work,
        actions: impl Iterator<Item = &'a Action>,
    ) -> Result<(), StepError> {
        if self.observed.known_allowance().is_complete() {
            return Ok(());
        }
        let changing = actions.filter(|action| {
            action.creates_machine() || matches!(action, Action::Discard(_) | Action::Destroy(_))
        });
        let names = changing.filter_map(Action::host_name).collect::<BTreeSet<_>>();
        let machines = names.into_iter().filter_map(|name| self.desired.machine(name)).collect::<Vec<_>>();
        self.check_unread_limits_for(work, &machines, NewDataDisks::Missing).await
    }

    /// Checks the unread limits for these machines.
    pub(in crate::steps) async fn check_unread_limits_for(
        &self,
        work: &Work,
        machines: &[&WantedMachine],
        disks: NewDataDisks,
    ) -> Result<(), StepError> {
        let observed = self.observed;
        if observed.known_allowance().is_complete() {
            return Ok(());
        }
        let replaced = machines.iter().find(|wanted| observed.counted_machine(&wanted.host_name).is_some());
        let Some(replaced) = replaced else { return Ok(()) };
        let desired = &self.desired;
        let mut needs = Needs::of_account(desired, observed, machines, self.may_expunge().await?);
        let mut disk_gib = None;
        if disks == NewDataDisks::Missing {
            needs = needs.with_data_disks(desired, observed, machines);
            disk_gib = desired.new_data_disk_gib(replaced, observed);
        }
        self.try_deployment(work, replaced, disk_gib, &needs).await
    }

    /// Sends a deployment that cannot succeed. Fails if the refusal names a limit that is too low for `needs`.
    pub(super) async fn try_deployment(
        &self,
        work: &Work,
        wanted: &WantedMachine,
        data_disk_gib: Option<u64>,
        needs: &Needs,
    ) -> Result<(), StepError> {
        if needs.resources_checked().count() == 0 {
            return Ok(());
        }
        let catalogue = &self.observed.catalogue;
        let Some(offering) = catalogue.offerings.get(&wanted.offering) else { return Ok(()) };
        let Some(template) = &catalogue.template else { return Ok(()) };
        let mut command = DeployVirtualMachine::new(self.zone_id()?, &offering.id)
            .template_id(&template.id)
            .network_ids([self.network_id()?])
            .details(wanted.requested_size(catalogue).unwrap_or_default().details())
            .key_pair(MISSING_KEY_PAIR)
            .start_vm(false);
        command.root_disk_size = wanted.root_disk.map(|size| size.gib());
        if let Some(Ok(disk)) = data_disk_gib.and_then(|gib| self.observed.data_disks.offerings.get(&gib)) {
            command.disk_offering_id = Some(disk.reference.id.clone());
            if disk.is_custom {
                command.size = data_disk_gib;
            }
        }
        let is_high_enough = |limit: cloudstack::ExceededLimit| {
            let resource = needs.resources_checked().find(|resource| resource.name() == limit.resource);
            resource.and_then(|resource| needs.peak(resource, limit.used)) <= Some(limit.limit)
        };
        let send = async || match self.engine.client.start(&command).await {
            Err(error) if error.exceeded_limit().map_or(error.code() == Some(431), is_high_enough) => {
                Ok(None)
            }
            other => other.map(|started| started.id),
        };
        match self.engine.create_once(work, async || Ok(None), send).await? {
            // Another server might ignore the key pair.
            Some(created) => self.destroy(work, &created).await,
            None => Ok(()),
        }
    }
}
