//! The check, against an archive and a registry on loopback. GnuPG makes the keys and the signatures.

use std::{fs, io::Write as _, net::TcpListener, path::Path, process::Command, time::Duration};

use mesostack_config::{ContainerImage, Spec};
use proptest::prelude::*;
use tempfile::TempDir;
use tokio::time::Instant;

use super::*;
use crate::testing::{FakeMachines, SimulatedCloud, file_server::Server, options, recipe, spec};

/// Functions for the scripts that fill an archive. Keys are made on 2020-09-13, and sign an hour later.
const FUNCTIONS: &str = r#"
set -e
export GNUPGHOME=$PWD/gnupg
install -d -m 700 "$GNUPGHOME"
trap 'gpgconf --kill all' EXIT
at() { gpg --batch --quiet --yes --passphrase '' --faked-system-time "$((1600000000 + $1))!" "${@:2}"; }
fingerprint() { gpg --batch --with-colons --list-keys "$1@example.org" | awk -F: '$1 == "fpr" { print $10; exit }'; }
# key NAME ALGORITHM USE EXPIRY
key() { at 0 --quick-generate-key "$1@example.org" "${@:2}"; }
publish() { gpg --batch --armor --comment 'a header' --export "$1@example.org" >key.asc && fingerprint "$1" >fingerprint; }
# suite FOLDER NAME SIGNER VERSION…
suite() {
    local folder=$1/dists/$2 list=main/binary-amd64/Packages
    mkdir -p "$folder/${list%/*}"
    printf 'Package: zookeeper\nVersion: 3.9.4\nFilename: zookeeper.deb\n\n' >"$folder/$list"
    for version in "${@:4}"; do
        printf 'Package: aventer-mesos\nVersion: %s\nFilename: %s.deb\nSHA256: %064d\n\n' "$version" "$version" 7 >>"$folder/$list"
        : >"$1/$version.deb"
    done
    [ "$2" = bookworm ] || { gzip "$folder/$list" && list+=.gz; }
    printf 'Codename: %s\n%bSHA256:\n %.64s 0 %s\n' "$2" "${FIELDS:-}" "$(sha256sum <"$folder/$list")" "$list" >"$folder/Release"
    at 3600 --local-user "$3@example.org" --clearsign --output "$folder/InRelease" "$folder/Release"
}
debian() { suite Debian bookworm "$@"; }
mkdir -p v2/marathon/manifests
: >v2/marathon/manifests/1
"#;

const PINNED: &str = "1.11.0-0.9.0.debian12";

/// A server with an archive, its key, and the container image `marathon:1`.
struct Source {
    folder: TempDir,
    server: Server,
}

impl Source {
    fn made_by(script: &str) -> Self {
        // The path of gpg's socket has to be short.
        let folder = tempfile::Builder::new().prefix("s").tempdir_in("/tmp").unwrap();
        let mut bash = Command::new("bash");
        bash.args(["-c", &format!("{FUNCTIONS}{script}")]).env("PINNED", PINNED).current_dir(&folder);
        let output = bash.output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Self { server: Server::of(folder.path()), folder }
    }

    fn sound() -> Self {
        Self::made_by("key a ed25519 sign never; publish a; debian a $PINNED")
    }

    fn url(&self, path: &str) -> String {
        format!("http://{}/{path}", self.server.address())
    }

    fn write(&self, path: &str, contents: impl AsRef<[u8]>) {
        fs::write(self.folder.path().join(path), contents).unwrap();
    }

    /// Returns the line of the file that names this source.
    fn line(&self) -> String {
        let fingerprint = fs::read_to_string(self.folder.path().join("fingerprint")).unwrap();
        let address = self.server.address();
        let fingerprint = fingerprint.trim();
        format!(
            "packages.clusterd = {{ mirror = 'http://{address}', key = 'http://{address}/key.asc', \
             fingerprint = '{fingerprint}', marathon = '{address}/marathon:1' }}"
        )
    }

    async fn check(&self, base: &str) -> Findings {
        self.check_line(&self.line(), base).await
    }

    /// Checks a line of the file. The registry is asked without TLS.
    async fn check_line(&self, line: &str, base: &str) -> Findings {
        let Packages::ClusterD { marathon, archive } = &packages(line) else { panic!("{line}") };
        let wanted = WantedSources { archive, marathon, base, now: Timestamp::now() };
        check_at(patient(), wanted, &container_registry::manifest_url(marathon).replace("https:", "http:"))
            .await
    }
}

fn patient() -> Web {
    Web { deadline: Instant::now() + Duration::from_secs(120) }
}

fn packages(line: &str) -> Packages {
    let text = format!("cloud.zone = 'z'\naccess.allow = ['192.0.2.1']\n[image]\n{line}");
    Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap().0.image.packages
}

