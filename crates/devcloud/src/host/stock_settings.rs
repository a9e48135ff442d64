//! Gives a zone the settings of a new CloudStack installation, or other global settings.

use cloudstack::Effect;

use super::{Credentials, Error, Result, ZoneDirectories, ZoneName, credentials};
use crate::model::Model;

/// Forbids the users of a served zone to expunge machines, as CloudStack does by default. The zone keeps the setting.
///
/// # Errors
/// Returns an error if the zone is not served, or refuses the setting.
pub async fn use_stock_settings(places: &ZoneDirectories, name: &ZoneName) -> Result<()> {
    let forbidden =
        update(credentials(places, name, "admin")?, "allow.user.expunge.recover.vm", "false").await;
    forbidden
        .map_err(|error| Error::Option(format!("users of zone {name} may still expunge machines: {error}")))
}

/// Makes the routers of a served zone hand out only the zone's name server, which does not know the guests' names. The
/// zone keeps the setting.
///
/// # Errors
/// Returns an error if the zone is not served, or refuses the setting.
pub async fn use_external_dns(places: &ZoneDirectories, name: &ZoneName) -> Result<()> {
    let changed = update(credentials(places, name, "admin")?, Model::EXTERNAL_DNS, "true").await;
    changed.map_err(|error| Error::Option(format!("the routers of zone {name} stay name servers: {error}")))
}

async fn update(
    admin: Credentials,
    name: &str,
    value: &str,
) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let setting = [("name", name), ("value", value)];
    admin.into_client()?.raw("updateConfiguration", Effect::Write, &setting).await?;
    Ok(())
}
