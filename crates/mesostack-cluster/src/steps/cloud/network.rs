//! The cluster's own network: an isolated network, or a tier of a VPC.

use std::{net::Ipv4Addr, time::Duration};

use cloudstack::{
    Id, JobLength,
    resource::{self, ListNetworks, ListVirtualMachines},
};
use ipnet::Ipv4Net;
use mesostack_messages::events::{Event, Work};
use serde::Serialize;
use tokio::time::Instant;

use super::{Check, Deadline, Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::{
    engine::{
        OnDuplicate, StepError, accept_not_found,
        retry_policy::{self, Verdict},
    },
    record,
    state::{MachineState, NetworkState, ResourceRef, identity},
    steps::Sign,
    steps::wait,
};

#[cfg(test)]
use crate::state::Network;
#[cfg(test)]
use crate::state::Observed;
#[cfg(test)]
use crate::state::Tier;
#[cfg(test)]
use crate::test_model::TestCloud;
#[cfg(test)]
use crate::test_model::named;

/// Waits until the network's router runs or is gone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AwaitNetwork;

impl StepKind for AwaitNetwork {
    const KIND: &'static str = "await_network";
    const EFFECT: Effect = Effect::Waits;
    const TYPICAL_DURATION: Duration = Duration::from_secs(30);

    fn name(&self) -> String {
        "await network".to_owned()
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.await_network(work).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.network().state = NetworkState::Implemented;
    }
}

/// Creates the isolated network, or the tier with the cluster's ACL list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CreateNetwork {
    pub name: String,
    pub range: Ipv4Net,
    pub gateway: Ipv4Addr,
    pub offering: ResourceRef,
    pub zone: ResourceRef,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vpc: Option<ResourceRef>,
}

impl StepKind for CreateNetwork {
    const KIND: &'static str = "create_network";
    const EFFECT: Effect = Effect::ChangesResources;
    const TYPICAL_DURATION: Duration = Duration::from_millis(500);

    fn name(&self) -> String {
        format!("create network {}", self.name)
    }

    fn line(&self) -> Option<Line> {
        let tier = self.vpc.as_ref().map(|vpc| format!(", a tier of VPC {}", vpc.name)).unwrap_or_default();
        Some(Line::add(format!("network {} {}{tier}", self.name, self.range)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let Self { name, range, gateway, offering, zone, vpc } = self;
        let client = &run.engine.client;
        // The display text names the cluster from the moment the network exists. Names of networks may repeat, and the first
        // tag is written by a later call.
        let display_text = identity::description(run.desired.cluster());
        let mut command = resource::CreateNetwork::new(name, &offering.id, &zone.id)
            .display_text(&display_text)
            .gateway(*gateway)
            .netmask(range.netmask());
        command.vpc_id = vpc.as_ref().map(|vpc| vpc.id.clone());
        command.acl_id.clone_from(&run.known().acl_list);
        let find = async || {
            let networks = client.list(&ListNetworks::new().zone_id(&zone.id)).await?;
            let is_ours =
                |network: &resource::Network| network.name == *name && network.display_text == display_text;
            Ok(networks.into_iter().find(is_ours))
        };
        let create = async || client.call(&command).await;
        let network =
            run.engine.create_once_if(work, async || Ok(()), OnDuplicate::Created, find, create).await?;
        run.known().network = Some(network.id);
        Ok(Some(range.to_string()))
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        assert!(cloud.observed.network.is_none(), "a second network");
        cloud.observed.network = Some(Network {
            reference: named(&self.name),
            state: NetworkState::Allocated,
            range: Some(self.range),
            zone: self.zone.clone(),
            offering: self.offering.clone(),
            egress_allowed: false,
            tier: self
                .vpc
                .clone()
                .map(|vpc| Tier { vpc, acl_list: cloud.observed.acl_lists.first().cloned() }),
            record: Default::default(),
        });
    }
}

/// Deletes the network, and with it its rules and addresses. Leaves it under another name if destroyed machines prevent that
/// and users may not expunge them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DeleteNetwork {
    pub name: String,
    pub network: Id,
    /// True if the plan knows that the network stays, since the account may not expunge the machines in it.
    #[serde(skip)]
    pub(crate) leaves_network: bool,
}

impl StepKind for DeleteNetwork {
    const KIND: &'static str = "delete_network";
    const EFFECT: Effect = Effect::ChangesResources;
    const TYPICAL_DURATION: Duration = Duration::from_secs(15);
    const PHASE: Phase = Phase::Destruction;