fn is_clean(findings: &Findings) -> bool {
    findings.problems.is_empty() && findings.remarks.is_empty()
}

/// Returns the message and the help of the only problem.
fn only_problem(findings: &Findings) -> (&str, &str) {
    assert!(findings.remarks.is_empty(), "{findings:#?}");
    let [problem] = &findings.problems[..] else { panic!("{findings:#?}") };
    (&problem.message, problem.help.as_deref().unwrap())
}

#[tokio::test]
async fn keys_and_releases_that_apt_accepts_pass() {
    for script in [
        "key a ed25519 sign never; publish a; debian a $PINNED",
        "key a rsa3072 sign 80y; publish a; debian a $PINNED",
        // A binary key, and a signature in a file of its own.
        "key a ed25519 sign never; publish a; gpg --export >key.asc; debian a $PINNED; cd Debian/dists/bookworm
         rm InRelease; at 3600 --detach-sign --output Release.gpg Release",
        // A subkey signs.
        "key a ed25519 cert never; at 1 --quick-add-key $(fingerprint a) ed25519 sign never; publish a; debian a $PINNED",
        // The file has the first expiry too.
        "key a ed25519 sign 1y; gpg --export >old; at 9 --quick-set-expire $(fingerprint a) 80y; at 9 --import old
         publish a; debian a $PINNED",
    ] {
        let findings = Source::made_by(script).check("Debian 12").await;
        assert!(is_clean(&findings), "{script}: {findings:#?}");
        assert_eq!(findings.offers, [format!("{PINNED} for Debian 12")]);
    }
}

#[tokio::test]
async fn keys_and_releases_that_the_build_refuses_are_problems() {
    for (change, reason) in [
        ("at 9 --quick-set-expire $(fingerprint a) 1y; publish a", "expired on 2021-09-13"),
        ("sed 's/^:-/-/' gnupg/openpgp-revocs.d/*.rev | gpg --batch --import; publish a", "was revoked"),
        ("key b ed25519 sign never; gpg -a --export b@ >key.asc", "before you know why"),
        ("key b ed25519 sign never; gpg -a --export b@ >>key.asc", "has 2 keys"),
        ("rm key.asc", "key.asc does not exist"),
        ("key b ed25519 sign never; debian b $PINNED", "is no valid part of the key"),
        (
            "at 1 --quick-add-key $(fingerprint a) ed25519 sign 1y; publish a; debian a $PINNED",
            "no valid part",
        ),
        ("FIELDS='Valid-Until: Sat, 02 Jan 2021 03:04:05 UTC\\n' debian a $PINNED", "expired on 2021-01-02"),
    ] {
        let source =
            Source::made_by(&format!("key a ed25519 sign never; publish a; debian a $PINNED; {change}"));
        let findings = source.check("Debian 12").await;
        let (message, help) = only_problem(&findings);
        assert!(message.contains(reason), "{change}: {message}");
        // The printed line works once it has a checksum.
        let line = help.split('`').nth(1).unwrap().replace('…', &"0".repeat(64));
        assert!(line.contains(&source.url(&format!("Debian/{PINNED}.deb"))), "{line}");
        assert!(is_clean(&source.check_line(&line, "Debian 12").await), "{line}");
    }
}

/// Returns the advice for an archive with an expired key, after this change. `$release` and `$list` are files of the archive.
async fn advice_after(change: &str, base: &str) -> String {
    let source = Source::made_by(&format!(
        "key a ed25519 sign 1y; publish a; debian a $PINNED 1.11.0-0.10.0
         release=Debian/dists/bookworm/InRelease list=Debian/dists/bookworm/main/binary-amd64/Packages; {change}"
    ));
    source.check(base).await.problems.remove(0).help.unwrap()
}

#[tokio::test]
async fn an_expired_key_is_answered_with_the_checksum_of_the_signed_index() {
    for (change, base) in [
        ("", "Debian 12"),
        ("", "a name without a release"),
        ("suite Ubuntu/noble noble a $PINNED", "Ubuntu 24.04"),
        ("cd ${release%/*}; rm InRelease; at 3600 --detach-sign --output Release.gpg Release", "Debian 12"),
        (
            "key b rsa2048 cert never; at 1 --quick-add-key $(fingerprint b) ed25519 sign 1y; publish b; debian b $PINNED",
            "Debian 12",
        ),
    ] {
        let help = advice_after(change, base).await;
        assert!(
            help.contains(&format!("/{PINNED}.deb\", sha256 = \"{:064}\" }}, marathon", 7)),
            "{change}: {help}"
        );
        assert!(help.contains("dated 2020-09-13. By copying the line, you trust"), "{help}");
    }
}

