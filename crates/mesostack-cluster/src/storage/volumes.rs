//! Search for the persistent volumes of agents.
//!
//! The leading master lists those of registered agents. The disk of any other agent is read. Marathon is asked about agents
//! that do not answer.

use std::{fmt, sync::Arc, time::Duration};

use futures::{StreamExt, stream};
use mesos::AgentVolumes;
use mesostack_config::Role;
use mesostack_node::{
    self as node, FrameworkVolumes, NodeEndpoint,
    nodes::Nodes,
    volume_changes::{Phase, ReportedVolume},
};
use tokio::{sync::Mutex, time::Instant};

use crate::{
    desired::Desired,
    state::{Observed, PersistentVolume, VirtualMachine, VolumeLoss, join_first_few},
};

/// The time for which the leading master's list counts. Steps that run at the same time share it.
const MAX_AGE: Duration = Duration::from_secs(1);
/// Largest number of disks that are read at the same time.
const MAX_CONCURRENT_DISKS: usize = 50;

/// The result of a search.
#[derive(Clone, Debug, Default)]
pub struct FoundVolumes {
    pub loss: VolumeLoss,
    /// The agents that could not be checked, with the reason.
    pub remark: Option<String>,
}

/// A search for persistent volumes in an existing cluster.
#[derive(Debug)]
pub struct VolumeSearch<'a> {
    desired: &'a Desired,
    observed: &'a Observed,
    /// `None` without the operator's key.
    nodes: Option<&'a dyn Nodes>,
    last: Mutex<Option<RegisteredAgents>>,
}

/// The leading master's list of agents.
#[derive(Debug)]
struct RegisteredAgents {
    read_at: Instant,
    agents: Arc<[AgentVolumes]>,
}

impl<'a> VolumeSearch<'a> {
    /// Prepares a search. Nothing can be checked without `nodes`.
    pub fn new(desired: &'a Desired, observed: &'a Observed, nodes: Option<&'a dyn Nodes>) -> Self {
        Self { desired, observed, nodes, last: Mutex::default() }
    }

    /// Finds the volumes of all agents.
    pub async fn on_all_agents(&self) -> FoundVolumes {
        self.on(self.observed.machines.iter().map(|machine| machine.reference.name.as_str()).collect()).await
    }

    /// Returns the volumes that Marathon knows, also on agents without a machine. Returns `None` if Marathon does not answer.
    pub async fn of_marathon(&self) -> Option<Vec<PersistentVolume>> {
        let listed =
            self.nodes?.framework_volumes(&self.desired.running_masters(self.observed)).await.marathon?;
        let mut volumes =
            listed.iter().map(|volume| PersistentVolume::new(&volume.host, &volume.id)).collect::<Vec<_>>();
        volumes.sort();
        Some(volumes)
    }

    /// Finds the volumes on the machines with these names. Masters have none.
    pub(crate) async fn on(&self, host_names: Vec<&str>) -> FoundVolumes {
        let mut machines =
            Vec::from_iter(host_names.into_iter().filter_map(|name| self.observed.machine(name)));
        machines.retain(|machine| {
            machine.state.is_usable() && self.desired.role_of(machine) != Some(Role::Master)
        });
        if machines.is_empty() {
            return FoundVolumes::default();
        }
        let masters = self.desired.running_masters(self.observed);
        let (registered, changing) = tokio::join!(self.registered(&masters), self.changing(&masters));
        let reads = machines.iter().map(|&machine| self.read(machine, &registered, &masters));
        let read =
            stream::iter(reads.collect::<Vec<_>>()).buffered(MAX_CONCURRENT_DISKS).collect::<Vec<_>>().await;
        let mut found = FoundVolumes::default();
        let is_searched =
            |volume: &PersistentVolume| machines.iter().any(|machine| machine.reference.name == volume.agent);
        found.loss.volumes.extend(changing.into_iter().filter(is_searched));
        let mut silent = Vec::new();
        for (machine, ids) in machines.into_iter().zip(read) {
            let volume = |id: &String| PersistentVolume::new(&machine.reference.name, id);
            match ids {
                Some(ids) => found.loss.volumes.extend(ids.iter().map(volume)),
                None => silent.push(machine),
            }
        }
        if !silent.is_empty() {
            let frameworks = match self.nodes {
                Some(nodes) => nodes.framework_volumes(&masters).await,
                None => FrameworkVolumes::default(),
            };
            self.add_silent(&silent, &frameworks, &mut found);
        }
        found.loss.volumes.sort();
        found.loss.volumes.dedup();
        found
    }

