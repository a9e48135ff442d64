//! Gives a zone the settings of a new CloudStack installation.

use cloudstack::Effect;

use super::{Credentials, Error, Result, ZoneDirectories, ZoneName, credentials};

/// Forbids the users of a served zone to expunge machines, as CloudStack does by default. The zone keeps the setting.
///
/// # Errors
/// Returns an error if the zone is not served, or refuses the setting.
pub async fn use_stock_settings(places: &ZoneDirectories, name: &ZoneName) -> Result<()> {
    let forbidden = forbid_expunging(credentials(places, name, "admin")?).await;
    forbidden
        .map_err(|error| Error::Option(format!("users of zone {name} may still expunge machines: {error}")))
}

async fn forbid_expunging(admin: Credentials) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let setting = [("name", "allow.user.expunge.recover.vm"), ("value", "false")];
    admin.into_client()?.raw("updateConfiguration", Effect::Write, &setting).await?;
    Ok(())
}
