//! Machines that are cut off from the network, or frozen.
//!
//! The rules are on the bridge in the router's namespace, where the guest cannot change them. They name links by
//! their index. A machine gets a link with a new index at each start, so no rule applies to a later machine.

use std::fmt::Write;
use std::fs;
use std::net::Ipv4Addr;
use std::path::PathBuf;

use uuid::Uuid;

use super::cgroup::Hierarchies;
use super::error::{At, HostError, Result};
use super::machine::{HostMachine, group_of};
use super::names::guest_link;
use super::program::Program;
use super::{files, gateway, namespace, router};
use crate::host::{Cut, Direction, Peers};
use crate::zone_name::ZoneName;

/// The network and the address of a machine's interface.
type Interface = (Uuid, Ipv4Addr);

/// Names of the two tables of a machine. A machine that is thawed keeps its cut.
const CUT: &str = "cut";
const FROZEN: &str = "frozen";

/// Runs a function with a machine of a zone, outside of the zone's process.
pub(crate) fn with_machine(
    zone: &ZoneName,
    state: &std::path::Path,
    machine: Uuid,
    act: impl FnOnce(&HostMachine<'_>) -> Result<()>,
) -> Result<()> {
    act(&HostMachine { zone, machine, group: &Hierarchies::find()?.zone(zone), state })
}

/// Returns true if the machine is frozen.
pub(crate) fn is_frozen(zone: &ZoneName, machine: Uuid) -> Result<bool> {
    Ok(group_of(&Hierarchies::find()?.zone(zone), machine).is_frozen())
}

impl HostMachine<'_> {
    /// Drops packets of the machine's `interfaces`. Replaces an earlier cut.
    pub(crate) fn cut(&self, interfaces: &[Interface], cut: &Cut<Interface>) -> Result<()> {
        self.add_tables(CUT, interfaces, cut)
    }

    /// Ends the machine's cut, if it has one.
    pub(crate) fn reconnect(&self) -> Result<()> {
        self.remove_tables(CUT)
    }

    /// Stops all processes of the machine, and drops all its packets, which this host's kernel would answer.
    pub(crate) fn freeze(&self, interfaces: &[Interface]) -> Result<()> {
        self.add_tables(FROZEN, interfaces, &Cut { from: Peers::Everything, only: None, percent: 100 })?;
        self.group().set_frozen(true)
    }

    /// Lets the machine continue, if it is frozen.
    pub(crate) fn thaw(&self) -> Result<()> {
        self.remove_tables(FROZEN)?;
        if self.group().is_frozen() { self.group().set_frozen(false) } else { Ok(()) }
    }

    /// Returns the path of the file that lists the namespaces in which the machine has a table of this kind.
    fn list_of(&self, kind: &str) -> PathBuf {
        self.directory().join(kind)
    }

    fn table(&self, kind: &str) -> String {
        format!("{kind}-{}", self.machine.simple())
    }

    fn add_tables(&self, kind: &str, interfaces: &[Interface], cut: &Cut<Interface>) -> Result<()> {
        let routers: Vec<_> =
            interfaces.iter().map(|(network, _)| self.zone.router_namespace(*network)).collect();
        files::write_whole(&self.list_of(kind), routers.join("\n").as_bytes())?;
        for (router, (network, address)) in routers.iter().zip(interfaces) {
            let index = |address: Ipv4Addr| {
                router::link_index(router, &guest_link(address))?.ok_or_else(|| {
                    HostError::Other(format!(
                        "no running machine has the address {address} in network {network}"
                    ))
                })
            };
            let from = match &cut.from {
                Peers::Everything => Peers::Everything,
                Peers::Machines => Peers::Machines,
                Peers::Named(peers) => {
                    let here = peers.iter().filter(|(other, _)| other == network);
                    Peers::Named(here.map(|(_, address)| index(*address)).collect::<Result<_>>()?)
                }
            };
            let cut = Cut { from, only: cut.only, percent: cut.percent };
            nft(router, &script(&self.table(kind), index(*address)?, &cut))?;
        }
        Ok(())
    }

    fn remove_tables(&self, kind: &str) -> Result<()> {
        let list = self.list_of(kind);
        let routers = match fs::read_to_string(&list) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
            read => read.at("read", &list)?,
        };
        for router in routers.lines().filter(|router| namespace::exists(router)) {
            nft(router, &removal(&self.table(kind)))?;
        }
        files::remove(&list)
    }
}

fn nft(namespace: &str, script: &str) -> Result<()> {
    Program::new("nft").args(["-f", "-"]).in_namespace(namespace).run_with(script.as_bytes()).map(drop)
}

/// Returns a script that deletes a table. It creates the table first, so that it also works if there is none.
fn removal(table: &str) -> String {
    format!("table bridge {table} {{}}\ndelete table bridge {table}\n")
}

/// Returns the script for a cut of the link with the index `own`. The peers are indexes of links too.
fn script(table: &str, own: u32, cut: &Cut<u32>) -> String {
    let mut condition = String::new();
    // Without ARP, the direction that should work would fail too.
    if cut.only.is_some() {
        condition.push_str("ether type != arp ");
    }
    // Writing to a string cannot fail.
    if cut.percent < 100 {
        let _ = write!(condition, "numgen random mod 100 < {} ", cut.percent);
    }
    let mut text = format!("{}table bridge {table} {{\n", removal(table));
    // Only packets between two guests, and those of a shared network's gateway, pass the hook `forward`.
    for (direction, name, hook, side, other_side) in [
        (Direction::Outgoing, "outgoing", "prerouting", "iif", "oif"),
        (Direction::Incoming, "incoming", "postrouting", "oif", "iif"),
    ] {
        if cut.only.is_some_and(|only| only != direction) {
            continue;
        }
        let (hook, peers) = match &cut.from {
            Peers::Everything => (hook, vec![String::new()]),
            Peers::Machines => ("forward", vec![format!("{other_side}name != \"{}\" ", gateway::PORT)]),
            Peers::Named(peers) => {
                ("forward", peers.iter().map(|peer| format!("{other_side} {peer} ")).collect())
            }
        };
        let _ = writeln!(text, "chain {name} {{ type filter hook {hook} priority filter;");
        for peer in peers {
            let _ = writeln!(text, "{side} {own} {peer}{condition}drop");
        }
        text.push_str("}\n");
    }
    text + "}\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chains(cut: &Cut<u32>) -> String {
        script("t", 7, cut).replace(&removal("t"), "").replace('\n', " ")
    }

    #[test]
    fn a_cut_in_one_direction_leaves_the_other_one_and_arp() {
        assert_eq!(
            chains(&Cut { from: Peers::Named(vec![8]), only: Some(Direction::Incoming), percent: 100 }),
            "table bridge t { chain incoming { type filter hook forward priority filter; \
             oif 7 iif 8 ether type != arp drop } } "
        );
    }

    #[test]
    fn a_share_of_the_packets_is_lost_in_each_direction() {
        let chains = chains(&Cut { from: Peers::Everything, only: None, percent: 20 });
        for rule in ["prerouting priority filter; iif 7", "postrouting priority filter; oif 7"] {
            assert!(chains.contains(&format!("{rule} numgen random mod 100 < 20 drop")), "{chains}");
        }
    }
}
