//! The package sources of a machine: packages to install by name, packages to download, and the checks before
//! a source is used.

use std::collections::BTreeSet;

use mesostack_config::ContainerImage;
use mesostack_node::Script;

use super::{
    BUILD_DIRECTORY,
    packages::{Key, LocalFile, ResolvedPackages, Source},
    quote,
};

/// Script that defines the functions `trust`, `fetch` and `expect_sum`.
pub(super) const TRUST: &str = include_str!("scripts/trust.sh");
/// Script that defines the functions `signed_packages` and `offer_package`.
pub(crate) const EXPIRED_KEY: &str = include_str!("scripts/expired_key.sh");

/// Dependencies that ClusterD's package does not declare, and the programs that pull and run Marathon's container
/// image.
const CLUSTERD_NEEDS: &[&str] =
    &["libsasl2-2", "libsasl2-modules", "libsvn1", "libunwind8", "podman", "skopeo", "zlib1g"];

/// Packages of the distribution that every image needs. Mesos calls curl for health checks and images, and the
/// programs for archives that tasks fetch. WireGuard is there so that `security.encryption` needs no other image.
/// ZooKeeper's server is in `libzookeeper-java`: the package `zookeeper` adds a graphical tool, and with it 500 MB of libraries for
/// desktops. The node exporter is the only daemon that its own package starts on every node.
pub(super) fn base_packages(material: &ResolvedPackages) -> BTreeSet<String> {
    let mut names: BTreeSet<&str> = [
        "bzip2",
        "ca-certificates",
        "curl",
        "default-jre-headless",
        "distro-info-data",
        "haproxy",
        "libzookeeper-java",
        "nftables",
        "prometheus-node-exporter",
        "prometheus-node-exporter-collectors",
        "tzdata",
        "unzip",
        "wireguard-go",
        "wireguard-tools",
        "xz-utils",
    ]
    .into_iter()
    .collect();
    for source in &material.sources {
        match source {
            Source::MarathonImage(_) => names.extend(CLUSTERD_NEEDS),
            Source::ClusterD { .. } | Source::Apt { .. } => names.extend(["gnupg"]),
            Source::Local(_) | Source::Url { .. } => {}
        }
    }
    names.into_iter().map(quote).collect()
}

/// Returns the script that keeps the packages from files and archives, and installs all kept packages.
pub(super) fn install_packages(material: &ResolvedPackages) -> String {
    let mut files = String::new();
    let mut archives = String::new();
    let names = material.sources.iter().flat_map(|source| match source {
        Source::Apt { install, .. } => install.as_slice(),
        _ => &[],
    });
    let names = names.map(|name| format!(" {}", quote(name))).collect::<String>();
    for (at, source) in material.sources.iter().enumerate() {
        let key = &source.key().to_string();
        match source {
            Source::Local(file) => files += &unless_kept(source, &keep_file(key, file, BUILD_DIRECTORY)),
            Source::ClusterD { version, .. } => {
                let script =
                    Script::default().variables(&[("CLUSTERD_VERSION", version), ("CLUSTERD_SOURCE", key)]);
                archives += &unless_kept(
                    source,
                    &script.text(include_str!("scripts/clusterd_package.sh")).into_text(),
                );
            }
            Source::Apt { .. } => {
                let list = format!("/etc/apt/sources.list.d/{}.list", source_name(at));
                archives += &unless_kept(source, &format!("keep_from_archive {key} {list}{names}\n"));
            }
            Source::Url { .. } | Source::MarathonImage(_) => {}
        }
    }
    format!("{files}{archives}install_kept{names}\n")
}

/// Returns the script that pulls Marathon's container image. A folder has that image already.
pub(super) fn pull_marathon(material: &ResolvedPackages) -> String {
    let pull = |source: &Source| match source {
        Source::MarathonImage(image) if material.given.is_none() => {
            Some(unless_kept(source, &format!("pull {} {}\n", source.key(), quote(&image.to_string()))))
        }
        _ => None,
    };
    material.sources.iter().filter_map(pull).collect()
}

fn unless_kept(source: &Source, commands: &str) -> String {
    format!("if ! is_kept {}; then\n{commands}fi\n", source.key())
}

pub(super) fn keep_file(key: &str, file: &LocalFile, folder: &str) -> String {
    Script::default().command(["keep", key, &uploaded_to(folder, file), &file.name]).into_text()
}

pub(super) fn keep_url(key: &str, url: &str, sha256: &str, path: &str) -> String {
    // The query of an address can have a token.
    let name = url
        .split(['?', '#'])
        .next()
        .and_then(|path| path.rsplit('/').next())
        .filter(|name| name.ends_with(".deb"));
    let script = Script::default().command(["fetch", url, path]).command(["expect_sum", sha256, path]);
    script.command(["keep", key, path, name.unwrap_or("package.deb")]).into_text()
}

