//! The share of long repetitions that a run makes: all with `MESOSTACK_TEST_LONG`, and otherwise a seeded sample.

/// A sample has one of this many items.
const STEP: usize = 12;

pub(crate) fn is_long() -> bool {
    std::env::var_os("MESOSTACK_TEST_LONG").is_some()
}

/// The value of `MESOSTACK_SEED`, or 1.
pub(crate) fn seed() -> u64 {
    environment_number("MESOSTACK_SEED").unwrap_or(1)
}

pub(crate) fn environment_number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok()?.parse().ok()
}

/// Selects evenly spaced items. The first one depends on the seed and the name, so that similar scenarios get other items.
pub(crate) fn sample<T>(name: &str, items: impl Iterator<Item = T>) -> impl Iterator<Item = T> {
    let step = if is_long() { 1 } else { STEP };
    let sum = name.bytes().map(u64::from).fold(seed(), u64::wrapping_add);
    items.skip(usize::try_from(sum % step as u64).expect("it is small")).step_by(step)
}
