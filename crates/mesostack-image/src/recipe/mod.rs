//! The recipe: the scripts and files that turn a base template into an image. A pure function of its input.
//!
//! The scripts are plain shell files in `scripts/`, so that they can be read, checked and run separately.
//! Values of the specification precede them as quoted assignments. The digest covers all input. Images with
//! the same digest and base differ only by packages that the distribution has updated.
//!
//! Every image has these properties: each daemon is at the path that our units use, no daemon starts by
//! itself, and every source has a pinned key or checksum. The only exception is Marathon's container image
//! without a digest, which causes a warning.

mod additions;
mod digest;
mod download;
mod package_steps;
mod packages;
mod set_up_steps;
mod sources;
mod step;

use std::{collections::BTreeMap, path::Path, sync::Arc};

pub use additions::Additions;
use digest::digest;
pub(crate) use download::Download;
pub use download::Platform;
use mesostack_config as config;
pub use mesostack_config::CLUSTERD_KEY_FINGERPRINT;
use mesostack_config::{ContainerImage, Proxy, Spec, TaskFeatures};
pub use mesostack_node::quote;
use mesostack_node::{self as node, Script};
pub(crate) use package_steps::{INSTEAD_OF_KEPT, LOGINS, TAKE_KEPT_KIND};
use packages::Source;
pub use packages::{ResolvedPackages, STANDIN_VARIABLE};
use secrecy::{ExposeSecret as _, SecretString};
use set_up_steps::set_up_steps;
use sources::uploaded;
pub(crate) use sources::{EXPIRED_KEY, marathon_key};
pub use step::Step;

use super::manifest::Head;
use crate::{
    error::{Error, Result},
    kept::{FolderProblem, IN_IMAGE, KeepingImage, NewImage, Supply, Wanted},
};

/// Directory for the build's files on the machine. Sealing removes it. The scripts call it `$workshop`.
const BUILD_DIRECTORY: &str = "/var/lib/mesostack-build";

/// Units of packages that must not run beside ours: the distribution's HAProxy, and the agent's unit before
/// Mesos 1.0.
const FOREIGN_UNITS: &str = "haproxy.service mesos-slave.service";

/// A file for the build machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    /// Absolute path.
    pub path: String,
    pub mode: u32,
    pub contents: Arc<[u8]>,
}

/// Data that differs between builds of the same recipe. The digest does not include it.
#[derive(Clone, Debug)]
pub struct BuildContext {
    /// Part of the manifest that is known before the installation.
    pub head: Head,
    /// Base64 part of the build's public SSH key. The sealed machine must not contain it any more.
    pub build_key: Option<String>,
}

/// The recipe of one image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recipe {
    steps: Vec<Step>,
    files: Vec<File>,
    our_units: String,
    label: &'static str,
    /// Empty if Marathon is installed from a package.
    marathon_image: String,
    unpinned: Option<ContainerImage>,
    local_files: bool,
    digest: String,
    /// SHA-256 of the users' own files and scripts.
    added: BTreeMap<String, String>,
    features: TaskFeatures,
    /// The digest does not include the proxy, and neither does the image.
    proxy: Option<Proxy>,
    wanted: Wanted,
    /// False if the packages are downloaded although an image keeps them.
    takes_kept: bool,
}

impl From<&node::File> for File {
    fn from(file: &node::File) -> Self {
        Self { path: file.path.clone(), mode: file.mode, contents: file.contents.as_bytes().into() }
    }
}

