//! Groups, which exist as long as they contain an application.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::apps::{Apps, Change, Refused};

/// Gives a group the applications and the groups of a definition. A list that the definition omits stays as it is.
pub(super) fn replace(apps: &mut Apps, id: &str, group: &Value, change: &Change) -> Result<(), Refused> {
    let prefix = format!("{}/", id.trim_end_matches('/'));
    let id_of = |member: &Value| match member["id"].as_str().unwrap_or_default() {
        absolute if absolute.starts_with('/') => absolute.to_owned(),
        relative => format!("{prefix}{relative}"),
    };
    for present in apps.below(id) {
        let name = present[prefix.len()..].split('/').next().unwrap_or_default();
        let member = format!("{prefix}{name}");
        let list = group[if member == present { "apps" } else { "groups" }].as_array();
        if list.is_some_and(|list| list.iter().all(|one| id_of(one) != member)) {
            apps.delete(&present, change)?;
        }
    }
    for app in group["apps"].as_array().into_iter().flatten() {
        apps.update_member(&id_of(app), app.as_object().cloned().unwrap_or_default(), change)?;
    }
    let mut groups = group["groups"].as_array().into_iter().flatten();
    groups.try_for_each(|inner| replace(apps, &id_of(inner), inner, change))
}

/// Returns the reply to a dry run, from the ids in the group before and after. Marathon announces a restart also for an unchanged application.
pub(super) fn steps(before: &[String], after: &[String]) -> Value {
    let action = |name: &str, id: &String| json!({ "action": format!("{name}Application"), "app": id });
    let steps: [Vec<Value>; 3] = [
        before.iter().filter(|id| !after.contains(id)).map(|id| action("Stop", id)).collect(),
        after.iter().filter(|id| !before.contains(id)).map(|id| action("Start", id)).collect(),
        after.iter().map(|id| action(if before.contains(id) { "Restart" } else { "Scale" }, id)).collect(),
    ];
    let steps =
        steps.into_iter().filter(|actions| !actions.is_empty()).map(|actions| json!({ "actions": actions }));
    json!({ "steps": steps.collect::<Value>() })
}

/// Returns the group `/` with all groups of these applications below it.
pub(super) fn tree<'a>(apps: impl Iterator<Item = &'a str>) -> Value {
    let parents =
        apps.flat_map(|id| id.char_indices().skip(1).filter(|(_, c)| *c == '/').map(|(at, _)| &id[..at]));
    below("/", &parents.collect())
}

fn below(id: &str, all: &BTreeSet<&str>) -> Value {
    let prefix = format!("{}/", id.trim_end_matches('/'));
    let children = all.iter().filter(|other| {
        other.strip_prefix(&prefix).is_some_and(|name| !name.is_empty() && !name.contains('/'))
    });
    let groups = children.map(|child| below(child, all)).collect::<Vec<_>>();
    json!({ "id": id, "dependencies": [], "enforceRole": false, "groups": groups })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_contains_the_groups_below_it() {
        let tree = tree(["/a", "/shop/web/front", "/shop/db"].into_iter());
        assert_eq!(tree["groups"][0]["id"], "/shop");
        assert_eq!(tree["groups"][0]["groups"][0]["id"], "/shop/web");
        assert_eq!(tree["groups"][0]["groups"][0]["groups"], json!([]));
        assert_eq!(tree["groups"].as_array().map(Vec::len), Some(1));
    }
}
