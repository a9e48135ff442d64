//! New masters for a cluster that has lost most of them, with the data that is left; and the tags of a network that has lost them.

mod overview;

use std::path::{Path, PathBuf};

use jiff::Timestamp;
use mesostack_backup::{self as backup, Keys, Recipient, take::BackupSource};
use mesostack_cluster::{
    MachineState, Observed, RequestedChanges, Sign,
    planner::{after_masters_removal, has_lost_masters, plan_masters_removal, plan_record_repair},
};
use mesostack_config::{HostName, NodeName, Role};
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::protection::Secrets;
use miette::Result;

use self::overview::{RecoverOverview, secrets_text};
use super::{
    apply::{ApplyOutcome, apply_tags},
    restore::{self, Prepared, Restored, end_recovery, read_backup},
};
use crate::{
    Interrupted, OBSERVE_TIMEOUT,
    backup_keys::{OperatorKeys, default_recipients, warn_of_plain_file},
    change::{Confirmed, Planned, Proposal, permit, running_image},
    check_machines_are_real, check_obstacles, kept_secrets,
    operation::Operation,
};

/// The request for a recovery.
#[derive(Clone, Copy, Debug)]
pub struct RecoverRequest<'a> {
    /// Folder in which the data of the remaining masters is saved.
    pub folder: &'a Path,
    /// True to give that data up.
    pub without_data: bool,
    /// File with the private key for the files of an interrupted recovery, in place of the operator's SSH key.
    pub identity: Option<&'a Path>,
}

/// A finished recovery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovered {
    /// The restore of the remaining data, if there was any.
    pub restored: Option<Restored>,
}

/// The data of the remaining masters, which the new masters get.
struct RemainingData {
    /// The backup with ZooKeeper's data. `None` if no master is left, or if the user gives the data up.
    backup: Option<PathBuf>,
    secrets: Option<Secrets>,
    /// The backup beside which the secrets are saved until the recovery has finished.
    secrets_beside: Option<PathBuf>,
    encryption: Encryption,
}

/// The keys of a recovery's files.
#[derive(Default)]
struct Encryption {
    recipients: Vec<Recipient>,
    keys: Keys,
}

impl Encryption {
    /// Adds a key of the run to the operators' keys, so that only an interrupted recovery needs a private key as a file.
    fn of_new_files(operation: &Operation<'_>, observed: &Observed) -> Self {
        let mut recipients = default_recipients(&operation.desired, observed);
        let mut keys = Keys::default();
        if !recipients.is_empty() {
            recipients.push(keys.add_temporary());
        }
        Self { recipients, keys }
    }

    /// Loads the key of an encrypted file that an interrupted recovery has written.
    async fn of_earlier_file(
        operation: &Operation<'_>,
        observed: &Observed,
        file: &Path,
        identity: Option<&Path>,
    ) -> Result<Self> {
        let keys = operation.command.backup_keys(file, identity).await?;
        Ok(Self { recipients: OperatorKeys::of(&operation.desired, observed).recipients, keys })
    }
}

