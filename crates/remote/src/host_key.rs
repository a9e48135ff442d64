//! Host keys, which identify machines.

use std::{fmt, str::FromStr};

use russh::keys::{self, Algorithm, HashAlg, PrivateKey, ssh_key::LineEnding};
use secrecy::SecretString;

/// Public host key of a machine. Connections are pinned to it. Comparisons ignore its comment.
#[derive(Clone)]
pub struct HostKey(pub(crate) keys::PublicKey, Vec<keys::PublicKey>);

/// Public key of a person, which has the same format as a host key.
pub type PublicKey = HostKey;

impl HostKey {
    /// Returns the SHA-256 fingerprint in the format of ssh-keygen.
    pub fn fingerprint(&self) -> String {
        self.0.fingerprint(HashAlg::Sha256).to_string()
    }

    /// Returns this key with a further key that connections accept, for a machine that is changing its key.
    /// The text, the fingerprint and comparisons stay those of this key.
    #[must_use]
    pub fn or(mut self, other: Self) -> Self {
        self.1.push(other.0);
        self.1.extend(other.1);
        self
    }

    /// Lists this key, and the keys that [`Self::or`] has added.
    pub fn accepted(&self) -> impl Iterator<Item = Self> {
        std::iter::once(&self.0).chain(&self.1).map(|key| Self(key.clone(), Vec::new()))
    }

    /// Returns true if a connection that is pinned to this key accepts a machine that shows `shown`.
    pub fn accepts(&self, shown: &Self) -> bool {
        self.accepted().any(|key| key == *shown)
    }

    pub(crate) fn from_public_key(key: keys::PublicKey) -> Self {
        Self(keys::PublicKey::new(key.key_data().clone(), ""), Vec::new())
    }

    /// Returns true if the key can make signatures of this kind. An RSA key can use several hashes.
    pub(crate) fn signs_with(&self, kind: &Algorithm) -> bool {
        match (self.0.algorithm(), kind) {
            (Algorithm::Rsa { .. }, Algorithm::Rsa { .. }) => true,
            (own, kind) => own == *kind,
        }
    }
}

impl PartialEq for HostKey {
    fn eq(&self, other: &Self) -> bool {
        self.0.key_data() == other.0.key_data()
    }
}

impl Eq for HostKey {}

impl FromStr for HostKey {
    type Err = InvalidHostKey;

    /// Parses a line of a `.pub` file: `ssh-ed25519 AAAA…`, with or without a comment.
    fn from_str(line: &str) -> Result<Self, Self::Err> {
        let key = keys::PublicKey::from_openssh(line.trim())
            .map_err(|reason| InvalidHostKey { reason: reason.to_string() })?;
        Ok(Self::from_public_key(key))
    }
}

impl fmt::Display for HostKey {
    /// Writes `ssh-ed25519 AAAA…`, without a comment.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.to_openssh().map_err(|_| fmt::Error)?)
    }
}

impl fmt::Debug for HostKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "HostKey({} {})", self.0.algorithm(), self.fingerprint())
    }
}

/// Error for text that is not a public host key.
#[derive(Clone, Debug, thiserror::Error)]
#[error("not a public key as in a .pub file: {reason}")]
pub struct InvalidHostKey {
    reason: String,
}

/// A generated host key, to be installed on a machine before its first boot.
///
/// ```
/// let key = remote::HostKeyPair::generate();
/// assert!(key.public.to_string().starts_with("ssh-ed25519 "));
/// ```
#[derive(Clone, Debug)]
pub struct HostKeyPair {
    /// Public key, to pin connections to.
    pub public: HostKey,
    /// Private key for the machine, in OpenSSH's format.
    pub private_openssh: SecretString,
}

impl HostKeyPair {
    /// Generates an ed25519 key pair with the system's random numbers.
    pub fn generate() -> Self {
        let key = new_ed25519();
        // Writing a new, unencrypted ed25519 key cannot fail.
        let private = key.to_openssh(LineEnding::LF).map(|text| text.to_string()).unwrap_or_default();
        Self { public: HostKey::from_public_key(key.public_key().clone()), private_openssh: private.into() }
    }
}

/// Generates an ed25519 key.
pub(crate) fn new_ed25519() -> PrivateKey {
    use russh::keys::ssh_key::private::Ed25519Keypair;
    PrivateKey::from(Ed25519Keypair::random(&mut rand::rng()))
}

#[cfg(test)]
mod tests {
    use secrecy::ExposeSecret;

    use super::*;

    #[test]
    fn a_generated_pair_matches_and_can_be_parsed() {
        let pair = HostKeyPair::generate();
        let private = PrivateKey::from_openssh(pair.private_openssh.expose_secret()).unwrap();
        assert_eq!(HostKey::from_public_key(private.public_key().clone()), pair.public);
        assert_eq!(pair.public.to_string().parse::<HostKey>().unwrap(), pair.public);
        assert!(pair.public.to_string().starts_with("ssh-ed25519 AAAA"));
    }

    #[test]
    fn a_comment_does_not_make_another_key() {
        let key = HostKeyPair::generate().public;
        assert_eq!(format!("{key} somebody@somewhere\n").parse::<HostKey>().unwrap(), key);
        assert_ne!(HostKeyPair::generate().public, key);
    }

    #[test]
    fn text_without_a_key_is_refused() {
        for text in ["", "ssh-ed25519", "ssh-ed25519 AAAA", "-----BEGIN OPENSSH PRIVATE KEY-----"] {
            assert!(text.parse::<HostKey>().is_err(), "{text:?}");
        }
    }

    #[test]
    fn a_pair_does_not_show_its_private_half() {
        let pair = HostKeyPair::generate();
        assert!(!format!("{pair:?}").contains("PRIVATE KEY"));
    }
}
