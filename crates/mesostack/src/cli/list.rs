//! `mesostack list`: the account's clusters and kept data disks, and its images in the file's zone.

use std::time::Duration;

use mesostack::{
    image::catalogue,
    inventory::{self, ClusterSummary, KeptDisk},
};

use super::{
    agent_groups::in_groups, cloud::connect, exit::Exit, image::image_table, report::ErrorContext, run::Run,
    table::table,
};

/// The longest time for the cloud's answers.
const TIMEOUT: Duration = Duration::from_secs(60);

pub(super) async fn list(run: &Run) -> miette::Result<Exit> {
    let read = async {
        let document = run.read_file()?;
        let client = connect(run, &document).await?;
        let clusters = inventory::clusters(&client).await.context("could not list the clusters")?;
        // The JSON is a list of clusters. Programs get the images from `image list`.
        if run.options.json {
            return Ok((clusters, Vec::new(), Vec::new()));
        }
        let disks = inventory::kept_disks(&client).await.context("could not list the data disks")?;
        let images = catalogue::list(&client, &document.spec.cloud.zone).await;
        Ok((clusters, disks, images.context("could not list the images")?))
    };
    let (clusters, disks, images) = run.within(TIMEOUT, read).await?;
    run.print_answer(&clusters, || {
        let disks = (!disks.is_empty()).then(|| format!("kept data disks:\n{}", disk_table(&disks)));
        let images = (!images.is_empty()).then(|| format!("images:\n{}", image_table(&images)));
        disks
            .into_iter()
            .chain(images)
            .fold(text(&clusters), |text, part| format!("{}\n\n{part}", text.trim_end()))
    })?;
    Ok(Exit::Done)
}

fn disk_table(disks: &[KeptDisk]) -> String {
    let row = |disk: &KeptDisk| {
        [
            disk.agent.escape_debug().to_string(),
            disk.zone.clone(),
            format!("{}GB", disk.size_gib),
            disk.id.to_string(),
        ]
    };
    table(["AGENT", "ZONE", "SIZE", "ID"], &disks.iter().map(row).collect::<Vec<_>>())
}

fn text(clusters: &[ClusterSummary]) -> String {
    if clusters.is_empty() {
        return "no cluster yet; `mesostack apply` creates one".to_owned();
    }
    let row = |cluster: &ClusterSummary| {
        let created = cluster.created.map(|created| created.strftime("%Y-%m-%d %H:%M").to_string());
        [
            cluster.name.clone(),
            cluster.zone.clone(),
            cluster.masters.to_string(),
            format!("{}{}", cluster.agents, in_groups(&cluster.groups)),
            cluster.running.to_string(),
            created.unwrap_or_default(),
        ]
    };
    let rows = clusters.iter().map(row).collect::<Vec<_>>();
    table(["NAME", "ZONE", "MASTERS", "AGENTS", "RUNNING", "CREATED (UTC)"], &rows)
}
