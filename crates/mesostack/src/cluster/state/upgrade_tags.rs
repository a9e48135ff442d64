//! Network tags of upgrades: the image that one chose, and the soak that one has not finished.

use std::time::Duration;

use cloudstack::Id;
use jiff::Timestamp;

use super::Observed;

/// Prefix of the tag with the image that an upgrade chose instead of the newest one. A number follows, and the highest
/// counts: CloudStack changes a tag only by deleting it first.
const TARGET: &str = "mesostack.target.";
/// Prefix of the tag that exists until an upgrade has watched its first agents. The image's id follows.
const SOAK: &str = "mesostack.soak.";
/// Longest value of a tag, in characters.
const LONGEST_VALUE: usize = 255;

/// The time for which an upgrade watches the cluster after its first agents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Soak {
    pub(crate) duration: Duration,
    /// Number of the first agents.
    pub(crate) agents: u16,
}

impl Soak {
    /// Returns the tag for an upgrade to this image.
    pub(in crate::cluster) fn tag(self, image: &Id) -> (String, String) {
        (format!("{SOAK}{image}"), format!("{} {}", self.duration.as_secs(), self.agents))
    }
}

/// Returns true if an upgrade wrote the tag with this key.
pub(in crate::cluster) fn is_upgrade_tag(key: &str) -> bool {
    key.starts_with(TARGET) || key.starts_with(SOAK)
}

/// Returns the value of the target's tag. `name` is the file's name of the image, and `newest` the creation time of the
/// newest image with it.
fn target_mark(image: &str, name: &str, newest: Timestamp) -> String {
    let mark = format!("{image} {newest} {}", name.to_lowercase());
    mark.chars().take(LONGEST_VALUE).collect::<String>().trim_end().to_owned()
}

impl Observed {
    /// Returns the soak that an upgrade to this image has not finished.
    pub(crate) fn unfinished_soak(&self, image: &Id) -> Option<Soak> {
        let (seconds, agents) = self.tag(&format!("{SOAK}{image}"))?.split_once(' ')?;
        let duration = Duration::from_secs(seconds.parse::<u32>().ok()?.into());
        Some(Soak { duration, agents: agents.parse().ok()? })
    }

    /// Returns the id of the image that an upgrade chose. The choice ends when the file has another name for the image, or
    /// when a newer image with that name exists.
    pub(in crate::cluster) fn upgrade_target(&self, name: &str, newest: Timestamp) -> Option<&str> {
        let (_, mark) = self.latest_target()?;
        let mut words = mark.split(' ');
        let (image, newest_then) = (words.next()?, words.next()?.parse().ok()?);
        (newest <= newest_then && mark == target_mark(image, name, newest_then)).then_some(image)
    }

    /// Returns the tag that records the choice of this image. It is the existing one if that says the same.
    pub(in crate::cluster) fn target_tag(
        &self,
        image: &Id,
        name: &str,
        newest: Timestamp,
    ) -> (String, String) {
        let mark = target_mark(image.as_str(), name, newest);
        let number = match self.latest_target() {
            Some((number, latest)) if latest == mark => number,
            Some((number, _)) => number.saturating_add(1),
            None => 1,
        };
        (format!("{TARGET}{number}"), mark)
    }

    fn latest_target(&self) -> Option<(u32, &str)> {
        self.tags()
            .filter_map(|(key, mark)| Some((key.strip_prefix(TARGET)?.parse().ok()?, mark.as_str())))
            .max()
    }
}
