//! The section `[security]`: what protects a cluster's services from others.

use super::{
    GivenCertificate, Network, ProgramFlags, base_path::BasePath, mistake::Mistake, section::Section,
};

/// Protection of a cluster's services.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Security {
    /// Measures that a new cluster has.
    pub measures: Measures,
    /// Certificate of the gateway. Without one, the cluster's own authority issues it.
    pub certificate: Option<GivenCertificate>,
}

/// Protective measures. Each is on or off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Measures {
    /// The gateway speaks TLS.
    pub tls: bool,
    /// The gateway asks for a password.
    pub password: bool,
    /// Mesos, Marathon and ZooKeeper authenticate each other.
    pub authentication: bool,
    /// Nodes let in the cluster's own connections only.
    pub firewall: bool,
    /// Nodes reach each other through WireGuard.
    pub encryption: bool,
}

impl Measures {
    /// The measures that are on by default in a cluster's own network: all but `encryption`.
    pub const ALL: Self =
        Self { tls: true, password: true, authentication: true, firewall: true, encryption: false };

    /// Returns true if no measure is on.
    pub fn is_empty(self) -> bool {
        self == Self::default()
    }

    /// Combines two sets of measures.
    fn combine(self, other: Self, with: impl Fn(bool, bool) -> bool) -> Self {
        Self {
            tls: with(self.tls, other.tls),
            password: with(self.password, other.password),
            authentication: with(self.authentication, other.authentication),
            firewall: with(self.firewall, other.firewall),
            encryption: with(self.encryption, other.encryption),
        }
    }

    /// Returns the measures of both sets.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        self.combine(other, |one, other| one || other)
    }

    /// Returns the measures that both sets have.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        self.combine(other, |one, other| one && other)
    }

    /// Returns the measures that the other set does not have.
    #[must_use]
    pub fn without(self, other: Self) -> Self {
        self.combine(other, |one, other| one && !other)
    }

    /// Lists the measures that are on, by their key in the file.
    pub fn names(self) -> Vec<&'static str> {
        let all = [
            ("tls", self.tls),
            ("password", self.password),
            ("authentication", self.authentication),
            ("firewall", self.firewall),
            ("encryption", self.encryption),
        ];
        all.into_iter().filter_map(|(name, on)| on.then_some(name)).collect()
    }
}

impl Security {
    /// Reads the section. The file's own flags for authentication take the place of `authentication`.
    pub(super) fn read(
        mut keys: Section<'_, '_>,
        network: &Network,
        flags: &ProgramFlags,
        base_path: &BasePath,
    ) -> Self {
        let own_flag = flags.first_about_authentication();
        let written = keys.contains("authentication");
        let mut measures = Measures {
            tls: keys.boolean("tls", true),
            password: keys.boolean("password", true),
            authentication: keys.boolean("authentication", true),
            firewall: keys.boolean("firewall", true),
            // Other machines can be in an existing network.
            encryption: keys.boolean("encryption", network.existing),
        };
        if let Some(flag) = own_flag
            && measures.authentication
        {
            measures.authentication = false;
            if written {
                let span = keys.found.spans.of("security.authentication");
                let message =
                    format!("`{flag}` sets up authentication, and so does `security.authentication`");
                keys.found.add_problem(Mistake::new(span, message).help("remove one of them"));
            }
        }
        let path = |keys: &mut Section<'_, '_>, key| {
            keys.optional_text(key).map(|text| base_path.resolve(&text.value))
        };
        let certificate = path(&mut keys, "certificate");
        let private_key = path(&mut keys, "private_key");
        if certificate.is_none() && private_key.is_some() {
            let span = keys.found.spans.of("security.private_key");
            let problem = Mistake::new(span, "`security.private_key` needs `security.certificate`");
            keys.found.add_problem(problem.help("name the file with the certificate"));
        }
        if measures.password && !measures.tls {
            let span = if keys.contains("tls") { keys.found.spans.of("security.tls") } else { keys.span() };
            keys.found.warn_at(
                span,
                "without TLS, others on the network can read the password for Mesos and Marathon",
            );
        }
        keys.reject_unknown_keys();
        let certificate = certificate.map(|certificate| GivenCertificate::new(certificate, private_key));
        Self { measures, certificate }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measures_combine_as_sets() {
        let tls = Measures { tls: true, ..Measures::default() };
        let both = Measures { password: true, ..tls };
        assert_eq!((both.and(tls), tls.or(both), both.without(tls).names()), (tls, both, vec!["password"]));
        assert!(tls.without(both).is_empty());
    }
}
