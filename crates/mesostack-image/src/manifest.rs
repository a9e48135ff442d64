//! The manifest of an image. It is printed at the end of the build, stored in the image at
//! `/etc/mesostack/manifest.json`, and written as tags of the template. The tags are the only part that can
//! be read without starting a machine.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::resource::Template;
use jiff::Timestamp;
use mesostack_cluster::templates::{label_fields, label_tags};
use mesostack_node::{NodeEndpoint, SshNodes};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use tokio::time::Instant;

/// Path of the manifest inside an image.
pub const PATH: &str = "/etc/mesostack/manifest.json";

/// Part of the manifest that is known before the installation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// Version of mesostack.
    pub mesostack: String,
    /// Name of the image.
    pub image: String,
    /// Id of the build.
    pub build: String,
    /// Start time of the build, by the builder's clock, in whole seconds.
    pub built: Timestamp,
    /// Digest of the recipe.
    pub recipe: String,
    /// Source of the Mesos and Marathon packages: `clusterd`, `debs` or `standin`.
    pub source: String,
    /// Id of the base template.
    pub base_id: String,
    /// Name of the base template.
    pub base: String,
    /// SHA-256 of the users' own files by their paths in the image, and of their scripts and packages by name. Tags do not have
    /// it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub added: BTreeMap<String, String>,
    /// Parts of `[tasks]` that the image provides: `limits` and `docker`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tasks: Vec<String>,
}

/// Complete manifest, as stored in the image.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// Part that is known before the installation.
    #[serde(flatten)]
    pub head: Head,
    /// Distribution and release, such as `debian-12`.
    pub system: String,
    /// Package and version of each main program.
    pub programs: BTreeMap<String, String>,
    /// Version of every installed package.
    pub packages: BTreeMap<String, String>,
    /// The packages that the image keeps as files. The JSON of `image build` leaves them out.
    #[serde(default, skip_serializing)]
    pub(crate) kept: Vec<KeptFile>,
    /// SHA-256 of the list of their checksums.
    #[serde(default, skip_serializing)]
    pub(crate) kept_checksums: String,
}

/// A file in the image's folder of packages.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct KeptFile {
    pub(crate) name: String,
    pub(crate) sha256: String,
    /// The key of its source.
    pub(crate) source: String,
}

/// A package with its versions in two images. `None` means that the image lacks the package.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PackageChange {
    pub name: String,
    pub from: Option<String>,
    pub to: Option<String>,
}

/// Content of a template's tags.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Label {
    /// Part that is known before the installation.
    #[serde(flatten)]
    pub head: Head,
    /// Package and version of each main program. Empty if the image was built without access to the machine.
    pub programs: BTreeMap<String, String>,
}

impl Head {
    /// JSON of this part without the closing brace. The machine adds the rest.
    pub(super) fn unclosed_json(&self) -> String {
        // A struct of strings can always be serialized as an object.
        let text = serde_json::to_string(self).unwrap_or_default();
        text.strip_suffix('}').unwrap_or(&text).to_owned()
    }
}

impl Manifest {
    /// Parses the output of the recipe's manifest step.
    ///
    /// # Errors
    /// Fails if the text is not a manifest.
    pub fn parse(text: &str) -> Result<Self, serde_json::Error> {
        serde_json::from_str(text)
    }

    /// Reads the manifest of the image from which a node was created. Returns `None` if the node does not tell it by `deadline`.
    pub async fn of_node(nodes: &SshNodes, at: &NodeEndpoint, deadline: Instant) -> Option<Self> {
        Some(crate::support::with_manifest(nodes, at, deadline).await?.0)
    }

    /// Returns a digest that two images share if they have the same recipe, base and packages.
    pub(super) fn contents_digest(&self, kept_tags: &[(String, String)]) -> String {
        let contents =
            serde_json::json!([self.head.recipe, self.head.base_id, self.programs, self.packages, kept_tags]);
        hex::encode(Sha256::digest(contents.to_string()))
    }

    /// Lists the packages whose versions differ from those of an earlier image, by name.
    pub fn changes_since(&self, earlier: &Self) -> Vec<PackageChange> {
        // Marathon's container image has a digest, and is no package of the distribution.
        let versions = |of: &Self| {
            let image = of.programs.get_key_value("marathon").filter(|(_, name)| name.contains('@'));
            of.packages
                .iter()
                .chain(image)
                .map(|(name, version)| (name.clone(), version.clone()))
                .collect::<BTreeMap<_, _>>()
        };
        let from = versions(earlier);
        let to = versions(self);
        let names = from.keys().chain(to.keys()).collect::<BTreeSet<_>>().into_iter();
        let all = names.map(|name| PackageChange {
            name: name.clone(),
            from: from.get(name).cloned(),
            to: to.get(name).cloned(),
        });
        all.filter(|change| change.from != change.to).collect()
    }

