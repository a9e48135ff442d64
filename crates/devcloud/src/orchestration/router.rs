//! Routers: started with a network's first machine, programmed after changes, and stopped with the network.
//!
//! Operations on one router run one at a time. A router is programmed only if its configuration is older than
//! the records.

use uuid::Uuid;

use crate::driver::{self, DriverError};
use crate::error::ApiError;
use crate::fault_rules::must_fail;
use crate::model::{Entity, Model, Network, NetworkState};
use crate::zone_core::{Core, Programmed};

/// Returns the error of a job that a fault rule makes fail.
pub(super) fn injected_failure() -> DriverError {
    DriverError::Failed("this job failed because of an injected fault".to_owned())
}

/// Reason why a rule was not applied.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NotApplied {
    #[error("the virtual router is not in the right state")]
    NotReady,
    #[error(transparent)]
    Driver(#[from] DriverError),
}

impl Core {
    fn network_state(&self, network: Uuid) -> Option<(NetworkState, u64)> {
        self.read(|model| model.networks.get(network).map(|network| (network.state, network.revision)))
    }

    async fn set_network_state(&self, network: Uuid, state: NetworkState) -> Result<(), ApiError> {
        self.change(|model, _| {
            if let Some(network) = model.networks.edit(network) {
                network.state = state;
            }
            Ok(())
        })
        .await
    }

    /// Tells the driver the zone's settings for networks, the MTU of each network, and the gateways of shared ones.
    pub(super) fn pass_network_settings(&self) {
        self.driver().use_external_dns(self.read(Model::uses_external_dns));
        self.driver().use_small_mtu(self.read(Model::small_guest_mtu));
        // The model stays locked, so that an older list cannot replace a newer list.
        self.read(|model| {
            let mtus = model.networks.iter().filter_map(|network| Some((network.id, network.mtu?)));
            self.driver().use_network_mtus(mtus.collect());
            let shared = model.networks.iter().filter(|network| network.shared.is_some());
            self.driver().use_shared_gateways(shared.map(|network| (network.id, network.gateway)).collect());
        });
    }

    /// Returns the configuration of the network's router.
    fn driver_network(&self, network: Uuid, programmed: &mut Programmed) -> Option<driver::Network> {
        self.pass_network_settings();
        self.read(|model| model.driver_network(network, &self.settings().catalogue, &mut programmed.guests))
    }

    /// Programs a running router if its configuration is outdated.
    async fn program_if_outdated(
        &self,
        network: Uuid,
        programmed: &mut Programmed,
    ) -> Result<(), DriverError> {
        while let Some((NetworkState::Implemented, revision)) = self.network_state(network) {
            if programmed.revision == Some(revision) {
                break;
            }
            let Some(configuration) = self.driver_network(network, programmed) else { break };
            self.driver().program_network(&configuration).await?;
            programmed.revision = Some(revision);
        }
        Ok(())
    }

    /// Applies changed rules: now if the network has a router, otherwise when the router starts.
    pub(crate) async fn apply_rules(&self, network: Uuid) -> Result<(), NotApplied> {
        if must_fail() {
            return Err(injected_failure().into());
        }
        if matches!(
            self.network_state(network),
            Some((NetworkState::Implementing | NetworkState::Shutdown, _))
        ) {
            return Err(NotApplied::NotReady);
        }
        self.refresh_router(network).await?;
        Ok(())
    }

    /// Applies a changed ACL list to tiers. Waits for a router that is being started.
    pub(crate) async fn apply_acl(&self, tiers: &[Uuid]) -> Result<(), DriverError> {
        if must_fail() {
            return Err(injected_failure());
        }
        for tier in tiers {
            self.refresh_router(*tier).await?;
        }
        Ok(())
    }

    /// Updates a network's router like [`Core::refresh_router`], but only logs a failure. The next change tries again.
    pub(crate) async fn try_refresh_router(&self, network: Uuid) {
        if let Err(error) = self.refresh_router(network).await {
            tracing::warn!(%network, %error, "a router could not be updated");
        }
    }

    /// Updates a network's router, if it runs.
    pub(crate) async fn refresh_router(&self, network: Uuid) -> Result<(), DriverError> {
        let router = self.routers().of(network);
        let mut programmed = router.lock().await;
        self.program_if_outdated(network, &mut programmed).await
    }

