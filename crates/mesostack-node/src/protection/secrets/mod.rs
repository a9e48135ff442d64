//! Passwords and keys of a cluster. They are made at its first apply, and live on the masters for root alone.

use std::{collections::BTreeMap, fmt, net::Ipv4Addr};

use jiff::civil::Date;
use mesostack_messages::counted;
use rand::{RngExt, distr::Alphanumeric};
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};

use super::{LoginChanges, LoginKind, Logins, Protection, TaskSecrets, authority::Authority};

mod format_1;

/// Version of the file with the secrets. The versions from 2 on only lack fields and values of the later ones,
/// apart from the form that [`TaskSecrets`] converts.
const VERSION: u32 = 7;
/// Length of a password. ZooKeeper's and Mesos' formats allow letters and digits everywhere.
const PASSWORD_LENGTH: usize = 32;

/// The numbers of named logins and of secrets of applications.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SecretTotals {
    logins: usize,
    of_tasks: usize,
}

impl fmt::Display for SecretTotals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}, {} of applications",
            counted(self.logins, "named login"),
            counted(self.of_tasks, "secret")
        )
    }
}

/// All secrets of a cluster.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Secrets {
    authority: Authority,
    generations: BTreeMap<u32, Passwords>,
    #[serde(default)]
    pub logins: Logins,
    #[serde(default)]
    pub of_tasks: TaskSecrets,
}

/// A generation of passwords, which are changed together.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Passwords {
    /// Password of people at the gateway.
    #[serde(with = "super::secret_text")]
    pub gateway: SecretString,
    /// Password of mesostack and the gateways for the masters.
    #[serde(with = "super::secret_text")]
    pub operator: SecretString,
    /// Password of mesostack and the gateways for the agents.
    #[serde(with = "super::secret_text")]
    pub agent_operator: SecretString,
    /// Password of the agents for the masters. It ends with a colon, except those of earlier releases.
    ///
    /// Masters have one list of principals for registrations and for HTTP. Over HTTP, they refuse every password with a colon.
    #[serde(with = "super::secret_text")]
    pub agent: SecretString,
    /// Password of Marathon for the masters.
    #[serde(with = "super::secret_text")]
    pub marathon: SecretString,
    /// Password of the masters and Marathon for ZooKeeper. It owns their data there.
    #[serde(with = "super::secret_text")]
    pub zookeeper: SecretString,
}

/// Error of reading a master's file with the secrets.
#[derive(Debug, thiserror::Error)]
pub enum UnreadableSecrets {
    /// The file is damaged. The message names no contents.
    #[error("the file is damaged (line {line})")]
    Damaged { line: usize },
    /// A later mesostack wrote the file.
    #[error("a later version of mesostack wrote it (format {0})")]
    Newer(u32),
}

pub(super) fn password() -> SecretString {
    let letters = rand::rng().sample_iter(Alphanumeric).take(PASSWORD_LENGTH);
    letters.map(char::from).collect::<String>().into()
}

impl Passwords {
    fn new() -> Self {
        Self {
            gateway: password(),
            operator: password(),
            agent_operator: password(),
            agent: format!("{}:", password().expose_secret()).into(),
            marathon: password(),
            zookeeper: password(),
        }
    }
}

impl Secrets {
    /// Makes the secrets of a new cluster.
    ///
    /// # Errors
    /// Fails if the system gives no random numbers.
    pub fn new(cluster: &str, today: Date) -> Result<Self, rcgen::Error> {
        let authority = Authority::new(cluster, today)?;
        Ok(Self {
            authority,
            generations: BTreeMap::new(),
            logins: Logins::default(),
            of_tasks: TaskSecrets::default(),
        })
    }

    /// Makes the passwords that a state needs and that are missing, and forgets those that it doesn't need.
    #[must_use]
    pub fn for_protection(self, protection: Protection) -> Self {
        let newest = self.newest().map(|(_, passwords)| passwords.clone());
        let passwords = |generation| match (self.passwords(generation), &newest) {
            (Some(known), _) => known.clone(),
            // Only the generation that makes them has new passwords for the masters among themselves.
            (None, Some(newest)) if generation != protection.masters_generation => Passwords {
                marathon: newest.marathon.clone(),
                zookeeper: newest.zookeeper.clone(),
                ..Passwords::new()
            },
            _ => Passwords::new(),
        };
        let generations = protection.generations().into_iter().map(|one| (one, passwords(one))).collect();
        Self { generations, ..self }
    }

