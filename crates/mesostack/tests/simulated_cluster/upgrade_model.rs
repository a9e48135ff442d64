//! Conditions that an upgrade must keep: agents for the tasks, and Marathon, whose old and new versions must not lead in turn.

use std::{collections::BTreeMap, net::Ipv4Addr};

use mesos::{Address, AgentResources, RegisteredAgent};
use mesostack_config::Role;
use mesostack_node::{MarathonStatus, NodeEndpoint};

use crate::host_keys::machine_of;

/// The agents and the instances of Marathon. Both are checked at each change.
#[derive(Clone, Debug, Default)]
pub(crate) struct UpgradeModel {
    /// The address of each agent; none while it is drained.
    agents: BTreeMap<String, Option<Ipv4Addr>>,
    /// The most agents that may be drained at the same time.
    max_away: usize,
    /// The processors that tasks use on each agent.
    pub(crate) used_processors: u32,
    /// The most agents that were drained at the same time.
    pub(crate) most_away: usize,
    marathons: BTreeMap<String, Marathon>,
    /// The version in new machines.
    pub(crate) new_version: u32,
    /// The versions that have led, without repetitions in a row.
    pub(crate) led: Vec<u32>,
    leader: Option<String>,
    /// Number of times that Marathon was started or stopped.
    pub(crate) switches: usize,
    /// The most instances of other versions that ran when one started on a new machine.
    pub(crate) most_of_other_versions: usize,
    /// True if two versions ran when an agent was drained.
    pub(crate) drained_with_two_versions: bool,
}

#[derive(Clone, Debug)]
struct Marathon {
    /// The host key of its machine.
    key: String,
    version: u32,
    runs: bool,
}

impl UpgradeModel {
    pub(crate) fn with_max_away(max_away: usize) -> Self {
        Self { max_away, ..Self::default() }
    }

    pub(crate) fn set_up(&mut self, at: &NodeEndpoint) {
        let name = at.node.name();
        let key = machine_of(at);
        if at.node.role == Role::Agent {
            self.agents.insert(name, Some(at.node.address));
            return;
        }
        let before = self.marathons.get(&name).filter(|before| before.key == key);
        let version = before.map_or(self.new_version, |before| before.version);
        let is_new = before.is_none();
        self.marathons.insert(name, Marathon { key, version, runs: true });
        if is_new {
            let others = self.running_versions().filter(|other| *other != version).count();
            self.most_of_other_versions = self.most_of_other_versions.max(others);
        }
        self.elect();
    }

    pub(crate) fn drain(&mut self, name: &str) {
        self.agents.insert(name.to_owned(), None);
        let away = self.agents.values().filter(|address| address.is_none()).count();
        assert!(away <= self.max_away, "{away} agents are away: {:?}", self.agents);
        self.most_away = self.most_away.max(away);
        self.drained_with_two_versions |= self.running_versions().min() != self.running_versions().max();
    }

    fn running_versions(&self) -> impl Iterator<Item = u32> {
        self.marathons.values().filter(|marathon| marathon.runs).map(|marathon| marathon.version)
    }

    pub(crate) fn switch_marathon(&mut self, name: &str, runs: bool) {
        self.switches += 1;
        self.marathons.get_mut(name).expect("a master").runs = runs;
        self.elect();
    }

    /// The leader stays as long as it runs.
    fn elect(&mut self) {
        let runs = |name: &String| self.marathons.get(name).is_some_and(|marathon| marathon.runs);
        if !self.leader.as_ref().is_some_and(runs) {
            self.leader = self.marathons.keys().find(|name| runs(name)).cloned();
        }
        let version = self.leader.as_ref().map(|leader| self.marathons[leader].version);
        if version.is_some() && version != self.led.last().copied() {
            self.led.extend(version);
        }
    }

    /// The instances on these masters, and the leader. An instance has ended if its machine was replaced.
    pub(crate) fn marathon_status(
        &mut self,
        masters: &[NodeEndpoint],
    ) -> (Vec<MarathonStatus>, Option<String>) {
        for at in masters {
            if self.marathons.get(&at.node.name()).is_some_and(|known| known.key != machine_of(at)) {
                self.marathons.remove(&at.node.name());
            }
        }
        self.elect();
        let instances = masters.iter().map(|at| {
            let node = at.node.name();
            let answers = self.marathons.get(&node).is_some_and(|marathon| marathon.runs);
            MarathonStatus { leading: self.leader.as_ref() == Some(&node), answers, node }
        });
        (instances.collect(), self.leader.clone())
    }

    /// Each agent has 4 processors.
    pub(crate) fn agent_resources(&self) -> Vec<AgentResources> {
        let cpus = |count: u32| BTreeMap::from([("cpus".to_owned(), count.to_string())]);
        let there = self.agents.iter().filter_map(|(name, address)| Some((name, (*address)?)));
        let agents = there.map(|(name, address)| AgentResources {
            agent: RegisteredAgent {
                id: name.clone(),
                hostname: name.clone(),
                address: Some(Address::new(address.to_string(), 5051)),
                active: true,
                deactivated: false,
                version: "1.11.0".to_owned(),
            },
            attributes: BTreeMap::new(),
            total: cpus(4),
            used: cpus(self.used_processors),
        });
        agents.collect()
    }
}
