//! Texts of numbers with units, such as `1h30m` or `2 GiB`. mesostack and devcloud read them in the same way.

pub mod durations;

/// A unit: its spelling in Mesos, its other spellings, and its multiple of the smallest unit.
pub type Unit = (&'static str, &'static [&'static str], f64);

/// A number, with the first spelling and the multiple of its unit.
pub type Part = (f64, &'static str, f64);

/// Returns the whole amount in the smallest unit.
pub fn sum(parts: &[Part]) -> f64 {
    parts.iter().map(|(number, _, each)| number * each).sum()
}

/// Splits a text into numbers with units.
pub fn parts(text: &str, units: &[Unit]) -> Option<Vec<Part>> {
    let mut rest = text.trim();
    let mut parts = Vec::new();
    while !rest.is_empty() {
        let end = rest.find(|c: char| !c.is_ascii_digit() && c != '.')?;
        let (number, after) = rest.split_at(end);
        let after = after.trim_start();
        let end = after.find(|c: char| !c.is_alphabetic()).unwrap_or(after.len());
        let (word, after) = after.split_at(end);
        let is = |name: &str| name.eq_ignore_ascii_case(word);
        let unit = units.iter().find(|(name, others, _)| is(name) || others.iter().any(|other| is(other)))?;
        parts.push((number.parse().ok()?, unit.0, unit.2));
        rest = after.trim_start();
    }
    (!parts.is_empty()).then_some(parts)
}
