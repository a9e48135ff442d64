//! Network offerings. New ones are for isolated networks or tiers of VPCs, with a virtual router.

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, format_time, merge_objects};
use super::response_fields::ResponseFields;
use super::{Call, Command, CommonParameters, Entity, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{Entity as _, GuestType, NetworkOffering, Service};

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listNetworkOfferings",
        "Lists network offerings",
        &[
            Parameter::id("id", Entity::NetworkOffering),
            Parameter::text("name"),
            Parameter::text("displaytext"),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::text("state"),
            Parameter::text("guestiptype"),
            Parameter::text("availability"),
            Parameter::text("traffictype"),
            Parameter::texts("supportedservices"),
            Parameter::boolean("forvpc"),
            Parameter::boolean("isdefault"),
            Parameter::boolean("specifyvlan"),
            Parameter::boolean("specifyipranges"),
            Parameter::boolean("sourcenatsupported"),
            Parameter::boolean("istagged"),
            Parameter::text("tags").with_description("matches nothing"),
            Parameter::text("routingmode").with_description("Static, for routed networks"),
            Parameter::id("networkid", Entity::Network).with_description("offerings that the network can change to"),
            Parameter::id("domainid", Entity::Domain),
        ],
        list,
    )
    .with_response(&NETWORK_OFFERING)
    .with_common_parameters(CommonParameters::Paged),
    Command::change(
        "createNetworkOffering",
        "Creates an offering for isolated networks",
        &[
            Parameter::text("name").required(),
            Parameter::text("guestiptype").required().with_description("Isolated"),
            Parameter::text("traffictype").required().with_description("Guest"),
            Parameter::text("displaytext").length(4096),
            Parameter::texts("supportedservices").with_description(
                "any of Dhcp, Dns, UserData, SourceNat, Firewall, Lb, PortForwarding, StaticNat, Vpn, NetworkACL; machines \
                 can only start in networks with the first five, or in tiers with the first four",
            ),
            Parameter::map("serviceproviderlist").with_description("provider of each service: VirtualRouter or VpcVirtualRouter"),
            Parameter::map("servicecapabilitylist").with_description("only RedundantRouter has an effect"),
            Parameter::text("availability"),
            Parameter::boolean("conservemode").with_description("false: a public address is used for one service only"),
            Parameter::boolean("egressdefaultpolicy").with_description("allows egress traffic by default"),
            Parameter::boolean("enable").with_description("false: the offering stays disabled until it is updated"),
            Parameter::boolean("ispersistent"),
            Parameter::boolean("specifyvlan"),
            Parameter::boolean("specifyipranges"),
            Parameter::boolean("forvpc").with_description("only for tiers of VPCs"),
        ],
        create,
    )
    .with_response(&NETWORK_OFFERING)
    .for_root_admin(),
    Command::change(
        "updateNetworkOffering",
        "Changes a network offering's texts, availability and state",
        &[
            Parameter::id("id", Entity::NetworkOffering),
            Parameter::text("name"),
            Parameter::text("displaytext").length(4096),
            Parameter::text("availability"),
            Parameter::text("state").with_description("Enabled or Disabled"),
        ],
        update,
    )
    .with_response(&NETWORK_OFFERING)
    .for_root_admin(),
    Command::change(
        "deleteNetworkOffering",
        "Deletes an unused network offering",
        &[Parameter::id("id", Entity::NetworkOffering).required()],
        delete,
    )
    .for_root_admin(),
];

const NETWORK_OFFERING: ResponseFields = ResponseFields::of(&[
    &["id", "name", "displaytext", "created", "traffictype", "isdefault", "specifyvlan", "conservemode"],
    &[
        "specifyipranges",
        "availability",
        "networkrate",
        "state",
        "guestiptype",
        "service",
        "forvpc",
        "fornsx",
    ],
    &["fortungsten", "ispersistent", "egressdefaultpolicy", "supportsstrechedl2subnet", "serviceofferingid"],
    &["supportspublicaccess", "supportsinternallb", "hasannotations", "internetprotocol", "specifyasnumber"],
    &["networkmode"],
])
.with_nested(&[("service", &super::network_view::SERVICE)]);

