//! Stops and removes the resources of an account.

use uuid::Uuid;

use crate::driver::Stop;
use crate::error::ApiError;
use crate::model::{Account, Entity, MachineState, Model, Project};
use crate::queues::OperationQueue;
use crate::zone_core::Core;

impl Model {
    /// Returns true if an account has machines, networks, VPCs, addresses, volumes, templates or snapshots.
    pub(crate) fn owns_anything(&self, account: Uuid) -> bool {
        self.virtual_machines.iter().any(|machine| machine.account == account)
            || self.networks.iter().any(|network| network.account == account)
            || self.vpcs.iter().any(|vpc| vpc.account == account)
            || self.public_ip_addresses.iter().any(|address| address.account == Some(account))
            || self.volumes.iter().any(|volume| volume.account == account)
            || self.templates.iter().any(|template| template.account == Some(account))
            || self.snapshots.iter().any(|snapshot| snapshot.account == account)
    }

    /// Removes the account and its remaining resources if it has no machines and networks left.
    fn remove_account_if_empty(&mut self, account: Uuid) -> Remaining {
        let machines = self.virtual_machines.ids_where(|machine| machine.account == account);
        let networks = self.networks.ids_where(|network| network.account == account);
        // If a template were removed while its volume is captured, the volume would lose its data.
        let templates = self.templates.iter().filter(|template| template.account == Some(account));
        let volumes = templates.filter_map(|template| self.volumes.get(template.capture.as_ref()?.0));
        let busy: Vec<Uuid> = volumes.filter_map(|volume| volume.virtual_machine).collect();
        if machines.is_empty() && networks.is_empty() && busy.is_empty() {
            return Remaining::Nothing(self.remove_account_records(account));
        }
        Remaining::Resources { machines, networks, busy }
    }

    /// Checks that an account owns no project, which would otherwise be without an owner.
    pub(crate) fn check_leads_no_project(&self, account: Uuid) -> Result<(), ApiError> {
        let name = self.accounts.get(account).map(|account| account.name.as_str()).unwrap_or_default();
        match self.projects.iter().any(|project| project.members.first() == Some(&account)) {
            true => Err(ApiError::invalid(format!(
                "The account {name} owns a project; give the project to another account first"
            ))),
            false => Ok(()),
        }
    }

    /// Removes the account and all its resources except machines and networks. Returns the layers of its
    /// disks, which may be unused now.
    fn remove_account_records(&mut self, account: Uuid) -> Vec<crate::driver::LayerId> {
        if !self.accounts.contains(account) {
            return Vec::new();
        }
        macro_rules! remove {
            ($($table:ident),*) => {$(
                for id in self.$table.remove_all(|resource| resource.account == account) {
                    self.tags.remove(id);
                    self.resource_details.remove(id);
                }
            )*};
        }
        let mut layers = Vec::new();
        let volumes = self.volumes.iter().filter(|volume| volume.account == account);
        layers.extend(volumes.flat_map(|volume| volume.layers.clone()));
        let snapshots = self.snapshots.iter().filter(|snapshot| snapshot.account == account);
        layers.extend(snapshots.flat_map(|snapshot| snapshot.layers.clone()));
        let templates = self.templates.iter().filter(|template| template.account == Some(account));
        layers.extend(templates.flat_map(|template| template.layers.clone()));
        let own = self.volumes.ids_where(|volume| volume.account == account);
        self.remove_snapshot_policies(|policy| own.contains(&policy.volume));
        remove!(affinity_groups, instance_groups, key_pairs, snapshots, user_data, volumes);
        for template in self.templates.remove_all(|template| template.account == Some(account)) {
            self.tags.remove(template);
        }
        for group in self.security_groups.ids_where(|group| group.account == account) {
            self.remove_security_group(group);
        }
        for vpc in self.vpcs.ids_where(|vpc| vpc.account == account) {
            self.remove_vpc(vpc);
        }
        for address in self.public_ip_addresses.ids_where(|address| address.account == Some(account)) {
            self.release(address);
        }
        let in_projects = self.projects_with(account).map(|project| project.id).collect::<Vec<_>>();
        for project in in_projects {
            if let Some(project) = self.projects.edit(project) {
                project.members.retain(|member| *member != account);
            }
        }
        let project = self.accounts.remove(account).and_then(|account| account.project);
        self.mark_removed(account, Account::KIND);
        if let Some(project) = project.filter(|project| self.projects.contains(*project)) {
            self.projects.remove(project);
            self.mark_removed(project, Project::KIND);
        }
        layers
    }
}

