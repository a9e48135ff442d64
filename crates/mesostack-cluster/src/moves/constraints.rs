//! Marathon's constraints: the agents on which another instance may run.

use std::collections::BTreeMap;

use mesos::{AgentCapacity, Constraint};
use regex_lite::Regex;

/// A constraint, with the values that the existing instances have in its field.
pub(super) struct Check<'a> {
    constraint: &'a Constraint,
    /// The expression of `LIKE` and `UNLIKE`. `None` also for one that only Java reads; every agent passes it then.
    pattern: Option<Regex>,
    instances_by_value: BTreeMap<Option<&'a str>, u32>,
    /// The number of instances that the definition asks for.
    wanted: u32,
}

impl<'a> Check<'a> {
    /// Prepares the check for an application with instances on `agents`.
    pub(super) fn new(
        constraint: &'a Constraint,
        agents: impl Iterator<Item = &'a AgentCapacity>,
        wanted: u32,
    ) -> Self {
        let mut instances_by_value = BTreeMap::new();
        for agent in agents {
            *instances_by_value.entry(field(agent, &constraint.field)).or_default() += 1;
        }
        let has_pattern = constraint.operator.ends_with("LIKE");
        let pattern =
            if has_pattern { Regex::new(&format!("^(?:{})$", constraint.value)).ok() } else { None };
        Self { constraint, pattern, instances_by_value, wanted }
    }

    pub(super) fn allows(&self, agent: &AgentCapacity) -> bool {
        let Constraint { field: name, operator, value } = self.constraint;
        // Agents have no fault domain in the list of the master.
        if matches!(name.as_str(), "@region" | "@zone") {
            return true;
        }
        let Some(own) = field(agent, name) else { return operator == "UNLIKE" };
        let count = self.instances_by_value.get(&Some(own)).copied().unwrap_or(0);
        let number = value.parse::<u32>().ok();
        match operator.as_str() {
            "LIKE" => self.pattern.as_ref().is_none_or(|pattern| pattern.is_match(own)),
            "UNLIKE" => self.pattern.as_ref().is_none_or(|pattern| !pattern.is_match(own)),
            "UNIQUE" => count == 0,
            "MAX_PER" => number.is_none_or(|most| count < most),
            "CLUSTER" if value.is_empty() => count > 0 || self.instances_by_value.is_empty(),
            "CLUSTER" => own == value,
            "IS" => own == value || own.parse::<f64>().is_ok_and(|own| value.parse() == Ok(own)),
            "GROUP_BY" => {
                number.filter(|groups| *groups > 0).is_none_or(|groups| self.spreads(count, groups))
            }
            _ => true,
        }
    }

    /// Returns true if a value with `count` instances may get another one, when they are spread over `groups` values.
    fn spreads(&self, count: u32, groups: u32) -> bool {
        let share = self.wanted / groups;
        let above = self.instances_by_value.values().map(|count| count.saturating_sub(share)).sum::<u32>();
        match count {
            0 => self.instances_by_value.len() < groups as usize,
            _ => count < share || count == share && above < self.wanted % groups,
        }
    }
}

fn field<'a>(agent: &'a AgentCapacity, name: &str) -> Option<&'a str> {
    match name {
        "hostname" | "@hostname" => Some(&agent.agent.hostname),
        attribute => agent.attributes.get(attribute).map(String::as_str),
    }
}