#[tokio::test]
async fn no_checksum_is_offered_that_the_pinned_key_has_not_signed() {
    let unsigned_sum = "echo >>$list; printf ' %.64s 0 main/binary-amd64/Packages\\n' $(sha256sum <$list | tr -d -) >>$release";
    for (change, reason) in [
        ("sed -i s/07$/08/ $list", "does not have the checksum in the signed release"),
        (unsigned_sum, "does not have the checksum in the signed release"),
        ("sed -i s/bookworm/trixie/ $release", "no correct signature"),
        ("key b ed25519 sign never; debian b $PINNED", "no correct signature"),
        (
            "cp $release old; key b ed25519 sign never; debian b ${PINNED}b; cat old >>$release",
            "no correct signature",
        ),
        ("sed 's/^:-/-/' gnupg/openpgp-revocs.d/*.rev | gpg --batch --import; publish a", "was revoked"),
        ("debian a 1.11.0-0.8.0", "have no ClusterD 1.11.0-0.9."),
    ] {
        let help = advice_after(change, "Debian 12").await;
        assert!(help.contains(reason) && help.contains("sha256 = \"…\""), "{change}: {help}");
    }
}

#[tokio::test]
async fn a_missing_version_is_answered_with_the_offers_and_with_lines_that_work() {
    let source = Source::made_by(
        "key a ed25519 sign never; publish a; debian a 1.11.0-0.10.0.debian12 1.11.0-0.8.0.debian12
         suite Ubuntu/noble noble a 1.11.0-0.9.0.ubuntu2404",
    );
    let findings = source.check("debian-12-genericcloud").await;
    let (message, help) = only_problem(&findings);
    assert_eq!(message, "for Debian 12, the archive has no ClusterD 1.11.0-0.9.…");
    assert_eq!(
        findings.offered().unwrap(),
        "the archive offers 1.11.0-0.10.0.debian12, 1.11.0-0.8.0.debian12 for Debian 12; \
         1.11.0-0.9.0.ubuntu2404 for Ubuntu 24.04"
    );
    let [_, base, _, line, _] = help.split('`').collect::<Vec<_>>()[..] else { panic!("{help}") };
    assert_eq!(base, "base = \"Ubuntu 24.04\"");
    assert!(line.contains("version = \"1.11.0-0.10.0.debian12\""), "{line}");
    assert!(is_clean(&source.check_line(line, "Debian 12").await));
    assert!(is_clean(&source.check("Ubuntu 24.04").await));
    assert!(is_clean(&source.check("a name without a release").await));
    assert!(only_problem(&source.check("jammy").await).0.contains("jammy/Release does not exist"));
}

#[tokio::test]
async fn missing_files_of_packages_and_container_images_are_problems() {
    let source = Source::sound();
    let other_tag = source.check_line(&source.line().replace("marathon:1", "marathon:2"), "Debian 12").await;
    assert!(only_problem(&other_tag).0.starts_with("Marathon's container image is gone"));
    fs::remove_file(source.folder.path().join(format!("Debian/{PINNED}.deb"))).unwrap();
    for base in ["Debian 12", "a name without a release"] {
        assert!(only_problem(&source.check(base).await).0.contains("no ClusterD 1.11.0-0.9."));
    }
    let url = source.url("gone.deb");
    let sum = "0".repeat(64);
    let address = source.server.address();
    let line = format!(
        "packages.clusterd = {{ package = {{ url = '{url}', sha256 = '{sum}' }}, marathon = '{address}/marathon:1' }}"
    );
    assert!(only_problem(&source.check_line(&line, "Debian 12").await).0.contains("gone.deb does not exist"));
}

#[tokio::test]
async fn answers_that_the_build_machine_may_not_get_are_remarks() {
    let mut large = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    large.write_all(&vec![b'\n'; web::SIZE_LIMIT + 1]).unwrap();
    let source = Source::sound();
    let release = "Debian/dists/bookworm/InRelease";
    let list = "Debian/dists/bookworm/main/binary-amd64/Packages";
    for (path, reply, reason) in [
        ("key.asc", b"<html>Log in to this network</html>".to_vec(), "no OpenPGP key"),
        ("key.asc", vec![b'x'; web::SIZE_LIMIT + 1], "over 16 MiB"),
        ("key.asc", b"HTTP/1.1 302 Found\r\nLocation: /key.asc\r\n\r\n".to_vec(), "too many redirects"),
        (release, b"HTTP/1.1 403 Forbidden\r\n\r\n".to_vec(), "status 403"),
        (release, b"<html>Log in to this network</html>".to_vec(), "no signature"),
        (list, large.finish().unwrap(), "too large"),
        (
            "v2/marathon/manifests/1",
            b"HTTP/1.1 401 No\r\nWWW-Authenticate: Basic\r\n\r\n".to_vec(),
            "wants a login",
        ),
    ] {
        let before = fs::read(source.folder.path().join(path)).unwrap();
        source.write(path, reply);
        let findings =
            source.check_line(&source.line().replace("http://", "http://ada:sesame@"), "Debian 12").await;
        assert!(findings.problems.is_empty(), "{findings:#?}");
        let [remark] = &findings.remarks[..] else { panic!("{findings:#?}") };
        assert!(remark.contains(reason) && !remark.contains("sesame"), "{remark}");
        source.write(path, before);
    }
}

