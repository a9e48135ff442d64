//! The effects of an adoption: what it would take over, what does not fit to the file, and what it would leave alone. A pure function.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    net::Ipv4Addr,
};

use cloudstack::{Id, is_same_name};
use mesostack_cluster::{
    AdoptedNode, Desired, MachineState, Observed, Obstacle, Plan, ResourceRef, VirtualMachine,
    planner::{after_adoption, plan},
};
use mesostack_config::{NodeName, Role};
use mesostack_node::{SSH_PORT, host_name_of};
use serde::Serialize;

use super::{
    addresses, disks,
    numbering::{number_agents, number_masters},
    obstacle::{MachineObstacle, ValueObstacle},
    roles::Candidate,
    terraform_state::TerraformState,
};

/// Effects of an adoption.
#[derive(Clone, Debug, Serialize)]
pub struct Proposal {
    /// The cluster's name.
    pub cluster: String,
    pub network: Option<ResourceRef>,
    pub public_address: Option<Ipv4Addr>,
    /// Machines that become nodes as they are.
    pub nodes: Vec<ProposedNode>,
    /// Settings that differ from what the machines have. New machines get what the file says.
    pub differences: Vec<Difference>,
    /// Machines that are left alone, with the reason.
    pub left_alone: Vec<String>,
    /// Problems to correct first.
    pub obstacles: Vec<Obstacle>,
    /// Plan that `mesostack plan` would show afterwards.
    pub next_plan: Plan,
}

/// A machine that becomes a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ProposedNode {
    pub name: NodeName,
    /// The machine, with its name in the cloud.
    pub machine: ResourceRef,
    pub address: Option<Ipv4Addr>,
    /// Port of the public address that leads to its SSH port.
    pub ssh_port: Option<u16>,
}

/// A setting that differs from what the machines have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Difference {
    /// Key in the file, such as `cluster.agent_offering`.
    pub path: String,
    pub message: String,
}

impl Proposal {
    /// Matches the machines of a network with the file.
    ///
    /// `address` is the public address that leads to the nodes. `named` are machines, by name or id, that the user gave
    /// for nodes.
    pub fn of(
        desired: &Desired,
        observed: &Observed,
        address: &Id,
        state: Option<&TerraformState>,
        named: &BTreeMap<NodeName, String>,
    ) -> Self {
        let matched = Matched::of(desired, observed, address, state, named);
        let Matched { nodes, left_alone, mut obstacles, existing } = matched;
        check_network(desired, observed, &mut obstacles);
        check_counts(desired, observed, &nodes, &existing, &mut obstacles);
        if existing.is_empty()
            && let Some(range) = observed.network.as_ref().and_then(|network| network.range)
        {
            addresses::check(desired.spec(), range, &nodes, &mut obstacles);
        }
        check_names(desired, observed, &nodes, &mut obstacles);
        let mut proposal = Self {
            cluster: desired.cluster().to_owned(),
            network: observed.network.as_ref().map(|network| network.reference.clone()),
            public_address: observed
                .public_addresses
                .iter()
                .find(|other| other.id == *address)
                .map(|address| address.address),
            differences: differences(desired, observed, &nodes),
            nodes,
            left_alone,
            obstacles,
            next_plan: Plan::default(),
        };
        if let Some(address) = proposal.public_address
            && desired.spec().network.public_address.is_none()
        {
            let message = format!(
                "`destroy` would release the public address; `public_address = \"{address}\"` keeps the \
                    address in the account"
            );
            proposal.differences.push(Difference { path: "network.public_address".to_owned(), message });
        }
        // Wrong addresses and numbers would only cause further messages.
        if proposal.obstacles.is_empty() {
            let after = after_adoption(desired, observed, &proposal.adopted_nodes(), address);
            let plan = plan(desired, &after);
            proposal.obstacles = plan.obstacles();
            proposal.next_plan = plan.without_obstacles();
        }
        proposal
    }