impl Recipe {
    /// Loads the recipe for a file's image, with our units and what `[tasks]`, `[repository]` and `[ingress]` need. `standin` is the path of the program
    /// that makes the stand-in packages, if it is not beside this executable.
    ///
    /// # Errors
    /// As for [`Additions::load`] and [`ResolvedPackages::load`].
    pub async fn of_spec(spec: &Spec, standin: Option<&Path>) -> Result<Self> {
        let mut recipe = Self::of_image(&spec.image, spec.task_features(), standin).await?;
        recipe.proxy.clone_from(&spec.proxy);
        if let Some(proxy) = &mut recipe.proxy {
            proxy.exceptions.push(spec.network.range.to_string());
        }
        if !spec.installs_updates {
            recipe.steps.retain(|step| step.kind != UPDATES_KIND);
            recipe.digest = digest_of(&recipe.steps, &recipe.files);
        }
        if spec.repository.is_some() {
            recipe =
                recipe.with_step("install restic", "install_restic", include_str!("scripts/repository.sh"));
        }
        let Some(ingress) = &spec.ingress else { return Ok(recipe) };
        let recipe = recipe.with_name_servers();
        let lego = "apt-get -q install -- lego || fail 'lego, the ACME client, could not be installed'\n";
        Ok(if ingress.acme.is_some() {
            recipe.with_step("install lego", "install_lego", lego)
        } else {
            recipe
        })
    }

    /// Adds the step that installs the name servers of the ingress.
    fn with_name_servers(self) -> Self {
        self.with_step("install name servers", "install_name_servers", include_str!("scripts/ingress.sh"))
    }

    /// Adds a step before our units are installed.
    fn with_step(mut self, name: &'static str, kind: &'static str, body: &str) -> Self {
        let at = self.steps.iter().take_while(|step| step.kind != "install_units").count();
        self.steps.insert(at, Step { name, kind, script: script(&[], &[body]) });
        Self { digest: digest_of(&self.steps, &self.files), ..self }
    }

    /// Loads the part of a recipe that depends only on `[image]` and on the features for tasks.
    pub(crate) async fn of_image(
        image: &config::Image,
        features: TaskFeatures,
        standin: Option<&Path>,
    ) -> Result<Self> {
        let additions = Additions::load(&image.additions)?;
        let material = ResolvedPackages::load(&image.packages, standin).await?;
        let ours = [node::units(&image.packages), node::image_files(features)].concat();
        let ours: Vec<File> = ours.iter().map(File::from).collect();
        Ok(Self::with_features(&material, &ours, &additions, features))
    }

    /// Creates the recipe that installs `material` and our own files `ours`, given by their final paths.
    pub fn new(material: &ResolvedPackages, ours: &[File]) -> Self {
        Self::with_additions(material, ours, &Additions::default())
    }

    /// Creates a recipe with the users' own packages, files and scripts. Without any, it is the same as [`Recipe::new`].
    pub(crate) fn with_additions(material: &ResolvedPackages, ours: &[File], additions: &Additions) -> Self {
        Self::with_features(material, ours, additions, TaskFeatures::default())
    }

    fn with_features(
        material: &ResolvedPackages,
        ours: &[File],
        additions: &Additions,
        features: TaskFeatures,
    ) -> Self {
        let our_units = unit_names(ours);
        let mut files: Vec<File> =
            ours.iter().map(|file| File { path: staging_path(&file.path), ..file.clone() }).collect();
        files.extend(material.local_files().map(|file| File {
            path: uploaded(file),
            mode: 0o644,
            contents: file.contents.clone(),
        }));
        files.extend_from_slice(additions.uploads());
        let steps = set_up_steps(material, ours, &our_units, additions, features);
        let digest = digest_of(&steps, &files);
        let wanted = material.wanted();
        let is_from_folder = wanted.folder_name().is_some();
        let local_files =
            is_from_folder || material.local_files().next().is_some() || additions.has_local_packages;
        let unpinned =
            marathon_image(material).filter(|image| !image.is_pinned() && !is_from_folder).cloned();
        let marathon_image = marathon_name(material);
        let label = material.label;
        let added = additions.digests.clone();
        Self {
            steps,
            files,
            our_units,
            label,
            marathon_image,
            unpinned,
            local_files,
            digest,
            added,
            features,
            proxy: None,
            wanted,
            takes_kept: true,
        }
    }

    /// Returns the recipe for a build that takes Mesos and Marathon from their sources, although an image may keep them.
    #[must_use]
    pub fn downloading(self) -> Self {
        Self { takes_kept: false, ..self }
    }

