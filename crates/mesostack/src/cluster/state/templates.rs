//! Tags and descriptions of templates. They say whether one is an image of mesostack, and what it provides.

use cloudstack::resource::Template;

use crate::config::TaskFeatures;

/// Prefix of the keys of an image's tags.
pub(crate) const TAG_PREFIX: &str = "mesostack.";

/// Returns true if a template was certainly not built by mesostack.
///
/// Images have mesostack's tags and description. Other accounts may not see the tags, and descriptions can be
/// changed. Such an image is recognized by its source template: templates that were registered from a URL
/// have none.
pub(crate) fn is_unmanaged(template: &Template) -> bool {
    // Machines in a simulated zone are only records, so any template will do.
    if is_simulator(&template.hypervisor) {
        return false;
    }
    if is_own_image(template) {
        return false;
    }
    // CloudStack shows a template's status only to its owner, who can also see its tags.
    template.status.is_some() || template.source_template_id.is_none()
}

/// Returns the parts of `[tasks]` that an image provides. Returns `None` for the stand-ins, and if the tags don't say.
pub(crate) fn task_features(template: &Template) -> Option<TaskFeatures> {
    let tag = |name: &str| {
        let tag = template.tags.iter().find(|tag| tag.key.strip_prefix(TAG_PREFIX) == Some(name));
        tag.map(|tag| tag.value.as_str())
    };
    let is_finished = ["version", "image", "build", "built", "recipe"].iter().all(|name| tag(name).is_some());
    let names = tag("tasks").unwrap_or_default().split_whitespace().map(str::to_owned).collect::<Vec<_>>();
    (is_finished && tag("source") != Some("standin")).then(|| TaskFeatures::from_names(&names))
}

/// Returns the version of Marathon in an image, if its tags say it.
pub(crate) fn marathon_version(template: &Template) -> Option<String> {
    let tag = template.tags.iter().find(|tag| tag.key.strip_prefix(TAG_PREFIX) == Some("program.marathon"));
    tag.map(|tag| tag.value.clone())
}

/// Returns true for CloudStack's simulator, whose machines are records. Nothing of theirs answers at their addresses.
pub(crate) fn is_simulator(hypervisor: &str) -> bool {
    hypervisor.eq_ignore_ascii_case("Simulator")
}

/// Says how a cluster is made in a simulated zone, which builds no image. `template` is a template that the zone has.
pub(crate) fn simulated_zone_help(template: &str) -> String {
    format!(
        "write `name = \"{template}\"` under [image], and run `mesostack apply --only infrastructure`; `mesostack zone up` without \
         `--simulator` starts a zone with real virtual machines"
    )
}

/// Returns true if a template has the tags or the description of mesostack's images.
pub(crate) fn is_own_image(template: &Template) -> bool {
    template.display_text.contains(BY_MESOSTACK)
        || template.tags.iter().any(|tag| tag.key.starts_with(TAG_PREFIX))
}

/// Part of every image's description. mesostack's version follows.
pub(crate) const BY_MESOSTACK: &str = ", by mesostack ";

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn is_unmanaged_with(fields: Value) -> bool {
        let mut template = json!({ "id": "1", "name": "mesos", "displaytext": "ours, in production" });
        template.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        is_unmanaged(&serde_json::from_value(template).unwrap())
    }

    #[test]
    fn an_image_is_recognized_by_its_tags_or_its_description() {
        let tag = json!([{ "key": "mesostack.image", "value": "mesos" }]);
        assert!(!is_unmanaged_with(json!({ "status": "Download Complete", "tags": tag })));
        let text = "mesos from Debian 12, packages clusterd, by mesostack 0.1.0";
        assert!(!is_unmanaged_with(json!({ "displaytext": text })));
        assert!(
            !is_unmanaged_with(json!({ "sourcetemplateid": "2" })),
            "its tags and description may be hidden"
        );
    }

    #[test]
    fn a_simulated_zone_takes_any_template() {
        assert!(!is_unmanaged_with(json!({ "displaytext": "Debian 12", "hypervisor": "Simulator" })));
        assert!(is_unmanaged_with(json!({ "displaytext": "Debian 12", "hypervisor": "KVM" })));
    }

    #[test]
    fn templates_without_our_tags_are_no_images() {
        assert!(is_unmanaged_with(json!({ "displaytext": "Ubuntu 24.04 LTS", "ispublic": true })));
        assert!(is_unmanaged_with(json!({ "status": "Download Complete", "sourcetemplateid": "2" })));
    }
}
