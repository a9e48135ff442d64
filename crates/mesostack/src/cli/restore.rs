//! `mesostack restore`: brings a cluster back to the state of a backup, or sends its applications to Marathon.

use std::{
    fmt::Write,
    path::{Path, PathBuf},
    time::Duration,
};

use futures::{FutureExt, future::LocalBoxFuture};
use jiff::Timestamp;
use mesostack::{
    backup::{self, Comparison, Definitions, Merge, Restore, Taken, Taking, check_masters, compare, merge},
    cluster::{MachineState, Observed, PersistentVolume, VolumeLoss, VolumeSearch, lease::Lease},
    config::{Node, NodeName},
    events::{Event, Work},
    node::{NodeEndpoint, Nodes, RoleChange, SshNodes, StoredRoles, marathon_role, move_applications},
    transfer::NodeSelection,
};
use miette::Report;
use serde::Serialize;
use serde_json::json;
use tokio::time::Instant;

use super::{
    apply::{CONFIRMATION_TIMEOUT, OBSERVE_TIMEOUT, PlanCommand},
    arguments,
    backup::{Summary, read},
    cluster::Cluster,
    exit::Exit,
    lease::with_lease,
    recover::end_recovery,
    report::{ErrorContext, UserError},
    run::{Run, TimeBudget},
};

/// Time limit for the work without `--deadline`. Large data takes most of it.
const LONGEST: Duration = Duration::from_secs(2 * 60 * 60);
/// Time limit for Marathon's first answer.
const MARATHON_TIMEOUT: Duration = Duration::from_secs(20);

/// Effects of a restore, shown before the confirmation.
#[derive(Debug, Serialize)]
struct Overview<'a> {
    backup: Summary<'a>,
    /// Masters whose data is replaced.
    masters: Vec<String>,
    /// Differences of Marathon's applications, if it answers.
    applications: Option<Comparison>,
    /// True if an earlier restore was interrupted.
    continues: bool,
    /// Persistent volumes that the backup does not know. Marathon destroys them.
    #[serde(flatten)]
    volume_loss: VolumeLoss,
    /// Agents that could not be checked for persistent volumes, with the reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    remark: Option<String>,
    /// Applications of the backup that move to Marathon's present role.
    #[serde(skip_serializing_if = "Option::is_none")]
    role_change: Option<RoleChange>,
    #[serde(skip)]
    cluster: &'a str,
}

impl Overview<'_> {
    fn text(&self) -> String {
        let mut text = self.backup.text();
        let _ = writeln!(text, "replaces all data of ZooKeeper on {}", self.masters.join(", "));
        if self.backup.cluster() != self.cluster {
            let _ = writeln!(
                text,
                "! this is a backup of another cluster: its Marathon knows tasks that do not exist here, and not those that do; \
                 --apps-only only adds the applications"
            );
        }
        for (what, ids) in self.applications.iter().flat_map(|found| {
            let Comparison { missing, different, newer } = found;
            [("lost applications", newer), ("returned", missing), ("changed back", different)]
        }) {
            if !ids.is_empty() {
                let _ = writeln!(text, "  {what}: {}", ids.join(", "));
            }
        }
        text.push_str(
            "  lost: everything else that was written to ZooKeeper since then\n\
             \x20 stopped meanwhile: ZooKeeper, the Mesos masters, Marathon; tasks go on\n\
             \x20 ended after it: tasks that Marathon started since then, and those of lost applications\n",
        );
        text.extend(self.role_change.iter().map(|change| format!("  ~ {change}\n")));
        let _ = write!(text, "{}", self.volume_loss);
        text.extend(self.remark.iter().map(|remark| format!("  {remark}\n")));
        if self.continues {
            text.push_str("  an interrupted restore is continued: ZooKeeper is stopped, so there is no present state to save\n");
        }
        text
    }
}

pub(super) async fn restore(run: &Run, arguments: arguments::Restore) -> miette::Result<Exit> {
    let time_budget = run.time_budget();
    // A file that cannot be used is refused before anything else.
    let backup = run.run_cancellable(time_budget.step_deadline(LONGEST), read(&arguments.backup)).await?;
    if arguments.apps_only && backup.manifest.marathon.is_none() {
        let message = "the backup has no list of applications: Marathon did not answer when it was taken";
        return Err(UserError::new(message, "without --apps-only, Marathon's own state is restored").into());
    }
    let opening = Cluster::open(run);
    let cluster = run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), opening).await?;
    with_lease(run, cluster, (arguments.lease_options, time_budget), async |run, cluster, lease| {
        let observing = cluster.observe_existing();
        let observed = run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), observing).await?;
        let restoring =
            Restoring { run, cluster, arguments: &arguments, backup: &backup, lease, time_budget };
        match arguments.apps_only {
            true => restoring.applications(&observed).boxed_local().await,
            false => restoring.everything(&observed).boxed_local().await,
        }
    })
    .await
}

