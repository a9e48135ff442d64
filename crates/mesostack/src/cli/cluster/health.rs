//! Reads the health of the cluster, once or again and again. The cloud is asked seldom, and the nodes often.

use std::{borrow::Cow, collections::BTreeMap, time::Duration};

use futures::future::join_all;
use mesostack_cluster::{
    JudgedVolume, Observed,
    scaling::{Decision, Situation, Verdict},
};
use mesostack_config::lengthened;
use mesostack_node::{
    self as node, ApplicationProblem, Cause, Condition, FailingService, Findings, NodeEndpoint, Problem,
    RefusedLogin, RoutineTimes, SshNodes, Status, Usage, condition_problems,
    nodes::stopped_services,
    repository::{RepositoryReport, repository_problems},
    transfer::NodeSelection,
};
use mesostack_operations::{
    KnownCloud, NodeImage,
    commands::heal::explain_refused_advice,
    image_problem,
    inventory::Inventory,
    lease_problems, no_snapshots_note,
    operation::observe_for_health,
    snapshot_health::read_snapshot_health,
    strict::{Strictness, Unchecked},
};
use serde::Serialize;
use tokio::time::{Instant, timeout_at};

use super::Cluster;
use crate::cli::{run::Run, terminal::report::Interrupted};

pub(crate) use mesostack_operations::{HEALTH_INTERVAL as INTERVAL, HEALTH_TIMEOUT as TIMEOUT};

/// Interval for reading disks and clocks.
const CONDITION_INTERVAL: Duration = Duration::from_secs(60);

/// Time limit for Marathon's lists of applications.
const APPLICATIONS_TIMEOUT: Duration = Duration::from_secs(10);

/// Time limit for the leading master's list of persistent volumes, and for the images' manifests.
const REMARK_TIMEOUT: Duration = Duration::from_secs(3);

/// Time limit for the list calls that check the advised commands.
const ADVICE_TIMEOUT: Duration = Duration::from_secs(10);

/// Result of the question for applications that lack healthy instances; `None` if no Marathon leads.
pub(crate) type Applications = Option<Result<Vec<ApplicationProblem>, String>>;

/// Health of a cluster, with what is worth knowing besides.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct HealthReport {
    #[serde(flatten)]
    pub(crate) status: Status,
    pub(crate) failing: Vec<FailingService>,
    /// Texts about a cluster that can still be healthy: those of warnings, and the notes.
    pub(crate) remarks: Vec<String>,
    /// The problems and the warnings, each with its next step.
    pub(crate) advice: Vec<Problem>,
    /// The times of the last backup and of the watcher's last reading. `None` if no master has told them.
    pub(crate) last_times: Option<RoutineTimes>,
    /// The copies in the repository. `None` without a repository, or if no master has told them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) repository: Option<RepositoryReport>,
    /// Remarks without a next step of their own.
    #[serde(skip)]
    pub(crate) notes: Vec<String>,
    /// The findings that leave the cluster healthy.
    #[serde(skip)]
    pub(crate) warnings: Vec<Problem>,
    /// The checks of `--strict` that could not be made.
    #[serde(skip)]
    pub(crate) unchecked: Vec<Unchecked>,
}

impl HealthReport {
    fn new(status: Status, failing: Vec<FailingService>, warnings: Vec<Problem>, notes: Vec<String>) -> Self {
        let remarks = warnings.iter().map(ToString::to_string).chain(notes.iter().cloned()).collect();
        let advice = status.problems.iter().cloned().chain(warnings.clone()).collect();
        Self { status, failing, remarks, advice, notes, warnings, ..Self::default() }
    }
}

/// The choice of the nodes whose disks and clocks are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Depth {
    Usual,
    AllAgents,
}

/// Reads the health of a cluster repeatedly. Keeps the connections to the nodes and the state of the cloud.
#[derive(Debug)]
pub(crate) struct HealthReader<'a> {
    run: &'a Run,
    nodes: SshNodes,
    depth: Depth,
    strictness: Strictness,
    cloud: KnownCloud,
    conditions: Option<KnownConditions>,
    images: Vec<NodeImage>,
}

/// Disks and clocks, as they were read last.
#[derive(Debug)]
struct KnownConditions {
    all: Vec<Condition>,
    /// Nodes that did not answer.
    silent: Vec<String>,
    storage: Findings,
    /// Services that are no daemons, and do not run.
    stopped: Vec<Problem>,
    /// Nodes that lack a change of the logins or secrets.
    missed: Vec<Problem>,
    /// `None` if Mesos or Marathon has not listed the persistent volumes.
    volumes: Option<Vec<JudgedVolume>>,
    last_times: Option<RoutineTimes>,
    repository: Option<RepositoryReport>,
    read_at: Instant,
}

