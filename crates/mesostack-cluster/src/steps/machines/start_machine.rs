//! Virtual machines that are started.

use std::time::Duration;

use cloudstack::{Id, resource::*};
use mesostack_config::AntiAffinity;
use mesostack_messages::{counted, events::Work};
use mesostack_node::SSH_PORT;
use serde::Serialize;
use tokio::time::Instant;

use super::{Check, Deploy, Effect, Line, RunContext, StepKind, StepResult};
use crate::{
    desired::WantedMachine,
    engine::{
        ConcurrencyGroup, StepError,
        retry_policy::{self, Verdict},
    },
    record::{Entry, SetUpMark, TagKind},
    state::MachineState,
    steps::wait,
};

#[cfg(test)]
use crate::state::NetworkState;
#[cfg(test)]
use crate::test_model::TestCloud;

/// The number of times that a machine is recreated.
const MAX_RECREATIONS: u32 = 2;

/// Starts a machine, or waits until it runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Start {
    pub host_name: String,
    /// True if the same plan creates the machine.
    pub fresh: bool,
}

impl StepKind for Start {
    const KIND: &'static str = "start";
    const EFFECT: Effect = Effect::StartsNodes;
    const TYPICAL_DURATION: Duration = Duration::from_secs(30);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("start {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        if self.fresh {
            return None;
        }
        Some(Line::change(format!("virtual machine {}: start", self.host_name)))
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.start_machine(work, &self.host_name).await
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let mut machines = cloud.observed.machines.iter_mut();
        let machine = machines.find(|machine| machine.reference.name == self.host_name);
        machine.expect("a machine").state = MachineState::Running;
        cloud.network().state = NetworkState::Implemented;
    }
}

/// The reason why a machine does not run.
enum NotStarted {
    /// The machine is in the state `Error`.
    InErrorState(StepError),
    Other(StepError),
}

impl From<StepError> for NotStarted {
    fn from(error: StepError) -> Self {
        Self::Other(error)
    }
}

impl From<cloudstack::Error> for NotStarted {
    fn from(error: cloudstack::Error) -> Self {
        Self::Other(error.into())
    }
}

