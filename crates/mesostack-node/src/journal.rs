//! Content and size of the nodes' journals.

use super::{File, Unit};

/// Configuration of journald, which reads it at its start.
pub(super) const JOURNALD_CONFIG_PATH: &str = "/etc/systemd/journald.conf.d/mesostack.conf";
/// Configuration of Marathon's log.
pub(super) const LOGBACK_CONFIG_PATH: &str = "/etc/mesostack/marathon-logback.xml";

/// Limits the journal to some weeks of a normal node. The default is a tenth of the disk, which tasks also
/// need.
pub(super) fn journald_config() -> File {
    let text = "# Written by mesostack\n[Journal]\nSystemMaxUse=500M\nRuntimeMaxUse=50M\n";
    File::public(JOURNALD_CONFIG_PATH, text.to_owned(), &[])
}

/// Marathon's default log without a line per request. Every gateway polls every instance once per second, and
/// an instance that does not lead would write two more lines each time.
///
/// `MarathonApp` would log all flags at each start, with Marathon's password for Mesos.
pub(super) fn marathon_logback() -> File {
    let text = "<!-- Written by mesostack -->\n\
                <configuration>\n\
                \x20 <appender name=\"console\" class=\"ch.qos.logback.core.ConsoleAppender\">\n\
                \x20   <encoder><pattern>[%date] %-5level %message \\(%logger:%thread\\)%n</pattern></encoder>\n\
                \x20 </appender>\n\
                \x20 <logger name=\"mesosphere.marathon.api.JettyRequestLog\" level=\"WARN\"/>\n\
                \x20 <logger name=\"mesosphere.marathon.api.forwarder.AsyncUrlConnectionRequestForwarder\" level=\"OFF\"/>\n\
                \x20 <logger name=\"mesosphere.marathon.MarathonApp\" level=\"WARN\"/>\n\
                \x20 <root level=\"INFO\"><appender-ref ref=\"console\"/></root>\n\
                </configuration>\n";
    File::public(LOGBACK_CONFIG_PATH, text.to_owned(), &[Unit::Marathon])
}
