//! Removal of masters.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;
use crate::{
    planner::plan,
    record::Entry,
    steps::{Action, WriteTags},
    test_model::{complete_cluster, desired, simulate_plan, simulate_step},
};

fn names(plan: &Plan) -> Vec<String> {
    plan.steps.iter().map(|step| step.action.name()).collect()
}

#[track_caller]
fn refused(plan: &Plan, what: &str) {
    assert!(plan.steps.is_empty(), "{plan}");
    assert!(
        plan.obstacles().iter().any(|obstacle| obstacle.message.contains(what)),
        "{:#?}",
        plan.obstacles()
    );
}

fn master_names(observed: &Observed) -> BTreeSet<&str> {
    let names = observed.machines.iter().map(|machine| machine.reference.name.as_str());
    names.filter(|name| name.contains("master")).collect()
}

#[test]
fn masters_leave_one_at_a_time_before_their_machines_and_rules_go() {
    let mut observed = complete_cluster(&desired(5, 1));
    let fewer = desired(3, 1);
    let next = plan(&fewer, &observed);
    assert!(next.obstacles().is_empty() && next.drift().is_empty(), "{next}");
    let lines = next.lines().into_iter().map(|(sign, line)| format!("{} {line}", sign.as_char()));
    let why = "the file asks for 3 masters";
    assert_eq!(
        lines.collect::<Vec<_>>(),
        [
            &format!(
                "~ master mesos-master-5: leaves the quorum, and the other 4 are set up one at a time, leaders last, since {why}"
            ),
            &format!("- virtual machine mesos-master-5 ({why})"),
            &format!(
                "~ master mesos-master-4: leaves the quorum, and the other 3 are set up one at a time, leaders last, since {why}"
            ),
            &format!("- virtual machine mesos-master-4 ({why})"),
            "- firewall rule tcp 1222-1226 from 10.0.0.0/8 (no master uses it any more)",
            "+ firewall rule tcp 1222-1224 from 10.0.0.0/8",
            "~ node mesos-agent-1: set up, since its configuration changed; mesos-agent can restart, and keeps its tasks",
            "~ firewalls of the masters: closed to removed masters",
            "- tags of mesos-master-4, mesos-master-5",
        ]
    );
    simulate_plan(&fewer, &mut observed, &next);
    let after = plan(&fewer, &observed);
    assert!(after.is_empty() && after.drift().is_empty(), "{after}");
    assert_eq!(master_names(&observed), ["mesos-master-1", "mesos-master-2", "mesos-master-3"].into());
    assert!(
        !observed.record().texts().keys().any(|key| key.contains("master-4") || key.contains("master-5"))
    );
}

#[test]
fn masters_are_removed_only_while_the_others_serve() {
    let stopped = |masters, number: usize| {
        let mut observed = complete_cluster(&desired(masters, 1));
        observed.machines[number - 1].state = MachineState::Stopped;
        observed
    };
    refused(&plan(&desired(3, 1), &stopped(5, 2)), "master-2 does not serve: masters can be removed only");
    refused(&plan(&desired(3, 1), &stopped(5, 4)), "master-4 does not serve");
    refused(&plan(&desired(2, 1), &stopped(3, 3)), "master-3 does not serve");
    refused(&plan(&desired(1, 1), &stopped(2, 2)), "master-2 does not serve");
    // Three of the four others are a majority of five.
    let without = plan(&desired(4, 1), &stopped(5, 5));
    assert!(without.obstacles().is_empty(), "{without}");
    let position = |name: &str| names(&without).iter().position(|step| step == name).expect("the step");
    let leaves = &without.steps[position("take mesos-master-5 out of the quorum")];
    assert!(leaves.after.contains(&position("discard mesos-master-5")), "it must not return");
}

#[test]
fn master_that_began_to_leave_does_not_return() {
    let mut observed = complete_cluster(&desired(5, 1));
    let next = plan(&desired(4, 1), &observed);
    for step in &next.steps[..2] {
        simulate_step(&desired(4, 1), &mut observed, &step.action);
    }
    refused(&plan(&desired(5, 1), &observed), "an earlier run began to remove master-5");
    for masters in [4, 3] {
        let on = plan(&desired(masters, 1), &observed);
        assert!(on.obstacles().is_empty(), "{on}");
    }
}

