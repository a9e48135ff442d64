//! `mesostack zone list`: the zones of this host.

use devcloud::host;
use ipnet::Ipv4Net;
use serde::Serialize;

use super::host_folders;
use crate::cli::{
    run::Run,
    terminal::{report::ErrorContext, table::table},
    usage::exit::Exit,
};

/// A zone in the output. Its fields are those of `zone status` that need no answer of the zone.
#[derive(Debug, Serialize)]
struct Listed {
    name: String,
    api_url: String,
    public_range: Ipv4Net,
    simulated: bool,
    pid: Option<u32>,
}

pub(super) fn list(run: &Run) -> miette::Result<Exit> {
    let places = host_folders()?;
    let mut zones = Vec::new();
    for name in places.names() {
        let status = match host::status(&places, &name) {
            // Another command is creating or removing the zone.
            Err(host::Error::NoZone(_)) => continue,
            status => status.context(format!("could not read the state of zone {name}"))?,
        };
        zones.push(Listed {
            name: name.to_string(),
            api_url: status.url,
            public_range: status.public_range,
            simulated: status.simulator,
            pid: status.process,
        });
    }
    run.print_answer(&zones, || text(&zones))?;
    Ok(Exit::Done)
}

fn text(zones: &[Listed]) -> String {
    if zones.is_empty() {
        return "you have no zone on this host; `mesostack zone up` starts one".to_owned();
    }
    let row = |zone: &Listed| {
        let state = if zone.pid.is_some() { "running" } else { "not running" };
        let machines = if zone.simulated { "simulated" } else { "real" };
        [
            zone.name.clone(),
            state.to_owned(),
            machines.to_owned(),
            zone.api_url.clone(),
            zone.public_range.to_string(),
        ]
    };
    table(["NAME", "STATE", "MACHINES", "API", "PUBLIC RANGE"], &zones.iter().map(row).collect::<Vec<_>>())
}
