//! Certificates and keys as people bring them. openssl makes them, and HAProxy loads what is accepted.

use std::process::Command;

use proptest::prelude::*;
use tempfile::TempDir;

use super::*;
use crate::Document;

/// Makes the authorities `root` and `middle`, and the certificate `own`, each as NAME.pem and NAME.key.
const CHAIN: &str = "
    new() { n=$1; shift; openssl req -x509 -nodes -subj /CN=$n -out $n.pem -keyout $n.key \"$@\"; }
    curve='-newkey ec -pkeyopt ec_paramgen_curve:P-256'
    new root $curve
    new middle $curve -CA root.pem -CAkey root.key
    new own $curve -CA middle.pem -CAkey middle.key
";

/// A folder with the files of [`CHAIN`], and those that a script made of them.
struct Files(TempDir);

impl Files {
    fn made_by(script: &str) -> Self {
        let files = Self(tempfile::tempdir().unwrap());
        files.run(&format!("{CHAIN}\n{script}"));
        files
    }

    #[track_caller]
    fn run(&self, script: &str) {
        let output = Command::new("sh").args(["-ec", script]).current_dir(&self.0).output().unwrap();
        assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    }

    fn text(&self, names: &[&str]) -> String {
        names.iter().map(|name| std::fs::read_to_string(self.0.path().join(name)).unwrap()).collect()
    }

    /// Reads a mesostack.toml with these lines in `[security]`. Returns the first problem.
    fn read(&self, lines: &str) -> Result<Document, String> {
        let path = self.0.path().join("mesostack.toml");
        let text = format!(
            "cloud.zone = 'z'\naccess.allow = ['192.0.2.1']\naccess.private_key = 'none'\n[security]\n{lines}"
        );
        std::fs::write(&path, text).unwrap();
        Document::read(&path, crate::LocalFiles::All).map_err(|error| error.problems()[0].message.clone())
    }

    /// Returns the text that the gateway gets for `CERTIFICATE` or `CERTIFICATE KEY`, after HAProxy has loaded it.
    #[track_caller]
    fn loaded(&self, names: &str) -> String {
        let document = self.read(&keys(names)).unwrap_or_else(|problem| panic!("{names}: {problem}"));
        assert_eq!(document.warnings, [], "{names}");
        let text = document.spec.security.certificate.unwrap().contents().expose_secret().to_owned();
        std::fs::write(self.0.path().join("gateway.pem"), &text).unwrap();
        let config = "listen gateway\n  bind 127.0.0.1:1 ssl crt gateway.pem\n";
        std::fs::write(self.0.path().join("haproxy.cfg"), config).unwrap();
        self.run("PATH=$PATH:/usr/sbin haproxy -c -f haproxy.cfg");
        text
    }

    #[track_caller]
    fn refused(&self, names: &str, says: &str) {
        let problem = self.read(&keys(names)).expect_err(names);
        assert!(problem.contains(says), "{names}: {problem}");
    }
}

fn keys(names: &str) -> String {
    let keys = ["certificate", "private_key"].into_iter().zip(names.split(' '));
    keys.map(|(key, name)| format!("{key} = '{name}'\n")).collect()
}

#[test]
fn files_that_haproxy_loads_keep_their_text() {
    let files = Files::made_by("(echo 'Bag Attributes'; cat own.key own.pem root.pem middle.pem) > all");
    assert_eq!(files.loaded("all"), files.text(&["all"]));
    assert_eq!(files.loaded("own.pem own.key"), files.text(&["own.pem", "own.key"]));
}

#[test]
fn parts_in_another_order_or_without_line_ends_are_put_in_order() {
    let files = Files::made_by(
        "cat root.pem middle.pem own.pem > root-first
         printf %s \"$(cat own.pem)\" \"$(cat middle.pem)\" \"$(cat root.pem)\" \"$(cat own.key)\" > joined
         cat own.pem middle.pem root.pem | sed 's/^/    /' > indented
         cat own.pem middle.pem root.pem | sed G > gaps
         cat own.pem middle.pem root.pem own.key | tr '\\n' ' ' > one-line",
    );
    let in_order = files.text(&["own.pem", "middle.pem", "root.pem", "own.key"]);
    for names in ["root-first own.key", "joined", "indented own.key", "gaps own.key", "one-line"] {
        assert_eq!(files.loaded(names), in_order, "{names}");
    }
}

#[test]
fn keys_of_each_kind_are_matched_with_their_certificate() {
    let files = Files::made_by(
        "new rsa -newkey rsa:2048; new ed -newkey ed25519; new other -newkey ed25519
         openssl rsa -traditional -in rsa.key -out pkcs1.key
         openssl ec -in own.key -conv_form compressed -out sec1.key
         for n in own root; do openssl ec -in $n.key -no_public | openssl pkcs8 -topk8 -nocrypt -out $n-bare.key; done",
    );
    for names in
        ["rsa.pem rsa.key", "rsa.pem pkcs1.key", "ed.pem ed.key", "own.pem sec1.key", "own.pem own-bare.key"]
    {
        files.loaded(names);
    }
    for names in ["own.pem root.key", "own.pem rsa.key", "ed.pem other.key", "own.pem root-bare.key"] {
        files.refused(names, "belongs to no certificate");
    }
}

#[test]
fn rare_forms_of_keys_and_certificates_are_read() {
    let files = Files::made_by(
        "new pss -newkey rsa-pss; new primes -newkey rsa:2048 -pkeyopt rsa_keygen_primes:3
         openssl req -new -key own.key -subj /CN=own | openssl x509 -req -key own.key -out without-extensions.pem
         openssl x509 -in own.pem -addtrust serverAuth -out trusted.pem",
    );
    for names in
        ["pss.pem pss.key", "primes.pem primes.key", "without-extensions.pem own.key", "trusted.pem own.key"]
    {
        files.loaded(names);
    }
}

#[test]
fn a_key_whose_curve_lacks_a_name_is_compared_with_its_certificate() {
    let files = Files::made_by("openssl ec -in own.key -param_enc explicit -out explicit.key");
    assert_eq!(files.read(&keys("own.pem explicit.key")).unwrap().warnings, []);
    assert!(files.read(&keys("root.pem explicit.key")).is_err());
}

#[test]
fn weak_keys_and_signatures_are_refused() {
    let files = Files::made_by(
        "new small -newkey rsa:1024; new sha1 $curve -sha1 -CA root.pem -CAkey root.key; new itself $curve -sha1
         cat own.pem small.pem > chain",
    );
    files.refused("small.pem small.key", "RSA key of 1024 bits");
    files.refused("chain own.key", "an authority's certificate");
    files.refused("sha1.pem sha1.key", "signed with SHA-1");
    files.loaded("itself.pem itself.key");
}

#[test]
fn other_formats_are_named() {
    let files = Files::made_by(
        "openssl x509 -in own.pem -outform DER -out own.der; openssl pkey -in own.key -outform DER -out key.der
         openssl pkcs12 -export -in own.pem -inkey own.key -passout pass: -out own.pfx
         openssl crl2pkcs7 -nocrl -certfile own.pem -out own.p7b
         openssl req -new -key own.key -subj /CN=own -out own.csr
         openssl pkey -in own.key -aes128 -passout pass:sesame -out locked.key
         openssl ec -in own.key -aes128 -passout pass:sesame -out old-locked.key
         (printf 'friendlyName: M\\374ller\\n'; cat own.pem) > latin-1
         head -n 4 own.pem > cut; sed 3d own.pem > lost-line; sed 3d own.key > lost-line.key
         openssl ec -in own.key | sed 3d > lost-line-sec1.key",
    );
    remote::Identity::generate().save_new(&files.0.path().join("ssh")).unwrap();
    for (names, says) in [
        ("own.der own.key", "openssl x509 -inform DER"),
        ("own.pem key.der", "openssl pkey -inform DER"),
        ("own.pfx", "PKCS#12"),
        ("own.p7b own.key", "PKCS#7"),
        ("own.csr own.key", "a request"),
        ("own.pem ssh", "OpenSSH's format"),
        ("own.pem locked.key", "passphrase"),
        ("own.pem old-locked.key", "passphrase"),
        ("own.pem", "no private key"),
        ("own.key", "no certificate"),
        ("latin-1 own.key", "line 1 is not UTF-8 text; save the file as UTF-8"),
        ("cut own.key", "has no end"),
        ("lost-line own.key", "damaged"),
        ("own.pem lost-line.key", "damaged"),
        ("own.pem lost-line-sec1.key", "damaged"),
    ] {
        files.refused(names, says);
    }
}

#[test]
fn pem_is_read_in_each_encoding() {
    let files = Files::made_by("");
    let text = files.text(&["own.pem", "own.key"]);
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    for bytes in [windows.encode_utf16().flat_map(u16::to_le_bytes).collect(), windows.into_bytes()] {
        std::fs::write(files.0.path().join("saved"), bytes).unwrap();
        assert!(files.loaded("saved").ends_with(&text));
    }
}

#[test]
fn a_certificate_outside_its_dates_gets_a_warning() {
    let files = Files(tempfile::tempdir().unwrap());
    for (year, says) in
        [(2001, "expired on 2002-03-04 00:00 UTC"), (2101, "is valid from 2101-03-04 00:00 UTC")]
    {
        let key = rcgen::KeyPair::generate().unwrap();
        let mut parameters = rcgen::CertificateParams::default();
        parameters.not_before = rcgen::date_time_ymd(year, 3, 4);
        parameters.not_after = rcgen::date_time_ymd(year + 1, 3, 4);
        let text = parameters.self_signed(&key).unwrap().pem() + &key.serialize_pem();
        std::fs::write(files.0.path().join("dated"), text).unwrap();
        let warnings = files.read(&keys("dated")).unwrap().warnings;
        assert!(warnings[0].message.contains(says) && warnings[0].location.1 == 5, "{warnings:?}");
    }
}

#[test]
fn a_last_block_without_an_end_gets_a_warning() {
    let files = Files::made_by("(cat own.pem; head -n 4 middle.pem) > cut");
    let document = files.read(&keys("cut own.key")).unwrap();
    assert!(document.warnings[0].message.contains("has no end"), "{:?}", document.warnings);
    let certificate = document.spec.security.certificate.unwrap();
    assert_eq!(certificate.contents().expose_secret(), files.text(&["own.pem", "own.key"]));
}

#[test]
fn without_tls_an_unusable_certificate_gets_only_a_warning() {
    let lines = format!("tls = false\npassword = false\n{}", keys("own.pem root.key"));
    let warnings = Files::made_by("").read(&lines).unwrap().warnings;
    assert!(warnings[0].message.contains("belongs to no certificate"), "{warnings:?}");
}

#[test]
fn damaged_parts_cause_no_panic() {
    let blocks = pem::parse_many(Files::made_by("").text(&["own.pem", "own.key"])).unwrap();
    proptest!(|(which in 0..2_usize, at: prop::sample::Index, byte: u8)| {
        let mut bytes = blocks[which].contents().to_vec();
        *at.get_mut(&mut bytes) = byte;
        let block = Pem::new(blocks[which].tag(), bytes);
        let parsed = (Certificate::parse(&block).map(|certificate| certificate.weakness()), PublicKey::of_private_key(&block));
        prop_assert!(parsed.0.is_none() || parsed.1.is_none(), "no block is a certificate and a key");
    });
}
