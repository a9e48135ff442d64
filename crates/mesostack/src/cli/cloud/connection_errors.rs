//! Messages for an API that cannot be reached: what happened, and the likely slip.

use cloudstack::{Error, Failure, Obstruction, Proxy};
use url::Url;

/// Path of the API on every CloudStack.
pub(super) const API_PATH: &str = "/client/api";

/// Cause of failed calls, and the cure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Explanation {
    pub(crate) message: String,
    pub(crate) help: String,
}

/// Explains why the API at `endpoint` did not answer. Returns `None` for its own refusals.
pub(crate) fn explain(error: &Error, endpoint: &Url) -> Option<Explanation> {
    let Explanation { message, help } = match error {
        Error::Transport { source, .. } | Error::UnknownOutcome { cause: Failure::Transport(source), .. } => {
            match source.obstruction() {
                Some(obstruction) => explain_obstruction(obstruction, endpoint),
                // Servers that expect TLS close the connection without an answer.
                None if endpoint.scheme() == "http" => Explanation {
                    message: source.to_string(),
                    help: format!("if this port speaks https, write {}", with_scheme("https", endpoint)),
                },
                None => Explanation {
                    message: source.to_string(),
                    help: "try again; --verbose shows details".to_owned(),
                },
            }
        }
        Error::NotTheApi { status, excerpt, .. }
        | Error::UnknownOutcome { cause: Failure::NotTheApi { status, excerpt }, .. } => {
            match error.redirect_target() {
                Some(target) => explain_redirect(*status, &target, endpoint),
                None => explain_page(*status, excerpt, endpoint),
            }
        }
        Error::Decode { path, problem, .. } if path == "." => explain_page(200, problem, endpoint),
        _ => return None,
    };
    let proxy = Proxy::of_environment(endpoint).ok().flatten();
    let help = match proxy {
        Some(proxy) => format!(
            "{help}. Calls go through the proxy {} ({}); NO_PROXY lists hosts without one",
            proxy.address(),
            proxy.variable
        ),
        None => help,
    };
    Some(Explanation { message, help })
}

fn explain_obstruction(obstruction: Obstruction, endpoint: &Url) -> Explanation {
    let host = endpoint.host_str().unwrap_or_default();
    let port = endpoint.port_or_known_default().unwrap_or_default();
    let authority = "`cloud.ca_file` has to name the certificate of the server or of the server's authority; \
        `cloud.verify_tls = false` turns the check off";
    match obstruction {
        Obstruction::Refused => Explanation {
            message: format!("nothing listens on port {port} of {host}"),
            help: "check the port: CloudStack's own are 8080 for http and 8443 for https".to_owned(),
        },
        Obstruction::UnknownHost => Explanation {
            message: format!("the host name {host} is not known here"),
            help: "check its spelling, and whether this machine needs a VPN for it".to_owned(),
        },
        Obstruction::Unreachable | Obstruction::Silent => Explanation {
            message: format!("{host} does not answer on port {port}"),
            help: "check whether a firewall is in between, or whether this machine needs a VPN or a proxy"
                .to_owned(),
        },
        Obstruction::PlainHttp => Explanation {
            message: format!("port {port} of {host} does not speak https"),
            help: format!("write {}", with_scheme("http", endpoint)),
        },
        Obstruction::NotHttp => Explanation {
            message: format!("port {port} of {host} does not speak http"),
            help: format!("write {}", with_scheme("https", endpoint)),
        },
        Obstruction::UnknownAuthority => Explanation {
            message: format!("this machine does not know the authority of {host}'s certificate"),
            help: authority.to_owned(),
        },
        Obstruction::OtherName => Explanation {
            message: format!("the certificate of {host} is for another name"),
            help: "use a name that the certificate has; `cloud.verify_tls = false` turns the check off"
                .to_owned(),
        },
        Obstruction::Expired => Explanation {
            message: format!("the certificate of {host} has expired, or is not valid yet"),
            help: "check the clock of this machine; `cloud.verify_tls = false` turns the check off"
                .to_owned(),
        },
        _ => Explanation {
            message: format!("the certificate of {host} cannot be used"),
            help: authority.to_owned(),
        },
    }
}

/// Explains a redirect. Its target can be the API, CloudStack's web interface, or a login page.
fn explain_redirect(status: u16, target: &Url, endpoint: &Url) -> Explanation {
    let ask = "ask the cloud's administrator for an address of the API";
    let path = target.path().trim_end_matches('/');
    let is_interface = target.host() == endpoint.host() && matches!(path, "" | "/client");
    let loses_tls = endpoint.scheme() == "https" && target.scheme() == "http";
    let has_path_of_api = path.ends_with("/api") || path == endpoint.path().trim_end_matches('/');
    let help = match with_api_path(endpoint).filter(|_| is_interface) {
        Some(url) if loses_tls => format!("write {url}"),
        Some(_) => format!("write {}{API_PATH}", target.origin().ascii_serialization()),
        None if loses_tls => format!("calls to that address would not be encrypted: {ask} with https"),
        None if target == endpoint => format!("{ask} that needs no login and no cookie"),
        None if has_path_of_api => format!("write {target}"),
        None => format!("if that is the API, write {target}; if it is a login page, {ask} without a login"),
    };
    Explanation { message: format!("the server redirects to {target}, with HTTP status {status}"), help }
}

