//! Problems that prevent a plan.

use super::*;
use crate::planner::{LocalConditions, open_choices};

#[test]
fn obstacles_are_reported_and_no_step_is_planned() {
    let desired = desired(1, 1);
    let fresh = empty_zone(&desired);
    let with = |change: &dyn Fn(&mut Observed)| {
        let mut observed = complete_cluster(&desired);
        change(&mut observed);
        plan(&desired, &observed)
    };
    blocked(
        &plan(&desired, &Observed { networks_of_same_name: vec![Id::from("n")], ..fresh.clone() }),
        "does not belong to this cluster",
    );
    blocked(
        &plan(&desired, &Observed { key_pair: Some("cc:dd".to_owned()), ..fresh.clone() }),
        "does not match",
    );
    blocked(
        &with(&|observed| network(observed).range = "10.0.0.0/24".parse().ok()),
        "has the range 10.0.0.0/24",
    );
    blocked(&with(&|observed| network(observed).reference = named("other")), "is in network other");
    blocked(
        &with(&|observed| {
            observed.port_forwarding_rules[0].machine = observed.machines[1].reference.id.clone()
        }),
        "public port 1222 does not lead to",
    );
    blocked(
        &with(&|observed| observed.load_balancer_rules[0].private_port = 1),
        "public port 5050 does not lead to",
    );
    blocked(
        &with(&|observed| observed.machines[0].address = "172.16.0.7".parse().ok()),
        "mesos-master-1 has the address 172.16.0.7",
    );
    blocked(
        &with(&|observed| observed.machines[1].state = MachineState::BeingDestroyed),
        "is being destroyed",
    );
    let group = AffinityGroup { id: Id::from("g"), name: desired.affinity_group.clone(), managed: false };
    blocked(&plan(&desired, &Observed { affinity_group: Some(group), ..fresh.clone() }), "affinity group");
    let keyless = crate::desired::Desired { key: None, ..desired.clone() };
    blocked(&plan(&keyless, &Observed { key_pair: Some("cc:dd".to_owned()), ..fresh }), "is missing");
}

#[test]
fn missing_offerings_matter_only_if_something_is_created_from_them() {
    let desired = desired(1, 1);
    let lacking = |mut observed: Observed| {
        observed.catalogue.template = None;
        observed.catalogue.problems.push(Obstacle::new("image.name", "there is no image called mesos"));
        plan(&desired, &observed)
    };
    assert!(lacking(complete_cluster(&desired)).is_empty());
    blocked(&lacking(empty_zone(&desired)), "no image called mesos");
}

#[test]
fn key_pair_with_too_long_a_name_is_refused() {
    let mut desired = desired(1, 1);
    let longest = crate::record::LONGEST_KEY_PAIR_NAME;
    desired.spec.access.key_pair = "k".repeat(longest);
    assert!(plan(&desired, &empty_zone(&desired)).obstacles().is_empty());
    desired.spec.access.key_pair.push('k');
    blocked(&plan(&desired, &empty_zone(&desired)), "fit into its tag");
    // A key pair that somebody else registered needs no tag.
    let key = desired.key.as_ref().expect("a key").fingerprint.clone();
    let there = Observed { key_pair: Some(key), ..empty_zone(&desired) };
    assert!(plan(&desired, &there).obstacles().is_empty());
}

#[test]
fn masters_on_the_same_host_are_reported_to_administrators() {
    let desired = desired(3, 1);
    let mut observed = complete_cluster(&desired);
    assert_eq!(plan(&desired, &observed).remarks(), Vec::<String>::new());
    let hosts = [("mesos-master-1", "kvm-7"), ("mesos-master-2", "kvm-8"), ("mesos-master-3", "kvm-7")];
    for (name, host) in hosts.into_iter().chain([("mesos-agent-1", "kvm-8")]) {
        let at =
            observed.machines.iter().position(|machine| machine.reference.name == name).expect("a machine");
        observed.machines[at].host = Some(host.to_owned());
    }
    let remarks = plan(&desired, &observed).remarks();
    assert_eq!(remarks.len(), 1, "{remarks:?}");
    assert!(
        remarks[0].starts_with("mesos-master-1 and mesos-master-3 run on one host, kvm-7"),
        "{remarks:?}"
    );
}

