//! A tier of a VPC on a real router: its ACL list, and the sources of its rules.

use std::net::Ipv4Addr;

use devcloud::driver::{
    Acl, AclRule, Algorithm, Driver, EgressDefault, LoadBalancerRule, PortForwardingRule, Ports,
    PublicAddress,
};
use ipnet::Ipv4Net;
use uuid::Uuid;

use crate::rehearsal::{ExternalHost, Keys, Zone, add_machine, ask, forward, network, start};

fn tcp(allows: bool, port: u16, peer: Ipv4Addr) -> AclRule {
    let ports = Some(Ports { first: port, last: port });
    AclRule { allows, protocol: Some(6), ports, icmp: None, peers: vec![peer.into()] }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and machines"]
async fn an_acl_list_guards_forwards_and_only_its_sources_guard_a_load_balancer() {
    let zone = Zone::raise("t-tiers", 31);
    let (keys, host, public, source_nat) =
        (Keys::generate(), zone.public(1), zone.public(10), zone.public(11));
    zone.driver.recover(&[], &[]).await.expect("an empty zone");
    let outside = ExternalHost::raise(&zone, 200, 7000);
    let mut tier = network(7, public);
    let machine = add_machine(&mut tier, 20, 1222, "first", &keys, &zone.base.layers);
    let guest = machine.interfaces[0].address;
    tier.addresses = vec![
        PublicAddress { address: public, source_nat: false },
        PublicAddress { address: source_nat, source_nat: true },
    ];
    tier.ingress.clear();
    tier.egress_default = EgressDefault::Allow;
    tier.acl = Some(Acl { ingress: vec![tcp(true, 22, host)], egress: Vec::new() });
    let sources = vec![Ipv4Net::from(outside.address)];
    tier.forwards.push(PortForwardingRule { sources: sources.clone(), ..forward(public, 3000, guest, 22) });
    start(&zone, &tier, &[machine]).await;
    // The host key comes with the user-data, so the guest has reached the router's services.
    keys.wait_for(public, 1222);
    tier.balancers.push(LoadBalancerRule {
        id: Uuid::from_u128(1),
        address: public,
        public_port: 4000,
        private_port: 22,
        algorithm: Algorithm::RoundRobin,
        members: vec![guest],
        stickiness: None,
        sources,
        proxy_protocol: false,
    });
    zone.driver.program_network(&tier).await.expect("programmed");
    // Returns whether the guest's SSH server answers the host, and whether it answers the external host.
    let reached = |port| {
        let answers = [ask(public, port, "\n"), outside.ask(public, port, "\n")];
        answers.map(|said| said.is_some_and(|said| said.starts_with("SSH-2.0")))
    };
    let connect = format!("timeout 2 bash -c 'cat < /dev/tcp/{}/7000' || echo unreachable", outside.address);
    assert_eq!(reached(1222), [true, false], "the list allows only the host");
    assert_eq!(reached(4000), [false, true], "the load balancer ignores the list");
    assert_eq!(keys.ssh(public, 1222, &connect), Ok(source_nat.to_string()));

    let all = AclRule { allows: true, protocol: None, ports: None, icmp: None, peers: Vec::new() };
    let ping = AclRule { protocol: Some(1), icmp: Some((8, -1)), ..all.clone() };
    let gre = AclRule { protocol: Some(47), ..all.clone() };
    // The first rule names the public port, which the list does not see.
    let ingress = vec![tcp(false, 3000, outside.address), ping, gre, all.clone()];
    tier.acl = Some(Acl { ingress, egress: vec![tcp(false, 7000, outside.address), all.clone()] });
    zone.driver.program_network(&tier).await.expect("programmed");
    assert_eq!(reached(3000), [false, true], "the forward allows only the external host");
    assert_eq!(keys.ssh(public, 1222, &connect).as_deref(), Ok("unreachable"));

    tier.acl = Some(Acl { ingress: vec![tcp(false, 22, host), all], egress: Vec::new() });
    zone.driver.program_network(&tier).await.expect("programmed");
    assert_eq!(reached(1222), [false, true], "the first rule that matches decides");
    drop(outside);
    zone.down();
}
