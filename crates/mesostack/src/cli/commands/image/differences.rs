//! The packages in which a new image differs from the images that the cluster runs.

use std::time::Duration;

use cloudstack::{Client, Id};
use mesostack_cluster::Desired;
use mesostack_config::{Document, lengthened};
use mesostack_image::manifest::{Manifest, PackageChange};
use mesostack_messages::{counted, first_few};
use mesostack_operations::operation::observe_existing;
use serde::Serialize;
use tokio::time::Instant;

use crate::cli::{cluster::Cluster, run::Run};

/// Time limit for the cloud and the nodes together.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The differences from one image.
#[derive(Debug, Serialize)]
pub(super) struct Differences {
    template: Id,
    nodes: Vec<String>,
    /// `None` if the manifest of either image is not known.
    packages: Option<Vec<PackageChange>>,
}

/// Compares a manifest with the manifest of each image of the cluster. The list is empty if there is no cluster.
pub(super) async fn read(
    run: &Run,
    document: &Document,
    client: &Client,
    new: Option<&Manifest>,
) -> miette::Result<Vec<Differences>> {
    let reading = async {
        let observed = observe_existing(client, &Desired::of(&document.spec, None), &document.source).await?;
        if observed.machines.is_empty() {
            return Ok(Vec::new());
        }
        let cluster = Cluster::with_client(run, document.clone(), client.clone()).await?;
        let images = cluster
            .inventory(&observed)
            .images(&cluster.nodes()?, &[], Instant::now() + lengthened(TIMEOUT) / 3)
            .await;
        let differences = images.into_iter().map(|image| Differences {
            packages: new.zip(image.manifest).map(|(new, earlier)| new.changes_since(&earlier)),
            template: image.template,
            nodes: image.nodes,
        });
        Ok(differences.collect())
    };
    run.run_cancellable(Instant::now() + lengthened(TIMEOUT), Box::pin(reading)).await
}

pub(super) fn text(differences: &miette::Result<Vec<Differences>>) -> String {
    let of_image = |Differences { nodes, packages, .. }: &Differences| {
        let image = format!("compared with the image of {}", first_few(nodes, 5));
        let Some(packages) = packages else {
            return format!("not {image}: the manifests could not be read\n");
        };
        let lines = packages.iter().map(|PackageChange { name, from, to }| match (from, to) {
            (Some(from), Some(to)) => format!("~ {name} {from} → {to}"),
            (None, Some(to)) => format!("+ {name} {to}"),
            (_, None) => format!("- {name}"),
        });
        let lines = lines.map(|line| format!("  {}\n", line.escape_debug())).collect::<String>();
        format!("{image}: {} changed\n{lines}", counted(packages.len(), "package"))
    };
    match differences {
        Ok(all) => all.iter().map(of_image).collect(),
        Err(error) => format!("not compared with the cluster's image: {error}\n"),
    }
}
