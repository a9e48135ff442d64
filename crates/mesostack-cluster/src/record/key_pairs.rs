//! The tags that name the key pairs which were registered for the cluster. These key pairs are deleted with the cluster.
//!
//! Each key pair has a tag of its own: CloudStack changes a tag only by deleting it first, and in between the key pair would
//! belong to nobody.

use super::{Record, RecordedKeyPair, Tag, TagKind, kind::LONGEST_VALUE};

/// Maximum length of a key pair's name. The value of its tag also contains the fingerprint.
pub(crate) const LONGEST_KEY_PAIR_NAME: usize =
    LONGEST_VALUE - " 00:00:00:00:00:00:00:00:00:00:00:00:00:00:00:00".len();

impl RecordedKeyPair {
    pub(super) fn read(key: &str, value: &str) -> Self {
        let is_fingerprint = |word: &str| {
            word.contains(':')
                && word.chars().all(|character| character == ':' || character.is_ascii_hexdigit())
        };
        // A name can contain spaces.
        let (name, fingerprint) = value.rsplit_once(' ').filter(|(_, word)| is_fingerprint(word)).unzip();
        Self {
            name: name.unwrap_or(value).to_owned(),
            fingerprint: fingerprint.map(str::to_owned),
            key: key.to_owned(),
        }
    }
}

impl Record {
    /// Returns the tag for a key pair, without the fingerprint: the key may not exist yet when a plan is made.
    pub(crate) fn key_pair_tag(&self, name: &str) -> Tag {
        let key = match self.key_pairs.iter().find(|recorded| recorded.name == name) {
            Some(recorded) => recorded.key.clone(),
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
