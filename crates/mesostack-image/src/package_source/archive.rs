//! Reads what ClusterD's apt archive offers for one base.

use std::io::Read as _;

use flate2::read::GzDecoder;
use jiff::Timestamp;
use mesostack_config::Archive;

use super::{
    openpgp::{self, KeyId},
    web::{Cause, Failure, SIZE_LIMIT, Web},
};
use crate::{Error, Release};

/// The part of the archive for one base.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Suite {
    pub(crate) base: &'static str,
    pub(super) release: Release,
    pub(crate) folder: &'static str,
    pub(crate) name: &'static str,
}

/// The suites that `recipe/scripts/clusterd_source.sh` chooses from.
pub(super) const SUITES: [Suite; 3] = [
    Suite { base: "Debian 12", release: Release::Debian(Some(12)), folder: "Debian", name: "bookworm" },
    Suite {
        base: "Ubuntu 22.04",
        release: Release::Ubuntu(Some(2204)),
        folder: "Ubuntu/jammy",
        name: "jammy",
    },
    Suite {
        base: "Ubuntu 24.04",
        release: Release::Ubuntu(Some(2404)),
        folder: "Ubuntu/noble",
        name: "noble",
    },
];

/// The contents of a suite.
#[derive(Clone, Debug)]
pub(super) struct Offer {
    /// The keys that signed the release.
    pub(super) issuers: Vec<KeyId>,
    pub(super) valid_until: Option<Timestamp>,
    /// ClusterD's packages, the newest last. The wanted version is left out if its file is gone.
    pub(super) packages: Vec<Package>,
}

#[derive(Clone, Debug)]
pub(super) struct Package {
    pub(super) version: String,
    pub(super) url: String,
}

impl Suite {
    /// Finds the suite of the release in a template's name.
    pub(crate) fn of_base(base: &str) -> Result<Self, Error> {
        SUITES.into_iter().find(|suite| Release::of(base) == Some(suite.release)).ok_or_else(|| {
            let bases = SUITES.map(|suite| format!("{:?}", suite.base)).join(", ");
            Error::Download { reason: format!("the name {base:?} tells no release for which ClusterD has packages. Give --download, and --base with one of {bases}") }
        })
    }

    /// Downloads the release and its lists of packages.
    pub(super) async fn read(self, web: Web, archive: &Archive) -> Result<Offer, Failure> {
        let root = format!("{}/{}", archive.base_url, self.folder);
        let folder = format!("{root}/dists/{}", self.name);
        let (release, signature) = match web.get(&format!("{folder}/InRelease")).await {
            Ok(signed) => (signed.clone(), signed),
            Err(failure) if failure.cause != Cause::Missing => return Err(failure),
            Err(_) => (
                web.get(&format!("{folder}/Release")).await?,
                web.get(&format!("{folder}/Release.gpg")).await?,
            ),
        };
        let unreadable =
            |what| Failure::other(&folder, format!("the release has no {what} that mesostack can read"));
        let issuers = openpgp::issuers(&signature).ok_or_else(|| unreadable("signature"))?;
        let release = String::from_utf8_lossy(&release);
        let mut packages = Vec::new();
        let mut has_list = false;
        for list in lists(&release) {
            let url = format!("{folder}/{list}");
            let file = match web.get(&url).await {
                // A mirror can leave architectures out.
                Err(failure) if failure.cause == Cause::Missing => continue,
                file => file?,
            };
            has_list = true;
            let text =
                unpack(file).ok_or_else(|| Failure::other(&url, "the list is damaged or too large"))?;
            for package in self::packages(&text, &root, &archive.version) {
                let is_gone = package.version.starts_with(&archive.version)
                    && web.head(&package.url, &[]).await.is_err_and(|it| it.cause == Cause::Missing);
                if !is_gone {
                    packages.push(package);
                }
            }
        }
        if !has_list {
            return Err(unreadable("list of packages"));
        }
        packages.sort_by_cached_key(|package| (numbers(&package.version), package.version.clone()));
        packages.dedup_by(|one, other| one.version == other.version);
        let valid_until = field(&release, "Valid-Until")
            .and_then(|date| jiff::fmt::rfc2822::parse(&date.replace("UTC", "GMT")).ok());
        Ok(Offer { issuers, valid_until: valid_until.map(|date| date.timestamp()), packages })
    }
}

/// Returns one list of packages for each architecture that a base can have.
fn lists(release: &str) -> Vec<String> {
    let is_named = |path: &String| release.split_whitespace().any(|word| word == path);
    let list = |machine| ["Packages.gz", "Packages"].map(|name| format!("main/binary-{machine}/{name}"));
    ["amd64", "arm64"].into_iter().filter_map(|machine| list(machine).into_iter().find(is_named)).collect()
}

fn unpack(file: Vec<u8>) -> Option<String> {
    let mut text = Vec::new();
    if file.starts_with(&[0x1f, 0x8b]) {
        GzDecoder::new(&file[..]).take(SIZE_LIMIT as u64 + 1).read_to_end(&mut text).ok()?;
    } else {
        text = file;
    }
    (text.len() <= SIZE_LIMIT).then(|| String::from_utf8_lossy(&text).into_owned())
}

/// Lists ClusterD's packages that have the `wanted` version, or that a message may advise.
fn packages(list: &str, root: &str, wanted: &str) -> Vec<Package> {
    // The texts get into messages, and into lines for the file.
    let is_plain = |text: &&str| text.chars().all(|c| c.is_ascii_alphanumeric() || "+-.:~_/%".contains(c));
    let entries = list.split("\n\n").filter(|entry| field(entry, "Package") == Some("aventer-mesos"));
    let package = |entry| {
        let version = field(entry, "Version").filter(is_plain)?;
        let file = field(entry, "Filename").filter(is_plain)?;
        // Such a package has its own /usr/bin/protoc too, so dpkg refuses to install it.
        if field(entry, "Depends").is_some_and(|names| names.contains("protobuf-compiler"))
            && !version.starts_with(wanted)
        {
            return None;
        }
        Some(Package { version: version.to_owned(), url: format!("{root}/{file}") })
    };
    entries.filter_map(package).collect()
}

fn field<'a>(entry: &'a str, name: &str) -> Option<&'a str> {
    entry.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).map(str::trim)
}

fn numbers(version: &str) -> Vec<u64> {
    version.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse().ok()).collect()
}
