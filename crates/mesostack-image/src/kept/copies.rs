//! The record of an image's kept files in its manifest and its tags, and the search for the last copy of a file.

use std::{collections::BTreeMap, fmt};

use cloudstack::{
    Client, Id,
    resource::{ListTemplates, Template, TemplateFilter},
};
use jiff::Timestamp;
use mesostack_cluster::{
    builds::BuildId,
    templates::{label_fields, label_tags},
};
use mesostack_config::ContainerImage;
use serde::Serialize;

use super::{SourceKey, SourceKind, Supply, Wanted, source_key::short_digest};
use crate::{
    Error, Release, Result,
    catalogue::is_in_zone,
    manifest::{KeptFile, Label, Manifest},
};

const SOURCE_PREFIX: &str = "kept.";
const CHECKSUMS_TAG: &str = "kept-checksums";
const FOLDER_TAG: &str = "kept-folder";
const SYSTEM_TAG: &str = "kept-system";

/// An image that keeps packages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeepingImage {
    pub(crate) id: Id,
    pub(super) name: String,
    pub(super) created: Option<Timestamp>,
    pub(super) base_id: String,
    pub(super) release: Option<Release>,
    /// SHA-256 of the folder's list of checksums. `None` after a build without access to its machine.
    pub(crate) checksums: Option<String>,
    /// The user's folder from which the packages have come, with the folder's name as its description.
    pub(super) folder: Option<KeptCopy>,
    /// The files by the keys of their sources.
    pub(super) copies: BTreeMap<String, KeptCopy>,
}

/// The files of one source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct KeptCopy {
    /// A text that two copies share if they have the same contents.
    pub(super) digest: String,
    pub(super) description: String,
}

impl KeptCopy {
    pub(super) fn new(contents: &str, description: &str) -> Self {
        Self { digest: short_digest(contents), description: description.to_owned() }
    }

    fn parse(value: &str) -> Option<Self> {
        let (digest, description) = value.split_once(' ')?;
        Some(Self { digest: digest.to_owned(), description: description.to_owned() })
    }

    fn value(&self) -> String {
        format!("{} {}", self.digest, self.description)
    }
}

/// Files that no other image of the zone keeps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LastCopy {
    pub image: Id,
    pub files: String,
}

impl Manifest {
    /// Returns the tags of the image that describe its kept files.
    pub(crate) fn kept_tags(&self, wanted: &Wanted, supply: &Supply) -> Vec<(String, String)> {
        if self.kept.is_empty() {
            return Vec::new();
        }
        let folder = match wanted {
            Wanted::AbsentFolder(_) => supply.image.as_ref().and_then(|image| image.folder.clone()),
            _ => wanted.present_folder(),
        };
        let mut fields = BTreeMap::from([
            (CHECKSUMS_TAG.to_owned(), self.kept_checksums.clone()),
            (SYSTEM_TAG.to_owned(), self.system.clone()),
            (FOLDER_TAG.to_owned(), folder.as_ref().map(KeptCopy::value).unwrap_or_default()),
        ]);
        for files in self.kept.chunk_by(|one, other| one.source == other.source) {
            let sums = files.iter().map(|file| file.sha256.as_str()).collect::<String>();
            let names = Vec::from_iter(files.iter().map(|file| file.name.as_str()));
            let value = KeptCopy::new(&sums, &names.join(", ")).value();
            fields.extend(self.pinned_key(files).map(|key| (format!("{SOURCE_PREFIX}{key}"), value.clone())));
            fields.insert(format!("{SOURCE_PREFIX}{}", files[0].source), value);
        }
        as_tags(&fields)
    }

    /// Returns the key of a source that names a single file by its checksum or digest. take_kept.sh computes the same key.
    fn pinned_key(&self, files: &[KeptFile]) -> Option<SourceKey> {
        let [file] = files else { return None };
        if file.name.ends_with(".deb") {
            return Some(SourceKey::new(SourceKind::Url, &file.sha256));
        }
        let image = ContainerImage::parse(self.programs.get("marathon")?).ok()?;
        Some(SourceKey::new(SourceKind::Marathon, &image.to_string()))
    }
}

