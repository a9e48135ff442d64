//! The version that a user means. Marathon names each version by its time, with milliseconds.

use jiff::Timestamp;
use mesostack_config::parse_time;
use mesostack_messages::UserError;
use mesostack_node::one_line;

/// Returns the one of `names` that has the given time, whose milliseconds can be left out. Returns `given` if there is none.
pub(super) fn version_name(given: &str, names: &[String]) -> Result<String, UserError> {
    if names.iter().any(|name| name == given) {
        return Ok(given.to_owned());
    }
    let wanted = parse_time(given).map_err(|cause| {
        let message = format!("Marathon has no version {}: {cause}", one_line(given));
        UserError::new(message, "a version is a time, and `mesostack apps show ID` lists the versions")
    })?;
    let is_meant = |time: Timestamp| {
        time == wanted || wanted.subsec_nanosecond() == 0 && time.as_second() == wanted.as_second()
    };
    let meant =
        Vec::from_iter(names.iter().map(String::as_str).filter(|name| name.parse().is_ok_and(is_meant)));
    if meant.len() > 1 {
        let message = format!("several versions are from that second: {}", meant.join(", "));
        return Err(UserError::new(message, "name one of them with --to"));
    }
    Ok(meant.first().copied().unwrap_or(given).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_is_found_by_any_form_of_its_time() {
        let names = ["2027-01-31T09:30:07.120Z", "2027-01-31T09:30:05.500Z", "2027-01-31T09:30:05Z"]
            .map(str::to_owned);
        let find = |given| version_name(given, &names).map_err(|error| error.to_string());
        for (given, at) in [
            ("2027-01-31 9:30:07", 0),
            ("Sun Jan 31 09:30:07 UTC 2027", 0),
            ("2027-01-31T10:30:05.5+01:00", 1),
            ("2027-01-31T09:30:05Z", 2),
        ] {
            assert_eq!(find(given).unwrap(), names[at], "{given}");
        }
        for unknown in ["2027-01-31T09:30:07.121Z", "2027-01-31 9:30"] {
            assert_eq!(find(unknown).unwrap(), unknown);
        }
        assert!(find("2027-01-31 9:30:05").unwrap_err().ends_with(&names[1..].join(", ")));
        assert!(find("2027-01-31 9:30:07 CET").unwrap_err().contains("only UTC"));
    }
}
