//! Builds the layer with the kernel of QEMU machines. It lies below a template's layers, so a template's own
//! files take precedence.

use std::fs;
use std::path::Path;

use super::build::{At, BaseError, mmdebstrap, remove, run_inside};
use super::host_packages::HostPackages;
use crate::machines::qemu::KERNEL_IMAGE;

/// Packages to unpack. `tiny-initramfs` is the smallest way to satisfy a dependency of the kernel's package.
const PACKAGES: &str = "linux-image-cloud-amd64,tiny-initramfs,kmod,udev";

/// Parts of the packages that the layer has below `/usr`: the modules, and kmod and udev, which load them.
const KEPT: &[&str] = &[
    "bin/kmod",
    "bin/lsmod",
    "bin/udevadm",
    "lib/modprobe.d",
    "lib/modules",
    "lib/systemd",
    "lib/udev",
    "sbin/depmod",
    "sbin/modinfo",
    "sbin/modprobe",
    "sbin/rmmod",
];

/// Returns the inputs that determine the layer.
pub(super) fn inputs(packages: &HostPackages) -> impl serde::Serialize {
    (PACKAGES, KEPT, &packages.sources)
}

/// Builds the layer in the directory `layer`.
pub(super) fn build(packages: &HostPackages, layer: &Path, progress: &dyn Fn(&str)) -> Result<(), BaseError> {
    progress("mmdebstrap to fetch Debian's cloud kernel; this is done once");
    fs::create_dir_all(layer).at("make", layer)?;
    let unpacked = layer.join("unpacked");
    let what = "fetch the kernel with mmdebstrap (does this host reach its Debian mirror?)";
    mmdebstrap(what, packages, "extract", PACKAGES, &unpacked, progress)?;
    let modules = unpacked.join("lib/modules");
    let release = fs::read_dir(&modules)
        .and_then(|mut releases| releases.next().unwrap_or(Err(std::io::ErrorKind::NotFound.into())))
        .at("find the kernel's release in", &modules)?;
    let release = release.file_name().to_string_lossy().into_owned();
    run_inside("index the kernel's modules", &unpacked, &["/sbin/depmod", &release])?;
    let kept = KEPT.iter().map(|path| ((*path).to_owned(), format!("usr/{path}")));
    for (from, to) in kept.chain([(format!("boot/vmlinuz-{release}"), KERNEL_IMAGE.to_owned())]) {
        let (from, to) = (unpacked.join(from), layer.join(to));
        fs::create_dir_all(to.parent().unwrap_or(layer)).at("make the directory of", &to)?;
        fs::rename(&from, &to).at("move", &from)?;
    }
    remove(&unpacked)
}
