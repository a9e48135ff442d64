//! Runs a command line with the operations that the program calls for it.

use std::{
    path::{Path, PathBuf},
    sync::LazyLock,
    time::Duration,
};

use futures::FutureExt;
use mesostack_backup::{Backup, BackupFile, Keys, Recipient};
use mesostack_cluster::{
    ExistingSnapshots, MoveOptions, NetworkChoice, Observed, PlanOptions, Volumes, discover_for_adoption,
};
use mesostack_messages::UserError;
use mesostack_node::protection::LoginKind;
use mesostack_operations::{
    TimeBudget,
    commands::{
        apply::change_cluster,
        backup::{BackupRequest, DiskSnapshots, take_backup},
        heal::new_healer,
        logins::{LoginChange, change_logins},
        protect::{Change, protect},
        recover::{RecoverRequest, recover, recover_tags},
        restore::{self, AppAction, AppRequest, DiskChoice, RestoreRequest, SavedData, UnknownVolumes},
        revoke::revoke,
        stop::{start, stop},
        task_secrets::{SecretChange, change_secret},
        upgrade::{UpgradeRequest, upgrade},
    },
    operation::{Operation, observe_existing},
};
use miette::Result;
use remote::Identity;

use super::event::Run;
use crate::{
    command::document, from_repository::saved_run, runs::change_of, task_secrets::setting, upgrade::OPTIONS,
};

/// The key that decrypts all backups.
static BACKUP_KEY: LazyLock<Identity> = LazyLock::new(Identity::generate);
/// The time for which a run of `heal --watch` lasts.
const WATCHING: Duration = Duration::from_secs(150);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Exit {
    Done,
    Failed,
    Unhealthy,
    Killed,
}

fn keys() -> Keys {
    Keys::parse(&BACKUP_KEY.private_openssh().expect("a key"))
}

pub(super) fn read_backup(file: &Path) -> Result<Backup> {
    Ok(Backup::of(&BackupFile::open(file)?, &keys())?)
}

pub(super) struct Program<'a> {
    pub(super) run: &'a Run,
    pub(super) operation: Operation<'a>,
    /// The text of mesostack.toml.
    pub(super) file: &'a str,
    /// The file that `backup` writes. Its folder has the other backups.
    pub(super) new_backup: PathBuf,
}

