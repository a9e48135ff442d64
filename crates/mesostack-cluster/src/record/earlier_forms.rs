//! The forms of tags that earlier releases wrote. They are read, and never written.
//!
//! Such a tag stays in the cloud until a run has another reason to write or remove it.
//! A master's mark of 0.1.0 and 0.1.1 needs no conversion: it lacks
//! the digests of the services, as the mark of an adopted master does.

use super::{
    PendingRemoval, RecordedPolicies, RecordedRemoval, Tag, TagKind,
    entry::{FLAG_VALUE, REPLACEMENT},
    ranges::NEVER,
};

/// Converts a tag to today's form. Returns `None` if the tag has that form already, or lacks information for it.
pub(crate) fn convert(key: &str, value: &str) -> Option<Tag> {
    match TagKind::of(key)? {
        (TagKind::Protection, _) => Some((key.to_owned(), with_all_numbers(value)?)),
        (TagKind::Range, _) => Some((key.to_owned(), with_word_for_never(value)?)),
        (TagKind::GrowthPause, subject) => decline_in_pause(subject, value),
        _ => None,
    }
}

/// Completes the value of the protection's tag. Up to 0.1.8, it omitted the last numbers while they had their first values.
fn with_all_numbers(value: &str) -> Option<String> {
    match value.split('.').count() {
        1 if value == FLAG_VALUE => Some("1.0.0.1.0".to_owned()),
        1 => Some(format!("{value}.0.0.1.0")),
        3 => Some(format!("{value}.1.0")),
        4 => Some(format!("{value}.0")),
        _ => None,
    }
}

/// Converts a range of 0.1.7 and 0.1.8, which wrote 100 years for `never`.
fn with_word_for_never(value: &str) -> Option<String> {
    let sizes = value.strip_suffix(" 3153600000")?;
    Some(format!("{sizes} {NEVER}"))
}

/// Converts a decline of 0.1.7 and 0.1.8, which wrote it as a pause without attempts.
fn decline_in_pause(subject: &str, value: &str) -> Option<Tag> {
    let (group, version) = subject.split_once(".declined.")?;
    let value = match *value.splitn(3, ' ').collect::<Vec<_>>() {
        [time, "0"] => time.to_owned(),
        [time, "0", cause] => format!("{time} {cause}"),
        _ => return None,
    };
    Some((TagKind::Decline.key_for(format!("{group}.{version}")), value))
}

/// Reads the tag about snapshot policies of 0.1.5, which has no numbers.
pub(super) fn read_policies(value: &str) -> Option<RecordedPolicies> {
    (value == FLAG_VALUE).then_some(RecordedPolicies::WithoutNumbers)
}

/// Reads a replacement of 0.1.0 and 0.1.1, which lacks the end of the host key.
pub(super) fn read_removal(value: &str) -> Option<RecordedRemoval> {
    let [machine, REPLACEMENT] = *value.split(' ').collect::<Vec<_>>() else { return None };
    Some(RecordedRemoval {
        kind: PendingRemoval::Replacement,
        machine: machine.into(),
        end_of_host_key: None,
    })
}