impl<'a> HealthReader<'a> {
    pub(crate) fn new(
        run: &'a Run,
        cluster: &Cluster,
        depth: Depth,
        strictness: Strictness,
    ) -> miette::Result<Self> {
        Ok(Self {
            run,
            nodes: cluster.nodes()?,
            depth,
            strictness,
            cloud: KnownCloud::default(),
            conditions: None,
            images: Vec::new(),
        })
    }

    /// Returns the cluster whose nodes are checked. A strict check takes them from the cloud, since its file can be outdated.
    fn checked<'c>(&self, cluster: &'c Cluster) -> Cow<'c, Cluster> {
        if self.strictness != Strictness::Strict {
            return Cow::Borrowed(cluster);
        }
        let Some(observed) = self.cloud.observed() else {
            return Cow::Borrowed(cluster);
        };
        let mut existing = cluster.clone();
        existing.desired = cluster.desired.existing(observed);
        existing.document.spec = existing.desired.spec().clone();
        Cow::Owned(existing)
    }

    /// Reads the health of the cluster, and the last log lines of failing services.
    pub(crate) async fn read(&mut self, cluster: &Cluster) -> miette::Result<HealthReport> {
        let run = self.run;
        let deadline = self.run.deadline(TIMEOUT);
        // A cloud that does not answer leaves the last state. A destroyed cluster ends the command.
        let reading = run.run_cancellable(deadline, observe_with_snapshots(cluster, self.strictness));
        let is_first = self.cloud.observed().is_none();
        let observed = cluster.check_exists(self.cloud.observe(reading).await?)?;
        if is_first {
            super::note_deleted_tags(run, &observed);
        }
        let cluster = &self.checked(cluster);
        let read = run.run_cancellable(deadline, self.ask_nodes(cluster, &observed, deadline)).await;
        let problems = read.as_ref().ok().map(|report| report.status.problems.as_slice());
        self.cloud.note_problems(problems);
        read
    }

    /// Reads which applications lack healthy instances, after [`read`](Self::read) has found the leading Marathon.
    /// The inner error says why they are not known.
    pub(crate) async fn read_applications(
        &self,
        cluster: &Cluster,
        status: &Status,
    ) -> miette::Result<Applications> {
        let Some(leader) = &status.leading_marathon else { return Ok(None) };
        let observed = self.cloud.observed().ok_or_else(Interrupted::default)?;
        let leader = self
            .checked(cluster)
            .select_endpoints(observed, &NodeSelection::One(leader.to_owned()))?
            .remove(0);
        let read = node::application_problems(&self.nodes, &leader, self.run.deadline(APPLICATIONS_TIMEOUT));
        self.run.until_interrupted(read).await.map(Some)
    }

    /// Names the obstacles of the advised commands. The advice stays as it is if the cloud does not answer in time.
    pub(crate) async fn check_advice(&self, cluster: &Cluster, report: &mut HealthReport) {
        let check =
            explain_refused_advice(&cluster.client, &cluster.desired, &report.status, &mut report.advice);
        self.run.until_interrupted(timeout_at(self.run.deadline(ADVICE_TIMEOUT), check)).await.ok();
    }

    /// Reads how full the agents are, after [`read`](Self::read) has found the leading master.
    pub(crate) async fn read_usage(&self, cluster: &Cluster, status: &Status) -> Option<Usage> {
        let leader = match &status.leading_master {
            Some(leader) if status.leading_marathon.is_some() => NodeSelection::One(leader.clone()),
            _ => return None,
        };
        let leader = self.checked(cluster).select_endpoints(self.cloud.observed()?, &leader).ok()?.pop()?;
        let read = node::usage(&self.nodes, &leader, self.run.deadline(APPLICATIONS_TIMEOUT));
        self.run.until_interrupted(read).await.ok()?
    }

    /// Reads why each range grows, shrinks or stays, after [`read`](Self::read).
    pub(crate) async fn read_scaling(&self, cluster: &Cluster) -> Vec<Verdict> {
        let Some(observed) = self.cloud.observed() else { return Vec::new() };
        let read =
            timeout_at(self.run.deadline(APPLICATIONS_TIMEOUT), cluster.scaling(&self.nodes, observed));
        match self.run.until_interrupted(read).await {
            Ok(Ok(decision)) => decision.verdicts,
            _ => {
                let unneeded_for = &BTreeMap::new();
                Decision::new(&Situation {
                    desired: &cluster.desired,
                    observed,
                    load: None,
                    unneeded_for,
                    now: cluster.client.now(),
                })
                .verdicts
            }
        }
    }

    async fn ask_nodes(
        &mut self,
        cluster: &Cluster,
        observed: &Observed,
        deadline: Instant,
    ) -> miette::Result<HealthReport> {
        let mut status = cluster.inventory(observed).status(&self.nodes, deadline).await?;
        if status.is_stopped() {
            return Ok(HealthReport::new(status, Vec::new(), Vec::new(), Vec::new()));
        }
        // The details get a second less, so that the status is printed before the deadline.
        let deadline = deadline - Duration::from_secs(1);
        let endpoints =
            cluster.inventory(observed).condition_endpoints(&status, self.depth == Depth::AllAgents);
        let conditions = async {
            match self.conditions.take().filter(|known| known.read_at.elapsed() < CONDITION_INTERVAL) {
                Some(known) => known,
                None => read_conditions(&self.nodes, cluster.inventory(observed), &endpoints, deadline).await,
            }
        };
        let exiting = node::exiting_services(&self.nodes, &endpoints, deadline);
        let failing = cluster.failing_services(&self.nodes, observed, &status, deadline);
        let is_strict = self.strictness == Strictness::Strict;
        let expects_ingress = cluster.spec().ingress.is_some();
        let ingress = async {
            if is_strict || expects_ingress {
                read_ingress(&self.nodes, cluster, observed, &status, deadline).await
            } else {
                Vec::new()
            }
        };
        let images = cluster.inventory(observed).images(
            &self.nodes,
            &self.images,
            deadline.min(Instant::now() + lengthened(REMARK_TIMEOUT)),
        );
        let (conditions, exiting, failing, ingress, images) =
            tokio::join!(conditions, exiting, failing, ingress, images);
        status.add_problems(exiting.problems);
        self.images = images;
        status.explain_unfinished_restore(&conditions.all);
        if status.misses_agents()
            && let Some(leader) = &status.leading_master
            && let Ok(leader) = cluster.parse_node_name(leader)
            && let Some(leader) = cluster.desired.node(leader, observed)
            && let Some(registry) =
                node::registry(&self.nodes, &cluster.endpoint(observed, leader)?, deadline).await
        {
            status.explain_missing_agents(&conditions.all, &registry);
        }
        let name = &cluster.spec().cluster.name;
        let inventory = cluster.inventory(observed);
        let refusing = cluster.logins.refusals().iter().map(RefusedLogin::problem).collect::<Vec<_>>();
        let mut silent = conditions.silent.clone();
        let silent_masters = status.silent_masters();
        silent.retain(|name| !silent_masters.contains(&name.as_str()));
        silent.retain(|name| refusing.iter().all(|problem| problem.node.as_ref() != Some(name)));
        let mut warnings = self.warnings(inventory, &status, &conditions, refusing, &ingress);
        let last_times = conditions.last_times.clone();
        warnings.extend(
            last_times.iter().flat_map(|times| inventory.overdue_routines(times, cluster.client.now())),
        );
        let repository = conditions.repository.clone();
        warnings
            .extend(repository.iter().flat_map(|report| repository_problems(report, cluster.client.now())));
        let mut notes = observed.masters_on_one_host(name);
        notes.extend(conditions.volumes.as_deref().and_then(no_snapshots_note));
        notes.extend(inventory.note_on_volume_placement());
        notes.extend(inventory.notes_on_restores());
        if expects_ingress || ingress.iter().any(|report| !report.is_absent()) {
            notes.extend(node::ingress_remarks(&ingress));
        }
        let mut unchecked =
            if is_strict { inventory.unchecked(&conditions.all, &ingress) } else { Vec::new() };
        if is_strict {
            unchecked.extend(
                conditions.storage.silent.iter().map(|node| Unchecked::Storage { node: node.clone() }),
            );
            if conditions.volumes.is_none() && inventory.expects_saved_volumes() {
                unchecked.push(Unchecked::Volumes);
            }
            if last_times.is_none() && !observed.expected_routines(cluster.spec()).is_empty() {
                unchecked.push(Unchecked::Routines);
            }
            if repository.is_none() && inventory.has_repository() {
                unchecked.push(Unchecked::Repository);
            }
            unchecked.extend(exiting.silent.iter().map(|node| Unchecked::Exits { node: node.clone() }));
        }
        let unread =
            exiting.silent.into_iter().filter(|node| !conditions.silent.contains(node)).collect::<Vec<_>>();
        notes.extend(node::unknown_exits_note(&unread));
        if !silent.is_empty() {
            let names = silent.join(", ");
            notes.push(format!("disk and clock are unknown for {names}: no answer came over SSH in time, as happens on a busy node too"));
        }
        if let Some(error) = self.cloud.error() {
            notes.push(format!("the cloud could not be asked again, so machines may have changed: {error}"));
            unchecked.push(Unchecked::Cloud);
        }
        // The next reading asks again for a certificate, a disk, a volume or a time that is unknown.
        let is_complete = !unchecked.iter().any(|check| {
            matches!(
                check,
                Unchecked::GatewayCertificate { .. }
                    | Unchecked::Storage { .. }
                    | Unchecked::Volumes
                    | Unchecked::Routines
                    | Unchecked::Repository
            )
        });
        self.conditions = is_complete.then_some(conditions);
        let mut report = HealthReport {
            last_times,
            repository,
            unchecked,
            ..HealthReport::new(status, failing, warnings, notes)
        };
        inventory.explain_refused_remedies(&mut report.advice);
        Ok(report)
    }

    /// Lists the findings that leave the cluster healthy.
    fn warnings(
        &self,
        inventory: Inventory<'_>,
        status: &Status,
        conditions: &KnownConditions,
        refused_logins: Vec<Problem>,
        ingress: &[node::IngressReport],
    ) -> Vec<Problem> {
        let now = jiff::Timestamp::now();
        let mut warnings = condition_problems(&conditions.all);
        warnings.extend(conditions.storage.problems.clone());
        warnings.extend(conditions.stopped.clone());
        warnings.extend(inventory.unfinished_revocation());
        warnings.extend(inventory.outdated_logins());
        warnings.extend(inventory.outdated_operators());
        warnings.extend(status.explain_refused_logins(refused_logins, &inventory.reinstalled_nodes()));
        warnings.extend(inventory.unapplied_operators());
        warnings.extend(conditions.missed.clone());
        warnings.extend(node::certificate_problems(ingress, now));
        warnings.extend(inventory.overdue_snapshots());
        warnings.extend(conditions.volumes.iter().flatten().filter_map(JudgedVolume::problem));
        warnings.extend(inventory.unfinished_app_restore());
        warnings.extend(self.images.iter().filter_map(|image| image.age_problem(now)));
        warnings.extend(self.images.iter().filter_map(|image| image.support_problem(now)));
        warnings.extend(lease_problems(inventory.desired.cluster(), inventory.observed, now));
        warnings.extend(image_problem(inventory.desired.cluster(), inventory.observed));
        for host_name in &status.unexpected_agents {
            warnings.push(Problem { node: None, cause: Cause::UnexpectedAgent(host_name.clone()) });
        }
        warnings
    }
}