    /// Starts the network's router if it does not run, and updates it. Only a network without a running router is locked.
    /// CloudStack counts a shared network as implemented from its creation, so starts there only wait for the router.
    pub(crate) async fn start_router(&self, network: Uuid) -> Result<(), ApiError> {
        let is_shared = self.read(|model| model.networks.get(network).is_some_and(|it| it.shared.is_some()));
        let _lock = match self.network_state(network) {
            Some((NetworkState::Implemented, _)) | None => None,
            Some(_) if is_shared => None,
            Some(_) => Some(self.lock_network(network).await?),
        };
        let router = self.routers().of(network);
        let mut programmed = router.lock().await;
        let failed = |error: DriverError| match error {
            DriverError::Capacity(why) => {
                ApiError::capacity(4331, format!("Unable to implement network: {why}"))
            }
            DriverError::Failed(why) => ApiError::internal(format!("Unable to implement network: {why}")),
        };
        let Some((state, _)) = self.network_state(network) else {
            return Err(ApiError::invalid("The network no longer exists"));
        };
        if state != NetworkState::Implemented {
            let revision = self
                .change(|model, now| {
                    model.take_source_nat(network, now).ok_or_else(|| {
                        ApiError::capacity(4320, "Unable to implement network: Insufficient address capacity")
                    })?;
                    if model.networks.get(network).is_some_and(|it| it.router_addresses.is_empty()) {
                        model.place_redundant_routers(network);
                    }
                    model.router_changed(network);
                    let network = model.networks.edit(network);
                    let network = network.ok_or_else(|| ApiError::invalid("The network no longer exists"))?;
                    network.state = NetworkState::Implementing;
                    Ok(network.revision)
                })
                .await?;
            let configuration = self.driver_network(network, &mut programmed);
            let configuration =
                configuration.ok_or_else(|| ApiError::invalid("The network no longer exists"))?;
            if let Err(error) = self.driver().raise_network(&configuration).await {
                tracing::warn!(%network, %error, "a network's router could not be started");
                self.set_network_state(network, NetworkState::Shutdown).await?;
                if let Err(error) = self.driver().lower_network(network).await {
                    tracing::warn!(%network, %error, "a router that failed to start could not be removed");
                }
                self.set_network_state(network, NetworkState::Allocated).await?;
                return Err(failed(error));
            }
            programmed.revision = Some(revision);
            self.set_network_state(network, NetworkState::Implemented).await?;
        }
        self.program_if_outdated(network, &mut programmed).await.map_err(failed)
    }

    /// Programs a running router again in any case. With `recreate`, restarts its services and creates its missing
    /// parts first.
    pub(crate) async fn restart_router(&self, network: Uuid, recreate: bool) -> Result<(), DriverError> {
        let router = self.routers().of(network);
        let mut programmed = router.lock().await;
        *programmed = Programmed::default();
        // A router that was stopped in the meantime stays stopped.
        let stands = matches!(self.network_state(network), Some((NetworkState::Implemented, _)));
        if recreate
            && stands
            && let Some(configuration) = self.driver_network(network, &mut programmed)
        {
            let placed = self.change(|model, _| {
                model.place_redundant_routers(network);
                Ok(())
            });
            placed.await.map_err(|error| DriverError::Failed(error.to_string()))?;
            self.driver().stop_router_services(network).await?;
            self.driver().raise_network(&configuration).await?;
            self.refresh_filters(&[network]).await?;
        }
        self.program_if_outdated(network, &mut programmed).await
    }

    /// Stops a network's router. Records, addresses and rules stay.
    pub(crate) async fn stop_router(&self, network: Uuid) -> Result<(), ApiError> {
        let router = self.routers().of(network);
        let mut programmed = router.lock().await;
        if !matches!(self.network_state(network), Some((NetworkState::Implemented, _))) {
            return Ok(());
        }
        self.set_network_state(network, NetworkState::Shutdown).await?;
        let lowered = self.driver().lower_network(network).await;
        // The router's state is unknown after a failed stop, so it must be programmed completely.
        *programmed = Programmed::default();
        let state = if lowered.is_ok() { NetworkState::Allocated } else { NetworkState::Implemented };
        self.set_network_state(network, state).await?;
        lowered.map_err(|error| ApiError::internal(format!("Failed to shut the network down: {error}")))
    }

    /// Removes a network without machines, with its router, addresses and rules.
    pub(crate) async fn remove_network(&self, id: Uuid) -> Result<(), ApiError> {
        let failed = || ApiError::internal("Failed to delete network");
        if self.read(|model| model.machines_in(id).next().is_some()) {
            return Err(failed());
        }
        loop {
            self.stop_router(id).await.map_err(|error| {
                tracing::warn!(network = %id, %error, "a network could not be deleted");
                failed()
            })?;
            let removed = self
                .change(|model, _| {
                    // A machine may have been deployed while the router was being stopped.
                    if model.machines_in(id).next().is_some() {
                        return Err(failed());
                    }
                    // A machine may have been started and removed in the meantime, which leaves a router.
                    if model.networks.get(id).ok_or_else(failed)?.state != NetworkState::Allocated {
                        return Ok(false);
                    }
                    model.remove_network_records(id);
                    Ok(true)
                })
                .await?;
            if removed {
                break;
            }
        }
        self.routers().remove(id);
        Ok(())
    }
}

impl Model {
    /// Removes the records of a network, its addresses and its rules. A VPC keeps the addresses that its tier used.
    fn remove_network_records(&mut self, id: Uuid) {
        for address in self.addresses_of(id).map(|address| address.id).collect::<Vec<_>>() {
            self.remove_rules_of_address(address);
        }
        self.detach_unused_addresses(id);
        for address in self.addresses_of(id).map(|address| address.id).collect::<Vec<_>>() {
            self.release(address);
        }
        for rule in self.firewall_rules_of(id).map(|rule| rule.id).collect::<Vec<_>>() {
            self.firewall_rules.remove(rule);
            self.tags.remove(rule);
        }
        self.networks.remove(id);
        self.mark_removed(id, Network::KIND);
    }
}
