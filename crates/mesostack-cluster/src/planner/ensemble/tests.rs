//! Growth, replacement and loss of masters.

use proptest::prelude::*;

use super::*;
use crate::{
    planner::plan,
    record::Entry,
    state::MachineState,
    steps::{Action, Discard, RollOut, WriteTags},
    test_model::{complete_cluster, desired, empty_zone, remove_tag, set_tag, simulate_step},
};

fn steps(plan: &crate::plan::Plan) -> Vec<&Action> {
    plan.steps.iter().map(|step| &step.action).collect()
}

/// Creates a cluster with that many masters and removes the machines in `gone`.
fn without(masters: u16, gone: &[&str]) -> Observed {
    let wanted = desired(masters, 1);
    let mut observed = complete_cluster(&wanted);
    for name in gone {
        let machine = observed.machine(name).expect("a machine").reference.id.clone();
        let why = String::new();
        simulate_step(
            &wanted,
            &mut observed,
            &Action::Discard(Discard { host_name: (*name).to_owned(), machine, why }),
        );
    }
    observed
}

#[test]
fn lost_majority_of_masters_is_an_obstacle() {
    let mut observed = without(3, &["mesos-master-1", "mesos-master-2"]);
    for state in [MachineState::Running, MachineState::Stopped] {
        let last = observed.machines.iter_mut().find(|machine| machine.reference.name == "mesos-master-3");
        last.expect("it").state = state;
        let plan = plan(&desired(3, 1), &observed);
        assert_eq!(plan.obstacles().len(), 1, "{plan}");
        let said = &plan.obstacles()[0].message;
        assert!(said.contains("2 of 3 masters and their data are lost (master-1, master-2)"), "{said}");
        assert!(said.contains("master-3 would adopt"), "{said}");
    }
    let alone = plan(&desired(1, 1), &without(1, &["mesos-master-1"]));
    assert!(alone.obstacles().is_empty(), "a single master is replaced: {alone}");
}

#[test]
fn replaced_master_is_set_up_after_a_check_of_the_others() {
    let plan = plan(&desired(3, 1), &without(3, &["mesos-master-2"]));
    let alone = |action: &&Action| matches!(action, Action::RollOut(RollOut { host_names, .. }) if *host_names == ["mesos-master-2"]);
    assert!(steps(&plan).iter().any(alone), "{plan}");
    let marked = |action: &&Action| matches!(action, Action::WriteTags(WriteTags { set, .. }) if set.contains(&(TagKind::SetUp.key_for("mesos-master-2"), "new".to_owned())));
    assert!(steps(&plan).iter().any(marked), "{plan}");
}

#[test]
fn masters_that_were_never_healthy_count_as_an_ensemble() {
    let wanted = desired(3, 1);
    let mut observed = empty_zone(&wanted);
    let first = plan(&wanted, &observed);
    for action in steps(&first).into_iter().filter(|action| !matches!(action, Action::MarkSetUp(_))) {
        simulate_step(&wanted, &mut observed, action);
    }
    assert_eq!(EnsembleState::of(&wanted, &observed).masters, 3);
    let said = plan(&desired(5, 1), &observed).to_string();
    assert!(said.contains("masters can be added only while all existing ones serve"), "{said}");
    assert!(plan(&wanted, &observed).obstacles().is_empty());
}

#[test]
fn ensemble_grows_while_marks_are_being_rewritten() {
    let mut observed = complete_cluster(&desired(4, 1));
    set_tag(&mut observed, TagKind::ReconfiguringMasters.key(), "told".to_owned());
    for number in 1..=4 {
        remove_tag(&mut observed, TagKind::SetUp.key_for(format!("mesos-master-{number}")));
    }
    let grown = plan(&desired(5, 1), &observed);
    assert!(grown.obstacles().is_empty(), "{grown}");
    assert!(steps(&grown).iter().any(|action| matches!(action, Action::RollOut(_))), "{grown}");
    remove_tag(&mut observed, TagKind::ReconfiguringMasters.key());
    assert_eq!(plan(&desired(5, 1), &observed).obstacles().len(), 1, "nobody has ever seen them serve");
}

#[test]
fn tag_is_written_before_masters_are_reconfigured() {
    let wanted = desired(3, 1);
    let mut observed = complete_cluster(&wanted);
    let key = TagKind::SetUp.key_for("mesos-master-1");
    let other = format!("{} other 3", observed.record().texts()[&key].split(' ').next().expect("a machine"));
    set_tag(&mut observed, key, other);
    let plan = plan(&wanted, &observed);
    let Some(Action::WriteTags(WriteTags { set, .. })) = steps(&plan).first().copied() else {
        panic!("{plan}")
    };
    assert_eq!(*set, [Entry::ReconfiguringMasters.tag()]);
    let step = plan.steps.iter().find(|step| matches!(step.action, Action::RollOut(_))).expect("it");
    assert!(step.after.contains(&0));
}

