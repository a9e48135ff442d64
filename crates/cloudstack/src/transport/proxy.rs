//! The proxy of the environment, by the rules of Go's tools: cloudmonkey, Terraform and Packer then take the same way.

use std::fmt;
use std::net::IpAddr;

use ipnet::IpNet;
use url::{Host, Url};

use super::http::BuildError;

/// The proxy for the requests to an API. Its address can contain a password, which `Debug` omits.
#[derive(Clone, PartialEq, Eq)]
pub struct Proxy {
    pub(super) url: Url,
    /// Environment variable that names the proxy.
    pub variable: &'static str,
}

impl fmt::Debug for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Proxy").field("address", &self.address()).field("variable", &self.variable).finish()
    }
}

impl Proxy {
    /// Returns the proxy that the environment names for an API: `HTTPS_PROXY` or `HTTP_PROXY`, unless `NO_PROXY` has its host.
    /// Lower-case names count too. This host itself needs no proxy.
    ///
    /// An entry of `NO_PROXY` is a host with all below it (`example.org`), only those below it (`.example.org`, `*.example.org`),
    /// an address, a range (`10.0.0.0/8`), or `*` for all. A port can follow a host or an address.
    ///
    /// # Errors
    /// [`BuildError::Proxy`] when the variable contains no address.
    pub fn of_environment(endpoint: &Url) -> Result<Option<Self>, BuildError> {
        Self::by(endpoint, |name| std::env::var(name).ok())
    }

    /// Returns the address without user and password.
    #[must_use]
    pub fn address(&self) -> String {
        let mut url = self.url.clone();
        // These fail only for addresses that have no user.
        let _ = url.set_username("");
        let _ = url.set_password(None);
        url.as_str().trim_end_matches('/').to_owned()
    }

    fn by(endpoint: &Url, variable: impl Fn(&str) -> Option<String>) -> Result<Option<Self>, BuildError> {
        let set = |names: [&'static str; 2]| {
            let mut values = names.into_iter().filter_map(|name| Some((name, variable(name)?)));
            values.find(|(_, value)| !value.trim().is_empty())
        };
        let names = match endpoint.scheme() {
            "https" => ["HTTPS_PROXY", "https_proxy"],
            _ => ["HTTP_PROXY", "http_proxy"],
        };
        // curl also reads the last two, although Go's tools do not.
        let found = set(names).or_else(|| set(["ALL_PROXY", "all_proxy"]));
        let Some((variable, address)) = found else { return Ok(None) };
        let exceptions = set(["NO_PROXY", "no_proxy"]).map(|(_, value)| value).unwrap_or_default();
        if !needs_proxy(endpoint, &exceptions) {
            return Ok(None);
        }
        match parse(address.trim()) {
            Some(url) => Ok(Some(Self { url, variable })),
            None => Err(BuildError::Proxy { variable }),
        }
    }
}

/// Parses the address of a proxy; `http://` is the default.
fn parse(address: &str) -> Option<Url> {
    let url = Url::parse(address).ok().filter(Url::has_host);
    let url = url.or_else(|| Url::parse(&format!("http://{address}")).ok())?;
    matches!(url.scheme(), "http" | "https" | "socks5" | "socks5h").then_some(url)
}

/// Returns true if an address leads to this machine.
pub fn is_loopback(address: &Url) -> bool {
    match address.host() {
        None => false,
        Some(Host::Domain(name)) => {
            let name = name.trim_end_matches('.').to_lowercase();
            name == "localhost" || name.ends_with(".localhost")
        }
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.to_canonical().is_loopback(),
    }
}

/// Returns true if requests to `endpoint` go through a proxy.
fn needs_proxy(endpoint: &Url, exceptions: &str) -> bool {
    let (host, address) = match endpoint.host() {
        None => return false,
        Some(Host::Domain(name)) => (name.trim_end_matches('.').to_lowercase(), None),
        Some(Host::Ipv4(address)) => (address.to_string(), Some(IpAddr::from(address))),
        Some(Host::Ipv6(address)) => (address.to_string(), Some(IpAddr::from(address))),
    };
    if is_loopback(endpoint) {
        return false;
    }
    let port = endpoint.port_or_known_default();
    let excepted = |entry: &str| match entry.trim().to_lowercase().as_str() {
        "" => false,
        "*" => true,
        entry => matches(entry, &host, address, port),
    };
    !exceptions.split(',').any(excepted)
}

