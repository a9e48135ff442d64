//! Security groups.

pub(super) mod membership;
pub(super) mod rule;

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, merge_objects};
use super::response_fields::{OWNER_FIELDS, ResponseFields};
use super::{Call, Command, Entity, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{DEFAULT_GROUP, Direction, Peer, SecurityGroup};

pub(super) const COMMANDS: &[Command] = &[
    Command::change(
        "createSecurityGroup",
        "Creates a security group without rules",
        &[
            Parameter::text("name").required(),
            Parameter::text("description"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        create,
    )
    .with_response(&GROUP),
    Command::list(
        "listSecurityGroups",
        "Lists security groups with their rules",
        &[
            Parameter::id("id", Entity::SecurityGroup),
            Parameter::text("securitygroupname"),
            Parameter::id("virtualmachineid", Entity::VirtualMachine)
                .with_description("lists the machine's groups, and ignores the other filters"),
        ],
        list,
    )
    .with_response(&GROUP),
    Command::change(
        "deleteSecurityGroup",
        "Deletes a security group that has no members and that no rule names",
        &[
            Parameter::id("id", Entity::SecurityGroup),
            Parameter::text("name"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        delete,
    ),
];

/// Response fields of a security group.
pub(super) const GROUP: ResponseFields = ResponseFields::of(&[
    OWNER_FIELDS,
    &["id", "name", "description", "ingressrule", "egressrule", "tags"],
    &["virtualmachinecount", "virtualmachineids"],
])
.with_nested(&[("ingressrule", &rule::RULE), ("egressrule", &rule::RULE), ("tags", &super::tag::TAG)]);

fn create(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let account = call.owner()?;
    let name = call.arguments.required_text("name")?.to_owned();
    if name.trim().is_empty() {
        return Err(ApiError::invalid("Security group name cannot be empty"));
    }
    if call.model.security_group_named(account, &name).is_some() {
        return Err(ApiError::invalid(format!(
            "Unable to create security group, a group with name {name} already exists."
        )));
    }
    let description = call.arguments.text("description").map(str::to_owned);
    let (number, id) = (call.model.next_number(), call.model.next_id());
    let group = SecurityGroup { number, id, account, name, description };
    let answer = json!({ "securitygroup": view(call.view(), &group) });
    call.model.security_groups.insert(group);
    Ok(answer)
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let render = |group| view(call.view(), group);
    if let Some(id) = call.arguments.id("virtualmachineid") {
        let machine = call.model.virtual_machines.get(id).ok_or_else(|| {
            ApiError::invalid(format!(
                "Unable to list network groups for virtual machine instance {id}; instance not found."
            ))
        })?;
        call.check_may_use(machine.account)?;
        let found = machine.security_groups.iter().filter_map(|id| call.model.security_groups.get(*id));
        return Listing::of("securitygroup", call.arguments, found, render);
    }
    let scope = call.scope()?;
    let found = call.candidates(&call.model.security_groups).filter(|group| {
        scope.includes(group.account)
            && call.text_matches("securitygroupname", &group.name)
            && call.keyword_matches(&[&group.name, group.description.as_deref().unwrap_or_default()])
            && call.tags_match(group.id)
    });
    Listing::of("securitygroup", call.arguments, found, render)
}

/// Finds the group that a call names, with one parameter for the id or another one for the name.
fn requested_group(call: &Call<'_>, by_id: &str, by_name: &str) -> Result<Uuid, ApiError> {
    match (call.arguments.id(by_id), call.arguments.text(by_name)) {
        (Some(id), None) => Ok(id),
        (None, Some(name)) => {
            let found = call.model.security_group_named(call.owner()?, name).map(|group| group.id);
            found.ok_or_else(|| ApiError::invalid(format!("Unable to find security group by name {name}")))
        }
        (Some(_), Some(_)) => {
            Err(ApiError::invalid(format!("{by_name} and {by_id} parameters are mutually exclusive")))
        }
        (None, None) => Err(ApiError::invalid(format!("Either {by_id} or {by_name} parameter is required"))),
    }
}

fn delete(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = requested_group(call, "id", "name")?;
    if call.model.security_groups.get(id).is_some_and(|group| group.name == DEFAULT_GROUP) {
        return Err(ApiError::invalid("The network group default is reserved"));
    }
    if call.model.security_group_rules.iter().any(|rule| rule.peer == Peer::Group(id)) {
        return Err(ApiError::in_use(
            "Cannot delete group when there are security rules that allow this group",
        ));
    }
    if call.model.members_of(id).next().is_some() {
        return Err(ApiError::in_use("Cannot delete group when it's in use by virtual machines"));
    }
    call.model.remove_security_group(id);
    Ok(json!({ "success": true }))
}

/// Renders a group without its rules, tags and members.
fn outline(view: View<'_>, group: &SecurityGroup) -> Value {
    merge_objects([
        json!({ "id": group.id, "name": group.name, "description": group.description }),
        view.ownership(group.account),
        json!({ "ingressrule": [], "egressrule": [], "tags": [], "virtualmachineids": [] }),
    ])
}

fn view(view: View<'_>, group: &SecurityGroup) -> Value {
    let rules = |direction| -> Value {
        let rules = view.model.rules_of_group(group.id).filter(|rule| rule.direction == direction);
        rules
            .map(|one| merge_objects([rule::view(view, one), json!({ "tags": view.tags(one.id) })]))
            .collect()
    };
    let members: Vec<Uuid> = view.model.members_of(group.id).map(|machine| machine.id).collect();
    merge_objects([
        outline(view, group),
        json!({
            "ingressrule": rules(Direction::Ingress),
            "egressrule": rules(Direction::Egress),
            "tags": view.tags(group.id),
            "virtualmachinecount": members.len(),
            "virtualmachineids": members,
        }),
    ])
}
