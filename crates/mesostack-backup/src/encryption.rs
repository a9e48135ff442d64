//! The keys of encrypted backups. The format is that of the program `age`.

use std::{
    collections::HashSet,
    fmt,
    io::{self, BufRead, Cursor, Read, Write},
    path::Path,
    sync::Arc,
};

use age::{DecryptError, Decryptor, EncryptError, Encryptor};
use age_core::format::{FileKey, Stanza};
use secrecy::{ExposeSecret, SecretString};

use super::{Error, error::unreadable, format::find};

/// Largest header of an encrypted file. It has room for over 300 recipients with the largest keys.
const MAX_HEADER: u64 = 256 << 10;
/// The beginning of each private key of `age-keygen`.
const KEY_PREFIX: &str = "AGE-SECRET-KEY-";
/// The type of the entry that [`Mark`] adds to a header.
const MARK: &str = "mesostack-backup";

type PrivateKey = Arc<dyn age::Identity + Send + Sync>;

/// A public key that a backup is encrypted to.
#[derive(Clone)]
pub struct Recipient {
    /// The key's owner, for people.
    pub name: String,
    key: Arc<dyn age::Recipient + Send + Sync>,
}

/// The private keys that are tried for a backup.
#[derive(Clone, Default)]
pub struct Keys(Vec<PrivateKey>);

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

/// An entry in the header that has no key, and that `age` ignores. It tells a backup from other encrypted files.
struct Mark;

impl age::Recipient for Mark {
    fn wrap_file_key(&self, _: &FileKey) -> Result<(Vec<Stanza>, HashSet<String>), EncryptError> {
        Ok((vec![Stanza { tag: MARK.to_owned(), args: Vec::new(), body: Vec::new() }], HashSet::new()))
    }
}

/// Returns true if the beginning of an encrypted file says that mesostack has written the file.
pub(super) fn has_mark(head: &[u8]) -> bool {
    find(head, format!("\n-> {MARK}\n").as_bytes()).is_some()
}

pub(super) fn encrypt<W: Write>(recipients: &[Recipient], mut plain: impl Read, to: W) -> io::Result<W> {
    if recipients.is_empty() {
        return Err(io::Error::other(EncryptError::MissingRecipients));
    }
    let mut keys: Vec<&dyn age::Recipient> = vec![&Mark];
    keys.extend(recipients.iter().map(|recipient| &*recipient.key as &dyn age::Recipient));
    let mut writer =
        Encryptor::with_recipients(keys.into_iter()).map_err(io::Error::other)?.wrap_output(to)?;
    io::copy(&mut plain, &mut writer)?;
    writer.finish()
}

/// Parses each word of a text that begins like a key of `age-keygen`. A damaged key gives `None`.
fn age_keys(text: &str) -> impl Iterator<Item = Option<PrivateKey>> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-');
    words.filter_map(|word| {
        let word = SecretString::from(word.to_ascii_uppercase());
        let start = word.expose_secret().find(KEY_PREFIX)?;
        Some(parse_age_key(&word.expose_secret()[start..]))
    })
}

fn parse_age_key(word: &str) -> Option<PrivateKey> {
    match word.parse::<age::x25519::Identity>() {
        Ok(key) => Some(Arc::new(key)),
        Err(_) => Some(Arc::new(word.parse::<age::pq::Identity>().ok()?)),
    }
}

impl Keys {
    /// Finds the keys of `age-keygen` anywhere in a text, or parses a key in OpenSSH's format without a passphrase.
    /// Another text has no keys.
    pub fn parse(text: &SecretString) -> Self {
        let text = text.expose_secret();
        let mut keys = Self(age_keys(text).flatten().collect());
        if let Ok(key @ age::ssh::Identity::Unencrypted(_)) =
            age::ssh::Identity::from_buffer(text.as_bytes(), None)
        {
            keys.0.push(Arc::new(key));
        }
        keys
    }

    /// Adds a new key that exists only in this value, and returns its public key.
    #[expect(deprecated, reason = "age does not mix its post-quantum keys with the operators' SSH keys")]
    pub fn add_temporary(&mut self) -> Recipient {
        let key = age::x25519::Identity::generate();
        let recipient = Recipient { name: "a key of the run".to_owned(), key: Arc::new(key.to_public()) };
        self.0.push(Arc::new(key));
        recipient
    }

    /// Returns the number of the first line with a damaged key of `age-keygen`.
    pub fn damaged_line(text: &SecretString) -> Option<usize> {
        let index = text.expose_secret().lines().position(|line| age_keys(line).any(|key| key.is_none()))?;
        Some(index + 1)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Decrypts the backup at `path`, or a part of that backup. An error names the `recipients`.
    pub(super) fn decrypt<R: BufRead>(
        &self,
        mut from: R,
        path: &Path,
        recipients: &str,
    ) -> Result<impl Read + use<R>, Error> {
        let damaged = |why: String| Error::Damaged {
            path: path.to_owned(),
            reason: format!("it cannot be decrypted: {why}"),
        };
        let mut head = Vec::new();
        from.by_ref().take(MAX_HEADER).read_to_end(&mut head).map_err(|error| unreadable(path, &error))?;
        if find(&head, b"\n--- ").is_none() {
            return Err(damaged(format!(
                "its header is incomplete, or has more than {} KiB",
                MAX_HEADER >> 10
            )));
        }
        let decryptor = Decryptor::new_buffered(Cursor::new(head).chain(from))
            .map_err(|error| damaged(error.to_string()))?;
        if decryptor.is_scrypt() {
            return Err(Error::Packed {
                path: path.to_owned(),
                form: "encrypted with a passphrase",
                command: "age -d -o NEW FILE",
            });
        }
        let keys = self.0.iter().map(|key| &**key as &dyn age::Identity);
        decryptor.decrypt(keys).map_err(|error| match error {
            DecryptError::NoMatchingKeys => {
                Error::WrongKey { path: path.to_owned(), recipients: recipients.to_owned() }
            }
            other => damaged(other.to_string()),
        })
    }
}
