//! The packages of `scripts/package.sh`, made from the programs of this build.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;
use tempfile::TempDir;

use super::zone::free_port;

/// Files that both packages have, below the folder that they are installed to.
const FILES: &[&str] = &[
    "bin/mesostack",
    "bin/mesostack-standin",
    "share/bash-completion/completions/mesostack",
    "share/doc/mesostack/LICENSE-APACHE",
    "share/doc/mesostack/README.md",
    "share/doc/mesostack/THIRD-PARTY-LICENSES",
    "share/doc/mesostack/docs/start/install.md",
    "share/doc/mesostack/examples/mesostack.toml",
    "share/doc/mesostack/mesostack.cdx.json",
    "share/fish/vendor_completions.d/mesostack.fish",
    "share/man/man1/mesostack-image-build.1.gz",
    "share/man/man1/mesostack.1.gz",
    "share/mesostack/definitions.schema.json",
    "share/mesostack/mesostack-toml.schema.json",
];

/// Runs a tool, which must succeed. Returns its standard output.
fn tool(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Packs the programs of this build. Returns the paths of the packages.
fn make_packages(out: &Path) -> Vec<PathBuf> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/package.sh");
    let programs = Path::new(env!("CARGO_BIN_EXE_mesostack")).parent().unwrap();
    let mut command = Command::new(script);
    command.arg("--programs").arg(programs).arg("--out").arg(out);
    // Compression would take most of the time.
    command.env("DPKG_DEB_COMPRESSOR_TYPE", "none").env("GZIP", "-1").env("CARGO_NET_OFFLINE", "true");
    tool(&mut command).lines().map(PathBuf::from).collect()
}

/// Runs the installed programs without the user's environment and without the sources.
fn demo_in_an_empty_folder(programs: &Path) {
    let empty = TempDir::new().unwrap();
    let run_program = |name: &str, arguments: &[&str]| {
        let mut command = Command::new(programs.join(name));
        tool(command.args(arguments).current_dir(empty.path()).env_clear().env("HOME", empty.path()))
    };
    let (zone, port) = (format!("test-package-{}", std::process::id()), free_port().to_string());
    let said = run_program("mesostack", &["demo", "--simulator", "--zone", &zone, "--port", &port]);
    run_program("mesostack", &["demo", "--down", "--zone", &zone]);
    assert!(said.contains("The cluster exists in a simulated zone"), "{said}");
    assert!(said.contains(&format!("demo --down --zone {zone}\n")), "{said}");
    assert!(run_program("mesostack-standin", &["packages", "--out", "."]).contains("mesos_1."));
}

#[test]
fn packages_are_complete_and_work_in_an_empty_folder() {
    let folder = TempDir::new().unwrap();
    let packages = make_packages(folder.path());
    let installed = folder.path().join("usr");
    std::fs::create_dir(&installed).unwrap();
    tool(
        Command::new("tar")
            .arg("-xzf")
            .arg(&packages[0])
            .args(["--strip-components=1", "-C"])
            .arg(&installed),
    );
    for file in FILES.iter().chain(&["share/zsh/site-functions/_mesostack"]) {
        assert!(installed.join(file).metadata().is_ok_and(|found| found.len() > 0), "{file}");
    }

    let document = std::fs::read(installed.join("share/doc/mesostack/mesostack.cdx.json")).unwrap();
    let document: Value = serde_json::from_slice(&document).unwrap();
    let components = document["components"].as_array().unwrap();
    let tokio = components.iter().find(|component| component["name"] == "tokio").unwrap();
    assert_eq!(tokio["licenses"][0]["expression"], "MIT");
    let licences =
        std::fs::read_to_string(installed.join("share/doc/mesostack/THIRD-PARTY-LICENSES")).unwrap();
    assert!(licences.contains("Copyright (c) Tokio Contributors"));

    demo_in_an_empty_folder(&installed.join("bin"));

    let debian = packages.get(1).expect("a Debian package, which needs dpkg-deb");
    let contents = tool(Command::new("dpkg-deb").arg("--contents").arg(debian));
    let contents: BTreeSet<_> = contents.lines().filter_map(|line| line.split(" ./usr/").nth(1)).collect();
    for file in
        FILES.iter().chain(&["share/zsh/vendor-completions/_mesostack", "share/doc/mesostack/copyright"])
    {
        assert!(contents.contains(file), "{file}");
    }
    let recommended = tool(Command::new("dpkg-deb").arg("--field").arg(debian).arg("Recommends"));
    assert!(recommended.contains("mmdebstrap, "), "{recommended}");
}
