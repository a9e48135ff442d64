//! The planner's test model: a cloud of plain data that plans are applied to.

use cloudstack::Id;
use mesostack_config::{Document, Node, Role};
use mesostack_node as node;

use crate::{
    desired::{Desired, OperatorKey},
    plan::{Plan, Step},
    record::{Entry, SetUpMark, Tag, TagKind},
    state::*,
    steps::Action,
};

pub(crate) fn named(text: &str) -> ResourceRef {
    ResourceRef { id: Id::from(format!("id-{text}")), name: text.to_owned() }
}

/// Returns the wanted cluster of a file with these lines in `[cluster]`, such as `masters = 3`.
pub(crate) fn desired_from_toml(lines: &str, allow: &str) -> Desired {
    let text = format!("[cloud]\nzone = \"lab\"\n[access]\nallow = [{allow}]\n[cluster]\n{lines}\n");
    let document =
        Document::parse(&text, "mesostack.toml", std::path::Path::new("/")).expect("a specification");
    Desired::of(
        &document.spec,
        Some(OperatorKey {
            public: "ssh-ed25519 AAAA".to_owned(),
            fingerprint: "aa:bb".to_owned(),
            is_only_in_agent: false,
        }),
    )
}

/// Returns a wanted cluster with a number of masters and agents.
pub(crate) fn desired(masters: u16, agents: u16) -> Desired {
    desired_from_toml(&format!("masters = {masters}\nagents = {agents}"), "\"10.0.0.0/8\"")
}

/// Returns a wanted cluster with 1 master and 1 to 5 agents, whose range never shrinks.
pub(crate) fn never_shrinking() -> Desired {
    desired_from_toml("masters = 1\nagents = 1\nmax_agents = 5\nshrink_after = 'never'", "\"10.0.0.0/8\"")
        .with_request(crate::Request::MatchFileAndRanges)
}

/// Returns a zone that offers everything `desired` needs, without a cluster.
pub(crate) fn empty_zone(desired: &Desired) -> Observed {
    let cluster = &desired.spec.cluster;
    let offerings = cluster.groups.iter().filter_map(|group| group.offering.as_ref());
    let offerings = offerings.chain([&cluster.master_offering]);
    Observed {
        catalogue: Catalogue {
            zone: Some(named("lab")),
            network_offering: Some(named(&desired.spec.network.offering)),
            egress_allowed: false,
            offerings: offerings.map(|name| (name.clone(), named(name))).collect(),
            template: Some(named("mesos")),
            ..Catalogue::default()
        },
        ..Observed::default()
    }
}

/// Returns a complete cluster.
pub(crate) fn complete_cluster(desired: &Desired) -> Observed {
    let mut observed = empty_zone(desired);
    let plan = crate::planner::plan(desired, &observed);
    assert!(plan.obstacles().is_empty(), "{plan}");
    simulate_plan(desired, &mut observed, &plan);
    observed
}

/// Changes `observed` as the plan would change the cloud.
pub(crate) fn simulate_plan(desired: &Desired, observed: &mut Observed, plan: &Plan) {
    let desired = &desired.with_existing_agents(observed);
    plan.steps.iter().for_each(|step: &Step| simulate_planned_step(desired, observed, &step.action));
}

/// Changes `observed` as the step would change the cloud.
pub(crate) fn simulate_step(desired: &Desired, observed: &mut Observed, action: &Action) {
    simulate_planned_step(&desired.with_existing_agents(observed), observed, action);
}

/// Changes `observed` as a step of a run would change the cloud. `desired` has the agents that were chosen for the plan.
pub(crate) fn simulate_planned_step(desired: &Desired, observed: &mut Observed, action: &Action) {
    action.simulate(&mut TestCloud { desired, observed });
}

/// A cloud of plain data, which each kind of step changes in its `simulate` method.
#[derive(Debug)]
pub(crate) struct TestCloud<'a> {
    pub(crate) desired: &'a Desired,
    pub(crate) observed: &'a mut Observed,
}

