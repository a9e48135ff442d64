//! `mesostack list`: the account's clusters, and its images in the file's zone.

use std::time::Duration;

use mesostack::{
    image::catalogue,
    inventory::{self, ClusterSummary},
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
            return Ok((clusters, Vec::new()));
        }
        let images = catalogue::list(&client, &document.spec.cloud.zone).await;
        Ok((clusters, images.context("could not list the images")?))
    };
    let (clusters, images) = run.run_cancellable(run.deadline(TIMEOUT), read).await?;
    run.print_answer(&clusters, || match images.is_empty() {
        true => text(&clusters),
        false => format!("{}\n\nimages:\n{}", text(&clusters).trim_end(), image_table(&images)),
    })?;
    Ok(Exit::Done)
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
