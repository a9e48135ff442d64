//! The context that the steps of a run share.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use cloudstack::Id;
use mesostack_config::{Node, Role};
use mesostack_node::{
    self as node, Ensemble, NodeEndpoint, PeerList,
    nodes::Nodes,
    protection::{Protection, Secrets},
};
use remote::HostKeyPair;
use tokio::sync::{OnceCell, Semaphore};

use super::{
    Action,
    agents::{departure::AgentsAway, move_tasks::Moves, move_volumes::FailedMove},
};
use crate::{
    desired::{Desired, Entrance},
    engine::{Engine, StepError},
    networks::NetworkKind,
    record::{Recorder, SetUpMark, Tags},
    state::{GroupUse, MachineState, NetworkState, Observed, ResourceRef, VolumeLoss},
    storage::volumes::VolumeSearch,
};

/// The context of running steps: the engine, the wanted and the observed cluster, and what earlier steps have created.
pub(crate) struct RunContext<'a> {
    pub(crate) engine: Engine,
    /// The wanted cluster, with the agents that the plan was made for.
    pub(super) desired: Desired,
    /// The cluster as it was when the plan was made.
    pub(super) observed: &'a Observed,
    nodes: Option<&'a dyn Nodes>,
    known: Mutex<KnownResources>,
    /// True until a machine's start has brought up the network's router. It is locked during that start.
    pub(super) needs_first_start: tokio::sync::Mutex<bool>,
    /// Locked by the step whose snapshot starts next.
    pub(super) snapshot_start: tokio::sync::Mutex<()>,
    /// Slots for health checks.
    pub(super) health_check_slots: Semaphore,
    /// Agents that an upgrade replaces, or that get a new id.
    pub(super) agents_away: AgentsAway,
    /// The moves of Marathon's tasks from agents that leave.
    pub(super) moves: Moves,
    /// The network's tags.
    pub(super) record: Box<Recorder>,
    /// The security group with the tags in a shared network, after the first step needed it.
    pub(super) record_group: OnceCell<Id>,
    /// Masters that join others in this run.
    pub(super) joining_masters: Vec<Node>,
    /// The protection that nodes are configured with.
    pub(super) protection: Protection,
    /// The secrets of the cluster, after the first node needed them.
    pub(super) secrets: OnceCell<Secrets>,
    /// The list of WireGuard's peers that this run has published last. It is locked during a publication.
    pub(super) last_peers: tokio::sync::Mutex<Option<Arc<PeerList>>>,
    /// The persistent volumes that the plan names.
    pub(super) volume_loss: &'a VolumeLoss,
    pub(super) volume_search: VolumeSearch<'a>,
    /// The result of the moves of volumes, which the first leaving agent makes for all.
    pub(super) volume_moves: OnceCell<Result<(), FailedMove>>,
}

impl<'a> RunContext<'a> {
    pub(crate) fn new(
        engine: Engine,
        desired: &'a Desired,
        observed: &'a Observed,
        nodes: Option<&'a dyn Nodes>,
        actions: impl Iterator<Item = &'a Action>,
        volume_loss: &'a VolumeLoss,
    ) -> Self {
        let actions = actions.collect::<Vec<_>>();
        let with_agents = desired.with_existing_agents(observed);
        let joining_masters = actions.iter().filter_map(|action| match action {
            Action::RollOut(step) => Some(&step.stages),
            _ => None,
        });
        let state = observed.network.as_ref().map(|network| network.state);
        let needs_first_start =
            state != Some(NetworkState::Implemented) && observed.network_kind().is_behind_router();
        Self {
            moves: Moves::new(&with_agents, observed, &actions, &engine.limits),
            known: Mutex::new(KnownResources::of(&with_agents, observed)),
            desired: with_agents,
            observed,
            nodes,
            needs_first_start: tokio::sync::Mutex::new(needs_first_start),
            health_check_slots: Semaphore::new(engine.limits.nodes.max(1)),
            protection: desired.protection(observed),
            secrets: OnceCell::new(),
            snapshot_start: tokio::sync::Mutex::default(),
            last_peers: tokio::sync::Mutex::default(),
            agents_away: AgentsAway::default(),
            record: Box::new(Recorder::new(observed)),
            record_group: OnceCell::new(),
            joining_masters: joining_masters.flatten().flat_map(|stage| stage.nodes.clone()).collect(),
            volume_loss,
            volume_moves: OnceCell::new(),
            volume_search: VolumeSearch::new(desired, observed, nodes),
            engine,
        }
    }

    /// Returns the cluster's public address, if it has one by now. In a shared network, returns that of the first master's machine.
    pub(crate) fn public_address(&self) -> Option<Ipv4Addr> {
        self.desired.masters().find_map(|master| self.entrance(&master.host_name).ok()?.address())
    }

    /// Returns the way from outside to a node.
    pub(super) fn entrance(&self, host_name: &str) -> Result<Entrance, StepError> {
        let known = self.known();
        let public = known.address.as_ref().map(|public| public.address);
        let of_machine = known.machines.get(host_name).and_then(|machine| machine.address);
        Entrance::choose(self.observed, public, of_machine)
            .ok_or_else(|| StepError::unknown("the public address"))
    }

