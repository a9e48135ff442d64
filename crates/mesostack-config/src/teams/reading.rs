//! The keys of `[teams.NAME]`.

use std::collections::{BTreeMap, BTreeSet};

use toml::de::DeValue;

use super::{Amount, Resource, Team, TeamUser};
use crate::{
    Tasks,
    ingress::certificate_name,
    key_type::KeyType,
    mistake::Mistake,
    name_rules::check_host_label,
    section::{Located, Section, wrong_type},
    task_users::id_of,
    tasks::check_user,
};

const MAX_TEAMS: usize = 100;
/// Largest number of entries in each of a team's lists.
const MAX_ENTRIES: usize = 200;
/// Largest amount of a resource. Thousandths of it still fit into the numbers of JSON.
const MAX_AMOUNT: u32 = 1_000_000_000;
/// Words that Marathon takes for the end of an id.
const RESERVED_NAMES: [&str; 3] = ["restart", "tasks", "versions"];

/// Reads all teams, in the order of their names.
pub(crate) fn read(mut section: Section<'_, '_>, tasks: Option<&Tasks>) -> Vec<Team> {
    section.set_type(KeyType::named(KeyType::Table));
    let mut teams = Vec::new();
    for (name, value) in section.entries() {
        let path = section.path_of(&name.value);
        section.found.spans.insert(path.clone(), name.span.clone());
        let DeValue::Table(table) = value.get_ref() else {
            let problem = wrong_type(&path, value.span(), "a section", value.get_ref());
            section.found.add_problem(problem.help("write [teams.shop] above the keys of the group /shop"));
            continue;
        };
        if let Err(help) = check_name(&name.value, teams.len()) {
            let message = format!("`{}` cannot be the name of a team", name.value.escape_debug());
            section.found.add_problem(Mistake::new(name.span, message).help(help));
            continue;
        }
        teams.push(read_team(Section::inline(&path, value.span(), table, section.found), name, tasks));
    }
    teams.sort_by(|one, other| one.name.cmp(&other.name));
    teams
}

fn check_name(name: &str, earlier_teams: usize) -> Result<(), String> {
    if earlier_teams == MAX_TEAMS {
        return Err(format!("the file can have {MAX_TEAMS} teams"));
    }
    if check_host_label(name).is_err() || RESERVED_NAMES.contains(&name) {
        return Err(
            "write the name of a top-level group without its slash, such as [teams.shop] for /shop. It has \
                    lower-case letters, digits and hyphens, and is not restart, tasks or versions"
                .to_owned(),
        );
    }
    Ok(())
}

fn read_team(mut keys: Section<'_, '_>, name: Located<String>, tasks: Option<&Tasks>) -> Team {
    keys.set_default("users", format!("[{:?}]", name.value));
    let mut named = texts(&mut keys, "users");
    if named.is_empty() {
        named.push(name.clone());
    }
    let mut users = Vec::<TeamUser>::new();
    for Located { value, span } in named {
        if let Err(rule) = check_user(&value) {
            let message = format!("`{}` cannot have `{value}`", keys.path_of("users"));
            keys.found.add_problem(
                Mistake::new(span, message).help(format!("{rule}. An id belongs in `tasks.users`")),
            );
        } else if users.iter().all(|user| user.name != value) {
            let id =
                tasks.and_then(|tasks| tasks.users.get(&value).copied()).unwrap_or_else(|| id_of(&value));
            users.push(TeamUser { name: value, id });
        }
    }
    let mut hosts = BTreeSet::new();
    for Located { value, span } in texts(&mut keys, "hosts") {
        match certificate_name(&value) {
            Some(host) => drop(hosts.insert(host.to_lowercase())),
            None => {
                let message =
                    format!("`{value}` is not a host name such as shop.example.org or *.example.org");
                keys.found.add_problem(Mistake::new(span, message));
            }
        }
    }
    let ports = read_ports(&mut keys);
    let mut share = BTreeMap::new();
    share.extend(read_processors(&mut keys).map(|amount| (Resource::Cpus, amount)));
    for resource in [Resource::Mem, Resource::Disk] {
        let megabytes = keys.optional_number(resource.key(), 1..=MAX_AMOUNT);
        share.extend(megabytes.map(|amount| (resource, Amount::from(f64::from(amount)))));
    }
    keys.reject_unknown_keys();
    Team {
        name: name.value,
        users,
        hosts,
        ports,
        share,
        reaches: BTreeSet::new(),
        open_to_others: BTreeSet::new(),
    }
}

fn texts(keys: &mut Section<'_, '_>, key: &'static str) -> Vec<Located<String>> {
    let Some(Located { value: entries, span }) = keys.texts(key) else { return Vec::new() };
    if entries.len() > MAX_ENTRIES {
        let message = format!("`{}` can have {MAX_ENTRIES} entries", keys.path_of(key));
        keys.found.add_problem(Mistake::new(span, message));
        return Vec::new();
    }
    entries
}

fn read_ports(keys: &mut Section<'_, '_>) -> BTreeSet<u16> {
    let Some(list) = keys.list("ports", KeyType::PORT, "a list of ports, such as [5432]") else {
        return BTreeSet::new();
    };
    let ports = list.value.iter().map(|entry| {
        let number = entry.get_ref().as_integer()?;
        u16::from_str_radix(number.as_str(), number.radix()).ok().filter(|port| *port > 0)
    });
    let ports = ports.collect::<Option<BTreeSet<_>>>().filter(|ports| ports.len() <= MAX_ENTRIES);
    if ports.is_none() {
        let message = format!(
            "`{}` must have up to {MAX_ENTRIES} whole numbers from 1 to 65535",
            keys.path_of("ports")
        );
        keys.found.add_problem(Mistake::new(list.span, message));
    }
    ports.unwrap_or_default()
}

fn read_processors(keys: &mut Section<'_, '_>) -> Option<Amount> {
    let key = Resource::Cpus.key();
    let value = keys.value(key, KeyType::Number)?;
    let number = match value.get_ref() {
        DeValue::Float(number) => number.as_str().parse().ok(),
        DeValue::Integer(number) => u32::from_str_radix(number.as_str(), number.radix()).ok().map(f64::from),
        _ => None,
    };
    let number = number.filter(|number| (0.001..=f64::from(MAX_AMOUNT)).contains(number));
    if number.is_none() {
        let message =
            format!("`{}` must be a number of processors above 0, such as 4 or 0.5", keys.path_of(key));
        keys.found.add_problem(Mistake::new(value.span(), message));
    }
    number.map(Amount::from)
}
