//! Durations in the file, in flags and in options. The crate `units` has their grammar.

use std::time::Duration;

pub use units::durations::parse_duration;

/// The advice for a text that is not a duration.
pub const DURATION_HELP: &str =
    "write each number with one of the units s, m, h, d and w, such as 90s, 1h30m or 1.5d";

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
