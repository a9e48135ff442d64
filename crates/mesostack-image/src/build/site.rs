//! The network of a build, and the access to it from outside.
//!
//! A temporary network stays `Allocated` while its address, rules and machine are created, because such calls
//! only write records. The start of the first machine implements the network with everything in place.
//! Deleting the network also deletes its address and rules.
//!
//! In an existing network, a build only adds rules for two public ports, and records them in the machine's
//! description beforehand. The target of a port forwarding rule shows which build the ports belong to.
//! Therefore the machine is created first, then the port forwarding rule, then the firewall rule. The router
//! of an existing network may be starting or stopping. It refuses rules during that time, so the build waits
//! for it.
//!
//! In a tier, a build has a public address of its own, and its port forwarding rules have the list of sources. A free address is
//! chosen and recorded in the machine's description before it is acquired, so that a killed build leaves no unknown address.

use std::{net::Ipv4Addr, sync::OnceLock, time::Duration};

use cloudstack::{
    AsyncCommand, Id, JobLength,
    resource::{
        AssociateIpAddress, CreateEgressFirewallRule, CreateFirewallRule, CreateNetwork, ListFirewallRules,
        ListNetworks, ListPortForwardingRules, ListPublicIpAddresses, ListVirtualMachines, Protocol,
        PublicIpAddress,
    },
};
use ipnet::Ipv4Net;
use mesostack_cluster::{
    MachineState, NetworkState,
    networks::{cidr_list, image_build::Origin},
};
use mesostack_config::{BuildAccess, Spec};
use mesostack_messages::wait::{Check, until};
use serde::de::DeserializeOwned;

use super::{
    neighbours,
    run::{BuildWait, Run},
    temporary::{BuildId, Purpose, first_port},
};
use crate::{
    error::{Error, Result},
    lookup::BuildInputs,
};

/// Number of port pairs to try on a shared address.
const PORT_PAIRS: u16 = 5_000;

/// Interval for polling a router that is starting or stopping.
const ROUTER_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Number of attempts to create a rule in an existing network. Its router may start between the check and the
/// call.
const MAX_RULE_ATTEMPTS: usize = 4;

/// Network that the build's machines are in.
#[derive(Clone, Debug)]
pub(super) struct Site {
    pub(super) network: Id,
    /// True if the network was created for this build.
    pub(super) is_temporary: bool,
    pub(super) public_ports: Option<PublicPorts>,
    /// Addresses for the build machine and the test machine. CloudStack chooses those that are missing.
    pub(super) addresses: Vec<Ipv4Addr>,
    /// True in a shared network, whose other machines are strangers.
    pub(super) has_neighbours: bool,
    pub(super) security_group: Option<Id>,
}

/// Public address with two free ports: one for the build machine, one for the test machine.
#[derive(Clone, Debug)]
pub(super) struct PublicPorts {
    /// Id of the address, once the account has it.
    id: OnceLock<Id>,
    pub(super) address: Ipv4Addr,
    pub(super) first_port: u16,
    /// The command that acquires an address for the build alone. None for the network's source NAT address.
    own_address: Option<AssociateIpAddress>,
    /// The parameter `cidrlist` of the port forwarding rules.
    pub(super) sources: Vec<String>,
}

impl PublicPorts {
    /// Returns the id of the address. The first call acquires an address that is the build's own.
    pub(super) async fn acquired(&self, run: &Run<'_>) -> Result<&Id> {
        if let Some(id) = self.id.get() {
            return Ok(id);
        }
        let command =
            self.own_address.clone().unwrap_or_else(AssociateIpAddress::new).ip_address(self.address);
        let acquired = run.run_job("acquire a public address", &command, JobLength::Short).await?;
        Ok(self.id.get_or_init(|| acquired.id))
    }
}

