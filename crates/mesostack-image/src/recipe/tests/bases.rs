//! The supported base templates: checks that the image works with the content of their ZooKeeper packages.

use std::process::Command;

use mesostack_node as node;

/// A distribution's package of ZooKeeper.
struct Base {
    name: &'static str,
    zookeeper: &'static str,
    /// Classes that print ZooKeeper's version.
    version_classes: &'static [&'static str],
    /// Jars in /usr/share/java that ZooKeeper needs and that its own jar does not name.
    unnamed_jars: &'static [&'static str],
}

const OLD: &[&str] = &["org.apache.zookeeper.Version"];
const NEW: &[&str] = &["org.apache.zookeeper.Version", "org.apache.zookeeper.version.VersionInfoMain"];

const BASES: [Base; 4] = [
    Base { name: "Debian 12", zookeeper: "3.8.0", version_classes: NEW, unnamed_jars: &[] },
    Base { name: "Debian 13", zookeeper: "3.9.3", version_classes: NEW, unnamed_jars: &[] },
    Base {
        name: "Ubuntu 22.04",
        zookeeper: "3.4.13",
        version_classes: OLD,
        // Also log4j-1.2.jar, unless ZooKeeper is configured not to register its loggers.
        unnamed_jars: &["slf4j-api.jar"],
    },
    Base { name: "Ubuntu 24.04", zookeeper: "3.9.1", version_classes: NEW, unnamed_jars: &[] },
];

#[test]
fn zookeeper_starts_with_the_classes_that_each_base_has() {
    let units = node::units(&mesostack_config::Packages::StandIn);
    let unit = units.iter().find(|unit| unit.path.ends_with("/zookeeper.service")).unwrap();
    for base in &BASES {
        for jar in base.unnamed_jars.iter().chain(&["zookeeper.jar", "slf4j-simple.jar"]) {
            let path = format!(":/usr/share/java/{jar}");
            assert!(unit.contents.contains(&path), "{} ({}) needs {jar}", base.name, base.zookeeper);
        }
    }
    assert!(unit.contents.contains("-Dzookeeper.jmx.log4j.disable=true"));
}

#[test]
fn zookeeper_is_asked_its_version_by_a_class_that_each_base_has() {
    let check = include_str!("../scripts/check.sh");
    let asked = check.split_whitespace().find(|word| word.starts_with("org.apache.zookeeper.")).unwrap();
    for base in &BASES {
        assert!(base.version_classes.contains(&asked), "{} ({}) has no {asked}", base.name, base.zookeeper);
    }
}

/// Line for this base in the list of package sources, or the error message.
fn clusterd_source(id: &str, codename: &str) -> Result<String, String> {
    let directory = tempfile::tempdir().unwrap();
    let release = directory.path().join("os-release");
    std::fs::write(&release, format!("ID={id}\nVERSION_CODENAME={codename}\n")).unwrap();
    let lists = directory.path().display().to_string();
    let body = include_str!("../scripts/clusterd_source.sh")
        .replace("/etc/os-release", &release.display().to_string())
        .replace("/etc/apt/sources.list.d", &lists);
    let archive = mesostack_config::Archive::default();
    let variables = [
        ("CLUSTERD_ARCHIVE", archive.base_url.as_str()),
        ("CLUSTERD_KEY_URL", &archive.key),
        ("CLUSTERD_KEY_FILE", "/nowhere"),
        ("CLUSTERD_KEY", &archive.fingerprint),
    ];
    let script = super::script(&variables, &["fetch() { :; }\ntrust() { :; }\n", &body]);
    let output = Command::new("bash").args(["--noprofile", "--norc", "-c", &script]).output().unwrap();
    if output.status.success() {
        Ok(std::fs::read_to_string(directory.path().join("clusterd.list")).unwrap())
    } else {
        Err(String::from_utf8(output.stderr).unwrap())
    }
}

#[test]
fn clusterd_is_taken_from_the_archive_of_the_base() {
    for (id, codename, archive) in [
        ("debian", "bookworm", "http://rpm.aventer.biz/Debian/ bookworm main"),
        ("ubuntu", "jammy", "http://rpm.aventer.biz/Ubuntu/jammy jammy main"),
        ("ubuntu", "noble", "http://rpm.aventer.biz/Ubuntu/noble noble main"),
    ] {
        let line = clusterd_source(id, codename).unwrap();
        assert_eq!(line, format!("deb [signed-by=/etc/apt/keyrings/clusterd.gpg] {archive}\n"));
    }
    let refused = clusterd_source("debian", "trixie").unwrap_err();
    assert!(refused.contains("none for debian trixie") && refused.contains("debs"), "{refused}");
}
