//! Sizes of disks, written as `"40GB"`.

use std::{fmt, num::NonZeroU32, str::FromStr};

use toml::de::DeValue;

use super::{
    problem::Problem,
    section::{Section, wrong_type},
};

/// The largest size: 64 TiB. A stock CloudStack allows 2000 GB, but its administrator can allow more.
const MAX_GIB: u32 = 65_536;

/// The size of a disk, in whole gigabytes. As in CloudStack, a gigabyte has 2³⁰ bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DiskSize(NonZeroU32);

/// The reason why a text is no [`DiskSize`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidDiskSize {
    /// The text is not a whole number followed by `GB`.
    #[error("must be a whole number of gigabytes, such as \"40GB\"")]
    Spelling,
    /// The number is zero or too large.
    #[error("must be from 1GB to {MAX_GIB}GB")]
    OutOfRange,
}

impl DiskSize {
    /// Returns the size of that many gigabytes; `None` for zero and for more than 64 TiB.
    pub fn from_gib(gib: u64) -> Option<Self> {
        u32::try_from(gib).ok().filter(|gib| *gib <= MAX_GIB).and_then(NonZeroU32::new).map(Self)
    }

    /// Returns the number of gigabytes, which is the unit of CloudStack's parameters.
    pub fn gib(self) -> u64 {
        self.0.get().into()
    }

    /// Reads an optional key. A wrong value is reported and counts as absent.
    pub(super) fn read(keys: &mut Section<'_, '_>, key: &'static str) -> Option<Self> {
        let path = keys.path_of(key);
        let value = keys.value(key)?;
        let (problem, written) = match value.get_ref() {
            DeValue::String(text) => match text.parse() {
                Ok(size) => return Some(size),
                Err(reason) => {
                    (Problem::new(value.span(), format!("`{path}` {reason}, not {text:?}")), text.to_string())
                }
            },
            other => {
                let written = other.as_integer().map(ToString::to_string).unwrap_or_default();
                (wrong_type(&path, value.span(), "a size in quotes, such as \"40GB\"", other), written)
            }
        };
        keys.found.add_problem(problem.help(match Self::from_other_spelling(&written) {
            Some(size) => format!("write \"{size}\""),
            None => "write a size such as \"40GB\", or remove the key".to_owned(),
        }));
        None
    }

    /// Returns the size that a text such as `40 GiB`, `40` or `1.5T` probably means.
    fn from_other_spelling(text: &str) -> Option<Self> {
        let text = text.trim().to_ascii_lowercase();
        let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
        let factor = match unit.trim_end_matches('b').trim_end_matches('i') {
            "m" => 1.0 / 1024.0,
            "g" => 1.0,
            "t" => 1024.0,
            _ if unit.is_empty() => 1.0,
            _ => return None,
        };
        let gib = (number.trim().parse::<f64>().ok()? * factor).ceil();
        format!("{gib}GB").parse().ok()
    }
}

impl FromStr for DiskSize {
    type Err = InvalidDiskSize;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_number = |digits: &&str| !digits.is_empty() && digits.bytes().all(|c| c.is_ascii_digit());
        let digits = text.strip_suffix("GB").filter(is_number).ok_or(InvalidDiskSize::Spelling)?;
        digits.parse().ok().and_then(Self::from_gib).ok_or(InvalidDiskSize::OutOfRange)
    }
}

impl fmt::Display for DiskSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}GB", self.0)
    }
}