/// Brings the data of a backup into new masters, for a run that has the lease and was confirmed.
pub(super) async fn restore_data(
    run: &Run,
    cluster: &Cluster,
    file: &Path,
    (lease, time_budget): (&Lease, TimeBudget),
) -> miette::Result<()> {
    let backup = run.run_cancellable(time_budget.step_deadline(LONGEST), read(file)).await?;
    let observing = cluster.observe_existing();
    let observed = run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), observing).await?;
    let arguments = arguments::Restore {
        backup: file.to_owned(),
        apps_only: false,
        replace: false,
        destroy_volumes: false,
        lease_options: arguments::LeaseOptions::default(),
        confirmation: arguments::Confirmation { yes: true },
    };
    let restoring = Restoring { run, cluster, arguments: &arguments, backup: &backup, lease, time_budget };
    restoring.everything(&observed).boxed_local().await.map(drop)
}

/// A restore that has the lease.
struct Restoring<'a> {
    run: &'a Run,
    cluster: &'a Cluster,
    arguments: &'a arguments::Restore,
    backup: &'a backup::Backup,
    lease: &'a Lease,
    time_budget: TimeBudget,
}

impl Restoring<'_> {
    async fn cancellable<T>(&self, work: LocalBoxFuture<'_, miette::Result<T>>) -> miette::Result<T> {
        self.run.run_cancellable(self.time_budget.step_deadline(LONGEST), work).await
    }

    async fn confirm(&self, question: &str) -> miette::Result<bool> {
        let deadline = self.time_budget.step_deadline(CONFIRMATION_TIMEOUT);
        let asking = self.arguments.confirmation.confirm(self.run, question);
        let confirmed = self.run.run_cancellable(deadline, asking).await?;
        if !confirmed {
            self.run.print_note("nothing was changed");
        }
        Ok(confirmed)
    }

    /// Replaces ZooKeeper's data.
    async fn everything(&self, observed: &Observed) -> miette::Result<Exit> {
        let masters = self.all_masters(observed)?;
        let nodes = self.cluster.nodes()?;
        let restore = Restore { nodes: &nodes, masters: &masters, listener: self.run.progress.listener() };
        let readiness = self.cancellable(async { Ok(restore.prepare().await?) }.boxed_local()).await?;
        let continues = readiness.iter().any(|master| master.is_interrupted);
        let present =
            self.cancellable(async { Ok(present_definitions(&nodes, &masters).await) }.boxed_local()).await?;
        let name = self.cluster.spec().cluster.name.as_str();
        let role =
            self.cancellable(async { Ok(self.marathon_role(&nodes, &masters).await) }.boxed_local()).await?;
        let role_change = self.role_change(&role)?;
        let search = VolumeSearch::new(&self.cluster.desired, observed, Some(&nodes));
        let found = self.cancellable(async { Ok(search.on_all_agents().await) }.boxed_local()).await?;
        let volumes = found.loss.volumes.into_iter().filter(|volume| is_unknown_to(self.backup, volume));
        let is_allowed = self.arguments.destroy_volumes;
        let overview = Overview {
            volume_loss: VolumeLoss { volumes: volumes.collect(), unchecked_agents: Vec::new(), is_allowed },
            remark: found.remark,
            role_change,
            backup: Summary::of(&self.backup.manifest),
            masters: masters.iter().map(|at| at.node.name()).collect(),
            applications: present.map(|present| compare(&present, &self.backup.definitions)),
            continues,
            cluster: name,
        };
        self.run.print_event("restore", &overview, || overview.text())?;
        overview.volume_loss.check()?;
        if !self.confirm("Replace ZooKeeper's data?").await? {
            return Ok(Exit::Failed);
        }
        let saved = if continues { None } else { self.save(&nodes, &masters).await? };
        let file = &self.arguments.backup;
        let backup =
            self.cancellable(async { Ok(restore.send(file, &readiness).await?) }.boxed_local()).await?;
        let replacing =
            async { restore.replace(&backup).await.map_err(|error| interrupted(error, saved.as_deref())) };
        let restored = self.cancellable(replacing.boxed_local()).await?;
        let deadline = Instant::now() + self.cluster.spec().deadlines.health;
        let moving = async {
            let moved = move_applications(&nodes, &masters, &role, deadline).await;
            moved.context(
                "the data is restored, but its applications may still have another role than Marathon",
            )
        };
        self.cancellable(moving.boxed_local()).await?;
        if !restored.differences.is_empty() {
            let message =
                format!("the cluster runs with the restored data, but {}", restored.differences.join("; "));
            let help = "another program may have written since; `mesostack restore` can be repeated";
            return Err(UserError::new(message, help).into());
        }
        let command = PlanCommand::recovery(self.lease, self.time_budget);
        end_recovery(self.run, self.cluster, &command, observed).await?;
        let nodes = backup.contents.nodes;
        let applications = backup.manifest.marathon.as_ref().map(|marathon| marathon.applications);
        let result = json!({
            "cluster": name, "restored": file, "saved": saved, "nodes": nodes, "applications": applications,
        });
        self.run.print_result(&result, || {
            let applications =
                applications.map(|count| format!(" and {count} applications")).unwrap_or_default();
            format!(
                "cluster {name} has the state of {}: {nodes} nodes of ZooKeeper{applications}",
                file.display()
            )
        })?;
        Ok(Exit::Done)
    }

    /// Returns the role that Marathon has. Returns that of the file if it does not answer.
    async fn marathon_role(&self, nodes: &SshNodes, masters: &[NodeEndpoint]) -> String {
        let role = nodes.stored_roles(masters).await.ok().and_then(|stored| stored.role);
        role.unwrap_or_else(|| marathon_role(self.cluster.spec()).to_owned())
    }

    /// Returns the move of the backup's applications to Marathon's role. Fails if some cannot move.
    fn role_change(&self, role: &str) -> miette::Result<Option<RoleChange>> {
        let Definitions { apps, pods, .. } = self.backup.definitions.clone();
        let change = RoleChange::of(&StoredRoles { role: Some(role.to_owned()), apps, pods }, role);
        change.as_ref().map_or(Ok(()), RoleChange::check).map_err(|conflict| {
            let help = "give Marathon that role in the file and apply it first, or use --apps-only, which changes the roles";
            UserError::new(format!("the backup cannot be restored: {conflict}"), help)
        })?;
        Ok(change)
    }

    /// Saves the present state. Returns `None` if ZooKeeper has no quorum that could have one.
    async fn save(&self, nodes: &SshNodes, masters: &[NodeEndpoint]) -> miette::Result<Option<PathBuf>> {
        let cluster = self.cluster.spec().cluster.name.as_str();
        let name = backup::default_name(&format!("{cluster}-before-restore"), Timestamp::now());
        let taking = Taking { cluster, nodes, masters, listener: self.run.progress.listener() };
        let taken = self.cancellable(async { Ok(taking.take(Path::new(&name)).await) }.boxed_local()).await?;
        match taken {
            Ok(Taken { file, .. }) => {
                self.run.print_note(&format!("the present state is saved in {}", file.display()));
                Ok(Some(file))
            }
            Err(backup::Error::NoLeader) => {
                self.run.print_note(
                    "ZooKeeper has no leader, so the present state cannot be saved; each master keeps its own data in \
                     /var/lib/zookeeper/before-restore",
                );
                Ok(None)
            }
            Err(error) => {
                Err(Report::new(error)
                    .wrap_err("the present state could not be saved, and nothing was changed"))
            }
        }
    }

    /// Returns all masters. Fails if one is missing, or if there are others.
    fn all_masters(&self, observed: &Observed) -> miette::Result<Vec<NodeEndpoint>> {
        let spec = self.cluster.spec();
        let prefix = format!("{}-", spec.cluster.name);
        let running = observed.machines.iter().filter(|machine| machine.state == MachineState::Running);
        let existing =
            running.filter_map(|machine| machine.reference.name.strip_prefix(&prefix)?.parse().ok());
        let wanted = spec.masters();
        let names = wanted.iter().map(|Node { role, number, .. }| NodeName { role: *role, number: *number });
        check_masters(&names.collect::<Vec<_>>(), &existing.collect::<Vec<_>>()).map_err(|problem| {
            let message = format!("not all ZooKeeper servers can get the restored data: {problem}");
            UserError::new(
                message,
                "`mesostack plan` shows what is missing, and `mesostack apply` creates it",
            )
        })?;
        wanted.into_iter().map(|node| self.cluster.endpoint(observed, node)).collect()
    }

    /// Sends the applications to Marathon.
    async fn applications(&self, observed: &Observed) -> miette::Result<Exit> {
        let masters = self.cluster.select_endpoints(observed, &NodeSelection::Masters)?;
        let nodes = self.cluster.nodes()?;
        let asking = async {
            let soon = Instant::now() + MARATHON_TIMEOUT;
            let marathon = nodes.leading_marathon(&masters, soon).await;
            let help = "`mesostack status` shows what is wrong";
            let marathon = marathon.ok_or_else(|| UserError::new("Marathon does not answer", help))?;
            let present = Definitions::read(&marathon, soon).await;
            let role = marathon.role(soon).await.context("could not read Marathon's role")?;
            Ok((marathon, role, present.context("could not read Marathon's applications")?))
        };
        let (marathon, role, present) = self.cancellable(asking.boxed_local()).await?;
        let accepted = role.map(|role| self.backup.definitions.accepted_by(&role, &present));
        let wanted = accepted.as_ref().unwrap_or(&self.backup.definitions);
        let Merge { changes, kept } = merge(&present, wanted, self.arguments.replace);
        let ids = |replaces| {
            let changes = changes.iter().filter(|change| change.replaces == replaces);
            changes.map(|change| change.id.as_str()).collect::<Vec<_>>()
        };
        let (created, replaced) = (ids(false), ids(true));
        let result = json!({
            "cluster": self.cluster.spec().cluster.name, "created": created, "replaced": replaced, "kept": kept,
        });
        let text = || {
            let kinds = [("+", &created[..]), ("~", &replaced[..])];
            let lines =
                kinds.iter().flat_map(|(sign, ids)| ids.iter().map(move |id| format!("{sign} {id}\n")));
            let kept = kept.iter().map(|id| format!("  {id} stays as it is; --replace changes it\n"));
            lines.chain(kept).collect::<String>()
        };
        if changes.is_empty() {
            self.run
                .print_result(&result, || format!("{}Marathon has all applications of the backup", text()))?;
            return Ok(Exit::Done);
        }
        self.run.print_event("restore", &result, text)?;
        if !self.confirm("Send these applications to Marathon?").await? {
            return Ok(Exit::Failed);
        }
        let sending = async {
            for change in &changes {
                let (listener, started) = (self.run.progress.listener(), Instant::now());
                let work = Work::new(format!("send {}", change.id));
                listener.on_event(Event::Started { phase: "restore".to_owned(), work: work.clone() });
                let sent = backup::send(&marathon, change).await;
                listener.on_event(match &sent {
                    Ok(()) => Event::Done { work, detail: None, took: started.elapsed() },
                    Err(error) => Event::Failed { work, error: error.to_string() },
                });
                sent.context(format!("Marathon did not take {}; the same command continues", change.id))?;
            }
            let present = Definitions::read(&marathon, Instant::now() + MARATHON_TIMEOUT).await;
            Ok(compare(&present.context("could not read Marathon's applications")?, wanted).missing)
        };
        let missing = self.cancellable(sending.boxed_local()).await?;
        if !missing.is_empty() {
            let message =
                format!("Marathon accepted the applications, and still lacks {}", missing.join(", "));
            return Err(UserError::new(message, "run the same command again").into());
        }
        let count = changes.len();
        self.run
            .print_result(&result, || format!("{count} definitions sent; Marathon starts their tasks"))?;
        Ok(Exit::Done)
    }
}

