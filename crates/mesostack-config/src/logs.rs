//! The section `[logs]`: where the nodes' journals are sent, and how much of the tasks' output is kept.

use std::{fmt, net::Ipv4Addr};

use url::Url;

use super::{
    mistake::Mistake,
    section::{Section, defaults},
};

/// Port of syslog, if the address has none.
const SYSLOG_PORT: u16 = 514;

/// Destinations of the nodes' journals, and the rotation of the tasks' output. By default, nothing leaves the nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Logs {
    /// Server that receives the journals of all nodes.
    pub syslog: Option<SyslogServer>,
    /// Size in megabytes from which `stdout` and `stderr` of a task are rotated. 0 is never. A plan chooses if the file does not.
    pub task_output_mb: Option<u16>,
}

/// Address of a syslog server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyslogServer {
    /// `tcp` or `udp`.
    pub protocol: &'static str,
    /// Name or IPv4 address.
    pub host: String,
    pub port: u16,
}

impl fmt::Display for SyslogServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}:{}", self.protocol, self.host, self.port)
    }
}

impl Logs {
    pub(super) fn read(mut keys: Section<'_, '_>) -> Self {
        let syslog = keys.optional_text("syslog").and_then(|address| match parse(&address.value) {
            Ok(server) => Some(server),
            Err(reason) => {
                let problem = Mistake::new(address.span, format!("`logs.syslog` {reason}"));
                keys.found
                    .add_problem(problem.help("write it like tcp://10.0.0.5:514 or udp://logs.example.org"));
                None
            }
        });
        let task_output_mb = keys.optional_number("task_output_mb", 0..=1000);
        keys.reject_unknown_keys();
        Self { syslog, task_output_mb }
    }
}

impl Default for Logs {
    fn default() -> Self {
        defaults(Self::read)
    }
}

/// Parses an address. An error completes the sentence "`logs.syslog` …".
fn parse(text: &str) -> Result<SyslogServer, String> {
    let url = Url::parse(text).map_err(|error| format!("is not an address: {error}"))?;
    let protocol = match url.scheme() {
        "tcp" => "tcp",
        "udp" => "udp",
        _ => return Err("must start with tcp:// or udp://".to_owned()),
    };
    let has_more = !url.username().is_empty()
        || url.password().is_some()
        || url.query().is_some()
        || url.fragment().is_some()
        || !matches!(url.path(), "" | "/");
    if has_more {
        return Err("must contain only a protocol, a host and a port".to_owned());
    }
    let host = url.host_str().unwrap_or_default();
    if !is_host(host) {
        return Err("has no valid host name or IPv4 address".to_owned());
    }
    let port = url.port().unwrap_or(SYSLOG_PORT);
    if port == 0 {
        return Err("has no valid port".to_owned());
    }
    Ok(SyslogServer { protocol, host: host.to_owned(), port })
}

/// Returns true for an IPv4 address, or a host name whose last part is no number.
pub(super) fn is_host(text: &str) -> bool {
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && !label.starts_with('-')
            && !label.ends_with('-')
            && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    let is_name = || {
        text.len() <= 253
            && text.split('.').all(is_label)
            && !text.rsplit('.').next().is_some_and(|last| last.chars().all(|c| c.is_ascii_digit()))
    };
    text.parse::<Ipv4Addr>().is_ok() || is_name()
}
