//! Removal of agents by number or by name.

use super::*;
use crate::steps::Discard;

#[test]
fn removal_of_a_drained_agent_is_finished_by_the_next_run() {
    let mut observed = complete_cluster(&desired(3, 3));
    let asked = without(3, 2, &["agent-1"]);
    let next = plan(&asked, &observed);
    assert_eq!(
        lines(&next)[0..2],
        ["~ agent mesos-agent-1: drain", "- virtual machine mesos-agent-1 (the file asks for 2 agents)"]
    );
    carry_out_some(&asked, &mut observed, &next, |at| !matches!(next.steps[at].action, Action::Discard(_)));
    assert_eq!(agents(&observed), ["1", "2", "3"]);
    // The removal continues without the option. If the agent is needed again, it is replaced.
    let mut needed = observed.clone();
    for (asked, mut observed, left) in
        [(desired(3, 2), observed, vec!["2", "3"]), (desired(3, 3), needed.clone(), vec!["1", "2", "3"])]
    {
        let next = plan(&asked, &observed);
        assert!(has(
            &next,
            |action| matches!(action, Action::Discard(Discard { host_name, .. }) if host_name == "mesos-agent-1")
        ));
        simulate_plan(&asked, &mut observed, &next);
        assert_eq!(agents(&observed), left);
        let after = plan(&asked, &observed);
        assert!(after.is_empty() && after.drift().is_empty(), "{after}");
    }
    // The mark of another machine has no meaning for this one.
    needed
        .machines
        .iter_mut()
        .for_each(|machine| machine.reference.id = Id::from(format!("new-{}", machine.reference.name)));
    assert!(!has(&plan(&desired(3, 3), &needed), |action| matches!(action, Action::Discard(_))));
}

#[test]
fn fewer_agents_in_the_file_remove_the_highest_numbers_with_their_rules() {
    let fewer = desired(3, 1);
    let mut observed = complete_cluster(&desired(3, 3));
    let next = plan(&fewer, &observed);
    assert_eq!(
        lines(&next),
        [
            "~ agent mesos-agent-2: drain",
            "- virtual machine mesos-agent-2 (the file asks for 1 agent)",
            "~ agent mesos-agent-3: drain",
            "- virtual machine mesos-agent-3 (the file asks for 1 agent)",
            "- firewall rule tcp 2222-2224 from 10.0.0.0/8 (no agent uses it any more)",
            "+ firewall rule tcp 2222 from 10.0.0.0/8",
            "- tags of mesos-agent-2, mesos-agent-3",
        ]
    );
    let gap = "new connections are refused for some seconds, since CloudStack cannot change a firewall rule: tcp 2222 from 10.0.0.0/8";
    assert_eq!(next.remarks(), [gap]);
    assert_eq!(plan(&desired(3, 0), &observed).remarks(), [""; 0], "no port is opened again");
    simulate_plan(&fewer, &mut observed, &next);
    let after = plan(&fewer, &observed);
    assert!(after.is_empty() && after.drift().is_empty(), "{after}");
    assert_eq!((agents(&observed), observed.port_forwarding_rules.len()), (vec!["1"], 4));
    assert!(observed.record().texts().keys().all(|key| !key.ends_with("agent-2")));
}

#[test]
fn named_agent_is_removed_and_others_keep_names_and_ports() {
    let mut observed = thinned(3, 3, &["agent-1"]);
    assert_eq!(agents(&observed), ["2", "3"]);
    for asked in [desired(3, 2), without(3, 2, &["agent-1"])] {
        let again = plan(&asked, &observed);
        assert!(again.is_empty() && again.drift().is_empty() && again.obstacles().is_empty(), "{again}");
    }
    assert!(observed.firewall_rules.iter().any(|rule| rule.text == "tcp 2222-2224 from 10.0.0.0/8"));
    let grown = plan(&desired(3, 3), &observed);
    assert_eq!(
        lines(&grown),
        [
            "+ virtual machine mesos-agent-1 172.16.0.100 (t1.medium, mesos)",
            "+ port forwarding rule 2222 → mesos-agent-1:22",
        ]
    );
    simulate_plan(&desired(3, 3), &mut observed, &grown);
    assert!(plan(&desired(3, 3), &observed).is_empty());
}

#[test]
fn removal_that_contradicts_the_file_is_refused() {
    let observed = complete_cluster(&desired(3, 3));
    let refused =
        |agents, remove: &[&str], what| blocked(&plan(&without(3, agents, remove), &observed), what);
    refused(3, &["agent-1"], "without agent-1 there are 2 agents, but the file says 3");
    refused(2, &["agent-7"], "without agent-7 there are 3 agents, but the file says 2");
    refused(1, &["agent-1"], "without agent-1 there are 2 agents, but the file says 1");
    refused(2, &["master-1"], "only agents can be removed by name");
}

/// Returns a cluster with a range of agents, as `apply` asks for it.
fn with_range(least: u16, most: u16) -> crate::desired::Desired {
    desired_from_toml(&format!("agents = {least}\nmax_agents = {most}"), "'10.0.0.0/8'").with_ranges_of_file()
}

