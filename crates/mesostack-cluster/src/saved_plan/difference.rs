//! Comparison of a saved plan with a current one.

use std::{collections::BTreeMap, fmt};

use serde_json::{Value, json};

use super::{
    Facts, SavedPlan,
    facts::{WHOLE_FILE, with_current_states},
    updates::{Updates, is_bookkeeping},
};
use crate::record::earlier_forms;

/// Maximum number of lines in each section.
const MAX_SHOWN: usize = 12;

/// A setting or resource that changed, was added or was removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedFact {
    pub what: String,
    /// Value in the saved plan; none if it is new.
    pub then: Option<String>,
    /// Current value; none if it was removed.
    pub now: Option<String>,
}

impl fmt::Display for ChangedFact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.then, &self.now) {
            (Some(then), Some(now)) => write!(f, "{}: was {then}, is now {now}", self.what),
            (Some(then), None) => write!(f, "{} is gone ({then})", self.what),
            (None, Some(now)) => write!(f, "{} is new ({now})", self.what),
            (None, None) => f.write_str(&self.what),
        }
    }
}

/// Differences between a saved plan and a current one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Difference {
    /// Changed settings in the file.
    pub file: Vec<ChangedFact>,
    /// Changed resources in the cloud.
    pub cloud: Vec<ChangedFact>,
    /// Steps that only the current plan has.
    pub new_steps: Vec<String>,
    /// Steps that only the saved plan has.
    pub dropped_steps: Vec<String>,
    /// Steps that both plans have, with different data.
    pub changed_steps: Vec<String>,
    /// Versions of mesostack, if they differ.
    pub versions: Option<(String, String)>,
}

impl Difference {
    pub(super) fn between(then: &SavedPlan, now: &SavedPlan) -> Self {
        let before = steps(then);
        let after = steps(now);
        let lacks = |steps: &BTreeMap<&str, &Value>, others: &BTreeMap<&str, &Value>| {
            let lacking = steps.keys().filter(|name| !others.contains_key(*name));
            lacking.map(|name| (*name).to_owned()).collect::<Vec<_>>()
        };
        let changed = after
            .iter()
            .filter(|(name, step)| before.get(*name).is_some_and(|then| action(then) != action(step)));
        let mut difference = Self {
            file: changed_facts(&then.wanted, &now.wanted),
            cloud: changed_facts(&with_current_states(&then.seen), &now.seen),
            new_steps: lacks(&after, &before),
            dropped_steps: lacks(&before, &after),
            changed_steps: changed.map(|(name, _)| (*name).to_owned()).collect(),
            versions: None,
        };
        difference.cloud.extend(new_volumes(&then.plan, &now.plan));
        if difference.file.is_empty() && difference.cloud.is_empty() {
            let updates = Updates::between(then, now);
            for names in [&mut difference.new_steps, &mut difference.changed_steps] {
                names.retain(|name| {
                    !updates.may_add(after[name.as_str()], before.get(name.as_str()).copied())
                });
            }
            difference.dropped_steps.retain(|name| !updates.may_drop(before[name.as_str()]));
        }
        // Another version that makes the same plan is no difference.
        if !difference.is_empty() && then.mesostack != now.mesostack {
            difference.versions = Some((then.mesostack.clone(), now.mesostack.clone()));
        }
        difference
    }

    /// Returns true if the plans are equal.
    pub fn is_empty(&self) -> bool {
        self.file.is_empty()
            && self.cloud.is_empty()
            && self.new_steps.is_empty()
            && self.dropped_steps.is_empty()
            && self.changed_steps.is_empty()
    }
}

/// Returns the steps of a plan by name. Malformed steps share the empty name.
fn steps(plan: &SavedPlan) -> BTreeMap<&str, &Value> {
    plan.steps().map(|step| (step["name"].as_str().unwrap_or_default(), step)).collect()
}

/// Lists the names of the current plan's steps that have a line, and that the saved plan does not have with the same data.
pub(super) fn added_lines<'a>(then: &SavedPlan, now: &'a SavedPlan) -> Vec<&'a str> {
    let before = steps(then);
    let mut after = steps(now);
    after.retain(|name, step| {
        !is_bookkeeping(step) && before.get(*name).is_none_or(|then| action(then) != action(step))
    });
    after.into_keys().collect()
}

/// Lists the persistent volumes that only the current plan destroys, and the agents that only it could not check.
fn new_volumes(then: &Value, now: &Value) -> Vec<ChangedFact> {
    let added = |field: &'static str| {
        let is_new = move |item: &&Value| !then[field].as_array().is_some_and(|known| known.contains(item));
        now[field].as_array().into_iter().flatten().filter(is_new)
    };
    let volumes =
        added("volumes").map(|item| format!("persistent volume {} on {} is new", item["id"], item["agent"]));
    let agents =
        added("unchecked_agents").map(|agent| format!("{agent} cannot be checked for persistent volumes"));
    volumes.chain(agents).map(|what| ChangedFact { what, then: None, now: None }).collect()
}

/// Returns a step's data without its reason, whose wording can change between releases, and with today's forms of its tags.
fn action(step: &Value) -> Value {
    let mut action = step["action"].clone();
    if let Some(fields) = action.as_object_mut() {
        fields.remove("why");
        fields.entry("set").and_modify(convert_tags);
    }
    action
}

/// Converts a tag, or each tag of a list, to today's form.
fn convert_tags(tags: &mut Value) {
    let Value::Array(items) = tags else { return };
    if let [Value::String(key), Value::String(value)] = items.as_slice() {
        if let Some(tag) = earlier_forms::convert(key, value) {
            *tags = json!(tag);
        }
    } else {
        items.iter_mut().for_each(convert_tags);
    }
}

fn changed_facts(then: &Facts, now: &Facts) -> Vec<ChangedFact> {
    let keys = then.keys().chain(now.keys().filter(|key| !then.contains_key(*key)));
    let mut changed = keys
        .map(|what| ChangedFact {
            what: what.clone(),
            then: then.get(what).cloned(),
            now: now.get(what).cloned(),
        })
        .filter(|changed| changed.then != changed.now)
        .collect::<Vec<_>>();
    changed.sort_by(|item, other| item.what.cmp(&other.what));
    // For the whole file only a digest is known. It is useful only if no setting shows the difference.
    if changed.len() > 1 {
        changed.retain(|changed| changed.what != WHOLE_FILE);
    }
    changed
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = vec![
            section("changed in the file", &self.file),
            section("changed in the cloud", &self.cloud),
            section("new steps", &self.new_steps),
            section("steps that are no longer needed", &self.dropped_steps),
            section("steps that changed", &self.changed_steps),
        ];
        if let Some((then, now)) = &self.versions {
            parts.push(format!("saved by mesostack {then}; this is {now}"));
        }
        parts.retain(|part| !part.is_empty());
        f.write_str(&parts.join("\n"))
    }
}

fn section(heading: &str, lines: &[impl fmt::Display]) -> String {
    if lines.is_empty() {
        return String::new();
    }
    let mut text = format!("{heading}:");
    for line in lines.iter().take(MAX_SHOWN) {
        text.push_str(&format!("\n  {line}"));
    }
    if lines.len() > MAX_SHOWN {
        text.push_str(&format!("\n  and {} more", lines.len() - MAX_SHOWN));
    }
    text
}
