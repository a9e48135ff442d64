//! Addresses of daemons, as they appear in pids, in `Location` headers and in Marathon's leader field.

use std::fmt;
use std::str::FromStr;

/// A host and a port. The host is a name or an IP address, with IPv6 addresses without brackets.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Address {
    /// Host name or IP address.
    pub host: String,
    /// TCP port.
    pub port: u16,
}

/// Error of a text that is not `host:port`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("\"{text}\" is not an address of the form host:port")]
pub struct InvalidAddress {
    text: String,
}

impl Address {
    /// Creates an address.
    pub fn new(host: impl Into<String>, port: u16) -> Self {
        Self { host: host.into(), port }
    }

    /// Returns the address in a libprocess pid, such as `master@10.0.0.11:5050` or `slave(1)@10.0.0.21:5051`.
    pub(crate) fn from_pid(pid: &str) -> Option<Self> {
        let (_, address) = pid.rsplit_once('@')?;
        address.parse().ok()
    }
}

impl fmt::Display for Address {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(out, "[{}]:{}", self.host, self.port)
        } else {
            write!(out, "{}:{}", self.host, self.port)
        }
    }
}

impl FromStr for Address {
    type Err = InvalidAddress;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let invalid = || InvalidAddress { text: text.chars().take(100).collect() };
        let (host, port) = text.rsplit_once(':').ok_or_else(invalid)?;
        let unbracketed = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
        let bare_colon = unbracketed.is_none() && host.contains(':');
        let host = unbracketed.unwrap_or(host);
        if host.is_empty() || bare_colon || host.contains(|c: char| c.is_whitespace() || "/[]".contains(c)) {
            return Err(invalid());
        }
        Ok(Self::new(host, port.parse().map_err(|_| invalid())?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn an_address_reads_back_as_written(host in "([a-z][a-z0-9.-]{0,20}|[0-9]{1,3}(\\.[0-9]{1,3}){3}|fe80::[0-9a-f]{1,4})", port: u16) {
            let address = Address::new(host, port);
            prop_assert_eq!(address.to_string().parse::<Address>(), Ok(address));
        }

        #[test]
        fn any_text_is_read_or_refused(text in ".{0,60}") {
            let _ = text.parse::<Address>();
            let _ = Address::from_pid(&text);
        }
    }

    #[test]
    fn the_address_in_a_pid_is_found() {
        assert_eq!(Address::from_pid("slave(1)@10.0.0.21:5051"), Some(Address::new("10.0.0.21", 5051)));
        assert_eq!(Address::from_pid("10.0.0.21:5051"), None);
        assert_eq!(Address::from_pid("master@10.0.0.21:70000"), None);
    }
}
