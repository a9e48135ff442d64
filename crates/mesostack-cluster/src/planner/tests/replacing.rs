//! Replacement of a node.

use super::*;
use crate::{
    record::{Entry, SetUpMark},
    steps::{Destroy, Drain, RollOut},
};

#[test]
fn replaced_agent_is_drained_and_keeps_name_address_and_port() {
    let mut observed = thinned(3, 3, &["agent-1"]);
    let next = plan(&replacing(3, 2, "agent-3"), &observed);
    assert_eq!(
        lines(&next),
        [
            "~ agent mesos-agent-3: drain",
            "- virtual machine mesos-agent-3 (to be replaced)",
            "+ virtual machine mesos-agent-3 172.16.0.102 (t1.medium, mesos)",
            "+ port forwarding rule 2224 → mesos-agent-3:22",
        ]
    );
    assert!(next.steps.iter().all(|step| step.action.host_name().is_none_or(|name| name == "mesos-agent-3")));
    // Interrupted after the machine was destroyed. The next apply creates the same node again, not one with
    // the lowest free number.
    carry_out_some(&replacing(3, 2, "agent-3"), &mut observed, &next, |at| {
        !matches!(next.steps[at].action, Action::WriteTags(_))
    });
    assert_eq!(agents(&observed), ["2"]);
    // Interrupted again, right before the new machine is created.
    let rest = plan(&desired(3, 2), &observed);
    carry_out_some(&desired(3, 2), &mut observed, &rest, |at| {
        matches!(rest.steps[at].action, Action::WriteTags(_))
    });
    let rest = plan(&desired(3, 2), &observed);
    simulate_plan(&desired(3, 2), &mut observed, &rest);
    assert_eq!(agents(&observed), ["2", "3"]);
    let after = plan(&desired(3, 2), &observed);
    assert!(after.is_empty() && after.drift().is_empty(), "{after}");
    assert!(observed.record().texts().keys().all(|key| !key.contains("leaving")));
}

/// Returns the notes about blocked nodes.
fn remaining(plan: &Plan) -> Vec<String> {
    plan.unresolved_drift().map(|drift| drift.to_string()).collect()
}

#[track_caller]
fn mended_one_after_the_other(observed: &mut Observed, masters: u16, agents: u16, nodes: &[&str]) {
    let wanted = desired(masters, agents);
    for (at, node) in nodes.iter().enumerate() {
        let now = plan(&wanted, observed);
        // The other nodes have to learn an agent's real address.
        let only_names = now.steps.iter().all(|step| step.action.name() == "write /etc/hosts");
        assert!(only_names && now.obstacles().is_empty(), "{now}");
        assert_eq!(remaining(&now).len(), nodes.len() - at, "{now}");
        let next = plan(&replacing(masters, agents, node), observed);
        assert!(next.obstacles().is_empty(), "{next}");
        assert_eq!(remaining(&next).len(), nodes.len() - at - 1, "{next}");
        simulate_plan(&replacing(masters, agents, node), observed, &next);
    }
    let after = plan(&wanted, observed);
    assert!(after.is_empty() && after.drift().is_empty(), "{after}");
}

#[test]
fn two_agents_with_wrong_addresses_are_replaced_one_after_another() {
    let mut observed = complete_cluster(&desired(3, 2));
    observed.machines[3].address = "172.16.0.7".parse().ok();
    observed.machines[4].address = "172.16.0.8".parse().ok();
    assert_eq!(
        remaining(&plan(&desired(3, 2), &observed)),
        [
            "~ virtual machine mesos-agent-1: 172.16.0.7 instead of 172.16.0.100: not changed, because a \
             machine keeps its address. Restore the address in the file or in CloudStack; or run `mesostack replace agent-1`",
            "~ virtual machine mesos-agent-2: 172.16.0.8 instead of 172.16.0.101: not changed, because a \
             machine keeps its address. Restore the address in the file or in CloudStack; or run `mesostack replace agent-2`",
        ]
    );
    mended_one_after_the_other(&mut observed, 3, 2, &["agent-1", "agent-2"]);
}

#[test]
fn two_agents_without_host_keys_are_replaced_one_after_another() {
    let mut observed = complete_cluster(&desired(3, 2));
    for name in ["mesos-agent-1", "mesos-agent-2"] {
        remove_tag(&mut observed, TagKind::HostKey.key_for(name));
    }
    let notes = remaining(&plan(&desired(3, 2), &observed));
    assert!(notes[0].contains("host key unknown") && notes[0].contains("mesostack replace agent-1"));
    mended_one_after_the_other(&mut observed, 3, 2, &["agent-2", "agent-1"]);
}

