//! The section `[security]`: what protects a cluster's services from others.

use std::{fmt, path::PathBuf};

use secrecy::{ExposeSecret, SecretString};

use super::{ProgramFlags, base_path::BasePath, encoding, problem::Problem, section::Section};

/// The largest file with a certificate, a key or logins, in bytes.
const MAX_FILE_SIZE: u64 = 64 * 1024;

/// Protection of a cluster's services.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Security {
    /// Measures that a new cluster has.
    pub measures: Measures,
    /// Certificate of the gateway. Without one, the cluster's own authority issues it.
    pub certificate: Option<GivenCertificate>,
}

/// Protective measures. Each is on or off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Measures {
    /// The gateway speaks TLS.
    pub tls: bool,
    /// The gateway asks for a password.
    pub password: bool,
    /// Mesos, Marathon and ZooKeeper authenticate each other.
    pub authentication: bool,
    /// Nodes let in the cluster's own connections only.
    pub firewall: bool,
}

/// A certificate of the user's, with its private key.
#[derive(Clone)]
pub struct GivenCertificate {
    certificate: PathBuf,
    private_key: Option<PathBuf>,
    /// Certificates and key in one text. Empty until [`load`](Self::load).
    contents: SecretString,
}

impl PartialEq for GivenCertificate {
    fn eq(&self, other: &Self) -> bool {
        self.certificate == other.certificate
            && self.private_key == other.private_key
            && self.contents.expose_secret() == other.contents.expose_secret()
    }
}

impl Eq for GivenCertificate {}

impl fmt::Debug for GivenCertificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.certificate.display())
    }
}

impl Measures {
    /// All measures.
    pub const ALL: Self = Self { tls: true, password: true, authentication: true, firewall: true };

    /// Returns true if no measure is on.
    pub fn is_empty(self) -> bool {
        self == Self::default()
    }

    /// Combines two sets of measures.
    fn combine(self, other: Self, with: impl Fn(bool, bool) -> bool) -> Self {
        Self {
            tls: with(self.tls, other.tls),
            password: with(self.password, other.password),
            authentication: with(self.authentication, other.authentication),
            firewall: with(self.firewall, other.firewall),
        }
    }

    /// Returns the measures of both sets.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        self.combine(other, |one, other| one || other)
    }

    /// Returns the measures that both sets have.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        self.combine(other, |one, other| one && other)
    }

    /// Returns the measures that the other set does not have.
    #[must_use]
    pub fn without(self, other: Self) -> Self {
        self.combine(other, |one, other| one && !other)
    }

    /// Lists the measures that are on, by their key in the file.
    pub fn names(self) -> Vec<&'static str> {
        let all = [
            ("tls", self.tls),
            ("password", self.password),
            ("authentication", self.authentication),
            ("firewall", self.firewall),
        ];
        all.into_iter().filter_map(|(name, on)| on.then_some(name)).collect()
    }
}

impl Security {
    /// Reads the section. The file's own flags for authentication take the place of `authentication`.
    pub(super) fn read(mut keys: Section<'_, '_>, flags: &ProgramFlags, base_path: &BasePath) -> Self {
        let own_flag = flags.first_about_authentication();
        let written = keys.contains("authentication");
        let mut measures = Measures {
            tls: keys.boolean("tls", true),
            password: keys.boolean("password", true),
            authentication: keys.boolean("authentication", true),
            firewall: keys.boolean("firewall", true),
        };
        if let Some(flag) = own_flag.filter(|_| measures.authentication) {
            measures.authentication = false;
            if written {
                let span = keys.found.spans.of("security.authentication");
                let message =
                    format!("`{flag}` sets up authentication, and so does `security.authentication`");
                keys.found.add_problem(Problem::new(span, message).help("remove one of them"));
            }
        }
        let path = |keys: &mut Section<'_, '_>, key| {
            keys.optional_text(key).map(|text| base_path.resolve(&text.value))
        };
        let certificate = path(&mut keys, "certificate");
        let private_key = path(&mut keys, "private_key");
        if certificate.is_none() && private_key.is_some() {
            let span = keys.found.spans.of("security.private_key");
            let problem = Problem::new(span, "`security.private_key` needs `security.certificate`");
            keys.found.add_problem(problem.help("name the file with the certificate"));
        }
        if measures.password && !measures.tls {
            let span = if keys.contains("tls") { keys.found.spans.of("security.tls") } else { keys.span() };
            keys.found.warn_at(span, "without TLS, the password of the interfaces can be read on the way");
        }
        keys.reject_unknown_keys();
        let certificate = certificate.map(|certificate| GivenCertificate {
            certificate,
            private_key,
            contents: String::new().into(),
        });
        Self { measures, certificate }
    }
}

