//! `ssh_config` and `known_hosts`.

use std::fmt::Write;

use super::{ExportedCluster, ExportedNode};

/// Options that accept the node's known host key and no other. `KnownHostsCommand` (OpenSSH 8.5) prints the key, so that no
/// second file is needed.
pub(super) fn host_key_options(node: &ExportedNode) -> Vec<(&'static str, String)> {
    let name = &node.endpoint.host_name;
    let mut options = vec![("HostKeyAlias", name.clone()), ("StrictHostKeyChecking", "yes".to_owned())];
    if let Some(key) = &node.host_key {
        options.push(("UserKnownHostsFile", "/dev/null".to_owned()));
        options.push(("KnownHostsCommand", format!("/bin/echo {name} {key}")));
    }
    options
}

pub(super) fn config(export: &ExportedCluster) -> String {
    let mut text = format!(
        "# Cluster {}, written by `mesostack export ssh-config`. Include this file from ~/.ssh/config.\n",
        export.name
    );
    let key = quoted(&export.private_key.display().to_string());
    for node in &export.nodes {
        let endpoint = &node.endpoint;
        let _ = write!(text, "\nHost {} {}\n", endpoint.host_name, endpoint.name);
        let mut options = match (endpoint.ssh_port, export.jump_host()) {
            (Some(port), _) => {
                vec![("HostName", export.ssh_address(node).to_string()), ("Port", port.to_string())]
            }
            (None, jump) => {
                let jump = jump.map(|jump| ("ProxyJump", jump.endpoint.host_name.clone()));
                [("HostName", endpoint.address.to_string())].into_iter().chain(jump).collect()
            }
        };
        options.push(("User", endpoint.user.clone()));
        options.push(("IdentityFile", key.clone()));
        if !export.uses_ssh_agent {
            options.push(("IdentitiesOnly", "yes".to_owned()));
        }
        options.extend(host_key_options(node));
        for (name, value) in options {
            let _ = writeln!(text, "  {name} {value}");
        }
    }
    text
}

/// A path between quotation marks. `%` begins a token of `ssh_config`.
fn quoted(path: &str) -> String {
    format!("\"{}\"", path.replace('%', "%%").replace('\\', r"\\").replace('"', r#"\""#))
}

pub(super) fn known_hosts(export: &ExportedCluster) -> String {
    let line = |node: &ExportedNode| {
        let endpoint = &node.endpoint;
        let place = match endpoint.ssh_port {
            // OpenSSH looks for the usual port without brackets.
            Some(22) => export.ssh_address(node).to_string(),
            Some(port) => format!("[{}]:{port}", export.ssh_address(node)),
            None => endpoint.address.to_string(),
        };
        Some(format!("{},{place} {}\n", endpoint.host_name, node.host_key.as_ref()?))
    };
    export.nodes.iter().filter_map(line).collect()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::tests::example;

    /// Settings that OpenSSH reads from the configuration for a host.
    fn options_of(host: &str) -> String {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("ssh_config");
        std::fs::write(&file, config(&example("/home/a user/100 %/key"))).expect("a file");
        let output = Command::new("ssh").args(["-G", "-F"]).arg(&file).arg(host).output().expect("OpenSSH");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).expect("text")
    }

    #[test]
    fn ssh_reads_each_node_with_its_key_and_its_host_key() {
        let master = options_of("master-1");
        for line in [
            "hostname 198.18.0.10",
            "port 2201",
            "user debian",
            "hostkeyalias mesos-master-1",
            "knownhostscommand /bin/echo mesos-master-1 ssh-ed25519 AAAA",
        ] {
            assert!(master.lines().any(|other| other == line), "{line} is not in\n{master}");
        }
        assert!(master.contains("identityfile /home/a user/100 %"), "{master}");
        let agent = options_of("mesos-agent-1");
        assert!(
            agent.contains("hostname 172.16.0.40\n") && agent.contains("proxyjump mesos-master-1\n"),
            "{agent}"
        );
    }

    #[test]
    fn known_hosts_have_the_address_that_ssh_looks_for() {
        assert_eq!(
            known_hosts(&example("/key")),
            "mesos-master-1,[198.18.0.10]:2201 ssh-ed25519 AAAA\nmesos-agent-1,172.16.0.40 ssh-ed25519 BBBB\n"
        );
    }
}
