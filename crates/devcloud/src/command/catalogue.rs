//! Facts of the zone: zones, operating systems, hypervisors and capabilities.

use serde_json::{Value, json};

use super::{
    Call, Command, CommonParameters, Entity, Listing, Parameter,
    call::{View, merge_objects},
    response_fields::ResponseFields,
};
use crate::{
    catalogue::OsType,
    config::{ImageStore, Networking},
    error::ApiError,
    model::Model,
};

pub(super) const COMMANDS: &[Command] = &[
    Command::read("listCapabilities", "Lists the capabilities of this zone", &[], list_capabilities)
        .with_response(&CAPABILITY),
    Command::list(
        "listZones",
        "Lists zones",
        &[
            Parameter::id("id", Entity::Zone),
            Parameter::ids("ids", Entity::Zone),
            Parameter::text("name"),
            Parameter::text("networktype"),
            Parameter::boolean("available"),
            Parameter::boolean("showcapacities"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::map("tags"),
        ],
        list_zones,
    )
    .with_response(&ZONE)
    .with_common_parameters(CommonParameters::Paged),
    Command::change(
        "updateZone",
        "Turns the zone's local storage on or off",
        &[Parameter::id("id", Entity::Zone).required(), Parameter::boolean("localstorageenabled")],
        update_zone,
    )
    .refusing_parameters(&[
        "allocationstate",
        "details",
        "dhcpprovider",
        "dns1",
        "dns2",
        "dnssearchorder",
        "domain",
        "guestcidraddress",
        "internaldns1",
        "internaldns2",
        "ip6dns1",
        "ip6dns2",
        "name",
    ])
    .with_response(&ZONE)
    .for_root_admin(),
    Command::list(
        "listRegions",
        "Lists regions: only the region of this zone",
        &[Parameter::integer("id"), Parameter::text("name")],
        list_regions,
    )
    .with_response(&REGION)
    .with_common_parameters(CommonParameters::Paged),
    Command::list(
        "listOsTypes",
        "Lists operating systems",
        &[
            Parameter::id("id", Entity::OsType),
            Parameter::ids("ids", Entity::OsType),
            Parameter::text("description"),
            Parameter::id("oscategoryid", Entity::OsCategory),
        ],
        list_os_types,
    )
    .with_response(&OS_TYPE)
    .with_common_parameters(CommonParameters::Paged),
    Command::list(
        "listOsCategories",
        "Lists families of operating systems",
        &[Parameter::id("id", Entity::OsCategory), Parameter::text("name")],
        list_os_categories,
    )
    .with_response(&OS_CATEGORY)
    .with_common_parameters(CommonParameters::Paged),
    Command::read(
        "listHypervisors",
        "Lists hypervisors",
        &[Parameter::id("zoneid", Entity::Zone)],
        list_hypervisors,
    )
    .with_response(&HYPERVISOR),
];

const CAPABILITY: ResponseFields = ResponseFields::of(&[
    &["cloudstackversion", "securitygroupsenabled", "dynamicrolesenabled", "userpublictemplateenabled"],
    &["supportELB", "projectinviterequired", "allowusercreateprojects", "customdiskofferingminsize"],
    &[
        "customdiskofferingmaxsize",
        "regionsecondaryenabled",
        "kvmsnapshotenabled",
        "allowuserviewdestroyedvm",
    ],
    &["allowuserexpungerecovervm", "allowuserexpungerecovervolume", "allowuserforcestopvm"],
    &["defaultuipagesize", "dynamicscalingenabled", "apilimitinterval", "apilimitmax"],
    &["snapshotshowchainsize", "allowuserviewalldomainaccounts", "kubernetesserviceenabled"],
    &[
        "kubernetesclusterexperimentalfeaturesenabled",
        "customhypervisordisplayname",
        "instancesstatsretentiontime",
    ],
    &["instancesstatsuseronly", "instancesdisksstatsretentionenabled", "instancesdisksstatsretentiontime"],
    &["sharedfsvmmincpucount", "sharedfsvmminramsize", "instanceleaseenabled", "extensionspath"],
    &["additionalconfigenabled"],
]);

const ZONE: ResponseFields = ResponseFields::of(&[
    &["id", "name", "networktype", "securitygroupsenabled", "allocationstate", "zonetoken", "dhcpprovider"],
    &["localstorageenabled", "tags", "allowuserspecifyvrmtu", "routerprivateinterfacemaxmtu"],
    &["routerpublicinterfacemaxmtu", "type", "ismultiarch", "hasannotations", "dns1", "internaldns1"],
    &["guestcidraddress", "isnsxenabled", "routedmodeenabled", "asnrange"],
]);

const REGION: ResponseFields =
    ResponseFields::of(&[&["id:integer", "name", "gslbserviceenabled", "portableipserviceenabled"]]);

const OS_TYPE: ResponseFields = ResponseFields::of(&[&[
    "id",
    "oscategoryid",
    "oscategoryname",
    "name",
    "description",
    "isuserdefined",
    "fordisplay",
]]);

const OS_CATEGORY: ResponseFields = ResponseFields::of(&[&["id", "name", "isfeatured"]]);

const HYPERVISOR: ResponseFields = ResponseFields::of(&[&["name"]]);

fn list_capabilities(call: &Call<'_>) -> Result<Value, ApiError> {
    let config = &call.settings.config;
    let admin = call.caller.root_admin;
    // Included only if the API limit is enabled.
    let limit = match config.throttle {
        Some(throttle) => {
            json!({ "apilimitinterval": throttle.window.as_secs(), "apilimitmax": throttle.calls })
        }
        None => Value::Null,
    };
    let capability = json!({
        "cloudstackversion": call.settings.differences().release,
        "securitygroupsenabled": config.networking == Networking::SecurityGroups
            || call.model.networks.iter().any(|network| call.model.has_security_groups(network.id)),
        "dynamicrolesenabled": true,
        "userpublictemplateenabled": call.users_may_publish_templates(),
        "supportELB": "false",
        "projectinviterequired": false,
        "allowusercreateprojects": true,
        "customdiskofferingminsize": 1,
        "customdiskofferingmaxsize": 1024,
        "regionsecondaryenabled": call.settings.storage.image_store == ImageStore::Region,
        "kvmsnapshotenabled": call.model.takes_kvm_snapshots(),
        "allowuserviewdestroyedvm": admin,
        "allowuserexpungerecovervm": call.may_expunge_machines(),
        "allowuserexpungerecovervolume": call.may_expunge_volumes(),
        "allowuserforcestopvm": true,
        "defaultuipagesize": 20,
        "dynamicscalingenabled": false,
    });
    // Capabilities of CloudStack that this zone does not support.
    let absent = json!({
        "snapshotshowchainsize": false,
        "allowuserviewalldomainaccounts": false,
        "kubernetesserviceenabled": false,
        "kubernetesclusterexperimentalfeaturesenabled": false,
        "customhypervisordisplayname": "Custom",
        "instancesstatsretentiontime": 720,
        "instancesstatsuseronly": false,
        "instancesdisksstatsretentionenabled": false,
        "instancesdisksstatsretentiontime": 720,
        "sharedfsvmmincpucount": 2,
        "sharedfsvmminramsize": 1024,
        "instanceleaseenabled": call.model.has_leases(),
        "extensionspath": admin.then_some("/usr/share/cloudstack-management/extensions"),
        "additionalconfigenabled": false,
    });
    Ok(json!({ "capability": merge_objects([capability, absent, limit]) }))
}

fn list_regions(call: &Call<'_>) -> Result<Listing, ApiError> {
    const NAME: &str = "Local";
    let found = (call.name_matches(NAME)
        && call.keyword_matches(&[NAME])
        && call.arguments.integer("id").is_none_or(|wanted| wanted == 1))
    .then_some(());
    Listing::of(
        "region",
        call.arguments,
        found,
        |()| json!({ "id": 1, "name": NAME, "gslbserviceenabled": false, "portableipserviceenabled": false }),
    )
}

fn list_zones(call: &Call<'_>) -> Result<Listing, ApiError> {
    let catalogue = call.catalogue();
    // `available=false` selects zones in which the caller has a router.
    let has_router = || {
        let mut networks = call.model.networks.iter();
        networks.any(|network| {
            network.account == call.caller.account && network.state == crate::model::NetworkState::Implemented
        })
    };
    let found = (call.id_matches(catalogue.zone_id)
        && call.name_matches(&catalogue.zone_name)
        && call.keyword_matches(&[&catalogue.zone_name])
        && call.arguments.map("tags").is_empty()
        && call.text_matches("networktype", network_type(call.settings.config.networking))
        && (call.arguments.boolean("available") != Some(false) || call.caller.root_admin || has_router()))
    .then_some(());
    Listing::of("zone", call.arguments, found, |()| zone_view(call.view()))
}

fn update_zone(call: &mut Call<'_>) -> Result<Value, ApiError> {
    if let Some(enabled) = call.arguments.boolean("localstorageenabled") {
        call.model.set_setting(Model::LOCAL_STORAGE, enabled.to_string());
    }
    Ok(json!({ "zone": zone_view(call.view()) }))
}

/// The zone's `networktype`.
fn network_type(networking: Networking) -> &'static str {
    match networking {
        Networking::Advanced | Networking::SecurityGroups => "Advanced",
        Networking::Basic => "Basic",
    }
}

