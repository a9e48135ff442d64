//! Seed data that every zone has from its first opening: accounts, offerings, ACL lists, public addresses and
//! default security groups.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use jiff::Timestamp;
use secrecy::SecretString;
use uuid::Uuid;

use super::shared_network::seed_shared_offerings;
use crate::config::Networking;
use crate::error::ApiError;
use crate::model::{
    Account, AccountState, AclList, AclRule, AddressState, ApiKeyAccess, Direction, DiskOffering, GuestType,
    Model, NetworkOffering, PublicIpAddress, Service, ServiceOffering, Size, User,
};
use crate::zone_core::Core;

impl Core {
    /// Creates the seed data that is missing.
    pub(crate) async fn create_seed_data(&self) -> Result<(), ApiError> {
        let settings = self.settings();
        let config = &settings.config;
        self.change(|model, now| {
            // If the zone exists already, a missing account was deleted.
            let new = model.accounts.len() == 0;
            let names = config.accounts.iter().map(String::as_str);
            for (name, root_admin) in
                [("admin", true), ("mesostack", false)].into_iter().chain(names.map(|name| (name, false)))
            {
                if new && model.account_in(None, name).is_none() {
                    seed_account(model, name, root_admin, now);
                }
            }
            let own_id = |name: &str| settings.catalogue.built_in_id("network offering", name);
            seed_network_offerings(model, now, own_id);
            if config.unsuitable_network_offerings {
                seed_unsuitable_offerings(model, now, own_id);
            }
            seed_offerings(model, config, now, |kind, name| settings.catalogue.built_in_id(kind, name));
            let (first, last) = (u32::from(config.public.first), u32::from(config.public.last));
            let known: BTreeSet<Ipv4Addr> =
                model.public_ip_addresses.iter().map(|known| known.address).collect();
            let public = (first..=last).filter(|_| config.networking == Networking::Advanced);
            for address in public.map(Ipv4Addr::from).filter(|address| !known.contains(address)) {
                let address = PublicIpAddress {
                    number: model.next_number(),
                    id: model.next_id(),
                    address,
                    state: AddressState::Free,
                    account: None,
                    network: None,
                    vpc: None,
                    source_nat: false,
                    static_nat: None,
                    allocated: None,
                };
                model.public_ip_addresses.insert(address);
            }
            seed_tier_offerings(model, now, settings.differences().tiers_conserve, own_id);
            seed_acl_lists(model, |kind, name| settings.catalogue.built_in_id(kind, name));
            seed_shared_offerings(model, now, own_id);
            for account in model.accounts.ids_where(|_| true) {
                model.default_security_group(account);
            }
            Ok(())
        })
        .await
    }
}

/// Creates the default offerings, unless they were deleted. Updates the sizes of machines from the
/// configuration.
fn seed_offerings(
    model: &mut Model,
    config: &crate::config::ZoneConfig,
    now: Timestamp,
    own_id: impl Fn(&str, &str) -> Uuid,
) {
    for configured in &config.service_offerings {
        let id = own_id("service offering", &configured.name);
        let size = Some(Size {
            processors: configured.processors,
            speed_mhz: configured.speed_mhz,
            memory_mib: configured.memory_mib,
        });
        let deleted = model.removed.contains(id);
        match model.service_offerings.get(id) {
            Some(known) if known.size == size => {}
            Some(_) => {
                if let Some(known) = model.service_offerings.edit(id) {
                    known.size = size;
                }
            }
            None if deleted => {}
            None => {
                let offering = ServiceOffering {
                    number: model.next_number(),
                    id,
                    disk_offering: own_id("disk offering of service offering", &configured.name),
                    name: configured.name.clone(),
                    display_text: configured.name.clone(),
                    size,
                    bounds: None,
                    root_gigabytes: 0,
                    qemu: false,
                    dynamically_scalable: false,
                    offers_ha: false,
                    volatile: false,
                    local: false,
                    encrypt_root: false,
                    lease: None,
                    active: true,
                    created: now,
                };
                model.service_offerings.insert(offering);
            }
        }
    }
    for (name, display_text, gigabytes) in [
        ("Small", "Small Disk, 5 GB", 5),
        ("Medium", "Medium Disk, 20 GB", 20),
        ("Large", "Large Disk, 100 GB", 100),
        ("Custom", "Custom Disk", 0),
    ] {
        let id = own_id("disk offering", name);
        if model.disk_offerings.contains(id) || model.removed.contains(id) {
            continue;
        }
        let offering = DiskOffering {
            number: model.next_number(),
            id,
            name: name.to_owned(),
            display_text: display_text.to_owned(),
            gigabytes,
            encrypt: false,
            local: false,
            active: true,
            created: now,
        };
        model.disk_offerings.insert(offering);
    }
}

/// Creates the default network offerings, unless they were deleted.
fn seed_network_offerings(model: &mut Model, now: Timestamp, own_id: impl Fn(&str) -> Uuid) {
    for (name, display_text, default) in [
        (
            "DefaultIsolatedNetworkOfferingWithSourceNatService",
            "Offering for Isolated networks with Source Nat service enabled",
            true,
        ),
        (
            "IsolatedNetworkOfferingEgressAllowed",
            "Isolated networks with Source Nat service and open egress",
            false,
        ),
    ] {
        let offering = NetworkOffering {
            display_text: display_text.to_owned(),
            egress_allowed: !default,
            required: default,
            default,
            ..network_offering(own_id(name), name, now)
        };
        add_network_offering(model, offering);
    }
}

