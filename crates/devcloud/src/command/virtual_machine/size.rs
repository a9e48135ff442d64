//! Processors and memory of a machine: those of its offering, or those in `details`.

use std::ops::RangeInclusive;

use uuid::Uuid;

use crate::command::Call;
use crate::error::ApiError;
use crate::model::Size;

/// The largest value that CloudStack parses.
const MAX: u64 = 2_147_483_647;

/// Returns the size of a machine with this offering, and the machine's own size if the offering is customized. A
/// customized size comes from `details`, with the previous size as default.
pub(super) fn wanted_size(
    call: &Call<'_>,
    offering: Uuid,
    before: Option<Size>,
) -> Result<(Size, Option<Size>), ApiError> {
    let offering = call.model.service_offerings.get(offering).filter(|offering| offering.active);
    let offering = offering.ok_or_else(|| ApiError::invalid("The service offering is not active"))?;
    let detail = |name: &str| {
        let maps = call.arguments.map("details").iter().flatten();
        maps.rev().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
    };
    let names = ["cpuNumber", "cpuSpeed", "memory"];
    if let Some(size) = offering.size {
        if names.iter().any(|name| detail(name).is_some()) {
            return Err(ApiError::invalid(
                "cpuNumber or cpuSpeed or memory should not be specified for static service offering",
            ));
        }
        return Ok((size, None));
    }
    let number = |name: &str, what: &str, before: Option<u64>, range: RangeInclusive<u64>| {
        let said = detail(name).map(|text| text.parse::<u64>().ok());
        said.unwrap_or(before).filter(|number| range.contains(number)).ok_or_else(|| {
            let (least, most) = range.into_inner();
            ApiError::invalid(format!("Invalid {what} value, specify a value between {least} and {most}"))
        })
    };
    let (processors, memory_mib) = match &offering.bounds {
        Some(bounds) => (bounds.processors.clone(), bounds.memory_mib.clone()),
        None => (1..=MAX, 32..=MAX),
    };
    let processors = number("cpuNumber", "CPU cores", before.map(|size| size.processors.into()), processors)?;
    let speed = match &offering.bounds {
        Some(bounds) if detail("cpuSpeed").is_some() => {
            return Err(ApiError::invalid(format!(
                "The CPU speed of this offering id:{} is not customizable. This is predefined as {} MHz.",
                offering.id, bounds.speed_mhz
            )));
        }
        Some(bounds) => bounds.speed_mhz,
        None => {
            number("cpuSpeed", "CPU speed", Some(before.map_or(1000, |size| size.speed_mhz.into())), 1..=MAX)?
        }
    };
    let size = Size {
        processors: u32::try_from(processors).unwrap_or(u32::MAX),
        speed_mhz: u32::try_from(speed).unwrap_or(u32::MAX),
        memory_mib: number("memory", "memory", before.map(|size| size.memory_mib), memory_mib)?,
    };
    Ok((size, Some(size)))
}
