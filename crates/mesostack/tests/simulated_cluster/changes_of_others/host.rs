//! A judgement of whether a cluster works. It reads the simulated router and machines, and nothing that mesostack has observed.

use std::{collections::BTreeMap, net::Ipv4Addr};

use devcloud::driver::{EgressDefault, Machine, Network, Ports, Protocol};
use ipnet::Ipv4Net;
use uuid::Uuid;

use crate::test_cluster::TestCluster;

/// An address in `access.allow`, and the first SSH ports of masters and of agents.
const OPERATOR: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 1);
const FIRST_PORTS: [(&str, u16); 2] = [("master", 1222), ("agent", 2222)];

/// The state in which the cluster's nodes were set up.
#[derive(Clone, Debug)]
pub(super) struct SetUpNodes {
    pub(super) network: Uuid,
    /// The machines by host name, as they ran at their last set-up.
    pub(super) machines: BTreeMap<String, Machine>,
}

fn admits(sources: &[Ipv4Net]) -> bool {
    sources.is_empty() || sources.iter().any(|source| source.contains(&OPERATOR))
}

fn has_port(ports: Option<Ports>, port: u16) -> bool {
    ports.is_none_or(|ports| (ports.first..=ports.last).contains(&port))
}

/// Returns true if the firewall of an isolated network lets the operator reach a public port. A tier has no such firewall.
fn is_open(router: &Network, address: Ipv4Addr, port: u16) -> bool {
    let mut rules =
        router.ingress.iter().filter(|rule| rule.address == address && rule.protocol == Protocol::Tcp);
    router.acl.is_some() || rules.any(|rule| has_port(rule.ports, port) && admits(&rule.sources))
}

fn has_ssh(router: &Network, guest: Ipv4Addr, port: u16) -> bool {
    let acl_allows = router.acl.as_ref().is_none_or(|acl| {
        let mut rules = acl.ingress.iter().filter(|rule| rule.protocol.is_none_or(|number| number == 6));
        rules.find(|rule| has_port(rule.ports, 22) && admits(&rule.peers)).is_some_and(|rule| rule.allows)
    });
    let mut rules = router
        .forwards
        .iter()
        .filter(|rule| (rule.guest, rule.public.first, rule.private.first) == (guest, port, 22));
    acl_allows && rules.any(|rule| admits(&rule.sources) && is_open(router, rule.address, port))
}

impl SetUpNodes {
    /// Lists the reasons why the cluster does not work.
    pub(super) fn faults(&self, zone: &TestCluster, needs_egress: bool) -> Vec<String> {
        let Some(router) = zone.simulator.router(self.network) else {
            return vec!["no router runs".to_owned()];
        };
        let mut faults = Vec::new();
        let mut masters = Vec::new();
        for (name, set_up) in &self.machines {
            let Some(now) = zone.simulator.machine(set_up.id) else {
                faults.push(format!("{name} does not run"));
                continue;
            };
            let address = set_up.interfaces[0].address;
            let (role, number) = name.trim_start_matches("mesos-").split_once('-').expect("a node");
            let first = FIRST_PORTS.iter().find(|(of, _)| *of == role).expect("a role").1;
            if role == "master" {
                masters.push(address);
            }
            let has_disks =
                set_up.disks.iter().all(|disk| now.disks.iter().any(|one| one.volume == disk.volume));
            for (works, lacks) in [
                (now.volume == set_up.volume, "its configuration"),
                (now.interfaces.first() == set_up.interfaces.first(), "its address or its default network"),
                (has_disks, "its data disk"),
                (has_ssh(&router, address, first + number.parse::<u16>().expect("a number") - 1), "SSH"),
            ] {
                if !works {
                    faults.push(format!("{name} lacks {lacks}"));
                }
            }
        }
        for port in [5050, 8080] {
            let mut rules =
                router.balancers.iter().filter(|rule| rule.public_port == port && !rule.proxy_protocol);
            let serves = rules.any(|rule| {
                admits(&rule.sources)
                    && is_open(&router, rule.address, port)
                    && masters.iter().all(|one| rule.members.contains(one))
            });
            if !serves {
                faults.push(format!("port {port} does not lead to all masters"));
            }
        }
        let allows_all = router.egress.iter().any(|rule| rule.protocol == Protocol::All);
        let is_closed = router.acl.is_none() && allows_all == (router.egress_default == EgressDefault::Allow);
        if needs_egress && is_closed {
            faults.push("no traffic gets out".to_owned());
        }
        faults
    }
}