/// Services that the routers of this zone provide in every isolated network. A tier has no firewall.
const REQUIRED_SERVICES: [Service; 5] =
    [Service::Dhcp, Service::Dns, Service::UserData, Service::SourceNat, Service::Firewall];

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let arguments = call.arguments;
    let found = call.model.network_offerings.iter().filter(|offering| {
        let has = |wanted: &String| {
            offering.services.iter().any(|service| service.name().eq_ignore_ascii_case(wanted))
        };
        let is_shared = offering.guest_type == GuestType::Shared;
        call.id_matches(offering.id)
            && call.name_matches(&offering.name)
            && call.keyword_matches(&[&offering.name, &offering.display_text])
            && call.text_matches("displaytext", &offering.display_text)
            && call.text_matches("state", offering.state_name())
            && call.text_matches("guestiptype", offering.guest_type.name())
            && call.text_matches("traffictype", "Guest")
            && call.text_matches("availability", offering.availability())
            && arguments.boolean("forvpc").is_none_or(|wanted| wanted == offering.for_vpc)
            && arguments.boolean("specifyvlan").is_none_or(|wanted| wanted == is_shared)
            && arguments.boolean("specifyipranges").is_none_or(|wanted| wanted == is_shared)
            && arguments
                .boolean("sourcenatsupported")
                .is_none_or(|wanted| wanted == offering.services.contains(&Service::SourceNat))
            && arguments.boolean("istagged") != Some(true)
            && arguments.text("tags").is_none()
            && arguments
                .text("routingmode")
                .is_none_or(|mode| offering.routed && mode.eq_ignore_ascii_case("Static"))
            && arguments.id("networkid").is_none_or(|network| can_become(call, network, offering))
            && arguments.boolean("isdefault").is_none_or(|wanted| wanted == offering.default)
            && arguments.texts("supportedservices").is_none_or(|wanted| wanted.iter().all(has))
    });
    Listing::of("networkoffering", arguments, found, |offering| view(call.view(), offering))
}

/// Returns whether a network can change to an offering: it is enabled, not the current one, and both are for isolated
/// networks.
fn can_become(call: &Call<'_>, network: Uuid, offering: &NetworkOffering) -> bool {
    let network = call.model.networks.get(network);
    network.is_some_and(|network| {
        call.may_use(network.account)
            && offering.enabled
            && network.offering != offering.id
            && [call.model.type_of(network.id), offering.guest_type] == [GuestType::Isolated; 2]
            && offering.for_vpc == network.vpc.is_some()
    })
}

fn view(view: View<'_>, offering: &NetworkOffering) -> Value {
    let is_shared = offering.guest_type == GuestType::Shared;
    merge_objects([json!({
        "id": offering.id,
        "name": offering.name,
        "displaytext": offering.display_text,
        "created": format_time(offering.created),
        "traffictype": "Guest",
        "isdefault": offering.default,
        "specifyvlan": is_shared,
        "conservemode": offering.conserve_mode,
        "specifyipranges": is_shared,
        "availability": offering.availability(),
        "networkrate": 200,
        "state": offering.state_name(),
        "guestiptype": offering.guest_type.name(),
        "networkmode": offering.routed.then_some("ROUTED"),
        "serviceofferingid": view.settings.catalogue.router_offering,
        "service": super::network_view::chosen_services(offering),
        "forvpc": offering.for_vpc,
        "fornsx": false,
        "fortungsten": false,
        "ispersistent": false,
        "egressdefaultpolicy": offering.egress_allowed,
        "supportsstrechedl2subnet": false,
        "supportspublicaccess": false,
        "supportsinternallb": false,
        "internetprotocol": "IPv4",
        "specifyasnumber": false,
        "hasannotations": false,
    })])
}

fn create(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let arguments = call.arguments;
    let name = arguments.required_text("name")?.to_owned();
    check_kind(call)?;
    let services = requested_services(call)?;
    let required = requested_availability(call, None)?.unwrap_or(false);
    let offering = NetworkOffering {
        number: call.model.next_number(),
        id: call.model.next_id(),
        display_text: arguments.text("displaytext").unwrap_or(&name).to_owned(),
        name,
        guest_type: GuestType::Isolated,
        routed: false,
        egress_allowed: arguments.boolean("egressdefaultpolicy").unwrap_or(true),
        required,
        conserve_mode: arguments.boolean("conservemode").unwrap_or(true),
        for_vpc: arguments.boolean("forvpc") == Some(true),
        redundant_router: arguments.map("servicecapabilitylist").iter().any(|capability| {
            let is =
                |field: &str, wanted| capability.get(field).is_some_and(|it| it.eq_ignore_ascii_case(wanted));
            is("capabilitytype", "RedundantRouter") && is("capabilityvalue", "true")
        }),
        services,
        enabled: arguments.boolean("enable") == Some(true),
        default: false,
        created: call.now,
    };
    let answer = json!({ "networkoffering": view(call.view(), &offering) });
    call.model.network_offerings.insert(offering);
    Ok(answer)
}