#[test]
fn master_that_was_not_taken_in_yet_is_destroyed_first() {
    let mut observed = complete_cluster(&desired(3, 1));
    let growth = plan(&desired(5, 1), &observed);
    for step in growth.steps.iter().filter(|step| step.action.phase() != crate::steps::Phase::Nodes) {
        simulate_step(&desired(5, 1), &mut observed, &step.action);
    }
    let back = plan(&desired(3, 1), &observed);
    assert!(back.obstacles().is_empty(), "{back}");
    let position = |found: fn(&Action) -> bool| back.steps.iter().position(|step| found(&step.action));
    let roll = position(|action| matches!(action, Action::RollOut(_))).expect("the others forget it");
    let discards =
        back.steps.iter().enumerate().filter(|(_, step)| matches!(step.action, Action::Discard(_)));
    let discards = discards.map(|(at, _)| at).collect::<Vec<_>>();
    assert_eq!(discards.len(), 2);
    assert!(discards.iter().all(|discard| back.steps[roll].after.contains(discard)), "{back}");
    simulate_plan(&desired(3, 1), &mut observed, &back);
    assert!(plan(&desired(3, 1), &observed).is_empty());
}

#[test]
fn marks_are_made_invalid_before_a_master_leaves() {
    let next = plan(&desired(1, 0), &complete_cluster(&desired(2, 0)));
    let Action::WriteTags(WriteTags { set, .. }) = &next.steps[0].action else { panic!("{next}") };
    assert_eq!(*set, [Entry::ReconfiguringMasters.tag()]);
    assert!(next.steps[1].after.contains(&0), "{next}");
}

proptest! {
    #[test]
    fn removals_converge_after_any_interruption(
        from in 2u16..7, fewer in 1u16..6, agents in 0u16..3,
        interruptions in prop::collection::vec(prop::collection::vec(any::<bool>(), 40), 0..4),
    ) {
        let wanted = desired(from.saturating_sub(fewer).max(1), agents);
        let mut observed = complete_cluster(&desired(from, agents));
        for done in &interruptions {
            let next = plan(&wanted, &observed);
            prop_assert!(next.obstacles().is_empty(), "{}", next);
            let mut happened = vec![false; next.steps.len()];
            for (at, step) in next.steps.iter().enumerate() {
                let marks = matches!(step.action, Action::MarkSetUp(_));
                if !marks && done.get(at) == Some(&true) && step.after.iter().all(|before| happened[*before]) {
                    simulate_step(&wanted, &mut observed, &step.action);
                    happened[at] = true;
                }
            }
        }
        let last = plan(&wanted, &observed);
        prop_assert!(last.obstacles().is_empty(), "{}", last);
        simulate_plan(&wanted, &mut observed, &last);
        let after = plan(&wanted, &observed);
        prop_assert!(after.is_empty() && after.drift().is_empty(), "{}", after);
        prop_assert_eq!(master_names(&observed).len(), usize::from(wanted.spec.cluster.masters));
    }

    /// The states between the steps of `RemoveMaster`, for every order in which the others are configured.
    #[test]
    fn majorities_share_a_master_with_data_while_one_leaves(
        from in 2u16..10, order in prop::collection::vec(any::<u32>(), 10), written in prop::collection::vec(any::<u32>(), 10),
    ) {
        let shuffled = |count: u16, by: &[u32]| {
            let mut numbers = (1..=count).collect::<Vec<_>>();
            numbers.sort_by_key(|number| by[usize::from(*number)]);
            numbers
        };
        let to = from - 1;
        // What was confirmed last is on a majority only, whichever it is.
        let data = shuffled(from, &written).into_iter().take(majority(from).into()).collect::<BTreeSet<_>>();
        let left_with_data = data.iter().filter(|number| **number != from).count();
        let mut quorums = vec![majority(from); usize::from(from)];
        for (at, number) in shuffled(to, &order).into_iter().enumerate() {
            // The leaving replica has stopped.
            quorums[usize::from(number) - 1] = majority(to);
            for one in &quorums[..usize::from(to)] {
                let share_data = usize::from(*one) + left_with_data > usize::from(to);
                prop_assert!(share_data, "{} of {} confirm, {} have the data", one, to, left_with_data);
                for other in &quorums[..usize::from(to)] {
                    prop_assert!(one + other > to, "{} and {} of {} replicas", one, other, to);
                }
            }
            // ZooKeeper's lists differ by the leaving server, which votes until the last one is configured.
            let servers = if at + 1 < usize::from(to) { from } else { to };
            prop_assert!(majority(from) + majority(to) > servers);
        }
    }
}