impl Site {
    /// Creates the temporary network, or finds free ports in the existing one. Creates no firewall rule yet.
    pub(super) async fn prepare(
        run: &Run<'_>,
        spec: &Spec,
        inputs: &BuildInputs,
        build: &BuildId,
        purpose: &Purpose,
        work: &str,
    ) -> Result<Self> {
        let chosen = &inputs.network;
        let is_temporary = inputs.network.is_temporary();
        let mut needs_egress_rule = false;
        let network = match &chosen.origin {
            Origin::Temporary { offering, range } => {
                let command = CreateNetwork::new(build.name(), offering, &inputs.zone.id)
                    .display_text(purpose.to_string())
                    .gateway(first_host(*range))
                    .netmask(range.netmask());
                let network = run.call("make the temporary network", &chosen.creation(command)).await?;
                needs_egress_rule = chosen.needs_egress_rule(&network);
                network.id
            }
            Origin::Existing { id, .. } => id.clone(),
        };
        let public_ports = match chosen.own_address() {
            _ if spec.image.access != BuildAccess::PortForwarding || chosen.neighbours.is_some() => None,
            Some(command) => Some(choose_address(run, spec, inputs, build, command).await?),
            None if is_temporary => Some(acquire_address(run, &network).await?),
            None => {
                wait_for_router(run, &network, work).await?;
                Some(find_public_ports(run, &network, build).await?)
            }
        };
        if needs_egress_rule {
            let rule = CreateEgressFirewallRule::new(&network, Protocol::All);
            run.run_job("allow outgoing traffic of the build machine", &rule, JobLength::Short).await?;
        }
        let addresses = match &chosen.origin {
            Origin::Temporary { .. } => Vec::new(),
            Origin::Existing { spare_addresses, .. } => spare_addresses.clone(),
        };
        let security_group = match chosen.neighbours.filter(|shared| shared.has_security_groups) {
            Some(_) => Some(neighbours::create_group(run, build, purpose, &spec.access.allow).await?),
            None => None,
        };
        let has_neighbours = chosen.neighbours.is_some();
        Ok(Self { network, is_temporary, public_ports, addresses, has_neighbours, security_group })
    }

    /// Returns the command that closes a machine in a shared network, except for SSH from these sources.
    pub(super) fn closing_command(&self, ssh_sources: &[Ipv4Net]) -> Option<String> {
        self.has_neighbours.then(|| neighbours::closing_command(ssh_sources))
    }

    /// Returns the public ports unless the deletion of a temporary network removes them.
    pub(super) fn ports_to_close(&self) -> Option<&PublicPorts> {
        self.public_ports.as_ref().filter(|entrance| !self.is_temporary || entrance.own_address.is_some())
    }

    /// Description for this site's machines and templates.
    pub(super) fn purpose(&self, purpose: &Purpose) -> Purpose {
        let opened = self.ports_to_close().map(|entrance| (entrance.address, entrance.first_port));
        Purpose { opened, ..purpose.clone() }
    }

    /// Opens the two ports to the operator's networks only. The build's own address has no firewall rules.
    pub(super) async fn open_firewall(&self, run: &Run<'_>, allow: &[Ipv4Net], work: &str) -> Result<()> {
        let Some(entrance) = self.public_ports.as_ref().filter(|entrance| entrance.own_address.is_none())
        else {
            return Ok(());
        };
        let rule = CreateFirewallRule::new(entrance.acquired(run).await?, Protocol::Tcp)
            .start_port(entrance.first_port)
            .end_port(entrance.first_port + 1)
            .cidr_list(allow.iter().map(ToString::to_string));
        self.create_rule(run, "open the SSH ports to the operator's networks", &rule, work).await
    }

    /// Creates a rule. Retries in an existing network, because its router may be starting.
    pub(super) async fn create_rule<C: AsyncCommand>(
        &self,
        run: &Run<'_>,
        doing: &str,
        rule: &C,
        work: &str,
    ) -> Result<()>
    where
        C::Outcome: DeserializeOwned,
    {
        let mut attempts = if self.is_temporary { 1 } else { MAX_RULE_ATTEMPTS };
        let check = async || {
            if !self.is_temporary {
                wait_for_router(run, &self.network, work).await?;
            }
            attempts -= 1;
            match run.run_job(doing, rule, JobLength::Short).await {
                Err(Error::Cloud { source, .. }) if source.code() == Some(530) && attempts > 0 => {
                    run.report_waiting(work, format!("a retry after: {source}"));
                    Ok(Check::again(ROUTER_POLL_INTERVAL))
                }
                outcome => outcome.map(|_| Check::Done(())),
            }
        };
        until(&BuildWait { run, doing }, check).await
    }
}

/// Waits until the network's router is neither starting nor stopping.
async fn wait_for_router(run: &Run<'_>, network: &Id, work: &str) -> Result<()> {
    let doing = "wait for the network's router";
    let check = async || {
        let found = run.list(doing, &ListNetworks::new().id(network)).await?;
        let state = found.first().map(|network| network.state.as_str()).unwrap_or_default();
        // In an allocated network, a machine that is starting also starts the router.
        let machines = match NetworkState::of(state) {
            NetworkState::Allocated => {
                run.list(doing, &ListVirtualMachines::new().network_id(network)).await?
            }
            NetworkState::Implemented | NetworkState::Changing => Vec::new(),
        };
        let on_its_way =
            || machines.iter().any(|it| MachineState::of(it.state.as_str()) == MachineState::Changing);
        if !NetworkState::of(state).is_changing(on_its_way) {
            return Ok(Check::Done(()));
        }
        run.report_waiting(work, format!("the network's router (the network is {state})"));
        Ok(Check::again(ROUTER_POLL_INTERVAL))
    };
    until(&BuildWait { run, doing }, check).await
}

