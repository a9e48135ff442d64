//! Host keys of adopted machines: from the user's `known_hosts`, or from the command line.

use std::{fmt, net::Ipv4Addr, path::PathBuf, str::FromStr};

use mesostack_config::NodeName;
use remote::HostKey;

/// The longest key in a tag: CloudStack stores 255 characters. RSA keys are longer.
const MAX_TAG_LENGTH: usize = 255;

/// The files in which OpenSSH keeps the host keys that a user has accepted.
#[derive(Clone, Debug, Default)]
pub struct KnownHosts {
    pub files: Vec<PathBuf>,
}

impl KnownHosts {
    /// Returns the user's file and that of this host.
    pub fn of_user() -> Self {
        let home = std::env::home_dir().map(|home| home.join(".ssh/known_hosts"));
        Self { files: home.into_iter().chain([PathBuf::from("/etc/ssh/ssh_known_hosts")]).collect() }
    }

    /// Returns the known host key of an address and port that fits into a tag. The shortest is an Ed25519 key, which
    /// ssh prefers too.
    pub fn find(&self, address: Ipv4Addr, port: u16) -> Option<HostKey> {
        let keys =
            self.files.iter().flat_map(|file| remote::known_host_keys(file, &address.to_string(), port));
        keys.filter(fits_into_tag).min_by_key(|key| key.to_string().len())
    }
}

/// Returns true if the key can be recorded in the cloud.
pub fn fits_into_tag(key: &HostKey) -> bool {
    key.to_string().len() <= MAX_TAG_LENGTH
}

/// A host key from the command line: `NODE=SHA256:…` or `NODE=ssh-ed25519 AAAA…`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GivenHostKey {
    pub node: NodeName,
    key: Given,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Given {
    Fingerprint(String),
    Key(HostKey),
}

/// A text that is not the host key of a node.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidGivenHostKey(String);

impl FromStr for GivenHostKey {
    type Err = InvalidGivenHostKey;

    fn from_str(text: &str) -> Result<Self, InvalidGivenHostKey> {
        let invalid = |message: String| InvalidGivenHostKey(message);
        let (node, key) = text.split_once('=').ok_or_else(|| {
            invalid(format!(
                "`{text}` is not NODE=KEY, such as master-1=SHA256:… or master-1=ssh-ed25519 AAAA…"
            ))
        })?;
        let node = node.trim().parse::<NodeName>().map_err(|error| invalid(error.to_string()))?;
        let key = key.trim();
        // SHA-256 without padding, as ssh-keygen writes it.
        if let Some(digest) = key.strip_prefix("SHA256:") {
            let digest = digest.trim_end_matches('=');
            if digest.len() != 43 {
                return Err(invalid(format!("`{key}` is not a whole SHA256 fingerprint")));
            }
            return Ok(Self { node, key: Given::Fingerprint(format!("SHA256:{digest}")) });
        }
        let key = key.parse::<HostKey>().map_err(|error| invalid(error.to_string()))?;
        if fits_into_tag(&key) {
            Ok(Self { node, key: Given::Key(key) })
        } else {
            Err(invalid(format!("the key of {node} is too long: name its Ed25519 or ECDSA key")))
        }
    }
}

impl GivenHostKey {
    /// Returns the key, if it was given as a whole.
    pub fn key(&self) -> Option<&HostKey> {
        match &self.key {
            Given::Key(key) => Some(key),
            Given::Fingerprint(_) => None,
        }
    }

    /// Returns true if this is the key that a machine showed.
    pub fn matches(&self, shown: &HostKey) -> bool {
        match &self.key {
            Given::Key(key) => key == shown,
            Given::Fingerprint(fingerprint) => *fingerprint == shown.fingerprint(),
        }
    }
}

impl fmt::Display for GivenHostKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.key {
            Given::Fingerprint(fingerprint) => f.write_str(fingerprint),
            Given::Key(key) => f.write_str(&key.fingerprint()),
        }
    }
}

#[cfg(test)]
mod tests {
    use remote::HostKeyPair;

    use super::*;

    #[test]
    fn key_from_the_command_line_matches_only_itself() {
        let key = HostKeyPair::generate().public;
        let other = HostKeyPair::generate().public;
        for text in [format!("master-1={}", key.fingerprint()), format!("master-1={key} root@master-0")] {
            let given = text.parse::<GivenHostKey>().expect("a key");
            assert_eq!(given.node.to_string(), "master-1");
            assert!(given.matches(&key) && !given.matches(&other), "{text}");
        }
    }

    #[test]
    fn wrong_keys_are_refused_with_the_reason() {
        for (text, reason) in [
            ("SHA256:abc", "is not NODE=KEY"),
            ("slave-1=SHA256:abc", "not a node name"),
            ("master-1=SHA256:abc", "not a whole SHA256 fingerprint"),
            ("master-1=MD5:aa:bb", "not a public key"),
        ] {
            let error = text.parse::<GivenHostKey>().expect_err(text);
            assert!(error.to_string().contains(reason), "{error}");
        }
    }

    #[test]
    fn key_is_found_by_address_and_port() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("known_hosts");
        let key = HostKeyPair::generate().public;
        let other = HostKeyPair::generate().public;
        let text = format!("# mine\n[198.18.0.10]:1222,[master] {key} me\n[198.18.0.10]:1223 {other}\n");
        std::fs::write(&file, text).expect("a file");
        let known = KnownHosts { files: vec![folder.path().join("absent"), file] };
        let address = Ipv4Addr::new(198, 18, 0, 10);
        assert_eq!(known.find(address, 1222), Some(key));
        assert_eq!(known.find(address, 1223), Some(other));
        assert_eq!(known.find(address, 22), None);
    }
}
