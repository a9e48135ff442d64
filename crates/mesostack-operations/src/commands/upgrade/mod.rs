//! Upgrade of a cluster to another image: which nodes get a new virtual machine next. The functions here are pure;
//! `Rounds` carries them out.
//!
//! Nodes whose machines come from another image are those that are left, so an interrupted upgrade continues, and one with
//! the earlier image as its target goes back. Tags of the network have the rest: a target that is not the newest image, and a
//! soak that is not finished.
//!
//! The order: a few agents first, since they show whether the image works at the lowest risk. Then the masters, because Mesos
//! expects masters that are at least as new as the agents. Then the other agents.

mod error;
mod marathon;
mod operation;
mod rounds;

use std::{fmt, net::Ipv4Addr, str::FromStr, time::Duration};

use mesos::AgentResources;
use mesostack_cluster::{Capacity, Desired, MayLeave, Observed, ResourceRef, Soak, Way};
use mesostack_config::{NodeName, Role};
use mesostack_node::Status;
use serde::Serialize;

use self::marathon::find_marathon_change;
pub use self::{
    error::Error,
    marathon::MarathonChange,
    operation::{UpgradePreview, UpgradeRequest, plan_upgrade, upgrade},
    rounds::{UpgradeOverview, Upgraded, previous_image},
};

/// Limit of agents that are away at the same time: a number, or a share of all agents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MaxUnavailable {
    /// A number of agents.
    Agents(u16),
    /// A percentage of the agents, but at least one agent.
    Percent(u16),
}

impl MaxUnavailable {
    fn of(self, agents: usize) -> usize {
        match self {
            Self::Agents(count) => count.into(),
            Self::Percent(percent) => (agents * usize::from(percent) / 100).max(1),
        }
    }
}

impl FromStr for MaxUnavailable {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid = || "write a number of agents, such as 3, or a share, such as 10%".to_owned();
        let parsed = match text.trim().strip_suffix('%') {
            Some(percent) => Self::Percent(percent.trim_end().parse().map_err(|_| invalid())?),
            None => Self::Agents(text.trim().parse().map_err(|_| invalid())?),
        };
        match parsed {
            Self::Agents(0) | Self::Percent(0 | 101..) => Err(invalid()),
            parsed => Ok(parsed),
        }
    }
}

/// Options of an upgrade.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// Upgrades only nodes with this role.
    pub only: Option<Role>,
    /// Number of agents that are replaced first.
    pub canary: u16,
    /// Limit of agents that are away at the same time.
    pub max_unavailable: MaxUnavailable,
    /// Time for which the cluster is watched after the first agents were replaced.
    pub soak: Option<Duration>,
}

/// The nodes that an upgrade has to replace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Upgrade {
    /// The image that all nodes are to have.
    pub image: ResourceRef,
    /// Masters from another image.
    pub masters: Vec<NodeName>,
    /// Agents from another image.
    pub agents: Vec<NodeName>,
    /// Number of agents that have the image already.
    pub upgraded_agents: usize,
    /// Change of Marathon's version on the masters, if there is one.
    pub marathon: Option<MarathonChange>,
    #[serde(skip)]
    addresses: Vec<Ipv4Addr>,
    /// Agents that have the image already.
    #[serde(skip)]
    upgraded: Vec<NodeName>,
    /// The soak that an upgrade to this image has recorded, and not finished.
    #[serde(skip)]
    unfinished_soak: Option<Soak>,
}

/// Nodes that are replaced in one round.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Batch {
    /// The nodes: agents, or a single master.
    pub nodes: Vec<NodeName>,
    /// The most of them that are away at the same time.
    pub at_a_time: usize,
    /// True for the agents that show whether the image works.
    pub is_canary: bool,
}

/// The reason why no agent can be replaced at present.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoCapacity {
    /// No master is leading, or it does not answer.
    #[error("the leading master does not say how much the agents' tasks use")]
    Unknown,
    /// The tasks of this agent would have to wait.
    #[error("the other agents have no room for the tasks of {0}")]
    Full(NodeName),
}

