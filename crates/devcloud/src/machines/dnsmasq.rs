//! Leases and names of a network's guests. dnsmasq runs in the router's namespace, as on a CloudStack router.
//! Another one on the host forwards queries to the host's own resolvers.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;

use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use super::cgroup::{Group, Limits};
use super::error::{At, Result};
use super::files;
use super::firewall::GUESTS;
use super::process::Detached;
use crate::driver::{Guest, Network};

/// The name servers that a router hands out.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NameServers {
    /// The zone's server, which does not know the guests' names. The router forwards other names to it.
    pub(crate) outside: Ipv4Addr,
    /// True if the router does not list itself before that server.
    pub(crate) only_outside: bool,
}

/// The settings that a guest gets with its address.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lease {
    pub(crate) servers: NameServers,
    pub(crate) default_route: Ipv4Addr,
    pub(crate) mtu: u32,
}

/// Configuration of dnsmasq: a part that is read at the start, and parts that are read again on a reload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Configuration {
    fixed: String,
    leases: String,
    hosts: String,
}

impl Configuration {
    fn of(network: &Network, directory: &Path, lease: Lease) -> Self {
        let Lease { servers, default_route, mtu } = lease;
        let Network { gateway, domain, range, .. } = network;
        let (directory, upstream) = (directory.display(), servers.outside);
        let offered =
            if servers.only_outside { upstream.to_string() } else { format!("{gateway},{upstream}") };
        let fixed = format!(
            "interface={GUESTS}\nexcept-interface=lo\nbind-interfaces\nno-resolv\nno-hosts\nno-ping\ndomain-needed\n\
             user=root\ngroup=root\nserver={upstream}\nlocal=/{domain}/\ndomain={domain}\n\
             host-record=data-server,data-server.{domain},{gateway}\n\
             addn-hosts={directory}/hosts\n\
             dhcp-authoritative\ndhcp-leasefile={directory}/leases\ndhcp-range={},static,{},infinite\n\
             dhcp-hostsfile={directory}/dhcp-hosts\n\
             dhcp-option=option:router,{default_route}\ndhcp-option=option:dns-server,{offered}\n\
             dhcp-option=option:mtu,{mtu}\n",
            range.network(),
            range.netmask(),
        );
        let (mut leases, mut hosts) = (String::new(), String::new());
        for guest in &network.guests {
            let Guest { host_name, mac, address, .. } = guest.as_ref();
            // Writing to a string cannot fail.
            let _ = writeln!(leases, "{mac},{address},{host_name},infinite");
            let _ = writeln!(hosts, "{address} {host_name}.{domain} {host_name}");
        }
        Self { fixed, leases, hosts }
    }
}

/// Step that makes dnsmasq use a new configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Nothing,
    Reload,
    Restart,
}

/// Chooses the step. A reload only adds leases: dnsmasq would keep the lease of a removed guest and refuse
/// its address to the next one.
fn step(applied: Option<&Configuration>, wanted: &Configuration) -> Step {
    let Some(applied) = applied else { return Step::Restart };
    if applied == wanted {
        return Step::Nothing;
    }
    let wanted_leases: BTreeSet<_> = wanted.leases.lines().collect();
    let kept = applied.leases.lines().all(|lease| wanted_leases.contains(lease));
    if applied.fixed == wanted.fixed && kept { Step::Reload } else { Step::Restart }
}

/// Starts or updates the router's dnsmasq for the network's guests.
pub(crate) fn serve(
    network: &Network,
    directory: &Path,
    namespace: &str,
    group: &Group,
    lease: Lease,
) -> Result<()> {
    let wanted = Configuration::of(network, directory, lease);
    let applied_file = directory.join("dnsmasq.told");
    let applied = fs::read(&applied_file).ok().filter(|_| group.populated());
    let applied = applied.and_then(|text| serde_json::from_slice::<Configuration>(&text).ok());
    let step = step(applied.as_ref(), &wanted);
    if step == Step::Nothing {
        return Ok(());
    }
    files::write_whole(&directory.join("dnsmasq.conf"), wanted.fixed.as_bytes())?;
    files::write_whole(&directory.join("dhcp-hosts"), wanted.leases.as_bytes())?;
    files::write_whole(&directory.join("hosts"), wanted.hosts.as_bytes())?;
    if step == Step::Reload && group.signal_process_in(&directory.join("dnsmasq.pid"), Signal::HUP) {
        return files::write_whole(&applied_file, &to_json(&wanted));
    }
    files::remove(&applied_file)?;
    group.kill()?;
    // All leases are fixed, so they can be deleted. Leases of removed guests would do harm.
    files::remove(&directory.join("leases"))?;
    let configuration = format!("--conf-file={}", directory.join("dnsmasq.conf").display());
    start(Some(namespace), group, directory, vec![configuration])?;
    files::write_whole(&applied_file, &to_json(&wanted))
}

