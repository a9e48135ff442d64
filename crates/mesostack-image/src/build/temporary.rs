//! The public ports of a build, which follow from the build's id.

pub(super) use mesostack_cluster::builds::{BuildId, Purpose};

/// First pair of public ports to try. It depends on the id, so that two builds behind one address rarely
/// try the same ports.
pub(super) fn first_port(build: &BuildId) -> u16 {
    let number = u64::from_str_radix(&build.to_string(), 16).unwrap_or_default();
    // The remainder is below 5000, so it fits.
    50_000 + 2 * (number % 5_000) as u16
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn ports_lie_in_the_range_for_the_purpose(number in any::<u128>()) {
            let id: BuildId = format!("{number:032x}")[..12].parse().unwrap();
            prop_assert!((50_000..60_000).contains(&first_port(&id)) && first_port(&id).is_multiple_of(2));
        }
    }
}