impl RemainingData {
    /// Takes the data from the files of an interrupted recovery, or else from the remaining masters.
    async fn collect(
        operation: &Operation<'_>,
        observed: &Observed,
        request: RecoverRequest<'_>,
    ) -> Result<Self> {
        let interrupted = observed.record().interrupted_recovery.as_deref();
        let mut encryption = Encryption::of_new_files(operation, observed);
        let backup = if request.without_data {
            None
        } else if let Some(file) = interrupted {
            let file = saved_earlier(file, request.folder)?;
            if kept_secrets::is_encrypted(&file) {
                encryption =
                    Encryption::of_earlier_file(operation, observed, &file, request.identity).await?;
                // A wrong key is refused before any change.
                operation.cancellable(restore::LONGEST, read_backup(&file, encryption.keys.clone())).await?;
            }
            Some(file)
        } else if masters_in(operation, observed, MachineState::Running).is_empty() {
            None
        } else {
            Some(save(operation, observed, request.folder, &encryption.recipients).await?)
        };

        // The secrets that an interrupted recovery has saved count even if the user now gives the data up.
        let mut secrets_beside = backup.clone().or_else(|| saved_earlier(interrupted?, request.folder).ok());
        if request.without_data
            && let Some(file) = secrets_beside.clone().filter(|file| kept_secrets::is_encrypted(file))
        {
            let file = kept_secrets::path(&file);
            if file.exists() {
                let loaded = Encryption::of_earlier_file(operation, observed, &file, request.identity).await;
                let failure = format!(
                    "the saved logins and secrets cannot be read. To give them up too, delete {}",
                    file.display()
                );
                encryption = loaded.map_err(|error| {
                    if error.is::<Interrupted>() { error } else { error.wrap_err(failure) }
                })?;
            } else {
                secrets_beside = None;
            }
        }
        let mut secrets = match &secrets_beside {
            Some(file) => kept_secrets::load(file, &encryption.keys)?,
            None => None,
        };
        if secrets.is_none() {
            let answers = kept_secrets::read(operation, observed).await?;
            if !request.without_data
                && let Some(error) = answers.error
            {
                return Err(error.into());
            }
            secrets = answers.newest;
        }

        let has_had_logins = observed.protection().logins.all > 0;
        if interrupted.is_some()
            && has_had_logins
            && secrets.is_none()
            && let Some(file) = &backup
        {
            let file = kept_secrets::path(file);
            operation.command.note(&format!(
                "{} is missing. If another computer has that file, copy it here to keep the named logins",
                file.display()
            ));
        }
        Ok(Self { backup, secrets, secrets_beside, encryption })
    }

    fn save_secrets(&self) -> Result<()> {
        if let Some(secrets) = &self.secrets
            && let Some(backup) = &self.secrets_beside
        {
            kept_secrets::save(secrets, backup, &self.encryption.recipients)?;
        }
        Ok(())
    }

    fn delete_saved_secrets(&self) -> Result<()> {
        if self.secrets.is_some()
            && let Some(backup) = &self.secrets_beside
        {
            let file = kept_secrets::path(backup);
            std::fs::remove_file(&file)
                .context(format!("the cluster is recovered, but {} could not be deleted", file.display()))?;
        }
        Ok(())
    }
}

/// Gives all masters new virtual machines, and restores the remaining data. Returns `None` if the user does not want that.
///
/// # Errors
/// The recovery was refused, or did not finish. Another recovery continues it.
pub async fn recover(operation: &Operation<'_>, request: RecoverRequest<'_>) -> Result<Option<Recovered>> {
    let changes = RequestedChanges { recovers: true, ..RequestedChanges::default() };
    let operation =
        Operation { desired: operation.desired.clone().with_changes(changes), ..operation.clone() };
    let recovering = operation.run(&permit::RECOVER, async |operation| {
        let desired = &operation.desired;
        let observed = operation.observe_for_repair().await?;
        check_obstacles(&observed.record_obstacles(), &operation.source)?;
        permit::RECOVER.check_state(&observed, &operation.source)?;
        let is_lost = has_lost_masters(desired, &observed);
        let planned = checked_plan(operation, &observed, request).await?;
        let data = Box::pin(RemainingData::collect(operation, &observed, request)).await?;

        let removed = planned.plan().lines().into_iter().filter(|(sign, _)| *sign == Sign::Remove);
        let overview = RecoverOverview {
            remaining: masters_in(operation, &observed, MachineState::Running),
            backup: data.backup.clone(),
            continues: observed.record().interrupted_recovery.is_some(),
            secrets: secrets_text(&observed, data.secrets.as_ref(), is_lost),
            removed: removed.map(|(_, line)| line).collect(),
            differences: planned.difference_texts(),
        };
        operation.show("recover", &overview, &overview.text())?;
        let question = if overview.continues { "Continue?" } else { "Create new masters?" };
        let names = observed.machines.iter().map(|machine| &machine.reference.name);
        let nodes = names.filter_map(|name| NodeName::of_host(desired.cluster(), name));
        let masters = nodes.filter(|node| node.role == Role::Master).collect();
        Ok(Proposal::replacing(masters, Some(question), planned, async move |confirmed, expected| {
            data.save_secrets()?;
            let desired = &expected.desired;
            if is_lost {
                let noted_backup = data.backup.as_deref().map(noted_path);
                let removal = plan_masters_removal(desired, &observed, noted_backup.as_deref());
                confirmed.apply(Planned::new(desired, observed, removal)).await?;
            }
            let planned = confirmed.operation.plan(desired, expected.observed.catalogue.template).await?;
            let recovered = create_masters(confirmed, planned, &data, request.folder).await?;
            data.delete_saved_secrets()?;
            Ok(recovered)
        }))
    });
    recovering.await
}

