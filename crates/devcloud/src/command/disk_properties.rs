//! Local storage and encryption of disks. The zone imitates their fields and CloudStack's refusals, and stores all disks alike.

use super::Call;
use super::template::VMWARE;
use crate::error::ApiError;
use crate::model::{Model, ServiceOffering, Template, VirtualMachine, Volume};

/// Returns the value of the field `storagetype`.
pub(super) fn storage_type(is_local: bool) -> &'static str {
    if is_local { "local" } else { "shared" }
}

/// Returns true if the call asks for an offering with local storage.
pub(super) fn is_local_requested(call: &Call<'_>) -> Result<bool, ApiError> {
    match call.arguments.text("storagetype").map(str::to_lowercase).as_deref() {
        None | Some("" | "shared") => Ok(false),
        Some("local") => Ok(true),
        Some(other) => Err(ApiError::invalid(format!(
            "Invalid storage type {other} specified, valid types are: 'local' and 'shared'"
        ))),
    }
}

/// Refuses the offering with this name if it has local storage and the zone has none.
pub(super) fn check_storage(model: &Model, offering: &str, is_local: bool) -> Result<(), ApiError> {
    if is_local && !model.has_local_storage() {
        return Err(ApiError::invalid(format!(
            "Zone is not configured to use local storage but disk offering {offering} uses it"
        )));
    }
    Ok(())
}

/// Checks the root disk of a new machine. CloudStack encrypts only under KVM, for which the zone's own hypervisor stands.
pub(super) fn check_root_disk(
    model: &Model,
    offering: &ServiceOffering,
    template: &Template,
) -> Result<(), ApiError> {
    check_storage(model, &offering.name, offering.local)?;
    if offering.encrypt_root && template.for_vmware {
        return Err(ApiError::invalid(format!(
            "Root volume encryption is not supported for hypervisor type {VMWARE}"
        )));
    }
    Ok(())
}

/// Refuses an encrypted data disk for a machine under VMware.
pub(super) fn check_attachment(
    model: &Model,
    volume: &Volume,
    machine: &VirtualMachine,
) -> Result<(), ApiError> {
    let is_vmware = model.templates.get(machine.template).is_some_and(|template| template.for_vmware);
    if is_vmware && model.is_encrypted(volume) {
        return Err(ApiError::invalid(format!(
            "Volume's disk offering has encryption enabled, but volume encryption is not supported for hypervisor type {VMWARE}"
        )));
    }
    Ok(())
}
