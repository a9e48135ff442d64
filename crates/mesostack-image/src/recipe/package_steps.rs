//! The steps that get Mesos and Marathon, install them, and keep their files in the image.
//!
//! The scripts are the same whether files arrive from an earlier image or are downloaded, so both builds have the same digest.

use super::{
    BUILD_DIRECTORY, REFRESH_LISTS, ResolvedPackages, Step, marathon_image, script,
    sources::{TRUST, add_sources, add_sources_again, added_lists, install_packages, pull_marathon},
};
use crate::kept::{ARRIVED, IN_IMAGE, Wanted};

/// Kind of the first step that needs the files of an earlier image or of a folder.
pub(crate) const TAKE_KEPT_KIND: &str = "take_kept_packages";
/// Path at which the build machine gets the logins for registries. The file is in memory, so no image has it.
pub(crate) const LOGINS: &str = "/run/mesostack-registry-logins.json";
/// Advice for a build that cannot use the packages of an earlier image.
pub(crate) const INSTEAD_OF_KEPT: &str = "`mesostack image build --download` takes the packages from their sources, and \
    image.packages = { folder = \"…\" } takes them from a folder. After `mesostack image delete` of a damaged image, \
    the build uses an older image";

pub(super) const KEPT: &str = include_str!("scripts/kept.sh");
pub(super) const PULL: &str = include_str!("scripts/pull.sh");

/// Advice for a build that cannot use ClusterD's archive, its key or its package.
const INSTEAD_OF_CLUSTERD: &str = "Name ClusterD's package with a checksum that you trust, which needs no key \
    (image.packages = { clusterd = { package = { url = \"https://….deb\", sha256 = \"…\" } } }), a mirror of the archive \
    (image.packages = { clusterd = { mirror = \"https://…\", key = \"…\", fingerprint = \"…\" } }), a folder from \
    `mesostack image packages` (image.packages = { folder = \"…\" }) or packages of your own (image.packages = { debs = [ … ] })";

/// Advice for a build that cannot pull Marathon's container image.
const INSTEAD_OF_MARATHON: &str = "Name a copy of the image in another registry (image.packages = { clusterd = { marathon = \
    \"registry.example.org/marathon@sha256:…\" } }), or a folder from `mesostack image packages` (image.packages = { folder = \"…\" })";

pub(super) fn package_steps(material: &ResolvedPackages) -> Vec<Step> {
    let wanted = material.wanted();
    let is_from_folder = wanted.folder_name().is_some();
    let folder =
        if wanted == Wanted::StandIns { format!("{BUILD_DIRECTORY}/packages") } else { IN_IMAGE.to_owned() };
    let kept = ("KEPT", folder.as_str());
    let image =
        marathon_image(material).map(mesostack_config::ContainerImage::local_name).unwrap_or_default();
    let marathon = ("MARATHON_IMAGE", image.as_str());
    let instead = ("INSTEAD", if image.is_empty() || is_from_folder { "" } else { INSTEAD_OF_CLUSTERD });
    let mut steps = Vec::new();
    let mut add = |name, kind, variables: &[(&str, &str)], bodies: &[&str]| {
        steps.push(Step { name, kind, script: script(variables, bodies) });
    };

    let downloads =
        Vec::from_iter(wanted.sources().iter().filter(|key| key.is_download()).map(ToString::to_string));
    let taken = if is_from_folder { "all".to_owned() } else { downloads.join(" ") };
    let variables = [kept, ("ARRIVED", ARRIVED), ("SOURCES", &taken), ("INSTEAD", INSTEAD_OF_KEPT)];
    add("take kept packages", TAKE_KEPT_KIND, &variables, &[KEPT, include_str!("scripts/take_kept.sh")]);
    let sources = add_sources(material);
    if !sources.is_empty() {
        add("fetch package sources", "fetch_package_sources", &[kept, instead], &[KEPT, TRUST, &sources]);
    }
    let lists = added_lists(material);
    if !lists.is_empty() {
        let bodies = [REFRESH_LISTS, NEW_LISTS, &format!("refresh_new_lists {lists}\n")];
        add("refresh package lists again", "refresh_package_lists_again", &[instead], &bodies);
    }
    let bodies = [KEPT, include_str!("scripts/install_kept.sh"), &install_packages(material)];
    add("install Mesos and Marathon", "install_mesos_and_marathon", &[kept, instead], &bodies);
    let archives = add_sources_again(material);
    if !archives.is_empty() {
        add("add your archives", "add_own_archives", &[], &[TRUST, REFRESH_LISTS, NEW_LISTS, &archives]);
    }
    if !image.is_empty() {
        let variables = [kept, marathon, ("LOGINS", LOGINS), ("INSTEAD", INSTEAD_OF_MARATHON)];
        let bodies = [KEPT, PULL, &pull_marathon(material), include_str!("scripts/marathon_container.sh")];
        add("pull Marathon's container image", "pull_marathon's_container_image", &variables, &bodies);
    }
    // Packages from a private source are not for the tasks to read.
    add("keep the packages", "keep_packages", &[kept], &[KEPT, "write_checksums\nchmod 0700 \"$KEPT\"\n"]);
    let bodies = [include_str!("scripts/programs.sh"), include_str!("scripts/web_interface.sh")];
    add("find the daemons", "find_the_daemons", &[marathon, instead], &bodies);
    steps
}

const NEW_LISTS: &str = include_str!("scripts/new_lists.sh");
