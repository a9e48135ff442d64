//! Resources that the file names. A name that no resource or several resources have is reported, with what to write instead.

use cloudstack::{Id, resource::Template};
use mesostack_config::most_similar;
use mesostack_messages::first_few;

use super::{Obstacle, ResourceRef};

/// Maximum number of names that a message lists.
const MAX_LISTED_NAMES: usize = 12;
/// CloudStack's default architecture of templates.
const USUAL_ARCH: &str = "x86_64";

pub fn resource_ref(id: &Id, name: &str) -> ResourceRef {
    ResourceRef { id: id.clone(), name: name.to_owned() }
}

/// Finds the only resource with this id or name.
pub(crate) fn find_only(
    path: &str,
    kind: &str,
    wanted: &str,
    existing: &[ResourceRef],
) -> Result<ResourceRef, Obstacle> {
    if let Some(found) = existing.iter().find(|candidate| candidate.id == *wanted) {
        return Ok(found.clone());
    }
    let mut found = existing.iter().filter(|candidate| candidate.matches(wanted)).collect::<Vec<_>>();
    // A list can have a resource several times, such as once for each zone.
    found.sort_by(|one, other| one.id.cmp(&other.id));
    found.dedup_by(|one, other| one.id == other.id);
    match found[..] {
        [only] => Ok(only.clone()),
        [] => Err(NameObstacle::NotFound { path, kind, wanted, existing }.into()),
        _ => Err(ambiguous(path, kind, wanted, found.iter().map(|candidate| &candidate.id))),
    }
}

/// A resource that mesostack.toml names.
#[derive(Clone, Copy, Debug)]
pub struct NamedResource<'a> {
    /// The key in the file, such as `cloud.zone`.
    pub path: &'a str,
    /// The kind of the resource in messages.
    pub kind: &'a str,
    /// The id or the name.
    pub wanted: &'a str,
}

/// Finds the only resource with the wanted id or name, and refuses it if `problem` returns a reason.
pub fn find_suitable<'a, T>(
    named: NamedResource<'_>,
    candidates: impl Iterator<Item = &'a T> + Clone,
    reference: impl Fn(&T) -> ResourceRef,
    problem: impl Fn(&T) -> Option<String>,
) -> Result<&'a T, Obstacle> {
    let NamedResource { path, kind, wanted } = named;
    let id = find_only(path, kind, wanted, &candidates.clone().map(&reference).collect::<Vec<_>>())?.id;
    let found = candidates.clone().find(|candidate| reference(candidate).id == id);
    let why = found.and_then(&problem);
    if why.is_none()
        && let Some(resource) = found
    {
        return Ok(resource);
    }
    let suitable =
        candidates.filter(|candidate| problem(candidate).is_none()).map(&reference).collect::<Vec<_>>();
    Err(unsuitable(path, kind, wanted, &why.unwrap_or_default(), &suitable))
}

/// Finds the newest of several templates with this name: a template that is published again keeps its name.
///
/// Templates of other accounts or for other hypervisors are no newer versions. With them, the name is refused.
pub(crate) fn find_newest<'a>(
    path: &str,
    kind: &str,
    wanted: &str,
    templates: impl IntoIterator<Item = &'a Template>,
) -> Result<&'a Template, Obstacle> {
    let templates = templates.into_iter().collect::<Vec<_>>();
    if let Some(found) = templates.iter().find(|template| template.id == *wanted) {
        return Ok(found);
    }
    let is_wanted = |template: &&&Template| cloudstack::is_same_name(&template.name, wanted);
    let found = templates.iter().filter(is_wanted).copied().collect::<Vec<_>>();
    let Some(newest) = found.iter().max_by_key(|template| (template.created, &template.id)) else {
        let names = templates.iter().map(|template| resource_ref(&template.id, &template.name));
        return Err(
            NameObstacle::NotFound { path, kind, wanted, existing: &names.collect::<Vec<_>>() }.into()
        );
    };
    let origin = |template: &Template| {
        (template.account.clone(), template.domain_id.clone(), template.hypervisor.clone())
    };
    if found.iter().any(|template| origin(template) != origin(newest)) {
        return Err(ambiguous(path, kind, wanted, found.iter().map(|template| &template.id)));
    }
    Ok(newest)
}

/// Finds the base of an image. A template for another architecture than x86_64, CloudStack's default, is no newer version of a
/// template for x86_64.
pub fn find_base<'a>(
    wanted: &str,
    ready: impl Iterator<Item = &'a Template> + Clone,
) -> Result<&'a Template, Obstacle> {
    let find = |among: Vec<&'a Template>| find_newest("image.base", "ready template", wanted, among);
    let newest = find(ready.clone().collect())?;
    let usual = find(
        ready.filter(|template| template.arch.as_deref().is_none_or(|arch| arch == USUAL_ARCH)).collect(),
    );
    if let Ok(usual) = usual
        && usual.id != newest.id
        && let Some(arch) = &newest.arch
    {
        return Err(
            NameObstacle::OtherArchitecture { wanted, arch, newest: &newest.id, usual: &usual.id }.into()
        );
    }
    Ok(newest)
}

/// Reports a name that several resources have.
fn ambiguous<'a>(path: &str, kind: &str, wanted: &str, ids: impl Iterator<Item = &'a Id>) -> Obstacle {
    NameObstacle::Ambiguous { path, kind, wanted, ids: ids.map(Id::as_str).collect() }.into()
}