/// Returns three agents with an applied range of 1 to 5.
fn three_in_a_range() -> Observed {
    let mut observed = complete_cluster(&with_range(3, 5));
    let wider = plan(&with_range(1, 5), &observed);
    simulate_plan(&with_range(1, 5), &mut observed, &wider);
    assert_eq!(agents(&observed), ["1", "2", "3"]);
    observed
}

#[test]
fn a_node_that_cannot_be_replaced_gets_the_true_cause() {
    let cause = |desired: crate::desired::Desired, observed: &Observed, node: &str| {
        let replace = [node.parse().unwrap()].into();
        let asked = desired.with_changes(RequestedChanges { replace, ..RequestedChanges::default() });
        let mut messages = plan(&asked, observed).obstacles().into_iter().map(|obstacle| obstacle.message);
        messages.find(|message| message.contains(node)).unwrap()
    };
    let scaled = three_in_a_range();
    assert_eq!(
        cause(with_range(1, 5), &scaled, "agent-4"),
        "the cluster has no agent-4; scaling may have removed it"
    );
    assert_eq!(cause(with_range(1, 5), &scaled, "master-4"), "the cluster has no master-4");
    assert!(cause(with_range(1, 2), &scaled, "agent-3").ends_with("`max_agents` allows only 2 agents"));

    let mut fixed = complete_cluster(&desired(3, 3));
    assert_eq!(cause(desired(3, 3), &fixed, "agent-4"), "the cluster has no agent-4");
    assert!(cause(desired(3, 2), &fixed, "agent-3").ends_with("the file says 2 agents"));
    let removal = plan(&without(3, 2, &["agent-1"]), &fixed);
    carry_out_some(&without(3, 2, &["agent-1"]), &mut fixed, &removal, |at| {
        matches!(removal.steps[at].action, Action::MarkPendingRemoval(_))
    });
    assert!(cause(desired(3, 2), &fixed, "agent-1").ends_with("an unfinished run has yet to remove it"));
}

#[test]
fn removal_outside_of_a_range_is_refused_with_the_range_and_its_key() {
    let observed = three_in_a_range();
    let removing = |desired: crate::desired::Desired, names: &[&str]| {
        let remove = names.iter().map(|name| name.parse().unwrap()).collect();
        plan(&desired.with_changes(RequestedChanges { remove, ..RequestedChanges::default() }), &observed)
    };
    for (desired, names, message, help) in [
        (with_range(3, 5), &["agent-1"][..], "2 agents, but the file says 3 to 5", "`agents = 2`"),
        (with_range(1, 2), &["agent-4"][..], "3 agents, but the file says 1 to 2", "`max_agents = 3`"),
        (with_range(1, 5), &["agent-1", "agent-2", "agent-3"][..], "says 1 to 5", "remove its `max_agents`"),
    ] {
        let refused = removing(desired, names);
        blocked(&refused, message);
        assert!(
            refused.obstacles().iter().filter_map(|one| one.help.as_deref()).any(|one| one.contains(help)),
            "{refused}"
        );
    }
    // A repeated command finds its agent removed too.
    let repeated = removing(with_range(1, 5), &["agent-4"]);
    assert!(repeated.is_empty() && repeated.obstacles().is_empty(), "{repeated}");
}

#[test]
fn agents_already_being_removed_are_named_in_the_refusal() {
    let mut observed = complete_cluster(&desired(3, 3));
    let removal = plan(&without(3, 2, &["agent-1"]), &observed);
    carry_out_some(&without(3, 2, &["agent-1"]), &mut observed, &removal, |at| {
        matches!(removal.steps[at].action, Action::MarkPendingRemoval(_))
    });
    let refused = plan(&without(3, 2, &["agent-2"]), &observed);
    let expected = "without agent-2 and the agents that are already being removed (agent-1) there is 1 agent, but the \
         file says 2";
    blocked(&refused, expected);
}

#[test]
fn agents_outside_the_new_range_are_not_removed() {
    let observed = complete_cluster(&desired(1, 3));
    let moved = desired_from_toml("masters = 1\nagents = 1\nfirst_agent = 253", "\"10.0.0.0/8\"");
    blocked(&plan(&moved, &observed), "no address or no port is left for agent-3");
    let clash = desired_from_toml("masters = 1\nagents = 1\nfirst_agent = 19", "\"10.0.0.0/8\"");
    blocked(&plan(&clash, &observed), "agent-2 would have the same address or port as master-1");
}

#[test]
fn unmanaged_rules_on_ports_of_removed_agents_are_kept() {
    let mut observed = complete_cluster(&desired(1, 3));
    observed.port_forwarding_rules.push(PortForwardingRule {
        id: Id::from("theirs"),
        public_ports: (2223, 2223),
        private_port: 80,
        ..observed.port_forwarding_rules[0].clone()
    });
    observed.port_forwarding_rules.retain(|forward| forward.id != *"forward-2223");
    let next = plan(&desired(1, 1), &observed);
    assert!(!lines(&next).iter().any(|line| line.contains("firewall rule")), "{next}");
    assert!(next.drift().iter().any(|drift| drift.what == "port forwarding rule tcp 2223"), "{next}");
}
