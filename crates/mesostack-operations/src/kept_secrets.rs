//! The named logins, the secrets of applications and the authority, on their way from masters to new masters.
//!
//! No master exists in between. So a recovery also keeps them in a file beside its backup, until the recovery has finished.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use futures::future::join_all;
use mesostack_backup::{Keys, Recipient, SavedSecrets};
use mesostack_cluster::Observed;
use mesostack_config::{CertificateCopies, lengthened, write_whole};
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::{
    self as node,
    protection::{ChangeCounts, Logins, Protection, Secrets},
};
use miette::Result;
use secrecy::ExposeSecret;
use tokio::time::Instant;

use crate::{
    HEALTH_TIMEOUT, OBSERVE_TIMEOUT,
    change::{Confirmed, Planned},
    operation::Operation,
};

/// The advice of `recover` for a master whose secrets cannot be read.
const UNREAD_MASTER_HELP: &str = "nothing was changed. Run the command again when that master answers, or give up all of its data with --without-data";

/// Returns the path of the file that belongs to a backup. That file is encrypted if the backup is.
pub(super) fn path(backup: &Path) -> PathBuf {
    let archive = if is_encrypted(backup) { backup.with_extension("") } else { backup.to_owned() };
    archive.with_extension("").with_extension("secrets")
}

/// Returns true if the name of a recovery's backup says that the backup is encrypted.
pub(super) fn is_encrypted(backup: &Path) -> bool {
    backup.extension().is_some_and(|extension| extension == "age")
}

/// The answers of the running masters about their secrets.
#[derive(Default)]
pub(super) struct Answers {
    /// The newest secrets, without the cluster's own passwords.
    pub(super) newest: Option<Secrets>,
    /// The error of a master that does not answer, if no other master has the recorded changes.
    pub(super) error: Option<UserError>,
}

/// Returns true if the cluster has ever had a named login or a secret of applications.
pub(super) fn has_had_any(recorded: Protection) -> bool {
    recorded.logins.all > 0 || recorded.task_secrets > 0
}

/// Reads the secrets of the remaining masters. Asks no master if the cluster has never had a named login or a secret.
pub(super) async fn read(operation: &Operation<'_>, observed: &Observed) -> Result<Answers> {
    let recorded = observed.protection();
    if has_had_any(recorded) {
        ask_masters(operation, observed, recorded).await
    } else {
        Ok(Answers::default())
    }
}

/// Asks the running masters for their secrets.
pub(super) async fn ask_masters(
    operation: &Operation<'_>,
    observed: &Observed,
    recorded: Protection,
) -> Result<Answers> {
    let nodes = operation.nodes()?;
    let deadline = Instant::now() + lengthened(HEALTH_TIMEOUT);
    let spec = operation.desired.spec();
    let inventory = operation.inventory(observed);
    let masters = spec.masters().into_iter().filter(|master| observed.runs(&node::host_name(spec, master)));
    let reading = masters.map(async |master| {
        let failure = format!("the named logins and the secrets of {} could not be read", master.name());
        let Ok(at) = inventory.endpoint(master) else {
            return Err(UserError::new(failure, UNREAD_MASTER_HELP));
        };
        let text = nodes.read_secrets(&at, deadline).await;
        let text =
            text.map_err(|error| UserError::new(failure.clone(), UNREAD_MASTER_HELP).caused_by(error))?;
        let secrets = text.as_ref().map(Secrets::parse).transpose();
        let mut secrets =
            secrets.map_err(|error| UserError::new(failure, UNREAD_MASTER_HELP).caused_by(error))?;
        if let Some(secrets) = secrets.as_mut()
            && observed.record().node(&node::host_name(spec, &at.node)).has_outdated_logins
        {
            secrets.logins = Logins::default();
        }
        Ok(secrets)
    });
    let answers = operation.cancellable(OBSERVE_TIMEOUT, async { Ok(join_all(reading).await) }).await?;
    let newest = answers.iter().flatten().flatten().max_by_key(|secrets| secrets.changes()).cloned();
    let is_current = newest.as_ref().is_some_and(|secrets| secrets.changes() >= ChangeCounts::from(recorded));
    let error = if is_current { None } else { answers.into_iter().find_map(Result::err) };
    Ok(Answers { newest: newest.map(|secrets| secrets.for_new_masters(recorded)), error })
}

/// Writes the file, which only its owner can read.
pub(super) fn save(secrets: &Secrets, backup: &Path, recipients: &[Recipient]) -> Result<()> {
    let path = path(backup);
    let failure = format!("could not write {}, so nothing was changed", path.display());
    let contents = if is_encrypted(backup) {
        let saved = SavedSecrets { secrets: secrets.clone(), certificates: CertificateCopies::default() };
        saved.encrypt(recipients).context(failure.clone())?
    } else {
        secrets.to_text().expose_secret().as_bytes().to_vec()
    };
    write_whole(&path, &contents, 0o600).context(failure)
}

/// Reads the file of an interrupted recovery, if the file exists.
pub(super) fn load(backup: &Path, keys: &Keys) -> Result<Option<Secrets>> {
    let path = path(backup);
    let failure = format!("could not read {}", path.display());
    let contents = match fs::read(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        contents => contents.context(failure.clone())?,
    };
    if is_encrypted(backup) {
        return Ok(Some(SavedSecrets::decrypt(&contents, keys, &path, "the operators")?.secrets));
    }
    Secrets::parse(&String::from_utf8(contents).context(failure.clone())?.into()).map(Some).context(failure)
}

/// Begins a plan that creates all masters, and gives these masters the `kept` secrets. Returns the plan for the rest.
pub(super) async fn give_to_new_masters(
    confirmed: &Confirmed<'_>,
    planned: Planned,
    kept: Option<&Secrets>,
) -> Result<Planned> {
    let Some(secrets) = kept else { return Ok(planned) };
    let operation = confirmed.operation;
    // A set-up makes new secrets unless a master has some. So the machines start first, and are set up afterwards.
    let desired = planned.desired.for_later_plans();
    let image = planned.observed.catalogue.template.clone();
    let applied = confirmed.apply(planned.infrastructure_part()).await;
    // The next plan has the steps that have failed, and reports their errors. It does not know the disks of a restore.
    if desired.restore().cluster.is_some() {
        applied?;
    }
    let planned = operation.plan(&desired, image).await?;
    confirmed.with_journal(async |_| deliver(operation, &planned.observed, secrets).await).await?;
    Ok(planned)
}

/// Gives the secrets to each new master that has none yet. One master is enough, since each set-up passes them on.
async fn deliver(operation: &Operation<'_>, observed: &Observed, secrets: &Secrets) -> Result<()> {
    let masters = operation.inventory(observed).masters()?;
    let nodes = operation.nodes()?;
    let limit = operation.desired.spec().deadlines.set_up;
    let text = secrets.to_text();
    let deadline = operation.time_budget.step_deadline(limit);
    let saving = masters.iter().map(async |at| match nodes.read_secrets(at, deadline).await? {
        Some(_) => Ok(()),
        None => nodes.save_secrets(at, &text, deadline).await,
    });
    let saved = operation.cancellable(limit + OBSERVE_TIMEOUT, async { Ok(join_all(saving).await) }).await?;
    let on_any_master = saved.into_iter().reduce(Result::or).unwrap_or(Ok(()));
    on_any_master.context("no new master could get the secrets")
}
