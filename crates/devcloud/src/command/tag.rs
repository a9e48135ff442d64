//! Tags.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, merge_objects};
use super::response_fields::{OWNER_FIELDS, ResponseFields};
use super::{AcceptedJob, Call, Command, CommonParameters, JobKind, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{Format, Model, TagSet, TaggedKind};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createTags",
        "Adds tags to resources; a key is unique per resource",
        JobKind::new("user.tag.CreateTagsCmd"),
        &[
            Parameter::texts("resourceids").required(),
            Parameter::text("resourcetype").required(),
            Parameter::map("tags").required(),
            Parameter::text("customer"),
        ],
        create,
    ),
    Command::job(
        "deleteTags",
        "Removes tags from resources",
        JobKind::new("user.tag.DeleteTagsCmd"),
        &[
            Parameter::texts("resourceids").required(),
            Parameter::text("resourcetype").required(),
            Parameter::map("tags"),
        ],
        delete,
    ),
    Command::list(
        "listTags",
        "Lists tags",
        &[
            Parameter::text("resourcetype"),
            Parameter::text("resourceid"),
            Parameter::text("key"),
            Parameter::text("value"),
            Parameter::text("customer"),
        ],
        list,
    )
    .with_response(&TAG)
    .with_common_parameters(CommonParameters::AccountOrProject),
];

/// Maximum length of a tag's key and value, in characters. CloudStack cuts longer texts without an error.
const MAX_LENGTH: usize = 255;

/// Response fields of a tag.
pub(super) const TAG: ResponseFields =
    ResponseFields::of(&[OWNER_FIELDS, &["key", "value", "resourcetype", "resourceid"]]);

/// Parses `resourcetype`.
pub(super) fn kind(call: &Call<'_>) -> Result<TaggedKind, ApiError> {
    let name = call.arguments.required_text("resourcetype")?;
    TaggedKind::of(name).ok_or_else(|| ApiError::invalid(format!("Invalid resource type {name}")))
}

/// Finds a resource by its id, and checks that the caller may change it. Returns the id and the owner.
pub(super) fn requested_resource(
    call: &Call<'_>,
    kind: TaggedKind,
    text: &str,
) -> Result<(Uuid, Uuid), ApiError> {
    let found = text.parse().ok().and_then(|id| Some((id, owner(call.model, kind, id)?)));
    let (id, owner) = found.ok_or_else(|| {
        ApiError::invalid(format!("Unable to find resource by id {text} and type {}", kind.name()))
    })?;
    call.check_may_use(owner)?;
    Ok((id, owner))
}

/// Finds the resources in `resourceids`, and checks that the caller may change them.
fn requested_resources(call: &Call<'_>) -> Result<Vec<(Uuid, TaggedKind, Uuid)>, ApiError> {
    let kind = kind(call)?;
    let ids = call.arguments.texts("resourceids").unwrap_or_default();
    ids.iter().map(|text| requested_resource(call, kind, text).map(|(id, owner)| (id, kind, owner))).collect()
}

pub(super) fn owner(model: &Model, kind: TaggedKind, id: Uuid) -> Option<Uuid> {
    match kind {
        TaggedKind::UserVm => model.virtual_machines.get(id).map(|machine| machine.account),
        TaggedKind::Template | TaggedKind::Iso => {
            let template = model.templates.get(id)?;
            let iso = template.format == Format::Iso;
            template.account.filter(|_| iso == (kind == TaggedKind::Iso))
        }
        TaggedKind::Snapshot => model.snapshots.get(id).map(|snapshot| snapshot.account),
        TaggedKind::SnapshotPolicy => model.owner_of_snapshot_policy(id),
        TaggedKind::Project => model.projects.get(id).map(|project| project.account),
        TaggedKind::Account => model.accounts.get(id).map(|account| account.id),
        TaggedKind::User => model.user(id).map(|(account, _)| account.id),
        TaggedKind::Nic => {
            super::virtual_machine::nic::machine_of_nic(model, id).map(|machine| machine.account)
        }
        TaggedKind::Volume => model.volumes.get(id).map(|volume| volume.account),
        TaggedKind::Network => model.networks.get(id).map(|network| network.account),
        TaggedKind::SecurityGroup => model.security_groups.get(id).map(|group| group.account),
        TaggedKind::SecurityGroupRule => model.owner_of_group_rule(id),
        TaggedKind::Vpc => model.vpcs.get(id).map(|vpc| vpc.account),
        TaggedKind::NetworkAcl => model.owner_of_acl_list(model.acl_rules.get(id)?.list),
        TaggedKind::LoadBalancer => model.load_balancer_rules.get(id).map(|rule| rule.account),
        TaggedKind::PortForwardingRule => model.port_forwarding_rules.get(id).map(|rule| rule.account),
        TaggedKind::FirewallRule => model.firewall_rules.get(id).map(|rule| rule.account),
        TaggedKind::PublicIpAddress => model.public_ip_addresses.get(id).and_then(|address| address.account),
    }
}