fn zone_view(view: View<'_>) -> Value {
    let catalogue = &view.settings.catalogue;
    let config = &view.settings.config;
    let admin = if view.root_admin {
        json!({
            "dns1": config.dns.to_string(),
            "internaldns1": config.dns.to_string(),
            "guestcidraddress": config.guest_range.to_string(),
        })
    } else {
        Value::Null
    };
    merge_objects([
        json!({
            "id": catalogue.zone_id,
            "name": catalogue.zone_name,
            "networktype": network_type(config.networking),
            "securitygroupsenabled": config.networking == Networking::SecurityGroups,
            "allocationstate": "Enabled",
            "zonetoken": catalogue.management_server,
            "dhcpprovider": "VirtualRouter",
            "localstorageenabled": view.model.has_local_storage(),
            "tags": [],
            "allowuserspecifyvrmtu": false,
            "routerprivateinterfacemaxmtu": 1500,
            "routerpublicinterfacemaxmtu": 1500,
            "type": "Core",
            "ismultiarch": false,
            "isnsxenabled": false,
            "routedmodeenabled": false,
            "asnrange": "",
            "hasannotations": false,
        }),
        admin,
    ])
}

fn list_os_types(call: &Call<'_>) -> Result<Listing, ApiError> {
    let arguments = call.arguments;
    let found = call.catalogue().os_types.iter().filter(|os_type| {
        call.id_matches(os_type.id)
            && call.text_contains("description", os_type.name)
            && arguments.id("oscategoryid").is_none_or(|wanted| wanted == os_type.category)
            && call.keyword_matches(&[os_type.name])
    });
    let mut found: Vec<&OsType> = found.collect();
    found.sort_by_key(|os_type| os_type.name);
    Listing::of("ostype", arguments, found, os_type_view)
}

fn os_type_view(os_type: &OsType) -> Value {
    json!({
        "id": os_type.id,
        "oscategoryid": os_type.category,
        "oscategoryname": os_type.category_name,
        "name": os_type.name,
        "description": os_type.name,
        "isuserdefined": false,
        "fordisplay": true,
    })
}

fn list_os_categories(call: &Call<'_>) -> Result<Listing, ApiError> {
    let found = call.catalogue().os_categories.iter().filter(|category| {
        call.id_matches(category.id)
            && call.name_matches(category.name)
            && call.keyword_matches(&[category.name])
    });
    Listing::of(
        "oscategory",
        call.arguments,
        found,
        |category| json!({ "id": category.id, "name": category.name, "isfeatured": true }),
    )
}

fn list_hypervisors(call: &Call<'_>) -> Result<Value, ApiError> {
    Ok(json!({ "count": 1, "hypervisor": [{ "name": call.catalogue().hypervisor }] }))
}
