//! The package sources of a machine: packages to install by name, packages to download, and the checks before
//! a source is used.

use std::collections::BTreeSet;

use mesostack_config::ContainerImage;

use super::{
    BUILD_DIRECTORY,
    packages::{Key, LocalFile, ResolvedPackages, Source},
    quote,
};

/// Script that defines the function `offer_package`.
pub(crate) const EXPIRED_KEY: &str = include_str!("scripts/expired_key.sh");

/// Dependencies that ClusterD's package does not declare, and the program that runs Marathon's container
/// image.
const CLUSTERD_NEEDS: &[&str] =
    &["libsasl2-2", "libsasl2-modules", "libsvn1", "libunwind8", "podman", "zlib1g"];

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
        "haproxy",
        "libzookeeper-java",
        "nftables",
        "prometheus-node-exporter",
        "prometheus-node-exporter-collectors",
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

pub(super) fn cluster_packages(material: &ResolvedPackages) -> Vec<String> {
    let mut words = Vec::new();
    for (at, source) in material.sources.iter().enumerate() {
        match source {
            Source::MarathonImage(_) => {}
            Source::Local(file) => words.push(quote(&uploaded(file))),
            Source::ClusterD { .. } | Source::Url { .. } => words.push(quote(&fetched(at))),
            Source::Apt { install, .. } => words.extend(install.iter().map(|name| quote(name))),
        }
    }
    words
}

/// Script that downloads the pinned version from ClusterD's archive, and removes the archive. Empty for other sources.
pub(super) fn download_clusterd(material: &ResolvedPackages) -> String {
    let scripts = material.sources.iter().enumerate().filter_map(|(at, source)| match source {
        Source::ClusterD { version, .. } => Some(format!(
            "CLUSTERD_VERSION={}\nCLUSTERD_PACKAGE={}\n{}",
            quote(version),
            quote(&fetched(at)),
            include_str!("scripts/clusterd_package.sh")
        )),
        _ => None,
    });
    scripts.collect()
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

pub(super) fn add_sources(material: &ResolvedPackages) -> String {
    let mut text = String::new();
    for (at, source) in material.sources.iter().enumerate() {
        match source {
            Source::ClusterD { archive, key, fingerprint, version } => {
                let (url, file) = match key {
                    Key::Url(url) => (url.as_str(), format!("{BUILD_DIRECTORY}/clusterd.asc")),
                    Key::Local(file) => ("", uploaded(file)),
                };
                let settings = [
                    ("CLUSTERD_ARCHIVE", archive.as_str()),
                    ("CLUSTERD_KEY_URL", url),
                    ("CLUSTERD_KEY_FILE", &file),
                    ("CLUSTERD_KEY", fingerprint),
                    ("CLUSTERD_VERSION", version),
                    ("MARATHON_KEY", &super::marathon_image(material).map(marathon_key).unwrap_or_default()),
                ];
                for (name, value) in settings {
                    text.push_str(&format!("{name}={}\n", quote(value)));
                }
                text.push_str(EXPIRED_KEY);
                text.push_str(include_str!("scripts/clusterd_source.sh"));
            }
            Source::Local(_) | Source::MarathonImage(_) => {}
            Source::Url { url, sha256 } => {
                let url = quote(url);
                let file = quote(&fetched(at));
                let sum = quote(sha256);
                text.push_str(&format!("fetch {url} {file}\nexpect_sum {sum} {file}\n"));
            }
            Source::Apt { source, key, fingerprint, .. } => {
                let name = source_name(at);
                let file = match key {
                    Key::Url(url) => {
                        let file = format!("{BUILD_DIRECTORY}/{name}.key");
                        text.push_str(&format!("fetch {} {}\n", quote(url), quote(&file)));
                        file
                    }
                    Key::Local(file) => uploaded(file),
                };
                let (kind, rest) = source.split_once(char::is_whitespace).unwrap_or(("deb", source));
                let line = format!("{kind} [signed-by=/etc/apt/keyrings/{name}.gpg] {}", rest.trim_start());
                text.push_str(&format!(
                    "trust {name} {} {}\nprintf '%s\\n' {} >/etc/apt/sources.list.d/{name}.list\n",
                    quote(&file),
                    quote(fingerprint),
                    quote(&line),
                ));
            }
        }
    }
    text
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
    format!("{BUILD_DIRECTORY}/{}/{}", &file.sha256[..12], file.name)
}

fn source_name(at: usize) -> String {
    format!("mesostack-source-{at}")
}

fn fetched(at: usize) -> String {
    format!("{BUILD_DIRECTORY}/fetched-{at}.deb")
}
