//! The part of a backup that is always encrypted: secrets of applications, named logins, the authority and the user's certificates.

use std::{io, path::Path};

use mesostack_config::CertificateCopies;
use mesostack_node::protection::Secrets;
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};

use super::{Error, Keys, Recipient, encryption::encrypt};

/// The secrets that a backup keeps.
#[derive(Clone, Debug)]
pub struct SavedSecrets {
    pub secrets: Secrets,
    pub certificates: CertificateCopies,
}

/// The encrypted secrets, with what the manifest says about them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecretsPart {
    /// Number of named logins.
    pub logins: usize,
    /// Number of secrets of applications.
    pub of_applications: usize,
    /// Names of those who can decrypt the secrets.
    pub recipients: Vec<String>,
    /// Contents of the archive's file.
    #[serde(skip)]
    pub(super) encrypted: Vec<u8>,
}

/// The contents of the file before its encryption.
#[derive(Serialize, Deserialize)]
struct Plain {
    /// The masters' file, which has its own version.
    secrets: String,
    gateway_certificate: Option<String>,
    ingress_certificates: Vec<String>,
}

impl SavedSecrets {
    /// Returns the secrets as a file of `age`.
    ///
    /// # Errors
    /// There is no recipient.
    pub fn encrypt(&self, recipients: &[Recipient]) -> io::Result<Vec<u8>> {
        let text = |secret: &SecretString| secret.expose_secret().to_owned();
        let plain = Plain {
            secrets: text(&self.secrets.to_text()),
            gateway_certificate: self.certificates.gateway.as_ref().map(text),
            ingress_certificates: self.certificates.ingress.iter().map(text).collect(),
        };
        encrypt(recipients, &serde_json::to_vec(&plain)?[..], Vec::new())
    }

    /// Reads the result of [`Self::encrypt`]. An error names the file at `path`, and the `recipients`.
    ///
    /// # Errors
    /// No key fits, or the secrets are damaged or have a later format.
    pub fn decrypt(encrypted: &[u8], keys: &Keys, path: &Path, recipients: &str) -> Result<Self, Error> {
        let damaged = |why: &str| Error::Damaged {
            path: path.to_owned(),
            reason: format!("its secrets cannot be read: {why}"),
        };
        let plain = keys.decrypt(encrypted, path, recipients)?;
        // serde's own messages can quote the text.
        let plain: Plain =
            serde_json::from_reader(io::BufReader::new(plain)).map_err(|_| damaged("they were changed"))?;
        let ingress = plain.ingress_certificates.into_iter().map(Into::into).collect();
        Ok(Self {
            secrets: Secrets::parse(&plain.secrets.into()).map_err(|error| damaged(&error.to_string()))?,
            certificates: CertificateCopies::new(plain.gateway_certificate.map(Into::into), ingress),
        })
    }
}

impl SecretsPart {
    /// Encrypts secrets.
    ///
    /// # Errors
    /// There is no recipient.
    pub fn new(saved: &SavedSecrets, recipients: &[Recipient]) -> io::Result<Self> {
        let mut names = recipients.iter().map(|recipient| recipient.name.clone()).collect::<Vec<_>>();
        names.dedup();
        Ok(Self {
            logins: saved.secrets.logins.iter().count(),
            of_applications: saved.secrets.of_tasks.iter().count(),
            recipients: names,
            encrypted: saved.encrypt(recipients)?,
        })
    }

    /// Decrypts the secrets of the backup at `path`.
    ///
    /// # Errors
    /// No key fits, or the secrets are damaged or have a later format.
    pub fn open(&self, keys: &Keys, path: &Path) -> Result<SavedSecrets, Error> {
        SavedSecrets::decrypt(&self.encrypted, keys, path, &self.recipients_text())
    }

    pub(super) fn recipients_text(&self) -> String {
        self.recipients.join(", ").escape_debug().to_string()
    }
}
