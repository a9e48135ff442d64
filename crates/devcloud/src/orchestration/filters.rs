//! Filters of security groups. They follow the groups' rules, and the machines' addresses and states.

use uuid::Uuid;

use crate::driver::DriverError;
use crate::model::NetworkState;
use crate::zone_core::Core;

impl Core {
    /// Gives the driver the present filters of these networks, where they have security groups and a router.
    pub(crate) async fn refresh_filters(&self, networks: &[Uuid]) -> Result<(), DriverError> {
        for network in self.filtered_networks().into_iter().filter(|network| networks.contains(network)) {
            self.refresh_filters_of(network).await?;
        }
        Ok(())
    }

    /// Updates the filters of all networks, and only logs a failure. The next change tries again.
    pub(crate) async fn try_refresh_filters(&self) {
        for network in self.filtered_networks() {
            if let Err(error) = self.refresh_filters_of(network).await {
                tracing::warn!(%network, %error, "the filters of security groups could not be updated");
            }
        }
    }

    fn filtered_networks(&self) -> Vec<Uuid> {
        self.read(|model| {
            model.networks.ids_where(|network| {
                network.state == NetworkState::Implemented && model.has_security_groups(network.id)
            })
        })
    }

    async fn refresh_filters_of(&self, network: Uuid) -> Result<(), DriverError> {
        // The filters are read under the lock, so that older ones cannot replace newer ones.
        let _turn = self.routers().filtering.lock().await;
        let filters = self.read(|model| model.driver_filters(network));
        self.driver().filter_network(network, &filters).await
    }
}
