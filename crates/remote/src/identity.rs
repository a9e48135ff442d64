//! The operator's SSH key: loading, generating and saving it.

use std::{
    ffi::OsString,
    fmt, fs, io,
    io::Write,
    os::unix::fs::{OpenOptionsExt, PermissionsExt},
    path::Path,
    sync::Arc,
};

use russh::keys::{HashAlg, PrivateKey, PublicKey, decode_secret_key, ssh_key::LineEnding};
use secrecy::{ExposeSecret, SecretString};
use zeroize::Zeroizing;

use crate::{KeyError, agent};

/// A private key for logins, here or in the SSH agent. `Debug` only shows its fingerprint.
///
/// ```
/// let identity = remote::Identity::generate();
/// assert!(identity.public_openssh().starts_with("ssh-ed25519 "));
/// ```
#[derive(Clone)]
pub struct Identity {
    signer: Signer,
}

/// The place of a private key.
#[derive(Clone)]
pub(crate) enum Signer {
    /// In this process.
    Here(Arc<PrivateKey>),
    /// In the SSH agent, which signs with it.
    Agent(Arc<PublicKey>),
}

impl Identity {
    /// Generates an ed25519 key with the system's random numbers.
    pub fn generate() -> Self {
        Self { signer: Signer::Here(Arc::new(crate::host_key::new_ed25519())) }
    }

    /// Loads a key file: ed25519, ECDSA or RSA, in the format of OpenSSH, PEM or PuTTY. Blocks while it reads the file.
    ///
    /// # Errors
    /// [`KeyError::Unreadable`] if the file cannot be read. [`KeyError::Exposed`] if other users can read it.
    /// [`KeyError::Encrypted`], [`KeyError::Public`], [`KeyError::Dsa`], [`KeyError::SecurityKey`] or
    /// [`KeyError::Unknown`] if it contains no usable private key.
    pub fn load(path: &Path) -> Result<Self, KeyError> {
        Self::parse(&read_private(path)?, path.display().to_string(), None)
    }

    /// Loads a key file that is protected by a passphrase. Blocks while it reads and decrypts the file.
    ///
    /// # Errors
    /// [`KeyError::WrongPassphrase`], and those of [`Identity::load`].
    pub fn load_encrypted(path: &Path, passphrase: &SecretString) -> Result<Self, KeyError> {
        Self::parse(&read_private(path)?, path.display().to_string(), Some(passphrase))
    }

    /// Finds the key of a file in the SSH agent that `SSH_AUTH_SOCK` names. The file can be protected by a passphrase: only its
    /// public key is read, from the file or from the one with `.pub` beside it. The file can also be a public key.
    pub async fn in_agent(path: &Path) -> Option<Self> {
        Self::first_in_agent(&[crate::PublicKey::from_public_key(read_public_key(path)?)]).await
    }

    /// Finds the first of these keys that the SSH agent has.
    pub async fn first_in_agent(keys: &[crate::PublicKey]) -> Option<Self> {
        let listed = agent::keys().await;
        let found = keys.iter().find(|key| listed.contains(key))?;
        Some(Self { signer: Signer::Agent(Arc::new(found.0.clone())) })
    }

    /// Returns the public key of a private key's file as a line for `authorized_keys`. Needs no passphrase.
    pub fn public_key_of(path: &Path) -> Option<String> {
        let public = read_public_key(path)?;
        PublicKey::new(public.key_data().clone(), "").to_openssh().ok()
    }

    /// Parses a key in OpenSSH's format or in PEM, as CloudStack's `createSSHKeyPair` returns it.
    ///
    /// # Errors
    /// [`KeyError::Encrypted`], [`KeyError::Public`] or [`KeyError::Unknown`] if the text is not a usable
    /// private key.
    pub fn from_openssh_or_pem(text: &SecretString) -> Result<Self, KeyError> {
        Self::parse(text, "the private key".to_owned(), None)
    }