#[tokio::test]
async fn a_key_is_read_behind_a_redirect_and_from_a_local_file() {
    let source = Source::sound();
    source.write("moved", "HTTP/1.1 301 Moved\r\nLocation: key.asc\r\n\r\n");
    for place in [source.url("moved"), source.folder.path().join("key.asc").display().to_string()] {
        let findings =
            source.check_line(&source.line().replace(&source.url("key.asc"), &place), "Debian 12").await;
        assert!(is_clean(&findings), "{findings:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_server_that_never_answers_ends_the_check_with_remarks() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap();
    let began = Instant::now();
    let line = format!(
        "packages.clusterd = {{ mirror = 'http://{address}', key = 'http://{address}/k', marathon = '{address}/m:1' }}"
    );
    let findings = check(&packages(&line), "Debian 12").await;
    assert_eq!((findings.problems.len(), findings.remarks.len()), (0, 3), "{findings:#?}");
    assert_eq!(began.elapsed().as_secs(), 8);
}

#[tokio::test]
async fn a_registry_is_asked_again_with_an_anonymous_token() {
    let folder = tempfile::tempdir().unwrap();
    let server = Server::of(folder.path());
    let url = |path: &str| format!("http://{}/{path}", server.address());
    let challenge = format!("Bearer realm=\"{}\",service=\"hub\",scope=\"m:pull\"", url("token"));
    for (name, contents) in [
        ("token?service=hub&scope=m%3Apull", r#"{"token": "abc"}"#.to_owned()),
        ("there", format!("HTTP/1.1 401 No\r\nWWW-Authenticate: {challenge}\r\n\r\n")),
        ("there for Bearer abc", String::new()),
        ("gone", format!("HTTP/1.1 401 No\r\nWWW-Authenticate: {challenge}\r\n\r\n")),
        ("gone for Bearer abc", "HTTP/1.1 404 No\r\n\r\n".to_owned()),
    ] {
        fs::write(folder.path().join(name), contents).unwrap();
    }
    container_registry::find_manifest(patient(), &url("there")).await.unwrap();
    assert_eq!(
        container_registry::find_manifest(patient(), &url("gone")).await.unwrap_err().cause,
        Cause::Missing
    );
}

#[test]
fn docker_hub_has_another_host_than_its_name() {
    let url = container_registry::manifest_url(&ContainerImage::last_marathon_release());
    assert_eq!(url, "https://registry-1.docker.io/v2/mesosphere/marathon/manifests/v1.11.24");
    let digest = format!("sha256:{}", "0".repeat(64));
    let pinned = packages(&format!("packages.clusterd.marathon = 'example.org:5000/m@{digest}'"));
    let Packages::ClusterD { marathon, .. } = pinned else { panic!("{pinned:?}") };
    assert_eq!(
        container_registry::manifest_url(&marathon),
        format!("https://example.org:5000/v2/m/manifests/{digest}")
    );
}

#[tokio::test]
async fn an_expired_key_fails_validation_and_stops_a_build_before_anything_is_created() {
    let source = Source::made_by("key a ed25519 sign 1y; publish a; debian a $PINNED");
    let cloud = SimulatedCloud::with_hypervisor("KVM").await;
    let mut spec = spec();
    let recipe = recipe().await;
    spec.image.packages = packages(&source.line());
    let machines = FakeMachines { needs_real_machines: true, ..FakeMachines::default() };
    let built = cloud.builder(&machines).build(&spec, &recipe, &options()).await;
    let validated = crate::validate::everything(&cloud.client, &spec, &recipe).await.unwrap().source;
    for error in [built.unwrap_err().to_string(), validated.unwrap_err().to_string()] {
        assert!(error.contains("expired on 2021-09-13") && error.contains("the archive offers"), "{error}");
    }
    assert!(cloud.transport.calls().iter().all(|call| call.starts_with("list")));
}

proptest! {
    #[test]
    fn no_bytes_make_the_reader_of_keys_panic(first in 0x80u8.., rest in prop::collection::vec(0u8..8, 0..40), tail: Vec<u8>) {
        let file = [&[first], &rest[..], &tail[..]].concat();
        let _ = (openpgp::keys(&file), openpgp::issuers(&file));
    }
}
