//! The question whether a named login can become root on the agents.

use std::fmt;

use crate::{
    actions::teams::{applied::AppliedTeams, review::Finding},
    protection::{LoginGroup, LoginKind, Protection},
};

/// The way in which a login can become root.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RootAccess {
    /// The login may start any task.
    ByKind,
    /// The group with this name has no limits.
    NoLimits(String),
    /// Nodes that do not answer, or lack the team's newest limits.
    NodesBehind(Vec<String>),
    /// The masters take frameworks without a login.
    OpenMasters,
    /// Applications of the team that were deployed before its limits, so their images and downloads are not confined.
    EarlierApplications(Vec<String>),
    /// Marathon does not answer, so such applications are not known.
    NotReviewed,
}

impl RootAccess {
    /// Returns the team whose limits would hold for a login for deployments. Returns `None` for the group `/`.
    pub fn team_of(group: &LoginGroup) -> Option<String> {
        group.to_string().split('/').nth(1).filter(|name| !name.is_empty()).map(str::to_owned)
    }

    /// Returns `None` for a login that cannot become root. `nodes` has the answer of each node that has a machine.
    pub fn of(
        kind: LoginKind,
        group: Option<&LoginGroup>,
        protection: Protection,
        nodes: &[(String, Option<AppliedTeams>)],
    ) -> Option<Self> {
        let name = match (kind, group.and_then(Self::team_of)) {
            (LoginKind::ReadOnly, _) => return None,
            (LoginKind::Deploy, Some(name)) => name,
            _ => return Some(Self::ByKind),
        };
        let limits = |answer: &AppliedTeams| answer.teams.iter().find(|team| team.name == name).cloned();
        let answers = nodes.iter().filter_map(|(_, answer)| answer.as_ref());
        let Some(newest) = answers.max_by_key(|answer| answer.written_at).and_then(limits) else {
            return Some(Self::NoLimits(name));
        };
        let has_newest =
            |answer: &AppliedTeams| answer.is_complete && limits(answer).as_ref() == Some(&newest);
        let behind = nodes.iter().filter(|(_, answer)| !answer.as_ref().is_some_and(has_newest));
        let behind = behind.map(|(node, _)| node.clone()).collect::<Vec<_>>();
        if !(protection.frameworks && protection.required.firewall) {
            Some(Self::OpenMasters)
        } else if behind.is_empty() {
            None
        } else {
            Some(Self::NodesBehind(behind))
        }
    }

    /// Returns the way that the present applications leave to a team whose limits all nodes have.
    pub fn through_applications(name: &str, findings: Option<&[Finding]>) -> Option<Self> {
        let Some(findings) = findings else { return Some(Self::NotReviewed) };
        let earlier = findings.iter().filter_map(|finding| match finding {
            Finding::NotConfined { team, id } if team == name => Some(id.clone()),
            _ => None,
        });
        let earlier = earlier.collect::<Vec<_>>();
        (!earlier.is_empty()).then_some(Self::EarlierApplications(earlier))
    }
}

impl fmt::Display for RootAccess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ByKind => f.write_str("it may start any task"),
            Self::NoLimits(name) => {
                write!(f, "the group /{name} has no limits; add [teams.{name}] to mesostack.toml, and run `mesostack apply`")
            }
            Self::NodesBehind(nodes) => write!(
                f,
                "its limits are not known to hold on {}; `mesostack apply` gives them to all nodes",
                nodes.join(", ")
            ),
            Self::EarlierApplications(ids) => write!(
                f,
                "it may control the images and downloads of {}, which are not confined yet; deploy them again",
                ids.join(", ")
            ),
            Self::NotReviewed => f.write_str(
                "Marathon does not answer, so the team's applications could not be checked; `mesostack status` shows why",
            ),
            Self::OpenMasters => f.write_str(
                "every task can register a framework, since this cluster was not created with its present protection; \
                 `mesostack restore --apps-only` brings the applications to a new cluster",
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use mesostack_config::Measures;
    use serde_json::json;

    use super::*;

    fn applied(cpus: f64, written_at: u64) -> Option<AppliedTeams> {
        let teams =
            json!([{ "name": "shop", "users": [], "hosts": [], "ports": [], "share": { "cpus": cpus } }]);
        Some(AppliedTeams::complete(serde_json::from_value(teams).unwrap(), written_at))
    }

    #[test]
    fn a_login_is_confined_only_when_every_node_has_its_newest_limits() {
        let protection = Protection::of_new_cluster(Measures::ALL);
        let access = |group: &str, protection, of_agent| {
            let nodes = [("master-1".to_owned(), applied(1.0, 20)), ("agent-1".to_owned(), of_agent)];
            RootAccess::of(LoginKind::Deploy, Some(&group.parse().unwrap()), protection, &nodes)
        };
        assert_eq!(access("/shop/staging", protection, applied(1.0, 10)), None);
        let unfinished = applied(1.0, 10).map(|answer| AppliedTeams { is_complete: false, ..answer });
        for of_agent in [None, Some(AppliedTeams::default()), applied(2.0, 10), unfinished] {
            assert_eq!(
                access("/shop", protection, of_agent),
                Some(RootAccess::NodesBehind(vec!["agent-1".to_owned()]))
            );
        }
        assert_eq!(
            access("/bank", protection, applied(1.0, 10)),
            Some(RootAccess::NoLimits("bank".to_owned()))
        );
        assert_eq!(access("/", protection, applied(1.0, 10)), Some(RootAccess::ByKind));
        let secured_later = Protection { frameworks: false, ..protection };
        assert_eq!(access("/shop", secured_later, applied(1.0, 10)), Some(RootAccess::OpenMasters));
        let by_kind = LoginKind::ALL.map(|kind| RootAccess::of(kind, None, protection, &[]).is_some());
        assert_eq!(by_kind, [true, false, true]);
    }

    #[test]
    fn a_login_is_not_confined_while_its_team_has_an_application_of_another_user() {
        let findings = [
            Finding::NotConfined { team: "shop".to_owned(), id: "/shop/web".to_owned() },
            Finding::NotCounted { team: "bank".to_owned(), id: "/bank/web".to_owned() },
        ];
        let earlier = RootAccess::EarlierApplications(vec!["/shop/web".to_owned()]);
        assert_eq!(RootAccess::through_applications("shop", Some(&findings)), Some(earlier));
        assert_eq!(RootAccess::through_applications("bank", Some(&findings)), None);
        assert_eq!(RootAccess::through_applications("bank", None), Some(RootAccess::NotReviewed));
    }
}
