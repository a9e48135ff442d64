//! Private keys that this crate reads and OpenSSH does not.

use std::path::Path;

use zeroize::Zeroizing;

use crate::identity::{Identity, PUTTY, Signer};

/// First line of a key in OpenSSH's own format.
const FIRST_LINE: &str = "-----BEGIN OPENSSH PRIVATE KEY-----";
/// Last line of a key in OpenSSH's own format.
const LAST_LINE: &str = "-----END OPENSSH PRIVATE KEY-----";

/// The reason why OpenSSH cannot read the file of a private key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenSshObstacle {
    /// The file is in PuTTY's format.
    Putty,
    /// The file has an Ed25519 key in PEM. Only some builds of OpenSSH 9.6 and later read it.
    Ed25519Pem,
    /// A line ends with a carriage return, or the last one has no end.
    LineEnds,
    /// The file begins with something else than the key, or is not in UTF-8.
    Text,
}

impl Identity {
    /// Returns why OpenSSH cannot read `path`, the file of this key. Returns `None` if it can, or if the key is in the SSH agent.
    /// Blocks while it reads the file.
    pub fn openssh_obstacle(&self, path: &Path) -> Option<OpenSshObstacle> {
        if matches!(self.signer(), Signer::Agent(_)) {
            return None;
        }
        let bytes = Zeroizing::new(user_files::read_bytes(path, user_files::MAX_TEXT_SIZE).ok()?);
        obstacle(&bytes, self.public_key().algorithm().as_str() == "ssh-ed25519")
    }
}

fn obstacle(bytes: &[u8], is_ed25519: bool) -> Option<OpenSshObstacle> {
    let Some(text) = std::str::from_utf8(bytes).ok().filter(|text| !text.starts_with('\u{feff}')) else {
        return Some(OpenSshObstacle::Text);
    };
    if text.trim_start().starts_with(PUTTY) {
        return Some(OpenSshObstacle::Putty);
    }
    if !text.contains(FIRST_LINE) {
        return is_ed25519.then_some(OpenSshObstacle::Ed25519Pem);
    }
    let Some(rest) = text.strip_prefix(FIRST_LINE) else { return Some(OpenSshObstacle::Text) };
    let is_exact = rest.starts_with('\n') && rest.contains(&format!("\n{LAST_LINE}\n"));
    (!is_exact).then_some(OpenSshObstacle::LineEnds)
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::PermissionsExt, process::Command};

    use super::*;

    const PUTTY_KEY: &str = include_str!("identity/test.ppk");
    /// A key that was made for this test.
    const ED25519_PEM: &str = include_str!("identity/ed25519.pem");

    #[test]
    fn files_that_openssh_cannot_read_are_recognized() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("key");
        Identity::generate().save_new(&path).unwrap();
        let own = fs::read_to_string(&path).unwrap();
        for (text, expected) in [
            (own.clone(), None),
            (own.replace('\n', "\r\n"), Some(OpenSshObstacle::LineEnds)),
            (own.trim_end().to_owned(), Some(OpenSshObstacle::LineEnds)),
            (format!("\u{feff}{own}"), Some(OpenSshObstacle::Text)),
            (format!("\n{own}"), Some(OpenSshObstacle::Text)),
            (PUTTY_KEY.to_owned(), Some(OpenSshObstacle::Putty)),
            (ED25519_PEM.to_owned(), Some(OpenSshObstacle::Ed25519Pem)),
        ] {
            fs::write(&path, &text).unwrap();
            fs::set_permissions(&path, PermissionsExt::from_mode(0o600)).unwrap();
            let identity = Identity::load(&path).unwrap();
            assert_eq!(identity.openssh_obstacle(&path), expected, "{text}");
            // New versions read PEM.
            if expected != Some(OpenSshObstacle::Ed25519Pem) {
                let read =
                    Command::new("ssh-keygen").args(["-y", "-P", "", "-f"]).arg(&path).output().unwrap();
                assert_eq!(read.status.success(), expected.is_none(), "{text}");
            }
        }
    }
}
