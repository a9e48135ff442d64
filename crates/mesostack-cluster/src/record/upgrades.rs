//! Network tags of upgrades: the image that an upgrade chose instead of the newest image, and the soak that it has not finished.
//!
//! The subject of the image's tag is a number, and the highest number counts: CloudStack changes a tag only by deleting it first.
//! The subject of the soak's tag is the image's id.

use std::time::Duration;

use cloudstack::Id;
use jiff::Timestamp;

use super::{Record, Tag, TagKind, kind::LONGEST_VALUE};

/// The time for which an upgrade watches the cluster after its first agents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Soak {
    pub duration: Duration,
    /// Number of the first agents.
    pub agents: u16,
}

impl Soak {
    /// Returns the tag for an upgrade to this image.
    pub(crate) fn tag(self, image: &Id) -> Tag {
        let seconds = u32::try_from(self.duration.as_secs()).unwrap_or(u32::MAX);
        (TagKind::Soak.key_for(image), format!("{seconds} {}", self.agents))
    }

    pub(super) fn read(value: &str) -> Option<Self> {
        let (seconds, agents) = value.split_once(' ')?;
        let duration = Duration::from_secs(seconds.parse::<u32>().ok()?.into());
        Some(Self { duration, agents: agents.parse().ok()? })
    }
}

/// Returns the value of the target's tag. `name` is the file's name of the image, and `newest` the creation time of the
/// newest image with it.
fn target_value(image: &str, name: &str, newest: Timestamp) -> String {
    let value = format!("{image} {newest} {}", name.to_lowercase());
    value.chars().take(LONGEST_VALUE).collect::<String>().trim_end().to_owned()
}

/// The content of the target's tag.
pub(super) struct Target<'a> {
    image: &'a str,
    /// The creation time of the image that was the newest at the time of the choice.
    newest_then: Timestamp,
}

/// Reads the image's id and the creation time from the value of the target's tag.
pub(super) fn read_target(value: &str) -> Option<Target<'_>> {
    let mut words = value.split(' ');
    Some(Target { image: words.next()?, newest_then: words.next()?.parse().ok()? })
}

impl<'a> Record<'a> {
    /// Returns the soak that an upgrade to this image has not finished.
    pub fn unfinished_soak(self, image: &Id) -> Option<Soak> {
        Soak::read(self.value(TagKind::Soak, image.as_str())?)
    }

    /// Returns the id of the image that an upgrade chose. The choice ends when the file has another name for the image, or
    /// when a newer image with that name exists.
    pub(crate) fn upgrade_target(self, name: &str, newest: Timestamp) -> Option<&'a str> {
        let (_, value) = self.latest_target()?;
        let Target { image, newest_then } = read_target(value)?;
        (newest <= newest_then && value == target_value(image, name, newest_then)).then_some(image)
    }

    /// Returns the tag that records the choice of this image. It is the existing tag if that says the same.
    pub(crate) fn target_tag(self, image: &Id, name: &str, newest: Timestamp) -> Tag {
        let value = target_value(image.as_str(), name, newest);
        let number = match self.latest_target() {
            Some((number, latest)) if latest == value => number,
            Some((number, _)) => number.saturating_add(1),
            None => 1,
        };
        (TagKind::Target.key_for(number), value)
    }

    fn latest_target(self) -> Option<(u32, &'a str)> {
        self.all(TagKind::Target).filter_map(|(number, value)| Some((number.parse().ok()?, value))).max()
    }
}
