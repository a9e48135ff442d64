//! The public key that a run registers. Each run has a new one: an account can register a key only once, and may still
//! have the key of a killed run.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use md5::{Digest, Md5};

/// A random ed25519 public key. Its private key is not known.
#[derive(Clone, Debug)]
pub(crate) struct PublicKey {
    /// The key in the format of `authorized_keys`.
    pub(crate) text: String,
    /// The fingerprint in CloudStack's format: the MD5 of the key's bytes, in pairs of hexadecimal digits.
    pub(crate) fingerprint: String,
}

impl PublicKey {
    /// Makes a key of these bytes.
    pub(crate) fn of(point: [u8; 32]) -> Self {
        let mut blob = Vec::new();
        for part in [b"ssh-ed25519".as_slice(), &point] {
            blob.extend(u32::try_from(part.len()).unwrap_or_default().to_be_bytes());
            blob.extend(part);
        }
        let pairs: Vec<String> = Md5::digest(&blob).iter().map(|byte| hex::encode([*byte])).collect();
        Self {
            text: format!("ssh-ed25519 {} conformance", STANDARD.encode(&blob)),
            fingerprint: pairs.join(":"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compares with the output of `ssh-keygen -l -E md5` for the bytes 0 to 31.
    #[test]
    fn text_and_fingerprint_are_those_of_openssh() {
        let key = PublicKey::of(std::array::from_fn(|at| u8::try_from(at).unwrap_or_default()));
        assert_eq!(
            key.text,
            "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f conformance"
        );
        assert_eq!(key.fingerprint, "0f:a2:0a:d7:38:3e:65:45:08:6b:63:84:1c:ff:dc:ba");
    }
}