    /// Returns the known resources. The lock must not be held across an `await`.
    pub(super) fn known(&self) -> MutexGuard<'_, KnownResources> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn network_id(&self) -> Result<Id, StepError> {
        self.known().network.clone().ok_or_else(|| StepError::unknown("the network"))
    }

    /// Returns the kind of the cluster's network.
    pub(super) fn network_kind(&self) -> Box<dyn NetworkKind> {
        let known = self.known();
        self.observed
            .network_kind_with(known.acl_list.clone(), known.security_groups.get(&GroupUse::Nodes).cloned())
    }

    /// Returns the id of the public address.
    pub(super) fn address_id(&self) -> Result<Id, StepError> {
        let address = self.known().address.as_ref().map(|public| public.id.clone());
        address.ok_or_else(|| StepError::unknown("the public address"))
    }

    pub(super) fn machine_id(&self, host_name: &str) -> Result<Id, StepError> {
        let id = self.known().machines.get(host_name).map(|machine| machine.id.clone());
        id.ok_or_else(|| StepError::unknown(format!("the machine {host_name}")))
    }

    /// Returns the name of a node's machine.
    pub(super) fn host_name(&self, node: &Node) -> String {
        node::host_name(&self.desired.spec, node)
    }

    /// Returns what only the cloud knows about a node.
    pub(super) fn facts(&self, host_name: &str) -> Result<node::Facts, StepError> {
        let entrance = self.entrance(host_name)?;
        let known = self.known();
        let found = known.machines.get(host_name).zip(entrance.address());
        let (machine, public_address) =
            found.ok_or_else(|| StepError::unknown(format!("the machine {host_name}")))?;
        let template = Some(machine.template.to_string());
        Ok(node::Facts { public_address, template, protection: self.protection })
    }

    pub(super) fn nodes(&self) -> Result<&dyn Nodes, StepError> {
        self.nodes.ok_or_else(|| StepError::unknown("the connection to the nodes"))
    }

    /// Returns how a node is reached.
    pub(super) fn endpoint(&self, node: &Node) -> Result<NodeEndpoint, StepError> {
        let host_name = &self.host_name(node);
        let entrance = self.entrance(host_name)?;
        // A node without a machine has no endpoint.
        self.machine_id(host_name)?;
        let generated = || self.known().host_keys.get(host_name).map(|pair| pair.public.clone());
        let host_key = self.record.read(|record| record.trusted_host_key(host_name)).or_else(generated);
        let host_key = host_key.ok_or_else(|| StepError::unknown(format!("the host key of {host_name}")))?;
        let masters = match node.role {
            Role::Master => Vec::new(),
            Role::Agent => self.reachable_masters(),
        };
        let node = self.at_its_address(host_name, node);
        Ok(entrance.endpoint(node, host_key, masters.into()))
    }

    /// Notes that a step for this machine has failed, so that others do not wait for it.
    pub(crate) fn note_failure(&self, host_name: &str) {
        self.known().failed.insert(host_name.to_owned());
        self.agents_away.remove(host_name);
    }

    /// Returns the node with the address of its machine, if this run has created that. A substitute's is not in the plan.
    pub(super) fn at_its_address(&self, host_name: &str, node: &Node) -> Node {
        Node { address: self.known().created.get(host_name).copied().unwrap_or(node.address), ..node.clone() }
    }

    /// Returns the endpoints of the masters that exist.
    pub(super) fn reachable_masters(&self) -> Vec<NodeEndpoint> {
        self.desired.masters().filter_map(|master| self.endpoint(&master.node).ok()).collect()
    }

    /// Returns the state that a machine had before this run. Returns `None` if the run has created, reinstalled or destroyed it.
    pub(super) fn state_before(&self, host_name: &str) -> Option<&MachineState> {
        let before = self.observed.machine(host_name)?;
        let now = self.machine_id(host_name).ok()?;
        (before.reference.id == now && !self.known().created.contains_key(host_name)).then_some(&before.state)
    }

    /// Returns whether a machine that served before this run still exists.
    pub(super) fn still_serves(&self, host_name: &str) -> bool {
        self.observed.is_in_service(host_name) && self.state_before(host_name).is_some()
    }

    /// Returns the mark that says that a node's machine is set up for an ensemble of masters.
    pub(super) fn set_up_mark(&self, node: &Node, ensemble: Ensemble) -> Result<SetUpMark, StepError> {
        let host_name = &self.host_name(node);
        let machine = self.machine_id(host_name)?;
        let facts = self.facts(host_name)?;
        Ok(self.desired.set_up_mark(&self.at_its_address(host_name, node), ensemble, &machine, &facts))
    }
}

