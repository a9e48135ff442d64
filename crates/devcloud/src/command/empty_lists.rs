//! Lists of resources that this zone does not support. They are empty, so that clients do not get an error.

use serde_json::Value;

use super::response_fields::ResponseFields;
use super::{Call, Command, CommonParameters, Entity, Listing, Parameter};
use crate::error::ApiError;

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listAutoScaleVmGroups",
        "Lists autoscale groups; this zone has none",
        &[Parameter::id("lbruleid", Entity::LoadBalancerRule)],
        |call| answer_empty(call, "autoscalevmgroup"),
    )
    .with_response(&NO_FIELDS)
    .with_common_parameters(CommonParameters::AccountOrProject),
    Command::list(
        "listSystemVms",
        "Lists system VMs; this zone has none except virtual routers, which have their own list",
        &[
            Parameter::text("name"),
            Parameter::text("systemvmtype"),
            Parameter::text("state"),
            Parameter::id("zoneid", Entity::Zone),
        ],
        |call| answer_empty(call, "systemvm"),
    )
    .with_response(&NO_FIELDS)
    .with_common_parameters(CommonParameters::Paged)
    .for_root_admin(),
    Command::list(
        "listSslCerts",
        "Lists certificates of load balancers; this zone has none",
        &[
            Parameter::id("certid", Entity::Nothing),
            Parameter::id("accountid", Entity::Account),
            Parameter::id("lbruleid", Entity::LoadBalancerRule),
            Parameter::project(),
        ],
        |call| answer_empty(call, "sslcert"),
    )
    .with_response(&NO_FIELDS)
    .with_common_parameters(CommonParameters::Nothing),
    Command::list(
        "listVpnGateways",
        "Lists VPN gateways of VPCs; this zone has none",
        &[Parameter::id("id", Entity::Nothing), Parameter::id("vpcid", Entity::Vpc)],
        |call| answer_empty(call, "vpngateway"),
    )
    .with_response(&NO_FIELDS)
    .with_common_parameters(CommonParameters::AccountOrProject),
    Command::list(
        "listVpnConnections",
        "Lists VPN connections of VPCs; this zone has none",
        &[Parameter::id("id", Entity::Nothing), Parameter::id("vpcid", Entity::Vpc)],
        |call| answer_empty(call, "vpnconnection"),
    )
    .with_response(&NO_FIELDS)
    .with_common_parameters(CommonParameters::AccountOrProject),
    Command::list(
        "listVMSnapshot",
        "Lists snapshots of complete machines; this zone has none",
        &[Parameter::id("virtualmachineid", Entity::VirtualMachine)],
        |call| answer_empty(call, "vmSnapshot"),
    )
    .with_response(&NO_FIELDS)
    .with_common_parameters(CommonParameters::Tagged),
    empty_list("listProjectInvitations", "Lists project invitations; this zone adds members without one")
        .with_common_parameters(CommonParameters::AccountOrProject),
    empty_list("listRemoteAccessVpns", "Lists remote access VPNs; this zone has none")
        .with_common_parameters(CommonParameters::AccountOrProject),
    empty_list("listVpnUsers", "Lists VPN users; this zone has none")
        .with_common_parameters(CommonParameters::AccountOrProject),
    empty_list("listVpnCustomerGateways", "Lists VPN customer gateways; this zone has none")
        .with_common_parameters(CommonParameters::AccountOrProject),
    empty_list("listStaticRoutes", "Lists static routes of VPCs; this zone has none")
        .with_common_parameters(CommonParameters::Tagged),
    empty_list("listPrivateGateways", "Lists private gateways of VPCs; this zone has none")
        .with_common_parameters(CommonParameters::AccountOrProject),
    empty_list("listAutoScalePolicies", "Lists autoscale policies; this zone has none")
        .with_common_parameters(CommonParameters::AccountOrProject),
    empty_list("listAutoScaleVmProfiles", "Lists autoscale machine profiles; this zone has none")
        .with_common_parameters(CommonParameters::AccountOrProject),
    empty_list("listBackupOfferings", "Lists backup offerings; this zone has none")
        .with_common_parameters(CommonParameters::Account),
    empty_list("listBackups", "Lists backups; this zone has none")
        .with_common_parameters(CommonParameters::AccountOrProject),
    empty_list("listBackupSchedule", "Lists backup schedules; this zone has none")
        .with_common_parameters(CommonParameters::AccountOrProject),
];

const NO_FIELDS: ResponseFields = ResponseFields::of(&[&["id"]]);

/// A list that is always empty.
const fn empty_list(name: &'static str, description: &'static str) -> Command {
    Command::list(name, description, &[], |call| answer_empty(call, "none")).with_response(&NO_FIELDS)
}

fn answer_empty(call: &Call<'_>, object: &'static str) -> Result<Listing, ApiError> {
    Listing::of(object, call.arguments, std::iter::empty::<()>(), |()| Value::Null)
}
