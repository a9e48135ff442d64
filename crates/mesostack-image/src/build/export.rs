//! The copy of an image's kept packages to a folder of this computer. Its machine is named and removed as that of a build.

use std::path::Path;

use cloudstack::Id;
use mesostack_config::{BuildAccess, Spec};
use mesostack_messages::events::Event;
use tokio::time::Instant;

use super::{Build, Builder, Options, graph, machine::MachineKind, run::PHASE};
use crate::{
    Error, Result,
    kept::{self, CHECKSUMS, Folder, IN_IMAGE, KeepingImage, NewFolder, NewImage},
    lookup::{MachineUse, look_up},
    obstacle::UnattendedObstacle,
    recipe::Recipe,
};

pub(super) const COPY: &str = "copy the packages";

/// A folder with the packages of an image.
#[derive(Clone, Debug)]
pub struct Exported {
    pub folder: Folder,
    pub image: Id,
    /// Temporary resources that still exist, with the reason. `image gc` removes them later.
    pub leftovers: Option<String>,
}

impl Builder {
    /// Writes the packages of `recipe` from an image to a new folder. Returns `None` if no image keeps all these packages.
    ///
    /// # Errors
    /// Returns the first failure, after the removal of the temporary resources.
    pub async fn export_packages(
        &self,
        spec: &Spec,
        recipe: &Recipe,
        options: &Options,
        target: &Path,
    ) -> Result<Option<Exported>> {
        let began = Instant::now();
        let folder = NewFolder::begin(target)?;
        let run = self.begin(options);
        let images =
            run.until_stopped("list the images", kept::list(&self.client, &spec.cloud.zone)).await??;
        let supply = recipe.wanted().supply(&images, NewImage::of_file(&spec.image))?;
        let Some(image) = supply.image.filter(|_| supply.missing.is_empty()) else { return Ok(None) };
        if spec.image.access == BuildAccess::None {
            return Err(Error::Obstacles { obstacles: vec![UnattendedObstacle::Export.into()] });
        }
        // The machine starts from the image, so the file's base may be gone.
        let mut spec = spec.clone();
        spec.image.base = image.id.to_string();
        spec.image.root_disk = None;
        let inputs = run
            .until_stopped(
                "look up the names in the file",
                Box::pin(look_up(&self.client, &spec, MachineUse::Export)),
            )
            .await??;
        for message in inputs.network.warnings.clone() {
            self.listener.on_event(Event::Warning { message });
        }
        self.announce(graph::of_export());
        let build = self.build_of(run, &spec, recipe, options, inputs);
        let copied = Box::pin(build.copy_packages(&image, folder)).await;
        let leftovers = Box::pin(build.remove_all()).await;
        let folder = copied?;
        self.listener.on_event(Event::PhaseDone { phase: PHASE.to_owned(), took: began.elapsed() });
        Ok(Some(Exported { folder, image: image.id, leftovers }))
    }
}

impl Build<'_> {
    async fn copy_packages(&self, image: &KeepingImage, folder: NewFolder) -> Result<Folder> {
        let run = &self.run;
        let site = self.prepare_site().await?;
        let shell = self.start_first_machine(&site, MachineKind::Earlier, &image.id).await?.shell;
        let files = folder.files();
        let download = async |name: &str| {
            run.report_waiting(COPY, name);
            let from = format!("{IN_IMAGE}/{name}");
            run.on_machine(&format!("copy {name}"), shell.download(&from, &files.join(name), run.deadline))
                .await
        };
        run.step(COPY, async {
            download(CHECKSUMS).await?;
            for name in folder.listed_names(image.checksums.as_deref())? {
                download(&name).await?;
            }
            Ok((folder.finish().await?, None))
        })
        .await
    }
}
