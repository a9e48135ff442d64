//! First addresses and ports for nodes, where the defaults do not fit to the other values.

use std::ops::Range;

use ipnet::Ipv4Net;
use mesostack_config::{MARATHON_PORT, MESOS_PORT};
use toml::Value;

use super::proposal::Proposal;

/// The consecutive addresses or ports that the nodes of a role need.
#[derive(Clone, Copy)]
struct WantedBlock<'a> {
    /// The key that has the start of the block.
    key: &'static str,
    nodes: i64,
    /// The starts to try, with the default first.
    starts: &'a [i64],
}

impl Proposal {
    /// Sets the first addresses and ports that have no value and whose defaults do not fit. Returns the keys with their values.
    pub fn choose_free_places(&mut self) -> Vec<(&'static str, i64)> {
        let groups =
            self.get("cluster.group").and_then(|groups| groups.value.as_array()).into_iter().flatten();
        let in_groups = groups.filter_map(|group| count(group.get("agents")?)).sum::<i64>();
        let masters = self.number("cluster.masters").unwrap_or(3);
        let agents = self.number("cluster.agents").unwrap_or(3) + in_groups;
        let mut chosen = Vec::new();
        let range = self.text("network.range").unwrap_or("172.16.0.0/24").parse::<Ipv4Net>();
        if let Ok(range) = range
            && self.get("cluster.master_addresses").is_none()
        {
            let broadcast = (1_i64 << (32 - range.prefix_len())) - 1;
            let after_agents = self.number("cluster.first_agent").map_or(2, |first| first + agents);
            let after_masters = self.number("cluster.first_master").unwrap_or(2) + masters;
            let roles = [
                WantedBlock {
                    key: "cluster.first_master",
                    nodes: masters,
                    starts: &[20, 10, 2, after_agents],
                },
                // The first ones leave room for further masters.
                WantedBlock {
                    key: "cluster.first_agent",
                    nodes: agents,
                    starts: &[100, 30, 20, 10, after_masters, 2],
                },
            ];
            chosen.extend(self.first_fit(roles, |block| block.start >= 2 && block.end <= broadcast));
        }
        let forwarded = if self.text("access.agents") == Some("bastion") { 0 } else { agents };
        let roles = [
            WantedBlock { key: "access.first_master_port", nodes: masters, starts: &[1222, 11222] },
            WantedBlock { key: "access.first_agent_port", nodes: forwarded, starts: &[2222, 12222] },
        ];
        let interfaces = [MESOS_PORT, MARATHON_PORT].map(i64::from);
        chosen.extend(self.first_fit(roles, |block| !interfaces.iter().any(|port| block.contains(port))));
        for (key, first) in &chosen {
            self.set(key, *first);
        }
        chosen
    }

    fn number(&self, key: &str) -> Option<i64> {
        count(&self.get(key)?.value)
    }

    /// Finds starts with which the blocks of both roles are usable and apart. Lists those that are neither given nor the default.
    fn first_fit(
        &self,
        roles: [WantedBlock<'_>; 2],
        is_usable: impl Fn(&Range<i64>) -> bool,
    ) -> Vec<(&'static str, i64)> {
        let usable_blocks = |WantedBlock { key, nodes, starts }: WantedBlock<'_>| {
            let starts = self.number(key).map_or_else(|| starts.to_vec(), |given| vec![given]);
            let blocks = starts.into_iter().map(|start| start..start + nodes);
            blocks.filter(|block| block.is_empty() || is_usable(block)).collect::<Vec<_>>()
        };
        let of_masters = usable_blocks(roles[0]);
        let of_agents = usable_blocks(roles[1]);
        let mut pairs =
            of_masters.iter().flat_map(|masters| of_agents.iter().map(move |agents| [masters, agents]));
        let apart =
            pairs.find(|[masters, agents]| masters.start.max(agents.start) >= masters.end.min(agents.end));
        let Some(blocks) = apart else { return Vec::new() };
        let mut changed = Vec::new();
        for (wanted, block) in roles.into_iter().zip(blocks) {
            if self.get(wanted.key).is_none() && block.start != wanted.starts[0] {
                changed.push((wanted.key, block.start));
            }
        }
        changed
    }
}

/// Returns a number that a file can have as a count, an offset or a port.
fn count(value: &Value) -> Option<i64> {
    value.as_integer().filter(|number| (0..=65_535).contains(number))
}

#[cfg(test)]
mod tests {
    use mesostack_config::Document;

    use super::*;
    use crate::to_toml;

    #[test]
    fn defaults_that_do_not_fit_are_replaced_and_others_stay() {
        for (given, expected) in [
            ("", ""),
            ("network.range=10.9.0.0/26 cluster.agents=2", "cluster.first_agent=30"),
            ("network.range=10.9.0.0/29 cluster.agents=2", "cluster.first_master=2 cluster.first_agent=5"),
            ("network.range=10.9.0.0/27 cluster.agents=0", ""),
            ("cluster.group.a.agents=200", "cluster.first_agent=30"),
            ("cluster.first_master=100", "cluster.first_agent=30"),
            ("cluster.first_agent=2 cluster.agents=30", "cluster.first_master=32"),
            ("access.first_master_port=2222", "access.first_agent_port=12222"),
            ("access.first_agent_port=1220", "access.first_master_port=11222"),
        ] {
            let values = format!("cloud.zone=z access.allow=192.0.2.1 {given}");
            let values = values.split_whitespace().filter_map(|pair| pair.split_once('='));
            let mut proposal = Proposal::default();
            proposal
                .set_given(&values.map(|(key, value)| (key.into(), value.into())).collect::<Vec<_>>())
                .unwrap();
            let chosen =
                proposal.choose_free_places().into_iter().map(|(key, first)| format!("{key}={first}"));
            assert_eq!(chosen.collect::<Vec<_>>().join(" "), expected, "{given}");
            let document = Document::parse(&to_toml(&proposal), "mesostack.toml", "/".as_ref());
            document.unwrap_or_else(|error| panic!("{given}: {:?}", error.problems()));
        }
    }
}
