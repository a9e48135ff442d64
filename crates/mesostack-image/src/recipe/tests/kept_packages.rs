//! The real scripts on kept packages, with a local archive.

use std::{fs, path::Path};

use mesostack_config::Spec;

use super::{
    Recipe, Step, circumstances,
    clusterd::{Archive, DAEMONS},
    sandbox,
};
use crate::{
    download::{Platform, download},
    kept::{ARRIVED, IN_IMAGE},
};

fn spec(packages: &str) -> Spec {
    let text = format!("cloud.zone = 'z'\naccess.allow = ['192.0.2.1']\n{packages}");
    Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap().0
}

/// Installs Mesos twice. The second time, no server answers, and the first time's files arrive after the script `change`.
async fn install_again(packages: &str, change: &str) -> Result<String, String> {
    let mut steps = Recipe::of_spec(&spec(packages), None).await.unwrap().steps(&circumstances());
    steps.truncate(steps.iter().position(|step| step.kind == "find_the_daemons").unwrap() + 1);
    steps.retain(|step| !step.name.contains("ZooKeeper") && !step.name.contains("pull"));
    let step = |script| vec![Step { name: "between", kind: "between", script }];
    let between = step(format!(
        "set -e; dpkg --purge aventer-mesos; rm -f /etc/apt/sources.list.d/*; ln -sf /bin/false /usr/local/bin/curl
         cp -r {IN_IMAGE} /first; mv {IN_IMAGE} {ARRIVED}; cd {ARRIVED}; {change}"
    ));
    sandbox::run("", &[steps.clone(), between, steps, step(format!("diff -r /first {IN_IMAGE}"))].concat())
}

fn clusterd(archive: &Archive) -> String {
    format!(
        "[image.packages.clusterd]\nmarathon = '{}/marathon:1'\n{}",
        archive.server.address(),
        archive.settings()
    )
}

#[tokio::test]
#[ignore = "needs root on Debian or Ubuntu"]
async fn each_kind_of_source_is_needed_only_once() {
    let archive = Archive::new("never", &DAEMONS);
    let root = format!("http://{}", archive.server.address());
    let url = format!("url = '{root}/Debian/mesos.deb', sha256 = '{}'", archive.checksum());
    let fingerprint = &archive.fingerprint;
    let apt = format!(
        "apt = 'deb {root}/Debian bookworm main', key = '{root}/key.asc', fingerprint = '{fingerprint}', install = ['aventer-mesos=1.11.0-0.9.0.debian12']"
    );
    let own = |keys| format!("image.packages.clusterd.package = {{ {keys} }}");
    for packages in [clusterd(&archive), own(url), own(apt)] {
        install_again(&packages, "").await.unwrap_or_else(|error| panic!("{packages}: {error}"));
    }
}

#[tokio::test]
#[ignore = "needs root on Debian or Ubuntu"]
async fn a_changed_package_and_that_of_another_release_are_not_installed() {
    let archive = Archive::new("never", &DAEMONS);
    for (change, reason) in [
        ("echo >>$(ls *.deb)", "differ from their checksums"),
        ("echo VERSION_ID=13 >>/etc/os-release", "so the build downloads the package for this base"),
    ] {
        let said = install_again(&clusterd(&archive), change).await.unwrap_err();
        assert!(said.contains(reason), "{said}");
    }
}

/// The part `kept_packages` of tests/real downloads from a real registry.
#[tokio::test]
#[ignore = "needs root on Debian or Ubuntu"]
async fn this_computer_downloads_only_a_package_with_its_checksum() {
    let archive = Archive::new("never", &DAEMONS);
    let url = format!("http://{}/Debian/mesos.deb", archive.server.address());
    let parent = tempfile::tempdir().unwrap();
    let get = async |sum: &str| {
        let spec = spec(&format!("image.packages.debs = [{{ url = '{url}', sha256 = '{sum}' }}]"));
        download(&spec, Platform { base: "any", architecture: "amd64" }, &parent.path().join("it's: new"))
            .await
    };
    let said = get(&"0".repeat(64)).await.unwrap_err().to_string();
    assert!(said.contains("does not have the SHA-256"), "{said}");
    assert_eq!(fs::read_dir(parent.path()).unwrap().count(), 0);
    assert_eq!(get(&archive.checksum()).await.unwrap().files["mesos.deb"], archive.checksum());
}
