//! Operator's SSH key: a private key file on this machine, and the public key in the cloud.

use std::{fs, io, os::unix::fs::DirBuilderExt, path::Path};

use base64::{Engine, prelude::BASE64_STANDARD};
use md5::{Digest, Md5};
use remote::{Identity, KeyError};

use crate::desired::OperatorKey;

impl OperatorKey {
    /// Computes the public key and its fingerprint.
    pub fn of(identity: &Identity) -> Self {
        Self::from_public(identity.public_openssh())
    }

    /// Computes the fingerprint of a public key in the format of `authorized_keys`.
    pub fn from_public(public: String) -> Self {
        let fingerprint = fingerprint(&public);
        Self { public, fingerprint, is_only_in_agent: false }
    }
}

/// Returns CloudStack's fingerprint of a public key: the MD5 of its blob, as pairs of hexadecimal digits with
/// colons.
fn fingerprint(public: &str) -> String {
    let blob = public.split_whitespace().nth(1).and_then(|text| BASE64_STANDARD.decode(text).ok());
    let digest = Md5::digest(blob.unwrap_or_default());
    digest.iter().map(|byte| hex::encode([*byte])).collect::<Vec<_>>().join(":")
}

/// Loads the private key at `path`; none if the file does not exist.
///
/// # Errors
/// The file is not a usable private key, or cannot be read.
pub fn find_key(path: &Path) -> Result<Option<Identity>, KeyError> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        _ => Identity::load(path).map(Some),
    }
}

/// Loads the private key at `path`, or creates an ed25519 key there that only its owner can read.
///
/// # Errors
/// The file is not a usable private key, or the new key cannot be written.
pub fn find_or_make_key(path: &Path) -> Result<Identity, KeyError> {
    if let Some(identity) = find_key(path)? {
        return Ok(identity);
    }
    if let Some(directory) = path.parent() {
        let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(directory);
        made.map_err(|source| KeyError::Unwritable { path: path.to_owned(), source })?;
    }
    let identity = Identity::generate();
    identity.save_new(path)?;
    Ok(identity)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fingerprint_equals_that_of_cloudstack() {
        // Fingerprint that a CloudStack 4.23 reported for this key.
        let public =
            "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFbOIEMLGUANwD3DmFCpcpQFIMD7vcqj9VgGYp0ftJXS ed@example";
        assert_eq!(fingerprint(public), "8b:18:5f:40:fe:0c:d1:90:2a:85:a7:77:d1:c8:f1:cc");
    }

    #[test]
    fn key_is_created_once_and_then_loaded() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("new/keys/ops");
        assert!(find_key(&path).expect("nothing wrong").is_none());
        let made = OperatorKey::of(&find_or_make_key(&path).expect("made"));
        let found = OperatorKey::of(&find_or_make_key(&path).expect("found"));
        assert_eq!(made, found);
    }
}
