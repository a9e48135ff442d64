//! The contents of the packages. They have no scripts, so their installation neither starts nor enables anything.

use super::archive::{Content, Installed, deb};
use crate::notice::{MARATHON_VERSION, MESOS_VERSION};
use crate::start;

/// The path of the installed program.
const PROGRAM: &str = "/usr/lib/mesostack-standin/mesostack-standin";

/// The files of the web interface, with their paths below `/usr/share/mesos/webui`, as in the real package.
const WEB_INTERFACE: [(&str, &str); 2] = [
    ("index.html", include_str!("../../webui/index.html")),
    ("app/controllers.js", include_str!("../../webui/app/controllers.js")),
];

/// A finished package.
#[derive(Debug)]
pub(super) struct Package {
    pub(super) file_name: String,
    pub(super) bytes: Vec<u8>,
}

/// Debian's name for this program's architecture.
fn architecture() -> &'static str {
    match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        "x86" => "i386",
        "arm" => "armhf",
        "powerpc64" => "ppc64el",
        other => other,
    }
}

/// Makes the package `mesos` with the program's bytes. `start` is the setting of the daemons' start-up times.
pub(super) fn mesos(program: &[u8], start: Option<&str>) -> std::io::Result<Package> {
    let link = |path: &str| Installed { path: path.into(), content: Content::Link(PROGRAM.into()) };
    let mut installed = vec![
        Installed { path: PROGRAM.into(), content: Content::File { mode: 0o755, content: program } },
        link("/usr/bin/mesos-master"),
        link("/usr/bin/mesos-agent"),
        link("/usr/bin/mesos-log"),
    ];
    installed.extend(WEB_INTERFACE.map(|(name, content)| Installed {
        path: format!("/usr/share/mesos/webui/{name}"),
        content: Content::File { mode: 0o644, content: content.as_bytes() },
    }));
    installed.extend(start.map(|start| Installed {
        path: start::FILE.into(),
        content: Content::File { mode: 0o644, content: start.as_bytes() },
    }));
    let relations = "Conflicts: aventer-mesos\n";
    package("mesos", MESOS_VERSION, relations, "mesos-master and mesos-agent", &installed)
}

/// Makes the package `marathon`. It depends on Java, which only the real Marathon needs, so that images have the same
/// packages.
pub(super) fn marathon() -> std::io::Result<Package> {
    let installed = [Installed { path: "/usr/bin/marathon".into(), content: Content::Link(PROGRAM.into()) }];
    let relations = format!(
        "Depends: mesos (= {MESOS_VERSION}+standin), default-jre-headless | java8-runtime-headless\n"
    );
    package("marathon", MARATHON_VERSION, &relations, "Marathon", &installed)
}

fn package(
    name: &str,
    version: &str,
    relations: &str,
    stands_for: &str,
    installed: &[Installed<'_>],
) -> std::io::Result<Package> {
    let size: usize = installed
        .iter()
        .map(|entry| match entry.content {
            Content::File { content, .. } => content.len().div_ceil(1024),
            Content::Link(_) => 1,
        })
        .sum();
    let architecture = architecture();
    let control = format!(
        "Package: {name}\nVersion: {version}+standin\nArchitecture: {architecture}\n\
         Maintainer: mesostack <mesostack@localhost>\nInstalled-Size: {size}\n{relations}\
         Section: net\nPriority: optional\n\
         Description: stand-in for {stands_for}, for rehearsals\n \
         Not the real {stands_for}, but\n \
         mesostack's stand-in: the same paths, flags, ports and endpoints, with a\n \
         real election through ZooKeeper. It runs commands, but no containers.\n"
    );
    Ok(Package {
        file_name: format!("{name}_{version}+standin_{architecture}.deb"),
        bytes: deb(&control, installed)?,
    })
}
