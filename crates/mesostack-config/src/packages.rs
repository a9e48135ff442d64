//! The key `image.packages`: where Mesos and Marathon come from.
//!
//! Downloads are pinned by a SHA-256 or by the fingerprint of a signing key, so their contents cannot change unnoticed.
//! Marathon's container image can also be named by a tag; a build then warns.

use std::{
    ops::Range,
    path::{Path, PathBuf},
};

use toml::{
    Spanned,
    de::{DeArray, DeValue},
};

use super::{
    base_path::BasePath,
    container_image::ContainerImage,
    key_type::KeyType,
    mistake::Mistake,
    section::{Findings, Located, Section, wrong_type},
};

const ACCEPTED_FORMS: &str = "\"clusterd\", \"standin\", { clusterd = { marathon = \"…@sha256:…\" } }, { folder = \"…\" } or { debs = [ … ] }";

/// Source of the packages of Mesos and Marathon. ZooKeeper, HAProxy and Java come from the base template's distribution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Packages {
    /// ClusterD, the maintained Mesos distribution, from its apt archive. Marathon runs from its container image.
    ClusterD {
        /// Marathon's container image.
        marathon: ContainerImage,
        /// Archive of the Mesos packages.
        archive: Archive,
    },
    /// Stand-ins for Mesos and Marathon, for tests without internet access.
    StandIn,
    /// Packages and apt archives that the user chose.
    Debs(Vec<PackageSource>),
}

/// The fingerprint of the key that signs ClusterD's archive ("AVENTER Support").
pub const CLUSTERD_KEY_FINGERPRINT: &str = "BA227EBC312D2E43498A533963F8CEE149ACA59E";

/// The release of ClusterD that mesostack was tested with. The next one can conflict with the distribution's packages.
/// That next release also has a call that changes the memory of any container without authorization, and it refuses the checks of pods.
const CLUSTERD_VERSION: &str = "1.11.0-0.9.";

/// ClusterD's package archive, or a mirror of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Archive {
    /// Address of the folder with `Debian` and `Ubuntu`, without a slash at the end.
    pub base_url: String,
    /// Address or file of the signing key.
    pub key: String,
    /// Fingerprint of the signing key.
    pub fingerprint: String,
    /// Start of the package's version.
    pub version: String,
    /// A package that is installed instead of the archive's.
    pub package: Option<Box<PackageSource>>,
}

impl Default for Archive {
    fn default() -> Self {
        Self {
            base_url: "http://rpm.aventer.biz".to_owned(),
            key: "https://www.aventer.biz/assets/support_aventer.asc".to_owned(),
            fingerprint: CLUSTERD_KEY_FINGERPRINT.to_owned(),
            version: CLUSTERD_VERSION.to_owned(),
            package: None,
        }
    }
}

/// A package file or an apt archive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PackageSource {
    /// A `.deb` file on this machine.
    File(PathBuf),
    /// A `.deb` file to download, with its SHA-256 in lower-case hexadecimal.
    Url { url: String, sha256: String },
    /// An apt archive: its `deb` line without options, the address or file and the fingerprint of its signing key, and the
    /// packages to install.
    Apt { source: String, key: String, fingerprint: String, install: Vec<String> },
    /// A folder of `image packages`. It replaces all other sources, including that of Marathon's container image.
    Folder(PathBuf),
}

impl Packages {
    /// Returns the default: ClusterD with the last release of Marathon.
    pub fn clusterd() -> Self {
        Self::ClusterD { marathon: ContainerImage::last_marathon_release(), archive: Archive::default() }
    }

    /// Returns the folder that has all packages, if the file names one.
    pub fn folder(&self) -> Option<&Path> {
        let source = match self {
            Self::ClusterD { archive, .. } => archive.package.as_deref(),
            Self::Debs(sources) => sources.first(),
            Self::StandIn => None,
        };
        if let Some(PackageSource::Folder(path)) = source { Some(path) } else { None }
    }

    /// Returns the same kind of packages, with all files from a folder.
    #[must_use]
    pub fn from_folder(&self, folder: &Path) -> Self {
        let source = PackageSource::Folder(folder.to_owned());
        match self {
            Self::ClusterD { marathon, .. } => Self::ClusterD {
                marathon: marathon.clone(),
                archive: Archive { package: Some(Box::new(source)), ..Archive::default() },
            },
            Self::Debs(_) => Self::Debs(vec![source]),
            Self::StandIn => Self::StandIn,
        }
    }