    /// Returns the nodes as `plan_adoption` needs them.
    pub fn adopted_nodes(&self) -> Vec<AdoptedNode> {
        let nodes = self.nodes.iter();
        nodes.map(|node| AdoptedNode { name: node.name, machine: node.machine.id.clone() }).collect()
    }
}

/// The machines, matched with nodes.
#[derive(Debug, Default)]
struct Matched {
    nodes: Vec<ProposedNode>,
    left_alone: Vec<String>,
    obstacles: Vec<Obstacle>,
    /// Nodes that the cluster has already, if it was adopted before.
    existing: BTreeSet<NodeName>,
}

impl Matched {
    fn of(
        desired: &Desired,
        observed: &Observed,
        address: &Id,
        state: Option<&TerraformState>,
        named: &BTreeMap<NodeName, String>,
    ) -> Self {
        let spec = desired.spec();
        let mut matched = Self::default();
        let instances = state.map(|state| {
            let instances = state.instances.iter();
            instances.map(|one| (one.id.as_str(), one.resource.as_str())).collect::<BTreeMap<_, _>>()
        });
        let mut masters = Vec::new();
        let mut agents = Vec::new();
        let mut given = BTreeMap::new();
        for machine in &observed.machines {
            let name = &machine.reference.name;
            if let Some(node) = observed.known_node(desired.cluster(), machine) {
                matched.existing.insert(node);
                continue;
            }
            let mut leave = |why: &str| matched.left_alone.push(format!("virtual machine {name}: {why}"));
            let candidate = Candidate {
                machine,
                ssh_port: ssh_port(observed, address, machine),
                resource: instances
                    .as_ref()
                    .and_then(|known| known.get(machine.reference.id.as_str()).copied()),
            };
            let node = named.iter().find(|(_, wanted)| machine.reference.matches(wanted));
            if !machine.state.is_usable() {
                leave(match machine.state {
                    MachineState::Failed => "its first start failed",
                    _ => "it is being destroyed",
                });
            } else if let Some((node, _)) = node {
                given.insert(*node, candidate);
            } else if instances.is_some() && candidate.resource.is_none() {
                leave("not in Terraform's state file");
            } else {
                match candidate.role(spec) {
                    Some(Role::Master) => masters.push(candidate),
                    Some(Role::Agent) => agents.push(candidate),
                    None => leave(
                        "neither its name nor its SSH port says whether it is a master or an agent; `--node \
                         NODE=MACHINE` does",
                    ),
                }
            }
        }
        for (node, machine) in named.iter().filter(|(node, _)| !given.contains_key(*node)) {
            matched.obstacles.push(MachineObstacle::Missing { machine: machine.clone(), node: *node }.into());
        }
        let taken = |role: Role| {
            let nodes = given.keys().chain(&matched.existing);
            nodes.filter(|node| node.role == role).map(|node| node.number).collect::<BTreeSet<_>>()
        };
        let masters = number_masters(masters, &taken(Role::Master));
        let agents = number_agents(spec, agents, &taken(Role::Agent));
        let mut chosen = given;
        for (role, numbered) in [(Role::Master, masters), (Role::Agent, agents)] {
            let numbered = numbered.into_iter();
            chosen.extend(numbered.map(|(number, candidate)| (NodeName { role, number }, candidate)));
        }
        matched.nodes = chosen
            .into_iter()
            .map(|(name, Candidate { machine, ssh_port, .. })| ProposedNode {
                name,
                machine: machine.reference.clone(),
                address: machine.address,
                ssh_port,
            })
            .collect();
        matched
    }
}

/// Returns the port of the public address that leads to a machine's SSH port.
fn ssh_port(observed: &Observed, address: &Id, machine: &VirtualMachine) -> Option<u16> {
    let mut rules = observed.port_forwarding_rules.iter();
    let rule = rules.find(|rule| {
        rule.machine == machine.reference.id
            && rule.address == *address
            && rule.private_port == SSH_PORT
            && rule.protocol == "tcp"
    });
    rule.map(|rule| rule.public_ports.0)
}

