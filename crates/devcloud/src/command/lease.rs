//! The parameters and the response fields of leases. They have no effect without the setting `instance.lease.enabled`.

use serde_json::{Value, json};

use super::call::format_time;
use super::{Call, Parameter};
use crate::error::ApiError;
use crate::model::{Lease, LeaseTerms, Model, VirtualMachine};

pub(super) const DURATION: Parameter =
    Parameter::integer("leaseduration").with_description("days; -1 for no lease");
pub(super) const ACTION: Parameter = Parameter::text("leaseexpiryaction").with_description("STOP or DESTROY");

/// Returns the terms that the call asks for, or `default` if the call has no duration.
pub(super) fn requested_terms(
    call: &Call<'_>,
    default: Option<LeaseTerms>,
) -> Result<Option<LeaseTerms>, ApiError> {
    if !call.model.has_leases() {
        return Ok(None);
    }
    let action = call
        .arguments
        .text("leaseexpiryaction")
        .map(|word| serde_json::from_value(json!(word.to_uppercase())));
    match (call.arguments.integer("leaseduration"), action) {
        (None, None) => Ok(default),
        (Some(-1), _) => Ok(None),
        (Some(days @ 1..=36_500), Some(Ok(action))) => Ok(Some(LeaseTerms { days, action })),
        _ => Err(ApiError::invalid(
            "A lease needs a leaseduration from 1 to 36500, and the leaseexpiryaction STOP or DESTROY",
        )),
    }
}

/// Returns a machine's lease after `updateVirtualMachine`.
pub(super) fn updated(call: &Call<'_>, machine: &VirtualMachine) -> Result<Option<Lease>, ApiError> {
    if !call.model.has_leases() || call.arguments.integer("leaseduration").is_none() {
        return Ok(machine.lease);
    }
    if machine.lease.is_none_or(|lease| lease.end < call.now) {
        return Err(ApiError::internal(
            "Only a lease that the machine got at its deployment can change, and only before its end",
        ));
    }
    Ok(requested_terms(call, None)?.map(|terms| terms.beginning(call.now)))
}

/// Renders the lease of a machine.
pub(super) fn view(model: &Model, machine: &VirtualMachine) -> Value {
    let Some(lease) = machine.lease.filter(|_| model.has_leases()) else { return Value::Null };
    json!({ "leaseexpirydate": format_time(lease.end), "leaseexpiryaction": lease.action })
}