#[test]
fn cluster_of_the_same_name_in_another_zone_is_a_remark() {
    let desired = desired(1, 1);
    let elsewhere = Some(named("far"));
    let first =
        plan(&desired, &Observed { zone_with_same_cluster_name: elsewhere.clone(), ..empty_zone(&desired) });
    assert!(first.obstacles().is_empty() && first.remarks().len() == 1, "{first}");
    let existing =
        plan(&desired, &Observed { zone_with_same_cluster_name: elsewhere, ..complete_cluster(&desired) });
    assert!(existing.remarks().is_empty(), "{existing}");
}

#[test]
fn a_range_gets_remarks_on_the_addresses_and_ports_that_others_have() {
    let with_maximum = |most| {
        desired_from_toml(&format!("agents = 1\nmax_agents = {most}"), "'10.0.0.0/8'").with_ranges_of_file()
    };
    let mut observed = complete_cluster(&with_maximum(1));
    let third = with_maximum(3).spec.node(Role::Agent, 3).unwrap();
    let port = third.ssh_port.unwrap();
    let mut machine = observed.machines[0].clone();
    machine.reference = named("printer");
    machine.address = Some(third.address);
    let mut rule = observed.port_forwarding_rules[0].clone();
    rule.id = Id::from("other");
    rule.public_ports = (port, port);
    observed.machines.push(machine);
    observed.machines.sort_by(|one, other| one.reference.name.cmp(&other.reference.name));
    observed.port_forwarding_rules.push(rule);
    let remarks = |most| plan(&with_maximum(most), &observed).remarks().join("\n");
    assert!(!remarks(2).contains("cannot grow"), "{}", remarks(2));
    for taken in [
        format!("printer has the address {}", third.address),
        format!("rule other has the public port {port}"),
    ] {
        assert!(
            remarks(3).contains(&format!("cannot grow to max_agents: {taken} of agent-3")),
            "{}",
            remarks(3)
        );
    }
}

fn shared_network() -> SharedNetwork {
    SharedNetwork {
        id: Id::from("shared"),
        range: "198.19.0.0/24".parse().expect("a range"),
        name: "shared".to_owned(),
        has_security_groups: false,
        lets_neighbours_pose_as_nodes: false,
        is_full: false,
        groups: Default::default(),
        admits_members: false,
        machine_addresses: Default::default(),
        machines_in_other_groups: Vec::new(),
    }
}

#[test]
fn a_machine_in_a_further_range_of_a_shared_network_may_not_have_an_address_of_the_nodes() {
    let desired = desired(1, 1);
    let mut observed = complete_cluster(&desired);
    let machine = observed.machine("mesos-agent-1").expect("a machine").reference.id.clone();
    observed.shared_network = Some(SharedNetwork {
        machine_addresses: [(machine, [172, 16, 0, 7].into())].into(),
        ..shared_network()
    });
    let whole = plan(&desired, &observed);
    blocked(&whole, "mesos-agent-1 the address 172.16.0.7, which is in `network.range`");
    assert!(
        whole.obstacles()[0].help.as_ref().is_some_and(|help| help.contains("`mesostack destroy`")),
        "{whole}"
    );
    let mut only_master = desired.clone();
    only_master.changes.only = Some([NodeName::master(1)].into());
    for without_agent in [only_master, crate::test_model::desired(1, 0)] {
        let plan = plan(&without_agent, &observed);
        assert!(plan.obstacles().iter().all(|obstacle| !obstacle.message.contains("172.16.0.7")), "{plan}");
    }
}

#[test]
fn bridge_networks_in_a_shared_network_need_the_resolver_of_the_ingress_or_a_line() {
    let mut observed = empty_zone(&desired(1, 1));
    observed.shared_network = Some(shared_network());
    for (sections, is_open) in [
        ("", false),
        ("[tasks]", true),
        ("[tasks]\ndocker = false", false),
        ("[tasks]\n[ingress]\nallow = ['192.0.2.1']", false),
        ("[tasks]\n[risks]\nneighbours_can_pose_as_nodes = true", false),
    ] {
        let desired = desired_from_toml(sections, "'192.0.2.1'");
        let choices = open_choices(&desired, &observed, LocalConditions::default());
        assert_eq!(choices.contains(&crate::OpenChoice::NamesFromRouter), is_open, "{sections}");
    }
}