#[test]
fn masters_without_host_keys_are_replaced_if_the_others_have_a_quorum() {
    let lost = |masters| {
        let mut observed = complete_cluster(&desired(masters, 1));
        for name in ["mesos-master-1", "mesos-master-2"] {
            remove_tag(&mut observed, TagKind::HostKey.key_for(name));
        }
        observed
    };
    mended_one_after_the_other(&mut lost(5), 5, 1, &["master-2", "master-1"]);
    // Of three masters, one alone cannot show that the quorum survives without another.
    let refused = plan(&replacing(3, 1, "master-1"), &lost(3));
    blocked(&refused, "master-2 cannot be configured: without master-1 the quorum could be lost");
    // When the host key of one master is recorded again, the other can be replaced.
    let mut observed = lost(3);
    set_tag(&mut observed, TagKind::HostKey.key_for("mesos-master-1"), "ssh-ed25519 AAAA".to_owned());
    mended_one_after_the_other(&mut observed, 3, 1, &["master-2"]);
}

#[test]
fn blocked_node_does_not_stop_other_steps() {
    let mut observed = complete_cluster(&desired(3, 2));
    remove_tag(&mut observed, TagKind::HostKey.key_for("mesos-agent-1"));
    observed.machines[3].state = MachineState::Stopped;
    observed.port_forwarding_rules.retain(|forward| forward.public_ports.0 != 2222);
    observed.machines[4].state = MachineState::Stopped;
    let wanted = desired(3, 3);
    let next = plan(&wanted, &observed);
    assert!(next.obstacles().is_empty(), "{next}");
    assert_eq!(remaining(&next).len(), 1, "{next}");
    assert!(!next.steps.iter().any(|step| step.action.host_name() == Some("mesos-agent-1")), "{next}");
    simulate_plan(&wanted, &mut observed, &next);
    let after = plan(&wanted, &observed);
    assert!(after.is_empty(), "{after}");
    assert_eq!(remaining(&after), remaining(&next));
}

#[test]
fn agent_waits_while_another_machine_has_its_address() {
    let moved = |agents| {
        desired_from_toml(&format!("masters = 1\nagents = {agents}\nfirst_agent = 101"), "\"10.0.0.0/8\"")
    };
    let mut observed = complete_cluster(&desired(1, 3));
    let host_name = "mesos-agent-1".to_owned();
    let machine = observed.machines[1].reference.id.clone();
    simulate_step(&desired(1, 3), &mut observed, &Action::Destroy(Destroy { host_name, machine }));
    let now = plan(&moved(3), &observed);
    assert!(now.obstacles().is_empty(), "{now}");
    let notes = remaining(&now);
    assert_eq!(notes.len(), 3, "{now}");
    assert_eq!(
        notes[0],
        "~ virtual machine mesos-agent-1: mesos-agent-2 has its address 172.16.0.101: not created; no \
         replacement is possible while mesos-agent-3 has the address that agent-2 needs"
    );
    assert!(notes[2].ends_with("or run `mesostack replace agent-3`"), "{now}");
    let replacing = |node: &str| {
        moved(3).with_changes(RequestedChanges {
            replace: [node.parse().expect("a name")].into(),
            ..RequestedChanges::default()
        })
    };
    let refused = plan(&replacing("agent-2"), &observed);
    blocked(&refused, "mesos-agent-3 has the address 172.16.0.102, which mesos-agent-2 needs");
    assert!(
        refused.obstacles()[0].help.as_ref().is_some_and(|help| help.contains("mesostack replace agent-3"))
    );
    let mut protected = observed.clone();
    protected.protected_machines =
        observed.machines.iter().map(|machine| machine.reference.id.clone()).collect();
    let help = plan(&replacing("agent-2"), &protected).obstacles().remove(0).help.expect("help");
    assert!(
        help.contains("delete protection: mesos-agent-3") && !help.contains("mesostack replace"),
        "{help}"
    );
    for node in ["agent-3", "agent-2"] {
        let next = plan(&replacing(node), &observed);
        assert!(next.obstacles().is_empty(), "{next}");
        simulate_plan(&replacing(node), &mut observed, &next);
    }
    let last = plan(&moved(3), &observed);
    simulate_plan(&moved(3), &mut observed, &last);
    let after = plan(&moved(3), &observed);
    assert!(after.is_empty() && after.drift().is_empty(), "{after}");
}