    /// Reads `packages` of the section `[image]`.
    pub(super) fn read(image: &mut Section<'_, '_>, base_path: &BasePath) -> Self {
        image.set_default("packages", "clusterd");
        let path = image.path_of("packages");
        let expected = KeyType::AnyOf(vec![KeyType::Choice(vec!["clusterd", "standin"]), KeyType::Table]);
        let Some(value) = image.value("packages", expected) else { return Self::clusterd() };
        let problem = match value.get_ref() {
            DeValue::String(name) => match name.as_ref() {
                "clusterd" => return Self::clusterd(),
                "standin" => return Self::StandIn,
                dead if dead.to_lowercase().contains("mesosphere") => dead_repository_problem(value.span()),
                _ => Mistake::new(value.span(), format!("`{path}` must be {ACCEPTED_FORMS}")),
            },
            DeValue::Table(table) => {
                return read_table(Section::inline(&path, value.span(), table, image.found), base_path);
            }
            other => wrong_type(&path, value.span(), ACCEPTED_FORMS, other),
        };
        image.found.add_problem(problem);
        Self::clusterd()
    }
}

fn read_table(mut keys: Section<'_, '_>, base_path: &BasePath) -> Packages {
    if keys.contains("clusterd") {
        let packages = read_clusterd(keys.section("clusterd"), base_path);
        keys.reject_unknown_keys();
        return packages;
    }
    if keys.contains("folder") {
        let archive = Archive { package: read_folder(keys, base_path).map(Box::new), ..Archive::default() };
        return Packages::ClusterD { marathon: ContainerImage::last_marathon_release(), archive };
    }
    let debs = keys.value("debs", KeyType::AnyOf(vec![KeyType::list_of(source_type()), KeyType::Table]));
    if debs.is_none() {
        let problem = Mistake::new(keys.span(), "`image.packages` has neither `debs` nor `clusterd`");
        keys.found.add_problem(problem.help(format!("write {ACCEPTED_FORMS}")));
    }
    let sources = debs.map(|debs| read_debs(debs, keys.found, base_path)).unwrap_or_default();
    keys.reject_unknown_keys();
    Packages::Debs(sources)
}

fn read_folder(mut keys: Section<'_, '_>, base_path: &BasePath) -> Option<PackageSource> {
    let folder = keys.optional_text("folder");
    keys.reject_unknown_keys();
    Some(PackageSource::Folder(base_path.resolve(&folder?.value)))
}

/// Reads the options of ClusterD: Marathon's container image, and a mirror of the archive.
fn read_clusterd(mut keys: Section<'_, '_>, base_path: &BasePath) -> Packages {
    let mut archive = Archive::default();
    let marathon = keys.optional_text("marathon").and_then(|text| match ContainerImage::parse(&text.value) {
        Ok(image) => Some(image),
        Err(message) => {
            let help =
                "write docker.io/mesosphere/marathon@sha256:…; the manifest of a built image has the digest";
            keys.found.add_problem(Mistake::new(text.span, message).help(help));
            None
        }
    });
    if let Some(mirror) = keys.optional_text("mirror") {
        if !is_url(&mirror.value) || mirror.value.contains(char::is_whitespace) {
            let problem = Mistake::new(mirror.span, "`mirror` must be an http:// or https:// address");
            let help = "it is the address of the folder that has the archive's folders Debian and Ubuntu";
            keys.found.add_problem(problem.help(help));
        }
        mirror.value.trim_end_matches('/').clone_into(&mut archive.base_url);
    }
    if let Some(key) = keys.optional_text("key") {
        archive.key = read_key(key, base_path);
    }
    if let Some(fingerprint) = keys.optional_text("fingerprint")
        && let Some(fingerprint) = read_fingerprint(fingerprint, keys.found)
    {
        archive.fingerprint = fingerprint;
    }
    if let Some(version) = keys.optional_text("version") {
        let is_legal = |c: char| c.is_ascii_alphanumeric() || ".+-~:".contains(c);
        if !version.value.starts_with(|first: char| first.is_ascii_digit())
            || !version.value.chars().all(is_legal)
        {
            let problem = Mistake::new(version.span, "`version` is not the start of a package's version");
            keys.found.add_problem(problem.help(format!("write it like \"{CLUSTERD_VERSION}\"")));
        }
        archive.version = version.value;
    }
    if let Some(package) = keys.value("package", source_type()) {
        archive.package = read_source(&keys.path_of("package"), package, keys.found, base_path).map(Box::new);
        let of_archive =
            ["mirror", "key", "fingerprint", "version"].into_iter().find(|key| keys.contains(key));
        if let Some(key) = of_archive {
            let problem = Mistake::new(
                package.span(),
                format!("`package` replaces the archive, so `{key}` has no effect"),
            );
            keys.found.add_problem(problem.help("remove one of them"));
        }
    }
    keys.reject_unknown_keys();
    Packages::ClusterD { marathon: marathon.unwrap_or_else(ContainerImage::last_marathon_release), archive }
}