/// Returns true if an entry of `NO_PROXY` includes a host.
fn matches(entry: &str, host: &str, address: Option<IpAddr>, port: Option<u16>) -> bool {
    if let Ok(range) = entry.parse::<IpNet>() {
        return address.is_some_and(|address| range.contains(&address));
    }
    // An address of version 6 has colons itself, and needs brackets before a port.
    let (name, wanted_port) = match entry.rsplit_once(':') {
        Some((name, port)) if !name.contains(':') || name.ends_with(']') => (name, port),
        _ => (entry, ""),
    };
    if !wanted_port.is_empty() && wanted_port.parse().ok() != port {
        return false;
    }
    let name = name.trim_start_matches('[').trim_end_matches(']');
    if let Some(address) = address {
        return name.parse() == Ok(address);
    }
    let name = Host::parse(name).map_or_else(|_| name.to_owned(), |ascii| ascii.to_string());
    let name = name.trim_end_matches('.');
    let below = name.strip_prefix('*').filter(|rest| rest.starts_with('.')).unwrap_or(name);
    match below.strip_prefix('.') {
        Some("") => false,
        Some(_) => host.ends_with(below),
        None => !name.is_empty() && (host == name || host.ends_with(&format!(".{name}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proxy(endpoint: &str, variables: &[(&str, &str)]) -> Result<Option<Proxy>, BuildError> {
        Proxy::by(&endpoint.parse().unwrap(), |name| {
            variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
        })
    }

    #[test]
    fn each_scheme_has_its_variable_in_both_cases() {
        let variables =
            [("https_proxy", "https://one.example:3128"), ("HTTP_PROXY", "ada:sesame@two.example:8080")];
        let https = proxy("https://cloud.example/client/api", &variables).unwrap().unwrap();
        assert_eq!((https.address().as_str(), https.variable), ("https://one.example:3128", "https_proxy"));
        let http = proxy("http://cloud.example/client/api", &variables).unwrap().unwrap();
        assert_eq!((http.address().as_str(), http.variable), ("http://two.example:8080", "HTTP_PROXY"));
        assert_eq!(http.url.password(), Some("sesame"));
        let all = [("all_proxy", "socks5://three.example:1080"), ("HTTP_PROXY", "two.example:8080")];
        let https = proxy("https://cloud.example/client/api", &all).unwrap().unwrap();
        assert_eq!(https.address(), "socks5://three.example:1080");
        assert_eq!(proxy("https://cloud.example/", &[("HTTPS_PROXY", "")]).unwrap(), None);
    }

    #[test]
    fn a_proxy_that_is_no_address_is_an_error_without_its_value() {
        let error = proxy("https://cloud.example/", &[("HTTPS_PROXY", "ftp://ada:sesame@x")]).unwrap_err();
        assert!(error.to_string().contains("HTTPS_PROXY"), "{error}");
        assert!(!format!("{error}{error:?}").contains("sesame"));
    }

    #[test]
    fn exceptions_are_those_of_go() {
        for (exceptions, endpoint, needed) in [
            ("", "https://cloud.example.org/", true),
            ("", "http://localhost:8080/", false),
            ("", "http://127.0.0.2/", false),
            ("", "http://[::1]/", false),
            ("*", "https://cloud.example.org/", false),
            ("other, *", "https://10.1.2.3/", false),
            ("example.org", "https://cloud.example.org/", false),
            ("example.org", "https://example.org/", false),
            ("example.org", "https://myexample.org/", true),
            (".example.org", "https://cloud.example.org/", false),
            (".example.org", "https://example.org/", true),
            ("*.example.org", "https://Cloud.Example.org/", false),
            ("*.example.org", "https://example.org/", true),
            ("cloud.example.org.", "https://cloud.example.org./", false),
            (".example.org.:443", "https://cloud.example.org/", false),
            ("*.Bücher.example", "https://cloud.bücher.example/", false),
            ("a.b , CLOUD.example.org ", "https://cloud.example.org/", false),
            ("cloud.example.org:8443", "https://cloud.example.org:8443/", false),
            ("cloud.example.org:8443", "https://cloud.example.org/", true),
            ("cloud.example.org:443", "https://cloud.example.org/", false),
            ("*.example.org:80", "https://cloud.example.org/", true),
            ("10.0.0.0/8", "https://10.1.2.3/", false),
            ("10.0.0.0/8", "https://11.1.2.3/", true),
            ("10.0.0.0/8", "https://cloud.example.org/", true),
            ("10.1.2.3", "https://10.1.2.3:8443/", false),
            ("10.1.2.3:8443", "https://10.1.2.3/", true),
            ("2.3", "https://10.1.2.3/", true),
            ("2001:db8::/32", "https://[2001:db8::5]/", false),
            ("2001:db8::5", "https://[2001:db8::5]/", false),
            ("[2001:db8::5]:443", "https://[2001:db8::5]/", false),
            ("[2001:db8::5]:80", "https://[2001:db8::5]/", true),
            (",.,:80,", "https://cloud.example.org/", true),
        ] {
            assert_eq!(
                needs_proxy(&endpoint.parse().unwrap(), exceptions),
                needed,
                "{exceptions:?} {endpoint}"
            );
        }
    }
}
