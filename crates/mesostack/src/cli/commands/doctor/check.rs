//! Results of the checks. Pure functions judge what was found.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use jiff::{SignedDuration, Timestamp};
use mesostack_cluster::{Obstacle, Validation};
use mesostack_messages::first_few;
use serde::Serialize;

use crate::cli::commands::init::is_private;

/// Difference of the clocks that is worth a warning.
const NOTABLE_DIFFERENCE: SignedDuration = SignedDuration::from_secs(30);
/// Difference of the clocks that lets signatures expire early: they are valid for ten minutes.
const DANGEROUS_DIFFERENCE: SignedDuration = SignedDuration::from_mins(5);

/// Name of the check whether `mesostack plan` succeeds.
pub(super) const PLAN: &str = "cluster";

/// Maximum number of names in a message.
const MAX_LISTED: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Rating {
    Ok,
    /// Something to know that prevents nothing.
    Warning,
    Failed,
    /// Impossible after another failure, or unknown.
    NotChecked,
}

impl Rating {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Warning => "warning",
            Self::Failed => "FAILED",
            Self::NotChecked => "-",
        }
    }
}

/// A check and its result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Check {
    pub(super) name: &'static str,
    pub(super) outcome: Rating,
    pub(super) message: String,
    /// Next step for the user.
    pub(super) cure: Option<String>,
}

impl Check {
    pub(super) fn ok(name: &'static str, message: impl Into<String>) -> Self {
        Self { name, outcome: Rating::Ok, message: message.into(), cure: None }
    }

    pub(super) fn not_checked(name: &'static str, message: impl Into<String>) -> Self {
        Self { name, outcome: Rating::NotChecked, message: message.into(), cure: None }
    }

    pub(super) fn warning(name: &'static str, message: impl Into<String>, cure: impl Into<String>) -> Self {
        Self { name, outcome: Rating::Warning, message: message.into(), cure: Some(cure.into()) }
    }

    pub(super) fn failed(name: &'static str, message: impl Into<String>, cure: impl Into<String>) -> Self {
        Self { name, outcome: Rating::Failed, message: message.into(), cure: Some(cure.into()) }
    }
}

/// Returns how far the clock that showed `asked` and `answered` is ahead of the server's. The server read its time in between.
pub(super) fn ahead_by(asked: Timestamp, answered: Timestamp, server: Timestamp) -> SignedDuration {
    if asked > server {
        asked.duration_since(server)
    } else if answered < server {
        answered.duration_since(server)
    } else {
        SignedDuration::ZERO
    }
}

/// Judges how far this machine's clock is ahead of the server's.
pub(super) fn clock(ahead: SignedDuration) -> Check {
    const NAME: &str = "clock";
    let difference = ahead.abs();
    if difference < NOTABLE_DIFFERENCE {
        return Check::ok(NAME, "agrees with the server's");
    }
    let direction = if ahead.is_negative() { "behind" } else { "ahead of" };
    let message = format!("{} s {direction} the server's", difference.as_secs());
    let cure =
        "set it: `timedatectl set-ntp true`, or ask the cloud's administrator if the server's clock is wrong";
    if difference < DANGEROUS_DIFFERENCE {
        Check::warning(NAME, message, cure)
    } else {
        Check::failed(
            NAME,
            format!("{message}, so signed calls and the lease expire at the wrong time"),
            cure,
        )
    }
}

/// Source of this machine's address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Seen {
    /// A master sees it.
    ByMaster,
    /// The network interface. Behind NAT, the cluster sees another one.
    Here,
}

/// Judges whether `access.allow` has the address of this machine.
pub(super) fn own_address(address: Ipv4Addr, seen: Seen, allow: &[Ipv4Net]) -> Check {
    const NAME: &str = "access.allow";
    if allow.iter().any(|range| range.contains(&address)) {
        return Check::ok(NAME, format!("has the address of this machine, {address}"));
    }
    if seen == Seen::Here && (is_private(address) || address.is_loopback()) {
        let message =
            format!("this machine has the private address {address}; the cluster may see another address");
        return Check::warning(
            NAME,
            message,
            "check that `access.allow` includes the public address of your network",
        );
    }
    let message = format!(
        "this machine has the address {address}, which is not in `access.allow`: `apply` would lock you out"
    );
    Check::failed(NAME, message, format!("add \"{address}\" to `access.allow`"))
}