    fn parse(text: &SecretString, what: String, passphrase: Option<&SecretString>) -> Result<Self, KeyError> {
        use russh::keys::Error as Keys;
        let text = text.expose_secret();
        if is_public(text) {
            return Err(KeyError::Public { what });
        }
        if is_dsa(text) {
            return Err(KeyError::Dsa { what });
        }
        if passphrase.is_none() && is_encrypted(text) {
            return Err(KeyError::Encrypted { what });
        }
        match decode_secret_key(&tidy(text), passphrase.map(ExposeSecret::expose_secret)) {
            Ok(key) if key.is_encrypted() => Err(KeyError::Encrypted { what }),
            Ok(key) if key.algorithm().as_str() == "ssh-dss" => Err(KeyError::Dsa { what }),
            Ok(key) if key.algorithm().as_str().starts_with("sk-") => Err(KeyError::SecurityKey { what }),
            Ok(key) => Ok(Self { signer: Signer::Here(Arc::new(key)) }),
            Err(other) if other.to_string().contains(DSA_ALGORITHM) => Err(KeyError::Dsa { what }),
            Err(Keys::KeyIsEncrypted) => Err(KeyError::Encrypted { what }),
            Err(_) if passphrase.is_some() => Err(KeyError::WrongPassphrase { what }),
            Err(other) => Err(KeyError::Unknown { what, reason: other.to_string() }),
        }
    }

    /// Returns the public key as a line for `authorized_keys`: `ssh-ed25519 AAAA…`, without a comment.
    pub fn public_openssh(&self) -> String {
        // Writing an existing key cannot fail.
        PublicKey::new(self.public_key().key_data().clone(), "").to_openssh().unwrap_or_default()
    }

    /// Returns the SHA-256 fingerprint in the format of ssh-keygen.
    pub fn fingerprint(&self) -> String {
        self.public_key().fingerprint(HashAlg::Sha256).to_string()
    }

    /// Saves the key in OpenSSH's format to a new file that only its owner can read.
    ///
    /// # Errors
    /// [`KeyError::Exists`] if the file exists, [`KeyError::Unwritable`] if it cannot be written, or if the key is in the SSH
    /// agent.
    pub fn save_new(&self, path: &Path) -> Result<(), KeyError> {
        let unwritable = |source: io::Error| match source.kind() {
            io::ErrorKind::AlreadyExists => KeyError::Exists { path: path.to_owned() },
            _ => KeyError::Unwritable { path: path.to_owned(), source },
        };
        let Signer::Here(key) = &self.signer else {
            return Err(unwritable(io::Error::other("it is in the SSH agent, which does not give it away")));
        };
        let text = key.to_openssh(LineEnding::LF).map_err(|e| unwritable(io::Error::other(e)))?;
        let mut file =
            fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).map_err(unwritable)?;
        let written = file.write_all(text.as_bytes()).and_then(|()| file.sync_all());
        written.map_err(|source| {
            // An incomplete key file is useless, and would block the next attempt.
            let _ = fs::remove_file(path);
            unwritable(source)
        })
    }

    /// Returns the private key in OpenSSH's format, without a passphrase. Returns `None` for a key in the SSH agent.
    pub fn private_openssh(&self) -> Option<SecretString> {
        let Signer::Here(key) = &self.signer else { return None };
        Some(key.to_openssh(LineEnding::LF).ok()?.as_str().into())
    }

    pub(crate) fn public_key(&self) -> &PublicKey {
        match &self.signer {
            Signer::Here(key) => key.public_key(),
            Signer::Agent(key) => key,
        }
    }

    pub(crate) fn signer(&self) -> &Signer {
        &self.signer
    }
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Identity({} {})", self.public_key().algorithm(), self.fingerprint())
    }
}

/// Header of PuTTY's files.
pub(crate) const PUTTY: &str = "PuTTY-User-Key-File-";

/// Reads the text of a private key. Refuses a file that others can read.
fn read_private(path: &Path) -> Result<SecretString, KeyError> {
    let unreadable = |source| KeyError::Unreadable { path: path.to_owned(), source };
    let metadata = fs::metadata(path).map_err(unreadable)?;
    if !metadata.is_file() {
        return Err(unreadable(io::Error::other("not a regular file")));
    }
    let text = read_text(path).map_err(unreadable)?;
    // A public key may be readable by all, so its kind is checked before its mode.
    let mode = metadata.permissions().mode() & 0o7777;
    if mode & 0o077 != 0 && !is_public(text.expose_secret()) {
        return Err(KeyError::Exposed { path: path.to_owned(), mode });
    }
    Ok(text)
}

