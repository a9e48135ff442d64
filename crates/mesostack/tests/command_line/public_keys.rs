//! The public keys of `access.operators`. OpenSSH's `ssh-keygen` judges which keys are valid.

use std::{fs, path::Path, process::Command};

use base64::{Engine, prelude::BASE64_STANDARD};
use devcloud::Limits;
use mesostack_cluster::find_or_make_key;
use mesostack_config::Document;
use remote::Identity;

use super::{mesostack, run, test_zone::TestZone};

fn ssh_keygen(folder: &Path, arguments: &[&str]) -> String {
    let output = Command::new("ssh-keygen").current_dir(folder).args(arguments).output().unwrap();
    String::from_utf8(output.stdout).unwrap()
}

/// Makes the file `key`. Returns the type and the bytes of its public key.
fn generate(folder: &Path, kind: &str, bits: &str) -> (String, Vec<u8>) {
    let _ = fs::remove_file(folder.join("key"));
    ssh_keygen(folder, &["-t", kind, "-b", bits, "-N", "", "-C", "", "-f", "key"]);
    let line = fs::read_to_string(folder.join("key.pub")).unwrap();
    let (kind, data) = line.trim().split_once(' ').unwrap();
    (kind.to_owned(), BASE64_STANDARD.decode(data).unwrap())
}

/// Returns the type and the bytes of a key with these fields.
fn of_fields(kind: &str, fields: &[&[u8]]) -> (String, Vec<u8>) {
    let fields = [kind.as_bytes()].into_iter().chain(fields.iter().copied());
    (
        kind.to_owned(),
        fields.flat_map(|field| [&(field.len() as u32).to_be_bytes(), field].concat()).collect(),
    )
}

fn line(kind: &str, bytes: &[u8]) -> String {
    format!("{kind} {}", BASE64_STANDARD.encode(bytes))
}

/// Returns the messages of `validate` about these lines of `[access.operators]`.
fn problems(folder: &Path, operators: &str) -> Vec<String> {
    let file = format!("cloud.zone = 'z'\n[access]\nallow = ['192.0.2.1']\n[access.operators]\n{operators}");
    fs::write(folder.join("mesostack.toml"), file).unwrap();
    let (code, _, errors) = run(mesostack(folder).args(["validate", "--offline", "--json"]));
    if code == 0 {
        return Vec::new();
    }
    let error: serde_json::Value = serde_json::from_str(&errors).unwrap();
    error["related"]
        .as_array()
        .unwrap()
        .iter()
        .map(|one| one["message"].as_str().unwrap().to_owned())
        .collect()
}

/// Lists keys of each type: whole, in other spellings, cut off, and with a changed bit.
fn generated_lines(folder: &Path) -> Vec<String> {
    let kinds = [("ed25519", "256"), ("ecdsa", "256"), ("ecdsa", "384"), ("ecdsa", "521"), ("rsa", "1024")];
    let mut keys = kinds.map(|(kind, bits)| generate(folder, kind, bits)).to_vec();
    let point = keys[1].1.last_chunk::<65>().unwrap().to_vec();
    keys.push(of_fields("sk-ssh-ed25519@openssh.com", &[&[7; 32], b"ssh:"]));
    keys.push(of_fields("sk-ecdsa-sha2-nistp256@openssh.com", &[b"nistp256", &point, b"ssh:"]));
    let rsa = [512, 768, 1023, 1024, 2047, 4096, 16384, 16385].map(|bits: usize| {
        let modulus = [vec![(1_u8 << (bits % 8)) - 1], vec![0xff; bits / 8]].concat();
        of_fields("ssh-rsa", &[&[1, 0, 1], &modulus])
    });
    let others = [
        of_fields("ssh-new@example.org", &[&[7; 32]]),
        of_fields("ssh-ed448", &[&[7; 57]]),
        of_fields("ssh-ed25519", &[&[7; 31]]),
        of_fields("ssh-ed25519", &[&[7; 33]]),
    ];
    let mut lines = rsa.iter().chain(&others).map(|(kind, bytes)| line(kind, bytes)).collect::<Vec<_>>();
    let step = if std::env::var_os("MESOSTACK_TEST_LONG").is_some() { 1 } else { 36 };
    for (kind, bytes) in &keys {
        let whole = line(kind, bytes);
        lines.extend(
            ["", " Zoë's laptop", " # old", " AAAA", "\r", "=", ","].map(|end| format!("{whole}{end}")),
        );
        lines.extend([" \t", "# "].map(|start| format!("{start}{whole}")));
        lines.extend(["\t", "  ", "\n", ""].map(|space| whole.replace(' ', space)));
        lines.extend(["", "ssh-rsa", "rsa-sha2-512", &kind.to_uppercase()].map(|other| line(other, bytes)));
        lines.extend([whole.replace('=', ""), line(kind, &[bytes, &[0_u8][..]].concat())]);
        // mesostack does not check the coordinates of a point of P-521.
        let checked = bytes.len() - if kind.ends_with("521") { 132 } else { 0 };
        // Byte 15 would give RSA's exponent leading zeros. RFC 4251 forbids them, so mesostack is stricter there.
        for at in (0..checked).step_by(step).filter(|at| (kind.as_str(), *at) != ("ssh-rsa", 15)) {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            lines.extend([line(kind, &changed), line(kind, &bytes[..at])]);
        }
    }
    lines
}

