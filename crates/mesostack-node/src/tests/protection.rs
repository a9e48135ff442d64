//! Files of protected nodes.

use jiff::civil::Date;
use mesostack_config::Measures;

use super::*;
use crate::{
    data::{
        paths::SECRETS_FILE,
        ports::{GATEWAY_MARATHON_PORT, GATEWAY_MESOS_PORT},
    },
    files::file::File,
    protection::{Goal, Protection, Secrets},
};

fn secrets() -> Secrets {
    let both = Protection { other_generation: Some(2), ..all() };
    Secrets::new("mesos", Date::constant(2026, 12, 18)).unwrap().for_protection(both)
}

fn protected(protection: Protection) -> Facts {
    Facts { protection, ..facts() }
}

fn all() -> Protection {
    Protection::of_new_cluster(Measures::ALL)
}

/// States of a cluster that gets protection, and then new passwords.
fn states() -> Vec<Protection> {
    let mut states = vec![Protection::none()];
    for generation in [1, 2] {
        while let Some((_, next)) =
            states[states.len() - 1].next(Goal { measures: Measures::ALL, generation, masters_generation: 1 })
        {
            states.push(next);
        }
    }
    states
}

#[test]
fn secrets_are_in_files_of_root_and_in_no_digest() {
    let spec = spec(3, 1);
    let one = secrets();
    let other = secrets();
    for node in spec.masters().iter().chain(&spec.agents()) {
        let plain = render_for_file(&spec, node, &protected(all()));
        assert!(plain.needs_secrets());
        let today = Date::constant(2026, 12, 18);
        let one = plain.clone().with_secrets(&one, today).unwrap();
        let other = plain.clone().with_secrets(&other, today).unwrap();
        assert_eq!(one.digest, other.digest);
        for (file, other) in one.files.iter().zip(&other.files) {
            if file.contents != other.contents {
                assert!(file.mode & 0o007 == 0, "{} can be read by everyone", file.path);
                assert!(format!("{file:?}").contains("(not shown)"), "{}", file.path);
            }
        }
        let agents_know = one.files.iter().any(|file| file.path == SECRETS_FILE);
        assert_eq!(agents_know, node.role == Role::Master, "only masters have all secrets");
    }
}

#[test]
fn a_master_accepts_what_agents_of_the_neighbouring_states_use() {
    let spec = spec(3, 1);
    let today = Date::constant(2026, 12, 18);
    let secrets = secrets();
    let files = |node: &Node, state| {
        render_for_file(&spec, node, &protected(state)).with_secrets(&secrets, today).unwrap()
    };
    let states = states();
    for pair in states.windows(2) {
        for (server, client) in [(pair[0], pair[1]), (pair[1], pair[0])] {
            let master = files(&spec.masters()[0], server);
            let agent = files(&spec.agents()[0], client);
            let requires = value(&master, MASTER, "MESOS_AUTHENTICATE_AGENTS") == Some("true");
            let Some(path) = value(&agent, AGENT, "MESOS_CREDENTIAL") else {
                assert!(!requires, "{server} refuses an agent of {client}");
                continue;
            };
            let credential: serde_json::Value = serde_json::from_str(text(&agent, path)).unwrap();
            let known = value(&master, MASTER, "MESOS_CREDENTIALS").expect("credentials");
            let known: serde_json::Value = serde_json::from_str(text(&master, known)).unwrap();
            let known = known["credentials"].as_array().unwrap();
            assert!(known.contains(&credential), "{server} does not know an agent of {client}");
            let mut names = known.iter().map(|one| one["principal"].as_str().unwrap()).collect::<Vec<_>>();
            names.sort_unstable();
            names.dedup();
            assert_eq!(names.len(), known.len(), "Mesos knows one password for each name");
        }
    }
}

#[test]
fn an_agent_whose_api_needs_a_password_gives_executors_limited_tokens() {
    let spec = spec(1, 1);
    for state in states() {
        let agent = render_for_file(&spec, &spec.agents()[0], &protected(state));
        let is_closed = value(&agent, AGENT, "MESOS_AUTHENTICATE_HTTP_READWRITE").is_some();
        for variable in ["MESOS_AUTHENTICATE_HTTP_EXECUTORS", "MESOS_ACLS"] {
            assert_eq!(value(&agent, AGENT, variable).is_some(), is_closed, "{variable} in {state}");
        }
        if is_closed {
            let key = value(&agent, AGENT, "MESOS_JWT_SECRET_KEY").unwrap();
            assert!(agent.files.iter().all(|file| file.path != key), "{state} would replace the key");
            let service = text(&agent, "/etc/systemd/system/mesos-agent.service.d/mesostack-executors.conf");
            assert!(service.contains(key), "{service}");
        }
    }
}

#[test]
fn access_rules_restrict_agents_and_leave_roles_and_users_to_marathon() {
    let spec = spec(1, 0);
    let master = render_for_file(&spec, &spec.masters()[0], &protected(all()));
    let rules = text(&master, "/etc/mesostack/principals.rules.json");
    let mut rules: serde_json::Map<String, serde_json::Value> = serde_json::from_str(rules).unwrap();
    assert_eq!(rules.remove("permissive"), Some(true.into()));
    rules.remove("register_agents");
    for action in ["view_flags", "view_tasks", "destroy_volumes", "unreserve_resources"] {
        assert!(rules.contains_key(action), "agents may {action}");
    }
    for (action, rules) in &rules {
        for rule in rules.as_array().unwrap() {
            assert_eq!(rule["principals"], serde_json::json!({ "values": ["agent-1"] }), "{action}");
        }
    }
}