#[test]
fn an_adopted_node_is_advised_to_be_replaced_exactly_if_that_is_not_refused() {
    type Change = fn(&mut Observed);
    let changes: [(u16, Change); 6] = [
        (3, |_| {}),
        (1, |_| {}),
        (1, |observed| observed.machines[0].state = MachineState::Stopped),
        (3, |observed| observed.machines[1].state = MachineState::Stopped),
        (3, |observed| observed.protected_machines = [observed.machines[3].reference.id.clone()].into()),
        (3, |observed| {
            observed.machines[4].address = observed.machines[3].address;
            observed.machines[3].address = "172.16.0.7".parse().ok();
        }),
    ];
    for (masters, change) in changes {
        let wanted = desired(masters, 2);
        let mut observed = complete_cluster(&wanted);
        for machine in &wanted.machines {
            let id = &observed.machine(&machine.host_name).expect("a machine").reference.id;
            let mark = SetUpMark::adopted(id, machine.node.role, masters);
            let (key, value) = Entry::SetUp(&machine.host_name, &mark).tag();
            set_tag(&mut observed, key, value);
        }
        change(&mut observed);
        let now = plan(&wanted, &observed);
        for node in wanted.machines.iter().map(|machine| machine.node.name()) {
            let drift = now.drift();
            let drift = drift.iter().find(|one| one.what.contains(&node) && one.note.contains("other means"));
            let is_advised = drift.expect("an adopted node").note.contains("`mesostack replace");
            let next = plan(&replacing(masters, 2, &node), &observed);
            assert_eq!(is_advised, next.obstacles().is_empty(), "{node}:\n{now}\n{next}");
        }
    }
}

#[test]
fn wrong_addresses_of_most_masters_are_an_obstacle() {
    let moved = desired_from_toml("masters = 3\nagents = 1\nfirst_master = 30", "\"10.0.0.0/8\"");
    let refused = plan(&moved, &complete_cluster(&desired(3, 1)));
    blocked(&refused, "mesos-master-1 has the address 172.16.0.20, but the file says 172.16.0.30");
    assert_eq!(refused.obstacles().len(), 3);
    let replace = ["master-2".parse().expect("a name")].into();
    let refused = plan(
        &moved.with_changes(RequestedChanges { replace, ..RequestedChanges::default() }),
        &complete_cluster(&desired(3, 1)),
    );
    blocked(&refused, "mesos-master-1 has the address 172.16.0.20");
    // One of three masters may have a wrong address: the other two have the configured ones.
    let mut observed = complete_cluster(&desired(3, 1));
    observed.machines[1].address = "172.16.0.7".parse().ok();
    mended_one_after_the_other(&mut observed, 3, 1, &["master-2"]);
}

#[test]
fn masters_are_not_reconfigured_while_the_quorum_is_at_risk() {
    let otherwise = |masters| {
        let mut observed = complete_cluster(&desired(masters, 1));
        remove_tag(&mut observed, TagKind::HostKey.key_for("mesos-master-1"));
        for number in 1..=masters {
            let key = TagKind::SetUp.key_for(format!("mesos-master-{number}"));
            let machine = observed.record().texts()[&key].split(' ').next().expect("a machine").to_owned();
            set_tag(&mut observed, key, format!("{machine} old {masters}"));
        }
        observed
    };
    let of_three = plan(&desired(3, 1), &otherwise(3));
    assert!(of_three.is_empty() && of_three.obstacles().is_empty(), "{of_three}");
    assert!(remaining(&of_three)[1].starts_with("~ node mesos-master-2, mesos-master-3: set up: postponed"));
    let of_five = plan(&desired(5, 1), &otherwise(5));
    let notes = |action: &Action| matches!(action, Action::RollOut(RollOut { host_names, .. }) if host_names.len() == 4);
    assert!(has(&of_five, notes), "{of_five}");
    blocked(&plan(&desired(5, 1), &otherwise(3)), "masters can be added only while all existing ones serve");
}

#[test]
fn agent_is_drained_at_its_current_address() {
    let mut observed = complete_cluster(&desired(3, 1));
    observed.machines[3].address = "172.16.0.7".parse().ok();
    let next = plan(&replacing(3, 1, "agent-1"), &observed);
    let drained = next.steps.iter().find_map(|step| match &step.action {
        Action::Drain(Drain { node, .. }) => Some(node.address),
        _ => None,
    });
    assert_eq!(drained, observed.machines[3].address);
}
