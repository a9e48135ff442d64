//! Marathon's log lines for requests: one for each request, and another one for each forwarded request. As in a real
//! Marathon, a logback configuration can turn them off.

use std::net::SocketAddr;

/// The last parts of the names of Marathon's request loggers.
const REQUESTS: &str = "JettyRequestLog";
const FORWARDS: &str = "AsyncUrlConnectionRequestForwarder";

/// The enabled kinds of log lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RequestLog {
    requests: bool,
    forwards: bool,
}

impl RequestLog {
    /// Reads the logback configuration from Java's options, if they name one.
    pub(super) fn of(environment: &[(String, String)]) -> Self {
        let options = environment
            .iter()
            .filter(|(name, _)| {
                matches!(name.as_str(), "JAVA_TOOL_OPTIONS" | "JDK_JAVA_OPTIONS" | "JAVA_OPTS")
            })
            .flat_map(|(_, options)| options.split_whitespace());
        let file =
            options.filter_map(|option| option.strip_prefix("-Dlogback.configurationFile=")).next_back();
        let text = file.and_then(|file| std::fs::read_to_string(file).ok()).unwrap_or_default();
        Self { requests: !is_quiet(&text, REQUESTS), forwards: !is_quiet(&text, FORWARDS) }
    }

    pub(super) fn request(self, from: SocketAddr, request: &str, status: u16) {
        if self.requests {
            let now = jiff::ZonedDateTime::now().strftime("%d/%b/%Y:%H:%M:%S %z").to_string();
            tracing::info!(
                "{} - - [{now}] \"{request} HTTP/1.1\" {status} - \"-\" \"-\" ({REQUESTS})",
                from.ip()
            );
        }
    }

    pub(super) fn forward(self, request: &str, leader: &str) {
        if self.forwards {
            tracing::info!("Proxying request {request} to http://{leader} ({FORWARDS})");
        }
    }
}

/// Returns true if a `<logger name="…" level="…">` of the configuration hides messages below a warning.
fn is_quiet(configuration: &str, logger: &str) -> bool {
    let attribute = |element: &str, name: &str| {
        let value = element.split_once(&format!("{name}=\""))?.1.split('"').next()?;
        Some(value.to_owned())
    };
    configuration.split("<logger").skip(1).any(|element| {
        let element = element.split('>').next().unwrap_or_default();
        let named = attribute(element, "name").is_some_and(|name| name.ends_with(logger));
        let level = attribute(element, "level").unwrap_or_default().to_ascii_uppercase();
        named && matches!(level.as_str(), "WARN" | "ERROR" | "OFF")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_logback_configuration_turns_the_lines_off() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("logback.xml");
        let text = "<configuration>\n<logger name=\"mesosphere.marathon.api.JettyRequestLog\" level=\"WARN\"/>\n\
                    <logger name=\"x.AsyncUrlConnectionRequestForwarder\" level=\"INFO\"/>\n</configuration>";
        std::fs::write(&file, text).unwrap();
        let log = |options: &str| RequestLog::of(&[("JAVA_TOOL_OPTIONS".to_owned(), options.to_owned())]);
        assert_eq!(log("-Xmx1g"), RequestLog { requests: true, forwards: true });
        let named = log(&format!("-Xmx1g -Dlogback.configurationFile={}", file.display()));
        assert_eq!(named, RequestLog { requests: false, forwards: true });
    }
}