    pub(crate) fn wanted(&self) -> &Wanted {
        &self.wanted
    }

    /// Chooses the places from which a build gets its packages.
    pub(crate) fn supply(&self, images: &[KeepingImage], new: NewImage<'_>) -> Result<Supply> {
        if let (Wanted::AbsentFolder(path), false) = (&self.wanted, self.takes_kept) {
            return Err(Error::Folder { path: path.clone(), problem: FolderProblem::AbsentForDownload });
        }
        self.wanted.supply_of_build(if self.takes_kept { images } else { &[] }, new)
    }

    /// Files to copy before the first step.
    pub fn files(&self) -> &[File] {
        &self.files
    }

    /// SHA-256 of the users' own files by their paths in the image, and of their scripts and packages by name.
    pub fn added(&self) -> &BTreeMap<String, String> {
        &self.added
    }

    /// Lists the parts of `[tasks]` that the image provides.
    pub fn tasks(&self) -> Vec<String> {
        self.features.names().into_iter().map(str::to_owned).collect()
    }

    /// Returns true if packages of this machine have to be copied to the build machine.
    pub(crate) fn uploads_local_files(&self) -> bool {
        self.local_files
    }

    /// Warning about unpinned input, if there is any.
    pub fn warning(&self) -> Option<String> {
        let image = self.unpinned.as_ref()?;
        Some(format!(
            "Marathon's container image {image} has a tag but no digest, so a pull gets whatever the tag then names. \
             The image keeps what was pulled; image.packages = {{ clusterd = {{ marathon = \"…@sha256:…\" }} }} pins it"
        ))
    }

    /// Number of steps.
    pub fn step_count(&self) -> usize {
        self.step_names_and_kinds().count()
    }

    /// Name and kind of each step, in their order.
    pub(crate) fn step_names_and_kinds(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let last = [(MANIFEST, MANIFEST_KIND), (SEAL, SEAL)];
        self.steps.iter().map(|step| (step.name, step.kind)).chain(last)
    }

    /// Source of the packages: `clusterd`, `debs` or `standin`.
    pub fn source(&self) -> &'static str {
        self.label
    }

    /// SHA-256 over all input, in lower-case hexadecimal digits.
    pub fn digest(&self) -> &str {
        &self.digest
    }

    /// Returns all steps in their order, from a new machine to a sealed one. The step [`MANIFEST`] prints the
    /// manifest as its last line.
    pub fn steps(&self, circumstances: &BuildContext) -> Vec<Step> {
        let head = circumstances.head.unclosed_json();
        let key = circumstances.build_key.as_deref().unwrap_or_default();
        let mut steps = self.steps.clone();
        steps.push(Step {
            name: MANIFEST,
            kind: MANIFEST_KIND,
            script: script(
                &[("MANIFEST_HEAD", &head), ("MARATHON_IMAGE", &self.marathon_image), ("KEPT", IN_IMAGE)],
                &[WRITE_MANIFEST],
            ),
        });
        steps.push(Step {
            name: SEAL,
            kind: SEAL,
            script: script(&[("BUILD_KEY", key), ("SUDO_MARK", SUDO_MARK)], SEAL_SCRIPTS),
        });
        for step in &mut steps {
            step.script = Script::default().deadline_factor().text(&step.script).into_text();
        }
        if let Some(proxy) = &self.proxy {
            let direct = quote(&proxy.direct_hosts().collect::<Vec<_>>().join(","));
            let url = quote(proxy.url().expose_secret());
            let router = "$(ip -4 route list default | awk '{ print $3; exit }')";
            let line = format!("export http_proxy={url} https_proxy={url} no_proxy={direct},{router}\n");
            for step in &mut steps {
                step.script.insert_str(0, &line);
            }
        }
        steps
    }

    /// Script that has to succeed on a test machine made from the template. `host` is the machine's name.
    pub(crate) fn smoke_check(&self, host: &str) -> String {
        let check = script(
            &[
                ("EXPECTED_HOST", host),
                ("KEPT", IN_IMAGE),
                ("RECIPE", &self.digest),
                ("OUR_UNITS", &self.our_units),
                ("FOREIGN_UNITS", FOREIGN_UNITS),
                ("MARATHON_IMAGE", &self.marathon_image),
                ("ZOOKEEPER_CLASSES", node::ZOOKEEPER_CLASSES),
            ],
            &[&[include_str!("scripts/smoke.sh")], CHECK].concat(),
        );
        Script::default().deadline_factor().text(&check).into_text()
    }
}

