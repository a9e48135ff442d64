//! Prints events as JSON lines, for other programs.

use std::io::Write;

use jiff::Timestamp;
use mesostack_messages::events::{Event, Listener, SCHEMA};

/// Writes a JSON object for each event to standard output.
#[derive(Debug)]
pub(super) struct Lines;

impl Listener for Lines {
    fn on_event(&self, event: Event) {
        // A closed pipe must not stop the run.
        let _ = writeln!(std::io::stdout(), "{}", line(Timestamp::now(), &event));
    }
}

/// Returns the fields of the event with its time.
fn line(at: Timestamp, event: &Event) -> String {
    let mut fields = match serde_json::to_value(event) {
        Ok(serde_json::Value::Object(fields)) => fields,
        _ => serde_json::Map::new(),
    };
    fields.insert("v".to_owned(), SCHEMA.into());
    fields.insert("at".to_owned(), format!("{at:.3}").into());
    serde_json::Value::Object(fields).to_string()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use mesostack_messages::events::Work;

    use super::*;

    fn at() -> Timestamp {
        "2026-11-23T09:00:00.25Z".parse().unwrap()
    }

    #[test]
    fn an_event_is_one_line_with_name_time_and_fields() {
        let event = Event::Done {
            work: Work::new("start master-1"),
            detail: Some("172.16.0.20".into()),
            took: Duration::from_micros(1_234_567),
        };
        assert_eq!(
            line(at(), &event),
            r#"{"at":"2026-11-23T09:00:00.250Z","detail":"172.16.0.20","event":"done","took":1.235,"v":1,"work":"start master-1"}"#
        );
    }

    #[test]
    fn line_breaks_in_an_error_are_escaped() {
        let event = Event::Failed { work: Work::new("x"), error: "first\nsecond".into() };
        assert!(!line(at(), &event).contains('\n'));
    }
}
