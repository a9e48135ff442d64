//! The section `[access]`: who can reach the cluster, and how.

use std::{net::Ipv4Addr, path::PathBuf, str::FromStr};

use ipnet::Ipv4Net;

use super::{
    base_path::BasePath,
    mistake::Mistake,
    name_rules::check_login,
    operators::{self, Operator},
    section::{Findings, Located, Section},
};

/// Access to the nodes, for operators and for mesostack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Access {
    /// Name of the SSH key pair in the cloud. A cluster with `operators` needs none.
    pub key_pair: String,
    /// File of the private key on this machine.
    pub private_key: PathBuf,
    /// The people who may log in, by name, with an entry for each key. Without any, the nodes admit the key of `key_pair`.
    pub operators: Vec<Operator>,
    /// Login name on the nodes.
    pub user: String,
    /// Networks that can reach SSH and the user interfaces. Never empty.
    pub allow: Vec<Ipv4Net>,
    /// Transport of the configuration to the nodes.
    pub bootstrap: Bootstrap,
    /// SSH access to the agents.
    pub agents: AgentAccess,
    /// SSH port of master-1 on the public address. The next masters have the next ports.
    pub first_master_port: u16,
    /// SSH port of agent-1 on the public address. With [`AgentAccess::Bastion`], it shows which existing port forwarding
    /// rules belong to agents.
    pub first_agent_port: u16,
}

/// SSH access to the agents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AgentAccess {
    /// Each agent has a forwarded port on the public address.
    PortForwarding,
    /// Connections go through a master to the agent's guest address. Agents have no forwarded and no open ports.
    Bastion,
}

/// Transport of the configuration to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bootstrap {
    /// Over SSH, as soon as the node answers.
    Ssh,
    /// With cloud-init user-data, at the first boot.
    UserData,
}

impl Access {
    /// `login` is the default of `user`.
    pub(super) fn read(mut keys: Section<'_, '_>, base_path: &BasePath, login: &str) -> Self {
        keys.set_default("user", login);
        let access = Self {
            key_pair: keys.text("key_pair", "mesostack"),
            private_key: read_private_key(&mut keys, base_path),
            operators: operators::read(&mut keys, base_path),
            user: read_login(&mut keys, login),
            allow: read_allow(&mut keys),
            bootstrap: keys
                .choice("bootstrap", [("ssh", Bootstrap::Ssh), ("user-data", Bootstrap::UserData)]),
            agents: keys.choice(
                "agents",
                [("forward", AgentAccess::PortForwarding), ("bastion", AgentAccess::Bastion)],
            ),
            first_master_port: keys.number("first_master_port", 1..=u16::MAX, 1222),
            first_agent_port: keys.number("first_agent_port", 1..=u16::MAX, 2222),
        };
        keys.reject_unknown_keys();
        access
    }

    /// Returns the name of the key pair that new machines get. Returns `None` if they get the keys of `operators`.
    pub fn used_key_pair(&self) -> Option<&str> {
        self.operators.is_empty().then_some(&self.key_pair)
    }

    /// Returns the operator with this public key, which has no comment.
    pub fn operator_with(&self, key: &str) -> Option<&Operator> {
        self.operators.iter().find(|one| one.key().is_some_and(|own| own.to_string() == key))
    }

    /// Returns true if an address can reach the cluster.
    pub fn lets_in(&self, address: Ipv4Addr) -> bool {
        self.allow.iter().any(|range| range.contains(&address))
    }