/// Checks that the offering is for isolated guest networks. Other types have only their stock offerings.
fn check_kind(call: &Call<'_>) -> Result<(), ApiError> {
    let arguments = call.arguments;
    let traffic = arguments.required_text("traffictype")?;
    let types = ["Public", "Management", "Control", "Guest", "Storage", "Vpn"];
    if !types.iter().any(|known| known.eq_ignore_ascii_case(traffic)) {
        return Err(ApiError::invalid(
            "Invalid value for traffictype. Supported traffic types: Public, Management, Control, Guest, Vlan or Storage",
        ));
    }
    if !traffic.eq_ignore_ascii_case("Guest") {
        return Err(ApiError::invalid("Only traffic type Guest is supported in the current release"));
    }
    match arguments.required_text("guestiptype")?.to_lowercase().as_str() {
        "isolated" => {}
        "shared" | "l2" => {
            return Err(ApiError::invalid(
                "This zone creates offerings only for isolated networks: pass guestiptype=Isolated, or use a stock offering",
            ));
        }
        _ => {
            return Err(ApiError::invalid(
                "Invalid \"type\" parameter is given; can have Shared and Isolated values",
            ));
        }
    }
    if arguments.boolean("specifyipranges") == Some(true) {
        return Err(ApiError::invalid(
            "SpecifyIpRanges can only be true for Shared network offerings and Isolated with no SourceNat service",
        ));
    }
    for what in ["ispersistent", "specifyvlan"] {
        if arguments.boolean(what) == Some(true) {
            return Err(ApiError::invalid(format!("This zone does not support {what}: omit it")));
        }
    }
    Ok(())
}

/// Returns the requested services, and those that they imply.
fn requested_services(call: &Call<'_>) -> Result<Vec<Service>, ApiError> {
    let mut wanted = Vec::new();
    for name in call.arguments.texts("supportedservices").unwrap_or_default() {
        let service = Service::named(name).filter(|service| *service != Service::SecurityGroup);
        wanted.push(service.ok_or_else(|| ApiError::invalid(format!("Invalid service {name}")))?);
    }
    for pair in call.arguments.map("serviceproviderlist") {
        let text = |field: &str| pair.get(field).map_or("", String::as_str);
        let service = Service::named(text("service")).filter(|service| wanted.contains(service));
        let service = service.ok_or_else(|| {
            ApiError::invalid(format!(
                "Service {} is not enabled for the network offering, can't add a provider to it",
                text("service")
            ))
        })?;
        let in_vpc = text("provider").eq_ignore_ascii_case("VpcVirtualRouter");
        if !in_vpc && !text("provider").eq_ignore_ascii_case("VirtualRouter") {
            return Err(ApiError::invalid(format!("Invalid service provider: {}", text("provider"))));
        }
        // Port forwarding and static NAT imply the firewall service, except in a VPC.
        if !in_vpc && matches!(service, Service::PortForwarding | Service::StaticNat) {
            wanted.push(Service::Firewall);
        }
    }
    wanted.push(Service::Gateway);
    Ok(Service::ALL.into_iter().filter(|service| wanted.contains(service)).collect())
}

/// Parses `availability`. Only one offering can be `Required`.
fn requested_availability(call: &Call<'_>, of: Option<Uuid>) -> Result<Option<bool>, ApiError> {
    match call.arguments.text("availability").map(str::to_lowercase).as_deref() {
        None => Ok(None),
        Some("optional") => Ok(Some(false)),
        Some("required") => {
            let mut offerings = call.model.network_offerings.iter();
            match offerings.find(|offering| offering.required && Some(offering.id) != of) {
                Some(other) => Err(ApiError::invalid(format!(
                    "System already has network offering id={} with availability Required",
                    other.number
                ))),
                None => Ok(Some(true)),
            }
        }
        Some(_) => {
            Err(ApiError::invalid("Invalid value for Availability. Supported types: Required, Optional"))
        }
    }
}

