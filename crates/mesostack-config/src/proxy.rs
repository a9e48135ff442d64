//! The keys of `[network]` for an HTTP proxy.

use std::{fmt, path::PathBuf};

use ipnet::Ipv4Net;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use secrecy::SecretString;

use super::{
    Spec,
    base_path::BasePath,
    logs::is_host,
    mistake::Mistake,
    section::{Findings, Section},
    text_file::read_for_nodes,
};

/// The largest file with a login, in bytes.
const MAX_LOGIN_SIZE: u64 = 4096;
/// The largest number of exceptions. All exceptions have to fit into one environment variable.
const MAX_EXCEPTIONS: usize = 100;

/// The HTTP proxy for what builds and nodes download. [`Debug`](fmt::Debug) omits the login.
#[derive(Clone, PartialEq, Eq)]
pub struct Proxy {
    pub host: String,
    pub port: u16,
    /// Domains, addresses and ranges that are reached without the proxy.
    pub exceptions: Vec<String>,
    /// The user and the password. Those of a file are missing until [`load`](Self::load).
    login: Option<(String, String)>,
    login_file: Option<PathBuf>,
}

impl Proxy {
    pub(super) fn read(keys: &mut Section<'_, '_>, base_path: &BasePath) -> Option<Self> {
        let (exceptions, file) = (read_exceptions(keys), keys.optional_text("proxy_login"));
        let Some(url) = keys.optional_text("proxy") else {
            if !keys.contains("proxy") && (keys.contains("no_proxy") || file.is_some()) {
                let problem =
                    keys.missing_key("`network.no_proxy` and `network.proxy_login` need `network.proxy`");
                keys.found.add_problem(problem.help("add that key, or remove the other keys"));
            }
            return None;
        };
        let (message, help) = match Self::parse(url.value.trim()) {
            None => (
                "`network.proxy` is not the address of an HTTP proxy",
                "write it like \"http://proxy.example.org:3128\"",
            ),
            Some(proxy) if proxy.host == "localhost" || proxy.host.starts_with("127.") => (
                "`network.proxy` is a loopback address",
                "write the address at which the cloud's machines reach the proxy",
            ),
            Some(proxy) if proxy.login.is_some() && file.is_some() => (
                "`network.proxy` has a login beside `network.proxy_login`",
                "remove the login from the address",
            ),
            Some(_) if file.as_ref().is_some_and(|file| has_login("network.proxy_login", &file.value)) => (
                "`network.proxy_login` must be the path of a file, without a colon",
                "write USER:PASSWORD into that file",
            ),
            Some(proxy) => {
                return Some(Self {
                    exceptions,
                    login_file: file.map(|file| base_path.resolve(&file.value)),
                    ..proxy
                });
            }
        };
        keys.found.add_problem(Mistake::new(url.span, message).help(help));
        None
    }

    /// Parses `http://[USER:PASSWORD@]HOST:PORT`. The port is required, since programs have different defaults.
    fn parse(text: &str) -> Option<Self> {
        let (_, rest) = text.split_once("://").filter(|(scheme, _)| scheme.eq_ignore_ascii_case("http"))?;
        let (login, address) =
            rest.rsplit_once('@').map_or((None, rest), |(login, address)| (Some(login), address));
        let (host, port) = address.trim_end_matches('/').split_once(':').filter(|(host, _)| is_host(host))?;
        let decoded = |text| percent_decode_str(text).decode_utf8().ok().map(String::from);
        let login = match login.map(|login| login.split_once(':')) {
            Some(pair) => Some((decoded(pair?.0)?, decoded(pair?.1)?)),
            None => None,
        };
        let port = port.parse().ok().filter(|port| *port > 0)?;
        Some(Self { host: host.to_ascii_lowercase(), port, exceptions: Vec::new(), login, login_file: None })
    }

    /// Reads the file with the login, if there is such a file.
    pub(super) fn load(&mut self) -> Result<(), String> {
        let Some(path) = &self.login_file else { return Ok(()) };
        let text = read_for_nodes(path, MAX_LOGIN_SIZE)?;
        let pair = text.trim().split_once(':').filter(|_| text.lines().count() == 1);
        let (user, password) =
            pair.ok_or_else(|| format!("{} must have one line, USER:PASSWORD", path.display()))?;
        self.login = Some((user.to_owned(), password.to_owned()));
        Ok(())
    }

    pub fn has_login(&self) -> bool {
        self.login.is_some() || self.login_file.is_some()
    }

    /// Returns `USER:PASSWORD`.
    pub fn login(&self) -> Option<SecretString> {
        self.login.as_ref().map(|(user, password)| format!("{user}:{password}").into())
    }

    /// Returns the value for the variable `http_proxy`, with the login.
    pub fn url(&self) -> SecretString {
        let encoded = |text| utf8_percent_encode(text, NON_ALPHANUMERIC);
        let login =
            self.login.as_ref().map(|(user, password)| format!("{}:{}@", encoded(user), encoded(password)));
        format!("http://{}{}:{}", login.unwrap_or_default(), self.host, self.port).into()
    }

    /// Lists the exceptions, after the names by which a machine reaches itself and its router.
    pub fn direct_hosts(&self) -> impl Iterator<Item = String> {
        ["localhost", "127.0.0.1", "data-server"]
            .map(str::to_owned)
            .into_iter()
            .chain(self.exceptions.clone())
    }
}

