//! A login with the address of its cluster: all that a client needs to use the gateways without SSH.

use std::{io, path::Path, sync::Arc};

use async_trait::async_trait;
use mesos::{BasicCredentials, Connect, Stream, TcpConnect};
use rustls::{ClientConfig, RootCertStore, pki_types::ServerName};
use secrecy::{ExposeSecret, SecretString};
use tokio_rustls::TlsConnector;
use url::Url;

use crate::{config::read_text, operations::UserError};

/// Version of the file.
const VERSION: i64 = 1;
const FILE_HELP: &str =
    "an operator writes the file with `mesostack credentials --login NAME --login-file FILE`";

/// A login, and the way to its cluster.
#[derive(Clone, Debug)]
pub struct GatewayLogin {
    pub(super) host: String,
    has_tls: bool,
    pub(super) credentials: BasicCredentials,
    /// The certificates to trust. Without any, those of this computer's authorities count.
    certificates: Vec<pem::Pem>,
}

impl GatewayLogin {
    /// Checks the parts of a login. `address` is the cluster's public address or a name for it, after `http://` for a cluster
    /// without TLS. `certificate` is a text in PEM format.
    ///
    /// # Errors
    /// The address or the certificate cannot be used.
    pub fn new(
        address: &str,
        credentials: BasicCredentials,
        certificate: Option<&str>,
    ) -> Result<Self, UserError> {
        let url = Url::parse(&if address.contains("://") {
            address.to_owned()
        } else {
            format!("https://{address}")
        });
        // The address of Mesos or Marathon is accepted too, since `mesostack output` prints those.
        let url =
            url.ok().filter(|url| ["http", "https"].contains(&url.scheme()) && url.username().is_empty());
        let (host, has_tls) = url
            .and_then(|url| Some((url.host_str()?.to_owned(), url.scheme() == "https")))
            .ok_or_else(|| {
                UserError::new(
                    "the login's address is not valid",
                    "write the cluster's public address, such as https://203.0.113.7",
                )
            })?;
        // Forms for the variables of CI jobs turn line ends into `\n`.
        let blocks = certificate
            .map(|text| pem::parse_many(text.replace("\\n", "\n")).ok().filter(|all| !all.is_empty()));
        let certificates = blocks.unwrap_or(Some(Vec::new())).ok_or_else(|| {
            UserError::new(
                "the login's certificate is not in PEM format",
                "`mesostack credentials --certificate FILE` writes it",
            )
        })?;
        Ok(Self { host, has_tls, credentials, certificates })
    }

    /// Reads a file with the contents of [`Self::to_text`].
    ///
    /// # Errors
    /// The file cannot be read, or is no login. The error does not quote the file.
    pub fn read(path: &Path) -> Result<Self, UserError> {
        let unusable = |why: String| {
            UserError::new(format!("the login file {} cannot be used: {why}", path.display()), FILE_HELP)
        };
        let text = SecretString::from(read_text(path).map_err(|error| unusable(error.to_string()))?);
        let keys = text
            .expose_secret()
            .parse::<toml::Table>()
            .map_err(|_| unusable("it is not valid TOML".to_owned()))?;
        if keys.get("version").and_then(toml::Value::as_integer).is_some_and(|version| version > VERSION) {
            return Err(unusable("a later version of mesostack has written it".to_owned()));
        }
        let optional = |key: &str| keys.get(key).and_then(toml::Value::as_str);
        let required = |key: &str| optional(key).ok_or_else(|| unusable(format!("it has no `{key}`")));
        let credentials =
            BasicCredentials { user: required("user")?.to_owned(), password: required("password")?.into() };
        Self::new(required("address")?, credentials, optional("certificate"))
    }

