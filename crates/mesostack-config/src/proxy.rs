//! The keys of `[network]` for an HTTP proxy.

mod exceptions;
mod login_warnings;

use std::{fmt, path::PathBuf};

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

/// The HTTP proxy for what builds and nodes download. [`Debug`](fmt::Debug) omits the login.
#[derive(Clone, PartialEq, Eq)]
pub struct Proxy {
    pub host: String,
    pub port: u16,
    /// Domains, addresses and ranges that are reached without the proxy.
    pub exceptions: Vec<String>,
    /// The user and the password. Those of a file are missing until [`load`](Self::load).
    login: Option<Login>,
    login_file: Option<PathBuf>,
}

#[derive(Clone, PartialEq, Eq)]
struct Login {
    user: String,
    password: String,
}

impl Proxy {
    pub(super) fn read(keys: &mut Section<'_, '_>, base_path: &BasePath) -> Option<Self> {
        let exceptions = exceptions::read(keys);
        let file = keys.optional_text("proxy_login");
        let Some(url) = keys.optional_text("proxy") else {
            if !keys.contains("proxy") && (keys.contains("no_proxy") || file.is_some()) {
                let problem =
                    keys.missing_key("`network.no_proxy` and `network.proxy_login` need `network.proxy`");
                keys.found.add_problem(problem.help("add that key, or remove the other keys"));
            }
            return None;
        };
        let mistake = |message: &str, help: &str| Mistake::new(url.span.clone(), message).help(help);
        let problem = match Self::parse(url.value.trim()) {
            None if percent_decode_str(&url.value).decode_utf8().is_err() => mistake(
                "`network.proxy` has a `%` that does not begin the code of a UTF-8 character",
                "write each `%` of the login as `%25`, or write the login unchanged into the file of \
                 `network.proxy_login`",
            ),
            None => {
                mistake("`network.proxy` is not the address of an HTTP proxy", advice_for_address(&url.value))
            }
            Some(proxy)
                if ["localhost", "0.0.0.0"].contains(&&*proxy.host) || proxy.host.starts_with("127.") =>
            {
                mistake(
                    "`network.proxy` is a loopback address",
                    "write the address at which the cloud's machines reach the proxy",
                )
            }
            Some(proxy) if proxy.login.is_some() && file.is_some() => mistake(
                "`network.proxy` has a login beside `network.proxy_login`",
                "remove the login from the address",
            ),
            Some(_) if file.as_ref().is_some_and(|file| has_login("network.proxy_login", &file.value)) => {
                mistake(
                    "`network.proxy_login` must be the path of a file, without a colon",
                    "write USER:PASSWORD into that file",
                )
            }
            Some(proxy) => {
                if let Some(warning) = login_warnings::of_address(&url.value) {
                    keys.found.warn_at(url.span, format!("the login in `network.proxy` {warning}"));
                }
                return Some(Self {
                    exceptions,
                    login_file: file.map(|file| base_path.resolve(&file.value)),
                    ..proxy
                });
            }
        };
        keys.found.add_problem(problem);
        None
    }

    /// Parses `http://[USER:PASSWORD@]HOST:PORT`. The port is required, since programs have different defaults.
    fn parse(text: &str) -> Option<Self> {
        let (_, rest) = text.split_once("://").filter(|(scheme, _)| scheme.eq_ignore_ascii_case("http"))?;
        let (login, address) =
            rest.rsplit_once('@').map_or((None, rest), |(login, address)| (Some(login), address));
        let (host, port) = address.trim_end_matches('/').split_once(':').filter(|(host, _)| is_host(host))?;
        let decoded = |text| percent_decode_str(text).decode_utf8().ok().map(String::from);
        let login = match login {
            Some(login) => {
                let (user, password) = login.split_once(':')?;
                Some(Login { user: decoded(user)?, password: decoded(password)? })
            }
            None => None,
        };
        let port = port.parse().ok().filter(|port| *port > 0)?;
        Some(Self { host: host.to_ascii_lowercase(), port, exceptions: Vec::new(), login, login_file: None })
    }

    /// Reads the file with the login, if there is such a file.
    pub(super) fn load(&mut self) -> Result<(), String> {
        let Some(path) = &self.login_file else { return Ok(()) };
        let text = read_for_nodes(path, MAX_LOGIN_SIZE)?;
        let malformed = || format!("{} must have one line, USER:PASSWORD", path.display());
        if text.lines().count() != 1 {
            return Err(malformed());
        }
        let (user, password) = text.trim().split_once(':').ok_or_else(malformed)?;
        self.login = Some(Login { user: user.to_owned(), password: password.to_owned() });
        Ok(())
    }

    /// Says why the proxy will probably refuse the login that [`load`](Self::load) has read.
    pub(super) fn warning_about_file(&self) -> Option<String> {
        let path = self.login_file.as_ref()?;
        let Login { user, password } = self.login.as_ref()?;
        let warning = login_warnings::of_file(user, password, &self.host)?;
        Some(format!("the proxy's login in {} {warning}", path.display()))
    }

    pub fn has_login(&self) -> bool {
        self.login.is_some() || self.login_file.is_some()
    }