    /// Part of the manifest that is written as tags.
    pub fn label(&self) -> Label {
        Label { head: self.head.clone(), programs: self.programs.clone() }
    }
}

impl Label {
    /// Label of an image that was built without access to the machine.
    pub(super) fn from_head(head: Head) -> Self {
        Self { head, programs: BTreeMap::new() }
    }

    /// Returns the tags: keys start with `mesostack.`, values are truncated to CloudStack's limit, and empty
    /// values are omitted.
    pub fn tags(&self) -> Vec<(String, String)> {
        let head = &self.head;
        let built = head.built.to_string();
        let tasks = head.tasks.join(" ");
        let fields = [
            ("version", head.mesostack.as_str()),
            ("image", &head.image),
            ("build", &head.build),
            ("built", &built),
            ("recipe", &head.recipe),
            ("source", &head.source),
            ("base-id", &head.base_id),
            ("base", &head.base),
            ("tasks", &tasks),
        ];
        let programs =
            self.programs.iter().map(|(name, version)| (format!("program.{name}"), version.as_str()));
        label_tags(fields.into_iter().map(|(name, value)| (name.to_owned(), value)).chain(programs))
    }

    /// Reads the label of a template. Returns `None` if the template is no finished image.
    pub(super) fn of(template: &Template) -> Option<Self> {
        Self::from_fields(label_fields(template))
    }

    fn from_fields(mut known: BTreeMap<&str, &str>) -> Option<Self> {
        let mut take = |key: &str| known.remove(key).map(str::to_owned);
        let head = Head {
            mesostack: take("version")?,
            image: take("image")?,
            build: take("build")?,
            built: take("built")?.parse().ok()?,
            recipe: take("recipe")?,
            source: take("source").unwrap_or_default(),
            base_id: take("base-id").unwrap_or_default(),
            base: take("base").unwrap_or_default(),
            added: BTreeMap::new(),
            tasks: take("tasks").unwrap_or_default().split_whitespace().map(str::to_owned).collect(),
        };
        let programs = known
            .into_iter()
            .filter_map(|(key, value)| Some((key.strip_prefix("program.")?.to_owned(), value.to_owned())))
            .collect();
        Some(Self { head, programs })
    }
}

#[cfg(test)]
pub(super) mod tests {
    use mesostack_cluster::templates::fields_in;
    use proptest::prelude::*;

    use super::*;

    pub(crate) fn head() -> Head {
        Head {
            mesostack: "0.1.0".into(),
            image: "mesos".into(),
            build: "0123456789ab".into(),
            built: "2026-11-23T08:40:00Z".parse().unwrap(),
            recipe: "ab".repeat(32),
            source: "standin".into(),
            base_id: "2f4c".into(),
            base: "Debian \"12\"".into(),
            added: BTreeMap::new(),
            tasks: vec!["limits".into(), "docker".into()],
        }
    }

    #[test]
    fn the_machine_can_complete_the_opened_manifest() {
        let text = format!(
            "{},\"system\":\"debian-12\",\"programs\":{{\"mesos\":\"mesos 1.11.0\"}},\"packages\":{{\"adduser\":\"3.134\"}}}}",
            head().unclosed_json()
        );
        let manifest = Manifest::parse(&text).unwrap();
        assert_eq!(manifest.head, head());
        assert_eq!(manifest.packages["adduser"], "3.134");
        assert_eq!(manifest.label().programs["mesos"], "mesos 1.11.0");
    }

    #[test]
    fn a_template_without_our_tags_has_no_label() {
        assert_eq!(Label::from_fields(fields_in([("os", "debian"), ("mesostack.image", "mesos")])), None);
    }

    proptest! {
        #[test]
        fn a_label_is_parsed_from_its_tags(base in "[^\0]{1,255}", programs in prop::collection::btree_map("[a-z-]{1,12}", ".{1,40}", 0..5)) {
            let label = Label { head: Head { base, ..head() }, programs };
            let tags = label.tags();
            prop_assert!(tags.iter().all(|(_, value)| value.chars().count() <= 255));
            prop_assert_eq!(Label::from_fields(fields_in(tags.iter().map(|(k, v)| (k.as_str(), v.as_str())))), Some(label));
        }

        #[test]
        fn no_value_is_longer_than_the_server_keeps(base in "[^\0]{200,600}") {
            let label = Label::from_head(Head { base, ..head() });
            prop_assert!(label.tags().iter().all(|(_, value)| value.chars().count() <= 255));
        }
    }
}
