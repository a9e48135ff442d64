//! Steps that are inserted into a finished plan, beside steps that it has.

use std::collections::BTreeMap;

use crate::{plan::Plan, steps::Action};

/// Steps to insert, by the indices of the plan's steps.
#[derive(Debug, Default)]
pub(super) struct Insertions {
    first: Vec<FirstStep>,
    /// Groups that follow one another. The steps of a group run at the same time.
    before: BTreeMap<usize, Vec<Vec<Action>>>,
    after: BTreeMap<usize, Vec<Vec<Action>>>,
}

/// A step that waits for nothing.
#[derive(Debug)]
struct FirstStep {
    action: Action,
    needed_by: Vec<usize>,
    awaited_by: Vec<usize>,
}

impl Insertions {
    /// Adds a step at the beginning. The steps `needed_by` need its success, and the steps `awaited_by` only its end.
    pub(super) fn first(&mut self, action: impl Into<Action>, needed_by: Vec<usize>, awaited_by: Vec<usize>) {
        self.first.push(FirstStep { action: action.into(), needed_by, awaited_by });
    }

    /// Adds a step between a step and those that it waits for.
    pub(super) fn before(&mut self, step: usize, action: impl Into<Action>) {
        self.all_before(step, vec![action]);
    }

    /// Works like [`Self::before`], with steps that run at the same time.
    pub(super) fn all_before(&mut self, step: usize, actions: Vec<impl Into<Action>>) {
        if !actions.is_empty() {
            self.before.entry(step).or_default().push(actions.into_iter().map(Into::into).collect());
        }
    }

    /// Adds a step between a step and those that wait for it.
    pub(super) fn after(&mut self, step: usize, action: impl Into<Action>) {
        self.after.entry(step).or_default().push(vec![action.into()]);
    }

    /// Inserts steps whose success all present steps of the plan need.
    pub(super) fn prepend(plan: &mut Plan, actions: impl IntoIterator<Item = impl Into<Action>>) {
        let first_steps =
            (0..plan.steps.len()).filter(|at| plan.steps[*at].after.is_empty()).collect::<Vec<_>>();
        let mut insertions = Self::default();
        for action in actions {
            insertions.first(action, first_steps.clone(), Vec::new());
        }
        insertions.insert_into(plan);
    }

    pub(super) fn insert_into(mut self, plan: &mut Plan) {
        let steps = std::mem::take(&mut plan.steps);
        let mut dependencies = vec![Dependencies::default(); steps.len()];
        for FirstStep { action, needed_by, awaited_by } in self.first {
            let added = plan.add(action, [], []);
            for step in needed_by {
                dependencies[step].after.push(added);
            }
            for step in awaited_by {
                dependencies[step].once_over.push(added);
            }
        }
        // For each step of the plan, the new index of the last step that takes its place.
        let mut moved = Vec::new();
        for (index, (step, mut next)) in steps.into_iter().zip(dependencies).enumerate() {
            next.after.extend(step.after.iter().map(|earlier| moved[*earlier]));
            next.once_over.extend(step.once_over.iter().map(|earlier| moved[*earlier]));
            for group in self.before.remove(&index).unwrap_or_default() {
                next = add_group(group, &next, plan);
            }
            next = add_group(vec![step.action], &next, plan);
            plan.set_reason(plan.steps.len() - 1, step.reason);
            for group in self.after.remove(&index).unwrap_or_default() {
                next = add_group(group, &next, plan);
            }
            moved.push(plan.steps.len() - 1);
        }
    }
}

/// The earlier steps that have to succeed, and the earlier steps that only have to end.
#[derive(Clone, Default)]
struct Dependencies {
    after: Vec<usize>,
    once_over: Vec<usize>,
}

/// Adds steps that run at the same time. Returns the dependencies of a step that follows these steps.
fn add_group(group: Vec<Action>, dependencies: &Dependencies, plan: &mut Plan) -> Dependencies {
    let mut added = Vec::new();
    for action in group {
        added.push(plan.add(action, dependencies.after.clone(), dependencies.once_over.clone()));
    }
    Dependencies { after: added, once_over: Vec::new() }
}
