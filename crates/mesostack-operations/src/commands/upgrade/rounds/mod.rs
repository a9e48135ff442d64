//! The rounds of an upgrade. Each reads the state of the cloud, waits until the cluster is healthy, and replaces a master or
//! agents. All agents after the masters are one round, in which each leaves as soon as another one is back.

mod broken_nodes;
mod marathon_instances;

use std::{collections::BTreeMap, time::Duration};

use cloudstack::{Client, Id, is_same_name};
use mesostack_cluster::{
    self as cluster, Desired, Observed, Plan, Request, RequestedChanges, ResourceRef, Volumes, discover,
    other_frameworks_resources,
    planner::{plan_agent_replacements, plan_request, plan_upgrade_tags, upgrade_target_remark},
};
use mesostack_config::{Node, NodeName, Role, Spec, lengthened};
use mesostack_image::{catalogue, manifest::Label};
use mesostack_messages::{
    counted,
    wait::{Check, Waiter, until},
};
use mesostack_node::{self as node, NodeEndpoint, Status};
use miette::{Result, miette};
use serde::Serialize;
use tokio::time::{Instant, timeout};

use self::marathon_instances::Switches;
use super::{Batch, Error, Options, Upgrade, UpgradeRequest, find_marathon_change, find_upgrade, list};
use crate::{
    HEALTH_INTERVAL, HEALTH_TIMEOUT, OBSERVE_TIMEOUT, Repairs, cancellable,
    change::{Confirmed, Planned, with_extra_agents},
    check_machines_are_real, check_obstacles,
    inventory::Inventory,
    operation::Operation,
};

/// The manifests of the images, once they were listed.
pub(crate) type Labels = Option<BTreeMap<Id, Label>>;

/// Number of failed checks in a row after which the first agents count as failed.
const MAX_FAILED_CHECKS: u32 = 3;

/// An upgrade with the steps that come first.
#[derive(Debug, Serialize)]
pub struct UpgradeOverview<'a> {
    #[serde(flatten)]
    pub upgrade: &'a Upgrade,
    /// Steps that an apply would do, such as the rest of an interrupted run.
    pub plan: &'a Plan,
}

impl UpgradeOverview<'_> {
    /// Describes the upgrade for people. If the plan has no steps and the volumes of all agents were checked, the text has only
    /// the remarks on new machines and on jobs.
    pub(crate) fn text(&self, options: &Options) -> String {
        let mut upgrade = self.upgrade.describe(options);
        for node in self.upgrade.nodes() {
            if let Some(name) = self.plan.names_in_cloud().get(&node.host_name(self.plan.cluster())) {
                upgrade += &format!("\n  {node} is the virtual machine {name}");
            }
        }
        if self.plan.is_empty() {
            let remarks = if self.plan.volume_loss().unchecked_agents.is_empty() {
                let differences = self.plan.machine_differences().map(ToString::to_string);
                differences.chain(self.plan.remark_on_jobs()).collect()
            } else {
                self.plan.remarks()
            };
            let remarks = remarks.iter().map(|remark| format!("  {remark}\n")).collect::<String>();
            format!("{}{remarks}{upgrade}", self.plan.effects())
        } else {
            format!("first, as `mesostack apply` would do:\n{}\n\n{upgrade}", self.plan)
        }
    }

    /// Returns true if there is nothing to do.
    pub fn is_empty(&self) -> bool {
        self.upgrade.is_done() && self.plan.is_empty()
    }
}

/// The state of the cloud at the start of a round, with the work that is left.
pub(crate) struct Round {
    pub(crate) observed: Observed,
    /// The steps that `apply` would take.
    pub(crate) plan: Plan,
    pub(crate) upgrade: Upgrade,
}

/// A finished upgrade.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Upgraded {
    /// Name of the cluster.
    pub cluster: String,
    /// Image of all nodes.
    pub image: ResourceRef,
    /// Nodes with a new virtual machine, in their order.
    pub replaced: Vec<NodeName>,
}