/// Writes the tags back that others have deleted from the cluster's network, and changes nothing else. Returns `None` if the user
/// does not want that.
///
/// # Errors
/// There is no cluster or no copy of its tags, or the tags could not be written.
pub async fn recover_tags(operation: &Operation<'_>) -> Result<Option<ApplyOutcome>> {
    apply_tags(operation, "Write these tags?", async |operation| {
        let desired = &operation.desired;
        let (plan, observed) = plan_record_repair(desired, operation.observe_existing().await?);
        if observed.network.is_none() && !plan.has_obstacles() {
            let message =
                format!("the cloud has neither tags nor machines of a cluster {}", desired.cluster());
            return Err(UserError::new(message, "`mesostack list` shows the account's clusters").into());
        }
        Ok(Planned::new(desired, observed, plan))
    })
    .await
}

/// Applies the plan that creates the new masters, and gives them the remaining data.
async fn create_masters(
    confirmed: &Confirmed<'_>,
    planned: Planned,
    data: &RemainingData,
    folder: &Path,
) -> Result<Recovered> {
    let operation = confirmed.operation;
    let observed = planned.observed.clone();
    let creating = async {
        let rest = kept_secrets::give_to_new_masters(confirmed, planned, data.secrets.as_ref()).await?;
        confirmed.apply(rest).await
    };
    let created = Box::pin(creating).await;
    let Some(file) = &data.backup else {
        created?;
        end_recovery(confirmed, observed).await?;
        return Ok(Recovered { restored: None });
    };
    if let Err(error) = created {
        operation.command.note(&format!(
            "`mesostack recover` continues, and then brings back the data in {}",
            file.display()
        ));
        return Err(error);
    }
    let keys = data.encryption.keys.clone();
    let backup = operation.cancellable(restore::LONGEST, read_backup(file, keys.clone())).await?;
    let request = restore::RestoreRequest { file, backup: &backup, folder, destroy_volumes: false };
    let planned = restore::checked_plan(operation).await?;
    let prepared = Prepared::new(operation, &planned.observed, request, keys).await?;
    Ok(Recovered { restored: Some(prepared.restore(confirmed, planned.observed).await?) })
}

/// Checks that the cluster needs a recovery, and that it can be finished. Returns the plan that creates the new masters.
async fn checked_plan(
    operation: &Operation<'_>,
    observed: &Observed,
    request: RecoverRequest<'_>,
) -> Result<Planned> {
    let is_lost = has_lost_masters(&operation.desired, observed);
    let is_interrupted = observed.record().interrupted_recovery.is_some();
    if !is_lost && !is_interrupted {
        let message = "most masters of this cluster still have their data";
        return Err(
            UserError::new(message, "`mesostack heal` or `mesostack apply` repairs the others").into()
        );
    }
    check_machines_are_real(observed)?;
    let stopped = [MachineState::Stopped, MachineState::Changing]
        .map(|state| masters_in(operation, observed, state))
        .concat();
    if !is_interrupted && !request.without_data && !stopped.is_empty() {
        let message = format!("{} may have data, and its virtual machine does not run", stopped.join(", "));
        let help = "start the machine in CloudStack, and run the command again when the machine is `Running`; with \
            --without-data, no data is restored";
        return Err(UserError::new(message, help).into());
    }
    check_number_of_masters(operation, observed)?;
    let after_removal =
        if is_lost { after_masters_removal(&operation.desired, observed) } else { observed.clone() };
    // The new masters need the key too.
    operation.nodes()?;
    // The remaining masters' image has the Marathon that wrote their data. The agents' image counts once they are gone.
    let image = |role| running_image(&operation.desired, observed, role, None);
    let desired = operation.with_applied_settings(observed).await?.with_recorded_agents(observed);
    let mut planned =
        Planned::with_image(&desired, after_removal, image(Role::Master).or_else(|| image(Role::Agent)));
    let help = "nothing was changed. Give the agents their earlier flags in the file; `mesostack apply` changes them later";
    operation.check(&mut planned, help).await?;
    // The refusal comes before the masters' data is saved.
    operation.check_permit(&permit::RECOVER, &planned).await?;
    Ok(planned)
}

