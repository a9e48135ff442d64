//! TLS and passwords of the gateway, and its own passwords for the daemons behind it.
//!
//! Each public port takes both TLS and plain HTTP. While a cluster changes, both are served; afterwards a plain request is sent
//! to the same address with `https`. Requests from masters need no TLS.

use mesostack_config::{Node, Spec};

use super::{
    CERTIFICATE_PATH, change_log,
    group_filter::{self, IS_JUDGED},
    logins::{self, has_login},
};
use crate::protection::{LoginKind, Protection};

/// Protection of the gateway's ports.
#[derive(Clone, Debug)]
pub(super) struct PortGuard {
    protection: Protection,
    /// Access control list with the addresses of the masters, which ask each other's gateways.
    masters: String,
    has_teams: bool,
    hides_variables: bool,
}

/// Settings for the connections that are sorted by their first byte.
const LISTENER_SETTINGS: &str = "\
defaults
    mode tcp
    log global
    option dontlognull
    option clitcpka
    option srvtcpka
    timeout connect 3s
    timeout client 5m
    timeout server 5m
    timeout tunnel 1h
";

/// Lines of the access control list `master`. HAProxy reads up to 64 words in one.
pub(super) fn master_addresses(masters: &[Node]) -> String {
    masters.iter().map(|master| format!("    acl master src {}\n", master.address)).collect()
}

impl PortGuard {
    pub(super) fn of(protection: Protection, masters: &[Node], spec: &Spec) -> Self {
        Self {
            protection,
            masters: master_addresses(masters),
            has_teams: !spec.teams.is_empty(),
            hides_variables: spec.hides_variables(),
        }
    }

    /// Returns true if the gateway has the lists of named logins, and the group filter. Teams need the filter without any login.
    fn has_logins(&self) -> bool {
        self.protection.has_secrets() && (self.protection.logins.all > 0 || self.has_teams)
    }

    fn accepts_tls(&self) -> bool {
        self.protection.accepted.tls
    }

    /// Settings with room for the connections inside, of which each TLS connection needs one.
    pub(super) fn settings(&self, settings: &str) -> String {
        if self.accepts_tls() {
            settings.replace("maxconn 1000", "maxconn 2000\n    ssl-default-bind-options ssl-min-ver TLSv1.2")
        } else {
            settings.to_owned()
        }
    }

    /// First lines of a frontend: where it listens, whom it refuses, and what it logs.
    pub(super) fn bind(&self, name: &str, port: u16) -> String {
        let mut text = if self.accepts_tls() {
            format!(
                "    bind abns@mesostack-{name}-plain accept-proxy\n\
                 \x20   bind abns@mesostack-{name}-tls accept-proxy ssl crt {} alpn http/1.1\n",
                CERTIFICATE_PATH
            )
        } else {
            format!("    bind :{port}\n")
        };
        let protection = self.protection;
        if !protection.has_secrets() {
            return text;
        }
        let not_judged = self.with_logins(|| format!(" !{IS_JUDGED}"));
        text += &self.with_logins(|| group_filter::bind(name));
        if protection.required.tls {
            text += &format!(
                "    acl master src 127.0.0.0/8\n{}    http-request redirect scheme https code 307 if !{{ ssl_fc }} !master{not_judged}\n",
                self.masters
            );
        }
        if protection.required.password {
            let lists = protection.generations().into_iter();
            let mut known = lists
                .map(|generation| format!("{{ http_auth(generation-{generation}) }}"))
                .collect::<Vec<_>>();
            if self.has_logins() {
                known.extend(LoginKind::each().map(has_login));
            }
            text += &format!("    http-request auth realm mesostack unless {}\n", known.join(" || "));
        }
        text += &change_log::rules(protection.required.password, &not_judged);
        // The number makes each change of the logins one of the configuration.
        let changes = format!("    # Logins after {} changes\n", protection.logins.all);
        text + &self.with_logins(|| changes + &logins::limits(port))
    }

    /// Returns the text if the gateway asks for named logins, and else nothing.
    pub(super) fn with_logins(&self, text: impl FnOnce() -> String) -> String {
        if self.has_logins() && self.protection.required.password { text() } else { String::new() }
    }

    /// Returns the text if the gateway hides the values of variables from read-only logins, and else nothing.
    pub(super) fn with_hidden_variables(&self, text: impl FnOnce() -> String) -> String {
        if self.hides_variables { self.with_logins(text) } else { String::new() }
    }

    /// Returns true if the cluster has teams, and the gateway passes their definitions to the group filter.
    pub(super) fn filters_teams(&self) -> bool {
        self.has_teams && self.protection.required.password
    }

    /// Returns the text if the gateway [filters teams](Self::filters_teams), and else nothing.
    pub(super) fn with_teams(&self, text: impl FnOnce() -> String) -> String {
        if self.filters_teams() { text() } else { String::new() }
    }

    /// Returns the text if the gateway has passwords for the daemons, and else nothing.
    pub(super) fn with_secrets<'a>(&self, text: &'a str) -> &'a str {
        if self.has_secrets() { text } else { "" }
    }

    pub(super) fn has_secrets(&self) -> bool {
        self.protection.has_secrets()
    }

    /// Rule that replaces the user's password by the gateway's own. `variable` has it; without one, the password is removed.
    pub(super) fn authorization(&self, variable: Option<&str>) -> String {
        let authenticates = self.protection.accepted.authentication;
        match variable {
            Some(variable) if authenticates => {
                format!("    http-request set-header Authorization \"${{{variable}}}\"\n")
            }
            _ if self.protection.has_secrets() => "    http-request del-header Authorization\n".to_owned(),
            _ => String::new(),
        }
    }

    /// Rule like [`Self::authorization`] for a master. A framework's own login stays, since its name is the framework's principal.
    pub(super) fn master_authorization(&self, variable: &str) -> String {
        let rule = self.authorization(Some(variable));
        if self.protection.logins.frameworks > 0 {
            format!("{} unless {}\n", rule.trim_end(), has_login(LoginKind::Framework))
        } else {
            rule
        }
    }

    /// Header with the gateway's password in a health check.
    pub(super) fn check_header(&self, variable: &str) -> String {
        if self.protection.accepted.authentication {
            format!(" hdr Authorization \"${{{variable}}}\"")
        } else {
            String::new()
        }
    }

    /// Listeners at the public ports. They pass each connection on by its first byte, with the client's address.
    ///
    /// TLS begins with the byte 0x16. The rest of its hello can arrive in later segments.
    pub(super) fn listeners(&self, ports: [(&str, u16); 2]) -> Vec<String> {
        if !self.accepts_tls() {
            return Vec::new();
        }
        let listeners = ports.map(|(name, port)| {
            let server = |kind: &str| {
                format!(
                    "\nbackend {name}-{kind}\n    server inside abns@mesostack-{name}-{kind} send-proxy-v2\n"
                )
            };
            format!(
                "frontend {name}-port\n    bind :{port}\n    tcp-request inspect-delay 10s\n\
                 \x20   tcp-request content accept if {{ req.len gt 0 }}\n\
                 \x20   use_backend {name}-tls if {{ req.payload(0,1) -m bin 16 }}\n\
                 \x20   default_backend {name}-plain\n{}{}",
                server("plain"),
                server("tls"),
            )
        });
        [LISTENER_SETTINGS.to_owned()].into_iter().chain(listeners).collect()
    }
}
