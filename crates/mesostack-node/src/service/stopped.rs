//! The check of the services that are no daemons: systemd says whether their units run.

use std::time::Duration;

use futures::{StreamExt, stream};
use mesostack_config::lengthened;
use tokio::time::{Instant, timeout_at};

use super::Service;
use crate::{Cause, NodeEndpoint, Nodes, Problem, Script};

/// Number of nodes that are asked at the same time.
const MAX_CONCURRENT: usize = 32;
/// Time limit for one node.
const NODE_TIMEOUT: Duration = Duration::from_secs(5);

/// Script that runs `command` for each stopped unit, with its name as the last argument.
pub(crate) fn for_stopped_units(command: &str) -> String {
    let units = Service::all().filter(|service| service.daemon().is_none()).flat_map(|service| service.units);
    let script =
        Script::default().array("UNITS", units).text(include_str!("../scripts/list-stopped-units.sh"));
    script.text(&format!("list_stopped_units | xargs -r -n 1 {command}\n")).into_text()
}

/// Finds the stopped units of nodes, by `deadline` at most. Omits nodes that do not answer in a few seconds.
pub async fn stopped_services(
    nodes: &dyn Nodes,
    endpoints: &[NodeEndpoint],
    deadline: Instant,
) -> Vec<Problem> {
    let asked = stream::iter(endpoints).map(async |at| {
        let deadline = deadline.min(Instant::now() + lengthened(NODE_TIMEOUT));
        let units =
            timeout_at(deadline, nodes.stopped_units(at, deadline)).await.into_iter().flatten().flatten();
        stream::iter(units.map(|unit| Problem::of(&at.node.name(), Cause::ServiceStopped(unit))))
    });
    asked.buffered(MAX_CONCURRENT).flatten().collect().await
}