fn check_network(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let Some(network) = &observed.network else { return };
    let wanted = &desired.spec().network;
    let name = &network.reference.name;
    if !is_same_name(name, &wanted.name) {
        obstacles.push(ValueObstacle::NetworkName { name: name.clone() }.into());
    }
    if let Some(range) = network.range.filter(|range| *range != wanted.range) {
        obstacles.push(ValueObstacle::NetworkRange { range }.into());
    }
}

fn check_counts(
    desired: &Desired,
    observed: &Observed,
    nodes: &[ProposedNode],
    existing: &BTreeSet<NodeName>,
    obstacles: &mut Vec<Obstacle>,
) {
    let cluster = &desired.spec().cluster;
    // Adopted agents are in no group.
    let has_group =
        |node: &NodeName| observed.record().node(&host_name_of(desired.spec(), *node)).group.is_some();
    let existing = existing.iter().filter(|node| !has_group(node)).collect::<Vec<_>>();
    let all = || nodes.iter().map(|node| &node.name).chain(existing.iter().copied());
    for (role, in_file) in [(Role::Master, cluster.masters), (Role::Agent, cluster.agents)] {
        let count = all().filter(|node| node.role == role).count();
        if count == 0 && role == Role::Master {
            obstacles.push(MachineObstacle::NoMaster.into());
        } else if count != usize::from(in_file) {
            obstacles.push(ValueObstacle::NodeCount { role, count, in_file }.into());
        }
    }
}

/// Refuses a cluster's name with which a machine would have the name of another node. A machine that replaces that
/// node could not get its name.
fn check_names(
    desired: &Desired,
    observed: &Observed,
    nodes: &[ProposedNode],
    obstacles: &mut Vec<Obstacle>,
) {
    let cluster = desired.cluster();
    for machine in &observed.machines {
        let ResourceRef { id, name } = &machine.reference;
        let Some(node_of_name) = NodeName::of_host(cluster, name) else { continue };
        let becomes = nodes.iter().find(|node| node.machine.id == *id).map(|node| node.name);
        let is_node_already = observed.known_node(cluster, machine).is_some();
        if !is_node_already && becomes != Some(node_of_name) {
            let obstacle = MachineObstacle::NameOfOtherNode {
                machine: name.clone(),
                becomes,
                cluster: cluster.to_owned(),
            };
            obstacles.push(obstacle.into());
            return;
        }
    }
}

/// Compares what the machines were created with.
fn differences(desired: &Desired, observed: &Observed, nodes: &[ProposedNode]) -> Vec<Difference> {
    let spec = desired.spec();
    let mut differences = Vec::new();
    let mut add = |path: &str, message: String| {
        differences.push(Difference { path: path.to_owned(), message });
    };
    let machines = |role: Option<Role>| {
        let ids = nodes.iter().filter(move |node| role.is_none_or(|role| node.name.role == role));
        let ids = ids.map(|node| &node.machine.id).collect::<BTreeSet<_>>();
        let machines = observed.machines.iter();
        machines.filter(move |machine| ids.contains(&machine.reference.id))
    };
    for (role, path, wanted) in [
        (Role::Master, "cluster.master_offering", &spec.cluster.master_offering),
        (Role::Agent, "cluster.agent_offering", &spec.cluster.agent_offering),
    ] {
        let others = machines(Some(role)).map(|machine| &machine.offering);
        let others =
            others.filter(|offering| !offering.matches(wanted)).map(|offering| offering.name.as_str());
        if let Some(names) = listed(others) {
            add(path, format!("the {role}s have {names}; new ones get {wanted}", role = role.name()));
        }
        let size = custom_size(desired, observed, role, machines(Some(role)));
        let root_disk = disks::root_disk(desired, observed, role, machines(Some(role)));
        let data_disks = disks::data_disks(desired, observed, role, machines(Some(role)));
        for Difference { path, message } in size.into_iter().chain(root_disk).chain(data_disks) {
            add(&path, message);
        }
    }
    let used = spec.access.used_key_pair();
    let pairs =
        machines(None).filter(|machine| used.and_then(|name| machine.uses_key_pair(name)) == Some(false));
    if let Some(names) = listed(pairs.flat_map(|machine| machine.key_pairs.iter().map(String::as_str))) {
        let wanted = &spec.access.key_pair;
        let message = format!(
            "the machines were created with {names}; new machines get {wanted}. `access.private_key` has to give access \
             to the old and the new machines"
        );
        add("access.key_pair", message);
    }
    let image = observed.catalogue.template.as_ref();
    let templates = machines(None).map(|machine| &machine.template);
    let templates = templates.filter(|template| image.is_none_or(|image| image.id != template.id));
    if let Some(names) = listed(templates.map(|template| template.name.as_str())) {
        add(
            "image.name",
            format!("the machines were created from {names}; new ones get {}", spec.image.name),
        );
    }
    differences
}

