//! Removal of probes, with their tasks, volumes and reservations.

use std::collections::BTreeMap;

use futures::future::join_all;
use mesos::{Error, Reply};
use mesostack_messages::wait::{Check, Pace, poll};
use tokio::time::Instant;

use super::{
    Gateway,
    observe::{INTERVAL, request_deadline},
    probe::{PREFIX, Probe, is_probe},
};

/// Removes the probes that earlier runs have left. Returns their ids.
pub(super) async fn remove_earlier(gateway: &Gateway) -> Result<Vec<String>, Error> {
    let mut removed = Vec::new();
    for spec in gateway.marathon.run_specs(request_deadline()).await?.into_iter().filter(is_probe) {
        gateway.marathon.remove(spec.kind, &spec.id, request_deadline()).await?;
        removed.push(spec.id);
    }
    Ok(removed)
}

/// Removes the probes that are still `defined`, and waits until the tasks of all probes have ended and no probe has a reservation.
/// Returns what is left at the deadline.
pub(super) async fn remove(
    gateway: &Gateway,
    probes: &[Probe],
    mut defined: Vec<&Probe>,
    deadline: Instant,
) -> Vec<String> {
    let mut pace = Pace::up_to(INTERVAL);
    poll(async || {
        let removals = defined.iter().map(async |probe| Some((*probe, definition(gateway, probe).await?)));
        let mut left: Vec<_>;
        (defined, left) = join_all(removals).await.into_iter().flatten().unzip();
        let (tasks, reservations) = tokio::join!(tasks(gateway, probes), reservations(gateway));
        left.extend(tasks.into_iter().chain(reservations));
        if left.is_empty() {
            Check::Done(left)
        } else {
            let pause = pace.next_pause();
            let pause = if defined.is_empty() { pause } else { INTERVAL };
            Check::again_until(pause, deadline - pause, left)
        }
    })
    .await
}

/// Removes a definition. Returns its id with the error if that fails.
pub(super) async fn definition(gateway: &Gateway, probe: &Probe) -> Option<String> {
    let id = probe.id();
    let error = gateway.marathon.remove(probe.kind.definition_kind(), &id, request_deadline()).await.err()?;
    Some(format!("{id} ({error})"))
}

/// Lists the probes' executors that still run. An agent that does not answer is skipped: Marathon ends its tasks when it returns.
async fn tasks(gateway: &Gateway, probes: &[Probe]) -> Vec<String> {
    let nodes =
        probes.iter().map(|probe| (probe.place.node.number, &probe.place.node)).collect::<BTreeMap<_, _>>();
    let found = nodes.into_values().map(|node| async move {
        let executors =
            gateway.agent(node.address).executors(request_deadline()).await.unwrap_or_default().into_iter();
        let running =
            executors.filter(|one| one.is_running && probes.iter().any(|probe| one.id.contains(&probe.name)));
        running.map(|one| format!("the task {} on {}", one.id, node.name())).collect::<Vec<_>>()
    });
    join_all(found).await.concat()
}

/// Lists the reservations of all runs. Marathon destroys the volume and unreserves its resources with the agent's next offer.
async fn reservations(gateway: &Gateway) -> Vec<String> {
    let unknown = |reason: String| vec![format!("perhaps a volume ({reason})")];
    match gateway.master.reservations(request_deadline()).await {
        Ok(Reply::Leading(all)) => {
            let own = all.into_iter().filter(|one| one.instance.starts_with(PREFIX));
            own.map(|one| format!("the volume of {} on {}", one.instance, one.host)).collect()
        }
        Ok(Reply::NotLeading(_)) => unknown("no Mesos master leads".to_owned()),
        Err(error) => unknown(error.to_string()),
    }
}
