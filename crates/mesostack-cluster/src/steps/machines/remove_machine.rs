//! Virtual machines that are removed.

use std::time::Duration;

use cloudstack::{Id, JobLength, resource::*};
use mesostack_config::lengthened;
use mesostack_messages::events::Work;
use serde::Serialize;
use tokio::time::Instant;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
#[cfg(test)]
use crate::test_model::TestCloud;
use crate::{
    engine::{ConcurrencyGroup, OnDuplicate, StepError, absent_as_found, accept_not_found},
    state,
    state::MachineState,
};

/// Time limit for a master's last copy of its log of changes. A master that is removed for a fault may never answer.
const KEEP_CHANGES_TIMEOUT: Duration = Duration::from_secs(10);

/// Removes a machine from a cluster that continues to exist. Where users may not expunge, a machine that is replaced is
/// only retired, and then reinstalled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Discard {
    pub host_name: String,
    pub machine: Id,
    pub why: String,
}

impl StepKind for Discard {
    const KIND: &'static str = "discard";
    const EFFECT: Effect = Effect::RemovesNode;
    const TYPICAL_DURATION: Duration = Duration::from_secs(10);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("discard {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("virtual machine {} ({})", self.host_name, self.why)))
    }

    fn reason(&self) -> Option<&str> {
        Some(&self.why)
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.check_volumes(vec![&self.host_name]).await?;
        run.change_leaders(work, &self.host_name).await?;
        run.drain_ingress(work, &self.host_name).await?;
        run.keep_changes(&self.host_name).await;
        // The step may have waited for a slot, and waits between attempts: the quorum is checked right before each one.
        let check = async || run.check_removable(&self.host_name).await;
        let fallback = run.fallback_for_replacement(&self.host_name);
        run.remove_machine_if(work, &self.host_name, &self.machine, fallback, check).await
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.remove_machine(&self.machine);
    }
}

/// Destroys a machine together with the whole cluster, or together with all masters in a recovery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Destroy {
    pub host_name: String,
    pub machine: Id,
}

impl Destroy {
    pub(crate) fn of(machine: &state::VirtualMachine) -> Self {
        Self { host_name: machine.reference.name.clone(), machine: machine.reference.id.clone() }
    }
}

impl StepKind for Destroy {
    const KIND: &'static str = "destroy";
    const EFFECT: Effect = Effect::RemovesNode;
    const TYPICAL_DURATION: Duration = Duration::from_secs(10);
    const PHASE: Phase = Phase::Destruction;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("destroy {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("virtual machine {}, with its disk", self.host_name)))
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        // An existing network stays, so its machines give up their addresses and names where users may not expunge.
        if !run.desired.changes.recovers && !run.observed.is_in_existing_network() {
            run.destroy(work, &self.machine).await?;
            return Ok(None);
        }
        let fallback = if run.desired.changes.recovers {
            run.fallback_for_replacement(&self.host_name)
        } else {
            IfNotExpunged::Destroy
        };
        run.remove_machine_if(work, &self.host_name, &self.machine, fallback, async || Ok(())).await
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.remove_machine(&self.machine);
    }
}

/// The end of a removed machine that the cloud refuses to expunge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum IfNotExpunged {
    Destroy,
    /// The machine is only retired.
    KeepForReinstall,
    /// The machine is only retired, and loses its rules. Destroyed machines would use up addresses and limits in a group that shrinks daily.
    KeepForGrowth,
}

/// The time at which a destroyed machine is expunged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expunge {
    Now,
    /// CloudStack expunges the machine after its own delay.
    Later,
}

