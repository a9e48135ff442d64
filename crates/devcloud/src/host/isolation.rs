//! Cuts a machine of a zone off from its network, freezes it, and undoes both. All of this ends when the machine stops.

use super::{Error, Result, ZoneDirectories, ZoneName, served_zone};
use crate::dashboard::MachineSummary;

/// The packets of a machine that are dropped. `Peer` identifies another machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut<Peer = String> {
    /// The other end of the packets.
    pub from: Peers<Peer>,
    /// The direction of the packets; `None` for both.
    pub only: Option<Direction>,
    /// The share of these packets that is dropped, from 1 to 100.
    pub percent: u8,
}

/// The peers from which a machine is cut off.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Peers<Peer = String> {
    /// The router and all other machines.
    Everything,
    /// All other machines, but not the router.
    Machines,
    /// Machines, by name or id.
    Named(Vec<Peer>),
}

/// The direction of a packet, as the machine sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// To the machine.
    Incoming,
    /// From the machine.
    Outgoing,
}

/// A change of a machine that the cloud's API does not show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// Drops packets, instead of those of an earlier cut.
    Cut(Cut),
    /// Ends a cut.
    Reconnect,
    /// Pauses the machine: no process runs, and no packet is answered.
    Freeze,
    /// Lets a frozen machine continue.
    Thaw,
}

/// Changes a machine, which is given by name or id. Undoing what was not done is no error.
///
/// # Errors
/// Returns an error if the zone is simulated or not served, if a machine does not exist, or if a machine that is to be
/// cut off or frozen does not run.
pub async fn isolate(
    places: &ZoneDirectories,
    name: &ZoneName,
    machine: &str,
    change: &Isolation,
) -> Result<()> {
    let found = served_zone::machine(places, name, machine).await?;
    if found.driver == "Simulator" {
        return Err(Error::Option(format!(
            "zone {name} is simulated: its machine {} has no network and no processes",
            found.name
        )));
    }
    let mut peers = Vec::new();
    if let Isolation::Cut(Cut { from: Peers::Named(named), .. }) = change {
        for peer in named {
            let peer = served_zone::machine(places, name, peer).await?;
            check_running(name, &peer)?;
            let shared = |(network, _): &_| found.interfaces.iter().any(|(own, _)| own == network);
            if peer.id == found.id || !peer.interfaces.iter().any(shared) {
                return Err(Error::Option(format!(
                    "{} is not another machine in a network of {}",
                    peer.name, found.name
                )));
            }
            peers.extend(peer.interfaces);
        }
    }
    if matches!(change, Isolation::Cut(_) | Isolation::Freeze) {
        check_running(name, &found)?;
    }
    let (name, state, change) = (name.clone(), places.zone(name).directory, change.clone());
    tokio::task::spawn_blocking(move || apply(&name, &state, &found, &change, peers)).await?
}

fn check_running(zone: &ZoneName, machine: &MachineSummary) -> Result<()> {
    if machine.state != "Running" {
        return Err(Error::Option(format!("machine {} is {}, and not Running", machine.name, machine.state)));
    }
    if machine.interfaces.is_empty() {
        return Err(Error::Option(format!(
            "an older version of mesostack serves zone {zone}: end its process, and run `mesostack zone up --name {zone}`"
        )));
    }
    Ok(())
}

#[cfg(target_os = "linux")]
fn apply(
    zone: &ZoneName,
    state: &std::path::Path,
    found: &MachineSummary,
    change: &Isolation,
    peers: Vec<(uuid::Uuid, std::net::Ipv4Addr)>,
) -> Result<()> {
    Ok(crate::machines::isolation::with_machine(zone, state, found.id, |machine| match change {
        Isolation::Cut(Cut { from, only, percent }) => {
            let from = match from {
                Peers::Everything => Peers::Everything,
                Peers::Machines => Peers::Machines,
                Peers::Named(_) => Peers::Named(peers),
            };
            machine.cut(&found.interfaces, &Cut { from, only: *only, percent: *percent })
        }
        Isolation::Reconnect => machine.reconnect(),
        Isolation::Freeze => machine.freeze(&found.interfaces),
        Isolation::Thaw => machine.thaw(),
    })?)
}

#[cfg(not(target_os = "linux"))]
fn apply(
    _: &ZoneName,
    _: &std::path::Path,
    found: &MachineSummary,
    _: &Isolation,
    _: Vec<(uuid::Uuid, std::net::Ipv4Addr)>,
) -> Result<()> {
    Err(Error::CannotRun(format!("machine {} needs Linux", found.name)))
}
