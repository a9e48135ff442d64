//! Constraints of an application: the agents on which its tasks may run.

use serde_json::Value;

use crate::protocol::KnownAgent;

/// A constraint such as `["group", "CLUSTER", "gpu"]`.
struct Constraint<'a> {
    field: &'a str,
    operator: &'a str,
    value: Option<String>,
}

/// Returns whether a task may be placed on `agent`, beside the application's tasks on `others`.
///
/// `LIKE` and `UNLIKE` are accepted and have no effect. `GROUP_BY` is what the placement does anyway.
pub(super) fn allow(constraints: Option<&Value>, agent: &KnownAgent, others: &[&KnownAgent]) -> bool {
    let constraints = constraints.and_then(Value::as_array).into_iter().flatten();
    constraints.filter_map(parse).all(|constraint| constraint.allows(agent, others))
}

/// Returns true if there is a `GROUP_BY` without a number, after which the real Marathon launches nothing.
pub(super) fn stop_marathon(constraints: Option<&Value>) -> bool {
    let is_number = |value: &String| value == "inf" || value.parse::<i32>().is_ok_and(|number| number > 0);
    let mut constraints = constraints.and_then(Value::as_array).into_iter().flatten().filter_map(parse);
    constraints.any(|one| {
        one.operator.eq_ignore_ascii_case("GROUP_BY") && !one.value.as_ref().is_some_and(is_number)
    })
}

fn parse(constraint: &Value) -> Option<Constraint<'_>> {
    let [field, operator, rest @ ..] = constraint.as_array()?.as_slice() else { return None };
    let value = rest.first().map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned));
    Some(Constraint { field: field.as_str()?, operator: operator.as_str()?, value })
}

impl Constraint<'_> {
    fn allows(&self, agent: &KnownAgent, others: &[&KnownAgent]) -> bool {
        let own = self.field_of(agent);
        let same = others.iter().filter(|other| self.field_of(other) == own).count();
        match (self.operator, &self.value) {
            ("CLUSTER" | "IS", Some(wanted)) => own == Some(wanted),
            ("CLUSTER", None) => own.is_some() && same == others.len(),
            ("UNIQUE", _) => own.is_some() && same == 0,
            ("MAX_PER", Some(most)) => own.is_some() && most.parse().is_ok_and(|most: usize| same < most),
            _ => true,
        }
    }

    fn field_of<'a>(&self, agent: &'a KnownAgent) -> Option<&'a str> {
        match self.field {
            "hostname" | "@hostname" => Some(&agent.hostname),
            name => agent.attributes.get(name).map(String::as_str),
        }
    }
}
