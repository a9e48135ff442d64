//! Requirements for running machines on this host.

use std::path::{Path, PathBuf};

use super::{Error, Result};

/// Programs with their Debian or Ubuntu packages.
const PROGRAMS: &[(&str, &str)] = &[
    ("systemd-nspawn", "systemd-container"),
    ("mmdebstrap", "mmdebstrap"),
    ("nft", "nftables"),
    ("dnsmasq", "dnsmasq-base"),
    ("haproxy", "haproxy"),
    ("ip", "iproute2"),
    ("nsenter", "util-linux"),
    ("mount", "mount"),
    ("mke2fs", "e2fsprogs"),
    ("timeout", "coreutils"),
];

/// Keyring of Debian's archive. Other distributions have it in a package.
const KEYRING: (&str, &str) = ("/usr/share/keyrings/debian-archive-keyring.gpg", "debian-archive-keyring");

/// Returns true if this host has the program.
pub(super) fn is_installed(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    // A normal user's PATH may not include the directories of administration programs.
    let mut directories = std::env::split_paths(&path).chain(["/usr/sbin", "/sbin"].map(PathBuf::from));
    directories.any(|directory| directory.join(program).is_file())
}

/// Returns the packages that machines need and this host lacks.
pub(crate) fn missing_packages() -> Vec<&'static str> {
    let mut missing: Vec<_> =
        PROGRAMS.iter().filter(|(program, _)| !is_installed(program)).map(|(_, package)| *package).collect();
    if !Path::new(KEYRING.0).exists() {
        missing.push(KEYRING.1);
    }
    missing
}

/// Checks that this host can run machines once the missing packages are installed.
///
/// # Errors
/// Returns [`Error::CannotRun`] with the reason.
pub fn can_run_machines() -> Result<()> {
    if !cfg!(target_os = "linux") {
        return Err(Error::CannotRun("they need Linux".into()));
    }
    if !rustix::process::geteuid().is_root() {
        return Err(Error::CannotRun("they need root".into()));
    }
    Ok(())
}

/// Checks that this host can run machines now.
pub(super) fn check() -> Result<()> {
    can_run_machines()?;
    let missing = missing_packages();
    if missing.is_empty() { Ok(()) } else { Err(Error::Missing(missing)) }
}