impl RunContext<'_> {
    /// Starts a machine, or waits until it runs. Returns how often it was recreated, if it was.
    pub(super) async fn start_machine(&self, work: &Work, host_name: &str) -> StepResult {
        let started = self.start_or_recreate(work, host_name).await;
        self.known().recreating.remove(host_name);
        let needs_own_host = self.desired.spec.cluster.anti_affinity == AntiAffinity::Strict
            && self.desired.spec.cluster.masters > 1
            && self.desired.machine(host_name).is_some_and(|wanted| wanted.is_master());
        started.map_err(|error| match error {
            StepError::Cloud(source) if needs_own_host && source.is_without_host() => {
                StepError::NoHostForMaster { host_name: host_name.to_owned(), source: Box::new(source) }
            }
            other => other,
        })
    }

    async fn start_or_recreate(&self, work: &Work, host_name: &str) -> StepResult {
        let mut recreated = 0;
        loop {
            let error = match self.try_to_start(work, host_name).await {
                Ok(()) if recreated == 0 => return Ok(None),
                Ok(()) => {
                    return Ok(Some(format!(
                        "recreated after the state `Error` ({})",
                        counted(recreated, "time")
                    )));
                }
                Err(NotStarted::Other(error)) => return Err(error),
                Err(NotStarted::InErrorState(error)) => error,
            };
            self.engine.machine_concurrency.decrease();
            let failed = self.machine_id(host_name)?;
            self.known().recreating.insert(host_name.to_owned());
            self.remove_machine(work, host_name, &failed).await?;
            recreated += 1;
            if recreated > MAX_RECREATIONS {
                return Err(error);
            }
            let pause = retry_policy::backoff(5, recreated);
            self.engine.release_slot_and_wait_before_retry(work, error, pause).await?;
            self.recreate_machine(work, host_name).await?;
        }
    }

    async fn try_to_start(&self, work: &Work, host_name: &str) -> Result<(), NotStarted> {
        let id = self.machine_id(host_name)?;
        let observed = self.observed.machine(host_name);
        let was_changing = observed
            .is_some_and(|machine| machine.state == MachineState::Changing && machine.reference.id == id);
        if was_changing && self.wait_for_stable_state(work, &id).await? == MachineState::Running {
            return Ok(());
        }
        let mut attempt = 1;
        loop {
            let command = StartVirtualMachine::new(&id);
            let Err(error) = self.run_start_job(work, &command, Some(&id)).await? else { return Ok(()) };
            let verdict = retry_policy::verdict(&error, attempt);
            // A job that took too long goes on in the cloud. The next run waits for the machine's state.
            if verdict == Verdict::StopRun || matches!(error, cloudstack::Error::Deadline { .. }) {
                return Err(error.into());
            }
            // Whatever the error says, only the machine's state counts.
            match (self.wait_for_stable_state(work, &id).await?, verdict) {
                (MachineState::Running, _) => return Ok(()),
                (MachineState::Stopped, Verdict::Retry(pause) | Verdict::CheckThenRetry(pause)) => {
                    self.engine.release_slot_and_wait_before_retry(work, error, pause).await?;
                }
                (MachineState::Failed, _) => return Err(NotStarted::InErrorState(error.into())),
                (MachineState::Stopped, _) if error.is_without_host() => return Err(error.into()),
                // The start may have been refused because the machine runs, and lists may not show that yet.
                (MachineState::Stopped, _) if self.poll_until_running(work, &id).await? => return Ok(()),
                _ => return Err(error.into()),
            }
            attempt += 1;
        }
    }

    async fn fetch_machine(&self, id: &Id) -> Result<Option<VirtualMachine>, StepError> {
        Ok(self.engine.client.list(&ListVirtualMachines::new().id(id)).await?.pop())
    }

    /// Looks for a machine until it is listed, for some seconds.
    pub(super) async fn find_machine(
        &self,
        work: &Work,
        id: &Id,
    ) -> Result<Option<VirtualMachine>, StepError> {
        self.engine.find(work, retry_policy::LOOKUP_DELAYS, &async || self.fetch_machine(id).await).await
    }

    async fn poll_until_running(&self, work: &Work, id: &Id) -> Result<bool, StepError> {
        let is_running =
            |machine: &VirtualMachine| MachineState::of(machine.state.as_str()) == MachineState::Running;
        let find = async || Ok(self.fetch_machine(id).await?.filter(is_running));
        Ok(self.engine.find(work, retry_policy::LOOKUP_DELAYS, &find).await?.is_some())
    }

    /// Waits until a machine is neither starting nor stopping, and returns its state.
    pub(crate) async fn wait_for_stable_state(
        &self,
        work: &Work,
        id: &Id,
    ) -> Result<MachineState, StepError> {
        let began = Instant::now();
        let limit = self.engine.limits.long_job;
        let check = async || {
            let machine = self.find_machine(work, id).await?;
            let Some(machine) = machine else { return Ok(Check::Done(MachineState::BeingDestroyed)) };
            Ok(match MachineState::of(machine.state.as_str()) {
                MachineState::Changing => wait::in_state("the machine", machine.state.as_str(), began, limit),
                stable => Check::Done(stable),
            })
        };
        self.wait(work, None).until(check).await
    }

    /// Creates a removed machine again, together with its rules.
    async fn recreate_machine(&self, work: &Work, host_name: &str) -> Result<(), StepError> {
        let wanted = self.desired.machine(host_name);
        let wanted = wanted.ok_or_else(|| StepError::unknown(format!("the wanted machine {host_name}")))?;
        // The private host key exists only in the run that generated it.
        if !self.known().host_keys.contains_key(host_name) {
            self.renew_host_key(work, wanted).await?;
        }
        let catalogue = &self.observed.catalogue;
        let template = catalogue.template.as_ref().ok_or_else(|| StepError::unknown("the image"))?;
        let offering = catalogue.offerings.get(&wanted.offering);
        let offering = offering.ok_or_else(|| StepError::unknown("the service offering"))?;
        let has_group = self.known().affinity_group.is_some();
        let deploy = Deploy {
            host_name: host_name.to_owned(),
            node: wanted.node.clone(),
            offering: offering.clone(),
            size: wanted.requested_size(catalogue).unwrap_or(wanted.size),
            template: template.clone(),
            apart: has_group && self.desired.is_in_affinity_group(&wanted.node),
        };
        deploy.run(self, work).await?;
        self.attach_data_disk(work, host_name).await?;
        self.recreate_rules(work, wanted).await
    }

    /// Replaces the tags about a node's removed machine by a new host key.
    async fn renew_host_key(&self, work: &Work, wanted: &WantedMachine) -> Result<(), StepError> {
        let host_name = &wanted.host_name;
        let old = [TagKind::HostKey, TagKind::SetUp].map(|kind| kind.key_for(host_name));
        let mut new = Vec::new();
        // The new master replaces a master that had data, and has to get the data from the other masters first.
        if wanted.is_master() && self.record.read(|record| record.node(host_name).set_up_mark.is_some()) {
            new.push(Entry::SetUp(host_name, &SetUpMark::EmptyReplica).tag());
        }
        self.write_tags(work, &new, std::slice::from_ref(host_name), &old).await
    }

    /// Gives a recreated machine its port forwarding rule, and assigns a master to the load balancer rules.
    async fn recreate_rules(&self, work: &Work, wanted: &WantedMachine) -> Result<(), StepError> {
        let host_name = &wanted.host_name;
        let _lock = self.engine.network_rule_lock.lock().await;
        // Other machines are starting, perhaps the first ones of the network: its router accepts no rules meanwhile.
        self.await_network(work).await?;
        if let Some(port) = wanted.node.ssh_port {
            self.create_port_forwarding_rule(work, host_name, port, SSH_PORT).await?;
        }
        if wanted.is_master() {
            for rule in &self.desired.load_balancer_rules {
                let members = vec![self.machine_id(host_name)?];
                self.assign_members(work, rule.public_port, members).await?;
            }
        }
        Ok(())
    }
}
