//! Certificates whose files are missing on this computer, and the copies that a master has of them.

use std::path::{Path, PathBuf};

use secrecy::{ExposeSecret, SecretString};

use super::{GivenCertificate, read_pem, without_comments};
use crate::Spec;

/// The user's certificates as a master has them, each with its private key.
#[derive(Clone, Debug, Default)]
pub struct CertificateCopies {
    pub gateway: Option<SecretString>,
    /// The certificates of the ingress, in the order of the file that was applied last.
    pub ingress: Vec<SecretString>,
}

impl CertificateCopies {
    fn texts(&self) -> impl Iterator<Item = &str> {
        self.gateway.iter().chain(&self.ingress).map(ExposeSecret::expose_secret)
    }

    pub fn new(gateway: Option<SecretString>, ingress: Vec<SecretString>) -> Self {
        Self { gateway, ingress }
    }
}

impl PartialEq for CertificateCopies {
    fn eq(&self, other: &Self) -> bool {
        self.texts().eq(other.texts())
    }
}

impl GivenCertificate {
    /// Notes whether the file of the certificate or of its key does not exist, and returns true then.
    pub(crate) fn note_missing_file(&mut self) -> bool {
        let mut files = [&self.certificate].into_iter().chain(&self.private_key);
        self.missing = files.find(|file| matches!(file.try_exists(), Ok(false))).cloned();
        self.missing.is_some()
    }

    /// Returns true if a copy has this certificate. Returns `None` if the certificate's own file is missing.
    fn is_in(&self, copy: &SecretString) -> Option<bool> {
        let here = read_pem(&self.certificate).ok()?.blocks;
        let copied = pem::parse_many(without_comments(copy.expose_secret())).unwrap_or_default();
        Some(!here.is_empty() && here.iter().all(|block| copied.contains(block)))
    }
}

/// Takes copies instead of the missing files of a list, and returns these files.
///
/// A certificate whose key is missing gets the copy that has this certificate. If both files are missing, only the position says
/// which copy is meant. So the copy is taken only if nothing shows that the list has changed.
fn take(list: &mut [GivenCertificate], copies: &[SecretString]) -> Vec<PathBuf> {
    let is_unchanged = list.len() == copies.len()
        && list.iter().zip(copies).all(|(given, copy)| given.is_in(copy) != Some(false));
    let taken = list.iter_mut().enumerate().filter_map(|(position, given)| {
        let is_meant = |(at, copy): &(usize, &SecretString)| {
            given.is_in(copy).unwrap_or(is_unchanged && *at == position)
        };
        given.missing.as_ref()?;
        given.contents = copies.iter().enumerate().find(is_meant)?.1.clone();
        given.missing.take()
    });
    taken.collect()
}

impl Spec {
    /// Returns the key of mesostack.toml and the file of a certificate that is missing, and for which no copy was taken.
    pub fn missing_certificate(&self) -> Option<(&'static str, &Path)> {
        if self.security.measures.tls
            && let Some(certificate) = &self.security.certificate
            && let Some(path) = certificate.missing.as_deref()
        {
            return Some((super::CERTIFICATE, path));
        }
        let of_ingress = &self.ingress.as_ref()?.certificates;
        let path = of_ingress.iter().find_map(|certificate| certificate.missing.as_deref())?;
        Some(("ingress.certificates", path))
    }

    /// Takes copies instead of the missing files, and returns these files.
    pub fn take_certificates(&mut self, copies: &CertificateCopies) -> Vec<PathBuf> {
        let mut files = take(self.security.certificate.as_mut_slice(), copies.gateway.as_slice());
        files.extend(
            self.ingress.iter_mut().flat_map(|ingress| take(&mut ingress.certificates, &copies.ingress)),
        );
        files
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn block(tag: &str, name: char) -> String {
        pem::encode(&pem::Pem::new(tag, name.to_string()))
    }

    /// Returns the certificate that each entry gets from masters with the certificates `a` and `b`, or `-`. Nobody has a key here,
    /// and only the entries in upper case have their certificates.
    fn taken(entries: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let entry = |name: char| {
            let file = folder.path().join(name.to_string());
            if name.is_uppercase() {
                std::fs::write(&file, block("CERTIFICATE", name.to_ascii_lowercase())).unwrap();
            }
            let mut given = GivenCertificate::new(file, Some(folder.path().join("key")));
            assert!(given.note_missing_file());
            given
        };
        let copy = |name| block("CERTIFICATE", name) + &block("PRIVATE KEY", name);
        let mut list = entries.chars().map(entry).collect::<Vec<_>>();
        take(&mut list, &['a', 'b'].map(|name| copy(name).into()));
        let name = |given: &GivenCertificate| {
            ['a', 'b'].into_iter().find(|name| given.contents.expose_secret() == copy(*name))
        };
        list.iter().map(|given| name(given).filter(|_| given.missing.is_none()).unwrap_or('-')).collect()
    }

    #[test]
    fn a_copy_is_taken_only_if_it_is_clear_which_one_is_meant() {
        assert_eq!(
            ["ab", "Ab", "BA", "B", "bC", "b", "abc", "AC"].map(taken),
            ["ab", "ab", "ba", "b", "--", "-", "---", "a-"]
        );
    }
}
