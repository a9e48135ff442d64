//! Facts that a plan was made from, as texts that can be compared and shown: the settings that matter to a
//! cluster, and its resources in the cloud.
//!
//! Ids are included, because a machine that was replaced under the same name is another one. Paths and
//! credentials on the operator's machine are not: another machine may apply the plan.

use cloudstack::Id;
use mesostack_config::{
    AgentAccess, AgentGroup, AntiAffinity, Bootstrap, BuildAccess, Measures, Operator, Repository, Spec,
    Tasks,
};
use mesostack_node::Service;
use secrecy::ExposeSecret;

use super::{Facts, sha256};
use crate::{
    desired::{Desired, RequestedChanges},
    state::{MachineState, NetworkState, Observed, ResourceRef, VirtualMachine},
};

/// The key of the fact that has the digest of all settings.
pub(super) const WHOLE_FILE: &str = "the file as a whole";

/// Returns the file's settings.
pub(super) fn wanted_facts(desired: &Desired) -> Facts {
    let spec = &desired.spec;
    let access = &spec.access;
    let allow = access.allow.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let bootstrap = match access.bootstrap {
        Bootstrap::Ssh => "ssh",
        Bootstrap::UserData => "user-data",
    };
    let agents = match access.agents {
        AgentAccess::PortForwarding => "forward",
        AgentAccess::Bastion => "bastion",
    };

    let network = &spec.network;
    let cluster = &spec.cluster;
    let file = [
        ("access.key_pair", access.key_pair.clone()),
        ("access.user", access.user.clone()),
        ("access.allow", allow),
        ("access.bootstrap", bootstrap.to_owned()),
        ("access.agents", agents.to_owned()),
        ("access.first_master_port", access.first_master_port.to_string()),
        ("access.first_agent_port", access.first_agent_port.to_string()),
        ("network.name", network.name.clone()),
        ("network.range", network.range.to_string()),
        ("network.offering", network.offering.clone()),
        ("image.name", spec.image.name.clone()),
        ("cluster.masters", cluster.masters.to_string()),
        ("cluster.agents", cluster.agents.to_string()),
        ("cluster.master_offering", cluster.master_offering.clone()),
        ("cluster.agent_offering", cluster.agent_offering.clone()),
        ("cluster.first_master", cluster.first_master.to_string()),
        ("cluster.first_agent", cluster.first_agent.to_string()),
        (WHOLE_FILE, digest(spec)),
    ];
    let mut facts = file.into_iter().map(|(what, value)| (what.to_owned(), value)).collect::<Facts>();
    if access.operators.is_empty() {
        let key = desired.key.as_ref().map_or("none yet", |key| key.fingerprint.as_str());
        facts.insert("the operator's key".to_owned(), key.to_owned());
    } else {
        // Each operator can apply the plan that another operator has saved.
        let with_key =
            |operator: &Operator| Some(format!("{} {}", operator.name, operator.key()?.fingerprint()));
        let operators = access.operators.iter().filter_map(with_key).collect::<Vec<_>>();
        facts.insert("access.operators".to_owned(), operators.join(", "));
    }
    if let Some(project) = &spec.cloud.project {
        facts.insert("cloud.project".to_owned(), project.clone());
    }
    add_options(&desired.changes, &mut facts);
    for group in &cluster.groups {
        facts.insert(AgentGroup::path_of(&group.name, "agents"), group.agents.to_string());
        if group.offering.is_some() {
            let (path, offering) = cluster.agent_offering_of(Some(&group.name));
            facts.insert(path.into_owned(), offering.to_owned());
        }
    }
    facts.extend(disk_settings(spec));
    facts.extend(cloud_settings(spec));
    facts
}

/// Adds the options that the command was given.
fn add_options(changes: &RequestedChanges, facts: &mut Facts) {
    if !changes.remove.is_empty() {
        let nodes = changes.remove.iter().map(ToString::to_string).collect::<Vec<_>>();
        facts.insert("the option --remove".to_owned(), nodes.join(", "));
    }
    if changes.prune {
        facts.insert("the option --prune".to_owned(), "given".to_owned());
    }
    if changes.delete_data_disks {
        facts.insert("the option --delete-data-disks".to_owned(), "given".to_owned());
    }
    if changes.replace_rules {
        facts.insert("the option --replace-rules".to_owned(), "given".to_owned());
    }
    if let Some(protection) = changes.protection {
        facts.insert("the protection of the services".to_owned(), protection.to_string());
    }
}

