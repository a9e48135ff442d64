//! Recipe of the base template: packages, files and the final script.

use sha2::{Digest, Sha256};

use super::host_packages::HostPackages;

/// Packages besides Debian's required ones. cloud-init and many packages expect `netbase` and `wget` to be
/// there.
pub(super) const PACKAGES: &[&str] = &[
    "ca-certificates",
    "cloud-init",
    "dbus",
    "iproute2",
    "libpam-systemd",
    "locales",
    "netbase",
    "openssh-server",
    "python3-minimal",
    "sudo",
    "systemd",
    "systemd-resolved",
    "systemd-sysv",
    "wget",
];

/// Files added to the finished tree: path and contents.
const FILES: &[(&str, &str)] = &[
    // Only CloudStack's data source: cloud-init would search for others first, for seconds. networkd
    // configures the network.
    (
        "etc/cloud/cloud.cfg.d/90-cloudstack.cfg",
        "datasource_list: [ CloudStack, None ]\nnetwork: { config: disabled }\nlocale: false\n\
         ssh_deletekeys: true\nssh_genkeytypes: [ ed25519, ecdsa ]\n",
    ),
    (
        "etc/systemd/network/10-eth0.network",
        // The lease is tied to the hardware address and not to the machine-id, which differs in each clone.
        "[Match]\nName=eth*\n\n[Network]\nDHCP=ipv4\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n\
         LLMNR=no\nMulticastDNS=no\n\n\
         [DHCPv4]\nClientIdentifier=mac\nUseDomains=yes\nUseHostname=no\n",
    ),
    ("etc/hosts", "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n"),
    ("etc/default/locale", "LANG=C.UTF-8\n"),
    // The console is a file on the host, so the journal is not copied to it.
    ("etc/systemd/journald.conf.d/10-small.conf", "[Journal]\nSystemMaxUse=64M\nForwardToConsole=no\n"),
];

/// Units that are useless in a machine without a screen, a boot loader or disks of its own.
const MASKED: &[&str] = &[
    "apt-daily-upgrade.timer",
    "apt-daily.timer",
    "console-getty.service",
    "dev-hugepages.mount",
    "dpkg-db-backup.timer",
    "e2scrub_all.timer",
    "e2scrub_reap.service",
    "fstrim.timer",
    "getty.target",
    "getty@.service",
    "sys-fs-fuse-connections.mount",
    "systemd-firstboot.service",
    "systemd-network-generator.service",
];

/// Units that are enabled.
const ENABLED: &[&str] = &["ssh.service", "systemd-networkd.service", "systemd-resolved.service"];

/// Returns 16 hexadecimal digits that change with a layer's inputs.
pub(super) fn digest(inputs: &impl serde::Serialize) -> String {
    // Plain text and lists always serialise.
    let text = serde_json::to_vec(inputs).unwrap_or_default();
    hex::encode(&Sha256::digest(text)[..8])
}

/// Inputs that determine the base template.
#[derive(Clone, Debug)]
pub(super) struct Recipe {
    pub(super) packages: HostPackages,
}

impl Recipe {
    pub(super) fn new(packages: HostPackages) -> Self {
        Self { packages }
    }

    /// Returns 16 hexadecimal digits that change with the recipe.
    pub(super) fn digest(&self) -> String {
        digest(&(PACKAGES, self.files(), self.script(), &self.packages.sources, &self.packages.settings))
    }

    /// Returns the files to add to the finished tree.
    pub(super) fn files(&self) -> Vec<(String, String)> {
        let mut files: Vec<_> =
            FILES.iter().map(|(path, text)| ((*path).to_owned(), (*text).to_owned())).collect();
        for (name, text) in &self.packages.authorities {
            files.push((format!("usr/local/share/ca-certificates/{name}"), text.clone()));
        }
        if !self.packages.environment.is_empty() {
            files.push(("etc/environment".to_owned(), self.packages.environment.join("\n") + "\n"));
        }
        files
    }

    /// Returns the script that runs inside the finished tree. It has no comments, so that a new one changes no digest.
    pub(super) fn script(&self) -> String {
        let commands = include_str!("finish.sh").split_inclusive('\n').filter(|line| !line.starts_with('#'));
        commands
            .collect::<String>()
            .replace("$ENABLED", &ENABLED.join(" "))
            .replace("$MASKED", &MASKED.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn recipe(source: &str) -> Recipe {
        Recipe::new(HostPackages {
            sources: vec![source.to_owned()],
            settings: Vec::new(),
            environment: Vec::new(),
            authorities: vec![("ours.crt".to_owned(), "certificate".to_owned())],
        })
    }

    #[test]
    fn the_digest_changes_with_the_recipe() {
        assert_eq!(recipe("a").digest(), recipe("a").digest());
        assert_ne!(recipe("a").digest(), recipe("b").digest());
        assert_eq!(recipe("a").digest().len(), 16);
    }

    #[test]
    fn the_host_s_certificate_authorities_are_included() {
        assert!(
            recipe("a").files().iter().any(|(path, _)| path == "usr/local/share/ca-certificates/ours.crt")
        );
    }
}
