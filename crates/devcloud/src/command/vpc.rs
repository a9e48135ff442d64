//! VPCs and their only offering. A VPC has no router of its own: see `model::Vpc`.

use ipnet::Ipv4Net;
use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, format_time, merge_objects};
use super::network::{has_isolated_networks, is_private};
use super::network_view::{self, SERVICE};
use super::response_fields::{OWNER_FIELDS, ResponseFields, ZONE_FIELDS};
use super::{AcceptedJob, Call, Command, CommonParameters, Entity, JobContext, JobKind, Listing, Parameter};
use crate::catalogue::Catalogue;
use crate::error::ApiError;
use crate::fault_rules::must_fail;
use crate::model::{Resource, Service, Vpc};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listVPCOfferings",
        "Lists VPC offerings; this zone has one",
        &[
            Parameter::id("id", Entity::VpcOffering),
            Parameter::text("name"),
            Parameter::text("displaytext"),
            Parameter::text("state"),
            Parameter::boolean("isdefault"),
            Parameter::texts("supportedservices"),
            Parameter::id("zoneid", Entity::Zone),
        ],
        list_offerings,
    )
    .with_response(&OFFERING)
    .with_common_parameters(CommonParameters::Paged),
    Command::job(
        "createVPC",
        "Creates a VPC",
        JobKind::new("user.vpc.CreateVPCCmd").with_admin_class("admin.vpc.CreateVPCCmdByAdmin"),
        &[
            Parameter::text("name").required(),
            Parameter::id("vpcofferingid", Entity::VpcOffering).required(),
            Parameter::id("zoneid", Entity::Zone).required(),
            Parameter::text("cidr"),
            Parameter::text("displaytext"),
            Parameter::text("networkdomain"),
            Parameter::boolean("start").with_description("false: the VPC gets its source NAT address later"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        create,
    )
    .refusing_parameters(&[
        "asnumber",
        "bgppeerids",
        "cidrsize",
        "dns1",
        "dns2",
        "ip6dns1",
        "ip6dns2",
        "publicmtu",
        "sourcenatipaddress",
    ])
    .with_response(&VPC),
    Command::list(
        "listVPCs",
        "Lists VPCs with their tiers",
        &[
            Parameter::id("id", Entity::Vpc),
            Parameter::text("name"),
            Parameter::text("displaytext"),
            Parameter::text("cidr"),
            Parameter::text("state"),
            Parameter::id("vpcofferingid", Entity::VpcOffering),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::texts("supportedservices"),
            Parameter::boolean("restartrequired"),
        ],
        list,
    )
    .with_response(&VPC),
    Command::job(
        "updateVPC",
        "Changes the texts of a VPC",
        JobKind::new("user.vpc.UpdateVPCCmd").with_admin_class("admin.vpc.UpdateVPCCmdByAdmin"),
        &[
            Parameter::id("id", Entity::Vpc).required(),
            Parameter::text("name"),
            Parameter::text("displaytext"),
        ],
        update,
    )
    .refusing_parameters(&["customid", "publicmtu", "sourcenatipaddress"])
    .with_response(&VPC),
    Command::job(
        "restartVPC",
        "Reapplies the configuration of the routers of a VPC's tiers",
        JobKind::new("user.vpc.RestartVPCCmd"),
        &[
            Parameter::id("id", Entity::Vpc).required(),
            Parameter::boolean("cleanup").with_description("also restarts the services of the routers"),
            Parameter::boolean("makeredundant").with_description("only false is supported"),
        ],
        restart,
    ),
    Command::job(
        "deleteVPC",
        "Deletes a VPC without tiers, with its addresses and ACL lists",
        JobKind::new("user.vpc.DeleteVPCCmd"),
        &[Parameter::id("id", Entity::Vpc).required()],
        delete,
    ),
];

const OFFERING: ResponseFields = ResponseFields::of(&[
    &["id", "name", "displaytext", "created", "isdefault", "state", "service", "distributedvpcrouter"],
    &["supportsregionLevelvpc", "internetprotocol"],
])
.with_nested(&[("service", &SERVICE)]);

const VPC: ResponseFields = ResponseFields::of(&[
    OWNER_FIELDS,
    ZONE_FIELDS,
    &["id", "name", "displaytext", "created", "state", "cidr", "vpcofferingid", "vpcofferingname", "service"],
    &["network", "networkdomain", "restartrequired", "distributedvpcrouter", "redundantvpcrouter"],
    &["regionlevelvpc", "publicmtu", "hasannotations", "fordisplay", "tags:list"],
])
.with_nested(&[("service", &SERVICE), ("tags", &super::tag::TAG)]);

const OFFERING_NAME: &str = "Default VPC offering";

/// Returns the id of the zone's VPC offering.
pub(super) fn offering_id(catalogue: &Catalogue) -> Uuid {
    catalogue.built_in_id("vpc offering", OFFERING_NAME)
}

/// Returns true if a VPC has this service.
pub(super) fn has_service(service: Service) -> bool {
    service != Service::Firewall
}

fn has_requested_services(call: &Call<'_>) -> bool {
    let wanted = call.arguments.texts("supportedservices").unwrap_or_default();
    wanted.iter().all(|name| Service::named(name).is_some_and(has_service))
}

fn services() -> Value {
    let shown =
        Service::ALL.into_iter().filter(|service| has_service(*service) && *service != Service::Gateway);
    shown.map(|service| network_view::service_fields(service, true)).collect()
}

fn list_offerings(call: &Call<'_>) -> Result<Listing, ApiError> {
    let found = call.text_contains("name", OFFERING_NAME)
        && call.text_contains("displaytext", OFFERING_NAME)
        && call.keyword_matches(&[OFFERING_NAME])
        && call.text_matches("state", "Enabled")
        && call.arguments.boolean("isdefault") != Some(false)
        && has_requested_services(call);
    Listing::of("vpcoffering", call.arguments, found.then_some(call.catalogue()), |catalogue| {
        json!({
            "id": offering_id(catalogue),
            "name": OFFERING_NAME,
            "displaytext": OFFERING_NAME,
            "created": format_time(catalogue.created),
            "isdefault": true,
            "state": "Enabled",
            "service": services(),
            "distributedvpcrouter": false,
            "supportsregionLevelvpc": false,
            "internetprotocol": "IPv4",
        })
    })
}

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let account = call.owner()?;
    has_isolated_networks(call.settings.config.networking)?;
    call.check_limit(account, Resource::Vpcs, 1)?;
    let range = requested_range(call)?;
    let domain =
        arguments.network_domain()?.map_or_else(|| call.model.default_network_domain(account), Ok)?;
    let name = arguments.required_text("name")?.to_owned();
    let display_text = arguments.text("displaytext").unwrap_or(&name).to_owned();
    let (number, id) = (call.model.next_number(), call.model.next_id());
    call.model.vpcs.insert(Vpc { number, id, account, name, display_text, range, domain, created: call.now });
    let starts = arguments.boolean("start").unwrap_or(true);
    Ok(AcceptedJob::creating(id, "Vpc", OperationQueue::Vpc(id), move |job| async move {
        let fails = must_fail();
        job.core
            .change(|model, now| {
                // CloudStack deletes a VPC that fails to start.
                if !fails && (!starts || model.start_vpc(id, now).is_some()) {
                    return Ok(Ok(()));
                }
                if model.tiers_of(id).next().is_none() {
                    model.remove_vpc(id);
                }
                Ok(Err(ApiError::internal("Failed to create VPC")))
            })
            .await??;
        job.vpc_answer(id)
    }))
}

