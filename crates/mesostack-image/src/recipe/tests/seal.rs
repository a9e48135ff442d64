//! Sealing, with the real scripts.

use super::*;

/// A machine on which cloud-init has made the build's login. The template has a login of its own.
const MACHINE: &str = r#"
printf '#!/bin/sh\necho mesostack-build-0\n' >/usr/bin/hostname
# Sealing would take long to empty these folders of the host.
for folder in /root /home /tmp /var/tmp /var/log; do mount -t tmpfs tmpfs "$folder"; done
install -d /etc/sudoers.d
for user in builder provider; do useradd --create-home --password "hash-of-$user" "$user"; done
install -D /dev/stdin ~builder/.ssh/authorized_keys <<<'ssh-ed25519 AAAAC3Nza-of-the-build'
printf '%s\n' 'provider ALL=(ALL) ALL' "builder ALL=(ALL) NOPASSWD:ALL $SUDO_MARK" >/etc/sudoers.d/90-cloud-init-users
"#;

#[test]
#[ignore = "needs root on Debian or Ubuntu"]
fn the_login_of_the_build_keeps_no_key_password_or_sudo_rule() {
    let context = BuildContext { build_key: None, ..circumstances() };
    let seal = Recipe::new(&material(Vec::new()), &[]).steps(&context).pop().unwrap();
    let script =
        "ls -A ~builder/.ssh; cat /etc/sudoers.d/90-*; getent shadow builder provider | cut -d: -f1,2";
    let show = Step { name: "show", kind: "show", script: script.to_owned() };
    let said = sandbox::run(&format!("SUDO_MARK='{SUDO_MARK}'{MACHINE}"), &[seal, show]).unwrap();
    assert!(
        said.ends_with("sealed\nprovider ALL=(ALL) ALL\nbuilder:!\nprovider:hash-of-provider\n"),
        "{said}"
    );
}

#[test]
#[ignore = "needs root on Debian or Ubuntu"]
fn the_networks_configuration_stays_only_if_cloud_init_does_not_write_it_again() {
    let context = BuildContext { build_key: None, ..circumstances() };
    for (setting, stays) in [
        ("network: {config: disabled}", true),
        ("network:\n  config: \"disabled\"", true),
        ("# network: {config: disabled}", false),
    ] {
        let seal = Recipe::new(&material(Vec::new()), &[]).steps(&context).pop().unwrap();
        let show = Step { name: "show", kind: "show", script: "ls /etc/netplan".to_owned() };
        let files = format!(
            "rm -rf /etc/cloud\ninstall -D /dev/stdin /etc/cloud/cloud.cfg.d/99-network.cfg <<<'{setting}'\n\
             install -D /dev/null /etc/netplan/50-cloud-init.yaml\n"
        );
        let said = sandbox::run(&format!("SUDO_MARK='{SUDO_MARK}'{MACHINE}{files}"), &[seal, show]).unwrap();
        assert_eq!(said.contains("50-cloud-init.yaml"), stays, "{setting}: {said}");
    }
}
