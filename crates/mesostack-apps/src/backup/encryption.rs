//! The keys of encrypted backups. The format is that of the program `age`.

use std::{
    fmt,
    io::{self, BufRead, Read, Write},
    path::Path,
    sync::Arc,
};

use age::{DecryptError, Decryptor, Encryptor};
use secrecy::{ExposeSecret, SecretString};

use super::Error;

/// The first bytes of an encrypted file.
pub(super) const MAGIC: &[u8] = b"age-encryption.org/";

/// A public key that a backup is encrypted to.
#[derive(Clone)]
pub struct Recipient {
    /// The key's owner, for people.
    pub name: String,
    key: Arc<dyn age::Recipient + Send + Sync>,
}

/// The private keys that are tried for a backup.
#[derive(Clone, Default)]
pub struct Keys(Vec<Arc<dyn age::Identity + Send + Sync>>);

impl fmt::Debug for Recipient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Recipient").field(&self.name).finish()
    }
}

impl fmt::Debug for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Keys").field(&self.0.len()).finish()
    }
}

impl Recipient {
    /// The kinds of keys that can decrypt. age does not mix its post-quantum keys with the operators' SSH keys.
    pub const KINDS: &str =
        "SSH keys of the types Ed25519 and RSA with 2048 to 4096 bits, and the X25519 keys of `age-keygen`";

    /// Parses a public key of one of the [kinds](Self::KINDS).
    #[expect(
        deprecated,
        reason = "age prefers its post-quantum keys, but the keys that operators have are SSH keys"
    )]
    pub fn new(name: &str, key: &str) -> Option<Self> {
        let key: Arc<dyn age::Recipient + Send + Sync> = match key.parse::<age::x25519::Recipient>() {
            Ok(key) => Arc::new(key),
            Err(_) => Arc::new(key.parse::<age::ssh::Recipient>().ok()?),
        };
        Some(Self { name: name.to_owned(), key })
    }
}

pub(super) fn encrypt<W: Write>(recipients: &[Recipient], mut plain: impl Read, to: W) -> io::Result<W> {
    let keys = recipients.iter().map(|recipient| &*recipient.key as &dyn age::Recipient);
    let mut writer = Encryptor::with_recipients(keys).map_err(io::Error::other)?.wrap_output(to)?;
    io::copy(&mut plain, &mut writer)?;
    writer.finish()
}

impl Keys {
    /// Parses a file of `age-keygen`, or a key in OpenSSH's format without a passphrase. Another text has no keys.
    pub fn parse(text: &SecretString) -> Self {
        let (text, mut keys) = (text.expose_secret(), Self::default());
        for key in text.lines().filter_map(|line| line.trim().parse::<age::x25519::Identity>().ok()) {
            keys.0.push(Arc::new(key));
        }
        if let Ok(key @ age::ssh::Identity::Unencrypted(_)) =
            age::ssh::Identity::from_buffer(text.as_bytes(), None)
        {
            keys.0.push(Arc::new(key));
        }
        keys
    }

    /// Decrypts the backup at `path`, or a part of that backup. An error names the `recipients`.
    pub(super) fn decrypt<R: BufRead>(
        &self,
        from: R,
        path: &Path,
        recipients: &str,
    ) -> Result<impl Read + use<R>, Error> {
        let keys = self.0.iter().map(|key| &**key as &dyn age::Identity);
        Decryptor::new_buffered(from).and_then(|decryptor| decryptor.decrypt(keys)).map_err(|error| {
            match error {
                DecryptError::NoMatchingKeys => {
                    Error::WrongKey { path: path.to_owned(), recipients: recipients.to_owned() }
                }
                other => Error::Damaged {
                    path: path.to_owned(),
                    reason: format!("it cannot be decrypted: {other}"),
                },
            }
        })
    }
}
