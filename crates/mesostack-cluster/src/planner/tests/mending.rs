//! Missing, stopped and outdated resources are repaired, and nothing else is changed.

use super::*;
use crate::steps::{
    AssignLoadBalancerRule, AwaitHealth, Destroy, MarkSetUp, RecordsWritten, SetUp, Start, WriteTags,
};

#[test]
fn growth_adds_agents_and_changes_nothing_else() {
    let observed = complete_cluster(&desired(3, 3));
    let plan = plan(&desired(3, 5), &observed);
    assert!(plan.obstacles().is_empty() && plan.drift().is_empty());
    assert_eq!(
        lines(&plan),
        [
            "+ firewall rule tcp 2225-2226 from 10.0.0.0/8",
            "+ virtual machine mesos-agent-4 172.16.0.103 (t1.medium, mesos)",
            "+ virtual machine mesos-agent-5 172.16.0.104 (t1.medium, mesos)",
            "+ port forwarding rule 2225 → mesos-agent-4:22",
            "+ port forwarding rule 2226 → mesos-agent-5:22",
        ]
    );
    let new = ["mesos-agent-4", "mesos-agent-5"];
    for step in &plan.steps {
        match &step.action {
            Action::SetUp(SetUp { host_name, .. }) | Action::Start(Start { host_name, .. }) => {
                assert!(new.contains(&host_name.as_str()))
            }
            Action::AwaitHealth(AwaitHealth { host_names }) | Action::MarkSetUp(MarkSetUp { host_names }) => {
                assert_eq!(*host_names, new)
            }
            Action::WriteTags(WriteTags { set, host_keys, drop }) => {
                assert!(set.is_empty() && drop.is_empty());
                assert_eq!(*host_keys, new);
            }
            _ => {}
        }
    }
    // The router runs, so the start of a machine waits only for its creation.
    assert!(!has(&plan, |action| *action == Action::RecordsWritten(RecordsWritten)));
}

#[test]
fn lost_machine_is_created_again_with_a_new_host_key_and_rules() {
    let desired = desired(3, 3);
    let mut observed = complete_cluster(&desired);
    let lost = observed.machine("mesos-master-2").expect("a machine").reference.id.clone();
    let destroy = Action::Destroy(Destroy { host_name: "mesos-master-2".to_owned(), machine: lost });
    simulate_step(&desired, &mut observed, &destroy);
    let next = plan(&desired, &observed);
    assert_eq!(lines(&next).len(), 5, "{next}");
    let tags = next.steps.iter().find_map(|step| match &step.action {
        Action::WriteTags(WriteTags { set, drop, .. }) => Some((set.clone(), drop.clone())),
        _ => None,
    });
    let (set, drop) = tags.expect("tags");
    assert_eq!(drop, [TagKind::HostKey.key_for("mesos-master-2")], "its old key");
    let mark = (TagKind::SetUp.key_for("mesos-master-2"), "new".to_owned());
    assert_eq!(set, [mark], "and a mark that it knows nothing yet");
    assert!(has(
        &next,
        |action| matches!(action, Action::AssignLoadBalancerRule(AssignLoadBalancerRule { machines, .. }) if machines == &["mesos-master-2"])
    ));
    simulate_plan(&desired, &mut observed, &next);
    assert!(plan(&desired, &observed).is_empty());
}

#[test]
fn stopped_machine_is_started_and_failed_one_replaced() {
    let desired = desired(3, 3);
    let mut observed = complete_cluster(&desired);
    observed.machines[4].state = MachineState::Stopped;
    observed.machines[5].state = MachineState::Failed;
    let next = plan(&desired, &observed);
    assert_eq!(
        lines(&next),
        [
            "- virtual machine mesos-agent-3 (its first start failed)",
            "+ virtual machine mesos-agent-3 172.16.0.102 (t1.medium, mesos)",
            "+ port forwarding rule 2224 → mesos-agent-3:22",
            "~ virtual machine mesos-agent-2: start, since it is stopped",
            "~ node mesos-agent-2: set up, since its machine did not run",
        ]
    );
    simulate_plan(&desired, &mut observed, &next);
    assert!(plan(&desired, &observed).is_empty());
}

#[test]
fn only_nodes_with_a_changed_configuration_are_set_up() {
    let observed = complete_cluster(&desired(1, 2));
    let next =
        plan(&desired_from_toml("masters = 1\nagents = 2\nname = \"mesos\"", "\"10.0.0.0/8\""), &observed);
    assert!(next.is_empty());
}

