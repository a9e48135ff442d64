//! Arguments of `mesostack backup`, `mesostack restore` and `mesostack recover`.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use jiff::Timestamp;
use mesostack_config::parse_time;

use super::{LeaseOptions, OperationOptions, names, restore_app::AppOptions};

/// `mesostack backup`
#[derive(Args, Debug)]
pub(crate) struct Backup {
    /// The new file, or a folder for it; a folder that ends with / is created [default: a name with the cluster and the time, in this folder]
    #[arg(value_name = "FILE")]
    pub(crate) backup: Option<PathBuf>,
    /// Check this backup, and show what is in it; needs no cluster
    #[arg(long, requires = "backup")]
    pub(crate) check: bool,
    /// With --check: decrypt with this private key of SSH or age, and check the secrets too
    #[arg(long, value_name = "FILE", requires = "check")]
    pub(crate) identity: Option<PathBuf>,
    /// Take a snapshot of each data disk, and name these snapshots in the backup
    #[arg(long, conflicts_with = "check")]
    pub(crate) snapshots: bool,
    /// With --snapshots: let each present disk keep the snapshots of only N finished backups, including this backup
    #[arg(long, value_name = "N", requires = "snapshots", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) keep: Option<u16>,
    /// With --snapshots: only show which snapshots would be taken and deleted
    #[arg(long, requires = "snapshots")]
    pub(crate) dry_run: bool,
    /// Encrypt the whole backup to the other operators' keys even if your own key cannot decrypt
    #[arg(long, conflicts_with = "check")]
    pub(crate) encrypt: bool,
    /// Encrypt to this public key of SSH or age besides the operators' keys, or to the keys in this file; can be used several times
    #[arg(long, value_name = "KEY", conflicts_with = "check")]
    pub(crate) recipient: Vec<String>,
    #[command(flatten)]
    pub(crate) lease_options: LeaseOptions,
}

/// The options of `mesostack restore` that name other data than that of the repository.
const NOT_FROM_REPOSITORY: [&str; 8] =
    ["backup", "disk", "snapshot", "kept_disk", "allow_outage", "part", "volume", "instead"];

/// `mesostack restore`
#[derive(Args, Debug)]
#[command(group = ArgGroup::new("dated").multiple(true))]
pub(crate) struct Restore {
    /// The backup
    #[arg(value_name = "FILE", group = "earlier_state", required_unless_present_any = ["disk", "app", "repository", "start"])]
    pub(crate) backup: Option<PathBuf>,
    /// Take the data from the repository: for a new cluster, or with --app for one application. SOURCE is the name of
    /// another cluster, or one folder of a cluster
    #[arg(long, value_name = "SOURCE", num_args = 0..=1, group = "dated", conflicts_with_all = NOT_FROM_REPOSITORY)]
    pub(crate) repository: Option<Option<String>>,
    /// With --app or --repository: use the newest data that is not later than this time, such as "2027-01-31 14:30", in UTC unless it has an offset
    #[arg(long, value_name = "TIME", value_parser = parse_time, requires = "dated", conflicts_with_all = ["snapshot", "disk", "part"])]
    pub(crate) before: Option<Timestamp>,
    /// Let the applications and schedules of a new cluster run, although its original may still run. Without other
    /// options, start those that an earlier restore holds
    #[arg(long, conflicts_with_all = ["app", "disk", "part", "kept_disk"])]
    pub(crate) start: bool,
    #[command(flatten)]
    pub(crate) of_app: AppOptions,
    /// Only give this agent its data disk back, from its newest snapshot. The agent gets a new machine, so its tasks move or stop.
    /// Needs no backup, and the present disk is kept
    #[arg(long, value_name = "NODE", conflicts_with_all = ["backup", "part", "identity"], add = names::nodes())]
    pub(crate) disk: Option<String>,
    /// Use the snapshot with this id or name; for a whole cluster and with --app, can be used once for each agent
    #[arg(long, value_name = "SNAPSHOT", conflicts_with = "part")]
    pub(crate) snapshot: Vec<String>,
    /// With --disk: undo a restore, with the disk that the restore has kept
    #[arg(long, value_name = "ID", group = "earlier_state", conflicts_with_all = ["backup", "snapshot", "empty"])]
    pub(crate) kept_disk: Option<String>,
    /// Use an empty disk: with --disk in place of a lost disk, and for a whole cluster in place of each missing snapshot or copy
    #[arg(long, conflicts_with = "part")]
    pub(crate) empty: bool,
    /// With --disk: end the agent's other tasks without moving them first, if the other agents have no room
    #[arg(long, conflicts_with = "backup")]
    pub(crate) allow_outage: bool,
    /// Decrypt with this private key of SSH or age [default: your SSH key]
    #[arg(long, value_name = "FILE")]
    pub(crate) identity: Option<PathBuf>,
    /// Only add the backup's secrets and named logins that the running cluster lacks
    #[arg(long, group = "part")]
    pub(crate) secrets_only: bool,
    /// Only deploy the backup's applications, which can be from another cluster; no service stops, and nothing is deleted
    #[arg(long, group = "part")]
    pub(crate) apps_only: bool,
    /// With --apps-only: change applications that exist with another definition. With --secrets-only: change secrets, logins and the authority that differ
    #[arg(long, requires = "part")]
    pub(crate) replace: bool,
    /// Give up the persistent volumes that the backup does not know, with their data; --yes does not imply it. With --kept-disk:
    /// take no snapshot of that disk, and give up its volumes that Marathon no longer knows
    #[arg(long, requires = "earlier_state", conflicts_with = "part")]
    pub(crate) destroy_volumes: bool,
    #[command(flatten)]
    pub(crate) options: OperationOptions,
}

/// `mesostack recover`
#[derive(Args, Debug)]
pub(crate) struct Recover {
    /// Give up the data of the remaining masters
    #[arg(long)]
    pub(crate) without_data: bool,
    /// Decrypt the files of an interrupted recovery with this private key [default: your SSH key]
    #[arg(long, value_name = "FILE")]
    pub(crate) identity: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) options: OperationOptions,
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use clap::Parser as _;

    use crate::cli::arguments::{Cli, Command};

    #[test]
    fn only_a_backup_and_a_kept_disk_can_destroy_volumes() {
        let parses = |words: &str| {
            Cli::try_parse_from(format!("mesostack restore {words} --destroy-volumes").split(' ')).is_ok()
        };
        assert!(parses("a.tar.gz"));
        assert!(parses("--disk agent-1 --kept-disk 1"));
        assert!(!parses("--disk agent-1"));
    }

    #[test]
    fn the_backup_is_another_file_than_the_one_with_the_settings() {
        for words in [&["backup", "a.tar.gz"][..], &["restore", "a.tar.gz"]] {
            let cli = Cli::try_parse_from([&["mesostack"], words].concat()).unwrap();
            let backup = match cli.command {
                Command::Backup(backup) => backup.backup.unwrap(),
                Command::Restore(restore) => restore.backup.unwrap(),
                other => panic!("{other:?}"),
            };
            assert_eq!(
                (cli.global.file.as_path(), backup.as_path()),
                (Path::new("mesostack.toml"), Path::new("a.tar.gz"))
            );
        }
    }
}