#[test]
fn validate_accepts_the_keys_that_openssh_accepts() {
    let folder = tempfile::tempdir().unwrap();
    let (folder, mut differences, mut valid) = (folder.path(), Vec::new(), 0);
    let lines = generated_lines(folder);
    // An error shows at most 20 problems.
    for lines in lines.chunks(20) {
        let operators = lines.iter().enumerate().map(|(at, line)| {
            fs::write(folder.join(format!("{at}.pub")), format!("{line}\n")).unwrap();
            format!("{at} = '{at}.pub'\n")
        });
        let problems = problems(folder, &operators.collect::<String>());
        for (at, line) in lines.iter().enumerate() {
            let is_valid = ssh_keygen(folder, &["-lf", &format!("{at}.pub")]).contains("SHA256:");
            let problem = problems.iter().find(|problem| problem.contains(&format!("/{at}.pub ")));
            valid += usize::from(is_valid);
            differences.extend((is_valid == problem.is_some()).then(|| format!("{problem:?}: {line}")));
        }
    }
    println!("{} keys, of which OpenSSH accepts {valid}", lines.len());
    assert!(differences.is_empty(), "{} differences:\n{}", differences.len(), differences.join("\n"));
}

#[test]
fn a_refusal_names_the_true_cause() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let (kind, bytes) = generate(folder, "ed25519", "256");
    let (key, other) = (line(&kind, &bytes), Identity::generate().public_openssh());
    ssh_keygen(folder, &["-s", "key", "-I", "bob", "key.pub"]);
    let mut wrong = Vec::new();
    let mut check = |operators: &str, cause: &str| {
        let found = problems(folder, operators).concat();
        wrong.extend((!found.contains(cause)).then(|| format!("{cause}: {found}")));
    };
    for (text, cause) in [
        (fs::read_to_string(folder.join("key-cert.pub")).unwrap(), "is an SSH certificate"),
        (format!("cert-authority,principals=\"a\" {key}"), "certificate authority"),
        (format!("@cert-authority *.example.org {key}"), "certificate authority"),
        (format!("{other} laptop cert-authority {key}"), "certificate authority"),
        (format!("{other} laptop from=\"192.0.2.1\" {key}"), "has options"),
        (format!("{other}\nrestrict {key}"), "in line 2 has options"),
        (format!("{}\n{} bob", &key[..72], &key[72..]), "a line break"),
        (format!("{} {}", &key[..72], &key[72..]), "a space within a key"),
        (format!("{key} bob").replace(' ', "\r\n"), "a line break"),
        (format!("{other}\nssh-dss AAAAB3NzaC1kc3M="), "in line 2 is a DSA key"),
    ] {
        fs::write(folder.join("bob.pub"), &text).unwrap();
        check("bob = 'bob.pub'", cause);
        check(&format!("bob = '''{text}'''"), cause);
    }
    check("bob.lee = 'key.pub'", "in quotes: \"bob.lee\"");
    check("bob.j.lee = 'key.pub'", "in quotes: \"bob.j.lee\"");
    check("bob = []", "has no key");
    assert!(wrong.is_empty(), "{} other causes: {wrong:#?}", wrong.len());
}

#[test]
fn a_person_has_the_same_keys_in_a_file_a_list_and_a_text() {
    let folder = tempfile::tempdir().unwrap();
    let mut keys = [(); 3].map(|()| Identity::generate().public_openssh());
    keys.sort();
    let [one, two, old] = &keys;
    fs::write(folder.path().join("bob.keys"), format!("{two}\n# {old}\n\n{one}")).unwrap();
    for value in [
        "'bob.keys'".to_owned(),
        format!("['{one}', '{two}']"),
        format!("['{two}', 'bob.keys']"),
        format!("'''\n{one}\n{two}\n'''"),
        format!("'{one} my laptop {two} # {old}'"),
    ] {
        assert_eq!(problems(folder.path(), &format!("bob = {value}")), [""; 0]);
        let operators =
            Document::read(&folder.path().join("mesostack.toml"), mesostack_config::LocalFiles::All)
                .unwrap()
                .spec
                .access
                .operators;
        assert_eq!(operators.iter().map(|bob| bob.key().unwrap().to_string()).collect::<Vec<_>>(), keys[..2]);
    }
}

#[test]
fn the_plan_names_the_removal_of_one_of_a_persons_keys() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let own = find_or_make_key(&zone.path("key")).unwrap().public_openssh();
    let [lost, new] = [(); 2].map(|()| Identity::generate().public_openssh());
    let file = fs::read_to_string(zone.path("mesostack.toml")).unwrap();
    let write = |keys: &[&String]| {
        let file = file.replace("[image]", &format!("operators.ada = {keys:?}\n[image]"));
        fs::write(zone.path("mesostack.toml"), file).unwrap();
    };
    write(&[&own, &lost]);
    zone.finish();
    for (keys, change) in
        [(vec![&own], "remove ada (1 of 2 keys)"), (vec![&new, &lost, &own], "add ada (1 of 3 keys)")]
    {
        write(&keys);
        let (_, plan, errors) = zone.run(&["plan"]);
        assert!(plan.contains(change), "{plan}{errors}");
    }
}