    fn name(&self) -> String {
        format!("delete network {}", self.name)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("network {}, with its rules and public address", self.name)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let client = &run.engine.client;
        let limit = run.engine.limits.network;
        let deadline = Instant::now() + limit;
        let mut next_pause = Duration::from_secs(1);
        // CloudStack refuses, without a reason, while a machine in the network is not expunged. Machines of this cluster that
        // appeared late are destroyed here; the others only need time.
        let check = async || {
            let command = resource::DeleteNetwork::new(&self.network);
            let deleted = run.engine.run_job(&command, JobLength::Long).await;
            let Err(error) = accept_not_found(deleted) else { return Ok(Check::Done(None)) };
            if retry_policy::verdict(&error, 1) == Verdict::StopRun {
                return Err(error.into());
            }
            let networks = client.list(&ListNetworks::new().id(&self.network)).await;
            if networks.is_ok_and(|networks| networks.is_empty()) {
                return Ok(Check::Done(None));
            }
            let is_empty = self.destroy_late_machines(run, work).await? == 0;
            let is_refused = matches!(error, cloudstack::Error::Job { .. });
            if is_empty && is_refused && (self.is_left(run) || !run.may_expunge().await?) {
                return self.leave(run, work).await.map(Check::Done);
            }
            let pause = next_pause;
            next_pause = (pause * 2).min(Duration::from_secs(15));
            let what = format!("the network was not removed ({error})");
            let deadline = Deadline::At {
                time: deadline - pause,
                result: Err(StepError::Timeout { what, seconds: limit.as_secs() }),
            };
            Ok(Check::Again {
                pause,
                waits_for: "the network's machines to be expunged".to_owned(),
                deadline,
            })
        };
        run.wait(work, None).until(check).await
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        assert!(cloud.observed.machines.is_empty(), "the cloud would refuse");
        *cloud.observed = Observed {
            catalogue: std::mem::take(&mut cloud.observed.catalogue),
            key_pair: cloud.observed.key_pair.take(),
            affinity_group: cloud.observed.affinity_group.take(),
            ..Observed::default()
        };
    }
}

impl DeleteNetwork {
    pub(crate) fn new(name: String, network: Id) -> Self {
        Self { name, network, leaves_network: false }
    }

    /// Returns the line of a step that is known to leave the network.
    pub(crate) fn line_if_left(&self) -> (Sign, String) {
        (Sign::Change, format!("network {}: stays under the name {}", self.name, self.name_if_left()))
    }

    fn name_if_left(&self) -> String {
        format!("{}-destroyed", self.name)
    }

    /// Returns true if an earlier destruction has left the network.
    fn is_left(&self, run: &RunContext<'_>) -> bool {
        run.observed.removed.networks.iter().any(|network| network.id == self.network)
    }

    /// Destroys the cluster's machines that are still in the network, and returns their number. Fails at a machine of others.
    async fn destroy_late_machines(&self, run: &RunContext<'_>, work: &Work) -> Result<usize, StepError> {
        let machines = run.engine.client.list(&ListVirtualMachines::new().network_id(&self.network)).await?;
        let mut destroyed = 0;
        for machine in &machines {
            let is_node = identity::is_node_name(run.desired.cluster(), record::host_name_of(machine));
            if !is_node && !record::is_retired(machine) {
                let problem = format!("{} is in it, and is not this cluster's", machine.name);
                return Err(StepError::Conflict { what: "the network".to_owned(), problem });
            }
            if MachineState::of(machine.state.as_str()) != MachineState::BeingDestroyed {
                run.destroy(work, &machine.id).await?;
                destroyed += 1;
            }
        }
        Ok(destroyed)
    }

    /// Takes the network from the cluster, so that the next apply creates another one, and tells the user what stays.
    async fn leave(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let engine = &run.engine;
        let id = &self.network;
        if !self.is_left(run) {
            // The display text decides, whatever tags an interrupted run leaves.
            let command = resource::UpdateNetwork::new(id)
                .name(self.name_if_left())
                .display_text(record::left_network_description(run.desired.cluster()));
            engine
                .create_once(work, async || Ok(None), async || engine.run_network_job(&command).await)
                .await?;
        }
        if run.network_id().is_ok_and(|own| own == *id) {
            let keys = run.record.read(|record| record.own_keys().collect::<Vec<_>>());
            run.update_tags(work, &[], &keys).await?;
        }
        let with = run.network_kind().kept_by_network();
        let message = format!(
            "the cloud keeps the destroyed machines with their root disks, by default for one or two days, since this account \
             may not expunge them. So the network {id} and {with} stay. Delete that network afterwards: in \
             CloudStack, or with `mesostack destroy`, which would also destroy a new cluster of this name"
        );
        engine.emit(Event::Warning { message });
        Ok(Some("kept until the cloud has expunged its machines".to_owned()))
    }
}

impl RunContext<'_> {
    /// Waits while the network's router is starting or stopping.
    pub(crate) async fn await_network(&self, work: &Work) -> Result<(), StepError> {
        let id = self.network_id()?;
        let client = &self.engine.client;
        let began = Instant::now();
        let check = async || {
            let networks = client.list(&ListNetworks::new().id(&id)).await?;
            let machines = client.list(&ListVirtualMachines::new().network_id(&id)).await?;
            let state = networks.first().map(|network| network.state.as_str()).unwrap_or_default();
            let is_changing = |machine: &resource::VirtualMachine| {
                MachineState::of(machine.state.as_str()) == MachineState::Changing
            };
            Ok(if NetworkState::of(state).is_changing(|| machines.iter().any(is_changing)) {
                wait::in_state("the network", state, began, self.engine.limits.network)
            } else {
                Check::Done(())
            })
        };
        self.wait(work, None).until(check).await
    }
}