    /// Lists the networks that can reach the cluster. Returns `None` if all can.
    pub fn only_networks(&self) -> Option<String> {
        let everyone = self.allow.iter().any(|range| range.prefix_len() == 0);
        (!everyone).then(|| self.allow.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "))
    }
}

/// Reads the path of the private key. A missing key is created, so a misread path would not be noticed.
fn read_private_key(keys: &mut Section<'_, '_>, base_path: &BasePath) -> PathBuf {
    base_path.try_resolve(&keys.text("private_key", "~/.ssh/mesostack")).unwrap_or_else(|reason| {
        let message = format!("`access.private_key` cannot be expanded: {reason}");
        let problem = Mistake::new(keys.found.spans.of("access.private_key"), message);
        keys.found.add_problem(problem.help("write the whole path, or begin it with `~/`"));
        PathBuf::new()
    })
}

/// Reads the login name `user`.
pub(super) fn read_login(keys: &mut Section<'_, '_>, default: &str) -> String {
    let Some(user) = keys.optional_text("user") else { return default.to_owned() };
    if let Err(message) = check_login(&user.value) {
        keys.found.add_problem(Mistake::new(user.span, message));
    } else if super::task_users::SYSTEM_USERS.split(' ').chain(["nobody"]).any(|name| name == user.value) {
        let message = format!(
            "`{}` is a user of the system without a shell, so mesostack could not log in; choose another name",
            user.value
        );
        keys.found.warn_at(user.span, message);
    }
    user.value
}

/// Reads `allow`. The result is empty only if a problem was reported.
fn read_allow(keys: &mut Section<'_, '_>) -> Vec<Ipv4Net> {
    const HELP: &str = "list the networks of your operators, such as allow = [\"203.0.113.0/24\"]; \
                        allow = [\"0.0.0.0/0\"] opens the cluster to the whole internet";
    if !keys.contains("allow") {
        let message = "`access.allow` is missing: it says which networks can reach the cluster";
        let problem = keys.missing_key(message).help(HELP);
        keys.found.add_problem(problem);
    }
    let Some(entries) = keys.texts("allow") else { return Vec::new() };
    if entries.value.is_empty() {
        let message = "`access.allow` is empty: nobody could reach the cluster";
        keys.found.add_problem(Mistake::new(entries.span, message).help(HELP));
    }
    let mut allow = Vec::new();
    for entry in &entries.value {
        match read_network(entry, keys.found) {
            Some(range) if !allow.contains(&range) => {
                if range.prefix_len() == 0 {
                    let message = "SSH, Mesos and Marathon are open to the whole internet";
                    keys.found.warn_at(entry.span.clone(), message);
                }
                allow.push(range);
            }
            _ => {}
        }
    }
    // With another entry, the cluster can be reached, and the warning is enough.
    if let [only] = entries.value.as_slice()
        && only.value == "0.0.0.0"
    {
        let message = "`0.0.0.0` is one address that no computer has: nobody could reach the cluster";
        keys.found.add_problem(Mistake::new(only.span.clone(), message).help(HELP));
    }
    allow
}

/// Reads an entry of a list of networks. Warns of a single address that looks like a network without its prefix length.
pub(super) fn read_network(entry: &Located<String>, found: &mut Findings) -> Option<Ipv4Net> {
    let Located { value, span } = entry;
    if let Ok(address) = Ipv4Addr::from_str(value)
        && let zeros @ 8.. = address.to_bits().trailing_zeros() / 8 * 8
    {
        let advice = format!("write {value}/{} for the network, or {value}/32", 32 - zeros);
        let message = format!("`{value}` lets in only one address: {advice}");
        found.warn_at(span.clone(), message);
    }
    read_range(value).map_err(|message| found.add_problem(Mistake::new(span.clone(), message))).ok()
}

/// Reads a range, or one address without a prefix.
fn read_range(text: &str) -> Result<Ipv4Net, String> {
    if let Ok(address) = Ipv4Addr::from_str(text) {
        return Ok(Ipv4Net::from(address));
    }
    let range = Ipv4Net::from_str(text).map_err(|_| format!("`{text}` is not an IPv4 address or range"))?;
    if range.trunc() != range {
        return Err(format!("{range} is an address within a range; write the range: {}", range.trunc()));
    }
    Ok(range)
}
