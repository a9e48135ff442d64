//! The rules that decide whether a step with a risky effect does harm in its plan.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_cluster::{Action, OpenPortRange, missing_ports, networks::shared::is_admitted};
use mesostack_config::{Risk, Role, Spec};

use super::Planned;

/// A plan, with the facts that decide whether one of its steps is harmless.
pub(super) struct StepRisks<'a> {
    planned: &'a Planned,
    /// mesostack.toml, without the groups that a repair has added.
    file: &'a Spec,
    /// The roles of the nodes, by their public SSH ports.
    ssh_ports: BTreeMap<u16, Role>,
    /// The host names of the nodes that get a new machine.
    created: BTreeSet<&'a str>,
    /// The ids of the disks that agents use before and after the plan.
    used_disks: BTreeSet<&'a str>,
}

impl<'a> StepRisks<'a> {
    pub(super) fn of(planned: &'a Planned, file: &'a Spec) -> Self {
        let Planned { desired, observed, plan, .. } = planned;
        let nodes = [desired.spec().masters(), desired.agents(observed)].concat();
        let actions = || plan.steps().iter().map(|step| &step.action);
        let agents_with_new_disks = BTreeSet::from_iter(actions().filter_map(|action| match action {
            Action::SwitchDataDisk(step) => Some(&step.agent),
            _ => None,
        }));
        let is_leaving =
            |agent: &str| observed.node(desired.cluster(), agent).is_some_and(|node| node.is_leaving());
        let staying_agents = observed
            .data_disks
            .by_agent
            .keys()
            .filter(|agent| !agents_with_new_disks.contains(agent) && !is_leaving(agent));
        Self {
            planned,
            file,
            ssh_ports: nodes.iter().filter_map(|node| Some((node.ssh_port?, node.role))).collect(),
            created: actions()
                .filter(|action| action.creates_machine())
                .filter_map(Action::host_name)
                .collect(),
            used_disks: staying_agents
                .filter_map(|agent| observed.mounted_data_disk(agent))
                .map(|disk| disk.reference.id.as_str())
                .collect(),
        }
    }

    /// Returns true if the cluster has nothing of an agent but a disk with data.
    pub(super) fn is_removed_agent(&self, host_name: &str) -> bool {
        let observed = &self.planned.observed;
        let has_data = observed.data_disks.by_agent.get(host_name).is_some_and(|disk| !disk.is_new);
        has_data && !self.has_served(host_name) && observed.machine(host_name).is_none()
    }

    fn has_served(&self, host_name: &str) -> bool {
        let Planned { desired, observed, .. } = self.planned;
        observed.node(desired.cluster(), host_name).is_some_and(|node| node.has_served())
    }

    /// Returns true if an operator has confirmed the node's removal in an earlier run.
    fn is_given_up(&self, host_name: &str) -> bool {
        let Planned { desired, observed, .. } = self.planned;
        let Some(node) = observed.node(desired.cluster(), host_name) else { return false };
        node.is_leaving() || (node.data_disk.is_none() && observed.record().node(host_name).is_extra)
    }

