//! Durations and sizes: from common spellings to those of Mesos.

use units::{Unit, durations, parts, sum};

/// The units of size, in bytes.
const SIZES: &[Unit] = &[
    ("B", &["byte", "bytes"], 1.0),
    ("KB", &["k", "ki", "kib"], 1024.0),
    ("MB", &["m", "mi", "mib"], 1_048_576.0),
    ("GB", &["g", "gi", "gib"], 1_073_741_824.0),
    ("TB", &["t", "ti", "tib"], 1_099_511_627_776.0),
];

/// Converts a duration to the form of Mesos. Returns `None` if the text is not a duration.
pub(super) fn mesos_duration(text: &str) -> Option<String> {
    match durations::parts(text)?.as_slice() {
        [(number, unit, _)] => Some(format!("{number}{unit}")),
        many => Some(format!("{}secs", sum(many) / 1e9)),
    }
}

/// Returns true for a duration above zero in the form of Mesos.
pub(super) fn is_mesos_duration(text: &str) -> bool {
    durations::UNITS.iter().any(|(unit, ..)| {
        text.strip_suffix(unit).is_some_and(|number| number.parse::<f64>().is_ok_and(|number| number > 0.0))
    })
}

pub(super) fn nanoseconds(text: &str) -> Option<f64> {
    Some(sum(&durations::parts(text)?))
}

/// Converts a duration to a whole number of units of `unit` nanoseconds. Returns `None` if that is not possible.
pub(super) fn whole_units(text: &str, unit: f64) -> Option<String> {
    let number = nanoseconds(text)? / unit;
    (number.fract() == 0.0).then(|| number.to_string())
}

/// Converts a size to the form of Mesos: a whole number and a unit.
pub(super) fn mesos_size(text: &str) -> Option<String> {
    match parts(text, SIZES)?.as_slice() {
        [(number, unit, _)] if number.fract() == 0.0 => Some(format!("{number}{unit}")),
        many => Some(sum(many)).filter(|bytes| bytes.fract() == 0.0).map(|bytes| format!("{bytes}B")),
    }
}

/// Converts a size to megabytes, the unit of the resources `mem` and `disk`. Every size of the file is read with these units.
pub(crate) fn megabytes(text: &str) -> Option<f64> {
    Some(sum(&parts(text, SIZES)?) / 1_048_576.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_converted_to_the_form_of_mesos() {
        for (text, read) in [
            ("15secs", Some("15secs")),
            ("15s", Some("15secs")),
            ("1.5 hours", Some("1.5hrs")),
            ("1h30m", Some("5400secs")),
            ("PT15M", Some("15mins")),
            ("2weeks", Some("2weeks")),
            ("0ns", Some("0ns")),
            ("15", None),
            ("soon", None),
            ("5 parsecs", None),
            ("", None),
        ] {
            assert_eq!(mesos_duration(text).as_deref(), read, "{text}");
        }
        assert_eq!(whole_units("2m", 1e6).as_deref(), Some("120000"));
        assert_eq!(whole_units("1500ms", 1e9), None);
    }

    #[test]
    fn sizes_are_converted_to_the_form_of_mesos() {
        for (text, read) in [
            ("2GB", Some("2GB")),
            ("2 GiB", Some("2GB")),
            ("512m", Some("512MB")),
            ("1.5KB", Some("1536B")),
            ("0.3B", None),
            ("2", None),
            ("GB", None),
        ] {
            assert_eq!(mesos_size(text).as_deref(), read, "{text}");
        }
        assert_eq!(megabytes("8GB"), Some(8192.0));
    }
}
