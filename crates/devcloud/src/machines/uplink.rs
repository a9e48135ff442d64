//! Public range of the zone on the host: the routers' bridge, the connection to the internet, and the rules
//! that protect the host's networks.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;

use ipnet::Ipv4Net;
use serde::Deserialize;

use super::error::{At, HostError, Result};
use super::program::{Program, ip};
use super::{firewall, gateway};
use crate::zone_name::ZoneName;

/// Metric of the route that catches traffic to the zone while it is down. It is so high that the bridge's own
/// route comes first.
const CATCH_ALL_METRIC: &str = "4278198272";

/// File that says that forwarding was off before the first zone. It is under /run, since a reboot resets the
/// setting too.
const FORWARDING_MARK: &str = "/run/mesostack-forwarding-was-off";
const FORWARDING: &str = "/proc/sys/net/ipv4/ip_forward";

/// Public range of the zone on the host.
#[derive(Clone, Debug)]
pub(crate) struct Uplink {
    pub(crate) zone: ZoneName,
    pub(crate) range: Ipv4Net,
    /// Addresses and ports that guests may reach in closed ranges, such as the host's proxies.
    pub(crate) reachable: Vec<(Ipv4Addr, u16)>,
    /// TCP ports that guests may reach at the host's own address.
    pub(crate) host_ports: Vec<u16>,
}

#[derive(Debug, Deserialize)]
struct Route {
    dst: String,
    #[serde(default)]
    dev: Option<String>,
    #[serde(default)]
    metric: Option<u32>,
    #[serde(default, rename = "type")]
    kind: Option<String>,
}

impl Uplink {
    /// Returns the host's own address, the first one in the public range.
    pub(crate) fn host_address(&self) -> Ipv4Addr {
        Ipv4Addr::from(u32::from(self.range.network()) + 1)
    }

    /// Returns the rules of a table that open the host's ports to the guests behind a link.
    pub(super) fn host_port_rules(&self, table: &str, link: &str) -> String {
        let host = self.host_address();
        let rule = |port| {
            format!("insert rule ip {table} input iifname {link} ip daddr {host} tcp dport {port} accept\n")
        };
        self.host_ports.iter().map(rule).collect()
    }

    /// Checks that nothing else on the host uses the range.
    pub(crate) fn check_free(&self) -> Result<()> {
        check_range("public", self.range, |link| link == self.zone.public_bridge(), &self.zone)
    }

    /// Creates the bridge, its address, the routes and the rules. Keeps what exists.
    pub(crate) fn raise(&self, mtu: u32) -> Result<()> {
        self.check_free()?;
        let bridge = self.zone.public_bridge();
        if !link_exists(&bridge) {
            ip("link add").args([&bridge]).line("type bridge").run()?;
        }
        let address = format!("{}/{}", self.host_address(), self.range.prefix_len());
        let hardware = super::router::hardware_address(bridge.as_bytes());
        let alias = format!("mesostack zone {}", self.zone);
        ip("link set")
            .args([&bridge, "alias", &alias])
            .line(&format!("address {hardware} mtu {mtu} up"))
            .run()?;
        // The zone does not use IPv6, so the host need not announce itself to guests.
        disable_ipv6(&bridge)?;
        ip("address replace").args([&address, "dev", &bridge]).run()?;
        add_catch_all(self.range)?;
        let table = self.zone.table();
        let range = self.range.trunc();
        // The public range and the zone's shared networks reach each other. The names of their links begin like the bridge's.
        let script = firewall::host_script(&table, &bridge, self.range, self.host_address(), &self.reachable)
            + &self.host_port_rules(&table, &bridge)
            + &format!(
                "insert rule ip {table} forward iifname \"{bridge}*\" oifname {bridge} accept\n\
                 insert rule ip {table} forward iifname {bridge} oifname \"{bridge}*\" ip saddr {range} accept\n\
                 insert rule ip {table} postrouting oifname \"{bridge}*\" return\n"
            );
        Program::new("nft").args(["-f", "-"]).run_with(script.as_bytes())?;
        enable_forwarding()
    }
}

/// Checks that no link of the host except the own ones has a route into the range. `kind` names the range in the error.
pub(super) fn check_range(
    kind: &str,
    range: Ipv4Net,
    is_own: impl Fn(&str) -> bool,
    zone: &ZoneName,
) -> Result<()> {
    let routes = routes(&ip("-json -4 route show table all").run()?)?;
    let in_the_way = routes.iter().find(|route| {
        let Ok(taken) =
            route.dst.parse::<Ipv4Net>().or_else(|_| route.dst.parse::<Ipv4Addr>().map(Ipv4Net::from))
        else {
            return false; // "default"
        };
        let overlaps = taken.prefix_len() > 0 && (taken.contains(&range) || range.contains(&taken));
        overlaps && !route.dev.as_deref().is_some_and(&is_own) && !is_catch_all(route, range)
    });
    match in_the_way {
        None => Ok(()),
        Some(route) => Err(HostError::Other(format!(
            "the {kind} range {range} is in use on this host: there is a route to {}{}; take another range for zone {zone}",
            route.dst,
            route.dev.as_ref().map(|device| format!(" by {device}")).unwrap_or_default(),
        ))),
    }
}

