//! Bases whose sources of packages vanish, and whose support ends.

use std::{fs, process::Command};

use super::{Recipe, SUPPORT, Step, UNNEEDED_SOURCES, circumstances, material, sandbox, script};
use crate::testing::file_server::Server;

/// Publishes the suites of the arguments. The release of the suite `expired` is not valid any more, and `emptied` lacks its list.
const PUBLISH: &str = r#"
for suite; do
    list=main/binary-$(dpkg --print-architecture)/Packages
    install -D /dev/stdin dists/$suite/$list <<<$'Package: base-files\nVersion: 1\nArchitecture: all\nFilename: a.deb\nSize: 1'
    (cd dists/$suite && printf 'Suite: %s\nDate: Wed, 01 Jan 2020 00:00:00 UTC\nSHA256:\n %.64s %s %s\n' $suite "$(sha256sum $list)" $(stat -c %s $list) $list >Release)
done
echo 'Valid-Until: Thu, 02 Jan 2020 00:00:00 UTC' >>dists/expired/Release
rm -r dists/emptied/main
"#;

/// Sources in the form of Debian's cloud images, and in the older form.
const SOURCES: &str = r#"
cd /etc/apt
echo http://ADDRESS >mirrors.list
paragraph() { printf 'Types: deb\nURIs: %s\nSuites: %s\nComponents: main\nTrusted: yes\n\n' $1 "${*:2}" >>sources.list.d/base.sources; }
paragraph mirror+file:///etc/apt/mirrors.list one one-updates one-backports emptied
paragraph http://ADDRESS/provider one
paragraph http://ADDRESS one-security
printf 'deb [trusted=yes] %s\n' 'http://ADDRESS expired main' 'http://ada:sesame@ADDRESS/flat ./' 'http://ADDRESS/broken/ stable main' >sources.list
"#;

#[test]
#[ignore = "needs root on Debian or Ubuntu"]
fn only_the_loss_of_the_distribution_or_its_security_updates_fails_a_build_and_the_metrics() {
    let mut steps = Recipe::new(&material(Vec::new()), &[]).steps(&circumstances());
    steps.truncate(2);
    steps[1].script.insert_str(0, "sleep() { command sleep 0.1; }\n");
    let both_are_left = "apt-get -q update && [ $(apt-cache madison base-files | wc -l) = 2 ]";
    steps.push(Step { name: "update", kind: "update", script: both_are_left.to_owned() });
    for (suites, works) in
        [(&["one", "one-security"][..], true), (&["one"], false), (&["one-security"], false)]
    {
        let folder = tempfile::tempdir().unwrap();
        let published = Command::new("bash")
            .args(["-ec", PUBLISH, "publish", "expired", "emptied"])
            .args(suites)
            .current_dir(&folder)
            .status();
        assert!(published.unwrap().success());
        fs::create_dir_all(folder.path().join("broken/dists/stable")).unwrap();
        fs::write(
            folder.path().join("broken/dists/stable/InRelease"),
            "HTTP/1.1 503 Away\r\nContent-Length: 0\r\n\r\n",
        )
        .unwrap();
        let server = Server::of(folder.path());
        let sources = SOURCES.replace("ADDRESS", &server.address().to_string());
        let built = sandbox::run(&sources, &steps);
        assert_eq!(built.is_ok(), works, "{suites:?}: {built:?}");
        assert!(works || format!("{built:?}").contains("the end of its support"), "{built:?}");
        let metrics = format!(
            "{sources}echo 'Acquire::Retries 0;' >apt.conf; set +e -- --refresh; waiting_updates() {{ :; }}\n{UNNEEDED_SOURCES}{}",
            include_str!("../scripts/update-metrics.sh")
        );
        let said = sandbox::run(&metrics, &[]).unwrap();
        assert_eq!(!said.contains("lists_timestamp_seconds 0"), works, "{suites:?}");
    }
}

#[test]
#[ignore = "needs root on Debian or Ubuntu"]
fn a_build_warns_from_half_a_year_before_the_end_of_free_security_updates() {
    let debian = "eol,eol-lts,eol-elts";
    for (columns, days, warning) in [
        (debian, "-99 190 999", ""),
        (debian, "-99 170 999", "the support of Debian 12 ends on 2"),
        (debian, "-99 -1 999", "the support of Debian 12 ended on 2"),
        (debian, "", ""),
        ("eol,eol-server,eol-esm", "9 9 999", " ends on "),
    ] {
        let setting = format!(
            "echo 'NAME=\"Debian GNU/Linux\"' >>/etc/os-release; row=12,Bookworm,bookworm
             for days in {days}; do row+=$(date -u -d \"$days days\" +,%F); done
             printf '%s\\n' version,codename,series,{columns} $row | install -D /dev/stdin /usr/share/distro-info/debian.csv"
        );
        let script = script(&[], &["exec 2>&1", SUPPORT, include_str!("../scripts/release.sh")]);
        let said = sandbox::run(&setting, &[Step { name: "release", kind: "release", script }]).unwrap();
        assert!(said.contains(warning) && said.is_empty() == warning.is_empty(), "{days}: {said}");
    }
}

#[test]
fn updates_that_are_away_for_a_moment_are_needed_beside_a_vanished_source() {
    for (status, is_unneeded) in [("503  Away", false), ("404  Not Found", true)] {
        let said = format!(
            "Hit:1 http://a one InRelease\nErr:2 http://a one-updates InRelease\n  {status}\n\
             E: The repository 'http://a one-backports Release' does not have a Release file."
        );
        let script = format!(
            "apt-cache() {{ echo 'base-files | 1 | http://a one/main amd64 Packages'; }}\n\
             {UNNEEDED_SOURCES}lacks_only_unneeded_lists \"$0\""
        );
        assert_eq!(
            Command::new("bash").args(["-c", &script, &said]).status().unwrap().success(),
            is_unneeded
        );
    }
}