/// Returns the address of a signing key, or the path of its file.
fn read_key(key: Located<String>, base_path: &BasePath) -> String {
    if is_url(&key.value) { key.value } else { base_path.resolve(&key.value).display().to_string() }
}

fn read_fingerprint(text: Located<String>, found: &mut Findings) -> Option<String> {
    let fingerprint = text.value.split_whitespace().collect::<String>().to_ascii_uppercase();
    if is_hexadecimal(&fingerprint, &[40, 64]) {
        return Some(fingerprint);
    }
    let problem = Mistake::new(text.span, "a key's fingerprint has 40 or 64 hexadecimal digits");
    found.add_problem(problem.help("`gpg --show-keys --with-fingerprint FILE` prints it"));
    None
}

fn read_debs(debs: &Spanned<DeValue<'_>>, found: &mut Findings, base_path: &BasePath) -> Vec<PackageSource> {
    const PATH: &str = "image.packages.debs";
    let entries: &DeArray<'_> = match debs.get_ref() {
        DeValue::Array(entries) if !entries.is_empty() => entries,
        DeValue::Table(table) if table.contains_key("folder") => {
            return Vec::from_iter(read_folder(Section::inline(PATH, debs.span(), table, found), base_path));
        }
        DeValue::Array(_) => {
            found.add_problem(Mistake::new(debs.span(), "`image.packages.debs` is empty"));
            return Vec::new();
        }
        other => {
            found.add_problem(wrong_type(PATH, debs.span(), "a list of packages and apt archives", other));
            return Vec::new();
        }
    };
    entries.iter().filter_map(|entry| read_source(PATH, entry, found, base_path)).collect()
}

/// Returns the type of the values that [`read_source`] reads.
fn source_type() -> KeyType {
    KeyType::AnyOf(vec![KeyType::Text, KeyType::Table])
}

fn read_source(
    path: &str,
    entry: &Spanned<DeValue<'_>>,
    found: &mut Findings,
    base_path: &BasePath,
) -> Option<PackageSource> {
    match entry.get_ref() {
        DeValue::String(file) => read_file(file, entry.span(), found, base_path),
        DeValue::Table(table) => read_entry(Section::inline(path, entry.span(), table, found), base_path),
        other => {
            found.add_problem(wrong_type(path, entry.span(), "a file or a table", other));
            None
        }
    }
}

fn read_file(
    file: &str,
    span: Range<usize>,
    found: &mut Findings,
    base_path: &BasePath,
) -> Option<PackageSource> {
    if is_url(file) {
        let problem = Mistake::new(span, "a package to download needs its SHA-256");
        found.add_problem(problem.help(format!("write {{ url = \"{file}\", sha256 = \"…\" }}")));
        return None;
    }
    if !file.ends_with(".deb") {
        found.add_problem(Mistake::new(span, "a package must be a .deb file"));
        return None;
    }
    let path = base_path.resolve(file);
    found.spans.insert(format!("image.packages.debs.{}", path.display()), span);
    Some(PackageSource::File(path))
}

fn read_entry(mut keys: Section<'_, '_>, base_path: &BasePath) -> Option<PackageSource> {
    let source = if keys.contains("apt") {
        read_apt(&mut keys, base_path)
    } else if keys.contains("url") {
        read_url(&mut keys)
    } else {
        let problem = Mistake::new(keys.span(), "this entry has neither `url` nor `apt`");
        let help = "write \"file.deb\", { url, sha256 } or { apt, key, fingerprint, install }";
        keys.found.add_problem(problem.help(help));
        // Without `url` or `apt` it is unknown which other keys are right.
        return None;
    };
    keys.reject_unknown_keys();
    source
}

