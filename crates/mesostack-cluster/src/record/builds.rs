//! Names and descriptions of an image build's temporary resources, which can be in a cluster's network.
//!
//! The leftovers of a killed build have to be found without a local file. Tags are no solution: they need a
//! second call, and a build killed before it would leave an unknown resource. The name and the description
//! are part of the create call. They record the operator, the longest duration and the ports that were opened
//! on a shared address. The server records the creation time.

use std::{
    fmt, fs, io,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    str::FromStr,
    time::Duration,
};

use serde::Serialize;
use uuid::Uuid;

const TEST_MACHINE_SUFFIX: &str = "-try";
const EARLIER_MACHINE_SUFFIX: &str = "-old";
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
    /// The start of the names of all builds' resources.
    pub const PREFIX: &str = "mesostack-build-";

    /// Creates a random id.
    pub fn random() -> Self {
        Self(Uuid::new_v4().simple().to_string()[..DIGITS].to_owned())
    }

    /// Parses the id from a resource's name. Returns `None` if the resource belongs to no build.
    pub fn from_name(name: &str) -> Option<Self> {
        let rest = name.strip_prefix(Self::PREFIX)?;
        rest.strip_suffix(TEST_MACHINE_SUFFIX)
            .or(rest.strip_suffix(EARLIER_MACHINE_SUFFIX))
            .unwrap_or(rest)
            .parse()
            .ok()
    }

    /// Name of the build's network, machine and unfinished template.
    pub fn name(&self) -> String {
        format!("{}{}", Self::PREFIX, self.0)
    }

    /// Path of the SSH key of a kept build machine.
    pub fn key_file(&self, directory: &Path) -> PathBuf {
        directory.join(format!("{}.key", self.name()))
    }

    /// Removes the SSH key of a kept build from `directory`, if it exists. Without the machine the key is
    /// useless.
    ///
    /// # Errors
    /// Fails if the file exists and cannot be removed.
    pub fn forget_key(&self, directory: &Path) -> io::Result<()> {
        match fs::remove_file(self.key_file(directory)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            outcome => outcome,
        }
    }

    /// Name of the machine from which the packages of an earlier image are copied.
    pub fn earlier_machine_name(&self) -> String {
        format!("{}{EARLIER_MACHINE_SUFFIX}", self.name())
    }

    /// Name of the test machine.
    pub fn test_machine_name(&self) -> String {
        format!("{}{TEST_MACHINE_SUFFIX}", self.name())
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

/// Content of a temporary resource's description.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Purpose {
    /// Person and host that run the build: `user@host`.
    pub holder: String,
    /// Time limit of the build, counted from the creation of the resource.
    pub lifetime: Duration,
    /// First of the two ports that were opened for the build on a shared address.
    pub opened: Option<(Ipv4Addr, u16)>,
}

impl Purpose {
    /// Parses a description. Returns `None` for other text.
    pub fn parse(text: &str) -> Option<Self> {
        let rest = text.strip_prefix("temporary, for an image build by ")?;
        let (holder, rest) = rest.split_once(" of at most ")?;
        let (seconds, rest) = rest.split_once(" s")?;
        let opened = rest.strip_prefix(" with ports of ").and_then(|rest| {
            let (address, port) = rest.split_once(" from ")?;
            Some((address.parse().ok()?, port.parse().ok()?))
        });
        Some(Self { holder: holder.to_owned(), lifetime: Duration::from_secs(seconds.parse().ok()?), opened })
    }
}

impl fmt::Display for Purpose {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The operator's name is the only free text. It must not be confused with the rest.
        let holder: String =
            self.holder.chars().map(|c| if c.is_ascii_graphic() { c } else { '_' }).take(64).collect();
        write!(f, "temporary, for an image build by {holder} of at most {} s", self.lifetime.as_secs())?;
        if let Some((address, port)) = self.opened {
            write!(f, " with ports of {address} from {port}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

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

    proptest! {
        #[test]
        fn a_purpose_is_parsed_from_its_description(holder in "[!-~]{1,40}", seconds in 0u64..1_000_000, opened in prop::option::of((any::<u32>(), any::<u16>()))) {
            let purpose = Purpose {
                holder,
                lifetime: Duration::from_secs(seconds),
                opened: opened.map(|(address, port)| (Ipv4Addr::from(address), port)),
            };
            let text = purpose.to_string();
            prop_assert!(text.len() <= 255);
            prop_assert_eq!(Purpose::parse(&text), Some(purpose));
        }
    }
}
