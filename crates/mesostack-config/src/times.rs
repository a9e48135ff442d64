//! The parser of the times that users write. Other forms become ISO 8601 first, which jiff reads.

use std::ops::RangeInclusive;

use jiff::{
    Timestamp,
    civil::{Date, Time},
    fmt::temporal::Pieces,
    tz::Offset,
};
use regex_lite::{Captures, Regex};

/// The offsets that time zones have, in seconds.
const OFFSETS: RangeInclusive<i32> = -12 * 3600..=14 * 3600;
/// The forms of a date in which the day cannot be taken for the month.
const DATE_FORMS: [&str; 6] = ["%Y-%m-%d", "%Y/%m/%d", "%b %d %Y", "%B %d %Y", "%d %b %Y", "%d %B %Y"];

/// The reason why a text is not a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidTime {
    #[error(
        "not a date of the calendar with a time of day; write a time such as \"2027-01-31 14:30\" in UTC, or 2027-01-31T15:30+01:00"
    )]
    Form,
    #[error(
        "a hyphen after the hour can begin the minutes or an offset; write the minutes as in 14:15, and an offset as in 14:00-05:00"
    )]
    HyphenAfterHour,
    #[error(
        "only UTC, GMT or an offset from -12:00 to +14:00 can follow the time of day; write a time such as \"2027-01-31 15:30 +01:00\""
    )]
    Zone,
}

/// Parses a time, which is in UTC unless it has an offset.
///
/// # Errors
/// The text is not a time, or can mean several times.
pub fn parse_time(text: &str) -> Result<Timestamp, InvalidTime> {
    let text = Vec::from_iter(text.split_whitespace()).join(" ").to_uppercase();
    if let Some(seconds) = text.strip_prefix('@') {
        return seconds
            .parse()
            .ok()
            .and_then(|seconds| Timestamp::from_second(seconds).ok())
            .ok_or(InvalidTime::Form);
    }
    if find(r"\d[ T]\d\d?-\d\d($|[ Z+-])", &text).is_some() {
        return Err(InvalidTime::HyphenAfterHour);
    }
    match parse_iso(&text) {
        // The date and the time of day are valid after the conversion.
        Err(InvalidTime::Form) => {
            parse_iso(&to_iso(&text).ok_or(InvalidTime::Form)?).or(Err(InvalidTime::Zone))
        }
        result => result,
    }
}

fn parse_iso(text: &str) -> Result<Timestamp, InvalidTime> {
    let text = text.replace("GMT", "UTC");
    let text =
        text.trim_end_matches("UTC").trim_end().replace(" +", "+").replace(" -", "-").replace(" Z", "Z");
    let pieces = Pieces::parse(&text).or(Err(InvalidTime::Form))?;
    let offset = match pieces.to_numeric_offset() {
        Some(offset) if OFFSETS.contains(&offset.seconds()) => offset,
        None if pieces.time_zone_annotation().is_none() => Offset::UTC,
        _ => return Err(InvalidTime::Zone),
    };
    offset
        .to_timestamp(pieces.date().to_datetime(pieces.time().unwrap_or_default()))
        .or(Err(InvalidTime::Form))
}

/// Converts a form such as that of `date`, which has the year after the time of day.
fn to_iso(text: &str) -> Option<String> {
    let Some(found) = find(r"^(.+?)[ T](\d\d?)(:\d\d(?::\d\d(?:[.,]\d+)?)?) ?([AP]M)?(.*)$", text) else {
        return Some(parse_date(text)?.to_string());
    };
    let hour = match found.get(4) {
        Some(half) => Time::strptime("%I%p", format!("{}{}", &found[2], half.as_str())).ok()?.hour(),
        None => found[2].parse().ok()?,
    };
    let time: Time = format!("{hour:02}{}", &found[3]).parse().ok()?;
    let (year, zone): (Vec<_>, Vec<_>) =
        found[5].split_whitespace().partition(|word| word.starts_with(char::is_numeric));
    let date = parse_date(&format!("{} {}", &found[1], year.join(" ")))?;
    Some(format!("{date}T{time} {}", zone.join(" ").trim_start_matches("UTC").trim_start_matches("GMT")))
}