/// Warns if the file has fewer masters than the cluster had, and fails if nobody reads the warning.
///
/// The plan of a recovery begins without masters, so it cannot show that difference.
fn check_number_of_masters(operation: &Operation<'_>, observed: &Observed) -> Result<()> {
    let recorded = operation.desired.existing(observed).spec().cluster.masters;
    if operation.desired.spec().cluster.masters < recorded {
        let message = format!("the cluster had {recorded} masters, and mesostack.toml asks for fewer");
        if !operation.command.waits_for_answers() {
            let help = "if your file is outdated, get the team's present mesostack.toml. Otherwise run the command without --yes";
            return Err(UserError::new(message, help).into());
        }
        operation.command.note(&format!("! {message}"));
    }
    Ok(())
}

/// Returns the path that the cloud keeps until the data is back. A tag holds 255 characters.
fn noted_path(file: &Path) -> String {
    let absolute = std::path::absolute(file).unwrap_or_else(|_| file.to_owned()).display().to_string();
    let name = || file.file_name().unwrap_or_default().to_string_lossy().into_owned();
    if absolute.chars().count() <= 255 { absolute } else { name() }
}

/// Finds the data that an interrupted recovery has saved: where it was, or in `folder`.
fn saved_earlier(noted: &str, folder: &Path) -> Result<PathBuf> {
    let noted = Path::new(noted);
    let here = folder.join(noted.file_name().unwrap_or_default());
    let existing = [noted.to_owned(), here].into_iter().find(|file| file.is_file());
    existing.ok_or_else(|| {
        let message = format!(
            "an interrupted recovery saved the masters' data in {}, which is not here",
            noted.display()
        );
        let help = "copy the file into this folder, or run the command in the folder that has the file; with \
            --without-data, the saved data is not restored";
        UserError::new(message, help).into()
    })
}

/// Lists the masters whose virtual machines have this state.
fn masters_in(operation: &Operation<'_>, observed: &Observed, state: MachineState) -> Vec<String> {
    let cluster = operation.desired.cluster();
    let prefix = HostName::prefix(cluster, Role::Master);
    observed
        .machines
        .iter()
        .filter(|machine| machine.state == state && machine.reference.name.starts_with(&prefix))
        .filter_map(|machine| HostName::without_cluster(cluster, &machine.reference.name))
        .map(str::to_owned)
        .collect()
}

/// Saves the newest data that a master still has. A dry run only returns the name of the file.
async fn save(
    operation: &Operation<'_>,
    observed: &Observed,
    folder: &Path,
    recipients: &[Recipient],
) -> Result<PathBuf> {
    let nodes = operation.nodes()?;
    let cluster = operation.desired.cluster();
    let masters = operation.inventory(observed).masters()?;
    let file = folder.join(backup::default_name(
        &format!("{cluster}-before-recovery"),
        Timestamp::now(),
        !recipients.is_empty(),
    ));
    if operation.command.is_dry_run() {
        return Ok(file);
    }
    let source =
        BackupSource { cluster, nodes: &*nodes, masters: &masters, listener: operation.listener.clone() };
    let part = super::backup::part_with_defaults(&operation.desired, observed);
    let taken = operation
        .cancellable(OBSERVE_TIMEOUT, async { Ok(source.take_without_quorum(&file, part, recipients).await) })
        .await?;
    if taken.is_ok() && recipients.is_empty() {
        warn_of_plain_file(operation, &file);
    }
    Ok(taken.map(|taken| taken.file).map_err(|error| {
        let help = "start the machines of the remaining masters, or give the data up with --without-data";
        UserError::new("the data of the remaining masters could not be saved, and nothing was changed", help)
            .caused_by(error)
    })?)
}
