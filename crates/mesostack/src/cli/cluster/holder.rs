//! The name of this run's user, which other users see in leases and image builds.

use std::os::unix::fs::MetadataExt;

/// Returns `user@host`. Unknown parts are `unknown`.
pub(crate) fn holder() -> String {
    let named = || ["USER", "LOGNAME"].into_iter().find_map(|name| std::env::var(name).ok());
    let user = named().filter(|name| !name.is_empty()).or_else(account_name);
    let host = ["/proc/sys/kernel/hostname", "/etc/hostname"]
        .into_iter()
        .find_map(|file| std::fs::read_to_string(file).ok())
        .or_else(|| std::env::var("HOSTNAME").ok());
    let host = host.as_deref().map_or("unknown", str::trim).to_owned();
    format!("{}@{host}", user.as_deref().unwrap_or("unknown"))
}

/// Returns the name of the account that this process runs as. Services have no variable with it.
pub(crate) fn account_name() -> Option<String> {
    let id = std::fs::metadata("/proc/self").ok()?.uid().to_string();
    let accounts = std::fs::read_to_string("/etc/passwd").ok()?;
    accounts.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)? == id).then(|| name.to_owned())
    })
}