impl GivenCertificate {
    /// Returns the certificates and the key as HAProxy reads them.
    pub(crate) fn contents(&self) -> &SecretString {
        &self.contents
    }

    /// Reads the files. Returns a problem with the key of the file that it is about.
    pub(super) fn load(&mut self) -> Result<(), (&'static str, String)> {
        let read = |key, path| read_text_file(path).map_err(|reason| (key, reason));
        let mut text = read("security.certificate", &self.certificate)?;
        if let Some(path) = &self.private_key {
            text.push_str(&read("security.private_key", path)?);
        }
        let lacks = |what: &str| !text.contains(what);
        if lacks("-----BEGIN CERTIFICATE-----") {
            let message = format!("{} contains no certificate in PEM format", self.certificate.display());
            return Err(("security.certificate", message));
        }
        if lacks("PRIVATE KEY-----") {
            let message = format!(
                "{} contains no private key; name its file as `private_key`",
                self.certificate.display()
            );
            return Err(("security.certificate", message));
        }
        if text.contains("ENCRYPTED") {
            let message = "the private key has a passphrase, which the gateway could not ask for".to_owned();
            return Err(("security.certificate", message));
        }
        self.contents = text.into();
        Ok(())
    }
}

/// Reads a small text file, with the encoding and the line ends of any system.
pub(super) fn read_text_file(path: &std::path::Path) -> Result<String, String> {
    let failed = |reason: String| format!("cannot read {}: {reason}", path.display());
    let size = std::fs::metadata(path).map_err(|error| failed(error.to_string()))?.len();
    if size > MAX_FILE_SIZE {
        return Err(failed(format!("it has {size} bytes, and at most {MAX_FILE_SIZE} are possible")));
    }
    let text = std::fs::read(path).and_then(|bytes| encoding::decode(&bytes));
    let text = text.map_err(|error| failed(error.to_string()))?;
    Ok(format!("{}\n", text.trim_start_matches('\u{feff}').replace("\r\n", "\n").trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measures_combine_as_sets() {
        let tls = Measures { tls: true, ..Measures::default() };
        let both = Measures { password: true, ..tls };
        assert_eq!((both.and(tls), tls.or(both), both.without(tls).names()), (tls, both, vec!["password"]));
        assert!(tls.without(both).is_empty());
    }

    #[test]
    fn a_certificate_needs_a_key_that_can_be_read() {
        let folder = tempfile::tempdir().expect("a folder");
        let write = |name: &str, text: &str| {
            let path = folder.path().join(name);
            std::fs::write(&path, text).expect("a file");
            path
        };
        let pem = |what: &str| format!("\u{feff}-----BEGIN {what}-----\r\nAAAA\r\n-----END {what}-----\r\n");
        let load = |certificate: &str, key: Option<&str>| {
            let certificate = write("certificate", certificate);
            let private_key = key.map(|key| write("key", key));
            let mut given = GivenCertificate { certificate, private_key, contents: String::new().into() };
            given.load().map(|()| given.contents.expose_secret().to_owned()).map_err(|(key, _)| key)
        };
        let whole = load(&pem("CERTIFICATE"), Some(&pem("PRIVATE KEY"))).expect("a certificate");
        assert!(whole.starts_with("-----BEGIN CERTIFICATE-----\nAAAA\n") && !whole.contains('\r'));
        assert_eq!(load(&pem("CERTIFICATE"), None), Err("security.certificate"));
        assert_eq!(load(&pem("PRIVATE KEY"), None), Err("security.certificate"));
        assert_eq!(
            load(&pem("CERTIFICATE"), Some(&pem("ENCRYPTED PRIVATE KEY"))),
            Err("security.certificate")
        );
    }
}
