//! `mesostack image`: builds, lists and removes images.

mod build;
mod differences;
mod gc;
mod list;
mod packages;

use std::{path::PathBuf, time::Duration};

use mesostack_image::{recipe::Recipe, validate};
use serde_json::json;

pub(super) use self::{
    build::{PackagesFrom, Rebuild, build},
    list::{image_table, names},
};
use crate::cli::{
    arguments::{GlobalOptions, Image},
    cloud::connect,
    run::Run,
    terminal::report::ErrorContext,
    usage::exit::Exit,
};

pub(super) use self::build::build_from_folder;

/// Time limit for commands that only read.
const QUERY_TIMEOUT: Duration = Duration::from_secs(120);
/// Time limit for removals.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(10 * 60);

pub(super) async fn image(run: &Run, command: Image) -> miette::Result<Exit> {
    match command {
        Image::Build { on_error, if_changed, download } => {
            let rebuild = if if_changed { Rebuild::IfChanged } else { Rebuild::Always };
            let origin = if download { PackagesFrom::Sources } else { PackagesFrom::EarlierImage };
            build(run, on_error, rebuild, origin).await?;
            Ok(Exit::Done)
        }
        Image::Packages(arguments) => Box::pin(packages::packages(run, &arguments)).await,
        Image::Validate => validate_image(run).await,
        Image::List => list::list(run).await,
        Image::Delete { image, confirmation } => list::delete(run, &image, confirmation).await,
        Image::Prune { keep, confirmation } => list::prune(run, keep, confirmation).await,
        Image::Gc { build, confirmation } => gc::gc(run, build, confirmation).await,
    }
}

/// Returns the folder for the keys of kept builds: that of the file.
fn key_directory(options: &GlobalOptions) -> PathBuf {
    options.file.parent().map(PathBuf::from).unwrap_or_default()
}

async fn validate_image(run: &Run) -> miette::Result<Exit> {
    let document = run.read_file()?;
    let spec = &document.spec;
    run.within(QUERY_TIMEOUT, async {
        let recipe = Recipe::of_spec(spec, None).await.context("the build recipe cannot be created")?;
        let of_recipe = recipe.warning();
        if let Some(message) = &of_recipe {
            run.warn(message);
        }
        let client = connect(run, &document).await?;
        let checked = validate::everything(&client, spec, &recipe).await;
        let validate::Checked { simulated, source, warnings } =
            build::locate_obstacles(checked, &document.source)?.context("the image could not be checked")?;
        for message in &warnings {
            run.warn(message);
        }
        let source = source.context("the image could not be checked")?;
        for remark in source.offered().iter().chain(&source.remarks) {
            run.print_note(remark);
        }
        let of_file = document.warnings.iter().map(ToString::to_string);
        let answer = json!({
            "image": spec.image.name,
            "recipe": recipe.digest(),
            "offers": source.offers,
            "warnings": Vec::from_iter(of_file.chain(of_recipe).chain(warnings)),
            "remarks": source.remarks,
        });
        run.print_answer(&answer, || {
            let name = &spec.image.name;
            let recipe =
                format!("digest of the recipe (what the build installs and runs): {}", recipe.digest());
            match simulated {
                Some(obstacle) => format!("image {name} is valid, but {}\n{recipe}", obstacle.message),
                None => format!("image {name} can be built\n{recipe}"),
            }
        })
    })
    .await?;
    Ok(Exit::Done)
}
