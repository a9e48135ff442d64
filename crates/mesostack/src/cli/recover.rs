//! `mesostack recover`: new masters for a cluster that has lost most of them, with the data that is left.

use std::path::{Path, PathBuf};

use futures::FutureExt;
use jiff::Timestamp;
use mesostack::{
    backup::{self, Taking},
    cluster::{
        self, MachineState, Observed, Plan, after_masters_removal, has_lost_masters, lease::Lease,
        plan_masters_removal, plan_recovery_end,
    },
    transfer::NodeSelection,
};
use serde::Serialize;
use serde_json::json;

use super::{
    apply::{CONFIRMATION_TIMEOUT, OBSERVE_TIMEOUT, PlanCommand, apply_plan, check_effects},
    arguments::Recover,
    cluster::Cluster,
    exit::Exit,
    lease::with_lease,
    report::UserError,
    restore::restore_data,
    run::{Run, TimeBudget},
    simulated::check_machines_are_real,
};

/// Effects of a recovery, shown before the confirmation.
#[derive(Debug, Serialize)]
struct Overview {
    /// Masters that still exist. They get new virtual machines too.
    remaining: Vec<String>,
    /// Backup of the data that is left on them.
    backup: Option<PathBuf>,
    /// True if an earlier recovery was interrupted.
    continues: bool,
    #[serde(skip)]
    has_passwords: bool,
}

impl Overview {
    fn text(&self) -> String {
        let mut text = match self.remaining.as_slice() {
            [] => "no master is left\n".to_owned(),
            left => format!("left of the masters: {}\n", left.join(", ")),
        };
        text.push_str(match self.continues {
            true => "an interrupted recovery is continued\n",
            false => "all masters get new virtual machines\n",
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
             \x20 goes on: tasks; agents register again\n",
        );
        if self.has_passwords {
            text.push_str(
                "  new: password and certificate of the user interfaces. `mesostack credentials` prints them, and \
                 `mesostack export` the files for Prometheus\n",
            );
        }
        text
    }
}

pub(super) async fn recover(run: &Run, arguments: Recover) -> miette::Result<Exit> {
    let time_budget = run.time_budget();
    let cluster = run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), Cluster::open(run)).await?;
    with_lease(run, cluster, (arguments.lease_options, time_budget), async |run, cluster, lease| {
        recover_with(run, cluster, (lease, time_budget), &arguments).await
    })
    .await
}

async fn recover_with(
    run: &Run,
    cluster: &Cluster,
    (lease, time_budget): (&Lease, TimeBudget),
    arguments: &Recover,
) -> miette::Result<Exit> {
    let deadline = || time_budget.step_deadline(OBSERVE_TIMEOUT);
    let cluster = &cluster.clone().recovering();
    let (observed, _) = run.run_cancellable(deadline(), cluster.plan()).await?;
    lease.expect_leftover_groups();
    let is_lost = has_lost_masters(&cluster.desired, &observed);
    let interrupted = observed.interrupted_recovery();
    if !is_lost && interrupted.is_none() {
        let message = "most masters of this cluster still have their data";
        return Err(
            UserError::new(message, "`mesostack heal` or `mesostack apply` repairs the others").into()
        );
    }
    check_machines_are_real(&observed)?;
    let stopped = [MachineState::Stopped, MachineState::Changing]
        .map(|state| masters_in(cluster, &observed, state))
        .concat();
    if is_lost && interrupted.is_none() && !arguments.without_data && !stopped.is_empty() {
        let message = format!("{} may have data, and its virtual machine does not run", stopped.join(", "));
        let help = "start it in CloudStack, and run the command again when it is `Running`; --without-data gives its data up";
        return Err(UserError::new(message, help).into());
    }
    let after = if is_lost { after_masters_removal(&cluster.desired, &observed) } else { observed.clone() };
    // Obstacles are reported by the plan that is carried out.
    let creation = Plan { obstacles: Vec::new(), ..cluster::plan(&cluster.desired, &after) };
    let help = "nothing was changed. Give the agents their earlier number and flags in the file; `mesostack apply` changes them later";
    check_effects(run, cluster, (&after, creation), help, time_budget).await?;
    let remaining = masters_in(cluster, &observed, MachineState::Running);
    let backup = match interrupted {
        _ if arguments.without_data => None,
        Some(file) => Some(saved_earlier(file)?),
        None if remaining.is_empty() => None,
        None => Some(save(run, cluster, &observed, time_budget).await?),
    };
    let has_passwords = is_lost && observed.protection().is_some_and(|now| !now.accepted.is_empty());
    let overview = Overview { remaining, backup, continues: interrupted.is_some(), has_passwords };
    run.print_event("recover", &overview, || overview.text())?;
    let question = if overview.continues { "Continue?" } else { "Create new masters?" };
    let confirmed = arguments.confirmation.confirm(run, question);
    if !run.run_cancellable(time_budget.step_deadline(CONFIRMATION_TIMEOUT), confirmed).await? {
        run.print_note("nothing was changed");
        return Ok(Exit::Failed);
    }
    let command = PlanCommand::recovery(lease, time_budget);
    if is_lost {
        let noted = overview.backup.as_deref().map(noted_path);
        let removal = plan_masters_removal(&cluster.desired, &observed, noted.as_deref());
        apply_plan(run, cluster, &command, observed, (&removal, None)).await?;
    }
    let (observed, plan) = run.run_cancellable(deadline(), cluster.plan()).await?;
    cluster.check_obstacles(&plan)?;
    let created = apply_plan(run, cluster, &command, observed.clone(), (&plan, None)).await;
    if let (Err(_), Some(file)) = (&created, &overview.backup) {
        run.print_note(&format!(
            "`mesostack recover` continues, and then brings back the data in {}",
            file.display()
        ));
    }
    created?;
    match &overview.backup {
        Some(file) => restore_data(run, cluster, file, (lease, time_budget)).await?,
        None => end_recovery(run, cluster, &command, &observed).await?,
    }
    let name = &cluster.spec().cluster.name;
    run.print_result(&json!({ "cluster": name, "restored": overview.backup }), || {
        format!("cluster {name} has new masters; `mesostack status` shows its health")
    })?;
    Ok(Exit::Done)
}