    /// Returns the contents of a file that works on any computer.
    pub fn to_text(&self) -> SecretString {
        let (BasicCredentials { user, password }, scheme) =
            (&self.credentials, if self.has_tls { "https" } else { "http" });
        let (address, certificate) =
            (format!("{scheme}://{}", self.host), pem::encode_many(&self.certificates).replace('\r', ""));
        let keys = [
            ("address", address.as_str()),
            ("user", user),
            ("password", password.expose_secret()),
            ("certificate", &certificate),
        ];
        let lines = keys.into_iter().filter(|(_, value)| !value.is_empty());
        let lines =
            lines.map(|(key, value)| format!("{key} = {}\n", toml::Value::from(value))).collect::<String>();
        format!("# A login for `mesostack apps --login-file FILE`. Keep this file secret.\nversion = {VERSION}\n{lines}").into()
    }

    /// Returns the cluster's public address, or its name.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Returns the connections to the cluster's public address.
    pub(super) fn connections(&self) -> Result<Arc<dyn Connect>, rustls::Error> {
        let mut roots = RootCertStore::empty();
        for block in &self.certificates {
            roots.add(block.contents().into())?;
        }
        if self.has_tls && roots.is_empty() {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        let settings =
            ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
        let settings = settings
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let tls = self.has_tls.then(|| Arc::new(settings).into());
        Ok(Arc::new(ToGateway { tls, credentials: self.credentials.clone() }))
    }
}

struct ToGateway {
    tls: Option<TlsConnector>,
    credentials: BasicCredentials,
}

#[async_trait]
impl Connect for ToGateway {
    async fn connect(&self, host: &str, port: u16) -> io::Result<Box<dyn Stream>> {
        let stream = TcpConnect.connect(host, port).await?;
        let Some(tls) = &self.tls else { return Ok(stream) };
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        Ok(Box::new(tls.connect(name, stream).await?))
    }

    fn credentials(&self) -> Option<BasicCredentials> {
        Some(self.credentials.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protection::Secrets;

    fn login(address: &str, certificate: Option<&str>) -> Result<GatewayLogin, UserError> {
        GatewayLogin::new(
            address,
            BasicCredentials { user: "ci".to_owned(), password: "s3cret".into() },
            certificate,
        )
    }

    fn read(contents: &[u8]) -> Result<String, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, contents).unwrap();
        let read = GatewayLogin::read(file.path()).map_err(|error| format!("{error:?}"))?;
        Ok(read.to_text().expose_secret().to_owned())
    }

    #[test]
    fn a_login_is_the_same_in_each_form_that_a_ci_job_gives_it() {
        let secrets = Secrets::new("mesos", jiff::civil::date(2026, 12, 29)).unwrap();
        let certificate = secrets.authority_certificate();
        let text =
            login("https://192.0.2.1", Some(certificate)).unwrap().to_text().expose_secret().to_owned();
        for (address, line_end) in
            [("192.0.2.1", "\\n"), ("HTTPS://192.0.2.1:8080/", " "), ("https://192.0.2.1/", "\r\n")]
        {
            let other = login(address, Some(&certificate.replace('\n', line_end))).unwrap();
            assert_eq!(other.to_text().expose_secret(), text);
            assert!(!format!("{other:?}").contains("s3cret"));
        }
        let utf_16 = text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        for saved in [format!("\u{feff}{}", text.replace('\n', "\r\n")).into_bytes(), utf_16] {
            assert_eq!(read(&saved).unwrap(), text);
        }
    }

    #[test]
    fn an_unusable_file_is_refused_without_its_password() {
        for (text, wanted) in [
            ("password = s3cret", "not valid TOML"),
            ("password = 's3cret'\nuser = 'ci'", "no `address`"),
            ("version = 2", "a later version"),
            ("password = 'a'\nuser = 'ci'\naddress = 'https://ci:s3cret@a'", "address is not valid"),
            ("password = 's3cret'\nuser = 'ci'\naddress = 'a'\ncertificate = 'a.pem'", "not in PEM format"),
        ] {
            let error = read(text.as_bytes()).unwrap_err();
            assert!(error.contains(wanted) && !error.contains("s3cret"), "{error}");
        }
    }
}