/// Reports that new nodes of a role would not get the custom size of its first machine.
fn custom_size<'a>(
    desired: &Desired,
    observed: &Observed,
    role: Role,
    mut machines: impl Iterator<Item = &'a VirtualMachine>,
) -> Option<Difference> {
    let wanted =
        desired.machines().iter().find(|wanted| wanted.node.role == role && wanted.node.group.is_none())?;
    observed.catalogue.offered_sizes.get(&wanted.offering).filter(|offered| offered.is_custom())?;
    let size = machines.find(|machine| machine.offering.matches(&wanted.offering))?.size;
    let role = role.name();
    let processors = size.processors;
    let mib = size.memory_mib;
    (wanted.size.is_empty() || size.differing_from(wanted.size).is_some()).then(|| Difference {
        path: format!("cluster.{role}_processors"),
        message: format!(
            "`{role}_processors = {processors}` and `{role}_memory = \"{mib}MB\"` keep the custom size"
        ),
    })
}

/// Joins distinct names; none if there is no name.
fn listed<'a>(names: impl Iterator<Item = &'a str>) -> Option<String> {
    let names = names.collect::<BTreeSet<_>>();
    (!names.is_empty()).then(|| names.into_iter().collect::<Vec<_>>().join(", "))
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cluster, network, public_address, nodes, differences, left_alone, obstacles, next_plan } =
            self;
        if let Some(network) = network {
            write!(f, "cluster {cluster} in network {} ({})", network.name, network.id)?;
        }
        match public_address {
            Some(address) => writeln!(f, ", public address {address}")?,
            None => writeln!(f)?,
        }
        match (nodes.is_empty(), obstacles.is_empty()) {
            (false, _) => writeln!(f, "taken over as they are:")?,
            (true, true) => writeln!(f, "already adopted: no further machine is taken over")?,
            (true, false) => writeln!(f, "no machine is taken over")?,
        }
        let width = nodes.iter().map(|node| node.machine.name.chars().count()).max().unwrap_or_default();
        for node in nodes {
            let address = node.address.map(|address| address.to_string()).unwrap_or_default();
            let port =
                node.ssh_port.map_or_else(|| "no SSH port".to_owned(), |port| format!("SSH port {port}"));
            let name = node.name.to_string();
            let machine = &node.machine.name;
            writeln!(f, "  {name:9}  {machine:width$}  {address:15}  {port}")?;
        }
        if !differences.is_empty() {
            writeln!(f, "differs from the file, and stays so:")?;
        }
        for Difference { path, message } in differences {
            writeln!(f, "  ~ {path}: {message}")?;
        }
        if !left_alone.is_empty() {
            writeln!(f, "left alone:")?;
        }
        for one in left_alone {
            writeln!(f, "  ? {one}")?;
        }
        if obstacles.is_empty() {
            writeln!(f, "`mesostack plan` will then show:\n{next_plan}")?;
        }
        Ok(())
    }
}
