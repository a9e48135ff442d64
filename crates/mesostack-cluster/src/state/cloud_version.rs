//! Comparisons of the version that a CloudStack reports. A version that cannot be parsed counts as the newest.

/// Returns true if the version is older than a release.
pub(crate) fn is_before(version: &str, release: [u32; 3]) -> bool {
    numbers(version).is_some_and(|version| version < release)
}

/// Returns true for a CloudStack that lacks the changes that these two releases share.
pub(crate) fn is_before_4_19_2_or_4_20_1(version: &str) -> bool {
    is_before(version, [4, 19, 2]) || numbers(version) == Some([4, 20, 0])
}

/// Parses the first three numbers of a version such as `4.22.0.0-SNAPSHOT`.
fn numbers(version: &str) -> Option<[u32; 3]> {
    let mut numbers = version.split(['.', '-']).map(|number| number.parse().ok());
    Some([numbers.next()??, numbers.next()??, numbers.next().flatten().unwrap_or_default()])
}
