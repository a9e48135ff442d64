//! The section `[image]`: the template of all nodes, and how it is built.

use super::{
    access::read_login,
    additions::Additions,
    base_path::BasePath,
    custom_size::{CustomSize, SizeKeys},
    disk_size::DiskSize,
    mistake::Mistake,
    packages::Packages,
    section::Section,
};

/// The template of all nodes, and how it is built.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Image {
    /// Name or id of the template. Of several templates with the name, the newest ready one is used.
    pub name: String,
    /// Name or id of the base template.
    pub base: String,
    /// Service offering of the build machine.
    pub offering: String,
    /// Processors and memory of the build machine, for a custom offering.
    pub size: CustomSize,
    /// Size of the build machine's root disk, which becomes the size of the image.
    pub root_disk: Option<DiskSize>,
    /// Access to the build machine.
    pub access: BuildAccess,
    /// An existing network for the build machine. Without it, the build makes a temporary network.
    pub network: Option<String>,
    /// Login name on the build machine.
    pub user: String,
    /// Source of the packages of Mesos and Marathon.
    pub packages: Packages,
    /// The users' own packages, files and scripts.
    pub additions: Additions,
}

/// Access to the build machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BuildAccess {
    /// Over SSH, through a temporary port forwarding rule.
    PortForwarding,
    /// Over SSH at its guest address. This works from a machine in the same network.
    GuestAddress,
    /// Not at all: user-data installs everything.
    None,
}

impl Image {
    /// `login` is the default of `user`.
    pub(super) fn read(mut keys: Section<'_, '_>, base_path: &BasePath, login: &str) -> Self {
        let access = [
            ("forward", BuildAccess::PortForwarding),
            ("guest", BuildAccess::GuestAddress),
            ("none", BuildAccess::None),
        ];
        let image = Self {
            name: keys.text("name", "mesos"),
            base: keys.text("base", "Debian 12"),
            offering: keys.text("offering", super::DEFAULT_OFFERING),
            size: CustomSize::read(&mut keys, SizeKeys::WITHOUT_ROLE),
            root_disk: DiskSize::read(&mut keys, "root_disk"),
            access: keys.choice("access", access),
            network: keys.optional_text("network").map(|network| network.value),
            user: read_login(&mut keys, login),
            packages: Packages::read(&mut keys, base_path),
            additions: Additions::read(&mut keys, base_path),
        };
        if image.access == BuildAccess::GuestAddress && image.network.is_none() {
            let span = keys.found.spans.of("image.access");
            let problem = Mistake::new(span, "`image.access = \"guest\"` needs `image.network`");
            let help = "name the network that this machine and the build machine share";
            keys.found.add_problem(problem.help(help));
        }
        keys.reject_unknown_keys();
        image
    }
}
