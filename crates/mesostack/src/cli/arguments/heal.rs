//! Arguments of `mesostack heal`.

use clap::Args;

use super::OperationOptions;

/// `mesostack heal`
#[derive(Args, Debug)]
pub(crate) struct Heal {
    /// The same as --dry-run
    #[arg(long, conflicts_with = "watch")]
    pub(crate) plan: bool,
    /// Keep watching the cluster, and repair it whenever a node breaks, until Ctrl-C or SIGTERM
    #[arg(long, conflicts_with = "dry_run")]
    pub(crate) watch: bool,
    /// Print a systemd unit that runs `heal --watch` on this host
    #[arg(long, conflicts_with_all = ["plan", "dry_run", "watch"])]
    pub(crate) unit: bool,
    #[command(flatten)]
    pub(crate) options: OperationOptions,
}
