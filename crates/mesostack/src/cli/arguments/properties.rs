//! The properties of each command: the local files that it uses, and whether it changes anything.

use mesostack_config::LocalFiles;

#[cfg(feature = "devcloud")]
use super::Zone;
use super::{
    Adopt, Apply, Apps, Command, Credentials, Destroy, Heal, Image, Keypair, Logins, Recover, Replace,
    Restore, Rotate, Secrets, Upgrade,
};

impl Command {
    /// Returns the files that the command uses, of those that mesostack.toml names.
    pub(crate) fn local_files(&self) -> LocalFiles {
        match self {
            Self::Init(_) | Self::Validate(_) | Self::Doctor | Self::Demo(_) => LocalFiles::All,
            Self::Image(Image::Build { .. } | Image::Packages(_)) => LocalFiles::OfImage,
            Self::Plan(_)
            | Self::Apply(_)
            | Self::Replace(_)
            | Self::Upgrade(_)
            | Self::Heal(_)
            | Self::Adopt(_)
            | Self::Rotate(_)
            | Self::Restore(_)
            | Self::RepairTags(_)
            | Self::Recover(_)
            | Self::Secrets { command: Secrets::Set { .. } | Secrets::Remove { .. }, .. }
            | Self::Credentials(Credentials {
                logins: Some(Logins::Add { .. } | Logins::Remove { .. }),
                ..
            }) => LocalFiles::OfNodes,
            Self::Status(_) => LocalFiles::ExistingCertificates,
            _ => LocalFiles::None,
        }
    }

    /// Returns whether the command only shows what it would change.
    pub(crate) fn is_dry_run(&self) -> bool {
        match self {
            Self::Upgrade(Upgrade { plan, options, .. }) | Self::Heal(Heal { plan, options, .. }) => {
                *plan || options.confirmation.dry_run
            }
            Self::Apply(Apply { options, .. })
            | Self::Replace(Replace { options, .. })
            | Self::Destroy(Destroy { options, .. })
            | Self::Adopt(Adopt { options, .. })
            | Self::Rotate(Rotate { options, .. })
            | Self::RepairTags(options)
            | Self::Stop { options, .. }
            | Self::Start { options }
            | Self::Credentials(Credentials {
                logins: Some(Logins::Add { options, .. } | Logins::Remove { options, .. }),
                ..
            })
            | Self::Secrets {
                command: Secrets::Set { options, .. } | Secrets::Remove { options, .. }, ..
            }
            | Self::Restore(Restore { options, .. })
            | Self::Recover(Recover { options, .. }) => options.confirmation.dry_run,
            Self::Backup(backup) => backup.dry_run,
            Self::Image(
                Image::Delete { confirmation, .. }
                | Image::Gc { confirmation, .. }
                | Image::Prune { confirmation, .. },
            )
            | Self::Keypair(Keypair::Delete { confirmation, .. }) => confirmation.dry_run,
            Self::Apps { command, .. } => command
                .as_ref()
                .and_then(Apps::change_options)
                .is_some_and(|options| options.confirmation.dry_run),
            _ => false,
        }
    }

    /// Returns whether the command changes something in a cluster or a cloud, or is the dry run of such a command.
    /// Such a command guesses no target.
    pub(crate) fn has_target(&self) -> bool {
        match self {
            Self::Demo(_) | Self::Zone(_) | Self::Image(Image::Packages(_)) => false,
            Self::Verify(_)
            | Self::Apps {
                command: Some(Apps::Run { .. } | Apps::Start { .. } | Apps::Exec { .. }), ..
            } => true,
            Self::Ssh(ssh) => ssh.restore_host_key.is_some() || !ssh.command.is_empty(),
            Self::Keypair(command) => !matches!(command, Keypair::List),
            _ => self.makes_changes() || self.is_dry_run(),
        }
    }