/// Returns a default network offering with all services of an isolated network. Its number is set when it is added.
pub(super) fn network_offering(id: Uuid, name: &str, now: Timestamp) -> NetworkOffering {
    NetworkOffering {
        number: 0,
        id,
        name: name.to_owned(),
        display_text: name.to_owned(),
        egress_allowed: true,
        guest_type: GuestType::Isolated,
        routed: false,
        required: false,
        conserve_mode: true,
        for_vpc: false,
        redundant_router: false,
        services: services_except(&[Service::NetworkAcl]),
        enabled: true,
        default: true,
        created: now,
    }
}

/// Adds a network offering, unless the zone has it or it was deleted.
pub(super) fn add_network_offering(model: &mut Model, offering: NetworkOffering) {
    if model.network_offerings.contains(offering.id) || model.removed.contains(offering.id) {
        return;
    }
    let number = model.next_number();
    model.network_offerings.insert(NetworkOffering { number, ..offering });
}

const ROUTED: &str = "DefaultRoutedNSXNetworkOffering";

/// Network offerings of a stock CloudStack without all services: name and missing services.
const UNSUITABLE: [(&str, &[Service]); 2] = [
    (
        "DefaultIsolatedNetworkOffering",
        &[
            Service::SourceNat,
            Service::Firewall,
            Service::Lb,
            Service::Vpn,
            Service::PortForwarding,
            Service::StaticNat,
            Service::Gateway,
        ],
    ),
    (
        ROUTED,
        &[
            Service::SourceNat,
            Service::Lb,
            Service::Vpn,
            Service::PortForwarding,
            Service::StaticNat,
            Service::Gateway,
        ],
    ),
];

fn seed_unsuitable_offerings(model: &mut Model, now: Timestamp, own_id: impl Fn(&str) -> Uuid) {
    for (name, lacking) in UNSUITABLE {
        let mut offering = network_offering(own_id(name), name, now);
        offering.services.retain(|service| !lacking.contains(service));
        offering.routed = name == ROUTED;
        add_network_offering(model, offering);
    }
    let name = "DefaultL2NetworkOffering";
    let offering = network_offering(own_id(name), name, now);
    add_network_offering(
        model,
        NetworkOffering { guest_type: GuestType::L2, services: Vec::new(), ..offering },
    );
}

/// Returns the services of a virtual router, except these.
fn services_except(lacking: &[Service]) -> Vec<Service> {
    let of_router = Service::ALL.into_iter().filter(|service| *service != Service::SecurityGroup);
    of_router.filter(|service| !lacking.contains(service)).collect()
}

/// Creates the stock offerings for tiers of VPCs. `conserves` is the conserve mode of the offering with load balancing.
fn seed_tier_offerings(model: &mut Model, now: Timestamp, conserves: bool, own_id: impl Fn(&str) -> Uuid) {
    for (name_end, text_end, conserve_mode, lacking) in [
        ("", "", conserves, [Service::Firewall].as_slice()),
        ("NoLB", " and LB service disabled", false, &[Service::Firewall, Service::Lb]),
    ] {
        let name = format!("DefaultIsolatedNetworkOfferingForVpcNetworks{name_end}");
        let offering = NetworkOffering {
            display_text: format!(
                "Offering for Isolated VPC networks with Source Nat service enabled{text_end}"
            ),
            egress_allowed: false,
            conserve_mode,
            for_vpc: true,
            services: services_except(lacking),
            ..network_offering(own_id(&name), &name, now)
        };
        add_network_offering(model, offering);
    }
}

/// Creates the two ACL lists that all VPCs can use, each with one rule for each direction.
fn seed_acl_lists(model: &mut Model, own_id: impl Fn(&str, &str) -> Uuid) {
    for (name, action, allows) in [("default_deny", "Deny", false), ("default_allow", "Allow", true)] {
        let list = own_id("network acl list", name);
        if model.acl_lists.contains(list) {
            continue;
        }
        let (number, description) = (model.next_number(), Some(format!("Default Network ACL {action} All")));
        model.acl_lists.insert(AclList { number, id: list, vpc: None, name: name.to_owned(), description });
        for (place, direction) in [(1, Direction::Ingress), (2, Direction::Egress)] {
            let id = own_id("network acl rule", &format!("{name} {place}"));
            let rule = AclRule::allowing_all(model.next_number(), id, list, place);
            model.acl_rules.insert(AclRule {
                allows,
                direction,
                ranges: vec!["0.0.0.0/0".to_owned()],
                ..rule
            });
        }
    }
}

fn seed_account(model: &mut Model, name: &str, root_admin: bool, now: Timestamp) {
    let account = Account {
        api_key_access: ApiKeyAccess::Inherit,
        number: model.next_number(),
        id: model.next_id(),
        name: name.to_owned(),
        root_admin,
        domain_admin: false,
        domain: None,
        state: AccountState::Enabled,
        being_removed: false,
        project: None,
        network_domain: None,
        created: now,
        limits: BTreeMap::new(),
        users: vec![User {
            api_key_access: ApiKeyAccess::Inherit,
            id: model.next_id(),
            name: name.to_owned(),
            first_name: name.to_owned(),
            last_name: "devcloud".to_owned(),
            email: format!("{name}@localhost"),
            timezone: None,
            state: AccountState::Enabled,
            created: None,
            api_key: Some(model.next_secret(64)),
            secret_key: SecretString::from(model.next_secret(64)),
            password: SecretString::from(model.next_secret(18)),
        }],
    };
    model.accounts.insert(account);
}
