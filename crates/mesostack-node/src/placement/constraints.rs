//! Marathon's constraints: the agents on which another instance may run.

use std::collections::BTreeMap;

use mesos::Constraint;
use regex_lite::Regex;

/// A constraint, with the values that the counted instances have in its field.
#[derive(Clone, Debug)]
pub(super) struct Check<'a> {
    pub(super) field: &'a str,
    operator: Operator,
    instances_by_value: BTreeMap<Option<&'a str>, u32>,
}

#[derive(Clone, Debug)]
enum Operator {
    /// The expression is `None` if only Java reads it. Every value passes then.
    Like(Option<Regex>),
    Unlike(Option<Regex>),
    Equals(String),
    SameAsOthers,
    MaxPer(u32),
    GroupBy {
        groups: u32,
        instances: u32,
    },
    Unknown,
}

impl<'a> Check<'a> {
    /// Prepares the check. `GROUP_BY` divides this number of `instances` into its groups.
    pub(super) fn new(Constraint { field, operator, value }: &'a Constraint, instances: u32) -> Self {
        let pattern = || Regex::new(&format!("^(?:{value})$")).ok();
        let number = if value == "inf" { Some(u32::MAX) } else { value.parse().ok() };
        let operator = match (operator.as_str(), number) {
            ("LIKE", _) => Operator::Like(pattern()),
            ("UNLIKE", _) => Operator::Unlike(pattern()),
            ("IS", _) => Operator::Equals(as_attribute(value)),
            ("CLUSTER", _) if value.is_empty() => Operator::SameAsOthers,
            ("CLUSTER", _) => Operator::Equals(value.clone()),
            ("UNIQUE", _) => Operator::MaxPer(1),
            ("MAX_PER", Some(most)) => Operator::MaxPer(most.max(1)),
            ("GROUP_BY", Some(groups @ 1..)) => Operator::GroupBy { groups, instances },
            _ => Operator::Unknown,
        };
        Self { field, operator, instances_by_value: BTreeMap::new() }
    }

    pub(super) fn add_instance(&mut self, value: Option<&'a str>) {
        *self.instances_by_value.entry(value).or_default() += 1;
    }

    /// Lowers the number that `GROUP_BY` divides.
    pub(super) fn limit_instances(&mut self, most: u32) {
        if let Operator::GroupBy { instances, .. } = &mut self.operator {
            *instances = most.min(*instances);
        }
    }

    pub(super) fn remove_instance(&mut self, value: Option<&'a str>) {
        if let Some(count @ 2..) = self.instances_by_value.remove(&value) {
            self.instances_by_value.insert(value, count - 1);
        }
    }

    /// Returns true if an agent with this value in the field may get another instance.
    pub(super) fn allows(&self, value: Option<&str>) -> bool {
        let Some(own) = value else { return matches!(self.operator, Operator::Unlike(_)) };
        let count = self.instances_by_value.get(&value).copied().unwrap_or(0);
        match &self.operator {
            Operator::Like(pattern) => pattern.as_ref().is_none_or(|pattern| pattern.is_match(own)),
            Operator::Unlike(pattern) => pattern.as_ref().is_none_or(|pattern| !pattern.is_match(own)),
            Operator::Equals(wanted) => own == wanted,
            Operator::SameAsOthers => count > 0 || self.instances_by_value.is_empty(),
            Operator::MaxPer(most) => count < *most,
            Operator::GroupBy { groups, .. } if count == 0 => {
                self.instances_by_value.len() < *groups as usize
            }
            Operator::GroupBy { groups, instances } => {
                let share = instances / groups;
                let above = self.instances_by_value.values().map(|count| count.saturating_sub(share));
                count < share || count == share && above.sum::<u32>() < instances % groups
            }
            Operator::Unknown => true,
        }
    }
}

/// Writes a decimal number as an agent's attribute has it, so `2.50` as `2.5`. Other texts stay.
fn as_attribute(value: &str) -> String {
    let is_decimal = value.chars().all(|c| c.is_ascii_digit() || c == '.');
    match value.parse::<f64>() {
        Ok(number) if is_decimal => number.to_string(),
        _ => value.to_owned(),
    }
}
