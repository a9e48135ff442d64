//! Snapshot policies.

use jiff::tz::TimeZone;
use serde_json::{Value, json};

use super::{
    Call, Command, CommonParameters, Entity, Listing, Parameter, call::View, response_fields::ResponseFields,
};
use crate::{
    error::ApiError,
    model::{INTERVALS, MAX_SNAPS, Resource, Schedule, SnapshotPolicy, TaggedKind, Volume},
};

pub(super) const COMMANDS: &[Command] = &[
    Command::change(
        "createSnapshotPolicy",
        "Creates or overwrites a volume's snapshot policy of one interval",
        &[
            Parameter::id("volumeid", Entity::Volume).required(),
            Parameter::text("intervaltype").required(),
            Parameter::integer("maxsnaps").required(),
            Parameter::text("schedule").required(),
            Parameter::text("timezone").required(),
            Parameter::map("tags"),
        ],
        create,
    )
    .with_response(&POLICY),
    Command::list(
        "listSnapshotPolicies",
        "Lists snapshot policies",
        &[Parameter::id("id", Entity::SnapshotPolicy), Parameter::id("volumeid", Entity::Volume)],
        list,
    )
    .with_response(&POLICY)
    .with_common_parameters(CommonParameters::AccountOrProject),
    Command::change(
        "deleteSnapshotPolicies",
        "Deletes snapshot policies; their snapshots stay",
        &[Parameter::id("id", Entity::SnapshotPolicy), Parameter::ids("ids", Entity::SnapshotPolicy)],
        delete,
    ),
];

const POLICY: ResponseFields = ResponseFields::of(&[
    &["id", "volumeid", "volumename", "intervaltype:short", "maxsnaps", "schedule", "timezone"],
    &["fordisplay", "tags:set"],
])
.with_nested(&[("tags", &super::tag::TAG)]);

fn create(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let arguments = call.arguments;
    let volume = call.model.volumes.get(arguments.required_id("volumeid")?).cloned();
    let volume = volume.ok_or_else(|| ApiError::invalid("Unable to find the volume"))?;
    if call.model.is_encrypted(&volume) {
        return Err(ApiError::internal("Encrypted volumes don't support snapshot schedules"));
    }
    volume.check_ready_for_snapshot()?;
    let name = arguments.required_text("intervaltype")?;
    let interval = INTERVALS.iter().position(|known| known.eq_ignore_ascii_case(name));
    let interval = interval.ok_or_else(|| ApiError::invalid(format!("Unsupported interval type {name}")))?;
    let (text, zone) = (arguments.required_text("schedule")?, arguments.required_text("timezone")?);
    let zone = if matches!(zone, "UTC" | "Etc/UTC") || TimeZone::get(zone).is_ok() { zone } else { "GMT" };
    let schedule = Schedule { interval, text: text.to_owned(), timezone: zone.to_owned() };
    let due = schedule.next_after(call.now).ok_or_else(|| {
        ApiError::invalid(format!("Volume has an invalid schedule [{text}] for interval type [{name}]."))
    })?;
    let max_snaps = max_snaps(call, &volume)?;
    let is_same = |old: &&SnapshotPolicy| (old.volume, old.schedule.interval) == (volume.id, interval);
    // As in CloudStack, a new schedule applies only after the snapshot that is already planned.
    let old = call.model.snapshot_policies.iter().find(is_same).map(|old| (old.number, old.id, old.due));
    let (number, id, due) = old.unwrap_or_else(|| (call.model.next_number(), call.model.next_id(), due));
    let policy = SnapshotPolicy { number, id, volume: volume.id, schedule, max_snaps, due };
    call.model.tags.remove(id);
    super::tag::add_requested_tags(call, id, TaggedKind::SnapshotPolicy, volume.account)?;
    let answer = json!({ "snapshotpolicy": view(call.view(), &policy) });
    match call.model.snapshot_policies.edit(id) {
        Some(old) => *old = policy,
        None => call.model.snapshot_policies.insert(policy),
    }
    Ok(answer)
}

/// Checks `maxsnaps` against the limits. Existing snapshots and other policies do not count.
fn max_snaps(call: &Call<'_>, volume: &Volume) -> Result<usize, ApiError> {
    let (wanted, limits) = (call.arguments.integer("maxsnaps").unwrap_or(0), &call.settings.config.limits);
    let owner = call.model.accounts.get(volume.account);
    let of_account = call.model.limit(volume.account, Resource::Snapshots, limits);
    let domain = owner.and_then(|owner| owner.domain);
    let of_domain = call.model.domain_limit(domain, Resource::Snapshots.number(), limits);
    Err(ApiError::invalid(if wanted <= 0 {
        format!("maxSnaps [{wanted}] for volume {} should be greater than 0.", volume.id)
    } else if wanted > i64::from(MAX_SNAPS) {
        format!("maxSnaps [{wanted}] for volume {} exceeds limit [{MAX_SNAPS}].", volume.id)
    } else if [of_account, of_domain].iter().any(|limit| (0..wanted).contains(limit)) {
        let level = if owner.is_some_and(|owner| owner.project.is_some()) { "project" } else { "account" };
        format!("Max number of snapshots shouldn't exceed the domain/{level} level snapshot limit")
    } else {
        return Ok(usize::try_from(wanted).unwrap_or(1));
    }))
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let (scope, wanted) = (call.scope()?, call.arguments.id("volumeid"));
    let by_owner = call.settings.differences().lists_policies_by_owner;
    if let Some(volume) = wanted.and_then(|id| call.model.volumes.get(id)) {
        call.check_may_use(volume.account)?;
    } else if !by_owner && call.arguments.id("id").is_none() {
        let id = call.arguments.id("volumeid").map_or_else(|| "null".to_owned(), |id| id.to_string());
        return Err(ApiError::invalid(format!("Unable to find a volume with id {id}")));
    }
    let found = call.model.snapshot_policies.iter().rev().filter(|policy| {
        let Some(volume) = call.model.volumes.get(policy.volume) else { return false };
        let visible = if by_owner { scope.includes(volume.account) } else { call.may_use(volume.account) };
        visible
            && call.id_matches(policy.id)
            && call.keyword_matches(&[&volume.name])
            && wanted.is_none_or(|id| id == volume.id)
    });
    Listing::of("snapshotpolicy", call.arguments, found, |policy| view(call.view(), policy))
}

fn delete(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let (arguments, one) = (call.arguments, call.arguments.id("id"));
    let ids = arguments.ids("ids").unwrap_or(one.as_slice());
    if ids.is_empty() {
        return Err(ApiError::invalid("No policy id (or list of ids) specified."));
    }
    call.model.remove_snapshot_policies(|policy| ids.contains(&policy.id));
    Ok(json!({ "success": true }))
}

fn view(view: View<'_>, policy: &SnapshotPolicy) -> Value {
    json!({
        "id": policy.id,
        "volumeid": policy.volume,
        "volumename": view.model.volumes.get(policy.volume).map(|volume| &volume.name),
        "intervaltype": policy.schedule.interval,
        "maxsnaps": policy.max_snaps,
        "schedule": policy.schedule.text,
        "timezone": policy.schedule.timezone,
        "fordisplay": true,
        "tags": view.tags(policy.id),
    })
}
