//! The settings with which a team's limits would not hold.

use std::collections::BTreeMap;

use super::{EPHEMERAL_PORTS, LABELLED_PORTS, SERVICE_PORTS, Team, TeamUser};
use crate::{
    FlagValues, Spec, Tasks, mistake::Mistake, section::Findings, task_checks, task_users::is_name_on_nodes,
};

/// Flags of agents with which a team's tasks would start in another way than the agents' confinement expects.
const CONFLICTING_FLAGS: [&str; 6] = [
    "default_container_info",
    "docker",
    "docker_mesos_image",
    "http_command_executor",
    "launcher_dir",
    "switch_user",
];
/// The flag with which an agent ends a task that exceeds its `disk`.
const DISK_FLAG: &str = "enforce_container_disk_quota";

/// Reports what keeps the teams' limits from holding.
pub(crate) fn check(spec: &Spec, found: &mut Findings) {
    let Some(first) = spec.teams.first() else { return };
    let mut report = |path: &str, message: String, help: &str| {
        found.add_problem(Mistake::new(found.spans.of(path), message).help(help));
    };
    let of_first = format!("teams.{}", first.name);
    let Some(tasks) = &spec.tasks else {
        let help = "add the section [tasks], which gives tasks their users and limits";
        return report(&of_first, format!("`{of_first}` needs `[tasks]`"), help);
    };
    let measures = spec.security.measures;
    let needed = [
        ("password", measures.password),
        ("authentication", measures.authentication),
        ("firewall", measures.firewall),
    ];
    for (key, _) in needed.into_iter().filter(|(_, is_on)| !is_on) {
        let help = "turn that key on: without it, every task can start tasks as root";
        report(&of_first, format!("`{of_first}` needs `security.{key}`"), help);
    }
    for (section, flags) in spec.agent_sections() {
        for (flag, problem, help) in conflicts_of_flags(&flags) {
            report(&format!("{section}.{flag}"), format!("`{section}.{flag}` {problem}"), help);
        }
    }
    if let Some(port) = spec.ingress.iter().find_map(|ingress| ingress.ports.range(LABELLED_PORTS).next()) {
        let message = format!("the masters need the port {port} for the connections of teams");
        report("ingress.ports", message, "choose a port below 61000");
    }
    for (at, team) in spec.teams.iter().enumerate() {
        for (key, message, help) in conflicts(spec, tasks, team, &spec.teams[..at]) {
            report(&format!("teams.{}{key}", team.name), message, help);
        }
    }
    for ((later, earlier), host) in shared_hosts(&spec.teams) {
        let name = &spec.teams[later].name;
        let message =
            format!("the teams {} and {name} both have the host name {host}", spec.teams[earlier].name);
        report(&format!("teams.{name}.hosts"), message, "give it to one team only");
    }
    let mut by_id = BTreeMap::new();
    for (name, id) in &tasks.users {
        if let Some(other) = by_id.insert(id, name) {
            let help = "give the newer user another id in `tasks.users`, as in \"shop:2001\"";
            report(&of_first, format!("the users {other} and {name} have the same id"), help);
        }
    }
    if !spec.task_features().limits {
        found.warn(
            &of_first,
            "without `tasks.limits`, a team's task can use more processors, memory and disk than it asks for",
        );
    }
}

/// Finds a host name for each two teams that have one in common, by the positions of the later and of the earlier team.
fn shared_hosts(teams: &[Team]) -> BTreeMap<(usize, usize), &str> {
    let hosts = || {
        teams.iter().enumerate().flat_map(|(at, team)| team.hosts.iter().map(move |host| (at, host.as_str())))
    };
    // A wildcard is listed without its star.
    let mut owners = BTreeMap::<&str, Vec<usize>>::new();
    for (at, host) in hosts() {
        owners.entry(host.trim_start_matches('*')).or_default().push(at);
    }
    let mut shared = BTreeMap::new();
    for (at, host) in hosts() {
        let ends = host.match_indices('.').map(|(start, _)| &host[start..]);
        for other in
            ends.chain([host]).filter_map(|name| owners.get(name)).flatten().filter(|other| **other != at)
        {
            shared.entry((at.max(*other), at.min(*other))).or_insert(host);
        }
    }
    shared
}

/// Lists the flags of agents with which the limits would not hold, each with its problem and with the advice.
fn conflicts_of_flags(flags: &FlagValues) -> Vec<(&'static str, String, &'static str)> {
    let has = |name: &str| flags.iter().any(|(flag, _)| flag == name);
    let mut found = Vec::new();
    for flag in CONFLICTING_FLAGS.into_iter().filter(|flag| has(flag)) {
        let problem = "would take the tasks of teams out of their confinement";
        found.push((flag, problem.to_owned(), "remove the flag"));
    }
    if flags.offers_any_of(&EPHEMERAL_PORTS) {
        let (first, last) = EPHEMERAL_PORTS.into_inner();
        let problem =
            format!("offers ports from {first} to {last}, to which the tasks of teams cannot connect");
        found.push(("resources", problem, "offer lower ports, such as [20000-32000]"));
    }
    if has(DISK_FLAG) && !flags.is_on(DISK_FLAG) {
        let problem = "would leave the disk of a team's pod without a limit";
        found.push((DISK_FLAG, problem.to_owned(), "remove the flag"));
    }
    let limits_disks =
        |isolators: Vec<&str>| isolators.contains(&"disk/du") || isolators.contains(&"disk/xfs");
    if !task_checks::entries(flags, "isolation").is_none_or(limits_disks) {
        let problem = "lacks disk/du, which limits the disk of a team's pod";
        found.push(("isolation", problem.to_owned(), "add disk/du to the list without a space"));
    }
    found
}

/// Lists a team's problems, each with the end of its key's path and with the advice.
fn conflicts(
    spec: &Spec,
    tasks: &Tasks,
    team: &Team,
    others: &[Team],
) -> Vec<(&'static str, String, &'static str)> {
    let mut found = Vec::new();
    let name = &team.name;
    if *name == tasks.role {
        let message =
            format!("the team {name} has the name of Marathon's own role, whose applications have no share");
        found.push(("", message, "give the group another name"));
    }
    for TeamUser { name: user, .. } in &team.users {
        if *user == tasks.user || is_name_on_nodes(spec, user) {
            let message = format!("`{user}` is also a user or a group outside of the team {name}");
            found.push((
                ".users",
                message,
                "name a user that only this team has, as in users = [\"shop-app\"]",
            ));
        }
    }
    for other in others {
        let mut shared = |key, what: Option<String>| {
            let message = what.map(|what| format!("the teams {} and {name} both have {what}", other.name));
            found.extend(message.map(|message| (key, message, "give it to one team only")));
        };
        let user = team.users.iter().find(|user| other.users.contains(user));
        shared(".users", user.map(|user| format!("the user {}", user.name)));
        shared(".ports", team.ports.intersection(&other.ports).next().map(|port| format!("the port {port}")));
    }
    let is_served = |port: &&u16| {
        SERVICE_PORTS.contains(port)
            || spec.ingress.as_ref().is_some_and(|ingress| ingress.ports.contains(port))
    };
    if let Some(port) = team.ports.iter().find(|port| !is_served(port)) {
        let help =
            "add the port to `ingress.ports`. Routes of internal groups use the ports from 10000 to 20000";
        found.push((
            ".ports",
            format!("the ingress does not serve the port {port} of the team {name}"),
            help,
        ));
    }
    found
}