/// Returns true for a volume of Marathon that is newer than the backup, or whose application the backup lacks.
fn is_unknown_to(backup: &backup::Backup, volume: &PersistentVolume) -> bool {
    let Some(application) = &volume.application else { return false };
    let Definitions { apps, pods, .. } = &backup.definitions;
    let is_listed = apps.iter().chain(pods).any(|definition| definition["id"] == **application);
    backup.manifest.marathon.is_some() && !is_listed
        || volume.created().is_none_or(|created| created > backup.manifest.created)
}

/// Returns what Marathon has now, if it answers.
async fn present_definitions(nodes: &SshNodes, masters: &[NodeEndpoint]) -> Option<Definitions> {
    let soon = Instant::now() + MARATHON_TIMEOUT;
    let marathon = nodes.leading_marathon(masters, soon).await?;
    Definitions::read(&marathon, soon).await.ok()
}

/// Returns the error for a restore that has begun to change the cluster.
fn interrupted(error: backup::Error, saved: Option<&Path>) -> Report {
    let saved = saved.map(|file| format!("; the earlier state is in {}", file.display())).unwrap_or_default();
    let help = format!(
        "run the same command again: ZooKeeper starts only when all masters have the same data{saved}"
    );
    UserError::new("the restore is not complete", help).caused_by(error).into()
}