#[test]
fn marathon_keeps_its_name_for_ever() {
    let spec = spec(1, 0);
    let name = |state| {
        let configuration = render_for_file(&spec, &spec.masters()[0], &protected(state));
        value(&configuration, MARATHON, "MARATHON_MESOS_AUTHENTICATION_PRINCIPAL").map(str::to_owned)
    };
    assert!(states().into_iter().all(|state| name(state).is_none()), "it began without a name");
    let mut state = all();
    for measures in [Measures::default(), Measures::ALL] {
        while let Some((_, next)) = state.next(Goal { measures, generation: 1, masters_generation: 1 }) {
            state = next;
            assert_eq!(name(state).as_deref(), Some("marathon"), "{state}");
        }
    }
}

#[test]
fn the_firewall_leaves_ssh_and_the_gateway_to_the_router() {
    let spec = spec(3, 1);
    for node in [&spec.masters()[0], &spec.agents()[0]] {
        let rules = render_for_file(&spec, node, &protected(all()));
        let rules = text(&rules, "/etc/mesostack/firewall.nft");
        let ports =
            rules.split("dport {").skip(1).filter_map(|rest| rest.split('}').next()).collect::<String>();
        for port in [22, GATEWAY_MESOS_PORT, GATEWAY_MARATHON_PORT] {
            assert!(!ports.split([' ', ',']).any(|word| word == port.to_string()), "{ports}");
        }
        assert!(ports.contains("5051"));
    }
}

#[test]
fn a_cluster_without_protection_has_the_files_of_earlier_releases() {
    let spec = spec(3, 1);
    for node in spec.masters().iter().chain(&spec.agents()) {
        let configuration = render_for_file(&spec, node, &facts());
        assert!(!configuration.needs_secrets());
        assert!(
            configuration
                .files
                .iter()
                .all(|file| !file.path.contains("secret") && !file.path.contains("firewall"))
        );
    }
}

#[test]
fn a_firewall_takes_only_the_masters_of_the_file_for_masters() {
    let spec = spec(3, 2);
    for node in [&spec.masters()[0], &spec.agents()[0]] {
        let configuration = render_for_file(&spec, node, &protected(all()));
        let rules = text(&configuration, "/etc/mesostack/firewall.nft");
        assert!(rules.contains("ip saddr != { 172.16.0.20, 172.16.0.21, 172.16.0.22 } drop"), "{rules}");
    }
}

#[test]
fn a_fifth_master_restarts_no_protected_mesos_master() {
    let digest = |masters, quorum| {
        let spec = spec(7, 0);
        let ensemble = Ensemble { masters, quorum };
        let configuration = render(&spec, ensemble, &spec.masters()[0], &protected(all()));
        configuration.restart_digest(Unit::MesosMaster)
    };
    assert_eq!(digest(4, 3), digest(5, 3));
    assert_ne!(digest(6, 4), digest(7, 4), "three servers are not in every majority of seven");
}

#[test]
fn a_file_that_a_group_can_read_is_not_printed() {
    let given_key = File { mode: 0o640, ..File::public("/gateway.pem", "PRIVATE KEY".to_owned(), &[]) };
    assert!(!format!("{given_key:?}").contains("PRIVATE"));
}

#[test]
fn the_phases_of_encryption_restart_no_daemon() {
    let spec = spec(3, 1);
    let today = Date::constant(2026, 12, 18);
    let goal = Goal {
        measures: Measures { encryption: true, ..Measures::ALL },
        generation: 1,
        masters_generation: 1,
    };
    let first = Protection::of_new_cluster(Measures::ALL);
    let secrets = Secrets::new("mesos", today).unwrap().for_protection(first);
    for node in [&spec.masters()[0], &spec.agents()[0]] {
        let digests = |state| {
            let configuration = render_for_file(&spec, node, &Facts { protection: state, ..facts() });
            let configuration = configuration.with_secrets(&secrets, today).unwrap();
            Unit::ALL.map(|unit| configuration.restart_digest(unit))
        };
        let states = std::iter::successors(Some(first), |state| Some(state.next(goal)?.1));
        assert_eq!(states.map(digests).collect::<Vec<_>>(), vec![digests(first); 4]);
    }
}

#[test]
fn the_watch_checks_the_services_of_encryption_only_on_a_master_that_has_them() {
    let spec = spec(3, 1);
    let watched = |node, encryption| {
        let measures = Measures { encryption, ..Measures::ALL };
        let protection = Protection { accepted: measures, ..Protection::of_new_cluster(Measures::ALL) };
        let files = render_for_file(&spec, node, &Facts { protection, ..facts() }).files;
        let settings = files.iter().find(|file| file.path == "/etc/mesostack/watch/settings.json").unwrap();
        ["mesostack-encryption.service", "mesostack-wg?.service"].map(|unit| settings.contents.contains(unit))
    };
    let masters = spec.masters();
    let agents = spec.agents();
    assert_eq!(watched(&masters[0], true), [true, true]);
    assert_eq!(watched(&masters[0], false), [false, false]);
    assert_eq!(watched(&agents[0], true), [false, false]);
}