fn requested_range(call: &Call<'_>) -> Result<Ipv4Net, ApiError> {
    let text = call.arguments.text("cidr");
    let text = text.ok_or_else(|| ApiError::invalid("VPC cidr or cidr size must be specified"))?;
    let range: Ipv4Net =
        text.parse().map_err(|_| ApiError::invalid(format!("Invalid CIDR specified {text}")))?;
    if !is_private(range) {
        return Err(ApiError::invalid(format!("Guest Cidr {text} is not RFC1918 compliant")));
    }
    Ok(range)
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let found = call.model.vpcs.iter().rev().filter(|vpc| {
        scope.includes(vpc.account)
            && call.id_matches(vpc.id)
            && call.text_contains("name", &vpc.name)
            && call.text_contains("displaytext", &vpc.display_text)
            && call.keyword_matches(&[&vpc.name, &vpc.display_text])
            && call.tags_match(vpc.id)
            && call.text_matches("cidr", &vpc.range.to_string())
            && call.text_matches("state", "Enabled")
            && call.arguments.boolean("restartrequired") != Some(true)
            && has_requested_services(call)
    });
    Listing::of("vpc", call.arguments, found, |vpc| view(call.view(), vpc))
}

/// Returns the error for a VPC that was deleted before a job ran.
pub(super) fn not_found() -> ApiError {
    ApiError::invalid("Unable to find VPC")
}

