//! The first plan of a cluster, a plan without changes, and the removal.

use super::*;
use crate::steps::{AwaitNetwork, RecordsWritten};

#[test]
fn first_plan_lists_the_future_resources() {
    let desired = desired(1, 1);
    let plan = plan(&desired, &empty_zone(&desired));
    assert_eq!(
        lines(&plan),
        [
            "+ network subnet01 172.16.0.0/24",
            "+ key pair mesostack",
            "+ affinity group mesos-masters (masters on different hosts)",
            "+ public address of the network",
            "+ firewall rule tcp 1222 from 10.0.0.0/8",
            "+ firewall rule tcp 2222 from 10.0.0.0/8",
            "+ firewall rule tcp 5050 from 10.0.0.0/8",
            "+ firewall rule tcp 8080 from 10.0.0.0/8",
            "+ egress rule: everything from 172.16.0.0/24",
            "+ load balancer rule mesos 5050 → 15050 on the masters",
            "+ load balancer rule marathon 8080 → 18080 on the masters",
            "+ virtual machine mesos-master-1 172.16.0.20 (t1.medium, mesos)",
            "+ virtual machine mesos-agent-1 172.16.0.100 (t1.medium, mesos)",
            "+ port forwarding rule 1222 → mesos-master-1:22",
            "+ port forwarding rule 2222 → mesos-agent-1:22",
        ]
    );
    assert_eq!(plan.totals().to_string(), "15 to add, 0 to change, 0 to remove");
}

#[test]
fn plan_for_a_finished_cluster_is_empty() {
    let desired = desired(3, 3);
    let plan = plan(&desired, &complete_cluster(&desired));
    assert!(plan.is_empty(), "{plan}");
    assert!(plan.drift().is_empty(), "{:?}", plan.drift());
    assert_eq!(plan.to_string(), "cluster mesos: no changes");
}

#[test]
fn rules_are_created_before_the_first_start_in_an_allocated_network() {
    let desired = desired(3, 3);
    let plan = plan(&desired, &empty_zone(&desired));
    let queued = |at: &usize| plan.steps[*at].action.concurrency_group() == ConcurrencyGroup::NetworkQueue;
    let rules = (0..plan.steps.len()).filter(queued).collect::<Vec<_>>();
    let written = plan
        .steps
        .iter()
        .position(|step| step.action == Action::RecordsWritten(RecordsWritten))
        .expect("a barrier");
    assert!(rules.iter().all(|rule| plan.steps[written].once_over.contains(rule)));
    let starts = plan.steps.iter().filter(|step| matches!(step.action, Action::Start(_)));
    assert_eq!(starts.clone().count(), 6);
    assert!(starts.clone().all(|start| start.after.contains(&written)));
}

#[test]
fn plan_waits_for_a_changing_router() {
    let desired = desired(1, 1);
    let mut observed = complete_cluster(&desired);
    observed.network.as_mut().expect("a network").state = NetworkState::Changing;
    observed.port_forwarding_rules.clear();
    let plan = plan(&desired, &observed);
    assert_eq!(plan.steps[0].action, Action::AwaitNetwork(AwaitNetwork));
    let forwards =
        plan.steps.iter().filter(|step| matches!(step.action, Action::CreatePortForwardingRule(_)));
    forwards.for_each(|forward| assert!(forward.after.contains(&0)));
}

#[test]
fn infrastructure_plan_ends_with_running_machines() {
    let desired = desired(1, 1);
    let cut = plan(&desired, &empty_zone(&desired)).infrastructure_only();
    assert!(matches!(cut.steps.last().expect("steps").action, Action::Start(_)));
    let mut observed = empty_zone(&desired);
    simulate_plan(&desired, &mut observed, &cut);
    let rest = plan(&desired, &observed);
    assert!(
        rest.steps.iter().all(|step| matches!(
            step.action,
            Action::SetUp(_) | Action::AwaitHealth(_) | Action::MarkSetUp(_)
        ))
    );
}

#[test]
fn destruction_removes_the_network_last() {
    let desired = desired(3, 3);
    let mut observed = complete_cluster(&desired);
    let down = crate::planner::plan_destruction(&desired, &observed);
    assert_eq!(down.totals().to_string(), "0 to add, 0 to change, 9 to remove");
    let last = down.steps.last().expect("steps");
    assert!(matches!(last.action, Action::DeleteNetwork(_)));
    let before = last.after.len() + last.once_over.len();
    assert_eq!(before, down.steps.len() - 1, "its tags say what else is ours, so it goes last");
    simulate_plan(&desired, &mut observed, &down);
    assert!(crate::planner::plan_destruction(&desired, &observed).is_empty());
    assert!(observed.network.is_none() && observed.key_pair.is_none() && observed.affinity_group.is_none());
}

#[test]
fn destruction_keeps_unmanaged_resources() {
    let desired = desired(1, 1);
    let mut observed = complete_cluster(&desired);
    remove_tag(&mut observed, TagKind::KeyPair.key());
    let down = crate::planner::plan_destruction(&desired, &observed);
    assert!(!has(&down, |action| matches!(action, Action::DeleteKeyPair(_))));
    observed.machines.push(VirtualMachine { reference: named("jumphost"), ..observed.machines[0].clone() });
    blocked(&crate::planner::plan_destruction(&desired, &observed), "jumphost is in the network");
    let unmanaged = Observed { networks_of_same_name: vec![Id::from("n")], ..empty_zone(&desired) };
    assert!(crate::planner::plan_destruction(&desired, &unmanaged).is_empty());
}

#[test]
fn only_a_new_cluster_rotates_its_tasks_output_unless_the_file_says_otherwise() {
    let chosen = |in_file, observed: &Observed| {
        let mut desired = desired(1, 1);
        desired.spec.logs.task_output_mb = in_file;
        desired.with_existing_agents(observed).spec.logs.task_output_mb
    };
    let mut observed = complete_cluster(&desired(1, 1));
    assert_eq!([chosen(None, &empty_zone(&desired(1, 1))), chosen(None, &observed)], [Some(5); 2]);
    assert_eq!(chosen(Some(0), &observed), Some(0));
    remove_tag(&mut observed, TagKind::RotatesOutput.key());
    assert_eq!([chosen(None, &observed), chosen(Some(7), &observed)], [None, Some(7)]);
    // The loss of all machines makes no new cluster.
    observed.machines = empty_zone(&desired(1, 1)).machines;
    assert_eq!(chosen(None, &observed), None);
}
