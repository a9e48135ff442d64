//! The texts of the secret parts of a node's files.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use jiff::civil::Date;
use mesostack_config::Role;
use secrecy::{ExposeSecret, SecretString};
use serde_json::json;

use crate::{
    data::{gateway::GATEWAY_USER, znodes},
    files::{
        configuration::Configuration,
        secret_part::{MastersPasswords, SecretPart},
    },
    protection::{LoginGroup, LoginKind, Passwords, Secrets},
    services::{authentication, gateway::logins::user_lists},
};

impl Configuration {
    /// Adds the secrets to the files. The digests stay: they describe a secret, and do not depend on it.
    ///
    /// # Errors
    /// Fails if a certificate cannot be issued.
    pub fn with_secrets(mut self, secrets: &Secrets, today: Date) -> Result<Self, CannotIssue> {
        for file in &mut self.files {
            if let Some(secret) = &file.secret {
                secret.add_to(&mut file.contents, secrets, today)?;
            }
        }
        Ok(self)
    }
}

/// Error of issuing a certificate.
#[derive(Debug, thiserror::Error)]
#[error("the gateway's certificate cannot be made: {0}")]
pub struct CannotIssue(#[from] rcgen::Error);

impl SecretPart {
    /// Adds the secret to the other contents of the file.
    fn add_to(&self, contents: &mut String, secrets: &Secrets, today: Date) -> Result<(), CannotIssue> {
        let of = |generation: &u32| secrets.passwords(*generation);
        let known = |generations: &[u32]| -> Vec<(u32, Passwords)> {
            generations.iter().filter_map(|one| Some((*one, of(one)?.clone()))).collect()
        };
        let among_masters = |passwords: &MastersPasswords, kind: fn(&Passwords) -> &SecretString| {
            of(&passwords.generation).map(kind).cloned().unwrap_or_default()
        };
        let text = match self {
            Self::Everything { .. } => secrets.to_text().expose_secret().to_owned(),
            Self::Operator { role, generation } => {
                let password = of(generation).map(|passwords| operator_password(passwords, *role));
                let password = password.map_or("", |password| password.expose_secret());
                format!("{}:{password}\n", authentication::operator(*generation))
            }
            Self::Principals { generations, marathon, .. } => {
                let password = among_masters(marathon, |passwords| &passwords.marathon);
                let marathon = [(authentication::MARATHON.to_owned(), password)];
                let others = known(generations).into_iter().flat_map(|(generation, passwords)| {
                    [
                        (authentication::agent(generation), passwords.agent),
                        (authentication::operator(generation), passwords.operator),
                    ]
                });
                let frameworks = secrets.logins.of_kind(LoginKind::Framework);
                let frameworks = frameworks.map(|(name, password)| (name.to_string(), password.clone()));
                credentials(marathon.into_iter().chain(others).chain(frameworks))
            }
            Self::Agent { generation } => {
                let secret = of(generation).map_or("", |passwords| passwords.agent.expose_secret());
                format!("{}\n", json!({ "principal": authentication::agent(*generation), "secret": secret }))
            }
            Self::AgentOperators { generations } => {
                let operators = known(generations).into_iter();
                credentials(operators.map(|(generation, passwords)| {
                    (authentication::operator(generation), passwords.agent_operator)
                }))
            }
            Self::ZooKeeperUrl { servers, passwords } => {
                let password = among_masters(passwords, |passwords| &passwords.zookeeper);
                format!("{}\n", zookeeper_url(&password, servers, "mesos"))
            }
            Self::ZooKeeperOwner(passwords) => {
                let password = among_masters(passwords, |passwords| &passwords.zookeeper);
                format!("DigestAuthenticationProvider.superDigest={}\n", znodes::owner_id(&password))
            }
            Self::Marathon { servers, authenticates, passwords } => {
                let password = among_masters(passwords, |passwords| &passwords.zookeeper);
                let mut lines = format!("MARATHON_ZK={}\n", zookeeper_url(&password, servers, "marathon"));
                if *authenticates {
                    let password = among_masters(passwords, |passwords| &passwords.marathon);
                    lines += &format!(
                        "MARATHON_MESOS_AUTHENTICATION=\nMARATHON_MESOS_AUTHENTICATION_SECRET={}\n",
                        password.expose_secret()
                    );
                }
                lines
            }
            Self::Gateway { generations, generation } => {
                // HAProxy reads its variables in the order of the file.
                contents.insert_str(
                    0,
                    &(gateway(&known(generations), *generation) + &user_lists(&secrets.logins)),
                );
                return Ok(());
            }
            Self::LoginGroups { .. } => {
                let mut groups = secrets.logins.groups().clone();
                groups.extend(
                    secrets
                        .logins
                        .of_kind(LoginKind::ReadOnly)
                        .map(|(name, _)| (name.clone(), LoginGroup::default())),
                );
                format!("{}\n", json!(groups))
            }
            Self::TaskSecrets { .. } => json!(secrets.of_tasks).to_string(),
            Self::Certificate { addresses, .. } => {
                secrets.issue_certificate(addresses, &[], today)?.expose_secret().to_owned()
            }
            Self::CertificateWithNames { addresses, names, .. } => {
                secrets.issue_certificate(addresses, names, today)?.expose_secret().to_owned()
            }
            Self::IngressCertificate { address, names, .. } => {
                secrets.issue_ingress_certificate(*address, names, today)?.expose_secret().to_owned()
            }
        };
        contents.push_str(&text);
        Ok(())
    }
}

fn operator_password(passwords: &Passwords, role: Role) -> &SecretString {
    match role {
        Role::Master => &passwords.operator,
        Role::Agent => &passwords.agent_operator,
    }
}

/// Formats a list of principals as Mesos reads it.
fn credentials(principals: impl Iterator<Item = (String, SecretString)>) -> String {
    let list = principals
        .map(|(principal, secret)| json!({ "principal": principal, "secret": secret.expose_secret() }));
    format!("{:#}\n", json!({ "credentials": list.collect::<Vec<_>>() }))
}

fn zookeeper_url(password: &SecretString, servers: &str, path: &str) -> String {
    format!("zk://{}:{}@{servers}/{path}", znodes::OWNER, password.expose_secret())
}

/// Start of the gateway's configuration: the headers for the daemons behind it, and a list of users for each generation.
fn gateway(known: &[(u32, Passwords)], generation: u32) -> String {
    let mut text = "global\n".to_owned();
    for (used, passwords) in known.iter().filter(|(known, _)| *known == generation) {
        let headers = [
            ("MASTER_AUTHORIZATION", operator_password(passwords, Role::Master)),
            ("AGENT_AUTHORIZATION", operator_password(passwords, Role::Agent)),
        ];
        for (variable, password) in headers {
            let pair = format!("{}:{}", authentication::operator(*used), password.expose_secret());
            text += &format!("    setenv {variable} \"Basic {}\"\n", BASE64_STANDARD.encode(pair));
        }
    }
    for (generation, passwords) in known {
        text += &format!(
            "\nuserlist generation-{generation}\n    user {GATEWAY_USER} insecure-password {}\n    user {} insecure-password \
             {}\n",
            passwords.gateway.expose_secret(),
            authentication::operator(*generation),
            passwords.operator.expose_secret(),
        );
    }
    text + "\n"
}
