//! `mesostack image packages`: writes the packages of Mesos and Marathon to a folder.

use std::{path::Path, sync::Arc, time::Duration};

use mesostack_config::{BuildAccess, Document, lengthened};
use mesostack_image::{
    Builder, Error,
    build::{Exported, Options, Ssh},
    download::{Platform, download},
    kept::Folder,
    recipe::Recipe,
};
use serde_json::json;

use super::build::explained;
use crate::cli::{
    arguments::ImagePackages,
    cloud::connect,
    cluster::holder::holder,
    run::{Run, journal::start_journal},
    terminal::report::{ErrorContext, Interrupted},
    usage::exit::Exit,
};

const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(3600);
const FAILURE: &str = "the packages were not written";

pub(super) async fn packages(run: &Run, arguments: &ImagePackages) -> miette::Result<Exit> {
    let document = run.read_file()?;
    let target = &arguments.folder;
    let exported = if arguments.download { None } else { export(run, &document, target).await? };
    let folder = if let Some(exported) = &exported {
        exported.folder.clone()
    } else {
        if !arguments.download {
            run.warn("no image keeps all the packages of `image.packages`, so the folder can get other files than a cluster runs");
        }
        run.print_note("downloading the packages");
        let base = arguments.base.as_ref().unwrap_or(&document.spec.image.base);
        let platform = Platform { base, architecture: &arguments.architecture };
        let downloading =
            Box::pin(async { download(&document.spec, platform, target).await.context(FAILURE) });
        run.within(DOWNLOAD_TIMEOUT, downloading).await?
    };
    if document.spec.image.access == BuildAccess::None {
        run.warn("a build copies a folder over SSH, so a build from this folder needs another `image.access` than \"none\"");
    }
    let left = exported.as_ref().and_then(|one| one.leftovers.as_ref());
    if let Some(left) = left {
        run.warn(format!("a temporary resource could not be removed: {left}"));
    }
    let image = exported.as_ref().map(|one| &one.image);
    let result = json!({ "folder": folder.path.to_string_lossy(), "files": folder.files, "image": image, "left": left });
    run.print_result(&result, || text(&folder, &super::key_directory(&run.options)))?;
    Ok(Exit::Done)
}

async fn export(run: &Run, document: &Document, target: &Path) -> miette::Result<Option<Exported>> {
    let spec = &document.spec;
    let recipe = Recipe::of_spec(spec, None).await.context(FAILURE)?;
    let note_download = || run.print_note("with --download, this command needs no cloud");
    let client = connect(run, document).await.inspect_err(|_| note_download())?;
    Box::pin(super::build::check_first_machine(run, document, &client))
        .await
        .inspect_err(|_| note_download())?;
    let journal = start_journal(run, "image packages", spec, &client);
    let builder =
        Builder { client, access: Arc::new(Ssh), listener: journal.listener(), stop: run.stop.clone() };
    let mut options = Options::new(holder());
    options.lifetime = run.options.deadline.unwrap_or(lengthened(options.lifetime));
    let exported = Box::pin(builder.export_packages(spec, &recipe, &options, target)).await;
    journal.finish(&exported, &run.stop);
    match exported {
        Err(Error::Cancelled { .. }) => return Err(Interrupted::with_advice("no folder was written").into()),
        Err(Error::Cloud { .. } | Error::Obstacles { .. }) => note_download(),
        _ => {}
    }
    explained(exported, document, FAILURE)
}

/// Lists the files, with the line for the mesostack.toml in `home`.
fn text(folder: &Folder, home: &Path) -> String {
    let home = Path::new(".").join(home).canonicalize().unwrap_or_default();
    let path = folder.path.strip_prefix(home).unwrap_or(&folder.path).display().to_string();
    let value = format!("{{ folder = {} }}", json!(path));
    let value = if folder.has_container_image() { value } else { format!("{{ debs = {value} }}") };
    let names = folder.files.keys().map(|name| format!("  {name}\n")).collect::<String>();
    format!(
        "the folder {path} has these files, with their checksums:\n{names}To build from it in another zone or account, write under [image]: packages = {value}"
    )
}