/// Name of the step that prints the manifest as its last line.
pub const MANIFEST: &str = "write manifest";
const UPDATES_KIND: &str = "install_updates";
const MANIFEST_KIND: &str = "write_manifest";

/// Prefix of the lines with which a step reports a warning.
pub(super) const WARNING: &str = "mesostack: warning: ";

/// Comment at the end of the sudo rule of the build's login.
pub(super) const SUDO_MARK: &str = "# mesostack-build";

/// Name and kind of the step that removes the build's own files and data.
const SEAL: &str = "seal";

const PRELUDE: &str = include_str!("scripts/prelude.sh");
const REFRESH_LISTS: &str = include_str!("scripts/lists.sh");
const UNNEEDED_SOURCES: &str = include_str!("scripts/unneeded_sources.sh");
/// Script that defines the function `ending_support`.
pub(crate) const SUPPORT: &str = include_str!("scripts/support.sh");
const WRITE_MANIFEST: &str = include_str!("scripts/manifest.sh");
const CHECK: &[&str] = &[include_str!("scripts/marathon_starts.sh"), include_str!("scripts/check.sh")];
const SEAL_SCRIPTS: &[&str] =
    &[include_str!("scripts/layout.sh"), include_str!("scripts/seal.sh"), include_str!("scripts/sealed.sh")];

fn digest_of(steps: &[Step], files: &[File]) -> String {
    digest(steps, files, &[&[PRELUDE, WRITE_MANIFEST], SEAL_SCRIPTS].concat())
}

/// Creates a step that is no part of a recipe.
pub(crate) fn single_step(
    name: &'static str,
    kind: &'static str,
    variables: &[(&str, &str)],
    body: &str,
) -> Step {
    Step {
        name,
        kind,
        script: Script::default().deadline_factor().text(&script(variables, &[body])).into_text(),
    }
}

/// Reads the file of `image.registry_logins`.
pub(crate) fn registry_logins(spec: &Spec) -> Result<Option<SecretString>> {
    let read = spec.build_logins.as_ref().map(config::RegistryLogins::read).transpose();
    read.map_err(|reason| Error::Obstacles {
        obstacles: vec![mesostack_cluster::Obstacle::new("image.registry_logins", reason)],
    })
}

fn script(variables: &[(&str, &str)], bodies: &[&str]) -> String {
    let mut script = Script::default().text(PRELUDE).variables(variables);
    for body in bodies {
        script = script.text("\n").text(body);
    }
    script.into_text()
}

/// Marathon's container image, if it is not installed from a package.
fn marathon_image(material: &ResolvedPackages) -> Option<&ContainerImage> {
    material.sources.iter().find_map(|source| match source {
        Source::MarathonImage(marathon) => Some(marathon),
        _ => None,
    })
}

/// Name of Marathon's container image for the scripts. Empty if there is none.
fn marathon_name(material: &ResolvedPackages) -> String {
    marathon_image(material).map(ContainerImage::local_name).unwrap_or_default()
}

fn unit_names(ours: &[File]) -> String {
    let names: Vec<&str> = ours
        .iter()
        .filter_map(|file| file.path.strip_prefix("/etc/systemd/system/"))
        .filter(|name| !name.contains('/') && name.ends_with(".service"))
        .collect();
    names.join(" ")
}

/// Temporary path of a file before it is installed at `path`.
fn staging_path(path: &str) -> String {
    format!("{BUILD_DIRECTORY}/files{path}")
}

#[cfg(test)]
mod tests;