/// Lists the keys about the nodes' disks that the file has, with their values.
fn disk_settings(spec: &Spec) -> Vec<(String, String)> {
    let cluster = &spec.cluster;
    let of_roles = [
        ("cluster.master_root_disk", cluster.master_root_disk),
        ("cluster.agent_root_disk", cluster.agent_root_disk),
        ("cluster.agent_data_disk", cluster.agent_data_disk),
    ];
    let of_groups = cluster.groups.iter().flat_map(|group| {
        [("root_disk", group.root_disk), ("data_disk", group.data_disk)]
            .map(|(key, size)| (AgentGroup::path_of(&group.name, key), size))
    });
    let sizes = of_roles.map(|(path, size)| (path.to_owned(), size)).into_iter().chain(of_groups);
    let offering =
        cluster.data_disk_offering.clone().map(|name| ("cluster.data_disk_offering".to_owned(), name));
    let snapshots = spec
        .snapshots
        .iter()
        .filter(|_| !spec.has_default_snapshots)
        .map(|(interval, count)| (format!("snapshots.{}", interval.name()), count.to_string()));
    sizes
        .filter_map(|(path, size)| Some((path, size?.to_string())))
        .chain(offering)
        .chain(snapshots)
        .collect()
}

/// Lists custom sizes, anti-affinity and the given address, where the file differs from the defaults.
fn cloud_settings(spec: &Spec) -> Vec<(String, String)> {
    let cluster = &spec.cluster;
    let of_roles = [("masters".to_owned(), cluster.master_size), ("agents".to_owned(), cluster.agent_size)];
    let of_groups = cluster.groups.iter().map(|group| (format!("group {}", group.name), group.size));
    let sizes = of_roles.into_iter().chain(of_groups).filter(|(_, size)| !size.is_empty());
    let mut settings =
        sizes.map(|(nodes, size)| (format!("the size of the {nodes}"), size.to_string())).collect::<Vec<_>>();
    if cluster.anti_affinity != AntiAffinity::Strict {
        settings.push(("cluster.anti_affinity".to_owned(), cluster.anti_affinity.name().to_owned()));
    }
    if let Some(address) = spec.network.public_address {
        settings.push(("network.public_address".to_owned(), address.to_string()));
    }
    if !spec.public_names.is_empty() {
        settings.push(("network.public_names".to_owned(), spec.public_names.join(", ")));
    }
    if spec.network.existing {
        settings.push(("network.existing".to_owned(), "true".to_owned()));
    }
    if let Some(vpc) = &spec.network.vpc {
        settings.push(("network.vpc".to_owned(), vpc.clone()));
    }
    for group in cluster.groups.iter().filter(|group| group.has_no_data_disk) {
        settings.push((AgentGroup::path_of(&group.name, "data_disk"), "none".to_owned()));
    }
    settings
}