fn read_url(keys: &mut Section<'_, '_>) -> Option<PackageSource> {
    let url = required(keys, "url");
    let sha256 = required(keys, "sha256");
    let url = url?;
    let sha256 = sha256?;
    let is_url = is_url(&url.value);
    if !is_url {
        keys.found.add_problem(Mistake::new(url.span, "`url` must be an http:// or https:// address"));
    }
    let digest = sha256.value.to_ascii_lowercase();
    if !is_hexadecimal(&digest, &[64]) {
        let problem = Mistake::new(sha256.span, "a SHA-256 has 64 hexadecimal digits");
        let length = sha256.value.chars().count();
        keys.found.add_problem(problem.label(format!("{length} characters")));
        return None;
    }
    is_url.then_some(PackageSource::Url { url: url.value, sha256: digest })
}

fn read_apt(keys: &mut Section<'_, '_>, base_path: &BasePath) -> Option<PackageSource> {
    let source = required(keys, "apt");
    let key = required(keys, "key");
    let fingerprint = required(keys, "fingerprint");
    let install = keys.texts("install");
    if install.as_ref().is_none_or(|install| install.value.is_empty()) {
        let message = "`install` must list the packages to install from this archive";
        keys.found.add_problem(Mistake::new(keys.span(), message));
    }
    let source = source?;
    let key = key?;
    let fingerprint = fingerprint?;
    let install = install?;

    let fields = source.value.split_whitespace().collect::<Vec<_>>();
    if fields.len() < 3 || fields[0] != "deb" || !is_url(fields[1]) {
        let problem =
            Mistake::new(source.span.clone(), "`apt` must have the form `deb ADDRESS SUITE COMPONENT…`");
        keys.found.add_problem(problem.help("write no options: `key` names the signing key"));
    }
    let fingerprint = read_fingerprint(fingerprint, keys.found);
    for package in &install.value {
        if !is_package(&package.value) {
            let message = format!("`{}` is not a package name", package.value);
            keys.found.add_problem(Mistake::new(package.span.clone(), message));
        }
    }
    Some(PackageSource::Apt {
        source: source.value,
        key: read_key(key, base_path),
        fingerprint: fingerprint?,
        install: install.value.into_iter().map(|package| package.value).collect(),
    })
}

fn required(keys: &mut Section<'_, '_>, key: &'static str) -> Option<Located<String>> {
    keys.require(key, "entry");
    keys.optional_text(key)
}

/// Reports every text in the file that names the Mesosphere repository.
pub(super) fn reject_dead_repository(value: &Spanned<DeValue<'_>>, found: &mut Findings) {
    match value.get_ref() {
        DeValue::String(text) if names_dead_repository(text) => {
            found.add_problem(dead_repository_problem(value.span()));
        }
        DeValue::Array(entries) => {
            for entry in entries {
                reject_dead_repository(entry, found);
            }
        }
        DeValue::Table(table) => {
            for (_, value) in table {
                reject_dead_repository(value, found);
            }
        }
        _ => {}
    }
}

fn names_dead_repository(text: &str) -> bool {
    let text = text.to_lowercase();
    ["mesosphere.com", "mesosphere.io", "repos.mesosphere"].iter().any(|host| text.contains(host))
}

fn dead_repository_problem(span: Range<usize>) -> Mistake {
    let message = "the Mesosphere package repository no longer exists: repos.mesosphere.com and repos.mesosphere.io do \
                   not answer";
    let help = "use packages = \"clusterd\" (the maintained Mesos distribution), packages = { debs = [ … ] } (your own \
                .deb files or apt archives) or packages = \"standin\" (stand-ins, for tests without internet access)";
    Mistake::new(span, message).label("no longer exists").help(help)
}

fn is_url(text: &str) -> bool {
    url::Url::parse(text).is_ok_and(|url| {
        matches!(url.scheme(), "http" | "https") && url.host_str().is_some_and(|host| !host.is_empty())
    })
}

fn is_hexadecimal(text: &str, lengths: &[usize]) -> bool {
    lengths.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Returns whether a text is the name of a Debian package, with or without a version: `mesos`, `mesos=1.11.0-2`.
pub(super) fn is_package(text: &str) -> bool {
    let (name, version) = text.split_once('=').unwrap_or((text, "0"));
    let name_character = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "+-.".contains(c);
    let version_character = |c: char| c.is_ascii_alphanumeric() || "+-.:~".contains(c);
    name.len() >= 2
        && name.starts_with(|c: char| c.is_ascii_lowercase() || c.is_ascii_digit())
        && name.chars().all(name_character)
        && version.starts_with(|c: char| c.is_ascii_digit())
        && version.chars().all(version_character)
}
