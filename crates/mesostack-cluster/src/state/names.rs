//! Resources that the file names. A name that no resource or several resources have is reported, with what to write instead.

use cloudstack::{Id, resource::Template};
use mesostack_config::most_similar;
use mesostack_messages::first_few;

use super::{Obstacle, ResourceRef};

/// Maximum number of names that a message lists.
const MAX_LISTED_NAMES: usize = 12;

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
    if let Some(found) = existing.iter().find(|thing| thing.id == *wanted) {
        return Ok(found.clone());
    }
    let mut found = existing.iter().filter(|thing| thing.matches(wanted)).collect::<Vec<_>>();
    // A list can have a resource several times, such as once for each zone.
    found.sort_by(|one, other| one.id.cmp(&other.id));
    found.dedup_by(|one, other| one.id == other.id);
    match found[..] {
        [only] => Ok(only.clone()),
        [] => Err(not_found(path, kind, wanted, existing)),
        _ => Err(ambiguous(path, kind, wanted, found.iter().map(|thing| &thing.id))),
    }
}

/// Finds the only resource whose id or name is `wanted`, and refuses it if `problem` returns a reason.
pub fn find_suitable<'a, T>(
    (path, kind, wanted): (&str, &str, &str),
    things: impl Iterator<Item = &'a T> + Clone,
    reference: impl Fn(&T) -> ResourceRef,
    problem: impl Fn(&T) -> Option<String>,
) -> Result<&'a T, Obstacle> {
    let id = find_only(path, kind, wanted, &things.clone().map(&reference).collect::<Vec<_>>())?.id;
    let found = things.clone().find(|thing| reference(thing).id == id);
    let why = found.and_then(&problem);
    found.filter(|_| why.is_none()).ok_or_else(|| {
        let suitable = things.filter(|thing| problem(thing).is_none()).map(&reference);
        unsuitable(path, kind, wanted, &why.unwrap_or_default(), &suitable.collect::<Vec<_>>())
    })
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
        return Err(not_found(path, kind, wanted, &names.collect::<Vec<_>>()));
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
    const USUAL: &str = "x86_64";
    let find = |among: Vec<&'a Template>| find_newest("image.base", "ready template", wanted, among);
    let newest = find(ready.clone().collect())?;
    let usual =
        find(ready.filter(|template| template.arch.as_deref().is_none_or(|arch| arch == USUAL)).collect());
    let Some((usual, arch)) = usual.ok().filter(|usual| usual.id != newest.id).zip(newest.arch.as_ref())
    else {
        return Ok(newest);
    };
    let message =
        format!("the newest template called {wanted} is for {arch}, and an earlier template is for {USUAL}");
    let help = format!(
        "use the id for the architecture of your packages: {} for {USUAL}, or {} for {arch}",
        usual.id, newest.id
    );
    Err(Obstacle::new("image.base", message).with_help(help))
}

/// Reports a name that several resources have.
fn ambiguous<'a>(path: &str, kind: &str, wanted: &str, ids: impl Iterator<Item = &'a Id>) -> Obstacle {
    let ids = ids.map(Id::as_str).collect::<Vec<_>>();
    let message = format!("{} {kind}s are called {wanted}", ids.len());
    Obstacle::new(path, message).with_help(format!("use an id instead: {}", ids.join(", ")))
}

/// Reports a resource that exists but cannot be used, with the reason and the usable ones.
pub(crate) fn unsuitable(
    path: &str,
    kind: &str,
    wanted: &str,
    why: &str,
    suitable: &[ResourceRef],
) -> Obstacle {
    let help = match join_names(suitable) {
        None => format!("the cloud shows no usable {kind}"),
        Some(names) => format!("usable: {names}"),
    };
    Obstacle::new(path, format!("the {kind} {wanted} {why}")).with_help(help)
}

/// Reports a name that does not exist, with the most similar one and the existing ones.
fn not_found(path: &str, kind: &str, wanted: &str, existing: &[ResourceRef]) -> Obstacle {
    let there = match join_names(existing) {
        None => format!("the cloud shows no {kind}"),
        Some(names) => format!("the cloud has {names}"),
    };
    let names = existing.iter().map(|thing| thing.name.as_str()).collect::<Vec<_>>();
    let help = match most_similar(wanted, &names) {
        Some(near) if names.iter().all(|name| *name == near) => format!("did you mean {near}?"),
        Some(near) => format!("did you mean {near}? {there}"),
        None => there,
    };
    Obstacle::new(path, format!("there is no {kind} called {wanted}")).with_help(help)
}

/// Joins the first names in alphabetical order; none if there are no resources.
fn join_names(things: &[ResourceRef]) -> Option<String> {
    let mut names = things.iter().map(|thing| thing.name.as_str()).collect::<Vec<_>>();
    names.sort_unstable();
    names.dedup();
    (!names.is_empty()).then(|| first_few(&names, MAX_LISTED_NAMES))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn find(wanted: &str) -> Result<String, Obstacle> {
        let things = [("1", "small"), ("2", "B\u{fc}ro"), ("3", "twice"), ("4", "Twice"), ("1", "small")];
        let things = things.map(|(id, name)| resource_ref(&id.into(), name));
        find_only("image.offering", "service offering", wanted, &things).map(|thing| thing.id.to_string())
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