/// Finds the nodes from another image than the one that new machines get. Returns `None` if there is no such image.
pub(crate) fn find_upgrade(desired: &Desired, observed: &Observed, only: Option<Role>) -> Option<Upgrade> {
    let image = observed.catalogue.template.clone()?;
    let mut masters = vec![];
    let mut agents = vec![];
    let mut addresses = vec![];
    let mut upgraded = vec![];
    for wanted in desired.with_existing_agents(observed).machines() {
        let Some(machine) = observed.machine(&wanted.host_name) else { continue };
        let name = NodeName::from(&wanted.node);
        let is_outdated = machine.template.id != image.id;
        let is_left_out = is_outdated && only.is_some_and(|only| only != name.role);
        if is_left_out || desired.moves().is_extra(name) {
            continue;
        }
        match name.role {
            Role::Master if is_outdated => masters.push(name),
            Role::Agent if is_outdated => {
                agents.push(name);
                // Mesos knows the agent by its current address.
                addresses.push(machine.address.unwrap_or(wanted.node.address));
            }
            Role::Agent => upgraded.push(name),
            Role::Master => {}
        }
    }
    let upgraded_agents = upgraded.len();
    let unfinished_soak = observed.record().unfinished_soaks.get(&image.id).copied();
    Some(Upgrade {
        image,
        masters,
        agents,
        upgraded_agents,
        marathon: None,
        addresses,
        upgraded,
        unfinished_soak,
    })
}

impl Upgrade {
    /// Lists the nodes to replace. The masters are first.
    fn nodes(&self) -> Vec<NodeName> {
        [self.masters.as_slice(), &self.agents].concat()
    }

    /// Returns true if every node has the image.
    pub fn is_done(&self) -> bool {
        self.masters.is_empty() && self.agents.is_empty()
    }

    /// Returns the number of agents that may be away at the same time, before the tasks are considered.
    pub(crate) fn batch_size(&self, options: &Options) -> usize {
        options.max_unavailable.of(self.agents.len() + self.upgraded_agents)
    }

    /// Returns the number of agents that are replaced before the masters.
    pub(crate) fn canary_size(&self, options: &Options) -> usize {
        let canary = self.soak(options).map_or(options.canary, |soak| soak.agents);
        usize::from(canary).saturating_sub(self.upgraded_agents).min(self.agents.len())
    }

    /// Returns the soak that the options ask for, or else the unfinished one.
    fn soak(&self, options: &Options) -> Option<Soak> {
        options.soak.map(|duration| Soak { duration, agents: options.canary }).or(self.unfinished_soak)
    }

    /// Returns the soak that is still to come.
    fn soak_left(&self, options: &Options) -> Option<Soak> {
        if self.unfinished_soak.is_none() && self.canary_size(options) == 0 {
            return None;
        }
        self.soak(options)
    }

    /// Returns the duration of the soak if it is next: the first agents have the image, and were not watched to the end.
    fn due_soak(&self, options: &Options) -> Option<Duration> {
        if self.upgraded_agents == 0 || self.canary_size(options) > 0 {
            return None;
        }
        self.soak_left(options).map(|soak| soak.duration)
    }

    /// Chooses the nodes to replace next; none if every node has the image.
    ///
    /// # Errors
    /// [`NoCapacity`] if tasks would have to wait.
    pub(crate) fn next_batch(
        &self,
        options: &Options,
        status: &Status,
        resources: Option<&[AgentResources]>,
    ) -> Result<Option<Batch>, NoCapacity> {
        let canary = self.canary_size(options);
        if canary == 0
            && let Some(master) = self.next_master(status)
        {
            return Ok(Some(Batch { nodes: vec![master], at_a_time: 1, is_canary: false }));
        }
        let Some(first) = self.agents.first() else { return Ok(None) };
        // Whether there is room for more than one is checked whenever one leaves.
        let capacity = Capacity::of(resources.ok_or(NoCapacity::Unknown)?.to_vec());
        let verdict =
            self.addresses.first().map(|agent| capacity.may_leave(*agent, Way::Upgrade, &[].into()));
        if verdict != Some(MayLeave::Leaves) {
            return Err(NoCapacity::Full(*first));
        }
        let count = if canary > 0 { canary } else { self.agents.len() };
        let nodes = self.agents.iter().copied().take(count).collect();
        Ok(Some(Batch { nodes, at_a_time: self.batch_size(options).min(count), is_canary: canary > 0 }))
    }

    /// Returns the master to replace next. Leaders are last, so that each changes as seldom as possible.
    fn next_master(&self, status: &Status) -> Option<NodeName> {
        self.masters.iter().min_by_key(|master| status.removal_order(&master.to_string())).copied()
    }

