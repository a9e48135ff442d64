//! Lets the masters get their hosts before the agents, which could fill the last hosts of a nearly full cloud.
//!
//! The cloud chooses a host at the beginning of a start. A dependency between the steps would make the agents wait for the whole
//! start. So the scheduler gets a further task beside each master's start, which ends when that master has a host. These tasks
//! change nothing, and are no steps of the plan.
//!
//! CloudStack takes queued starts every 2 s, and runs those of one turn at the same time. So the agents start one turn later,
//! and faster polls would not shorten their wait. The masters cannot share the turn of the first start: they would sleep for 5 s
//! at the network's lock. Nor can the wait be left out on a cloud with room, since users cannot list the room of single hosts.

use std::collections::BTreeSet;

use mesostack_config::{NodeName, Role};
use tokio_util::sync::CancellationToken;

use crate::{
    engine::{ConcurrencyGroup, scheduler::Task},
    plan::Plan,
    steps::Action,
};

/// The wait for the host of a master.
pub(super) struct HostWait<'a> {
    /// The step that starts the master.
    pub(super) start: usize,
    pub(super) host_name: &'a str,
    /// Cancelled at the end of that step.
    pub(super) start_ended: CancellationToken,
}

/// Appends the waits to the tasks of the plan's steps, and returns them in the same order.
pub(super) fn add_waits<'a>(plan: &'a Plan, tasks: &mut Vec<Task<ConcurrencyGroup>>) -> Vec<HostWait<'a>> {
    let agents = starts(plan, Role::Agent).map(|(start, _)| start).collect::<Vec<_>>();
    let mut waits = Vec::new();
    for (start, host_name) in starts(plan, Role::Master) {
        if add_wait(tasks, start, &agents) {
            waits.push(HostWait { start, host_name, start_ended: CancellationToken::new() });
        }
    }
    waits
}

/// Lists the steps that start machines of this role, with the machines' names.
fn starts(plan: &Plan, role: Role) -> impl Iterator<Item = (usize, &str)> {
    plan.steps.iter().enumerate().filter_map(move |(at, step)| {
        let host_name = step.action.host_name()?;
        let is_start = matches!(step.action, Action::Start(_) | Action::Launch(_));
        (is_start && NodeName::of_host(&plan.cluster, host_name)?.role == role).then_some((at, host_name))
    })
}

/// Adds a task that begins with the master's start, and for which the agents wait. Returns false if no agent needs the task.
fn add_wait(tasks: &mut Vec<Task<ConcurrencyGroup>>, master: usize, agents: &[usize]) -> bool {
    let earlier = all_before(tasks, master);
    let wait = tasks.len();
    let mut is_needed = false;
    for agent in agents.iter().filter(|agent| !earlier.contains(agent)) {
        let once_over = &mut tasks[*agent].once_over;
        if !once_over.contains(&master) {
            once_over.push(wait);
            is_needed = true;
        }
    }
    if is_needed {
        tasks.push(Task { group: ConcurrencyGroup::Unlimited, ..tasks[master].clone() });
    }
    is_needed
}

/// Returns the tasks for which a task waits, directly or through others.
fn all_before(tasks: &[Task<ConcurrencyGroup>], task: usize) -> BTreeSet<usize> {
    let mut found = BTreeSet::new();
    let mut open = vec![task];
    while let Some(at) = open.pop() {
        open.extend(
            tasks[at].after.iter().chain(&tasks[at].once_over).filter(|before| found.insert(**before)),
        );
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_that_is_before_or_after_the_master_already_gets_no_wait() {
        let task = |once_over| Task { after: Vec::new(), once_over, group: ConcurrencyGroup::Machines };
        let mut tasks = Vec::from([vec![], vec![0], vec![1], vec![2], vec![]].map(task));
        assert!(!add_wait(&mut tasks, 2, &[0, 3]));
        assert!(add_wait(&mut tasks, 2, &[0, 3, 4]));
        let dependencies = tasks.into_iter().map(|task| task.once_over).collect::<Vec<_>>();
        assert_eq!(dependencies, [vec![], vec![0], vec![1], vec![2], vec![5], vec![1]]);
    }
}