/// Finds the newest earlier image that nodes still have, or else the one that was built before the newest one.
///
/// # Errors
/// There is none, or the images could not be listed.
pub async fn previous_image(client: &Client, spec: &Spec) -> Result<Id, Error> {
    let images = catalogue::list(client, &spec.cloud.zone).await.map_err(Error::Images)?;
    let named = images.iter().filter(|image| image.ready && is_same_name(&image.name, &spec.image.name));
    let mut earlier = named.skip(1);
    let is_node = |machine: &String| NodeName::of_host(&spec.cluster.name, machine).is_some();
    let previous =
        earlier.clone().find(|image| image.machines.iter().any(is_node)).or_else(|| earlier.next());
    Ok(previous.ok_or_else(|| Error::NoEarlierImage(spec.image.name.clone()))?.id.clone())
}

/// Plans the steps to `desired`, in which all new machines get the upgrade's image.
fn plan_round(desired: &Desired, observed: &mut Observed) -> Plan {
    plan_request(&desired.clone().with_request(Request::Upgrade), observed)
}

/// The upgrade of a cluster.
#[derive(Clone, Copy)]
pub(super) struct Rounds<'a> {
    operation: &'a Operation<'a>,
    /// `None` before the user's confirmation.
    confirmed: Option<&'a Confirmed<'a>>,
    /// The wanted cluster. Its changes name the new image, unless that is the one that new machines get.
    desired: &'a Desired,
    request: UpgradeRequest,
}

impl<'a> Rounds<'a> {
    /// Returns rounds that only read.
    pub(super) fn unconfirmed(operation: &'a Operation<'a>, request: UpgradeRequest) -> Self {
        Self { operation, confirmed: None, desired: &operation.desired, request }
    }

    pub(super) fn confirmed(confirmed: &'a Confirmed<'a>, request: UpgradeRequest) -> Self {
        Self { confirmed: Some(confirmed), ..Self::unconfirmed(confirmed.operation, request) }
    }
}

