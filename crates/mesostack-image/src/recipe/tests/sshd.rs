//! The operators' keys on bases with any settings of sshd. Real logins judge the script that nodes run.

use super::*;

/// A machine on which cloud-init has given eve's key to each account. `logins` prints who can log in to which account.
const MACHINE: &str = r#"
for folder in /root /home /etc/ssh; do mount -t tmpfs -o mode=755 tmpfs "$folder"; done
mkdir -p /run/sshd /etc/ssh/sshd_config.d
cd /etc/ssh
for name in ssh_host_ed25519_key ada eve authority; do ssh-keygen -q -t ed25519 -N '' -f $name; done
ssh-keygen -q -s authority -I eve -n ops,root eve.pub
useradd --create-home ops && usermod --shell /bin/sh root
printf '%s:password\n' ops root | chpasswd
printf '#!/bin/sh\n[ "$1" != is-failed ]\n' >/usr/bin/systemctl
install /dev/stdin /usr/bin/type-password <<<$'#!/bin/sh\necho password'
install /dev/stdin /usr/bin/boot <<<'for home in /home/ops /root; do mkdir -p $home/.ssh; cat /etc/ssh/eve.pub >>$home/.ssh/authorized_keys; done'
install /dev/stdin /usr/bin/logins <<'END'
for user in ops root; do
    for key in ada eve; do
        [ $key = eve ] && prompts=1 || prompts=0
        SSH_ASKPASS=type-password SSH_ASKPASS_REQUIRE=force ssh -nq -F none -i /etc/ssh/$key -o NumberOfPasswordPrompts=$prompts \
            -o KexAlgorithms=curve25519-sha256 -o StrictHostKeyChecking=no -o 'ProxyCommand=/usr/sbin/sshd -i' $user@node "printf '$key:$user '"
    done
done
echo
END
boot
"#;

/// Admits ada, and runs a command afterwards. Returns the logins before, the script's result, and the logins at the end.
fn admit(settings: &str, before: &str, afterwards: &str) -> String {
    let admission = node::operators::admission_script("ops", &["ADA".to_owned()]);
    let admission = admission.replacen("(ADA)", "(\"$(cat /etc/ssh/ada.pub)\")", 1);
    let script = format!("logins\n{before}\n(\n{admission}\n)\necho $?\n{afterwards}\nlogins");
    let machine = format!("{MACHINE}printf 'PermitRootLogin yes\\n{settings}\\n' >sshd_config");
    sandbox::run(&machine, &[Step { name: "admit", kind: "admit", script }]).unwrap()
}

const INCLUDE: &str = "Include /etc/ssh/sshd_config.d/*.conf";

#[test]
#[ignore = "needs root on Debian or Ubuntu"]
fn only_an_operator_logs_in_whatever_the_base_allows_and_cloud_init_writes() {
    for settings in [
        &format!("{INCLUDE}\nSubsystem sftp internal-sftp\nPasswordAuthentication no"),
        "PasswordAuthentication yes\nAuthorizedKeysFile /etc/ssh/eve.pub",
        &format!(
            "{INCLUDE}\nTrustedUserCAKeys /etc/ssh/authority.pub\nAuthorizedKeysCommand /usr/bin/cat /etc/ssh/eve.pub\nAuthorizedKeysCommandUser root"
        ),
        &format!(
            "Match Host ?*\nAuthenticationMethods password publickey\nMatch LocalPort 2\nMatch all\n{INCLUDE}"
        ),
    ] {
        assert_eq!(admit(settings, "", "boot"), "eve:ops eve:root \n0\nada:ops ada:root \n", "{settings}");
    }
}

#[test]
#[ignore = "needs root on Debian or Ubuntu"]
fn settings_that_would_lock_the_operators_out_are_not_kept() {
    for (fault, cure) in [
        // sshd accepts the settings, and refuses to run a command that others can write.
        ("chmod o+w /usr/bin", ""),
        ("echo Mistake >/etc/ssh/sshd_config.d/own.conf", "rm /etc/ssh/sshd_config.d/own.conf"),
        ("echo '[ $1 != try-reload-or-restart ]' >>/usr/bin/systemctl", ""),
    ] {
        let said = admit(&format!("{INCLUDE}\nPasswordAuthentication no"), fault, cure);
        assert_eq!(said, "eve:ops eve:root \n1\nada:ops \n", "{fault}");
    }
}
