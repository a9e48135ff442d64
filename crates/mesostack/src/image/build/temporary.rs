//! The local key and the public ports of a build, which follow from the build's id.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

pub(super) use crate::cluster::builds::{BuildId, Purpose};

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

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn ports_lie_in_the_range_for_the_purpose(number in any::<u128>()) {
            let id: BuildId = format!("{number:032x}")[..12].parse().unwrap();
            prop_assert!((50_000..60_000).contains(&id.first_port()) && id.first_port().is_multiple_of(2));
        }
    }
}