impl Rounds<'_> {
    /// Fails with the obstacles of a plan, if it has any, or if the cluster's nodes cannot be reached at all.
    fn check(&self, observed: &Observed, plan: &Plan) -> Result<()> {
        // Without a lease, the upgrade is only shown.
        if self.operation.lease.is_some() {
            check_machines_are_real(observed)?;
        }
        check_obstacles(&plan.obstacles(), &self.operation.source)
    }

    async fn apply(&self, desired: &Desired, observed: Observed, plan: &Plan) -> Result<()> {
        let confirmed = self.confirmed.ok_or_else(|| miette!("the upgrade was not confirmed"))?;
        Box::pin(confirmed.apply(Planned::new(desired, observed, plan.clone()))).await.map(drop)
    }

    /// Reads the state of the cloud. Adds the effects of the whole upgrade on volumes and applications to its first plan.
    pub(super) async fn observe_and_inspect(&self, labels: &mut Labels) -> Result<Round> {
        let deadline = self.operation.time_budget.step_deadline(OBSERVE_TIMEOUT);
        let Round { observed, plan, upgrade } = self.read_cloud(deadline, labels).await?;
        if !upgrade.masters.is_empty() && self.desired.spec().cluster.masters < 3 {
            return Err(Error::TooFewMasters.into());
        }
        // The overview has the remarks only with a plan that has steps.
        if let Some(remark) = upgrade_target_remark(self.desired, &observed)
            && plan.is_empty()
        {
            self.operation.command.note(&remark);
        }
        let replaced = upgrade.nodes();
        let later =
            replaced.iter().map(|name| node::host_name_of(self.desired.spec(), *name)).collect::<Vec<_>>();
        let mut planned = Planned::new(self.desired, observed, plan);
        planned.draft().inspect_replacements(&later);
        let inspecting = async {
            let nodes = self.operation.any_nodes(&planned.observed).ok();
            let volumes = Volumes::of_option(self.request.destroy_volumes);
            planned.draft().inspect_effects(nodes.as_deref(), &later, volumes).await;
            Ok(planned.draft().inspect_account(&self.operation.client, &later).await?)
        };
        cancellable(&self.operation.stop, deadline, Box::pin(inspecting)).await?;
        let (plan, observed) = planned.into_parts();
        self.check(&observed, &plan)?;
        Ok(Round { observed, plan, upgrade })
    }

    /// Reads the state of the cloud, without asking the nodes. Lists the images' manifests once, when masters are left.
    async fn read_cloud(&self, deadline: Instant, labels: &mut Labels) -> Result<Round> {
        let work = async {
            let mut observed = discover(&self.operation.client, self.desired).await?;
            let plan = plan_round(self.desired, &mut observed);
            self.check(&observed, &plan)?;
            let spec = self.desired.spec();
            if observed.machines.is_empty() {
                return Err(Error::NoNodes(spec.cluster.name.clone()).into());
            }
            let image = self.desired.changes().image.as_ref().unwrap_or(&spec.image.name);
            let upgrade = find_upgrade(self.desired, &observed, self.request.options.only);
            let mut upgrade = upgrade.ok_or_else(|| Error::NoImage(image.clone()))?;
            if !upgrade.masters.is_empty() || observed.record().is_marathon_stopped || plan.creates_master() {
                let labels = match labels {
                    Some(labels) => labels,
                    None => {
                        labels.insert(catalogue::labels(&self.operation.client).await.map_err(Error::Images)?)
                    }
                };
                upgrade.marathon = find_marathon_change(self.desired, &observed, (&upgrade.image.id, labels));
            }
            if !upgrade.is_done() {
                observed.read_limits(&self.operation.client).await.map_err(cluster::Error::from)?;
            }
            Ok(Round { observed, plan, upgrade })
        };
        cancellable(&self.operation.stop, deadline, Box::pin(work)).await
    }

    /// Carries out the upgrade that the user has confirmed, with the extra agents that its first plan names.
    pub(crate) async fn carry_out(&self, first: Round, labels: Labels) -> Result<Upgraded> {
        let extra_agents = first.plan.service().extra_agents.clone();
        if extra_agents.is_empty() {
            return self.run_rounds(Some(first), labels).await;
        }
        // The first repair of the rounds creates or removes the extra agents.
        let reach = async |desired: &Desired| Rounds { desired, ..*self }.run_rounds(None, None).await;
        with_extra_agents(self.desired, &extra_agents, |text| self.operation.command.note(text), reach).await
    }

    /// Runs the rounds. `first` is the first round, if its state of the cloud is still current.
    ///
    /// Each round does the first work of the loop that is due, and the next round reads the cloud again.
    async fn run_rounds(&self, mut first: Option<Round>, mut labels: Labels) -> Result<Upgraded> {
        let mut repairs = Repairs::default();
        let mut switched = Switches::default();
        let mut replaced = Vec::new();
        let mut broken = None;
        let mut has_written_tags = false;
        let mut is_soaked = false;
        loop {
            let Round { observed, plan, mut upgrade } = match first.take() {
                Some(first) => first,
                None => {
                    let deadline = self.operation.time_budget.step_deadline(OBSERVE_TIMEOUT);
                    self.read_cloud(deadline, &mut labels).await?
                }
            };
            // Lists can still have a tag that was just removed.
            if is_soaked {
                upgrade.unfinished_soak = None;
            }
            if !has_written_tags {
                has_written_tags = true;
                let plan =
                    plan_upgrade_tags(self.desired, &observed, upgrade.soak_left(&self.request.options));
                if !plan.is_empty() {
                    self.apply(self.desired, observed, &plan).await?;
                    continue;
                }
            }
            if let Some(plan) = self.end_old_marathon(&observed, &upgrade, &mut switched).await? {
                self.apply(self.desired, observed, &plan).await?;
                continue;
            }
            let broken = match &mut broken {
                Some(broken) => broken,
                None => broken.insert(self.find_broken_nodes(&observed, &upgrade).await?),
            };
            if let Some(batch) = self.replace_broken_nodes(&observed, &upgrade, broken).await? {
                replaced.extend(batch.nodes.iter().copied());
                continue;
            }
            if repairs.needs(&plan)? {
                self.repair(observed, &upgrade, plan).await?;
                continue;
            }
            if let Some(plan) = self.switch_marathon(&observed, &upgrade, &mut switched).await? {
                self.apply(self.desired, observed, &plan).await?;
                continue;
            }
            if let Some(soak) = upgrade.due_soak(&self.request.options) {
                self.watch_canary(&observed, &upgrade, soak).await?;
                is_soaked = true;
                let plan = plan_upgrade_tags(self.desired, &observed, None);
                self.apply(self.desired, observed, &plan).await?;
                continue;
            }
            let batch = if upgrade.is_done() { None } else { self.next_batch(&observed, &upgrade).await? };
            let Some(batch) = batch else {
                self.spread_applications(observed).await?;
                let cluster = self.desired.cluster().to_owned();
                return Ok(Upgraded { cluster, image: upgrade.image, replaced });
            };
            self.replace(observed, &upgrade, &batch).await?;
            replaced.extend(batch.nodes.iter().copied());
        }
    }

    /// Spreads the applications that are on one agent. An upgrade without nodes to replace does so too: it may continue a killed one.
    async fn spread_applications(&self, observed: Observed) -> Result<()> {
        if !self.desired.moves().spreads() {
            return Ok(());
        }
        let Ok(nodes) = self.operation.nodes() else { return Ok(()) };
        let masters = self.masters(&observed)?;
        let asking =
            async { Ok(timeout(lengthened(HEALTH_TIMEOUT), nodes.workloads(&masters)).await.ok().flatten()) };
        let workloads = self.operation.cancellable(2 * HEALTH_TIMEOUT, asking).await?;
        // The step asks again if there was no answer, and warns.
        if workloads.is_some_and(|answer| {
            answer.run_specs.is_some()
                && cluster::crowded_applications(&answer, self.desired.spec()).is_empty()
        }) {
            return Ok(());
        }
        let plan = cluster::planner::plan_spreading(self.desired, &observed);
        self.apply(self.desired, observed, &plan).await
    }

    /// Does what an apply would do. A master that it creates runs no new version of Marathon beside several old ones.
    async fn repair(&self, mut observed: Observed, upgrade: &Upgrade, mut plan: Plan) -> Result<()> {
        if plan.creates_master() {
            if let Some(image) = self.image_of_old_marathon(&observed, upgrade) {
                self.operation.command.note(&format!(
                    "missing nodes get the image {} ({}) first, since the masters run its version of Marathon",
                    image.name, image.id
                ));
                let again = Planned::with_image(self.desired, observed, Some(image));
                (plan, observed) = again.into_parts();
                self.check(&observed, &plan)?;
            } else {
                self.leave_one_old_marathon(&observed, upgrade, &[]).await?;
            }
        }
        self.apply(self.desired, observed, &plan).await
    }

    /// Gives the nodes new virtual machines.
    async fn replace(&self, mut observed: Observed, upgrade: &Upgrade, batch: &Batch) -> Result<()> {
        let left = upgrade.masters.len() + upgrade.agents.len();
        self.operation.command.note(&format!("replacing {batch} ({} left)", counted(left, "node")));
        let replace = batch.nodes.iter().copied().collect();
        let changes = RequestedChanges { replace, ..RequestedChanges::default() };
        let desired = self.desired.clone().with_changes(changes);
        let plan = if batch.nodes.iter().all(|node| node.role == Role::Agent) {
            plan_agent_replacements(self.desired, &observed, &batch.nodes, batch.at_a_time)
        } else {
            plan_round(&desired, &mut observed)
        };
        self.check(&observed, &plan)?;
        let replaced = self.apply(&desired, observed, &plan).await;
        if replaced.is_err() {
            self.operation.command.note(
                "the upgrade has stopped: `mesostack upgrade` continues it, `mesostack upgrade --back` returns to the earlier \
                 image",
            );
        }
        replaced
    }

    /// Waits until the cluster is healthy, and chooses the next nodes.
    async fn next_batch(&self, observed: &Observed, upgrade: &Upgrade) -> Result<Option<Batch>> {
        let status = self.wait_until_healthy(observed, upgrade).await?;
        let nodes = self.operation.nodes()?;
        let masters = self.masters(observed)?;
        let resources = async { Ok(other_frameworks_resources(&*nodes, &masters).await) };
        let resources = self.operation.cancellable(HEALTH_TIMEOUT, resources).await?;
        // An agent without known tasks always has room.
        let resources = resources
            .map(|resources| if self.desired.moves().allows_outage() { Vec::new() } else { resources });
        let batch = upgrade.next_batch(&self.request.options, &status, resources.as_deref());
        Ok(batch.map_err(Error::from)?)
    }

    fn masters(&self, observed: &Observed) -> Result<Vec<NodeEndpoint>, Error> {
        self.desired.spec().masters().into_iter().map(|node| self.endpoint(observed, node)).collect()
    }

    fn endpoint(&self, observed: &Observed, node: Node) -> Result<NodeEndpoint, Error> {
        let unknown = Error::UnknownHostKey(node.name());
        Inventory { desired: self.desired, observed }.recorded_endpoint(node).map_err(|_| unknown)
    }

    async fn status(&self, observed: &Observed, upgrade: &Upgrade) -> Result<Status> {
        self.status_of(&self.masters(observed)?, observed, upgrade).await
    }

    async fn status_of(
        &self,
        masters: &[NodeEndpoint],
        observed: &Observed,
        upgrade: &Upgrade,
    ) -> Result<Status> {
        let deadline = self.operation.time_budget.step_deadline(HEALTH_TIMEOUT);
        let nodes = self.operation.nodes()?;
        let agents = self.desired.agents(observed);
        let status = async { Ok(nodes.status(masters, &agents, deadline).await) };
        let mut status =
            cancellable(&self.operation.stop, deadline + HEALTH_INTERVAL, Box::pin(status)).await?;
        if let Some(change) = &upgrade.marathon
            && observed.record().is_marathon_stopped
        {
            status.accept_stopped_marathon(&change.old.iter().map(ToString::to_string).collect::<Vec<_>>());
        }
        Ok(status)
    }

    async fn wait_until_healthy(&self, observed: &Observed, upgrade: &Upgrade) -> Result<Status> {
        let deadline = self.operation.time_budget.step_deadline(self.desired.spec().deadlines.health);
        let check = async || {
            let status = self.status(observed, upgrade).await?;
            Ok(if status.healthy {
                Check::Done(status)
            } else {
                Check::again_until(HEALTH_INTERVAL, deadline - HEALTH_INTERVAL, status)
            })
        };
        let status = until(self.operation, check).await?;
        if !status.healthy {
            let what = "no further node is replaced, since the cluster is not healthy";
            return Err(Error::unhealthy(what, &status).into());
        }
        Ok(status)
    }

    /// Watches the cluster for a while after the first agents were replaced.
    async fn watch_canary(&self, observed: &Observed, upgrade: &Upgrade, soak: Duration) -> Result<()> {
        let agents = list(&upgrade.upgraded);
        self.operation.command.note(&format!("watching {agents} for {} s", soak.as_secs()));
        let end = Instant::now() + soak;
        let mut failed_checks = 0;
        while Instant::now() < end {
            let left = end.saturating_duration_since(Instant::now());
            self.operation.pause(HEALTH_INTERVAL.min(left)).await?;
            let status = self.status(observed, upgrade).await?;
            failed_checks = if status.healthy { 0 } else { failed_checks + 1 };
            if failed_checks >= MAX_FAILED_CHECKS {
                let what = format!("the cluster is not healthy after {agents} got the new image");
                return Err(Error::unhealthy(what, &status).into());
            }
        }
        Ok(())
    }
}