/// Ends a recovery in the cloud, if there was one: other commands can change the cluster again.
pub(super) async fn end_recovery(
    run: &Run,
    cluster: &Cluster,
    command: &PlanCommand<'_>,
    observed: &Observed,
) -> miette::Result<()> {
    let end = plan_recovery_end(&cluster.desired, observed);
    if !end.is_empty() {
        apply_plan(run, cluster, command, observed.clone(), (&end, None)).await?;
    }
    Ok(())
}

/// Returns the path that the cloud keeps until the data is back. A tag holds 255 characters.
fn noted_path(file: &Path) -> String {
    let absolute = std::path::absolute(file).unwrap_or_else(|_| file.to_owned()).display().to_string();
    let name = || file.file_name().unwrap_or_default().to_string_lossy().into_owned();
    if absolute.chars().count() <= 255 { absolute } else { name() }
}

/// Finds the data that an interrupted recovery has saved: where it was, or in the current folder.
fn saved_earlier(noted: &str) -> miette::Result<PathBuf> {
    let noted = Path::new(noted);
    let here = PathBuf::from(noted.file_name().unwrap_or_default());
    let found = [noted.to_owned(), here].into_iter().find(|file| file.is_file());
    found.ok_or_else(|| {
        let message = format!("an interrupted recovery saved the masters' data in {}, which is not here", noted.display());
        let help = "copy the file into this folder, or run the command where it is; --without-data gives the data up";
        UserError::new(message, help).into()
    })
}

/// Lists the masters whose virtual machines have this state.
fn masters_in(cluster: &Cluster, observed: &Observed, state: MachineState) -> Vec<String> {
    let prefix = format!("{}-", cluster.spec().cluster.name);
    let machines = observed.machines.iter().filter(|machine| machine.state == state);
    let names = machines.filter_map(|machine| machine.reference.name.strip_prefix(&prefix));
    names.filter(|name| name.starts_with("master-")).map(str::to_owned).collect()
}

/// Saves the newest data that a master still has.
async fn save(
    run: &Run,
    cluster: &Cluster,
    observed: &Observed,
    time_budget: TimeBudget,
) -> miette::Result<PathBuf> {
    let (nodes, name) = (cluster.nodes()?, cluster.spec().cluster.name.as_str());
    let masters = cluster.select_endpoints(observed, &NodeSelection::Masters)?;
    let file = backup::default_name(&format!("{name}-before-recovery"), Timestamp::now());
    let taking =
        Taking { cluster: name, nodes: &nodes, masters: &masters, listener: run.progress.listener() };
    let taken = async { Ok(taking.take_without_quorum(Path::new(&file)).await) };
    let taken = run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), taken.boxed_local()).await?;
    Ok(taken.map(|taken| taken.file).map_err(|error| {
        let help = "start the machines of the remaining masters, or give the data up with --without-data";
        UserError::new("the data of the remaining masters could not be saved, and nothing was changed", help)
            .caused_by(error)
    })?)
}
