//! The kind of cloud that a zone on this host imitates.

use super::directories::no_zone;
use super::{Error, Result, Settings, ZoneDirectories, ZoneName};
use crate::config::SharedNetwork;
use crate::version::CloudStackVersion;

/// The kind of cloud that a zone imitates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Variant {
    /// CloudStack version that the zone answers as.
    pub cloudstack: CloudStackVersion,
    /// The network `shared`. If it has security groups, so has the zone, which then has no isolated networks. With
    /// `None`, an existing zone keeps what it has.
    pub shared_network: Option<SharedNetwork>,
}

impl Variant {
    /// Creates a variant with this version and this network.
    pub fn new(cloudstack: CloudStackVersion, shared_network: Option<SharedNetwork>) -> Self {
        Self { cloudstack, shared_network }
    }

    /// Returns the variant with the shared network of the zone's stored settings, if the zone exists.
    pub(super) fn keeping(self, name: &ZoneName, stored: Option<Settings>) -> Result<Self> {
        let Some(Settings { shared_network, .. }) = stored else { return Ok(self) };
        if self.shared_network.is_none() || self.shared_network == shared_network {
            return Ok(Self { shared_network, ..self });
        }
        let has =
            shared_network.map_or("no shared network".to_owned(), |it| format!("the shared network {it}"));
        Err(Error::Option(format!("zone {name} was created with {has}; to change that, take it down first")))
    }
}

/// Returns the shared network that a zone was created with.
///
/// # Errors
/// Returns [`Error::NoZone`] if the zone does not exist or this user may not read its files.
pub fn shared_network(places: &ZoneDirectories, name: &ZoneName) -> Result<Option<SharedNetwork>> {
    Ok(places.zone(name).settings()?.ok_or_else(|| no_zone(name))?.shared_network)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_existing_zone_keeps_its_shared_network() {
        let name = "z".parse().expect("a name");
        let with = |groups| Some(SharedNetwork::new(SharedNetwork::DEFAULT_RANGE, groups));
        let kept = |wanted, shared_network| {
            let record = r#"{"port":8880,"public_range":"198.18.0.0/24","simulator":true}"#;
            let stored = Settings { shared_network, ..serde_json::from_str(record).expect("settings") };
            let variant = Variant::new(CloudStackVersion::default(), wanted).keeping(&name, Some(stored));
            variant.map(|variant| variant.shared_network).ok()
        };
        assert_eq!(kept(None, with(true)), Some(with(true)));
        assert_eq!(kept(with(true), with(true)), Some(with(true)));
        assert_eq!(kept(with(false), with(true)), None);
        assert_eq!(kept(with(false), None), None);
    }
}
