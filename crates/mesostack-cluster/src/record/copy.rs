//! The copy of the network's tags, on the cluster's load balancer rule for Mesos.
//!
//! Terraform and Ansible delete the tags of a network that their own files lack. The rule is the cluster's own in every kind of
//! network, and each plan lists the rule anyway. Other resources suit less: CloudStack leaves the tags on a public address
//! when it deletes the address' network, and tags on a machine would be in every poll of the machines.
//!
//! A run deletes a tag from the copy first, and adds a tag to the copy last. So even after a killed run the copy has only tags
//! that the network has too, and a tag that the network lacks was deleted by somebody else.

use std::collections::BTreeMap;

use cloudstack::{
    Id,
    resource::{LoadBalancerRule, Network, Tag},
};
use jiff::Timestamp;

use super::{
    Tags,
    kind::{PREFIX, TagKind},
    left_by,
    network::subjects,
    obstacles::RecordObstacle,
};
use crate::state::{GroupUse, Observed, Obstacle, RecordCopy, removed::is_being_removed};

/// Key of the one tag that only the copy has. Its value is the time at which a run last marked a node as set up. The time is never
/// before the creation of a root disk that the run knows, even if the operator's clock is behind the server's.
pub(super) const LAST_SET_UP: &str = "mesostack.set-up";

/// Returns the time in the copy's tag [`LAST_SET_UP`].
pub(super) fn last_set_up_in(copy: &RecordCopy) -> Option<Timestamp> {
    copy.tags.get(LAST_SET_UP)?.parse().ok()
}

pub(super) fn has_set_up_mark(tags: &Tags) -> bool {
    subjects(tags, TagKind::SetUp).next().is_some()
}

/// Returns the tags of mesostack among the tags of a resource.
pub(super) fn own_tags(tags: &[Tag]) -> Tags {
    let own = tags.iter().filter(|tag| tag.key.starts_with(PREFIX));
    own.map(|tag| (tag.key.clone(), tag.value.clone())).collect()
}

/// Gives each listed network the tags that others have deleted from it. Returns the copies by the ids of the networks.
pub(crate) fn add_deleted_tags(
    networks: &mut [Network],
    rules: &[LoadBalancerRule],
) -> BTreeMap<Id, RecordCopy> {
    let rules = rules.iter().filter(|rule| !is_being_removed(&rule.state));
    let rules = rules.filter(|rule| rule.tags.iter().any(|tag| tag.key.starts_with(PREFIX)));
    let rules = rules.map(|rule| (&rule.network_id, rule)).collect::<BTreeMap<_, _>>();
    let mut copies = BTreeMap::new();
    for network in networks.iter_mut().filter(|network| left_by(network).is_none()) {
        let rule = rules.get(&network.id).map(|rule| (&rule.id, rule.tags.as_slice()));
        copies.insert(network.id.clone(), complete_from_copy(network, rule));
    }
    copies
}

/// Gives a network the tags that others have deleted, from the id and the tags of the resource with the copy. Returns the copy.
pub(super) fn complete_from_copy(network: &mut Network, holder: Option<(&Id, &[Tag])>) -> RecordCopy {
    let tags = holder.map(|(_, tags)| own_tags(tags)).unwrap_or_default();
    let on_network = own_tags(&network.tags);
    let mut deleted = tags.clone();
    deleted.retain(|key, _| key != LAST_SET_UP && !on_network.contains_key(key));
    // A tag that the copy lacks is from a killed run, or from a version that does not update the copy.
    let has_all = on_network.iter().all(|(key, value)| tags.get(key) == Some(value));
    // No version deletes the tag with the cluster's name before the others.
    let has_lost_name = TagKind::WITH_CLUSTER_NAME.iter().any(|kind| deleted.contains_key(&kind.key()));
    if !has_all && !has_lost_name {
        deleted.clear();
    }
    // A run that changes only the time can be killed after it has deleted the earlier time.
    let lacks_time = has_set_up_mark(&on_network) && !tags.contains_key(LAST_SET_UP);
    let restored =
        deleted.iter().map(|(key, value)| Tag { key: key.clone(), value: value.clone(), ..Tag::default() });
    network.tags.extend(restored);
    RecordCopy {
        rule: holder.map(|(id, _)| id.clone()),
        is_current: has_all && deleted.is_empty() && !lacks_time,
        is_whole_record: on_network.is_empty() && has_lost_name,
        deleted: deleted.into_keys().collect(),
        on_network: Some(on_network),
        newest_root_disk: None,
        tags,
    }
}

