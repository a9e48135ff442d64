//! The keys of `[ingress]` for an ACME authority.

use ipnet::Ipv4Net;
use url::Url;

use super::{
    logs::is_host,
    mistake::Mistake,
    section::{Findings, Section},
};

/// The directories of Let's Encrypt: for trusted certificates, and for tests.
const LETS_ENCRYPT: [&str; 2] = [
    "https://acme-v02.api.letsencrypt.org/directory",
    "https://acme-staging-v02.api.letsencrypt.org/directory",
];
/// Domains of authorities that require an external account binding.
const WITH_ACCOUNT_BINDING: [&str; 3] = ["zerossl.com", "pki.goog", "sectigo.com"];
/// Domains that Let's Encrypt refuses in an address for mail.
const EXAMPLE_DOMAINS: [&str; 3] = ["example.com", "example.net", "example.org"];
/// Top-level domains that are not public, which it refuses too.
const PRIVATE_DOMAINS: [&str; 9] =
    ["corp", "example", "home", "internal", "invalid", "lan", "local", "localhost", "test"];

/// An ACME authority, from which the masters order certificates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acme {
    /// URL of the authority's directory.
    pub directory: String,
    /// Address to which the authority may send mail.
    pub mail: String,
}

impl Acme {
    pub(super) fn read(keys: &mut Section<'_, '_>) -> Option<Self> {
        let mut text = |key, other, is_valid: fn(&str) -> bool, example: &str| {
            let given = keys.optional_text(key);
            let has_other = keys.contains(other);
            let problem = match &given {
                None if has_other => keys.missing_key(&format!("`ingress.{other}` needs `ingress.{key}`")),
                Some(text) if !is_valid(&text.value) => {
                    Mistake::new(text.span.clone(), format!("`ingress.{key}` has another form"))
                }
                _ => return given.map(|text| text.value),
            };
            keys.found.add_problem(problem.help(format!("write a line such as {key} = \"{example}\"")));
            None
        };
        let directory = text("acme_directory", "acme_mail", is_directory, LETS_ENCRYPT[0]);
        let mail = text("acme_mail", "acme_directory", is_mail, "team@example.org");
        Some(Self { directory: directory?, mail: mail? })
    }

    /// Warns of settings with which a known authority issues no certificate. `allow` is `ingress.allow`.
    pub(super) fn check(&self, allow: &[Ipv4Net], found: &mut Findings) {
        let Ok(url) = Url::parse(&self.directory) else { return };
        let host = url.host_str().unwrap_or_default().trim_end_matches('.');
        if is_in(host, &WITH_ACCOUNT_BINDING) {
            let message = format!(
                "no order at {host} can succeed: this authority requires an external account binding, which mesostack \
                 does not support. Choose another authority, or put the certificates into `ingress.certificates`"
            );
            found.warn("ingress.acme_directory", message);
        }
        if !is_in(host, &["letsencrypt.org"]) {
            return;
        }
        let directory = LETS_ENCRYPT[usize::from(host.contains("staging"))];
        if url.port().is_some() || format!("https://{host}{}", url.path()) != directory {
            let message = format!(
                "no order can succeed: Let's Encrypt has no directory at this URL. Write {directory}"
            );
            found.warn("ingress.acme_directory", message);
        }
        let domain = self.mail.rsplit('@').next().unwrap_or_default().to_ascii_lowercase();
        let is_name = domain.contains('.') && domain.parse::<std::net::Ipv4Addr>().is_err();
        if !is_name || EXAMPLE_DOMAINS.contains(&domain.as_str()) || is_in(&domain, &PRIVATE_DOMAINS) {
            let message = format!(
                "no order can succeed: Let's Encrypt refuses mail addresses at {domain}. Write your own public address \
                 in `ingress.acme_mail`"
            );
            found.warn("ingress.acme_mail", message);
        }
        if Ipv4Net::aggregate(&allow.to_vec()) != [Ipv4Net::default()] {
            let message = "orders and renewals can fail: Let's Encrypt connects to the port 80 from several addresses that \
                           it does not publish. Write `allow = [\"0.0.0.0/0\"]` in `[ingress]`, or use `ingress.certificates`";
            found.warn("ingress.allow", message);
        }
    }
}

/// Returns true if a host name is one of these domains, or is below one of them.
fn is_in(host: &str, domains: &[&str]) -> bool {
    let mut starts = domains.iter().filter_map(|domain| host.strip_suffix(domain));
    starts.any(|start| start.is_empty() || start.ends_with('.'))
}

fn is_directory(text: &str) -> bool {
    let is_plain =
        text.starts_with("https://") && text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'@');
    is_plain && Url::parse(text).is_ok()
}

/// Returns true for a plain address. lego names a folder and a file after it.
fn is_mail(text: &str) -> bool {
    let is_name = |name: &str| {
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "._+-".contains(c))
    };
    text.len() <= 200 && text.split_once('@').is_some_and(|(name, host)| is_name(name) && is_host(host))
}
