//! Prepares a zone for machines under QEMU.

use cloudstack::Effect;

use super::directories::no_zone;
use super::{Error, Result, ZoneDirectories, ZoneName, credentials};
use crate::model::QEMU_HOST_TAG;

/// Name of the service offering that [`enable_qemu`] adds.
pub const QEMU_OFFERING: &str = "t1.qemu";

/// Lets a served zone run machines under QEMU, and adds the service offering [`QEMU_OFFERING`].
///
/// Fetches the kernel and tries KVM, unless the zone has done so. Reports each step to `progress`.
///
/// # Errors
/// Returns an error if the zone is simulated or not served, QEMU is missing, or the kernel cannot be fetched.
pub async fn enable_qemu(
    places: &ZoneDirectories,
    name: &ZoneName,
    progress: impl Fn(&str) + Send + 'static,
) -> Result<()> {
    let place = places.zone(name);
    if place.settings()?.ok_or_else(|| no_zone(name))?.simulator {
        return Err(Error::Option(format!("zone {name} is simulated and cannot run machines under QEMU")));
    }
    can_run_qemu()?;
    let admin = credentials(places, name, "admin")?;
    let cache = places.cache.clone();
    tokio::task::spawn_blocking(move || prepare(&cache, &place.directory, &progress)).await??;
    add_offering(admin).await.map_err(|error| {
        Error::Option(format!("zone {name} did not get the service offering {QEMU_OFFERING}: {error}"))
    })
}

/// Checks that this host can run machines under QEMU.
///
/// # Errors
/// Returns an error with the missing package, or with the reason why this host cannot run them.
pub fn can_run_qemu() -> Result<()> {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    return match super::requirements::is_installed(crate::machines::qemu::PROGRAM) {
        true => Ok(()),
        false => Err(Error::Missing(vec!["qemu-system-x86"])),
    };
    #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
    Err(Error::Option("machines under QEMU need Linux on x86-64: use containers on this host".to_owned()))
}

#[cfg(target_os = "linux")]
fn prepare(cache: &std::path::Path, state: &std::path::Path, progress: &dyn Fn(&str)) -> Result<()> {
    use crate::machines::qemu::Accelerator;

    crate::base::prepare_kernel(cache, &state.join("layers"), progress)?;
    if Accelerator::stored(state).is_none() {
        progress("a trial boot with KVM");
        Accelerator::choose(state)?;
    }
    progress(match Accelerator::stored(state) {
        Some(Accelerator::Kvm) => "the service offering of QEMU machines, which use KVM",
        _ => "the service offering of QEMU machines, which are emulated since KVM does not work here",
    });
    Ok(())
}

#[cfg(not(target_os = "linux"))]
fn prepare(_: &std::path::Path, _: &std::path::Path, _: &dyn Fn(&str)) -> Result<()> {
    can_run_qemu()
}

async fn add_offering(admin: super::Credentials) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let client = admin.into_client()?;
    let name = ("name", QEMU_OFFERING);
    if client.raw("listServiceOfferings", Effect::Read, &[name]).await?["serviceoffering"][0].is_null() {
        let offering = [name, ("cpunumber", "1"), ("memory", "2048"), ("hosttags", QEMU_HOST_TAG)];
        client.raw("createServiceOffering", Effect::Write, &offering).await?;
    }
    Ok(())
}
