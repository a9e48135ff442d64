//! The sections `[teams.NAME]`: the limits of a top-level group of applications.

mod checks;
mod clients;
mod labels;
mod reading;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    ops::RangeInclusive,
};

use serde::{Deserialize, Serialize};

pub use self::labels::{LABELLED_PORTS, LABELS, TeamLabels, choose_labels};
pub(super) use self::{checks::check, clients::read as read_clients, reading::read};
use super::Spec;

/// The ports that Linux gives to a program that asks for any port, as the executors and schedulers of other frameworks do.
pub const EPHEMERAL_PORTS: RangeInclusive<u16> = 32_768..=60_999;

/// Marathon's range of service ports, at which the routes of internal groups listen.
pub const SERVICE_PORTS: RangeInclusive<u16> = 10_000..=20_000;

/// The limits of the group of applications `/NAME`. Nodes have this type as JSON: see `teams.py`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct Team {
    /// Name of the group, and of its role in Mesos.
    pub name: String,
    /// Users of the group's tasks. The first one is the default. Never empty.
    pub users: Vec<TeamUser>,
    /// Host names at the ingress, in lower case. `*.example.org` stands for all names below example.org.
    pub hosts: BTreeSet<String>,
    /// Ports at the ingress.
    pub ports: BTreeSet<u16>,
    share: BTreeMap<Resource, Amount>,
    /// The ids outside of the group to which `[clients]` lets the team connect.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    reaches: BTreeSet<String>,
    /// The ids in the group to which `[clients]` lets clients outside of teams connect.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    open_to_others: BTreeSet<String>,
}

/// A user of a team's tasks.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct TeamUser {
    pub name: String,
    pub id: u32,
}

/// A resource of a share, with its name in Mesos.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
enum Resource {
    Cpus,
    Mem,
    Disk,
}

/// An amount in thousandths, which is the precision of Mesos.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(from = "f64", into = "f64")]
struct Amount(u64);

impl Resource {
    fn key(self) -> &'static str {
        match self {
            Self::Cpus => "cpus",
            Self::Mem => "memory_mb",
            Self::Disk => "disk_mb",
        }
    }
}

impl From<f64> for Amount {
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the file's amounts are in range"
    )]
    fn from(amount: f64) -> Self {
        Self((amount * 1000.0).round() as u64)
    }
}

impl From<Amount> for f64 {
    #[expect(clippy::cast_precision_loss, reason = "the file's amounts are in range")]
    fn from(Amount(thousandths): Amount) -> Self {
        thousandths as Self / 1000.0
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f64::from(*self).fmt(f)
    }
}

impl Team {
    /// Returns true if the team has a host name, or all names that a pattern such as `*.example.org` stands for.
    fn has_host(&self, host: &str) -> bool {
        self.hosts.iter().any(|own| own.strip_prefix('*').map_or(own == host, |end| host.ends_with(end)))
    }

    /// Lists what this team may have beyond its `earlier` limits.
    fn beyond(&self, earlier: &Self) -> Vec<String> {
        let is_new = |user: &&TeamUser| !earlier.users.contains(user);
        let users = self.users.iter().filter(is_new).map(|user| format!("the user {}", user.name));
        let hosts = self.hosts.iter().filter(|host| !earlier.has_host(host));
        let ports = self.ports.difference(&earlier.ports).map(|port| format!("the port {port}"));
        let amounts = earlier.share.iter().filter_map(|(resource, limit)| match self.share.get(resource) {
            None => Some(format!("any {} instead of {limit}", resource.key())),
            Some(new) => (new > limit).then(|| format!("{} = {new} instead of {limit}", resource.key())),
        });
        let reached = new_ids(&self.reaches, &earlier.reaches).map(|id| format!("connections to {id}"));
        let opened = new_ids(&self.open_to_others, &earlier.open_to_others);
        let opened = opened.map(|id| format!("clients outside of teams at {id}"));
        let hosts = hosts.map(|host| format!("the host name {host}"));
        users.chain(hosts).chain(ports).chain(amounts).chain(reached).chain(opened).collect()
    }
}

/// Lists the ids that are neither among the `earlier` ids nor in one of their groups.
fn new_ids<'a>(ids: &'a BTreeSet<String>, earlier: &BTreeSet<String>) -> impl Iterator<Item = &'a String> {
    ids.iter().filter(|id| !earlier.iter().any(|group| format!("{id}/").starts_with(&format!("{group}/"))))
}

/// Describes each team whose `wanted` limits are looser than its `applied` ones.
pub fn looser_limits(applied: &[Team], wanted: &[Team]) -> Vec<String> {
    let mut looser = Vec::new();
    for earlier in applied {
        let name = &earlier.name;
        let Some(team) = wanted.iter().find(|team| team.name == *name) else {
            looser.push(format!("/{name} loses all limits, so its logins can become root"));
            continue;
        };
        let more = team.beyond(earlier);
        if !more.is_empty() {
            looser.push(format!("/{name} may also have {}", more.join(", ")));
        }
        for user in earlier.users.iter().filter(|user| !team.users.contains(user)) {
            looser.push(format!("/{name} loses the user {}, whose tasks are then not confined", user.name));
        }
    }
    for team in wanted.iter().filter(|team| applied.iter().all(|earlier| earlier.name != team.name)) {
        // A group without limits has reached everything but the teams.
        let is_of_team = |id: &&String| applied.iter().any(|other| id.split('/').nth(1) == Some(&other.name));
        let reached = team.reaches.iter().filter(is_of_team);
        looser.extend(reached.map(|id| format!("/{} may also have connections to {id}", team.name)));
    }
    looser
}

/// Replaces the teams, and adds their users to those of the agents.
pub fn set_teams(spec: &mut Spec, teams: Vec<Team>) {
    if let Some(tasks) = &mut spec.tasks {
        tasks
            .users
            .extend(teams.iter().flat_map(|team| &team.users).map(|user| (user.name.clone(), user.id)));
    }
    spec.team_labels = choose_labels(&teams, &spec.team_labels);
    spec.has_had_teams = !teams.is_empty();
    spec.teams = teams;
}