/// The resources that were observed or that this run has created, and the progress of the nodes.
#[derive(Clone, Debug, Default)]
pub(super) struct KnownResources {
    pub(super) network: Option<Id>,
    pub(super) acl_list: Option<Id>,
    pub(super) security_groups: BTreeMap<GroupUse, Id>,
    pub(super) address: Option<KnownAddress>,
    pub(super) affinity_group: Option<Id>,
    /// Machines by host name.
    pub(super) machines: BTreeMap<String, KnownMachine>,
    /// Ids of the data disks by the host names of their agents.
    pub(super) data_disks: BTreeMap<String, Id>,
    /// The volumes that were made from snapshots, by the host names of their agents.
    pub(super) copies: BTreeMap<String, ResourceRef>,
    /// Ids that agents with restored disks take in Mesos, by host name. An empty text asks for a new id.
    pub(super) agent_ids: BTreeMap<String, String>,
    /// Addresses of the machines that this run has created or reinstalled, by host name.
    pub(super) created: BTreeMap<String, Ipv4Addr>,
    /// Addresses of the substitutes, and of other agents whose addresses are not the file's, by their nodes' host names.
    pub(super) substitutes: BTreeMap<String, Ipv4Addr>,
    /// Retired machines by the host names of their former nodes.
    pub(super) retired: BTreeMap<String, Id>,
    /// Load balancer rules by public port.
    pub(super) load_balancer_rules: BTreeMap<u16, Id>,
    /// Host keys of machines that are about to be created.
    pub(super) host_keys: BTreeMap<String, HostKeyPair>,
    /// Host keys that these machines get with their set-up.
    pub(super) second_host_keys: BTreeMap<String, HostKeyPair>,
    /// Machines whose nodes have got a new host key in this run, and show it.
    pub(super) with_new_host_key: BTreeSet<String>,
    /// Tags with WireGuard's keys that the next publication writes.
    pub(super) new_peers: Tags,
    /// Masters that had outdated logins, and that this run has given the present ones.
    pub(super) with_present_logins: BTreeSet<String>,
    /// Machines that are being recreated, with everything that belongs to them.
    pub(super) recreating: BTreeSet<String>,
    /// Machines for which a step of this run has failed.
    pub(super) failed: BTreeSet<String>,
    /// Machines whose nodes this run has set up.
    pub(super) set_up: BTreeSet<String>,
    /// Machines whose nodes this run has set up, and that are healthy.
    pub(super) healthy: BTreeSet<String>,
    /// True if the cloud refuses to expunge machines for this user.
    pub(super) cannot_expunge: bool,
    /// True if a node has taken its configuration in this run.
    pub(super) has_answered: bool,
    /// True if a whole deadline has passed in which no node answered.
    pub(super) is_silent: bool,
}

/// The cluster's public address.
#[derive(Clone, Debug)]
pub(super) struct KnownAddress {
    pub(super) id: Id,
    pub(super) address: Ipv4Addr,
}

/// A machine that exists.
#[derive(Clone, Debug)]
pub(super) struct KnownMachine {
    pub(super) id: Id,
    /// The template that the machine was created from.
    pub(super) template: Id,
    /// The machine's address, if it is in a shared network.
    pub(super) address: Option<Ipv4Addr>,
}

impl KnownResources {
    fn of(desired: &Desired, observed: &Observed) -> Self {
        // A machine whose first start failed never runs: it counts as missing.
        let usable = observed.machines.iter().filter(|machine| machine.state != MachineState::Failed);
        let machines = usable.map(|machine| {
            let known = KnownMachine {
                id: machine.reference.id.clone(),
                template: machine.template.id.clone(),
                address: observed.machine_address(machine),
            };
            (machine.reference.name.clone(), known)
        });
        let retired = observed.removed.retired.iter();
        let address = observed.public_address();
        let rules = observed.load_balancer_rules.iter();
        let rules = rules.filter(|rule| address.is_some_and(|address| address.id == rule.address));
        let disks = observed.data_disks.by_agent.iter().filter(|(_, disk)| disk.is_tagged);
        Self {
            data_disks: disks.map(|(agent, disk)| (agent.clone(), disk.reference.id.clone())).collect(),
            network: observed.network.as_ref().map(|network| network.reference.id.clone()),
            acl_list: observed.acl_lists.first().cloned(),
            security_groups: observed
                .shared_network
                .as_ref()
                .map(|shared| shared.groups.clone())
                .unwrap_or_default(),
            address: address.map(|address| KnownAddress { id: address.id.clone(), address: address.address }),
            affinity_group: observed.affinity_group.as_ref().map(|group| group.id.clone()),
            machines: machines.collect(),
            substitutes: desired.other_addresses(observed),
            retired: retired.map(|(name, machine)| (name.clone(), machine.reference.id.clone())).collect(),
            load_balancer_rules: rules.map(|rule| (rule.public_port, rule.id.clone())).collect(),
            ..Self::default()
        }
    }

    /// Records a machine that this run has created or reinstalled.
    pub(super) fn add_created(
        &mut self,
        host_name: &str,
        machine: KnownMachine,
        address: Ipv4Addr,
        is_substitute: bool,
    ) {
        self.substitutes.remove(host_name);
        // A node in a shared network has its own address on any machine.
        if is_substitute && machine.address.is_none() {
            self.substitutes.insert(host_name.to_owned(), address);
        }
        self.machines.insert(host_name.to_owned(), machine);
        self.created.insert(host_name.to_owned(), address);
    }
}