/// Parses a date after an optional weekday. jiff refuses a weekday that the date does not have.
fn parse_date(text: &str) -> Option<Date> {
    let text = text.replace(',', " ");
    let forms =
        ["", "%a ", "%A "].into_iter().flat_map(|weekday| DATE_FORMS.map(|date| format!("{weekday}{date}")));
    // `%Y` also takes one or two digits, which can be a day.
    forms.filter_map(|form| Date::strptime(form, text.trim()).ok()).find(|date| date.year() >= 1000)
}

fn find<'a>(pattern: &str, text: &'a str) -> Option<Captures<'a>> {
    Regex::new(pattern).expect("a valid pattern").captures(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_read(expected: &str, texts: &[&str]) {
        for text in texts {
            assert_eq!(parse_time(text), Ok(expected.parse().unwrap()), "{text}");
        }
    }

    fn assert_refused(cause: InvalidTime, texts: &[&str]) {
        for text in texts {
            assert_eq!(parse_time(text), Err(cause), "{text}");
        }
    }

    #[test]
    fn a_time_is_in_utc_unless_it_has_an_offset() {
        assert_read(
            "2027-01-31T14:30Z",
            &[
                "2027-01-31 14:30",
                "2027-01-31 14:30:00 UTC",
                "2027-01-31 14:30 GMT",
                "2027-01-31t14:30z",
                "20270131T143000Z",
                "2027-01-31 15:30:00 +0100",
                "2027-01-31 9:30-05",
                "2027-01-31 15:30 UTC+01:00",
                "2027-01-31T15:30+01:00[Europe/Paris]",
            ],
        );
        assert_read("2027-01-31T19:00Z", &["2027-01-31 19", "2027-01-31T14-05:00", "2027-01-31 14 -05"]);
        assert_read("2027-01-31T00:00Z", &["2027-01-31", "31 Jan 2027", "2027-01-31 12:00 am"]);
    }

    #[test]
    fn the_forms_of_people_and_of_other_programs_are_read() {
        assert_read(
            "2027-01-02T09:30Z",
            &[
                "2027-01-02 9:30",
                "2027-1-2T9:30Z",
                " 2027/01/02\u{a0}09:30\r\n",
                "2027-01-02 09:30:00,000",
                "Sat Jan  2 09:30:00 UTC 2027",
                "Sat Jan  2 09:30:00 AM UTC 2027",
                "Sat 02 Jan 2027 09:30:00 AM UTC",
                "Sat  2 Jan 09:30:00 GMT 2027",
                "Sat, 02 Jan 2027 09:30:00 GMT",
                "Sat, 02 Jan 2027 04:30:00 -0500",
                "Sat Jan 2 10:30:00 2027 +0100",
                "Sat Jan  2 06:30:00 -03 2027",
                "Sat 2027-01-02 09:30:00 UTC",
                "Saturday, January 2, 2027 3:00pm +05:30",
                "@1798882200",
            ],
        );
    }

    #[test]
    fn a_text_with_no_meaning_or_with_several_is_refused_with_its_cause() {
        assert_refused(
            InvalidTime::Form,
            &[
                "",
                "yesterday",
                "14:30",
                "31.1.2027",
                "01/02/03 14:30",
                "Jan 2 14:30",
                "Jan 2027",
                "2027-02-30 14:30",
                "2027-01-31 25:00",
                "2027-01-31 14:30 AM",
                "2027-01-31 14.30",
                "2027-01-31 14:305",
                "Mon Jan  2 09:30:00 UTC 2027",
                "@1798882200000",
            ],
        );
        assert_refused(
            InvalidTime::HyphenAfterHour,
            &["2026-12-30 14-15", "2026-12-30 14-05 UTC", "2026-12-30T14-15-00Z", "2026-12-30 9-00"],
        );
        assert_refused(
            InvalidTime::Zone,
            &[
                "2027-01-31 14:30 CET",
                "Sat Jan  2 09:30:00 CST 2027",
                "2027-01-31 14:30[Europe/Paris]",
                "2027-01-31 14:30-15:00",
                "2027-01-31 14+15",
            ],
        );
    }
}