    /// Describes the whole upgrade for people.
    pub fn describe(&self, options: &Options) -> String {
        if self.is_done() {
            return format!("all nodes have the image {} ({})", self.image.name, self.image.id);
        }
        let mut text = format!("upgrade to the image {} ({}):", self.image.name, self.image.id);
        let (canary, others) = self.agents.split_at(self.canary_size(options));
        if !canary.is_empty() {
            text.push_str(&format!("\n  {}, to see whether the image works", list(canary)));
        }
        if let Some(soak) = self.soak_left(options)
            && self.unfinished_soak.is_some()
        {
            let seconds = soak.duration.as_secs();
            text.push_str(&format!("\n  a soak of {seconds} s, which an earlier upgrade has not finished"));
        }
        match self.masters.len() {
            0 => {}
            1 => text.push_str(&format!("\n  {}", list(&self.masters))),
            _ => text.push_str(&format!("\n  {}, one at a time, leaders last", list(&self.masters))),
        }
        if let Some(change) = &self.marathon
            && !self.masters.is_empty()
        {
            text.push_str(&format!("\n    {change}"));
        }
        if !others.is_empty() {
            let at_a_time = self.batch_size(options).min(others.len());
            text.push_str(&format!("\n  {}, at most {at_a_time} at a time", list(others)));
        }
        text
    }
}

impl fmt::Display for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&list(&self.nodes))?;
        if self.at_a_time < self.nodes.len() {
            write!(f, ", at most {} at a time", self.at_a_time)
        } else {
            Ok(())
        }
    }
}

