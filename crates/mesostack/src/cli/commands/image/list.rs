//! `mesostack image list`, `image delete` and `image prune`.

use cloudstack::Client;
use mesostack_config::Document;
use mesostack_image::{
    catalogue,
    catalogue::Image,
    kept::{self, LastCopy},
};
use mesostack_messages::counted;
use serde_json::json;

use super::{QUERY_TIMEOUT, REMOVAL_TIMEOUT};
use crate::cli::{
    arguments::Confirmation,
    cloud::{check_zone, connect, connect_quietly},
    run::Run,
    terminal::{report::ErrorContext, table::table},
    usage::exit::Exit,
};

pub(super) async fn list(run: &Run) -> miette::Result<Exit> {
    let document = run.read_file()?;
    let listing = async { images(&connect(run, &document).await?, &document).await };
    let images = run.within(QUERY_TIMEOUT, listing).await?;
    run.print_answer(&images, || image_table(&images))?;
    Ok(Exit::Done)
}

/// Returns the names of the images in the file's zone.
pub(in crate::cli) async fn names(document: &Document) -> miette::Result<Vec<String>> {
    let client = connect_quietly(document).await?;
    let mut names: Vec<_> = images(&client, document).await?.into_iter().map(|image| image.name).collect();
    names.sort_unstable();
    names.dedup();
    Ok(names)
}

/// Lists the images of the file's zone. If there are none, checks that the zone exists.
async fn images(client: &Client, document: &Document) -> miette::Result<Vec<Image>> {
    let images = catalogue::list(client, &document.spec.cloud.zone).await;
    let images = images.context("could not list the images")?;
    if images.is_empty() {
        check_zone(client, document).await?;
    }
    Ok(images)
}

/// Describes images for people.
pub(in crate::cli) fn image_table(images: &[Image]) -> String {
    if images.is_empty() {
        return "there are no images yet; `mesostack image build` builds one".to_owned();
    }
    let rows: Vec<_> = images
        .iter()
        .map(|image| {
            let state = if image.ready { "ready" } else { "not ready" };
            [
                image.name.clone(),
                image.id.to_string(),
                image.label.head.built.strftime("%Y-%m-%d %H:%M").to_string(),
                image.label.head.source.clone(),
                state.to_owned(),
                image.machines.len().to_string(),
            ]
        })
        .collect();
    table(["NAME", "ID", "BUILT (UTC)", "PACKAGES", "STATE", "MACHINES"], &rows)
}

/// Warns of the packages that end with these images. A warning is printed with `--yes` and `--quiet` too.
async fn warn_of_last_copies(
    run: &Run,
    client: &Client,
    document: &Document,
    deleted: &[&Image],
) -> miette::Result<Vec<LastCopy>> {
    let ids = Vec::from_iter(deleted.iter().filter(|image| image.machines.is_empty()).map(|image| &image.id));
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let listing =
        async { kept::list(client, &document.spec.cloud.zone).await.context("nothing was deleted") };
    let last = kept::last_copies(&run.within(QUERY_TIMEOUT, listing).await?, &ids);
    for copy in &last {
        run.warn(format!("{copy}. Without that image, a build with this version needs its source, or a folder from `mesostack image packages`"));
    }
    Ok(last)
}

pub(super) async fn delete(run: &Run, wanted: &str, confirmation: Confirmation) -> miette::Result<Exit> {
    let document = run.read_file()?;
    let deadline = run.deadline(REMOVAL_TIMEOUT);
    let client = connect(run, &document).await?;
    let images = images(&client, &document).await?;
    let image =
        catalogue::find_image(&images, wanted, &document.spec.cloud.zone).context("nothing was deleted")?;
    let last_copies = warn_of_last_copies(run, &client, &document, &[image]).await?;
    let question = format!("Delete image {} ({})?", image.name, image.id);
    // An image with machines is refused below, without a question.
    if image.machines.is_empty() && run.is_dry_run {
        run.print_answer(image, || format!("  - image {} ({})", image.name, image.id))?;
        return Ok(Exit::Changes);
    }
    if image.machines.is_empty() && !confirmation.confirm(run, &question).await? {
        run.print_note("nothing was deleted");
        return Ok(Exit::Failed);
    }
    catalogue::delete(&client, image, deadline).await.context("nothing was deleted")?;
    run.print_result(&json!({ "deleted": image.id, "last_copies": last_copies }), || {
        format!("image {} ({}) is deleted", image.name, image.id)
    })?;
    Ok(Exit::Done)
}

pub(super) async fn prune(run: &Run, keep: u16, confirmation: Confirmation) -> miette::Result<Exit> {
    let document = run.read_file()?;
    let client = connect(run, &document).await?;
    let images = run.within(QUERY_TIMEOUT, images(&client, &document)).await?;
    let surplus = catalogue::surplus(&images, &document.spec.image.name, keep.into());
    let last_copies = warn_of_last_copies(run, &client, &document, &surplus).await?;
    let lines =
        surplus.iter().map(|image| format!("  - image {} ({})\n", image.name, image.id)).collect::<String>();
    if run.is_dry_run {
        run.print_answer(&json!({ "images": surplus, "last_copies": last_copies }), || {
            format!("{lines}{} to delete", counted(surplus.len(), "image"))
        })?;
        return Ok(Exit::of_preview(!surplus.is_empty()));
    }
    if !surplus.is_empty() {
        run.print_note(lines.trim_end());
        if !confirmation.confirm(run, "Delete these images?").await? {
            run.print_note("nothing was deleted");
            return Ok(Exit::Failed);
        }
    }
    for image in catalogue::deletion_order(&surplus) {
        let deleted =
            run.until_interrupted(catalogue::delete(&client, image, run.deadline(REMOVAL_TIMEOUT))).await?;
        deleted.context("not all images were deleted")?;
    }
    let ids = surplus.iter().map(|image| &image.id).collect::<Vec<_>>();
    run.print_result(&json!({ "deleted": ids, "last_copies": last_copies }), || {
        format!("{} deleted", counted(ids.len(), "image"))
    })?;
    Ok(Exit::Done)
}
