//! Durations and sizes: from common spellings to those of Mesos.

/// Units of time: spelling of Mesos, other spellings, nanoseconds.
const TIMES: &[(&str, &[&str], f64)] = &[
    ("ns", &["nanosecond", "nanoseconds"], 1.0),
    ("us", &["µs", "microsecond", "microseconds"], 1e3),
    ("ms", &["msec", "msecs", "millisecond", "milliseconds"], 1e6),
    ("secs", &["s", "sec", "second", "seconds"], 1e9),
    ("mins", &["m", "min", "minute", "minutes"], 60e9),
    ("hrs", &["h", "hr", "hour", "hours"], 3600e9),
    ("days", &["d", "day"], 86_400e9),
    ("weeks", &["w", "week"], 604_800e9),
];

/// Units of size: spelling of Mesos, other spellings, bytes.
const SIZES: &[(&str, &[&str], f64)] = &[
    ("B", &["byte", "bytes"], 1.0),
    ("KB", &["k", "ki", "kib"], 1024.0),
    ("MB", &["m", "mi", "mib"], 1_048_576.0),
    ("GB", &["g", "gi", "gib"], 1_073_741_824.0),
    ("TB", &["t", "ti", "tib"], 1_099_511_627_776.0),
];

/// Converts a duration to the form of Mesos. Returns `None` if the text is not a duration.
pub(super) fn mesos_duration(text: &str) -> Option<String> {
    match parts(text, TIMES)?.as_slice() {
        [(number, unit, _)] => Some(format!("{number}{unit}")),
        many => Some(format!("{}secs", sum(many) / 1e9)),
    }
}

/// Returns true for a duration above zero in the form of Mesos.
pub(super) fn is_mesos_duration(text: &str) -> bool {
    TIMES.iter().any(|(unit, ..)| {
        text.strip_suffix(unit).is_some_and(|number| number.parse::<f64>().is_ok_and(|number| number > 0.0))
    })
}

pub(super) fn nanoseconds(text: &str) -> Option<f64> {
    Some(sum(&parts(text, TIMES)?))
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

type Part = (f64, &'static str, f64);

fn sum(parts: &[Part]) -> f64 {
    parts.iter().map(|(number, _, each)| number * each).sum()
}

/// Splits a text such as `1h30m` or `90 secs` into numbers with units.
fn parts(text: &str, units: &[(&'static str, &[&str], f64)]) -> Option<Vec<Part>> {
    let mut rest = text.trim();
    let mut parts = Vec::new();
    while !rest.is_empty() {
        let end = rest.find(|c: char| !c.is_ascii_digit() && c != '.')?;
        let (number, after) = rest.split_at(end);
        let after = after.trim_start();
        let end = after.find(|c: char| !c.is_alphabetic()).unwrap_or(after.len());
        let (word, after) = after.split_at(end);
        let is = |name: &str| name.eq_ignore_ascii_case(word);
        let unit = units.iter().find(|(name, others, _)| is(name) || others.iter().any(|other| is(other)))?;
        parts.push((number.parse().ok()?, unit.0, unit.2));
        rest = after.trim_start();
    }
    (!parts.is_empty()).then_some(parts)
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
