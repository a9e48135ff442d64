//! The paths, files and keys that people give to `backup` and `restore`. The program `age` makes the encrypted files.

use std::{fs, path::Path};

use assert_cmd::Command;
use devcloud::Limits;

use super::{run, test_zone::TestZone};

const BACKUP: &[u8] = include_bytes!("../../../mesostack-backup/src/archive/version-1.tar.gz");
const INTACT: &str = "the file is intact";
const UNKNOWN_FORMAT: &str = "none of the formats";
/// The error of a `backup` that has accepted its arguments, in a folder without mesostack.toml.
const ACCEPTED: &str = "mesostack.toml";

/// A folder with the backup `plain`, the keys `age`, `ssh` and `ecdsa`, and the backup `secret` for the first two keys.
struct Folder(tempfile::TempDir);

impl Folder {
    fn new() -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        fs::write(folder.0.path().join("plain"), BACKUP).unwrap();
        folder.shell(
            "age-keygen -o age; age-keygen -y age >age.pub; ssh-keygen -q -N '' -t ed25519 -f ssh
             ssh-keygen -q -N '' -t ecdsa -f ecdsa; age -R age.pub -R ssh.pub -o secret plain",
        );
        folder
    }

    /// Runs a script, and returns all its output as one line.
    fn shell(&self, script: &str) -> String {
        let programs = Path::new(env!("CARGO_BIN_EXE_mesostack")).parent().unwrap();
        let mut command = Command::new("bash");
        command.current_dir(&self.0).env_clear().env("HOME", self.0.path()).env("TERM", "dumb");
        command.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap()));
        let (_, output, errors) = run(command.args(["-c", &format!("umask 077; {script}")]));
        let text = output + &errors;
        text.split_whitespace().filter(|word| !["|", "│"].contains(word)).collect::<Vec<_>>().join(" ")
    }

    /// Runs `script` with the first text of each case in place of `{}`. The output has the second text, and no private key.
    fn expect(&self, script: &str, cases: &[[&str; 2]]) {
        let key = self.shell("tail -n 1 age | cut -c 20-35").to_lowercase();
        let mut wrong = Vec::new();
        for [input, expected] in cases {
            let said = self.shell(&script.replace("{}", input));
            if !said.contains(expected) || said.to_lowercase().contains(&key) {
                wrong.push(format!("{input}: {said}"));
            }
        }
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    }
}

#[test]
fn a_target_that_is_no_local_file_is_refused() {
    let folder = Folder::new();
    let before = folder.shell("mkfifo pipe; mkdir s3: snapshots; ls -R");
    folder.expect(
        "mesostack backup {}",
        &[
            ["s3://bucket/x/", "then copy it"],
            ["https://store.invalid/x", "is a URL"],
            ["ada@store.invalid:x.tar.gz", "another computer"],
            ["remote:bucket/", "another computer"],
            [r"'C:\backups'", "another computer"],
            [r"'\\server\share'", "another computer"],
            ["store:x.tar.gz", "in the current folder"],
            ["-", "standard output"],
            ["pipe", "a pipe"],
            [">(cat)", "a pipe"],
            ["list", "no subcommand `list`"],
            ["help", "`./help`"],
            ["'$UNSET/x/'", "`$UNSET` cannot be expanded"],
            ["./list", ACCEPTED],
            ["snapshots", ACCEPTED],
            ["2026-12-30T10:00/x.tar.gz", ACCEPTED],
            ["file://$PWD/x.tar.gz", ACCEPTED],
            ["--check s3://bucket/x", "through a pipe"],
        ],
    );
    assert_eq!(folder.shell("ls -R"), before);
}

#[test]
fn a_backup_is_read_once() {
    Folder::new().expect(
        "export MESOSTACK_SSH_KEY=ssh; {}",
        &[
            ["cat secret | mesostack backup --check /dev/stdin", INTACT],
            ["mesostack backup --check <(head -c 3 secret; sleep 0.3; tail -c +4 secret)", INTACT],
            ["mkfifo pipe; cat secret >pipe & mesostack backup --check pipe --deadline 1m", INTACT],
            ["cat secret | mesostack restore - --yes", ACCEPTED],
            ["TMPDIR=missing mesostack backup --check secret", INTACT],
            ["cat secret | TMPDIR=missing mesostack backup --check -", "TMPDIR"],
        ],
    );
}