impl Cluster {
    /// Returns the decision that a watcher would make at its first reading.
    pub(crate) async fn scaling(&self, nodes: &SshNodes, observed: &Observed) -> Decision {
        self.inventory(observed).scaling(nodes, &BTreeMap::new(), self.client.now()).await
    }
}

/// Reads the cluster's resources, and the snapshots and the policies of its data disks.
async fn observe_with_snapshots(cluster: &Cluster, strictness: Strictness) -> miette::Result<Observed> {
    let mut observed =
        observe_for_health(&cluster.client, &cluster.desired, &cluster.document.source).await?;
    read_snapshot_health(&mut observed, &cluster.client, &cluster.desired, strictness).await;
    Ok(observed)
}

/// Asks the masters that answer for the state of their ingress.
async fn read_ingress(
    nodes: &SshNodes,
    cluster: &Cluster,
    observed: &Observed,
    status: &Status,
    deadline: Instant,
) -> Vec<node::IngressReport> {
    let masters = cluster.select_endpoints(observed, &NodeSelection::Masters).ok();
    let answers =
        |at: &&NodeEndpoint| status.masters.iter().any(|one| one.answers && one.node == at.node.name());
    let reports = masters.iter().flatten().filter(answers).map(|at| nodes.ingress_report(at, deadline));
    join_all(reports).await.into_iter().flatten().collect()
}

