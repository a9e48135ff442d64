//! The options of `mesostack restore --app`.

use clap::Args;

/// The options that restore something else than the volumes of one application.
const OTHER_RESTORES: [&str; 7] =
    ["disk", "kept_disk", "empty", "allow_outage", "part", "replace", "destroy_volumes"];
/// The options that choose data from snapshots.
const CHOICES: [&str; 6] = ["backup", "identity", "snapshot", "before", "volume", "into"];

#[derive(Args, Debug)]
#[group(conflicts_with_all = OTHER_RESTORES, requires = "app")]
pub(crate) struct AppOptions {
    /// Only return the persistent volumes of this application or pod to the newest snapshot. No other application stops, and the
    /// replaced data is kept. With FILE, the data is that of the backup, and an application that was removed is deployed again
    #[arg(long, value_name = "ID", group = "dated")]
    pub(crate) app: Option<String>,
    /// With --app: put the data into the volumes of this other application, and leave the original running
    #[arg(long, value_name = "ID")]
    pub(crate) into: Option<String>,
    /// With --app: use the instance that had this volume, if the snapshots have several candidates; can be repeated
    #[arg(long, value_name = "ID")]
    pub(crate) volume: Vec<String>,
    /// With --app: put back the data that the restore with this id has replaced
    #[arg(long, value_name = "RESTORE", group = "instead", conflicts_with_all = CHOICES)]
    pub(crate) undo: Option<String>,
    /// With --app: delete the data that restores have replaced, so that these restores can no longer be undone
    #[arg(long, group = "instead", conflicts_with_all = CHOICES)]
    pub(crate) delete_replaced: bool,
    /// With --app: remove the temporary disks and the copies of an interrupted restore
    #[arg(long, group = "instead", conflicts_with_all = CHOICES)]
    pub(crate) cancel: bool,
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use crate::cli::arguments::Cli;

    #[test]
    fn no_other_restore_ignores_an_option_for_one_application() {
        let parses =
            |line: String| Cli::try_parse_from(format!("mesostack restore {line}").split(' ')).is_ok();
        for option in
            ["--before 2027-01-31", "--into /b", "--volume v", "--undo r", "--cancel", "--delete-replaced"]
        {
            assert!(parses(format!("--app /a {option}")), "{option}");
            for other in
                ["file", "file --apps-only", "--disk agent-1", "--app /a --disk agent-1", "--app /a --empty"]
            {
                assert!(!parses(format!("{other} {option}")), "{other} {option}");
            }
        }
    }
}