impl RunContext<'_> {
    /// Lets a running master copy its newest changes to ZooKeeper. Does nothing for other machines.
    async fn keep_changes(&self, host_name: &str) {
        if self.protection.has_secrets()
            && let Some(at) = self.master_endpoint(host_name)
            && let Ok(nodes) = self.nodes()
        {
            nodes.keep_changes(&at, Instant::now() + lengthened(KEEP_CHANGES_TIMEOUT)).await;
        }
    }

    /// Returns whether the account may expunge machines. Makes no call after the cloud has refused that.
    pub(crate) async fn may_expunge(&self) -> Result<bool, StepError> {
        if self.known().cannot_expunge {
            return Ok(false);
        }
        let allowed = self.engine.client.call(&ListCapabilities::new()).await?.allow_user_expunge_recover_vm;
        self.known().cannot_expunge |= !allowed;
        Ok(allowed)
    }

    /// Chooses the end of a machine whose node may get a new machine.
    fn fallback_for_replacement(&self, host_name: &str) -> IfNotExpunged {
        if self.is_kept_for_reinstall(host_name) {
            IfNotExpunged::KeepForReinstall
        } else if self.desired.shrinks_by(host_name)
            && self.desired.keeps_for_growth(self.observed, host_name)
        {
            IfNotExpunged::KeepForGrowth
        } else {
            IfNotExpunged::Destroy
        }
    }

    /// Removes a machine, and frees its name, address and ports as far as the cloud allows.
    pub(super) async fn remove_machine(
        &self,
        work: &Work,
        host_name: &str,
        id: &Id,
    ) -> Result<(), StepError> {
        self.remove_machine_if(work, host_name, id, IfNotExpunged::Destroy, async || Ok(())).await.map(drop)
    }

    /// Removes a machine if `check` succeeds right before each attempt to end the machine.
    async fn remove_machine_if(
        &self,
        work: &Work,
        host_name: &str,
        id: &Id,
        fallback: IfNotExpunged,
        check: impl AsyncFn() -> Result<(), StepError>,
    ) -> StepResult {
        // In a shared network, somebody else could take the address of an expunged master before its next machine does.
        let keeps_address =
            fallback == IfNotExpunged::KeepForReinstall && self.earlier_address(host_name).is_some();
        let is_expunged = !keeps_address && self.destroy_if(work, id, Expunge::Now, &check).await?;
        let is_retired = !is_expunged && self.retire_if(work, host_name, id, &check).await?;
        self.known().machines.remove(host_name);
        self.known().substitutes.remove(host_name);
        if is_expunged {
            return Ok(None);
        }
        if is_retired && fallback == IfNotExpunged::KeepForReinstall {
            self.known().retired.insert(host_name.to_owned(), id.clone());
            return Ok(Some("stopped, to be reinstalled".to_owned()));
        }
        if is_retired && fallback == IfNotExpunged::KeepForGrowth {
            self.remove_rules_of(work, id).await?;
            return Ok(Some("stopped, to be reinstalled when the cluster grows".to_owned()));
        }
        self.free_and_destroy(work, id).await?;
        Ok(Some("its root disk counts against the account's limits until the cloud expunges it".to_owned()))
    }

    /// Destroys a machine and expunges it. Where users may not expunge, CloudStack does so after its own delay.
    pub(crate) async fn destroy(&self, work: &Work, id: &Id) -> Result<(), StepError> {
        let check = async || Ok(());
        if !self.destroy_if(work, id, Expunge::Now, &check).await? {
            self.destroy_if(work, id, Expunge::Later, &check).await?;
        }
        Ok(())
    }

    /// Destroys a machine if `check` succeeds right before each attempt. Returns false, and leaves the machine as it is, if the
    /// cloud refuses to expunge it.
    async fn destroy_if(
        &self,
        work: &Work,
        id: &Id,
        when: Expunge,
        check: &impl AsyncFn() -> Result<(), StepError>,
    ) -> Result<bool, StepError> {
        let expunge = when == Expunge::Now;
        if expunge && self.known().cannot_expunge {
            return Ok(false);
        }
        let client = &self.engine.client;
        let is_destroyed = |machine: &VirtualMachine| {
            MachineState::of(machine.state.as_str()) == MachineState::BeingDestroyed
        };
        let find = async || {
            let machines = client.list(&ListVirtualMachines::new().id(id)).await;
            Ok(absent_as_found(machines.map(|machines| machines.iter().all(is_destroyed)))?.map(|()| true))
        };
        let command = DestroyVirtualMachine::new(id).expunge(expunge);
        let job =
            async || self.behind_copies(work, &[id], self.engine.run_job(&command, JobLength::Long)).await;
        let delete = async || match job().await {
            // The result of a machine that is expunged has no machine in it, and cannot be decoded.
            Err(cloudstack::Error::Decode { .. }) if expunge => Ok(true),
            Err(error) if expunge && !error.is_not_found() && error.is_expunge_refused() => {
                self.known().cannot_expunge = true;
                Ok(false)
            }
            other => accept_not_found(other).map(|()| true),
        };
        self.engine.create_once_if(work, check, OnDuplicate::Refused, find, delete).await
    }
}
