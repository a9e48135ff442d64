//! Filters of security groups. They follow the groups' rules, and the machines' addresses and states.

use uuid::Uuid;

use crate::driver::DriverError;
use crate::model::NetworkState;
use crate::zone_core::Core;

impl Core {
    /// Gives the driver the present filters of all networks that have security groups and a router.
    pub(crate) async fn refresh_filters(&self) -> Result<(), DriverError> {
        let filtered: Vec<Uuid> = self.read(|model| {
            model.networks.ids_where(|network| {
                network.state == NetworkState::Implemented && model.has_security_groups(network.id)
            })
        });
        for network in filtered {
            // The filters are read under the lock, so that older ones cannot replace newer ones.
            let _turn = self.routers().filtering.lock().await;
            let filters = self.read(|model| model.driver_filters(network));
            self.driver().filter_network(network, &filters).await?;
        }
        Ok(())
    }

    /// Updates the filters like [`Core::refresh_filters`], but only logs a failure. The next change tries again.
    pub(crate) async fn try_refresh_filters(&self) {
        if let Err(error) = self.refresh_filters().await {
            tracing::warn!(%error, "the filters of security groups could not be updated");
        }
    }
}
