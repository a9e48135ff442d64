//! The deployment of a machine: its attempts, and the substitutes for a name or an address that is taken.

use std::{net::Ipv4Addr, time::Duration};

use cloudstack::{Id, JobLength, resource::*};
use mesostack_config::{Node, Role};
use mesostack_messages::{events::Work, wait::Waiter};
use tokio::time::Instant;

use super::{Deploy, RunContext, context::KnownMachine};
use crate::{
    desired::Entrance,
    engine::{
        StepError,
        retry_policy::{self, Verdict},
    },
    record,
    state::MachineState,
};

/// The number of deployments with a wrong address after which the step fails.
const MAX_WRONG_ADDRESSES: u32 = 3;
/// The pause before a name that is still in use is requested again.
const NAME_RETRY_DELAY: Duration = Duration::from_secs(2);
/// The time in which lists show a new machine. A name that is in use without one belongs to a destroyed machine.
const LIST_DELAY: Duration = Duration::from_secs(6);
/// The most substitutes that are tried for a node.
const MAX_SUBSTITUTES: usize = 16;

/// The progress of a machine's deployment.
struct DeployProgress {
    /// The number of the attempt, from 1.
    attempt: u32,
    /// True if an attempt of this run may have created a machine. Then the machine with the name is ours. It is ours too if it
    /// has the host key that this run generated.
    may_be_created: bool,
    /// The time of the first attempt.
    began: Instant,
    /// The name that is requested: the node's host name, or a substitute's.
    name: String,
    /// The node with the address that is requested.
    node: Node,
    /// The number of the substitute; 0 while the node's own name is requested.
    substitute: usize,
    /// The number that is added to it in the name.
    offset_of_names: usize,
    /// The address for which the machine asks in a shared network. Without one, the cloud chooses.
    earlier_address: Option<Ipv4Addr>,
}

impl DeployProgress {
    /// Continues with the next substitute's name.
    fn rename(&mut self, host_name: &str) {
        self.substitute += 1;
        self.name = record::substitute_name(host_name, self.offset_of_names + self.substitute);
        self.attempt = 1;
        self.may_be_created = false;
    }
}

/// The result of looking for a machine's name.
enum DeployRecord {
    Nothing,
    /// A machine in the state `Error`. It is removed by now.
    FailedAndRemoved,
    Machine(Box<VirtualMachine>),
}

/// The state in which the job of a deployment leaves the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DeployMode {
    Stopped,
    Started,
}

/// A machine that was created or reinstalled.
pub(super) struct ProvidedMachine {
    pub(super) state: MachineState,
    /// The detail that events show for the step.
    pub(super) detail: String,
}

