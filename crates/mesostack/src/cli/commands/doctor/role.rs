//! The judgement of the commands that the user's roles allow.

use std::collections::BTreeSet;

use cloudstack::{
    Command,
    resource::{
        ListAccounts, ListAsyncJobs, ListCapabilities, ListNetworkOfferings, ListZones, QueryAsyncJobResult,
    },
};
use mesostack_image::permissions;

use super::check::{Check, Rating, listed};

/// Name of the check.
pub(super) const PERMISSIONS: &str = "permissions";

/// The commands that name neither a project nor a resource of one. A role in a project does not apply to them.
const OUTSIDE_OF_PROJECTS: [&str; 6] = [
    ListAccounts::NAME,
    ListAsyncJobs::NAME,
    ListCapabilities::NAME,
    ListNetworkOfferings::NAME,
    ListZones::NAME,
    QueryAsyncJobResult::NAME,
];

/// The kind of the cluster's network, which decides the commands that it needs.
#[derive(Clone, Copy, Debug)]
pub(super) enum Place {
    Isolated,
    Vpc,
    Shared,
}

/// A feature that not every cluster uses.
struct Feature {
    commands: &'static [&'static str],
    purpose: &'static str,
}

impl Place {
    /// Lists the commands without which no cluster works here.
    fn commands(self) -> Vec<&'static str> {
        match self {
            Self::Isolated => [permissions::CLUSTER, permissions::ROUTER].concat(),
            Self::Vpc => [permissions::CLUSTER, permissions::ROUTER, permissions::VPC].concat(),
            Self::Shared => [permissions::CLUSTER, permissions::SHARED_NETWORK].concat(),
        }
    }

    fn features(self) -> Vec<Feature> {
        let mut features = vec![
            Feature { commands: permissions::IMAGE, purpose: "build images" },
            Feature { commands: permissions::DATA_DISKS, purpose: "use data disks" },
            Feature { commands: permissions::SNAPSHOTS, purpose: "take snapshots" },
        ];
        if matches!(self, Self::Isolated | Self::Vpc) {
            features.push(Feature {
                commands: permissions::GIVEN_ADDRESS,
                purpose: "keep a given public address",
            });
        }
        features
    }

    /// Lists the commands of a cluster with all features.
    fn all_commands(self) -> Vec<&'static str> {
        let of_features = self.features().into_iter().flat_map(|feature| feature.commands).copied();
        self.commands().into_iter().chain(of_features).collect()
    }
}

/// Judges the commands that the role of the account allows.
pub(super) fn of_account(place: Place, allowed: &BTreeSet<String>) -> Check {
    let cure = "ask an administrator to allow these commands for the role of your account";
    missing_commands(place, allowed, "the role", cure).unwrap_or_else(|| {
        Check::ok(PERMISSIONS, format!("the role allows all {} commands", place.all_commands().len()))
    })
}

/// The user's rights in a project.
#[derive(Debug)]
pub(super) enum InProject {
    /// The commands that the cloud lists as allowed.
    Allowed(BTreeSet<String>),
    Suspended,
    /// The reason why the rights could not be read.
    Unknown(String),
}

/// Judges the commands that the role of the account allows, and the rights in the project. Returns the worse result.
pub(super) fn in_project(
    place: Place,
    allowed: &BTreeSet<String>,
    project: &str,
    rights: InProject,
) -> Check {
    let role = format!("the role in the project {project}");
    let count = place.all_commands().len();
    let of_project = match rights {
        InProject::Allowed(mut commands) => {
            commands.extend(OUTSIDE_OF_PROJECTS.map(str::to_owned));
            let cure = "ask the project's administrator to allow these commands for your role in the project";
            let fine = format!("the cloud lists all {count} commands as allowed in the project {project}");
            missing_commands(place, &commands, &role, cure).unwrap_or_else(|| Check::ok(PERMISSIONS, fine))
        }
        InProject::Suspended => Check::failed(
            PERMISSIONS,
            format!("the project {project} is suspended, so nothing can be created in it"),
            "ask the project's administrator to activate the project",
        ),
        InProject::Unknown(cause) => Check::not_checked(
            PERMISSIONS,
            format!("the role of the account allows all {count} commands, but {role} is not known: {cause}"),
        ),
    };
    let of_account = of_account(place, allowed);
    match (of_account.outcome, of_project.outcome) {
        (Rating::Ok, _) | (Rating::Warning, Rating::Failed) => of_project,
        _ => of_account,
    }
}

/// Reports the commands that a role lacks for every cluster, or else for the first feature.
fn missing_commands(place: Place, allowed: &BTreeSet<String>, role: &str, cure: &str) -> Option<Check> {
    let missing = |needed: &[&str]| {
        let missing = needed.iter().filter(|command| !allowed.contains(**command));
        let missing = missing.map(|command| (*command).to_owned()).collect::<Vec<_>>();
        (!missing.is_empty()).then(|| listed(&missing))
    };
    if let Some(commands) = missing(&place.commands()) {
        return Some(Check::failed(PERMISSIONS, format!("{role} lacks {commands}"), cure));
    }
    place.features().into_iter().find_map(|Feature { commands, purpose }| {
        let commands = missing(commands)?;
        Some(Check::warning(PERMISSIONS, format!("{role} cannot {purpose}: it lacks {commands}"), cure))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn without(place: Place, missing: &[&str]) -> BTreeSet<String> {
        place.all_commands().into_iter().filter(|name| !missing.contains(name)).map(str::to_owned).collect()
    }

    #[test]
    fn missing_permissions_are_named() {
        let check = |missing: &str| of_account(Place::Isolated, &without(Place::Isolated, &[missing]));
        assert_eq!(check("").outcome, Rating::Ok);
        assert_eq!(check("reserveIpAddress").outcome, Rating::Warning);
        assert_eq!(check("createTemplate").outcome, Rating::Warning);
        assert_eq!(check("attachVolume").message, "the role cannot use data disks: it lacks attachVolume");
        let failed = check("deployVirtualMachine");
        assert_eq!(
            (failed.outcome, failed.message.as_str()),
            (Rating::Failed, "the role lacks deployVirtualMachine")
        );
    }

    #[test]
    fn a_role_is_judged_by_the_kind_of_the_network() {
        use Rating::{Failed, Ok};
        let places = [Place::Isolated, Place::Vpc, Place::Shared];
        let outcomes = |made_for| places.map(|place| of_account(place, &without(made_for, &[])).outcome);
        assert_eq!(places.map(outcomes), [[Ok, Failed, Failed], [Ok, Ok, Failed], [Failed, Failed, Ok]]);
    }

    #[test]
    fn the_worse_of_the_roles_of_the_account_and_in_the_project_counts() {
        for (of_account, of_project, outcome, start) in [
            ("", "listZones", Rating::Ok, "the cloud lists all"),
            ("", "createTemplate", Rating::Warning, "the role in the project lab cannot build images"),
            ("createTemplate", "", Rating::Warning, "the role cannot build images"),
            ("createTemplate", "createTags", Rating::Failed, "the role in the project lab lacks createTags"),
            ("createTags", "", Rating::Failed, "the role lacks createTags"),
        ] {
            let rights = InProject::Allowed(without(Place::Isolated, &[of_account, of_project]));
            let check = in_project(Place::Isolated, &without(Place::Isolated, &[of_account]), "lab", rights);
            assert!(check.outcome == outcome && check.message.starts_with(start), "{check:?}");
        }
    }
}