    /// Returns the group of the step's agent, if the file lacks that group and a repair has added it.
    pub(super) fn unknown_group(&self, action: &Action) -> Option<&'a str> {
        let Planned { desired, observed, .. } = self.planned;
        let group = observed.record().node(action.host_name()?).group.as_deref()?;
        let is_unknown =
            self.file.cluster.group(group).is_none() && desired.spec().cluster.group(group).is_some();
        is_unknown.then_some(group)
    }

    pub(super) fn records_fewer_snapshots(&self, action: &Action) -> bool {
        let Action::WriteTags(tags) = action else { return false };
        tags.set.iter().any(|tag| self.planned.observed.record().is_reduction_of_policies(tag))
    }

    /// Lists the lines of `[risks]` for which the step ends a safe default.
    pub(super) fn newly_accepted(&self, action: &Action) -> Vec<Risk> {
        let Action::WriteTags(tags) = action else { return Vec::new() };
        let ended =
            self.planned.observed.record().safe_defaults.iter().filter(|default| tags.ends(**default));
        ended.filter_map(|default| default.ending_risk()).filter(|risk| self.file.accepts(*risk)).collect()
    }

    pub(super) fn reduces_needed_policy(&self, action: &Action) -> bool {
        match action {
            Action::DeleteSnapshotPolicy(step) => self.used_disks.contains(step.disk.id.as_str()),
            _ => true,
        }
    }

    pub(super) fn removes_node(&self, action: &Action) -> bool {
        let has_machine = |name: &str| self.planned.observed.machine(name).is_some();
        match action {
            // A retired machine is no node any more.
            Action::Discard(_) | Action::Destroy(_) => action.host_name().is_none_or(|name| {
                has_machine(name) && !self.created.contains(name) && !self.is_given_up(name)
            }),
            // An agent without a machine would return.
            Action::RemoveNodeTags(step) => step
                .host_names
                .iter()
                .any(|name| self.has_served(name) && !has_machine(name) && !self.is_given_up(name)),
            _ => true,
        }
    }

    pub(super) fn widens_access(&self, action: &Action) -> bool {
        let observed = &self.planned.observed;
        match action {
            Action::OpenPorts(step) => self.opening_widens_access(&step.opening),
            Action::AdmitSources(step) => !is_admitted(observed, &step.opening),
            // In a VPC, the rule itself has the sources.
            Action::CreateLoadBalancerRule(step) => {
                let earlier = observed
                    .load_balancer_rules
                    .iter()
                    .filter(|rule| Some(&rule.id) == step.replaces.as_ref());
                let earlier = earlier.flat_map(|rule| &rule.sources);
                step.sources.iter().any(|source| !earlier.clone().any(|open| open.contains(source)))
            }
            // The agents were reached only through the masters so far.
            Action::CreatePortForwardingRule(step) => {
                let is_of_agent = |port| self.ssh_ports.get(&port) == Some(&Role::Agent);
                observed.was_set_up(&step.host_name)
                    && !self.created.contains(step.host_name.as_str())
                    && is_of_agent(step.public_port)
                    && !observed.port_forwarding_rules.iter().any(|rule| is_of_agent(rule.public_ports.0))
            }
            _ => true,
        }
    }

    fn opening_widens_access(&self, opening: &OpenPortRange) -> bool {
        let Planned { desired, observed, .. } = self.planned;
        // A new rule of an ACL list can come before a denial.
        if opening.sources.iter().any(|range| observed.changes_of_others.denies_ssh(range)) {
            return true;
        }
        // A narrower rule can replace another rule.
        if self.is_open(opening.clone()) {
            return false;
        }
        // A further node gets its SSH port for those who reach the first master.
        let port = desired.spec().access.first_master_port;
        let to_first_master = OpenPortRange { first: port, last: port, ..opening.clone() };
        !(self.is_for_ssh(opening) && self.is_open(to_first_master))
    }

    fn is_for_ssh(&self, ports: &OpenPortRange) -> bool {
        // The agents have one range of ports, which includes the ports of removed agents and of those that scaling can add.
        let of_agents = self.planned.desired.with_existing_agents(&self.planned.observed).agent_ports();
        let is_among_agents =
            of_agents.is_some_and(|all| all.contains(&ports.first) && all.contains(&ports.last));
        self.ssh_ports.contains_key(&ports.last) || is_among_agents
    }

    /// Returns true if the present rules open these ports to these sources.
    fn is_open(&self, ports: OpenPortRange) -> bool {
        let rules = &self.planned.observed.firewall_rules;
        let open = rules.iter().filter_map(|rule| rule.open_ports.clone()).collect::<Vec<_>>();
        missing_ports(&[ports], &open).is_empty()
    }
}
