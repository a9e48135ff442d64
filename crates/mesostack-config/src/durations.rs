//! The grammar of durations in the file, in flags and in options.
//!
//! The scheduler's `cron.py` reads labels with the same grammar, and `duration-examples.json` tests both.
//! jiff's parser is not used, since it refuses `1.5days` and `2H`, which flags and labels can have.

use std::{sync::LazyLock, time::Duration};

use regex_lite::Regex;

use crate::units::{self, Part, Unit};

/// The advice for a text that is not a duration.
pub const DURATION_HELP: &str =
    "write each number with one of the units s, m, h, d and w, such as 90s, 1h30m or 1.5d";

/// The units, in nanoseconds.
pub(crate) const UNITS: &[Unit] = &[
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
    Some(Duration::from_nanos(units::sum(&parts(text)?).round() as u64))
}

/// Splits a duration into numbers with units.
pub(crate) fn parts(text: &str) -> Option<Vec<Part>> {
    let mut text = Vec::from_iter(text.split_whitespace()).join(" ").to_lowercase();
    for (form, plain) in &*OTHER_FORMS {
        text = form.replace_all(&text, *plain).into_owned();
    }
    units::parts(&text, UNITS)
}

/// Writes a duration as the file has it: `90s`, `15m`, `1h30m`.
pub(crate) fn readable(duration: Duration) -> String {
    jiff::SignedDuration::try_from(duration).map_or_else(
        |_| format!("{}s", duration.as_secs()),
        |duration| format!("{duration:#}").replace(' ', ""),
    )
}

#[cfg(test)]
mod tests {
    use jiff::{
        SignedDuration,
        fmt::friendly::{Designator, Spacing, SpanPrinter},
    };

    use super::*;

    #[test]
    fn the_examples_have_the_same_lengths_as_on_the_masters() {
        let examples = include_str!("../../mesostack-node/python/tests/duration-examples.json");
        let examples: serde_json::Value = serde_json::from_str(examples).unwrap();
        for (seconds, texts) in examples["by_seconds"].as_object().unwrap() {
            let length = Duration::from_secs_f64(seconds.parse().unwrap());
            for text in texts.as_array().unwrap() {
                assert_eq!(parse_duration(text.as_str().unwrap()), Some(length), "{text}");
            }
        }
        for text in examples["refused"].as_array().unwrap() {
            assert_eq!(parse_duration(text.as_str().unwrap()), None, "{text}");
        }
    }

    /// 0.1.6 has read the file and the options with jiff.
    #[test]
    fn the_forms_of_jiff_keep_their_meaning() {
        for length in [Duration::new(3661, 1_001_001), Duration::new(900_125, 123_456_789)] {
            let signed = SignedDuration::try_from(length).unwrap();
            let clock = SpanPrinter::new().hours_minutes_seconds(true).duration_to_string(&signed);
            let spaced =
                SpanPrinter::new().spacing(Spacing::BetweenUnitsAndDesignators).comma_after_designator(true);
            let with_words =
                [Designator::Verbose, Designator::Short, Designator::Compact, Designator::HumanTime]
                    .map(|words| spaced.clone().designator(words).duration_to_string(&signed));
            for text in [signed.to_string(), readable(length), clock].iter().chain(&with_words) {
                assert_eq!(parse_duration(text), Some(length), "{text}");
            }
        }
    }

    #[test]
    fn any_duration_can_be_added_to_the_present_time() {
        for text in ["2562047788015215h".to_owned(), format!("{}w", "9".repeat(400))] {
            assert!(std::time::Instant::now().checked_add(parse_duration(&text).unwrap()).is_some());
        }
    }
}
