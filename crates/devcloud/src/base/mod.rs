//! Builds the base template: a small Debian 12 with cloud-init, like a CloudStack image.
//!
//! Each recipe is built once and kept in the host's cache. A zone copies it as a layer with hard links, so
//! emptying the cache does not harm a zone. The recipe includes the host's mirrors, proxies and certificate
//! authorities. Without them apt would find no packages on a closed network.

mod build;
mod host_packages;
mod kernel;
mod recipe;

use std::path::Path;

pub use self::build::BaseError;
use self::host_packages::HostPackages;
pub use self::host_packages::reachable;
use self::recipe::Recipe;
use crate::driver::{BaseTemplate, LayerId};
use crate::machines::qemu::KERNEL_LAYER;

/// Name of the base template in the zone.
pub const NAME: &str = "Debian 12";

/// Provides the base template as a layer in `layers`. Builds it into `cache` if it is not there yet.
///
/// Reports each step to `progress`, in words that follow "waits for". Blocks, for a minute or more if it builds.
///
/// # Errors
/// Returns an error if mmdebstrap fails, with the end of its output, or if a directory cannot be written.
pub fn prepare(cache: &Path, layers: &Path, progress: &dyn Fn(&str)) -> Result<BaseTemplate, BaseError> {
    let recipe = Recipe::new(HostPackages::find());
    let layer = LayerId(format!("debian-12-{}", recipe.digest()));
    let bytes = build::provide_layer(
        &cache.join(&layer.0),
        &layers.join(&layer.0),
        |tree| build::base_template(&recipe, tree, progress),
        || progress("its copy of the base template"),
    )?;
    Ok(BaseTemplate {
        name: NAME.to_owned(),
        os_type: "Debian GNU/Linux 12 (64-bit)".to_owned(),
        layers: vec![layer],
        bytes,
    })
}

/// Provides the kernel of QEMU machines as a layer in `layers`, like [`prepare`]. A zone keeps its first kernel,
/// since its machines' disks have that kernel's modules.
pub(crate) fn prepare_kernel(cache: &Path, layers: &Path, progress: &dyn Fn(&str)) -> Result<(), BaseError> {
    let packages = HostPackages::find();
    build::provide_layer(
        &cache.join(format!("{KERNEL_LAYER}-{}", recipe::digest(&kernel::inputs(&packages)))),
        &layers.join(KERNEL_LAYER),
        |tree| kernel::build(&packages, tree, progress),
        || progress("its copy of the kernel"),
    )
    .map(drop)
}

/// Returns the base template if it is in `layers` already. Never builds it.
pub fn present(layers: &Path) -> Option<BaseTemplate> {
    let recipe = Recipe::new(HostPackages::find());
    let layer = LayerId(format!("debian-12-{}", recipe.digest()));
    let bytes = build::size_of(&layers.join(&layer.0))?;
    Some(BaseTemplate {
        name: NAME.to_owned(),
        os_type: "Debian GNU/Linux 12 (64-bit)".to_owned(),
        layers: vec![layer],
        bytes,
    })
}