// As in CloudStack, the job does all checks. Only then it is known whether a key is still free.
fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let wanted = parse_tags(call.arguments.map("tags"));
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(None, OperationQueue::Unqueued, move |job| async move {
        let put_all = |call: &mut Call<'_>| {
            for (resource, kind, account) in requested_resources(call)? {
                for (key, value) in &wanted {
                    add_tag(call.model, resource, kind, account, key, value)?;
                }
            }
            Ok(json!({ "success": true }))
        };
        job.change_as_caller(&arguments, put_all).await
    }))
}

fn add_tag(
    model: &mut Model,
    resource: Uuid,
    kind: TaggedKind,
    account: Uuid,
    key: &str,
    value: &str,
) -> Result<(), ApiError> {
    let [key, value] = [key, value].map(|text| text.chars().take(MAX_LENGTH).collect::<String>());
    if !model.tags.contains(resource) {
        let number = model.next_number();
        model.tags.insert(TagSet { number, resource, kind, account, tags: Vec::new() });
    }
    let set = model.tags.edit(resource).ok_or_else(|| ApiError::internal("Failed to create tags"))?;
    if set.tags.iter().any(|(old, _)| *old == key) {
        return Err(ApiError::internal(format!("tag {key} already on {} with id {resource}", kind.name())));
    }
    set.tags.push((key, value));
    Ok(())
}

/// Adds the tags in the `tags` parameter to a new resource.
pub(super) fn add_requested_tags(
    call: &mut Call<'_>,
    resource: Uuid,
    kind: TaggedKind,
    account: Uuid,
) -> Result<(), ApiError> {
    for (key, value) in parse_tags(call.arguments.map("tags")) {
        add_tag(call.model, resource, kind, account, &key, &value)?;
    }
    Ok(())
}

/// Parses pairs from `tags[0].key=…&tags[0].value=…`.
pub(super) fn parse_tags(maps: &[BTreeMap<String, String>]) -> Vec<(String, String)> {
    let field = |map: &BTreeMap<String, String>, name: &str| map.get(name).cloned();
    maps.iter()
        .filter_map(|map| Some((field(map, "key")?, field(map, "value").unwrap_or_default())))
        .collect()
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(None, OperationQueue::Unqueued, move |job| async move {
        let take_all = |call: &mut Call<'_>| {
            let wanted = call.arguments.map("tags");
            let mut taken = 0;
            for (resource, ..) in requested_resources(call)? {
                taken += remove_tags(call.model, resource, wanted);
            }
            if taken == 0 {
                return Err(ApiError::internal("Failed to delete tags"));
            }
            Ok(json!({ "success": true }))
        };
        job.change_as_caller(&arguments, take_all).await
    }))
}

/// Removes the matching tags from a resource, or all if none are given. Returns their number.
fn remove_tags(model: &mut Model, resource: Uuid, wanted: &[BTreeMap<String, String>]) -> usize {
    let Some(set) = model.tags.edit(resource) else { return 0 };
    let before = set.tags.len();
    set.tags.retain(|(key, value)| {
        let named = wanted.iter().any(|tag| {
            tag.get("key").is_some_and(|wanted| wanted == key)
                && tag.get("value").is_none_or(|wanted| wanted == value)
        });
        !(named || wanted.is_empty())
    });
    let (taken, none_left) = (before - set.tags.len(), set.tags.is_empty());
    if none_left {
        model.tags.remove(resource);
    }
    taken
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    let kind = arguments.text("resourcetype").map(TaggedKind::of);
    let is = |name: &str, value: &str| arguments.text(name).is_none_or(|wanted| wanted == value);
    let found = call
        .model
        .tags
        .iter()
        .filter(|set| {
            scope.includes(set.account)
                && kind.is_none_or(|kind| kind == Some(set.kind))
                && is("resourceid", &set.resource.to_string())
        })
        .flat_map(|set| set.tags.iter().map(move |(key, value)| (set, key, value)))
        .filter(|(_, key, value)| {
            is("key", key) && is("value", value) && call.keyword_matches(&[key, value])
        });
    Listing::of("tag", arguments, found, |(set, key, value)| view(call.view(), set, key, value))
}

pub(super) fn view(view: View<'_>, set: &TagSet, key: &str, value: &str) -> Value {
    merge_objects([
        json!({ "key": key, "value": value, "resourcetype": set.kind.name(), "resourceid": set.resource }),
        view.ownership(set.account),
    ])
}
