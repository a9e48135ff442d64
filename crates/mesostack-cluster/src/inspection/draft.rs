//! The phases that complete a plan with further answers of the nodes and the cloud.
//!
//! The planner cannot get these answers beforehand, since the plan's steps decide which questions are needed.

use std::{fmt::Display, sync::Arc};

use cloudstack::{Client, resource::ListCapabilities};
use futures::FutureExt;
use mesostack_node::{RefusedLogin, nodes::Nodes, protection::SecretTotals};
use miette::Result;

use super::{account::inspect_account, ask_nodes, jobs::inspect_stop};
use crate::{
    desired::{ClusterChange, Desired, Request},
    discovery::Error,
    plan::{Plan, Remark},
    planner::{LocalConditions, check_replacements, choices},
    saved_plan::SavedPlan,
    state::Observed,
    steps::{Action, Effect},
    storage::{lost_disks::LostDisk, retention::CleanUp},
};

/// The options of a [`ClusterChange`].
#[derive(Clone, Copy, Debug, Default)]
pub struct PlanOptions<'a> {
    pub volumes: Volumes,
    pub snapshots: ExistingSnapshots,
    /// True to leave out the steps on nodes.
    pub only_infrastructure: bool,
    /// A saved plan that the whole plan has to equal.
    pub saved: Option<&'a SavedPlan>,
}

/// The user's decision about the persistent volumes that a plan would destroy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Volumes {
    #[default]
    MustStay,
    MayBeDestroyed,
}

impl Volumes {
    /// Converts the option `--destroy-volumes`.
    pub fn of_option(destroy_volumes: bool) -> Self {
        if destroy_volumes { Self::MayBeDestroyed } else { Self::MustStay }
    }
}

/// The user's decision about the existing snapshots of data disks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ExistingSnapshots {
    #[default]
    Keep,
    /// `destroy` deletes all of the cluster's own snapshots, and `apply` those that nothing needs.
    Delete,
}

impl ExistingSnapshots {
    /// Converts the option `--delete-snapshots`.
    pub fn of_option(delete_snapshots: bool) -> Self {
        if delete_snapshots { Self::Delete } else { Self::Keep }
    }
}

/// The command that has requested a plan. It has the connections and the time limits, and can only read the plan.
pub trait Requester {
    fn client(&self) -> &Client;

    fn local_conditions(&self) -> LocalConditions;

    /// Returns the connections to the nodes, or `None` without a private key.
    fn connections(&self, observed: &Observed) -> Option<Arc<dyn Nodes>>;

    /// Awaits work that changes nothing, until its time limit or an interruption.
    fn wait_for<T>(&self, work: impl Future<Output = Result<T>>) -> impl Future<Output = Result<T>>;

