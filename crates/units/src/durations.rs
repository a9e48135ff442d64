//! The grammar of durations.
//!
//! The scheduler's `cron.py` reads labels with the same grammar, and `duration-examples.json` tests both.
//! jiff's parser is not used, since it refuses `1.5days` and `2H`, which flags and labels can have.

use std::{sync::LazyLock, time::Duration};

use regex_lite::Regex;

use crate::{Part, Unit};

/// The units, in nanoseconds.
pub const UNITS: &[Unit] = &[
    ("ns", &["nsec", "nsecs", "nano", "nanos", "nanosecond", "nanoseconds"], 1.0),
    ("us", &["usec", "usecs", "micro", "micros", "microsecond", "microseconds"], 1e3),
    ("ms", &["msec", "msecs", "milli", "millis", "millisecond", "milliseconds"], 1e6),
    ("secs", &["s", "sec", "second", "seconds"], 1e9),
    ("mins", &["m", "min", "minute", "minutes"], 60e9),
    ("hrs", &["h", "hr", "hour", "hours"], 3600e9),
    ("days", &["d", "day"], 86_400e9),
    ("weeks", &["w", "wk", "wks", "week"], 604_800e9),
];

/// The replacements that turn the other forms into numbers with units.
static OTHER_FORMS: LazyLock<[(Regex, &str); 7]> = LazyLock::new(|| {
    [
        (r"^\+", ""),
        ("µ", "u"),
        // 1,5h, but not 3,600s, where the comma can separate thousands
        (r"(\d),((?:\d{1,2}|\d{4,})(?:\D|$))", "${1}.${2}"),
        // 1 hour, 30 minutes
        (r"([a-z]),\s", "${1}"),
        // 3 600 s
        (r"\s(\d{3})", "${1}"),
        // 01:30:00
        (r"^(\d+):(\d+):([\d.]+)$", "${1}h${2}m${3}s"),
        // P1DT12H
        (r"^p((?:[\d.]+[wd])*)(?:t((?:[\d.]+[hms])+))?$", "${1}${2}"),
    ]
    .map(|(form, plain)| (Regex::new(form).expect("a valid pattern"), plain))
});

/// Parses a duration such as `1h30m`. The result is at most 584 years, so that it can be added to the present time.
pub fn parse_duration(text: &str) -> Option<Duration> {
    Some(Duration::from_nanos(crate::sum(&parts(text)?).round() as u64))
}

/// Splits a duration into numbers with units.
pub fn parts(text: &str) -> Option<Vec<Part>> {
    let mut text = Vec::from_iter(text.split_whitespace()).join(" ").to_lowercase();
    for (form, plain) in &*OTHER_FORMS {
        text = form.replace_all(&text, *plain).into_owned();
    }
    crate::parts(&text, UNITS)
}
