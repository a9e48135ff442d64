//! Checks whether an image can be built as described: first without the cloud, then with it. One report
//! contains every problem.

use cloudstack::{Client, Id};
use mesostack_cluster::Obstacle;
use mesostack_config::{BuildAccess, Packages, Proxy, Spec};
use secrecy::SecretString;

use super::{
    build,
    error::{Error, Result},
    kept::{self, NewImage, Supply},
    limits,
    lookup::{BuildInputs, MachineUse, look_up},
    obstacle::{BuildObstacle, UnattendedObstacle},
    package_source::{self, Findings},
    recipe::{Recipe, ResolvedPackages, registry_logins},
    release::Release,
};

/// Checks the recipe and the access to the machine, without calling the cloud.
///
/// # Errors
/// [`Error::Obstacles`] with every problem.
pub fn recipe(spec: &Spec, recipe: &Recipe) -> Result<()> {
    let mut obstacles: Vec<Obstacle> = Vec::new();
    let image = &spec.image;
    if image.access == BuildAccess::GuestAddress && image.network.is_none() {
        obstacles.push(BuildObstacle::GuestAccessWithoutNetwork.into());
    }
    let base_lacks_clusterd = Release::of(&image.base).is_some_and(|release| release.lacks_clusterd());
    if matches!(&image.packages, Packages::ClusterD { archive, .. } if archive.package.is_none())
        && base_lacks_clusterd
    {
        obstacles.push(BuildObstacle::BaseWithoutClusterd { base: image.base.clone() }.into());
    }
    if image.access == BuildAccess::None {
        if recipe.uploads_local_files() {
            obstacles.push(UnattendedObstacle::LocalFiles.into());
        }
        if spec.proxy.as_ref().is_some_and(Proxy::has_login) {
            obstacles.push(UnattendedObstacle::ProxyLogin.into());
        }
        if obstacles.is_empty()
            && let Err(too_long) = build::check_user_data(&image.name, recipe)
        {
            obstacles.push(UnattendedObstacle::UserData(too_long).into());
        }
    }
    if obstacles.is_empty() { Ok(()) } else { Err(Error::Obstacles { obstacles }) }
}

/// Result of all checks before a build.
#[derive(Debug)]
pub struct Checked {
    /// The reason why the zone builds no image, if it is simulated.
    pub simulated: Option<Obstacle>,
    /// The result of the check of the packages and their source, or [`Error::PackageSource`]. The warnings hold in both cases.
    pub source: Result<Findings>,
    /// The ways in which the neighbours in a shared network can attack the build's machines.
    pub warnings: Vec<String>,
}

/// Runs [`recipe`], and checks that the zone, offering, base template and network or network offering exist, and that the
/// account's limits allow the build. Then checks the source of the packages, unless the zone is simulated.
///
/// # Errors
/// [`Error::Obstacles`] with every problem of the recipe and the zone, or [`Error::Cloud`] if a call fails.
pub async fn everything(client: &Client, spec: &Spec, of: &Recipe) -> Result<Checked> {
    let (inputs, supply, remarks) = inputs(client, spec, of).await?;
    let simulated = inputs.simulation_obstacle();
    let mut source = if simulated.is_some() {
        Ok(Findings::default())
    } else {
        package_source::check_missing(&spec.image.packages, &inputs.base.name, &supply).await.accept()
    };
    if let Ok(findings) = &mut source {
        findings.remarks.extend(remarks);
    }
    Ok(Checked { simulated, source, warnings: inputs.network.warnings })
}

/// Checks the sources that the next build needs. Also returns the image that keeps all its packages, if there is one.
///
/// # Errors
/// A local file or folder cannot be used, or the images cannot be listed.
pub async fn needed_sources(client: &Client, spec: &Spec) -> Result<(Option<Id>, Findings)> {
    let image = &spec.image;
    let wanted = ResolvedPackages::load(&image.packages, None).await?.wanted();
    let new = NewImage::of_file(image);
    let images = kept::list(client, &spec.cloud.zone).await?;
    let supply = wanted.supply_of_build(&images, new)?;
    // Without a look-up of the base, only a refusal is certain.
    wanted.check_fit(&images, new, None)?;
    let findings = package_source::check_missing(&image.packages, &image.base, &supply).await;
    Ok((supply.image.filter(|_| supply.missing.is_empty()).map(|image| image.id), findings))
}

/// Reads the logins for registries if the build pulls Marathon's container image. Other builds work without their file.
pub(crate) fn needed_logins(spec: &Spec, supply: &Supply) -> Result<Option<SecretString>> {
    if !supply.downloads_marathon() {
        return Ok(None);
    }
    if spec.image.access == BuildAccess::None && spec.build_logins.is_some() {
        return Err(Error::Obstacles { obstacles: vec![UnattendedObstacle::RegistryLogin.into()] });
    }
    registry_logins(spec)
}

/// Checks that a folder of packages fits the base. Returns remarks on what is not known.
pub(crate) fn folder_fit(spec: &Spec, recipe: &Recipe, inputs: &BuildInputs) -> Result<Vec<String>> {
    recipe.wanted().check_fit(&inputs.keeping, inputs.new_image(spec), inputs.base.arch.as_deref())
}

async fn inputs(client: &Client, spec: &Spec, of: &Recipe) -> Result<(BuildInputs, Supply, Vec<String>)> {
    let offline = recipe(spec, of);
    let online = look_up(client, spec, MachineUse::Build).await;
    match (offline, online) {
        (Err(Error::Obstacles { obstacles: mut all }), Err(Error::Obstacles { obstacles })) => {
            all.extend(obstacles);
            Err(Error::Obstacles { obstacles: all })
        }
        (offline, online) => {
            let inputs = offline.and(online)?;
            let supply = of.supply(&inputs.keeping, inputs.new_image(spec))?;
            let remarks = folder_fit(spec, of, &inputs)?;
            needed_logins(spec, &supply)?;
            limits::check(client, spec, &inputs, &supply).await.map(|()| (inputs, supply, remarks))
        }
    }
}