#[test]
fn what_a_transfer_or_age_has_made_of_a_backup_is_read_or_refused() {
    Folder::new().expect(
        "({}) | mesostack backup --check - --identity age",
        &[
            ["gunzip <plain", INTACT],
            ["gzip <plain", INTACT],
            ["gzip <secret", INTACT],
            ["gunzip <plain | split -b 1000 --filter gzip", INTACT],
            ["dd if=plain bs=10k conv=sync", INTACT],
            ["base64 plain", INTACT],
            ["base64 -w 0 secret", INTACT],
            ["age -R age.pub secret", INTACT],
            ["echo; age -a -R age.pub plain", INTACT],
            ["age -a -R age.pub plain | base64", INTACT],
            [r"age -a -R age.pub plain | tr '\n' ' '", INTACT],
            [r"age -a -R age.pub plain | sed 's/$/\r/' | iconv -t utf-16", INTACT],
            [
                r"printf 'age-encryption.org/v1\n-> scrypt %021dA 18\n%042dA\n--- %042dA\n%032d' 0 0 0 0",
                "with a passphrase",
            ],
            [r"printf 'PK\3\4'; cat plain", UNKNOWN_FORMAT],
            ["cp plain a.tar.gz; tar -c a.tar.gz", "tar -xf"],
            ["mkdir x; tar -xf plain -C x; tar -cz x", "packed again"],
            [r"sed 's/$/\r/' secret", "is damaged"],
            [r"sed 's/$/\r/' plain", "is damaged"],
            ["iconv -f latin1 -t utf-16 plain", UNKNOWN_FORMAT],
            ["echo Welcome; cat secret", UNKNOWN_FORMAT],
            ["head -c 40 plain", "is damaged"],
            ["head -c 40 secret", "is damaged"],
            ["head -c -1 secret", "is damaged"],
            ["echo age-encryption.org/v1; head -c 300000 /dev/zero", "256 KiB"],
            ["gzip <plain | gzip | gzip | gzip | gzip | gzip | gzip | gzip", "8 times"],
            ["true", "it is empty"],
            ["yes", UNKNOWN_FORMAT],
        ],
    );
}

#[test]
fn the_operator_s_key_decrypts_without_mesostack_toml() {
    Folder::new().expect(
        "rm -rf .ssh; mkdir .ssh; {} mesostack backup --check secret",
        &[
            ["MESOSTACK_SSH_KEY=ssh", INTACT],
            ["MESOSTACK_SSH_KEY=age", INTACT],
            ["cp ssh .ssh/mesostack;", INTACT],
            ["cp ecdsa .ssh/mesostack; cp ssh .ssh/id_ed25519;", INTACT],
            ["age-keygen -o .ssh/mesostack; cp ssh .ssh/id_rsa;", INTACT],
            ["age-keygen -o other; MESOSTACK_SSH_KEY=other", "other keys than other"],
            ["MESOSTACK_SSH_KEY=missing", "missing cannot be used: No such file"],
            ["MESOSTACK_SSH_KEY=ssh.pub", "is a public key"],
            ["", "MESOSTACK_SSH_KEY is not set"],
        ],
    );
}