/// Reads a text file in UTF-8, or in UTF-16 as some Windows programs write it.
fn read_text(path: &Path) -> io::Result<SecretString> {
    let bytes = Zeroizing::new(user_files::read_bytes(path, user_files::MAX_TEXT_SIZE)?);
    Ok(SecretString::from(encoding_rs::UTF_8.decode(&bytes).0.into_owned()))
}

/// Returns the public key of a private key's file, which can be encrypted.
fn read_public_key(path: &Path) -> Option<PublicKey> {
    let text = read_text(path).ok()?;
    if let Ok(public) = PublicKey::from_openssh(text.expose_secret().trim()) {
        return Some(public);
    }
    let own = PrivateKey::from_openssh(tidy(text.expose_secret()).as_bytes());
    let beside = || {
        let mut name = OsString::from(path);
        name.push(".pub");
        PublicKey::from_openssh(read_text(Path::new(&name)).ok()?.expose_secret().trim()).ok()
    };
    own.ok().map(|key| key.public_key().clone()).or_else(beside)
}

/// Removes what editors, mail programs and servers add: carriage returns, blank lines and spaces around lines. The decoder
/// needs exact lines.
fn tidy(text: &str) -> Zeroizing<String> {
    let lines = text.split(['\n', '\r']).map(str::trim).filter(|line| !line.is_empty());
    let is_putty = text.trim_start().starts_with(PUTTY);
    let mut tidy = Zeroizing::new(String::with_capacity(text.len() + 1));
    for line in lines {
        tidy.push_str(line);
        // An empty comment in PuTTY's format ends with a space.
        tidy.push_str(if is_putty && line.ends_with(':') { " \n" } else { "\n" });
    }
    tidy
}

fn is_public(text: &str) -> bool {
    let is_line = ["ssh-", "ecdsa-", "sk-"].iter().any(|kind| text.trim_start().starts_with(kind));
    is_line || text.contains("PUBLIC KEY") && !text.contains("PRIVATE KEY")
}

/// Returns the value of a header in a file of PuTTY.
fn putty_header<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let mut lines = text.split(['\n', '\r']).map(str::trim).filter(|line| !line.is_empty());
    let first = lines.next().filter(|line| line.starts_with(PUTTY))?;
    let (_, value) = std::iter::once(first)
        .chain(lines)
        .find_map(|line| line.split_once(':').filter(|(header, _)| header.starts_with(name)))?;
    Some(value.trim())
}

/// The object identifier of DSA, which the decoder names when it refuses a key of OpenSSL 3.
const DSA_ALGORITHM: &str = "1.2.840.10040.4.1";

/// Returns true for a DSA key in a format that the decoder does not read.
fn is_dsa(text: &str) -> bool {
    text.contains("BEGIN DSA PRIVATE KEY") || putty_header(text, PUTTY) == Some("ssh-dss")
}

/// Returns true if a header shows that the key is encrypted. The decoder would report a misleading error.
fn is_encrypted(text: &str) -> bool {
    text.contains("Proc-Type: 4,ENCRYPTED")
        || text.contains("BEGIN ENCRYPTED PRIVATE KEY")
        || putty_header(text, "Encryption").is_some_and(|encryption| encryption != "none")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A key that was made for this test, in PuTTY's format, and its public key.
    const PUTTY_KEY: &str = include_str!("identity/test.ppk");
    const PUTTY_PUBLIC: &str = include_str!("identity/test.pub");

    #[test]
    fn keys_of_putty_are_read() {
        let load = |text: &str| Identity::from_openssh_or_pem(&SecretString::from(text));
        let crlf = PUTTY_KEY.replace('\n', "\r\n");
        // Editors remove the space behind an empty comment.
        for text in [PUTTY_KEY, &crlf, &PUTTY_KEY.replace("Comment: \n", "Comment:\n")] {
            assert_eq!(load(text).unwrap().public_openssh(), PUTTY_PUBLIC.trim());
        }
        let encrypted = PUTTY_KEY.replace("Encryption: none", "Encryption: aes256-cbc");
        assert!(matches!(load(&encrypted), Err(KeyError::Encrypted { .. })));
        let dsa = PUTTY_KEY.replace("-3: ssh-ed25519", "-3: ssh-dss");
        assert!(matches!(load(&dsa), Err(KeyError::Dsa { .. })));
        assert!(matches!(load(include_str!("identity/dsa.pem")), Err(KeyError::Dsa { .. })));
    }
}