/// Reads the disks and clocks of nodes.
async fn read_conditions(
    nodes: &SshNodes,
    inventory: Inventory<'_>,
    endpoints: &[NodeEndpoint],
    deadline: Instant,
) -> KnownConditions {
    let volumes_timeout =
        if inventory.expects_saved_volumes() { APPLICATIONS_TIMEOUT } else { REMARK_TIMEOUT };
    let desired = inventory.desired.clone().with_safe_defaults(inventory.observed);
    let (all, storage, stopped, missed, last_times, repository, volumes) = tokio::join!(
        node::conditions(nodes, endpoints, deadline),
        node::storage(nodes, desired.spec(), endpoints, deadline),
        stopped_services(nodes, endpoints, deadline),
        inventory.outdated_secrets(nodes, deadline),
        Box::pin(inventory.routine_times(nodes, deadline)),
        Box::pin(inventory.repository_report(nodes, deadline)),
        timeout_at(
            deadline.min(Instant::now() + lengthened(volumes_timeout)),
            inventory.saved_volumes(nodes)
        )
    );
    let is_silent = |at: &&NodeEndpoint| !all.iter().any(|one| one.node == at.node.name());
    let silent = endpoints.iter().filter(is_silent).map(|at| at.node.name()).collect();
    KnownConditions {
        repository,
        all,
        silent,
        storage,
        stopped,
        missed,
        volumes: volumes.ok().flatten(),
        last_times,
        read_at: Instant::now(),
    }
}