pub(super) fn install<'a>(words: impl IntoIterator<Item = &'a String>) -> String {
    let words: Vec<&str> = words.into_iter().map(String::as_str).collect();
    format!("apt-get -q install -- {} || fail \"packages could not be installed\"\n", words.join(" "))
}

/// Names of the added files in `sources.list.d`, without their extension.
pub(super) fn added_lists(material: &ResolvedPackages) -> String {
    let names = material.sources.iter().enumerate().filter_map(|(at, source)| match source {
        Source::ClusterD { .. } => Some("clusterd".to_owned()),
        Source::Apt { .. } => Some(source_name(at)),
        Source::Local(_) | Source::Url { .. } | Source::MarathonImage(_) => None,
    });
    names.collect::<Vec<_>>().join(" ")
}

/// Returns the script that downloads single packages and adds archives, for the sources whose files have not arrived.
pub(super) fn add_sources(material: &ResolvedPackages) -> String {
    let add = |(at, source): (usize, &Source)| {
        let commands = match source {
            Source::ClusterD { .. } => {
                clusterd_variables(material, BUILD_DIRECTORY)
                    + EXPIRED_KEY
                    + include_str!("scripts/clusterd_source.sh")
            }
            Source::Url { url, sha256 } => keep_url(&source.key().to_string(), url, sha256, &fetched(at)),
            _ => add_archive(at, source)?,
        };
        Some(unless_kept(source, &commands))
    };
    material.sources.iter().enumerate().filter_map(add).collect()
}

/// Returns the script that adds the user's archives after their kept packages are installed.
pub(super) fn add_sources_again(material: &ResolvedPackages) -> String {
    let add = |(at, source)| {
        Some(format!("add() {{\n{}}}\nadd_if_possible {} add\n", add_archive(at, source)?, source_name(at)))
    };
    material.sources.iter().enumerate().filter_map(add).collect()
}

/// Returns the assignments that describe ClusterD's archive. Local files are in `folder`.
pub(super) fn clusterd_variables(material: &ResolvedPackages, folder: &str) -> String {
    let Some(Source::ClusterD { archive, key, fingerprint, version }) = material.sources.first() else {
        return String::new();
    };
    let (url, file) = match key {
        Key::Url(url) => (url.as_str(), format!("{folder}/clusterd.asc")),
        Key::Local(file) => ("", uploaded_to(folder, file)),
    };
    let variables = [
        ("CLUSTERD_ARCHIVE", archive.as_str()),
        ("CLUSTERD_KEY_URL", url),
        ("CLUSTERD_KEY_FILE", &file),
        ("CLUSTERD_KEY", fingerprint),
        ("CLUSTERD_VERSION", version),
        ("MARATHON_KEY", &super::marathon_image(material).map(marathon_key).unwrap_or_default()),
    ];
    Script::default().variables(&variables).into_text()
}

/// Returns the commands that add an archive of the user, or `None` for another kind of source.
fn add_archive(at: usize, source: &Source) -> Option<String> {
    let Source::Apt { source, key, fingerprint, .. } = source else { return None };
    let name = source_name(at);
    let mut script = Script::default();
    let file = match key {
        Key::Url(url) => {
            let file = format!("{BUILD_DIRECTORY}/{name}.key");
            script = script.command(["fetch", url, &file]);
            file
        }
        Key::Local(file) => uploaded(file),
    };
    let (kind, rest) = source.split_once(char::is_whitespace).unwrap_or(("deb", source));
    let line = quote(&format!("{kind} [signed-by=/etc/apt/keyrings/{name}.gpg] {}", rest.trim_start()));
    let write = format!("printf '%s\\n' {line} >/etc/apt/sources.list.d/{name}.list\n");
    Some(script.command(["trust", &name, &file, fingerprint]).text(&write).into_text())
}

/// Returns the last key of a suggested `packages.clusterd`, with its comma. The default image needs no key.
pub(crate) fn marathon_key(image: &ContainerImage) -> String {
    if *image == ContainerImage::last_marathon_release() {
        String::new()
    } else {
        format!(", marathon = \"{image}\"")
    }
}

/// Path of an uploaded file on the build machine. The checksum distinguishes files of the same name.
pub(super) fn uploaded(file: &LocalFile) -> String {
    uploaded_to(BUILD_DIRECTORY, file)
}

pub(super) fn uploaded_to(folder: &str, file: &LocalFile) -> String {
    format!("{folder}/{}/{}", &file.sha256[..12], file.name)
}

fn source_name(at: usize) -> String {
    format!("mesostack-source-{at}")
}

fn fetched(at: usize) -> String {
    format!("{BUILD_DIRECTORY}/fetched-{at}.deb")
}
