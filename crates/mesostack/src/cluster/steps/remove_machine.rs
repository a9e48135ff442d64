//! Virtual machines that are removed.

use std::time::Duration;

use cloudstack::{Id, JobLength, resource::*};
use serde::Serialize;

use super::{Phase, RunContext, Sign, StepKind, StepResult};
#[cfg(test)]
use crate::cluster::test_model::TestCloud;
use crate::{
    cluster::{
        engine::{ConcurrencyGroup, OnDuplicate, StepError, absent_as_found, accept_not_found},
        state::MachineState,
    },
    events::Work,
};

/// Removes a machine from a cluster that continues to exist.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Discard {
    pub host_name: String,
    pub machine: Id,
    pub why: String,
}

impl StepKind for Discard {
    const KIND: &'static str = "discard";
    const TYPICAL_DURATION: Duration = Duration::from_secs(10);

    fn name(&self) -> String {
        format!("discard {}", self.host_name)
    }

    fn line(&self) -> Option<(Sign, String)> {
        Some((Sign::Remove, format!("virtual machine {} ({})", self.host_name, self.why)))
    }

    fn reason(&self) -> Option<&str> {
        Some(&self.why)
    }

    fn concurrency_group(&self) -> ConcurrencyGroup {
        ConcurrencyGroup::Machines
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.check_volumes(vec![&self.host_name]).await?;
        run.change_leaders(work, &self.host_name).await?;
        // The step may have waited for a slot, and waits between attempts: the quorum is checked right before each one.
        let check = async || run.check_removable(&self.host_name).await;
        run.destroy_if(work, &self.host_name, &self.machine, check).await?;
        if !run.known().cannot_expunge {
            // CloudStack removes the rules of an expunged machine.
            return Ok(None);
        }
        let network = run.network_id()?;
        let rules = run.engine.client.list(&ListPortForwardingRules::new().network_id(&network)).await?;
        for rule in rules.into_iter().filter(|rule| rule.virtual_machine_id == self.machine) {
            run.delete_port_forwarding_rule(work, &rule.id).await?;
        }
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.remove_machine(&self.machine);
    }
}

/// Destroys and expunges a machine together with the whole cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Destroy {
    pub host_name: String,
    pub machine: Id,
}

impl StepKind for Destroy {
    const KIND: &'static str = "destroy";
    const TYPICAL_DURATION: Duration = Duration::from_secs(10);

    fn name(&self) -> String {
        format!("destroy {}", self.host_name)
    }

    fn line(&self) -> Option<(Sign, String)> {
        Some((Sign::Remove, format!("virtual machine {}, with its disk", self.host_name)))
    }

    fn phase(&self) -> Phase {
        Phase::Destruction
    }

    fn concurrency_group(&self) -> ConcurrencyGroup {
        ConcurrencyGroup::Machines
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.destroy(work, &self.host_name, &self.machine).await.map(|()| None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.remove_machine(&self.machine);
    }
}

impl RunContext<'_> {
    /// Checks that a machine's name and address are free again as soon as it is destroyed.
    pub(super) async fn check_expunge_allowed(&self, host_name: &str) -> Result<(), StepError> {
        let capabilities = self.engine.client.call(&ListCapabilities::new()).await?;
        match capabilities.allow_user_expunge_recover_vm {
            true => Ok(()),
            false => Err(StepError::CannotExpunge { host_name: host_name.to_owned() }),
        }
    }

    /// Destroys a machine and expunges it. Where users may not expunge, CloudStack does so after its own delay.
    pub(super) async fn destroy(&self, work: &Work, host_name: &str, id: &Id) -> Result<(), StepError> {
        self.destroy_if(work, host_name, id, async || Ok(())).await
    }

    /// Destroys a machine if `check` succeeds right before each attempt.
    async fn destroy_if(
        &self,
        work: &Work,
        host_name: &str,
        id: &Id,
        check: impl AsyncFn() -> Result<(), StepError>,
    ) -> Result<(), StepError> {
        let client = &self.engine.client;
        let is_destroyed = |machine: &VirtualMachine| {
            MachineState::of(machine.state.as_str()) == MachineState::BeingDestroyed
        };
        let find = async || {
            let machines = client.list(&ListVirtualMachines::new().id(id)).await;
            absent_as_found(machines.map(|machines| machines.iter().all(is_destroyed)))
        };
        let destroy = async |expunge: bool| {
            let command = DestroyVirtualMachine::new(id).expunge(expunge);
            client.run(&command, JobLength::Long, self.engine.long_job_deadline()).await.map(drop)
        };
        let delete = async || {
            let expunge = !self.known().cannot_expunge;
            match destroy(expunge).await {
                // The result of a machine that is expunged has no machine in it, and cannot be decoded.
                Err(cloudstack::Error::Decode { .. }) if expunge => Ok(()),
                Err(error) if expunge && !error.is_not_found() && error.is_expunge_refused() => {
                    self.known().cannot_expunge = true;
                    destroy(false).await
                }
                other => accept_not_found(other),
            }
        };
        self.engine.create_once_if(work, check, (OnDuplicate::Refused, find), delete).await?;
        self.known().machines.remove(host_name);
        Ok(())
    }
}
