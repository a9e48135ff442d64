//! Values of Mesos resources and attributes in their text form: `cpus:4;ports:[31000-32000]`, `rack:r1`.

use std::{collections::BTreeSet, fmt};

/// The value of a resource or an attribute.
#[derive(Clone, Debug, PartialEq)]
pub enum MesosValue {
    /// `4`, `0.5`
    Scalar(f64),
    /// `[31000-32000, 33000-33000]`
    Ranges(Vec<(u64, u64)>),
    /// `{a, b}`
    Set(BTreeSet<String>),
    /// Any other text. Only attributes can be texts.
    Text(String),
}

impl MesosValue {
    /// Parses a value like Mesos, which ignores spaces.
    ///
    /// # Errors
    /// A message about brackets that are not closed or do not contain ranges.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text = text.chars().filter(|c| !c.is_whitespace()).collect::<String>();
        let within = |open, close| text.strip_prefix(open).map(|rest: &str| rest.strip_suffix(close));
        if let Some(inside) = within('[', ']') {
            let ranges = inside.and_then(|inside| inside.split(',').map(range).collect::<Option<Vec<_>>>());
            return ranges.map(Self::Ranges).ok_or_else(|| format!("`{text}` is not a list of ranges"));
        }
        if let Some(inside) = within('{', '}') {
            let words = inside.map(|inside| inside.split(',').map(str::to_owned).collect());
            return words.map(Self::Set).ok_or_else(|| format!("`{text}` has no closing bracket"));
        }
        match text.parse::<f64>() {
            Ok(number) if number.is_finite() => Ok(Self::Scalar(number)),
            _ => Ok(Self::Text(text)),
        }
    }
}

/// Parses `31000-32000`. A single number is a range of one.
pub(super) fn range(text: &str) -> Option<(u64, u64)> {
    let text = text.trim();
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let first = first.trim().parse().ok()?;
    let last = last.trim().parse().ok()?;
    (first <= last).then_some((first, last))
}

impl fmt::Display for MesosValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Scalar(number) => write!(f, "{number}"),
            Self::Ranges(ranges) => {
                let ranges = ranges.iter().map(|(first, last)| format!("{first}-{last}"));
                write!(f, "[{}]", ranges.collect::<Vec<_>>().join(","))
            }
            Self::Set(words) => write!(f, "{{{}}}", words.iter().cloned().collect::<Vec<_>>().join(",")),
            Self::Text(text) => f.write_str(text),
        }
    }
}

/// Splits a text such as `rack:r1;zone:a` into names and values.
pub fn entries(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let parts = text.split([';', '\n']).map(str::trim).filter(|part| !part.is_empty());
    parts.map(|part| part.split_once(':').map_or((part, ""), |(name, value)| (name.trim(), value.trim())))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn values_are_parsed_like_mesos_does() {
        let read = |text| MesosValue::parse(text).map(|value| value.to_string());
        assert_eq!(read("2.50"), Ok("2.5".to_owned()));
        assert_eq!(read("[31000 - 32000, 5-5]"), Ok("[31000-32000,5-5]".to_owned()));
        assert_eq!(read("{b, a}"), Ok("{a,b}".to_owned()));
        assert_eq!(read("r1"), Ok("r1".to_owned()));
        assert!(read("[9-1]").is_err());
        assert!(read("{a").is_err());
    }

    proptest! {
        #[test]
        fn a_written_value_is_parsed_back(text in "\\PC{0,20}") {
            if let Ok(value) = MesosValue::parse(&text) {
                prop_assert_eq!(MesosValue::parse(&value.to_string()), Ok(value));
            }
        }
    }
}
