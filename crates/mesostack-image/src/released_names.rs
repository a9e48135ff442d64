//! Functions that programs written for earlier releases use. mesostack itself calls none of them.

use std::path::Path;

use cloudstack::Client;
use mesostack_cluster::Obstacle;
use mesostack_config::{Image, Spec, TaskFeatures};

use crate::{
    Result,
    package_source::Findings,
    recipe::Recipe,
    validate::{against_zone, everything},
};

impl Recipe {
    /// Loads a recipe like [`Recipe::of_spec`], without limits and Docker.
    ///
    /// # Errors
    /// Those of [`Recipe::of_spec`].
    #[deprecated = "mesostack uses `Recipe::of_spec`"]
    #[doc(hidden)]
    pub async fn load(image: &Image, standin: Option<&Path>) -> Result<Self> {
        Self::of_image(image, TaskFeatures::default(), standin).await
    }
}

/// Works like [`against_zone`], without its result.
#[deprecated = "mesostack uses `validate::against_zone`"]
#[doc(hidden)]
pub async fn against_cloud(client: &Client, spec: &Spec, of: &Recipe) -> Result<()> {
    against_zone(client, spec, of).await.map(drop)
}

/// Works like [`everything`], without its warnings.
#[deprecated = "mesostack uses `validate::everything`"]
#[doc(hidden)]
pub async fn with_package_source(
    client: &Client,
    spec: &Spec,
    of: &Recipe,
) -> Result<(Option<Obstacle>, Findings)> {
    let checked = everything(client, spec, of).await?;
    Ok((checked.simulated, checked.source?))
}