    /// Lists the volumes whose data the masters have taken out for a change, or keep until the tasks are healthy. Mesos can lack them.
    async fn changing(&self, masters: &[NodeEndpoint]) -> Vec<PersistentVolume> {
        let Some(nodes) = self.nodes.filter(|_| node::has_role(&self.desired.spec)) else {
            return Vec::new();
        };
        let changes = nodes.volume_changes(masters).await.unwrap_or_default();
        let mut volumes = Vec::new();
        for change in changes {
            for ReportedVolume { id, agent, to } in &change.volumes {
                if change.phase.is_switching() {
                    volumes.extend([agent, to].map(|host| PersistentVolume::new(host, id)));
                } else if change.phase == Phase::Keeping && agent != to {
                    volumes.push(PersistentVolume::new(agent, id));
                }
            }
        }
        volumes
    }

    /// Returns the agents that the leading master lists. There are none without a leader.
    async fn registered(&self, masters: &[NodeEndpoint]) -> Arc<[AgentVolumes]> {
        let mut last = self.last.lock().await;
        if let Some(RegisteredAgents { read_at, agents }) = last.as_ref()
            && read_at.elapsed() < MAX_AGE
        {
            return Arc::clone(agents);
        }
        let agents = match self.nodes {
            Some(nodes) => nodes.registered_volumes(masters).await.unwrap_or_default().into(),
            None => Arc::default(),
        };
        *last = Some(RegisteredAgents { read_at: Instant::now(), agents: Arc::clone(&agents) });
        agents
    }

    /// Returns the ids of a machine's volumes, from the master's list or else from its disk.
    async fn read(
        &self,
        machine: &'a VirtualMachine,
        registered: &[AgentVolumes],
        masters: &Arc<[NodeEndpoint]>,
    ) -> Option<Vec<String>> {
        let is_own = |listed: &&AgentVolumes| {
            listed.agent.address.as_ref().is_some_and(|address| machine.has_host(&address.host))
        };
        let own = registered.iter().filter(is_own).collect::<Vec<_>>();
        if !own.is_empty() {
            return Some(own.into_iter().flat_map(|listed| listed.volumes.clone()).collect());
        }
        let endpoint = self.desired.endpoint(self.observed, machine, masters)?;
        self.nodes?.volumes_on_disk(&endpoint).await
    }

    /// Adds what the frameworks know about machines that are not registered and do not answer.
    fn add_silent(
        &self,
        silent: &[&VirtualMachine],
        frameworks: &FrameworkVolumes,
        found: &mut FoundVolumes,
    ) {
        for machine in silent {
            let own = frameworks.marathon.iter().flatten().filter(|volume| machine.has_host(&volume.host));
            found
                .loss
                .volumes
                .extend(own.map(|volume| PersistentVolume::new(&machine.reference.name, &volume.id)));
        }
        let agents = silent.iter().map(|machine| machine.reference.name.clone());
        let agents = agents.filter(|name| self.observed.was_set_up(name)).collect::<Vec<_>>();
        if agents.is_empty() {
            return;
        }
        let reason = if frameworks.marathon.is_none() {
            UncheckedReason::MarathonIsSilent
        } else if !frameworks.unknown.is_empty() {
            UncheckedReason::OtherFrameworks { names: &frameworks.unknown }
        } else {
            return;
        };
        found.remark = Some(reason.remark(&agents));
        // Only a framework with a role can create volumes. An outdated file can lack the role, but data disks exist for volumes.
        let has_data_disks = agents.iter().any(|name| self.observed.mounted_data_disk(name).is_some());
        if has_data_disks || !frameworks.unknown.is_empty() || node::has_role(&self.desired.spec) {
            found.loss.unchecked_agents = agents;
        }
    }
}

/// The reason why the frameworks cannot say which volumes a silent agent has.
#[derive(Debug)]
enum UncheckedReason<'a> {
    MarathonIsSilent,
    OtherFrameworks { names: &'a [String] },
}

impl fmt::Display for UncheckedReason<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::MarathonIsSilent => write!(f, "Marathon does not answer either"),
            Self::OtherFrameworks { names } => write!(
                f,
                "frameworks other than Marathon may have volumes ({others})",
                others = join_first_few(names.iter().map(|name| name.escape_debug()))
            ),
        }
    }
}

impl UncheckedReason<'_> {
    fn remark(&self, agents: &[String]) -> String {
        format!(
            "persistent volumes could not be checked on {}: no master lists them, their disks cannot \
                 be read, and {self}",
            join_first_few(agents)
        )
    }
}
