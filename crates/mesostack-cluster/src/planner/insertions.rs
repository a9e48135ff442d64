//! Steps that are inserted into a finished plan, beside steps that it has.

use std::collections::BTreeMap;

use crate::{
    plan::{Plan, Step},
    steps::Action,
};

/// Steps to insert, by the indices of the plan's steps.
#[derive(Debug, Default)]
pub(super) struct Insertions {
    /// Steps that wait for nothing, each with the steps that need its success, and those that wait for its end.
    first: Vec<(Action, Vec<usize>, Vec<usize>)>,
    /// Groups that follow one another. The steps of a group run at the same time.
    before: BTreeMap<usize, Vec<Vec<Action>>>,
    after: BTreeMap<usize, Vec<Vec<Action>>>,
}

impl Insertions {
    /// Adds a step at the beginning. The steps `needed_by` need its success, and the steps `awaited_by` only its end.
    pub(super) fn first(&mut self, action: impl Into<Action>, needed_by: Vec<usize>, awaited_by: Vec<usize>) {
        self.first.push((action.into(), needed_by, awaited_by));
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

    pub(super) fn insert_into(mut self, plan: &mut Plan) {
        let steps = std::mem::take(&mut plan.steps);
        let mut waits = vec![(Vec::new(), Vec::new()); steps.len()];
        for (action, needed_by, awaited_by) in self.first {
            let added = plan.add(action, [], []);
            needed_by.into_iter().for_each(|step| waits[step].0.push(added));
            awaited_by.into_iter().for_each(|step| waits[step].1.push(added));
        }
        // For each step of the plan, the new index of the last step that takes its place.
        let mut moved = Vec::new();
        for (index, (step, (mut after, mut once_over))) in steps.into_iter().zip(waits).enumerate() {
            after.extend(step.after.iter().map(|earlier| moved[*earlier]));
            once_over.extend(step.once_over.iter().map(|earlier| moved[*earlier]));
            let inserted =
                |groups: Option<Vec<Vec<Action>>>| groups.into_iter().flatten().map(|group| (group, None));
            let sequence = inserted(self.before.remove(&index)).chain([(vec![step.action], step.reason)]);
            for (group, reason) in sequence.chain(inserted(self.after.remove(&index))) {
                let first = plan.steps.len();
                for action in group {
                    plan.steps.push(Step {
                        action,
                        after: after.clone(),
                        once_over: once_over.clone(),
                        reason: reason.clone(),
                    });
                }
                after = (first..plan.steps.len()).collect();
                once_over.clear();
            }
            moved.push(plan.steps.len() - 1);
        }
    }
}