    /// Returns the numbers of the changes to the logins and to the secrets of applications. Newer secrets have higher numbers.
    pub fn changes(&self) -> ChangeCounts {
        ChangeCounts { logins: self.logins.changes(), task_secrets: self.of_tasks.changes }
    }

    /// Forgets the cluster's own passwords. Also forgets logins that lack a recorded change, since one of them was removed.
    pub fn for_new_masters(mut self, recorded: Protection) -> Self {
        if self.logins.changes() < recorded.logins {
            self.logins = Logins::lost_after(recorded.logins);
        }
        Self { generations: BTreeMap::new(), ..self }
    }

    /// Takes the `saved` logins and secrets of applications that are missing. With [`DifferingSecrets::Replace`], also takes
    /// those that differ, and the authority. Returns a text for each change.
    pub fn restore(
        &mut self,
        saved: &Self,
        differing: DifferingSecrets,
        recorded: Protection,
    ) -> Vec<String> {
        let replaces = differing == DifferingSecrets::Replace;
        let logins = self.logins.restore(&saved.logins, differing);
        let mut restored = logins.iter().map(|name| format!("login {name}")).collect::<Vec<_>>();
        for (name, secret) in saved.of_tasks.iter() {
            let before = self.of_tasks.changes;
            let mut secret = secret.clone();
            secret.users.retain(|user| replaces || self.of_tasks.of_user(name, user).is_none());
            self.of_tasks.put(name, &secret, recorded.task_secrets);
            if self.of_tasks.changes != before {
                restored.push(format!("secret {name} of {}", Vec::from_iter(secret.users).join(" and ")));
            }
        }
        if replaces && self.authority.certificate != saved.authority.certificate {
            self.authority = saved.authority.clone();
            // A change of the logins gives the gateways new certificates.
            self.logins.count_change(LoginKind::Full);
            restored.push("certificate authority".to_owned());
        }
        restored
    }

    /// Counts the named logins and the secrets of applications.
    pub fn totals(&self) -> SecretTotals {
        SecretTotals { logins: self.logins.iter().count(), of_tasks: self.of_tasks.iter().count() }
    }

    /// Replaces the authority, and the passwords of the named logins.
    pub fn renewed(mut self, cluster: &str, today: Date) -> Result<Self, rcgen::Error> {
        self.logins.renew();
        Ok(Self { authority: Authority::new(cluster, today)?, ..self })
    }

    /// Returns a generation of passwords. Returns `None` if it was not made or is forgotten.
    pub fn passwords(&self, generation: u32) -> Option<&Passwords> {
        self.generations.get(&generation)
    }

    /// Returns the newest generation of passwords.
    pub fn newest(&self) -> Option<(u32, &Passwords)> {
        self.generations.iter().next_back().map(|(generation, passwords)| (*generation, passwords))
    }

    /// Returns the certificate of the cluster's authority, in PEM format.
    pub fn authority_certificate(&self) -> &str {
        &self.authority.certificate
    }

    /// Makes a certificate of the cluster's authority that counts only for these addresses and host names, in PEM format.
    ///
    /// # Errors
    /// The authority's key is damaged.
    pub fn certificate_for_browsers(
        &self,
        addresses: &[Ipv4Addr],
        names: &[String],
    ) -> Result<String, rcgen::Error> {
        self.authority.constrained(addresses, names)
    }

    /// Issues a certificate for the gateway, with its private key.
    pub(crate) fn issue_certificate(
        &self,
        addresses: &[Ipv4Addr],
        names: &[String],
        today: Date,
    ) -> Result<SecretString, rcgen::Error> {
        self.authority.issue("gateway", addresses, names, today)
    }

    /// Issues a certificate for the public address and the host names of applications, with its private key.
    pub(crate) fn issue_ingress_certificate(
        &self,
        address: Ipv4Addr,
        names: &[String],
        today: Date,
    ) -> Result<SecretString, rcgen::Error> {
        self.authority.issue("ingress", &[address], names, today)
    }

