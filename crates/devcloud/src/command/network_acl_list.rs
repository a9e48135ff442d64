//! ACL lists, and the list that a tier has.

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, merge_objects};
use super::response_fields::ResponseFields;
use super::{
    AcceptedJob, Call, Command, CommonParameters, Entity, JobContext, JobKind, Listing, Parameter, tier,
};
use crate::error::ApiError;
use crate::fault_rules::must_fail;
use crate::model::{AclList, Model};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createNetworkACLList",
        "Creates an empty ACL list in a VPC",
        JobKind::new("user.network.CreateNetworkACLListCmd"),
        &[
            Parameter::text("name").required(),
            Parameter::id("vpcid", Entity::Vpc),
            Parameter::text("description"),
            Parameter::boolean("fordisplay"),
        ],
        create,
    )
    .with_response(&LIST),
    Command::list(
        "listNetworkACLLists",
        "Lists ACL lists, always with default_allow and default_deny",
        &[
            Parameter::id("id", Entity::AclList),
            Parameter::text("name"),
            Parameter::id("networkid", Entity::Network),
            Parameter::id("vpcid", Entity::Vpc),
        ],
        list,
    )
    .with_response(&LIST)
    .with_common_parameters(CommonParameters::AccountOrProject),
    Command::job(
        "updateNetworkACLList",
        "Changes the texts of an ACL list",
        JobKind::new("user.network.UpdateNetworkACLListCmd"),
        &[
            Parameter::id("id", Entity::AclList).required(),
            Parameter::text("name"),
            Parameter::text("description"),
        ],
        update,
    )
    // The job returns the list, but CloudStack's `listApis` shows only the fields of a success.
    .refusing_parameters(&["customid"]),
    Command::job(
        "replaceNetworkACLList",
        "Gives a tier another ACL list",
        JobKind::new("user.network.ReplaceNetworkACLListCmd"),
        &[
            Parameter::id("aclid", Entity::AclList).required(),
            Parameter::id("networkid", Entity::Network),
            Parameter::id("gatewayid", Entity::Nothing),
        ],
        replace,
    ),
    Command::job(
        "deleteNetworkACLList",
        "Deletes an ACL list that no tier has, with its rules",
        JobKind::new("user.network.DeleteNetworkACLListCmd"),
        &[Parameter::id("id", Entity::AclList).required()],
        delete,
    ),
];

const LIST: ResponseFields =
    ResponseFields::of(&[&["id", "name", "description", "vpcid", "vpcname", "fordisplay"]]);

pub(super) fn not_found() -> ApiError {
    ApiError::invalid("Unable to find specified ACL")
}

/// Returns the queue for the jobs of an ACL list and its rules.
pub(super) fn queue_of(model: &Model, list: Uuid) -> OperationQueue {
    model.acl_lists.get(list).and_then(|list| list.vpc).map_or(OperationQueue::Unqueued, OperationQueue::Vpc)
}

/// Adds an empty ACL list to a VPC, and returns its id.
pub(super) fn insert(model: &mut Model, vpc: Uuid, name: String, description: Option<String>) -> Uuid {
    let (number, id) = (model.next_number(), model.next_id());
    model.acl_lists.insert(AclList { number, id, vpc: Some(vpc), name, description });
    id
}

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let vpc = arguments.id("vpcid");
    let vpc =
        vpc.ok_or_else(|| ApiError::invalid("This zone does not support global ACL lists: pass vpcid"))?;
    let description = arguments.text("description").map(str::to_owned);
    let id = insert(call.model, vpc, arguments.required_text("name")?.to_owned(), description);
    Ok(AcceptedJob::creating(id, "NetworkAcl", OperationQueue::Vpc(vpc), move |job| async move {
        if must_fail() {
            let remove = |model: &mut Model, _| {
                if model.tiers_with(id).is_empty() {
                    model.remove_acl_list(id);
                }
                Ok(())
            };
            job.core.change(remove).await?;
            return Err(ApiError::internal("Failed to create network ACL"));
        }
        job.acl_list_answer(id)
    }))
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let (arguments, model) = (call.arguments, &*call.model);
    let scope = call.scope()?;
    let vpc =
        arguments.id("vpcid").map(|vpc| model.vpcs.get(vpc).ok_or_else(super::vpc::not_found)).transpose()?;
    if let Some(vpc) = vpc {
        call.check_may_use(vpc.account)?;
    }
    let found = model.acl_lists.iter().rev().filter(|list| {
        let seen = model.owner_of_acl_list(list.id).is_none_or(|owner| match vpc {
            Some(vpc) => list.vpc == Some(vpc.id),
            None => scope.includes(owner),
        });
        seen && call.id_matches(list.id)
            && call.name_matches(&list.name)
            && call.keyword_matches(&[&list.name, list.description.as_deref().unwrap_or_default()])
            && arguments.id("networkid").is_none_or(|tier| model.tiers_with(list.id).contains(&tier))
    });
    Listing::of("networkacllist", arguments, found, |list| view(call.view(), list))
}