/// Returns a digest of all settings that matter to the cluster, with those that have no line of their own.
///
/// The text is fixed, whatever the names in this code: mesostack 0.1 has saved plans with it, and these stay
/// valid. New settings are added at its end, and only if the file has them. Paths, credentials and the way in
/// which the image is built do not matter to a cluster.
fn digest(spec: &Spec) -> String {
    let Spec {
        cloud,
        access,
        network,
        image,
        cluster,
        deadlines,
        parallel,
        logs,
        program_flags,
        security,
        // These keys add no step to a plan.
        accepted_risks: _,
        tasks,
        daemons,
        ingress,
        // `disk_settings` lists the snapshots.
        snapshots: _,
        has_default_snapshots: _,
        repository,
        proxy,
        installs_updates: _,
        build_logins: _,
        // A change of these settings is a step of its own.
        prevents_destroy: _,
        agent_ranges: _,
        expected_routines: _,
        // `cloud_settings` lists the names.
        public_names: _,
        written_encryption,
        // These are facts of the cloud.
        safe_defaults: _,
        awaited_disks: _,
        team_labels: _,
        has_had_teams: _,
        shared_network: _,
        teams,
    } = spec;
    let bootstrap = match access.bootstrap {
        Bootstrap::Ssh => "Ssh",
        Bootstrap::UserData => "UserData",
    };
    let agents = match access.agents {
        AgentAccess::PortForwarding => "Forward",
        AgentAccess::Bastion => "Bastion",
    };
    let build_access = match image.access {
        BuildAccess::PortForwarding => "Forward",
        BuildAccess::GuestAddress => "Guest",
        BuildAccess::None => "None",
    };
    let mut text = format!(
        "Spec {{ cloud: Cloud {{ api_url: None, credentials: Ambient, ca_file: None, verify_tls: true, \
         calls_per_second: None, zone: {:?} }}, ",
        cloud.zone
    );
    text += &format!(
        "access: Access {{ key_pair: {:?}, private_key: \"\", user: {:?}, allow: {:?}, bootstrap: {bootstrap}, \
         agents: {agents}, first_master_port: {}, first_agent_port: {} }}, ",
        access.key_pair, access.user, access.allow, access.first_master_port, access.first_agent_port
    );
    text += &format!(
        "network: Network {{ name: {:?}, range: {:?}, offering: {:?} }}, ",
        network.name, network.range, network.offering
    );
    text += &format!(
        "image: Image {{ name: {:?}, base: {:?}, offering: {:?}, access: {build_access}, network: {:?}, \
         user: {:?}, packages: StandIn }}, ",
        image.name, image.base, image.offering, image.network, image.user
    );
    text += &format!(
        "cluster: Cluster {{ name: {:?}, masters: {}, agents: {}, master_offering: {:?}, agent_offering: {:?}, \
         first_master: {}, first_agent: {} }}, ",
        cluster.name,
        cluster.masters,
        cluster.agents,
        cluster.master_offering,
        cluster.agent_offering,
        cluster.first_master,
        cluster.first_agent
    );
    text += &format!(
        "deadlines: Deadlines {{ record: {:?}, machine: {:?}, network: {:?}, set_up: {:?}, health: {:?}, \
         drain: {:?} }}, ",
        deadlines.record,
        deadlines.machine,
        deadlines.network,
        deadlines.set_up,
        deadlines.health,
        deadlines.drain
    );
    text +=
        &format!("parallel: Parallel {{ machines: {}, nodes: {} }} }}", parallel.machines, parallel.nodes);
    if !cluster.master_addresses.is_empty() {
        text += &format!("\nmaster_addresses={:?}", cluster.master_addresses);
    }
    text.extend(Service::all().filter_map(|service| service.setting(spec)).map(|line| format!("\n{line}")));
    text.extend(logs.task_output_mb.map(|size| format!("\nlogs.task_output_mb={size}")));
    let programs = [
        ("master", &program_flags.master),
        ("agent", &program_flags.agent),
        ("marathon", &program_flags.marathon),
    ];
    for (program, flags) in programs {
        for (name, value) in flags.iter() {
            text += &format!("\n{program}.{name}={:?}", value.text());
        }
    }
    let written = Measures { encryption: *written_encryption == Some(true), ..security.measures };
    if written != Measures::ALL || security.certificate.is_some() {
        let certificate =
            security.certificate.as_ref().map(|given| sha256(given.contents().expose_secret().as_bytes()));
        text += &format!("\nsecurity={:?} {certificate:?}", written.names());
    }
    for AgentGroup { name, agents, offering, flags, .. } in &cluster.groups {
        text += &format!("\ngroup {name:?}: {agents}, {offering:?}");
        for (flag, value) in flags.iter() {
            text += &format!("\ngroup {name:?} {flag}={:?}", value.text());
        }
    }
    if let Some(Tasks { limits, docker, user, users, role, registry_logins }) = tasks {
        let logins =
            registry_logins.as_ref().map(|logins| sha256(logins.contents().expose_secret().as_bytes()));
        text += &format!("\ntasks: {limits}, {docker}, {user:?}, {role:?}, {logins:?}");
        text.extend(users.iter().map(|(user, id)| format!("\ntasks.users.{user}={id}")));
    }
    for (daemon, heap) in [("zookeeper", daemons.zookeeper_heap), ("marathon", daemons.marathon_heap)] {
        text.extend(heap.map(|heap| format!("\nheap.{daemon}={heap}")));
    }
    for (daemon, variables) in daemons.variables() {
        text.extend(variables.iter().map(|(name, value)| format!("\nenvironment.{daemon}.{name}={value:?}")));
    }
    text.extend(disk_settings(spec).into_iter().map(|(path, value)| format!("\n{path}={value:?}")));
    text.extend(cloud_settings(spec).into_iter().map(|(what, value)| format!("\n{what}={value:?}")));
    text.extend(ingress.iter().map(|ingress| ingress.text_for_saved_plans(sha256)));
    text.extend(proxy.iter().map(|proxy| format!("\nproxy: {proxy:?} {}", proxy.url().expose_secret())));
    if let Some(Repository { store, every, keep, longest_pause, .. }) = repository {
        text += &format!("\nrepository: {} {every:?} {keep:?} {longest_pause:?}", serde_json::json!(store));
    }
    text.extend(teams.iter().map(|team| format!("\nteam: {}", serde_json::json!(team))));
    sha256(text.as_bytes())
}

