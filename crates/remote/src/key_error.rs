//! Errors of loading and saving private keys.

use std::{io, path::PathBuf};

/// Error of loading or saving a private key.
#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    /// The file cannot be read.
    #[error("cannot read the private key {}: {source}", path.display())]
    Unreadable {
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// Other users can read the file.
    #[error(
        "the private key {} can be read by others (mode {mode:04o}); run `chmod 600 {}`",
        path.display(),
        path.display()
    )]
    Exposed { path: PathBuf, mode: u32 },
    /// The key is protected by a passphrase.
    #[error(
        "{what} is protected by a passphrase; add it to the SSH agent with `ssh-add`, or remove the passphrase from a \
         copy with `ssh-keygen -p`"
    )]
    Encrypted {
        /// Path of the file, or "the private key".
        what: String,
    },
    /// The key cannot be decrypted with this passphrase.
    #[error("{what} cannot be decrypted with this passphrase")]
    WrongPassphrase {
        /// Path of the file.
        what: String,
    },
    /// The file contains a public key instead of a private one.
    #[error("{what} is a public key; the private one is needed, usually the file without .pub")]
    Public {
        /// Path of the file, or "the private key".
        what: String,
    },
    /// The text is not a private key in a supported format.
    #[error("{what} is not a private key in the format of OpenSSH, PEM or PuTTY: {reason}")]
    Unknown {
        /// Path of the file, or "the private key".
        what: String,
        /// Reason given by the parser.
        reason: String,
    },
    /// The file contains a DSA key, which current SSH servers refuse.
    #[error("{what} is a DSA key, which SSH servers refuse; create another one with `ssh-keygen -t ed25519`")]
    Dsa {
        /// Path of the file, or "the private key".
        what: String,
    },
    /// The private key is in a hardware device.
    #[error(
        "{what} is for a hardware security key, which CloudStack does not register; create another one with \
         `ssh-keygen -t ed25519`"
    )]
    SecurityKey {
        /// Path of the file, or "the private key".
        what: String,
    },
    /// The file exists already. Private keys are never overwritten.
    #[error("{} exists already; a private key is never overwritten", path.display())]
    Exists { path: PathBuf },
    /// The file cannot be written.
    #[error("cannot write the private key {}: {source}", path.display())]
    Unwritable {
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
}