fn update(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some(("NetworkAcl", Some(id))), queue_of(call.model, id), move |job| async move {
        job.change_as_caller(&arguments, |call| {
            let list = call.model.acl_lists.edit(id).ok_or_else(not_found)?;
            if list.vpc.is_none() && !call.caller.root_admin {
                return Err(ApiError::internal("Must be Root Admin to update a global ACL."));
            }
            let text = |name| arguments.text(name).filter(|text| !text.trim().is_empty()).map(str::to_owned);
            if let Some(name) = text("name") {
                list.name = name;
            }
            list.description = text("description").or(list.description.take());
            Ok(())
        })
        .await?;
        job.acl_list_answer(id)
    }))
}

fn replace(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("aclid")?;
    let tier = call.arguments.id("networkid");
    let queue = tier.map_or(OperationQueue::Unqueued, OperationQueue::Network);
    let job = AcceptedJob::new(None, queue, move |job| async move {
        let tier = tier.ok_or_else(|| {
            ApiError::internal("Network ID and private gateway can't be null at the same time")
        })?;
        let core = &job.core;
        let before = core
            .change(|model, _| {
                check_fits(model, id, tier)?;
                Ok(set_list(model, tier, Some(id)))
            })
            .await?;
        if core.apply_acl(&[tier]).await.is_err() {
            core.change(|model, _| {
                Ok(set_list(model, tier, before.filter(|list| model.acl_lists.contains(*list))))
            })
            .await?;
            return Err(ApiError::internal("Failed to replace network ACL"));
        }
        Ok(json!({ "success": true }))
    });
    Ok(job.with_second_queue(queue_of(call.model, id)))
}

/// Checks that a network is a tier that can have this ACL list.
fn check_fits(model: &Model, list: Uuid, network: Uuid) -> Result<(), ApiError> {
    let network = model.networks.get(network);
    let network = network.ok_or_else(|| ApiError::invalid("Unable to find specified Network"))?;
    let list = model.acl_lists.get(list).ok_or_else(not_found)?;
    if network.vpc.is_none() {
        return Err(ApiError::invalid(format!("Network is not part of a VPC: {}", network.id)));
    }
    if list.vpc.is_some() && list.vpc != network.vpc {
        let network = tier::describe(network);
        return Err(ApiError::invalid(format!(
            "Network: {network} and ACL: {} do not belong to the same VPC",
            list.id
        )));
    }
    Ok(())
}

/// Gives a tier an ACL list, and returns the list that the tier had before.
pub(super) fn set_list(model: &mut Model, tier: Uuid, list: Option<Uuid>) -> Option<Uuid> {
    model.router_changed(tier);
    std::mem::replace(&mut model.networks.edit(tier)?.acl, list)
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some(("NetworkAcl", Some(id))), queue_of(call.model, id), move |job| async move {
        job.change_as_caller(&arguments, |call| {
            if call.model.acl_lists.get(id).ok_or_else(not_found)?.vpc.is_none() {
                return Err(ApiError::invalid("Default ACL cannot be removed"));
            }
            let tiers = call.model.tiers_with(id).len();
            if tiers > 0 {
                return Err(ApiError::internal(format!(
                    "ACL is still associated with {tiers} tier(s). Cannot delete network ACL: {id}"
                )));
            }
            call.model.remove_acl_list(id);
            Ok(json!({ "success": true }))
        })
        .await
    }))
}

impl JobContext {
    fn acl_list_answer(&self, id: Uuid) -> Result<Value, ApiError> {
        self.render("networkacllist", |model| model.acl_lists.get(id), view).ok_or_else(not_found)
    }
}

fn view(view: View<'_>, list: &AclList) -> Value {
    merge_objects([json!({
        "id": list.id,
        "name": list.name,
        "description": list.description,
        "vpcid": list.vpc,
        "vpcname": list.vpc.and_then(|vpc| view.model.vpcs.get(vpc)).map(|vpc| &vpc.name),
        "fordisplay": view.root_admin.then_some(true),
    })])
}