/// Returns the cluster's resources in the cloud, and the offerings and templates for new ones. Rules are
/// named by their effect, so that a replaced rule is shown as changed.
pub(super) fn observed_facts(observed: &Observed) -> Facts {
    let mut facts = Facts::new();
    let mut add_fact = |what: String, how: String| {
        let entry = facts.entry(what).or_default();
        if !entry.is_empty() {
            entry.push_str("; ");
        }
        entry.push_str(&how);
    };
    if let Some(network) = &observed.network {
        let range = network.range.map_or_else(|| "unknown".to_owned(), |range| range.to_string());
        let egress = if network.egress_allowed { "allowed" } else { "denied" };
        let how = format!(
            "{}, {range}, offering {}, egress {egress} by default",
            network_state(network.state),
            named(&network.offering)
        );
        add_fact(format!("network {}", named(&network.reference)), how);
        for (key, value) in network.record.texts() {
            add_fact(format!("tag {key}"), value.to_owned());
        }
    }
    for disk in observed.data_disks.by_agent.values() {
        let machine = disk.machine.as_ref().map_or_else(|| "no machine".to_owned(), named);
        add_fact(
            format!("data disk {}", named(&disk.reference)),
            format!("{}GB, attached to {machine}", disk.size_gib),
        );
    }
    for id in &observed.duplicate_networks {
        add_fact(format!("network {id}"), "made twice, and empty".to_owned());
    }
    for id in &observed.networks_of_same_name {
        add_fact(format!("network {id} of the same name"), "not this cluster's".to_owned());
    }
    for address in &observed.public_addresses {
        let how = if address.source_nat { "source NAT" } else { "no source NAT" };
        add_fact(format!("public address {}", address.address), format!("{how} ({})", address.id));
    }
    add_rules(observed, &mut add_fact);
    for machine in &observed.machines {
        add_fact(format!("virtual machine {}", named(&machine.reference)), machine_facts(machine));
    }
    if let Some(fingerprint) = &observed.key_pair {
        add_fact("key pair".to_owned(), fingerprint.clone());
    }
    if let Some(group) = &observed.affinity_group {
        let ours = if group.managed { "this cluster's" } else { "not this cluster's" };
        add_fact("affinity group".to_owned(), format!("{ours} ({})", group.id));
    }
    // Other parts of the catalogue are read only when they are needed.
    let catalogue = &observed.catalogue;
    let kinds = [("zone", &catalogue.zone), ("image", &catalogue.template)];
    for (what, resource) in kinds.into_iter().filter_map(|(what, resource)| Some((what, resource.as_ref()?)))
    {
        add_fact(what.to_owned(), named(resource));
    }
    for (wanted, offering) in &catalogue.offerings {
        add_fact(format!("service offering {wanted}"), named(offering));
    }
    facts
}

