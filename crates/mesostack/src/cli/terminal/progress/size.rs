//! Formats amounts of data for the user.

use mesostack_messages::counted;

/// Formats a number of bytes: `412 bytes`, `1.2 MB`.
pub(crate) fn size(bytes: u64) -> String {
    let units = [(1_000_000_000_000, "TB"), (1_000_000_000, "GB"), (1_000_000, "MB"), (1_000, "kB")];
    match units.into_iter().find(|(unit, _)| bytes >= *unit) {
        Some((unit, name)) => format!("{:.1} {name}", bytes as f64 / unit as f64),
        None => counted(bytes, "byte"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_suitable_units() {
        for (bytes, expected) in
            [(0, "0 bytes"), (999, "999 bytes"), (1_200_000, "1.2 MB"), (3 << 40, "3.3 TB")]
        {
            assert_eq!(size(bytes), expected);
        }
    }
}