#[test]
fn a_file_with_a_key_is_read_or_its_fault_is_named() {
    let folder = Folder::new();
    let script = "key=$(tail -n 1 age); ({}) >given; mesostack backup --check secret --identity";
    let read_by_age = [
        ["cat ssh", INTACT],
        ["printf $key", INTACT],
        ["age-keygen; echo; cat age", INTACT],
        [r"sed 's/$/\r/' age", INTACT],
        ["echo '# Jürgen'; cat age", INTACT],
    ];
    folder.expect("key=$(tail -n 1 age); age -d -i <({}) secret | mesostack backup --check -", &read_by_age);
    for source in ["given", "<(cat given)", "- <given"] {
        folder.expect(&format!("{script} {source}"), &read_by_age);
    }
    folder.expect(
        &format!("{script} given"),
        &[
            ["echo NAME=$key", INTACT],
            [r#"echo "export NAME='$key'""#, INTACT],
            ["echo $(cat age)", INTACT],
            [r"tr -d '\n' <age", INTACT],
            [r"sed -z 's/\n/\\n/g' age", INTACT],
            ["echo ${key,,}", INTACT],
            ["iconv -t utf-16 age", INTACT],
            ["iconv -t utf-16le age", "line 1 is not UTF-8 text"],
            [r"printf '# J\374rgen\n'; cat age", "line 1 is not UTF-8 text"],
            ["head -c -2 age", "line 3 has a key of age in which a character is missing"],
            ["echo $key | fold -w 50", "as one line"],
            ["echo ${key}Q; age-keygen", "line 1 has a key"],
            ["cat age.pub", "only a public key"],
            ["cat ecdsa", "only SSH keys of the types"],
            ["age -R ssh.pub age", "itself encrypted"],
            ["echo AGE-PLUGIN-YUBIKEY-1QQQQQ", "plugin"],
            ["true", "is empty"],
        ],
    );
}

#[test]
fn a_key_with_a_passphrase_gets_advice_that_works_without_a_terminal() {
    let folder = Folder::new();
    folder.shell("for key in ssh ecdsa; do ssh-keygen -p -a 1 -N sesame -f $key; done; mkdir .ssh; cp ssh .ssh/id_ed25519");
    let check = "setsid -w mesostack backup --check secret";
    let advice = "ssh-keygen -p -N '' -f COPY";
    for option in ["", "--identity ssh", "--identity <(cat ssh)"] {
        let said = folder.shell(&format!("{check} --json {option}"));
        assert!(said.contains(advice) && !said.contains("ssh-add"), "{option}: {said}");
    }
    folder.shell(&format!("cp ssh COPY; {advice} -P sesame"));
    folder.expect(
        &format!("{check} --identity {{}}"),
        &[["COPY", INTACT], ["ecdsa", "only SSH keys of the types"]],
    );
}

#[test]
fn a_private_key_of_age_is_not_printed() {
    let folder = Folder::new();
    folder.expect(
        "key=$(tail -n 1 age); {}",
        &[
            ["mesostack $key", "secret"],
            ["mesostack backup $key", "secret"],
            ["mesostack backup --check secret $key", "looks like a secret"],
            ["mesostack backup --check secret ${key,,} --json", "looks like a secret"],
            ["mesostack restore secret --identity ${key%?}", "instead of a path"],
            ["mesostack restore secret --identity $key", "begin it with `./`"],
            [r#"mesostack restore secret --identity "$(cat age)""#, "instead of a path"],
            ["mesostack restore secret --identity ${key/SECRET-KEY/PLUGIN-SE}", "instead of a path"],
            ["MESOSTACK_SSH_KEY=$key mesostack backup --check secret", "instead of a path"],
        ],
    );
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let key = folder.shell("tail -n 1 age");
    let (_, _, errors) = zone.run(&["restore", "--disk", &key, "--yes"]);
    assert!(errors.contains("not shown") && !errors.contains(&key[20..35]), "{errors}");
}

#[test]
fn recipients_are_read_like_the_keys_of_operators() {
    Folder::new().expect(
        "mesostack backup --recipient {}",
        &[
            ["$(cat age.pub)", ACCEPTED],
            [r#""$(cat ssh.pub age.pub)""#, ACCEPTED],
            ["ssh.pub $(cat age.pub)", "repeat the option"],
            ["- <age.pub", ACCEPTED],
            ["<(cat ssh.pub; echo $(cat age.pub) ada)", ACCEPTED],
            [r"<(echo '# team' | cat - ssh.pub age.pub | sed 's/$/\r/' | iconv -t utf-16)", ACCEPTED],
            ["<(cat ssh.pub ecdsa.pub)", ACCEPTED],
            ["<(cat ssh.pub ecdsa.pub)", "line 2 of the file"],
            ["<(echo $(cat ssh.pub ecdsa.pub))", "not encrypted to that key"],
            ["ecdsa.pub", "line 1 of the file ecdsa.pub"],
            ["missing.pub", "cannot read the file missing.pub"],
            [".", "directory"],
            ["''", "recipient 1 is empty"],
            ["'ssh-ed25519 AAAA'", "a part is missing"],
            ["<(head -c -2 age.pub)", "damaged"],
            ["<(fold -w 50 ssh.pub)", "line break"],
            ["<(ssh-keygen -e -f ssh.pub)", "converts the key"],
            ["ssh", "is a private key"],
            ["age", "is a private key"],
            ["$(tail -n 1 age)", "is a private key"],
        ],
    );
}
