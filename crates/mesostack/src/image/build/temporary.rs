//! Names and descriptions of a build's temporary resources.
//!
//! The leftovers of a killed build have to be found without a local file. Tags are no solution: they need a
//! second call, and a build killed before it would leave an unknown resource. The name and the description
//! are part of the create call. They record the operator, the longest duration and the ports that were opened
//! on a shared address. The server records the creation time.

use std::{
    fmt, fs, io,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    time::Duration,
};

use serde::Serialize;

pub(super) use crate::cluster::build_id::BuildId;

impl BuildId {
    /// Path of the SSH key of a kept build machine.
    pub(super) fn key_file(&self, directory: &Path) -> PathBuf {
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

    /// First pair of public ports to try. It depends on the id, so that two builds behind one address rarely
    /// try the same ports.
    pub(super) fn first_port(&self) -> u16 {
        let number = u64::from_str_radix(&self.to_string(), 16).unwrap_or_default();
        // The remainder is below 5000, so it fits.
        50_000 + 2 * (number % 5_000) as u16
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

        #[test]
        fn ports_lie_in_the_range_for_the_purpose(number in any::<u128>()) {
            let id: BuildId = format!("{number:032x}")[..12].parse().unwrap();
            prop_assert!((50_000..60_000).contains(&id.first_port()) && id.first_port().is_multiple_of(2));
        }
    }
}
