//! Disks of a new machine: the size of the root disk, and the data disks.

use uuid::Uuid;

use crate::command::{Call, volume};
use crate::error::ApiError;
use crate::model::{Format, Resource, Template, Volume};

/// Default size of a QEMU machine's root disk. A template's size leaves no room beside its files.
const QEMU_ROOT_BYTES: u64 = 8 << 30;

/// Returns the size of the root disk in bytes. As in CloudStack, the size in the service offering takes precedence over
/// `rootdisksize`. The default and the minimum are the size of the template. Machines that boot from an ISO use the
/// size of the disk offering.
///
/// # Errors
/// An invalid size, a size below the template's, a size that VMware cannot give, or an ISO without a disk offering.
pub(super) fn root_disk_size(call: &Call<'_>, offering: Uuid, template: &Template) -> Result<u64, ApiError> {
    if template.format == Format::Iso {
        let offering = call.arguments.id("diskofferingid").ok_or_else(|| {
            ApiError::invalid(
                "Installing from ISO requires a disk offering to be specified for the root disk.",
            )
        })?;
        return Ok(volume::size_for(call, offering, call.arguments.integer("size"))? << 30);
    }
    let (is_as_is, controller) = (template.deploy_as_is, template.root_disk_controller());
    let template = template.bytes;
    let offering = call.model.service_offerings.get(offering);
    let offered = offering.map_or(0, |offering| offering.root_gigabytes);
    let asked = match call.arguments.integer("rootdisksize") {
        None => None,
        // A size that overflows the number of bytes is invalid.
        Some(gigabytes) => {
            let bytes = u64::try_from(gigabytes).ok().and_then(|gigabytes| gigabytes.checked_mul(1 << 30));
            let bytes = bytes.filter(|bytes| *bytes > 0);
            Some((
                gigabytes,
                bytes.ok_or_else(|| ApiError::invalid("Root disk size should be a positive number."))?,
            ))
        }
    };
    let offered =
        (offered > 0).then(|| (i64::try_from(offered).unwrap_or(i64::MAX), offered.saturating_mul(1 << 30)));
    match offered.or(asked) {
        None if offering.is_some_and(|offering| offering.qemu) => Ok(template.max(QEMU_ROOT_BYTES)),
        None => Ok(template),
        Some(_) if is_as_is => Err(ApiError::invalid(match offered {
            Some(_) => {
                "Failed to deploy Virtual Machine as a service offering with root disk size specified cannot be used with \
                        a deploy as-is template"
            }
            None => "Overriding root disk size isn't supported for VMs deployed from deploy as-is templates",
        })),
        Some((gigabytes, bytes)) if bytes < template => Err(ApiError::invalid(format!(
            "Unsupported: rootdisksize override ({gigabytes} GB) is smaller than template size {template} bytes"
        ))),
        Some((_, bytes)) => match controller
            .filter(|name| bytes > template && name.to_lowercase().contains("ide"))
        {
            Some(name) => Err(ApiError::invalid(format!("Found unsupported root disk controller [{name}]."))),
            None => Ok(bytes),
        },
    }
}

/// Creates records of the requested data disks with their device ids. They come from `diskofferingid` or
/// `datadisksdetails`, and are not attached yet. For a machine that boots from an ISO, `diskofferingid` describes the
/// root disk. The limits of the account have to allow them besides the root disk.
///
/// # Errors
/// Both parameters at once, an unknown offering, a size that it does not allow, or an invalid device id.
pub(super) fn new_data_disks(
    call: &mut Call<'_>,
    account: Uuid,
    machine: u64,
    root_bytes: u64,
    from_iso: bool,
) -> Result<Vec<Volume>, ApiError> {
    let arguments = call.arguments;
    let details = arguments.map("datadisksdetails");
    let mut wanted = Vec::new();
    if let Some(offering) = arguments.id("diskofferingid").filter(|_| !from_iso) {
        if !details.is_empty() {
            return Err(ApiError::invalid("diskofferingid can't be specified along with datadisksdetails"));
        }
        wanted.push((offering, volume::size_for(call, offering, arguments.integer("size"))?, None));
    }
    for entry in details {
        let text = |name: &str| entry.get(name).map(String::as_str).filter(|text| !text.is_empty());
        let number = |name: &str| {
            let parsed = text(name).map(|text| text.trim().parse::<i64>());
            let wrong = |_| ApiError::invalid(format!("Invalid {name} of a data disk in datadisksdetails"));
            parsed.transpose().map_err(wrong)
        };
        let offering = text("diskofferingid").ok_or_else(|| {
            ApiError::invalid("Disk offering id is required for each data disk in datadisksdetails")
        })?;
        let known = offering.parse().ok().filter(|id| call.model.disk_offerings.get(*id).is_some());
        let known =
            known.ok_or_else(|| ApiError::invalid(format!("Unable to find disk offering {offering}")))?;
        wanted.push((known, volume::size_for(call, known, number("size")?)?, number("deviceid")?));
    }
    let gigabytes: u64 = wanted.iter().map(|(_, gigabytes, _)| gigabytes).sum();
    let count = i64::try_from(wanted.len()).unwrap_or(i64::MAX).saturating_add(1);
    call.check_limit(account, Resource::Volumes, count)?;
    let total_gigabytes = root_bytes.div_ceil(1 << 30).saturating_add(gigabytes);
    call.check_limit(account, Resource::PrimaryStorage, i64::try_from(total_gigabytes).unwrap_or(i64::MAX))?;
    let single = details.is_empty();
    let mut disks: Vec<Volume> = Vec::new();
    for (index, (offering, gigabytes, place)) in wanted.into_iter().enumerate() {
        let name = if single { format!("DATA-{machine}") } else { format!("DATA-{machine}-{index}") };
        let mut disk = volume::new_data_disk(call, account, Some(name), Some(offering), gigabytes << 30)?;
        let taken: Vec<u32> = disks.iter().map(|disk| disk.device).collect();
        disk.device = volume::choose_device_id(&taken, place)?;
        disks.push(disk);
    }
    Ok(disks)
}