#[test]
fn ensemble_grows_from_the_smallest_configured_number() {
    let wanted = desired(4, 1);
    let mut observed = complete_cluster(&wanted);
    remove_tag(&mut observed, TagKind::Masters.key_for(4));
    set_tag(&mut observed, TagKind::Masters.key_for(3), "told".to_owned());
    assert_eq!(EnsembleState::of(&wanted, &observed).masters, 4, "all are marked");
    let key = TagKind::SetUp.key_for("mesos-master-2");
    let old = observed.tag(&key).expect("a mark").replace(" 4 ", " 3 ");
    set_tag(&mut observed, key, old);
    assert_eq!(EnsembleState::of(&wanted, &observed).masters, 3);
}

fn stages_between(from: u16, to: u16) -> Vec<(u16, u16, Vec<u16>)> {
    let numbers = |stage: &Stage| stage.nodes.iter().map(|node| node.number).collect();
    let stages = stages(&desired(to, 0).spec, from, to);
    stages.iter().map(|stage| (stage.ensemble.masters, stage.ensemble.quorum, numbers(stage))).collect()
}

#[test]
fn ensemble_grows_from_three_to_five_one_master_at_a_time() {
    assert_eq!(
        stages_between(3, 5),
        [
            (3, 3, vec![1, 2, 3]),
            (4, 3, vec![4]),
            (4, 3, vec![1, 2, 3]),
            (5, 3, vec![5]),
            (5, 3, vec![1, 2, 3, 4]),
        ]
    );
    assert_eq!(stages_between(3, 3), []);
}

#[test]
fn single_master_grows_to_two_in_one_step() {
    assert_eq!(stages_between(1, 3), [(2, 2, vec![1]), (2, 2, vec![2]), (3, 2, vec![3]), (3, 2, vec![1, 2])]);
    let grown = plan(&desired(3, 1), &complete_cluster(&desired(1, 1)));
    assert!(grown.obstacles().is_empty(), "{grown}");
    assert!(grown.to_string().contains("since the number of masters grows from 1 to 3"), "{grown}");
}

#[test]
fn registry_of_an_even_number_is_initialized_once_by_its_first_masters() {
    let begins = |plan: &crate::plan::Plan| {
        steps(plan).into_iter().any(|action| matches!(action, Action::InitializeRegistry(_)))
    };
    let wanted = desired(4, 1);
    let mut observed = empty_zone(&wanted);
    let first = plan(&wanted, &observed);
    assert!(begins(&first) && !begins(&plan(&desired(3, 1), &observed)));
    // Interrupted before any master was seen healthy.
    for action in steps(&first).into_iter().filter(|action| !matches!(action, Action::MarkSetUp(_))) {
        simulate_step(&wanted, &mut observed, action);
    }
    let again = plan(&wanted, &observed);
    assert!(again.obstacles().is_empty() && !begins(&again), "{again}");
    let lose = |observed: &mut Observed, name: &str| {
        let machine = observed.machine(name).expect("a machine").reference.id.clone();
        let discard = Action::Discard(Discard { host_name: name.to_owned(), machine, why: String::new() });
        simulate_step(&wanted, observed, &discard);
    };
    lose(&mut observed, "mesos-master-2");
    let replaced = plan(&wanted, &observed);
    assert!(
        replaced.obstacles().is_empty() && !begins(&replaced),
        "the other three have the data: {replaced}"
    );
    lose(&mut observed, "mesos-master-3");
    let lost = plan(&wanted, &observed);
    assert!(lost.to_string().contains("2 of 4 masters and their data are lost"), "{lost}");
    assert!(!begins(&plan(&wanted, &complete_cluster(&wanted))), "it exists");
}

proptest! {
    #[test]
    fn simultaneous_majorities_always_share_a_master(from in 1u16..8, more in 1u16..4) {
        // Configuration of each master; the stages change one master at a time.
        let start = Ensemble::of(from);
        let mut beliefs = (1..=from).map(|number| (number, start)).collect::<BTreeMap<_, _>>();
        for stage in stages(&desired(from + more, 0).spec, from, from + more) {
            for node in &stage.nodes {
                beliefs.insert(node.number, stage.ensemble);
                let held = beliefs.values().map(|ensemble| (ensemble.masters, ensemble.quorum));
                let held = held.collect::<BTreeSet<_>>();
                let replicas = u16::try_from(beliefs.len()).expect("few");
                for (one, quorum) in &held {
                    for (other, other_quorum) in &held {
                        // ZooKeeper: majorities of two ensembles, one of which contains the other.
                        let both = majority(*one) + majority(*other);
                        prop_assert!(both > *one.max(other), "{} and {} masters", one, other);
                        // Registry: quorums among all existing replicas.
                        prop_assert!(quorum + other_quorum > replicas, "{:?} of {}", held, replicas);
                    }
                }
            }
        }
        prop_assert!(beliefs.values().all(|ensemble| *ensemble == Ensemble::of(from + more)));
        prop_assert_eq!(beliefs.len(), usize::from(from + more));
    }
}
