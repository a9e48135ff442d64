//! Secret parts of a node's files. They are added when the files are sent, so that plans and digests never contain them.

use std::{fmt, net::Ipv4Addr};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use jiff::civil::Date;
use mesostack_config::{Node, Role};
use secrecy::{ExposeSecret, SecretString};
use serde_json::json;
use sha1::{Digest, Sha1};

use super::{
    File, Unit, authentication,
    environment::{required_servers, required_servers_only},
    haproxy,
    ports::{self, OPERATOR_FILE, SECRETS_FILE},
    task_secrets,
};
use crate::protection::{LoginGroup, LoginKind, Passwords, Protection, Secrets};

/// File with the address of the masters' data in ZooKeeper, and the password for it.
pub(super) const ZOOKEEPER_URL_FILE: &str = "/etc/mesostack/mesos-zookeeper";
/// Owner of the masters' and Marathon's data in ZooKeeper.
const ZOOKEEPER_USER: &str = "mesostack";
/// Name of people at the gateway.
pub const GATEWAY_USER: &str = "mesos";

/// Error of issuing a certificate.
#[derive(Debug, thiserror::Error)]
#[error("the gateway's certificate cannot be made: {0}")]
pub struct CannotIssue(#[from] rcgen::Error);

/// Generation of the passwords that masters and Marathon have among themselves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MastersPasswords {
    generation: u32,
    /// Generation that made the newest ones. Those of later generations are the same.
    made_in: u32,
}

impl MastersPasswords {
    /// Returns the ones that clients use.
    pub(super) fn used(protection: Protection) -> Self {
        Self { generation: protection.generation, made_in: protection.masters_generation }
    }

    /// Returns the ones that clients use or will use next.
    pub(super) fn newest(protection: Protection) -> Self {
        Self { generation: protection.newest_generation(), made_in: protection.masters_generation }
    }
}

impl fmt::Display for MastersPasswords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.made_in {
            // Nodes of earlier releases have digests without them.
            1 => Ok(()),
            made_in if self.generation >= made_in => write!(f, " made in {made_in}"),
            made_in => write!(f, " made before {made_in}"),
        }
    }
}

/// Secret part of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecretPart {
    /// All secrets of the cluster.
    Everything { generations: Vec<u32> },
    /// Name and password of mesostack on this node.
    Operator { role: Role, generation: u32 },
    /// Principals that a master knows. `frameworks` is the number of changes to the logins of frameworks.
    Principals { generations: Vec<u32>, marathon: MastersPasswords, frameworks: u32 },
    /// Principal of an agent.
    Agent { generation: u32 },
    /// Operators that an agent accepts.
    AgentOperators { generations: Vec<u32> },
    /// Address of the masters' data in ZooKeeper.
    ZooKeeperUrl { servers: String, passwords: MastersPasswords },
    /// Owner of all data in ZooKeeper, as a line of a server's settings.
    ZooKeeperOwner(MastersPasswords),
    /// Lines of Marathon's environment.
    Marathon { servers: String, authenticates: bool, passwords: MastersPasswords },
    /// Passwords that the gateway accepts, and those that it uses.
    Gateway { generations: Vec<u32>, generation: u32 },
    /// Group of each login that the group filter serves, after this number of changes to the logins.
    LoginGroups { changes: u32 },
    /// The secrets of applications, after the change with this number.
    TaskSecrets { changes: u32 },
    /// Certificate of the gateway.
    Certificate { addresses: Vec<Ipv4Addr>, generation: u32 },
    /// Certificate of the ingress.
    IngressCertificate { address: Ipv4Addr, names: Vec<String>, generation: u32 },
}