/// Result of one step of an account's removal.
enum Remaining {
    /// The account is removed; these layers may be unused.
    Nothing(Vec<crate::driver::LayerId>),
    /// Resources that must be removed first. Templates are being made from the disks of the `busy` machines.
    Resources { machines: Vec<Uuid>, networks: Vec<Uuid>, busy: Vec<Uuid> },
}

impl Core {
    /// Stops every machine of an account. Waits for operations that are running on it, such as a start.
    pub(crate) async fn stop_machines_of(&self, account: Uuid) -> Result<(), ApiError> {
        let running: Vec<Uuid> = self.read(|model| {
            model.virtual_machines.ids_where(|machine| machine.account == account && machine.state.is_up())
        });
        for machine in running {
            let _turn = self.queues().enqueue(OperationQueue::Machine(machine)).wait().await;
            let state = self.read(|model| model.virtual_machines.get(machine).map(|machine| machine.state));
            if state == Some(MachineState::Running) {
                self.stop_machine(machine, Stop::Orderly).await?;
            }
        }
        Ok(())
    }

    /// Removes an account with all its resources and the project that it belongs to.
    ///
    /// First blocks the account, so that it gets no new resources. Waits for operations that are running on
    /// its machines and networks. If a resource can't be removed, the account stays with what is left.
    pub(crate) async fn remove_account(&self, account: Uuid) -> Result<(), ApiError> {
        self.set_being_removed(account, true).await?;
        let removed = self.remove_account_resources(account).await;
        if removed.is_err() {
            self.set_being_removed(account, false).await?;
        }
        removed
    }

    async fn set_being_removed(&self, account: Uuid, leaving: bool) -> Result<(), ApiError> {
        self.change(|model, _| {
            if leaving {
                model.check_leads_no_project(account)?;
            }
            if let Some(account) = model.accounts.edit(account) {
                account.being_removed = leaving;
            }
            Ok(())
        })
        .await
    }

    async fn remove_account_resources(&self, account: Uuid) -> Result<(), ApiError> {
        loop {
            // The check and the account's removal are in the same transaction.
            let left = self.change(|model, _| Ok(model.remove_account_if_empty(account))).await?;
            let (machines, networks, busy) = match left {
                Remaining::Nothing(layers) => {
                    self.remove_unused_layers(layers).await;
                    self.try_refresh_filters().await;
                    return Ok(());
                }
                Remaining::Resources { machines, networks, busy } => (machines, networks, busy),
            };
            for machine in busy {
                drop(self.queues().enqueue(OperationQueue::Machine(machine)).wait().await);
            }
            for machine in machines {
                let _turn = self.queues().enqueue(OperationQueue::Machine(machine)).wait().await;
                // An earlier operation may have removed it already.
                if self.read(|model| model.virtual_machines.contains(machine)) {
                    self.destroy_machine(machine).await?;
                    self.expunge_machine(machine).await?;
                }
            }
            for network in networks {
                let _turn = self.queues().enqueue(OperationQueue::Network(network)).wait().await;
                if self.read(|model| model.networks.contains(network)) {
                    self.remove_network(network).await?;
                }
            }
        }
    }

    /// Finishes the removals of accounts that a crash interrupted.
    pub(crate) async fn finish_account_removals(&self) {
        let leaving: Vec<Uuid> = self.read(|model| model.accounts.ids_where(|account| account.being_removed));
        for account in leaving {
            if let Err(error) = self.remove_account(account).await {
                tracing::warn!(%account, %error, "the removal of an account could not be finished");
            }
        }
    }
}