    /// Returns the contents of the file for the masters.
    pub fn to_text(&self) -> SecretString {
        #[derive(Serialize)]
        struct File<'a> {
            version: u32,
            #[serde(flatten)]
            secrets: &'a Secrets,
        }
        serde_json::to_string_pretty(&File { version: VERSION, secrets: self })
            .map_or_else(|_| String::new(), |text| text + "\n")
            .into()
    }

    /// Reads the contents of a master's file.
    ///
    /// # Errors
    /// Fails if the text is damaged or from a later version.
    pub fn parse(text: &SecretString) -> Result<Self, UnreadableSecrets> {
        #[derive(Deserialize)]
        struct Head {
            version: u32,
        }
        // serde's own messages can quote the text.
        let damaged = |error: serde_json::Error| UnreadableSecrets::Damaged { line: error.line() };
        let text = text.expose_secret();
        let Head { version } = serde_json::from_str(text).map_err(damaged)?;
        match version {
            0 | 1 => serde_json::from_str::<format_1::Secrets>(text).map(Self::from).map_err(damaged),
            2..=VERSION => serde_json::from_str(text).map_err(damaged),
            later => Err(UnreadableSecrets::Newer(later)),
        }
    }
}

/// The numbers of the changes to a cluster's secrets. A comparison looks at the logins first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChangeCounts {
    pub logins: LoginChanges,
    pub task_secrets: u32,
}

impl From<Protection> for ChangeCounts {
    fn from(protection: Protection) -> Self {
        Self { logins: protection.logins, task_secrets: protection.task_secrets }
    }
}

