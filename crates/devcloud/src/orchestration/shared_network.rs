//! The network `shared`, which a zone gets on request, and the stock offerings for shared networks.

use jiff::Timestamp;
use uuid::Uuid;

use super::seed_data::{add_network_offering, network_offering};
use crate::config::SharedNetwork;
use crate::error::ApiError;
use crate::model::{
    GuestType, Model, Network, NetworkOffering, NetworkState, SYSTEM_ACCOUNT, Service, Shared, SharingDomain,
};
use crate::zone_core::Core;

const WITHOUT_GROUPS: &str = "DefaultSharedNetworkOffering";
const WITH_GROUPS: &str = "DefaultSharedNetworkOfferingWithSGService";

/// VLAN of the network `shared`. It is below the VLANs of isolated networks.
const VLAN: u16 = 50;

/// Creates the stock offerings for shared networks.
pub(super) fn seed_shared_offerings(model: &mut Model, now: Timestamp, own_id: impl Fn(&str) -> Uuid) {
    for (name, display_text, groups) in [
        (WITH_GROUPS, "Offering for Shared Security group enabled networks", Some(Service::SecurityGroup)),
        (WITHOUT_GROUPS, "Offering for Shared networks", None),
    ] {
        let offering = NetworkOffering {
            display_text: display_text.to_owned(),
            guest_type: GuestType::Shared,
            egress_allowed: false,
            services: [Service::Dns, Service::Dhcp, Service::UserData].into_iter().chain(groups).collect(),
            ..network_offering(own_id(name), name, now)
        };
        add_network_offering(model, offering);
    }
}

impl Core {
    /// Creates the network `shared`, unless the zone has it or it was deleted.
    pub(crate) async fn add_shared_network(&self, wanted: SharedNetwork) -> Result<(), ApiError> {
        let (gateway, first, last) = wanted.addresses().map_err(ApiError::invalid)?;
        let catalogue = &self.settings().catalogue;
        let id = catalogue.built_in_id("network", SharedNetwork::NAME);
        let offering = if wanted.security_groups { WITH_GROUPS } else { WITHOUT_GROUPS };
        let offering = catalogue.built_in_id("network offering", offering);
        self.change(|model, now| {
            if model.networks.contains(id) || model.removed.contains(id) {
                return Ok(());
            }
            let with = Some(SharingDomain { id: None, subdomains: true });
            let network = Network {
                number: model.next_number(),
                id,
                account: SYSTEM_ACCOUNT,
                name: SharedNetwork::NAME.to_owned(),
                display_text: SharedNetwork::NAME.to_owned(),
                offering,
                range: wanted.range.trunc(),
                gateway,
                domain: model.default_network_domain(SYSTEM_ACCOUNT)?,
                state: NetworkState::Allocated,
                created: now,
                revision: 0,
                vpc: None,
                acl: None,
                router_addresses: Vec::new(),
                mtu: Some(model.guest_mtu()),
                shared: Some(Shared { vlan: VLAN, first, last, with }),
            };
            model.networks.insert(network);
            Ok(())
        })
        .await
    }
}
