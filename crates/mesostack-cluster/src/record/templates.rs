//! Tags and descriptions of templates. They say whether one is an image of mesostack, and what it provides.

use std::collections::BTreeMap;

use cloudstack::{
    Id, TagList,
    resource::{CreateTags, Template},
};
use mesostack_config::TaskFeatures;

use super::{
    Tag,
    kind::{LONGEST_VALUE, PREFIX},
};

/// Spells the fields of an image's label as tags. Values are truncated to CloudStack's limit, and empty values are omitted.
pub fn label_tags<'a>(fields: impl Iterator<Item = (String, &'a str)>) -> Vec<Tag> {
    let fields = fields.filter(|(_, value)| !value.is_empty());
    fields
        .map(|(name, value)| (format!("{PREFIX}{name}"), value.chars().take(LONGEST_VALUE).collect()))
        .collect()
}

/// Returns the call that writes these tags of a template.
pub fn tag_command(template: &Id, tags: Vec<Tag>) -> CreateTags {
    CreateTags::new([template.clone()], "Template", TagList::from_iter(tags))
}

/// Reads the fields of an image's label from tags, by their names.
pub fn fields_in<'a>(tags: impl IntoIterator<Item = (&'a str, &'a str)>) -> BTreeMap<&'a str, &'a str> {
    tags.into_iter().filter_map(|(key, value)| Some((key.strip_prefix(PREFIX)?, value))).collect()
}

/// Reads the fields of a template's label, by their names.
pub fn label_fields(template: &Template) -> BTreeMap<&str, &str> {
    fields_in(template.tags.iter().map(|tag| (tag.key.as_str(), tag.value.as_str())))
}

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
pub fn task_features(template: &Template) -> Option<TaskFeatures> {
    let fields = label_fields(template);
    let tag = |name: &str| fields.get(name).copied();
    let is_finished = ["version", "image", "build", "built", "recipe"].iter().all(|name| tag(name).is_some());
    let names = tag("tasks").unwrap_or_default().split_whitespace().map(str::to_owned).collect::<Vec<_>>();
    (is_finished && tag("source") != Some("standin")).then(|| TaskFeatures::from_names(&names))
}

/// Returns the version of Marathon in an image, if its tags say it.
pub(crate) fn marathon_version(template: &Template) -> Option<String> {
    label_fields(template).get("program.marathon").map(|version| (*version).to_owned())
}

/// Returns true if the tags of an image list its programs, and WireGuard is not among them.
pub(crate) fn lacks_wireguard(template: &Template) -> bool {
    let fields = label_fields(template);
    fields.contains_key("program.haproxy") && !fields.contains_key("program.wireguard")
}

/// Returns true for CloudStack's simulator, whose machines are records. Nothing of theirs answers at their addresses.
pub fn is_simulator(hypervisor: &str) -> bool {
    hypervisor.eq_ignore_ascii_case("Simulator")
}

/// Says how a cluster is made in a simulated zone, which builds no image. `template` is a template that the zone has.
pub fn simulated_zone_help(template: &str) -> String {
    format!(
        "write `name = \"{template}\"` under [image], and run `mesostack apply --only infrastructure`; `mesostack zone up` without \
         `--simulator` starts a zone with real virtual machines"
    )
}

/// Returns true if a template has the tags or the description of mesostack's images.
pub fn is_own_image(template: &Template) -> bool {
    template.display_text.contains(BY_MESOSTACK) || !label_fields(template).is_empty()
}

/// Part of every image's description. mesostack's version follows.
pub const BY_MESOSTACK: &str = ", by mesostack ";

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