/// Explains the answer of another server than the API: a web page, a redirect without a target, or an error of a proxy.
fn explain_page(status: u16, text: &str, endpoint: &Url) -> Explanation {
    let wants_https = endpoint.scheme() == "http"
        && ((300..400).contains(&status) || status == 400 && text.to_lowercase().contains("https"));
    let message = match status {
        200 => "a web page answers, not the API".to_owned(),
        _ => format!("another server than the API answers, with HTTP status {status}: {text}"),
    };
    let help = match status {
        407 => "the proxy wants a user and a password: write them into its address, http://user:password@proxy:3128".to_owned(),
        502..=504 => "CloudStack itself does not run, or is still starting: try again in some minutes".to_owned(),
        _ if wants_https => format!("write {}", with_scheme("https", endpoint)),
        _ => match with_api_path(endpoint) {
            Some(url) => format!("write {url}"),
            None => "compare the address with the one that your browser uses for the cloud".to_owned(),
        },
    };
    Explanation { message, help }
}

/// Returns the address with the path of the API. Returns `None` if the address has that path already.
pub(crate) fn with_api_path(endpoint: &Url) -> Option<Url> {
    let has_path = endpoint.path().trim_end_matches('/').ends_with(API_PATH);
    let mut url = endpoint.clone();
    url.set_path(API_PATH);
    (!has_path).then_some(url)
}

/// Returns the address with another scheme.
fn with_scheme(scheme: &str, endpoint: &Url) -> String {
    let rest = endpoint.as_str().split_once("://").map_or("", |(_, rest)| rest);
    format!("{scheme}://{rest}")
}

#[cfg(test)]
mod tests {
    use cloudstack::{ApiError, Effect};

    use super::*;

    fn help(error: &Error, endpoint: &str) -> String {
        explain(error, &endpoint.parse().unwrap()).unwrap().help
    }

    fn page(status: u16, excerpt: &str) -> Error {
        Error::NotTheApi { command: "listZones".to_owned(), status, excerpt: excerpt.to_owned() }
    }

    #[test]
    fn the_likely_slip_in_an_address_is_named() {
        let html = Error::Decode {
            command: "listZones".to_owned(),
            effect: Effect::Read,
            path: ".".to_owned(),
            problem: "expected an object with one member, got CloudStack".to_owned(),
        };
        for (error, endpoint, expected) in [
            (&html, "http://127.0.0.1:8080/client/", "write http://127.0.0.1:8080/client/api"),
            (&html, "http://127.0.0.1:8080", "write http://127.0.0.1:8080/client/api"),
            (&page(404, "Not Found"), "http://127.0.0.1/api", "write http://127.0.0.1/client/api"),
            (&page(301, "Moved"), "http://127.0.0.1/client/api", "write https://127.0.0.1/client/api"),
            (
                &page(400, "The plain HTTP request was sent to HTTPS port"),
                "http://127.0.0.1:8443/client/api",
                "write https://127.0.0.1:8443/client/api",
            ),
            (&page(503, "Unavailable"), "http://127.0.0.1/client/api", "CloudStack itself does not run"),
            (&html, "http://127.0.0.1/client/api", "compare the address"),
        ] {
            assert!(help(error, endpoint).starts_with(expected), "{endpoint}: {}", help(error, endpoint));
        }
    }

    #[test]
    fn the_advice_after_a_redirect_depends_on_its_target() {
        let api = "https://cloud.test/client/api";
        for (endpoint, target, expected) in [
            (api, "https://cloud.test:8443/client/api", "write https://cloud.test:8443/client/api"),
            (api, "https://new.test/cloud/api", "write https://new.test/cloud/api"),
            ("http://cloud.test/compute", "https://cloud.test/compute", "write https://cloud.test/compute"),
            ("http://cloud.test", "https://cloud.test/client/", "write https://cloud.test/client/api"),
            ("https://cloud.test/client", "http://cloud.test/client/", "write https://cloud.test/client/api"),
            (api, "http://cloud.test/client/api", "calls to that address would not be encrypted"),
            (api, api, "ask the cloud's administrator"),
            (api, "https://login.test/", "if that is the API, write https://login.test/; if it is a login"),
        ] {
            let error = page(302, &format!("a redirect to {target}"));
            let Explanation { message, help } = explain(&error, &endpoint.parse().unwrap()).unwrap();
            assert!(message.contains(target) && help.starts_with(expected), "{message}: {help}");
        }
    }

    #[test]
    fn a_refusal_by_the_api_is_not_about_the_address() {
        let refusal = ApiError {
            command: "listZones".to_owned(),
            code: 431,
            cs_code: None,
            text: "no".to_owned(),
            http_status: 431,
            ids: Vec::new(),
        };
        assert_eq!(explain(&Error::Api(refusal), &"http://127.0.0.1/client/api".parse().unwrap()), None);
    }
}