/// Judges what the file names and what the account may use, by topic.
pub(super) fn names(validation: &Validation) -> Vec<Check> {
    const TOPICS: [(&str, &str); 7] = [
        ("zone", "exists"),
        ("offerings", "exist"),
        ("templates", "exist"),
        ("key pair", "fits the private key, or can be registered"),
        ("network", "nothing in it keeps the allowed networks from the cluster's ports"),
        ("limits", "suffice for the cluster"),
        (PLAN, "nothing in the cloud prevents a plan"),
    ];
    let check = |(topic, fine): (&'static str, &str)| {
        let of_topic = |problem: &&Obstacle| self::topic(problem) == topic;
        let problems = validation.problems.iter().filter(of_topic).collect::<Vec<_>>();
        // Only an image build needs the other keys of [image].
        let stops_plan =
            |problem: &Obstacle| !problem.path.starts_with("image.") || problem.path == "image.name";
        if problems.is_empty() && topic == PLAN && validation.problems.iter().any(stops_plan) {
            return Check::not_checked(topic, "the failed checks above come first");
        }
        let is_unusable =
            |problem: &Obstacle| ["cloud.zone", "network.name"].contains(&problem.path.as_str());
        if problems.is_empty() && topic == "network" && validation.problems.iter().any(is_unusable) {
            return Check::not_checked(topic, "needs a network that the cluster can use");
        }
        let mut hazards = validation.observed.hazards.iter();
        if problems.is_empty()
            && let Some((_, hazard)) =
                hazards.find(|(key, hazard)| self::topic(&hazard.obstacle(key)) == topic)
        {
            return Check::warning(topic, hazard.to_string(), hazard.help());
        }
        judge(topic, fine, &problems)
    };
    TOPICS.into_iter().map(check).collect()
}

/// Judges the obstacles of a plan for which the nodes were asked too.
pub(super) fn plan(obstacles: &[Obstacle]) -> Check {
    judge(PLAN, "nothing prevents a plan", &obstacles.iter().collect::<Vec<_>>())
}

/// Returns a check that fails with the problems. Without problems, its message is `fine`.
fn judge(name: &'static str, fine: &str, problems: &[&Obstacle]) -> Check {
    if problems.is_empty() {
        return Check::ok(name, fine);
    }
    let messages = problems.iter().map(|problem| format!("`{}`: {}", problem.path, problem.message));
    let mut cures = problems.iter().filter_map(|problem| problem.help.clone()).collect::<Vec<_>>();
    cures.dedup();
    Check::failed(name, messages.collect::<Vec<_>>().join("; "), cures.join("; "))
}

fn topic(problem: &Obstacle) -> &'static str {
    match problem.path.as_str() {
        _ if problem.is_limit => "limits",
        "cloud.zone" => "zone",
        path if path.ends_with("offering") => "offerings",
        "image.name" | "image.base" => "templates",
        "access.key_pair" | "access.private_key" | "access.operators" => "key pair",
        "access.allow" | "ingress.allow" | "access.first_master_port" | "access.first_agent_port" => {
            "network"
        }
        _ => PLAN,
    }
}

/// Joins the first names.
pub(super) fn listed(names: &[String]) -> String {
    first_few(names, MAX_LISTED)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_is_wrong_by_minutes_fails() {
        for (seconds, outcome) in [
            (0, Rating::Ok),
            (-29, Rating::Ok),
            (45, Rating::Warning),
            (-299, Rating::Warning),
            (300, Rating::Failed),
        ] {
            assert_eq!(clock(SignedDuration::from_secs(seconds)).outcome, outcome, "{seconds}");
        }
        assert!(clock(SignedDuration::from_secs(-400)).message.starts_with("400 s behind"));
        let at = |second| Timestamp::from_second(second).unwrap();
        let ahead = |server| ahead_by(at(100), at(110), at(server)).as_secs();
        assert_eq!([60, 100, 105, 110, 150].map(ahead), [40, 0, 0, 0, -40]);
    }

    #[test]
    fn an_address_behind_nat_is_unknown_until_a_master_sees_it() {
        let allow = ["203.0.113.0/24".parse().unwrap()];
        for (address, seen, outcome) in [
            ("203.0.113.9", Seen::Here, Rating::Ok),
            ("198.51.100.1", Seen::Here, Rating::Failed),
            ("192.168.1.5", Seen::Here, Rating::Warning),
            ("100.64.0.1", Seen::Here, Rating::Warning),
            ("192.168.1.5", Seen::ByMaster, Rating::Failed),
        ] {
            assert_eq!(own_address(address.parse().unwrap(), seen, &allow).outcome, outcome, "{address}");
        }
    }

    #[test]
    fn problems_are_sorted_by_topic() {
        let problem = |path: &str, is_limit| Obstacle {
            path: path.to_owned(),
            message: "no".to_owned(),
            help: Some("yes".to_owned()),
            is_limit,
        };
        let problems =
            vec![problem("cloud.zone", false), problem("cluster.agents", true), problem("image.base", false)];
        let checks = names(&Validation { problems, ..Validation::default() });
        let failed = checks.iter().filter(|check| check.outcome == Rating::Failed).map(|check| check.name);
        assert_eq!(failed.collect::<Vec<_>>(), ["zone", "templates", "limits"]);
        assert_eq!(checks.last().map(|check| (check.name, check.outcome)), Some((PLAN, Rating::NotChecked)));
        for (path, row) in [
            ("access.key_pair", "key pair"),
            ("access.allow", "network"),
            ("access.first_agent_port", "network"),
            ("access.bootstrap", PLAN),
        ] {
            assert_eq!(topic(&problem(path, false)), row);
        }
        // Only the nodes know that Marathon has another user.
        assert_eq!(plan(&[problem("tasks.user", false)]), Check::failed(PLAN, "`tasks.user`: no", "yes"));
    }
}