/// Lists nodes; only the first and the last ones if there are many.
fn list(nodes: &[NodeName]) -> String {
    let names = |nodes: &[NodeName]| nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    match nodes {
        [first, second, .., last] if nodes.len() > 8 => {
            format!("{first}, {second} … {last} ({} nodes)", nodes.len())
        }
        _ => names(nodes),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use mesos::{Address, RegisteredAgent};
    use mesostack_node::{ZooKeeperRole, ZooKeeperStatus};
    use proptest::prelude::*;

    use super::*;

    const OPTIONS: Options =
        Options { only: None, canary: 1, max_unavailable: MaxUnavailable::Percent(50), soak: None };

    fn name(role: Role, number: u16) -> NodeName {
        NodeName { role, number }
    }

    fn address(number: u16) -> Ipv4Addr {
        Ipv4Addr::from(0x0a00_0000 + u32::from(number))
    }

    fn upgrade(masters: &[u16], agents: &[u16], upgraded_agents: usize) -> Upgrade {
        Upgrade {
            image: ResourceRef { id: "new".into(), name: "mesos".to_owned() },
            masters: masters.iter().map(|number| name(Role::Master, *number)).collect(),
            agents: agents.iter().map(|number| name(Role::Agent, *number)).collect(),
            upgraded_agents,
            marathon: None,
            addresses: agents.iter().map(|number| address(*number)).collect(),
            upgraded: Vec::new(),
            unfinished_soak: None,
        }
    }

    #[test]
    fn an_unfinished_soak_keeps_its_agents_and_its_duration_unless_the_options_have_one() {
        let hour = Duration::from_secs(3600);
        let minute = Duration::from_secs(60);
        let unfinished_soak = Some(Soak { duration: hour, agents: 2 });
        let one_of_two = Upgrade { unfinished_soak, ..upgrade(&[1], &[2, 3], 1) };
        assert_eq!((one_of_two.canary_size(&OPTIONS), one_of_two.due_soak(&OPTIONS)), (1, None));
        assert!(one_of_two.describe(&OPTIONS).contains("a soak of 3600 s"));
        let shorter = Options { soak: Some(minute), ..OPTIONS };
        assert_eq!(one_of_two.due_soak(&shorter), Some(minute));
        assert_eq!(Upgrade { unfinished_soak, ..upgrade(&[1], &[3], 2) }.due_soak(&OPTIONS), Some(hour));
        assert_eq!(upgrade(&[1], &[3], 2).due_soak(&shorter), None, "it was finished");
    }

    /// A status in which a master leads ZooKeeper and Mesos.
    fn status(leader: &str) -> Status {
        Status {
            healthy: true,
            zookeeper: vec![ZooKeeperStatus { node: leader.to_owned(), role: ZooKeeperRole::Leader }],
            leading_master: Some(leader.to_owned()),
            ..Status::default()
        }
    }

    /// Agents with 4 processors each, of which this number is used.
    fn resources(agents: u16, used: u16) -> Vec<AgentResources> {
        let amount = |cpus: u16| BTreeMap::from([("cpus".to_owned(), cpus.to_string())]);
        let agents = (1..=agents).map(|number| AgentResources {
            agent: RegisteredAgent {
                id: format!("S{number}"),
                hostname: format!("agent-{number}"),
                address: Some(Address::new(address(number).to_string(), 5051)),
                active: true,
                deactivated: false,
                version: "1.11.0".to_owned(),
            },
            attributes: BTreeMap::new(),
            total: amount(4),
            used: amount(used),
        });
        agents.collect()
    }

    fn next(upgrade: &Upgrade, leader: &str, resources: &[AgentResources]) -> String {
        let batch = upgrade.next_batch(&OPTIONS, &status(leader), Some(resources));
        batch.map_or_else(
            |error| error.to_string(),
            |batch| batch.map(|batch| batch.to_string()).unwrap_or_default(),
        )
    }

    #[test]
    fn one_agent_is_first_then_masters_with_the_leader_last_then_the_other_agents() {
        let idle = resources(6, 0);
        assert_eq!(next(&upgrade(&[1, 2], &[1, 2, 3, 4, 5, 6], 0), "master-1", &idle), "agent-1");
        assert_eq!(next(&upgrade(&[1, 2], &[2, 3, 4, 5, 6], 1), "master-1", &idle), "master-2");
        assert_eq!(next(&upgrade(&[1], &[2, 3, 4, 5, 6], 1), "master-1", &idle), "master-1");
        assert_eq!(
            next(&upgrade(&[], &[2, 3, 4, 5, 6], 1), "master-1", &idle),
            "agent-2, agent-3, agent-4, agent-5, agent-6, at most 3 at a time"
        );
        assert_eq!(next(&upgrade(&[], &[], 6), "master-1", &idle), "");
    }

    #[test]
    fn no_agent_leaves_if_the_others_have_no_room_for_its_tasks() {
        let agents = upgrade(&[], &[2, 3, 4, 5, 6], 1);
        assert!(next(&agents, "master-1", &resources(6, 3)).starts_with("agent-2, "));
        assert_eq!(
            next(&agents, "master-1", &resources(6, 4)),
            "the other agents have no room for the tasks of agent-2"
        );
        assert_eq!(agents.next_batch(&OPTIONS, &status("master-1"), None), Err(NoCapacity::Unknown));
    }

    #[test]
    fn a_share_is_at_least_one_agent_and_nonsense_is_refused() {
        assert_eq!("10%".parse::<MaxUnavailable>().unwrap().of(5), 1);
        assert_eq!(" 25 % ".parse::<MaxUnavailable>().unwrap().of(100), 25);
        assert_eq!("3".parse::<MaxUnavailable>().unwrap().of(100), 3);
        for wrong in ["0", "0%", "101%", "-1", "half", "", "%"] {
            assert!(wrong.parse::<MaxUnavailable>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_description_has_the_order() {
        let text = upgrade(&[1, 2, 3], &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10], 0).describe(&OPTIONS);
        assert_eq!(
            text,
            "upgrade to the image mesos (new):\n  agent-1, to see whether the image works\n  master-1, master-2, master-3, \
             one at a time, leaders last\n  agent-2, agent-3 … agent-10 (9 nodes), at most 5 at a time"
        );
    }

    proptest! {
        #[test]
        fn every_upgrade_ends_and_never_exceeds_the_limit(
            masters in 0u16..6, agents in 1u16..40, canary in 0u16..4, percent in 1u16..=100,
        ) {
            let options = Options { canary, max_unavailable: MaxUnavailable::Percent(percent), ..OPTIONS };
            let numbers = |count| (1..=count).collect::<Vec<_>>();
            let mut left = upgrade(&numbers(masters), &numbers(agents), 0);
            let idle = resources(agents, 0);
            for _ in 0..=masters + agents {
                let Some(batch) = left.next_batch(&options, &status("master-1"), Some(&idle)).unwrap() else { break };
                prop_assert!((1..=left.batch_size(&options)).contains(&batch.at_a_time));
                let agents = left.agents.iter().zip(&left.addresses).filter(|(name, _)| !batch.nodes.contains(name));
                let (names, addresses): (Vec<_>, Vec<_>) = agents.unzip();
                let replaced = left.agents.len() - names.len();
                left.upgraded_agents += replaced;
                left.masters.retain(|name| !batch.nodes.contains(name));
                (left.agents, left.addresses) = (names, addresses);
            }
            prop_assert!(left.is_done());
        }
    }
}