impl RunContext<'_> {
    /// Reinstalls the node's retired machine, or creates a machine.
    pub(super) async fn provide_machine(
        &self,
        work: &Work,
        step: &Deploy,
        mode: DeployMode,
    ) -> Result<ProvidedMachine, StepError> {
        if self.reinstall(work, step).await? {
            let detail = format!("{}, reinstalled", self.describe_address(step));
            return Ok(ProvidedMachine { state: MachineState::Stopped, detail });
        }
        let state = self.create_machine(work, step, mode).await?;
        Ok(ProvidedMachine { state, detail: self.describe_address(step) })
    }

    /// Names the address that the step's machine has got, and the reason if the plan has another address.
    fn describe_address(&self, step: &Deploy) -> String {
        let address = self.at_its_address(&step.host_name, &step.node).address;
        if let Ok(Entrance::Machine(of_machine)) = self.entrance(&step.host_name) {
            of_machine.to_string()
        } else if address == step.node.address {
            address.to_string()
        } else {
            format!("{address}, since another machine still has {}", step.node.address)
        }
    }

    /// Creates a machine once, and returns its state.
    ///
    /// A machine that a failed attempt leaves in the state `Error` keeps the name: it is removed before the next attempt.
    async fn create_machine(
        &self,
        work: &Work,
        step: &Deploy,
        mode: DeployMode,
    ) -> Result<MachineState, StepError> {
        let network = self.network_id()?;
        let host_name = step.host_name.as_str();
        let exists = |state| !matches!(state, MachineState::Failed | MachineState::BeingDestroyed);
        let cloud_chooses = self.network_kind().chooses_addresses();
        let mut progress = DeployProgress {
            attempt: 1,
            may_be_created: false,
            began: Instant::now(),
            name: host_name.to_owned(),
            node: step.node.clone(),
            substitute: 0,
            offset_of_names: if cloud_chooses { self.number_in_names(work).await? } else { 0 },
            earlier_address: self.earlier_address(host_name),
        };
        let in_file = self.desired.spec.node(step.node.role, step.node.number).map(|node| node.address);
        if cloud_chooses || in_file != Some(progress.node.address) {
            // Only its name tells later runs why a machine has another address than the file says.
            progress.rename(host_name);
        }
        let mut wrong_addresses = 1;
        let machine = loop {
            let mut command = self.deploy_command(step, &progress.node)?.name(&progress.name);
            command.ip_address =
                if cloud_chooses { progress.earlier_address } else { Some(progress.node.address) };
            let deployed = if mode == DeployMode::Started {
                self.run_start_job(work, &command, None).await?
            } else {
                let command = command.start_vm(false);
                self.engine.run_machine_job(&command, JobLength::Short, exists, None, async {}).await
            };
            let machine = match deployed {
                Ok(machine) => machine,
                Err(error) => {
                    // A job that failed had started: the name was free, and the machine is its own.
                    progress.may_be_created |=
                        error.is_outcome_unknown() || matches!(error, cloudstack::Error::Job { .. });
                    let recovery = self.recover_from_failure(work, &network, host_name, error, &mut progress);
                    let Some(machine) = recovery.await? else { continue };
                    machine
                }
            };
            let Some(error) = wrong_address(&machine, &network, &progress.node).filter(|_| !cloud_chooses)
            else {
                break machine;
            };
            self.remove_with_wrong_address(work, host_name, &machine.id, error, wrong_addresses).await?;
            wrong_addresses += 1;
        };
        let address = self.address_in_shared_network(&machine)?;
        self.warn_of_other_address(host_name, address);
        let created = KnownMachine { id: machine.id, template: step.template.id.clone(), address };
        let is_substitute = progress.substitute > 0;
        self.known().add_created(host_name, created, progress.node.address, is_substitute);
        Ok(MachineState::of(machine.state.as_str()))
    }

    /// Returns the machine that a failed deployment has left, if it exists and is ours. Returns `None` after the pause before
    /// the next attempt.
    async fn recover_from_failure(
        &self,
        work: &Work,
        network: &Id,
        host_name: &str,
        error: cloudstack::Error,
        progress: &mut DeployProgress,
    ) -> Result<Option<VirtualMachine>, StepError> {
        let verdict = retry_policy::verdict(&error, progress.attempt);
        let is_detached = matches!(error, cloudstack::Error::Deadline { .. });
        if is_detached || verdict == Verdict::StopRun {
            return Err(error.into());
        }
        if matches!(&error, cloudstack::Error::Api(error) if error.code == 530) {
            // CloudStack does not tell users that an address is in use. It only leaves such a record.
            let is_rejected = self.remove_rejected_record(work, host_name, &progress.name).await?;
            let is_last = progress.substitute > 0 || verdict == Verdict::FailStep;
            if self.network_kind().chooses_addresses() {
                // An address that has left the network's pool gives the same error, and no record.
                if (is_rejected || verdict == Verdict::FailStep) && progress.earlier_address.take().is_some()
                {
                    progress.attempt = 1;
                    return Ok(None);
                }
            } else if is_rejected && is_last {
                if progress.node.role == Role::Agent {
                    self.try_substitute(host_name, progress, error)?;
                    return Ok(None);
                }
                let host_name = host_name.to_owned();
                let address = progress.node.address;
                if self.observed.surroundings.has_redundant_routers {
                    return Err(StepError::AddressRefused { host_name, address });
                } else if !self.may_expunge().await? {
                    return Err(StepError::CannotExpunge { host_name });
                }
            }
        }
        let verdict = match self.find_deploy_record(work, network, host_name, &progress.name).await? {
            DeployRecord::Machine(machine) => {
                if progress.may_be_created || self.has_our_key(host_name, &machine.id).await? {
                    return Ok(Some(*machine));
                }
                let problem = "it appeared since the plan was made: another run may be at work".to_owned();
                return Err(StepError::Conflict { what: format!("the machine {host_name}"), problem });
            }
            // A machine that is being expunged is not listed, and keeps its name until it is gone.
            DeployRecord::Nothing if verdict == Verdict::Adopt => {
                self.await_name_or_try_substitute(work, network, host_name, error, progress).await?;
                return Ok(None);
            }
            DeployRecord::FailedAndRemoved => {
                progress.may_be_created = false;
                match verdict {
                    Verdict::Adopt => retry_policy::after_removing_failed_machine(progress.attempt),
                    other => other,
                }
            }
            DeployRecord::Nothing => verdict,
        };
        match verdict {
            Verdict::CheckThenRetry(pause) | Verdict::Retry(pause) => {
                self.engine.machine_concurrency.decrease();
                self.engine.release_slot_and_wait_before_retry(work, error, pause).await?;
                progress.attempt += 1;
                Ok(None)
            }
            Verdict::Adopt | Verdict::FailStep | Verdict::StopRun => Err(error.into()),
        }
    }

    /// Pauses while a machine that no list shows may still release the name. After the time limit, continues with a substitute,
    /// unless that machine may be this run's.
    async fn await_name_or_try_substitute(
        &self,
        work: &Work,
        network: &Id,
        host_name: &str,
        error: cloudstack::Error,
        progress: &mut DeployProgress,
    ) -> Result<(), StepError> {
        let limit = if progress.may_be_created || self.may_expunge().await? {
            self.engine.limits.short_job
        } else {
            LIST_DELAY
        };
        if progress.began.elapsed() < limit {
            self.engine.emit_waiting(work, "an earlier machine to release the name");
            return self.wait(work, None).pause(NAME_RETRY_DELAY).await;
        }
        self.check_name_in_other_networks(network, host_name).await?;
        if progress.may_be_created {
            return Err(error.into());
        }
        self.try_substitute(host_name, progress, error)
    }

    /// Continues with the next substitute, since a destroyed machine keeps the name, or such a machine or a redundant router has the
    /// address. Fails after the last one.
    ///
    /// A master keeps its address, which is in every node's configuration. In a shared network, every node keeps its address.
    fn try_substitute(
        &self,
        host_name: &str,
        progress: &mut DeployProgress,
        error: cloudstack::Error,
    ) -> Result<(), StepError> {
        let address = if progress.node.role == Role::Master || self.network_kind().chooses_addresses() {
            (progress.substitute < MAX_SUBSTITUTES).then_some(progress.node.address)
        } else {
            self.desired.spare_addresses(host_name).get(progress.substitute).copied()
        };
        progress.node.address = address.ok_or(error)?;
        progress.rename(host_name);
        Ok(())
    }

    /// Fails if a machine in another network has the name: then CloudStack accepts a host name only once in several networks.
    async fn check_name_in_other_networks(&self, network: &Id, host_name: &str) -> Result<(), StepError> {
        let machines = self.engine.client.list(&ListVirtualMachines::new().name(host_name)).await?;
        let elsewhere = |nic: &Nic| (nic.network_id != *network).then(|| nic.network_name.clone());
        let Some(other) = machines.iter().flat_map(|machine| &machine.nic).find_map(elsewhere) else {
            return Ok(());
        };
        let problem = format!(
            "the network {other} has a machine of that name, and this cloud takes host names only once beyond a network \
             (vm.distinct.hostname.scope): choose another cluster.name"
        );
        Err(StepError::Conflict { what: format!("the host name {host_name}"), problem })
    }

    /// Returns the command that deploys the step's machine for `node`. It still lacks the machine's name and address.
    fn deploy_command(&self, step: &Deploy, node: &Node) -> Result<DeployVirtualMachine, StepError> {
        let zone = self.zone_id()?;
        let network = self.network_id()?;
        let host_name = &step.host_name;
        let template = &step.template.id;
        let user_data = self.user_data(host_name, node, template)?;
        let security_group = self.group_of_nodes()?;
        let known = self.known();
        let mut command = DeployVirtualMachine::new(zone, &step.offering.id)
            .template_id(template)
            .display_name(host_name)
            .security_group_ids(security_group)
            .user_data(user_data)
            .details(step.size.details())
            .network_ids([&network]);
        let spec = &self.desired.spec;
        command.key_pair = spec.access.used_key_pair().map(str::to_owned);
        command.root_disk_size = spec.cluster.root_disk_of(node).1.map(|size| size.gib());
        if !step.apart {
            return Ok(command);
        }
        let group =
            known.affinity_group.as_ref().ok_or_else(|| StepError::unknown("the masters' affinity group"))?;
        Ok(command.affinity_group_ids([group]))
    }

    pub(in crate::steps) fn zone_id(&self) -> Result<Id, StepError> {
        let zone = self.observed.catalogue.zone.as_ref().map(|zone| zone.id.clone());
        zone.ok_or_else(|| StepError::unknown("the zone"))
    }

    /// Removes the machine that CloudStack may keep after it has refused a deployment: it is in the state `Error` and in no
    /// network, and it keeps the template in use. It is ours if it has our host key. Returns whether there was one.
    async fn remove_rejected_record(
        &self,
        work: &Work,
        host_name: &str,
        name: &str,
    ) -> Result<bool, StepError> {
        let command = ListVirtualMachines::new().name(name).state(VirtualMachineState::Error);
        let mut is_found = false;
        for machine in self.engine.client.list(&command).await? {
            if machine.nic.is_empty() && self.has_our_key(host_name, &machine.id).await? {
                self.destroy(work, &machine.id).await?;
                is_found = true;
            }
        }
        Ok(is_found)
    }

    /// Removes a machine that got a wrong address, so that it can be deployed again. A machine keeps its address.
    async fn remove_with_wrong_address(
        &self,
        work: &Work,
        host_name: &str,
        machine: &Id,
        error: StepError,
        attempt: u32,
    ) -> Result<(), StepError> {
        self.engine.machine_concurrency.decrease();
        self.remove_machine(work, host_name, machine).await?;
        if attempt >= MAX_WRONG_ADDRESSES {
            return Err(error);
        }
        let pause = retry_policy::backoff(2, attempt);
        self.engine.release_slot_and_wait_before_retry(work, error, pause).await
    }

    /// Finds the machine that has the name, and removes it if it is in the state `Error`.
    async fn find_deploy_record(
        &self,
        work: &Work,
        network: &Id,
        host_name: &str,
        name: &str,
    ) -> Result<DeployRecord, StepError> {
        let command = ListVirtualMachines::new().network_id(network).name(name);
        let find = async || {
            let machines = self.engine.client.list(&command).await?;
            Ok(machines.into_iter().find(|machine| machine.name.eq_ignore_ascii_case(name)))
        };
        let machine = self.engine.find(work, &retry_policy::LOOKUP_DELAYS[..1], &find).await?;
        let Some(machine) = machine else { return Ok(DeployRecord::Nothing) };
        match MachineState::of(machine.state.as_str()) {
            MachineState::Failed => {
                self.remove_machine(work, host_name, &machine.id).await?;
                Ok(DeployRecord::FailedAndRemoved)
            }
            MachineState::BeingDestroyed => Ok(DeployRecord::Nothing),
            _ => Ok(DeployRecord::Machine(Box::new(machine))),
        }
    }
}

/// Returns an error if a machine has another address than requested. Under load, a cloud has given two machines the same
/// address; since every machine requests its own, a machine with the requested one is the only one that has it.
fn wrong_address(machine: &VirtualMachine, network: &Id, node: &Node) -> Option<StepError> {
    let nic = machine.nic.iter().find(|nic| nic.network_id == *network)?;
    let address = nic.ip_address.filter(|address| *address != node.address)?;
    let what = format!("the machine {}", machine.name);
    Some(StepError::Conflict {
        what,
        problem: format!("it has the address {address} instead of {}", node.address),
    })
}
