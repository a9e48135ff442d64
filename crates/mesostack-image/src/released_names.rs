//! Functions that programs written for earlier releases use. mesostack itself uses [`Recipe::of_spec`].

use std::path::Path;

use mesostack_config::{Image, TaskFeatures};

use crate::{Result, recipe::Recipe};

impl Recipe {
    /// Loads a recipe like [`Recipe::of_spec`], without limits and Docker.
    ///
    /// # Errors
    /// Those of [`Recipe::of_spec`].
    pub async fn load(image: &Image, standin: Option<&Path>) -> Result<Self> {
        Self::of_image(image, TaskFeatures::default(), standin).await
    }
}
