//! The id of an image build. It is in the names of the build's temporary resources, which can be in a cluster's network.

use std::{fmt, str::FromStr};

use serde::Serialize;
use uuid::Uuid;

const PREFIX: &str = "mesostack-build-";
const TEST_MACHINE_SUFFIX: &str = "-try";
const DIGITS: usize = 12;

/// Id of a build: twelve random hexadecimal digits, unique among all builders.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(transparent)]
pub struct BuildId(String);

/// Error for text that is not a build id.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a build's id is {DIGITS} hexadecimal digits")]
pub struct InvalidBuildId;

impl BuildId {
    /// Creates a random id.
    pub fn random() -> Self {
        Self(Uuid::new_v4().simple().to_string()[..DIGITS].to_owned())
    }

    /// Parses the id from a resource's name. Returns `None` if the resource belongs to no build.
    pub fn from_name(name: &str) -> Option<Self> {
        let rest = name.strip_prefix(PREFIX)?;
        rest.strip_suffix(TEST_MACHINE_SUFFIX).unwrap_or(rest).parse().ok()
    }

    /// Name of the build's network, machine and unfinished template.
    pub fn name(&self) -> String {
        format!("{PREFIX}{}", self.0)
    }

    /// Name of the test machine.
    pub fn test_machine_name(&self) -> String {
        format!("{PREFIX}{}{TEST_MACHINE_SUFFIX}", self.0)
    }
}

impl fmt::Display for BuildId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for BuildId {
    type Err = InvalidBuildId;

    fn from_str(text: &str) -> Result<Self, InvalidBuildId> {
        let hexadecimal = text.chars().all(|c| c.is_ascii_digit() || ('a'..='f').contains(&c));
        if text.len() == DIGITS && hexadecimal { Ok(Self(text.to_owned())) } else { Err(InvalidBuildId) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_build_id_is_parsed_from_every_name() {
        let id = BuildId::random();
        assert_eq!(BuildId::from_name(&id.name()), Some(id.clone()));
        assert_eq!(BuildId::from_name(&id.test_machine_name()), Some(id));
    }

    #[test]
    fn other_names_are_not_parsed_as_a_build() {
        for name in [
            "mesostack-build-",
            "mesostack-build-xyz",
            "mesostack-build-0123456789ab-x",
            "mesos-0123456789ab",
        ] {
            assert_eq!(BuildId::from_name(name), None, "{name}");
        }
    }
}
