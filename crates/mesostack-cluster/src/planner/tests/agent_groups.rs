//! Groups of agents: they change independently, and an agent stays in its group.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_export::Format;

use super::*;
use crate::{
    desired::Desired,
    output::export::collect_export,
    steps::{Discard, SetUp},
};

/// Returns a cluster with agents without a group, and with these groups.
fn grouped(agents: u16, groups: &[(&str, u16)]) -> Desired {
    let groups = groups
        .iter()
        .map(|(name, agents)| format!("[[cluster.group]]\nname = \"{name}\"\nagents = {agents}\n"));
    let text = format!("masters = 1\nagents = {agents}\n{}", groups.collect::<String>());
    desired_from_toml(&text, "\"10.0.0.0/8\"")
}

/// Returns the agents' machines by group, and the numbers that follow from their names.
fn by_group(observed: &Observed) -> BTreeMap<String, BTreeMap<u16, Id>> {
    let mut groups = BTreeMap::<_, BTreeMap<_, _>>::new();
    for machine in &observed.machines {
        let name = &machine.reference.name;
        let Some(number) = name.strip_prefix("mesos-agent-").and_then(|number| number.parse().ok()) else {
            continue;
        };
        let group = observed.record().node(name).group.as_deref().unwrap_or_default().to_owned();
        groups.entry(group).or_default().insert(number, machine.reference.id.clone());
    }
    groups
}

fn numbers(observed: &Observed, group: &str) -> Vec<u16> {
    by_group(observed).remove(group).unwrap_or_default().into_keys().collect()
}

fn apply(desired: &Desired, observed: &mut Observed) -> Plan {
    let next = plan(desired, observed);
    assert!(next.obstacles().is_empty(), "{next}");
    simulate_plan(desired, observed, &next);
    let after = plan(desired, observed);
    assert!(after.is_empty() && after.drift().is_empty(), "{after}");
    next
}

#[test]
fn a_group_changes_around_the_agents_of_others() {
    let mut observed = complete_cluster(&grouped(2, &[("gpu", 1), ("ssd", 2)]));
    assert_eq!((numbers(&observed, "gpu"), numbers(&observed, "ssd")), (vec![3], vec![4, 5]));
    let next = apply(&grouped(3, &[("gpu", 2), ("ssd", 1)]), &mut observed);
    assert_eq!(numbers(&observed, ""), [1, 2, 6]);
    assert_eq!((numbers(&observed, "gpu"), numbers(&observed, "ssd")), (vec![3, 7], vec![4]));
    let line = "- virtual machine mesos-agent-5 (the file asks for 1 agent in group ssd)";
    assert!(lines(&next).iter().any(|other| other == line), "{next}");
    apply(&grouped(3, &[("gpu", 2), ("ssd", 2)]), &mut observed);
    assert_eq!(numbers(&observed, "ssd"), [4, 5], "the number is free again");
}

#[test]
fn agents_of_a_group_that_is_gone_are_drained_and_their_tags_removed() {
    let mut observed = complete_cluster(&grouped(1, &[("gpu", 2)]));
    let next = apply(&desired(1, 1), &mut observed);
    assert!(next.remarks().iter().all(|remark| !remark.contains("group")), "{next}");
    assert_eq!(next.steps.iter().filter(|step| matches!(step.action, Action::Drain(_))).count(), 2);
    assert!(lines(&next).iter().any(|line| line.ends_with("(the file has no group gpu)")), "{next}");
    assert_eq!(agents(&observed), ["1"]);
    assert!(observed.record().texts().keys().all(|key| !key.contains("agent-2")), "{:?}", observed.network);
}

#[test]
fn a_renamed_group_is_explained() {
    let observed = complete_cluster(&grouped(1, &[("gpu", 2)]));
    let next = plan(&grouped(1, &[("graphics", 2)]), &observed);
    let expected = "agents of group gpu are removed, and new ones are created for group graphics";
    assert!(next.remarks().iter().any(|remark| remark.contains(expected)), "{next}");
    let next = plan(&grouped(0, &[("gpu", 2), ("all", 1)]), &observed);
    assert!(
        next.remarks().iter().any(|remark| remark
            .contains("agents without a group are removed, and new ones are created for group all")),
        "{next}"
    );
}

#[test]
fn removals_by_name_must_fit_the_group() {
    let observed = complete_cluster(&grouped(2, &[("gpu", 3)]));
    let without = |agents, gpu, remove: &[&str]| {
        let remove = remove.iter().map(|name| name.parse().expect("a node's name")).collect();
        let changes = RequestedChanges { remove, ..RequestedChanges::default() };
        grouped(agents, &[("gpu", gpu)]).with_changes(changes)
    };
    let mut thinned = observed.clone();
    apply(&without(2, 2, &["agent-4"]), &mut thinned);
    assert_eq!((numbers(&thinned, ""), numbers(&thinned, "gpu")), (vec![1, 2], vec![3, 5]));
    let refused = plan(&without(1, 3, &["agent-4"]), &observed);
    blocked(&refused, "without agent-4 there are 2 agents in group gpu, but the file says 3");
    assert_eq!(refused.obstacles()[0].path, "cluster.group.gpu.agents");
}

