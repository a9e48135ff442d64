//! The form in which users read a time.

use jiff::Timestamp;

/// Formats a time to the second, such as `2026-12-31 23:59:00 UTC`.
pub fn time_text(time: Timestamp) -> String {
    time.strftime("%Y-%m-%d %H:%M:%S UTC").to_string()
}
