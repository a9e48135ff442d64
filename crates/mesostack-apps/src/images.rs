//! The images and files that a definition's tasks fetch: their names, and whether a name can have new contents.

use std::sync::LazyLock;

use mesostack_node::one_line;
use regex_lite::Regex;
use secret_texts::without_secrets;
use serde_json::Value;

use super::{Definition, definition::Defect};

/// The name of an image in a registry: its host, its path, its tag and its digest.
static NAME: LazyLock<Regex> = LazyLock::new(|| {
    let host = r"(?:[\w.-]+|\[[0-9a-fA-F:]+\])(?::[0-9]+)?";
    let part = r"[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*";
    let digest = "sha256:[0-9a-f]{64}|sha384:[0-9a-f]{96}|sha512:[0-9a-f]{128}";
    let name =
        format!(r"^(?:{host}/)?{part}(?:/{part})*(?::(?<tag>\w[\w.-]{{0,127}}))?(?<digest>@(?:{digest}))?$");
    Regex::new(&name).expect("a valid pattern")
});

/// An image of Docker's format in a definition.
struct Image<'a> {
    /// The path of the field with the name.
    field: String,
    name: &'a str,
    /// True if each new task asks the registry.
    is_pulled: bool,
}

fn entries(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn images(definition: &Value) -> Vec<Image<'_>> {
    let docker = &definition["container"]["docker"];
    let of_application = docker["image"].as_str().map(|name| Image {
        field: "/container/docker/image".to_owned(),
        name,
        is_pulled: docker["forcePullImage"] == true,
    });
    let of_pod = entries(&definition["containers"]).enumerate().filter_map(|(at, container)| {
        let image = Some(&container["image"]).filter(|image| image["kind"] == "DOCKER")?;
        let field = format!("/containers/{at}/image/id");
        Some(Image { field, name: image["id"].as_str()?, is_pulled: image["forcePull"] == true })
    });
    of_application.into_iter().chain(of_pod).collect()
}

/// Refuses the name of an image that no registry can have.
pub(super) fn check_names(definition: &Definition) -> Result<(), Defect> {
    let Some(Image { field, name, .. }) =
        images(&definition.json).into_iter().find(|one| !NAME.is_match(one.name))
    else {
        return Ok(());
    };
    let help = if name.contains(['$', '{', '%', '<']) {
        "nothing fills this placeholder in; write one such as ${var.tag}, and add --var tag=VALUE"
    } else if name.contains(char::is_whitespace) {
        "remove the space or the line end; a file from Windows leaves a carriage return in a shell's variable"
    } else if name.is_empty()
        || name.starts_with(['/', ':'])
        || name.ends_with([':', '@', '/'])
        || name.contains("/:")
    {
        "a part of the name is missing; check that no variable is empty"
    } else {
        "write a name such as registry.example.org/shop/web:1.2, in lower case and without https://"
    };
    let shown = one_line(&without_secrets(name).escape_debug().to_string());
    let path = field.trim_start_matches('/').replace('/', ".");
    let problem = format!("no registry can have the image `{shown}` in `{path}` of {}", definition.id);
    Err(Defect { field, problem, help })
}

/// Says how tasks that keep running would get the new contents of an unchanged name.
pub(super) fn remark_on_same_names(definition: &Definition) -> Option<String> {
    let Definition { id, json, .. } = definition;
    let restart = format!("`mesostack apps restart {id}`");
    for Image { name, is_pulled, .. } in images(json) {
        let Some(parts) = NAME.captures(name).filter(|parts| parts.name("digest").is_none()) else {
            continue;
        };
        if is_pulled {
            return Some(format!("the running tasks keep their image; {restart} pulls {name} again"));
        }
        if parts.name("tag").is_none_or(|tag| tag.as_str() == "latest") {
            return Some(format!(
                "the agents keep their copies of {name}; for a newer image, deploy another tag, or force the pull and use {restart}"
            ));
        }
    }
    let of_pod = entries(&json["containers"]).flat_map(|container| entries(&container["artifacts"]));
    let mut files = entries(&json["fetch"]).chain(entries(&json["uris"])).chain(of_pod);
    let is_fetched_again = files.any(|file| file["cache"] != true);
    is_fetched_again.then(|| {
        format!("the running tasks keep the files that they have fetched; {restart} fetches them again")
    })
}

#[cfg(test)]
mod tests {
    use mesos::DefinitionKind;
    use serde_json::json;

    use super::*;

    fn with_image(name: &str, is_pulled: bool) -> [Definition; 2] {
        let application =
            json!({ "container": { "docker": { "image": name, "forcePullImage": is_pulled } } });
        let pod =
            json!({ "containers": [{ "image": { "kind": "DOCKER", "id": name, "forcePull": is_pulled } }] });
        [(DefinitionKind::App, application), (DefinitionKind::Pod, pod)].map(|(kind, json)| Definition {
            kind,
            id: "/web".to_owned(),
            json,
        })
    }

    #[test]
    fn a_name_that_no_registry_can_have_is_refused_with_its_cause() {
        let digest = format!("web:1@sha256:{}", "0".repeat(64));
        for name in
            ["nginx", "a_b/c--d.e:V1.2_3-x", "Registry.example:5000/shop/web", "[::1]:5000/a", &digest]
        {
            assert!(with_image(name, false).iter().all(|one| check_names(one).is_ok()), "{name}");
        }
        for (name, advice) in [
            ("shop/web:$TAG", "placeholder"),
            ("${REGISTRY}/web", "placeholder"),
            ("web:{{ tag }}", "placeholder"),
            ("web:", "empty"),
            ("/web:1", "empty"),
            ("shop/:1", "empty"),
            ("web@", "empty"),
            ("web:1\r", "carriage return"),
            ("web:1\n", "line end"),
            ("web:feature/login", "write a name"),
            ("web:-1", "write a name"),
            (&format!("web:{}", "1".repeat(129)), "write a name"),
            (&format!("web@sha256:{}", "0".repeat(40)), "write a name"),
            ("shop/Web", "lower case"),
            ("https://registry.example/web", "https://"),
        ] {
            for definition in with_image(name, false) {
                assert!(check_names(&definition).expect_err(name).help.contains(advice), "{name}");
            }
        }
    }

    #[test]
    fn only_a_name_whose_contents_can_change_gets_a_remark() {
        let digest = format!("web@sha256:{}", "0".repeat(64));
        for (name, is_pulled, has_remark) in [
            ("web:latest", true, true),
            ("web:1", true, true),
            ("web", false, true),
            ("web:1", false, false),
            (&digest, true, false),
        ] {
            for definition in with_image(name, is_pulled) {
                let remark = remark_on_same_names(&definition).unwrap_or_default();
                assert_eq!(remark.contains("`mesostack apps restart /web`"), has_remark, "{name}");
            }
        }
        for cache in [false, true] {
            let json = json!({ "fetch": [{ "uri": "https://files.example/web.tgz", "cache": cache }] });
            let definition = Definition { kind: DefinitionKind::App, id: "/web".to_owned(), json };
            assert_eq!(remark_on_same_names(&definition).is_none(), cache);
        }
    }
}