#[test]
fn a_group_s_flags_and_offering_matter_to_its_agents_only() {
    let with = |lines: &str| {
        let text = format!("masters = 1\nagents = 1\n[[cluster.group]]\nname = \"gpu\"\nagents = 1\n{lines}");
        desired_from_toml(&text, "\"10.0.0.0/8\"")
    };
    let observed = complete_cluster(&with(""));
    let next = plan(&with("[cluster.group.mesos]\nattributes = { ssd = true }"), &observed);
    let set_up = next.steps.iter().filter_map(|step| match &step.action {
        Action::SetUp(SetUp { host_name, .. }) => Some(host_name.as_str()),
        _ => None,
    });
    assert_eq!(set_up.collect::<Vec<_>>(), ["mesos-agent-2"]);
    assert!(next.to_string().contains("since its configuration changed"), "it keeps its tasks: {next}");
    let next = plan(&with("offering = \"gpu.large\""), &observed);
    assert!(next.is_empty(), "{next}");
    let drift = "virtual machine mesos-agent-2: t1.medium instead of gpu.large";
    assert!(next.drift().len() == 1 && next.drift()[0].what == drift, "{next}");
}

#[test]
fn new_groups_leave_existing_nodes_as_they_are() {
    let mut observed = complete_cluster(&desired(3, 2));
    let mut wanted = desired(3, 2).spec;
    wanted.cluster.groups = grouped(0, &[("gpu", 1)]).spec.cluster.groups;
    let next = apply(&Desired::of(&wanted, Some(operator_key())), &mut observed);
    let touched = next.steps.iter().filter_map(|step| step.action.host_name()).collect::<BTreeSet<_>>();
    assert_eq!(touched.into_iter().collect::<Vec<_>>(), ["mesos-agent-3"]);
}

proptest! {
    #[test]
    fn groups_change_independently(
        before in prop::collection::vec(0u16..5, 3), after in prop::collection::vec(0u16..5, 3),
    ) {
        let cluster = |counts: &[u16]| grouped(counts[0], &[("a", counts[1]), ("b", counts[2])]);
        let mut observed = complete_cluster(&cluster(&before));
        let there = by_group(&observed);
        let next = apply(&cluster(&after), &mut observed);
        let replaces = |action: &Action| matches!(action, Action::Discard(Discard { why, .. }) if why == "to be replaced");
        prop_assert!(!has(&next, replaces));
        let left = by_group(&observed);
        for (at, group) in ["", "a", "b"].into_iter().enumerate() {
            let there = there.get(group).cloned().unwrap_or_default();
            let left = left.get(group).cloned().unwrap_or_default();
            prop_assert_eq!(left.len(), usize::from(after[at]));
            let kept = there.iter().take(usize::from(after[at].min(before[at])));
            prop_assert!(kept.into_iter().all(|(number, id)| left.get(number) == Some(id)), "{} {:?} {:?}", group, there, left);
        }
    }

    #[test]
    fn an_agent_never_changes_its_group_whatever_is_interrupted(
        counts in prop::collection::vec(prop::collection::vec(0u16..4, 3), 1..4),
        interruptions in prop::collection::vec(prop::collection::vec(any::<bool>(), 60), 4),
    ) {
        let cluster = |counts: &[u16]| grouped(counts[0], &[("a", counts[1]), ("b", counts[2])]);
        let mut observed = complete_cluster(&grouped(1, &[("b", 2), ("old", 1)]));
        let mut groups = BTreeMap::new();
        for (counts, done) in counts.iter().zip(&interruptions) {
            let next = plan(&cluster(counts), &observed);
            prop_assert!(next.obstacles().is_empty(), "{}", next);
            carry_out_some(&cluster(counts), &mut observed, &next, |at| done.get(at).copied().unwrap_or(false));
            let there = by_group(&observed).into_iter();
            let there = there.flat_map(|(group, machines)| machines.into_values().map(move |id| (id, group.clone())));
            let there = there.collect::<BTreeMap<_, _>>();
            for (id, group) in &there {
                prop_assert!(groups.get(id).is_none_or(|before| before == group), "{} is in {} now", id, group);
            }
            groups = there;
        }
        let last = counts.last().expect("counts");
        let next = plan(&cluster(last), &observed);
        prop_assert!(next.obstacles().is_empty(), "{}", next);
        simulate_plan(&cluster(last), &mut observed, &next);
        // Ports that an interrupted growth opened can stay open, if the file has changed since.
        prop_assert!(plan(&cluster(last), &observed).is_empty());
        for (at, group) in ["", "a", "b"].into_iter().enumerate() {
            prop_assert_eq!(numbers(&observed, group).len(), usize::from(last[at]));
        }
    }
}

#[test]
fn repairs_expect_the_agents_that_each_group_had() {
    let observed = complete_cluster(&grouped(2, &[("gpu", 3)]));
    let there =
        observed.machines.iter().map(|machine| machine.reference.name.as_str()).collect::<BTreeSet<_>>();
    for file in [grouped(2, &[("gpu", 3)]), grouped(5, &[("gpu", 1)])] {
        let existing = file.existing(&observed);
        let expected =
            existing.machines.iter().map(|wanted| wanted.host_name.as_str()).collect::<BTreeSet<_>>();
        assert_eq!(expected, there);
    }
}

#[test]
fn alerts_expect_the_agents_of_all_groups() {
    let desired = grouped(2, &[("gpu", 3)]);
    let export = collect_export(&desired, &complete_cluster(&desired)).expect("a cluster");
    let alerts = export.render(Format::Alerts);
    assert!(alerts.contains("max(mesos_master_slaves_connected{cluster=\"mesos\"}) < 5"), "{alerts}");
}
