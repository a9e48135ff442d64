//! `mesostack list`: the account's clusters, the networks and data disks that destroyed clusters have left, the snapshots
//! and the images.

use std::{collections::BTreeMap, path::Path, time::Duration};

use cloudstack::{Client, resource::ListZones};
use mesostack_cluster::{
    JudgedSnapshot, SnapshotOrigin, inventory,
    inventory::{ClusterSummary, KeptDisk, LeftNetwork},
};
use mesostack_config::Document;
use mesostack_image::catalogue;

use super::{config::messages, image::image_table};
use crate::cli::{
    cloud::{connect, connection::ConnectionSettings},
    run::Run,
    terminal::{
        agent_groups::in_groups,
        report::{ErrorContext, UserError},
        table::table,
    },
    usage::exit::Exit,
};

/// The longest time for the cloud's answers.
const TIMEOUT: Duration = Duration::from_secs(60);
/// A file that names no source of keys. A connection does not use its values.
const WITHOUT_KEYS: &str = "[cloud]\nzone = \"any\"\n[access]\nallow = [\"192.0.2.1\"]\n";

pub(super) async fn list(run: &Run) -> miette::Result<Exit> {
    let read = async {
        let (client, zone) = open(run).await?;
        let clusters = inventory::clusters(&client).await.context("could not list the clusters")?;
        // The JSON is a list of clusters. Programs get the images from `image list`.
        let others = if run.options.json { Vec::new() } else { other_tables(&client, zone).await? };
        Ok((clusters, others))
    };
    let (clusters, others) = run.within(TIMEOUT, read).await?;
    run.print_answer(&clusters, || [vec![text(&clusters)], others].concat().join("\n\n"))?;
    Ok(Exit::Done)
}

pub(super) async fn snapshots(run: &Run) -> miette::Result<Exit> {
    let read =
        async { inventory::snapshots(&open(run).await?.0).await.context("could not list the snapshots") };
    let snapshots = run.within(TIMEOUT, read).await?;
    run.print_answer(&snapshots, || snapshot_table(&snapshots))?;
    Ok(Exit::Done)
}

/// Returns the client and the file's zone. Without a file, the keys come from the environment or from the default profile.
async fn open(run: &Run) -> miette::Result<(Client, Option<String>)> {
    let missing = match run.read_file() {
        Ok(document) => return Ok((connect(run, &document).await?, Some(document.spec.cloud.zone))),
        Err(error) if run.lacks_default_file() => error,
        Err(error) => return Err(error),
    };
    let document = Document::parse(WITHOUT_KEYS, "the defaults", Path::new("."))?;
    if let Err(error) = ConnectionSettings::find(&document).await {
        let message = format!("{missing}. No cloud is known without the file: {}", messages(&error));
        let other_way = missing.help().map(|help| format!(". Or {help}")).unwrap_or_default();
        let help = format!("set CLOUDSTACK_API_URL, CLOUDSTACK_API_KEY and CLOUDSTACK_SECRET_KEY{other_way}");
        return Err(UserError::new(message, help).into());
    }
    Ok((connect(run, &document).await?, None))
}

/// Describes left networks, kept data disks, snapshots, and the images of one zone or of all zones. Empty tables are left out.
async fn other_tables(client: &Client, zone: Option<String>) -> miette::Result<Vec<String>> {
    let left = inventory::left_networks(client).await.context("could not list the networks")?;
    let disks = inventory::left_disks(client).await.context("could not list the data disks")?;
    let mut tables = Vec::from_iter((!left.is_empty()).then(|| left_table(&left)));
    if !disks.kept.is_empty() {
        tables.push(format!("kept data disks:\n{}", disk_table(&disks.kept)));
    }
    for name in disks.temporary {
        tables.push(format!(
            "{} is the temporary disk of a restore. If that restore was interrupted, `mesostack restore --app ID --cancel` deletes the disk",
            name.escape_debug()
        ));
    }
    let snapshots = inventory::snapshots(client).await.context("could not list the snapshots")?;
    if !snapshots.is_empty() {
        tables.push(format!("snapshots of data disks:\n{}", snapshot_table(&snapshots)));
    }
    let zones = match zone {
        Some(zone) => vec![zone],
        None => {
            let zones = client.list(&ListZones::new()).await.context("could not list the zones")?;
            zones.into_iter().map(|zone| zone.name).collect()
        }
    };
    for zone in zones {
        let images = catalogue::list(client, &zone).await.context("could not list the images")?;
        if !images.is_empty() {
            tables.push(format!("images in zone {zone}:\n{}", image_table(&images)));
        }
    }
    Ok(tables)
}

fn left_table(networks: &[LeftNetwork]) -> String {
    let row = |network: &LeftNetwork| {
        [
            network.cluster.escape_debug().to_string(),
            network.zone.clone(),
            network.name.escape_debug().to_string(),
            network.addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "),
            network.id.to_string(),
        ]
    };
    let rows = networks.iter().map(row).collect::<Vec<_>>();
    format!(
        "networks that `destroy` had to leave; delete them after the cloud has expunged their machines:\n{}",
        table(["CLUSTER", "ZONE", "NETWORK", "PUBLIC ADDRESS", "ID"], &rows)
    )
}

fn snapshot_table(by_agent: &BTreeMap<String, Vec<JudgedSnapshot>>) -> String {
    let row = |agent: &str, JudgedSnapshot { snapshot, reason, .. }: &JudgedSnapshot| {
        let origin = match snapshot.origin {
            SnapshotOrigin::Policy => "[snapshots]",
            SnapshotOrigin::Backup => "backup",
            SnapshotOrigin::Restore => "restore",
            SnapshotOrigin::Others => "others",
        };
        [
            agent.escape_debug().to_string(),
            snapshot.time(),
            origin.to_owned(),
            format!("{}GB", snapshot.size_gib),
            snapshot.id.to_string(),
            reason.to_string(),
        ]
    };
    let rows = by_agent.iter().flat_map(|(agent, all)| all.iter().map(move |snapshot| row(agent, snapshot)));
    table(["AGENT", "TIME", "TAKEN BY", "SIZE", "ID", "WHY IT STAYS"], &rows.collect::<Vec<_>>())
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