impl TestCloud<'_> {
    pub(crate) fn network(&mut self) -> &mut Network {
        self.observed.network.as_mut().expect("a network")
    }

    /// Writes tags of the network, and removes those with the keys in `drop`.
    pub(crate) fn update_tags(&mut self, set: &[Tag], drop: &[String]) {
        self.network().change_record(set, drop);
    }

    /// Removes all tags of a kind.
    pub(crate) fn remove_tags(&mut self, kind: TagKind) {
        let keys = self.observed.record().keys(kind).collect::<Vec<_>>();
        self.update_tags(&[], &keys);
    }

    pub(crate) fn machine(&self, host_name: &str) -> &VirtualMachine {
        self.observed.machine(host_name).expect("a machine")
    }

    pub(crate) fn add_machine(
        &mut self,
        host_name: &str,
        node: &Node,
        offering: &ResourceRef,
        template: &ResourceRef,
        state: MachineState,
    ) -> &mut VirtualMachine {
        let observed = &mut *self.observed;
        assert!(observed.machine(host_name).is_none(), "a second {host_name}");
        assert!(observed.record().node(host_name).host_key.is_some(), "{host_name} has no host key");
        let id = Id::from(format!("id-{host_name}-{}", observed.machines.len()));
        observed.machines.push(VirtualMachine {
            reference: ResourceRef { id, name: host_name.to_owned() },
            name_in_cloud: None,
            state,
            address: Some(node.address),
            in_other_networks: false,
            offering: offering.clone(),
            template: template.clone(),
            affinity_groups: Vec::new(),
            key_pairs: vec![self.desired.spec.access.key_pair.clone()],
            host: None,
            size: Default::default(),
        });
        observed.machines.last_mut().expect("the machine")
    }

    /// Removes a machine with its port forwarding rules and memberships, as CloudStack does.
    pub(crate) fn remove_machine(&mut self, id: &Id) {
        let observed = &mut *self.observed;
        observed.machines.retain(|machine| machine.reference.id != *id);
        observed.port_forwarding_rules.retain(|rule| rule.machine != *id);
        let rules = observed.load_balancer_rules.iter_mut();
        rules.for_each(|rule| rule.members.retain(|member| member != id));
    }

    /// Records that a node's machine is set up with the wanted configuration, and is not being removed.
    pub(crate) fn mark_set_up(&mut self, host_name: &str) {
        let tag = Entry::SetUp(host_name, &self.set_up_mark(host_name)).tag();
        let own_key = Entry::OwnHostKey(host_name, "ssh-ed25519 BBBB").tag();
        self.update_tags(&[tag, own_key], &[TagKind::Removal.key_for(host_name)]);
    }

    /// Returns the mark that says that a node's machine is set up with the wanted configuration.
    pub(crate) fn set_up_mark(&self, host_name: &str) -> SetUpMark {
        let desired = self.desired;
        let machine = self.machine(host_name);
        let wanted = desired.machine(host_name).expect("a wanted machine");
        let facts = node::Facts {
            public_address: self.observed.public_address().expect("an address").address,
            template: Some(machine.template.id.to_string()),
            protection: desired.protection(self.observed),
        };
        let ensemble = node::Ensemble::of(desired.spec.cluster.masters);
        desired.set_up_mark(&wanted.node, ensemble, &machine.reference.id, &facts)
    }
}

/// Returns an egress rule that the file does not ask for.
pub(crate) fn unmanaged_egress_rule() -> EgressRule {
    EgressRule {
        id: Id::from("theirs"),
        allows_all: false,
        open_protocol: None,
        text: "udp from 172.16.0.0/24".to_owned(),
    }
}

/// Counts the existing machines of a role.
pub(crate) fn machine_count(observed: &Observed, desired: &Desired, role: Role) -> usize {
    let wanted = desired.machines.iter().filter(|machine| machine.node.role == role);
    wanted.filter(|machine| observed.machine(&machine.host_name).is_some()).count()
}

pub(crate) fn set_tag(observed: &mut Observed, key: String, value: String) {
    observed.network.as_mut().expect("a network").change_record(&[(key, value)], &[]);
}

pub(crate) fn remove_tag(observed: &mut Observed, key: String) {
    observed.network.as_mut().expect("a network").change_record(&[], &[key]);
}
