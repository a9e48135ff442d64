//! The security groups of a machine: at its deployment, after a change, and in responses.

use serde_json::Value;
use uuid::Uuid;

use crate::command::Call;
use crate::command::call::{View, without_fields};
use crate::config::Networking;
use crate::error::ApiError;
use crate::model::{MachineState, VirtualMachine};

/// Finds the groups in `securitygroupids` or `securitygroupnames`; `None` if the call has neither parameter.
fn named_groups(call: &Call<'_>, account: Uuid) -> Result<Option<Vec<Uuid>>, ApiError> {
    let by_name = |name: &String| {
        let found = call.model.security_group_named(account, name).map(|group| group.id);
        found.ok_or_else(|| ApiError::invalid(format!("Unable to find group by name {name}")))
    };
    let mut groups =
        match (call.arguments.ids("securitygroupids"), call.arguments.texts("securitygroupnames")) {
            (Some(_), Some(_)) => {
                return Err(ApiError::invalid(
                    "securitygroupids parameter is mutually exclusive with securitygroupnames parameter",
                ));
            }
            (Some(ids), None) => ids.to_vec(),
            (None, Some(names)) => names.iter().map(by_name).collect::<Result<_, _>>()?,
            (None, None) => return Ok(None),
        };
    let group = |id: &Uuid| call.model.security_groups.get(*id);
    if groups.iter().filter_map(group).any(|group| group.account != account) {
        return Err(ApiError::not_owner());
    }
    groups.sort_by_key(|id| group(id).map(|group| group.number));
    groups.dedup();
    Ok(Some(groups))
}

/// Returns true if the call names groups by their ids.
pub(in crate::command) fn names_ids(call: &Call<'_>) -> bool {
    call.arguments.ids("securitygroupids").is_some_and(|ids| !ids.is_empty())
}

/// Returns the groups of a machine that an account gets in these networks.
pub(in crate::command) fn of_new_machine(
    call: &mut Call<'_>,
    account: Uuid,
    networks: &[Uuid],
) -> Result<Vec<Uuid>, ApiError> {
    let any_has_groups = networks.iter().any(|network| call.model.has_security_groups(*network));
    if !any_has_groups && call.settings.config.networking != Networking::SecurityGroups {
        // CloudStack refuses ids here, and ignores names.
        return match names_ids(call) {
            true => Err(ApiError::invalid(
                "Can't create vm with security groups; security group feature is not enabled per zone",
            )),
            false => Ok(Vec::new()),
        };
    }
    let mut networks = networks.iter().filter_map(|network| call.model.networks.get(*network));
    if let Some(named) = named_groups(call, account)?.filter(|named| !named.is_empty()) {
        return match networks.find(|network| !call.model.has_security_groups(network.id)) {
            Some(network) => Err(ApiError::invalid(format!(
                "Network is not security group enabled or not L2 network: {}",
                network.name
            ))),
            None => Ok(named),
        };
    }
    if networks.any(|network| network.shared.is_none()) {
        return Err(ApiError::invalid(
            "Can specify only Shared or L2 Guest networks when deploy vm in Advance Security Group enabled zone",
        ));
    }
    Ok(if any_has_groups { vec![call.model.default_security_group(account)] } else { Vec::new() })
}

/// Returns the groups that a machine has after `updateVirtualMachine`. A machine in networks without groups ignores
/// the parameters.
pub(in crate::command) fn after_update(
    call: &Call<'_>,
    machine: &VirtualMachine,
) -> Result<Vec<Uuid>, ApiError> {
    let named = named_groups(call, machine.account)?;
    let has_groups = machine.nics.iter().any(|nic| call.model.has_security_groups(nic.network));
    match named.filter(|_| has_groups) {
        None => Ok(machine.security_groups.clone()),
        Some(named) if machine.state == MachineState::Stopped => Ok(named),
        Some(_) => Err(ApiError::invalid(format!(
            "VM {} must be stopped prior to update security groups",
            machine.id
        ))),
    }
}

/// Renders the groups of a machine.
pub(in crate::command) fn view(view: View<'_>, machine: &VirtualMachine) -> Value {
    let groups = machine.security_groups.iter().filter_map(|id| view.model.security_groups.get(*id));
    let groups = groups.map(|group| super::outline(view, group)).collect();
    without_fields(groups, &["domainid", "domain", "domainpath"])
}
