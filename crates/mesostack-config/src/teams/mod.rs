//! The sections `[teams.NAME]`: the limits of a top-level group of applications.

mod checks;
mod reading;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    ops::RangeInclusive,
};

use serde::{Deserialize, Serialize};

pub(super) use self::{checks::check, reading::read};
use super::Spec;

/// The ports that Linux gives to a program that asks for any port, as the executors and schedulers of other frameworks do.
pub const EPHEMERAL_PORTS: RangeInclusive<u16> = 32_768..=60_999;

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
        users.chain(hosts.map(|host| format!("the host name {host}"))).chain(ports).chain(amounts).collect()
    }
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
    looser
}

/// Replaces the teams, and adds their users to those of the agents.
pub fn set_teams(spec: &mut Spec, teams: Vec<Team>) {
    if let Some(tasks) = &mut spec.tasks {
        tasks
            .users
            .extend(teams.iter().flat_map(|team| &team.users).map(|user| (user.name.clone(), user.id)));
    }
    spec.teams = teams;
}