impl Observed {
    /// Returns the obstacle to every change if others have deleted all tags of mesostack from the cluster's network. Commands
    /// that only read use the copy meanwhile.
    pub fn deleted_tags(&self) -> Option<Obstacle> {
        if !self.record_copy.is_whole_record {
            return None;
        }
        if let Some(group) = self.group_of_record() {
            return Some(RecordObstacle::DeletedGroup { group }.into());
        }
        let network = &self.network.as_ref()?.reference.name;
        Some(RecordObstacle::DeletedTags { network }.into())
    }

    /// Returns the name of the security group that has the record in a shared network.
    pub(crate) fn group_of_record(&self) -> Option<String> {
        Some(GroupUse::Record.name(self.record().cluster.as_deref()?, &self.shared_network.as_ref()?.id))
    }

    /// Returns the time at which a run last marked a node as set up. Returns `None` if the copy may have missed such a run.
    pub(crate) fn last_set_up(&self) -> Option<Timestamp> {
        let copy = &self.record_copy;
        if copy.is_current || !copy.deleted.is_empty() { last_set_up_in(copy) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Returns the keys of a network's record, and whether the copy is current and is the whole record.
    fn read(on_network: &[&str], copy: &[&str]) -> (String, bool, bool) {
        let tags = |keys: &[&str]| {
            Value::from_iter(keys.iter().map(|key| json!({ "key": format!("{PREFIX}{key}"), "value": "7" })))
        };
        let mut networks = [serde_json::from_value(json!({ "id": "n", "tags": tags(on_network) })).unwrap()];
        let rule =
            serde_json::from_value(json!({ "id": "r", "networkid": "n", "tags": tags(copy) })).unwrap();
        let copy = add_deleted_tags(&mut networks, &[rule]).remove(&Id::from("n")).unwrap();
        let keys = own_tags(&networks[0].tags).into_keys().map(|key| key.replace(PREFIX, ""));
        (keys.collect::<Vec<_>>().join(" "), copy.is_current, copy.is_whole_record)
    }

    #[test]
    fn only_tags_that_others_have_deleted_are_read_from_the_copy() {
        let copy = ["cluster", "masters.3", "set-up"];
        assert_eq!(read(&["cluster", "masters.3"], &copy), ("cluster masters.3".to_owned(), true, false));
        assert_eq!(read(&["cluster"], &copy), ("cluster masters.3".to_owned(), false, false));
        assert_eq!(read(&[], &copy), ("cluster masters.3".to_owned(), false, true));
        // An earlier version has changed the number of masters.
        assert_eq!(read(&["cluster", "masters.5"], &copy), ("cluster masters.5".to_owned(), false, false));
        // A run was killed after others had deleted the tags, and after it had written one.
        assert_eq!(read(&["telling"], &copy), ("cluster masters.3 telling".to_owned(), false, false));
        assert_eq!(read(&["cluster"], &[]), ("cluster".to_owned(), false, false));
    }

    #[test]
    fn a_copy_without_the_time_of_the_last_set_up_is_not_current() {
        let is_current = |copy: &[&str]| read(&["node.mesos-agent-1"], copy).1;
        assert!(is_current(&["node.mesos-agent-1", "set-up"]));
        assert!(!is_current(&["node.mesos-agent-1"]));
    }
}
