//! Leftovers of builds: finds them by name and removes them. A failed build cleans up with the same code as a
//! later `image gc`.

mod removal;

use std::{collections::BTreeMap, net::Ipv4Addr, time::Duration};

use cloudstack::{
    Client, Id,
    resource::{ListNetworks, ListSecurityGroups, ListTemplates, ListVirtualMachines, TemplateFilter},
};
use jiff::{SignedDuration, Timestamp};
use mesostack_cluster::{ResourceRef, networks::shared, resource_ref};
use serde::Serialize;

pub(super) use self::removal::{Deletion, close_ports, delete_security_group, destroy_machine};
pub use self::removal::{RemovalOutcome, remove};
use super::{
    build::{BuildId, Purpose},
    error::{Error, Result},
};

/// Largest difference to expect between the server's clock and ours. A running build must not count as
/// abandoned.
const MAX_CLOCK_DIFFERENCE: SignedDuration = SignedDuration::from_mins(10);
/// Assumed time limit of a build whose own limit is unknown.
const UNKNOWN_LIFETIME: Duration = Duration::from_secs(4 * 3600);

/// The text before the time in the description of a security group.
const SINCE: &str = ", since ";

/// Resources in the cloud that one build has left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Leftovers {
    pub build: BuildId,
    /// Person and host that ran the build, `user@host`, if known.
    pub holder: Option<String>,
    /// Creation time of the oldest resource, by the server's clock.
    pub since: Option<Timestamp>,
    /// Time limit of the build, counted from `since`.
    pub lifetime: Duration,
    /// Zone of the resources. `None` if the cloud does not report it.
    #[serde(skip)]
    pub zone: Option<ResourceRef>,
    pub things: Vec<LeftoverResource>,
}

/// A resource that a build has left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LeftoverResource {
    pub kind: Kind,
    pub id: Id,
    pub name: String,
    /// First of the two ports that were opened for it on a shared address.
    #[serde(skip)]
    opened: Option<(Ipv4Addr, u16)>,
}

/// Kind of a temporary resource, in the order of removal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Build machine or test machine.
    Machine,
    /// Unfinished template.
    Template,
    /// Temporary network with its address and rules.
    Network,
    /// Temporary security group in a shared network.
    SecurityGroup,
}

impl Leftovers {
    /// Returns true if these resources are in the zone with this name or id.
    pub fn is_in(&self, zone: &str) -> bool {
        self.zone.as_ref().is_none_or(|its| its.matches(zone))
    }

    /// Time, by the server's clock, after which the build cannot be running any more. It is the end of the
    /// build's time limit plus the largest clock difference. `None` if the cloud does not report the age.
    pub fn expires_at(&self) -> Option<Timestamp> {
        let lifetime = SignedDuration::try_from(self.lifetime).unwrap_or(SignedDuration::MAX);
        let longest = lifetime.checked_add(MAX_CLOCK_DIFFERENCE).unwrap_or(SignedDuration::MAX);
        self.since.map(|since| since.checked_add(longest).unwrap_or(Timestamp::MAX))
    }

    /// Returns true if the build cannot be running any more at `now`. Resources of unknown age never expire.
    pub fn has_expired(&self, now: Timestamp) -> bool {
        self.expires_at().is_some_and(|dead_by| now > dead_by)
    }
}

impl std::fmt::Display for LeftoverResource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let kind = match self.kind {
            Kind::Machine => "machine",
            Kind::Template => "template",
            Kind::Network => "network",
            Kind::SecurityGroup => "security group",
        };
        write!(f, "{kind} {} ({})", self.name, self.id)
    }
}

/// Finds the leftovers of all builds. Makes three calls, and one more if the account sees a network with security groups.
///
/// # Errors
/// [`Error::Cloud`] if a call fails.
pub async fn find(client: &Client) -> Result<Vec<Leftovers>> {
    let machines = ListVirtualMachines::new();
    let templates = ListTemplates::new(TemplateFilter::OwnOnly);
    let networks = ListNetworks::new();
    let found = tokio::try_join!(client.list(&machines), client.list(&templates), client.list(&networks));
    let (machines, templates, networks) = found.map_err(Error::cloud("search for leftovers of builds"))?;
    let mut groups = Vec::new();
    if networks.iter().any(shared::has_security_groups) {
        groups = match client.list(&ListSecurityGroups::new().keyword(BuildId::PREFIX)).await {
            // A role without the command has made no group.
            Err(error) if error.is_forbidden() => Vec::new(),
            listed => listed.map_err(Error::cloud("search for security groups of builds"))?,
        };
    }
    let groups = groups.into_iter().map(|it| FoundResource {
        kind: Kind::SecurityGroup,
        id: it.id,
        name: it.name,
        created: it.description.as_ref().and_then(|text| text.rsplit_once(SINCE)?.1.parse().ok()),
        description: it.description.unwrap_or_default(),
        zone: resource_ref(&Id::default(), ""),
    });
    let machines = machines.into_iter().map(|it| FoundResource {
        kind: Kind::Machine,
        id: it.id,
        name: it.name,
        description: it.display_name,
        created: it.created,
        zone: resource_ref(&it.zone_id, &it.zone_name),
    });
    let templates = templates.into_iter().map(|it| FoundResource {
        kind: Kind::Template,
        id: it.id,
        name: it.name,
        description: it.display_text,
        created: it.created,
        zone: resource_ref(&it.zone_id, &it.zone_name),
    });
    let networks = networks.into_iter().map(|it| FoundResource {
        kind: Kind::Network,
        id: it.id,
        name: it.name,
        description: it.display_text,
        created: it.created,
        zone: resource_ref(&it.zone_id, &it.zone_name),
    });
    Ok(group(machines.chain(templates).chain(networks).chain(groups)))
}