/// The way in which a restore treats present values that differ from the saved values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DifferingSecrets {
    Keep,
    Replace,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protection::LoginGroup;

    fn state(generation: u32, other_generation: Option<u32>, masters_generation: u32) -> Protection {
        Protection { generation, other_generation, masters_generation, ..Protection::none() }
    }

    fn secrets() -> Secrets {
        let new = Secrets::new("mesos", Date::constant(2026, 12, 18)).expect("secrets");
        new.for_protection(state(1, None, 1))
    }

    #[test]
    fn secrets_are_read_back_and_never_printed() {
        let secrets = secrets();
        let read = Secrets::parse(&secrets.to_text()).expect("the same secrets");
        let password =
            |secrets: &Secrets| secrets.passwords(1).expect("passwords").gateway.expose_secret().to_owned();
        assert_eq!(password(&secrets), password(&read));
        let printed = format!("{secrets:?}");
        assert!(!printed.contains(&password(&secrets)) && !printed.contains("PRIVATE"), "{printed}");
    }

    #[test]
    fn only_the_password_of_agents_has_the_colon_that_mesos_refuses_over_http() {
        let secrets = secrets();
        let Passwords { gateway, operator, agent_operator, agent, marathon, zookeeper } =
            secrets.passwords(1).expect("passwords");
        let has_colon = |password: &SecretString| password.expose_secret().contains(':');
        assert!(has_colon(agent));
        assert!(![gateway, operator, agent_operator, marathon, zookeeper].into_iter().any(has_colon));
    }

    #[test]
    fn a_new_generation_keeps_the_one_in_use() {
        let password = |secrets: &Secrets, generation| {
            secrets.passwords(generation).map(|passwords| passwords.agent.expose_secret().to_owned())
        };
        let first = secrets();
        let both = first.clone().for_protection(state(1, Some(2), 1));
        assert_eq!(password(&first, 1), password(&both, 1));
        assert_ne!(password(&both, 1), password(&both, 2));
        let second = both.clone().for_protection(state(2, None, 1));
        assert_eq!((password(&second, 1), password(&second, 2)), (None, password(&both, 2)));
    }

    #[test]
    fn masters_keep_their_passwords_among_themselves_until_all_change() {
        let passwords = |secrets: &Secrets, generation| {
            let passwords = secrets.passwords(generation).expect("passwords");
            [&passwords.marathon, &passwords.zookeeper].map(|password| password.expose_secret().to_owned())
        };
        let first = secrets();
        let second = first.clone().for_protection(state(1, Some(2), 1)).for_protection(state(2, None, 1));
        assert_eq!(passwords(&first, 1), passwords(&second, 2));
        let third = second.clone().for_protection(state(2, Some(3), 3));
        assert_eq!(passwords(&third, 2), passwords(&second, 2));
        let old = passwords(&third, 2);
        let new = passwords(&third, 3);
        assert!(old[0] != new[0] && old[1] != new[1]);
    }

    #[test]
    fn a_file_of_format_1_has_the_same_passwords_in_each_generation() {
        let secrets = secrets();
        let password = "p".repeat(32);
        let generation = format!(
            r#"{{ "gateway": "g", "operator": "o", "agent_operator": "ao", "agent": "{password}" }}"#
        );
        let authority = serde_json::to_string(&secrets.authority).expect("a text");
        let text = format!(
            r#"{{ "version": 1, "authority": {authority}, "zookeeper": "z", "marathon": "m",
                "generations": {{ "2": {generation}, "3": {generation} }} }}"#
        );
        let read = Secrets::parse(&text.into()).expect("secrets");
        let written = Secrets::parse(&read.to_text()).expect("the same secrets");
        for generation in [2, 3] {
            let passwords = written.passwords(generation).expect("passwords");
            let known = [&passwords.agent, &passwords.marathon, &passwords.zookeeper];
            assert_eq!(known.map(ExposeSecret::expose_secret), [password.as_str(), "m", "z"]);
        }
        assert_eq!(written.authority_certificate(), secrets.authority_certificate());
    }

    #[test]
    fn a_file_of_each_version_from_2_on_is_written_in_the_newest_version() {
        let mut file: serde_json::Value = serde_json::from_str(secrets().to_text().expose_secret()).unwrap();
        let newest = file.clone();
        assert_eq!(newest["version"], 7);
        file.as_object_mut().unwrap().retain(|field, _| field != "logins" && field != "of_tasks");
        for version in 2..=VERSION {
            file["version"] = version.into();
            let written = Secrets::parse(&file.to_string().into()).unwrap().to_text();
            assert_eq!(serde_json::from_str::<serde_json::Value>(written.expose_secret()).unwrap(), newest);
        }
    }

    #[test]
    fn a_login_is_read_back_and_never_printed() {
        let mut secrets = secrets();
        let name = "ci".parse().expect("a name");
        secrets.logins.add(&name, LoginKind::Framework, &LoginGroup::default());
        let text = secrets.clone().for_protection(state(2, None, 2)).to_text();
        let password = |secrets: &Secrets| {
            secrets.logins.get(&name).expect("a login").password.expose_secret().to_owned()
        };
        assert_eq!(password(&Secrets::parse(&text).expect("secrets")), password(&secrets));
        assert!(!format!("{secrets:?}").contains(&password(&secrets)));
    }

    #[test]
    fn the_group_of_a_login_for_deployments_is_read_back() {
        let mut secrets = secrets();
        let name = "ci".parse().expect("a name");
        secrets.logins.add(&name, LoginKind::Deploy, &"/shop".parse().expect("a group"));
        let read = Secrets::parse(&secrets.to_text()).expect("secrets");
        assert_eq!(read.logins.groups()[&name].to_string(), "/shop");
    }

    #[test]
    fn a_secret_can_have_the_name_of_a_variable() {
        use crate::protection::{SecretName, TaskSecret};
        let long = "SPRING_SECURITY_OAUTH2_CLIENT_SECRET";
        for name in ["tls.key", "DATABASE_URL", "2FA", "_a", "marathon", long] {
            let mut secrets = secrets();
            let name = SecretName::of_secret(name).unwrap();
            secrets.of_tasks.put(&name, &TaskSecret::new(["root".to_owned()].into(), b"value"), 0);
            assert!(Secrets::parse(&secrets.to_text()).unwrap().of_tasks.of_user(&name, "root").is_some());
        }
        for name in ["", ".new", "..", "-a", "a/b", "a*", "A=b", "ä", &"a".repeat(31), &"a_".repeat(33)] {
            assert!(SecretName::of_secret(name).is_err(), "{name}");
        }
    }

    #[test]
    fn a_damaged_file_is_refused_without_its_contents() {
        let text = secrets().to_text().expose_secret().replace("\"gateway\": \"", "\"gateway\": 1\"");
        let error = Secrets::parse(&text.into()).expect_err("damaged").to_string();
        assert!(error.starts_with("the file is damaged (line"), "{error}");
        let newer = secrets().to_text().expose_secret().replace("\"version\": 7", "\"version\": 9");
        assert!(matches!(Secrets::parse(&newer.into()), Err(UnreadableSecrets::Newer(9))));
    }

    #[test]
    fn certificates_are_valid_for_their_addresses_only() {
        use rustls::{RootCertStore, client::WebPkiServerVerifier, pki_types::pem::PemObject};

        let secrets = secrets();
        let address = Ipv4Addr::new(198, 18, 0, 10);
        let issued =
            secrets.issue_certificate(&[address], &[], Date::constant(2026, 12, 18)).expect("a certificate");
        let chain = rustls::pki_types::CertificateDer::pem_slice_iter(issued.expose_secret().as_bytes());
        let chain = chain.collect::<Result<Vec<_>, _>>().expect("certificates");
        assert_eq!(chain.len(), 2);
        let mut roots = RootCertStore::empty();
        roots.add(chain[1].clone()).expect("an authority");
        #[expect(deprecated, reason = "the program uses ring too")]
        let provider = std::sync::Arc::new(rustls::crypto::ring::default_provider());
        let verifier =
            WebPkiServerVerifier::builder_with_provider(roots.into(), provider).build().expect("a verifier");
        let check = |address: &str, day: i64| {
            let name = address.try_into().expect("a name");
            let now = rustls::pki_types::UnixTime::since_unix_epoch(std::time::Duration::from_secs(
                u64::try_from((20_805 + day) * 86_400).expect("a time"),
            ));
            rustls::client::danger::ServerCertVerifier::verify_server_cert(
                &*verifier,
                &chain[0],
                &chain[1..],
                &name,
                &[],
                now,
            )
            .is_ok()
        };
        assert!(check("198.18.0.10", 1));
        assert!(!check("198.18.0.11", 1), "another address");
        assert!(!check("198.18.0.10", 900), "too old");
    }

    #[test]
    fn a_restore_returns_the_secret_of_one_user_beside_that_of_another() {
        let name = "token".parse().unwrap();
        let with = |users: &[&str], value: &[u8]| {
            let mut secrets = secrets();
            let users = users.iter().map(|&user| user.to_owned()).collect();
            secrets.of_tasks.put(&name, &super::super::TaskSecret::new(users, value), 0);
            secrets
        };
        let saved = with(&["db", "shop"], b"old");
        let mut present = with(&["bank", "db"], b"newer");
        let restored = present.restore(&saved, DifferingSecrets::Keep, Protection::none());
        assert_eq!(restored, ["secret token of shop"]);
        let sizes = |secrets: &Secrets| {
            ["bank", "db", "shop"].map(|user| secrets.of_tasks.of_user(&name, user).unwrap().size())
        };
        assert_eq!(sizes(&present), [5, 5, 3]);
        present.restore(&saved, DifferingSecrets::Replace, Protection::none());
        assert_eq!(sizes(&present), [5, 3, 3]);
    }

    #[test]
    fn a_restore_changes_present_values_and_the_authority_only_on_request() {
        let with = |value: &[u8]| {
            let mut secrets = Secrets::new("mesos", Date::constant(2026, 1, 1)).unwrap();
            secrets.logins.add(&"ci".parse().unwrap(), LoginKind::Deploy, &LoginGroup::default());
            secrets.of_tasks.put(
                &"token".parse().unwrap(),
                &super::super::TaskSecret::new(["db".to_owned()].into(), value),
                0,
            );
            secrets
        };
        let saved = with(b"old");
        let mut present = with(b"new");
        assert_eq!(present.restore(&saved, DifferingSecrets::Keep, Protection::none()), [""; 0]);
        assert_eq!(
            present.restore(&saved, DifferingSecrets::Replace, Protection::none()),
            ["login ci", "secret token of db", "certificate authority"]
        );
        assert_eq!(present.restore(&saved, DifferingSecrets::Replace, Protection::none()), [""; 0]);
        assert!(present.changes() > saved.changes() && present.logins.groups() == saved.logins.groups());
    }
}