/// Creates the files of a node that consist of secrets.
pub(super) fn files(masters: &[Node], own: &Node, protection: Protection) -> Vec<File> {
    let generations = protection.generations();
    let generation = protection.generation;
    let root = |path, secret, read_by: &[Unit]| File::secret(path, "root:root", secret, read_by);
    let mut files = vec![root(OPERATOR_FILE, SecretPart::Operator { role: own.role, generation }, &[])];
    if own.role == Role::Agent {
        let agent = &[Unit::MesosAgent];
        if protection.used.authentication {
            let secret = SecretPart::Agent { generation };
            files.push(root(authentication::AGENT_CREDENTIAL_FILE, secret, agent));
        }
        if protection.required.authentication {
            let secret = SecretPart::AgentOperators { generations };
            files.push(root(authentication::AGENT_HTTP_CREDENTIALS_FILE, secret, agent));
            files.extend(authentication::executors::files());
        }
        files.extend(task_secrets::files(protection));
        return files;
    }
    let master = &[Unit::MesosMaster];
    files.push(root(SECRETS_FILE, SecretPart::Everything { generations: generations.clone() }, &[]));
    if protection.accepted.authentication {
        let marathon = MastersPasswords::used(protection);
        let frameworks = protection.logins.frameworks;
        let secret = SecretPart::Principals { generations, marathon, frameworks };
        files.push(root(authentication::MASTER_CREDENTIALS_FILE, secret, master));
    }
    if protection.required.authentication {
        let rules = authentication::rules(protection);
        files.push(File::public(authentication::RULES_FILE, rules, master));
    }
    if protection.used.authentication {
        let servers = ports::zookeeper_servers(masters);
        // A master restarts only if it would know too few servers.
        let needed = required_servers_only(&format!("zk://{servers}/mesos"));
        let secret = SecretPart::ZooKeeperUrl { servers, passwords: MastersPasswords::used(protection) };
        let file = root(ZOOKEEPER_URL_FILE, secret, master);
        files.push(File { restart_relevant: Some(needed), ..file });
    }
    files
}

impl SecretPart {
    /// Describes the secret for the node's digest: equal texts mean equal secrets.
    pub(super) fn identity(&self) -> String {
        match self {
            Self::Principals { generations, marathon, frameworks: 0 } => {
                format!("Principals {{ generations: {generations:?} }}{marathon}")
            }
            Self::Principals { generations, marathon, frameworks } => {
                format!("Principals {{ generations: {generations:?}, frameworks: {frameworks} }}{marathon}")
            }
            Self::ZooKeeperUrl { servers, passwords } => {
                format!("ZooKeeperUrl {{ servers: {servers:?} }}{passwords}")
            }
            Self::ZooKeeperOwner(passwords) => format!("ZooKeeperOwner{passwords}"),
            Self::Marathon { servers, authenticates, passwords } => {
                format!("Marathon {{ servers: {servers:?}, authenticates: {authenticates} }}{passwords}")
            }
            other => format!("{other:?}"),
        }
    }

    /// Describes the secret as far as a change of it requires a restart.
    pub(super) fn restart_identity(&self) -> String {
        match self {
            Self::ZooKeeperUrl { servers, passwords } => {
                Self::ZooKeeperUrl { servers: required_servers(servers), passwords: *passwords }.identity()
            }
            other => other.identity(),
        }
    }

    /// Adds the secret to the other contents of the file.
    pub(super) fn add_to(
        &self,
        contents: &mut String,
        secrets: &Secrets,
        today: Date,
    ) -> Result<(), CannotIssue> {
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
                let pair = format!("{ZOOKEEPER_USER}:{}", password.expose_secret());
                let digest = BASE64_STANDARD.encode(Sha1::digest(pair));
                format!("DigestAuthenticationProvider.superDigest={ZOOKEEPER_USER}:{digest}\n")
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
                    &(gateway(&known(generations), *generation) + &haproxy::user_lists(&secrets.logins)),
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
                secrets.issue_certificate(addresses, today)?.expose_secret().to_owned()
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
    format!("zk://{ZOOKEEPER_USER}:{}@{servers}/{path}", password.expose_secret())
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