impl Program<'_> {
    pub(super) async fn perform(mut self) -> Result<Exit> {
        let run = self.run;
        let desired = &mut self.operation.desired;
        desired.set_moves(MoveOptions::new(run.has("--surge"), run.has("--allow-outage")));
        desired.changes_mut().prune = run.has("--prune");
        desired.changes_mut().delete_data_disks = run.has("--delete-data-disks");
        if run.word(0) == "replace" {
            desired.changes_mut().replace = [run.word(1).parse().expect("a node")].into();
        }
        let operation = &self.operation;
        match run.word(0) {
            "adopt" => self.adopt().boxed_local().await?,
            "apply" if run.has("--secure") => drop(protect(operation, Change::ToFile).boxed_local().await?),
            "apply" | "replace" | "destroy" => return self.apply().boxed_local().await,
            "backup" => return self.backup().boxed_local().await,
            "credentials" => {
                let name = run.word(2).parse().expect("a name");
                let change = match run.word(1) {
                    "add" => LoginChange::Add(name, LoginKind::Full),
                    _ => LoginChange::Remove(name),
                };
                change_logins(operation, &change).boxed_local().await?;
            }
            "heal" => return self.heal().boxed_local().await,
            "recover" => {
                let request = RecoverRequest {
                    folder: self.folder(),
                    without_data: run.has("--without-data"),
                    identity: None,
                };
                recover(operation, request).boxed_local().await?;
            }
            "repair-tags" => drop(recover_tags(operation).boxed_local().await?),
            "restore" if run.has("--app") => self.restore_app().boxed_local().await?,
            "restore" if run.has("--repository") => {
                let applications = restore::Applications::Hold;
                let request = restore::RunRequest { run: &saved_run(), applications, allows_empty: false };
                restore::restore_run(operation, request).boxed_local().await?;
            }
            "restore" if run.has("--start") => drop(restore::start_held(operation).boxed_local().await?),
            "restore" => self.restore().boxed_local().await?,
            "rotate" if run.has("--revoke") => drop(revoke(operation).boxed_local().await?),
            "rotate" => {
                protect(operation, Change::NewPasswords { all: run.has("--all") }).boxed_local().await?;
            }
            "secrets" => {
                let user = run.value("--user").expect("a user");
                let change = match run.word(1) {
                    "set" => setting(user, b"value"),
                    _ => SecretChange::Remove([user.to_owned()].into()),
                };
                change_secret(operation, &run.word(2).parse().expect("a name"), &change)
                    .boxed_local()
                    .await?;
            }
            "start" => drop(start(operation).boxed_local().await?),
            "stop" => drop(stop(operation, run.has("--force")).boxed_local().await?),
            "upgrade" => {
                let request =
                    UpgradeRequest { options: OPTIONS, destroy_volumes: run.has("--destroy-volumes") };
                upgrade(operation, request).boxed_local().await?;
            }
            other => panic!("the year cannot run `{other}`"),
        }
        Ok(Exit::Done)
    }

    fn folder(&self) -> &Path {
        self.new_backup.parent().expect("a folder")
    }

    async fn observe(&self) -> Result<Observed> {
        observe_existing(&self.operation.client, &self.operation.desired, &self.operation.source).await
    }

    /// Looks for a cluster to adopt. The year has no machines of others, so no plan follows.
    async fn adopt(&self) -> Result<()> {
        let Operation { client, desired, .. } = &self.operation;
        let found = discover_for_adoption(client, desired, NetworkChoice::OfFile).await?;
        Ok(found
            .map(drop)
            .map_err(|refused| UserError::new(refused.message, refused.help.unwrap_or_default()))?)
    }

    async fn apply(&self) -> Result<Exit> {
        let snapshots = if self.run.has("--delete-snapshots") {
            ExistingSnapshots::Delete
        } else {
            ExistingSnapshots::Keep
        };
        let volumes = Volumes::of_option(self.run.has("--destroy-volumes"));
        let options = PlanOptions { volumes, snapshots, ..PlanOptions::default() };
        let change = change_of(&self.operation, self.run.word(0) == "destroy");
        let outcome = change_cluster(&self.operation, change, options).await?;
        let differs = outcome.is_some_and(|outcome| outcome.planned.plan().leaves_differences());
        Ok(if differs && self.run.word(0) == "apply" { Exit::Failed } else { Exit::Done })
    }

    async fn backup(&self) -> Result<Exit> {
        let recipients = &[Recipient::new("safe", &BACKUP_KEY.public_openssh()).expect("a key")];
        let request =
            BackupRequest { file: &self.new_backup, recipients, encrypts_all: self.run.has("--encrypt") };
        let keep = self.run.value("--keep").map(|count| count.parse().expect("a number"));
        let snapshots = if self.run.has("--snapshots") {
            DiskSnapshots::Take { keep }
        } else {
            DiskSnapshots::Omit { observed: &self.observe().await? }
        };
        let written = take_backup(&self.operation, request, snapshots).await?.expect("no dry run");
        Ok(if written.missing.is_empty() { Exit::Done } else { Exit::Unhealthy })
    }

    async fn heal(&self) -> Result<Exit> {
        if self.run.has("--watch") {
            let operation =
                Operation { time_budget: TimeBudget::start(Some(WATCHING)), ..self.operation.clone() };
            new_healer(operation)?.watch(&|| Ok(document(self.file))).await?;
            return Ok(Exit::Done);
        }
        let healed = new_healer(self.operation.clone())?.repair_all().await?;
        Ok(if healed.healthy { Exit::Done } else { Exit::Unhealthy })
    }

    async fn restore_app(&self) -> Result<()> {
        let value = |option| self.run.value(option).map(str::to_owned);
        let application = value("--app").expect("an application");
        let target = value("--into").unwrap_or_else(|| application.clone());
        let action = match value("--undo") {
            Some(run) => AppAction::Undo { run },
            None if self.run.has("--cancel") => AppAction::Cancel,
            None if self.run.has("--delete-replaced") => AppAction::DeleteReplaced,
            None => AppAction::Restore(SavedData {
                application,
                before: value("--before").map(|time| time.parse().expect("a time")),
                snapshots: Vec::from_iter(value("--snapshot")),
                volumes: Vec::from_iter(value("--volume")),
                definitions: None,
                backup: None,
            }),
        };
        restore::restore_app(&self.operation, &AppRequest { target, action }).await.map(drop)
    }

    async fn restore(&self) -> Result<()> {
        let Self { run, operation, .. } = self;
        let choice = DiskChoice {
            snapshots: run.value("--snapshot").map(str::to_owned).into_iter().collect(),
            kept_disk: run.value("--kept-disk").map(str::to_owned),
            empty: run.has("--empty"),
        };
        if let Some(agent) = run.value("--disk") {
            return restore::restore_data_disk(
                operation,
                agent.parse().expect("a node"),
                &choice,
                UnknownVolumes::Save,
            )
            .boxed_local()
            .await
            .map(drop);
        }
        let file = &self.folder().join(run.word(1));
        let backup = &read_backup(file)?;
        let request = RestoreRequest {
            file,
            backup,
            folder: self.folder(),
            destroy_volumes: run.has("--destroy-volumes"),
        };
        if run.has("--apps-only") {
            restore::restore_applications(operation, backup, run.has("--replace")).boxed_local().await?;
        } else if run.has("--secrets-only") {
            let saved = backup.manifest.of_cluster.secrets.as_ref().expect("secrets").open(&keys(), file)?;
            restore::restore_secrets(operation, &saved.secrets, run.has("--replace")).boxed_local().await?;
        } else if restore::needs_creation(&self.observe().await?) {
            restore::restore_cluster(operation, request, keys(), &choice, restore::Applications::Hold)
                .boxed_local()
                .await?;
        } else {
            restore::restore_zookeeper(operation, request, keys()).boxed_local().await?;
        }
        Ok(())
    }
}