    /// Returns whether the command begins with a line that names its target. A plan names it in its heading, and `ssh` prints
    /// only the output of the node.
    pub(crate) fn names_target(&self) -> bool {
        match self {
            Self::Ssh(ssh) => ssh.restore_host_key.is_some(),
            Self::Apps { .. } => self.has_target(),
            _ => self.has_target() && !self.is_dry_run(),
        }
    }

    /// Returns whether the command changes the cloud or this host. Such a command shows its progress; others print only their
    /// result.
    pub(crate) fn makes_changes(&self) -> bool {
        match self {
            _ if self.is_dry_run() => false,
            Self::Apply(_)
            | Self::Upgrade(_)
            | Self::Adopt(_)
            | Self::Replace(_)
            | Self::Destroy(_)
            | Self::Copy(_)
            | Self::Stop { .. }
            | Self::Start { .. }
            | Self::Demo(_)
            | Self::Restore(_)
            | Self::Recover(_)
            | Self::RepairTags(_)
            | Self::Rotate(_) => true,
            Self::Credentials(given) => {
                matches!(given.logins, Some(Logins::Add { .. } | Logins::Remove { .. }))
            }
            Self::Apps { command, .. } => command.as_ref().and_then(Apps::change_options).is_some(),
            Self::Secrets { command, .. } => !matches!(command, Secrets::List),
            Self::Backup(backup) => !backup.check,
            Self::Heal(heal) => !heal.unit,
            Self::Image(image) => {
                matches!(
                    image,
                    Image::Build { .. }
                        | Image::Packages(_)
                        | Image::Delete { .. }
                        | Image::Gc { .. }
                        | Image::Prune { .. }
                )
            }
            #[cfg(not(feature = "devcloud"))]
            Self::Zone(_) => false,
            #[cfg(feature = "devcloud")]
            Self::Zone(zone) => {
                matches!(zone, Zone::Up { .. } | Zone::Down(_) | Zone::Snapshot { .. } | Zone::Reset { .. })
            }
            Self::Init(_)
            | Self::Keypair(_)
            | Self::Validate(_)
            | Self::Config
            | Self::Doctor
            | Self::Plan(_)
            | Self::Audit
            | Self::Changes(_)
            | Self::Output
            | Self::Export { .. }
            | Self::List { .. }
            | Self::Logs(_)
            | Self::Timeline(_)
            | Self::Status(_)
            | Self::Verify(_)
            | Self::Ssh(_)
            | Self::Open(_)
            | Self::Version
            | Self::Completions { .. }
            | Self::Schemas { .. }
            | Self::ManPages { .. } => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, Parser};

    use crate::cli::arguments::Cli;

    /// Lists the command lines of all commands with `--dry-run`. Each has a word for each required argument.
    fn dry_runs(command: &clap::Command, path: &str) -> Vec<String> {
        let path = format!("{path}{} ", command.get_name());
        let required = command.get_arguments().filter(|argument| argument.is_required_set());
        let word = |one: &clap::Arg| match one.get_long() {
            Some(option) => format!("--{option} x "),
            None => if one.get_id() == "instances" { "1 " } else { "x " }.to_owned(),
        };
        let own = command.get_arguments().any(|option| option.get_id() == "dry_run");
        let own = own.then(|| format!("{path}{}--dry-run", required.map(word).collect::<String>()));
        command.get_subcommands().flat_map(|below| dry_runs(below, &path)).chain(own).collect()
    }

    #[test]
    fn every_command_that_accepts_a_dry_run_makes_one() {
        let lines = dry_runs(&Cli::command(), "");
        assert!(lines.contains(&"mesostack image delete x --dry-run".to_owned()), "{lines:?}");
        for line in lines {
            let line = line.replace(" backup", " backup --snapshots").replace(" restore", " restore x");
            let command = Cli::try_parse_from(line.split(' ')).unwrap().command;
            assert!(command.is_dry_run() && !command.makes_changes(), "{line}");
        }
    }
}
