//! New masters for a cluster that has lost most of them, with the data that is left; and the tags of a network that has lost them.

use std::path::{Path, PathBuf};

use jiff::Timestamp;
use mesostack_backup::{self as backup, BackupSource};
use mesostack_cluster::{
    MachineState, Observed, RequestedChanges, Sign, after_masters_removal, has_lost_masters,
    plan_masters_removal, plan_record_repair,
};
use mesostack_config::{NodeName, Role};
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::protection::Secrets;
use miette::Result;
use serde::Serialize;

use super::{
    OBSERVE_TIMEOUT, Operation, Planned,
    apply::{ApplyOutcome, apply_tags},
    change::{Confirmed, Proposal, permit, running_image},
    check_machines_are_real, check_obstacles, kept_secrets,
    restore::{self, Prepared, Restored, end_recovery, read_backup},
};

/// The request for a recovery.
#[derive(Clone, Copy, Debug)]
pub struct RecoverRequest<'a> {
    /// Folder in which the data of the remaining masters is saved.
    pub folder: &'a Path,
    /// True to give that data up.
    pub without_data: bool,
}

/// A finished recovery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovered {
    /// The restore of the remaining data, if there was any.
    pub restored: Option<Restored>,
}

/// Effects of a recovery, shown before the confirmation.
#[derive(Debug, Serialize)]
struct RecoverOverview {
    /// Masters that still exist. They get new virtual machines too.
    remaining: Vec<String>,
    /// Backup of the data that is left on them.
    backup: Option<PathBuf>,
    /// True if an earlier recovery was interrupted.
    continues: bool,
    /// The ways in which the new machines differ from the present machines.
    differences: Vec<String>,
    /// The lines about passwords, named logins and secrets.
    #[serde(skip)]
    secrets: String,
    /// The lines of the resources that are removed besides the masters, since the file does not have them.
    #[serde(skip)]
    removed: Vec<String>,
}

impl RecoverOverview {
    fn text(&self) -> String {
        let mut text = match self.remaining.as_slice() {
            [] => "no master is left\n".to_owned(),
            left => format!("left of the masters: {}\n", left.join(", ")),
        };
        text.push_str(if self.continues {
            "an interrupted recovery is continued\n"
        } else {
            "all masters get new virtual machines\n"
        });
        text.push_str(&match &self.backup {
            Some(file) => format!(
                "  comes back: ZooKeeper's data with Marathon's applications, as the remaining masters have it. It is saved in \
                 {}\n  lost: changes to it that only the lost masters had\n",
                file.display()
            ),
            None => "  lost: ZooKeeper's data with Marathon's applications. `mesostack restore FILE` brings back a backup\n"
                .to_owned(),
        });
        text.push_str(
            "  lost: quotas, weights and maintenance schedules of Mesos\n\
             \x20 tasks keep running, and the agents register again\n",
        );
        text.extend(self.removed.iter().map(|line| format!("  removed: {line}\n")));
        text.extend(self.differences.iter().map(|line| format!("  {line}\n")));
        text + &self.secrets
    }
}

