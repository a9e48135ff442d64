//! Arguments of `mesostack backup`, `mesostack restore` and `mesostack recover`.

use std::path::PathBuf;

use clap::Args;

use super::OperationOptions;

/// `mesostack backup`
#[derive(Args, Debug)]
pub(crate) struct Backup {
    /// The new file, or a folder for it; a folder that ends with / is created [default: a name with the cluster and the time, in this folder]
    #[arg(value_name = "FILE")]
    pub(crate) backup: Option<PathBuf>,
    /// Check this backup, and show what is in it; needs no cluster
    #[arg(long, requires = "backup")]
    pub(crate) check: bool,
}

/// `mesostack restore`
#[derive(Args, Debug)]
pub(crate) struct Restore {
    /// The backup
    #[arg(value_name = "FILE")]
    pub(crate) backup: PathBuf,
    /// Only deploy the backup's applications, which can be from another cluster; no service stops, and nothing is deleted
    #[arg(long)]
    pub(crate) apps_only: bool,
    /// With --apps-only: change applications that exist with another definition
    #[arg(long, requires = "apps_only")]
    pub(crate) replace: bool,
    /// Give up the persistent volumes that the backup does not know, with their data; --yes does not imply it
    #[arg(long, conflicts_with = "apps_only")]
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
    /// Only write back the tags that somebody has deleted from the cluster's network; the nodes stay as they are
    #[arg(long, conflicts_with = "without_data")]
    pub(crate) tags: bool,
    #[command(flatten)]
    pub(crate) options: OperationOptions,
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use clap::Parser as _;

    use crate::cli::arguments::{Cli, Command};

    #[test]
    fn the_backup_is_another_file_than_the_one_with_the_settings() {
        for words in [&["backup", "a.tar.gz"][..], &["restore", "a.tar.gz"]] {
            let cli = Cli::try_parse_from([&["mesostack"], words].concat()).unwrap();
            let backup = match cli.command {
                Command::Backup(backup) => backup.backup.unwrap(),
                Command::Restore(restore) => restore.backup,
                other => panic!("{other:?}"),
            };
            assert_eq!(
                (cli.global.file.as_path(), backup.as_path()),
                (Path::new("mesostack.toml"), Path::new("a.tar.gz"))
            );
        }
    }
}
