//! Network tags of upgrades: the image that an upgrade chose instead of the newest image, and the soak that it has not finished.
//!
//! The subject of the image's tag is a number, and the highest number counts: CloudStack changes a tag only by deleting it first.
//! The subject of the soak's tag is the image's id.

use std::time::Duration;

use cloudstack::Id;
use jiff::Timestamp;

use super::{Record, Soak, Tag, TagKind, Target, kind::LONGEST_VALUE};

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

impl Target {
    /// Creates the choice of an image. `name` is the file's name of the image, and `newest` the creation time of the newest image
    /// with it.
    fn new(image: &Id, name: &str, newest: Timestamp) -> Self {
        Self { image: image.clone(), newest, name: name.to_lowercase() }
    }

    /// Returns the value of the tag, in which a long name is shortened.
    fn value(&self) -> String {
        let value = format!("{} {} {}", self.image, self.newest, self.name);
        value.chars().take(LONGEST_VALUE).collect::<String>().trim_end().to_owned()
    }

    pub(super) fn read(value: &str) -> Option<Self> {
        let mut words = value.splitn(3, ' ');
        let image = words.next()?.into();
        let newest = words.next()?.parse().ok()?;
        Some(Self { image, newest, name: words.next().unwrap_or_default().to_owned() })
    }
}

impl Record {
    /// Returns the image that an upgrade chose. The choice ends when the file has another name for the image, or when a newer
    /// image with that name exists.
    pub(crate) fn upgrade_target(&self, name: &str, newest: Timestamp) -> Option<&Id> {
        let (_, target) = self.targets.last_key_value()?;
        let has_same_name = target.value() == Target::new(&target.image, name, target.newest).value();
        (newest <= target.newest && has_same_name).then_some(&target.image)
    }

    /// Returns the tag that records the choice of this image. It is the existing tag if that says the same.
    pub(crate) fn target_tag(&self, image: &Id, name: &str, newest: Timestamp) -> Tag {
        let value = Target::new(image, name, newest).value();
        let number = match self.targets.last_key_value() {
            Some((number, latest)) if latest.value() == value => *number,
            Some((number, _)) => number.saturating_add(1),
            None => 1,
        };
        (TagKind::Target.key_for(number), value)
    }
}
