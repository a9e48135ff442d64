# rsyslog sends a node's journal where [logs] says. It gets a configuration of its own for that; the package's service would
# write every line to the disk again, without a size limit. Ubuntu's bases have that service already.
command -v rsyslogd >/dev/null || apt-get -q install -- rsyslog || fail "rsyslog could not be installed"
systemctl disable rsyslog.service >/dev/null 2>&1 || true
