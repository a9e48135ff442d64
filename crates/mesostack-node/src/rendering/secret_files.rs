//! The files of a node that consist of secrets.

use mesostack_config::{Node, Role, Spec};

use crate::{
    data::{
        paths::{OPERATOR_FILE, SECRETS_FILE, ZOOKEEPER_URL_FILE},
        ports::closed_executor_ports,
        unit::Unit,
        zookeeper_servers::{required_servers_only, zookeeper_servers},
    },
    files::{
        file::File,
        secret_part::{MastersPasswords, SecretPart},
    },
    protection::Protection,
    services::{
        authentication::{self, executors},
        task_secrets,
    },
};

/// Creates the files of a node that consist of secrets.
pub(super) fn files(spec: &Spec, masters: &[Node], own: &Node, protection: Protection) -> Vec<File> {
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
            let separation = match closed_executor_ports(spec, own, protection.required) {
                Some(ports) => executors::Separation::PodUserAndPorts(ports),
                None if spec.closes_mesos_ports(protection.required) => executors::Separation::PodUser,
                None => executors::Separation::None,
            };
            files.extend(executors::files(separation));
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
        let servers = zookeeper_servers(masters);
        // A master restarts only if it would know too few servers.
        let needed = required_servers_only(&format!("zk://{servers}/mesos"));
        let secret = SecretPart::ZooKeeperUrl { servers, passwords: MastersPasswords::used(protection) };
        let file = root(ZOOKEEPER_URL_FILE, secret, master);
        files.push(File { restart_relevant: Some(needed), ..file });
    }
    files
}
