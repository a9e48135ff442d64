//! Finds a machine by name and returns its console log.

use std::net::Ipv4Addr;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::model::{MachineState, Model};
use crate::zone::Zone;

/// Machine of the zone.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct MachineSummary {
    pub(crate) id: Uuid,
    pub(crate) name: String,
    pub(crate) state: String,
    /// Hypervisor of the zone.
    pub(crate) driver: String,
    /// The network and the address of each interface. Older programs send none.
    #[serde(default)]
    pub(crate) interfaces: Vec<(Uuid, Ipv4Addr)>,
}

/// Returns the machine with this name or id.
pub(super) async fn find(State(zone): State<Arc<Zone>>, Path(wanted): Path<String>) -> Response {
    match find_machine(&zone, &wanted) {
        Ok(found) => Json(found).into_response(),
        Err(refusal) => refusal.into_response(),
    }
}

/// Returns the end of a machine's console log.
pub(super) async fn show(State(zone): State<Arc<Zone>>, Path(wanted): Path<String>) -> Response {
    match find_machine(&zone, &wanted) {
        Ok(found) => console_text(&zone, &found).await,
        Err(refusal) => refusal.into_response(),
    }
}

/// Returns the end of a console log to the owner of a ticket for it.
pub(super) async fn with_ticket(State(zone): State<Arc<Zone>>, Path(ticket): Path<String>) -> Response {
    let Some(machine) = zone.core().console_tickets.machine(&ticket) else {
        let text = "this ticket has expired; call createConsoleEndpoint for a new one\n";
        return (StatusCode::NOT_FOUND, text).into_response();
    };
    match find_machine(&zone, &machine.to_string()) {
        Ok(found) => console_text(&zone, &found).await,
        Err(refusal) => refusal.into_response(),
    }
}

async fn console_text(zone: &Zone, found: &MachineSummary) -> Response {
    match zone.core().driver().console(found.id).await {
        Ok(Some(text)) => text.into_response(),
        Ok(None) if found.driver == "Simulator" => {
            let text = "the zone is simulated: its machines have no console\n";
            (StatusCode::CONFLICT, text).into_response()
        }
        Ok(None) => (
            StatusCode::CONFLICT,
            format!("machine {} has no console log: it was never started\n", found.name),
        )
            .into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, format!("{error}\n")).into_response(),
    }
}

fn find_machine(zone: &Zone, wanted: &str) -> Result<MachineSummary, (StatusCode, String)> {
    let driver = zone.core().driver().hypervisor();
    zone.core().read(|model| find_in_model(model, driver, wanted))
}

/// Finds a machine by id or name, or else by its display name. If several have the name, an id is required.
fn find_in_model(model: &Model, driver: &str, wanted: &str) -> Result<MachineSummary, (StatusCode, String)> {
    let id = Uuid::try_parse(wanted).ok();
    let present = || model.virtual_machines.iter().filter(|machine| machine.state != MachineState::Expunging);
    // In a shared network, only the display name of a node's machine is the node's host name.
    let is_name = present().any(|machine| machine.name == wanted);
    let mut found = model.virtual_machines.iter().filter(|machine| {
        let name = if is_name { &machine.name } else { &machine.display_name };
        Some(machine.id) == id || name == wanted && machine.state != MachineState::Expunging
    });
    let Some(machine) = found.next() else {
        let mut names: Vec<&str> =
            model.virtual_machines.iter().map(|machine| machine.name.as_str()).collect();
        names.sort_unstable();
        names.truncate(20);
        let known_names =
            if names.is_empty() { "it has none".to_owned() } else { format!("it has {}", names.join(", ")) };
        return Err((StatusCode::NOT_FOUND, format!("the zone has no machine {wanted}; {known_names}\n")));
    };
    let others: Vec<String> = found.map(|other| other.id.to_string()).collect();
    if !others.is_empty() {
        let text = format!(
            "several machines have the name {wanted}; use an id: {}, {}\n",
            machine.id,
            others.join(", ")
        );
        return Err((StatusCode::CONFLICT, text));
    }
    Ok(MachineSummary {
        id: machine.id,
        name: machine.name.clone(),
        state: machine.state.name().to_owned(),
        driver: driver.to_owned(),
        interfaces: machine.nics.iter().map(|nic| (nic.network, nic.address)).collect(),
    })
}