fn update(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let arguments = call.arguments;
    let not_found = || ApiError::invalid("unable to find network offering");
    let id = arguments.id("id").ok_or_else(not_found)?;
    let mut changed = call.model.network_offerings.get(id).cloned().ok_or_else(not_found)?;
    if let Some(name) = arguments.text("name") {
        name.clone_into(&mut changed.name);
    }
    if let Some(text) = arguments.text("displaytext") {
        text.clone_into(&mut changed.display_text);
    }
    match arguments.text("state").map(str::to_lowercase).as_deref() {
        None => {}
        Some("enabled") => changed.enabled = true,
        Some("disabled") => changed.enabled = false,
        Some(other) => return Err(ApiError::invalid(format!("Incorrect state value: {other}"))),
    }
    changed.required = requested_availability(call, Some(id))?.unwrap_or(changed.required);
    let answer = json!({ "networkoffering": view(call.view(), &changed) });
    *call.model.network_offerings.edit(id).ok_or_else(not_found)? = changed;
    Ok(answer)
}

fn delete(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = call.arguments.required_id("id")?;
    let not_found = || ApiError::invalid("unable to find network offering");
    let offering = call.model.network_offerings.get(id).ok_or_else(not_found)?;
    if offering.default {
        return Err(ApiError::invalid("Default network offering can't be deleted"));
    }
    let networks = call.model.networks.iter().filter(|network| network.offering == id).count();
    if networks > 0 {
        return Err(ApiError::invalid(format!(
            "Can't delete network offering {} as its used by {networks} networks. To make the network offering unavailable, \
             disable it",
            offering.number
        )));
    }
    call.model.network_offerings.remove(id);
    call.model.mark_removed(id, NetworkOffering::KIND);
    Ok(json!({ "success": true }))
}

/// Checks that new networks, or with `for_tier` new tiers, can use this offering.
pub(super) fn check_usable(call: &Call<'_>, id: Uuid, for_tier: bool) -> Result<(), ApiError> {
    let offering = call.model.network_offerings.get(id);
    if offering.is_some_and(|offering| offering.for_vpc != for_tier) {
        return Err(ApiError::invalid(match for_tier {
            true => "Network offering can't be used for VPC networks",
            false => "Network offering can be used for VPC networks only",
        }));
    }
    if offering.is_some_and(|offering| offering.enabled) {
        return Ok(());
    }
    // The typing error `stat` is in CloudStack's text.
    let text = "Can't use specified network offering id as its stat is not Enabled";
    Err(ApiError::invalid(text).with_resource(id, "networkOfferingId"))
}

/// Checks that machines can start in a network: its offering has all services that the routers of this zone provide.
pub(super) fn check_takes_machines(call: &Call<'_>, network: Uuid) -> Result<(), ApiError> {
    let offering =
        call.model.offering_of(network).filter(|offering| offering.guest_type != GuestType::Shared);
    let Some(offering) = offering else { return Ok(()) };
    let missing: Vec<&str> = REQUIRED_SERVICES
        .iter()
        .filter(|service| !offering.for_vpc || super::vpc::has_service(**service))
        .filter(|service| !offering.services.contains(service))
        .map(|service| service.name())
        .collect();
    if missing.is_empty() {
        return Ok(());
    }
    Err(ApiError::internal(format!(
        "Unable to deploy the VM: its network's offering {} has no support for {}",
        offering.name,
        missing.join(", ")
    )))
}

/// Checks that the network's offering has this service, and that the address may be used for it besides its current
/// use.
pub(super) fn check_serves(
    call: &Call<'_>,
    network: Uuid,
    address: Uuid,
    service: Service,
) -> Result<(), ApiError> {
    let Some(offering) = call.model.offering_of(network) else { return Ok(()) };
    if !offering.services.contains(&service) {
        let number = call.model.networks.get(network).map_or(0, |network| network.number);
        return Err(ApiError::internal(format!(
            "Service {} is not supported in the network id={number}",
            service.name()
        )));
    }
    let address = call.model.public_ip_addresses.get(address);
    let address = address.filter(|_| !offering.conserve_mode);
    let used = address.and_then(|address| Some((address, call.model.purpose_of(address)?)));
    match used.filter(|(_, purpose)| *purpose != service) {
        None => Ok(()),
        Some((address, purpose)) => Err(ApiError::invalid(format!(
            "The IP {} is already used as {} rather than {}",
            address.address,
            purpose.name(),
            service.name()
        ))),
    }
}