fn add_rules(observed: &Observed, add_fact: &mut impl FnMut(String, String)) {
    let firewall = observed.firewall_rules.iter().map(|rule| (rule, ""));
    for (rule, state) in
        firewall.chain(observed.rules_being_removed.firewall_rules.iter().map(|rule| (rule, BEING_REMOVED)))
    {
        let place =
            if rule.open_ports.is_some() { "" } else { ", on another address or of another protocol" };
        add_fact(format!("firewall rule {}", rule.text), format!("{}{place}{state}", rule.id));
    }
    for rule in &observed.egress_rules {
        add_fact(format!("egress rule {}", rule.text), rule.id.to_string());
    }
    let machines = observed.machines_by_id();
    let machine =
        |id: &Id| machines.get(id).map_or_else(|| id.to_string(), |machine| machine.reference.name.clone());
    let address = |id: &Id| {
        let address = observed.public_addresses.iter().find(|address| address.id == *id);
        address.map_or_else(|| id.to_string(), |address| address.address.to_string())
    };
    let forwards = observed.port_forwarding_rules.iter().map(|rule| (rule, ""));
    for (rule, state) in forwards
        .chain(observed.rules_being_removed.port_forwarding_rules.iter().map(|rule| (rule, BEING_REMOVED)))
    {
        let (first, last) = rule.public_ports;
        let leads_to = machine(&rule.machine);
        let ports = if first == last { first.to_string() } else { format!("{first}-{last}") };
        let how = format!("→ {leads_to}:{}{state} ({})", rule.private_port, rule.id);
        add_fact(
            format!("port forwarding rule {} {ports} of {}", rule.protocol, address(&rule.address)),
            how,
        );
    }
    for rule in &observed.load_balancer_rules {
        let mut members = rule.members.iter().map(machine).collect::<Vec<_>>();
        members.sort_unstable();
        let protocol = if rule.is_tcp { "tcp" } else { "not tcp" };
        let how = format!("→ {} on {} ({})", rule.private_port, members.join(", "), rule.id);
        add_fact(
            format!("load balancer rule {protocol} {} of {}", rule.public_port, address(&rule.address)),
            how,
        );
    }
}

/// Added to a rule whose removal has started.
const BEING_REMOVED: &str = ", being removed";

fn network_state(state: NetworkState) -> &'static str {
    match state {
        NetworkState::Allocated => "Allocated",
        NetworkState::Implemented => "Implemented",
        NetworkState::Changing => "Changing",
    }
}

fn machine_state(state: MachineState) -> &'static str {
    match state {
        MachineState::Running => "Running",
        MachineState::Stopped => "Stopped",
        MachineState::Changing => "Changing",
        MachineState::Failed => "Failed",
        MachineState::BeingDestroyed => "Destroyed",
    }
}

/// Replaces the states' names that mesostack 0.1 saved.
pub(super) fn with_current_states(facts: &Facts) -> Facts {
    let old_and_new = [
        ("network ", "Asleep, ", "Allocated, "),
        ("network ", "Awake, ", "Implemented, "),
        ("virtual machine ", "Going, ", "Destroyed, "),
    ];
    let current = |what: &str, how: &str| {
        let renamed = old_and_new.iter().filter(|(kind, ..)| what.starts_with(kind));
        let renamed = renamed.filter_map(|(_, old, new)| Some(format!("{new}{}", how.strip_prefix(old)?)));
        renamed.into_iter().next().unwrap_or_else(|| how.to_owned())
    };
    facts.iter().map(|(what, how)| (what.clone(), current(what, how))).collect()
}

fn machine_facts(machine: &VirtualMachine) -> String {
    format!(
        "{}, {}, offering {}, image {}, key pair {}, affinity groups {}",
        machine_state(machine.state),
        machine.address.map_or_else(|| "no address".to_owned(), |address| address.to_string()),
        named(&machine.offering),
        named(&machine.template),
        listed(&machine.key_pairs),
        listed(&machine.affinity_groups)
    )
}

/// Sorts the names: the cloud returns them in any order.
fn listed(names: &[String]) -> String {
    let mut names = names.iter().map(String::as_str).collect::<Vec<_>>();
    names.sort_unstable();
    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
}

fn named(resource: &ResourceRef) -> String {
    format!("{} ({})", resource.name, resource.id)
}