fn update(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some(("Vpc", Some(id))), OperationQueue::Vpc(id), move |job| async move {
        job.change_as_caller(&arguments, |call| {
            let vpc = call.model.vpcs.edit(id).ok_or_else(not_found)?;
            for (parameter, text) in [("name", &mut vpc.name), ("displaytext", &mut vpc.display_text)] {
                if let Some(wanted) = arguments.text(parameter) {
                    wanted.clone_into(text);
                }
            }
            Ok(())
        })
        .await?;
        job.vpc_answer(id)
    }))
}

fn restart(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    if call.arguments.boolean("makeredundant") == Some(true) {
        return Err(ApiError::invalid("This zone has no redundant routers: omit makeredundant"));
    }
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some(("Vpc", Some(id))), OperationQueue::Vpc(id), move |job| async move {
        let failed =
            |why: &dyn std::fmt::Display| ApiError::internal(format!("Failed to restart VPC: {why}"));
        let start = |call: &mut Call<'_>| {
            call.model.vpcs.get(id).ok_or_else(not_found)?;
            call.model.start_vpc(id, call.now).ok_or_else(|| failed(&"no public address is free"))?;
            Ok(call.model.tiers_of(id).map(|tier| tier.id).collect::<Vec<_>>())
        };
        let cleanup = arguments.boolean("cleanup") == Some(true);
        for tier in job.change_as_caller(&arguments, start).await? {
            job.core.restart_router(tier, cleanup).await.map_err(|error| failed(&error))?;
        }
        Ok(json!({ "success": true }))
    }))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some(("Vpc", Some(id))), OperationQueue::Vpc(id), move |job| async move {
        let remove = |call: &mut Call<'_>| {
            let vpc = describe(call.model.vpcs.get(id).ok_or_else(not_found)?);
            // As in CloudStack, a VPC loses its tags also if its tiers prevent the deletion.
            call.model.tags.remove(id);
            let tiers = call.model.tiers_of(id).count();
            if tiers > 0 {
                let text = format!("Can't delete VPC {vpc} as its used by {tiers} networks");
                return Ok(Err(ApiError::invalid(text)));
            }
            call.model.remove_vpc(id);
            Ok(Ok(json!({ "success": true })))
        };
        job.change_as_caller(&arguments, remove).await?
    }))
}

/// Returns the description of a VPC in CloudStack's error texts.
pub(super) fn describe(vpc: &Vpc) -> String {
    format!("VPC {}", json!({ "id": vpc.number, "name": vpc.name, "uuid": vpc.id }))
}

impl JobContext {
    fn vpc_answer(&self, id: Uuid) -> Result<Value, ApiError> {
        self.render("vpc", |model| model.vpcs.get(id), view).ok_or_else(not_found)
    }
}

fn view(view: View<'_>, vpc: &Vpc) -> Value {
    let tiers: Value = view.model.tiers_of(vpc.id).map(|tier| network_view::view(view, tier)).collect();
    merge_objects([
        json!({
            "id": vpc.id,
            "name": vpc.name,
            "displaytext": vpc.display_text,
            "created": format_time(vpc.created),
            "state": "Enabled",
            "cidr": vpc.range.to_string(),
            "vpcofferingid": offering_id(&view.settings.catalogue),
            "vpcofferingname": OFFERING_NAME,
            "service": services(),
            "network": tiers,
            "networkdomain": vpc.domain,
            "restartrequired": false,
            "distributedvpcrouter": false,
            "redundantvpcrouter": false,
            "regionlevelvpc": false,
            "publicmtu": 1500,
            "hasannotations": false,
            "fordisplay": view.root_admin.then_some(true),
            "tags": view.tags(vpc.id),
        }),
        view.zone(),
        view.ownership(vpc.account),
    ])
}