/// Returns the tags of an image whose manifest the build cannot read. Each download without a checksum counts as new contents.
pub(crate) fn tags_without_manifest(
    wanted: &Wanted,
    supply: &Supply,
    build: &BuildId,
) -> Vec<(String, String)> {
    let downloaded = |key: &SourceKey| match key.kind {
        SourceKind::Url | SourceKind::File => {
            KeptCopy::new(&key.request, &format!("the package with the SHA-256 {}", key.request))
        }
        SourceKind::Marathon => KeptCopy::new(&format!("{key} {build}"), "marathon.tar"),
        SourceKind::ClusterD | SourceKind::Apt => {
            KeptCopy::new(&format!("{key} {build}"), "the packages from an archive")
        }
    };
    let fields = wanted.sources().iter().map(|key| {
        let image = supply.image.as_ref().filter(|_| !supply.missing.contains(key));
        let copy = image.and_then(|image| image.copies.get(&key.to_string()).cloned());
        (format!("{SOURCE_PREFIX}{key}"), copy.unwrap_or_else(|| downloaded(key)).value())
    });
    let mut fields = BTreeMap::from_iter(fields);
    // A copied file keeps the key of its checksum or digest.
    for (key, copy) in supply.image.iter().flat_map(|image| &image.copies) {
        if fields.values().any(|value| *value == copy.value()) {
            fields.insert(format!("{SOURCE_PREFIX}{key}"), copy.value());
        }
    }
    as_tags(&fields)
}

fn as_tags(fields: &BTreeMap<String, String>) -> Vec<(String, String)> {
    label_tags(fields.iter().map(|(name, value)| (name.clone(), value.as_str())))
}

/// Returns true if a template has the tags of kept packages, whoever owns the template.
pub(crate) fn has_kept_packages(template: &Template) -> bool {
    KeepingImage::of(template).is_some()
}

/// Lists the zone's ready images that keep packages. Only the account's own images count, since anybody can publish a template.
///
/// # Errors
/// [`Error::Cloud`] if the call fails.
pub async fn list(client: &Client, zone: &str) -> Result<Vec<KeepingImage>> {
    let templates = client.list(&ListTemplates::new(TemplateFilter::OwnOnly)).await;
    let templates = templates.map_err(Error::cloud("list images"))?;
    Ok(templates.iter().filter(|template| is_in_zone(template, zone)).filter_map(KeepingImage::of).collect())
}

impl KeepingImage {
    fn of(template: &Template) -> Option<Self> {
        let head = Label::of(template)?.head;
        let fields = label_fields(template);
        let copies = fields.iter().filter_map(|(name, value)| {
            Some((name.strip_prefix(SOURCE_PREFIX)?.to_owned(), KeptCopy::parse(value)?))
        });
        let copies = BTreeMap::from_iter(copies);
        let field = |name| fields.get(name).map(|value| (*value).to_owned());
        let is_finished = template.is_ready && BuildId::from_name(&template.name).is_none();
        (is_finished && !copies.is_empty()).then(|| Self {
            id: template.id.clone(),
            name: template.name.clone(),
            created: template.created,
            base_id: head.base_id,
            release: Release::of(&field(SYSTEM_TAG).unwrap_or(head.base)),
            checksums: field(CHECKSUMS_TAG),
            folder: field(FOLDER_TAG).as_deref().and_then(KeptCopy::parse),
            copies,
        })
    }
}

/// Lists the files that only the `deleted` images keep.
pub fn last_copies(images: &[KeepingImage], deleted: &[&Id]) -> Vec<LastCopy> {
    let (mut leaving, staying): (Vec<_>, Vec<_>) =
        images.iter().partition(|image| deleted.contains(&&image.id));
    leaving.sort_by_key(|image| image.created);
    let mut last = BTreeMap::new();
    for image in leaving {
        for copy in image.copies.values() {
            last.insert(&copy.digest, LastCopy { image: image.id.clone(), files: copy.description.clone() });
        }
    }
    for copy in staying.iter().flat_map(|image| image.copies.values()) {
        last.remove(&copy.digest);
    }
    last.into_values().collect()
}

impl fmt::Display for LastCopy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the image {} has this zone's last copy of {}", self.image, self.files.escape_debug())
    }
}
