//! The tags that name the key pairs which were registered for the cluster. These key pairs are deleted with the cluster.
//!
//! Each key pair has a tag of its own: CloudStack changes a tag only by deleting it first, and in between the key pair would
//! belong to nobody.

use super::{Record, Tag, TagKind, kind::LONGEST_VALUE};

/// Maximum length of a key pair's name. The value of its tag also contains the fingerprint.
pub(crate) const LONGEST_KEY_PAIR_NAME: usize =
    LONGEST_VALUE - " 00:00:00:00:00:00:00:00:00:00:00:00:00:00:00:00".len();

/// A key pair that was registered for the cluster.
#[derive(Clone, Debug)]
pub(crate) struct RecordedKeyPair<'a> {
    pub(crate) name: &'a str,
    /// The fingerprint, which distinguishes the key pair from a later key pair with the same name.
    pub(crate) fingerprint: Option<&'a str>,
    /// The key of its tag.
    pub(crate) key: String,
}

impl<'a> Record<'a> {
    pub(crate) fn key_pairs(self) -> impl Iterator<Item = RecordedKeyPair<'a>> + use<'a> {
        let is_fingerprint = |word: &str| {
            word.contains(':')
                && word.chars().all(|character| character == ':' || character.is_ascii_hexdigit())
        };
        [TagKind::KeyPair, TagKind::FurtherKeyPair].into_iter().flat_map(move |kind| {
            self.all(kind).map(move |(subject, value)| {
                // A name can contain spaces.
                let words = value.rsplit_once(' ').filter(|(_, word)| is_fingerprint(word));
                let (name, fingerprint) = words.unzip();
                RecordedKeyPair { name: name.unwrap_or(value), fingerprint, key: kind.key_for(subject) }
            })
        })
    }

    /// Returns the tag for a key pair, without the fingerprint: the key may not exist yet when a plan is made.
    pub(crate) fn key_pair_tag(self, name: &str) -> Tag {
        let key = match self.key_pairs().find(|recorded| recorded.name == name) {
            Some(recorded) => recorded.key,
            None if self.has(TagKind::KeyPair) => TagKind::FurtherKeyPair.key_for(name),
            None => TagKind::KeyPair.key(),
        };
        (key, name.to_owned())
    }
}

/// Adds the fingerprint to the tag of a key pair. Other tags stay as they are.
pub(crate) fn with_fingerprint((key, value): Tag, fingerprint: Option<&str>) -> Tag {
    match (TagKind::of(&key), fingerprint) {
        (Some((TagKind::KeyPair | TagKind::FurtherKeyPair, _)), Some(fingerprint)) => {
            (key, format!("{value} {fingerprint}"))
        }
        _ => (key, value),
    }
}