/// Describes what becomes of the passwords, of the named logins and of the secrets of applications.
fn secrets_text(observed: &Observed, kept: Option<&Secrets>, is_lost: bool) -> String {
    let Some(recorded) = observed.protection().filter(|now| !now.accepted.is_empty()) else {
        return String::new();
    };
    let mut text = String::new();
    if let Some(kept) = kept {
        text += &format!("  comes back: {}, and the certificate authority\n", kept.counts_text());
    } else if recorded.task_secrets > 0 {
        text += "  comes back: the secrets of applications, if an agent is left that has them\n";
    }
    if recorded.logins.all > 0 && kept.is_none_or(|kept| kept.logins.iter().next().is_none()) {
        text += "  lost: any named logins, since no master with their last change is left. `mesostack credentials add` makes new logins\n";
    }
    if is_lost {
        let new = if kept.is_some() { "password" } else { "password and certificate" };
        text += &format!(
            "  new: {new} for Mesos and Marathon. `mesostack credentials` prints the login, and `mesostack export` the files for \
             Prometheus\n"
        );
    }
    text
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
        let planned = check(operation, &observed, is_lost, request).await?;
        let remaining = masters_in(operation, &observed, MachineState::Running);
        let interrupted = observed.interrupted_recovery();
        let backup = match interrupted {
            _ if request.without_data => None,
            Some(file) => Some(saved_earlier(file, request.folder)?),
            None if remaining.is_empty() => None,
            None => Some(save(operation, &observed, request.folder).await?),
        };
        // The secrets that an interrupted recovery has saved count even if the user now gives the data up.
        let beside = backup.clone().or_else(|| saved_earlier(interrupted?, request.folder).ok());
        let kept = match beside.as_deref().map(kept_secrets::load).transpose()?.flatten() {
            None => kept_secrets::read(operation, &observed, request.without_data).await?,
            saved => saved,
        };
        let secrets = secrets_text(&observed, kept.as_ref(), is_lost);
        if let Some(file) = backup.as_deref().filter(|_| interrupted.is_some() && kept.is_none())
            && observed.protection().is_some_and(|recorded| recorded.logins.all > 0)
        {
            let file = kept_secrets::path(file);
            operation.command.note(&format!(
                "{} is missing. If another computer has that file, copy it here to keep the named logins",
                file.display()
            ));
        }
        let removed = planned.plan.lines().into_iter().filter(|(sign, _)| *sign == Sign::Remove);
        let removed = removed.map(|(_, line)| line).collect();
        let overview = RecoverOverview {
            remaining,
            backup,
            continues: interrupted.is_some(),
            secrets,
            removed,
            differences: planned.plan.machine_differences(),
        };
        operation.show("recover", &overview, &overview.text())?;
        let question = if overview.continues { "Continue?" } else { "Create new masters?" };
        let names = observed.machines.iter().map(|machine| &machine.reference.name);
        let nodes = names.filter_map(|name| NodeName::of_host(desired.cluster(), name));
        let masters = nodes.filter(|node| node.role == Role::Master).collect();
        Ok(Proposal::replacing(masters, Some(question), planned, async move |confirmed, expected| {
            let backup = overview.backup.as_deref();
            kept.iter().zip(&beside).try_for_each(|(secrets, backup)| kept_secrets::save(secrets, backup))?;
            let desired = &expected.desired;
            if is_lost {
                let removal = plan_masters_removal(desired, &observed, backup.map(noted_path).as_deref());
                confirmed.apply(Planned::new(desired, observed, removal)).await?;
            }
            let planned = confirmed.operation.plan(desired, expected.observed.catalogue.template).await?;
            let recovered =
                create_masters(confirmed, planned, (backup, kept.as_ref()), request.folder).await?;
            if let Some(file) = kept.and(beside.as_deref()).map(kept_secrets::path) {
                std::fs::remove_file(&file).context(format!(
                    "the cluster is recovered, but {} could not be deleted",
                    file.display()
                ))?;
            }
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
        if observed.network.is_none() && plan.obstacles.is_empty() {
            let message =
                format!("the cloud has neither tags nor machines of a cluster {}", desired.cluster());
            return Err(UserError::new(message, "`mesostack list` shows the account's clusters").into());
        }
        Ok(Planned::new(desired, observed, plan))
    })
    .await
}

/// Applies the plan that creates the new masters, and gives them the `kept` secrets and the data of `backup`.
async fn create_masters(
    confirmed: &Confirmed<'_>,
    planned: Planned,
    (backup, kept): (Option<&Path>, Option<&Secrets>),
    folder: &Path,
) -> Result<Recovered> {
    let operation = confirmed.operation;
    let observed = planned.observed.clone();
    let creating =
        async { confirmed.apply(kept_secrets::give_to_new_masters(confirmed, planned, kept).await?).await };
    let created = Box::pin(creating).await;
    let Some(file) = backup else {
        created?;
        end_recovery(confirmed, observed).await?;
        return Ok(Recovered { restored: None });
    };
    let advice =
        format!("`mesostack recover` continues, and then brings back the data in {}", file.display());
    created.inspect_err(|_| operation.command.note(&advice))?;
    let backup = operation.cancellable(restore::LONGEST, read_backup(file)).await?;
    let request = restore::RestoreRequest { file, backup: &backup, folder, destroy_volumes: false };
    let (planned, prepared) = Prepared::new(operation, request, backup::Keys::default()).await?;
    Ok(Recovered { restored: Some(prepared.restore(confirmed, planned.observed).await?) })
}

/// Checks that the cluster needs a recovery, and that it can be finished. Returns the plan that creates the new masters.
async fn check(
    operation: &Operation<'_>,
    observed: &Observed,
    is_lost: bool,
    request: RecoverRequest<'_>,
) -> Result<Planned> {
    let is_interrupted = observed.interrupted_recovery().is_some();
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
    // The plan below begins without masters, so it cannot show that the file has fewer.
    let recorded = operation.desired.existing(observed).spec.cluster.masters;
    if operation.desired.spec.cluster.masters < recorded {
        let message = format!("the cluster had {recorded} masters, and mesostack.toml asks for fewer");
        if !operation.command.waits_for_answers() {
            let help = "if your file is outdated, get the team's present mesostack.toml. Otherwise run the command without --yes";
            return Err(UserError::new(message, help).into());
        }
        operation.command.note(&format!("! {message}"));
    }
    let after = if is_lost { after_masters_removal(&operation.desired, observed) } else { observed.clone() };
    // The new masters need the key too.
    operation.nodes()?;
    // The remaining masters' image has the Marathon that wrote their data. The agents' image counts once they are gone.
    let image = |role| running_image(&operation.desired, observed, role, None);
    let desired = operation.with_public_groups(observed).await?.with_recorded_agents(observed);
    let mut planned =
        Planned::with_image(&desired, after, image(Role::Master).or_else(|| image(Role::Agent)));
    let help = "nothing was changed. Give the agents their earlier flags in the file; `mesostack apply` changes them later";
    operation.check(&mut planned, help).await?;
    // The refusal comes before the masters' data is saved.
    operation.check_permit(&permit::RECOVER, &planned).await?;
    Ok(planned)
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
    let found = [noted.to_owned(), here].into_iter().find(|file| file.is_file());
    found.ok_or_else(|| {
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
    let prefix = format!("{}-", operation.desired.cluster());
    let machines = observed.machines.iter().filter(|machine| machine.state == state);
    let names = machines.filter_map(|machine| machine.reference.name.strip_prefix(&prefix));
    names.filter(|name| name.starts_with("master-")).map(str::to_owned).collect()
}

/// Saves the newest data that a master still has. A dry run only returns the name of the file.
async fn save(operation: &Operation<'_>, observed: &Observed, folder: &Path) -> Result<PathBuf> {
    let nodes = operation.nodes()?;
    let cluster = operation.desired.cluster();
    let masters = operation.inventory(observed).masters()?;
    let file = folder.join(backup::default_name(&format!("{cluster}-before-recovery"), Timestamp::now()));
    if operation.command.is_dry_run() {
        return Ok(file);
    }
    let taking =
        BackupSource { cluster, nodes: &*nodes, masters: &masters, listener: operation.listener.clone() };
    let taken =
        operation.cancellable(OBSERVE_TIMEOUT, async { Ok(taking.take_without_quorum(&file).await) }).await?;
    Ok(taken.map(|taken| taken.file).map_err(|error| {
        let help = "start the machines of the remaining masters, or give the data up with --without-data";
        UserError::new("the data of the remaining masters could not be saved, and nothing was changed", help)
            .caused_by(error)
    })?)
}