impl fmt::Debug for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{} except [{}]", self.host, self.port, self.exceptions.join(", "))
    }
}

/// Reports variables of the agent that would replace those for the proxy, and with them the cluster's exceptions.
pub(super) fn check(spec: &Spec, found: &mut Findings) {
    let names = spec.daemons.agent.iter().map(|(name, _)| name).filter(|_| spec.proxy.is_some());
    for name in
        names.filter(|name| ["http_proxy", "https_proxy", "no_proxy"].contains(&&*name.to_ascii_lowercase()))
    {
        let problem = Mistake::new(
            found.spans.of("network.proxy"),
            format!("the agent's variable `{name}` in [environment] conflicts with `network.proxy`"),
        );
        found.add_problem(problem.help("remove the variable, and write exceptions into `network.no_proxy`"));
    }
}

/// Returns true if the value at this path of the file has the proxy's login, also in a wrong form.
pub(super) fn has_login(path: &str, value: &str) -> bool {
    path.ends_with("proxy") && value.contains('@') || path.ends_with("proxy_login") && value.contains(':')
}

/// Reads the exceptions in the form that curl and Go both understand: a domain has no `*.` or `.` before it.
fn read_exceptions(keys: &mut Section<'_, '_>) -> Vec<String> {
    let Some(list) = keys.texts("no_proxy") else { return Vec::new() };
    if list.value.len() > MAX_EXCEPTIONS {
        let problem =
            Mistake::new(list.span, format!("`network.no_proxy` has more than {MAX_EXCEPTIONS} entries"));
        keys.found.add_problem(problem.help("name a domain or a range instead of its hosts"));
    }
    let exceptions = list.value.into_iter().map(|entry| {
        let text = entry.value.trim().trim_start_matches("*.").trim_matches('.').to_ascii_lowercase();
        if !is_host(&text) && text.parse::<Ipv4Net>().is_err() {
            let problem = Mistake::new(
                entry.span,
                "this entry of `network.no_proxy` is no domain, IPv4 address or range",
            );
            keys.found.add_problem(
                problem.help("write a list such as [\"example.org\", \"10.0.0.0/8\"], without ports"),
            );
        }
        text
    });
    exceptions.collect()
}

#[cfg(test)]
mod tests {
    use secrecy::ExposeSecret;

    use crate::{Document, Error};

    fn read(keys: &str, login: &[u8]) -> Result<Document, Error> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("mesostack.toml");
        std::fs::write(&path, format!("cloud.zone = 'z'\naccess.allow = ['192.0.2.1']\n[network]\n{keys}\n"))
            .unwrap();
        std::fs::write(folder.path().join("login"), login).unwrap();
        Document::read(&path)
    }

    #[test]
    fn a_login_is_the_same_in_the_address_and_in_a_file_and_is_never_shown() {
        let utf16 = "\u{feff}ada:se@sa/me:\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        for keys in [
            "proxy = 'HTTP://ada:se%40sa%2Fme%3A@Proxy:80/'",
            "proxy = 'http://ada:se@sa/me:@proxy:80'",
            "proxy = 'http://proxy:80'\nproxy_login = 'login'",
        ] {
            let Document { spec, source, .. } = read(keys, &utf16).unwrap();
            let proxy = spec.proxy.unwrap();
            assert_eq!(proxy.login().unwrap().expose_secret(), "ada:se@sa/me:");
            assert_eq!(proxy.url().expose_secret(), "http://ada:se%40sa%2Fme%3A@proxy:80");
            let shown = format!("{proxy:?} {:?}", source.settings());
            assert!(!shown.contains("sa/me") && !shown.contains("sa%2F"), "{shown}");
        }
    }

    #[test]
    fn the_usual_spellings_of_a_domain_are_one_exception() {
        let keys = "proxy = 'http://p:1'\nno_proxy = ['*.Example.org', '.example.org', 'example.org.', '10.0.0.0/8']";
        let exceptions = read(keys, b"").unwrap().spec.proxy.unwrap().exceptions;
        assert_eq!(exceptions, ["example.org", "example.org", "example.org", "10.0.0.0/8"]);
    }

    #[test]
    fn wrong_keys_are_refused_without_their_password() {
        for (keys, reason) in [
            ("proxy = 'ada:sesame@p:1'", "not the address"),
            ("proxy = 'https://ada:sesame x@p:1'", "not the address"),
            ("proxy = 'http://p'", "not the address"),
            ("proxy = 'http://p:1/proxy.pac'", "not the address"),
            ("proxy = 'http://127.0.0.1:1'", "loopback"),
            ("proxy = 'http://ada:sesame@p:1'\nproxy_login = 'login'", "beside"),
            ("proxy = 'http://p:1'\nproxy_login = 'login'", "one line"),
            ("proxy = 'http://p:1'\nproxy_login = 'ada:sesame'", "path of a file"),
            ("proxy = 'http://p:1'\nno_proxy = ['a,b']", "no domain"),
            ("proxy = 'http://p:1'\n[environment.agent]\nNO_PROXY = 'a'", "conflicts"),
            ("no_proxy = ['a']", "need `network.proxy`"),
        ] {
            let mut shown = String::new();
            miette::NarratableReportHandler::new()
                .render_report(&mut shown, &read(keys, b"sesame").unwrap_err())
                .unwrap();
            assert!(shown.contains(reason) && !shown.contains("sesame"), "{keys}: {shown}");
        }
    }
}
