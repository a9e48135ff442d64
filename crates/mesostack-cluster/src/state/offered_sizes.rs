//! Processors and memory that a service offering fixes, or leaves to the deployment.

use cloudstack::resource::ServiceOffering;
use mesostack_config::CustomSize;

use super::{Obstacle, Size};

/// The clock rate in MHz where neither the offering nor the file has one. A host needs at least this rate.
const DEFAULT_MHZ: u32 = 1000;

/// The values of a service offering, in the order of [`CustomSize::KEYS`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OfferedSizes {
    name: String,
    values: [Offered; 3],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Offered {
    Fixed(u32),
    /// The deployment sets a value within these bounds.
    Between {
        least: u32,
        most: u32,
    },
}

impl OfferedSizes {
    pub fn of(offering: &ServiceOffering) -> Self {
        let bound = |key: &str| offering.details.get(key).and_then(|text| text.parse().ok());
        let offered =
            |value: Option<u32>, least: Option<u32>, most: Option<u32>| match value.unwrap_or_default() {
                0 if offering.is_customized => {
                    Offered::Between { least: least.unwrap_or(1), most: most.unwrap_or(u32::MAX) }
                }
                value => Offered::Fixed(value),
            };
        let memory = offering.memory.and_then(|mib| mib.try_into().ok());
        let values = [
            offered(offering.cpu_number, bound("mincpunumber"), bound("maxcpunumber")),
            offered(memory, bound("minmemory"), bound("maxmemory")),
            offered(offering.cpu_speed, None, None),
        ];
        Self { name: offering.name.clone(), values }
    }

    /// Returns true if the deployment sets the processors.
    pub fn is_custom(&self) -> bool {
        matches!(self.values[0], Offered::Between { .. })
    }

    /// Returns the values that a deployment sends: only those that the offering leaves open. The file's keys start with `prefix`.
    ///
    /// # Errors
    /// CloudStack would refuse the deployment, or the machine would get another size than the file says.
    pub fn request(&self, prefix: &str, size: CustomSize) -> Result<CustomSize, Obstacle> {
        let size = size.values();
        let value = |at: usize, unit: &str, default: Option<u32>| {
            let offering = &self.name;
            let path = &format!("{prefix}{}", CustomSize::KEYS[at]);
            let obstacle = match (self.values[at], size[at]) {
                (Offered::Fixed(fixed), Some(given)) if given != fixed => {
                    SizeObstacle::Fixed { path, offering, unit, given, fixed }
                }
                (Offered::Fixed(_), _) => return Ok(None),
                (Offered::Between { .. }, None) if default.is_some() => return Ok(default),
                (Offered::Between { .. }, None) => SizeObstacle::Missing { path, offering, prefix },
                (Offered::Between { least, most }, Some(given)) if !(least..=most).contains(&given) => {
                    SizeObstacle::OutOfRange { path, offering, unit, given, least, most }
                }
                (Offered::Between { .. }, given) => return Ok(given),
            };
            Err(Obstacle::from(obstacle))
        };
        Ok(CustomSize {
            processors: value(0, " processors", None)?,
            memory_mib: value(1, "MB", None)?,
            processor_mhz: value(2, " MHz", Some(DEFAULT_MHZ))?,
        })
    }
}

impl Size {
    /// Returns this size with the values that `custom` has.
    pub(crate) fn with(self, custom: CustomSize) -> Self {
        Self {
            processors: custom.processors.unwrap_or(self.processors),
            memory_mib: custom.memory_mib.map_or(self.memory_mib, u64::from),
            processor_mhz: custom.processor_mhz.unwrap_or(self.processor_mhz),
            ..self
        }
    }

    /// Returns this size in the values that `wanted` has, if it differs from it. An unknown size does not differ.
    pub fn differing_from(self, wanted: CustomSize) -> Option<CustomSize> {
        (self.processors > 0 && self.with(wanted) != self).then(|| CustomSize {
            processors: wanted.processors.and(Some(self.processors)),
            memory_mib: wanted.memory_mib.and(self.memory_mib.try_into().ok()),
            processor_mhz: wanted.processor_mhz.and(Some(self.processor_mhz)),
        })
    }
}

/// The reason why a value of the file does not fit the service offering.
#[derive(Debug, thiserror::Error)]
enum SizeObstacle<'a> {
    #[error("machines cannot get {given}{unit}: the service offering {offering} has {fixed}{unit}")]
    Fixed { path: &'a str, offering: &'a str, unit: &'a str, given: u32, fixed: u32 },
    #[error("the service offering {offering} has no fixed size")]
    Missing { path: &'a str, offering: &'a str, prefix: &'a str },
    #[error(
        "machines cannot get {given}{unit}: the service offering {offering} allows {least} to \
         {most}{unit}"
    )]
    OutOfRange { path: &'a str, offering: &'a str, unit: &'a str, given: u32, least: u32, most: u32 },
}

impl SizeObstacle<'_> {
    fn key(&self) -> &str {
        match self {
            Self::Fixed { path, .. } | Self::Missing { path, .. } | Self::OutOfRange { path, .. } => path,
        }
    }

    fn help(&self) -> String {
        match self {
            Self::Fixed { path, .. } => format!("remove `{path}`, or choose a custom offering"),
            Self::Missing { prefix, .. } => format!(
                "set `{prefix}processors` and `{prefix}memory`, or choose an offering with a fixed size"
            ),
            Self::OutOfRange { path, .. } => format!("change `{path}`, or choose another offering"),
        }
    }
}

impl From<SizeObstacle<'_>> for Obstacle {
    fn from(obstacle: SizeObstacle<'_>) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_deployment_sends_only_the_values_that_the_offering_leaves_open() {
        let bounds =
            json!({ "mincpunumber": "2", "maxcpunumber": "8", "minmemory": "1024", "maxmemory": "8192" });
        let fixed = json!({ "name": "o", "cpunumber": 2, "memory": 2048, "cpuspeed": 500 });
        let open = json!({ "name": "o", "iscustomized": true });
        let bounded =
            json!({ "name": "o", "iscustomized": true, "cpuspeed": 500, "serviceofferingdetails": bounds });
        let two = Some(2);
        let mib = Some(2048);
        for (offering, [processors, memory_mib, processor_mhz], expected) in [
            (&fixed, [None; 3], ""),
            (&fixed, [two, mib, None], ""),
            (
                &fixed,
                [None, Some(4096), None],
                "image.memory: machines cannot get 4096MB: the service offering o has 2048MB",
            ),
            (&open, [two, mib, None], "2 processors, 2048MB, 1000 MHz"),
            (&open, [two, mib, Some(2400)], "2 processors, 2048MB, 2400 MHz"),
            (&open, [two, None, None], "image.memory: the service offering o has no fixed size"),
            (&bounded, [two, mib, None], "2 processors, 2048MB"),
            (
                &bounded,
                [Some(9), mib, None],
                "image.processors: machines cannot get 9 processors: the service offering o allows 2 to 8 processors",
            ),
        ] {
            let offered = OfferedSizes::of(&serde_json::from_value(offering.clone()).expect("an offering"));
            let said = match offered.request("image.", CustomSize { processors, memory_mib, processor_mhz }) {
                Ok(size) => size.to_string(),
                Err(obstacle) => format!("{}: {}", obstacle.path, obstacle.message),
            };
            assert_eq!(said, expected);
        }
    }
}