    /// Logs in to a master, so that `nodes` knows whether the key in use is refused.
    fn try_key(&self, nodes: &dyn Nodes, draft: &Draft<'_>) -> impl Future<Output = ()>;

    /// Asks the masters for the numbers of named logins and of secrets of applications.
    fn count_secrets(&self, observed: &Observed) -> impl Future<Output = SecretCounts>;

    /// Returns the plan as it would be saved.
    fn save(&self, draft: &Draft<'_>) -> Result<SavedPlan>;

    /// Checks that a saved plan equals the new plan, and may be applied without a question.
    fn check_saved(&self, saved: &SavedPlan, draft: &Draft<'_>) -> Result<()>;
}

/// The named logins and the secrets of applications that a cluster has.
#[derive(Clone, Debug)]
pub enum SecretCounts {
    NeverHadAny,
    /// No master has answered.
    Unknown,
    Known(SecretTotals),
}

/// A plan that is not complete yet, with the states that it was made from.
#[derive(Debug)]
pub struct Draft<'a> {
    pub desired: &'a Desired,
    pub observed: &'a mut Observed,
    plan: &'a mut Plan,
}

impl<'a> Draft<'a> {
    pub fn new(desired: &'a Desired, observed: &'a mut Observed, plan: &'a mut Plan) -> Self {
        Self { desired, observed, plan }
    }

    pub fn plan(&self) -> &Plan {
        self.plan
    }

    /// Adds the obstacles of a deleted or unreadable record, unless the plan has them.
    pub fn inspect_record(&mut self) {
        let present = self.plan.obstacles();
        let obstacles = self.observed.record_obstacles().into_iter();
        self.plan.add_obstacles(obstacles.filter(|obstacle| !present.contains(obstacle)));
    }

    /// Adds a command's warning after the plan's remarks.
    pub fn add_warning(&mut self, warning: &impl Display) {
        self.plan.add_remark(Remark::Worded(warning.to_string()));
    }

    /// Completes the plan of a [`ClusterChange`]. The order of the phases is the order of their remarks.
    ///
    /// # Errors
    /// The cloud cannot be read, the nodes refuse the key, or the saved plan is not current.
    pub async fn complete(&mut self, requester: &impl Requester, options: PlanOptions<'_>) -> Result<()> {
        self.inspect_change(requester, options).await?;
        // The comparison with a saved plan comes first, since these conditions can differ between computers.
        if *self.desired.request() == Request::Change(ClusterChange::Apply) {
            choices::add_to(self.plan, self.desired, self.observed, requester.local_conditions());
        }
        self.delete_or_keep_snapshots(requester, options.snapshots).await?;
        self.name_ending_secrets(requester).await;
        self.name_last_copies();
        Ok(())
    }

    /// Inspects the steps that the options leave, and compares the plan with the saved plan.
    pub(crate) async fn inspect_change(
        &mut self,
        requester: &impl Requester,
        options: PlanOptions<'_>,
    ) -> Result<()> {
        self.describe_staying_networks(requester).await?;
        if let Some(saved) = options.saved {
            // A saved plan has all steps, so the comparison comes before any step is left out.
            self.inspect(requester, options.volumes).await?;
            requester.check_saved(saved, self)?;
            self.leave_out_steps(options);
            let updates = saved.remark_on_updates(&requester.save(self)?);
            self.plan.add_worded_remarks(updates);
        } else {
            self.leave_out_steps(options);
            self.inspect(requester, options.volumes).await?;
        }
        if self.plan.steps.iter().any(|step| step.action.effect() == Effect::DeletesDisk) {
            read(requester, self.observed.read_snapshots_before_deletion(requester.client())).await?;
        }
        Ok(())
    }

    /// Adds what only the nodes know, such as the persistent volumes that the plan destroys, and then the account's limits.
    ///
    /// # Errors
    /// The cloud cannot be read, or the nodes refuse the key.
    pub async fn inspect(&mut self, requester: &impl Requester, volumes: Volumes) -> Result<()> {
        let nodes = requester.connections(self.observed);
        let asking = async {
            self.inspect_effects(nodes.as_deref(), &[], volumes).await;
            if let Some(nodes) = nodes.as_deref()
                && self.plan.has_steps_on_nodes()
            {
                requester.try_key(nodes, self).await;
            }
            Ok(())
        };
        requester.wait_for(asking.boxed_local()).await?;
        // Nobody could set up the new machines. A node with another host key can still be replaced.
        if let Some(refused @ RefusedLogin::Key { .. }) = nodes.and_then(|nodes| nodes.refused_login())
            && self.plan.has_steps_on_nodes()
        {
            return Err(refused.into());
        }
        self.inspect_limits(requester).await?;
        if !self.desired.has_surge_option() {
            self.plan.remove_surge_advice();
        }
        Ok(())
    }

    /// Adds the limits that the plan exceeds with its extra agents, or because the account may not expunge.
    ///
    /// # Errors
    /// The cloud cannot be read.
    pub async fn inspect_limits(&mut self, requester: &impl Requester) -> Result<()> {
        read(requester, self.inspect_account(requester.client(), &[])).await
    }

    /// Adds the reasons why the cloud cannot replace the machines `later`, which the command replaces after the plan.
    pub fn inspect_replacements(&mut self, later: &[String]) {
        let desired = self.desired.with_existing_agents(self.observed);
        self.plan.obstacles.extend(check_replacements(&desired, self.observed, later));
    }

    /// Names the applications of lost disks, asks the nodes about the effects of the plan, and records whether the user allows the loss of volumes.
    pub async fn inspect_effects(&mut self, nodes: Option<&dyn Nodes>, later: &[String], volumes: Volumes) {
        let lost_disks = match nodes {
            Some(nodes) => LostDisk::list(self.desired, self.observed, nodes).await,
            None => Vec::new(),
        };
        self.plan.add_applications(&lost_disks);
        ask_nodes(self.plan, self.desired, self.observed, nodes, later).await;
        self.plan.volume_loss.is_allowed = volumes == Volumes::MayBeDestroyed;
    }

    /// Adds the exceeded limits and the differences of new machines, also for the machines `later`. The caller sets the time limit.
    ///
    /// # Errors
    /// The cloud cannot be read.
    pub async fn inspect_account(&mut self, client: &Client, later: &[String]) -> Result<(), Error> {
        inspect_account(client, self.plan, self.desired, self.observed, later).await
    }

    /// Adds the remark on running jobs to the plan of a stop that waits for jobs.
    pub async fn inspect_stop(&mut self, nodes: &dyn Nodes) {
        inspect_stop(self.plan, self.desired, self.observed, nodes).await;
    }

    fn destroys(&self) -> bool {
        *self.desired.request() == Request::Change(ClusterChange::Destroy)
    }

    /// Says which networks a destruction leaves, if the account may not expunge machines.
    async fn describe_staying_networks(&mut self, requester: &impl Requester) -> Result<()> {
        if self.destroys()
            && self.plan.steps.iter().any(|step| matches!(step.action, Action::DeleteNetwork(_)))
        {
            let command = ListCapabilities::new();
            // Without an answer, the steps find out what the account may do.
            let answer = requester.wait_for(requester.client().call(&command).map(Ok)).await?;
            if answer.is_ok_and(|capabilities| !capabilities.allow_user_expunge_recover_vm) {
                self.plan.describe_without_expunge(self.observed);
            }
        }
        Ok(())
    }

    fn leave_out_steps(&mut self, options: PlanOptions<'_>) {
        if options.only_infrastructure {
            *self.plan = std::mem::take(self.plan).infrastructure_only();
        }
    }

    /// Reads the snapshots if they matter to the plan. Adds their deletion, or says how many outlast the cluster.
    async fn delete_or_keep_snapshots(
        &mut self,
        requester: &impl Requester,
        snapshots: ExistingSnapshots,
    ) -> Result<()> {
        let client = requester.client();
        if snapshots == ExistingSnapshots::Delete {
            read(requester, self.observed.read_snapshots(client)).await?;
            let clean_up = if self.destroys() { CleanUp::Destroy } else { CleanUp::Apply };
            self.plan.delete_snapshots(self.desired, self.observed, clean_up);
        } else if self.destroys() && self.desired.spec.cluster.has_data_disks() {
            read(requester, self.observed.read_snapshots(client)).await?;
            self.plan.remark_on_kept_snapshots(self.observed);
        }
        Ok(())
    }

    /// Says how many secrets and logins end with a destroyed cluster.
    async fn name_ending_secrets(&mut self, requester: &impl Requester) {
        if !self.destroys() {
            return;
        }
        let counts = match requester.count_secrets(self.observed).await {
            SecretCounts::NeverHadAny => return,
            SecretCounts::Unknown => None,
            SecretCounts::Known(counts) => Some(counts),
        };
        self.plan.add_remark(Remark::SecretsEnd { counts });
    }

    pub(crate) fn name_last_copies(&mut self) {
        let remarks = self.plan.remarks_on_last_copies(self.observed);
        self.plan.remarks.extend(remarks);
    }
}

/// Awaits list calls of the cloud.
async fn read<T, E: Into<Error>>(
    requester: &impl Requester,
    calls: impl Future<Output = Result<T, E>>,
) -> Result<T> {
    requester.wait_for(async { Ok(calls.await.map_err(Into::<Error>::into)?) }.boxed_local()).await
}
