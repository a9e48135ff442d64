//! Gives the agents of a new file data disks, and asks if the cloud cannot take their snapshots.

use std::path::Path;

use cloudstack::Client;
use mesostack_cluster::{
    Desired, Observed, OpenChoice, discover,
    planner::{LocalConditions, open_choices},
};
use mesostack_operations::OBSERVE_TIMEOUT;

use super::{interview::Interview, proposed_spec, risks};
use crate::cli::terminal::report::Interrupted;

const KEY: &str = "cluster.agent_data_disk";
/// The size of the disk offering Medium of a stock CloudStack.
const SIZE: &str = "20GB";

/// Proposes a size, unless the user has given one. An imported file describes machines without data disks, and gets none.
pub(super) async fn choose(
    interview: &mut Interview<'_>,
    client: Option<&Client>,
    path: &Path,
) -> miette::Result<()> {
    // Agents with a range cannot have data disks.
    let is_decided = [KEY, "cluster.max_agents"].iter().any(|key| interview.proposal.get(key).is_some());
    let is_proposed = !interview.is_import && !is_decided;
    if is_proposed {
        interview.proposal.set(KEY, SIZE);
    }
    let Some(client) = client.filter(|_| interview.proposal.get(KEY).is_some()) else { return Ok(()) };
    let (desired, observed) = match observe(interview, client, path).await {
        Ok(found) => found,
        Err(error) if error.is::<Interrupted>() => return Err(error),
        // A mistake in the file is reported next, and `apply` reads the cloud again.
        Err(_) => return Ok(()),
    };
    if is_proposed && !observed.is_new_cluster() {
        interview.proposal.remove(KEY);
    } else if is_proposed && let Some(obstacle) = observed.obstacle_to_new_disks() {
        interview.proposal.remove(KEY);
        interview.chosen.push(format!("{KEY}: {}. Persistent volumes need that key", obstacle.message));
    } else {
        let choices = open_choices(&desired, &observed, LocalConditions::default());
        if let Some(choice) = choices.iter().find(|choice| matches!(choice, OpenChoice::NoSnapshots(_))) {
            risks::require(interview, choice).await?;
        }
    }
    Ok(())
}

async fn observe(
    interview: &Interview<'_>,
    client: &Client,
    path: &Path,
) -> miette::Result<(Desired, Observed)> {
    let desired = Desired::of(&proposed_spec(&interview.proposal, path)?, None);
    let reading = async { Ok(Box::pin(discover(client, &desired)).await?) };
    let observed = interview.run.within(OBSERVE_TIMEOUT, reading).await?;
    Ok((desired, observed))
}
