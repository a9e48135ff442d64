//! A login with the address of its cluster: all that a client needs to use the gateways without SSH.

use std::{io, net::IpAddr, path::Path, sync::Arc};

use base64::{Engine, prelude::BASE64_STANDARD};
use mesos::BasicCredentials;
use mesostack_config::{MARATHON_PORT, MESOS_PORT, looks_like_secret, read_text};
use mesostack_messages::UserError;
use rustls::{CertificateError, ClientConfig, RootCertStore};
use secrecy::{ExposeSecret, SecretString};
use url::Url;

use super::gateway_connections::ToGateways;

/// Version of the file.
const VERSION: i64 = 1;
const HEADING: &str = "# A login for";
const FILE_HELP: &str =
    "an operator writes the file with `mesostack credentials --login NAME --login-file FILE`";

/// A login, and the way to its cluster.
#[derive(Clone, Debug)]
pub struct GatewayLogin {
    /// The names and addresses at which the cluster answers. There is at least one.
    hosts: Vec<String>,
    has_tls: bool,
    pub(super) credentials: BasicCredentials,
    /// The certificates to trust. Without any, those of this computer's authorities count.
    certificates: Vec<pem::Pem>,
}

impl GatewayLogin {
    /// Checks the parts of a login. `address` is the cluster's public address or a name for it, after `http://` for a cluster
    /// without TLS. Further names and addresses can follow after commas. `certificate` is a text in PEM format.
    ///
    /// # Errors
    /// The address, the user or the certificate cannot be used.
    pub fn new(
        address: &str,
        credentials: BasicCredentials,
        certificate: Option<&str>,
    ) -> Result<Self, UserError> {
        let (first, others) = address.split_once(',').unwrap_or((address, ""));
        let GatewayAddress { host, has_tls } = parse_address(first.trim())?;
        let mut hosts = vec![host];
        for text in others.split(',').map(str::trim).filter(|text| !text.is_empty()) {
            let other = parse_address(text)?;
            if text.contains("://") && other.has_tls != has_tls {
                let message = "the login has addresses with TLS and addresses without TLS";
                return Err(UserError::new(message, "write the same scheme before all addresses"));
            }
            hosts.push(other.host);
        }
        // Errors name the user, and the gateway logs that name.
        if looks_like_secret(&credentials.user) {
            return Err(UserError::new(
                "the login's user looks like a secret",
                "check that the user and the password are not swapped",
            ));
        }
        let blocks =
            certificate.map(|text| pem::parse_many(as_one_line(text)).ok().filter(|all| !all.is_empty()));
        let certificates = blocks.unwrap_or(Some(Vec::new())).ok_or_else(|| {
            UserError::new(
                "the login's certificate is not in PEM format",
                "`mesostack credentials --certificate FILE` writes it",
            )
        })?;
        Ok(Self { hosts, has_tls, credentials, certificates })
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
        let keys = text.expose_secret().parse::<toml::Table>().ok();
        let keys = match keys {
            Some(keys) if !keys.is_empty() => keys,
            keys => keys_of_changed_file(text.expose_secret())
                .or(keys)
                .ok_or_else(|| unusable("it is not valid TOML".to_owned()))?,
        };
        if keys.get("version").and_then(toml::Value::as_integer).is_some_and(|version| version > VERSION) {
            return Err(unusable("a later version of mesostack has written it".to_owned()));
        }
        let optional = |key: &str| keys.get(key).and_then(toml::Value::as_str);
        let required = |key: &str| optional(key).ok_or_else(|| unusable(format!("it has no `{key}`")));
        let credentials =
            BasicCredentials { user: required("user")?.to_owned(), password: required("password")?.into() };
        let addresses =
            format!("{},{}", required("address")?, optional("other_addresses").unwrap_or_default());
        Self::new(&addresses, credentials, optional("certificate"))
    }

    /// Returns the contents of a file that works on any computer.
    pub fn to_text(&self) -> SecretString {
        let scheme = if self.has_tls { "https" } else { "http" };
        let address = format!("{scheme}://{}", self.host());
        let other_addresses = self.hosts[1..].join(",");
        let certificate = pem::encode_many(&self.certificates).replace('\r', "");
        let BasicCredentials { user, password } = &self.credentials;
        let keys = [
            ("address", address.as_str()),
            ("other_addresses", &other_addresses),
            ("user", user),
            ("password", password.expose_secret()),
            ("certificate", &certificate),
        ];
        let lines = keys.into_iter().filter(|(_, value)| !value.is_empty());
        let lines =
            lines.map(|(key, value)| format!("{key} = {}\n", toml::Value::from(value))).collect::<String>();
        format!("{HEADING} `mesostack apps --login-file FILE`. Keep this file secret.\nversion = {VERSION}\n{lines}").into()
    }

    /// Returns the cluster's public address, or its name.
    pub fn host(&self) -> &str {
        &self.hosts[0]
    }

    /// Returns the name of the login.
    pub fn user(&self) -> &str {
        &self.credentials.user
    }