/// Acquires the network's first address. It becomes the source NAT address, so no further address is used.
async fn acquire_address(run: &Run<'_>, network: &Id) -> Result<PublicPorts> {
    let command = AssociateIpAddress::new().network_id(network);
    let address = run.run_job("acquire a public address", &command, JobLength::Short).await?;
    public_ports(&address, 2201)
}

/// Chooses a free address for the build alone. The choice depends on the build's id, so that two builds rarely choose the same.
async fn choose_address(
    run: &Run<'_>,
    spec: &Spec,
    inputs: &BuildInputs,
    build: &BuildId,
    acquisition: AssociateIpAddress,
) -> Result<PublicPorts> {
    let command = ListPublicIpAddresses::new().allocated_only(false).state("Free").zone_id(&inputs.zone.id);
    let mut free = run.list("find a free public address", &command).await?;
    free.retain(|address| address.ip_address != spec.network.public_address);
    let address = free.get(usize::from(first_port(build) / 2) % free.len().max(1)).ok_or_else(|| {
        Error::invalid(
            "the zone has no free public address for the build; ask the cloud's administrator for more",
        )
    })?;
    let own_address = Some(acquisition);
    let sources = cidr_list(&spec.access.allow);
    Ok(PublicPorts { id: OnceLock::new(), own_address, sources, ..public_ports(address, first_port(build))? })
}

/// Finds free ports on the existing network's source NAT address. A network that was never implemented has no
/// address yet. It gets the one that its first machine would acquire anyway, and keeps it.
async fn find_public_ports(run: &Run<'_>, network: &Id, build: &BuildId) -> Result<PublicPorts> {
    let doing = "find the network's public address";
    let addresses = run.list(doing, &ListPublicIpAddresses::new().associated_network_id(network)).await?;
    let Some(address) = addresses.into_iter().find(|address| address.is_source_nat) else {
        return acquire_address(run, network).await;
    };
    let doing = "find free ports on the network's address";
    let forwards = ListPortForwardingRules::new().ip_address_id(&address.id);
    let openings = ListFirewallRules::new().ip_address_id(&address.id);
    let (forwards, openings) = tokio::join!(run.list(doing, &forwards), run.list(doing, &openings));
    let taken: Vec<(u16, u16)> = forwards?
        .iter()
        .map(|rule| (rule.public_port, rule.public_end_port.unwrap_or(rule.public_port)))
        .chain(openings?.iter().filter_map(|rule| Some((rule.start_port?, rule.end_port?))))
        .filter(|(first, last)| *first > 1 || *last < u16::MAX)
        .collect();
    let port = free_port_pair(first_port(build), &taken).ok_or_else(|| {
        Error::invalid("the network's address has no two free adjacent ports from 50000 to 59999")
    })?;
    public_ports(&address, port)
}

fn public_ports(address: &PublicIpAddress, first_port: u16) -> Result<PublicPorts> {
    let parsed = address
        .ip_address
        .ok_or_else(|| Error::invalid("the cloud returned a public address without an IP address"))?;
    let id = address.id.clone().into();
    Ok(PublicPorts { id, address: parsed, first_port, own_address: None, sources: Vec::new() })
}

/// First free pair of ports at or after `first`. The search wraps around once.
fn free_port_pair(first: u16, taken: &[(u16, u16)]) -> Option<u16> {
    (0..PORT_PAIRS)
        .map(|step| 50_000 + (first - 50_000 + 2 * step) % (2 * PORT_PAIRS))
        .find(|port| taken.iter().all(|(from, to)| port + 1 < *from || *to < *port))
}

fn first_host(range: Ipv4Net) -> Ipv4Addr {
    Ipv4Addr::from(u32::from(range.network()) + 1)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn ports_in_use_are_skipped() {
        assert_eq!(free_port_pair(50_000, &[]), Some(50_000));
        assert_eq!(free_port_pair(50_000, &[(50_001, 50_001), (50_002, 50_010)]), Some(50_012));
        assert_eq!(free_port_pair(59_998, &[(59_999, 59_999)]), Some(50_000));
        assert_eq!(free_port_pair(50_000, &[(1, 65_535)]), None);
    }

    proptest! {
        #[test]
        fn a_pair_found_is_free_and_in_range(start in 0u16..5_000, taken in prop::collection::vec((49_990u16..60_010, 0u16..300), 0..20)) {
            let taken: Vec<_> = taken.into_iter().map(|(from, length)| (from, from.saturating_add(length))).collect();
            if let Some(port) = free_port_pair(50_000 + 2 * start, &taken) {
                prop_assert!((50_000..=59_998).contains(&port));
                prop_assert!(taken.iter().all(|(from, to)| !(*from <= port + 1 && port <= *to)));
            }
        }
    }
}
