//! The key `network.no_proxy`.

use std::net::Ipv6Addr;

use ipnet::{IpNet, Ipv4Net};

use crate::{logs::is_host, mistake::Mistake, section::Section};

/// The largest number of exceptions. All exceptions have to fit into one environment variable.
const MAX_EXCEPTIONS: usize = 100;

/// Reads the exceptions in the form that curl and Go both understand.
pub(super) fn read(keys: &mut Section<'_, '_>) -> Vec<String> {
    let Some(list) = keys.texts("no_proxy") else { return Vec::new() };
    if list.value.len() > MAX_EXCEPTIONS {
        let problem =
            Mistake::new(list.span, format!("`network.no_proxy` has more than {MAX_EXCEPTIONS} entries"));
        keys.found.add_problem(problem.help("name a domain or a range instead of its hosts"));
    }
    let mut exceptions = Vec::new();
    for entry in list.value {
        let text = entry.value.trim().to_ascii_lowercase();
        if let Some(exception) = parse(&text) {
            exceptions.push(exception);
        } else if text == "<local>" {
            let message =
                "`<local>` in `network.no_proxy` has an effect only on Windows; list the names themselves";
            keys.found.warn_at(entry.span, message);
        } else {
            let problem =
                Mistake::new(entry.span, "this entry of `network.no_proxy` is no domain, address or range");
            keys.found.add_problem(problem.help(match text.as_str() {
                "*" => "to reach all servers directly, remove `network.proxy`",
                _ => "write a list such as [\"example.org\", \"10.0.0.0/8\"], with a text for each entry, and without ports",
            }));
        }
    }
    exceptions
}

/// Parses an entry. A domain loses the `*.` or `.` before it, and an IPv6 address loses its brackets.
fn parse(text: &str) -> Option<String> {
    if let Ok(address) = text.trim_matches(['[', ']']).parse::<Ipv6Addr>() {
        return Some(address.to_string());
    }
    let name = text.trim_start_matches("*.").trim_matches('.');
    // Names in companies' networks can have underscores.
    if is_host(&name.replace('_', "a")) || name.parse::<IpNet>().is_ok() {
        return Some(name.to_owned());
    }
    short_range(text).map(|range| range.to_string())
}

/// Parses a range as Windows and Java write it (`192.168.*`), or as macOS does (`169.254/16`).
fn short_range(text: &str) -> Option<Ipv4Net> {
    let start = text.split('/').next()?.trim_end_matches(".*");
    let numbers = start.split('.').count();
    let bits = match text.split_once('/') {
        Some((_, bits)) => bits.parse().ok()?,
        None if text.ends_with(".*") => 8 * numbers,
        None => return None,
    };
    format!("{start}{}/{bits}", ".0".repeat(4_usize.checked_sub(numbers)?)).parse().ok()
}
