//! The tags with the nodes' own host keys.
//!
//! A machine's first key is in its user-data. Its tag stays, since other tags identify the machine by that key. But a node with
//! an own key is known only by the keys in two further tags. One of the two exists, and both exist while the key changes. So
//! each change of a tag leaves the key that the node shows, although CloudStack changes a tag only by deleting it first.
//!
//! A new machine's second key is recorded with its first key, and both count until the node has a tag with an own key. So a new
//! machine needs no further call.

use mesostack_node::HostKeyChange;
use remote::HostKey;

use super::{Record, Tag, TagKind};

/// The tags for one change of a node's key.
#[derive(Debug)]
pub(crate) struct HostKeyTags {
    /// The tags to write before the node uses its next key.
    pub(crate) both: [Tag; 2],
    /// The key of the tag to remove afterwards.
    pub(crate) earlier: String,
}

impl Record {
    /// Lists the keys by which a node is known: one key, or two during a change. The likelier key is first.
    pub(crate) fn trusted_host_keys(&self, host_name: &str) -> Vec<&str> {
        let node = self.node(host_name);
        let Some(first) = node.host_key.as_deref() else { return Vec::new() };
        let mut keys = node.own_host_keys.iter().flatten().map(String::as_str).collect::<Vec<_>>();
        keys.sort_by_key(|key| *key == first);
        if keys.is_empty() {
            keys.push(first);
            keys.extend(node.second_host_key.as_deref());
        }
        keys
    }

    /// Returns the key to which connections to a node are pinned. Returns `None` if no key is recorded, or none can be read.
    pub fn trusted_host_key(&self, host_name: &str) -> Option<HostKey> {
        let keys = self.trusted_host_keys(host_name).into_iter();
        keys.filter_map(|key| key.parse().ok()).reduce(HostKey::or)
    }

    /// Returns true if a node is known by the key that its machine was created or adopted with.
    pub(crate) fn trusts_first_host_key(&self, host_name: &str) -> bool {
        let first = self.node(host_name).host_key.as_deref();
        first.is_some_and(|first| self.trusted_host_keys(host_name).contains(&first))
    }

    /// Returns true if a change of a node's own key has not ended.
    pub(crate) fn is_changing_host_key(&self, host_name: &str) -> bool {
        self.node(host_name).own_host_keys.iter().all(Option::is_some)
    }

    /// Returns the tags for a change. A tag that has the shown key stays as it is.
    pub(crate) fn host_key_tags(&self, host_name: &str, change: &HostKeyChange) -> HostKeyTags {
        let [shown, next] = [&change.shown, &change.next].map(ToString::to_string);
        let mut keys = TagKind::OF_OWN_HOST_KEYS.map(|kind| kind.key_for(host_name));
        if self.node(host_name).own_host_keys[1].as_ref() == Some(&shown) {
            keys.reverse();
        }
        let [earlier, later] = keys;
        HostKeyTags { both: [(earlier.clone(), shown), (later, next)], earlier }
    }

    /// Returns the tag that makes the first key count again beside a node's own key. A machine that others have reinstalled
    /// has only its user-data.
    pub(crate) fn first_host_key_tag(&self, host_name: &str) -> Option<Tag> {
        let node = self.node(host_name);
        let first = node.host_key.as_deref().filter(|_| !self.trusts_first_host_key(host_name))?;
        let free = node.own_host_keys.iter().position(Option::is_none).unwrap_or_default();
        Some((TagKind::OF_OWN_HOST_KEYS[free].key_for(host_name), first.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use remote::HostKeyPair;

    use super::*;
    use crate::record::{Entry, Tags};

    const NODE: &str = "mesos-agent-1";

    fn key() -> HostKey {
        HostKeyPair::generate().public
    }

    fn trusts(tags: &Tags, key: &HostKey) -> bool {
        Record::of(tags.clone()).trusted_host_key(NODE).is_some_and(|trusted| trusted.accepts(key))
    }

    #[test]
    fn the_first_two_keys_of_a_machine_count_only_until_it_has_an_own_key() {
        let keys = [key(), key(), key()];
        let [first, second, own] = keys.each_ref().map(ToString::to_string);
        let mut tags =
            Tags::from([Entry::HostKey(NODE, &first), Entry::SecondHostKey(NODE, &second)].map(Entry::tag));
        assert_eq!(keys.each_ref().map(|key| trusts(&tags, key)), [true, true, false]);
        tags.extend([Entry::OwnHostKey(NODE, &own).tag()]);
        assert_eq!(keys.each_ref().map(|key| trusts(&tags, key)), [false, false, true]);
    }

    /// Each digit of `ends` in base 3 says whether a change is killed before the node uses its key, after that, or not at all.
    #[test]
    fn the_shown_key_is_trusted_after_each_call_of_any_sequence_of_killed_changes() {
        for mut ends in 0..81 {
            let first = key();
            let mut tags = Tags::from([Entry::HostKey(NODE, &first.to_string()).tag()]);
            let mut shown = first.clone();
            for _ in 0..4 {
                let change = HostKeyChange { shown: shown.clone(), next: key() };
                let HostKeyTags { both, earlier } = Record::of(tags.clone()).host_key_tags(NODE, &change);
                tags.retain(|key, value| both.iter().all(|tag| tag.0 != *key || tag.1 == *value));
                assert!(trusts(&tags, &shown));
                // A long list of tags is written in parts, in the order of the keys.
                for (key, value) in Tags::from(both) {
                    tags.insert(key, value);
                    assert!(trusts(&tags, &shown));
                }
                assert!(Record::of(tags.clone()).is_changing_host_key(NODE));
                if ends % 3 > 0 {
                    shown = change.next;
                }
                if ends % 3 == 2 {
                    tags.remove(&earlier);
                    assert!(!trusts(&tags, &first) && !trusts(&tags, &change.shown));
                }
                assert!(trusts(&tags, &shown));
                ends /= 3;
            }
        }
    }

    #[test]
    fn the_first_key_of_a_reinstalled_machine_counts_beside_the_own_key() {
        let [first, own] = [key(), key()];
        for kind in TagKind::OF_OWN_HOST_KEYS {
            let mut tags = Tags::from([Entry::HostKey(NODE, &first.to_string()).tag()]);
            assert_eq!(Record::of(tags.clone()).first_host_key_tag(NODE), None);
            tags.insert(kind.key_for(NODE), own.to_string());
            let tag = Record::of(tags.clone()).first_host_key_tag(NODE);
            tags.extend(tag);
            assert!(trusts(&tags, &first) && trusts(&tags, &own));
            assert_eq!(Record::of(tags.clone()).trusted_host_keys(NODE)[0], own.to_string());
        }
    }
}