/// Returns the description of a security group. It has the time, since CloudStack does not tell a group's age.
pub(super) fn description_with_time(purpose: &Purpose, now: Timestamp) -> String {
    format!("{purpose}{SINCE}{now:.0}")
}

/// Finds the leftovers in the zone with this name or id.
///
/// # Errors
/// Those of [`find`].
pub async fn find_in_zone(client: &Client, zone: &str) -> Result<Vec<Leftovers>> {
    let mut builds = find(client).await?;
    builds.retain(|left| left.is_in(zone));
    Ok(builds)
}

/// The decision of `image gc` about the leftovers of builds.
#[derive(Debug)]
pub struct Selection {
    pub to_remove: Vec<Leftovers>,
    /// Builds that stay because they may still be running.
    pub maybe_running: Vec<Leftovers>,
}

impl Selection {
    /// Selects the build that the user has `named`, whatever its age, or else all builds that have expired at `now`.
    pub fn of(mut builds: Vec<Leftovers>, named: Option<&BuildId>, now: Timestamp) -> Self {
        if let Some(named) = named {
            builds.retain(|left| left.build == *named);
            return Self { to_remove: builds, maybe_running: Vec::new() };
        }
        let (to_remove, maybe_running) = builds.into_iter().partition(|left| left.has_expired(now));
        Self { to_remove, maybe_running }
    }
}

/// A resource that may belong to a build.
#[derive(Clone, Debug)]
struct FoundResource {
    kind: Kind,
    id: Id,
    name: String,
    description: String,
    created: Option<Timestamp>,
    zone: ResourceRef,
}

fn group(things: impl Iterator<Item = FoundResource>) -> Vec<Leftovers> {
    let mut builds: BTreeMap<BuildId, Leftovers> = BTreeMap::new();
    for FoundResource { kind, id, name, description, created, zone } in things {
        let Some(build) = BuildId::from_name(&name) else { continue };
        let purpose = Purpose::parse(&description);
        let left = builds.entry(build.clone()).or_insert_with(|| Leftovers {
            build,
            holder: None,
            since: None,
            lifetime: UNKNOWN_LIFETIME,
            zone: None,
            things: Vec::new(),
        });
        left.zone = left.zone.take().or_else(|| Some(zone).filter(|zone| !zone.id.is_empty()));
        left.since = [left.since, created].into_iter().flatten().min();
        if let Some(purpose) = &purpose {
            left.holder = Some(purpose.holder.clone());
            left.lifetime = purpose.lifetime;
        }
        // A template in several zones is listed once for each.
        if !left.things.iter().any(|thing| thing.id == id) {
            left.things.push(LeftoverResource {
                kind,
                id,
                name,
                opened: purpose.and_then(|purpose| purpose.opened),
            });
        }
    }
    let mut builds: Vec<Leftovers> = builds.into_values().collect();
    for left in &mut builds {
        left.things.sort_by_key(|thing| thing.kind);
    }
    builds
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(kind: Kind, id: &str, name: &str) -> FoundResource {
        let description = "?".to_owned();
        let zone = resource_ref(&Id::from("z"), "here");
        FoundResource { kind, id: Id::from(id), name: name.to_owned(), description, created: None, zone }
    }

    fn left(since: &str, lifetime: u64) -> Leftovers {
        let purpose =
            Purpose { holder: "me@here".into(), lifetime: Duration::from_secs(lifetime), opened: None };
        let id = BuildId::random();
        let created = Some(since.parse().unwrap());
        let machine = FoundResource {
            created,
            description: purpose.to_string(),
            ..found(Kind::Machine, "m", &id.name())
        };
        group([found(Kind::Network, "n", &id.name()), machine].into_iter()).remove(0)
    }

    #[test]
    fn things_of_a_build_are_found_together_machines_first() {
        let left = left("2026-11-23T08:00:00Z", 3600);
        assert_eq!(
            left.things.iter().map(|thing| thing.kind).collect::<Vec<_>>(),
            [Kind::Machine, Kind::Network]
        );
        assert_eq!(left.holder.as_deref(), Some("me@here"));
    }

    #[test]
    fn a_build_expires_after_its_lifetime_and_the_clock_difference() {
        let left = left("2026-11-23T08:00:00Z", 3600);
        assert!(!left.has_expired("2026-11-23T09:09:00Z".parse().unwrap()));
        assert!(left.has_expired("2026-11-23T09:11:00Z".parse().unwrap()));
        assert!(!left.has_expired("2026-11-23T07:00:00Z".parse().unwrap()), "the server's clock is ahead");
    }

    #[test]
    fn a_build_of_unknown_age_does_not_expire() {
        let id = BuildId::random();
        let left = group([found(Kind::Network, "n", &id.name())].into_iter()).remove(0);
        assert!(!left.has_expired("2126-11-23T09:11:00Z".parse().unwrap()));
    }

    #[test]
    fn leftovers_are_matched_to_their_zone() {
        let left = left("2026-11-23T08:00:00Z", 3600);
        assert!(left.is_in("Here") && left.is_in("z") && !left.is_in("there"));
    }

    #[test]
    fn resources_with_other_names_are_ignored() {
        let others =
            ["mesos", "mesostack-build", "mesostack-build-me"].map(|name| found(Kind::Network, "x", name));
        assert_eq!(group(others.into_iter()), []);
    }
}