/// Reports a resource that exists but cannot be used, with the reason and the usable ones.
pub(crate) fn unsuitable(
    path: &str,
    kind: &str,
    wanted: &str,
    why: &str,
    suitable: &[ResourceRef],
) -> Obstacle {
    NameObstacle::Unsuitable { path, kind, wanted, why, suitable }.into()
}

fn unsuitable_help(kind: &str, suitable: &[ResourceRef]) -> String {
    match join_names(suitable) {
        None => format!("the cloud shows no usable {kind}"),
        Some(names) => format!("usable: {names}"),
    }
}

/// Names the most similar resource and the existing resources.
fn not_found_help(kind: &str, wanted: &str, existing: &[ResourceRef]) -> String {
    let there = match join_names(existing) {
        None => format!("the cloud shows no {kind}"),
        Some(names) => format!("the cloud has {names}"),
    };
    let names = existing.iter().map(|candidate| candidate.name.as_str()).collect::<Vec<_>>();
    match most_similar(wanted, &names) {
        Some(near) if names.iter().all(|name| *name == near) => format!("did you mean {near}?"),
        Some(near) => format!("did you mean {near}? {there}"),
        None => there,
    }
}

/// Joins the first names in alphabetical order; none if there are no resources.
fn join_names(candidates: &[ResourceRef]) -> Option<String> {
    let mut names = candidates.iter().map(|candidate| candidate.name.as_str()).collect::<Vec<_>>();
    names.sort_unstable();
    names.dedup();
    (!names.is_empty()).then(|| first_few(&names, MAX_LISTED_NAMES))
}

/// The reason why a name in the file leads to no usable resource.
#[derive(Debug, thiserror::Error)]
enum NameObstacle<'a> {
    #[error("there is no {kind} called {wanted}")]
    NotFound { path: &'a str, kind: &'a str, wanted: &'a str, existing: &'a [ResourceRef] },
    #[error("{} {kind}s are called {wanted}", .ids.len())]
    Ambiguous { path: &'a str, kind: &'a str, wanted: &'a str, ids: Vec<&'a str> },
    #[error("the {kind} {wanted} {why}")]
    Unsuitable { path: &'a str, kind: &'a str, wanted: &'a str, why: &'a str, suitable: &'a [ResourceRef] },
    #[error("the newest template called {wanted} is for {arch}, and an earlier template is for {USUAL_ARCH}")]
    OtherArchitecture { wanted: &'a str, arch: &'a str, newest: &'a Id, usual: &'a Id },
}

impl NameObstacle<'_> {
    fn key(&self) -> &str {
        match self {
            Self::NotFound { path, .. } | Self::Ambiguous { path, .. } | Self::Unsuitable { path, .. } => {
                path
            }
            Self::OtherArchitecture { .. } => "image.base",
        }
    }

    fn help(&self) -> String {
        match self {
            Self::NotFound { kind, wanted, existing, .. } => not_found_help(kind, wanted, existing),
            Self::Ambiguous { ids, .. } => format!("use an id instead: {}", ids.join(", ")),
            Self::Unsuitable { kind, suitable, .. } => unsuitable_help(kind, suitable),
            Self::OtherArchitecture { arch, newest, usual, .. } => format!(
                "use the id for the architecture of your packages: {usual} for {USUAL_ARCH}, or \
                 {newest} for {arch}"
            ),
        }
    }
}

impl From<NameObstacle<'_>> for Obstacle {
    fn from(obstacle: NameObstacle<'_>) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn find(wanted: &str) -> Result<String, Obstacle> {
        let candidates = [("1", "small"), ("2", "B\u{fc}ro"), ("3", "twice"), ("4", "Twice"), ("1", "small")];
        let candidates = candidates.map(|(id, name)| resource_ref(&id.into(), name));
        find_only("image.offering", "service offering", wanted, &candidates)
            .map(|candidate| candidate.id.to_string())
    }

    #[test]
    fn a_resource_is_found_by_its_id_or_by_its_name_in_any_form() {
        for (wanted, id) in [("2", "2"), ("SMALL", "1"), ("bu\u{308}ro", "2"), ("4", "4")] {
            assert_eq!(find(wanted).as_deref(), Ok(id), "{wanted}");
        }
    }

    #[test]
    fn a_name_of_several_resources_is_refused_with_their_ids() {
        let obstacle = find("twice").unwrap_err();
        assert_eq!(obstacle.message, "2 service offerings are called twice");
        assert_eq!(obstacle.help.as_deref(), Some("use an id instead: 3, 4"));
    }

    #[test]
    fn a_template_of_another_account_is_no_newer_version() {
        let template = |id: &str, account: &str, day: u8| {
            let created = format!("2026-01-0{day}T00:00:00+0000");
            let template = json!({ "id": id, "name": "Debian 12", "account": account, "created": created });
            serde_json::from_value::<Template>(template).expect("a template")
        };
        let mut templates = vec![template("old", "admin", 1), template("new", "admin", 2)];
        let find = |templates: &[Template], wanted: &str| {
            find_newest("image.base", "template", wanted, templates).map(|found| found.id.to_string())
        };
        assert_eq!(find(&templates, "debian 12").as_deref(), Ok("new"));
        templates.push(template("theirs", "other", 3));
        let obstacle = find(&templates, "Debian 12").unwrap_err();
        assert_eq!(obstacle.message, "3 templates are called Debian 12");
        assert_eq!(find(&templates, "new").as_deref(), Ok("new"));
    }
}
