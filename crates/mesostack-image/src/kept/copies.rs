//! The record of an image's kept files in its manifest and its tags, and the search for the last copy of a file.

use std::{collections::BTreeMap, fmt};

use cloudstack::{
    Client, Id, is_same_name,
    resource::{ListTemplates, Template, TemplateFilter},
};
use jiff::Timestamp;
use mesostack_cluster::{
    builds::BuildId,
    templates::{label_fields, label_tags},
};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::Wanted;
use crate::{Error, Release, Result, manifest::Label};

const SOURCE_PREFIX: &str = "kept.";
const CHECKSUMS_TAG: &str = "kept-checksums";
const FOLDER_TAG: &str = "kept-folder";
const SYSTEM_TAG: &str = "kept-system";

/// The fields of a manifest that describe the kept files. The released `Manifest` gets no further field.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub(crate) struct KeptFiles {
    system: String,
    kept: Vec<KeptFile>,
    /// SHA-256 of the folder's list of checksums.
    kept_checksums: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct KeptFile {
    name: String,
    sha256: String,
    source: String,
}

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
    /// The name of the user's folder from which the packages have come.
    pub(super) folder: Option<String>,
    /// The files by the keys of their sources.
    pub(super) copies: BTreeMap<String, KeptCopy>,
}

/// The files of one source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct KeptCopy {
    /// A text that two copies share if they have the same contents.
    digest: String,
    description: String,
}

/// Files that no other image of the zone keeps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LastCopy {
    pub image: Id,
    pub files: String,
}

/// Returns the tags of a new image. Without its manifest, `base` stands for the contents of a source that depends on the release.
pub(crate) fn tags(wanted: &Wanted, files: Option<&KeptFiles>, base: &str) -> Vec<(String, String)> {
    let mut fields = BTreeMap::new();
    let mut add_copy = |key: &dyn fmt::Display, contents: &str, description: &str| {
        let digest = hex::encode(&Sha256::digest(contents)[..8]);
        fields.insert(format!("{SOURCE_PREFIX}{key}"), format!("{digest} {description}"));
    };
    match files {
        None => {
            for key in wanted.sources() {
                add_copy(
                    key,
                    &format!("{key} {}", if key.depends_on_release() { base } else { "" }),
                    &key.request,
                );
            }
        }
        Some(files) if files.kept.is_empty() => {}
        Some(files) => {
            for of_source in files.kept.chunk_by(|one, other| one.source == other.source) {
                let sums = of_source.iter().map(|file| file.sha256.as_str()).collect::<String>();
                let names = Vec::from_iter(of_source.iter().map(|file| file.name.as_str()));
                add_copy(&of_source[0].source, &sums, &names.join(", "));
            }
            fields.insert(CHECKSUMS_TAG.to_owned(), files.kept_checksums.clone());
            fields.insert(SYSTEM_TAG.to_owned(), files.system.clone());
            fields.insert(FOLDER_TAG.to_owned(), wanted.folder_name().unwrap_or_default());
        }
    }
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
    let is_in_zone = |one: &&Template| is_same_name(&one.zone_name, zone) || one.zone_id.as_str() == zone;
    Ok(templates.iter().filter(is_in_zone).filter_map(KeepingImage::of).collect())
}

impl KeepingImage {
    fn of(template: &Template) -> Option<Self> {
        let head = Label::of(template)?.head;
        let fields = label_fields(template);
        let copies = fields.iter().filter_map(|(name, value)| {
            let (digest, description) = value.split_once(' ')?;
            let copy = KeptCopy { digest: digest.to_owned(), description: description.to_owned() };
            Some((name.strip_prefix(SOURCE_PREFIX)?.to_owned(), copy))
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
            folder: field(FOLDER_TAG),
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