    /// Returns the connections to the cluster. They try the host with the index `first` before the others.
    pub(super) fn connections(&self, first: usize) -> Result<Arc<ToGateways>, rustls::Error> {
        let mut roots = RootCertStore::empty();
        for block in &self.certificates {
            roots.add(block.contents().into())?;
        }
        if self.has_tls && roots.is_empty() {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        #[expect(
            deprecated,
            reason = "ring has no post-quantum algorithms, but compiles in a fraction of the time of aws-lc"
        )]
        let settings =
            ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
        let settings = settings
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let tls = self.has_tls.then(|| Arc::new(settings).into());
        Ok(Arc::new(ToGateways::new(self.hosts.clone(), first, tls, self.credentials.clone())))
    }
}

/// Returns all names and addresses of a login's cluster. In a shared network, each master has an address.
pub fn hosts_of_login(login: &GatewayLogin) -> &[String] {
    &login.hosts
}

/// Returns true if a server at one of these addresses has a certificate that a login accepts, and false if a server has that of
/// another authority. Only addresses of the login are tried, and they get no password.
///
/// # Errors
/// No server answers, or a certificate has another fault, such as its age.
pub async fn login_accepts_server(login: &GatewayLogin, among: &[IpAddr]) -> io::Result<bool> {
    let gateways = login.connections(0).map_err(io::Error::other)?;
    let Err(error) = gateways.connect_among(among, MARATHON_PORT).await else { return Ok(login.has_tls) };
    match error.get_ref().and_then(|cause| cause.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        )) => Ok(false),
        _ => Err(error),
    }
}

struct GatewayAddress {
    host: String,
    has_tls: bool,
}

/// Parses the address of a login. The address of Mesos or Marathon is accepted too, since `mesostack output`
/// prints those.
fn parse_address(address: &str) -> Result<GatewayAddress, UserError> {
    let invalid = || {
        UserError::new(
            "the login's address is not valid",
            "write the cluster's public address, such as https://203.0.113.7",
        )
    };
    let (scheme, rest) = address.split_once("://").unwrap_or(("https", address));
    let with_scheme = |scheme: &str| Url::parse(&format!("{scheme}://{rest}")).ok();
    let is_valid = |url: &Url| ["http", "https"].contains(&url.scheme()) && url.username().is_empty();
    let url =
        with_scheme(scheme).filter(|url| is_valid(url) && !looks_like_secret(address)).ok_or_else(invalid)?;
    // A `Url` drops the usual port of its scheme.
    let port = ["http", "https"].into_iter().find_map(|scheme| with_scheme(scheme)?.port());
    if let Some(port) = port.filter(|port| ![MESOS_PORT, MARATHON_PORT].contains(port)) {
        return Err(UserError::new(
            format!(
                "the login's address has the port {port}, but mesostack uses the ports {MESOS_PORT} and {MARATHON_PORT}"
            ),
            "write the address without a port; a tunnel has to forward both ports under their own numbers",
        ));
    }
    Ok(GatewayAddress {
        host: url.host_str().ok_or_else(invalid)?.to_owned(),
        has_tls: url.scheme() == "https",
    })
}

/// Undoes what CI systems and shells do to a text with several lines: Base64, escapes, indentation and quotation marks.
/// Returns the words with single spaces.
fn as_one_line(text: &str) -> String {
    let decoded = BASE64_STANDARD.decode(text.split_whitespace().collect::<String>()).ok();
    let text = decoded.and_then(|bytes| String::from_utf8(bytes).ok()).unwrap_or_else(|| text.to_owned());
    let text = ["\\n", "\\r", "%0A", "%0D"].iter().fold(text, |text, line_end| text.replace(line_end, " "));
    text.replace(['\\', '"', '\''], "").split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Finds the keys of a file that mesostack has written, and that has lost its line ends or its quotation marks.
fn keys_of_changed_file(text: &str) -> Option<toml::Table> {
    let line = Some(as_one_line(text)).filter(|line| line.starts_with(HEADING))?;
    let after = |key: &str| Some(line.split_once(&format!(" {key} = "))?.1);
    let word = |key: &str| after(key)?.split(' ').next();
    let texts = ["address", "other_addresses", "user", "password"].map(|key| (key, word(key)));
    let texts = texts.into_iter().chain([("certificate", after("certificate"))]);
    let version = ("version".to_owned(), toml::Value::Integer(word("version")?.parse().ok()?));
    Some(
        texts
            .filter_map(|(key, text)| Some((key.to_owned(), toml::Value::from(text?))))
            .chain([version])
            .collect(),
    )
}

#[cfg(test)]
mod tests {
    use mesostack_node::protection::Secrets;

    use super::*;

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
        let utf_16 = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        for saved in [format!("\u{feff}{}", text.replace('\n', "\r\n")).into_bytes(), utf_16] {
            assert_eq!(read(&saved).unwrap(), text);
        }
    }

    #[test]
    fn a_file_keeps_all_addresses_and_has_the_first_one_for_earlier_releases() {
        let several = login("https://mesos.example.org:8080, 192.0.2.1,https://192.0.2.2,", None).unwrap();
        assert_eq!(hosts_of_login(&several), ["mesos.example.org", "192.0.2.1", "192.0.2.2"]);
        let text = several.to_text().expose_secret().to_owned();
        assert!(text.contains("version = 1\naddress = \"https://mesos.example.org\"\n"), "{text}");
        assert_eq!(read(text.as_bytes()).unwrap(), text);
        assert_eq!(read(text.replace('\n', " ").as_bytes()).unwrap(), text);
        assert!(login("http://192.0.2.1,https://192.0.2.2", None).is_err());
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
