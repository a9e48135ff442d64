//! Masters are reconfigured, added and replaced.

use super::*;
use crate::steps::RollOut;

#[test]
fn masters_are_added_one_at_a_time_before_agents_are_reconfigured() {
    let mut observed = complete_cluster(&desired(3, 2));
    let next = plan(&desired(5, 2), &observed);
    assert_eq!(
        on_nodes(&next),
        [
            "set up masters one at a time",
            "set up mesos-agent-1",
            "set up mesos-agent-2",
            "await health",
            "mark nodes as set up",
        ]
    );
    let roll = next.steps.iter().position(|step| matches!(step.action, Action::RollOut(_))).expect("it");
    let Action::RollOut(RollOut { stages, .. }) = &next.steps[roll].action else { unreachable!() };
    assert_eq!(stages.len(), 5);
    assert!((1..=2).all(|more| next.steps[roll + more].once_over.contains(&roll)));
    assert!(lines(&next).contains(
        &"~ nodes mesos-master-1, mesos-master-2, mesos-master-3, mesos-master-4, mesos-master-5: set up, one at a time, \
          leaders last, since the number of masters grows from 3 to 5"
            .to_owned()
    ));
    simulate_plan(&desired(5, 2), &mut observed, &next);
    assert!(plan(&desired(5, 2), &observed).is_empty());
}

#[test]
fn ports_of_new_masters_are_opened_after_the_record_names_these_masters() {
    let next = plan(&desired(5, 1), &complete_cluster(&desired(3, 1)));
    let written = next.steps.iter().position(|step| matches!(step.action, Action::WriteTags(_))).expect("it");
    let opened = next.steps.iter().find(|step| matches!(step.action, Action::OpenPorts(_))).expect("it");
    assert!(opened.once_over.contains(&written), "{next}");
}

#[test]
fn masters_are_added_only_while_all_serve() {
    let mut observed = complete_cluster(&desired(3, 1));
    observed.machines[1].state = MachineState::Stopped;
    blocked(&plan(&desired(5, 1), &observed), "master-2 does not serve");
    // A master that was just created cannot be replaced while masters are being added; the help is to destroy
    // its machine.
    let mut observed = complete_cluster(&desired(3, 1));
    let next = plan(&desired(4, 1), &observed);
    carry_out_some(&desired(4, 1), &mut observed, &next, |at| next.steps[at].action.phase() != Phase::Nodes);
    remove_tag(&mut observed, TagKind::HostKey.key_for("mesos-master-4"));
    blocked(&plan(&desired(4, 1), &observed), "master-4 cannot be configured, so it cannot be added");
}

#[test]
fn number_of_masters_is_read_from_any_mark() {
    let mut observed = complete_cluster(&desired(3, 1));
    let key = TagKind::SetUp.key_for("mesos-master-1");
    let machine = observed.machine("mesos-master-1").expect("it").reference.id.clone();
    for name in ["mesos-master-2", "mesos-master-3"] {
        remove_tag(&mut observed, TagKind::SetUp.key_for(name));
    }
    set_tag(&mut observed, key, format!("{machine} old 3"));
    let next = plan(&desired(3, 1), &observed);
    simulate_plan(&desired(3, 1), &mut observed, &next);
    assert!(plan(&desired(3, 1), &observed).is_empty());
}

#[test]
fn serving_masters_are_reconfigured_one_at_a_time() {
    let mut observed = complete_cluster(&desired(3, 1));
    for key in ["mesos-master-1", "mesos-master-2", "mesos-master-3"].map(|name| TagKind::SetUp.key_for(name))
    {
        let machine = observed.record().texts()[&key].split(' ').next().expect("a machine").to_owned();
        set_tag(&mut observed, key, format!("{machine} old 3"));
    }
    let next = plan(&desired(3, 1), &observed);
    assert_eq!(on_nodes(&next), ["set up masters one at a time", "await health", "mark nodes as set up"]);
    simulate_plan(&desired(3, 1), &mut observed, &next);
    assert!(plan(&desired(3, 1), &observed).is_empty());
}

#[test]
fn replaced_master_is_removed_after_the_quorum_check_and_gets_its_rules() {
    let mut observed = complete_cluster(&desired(3, 1));
    let next = plan(&replacing(3, 1, "master-2"), &observed);
    assert_eq!(
        lines(&next),
        [
            "~ quorum: check that it survives without mesos-master-2",
            "- virtual machine mesos-master-2 (to be replaced)",
            "+ virtual machine mesos-master-2 172.16.0.21 (t1.medium, mesos)",
            "~ load balancer rule 5050: members mesos-master-2",
            "~ load balancer rule 8080: members mesos-master-2",
            "+ port forwarding rule 1223 → mesos-master-2:22",
            "~ node mesos-master-2: set up, when the quorum survives its restart, since its machine is replaced",
        ]
    );
    let asked = next.steps.iter().position(|step| matches!(step.action, Action::CheckQuorum(_)));
    let gone = next.steps.iter().find(|step| matches!(step.action, Action::Discard(_))).expect("it");
    assert_eq!(gone.after, [asked.expect("it")]);
    simulate_plan(&replacing(3, 1, "master-2"), &mut observed, &next);
    let after = plan(&desired(3, 1), &observed);
    assert!(after.is_empty() && after.drift().is_empty(), "{after}");
}

#[test]
fn master_that_the_quorum_needs_is_not_replaced() {
    blocked(&plan(&replacing(1, 1, "master-1"), &complete_cluster(&desired(1, 1))), "is the only master");
    blocked(&plan(&replacing(2, 1, "master-1"), &complete_cluster(&desired(2, 1))), "one of two masters");
    let mut observed = complete_cluster(&desired(3, 1));
    observed.machines[2].state = MachineState::Stopped;
    blocked(&plan(&replacing(3, 1, "master-1"), &observed), "master-3 does not serve");
    assert!(plan(&replacing(3, 1, "master-3"), &observed).obstacles().is_empty(), "the ill one itself");
    blocked(
        &plan(&replacing(3, 1, "agent-2"), &complete_cluster(&desired(3, 1))),
        "the cluster has no agent-2",
    );
}