    /// Returns `USER:PASSWORD`.
    pub fn login(&self) -> Option<SecretString> {
        self.login.as_ref().map(|Login { user, password }| format!("{user}:{password}").into())
    }

    /// Returns the value for the variable `http_proxy`, with the login.
    pub fn url(&self) -> SecretString {
        let encoded = |text| utf8_percent_encode(text, NON_ALPHANUMERIC);
        let login = self
            .login
            .as_ref()
            .map(|Login { user, password }| format!("{}:{}@", encoded(user), encoded(password)));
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
    if spec.proxy.is_none() {
        return;
    }
    let names = spec.daemons.agent.iter().map(|(name, _)| name);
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

/// Returns the advice for an address that cannot be parsed.
fn advice_for_address(text: &str) -> &'static str {
    let text = text.trim().to_ascii_lowercase();
    let (login, address) = text.rsplit_once('@').unwrap_or(("", &text));
    if address.contains(['$', '%', '{']) {
        "variables are not expanded here: write the host and the port themselves"
    } else if text.starts_with("https:") || text.starts_with("socks") {
        "nodes reach a proxy only with plain HTTP, also for HTTPS downloads: write it like \"http://proxy.example.org:3128\""
    } else if address.contains(".pac") || address.contains("wpad.dat") {
        "nodes read no PAC file: write the proxy that this file names, like \"http://proxy.example.org:3128\""
    } else if !login.is_empty() && !login.trim_start_matches("http://").contains(':') {
        "a login has a user and a password: write USER:PASSWORD before the `@`"
    } else {
        "write it like \"http://proxy.example.org:3128\", with a name or an IPv4 address, and with the port"
    }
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
        Document::read(&path, crate::LocalFiles::All)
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
    fn the_entries_of_a_company_s_list_are_accepted() {
        let list = "'::1', '[::1]', 'FD00::/8', '10.*', '192.168.*.*', '169.254/16', 'my_host', '<local>'";
        let document = read(&format!("proxy = 'http://p:1'\nno_proxy = [{list}]"), b"").unwrap();
        assert_eq!(
            document.spec.proxy.unwrap().exceptions,
            ["::1", "::1", "fd00::/8", "10.0.0.0/8", "192.168.0.0/16", "169.254.0.0/16", "my_host"]
        );
        assert!(document.warnings.iter().any(|one| one.message.contains("`<local>`")));
    }

    fn assert_warning(document: &Document, reason: Option<&str>) {
        let found = document.warnings.iter().map(|one| &one.message).find(|text| text.contains("login in"));
        assert_eq!(found.is_some(), reason.is_some(), "{found:?} instead of {reason:?}");
        if let Some((found, reason)) = found.zip(reason) {
            assert!(found.contains(reason) && !found.to_lowercase().contains("sesame"), "{found}");
        }
    }

    #[test]
    fn a_login_in_the_address_that_cannot_work_gets_a_warning() {
        for (login, reason) in [
            ("ada:${SESAME}", Some("variable")),
            ("$USER:sesame", Some("variable")),
            ("ada:$(cat sesame)", Some("variable")),
            ("ada:%SESAME%", Some("variable")),
            ("ada:{{ sesame }}", Some("variable")),
            ("ada:<sesame>", Some("variable")),
            ("ada:", Some("empty")),
            ("ada:sesame%0A", Some("%25")),
            ("ada:sesame@50%41", Some("%25")),
            ("ada:sesame@50%25de", None),
            ("ada:%24%7BSESAME%7D", None),
            ("ada:%C3%A4$sesame", None),
            ("ada:sesame50%", None),
        ] {
            assert_warning(&read(&format!("proxy = 'http://{login}@p:1'"), b"").unwrap(), reason);
        }
    }

    #[test]
    fn a_login_in_a_file_that_cannot_work_gets_a_warning() {
        for (login, reason) in [
            ("http://ada:sesame@other:1", Some("address")),
            ("ada:sesame@p:1", Some("address")),
            ("export LOGIN=ada:sesame", Some("`=`")),
            ("\"ada:sesame\"", Some("quotation")),
            ("ada: sesame", Some("space")),
            ("ada:${SESAME}", Some("variable")),
            ("ada%40example.org:sesame", Some("not decoded")),
            (":sesame", Some("empty")),
            ("CORP\\ada:p@ss50%de=", None),
        ] {
            let keys = "proxy = 'http://p:1'\nproxy_login = 'login'";
            assert_warning(&read(keys, login.as_bytes()).unwrap(), reason);
        }
    }

    #[test]
    fn wrong_keys_are_refused_without_their_password() {
        for (keys, reason) in [
            ("proxy = 'ada:sesame@p:1'", "not the address"),
            ("proxy = 'https://ada:sesame x@p:1'", "not the address"),
            ("proxy = 'http://ada:sesame@50%de@p:1'", "`%25`"),
            ("proxy = '${HTTP_PROXY}'", "not expanded"),
            ("proxy = 'socks5://p:1'", "plain HTTP"),
            ("proxy = 'http://sesame@p:1'", "USER:PASSWORD"),
            ("proxy = 'http://p:1'\nno_proxy = ['*']", "remove `network.proxy`"),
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