/// Turns IPv6 off on a link of the host.
pub(super) fn disable_ipv6(link: &str) -> Result<()> {
    let setting = Path::new("/proc/sys/net/ipv6/conf").join(link).join("disable_ipv6");
    super::files::ignore_absent(fs::write(&setting, "1")).at("write", &setting)
}

/// Removes the bridge, the routes, the rules and all other interfaces of the zone in the host's namespace.
pub(crate) fn lower(zone: &ZoneName, range: Option<Ipv4Net>) -> Result<()> {
    for link in links()?.iter().filter(|link| zone.owns_link(link)) {
        // If the other end was removed first, this one is gone too.
        if let Err(error) = ip("link delete").args([link]).run()
            && link_exists(link)
        {
            return Err(error);
        }
    }
    gateway::remove_rules(&zone.table())?;
    gateway::remove_unused_rules(zone)?;
    range.map_or(Ok(()), remove_catch_all)?;
    restore_forwarding()
}

/// Adds the route that keeps traffic for a zone's range from the host's default route.
pub(crate) fn add_catch_all(range: Ipv4Net) -> Result<()> {
    ip("route replace unreachable")
        .args([&range.trunc().to_string(), "metric", CATCH_ALL_METRIC])
        .run()
        .map(drop)
}

/// Removes that route, if it exists.
pub(crate) fn remove_catch_all(range: Ipv4Net) -> Result<()> {
    if routes(&ip("-json -4 route show").run()?)?.iter().any(|route| is_catch_all(route, range)) {
        ip("route delete unreachable")
            .args([&range.trunc().to_string(), "metric", CATCH_ALL_METRIC])
            .run()?;
    }
    Ok(())
}

/// Returns true if this is the route that catches traffic to a zone that is down.
fn is_catch_all(route: &Route, range: Ipv4Net) -> bool {
    route.dst == range.trunc().to_string()
        && route.kind.as_deref() == Some("unreachable")
        && route.metric.map(|metric| metric.to_string()).as_deref() == Some(CATCH_ALL_METRIC)
}

fn routes(json: &str) -> Result<Vec<Route>> {
    if json.trim().is_empty() {
        return Ok(Vec::new());
    }
    serde_json::from_str(json)
        .map_err(|error| HostError::Other(format!("could not read `ip route`: {error}")))
}

/// Returns true if the interface exists in the host's namespace.
pub(crate) fn link_exists(name: &str) -> bool {
    Path::new("/sys/class/net").join(name).exists()
}

/// Returns the interfaces in the host's namespace.
pub(crate) fn links() -> Result<Vec<String>> {
    let path = Path::new("/sys/class/net");
    let entries = fs::read_dir(path).at("list", path)?;
    Ok(entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok()).collect())
}

fn enable_forwarding() -> Result<()> {
    let (setting, mark) = (Path::new(FORWARDING), Path::new(FORWARDING_MARK));
    if fs::read_to_string(setting).at("read", setting)?.trim() == "0" {
        fs::write(mark, "").at("write", mark)?;
        fs::write(setting, "1").at("write", setting)?;
    }
    Ok(())
}

/// Disables forwarding if a zone enabled it and no bridge is left that could need it.
fn restore_forwarding() -> Result<()> {
    let (setting, mark) = (Path::new(FORWARDING), Path::new(FORWARDING_MARK));
    let bridges = links()?.iter().any(|link| Path::new("/sys/class/net").join(link).join("bridge").exists());
    if mark.exists() && !bridges {
        fs::write(setting, "0").at("write", setting)?;
        super::files::remove(mark)?;
    }
    Ok(())
}

/// Returns the MTU of the host's default route, in bytes.
pub(crate) fn host_mtu() -> Result<u32> {
    const USUAL: u32 = 1500;
    let routes = routes(&ip("-json -4 route show default").run()?)?;
    let Some(device) = routes.into_iter().find_map(|route| route.dev) else { return Ok(USUAL) };
    let path = Path::new("/sys/class/net").join(device).join("mtu");
    let text = fs::read_to_string(&path).at("read", &path)?;
    Ok(text.trim().parse().unwrap_or(USUAL))
}