/// Serialises the configuration that the running dnsmasq uses. Plain text always serialises.
fn to_json(configuration: &Configuration) -> Vec<u8> {
    serde_json::to_vec(configuration).unwrap_or_default()
}

/// Starts a resolver for routers and guests on the host's end of the zone. It answers like the host's own resolver,
/// which guests may not reach because it can be on loopback.
pub(crate) fn serve_host(bridge: &str, address: Ipv4Addr, directory: &Path, group: &Group) -> Result<()> {
    if group.populated() {
        return Ok(());
    }
    fs::create_dir_all(directory).at("make", directory)?;
    let arguments = vec![
        "--conf-file=/dev/null".to_owned(),
        format!("--interface={bridge}"),
        format!("--listen-address={address}"),
        "--except-interface=lo".into(),
        "--bind-interfaces".into(),
        "--no-hosts".into(),
        "--user=root".into(),
        "--group=root".into(),
    ];
    start(None, group, directory, arguments)
}

/// Starts dnsmasq, which moves to the background once it listens. Returns its message if it fails.
fn start(namespace: Option<&str>, group: &Group, directory: &Path, arguments: Vec<String>) -> Result<()> {
    let mut command = vec![
        "dnsmasq".to_owned(),
        format!("--pid-file={}", directory.join("dnsmasq.pid").display()),
        format!("--log-facility={}", directory.join("dnsmasq.log").display()),
    ];
    command.extend(arguments);
    let log = &directory.join("dnsmasq.start.log");
    Detached { command, namespace, group, limits: Limits::default(), log, environment: &[] }
        .run_until_it_forks()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configuration(leases: &str) -> Configuration {
        Configuration { fixed: "interface=guests\n".into(), leases: leases.into(), hosts: String::new() }
    }

    fn fixed(network: &Network, servers: NameServers) -> String {
        let lease = Lease { servers, default_route: network.gateway, mtu: 1500 };
        Configuration::of(network, Path::new("/x"), lease).fixed
    }

    #[test]
    fn guests_get_the_router_and_then_the_zone_s_name_server() {
        let (network, outside) = (super::super::firewall::tests::network(), Ipv4Addr::new(198, 18, 0, 1));
        for (only_outside, offered) in [(false, "172.16.0.1,198.18.0.1"), (true, "198.18.0.1")] {
            let fixed = fixed(&network, NameServers { outside, only_outside });
            assert!(fixed.contains(&format!("option:dns-server,{offered}\n")), "{fixed}");
        }
    }

    #[test]
    fn a_new_guest_needs_a_reload() {
        let applied = configuration("a\n");
        assert_eq!(step(Some(&applied), &configuration("a\nb\n")), Step::Reload);
        assert_eq!(step(Some(&configuration("")), &configuration("b\n")), Step::Reload);
    }

    #[test]
    fn a_guest_that_is_gone_or_changed_needs_a_restart() {
        let applied = configuration("a\nb\n");
        assert_eq!(step(Some(&applied), &configuration("b\n")), Step::Restart);
        assert_eq!(step(Some(&applied), &configuration("a\nc\n")), Step::Restart);
        assert_eq!(step(None, &configuration("a\n")), Step::Restart);
    }

    #[test]
    fn an_unchanged_configuration_needs_no_step() {
        let same = configuration("a\n");
        assert_eq!(step(Some(&same), &same), Step::Nothing);
    }

    #[test]
    fn short_names_are_not_passed_on() {
        let network = super::super::firewall::tests::network();
        let servers = NameServers { outside: Ipv4Addr::new(198, 18, 0, 1), only_outside: false };
        let fixed = fixed(&network, servers);
        assert!(fixed.lines().any(|line| line == "domain-needed"), "{fixed}");
    }
}