#[test]
fn smaller_allow_list_closes_ports() {
    let wide = desired_from_toml("masters = 1\nagents = 0", "\"10.0.0.0/8\", \"192.168.0.0/16\"");
    let mut observed = complete_cluster(&wide);
    let narrow = desired_from_toml("masters = 1\nagents = 0", "\"10.0.0.0/8\"");
    let next = plan(&narrow, &observed);
    assert_eq!((next.totals().add, next.totals().remove), (3, 3), "{next}");
    simulate_plan(&narrow, &mut observed, &next);
    assert!(plan(&narrow, &observed).is_empty());
}

#[test]
fn only_machines_that_were_never_set_up_lack_it() {
    let wanted = desired(3, 2);
    let mut observed = complete_cluster(&wanted);
    let lacks = |observed: &Observed| {
        let lacking =
            wanted.machines.iter().filter(|one| observed.lacks_set_up(one.node.role, &one.host_name));
        lacking.map(|one| one.node.name()).collect::<Vec<_>>()
    };
    assert_eq!(lacks(&observed), [""; 0]);
    remove_tag(&mut observed, TagKind::SetUp.key_for("mesos-agent-2"));
    remove_tag(&mut observed, TagKind::SetUp.key_for("mesos-master-3"));
    assert_eq!(lacks(&observed), ["master-3", "agent-2"]);
    set_tag(&mut observed, TagKind::ReconfiguringMasters.key(), String::new());
    assert_eq!(lacks(&observed), ["agent-2"], "masters lose their marks while they are reconfigured");
}

/// Returns the reasons that the plan shows.
fn reasons(plan: &Plan) -> Vec<String> {
    let steps = plan.steps.iter();
    steps.filter_map(|step| Some(format!("{}: {}", step.action.name(), step.reason.as_ref()?))).collect()
}

#[test]
fn plans_show_the_reasons_for_repairs() {
    let wanted = desired(1, 4);
    assert_eq!(reasons(&plan(&wanted, &empty_zone(&wanted))), [""; 0], "what is new needs no reason");
    let mut observed = complete_cluster(&wanted);
    let id = |name: &str| complete_cluster(&wanted).machine(name).expect("it").reference.id.clone();
    let gone =
        Action::Destroy(Destroy { host_name: "mesos-agent-1".to_owned(), machine: id("mesos-agent-1") });
    simulate_step(&wanted, &mut observed, &gone);
    let mark = |machine: &Id, digest: &str| format!("{machine} {digest}");
    set_tag(&mut observed, TagKind::SetUp.key_for("mesos-agent-2"), mark(&id("mesos-agent-2"), "old"));
    set_tag(&mut observed, TagKind::SetUp.key_for("mesos-agent-3"), mark(&id("mesos-agent-1"), "old"));
    remove_tag(&mut observed, TagKind::SetUp.key_for("mesos-agent-4"));
    assert_eq!(
        reasons(&plan(&wanted, &observed)),
        [
            "deploy mesos-agent-1: its machine is gone",
            "set up mesos-agent-2: its configuration changed; mesos-agent can restart, and keeps its tasks",
            "set up mesos-agent-3: its machine is not the one that was set up",
            "set up mesos-agent-4: it was never seen healthy",
        ]
    );
    remove_tag(&mut observed, TagKind::SetUp.key_for("mesos-agent-1"));
    let mark = format!(
        "{} -",
        observed.record().texts()[&TagKind::SetUp.key_for("mesos-agent-2")]
            .split(' ')
            .next()
            .expect("a machine")
    );
    set_tag(&mut observed, TagKind::SetUp.key_for("mesos-agent-2"), mark);
    let next = plan(&wanted, &observed);
    assert!(reasons(&next)[0].ends_with(
        ": its machine is gone, or an earlier run was interrupted before it \
                                         was created"
    ));
    assert!(reasons(&next)[1].ends_with(": a run that changed its configuration was interrupted"));
    let line = "+ virtual machine mesos-agent-1 172.16.0.100 (t1.medium, mesos), since its machine is gone, \
                or an earlier run was interrupted before it was created";
    assert_eq!(lines(&next)[0], line);
    let document = serde_json::to_value(&next).expect("a document");
    let set_up = document["steps"]
        .as_array()
        .expect("steps")
        .iter()
        .find(|step| step["name"] == "set up mesos-agent-4");
    assert_eq!(set_up.expect("it")["why"], "it was never seen healthy");
}
