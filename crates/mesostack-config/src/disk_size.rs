//! Sizes of disks, written as `"40GB"`, `"40 GiB"` or `"0.5T"`.

use std::{fmt, num::NonZeroU32, str::FromStr};

use toml::de::DeValue;

use super::{
    key_type::KeyType,
    mistake::Mistake,
    program_flags::megabytes,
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
    /// The text is no size, or no whole number of gigabytes.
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
        let value = keys.value(key, KeyType::Text)?;
        let (problem, written) = match value.get_ref() {
            DeValue::String(text) => match text.parse() {
                Ok(size) => return Some(size),
                Err(reason) => {
                    (Mistake::new(value.span(), format!("`{path}` {reason}, not {text:?}")), text.to_string())
                }
            },
            other => {
                let written = other.as_integer().map(ToString::to_string).unwrap_or_default();
                (wrong_type(&path, value.span(), "a size in quotes, such as \"40GB\"", other), written)
            }
        };
        keys.found.add_problem(problem.help(match Self::nearest(&written) {
            Some(size) => format!("write \"{size}\""),
            None => "write a size such as \"40GB\", or remove the key".to_owned(),
        }));
        None
    }

    /// Reads an optional key like [`Self::read`]. `"none"`, `false` and a size of zero count as absent.
    pub(super) fn read_or_none(keys: &mut Section<'_, '_>, key: &'static str) -> Option<Self> {
        let zero = KeyType::WholeNumber { low: 0, high: 0 };
        let expected = KeyType::AnyOf(vec![KeyType::Text, KeyType::Boolean, zero]);
        let is_none = match keys.value(key, expected)?.get_ref() {
            DeValue::String(text) => text.trim().eq_ignore_ascii_case("none") || megabytes(text) == Some(0.0),
            DeValue::Integer(number) => number.as_str() == "0",
            other => other.as_bool() == Some(false),
        };
        if is_none { None } else { Self::read(keys, key) }
    }

    /// Returns the size that a refused text such as `40` or `2500MB` probably means.
    fn nearest(text: &str) -> Option<Self> {
        let megabytes =
            megabytes(text).or_else(|| megabytes(&format!("{text}GB"))).filter(|size| *size >= 1.0)?;
        Self::from_gib((megabytes / 1024.0).ceil() as u64)
    }
}

impl FromStr for DiskSize {
    type Err = InvalidDiskSize;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let gib = megabytes(text).map(|megabytes| megabytes / 1024.0).filter(|gib| gib.fract() == 0.0);
        Self::from_gib(gib.ok_or(InvalidDiskSize::Spelling)? as u64).ok_or(InvalidDiskSize::OutOfRange)
    }
}

impl fmt::Display for DiskSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}GB", self.0)
    }
}
