//! The cluster's secrets on the masters, and the passwords that agents log in with.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use mesostack_config::Role;
use mesostack_node::{Configuration, NodeEndpoint, teams::AppliedTeams};
use secrecy::{ExposeSecret, SecretString};

use crate::{
    host_keys::machine_of,
    test_cluster::{TestCluster, file},
};

/// Secrets by host key, since a new machine has none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Passwords {
    masters: BTreeMap<String, SecretString>,
    agents: BTreeMap<String, SecretString>,
    /// Host keys of the machines that were set up.
    set_up: BTreeSet<String>,
    /// Secrets that a master got last.
    pub(crate) newest: Option<SecretString>,
    /// The file with the secrets of applications, by agent.
    pub(crate) task_secrets: BTreeMap<String, String>,
    /// The secrets that teams have set.
    pub(crate) of_teams: mesostack_node::protection::TeamSecrets,
    pub(crate) access: BTreeMap<String, Access>,
    /// Number of set-ups so far, which stands for the time.
    set_ups: u64,
}

/// The keys, logins and secrets that are in force on a machine.
#[derive(Clone, Debug, Default)]
pub(crate) struct Access {
    /// The operators' keys, unless they are still those of the first boot.
    pub(crate) operators: Option<String>,
    /// The users of a master's gateway.
    pub(crate) logins: BTreeSet<String>,
    /// The secrets of an agent. Like a real agent, it keeps those that a later list lacks.
    pub(crate) secrets: serde_json::Map<String, serde_json::Value>,
    pub(crate) public_groups: Option<Vec<String>>,
    pub(crate) last_change: Option<u32>,
    pub(crate) teams: AppliedTeams,
}

impl Passwords {
    /// Returns the secrets that a node has.
    pub(crate) fn of_node(&self, at: &NodeEndpoint) -> Option<SecretString> {
        let of_agent = self.task_secrets.get(&at.node.name()).map(|text| text.as_str().into());
        self.masters.get(&machine_of(at)).cloned().or(of_agent)
    }

    pub(crate) fn keep(&mut self, at: &NodeEndpoint, secrets: &SecretString) {
        self.masters.insert(machine_of(at), secrets.clone());
        self.newest = Some(secrets.clone());
    }

    /// Returns whether the machine was set up before.
    pub(crate) fn is_set_up(&self, at: &NodeEndpoint) -> bool {
        self.set_up.contains(&machine_of(at))
    }

    /// Takes the secrets of a configuration. A machine that has had the same one keeps its files.
    pub(crate) fn configure(&mut self, at: &NodeEndpoint, configuration: &Configuration, is_changed: bool) {
        let (nodes, name) = match at.node.role {
            Role::Master => (&mut self.masters, "/secrets.json"),
            Role::Agent => (&mut self.agents, "/agent.json"),
        };
        if !self.set_up.insert(machine_of(at)) && !is_changed {
            return;
        }
        let copy = configuration.files.iter().find(|file| file.path.ends_with("/task-secrets.json"));
        self.task_secrets.extend(copy.map(|file| (at.node.name(), file.contents.clone())));
        let access = self.access.entry(machine_of(at)).or_default();
        let lines = configuration
            .files
            .iter()
            .filter(|file| file.mode != 0o644)
            .flat_map(|file| file.contents.lines());
        access.logins = lines
            .filter_map(|line| Some(line.strip_prefix("    user ")?.split_once(' ')?.0.to_owned()))
            .collect();
        let ingress =
            configuration.files.iter().find(|file| file.path == "/etc/mesostack/ingress/settings.json");
        let ingress =
            ingress.map(|file| serde_json::from_str::<serde_json::Value>(&file.contents).expect("JSON"));
        access.public_groups =
            ingress.map(|mut all| serde_json::from_value(all["groups"].take()).expect("groups"));
        self.set_ups += 1;
        let teams = configuration.files.iter().find(|file| file.path == "/etc/mesostack/teams/settings.json");
        access.teams = teams.map_or_else(AppliedTeams::default, |file| {
            let mut settings = serde_json::from_str::<serde_json::Value>(&file.contents).expect("JSON");
            let teams = serde_json::from_value(settings["teams"].take()).expect("teams");
            AppliedTeams::complete(teams, self.set_ups)
        });
        if let Some(file) = copy {
            let copy = serde_json::from_str::<serde_json::Value>(&file.contents).expect("JSON");
            access.secrets.extend(copy["by_name"].as_object().expect("secrets").clone());
            access.last_change = copy["changes"].as_u64().and_then(|number| number.try_into().ok());
        }
        if let Some(file) = configuration.files.iter().find(|file| file.path.ends_with(name)) {
            let text = SecretString::from(file.contents.clone());
            nodes.insert(machine_of(at), text.clone());
            if at.node.role == Role::Master {
                self.newest = Some(text);
            }
        }
    }

    /// Returns whether the masters know the password of an agent.
    pub(crate) fn lets_in(&self, agent: &NodeEndpoint) -> bool {
        let Some(credential) = self.agents.get(&machine_of(agent)) else { return true };
        let credential = serde_json::from_str::<serde_json::Value>(credential.expose_secret()).expect("JSON");
        let password = credential["secret"].as_str().expect("a password");
        self.newest.as_ref().is_some_and(|known| known.expose_secret().contains(password))
    }
}

impl TestCluster {
    /// Returns the different secrets that masters have.
    pub(crate) fn secrets(&self) -> BTreeSet<String> {
        let passwords = self.nodes.passwords.lock().expect("no panic");
        passwords.masters.values().map(|secrets| secrets.expose_secret().to_owned()).collect()
    }

    /// Returns the secret `token` as each agent has it.
    pub(crate) fn task_secrets(&self) -> Vec<String> {
        let token = |text: &String| {
            serde_json::from_str::<serde_json::Value>(text).expect("JSON")["by_name"]["token"].to_string()
        };
        self.nodes.passwords.lock().expect("no panic").task_secrets.values().map(token).collect()
    }

    /// Powers the masters off, and waits until the zone has noticed it.
    async fn power_off_masters(&self, masters: u16) {
        for number in 1..=masters {
            let id = self.machine(&format!("mesos-master-{number}")).await;
            self.simulator.power_off(id.as_str().parse().expect("an id"));
        }
        tokio::time::sleep(Duration::from_secs(30)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn passwords_stay_when_all_masters_were_stopped() {
    for masters in [1, 3] {
        let cluster = TestCluster::new().await;
        cluster.apply(&file(masters, 1)).await;
        let before = cluster.secrets();
        cluster.power_off_masters(masters).await;
        cluster.apply(&file(masters, 2)).await;
        assert!(cluster.secrets() == before, "{masters} masters have other secrets");
    }
}

#[tokio::test(start_paused = true)]
async fn no_passwords_are_made_while_the_master_that_has_them_does_not_answer() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(1, 1)).await;
    let before = cluster.secrets();
    cluster.power_off_masters(1).await;
    cluster.nodes.unreachable.lock().expect("no panic").insert("master-1".to_owned());
    let unfinished = cluster.apply_over(cluster.client(), &file(1, 2)).await.expect_err("no master answers");
    let failures = unfinished.failures.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n");
    assert!(failures.contains("master-1") && failures.contains("SSH"), "{failures}");
    assert!(!cluster.nodes.change_counts().contains_key("agent-2"));
    cluster.nodes.unreachable.lock().expect("no panic").clear();
    cluster.apply(&file(1, 2)).await;
    assert!(cluster.secrets() == before, "the master has other secrets");
}
