//! Rules on a real router: ingress, egress, traffic between networks, and access to the network's own public address.

use std::net::{Ipv4Addr, TcpListener};

use devcloud::driver::{Driver, EgressDefault, EgressRule, PortForwardingRule, Ports, Protocol};

use crate::rehearsal::{
    ExternalHost, HOST_PORT, Keys, Zone, add_machine, answers, forward, network, open, start,
};

/// Shell command that returns the source address the server sees. It uses the sockets of bash, so it needs no other
/// program.
fn seen_as(address: Ipv4Addr, port: u16) -> String {
    format!("timeout 3 bash -c 'cat < /dev/tcp/{address}/{port}' 2>/dev/null || echo unreachable")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and machines"]
async fn only_what_a_rule_lets_through_passes() {
    let zone = Zone::raise("t-rules", 14);
    let (keys, public, other_public) = (Keys::generate(), zone.public(10), zone.public(11));
    zone.driver.recover(&[], &[]).await.expect("an empty zone");
    let mut net = network(5, public);
    let first = add_machine(&mut net, 20, 1222, "first", &keys, &zone.base.layers);
    let second = add_machine(&mut net, 21, 1223, "second", &keys, &zone.base.layers);
    // A port forwarding rule without a firewall rule, and another whose firewall rule allows only other sources.
    let guest = Ipv4Addr::new(172, 16, 0, 20);
    net.forwards.push(forward(public, 3000, guest, 22));
    net.forwards.push(forward(public, 3001, guest, 22));
    net.ingress.push(open(public, 3001, 3001, "198.51.100.0/24"));
    let mut other = network(6, other_public);
    let unmanaged = add_machine(&mut other, 20, 1222, "other", &keys, &zone.base.layers);
    start(&zone, &net, &[first, second]).await;
    start(&zone, &other, &[unmanaged]).await;
    let outside = ExternalHost::raise(&zone, 200, 7000);
    for (address, port) in [(public, 1222), (public, 1223), (other_public, 1222)] {
        keys.wait_for(address, port);
    }
    let first =
        |command: &str| keys.ssh(public, 1222, command).unwrap_or_else(|error| panic!("{command}: {error}"));
    let other_guest = |command: &str| {
        keys.ssh(other_public, 1222, command).unwrap_or_else(|error| panic!("{command}: {error}"))
    };

    // Ingress.
    assert!(answers(public, 1222), "an open port answers");
    assert!(!answers(public, 3000), "a forward alone opens nothing");
    assert!(!answers(public, 3001), "a firewall rule for others opens nothing");
    assert!(!answers(public, 22), "the router itself answers nothing");
    assert!(!answers(public, 80), "the metadata service is for guests");
    assert!(!answers(public, 53), "names are for guests");

    // Egress: denied by default, then allowed for one port, then for all.
    assert_eq!(first(&seen_as(outside.address, 7000)), "unreachable");
    let rule = |protocol, ports| EgressRule {
        protocol,
        ports,
        icmp: None,
        sources: Vec::new(),
        destinations: Vec::new(),
    };
    net.egress = vec![rule(Protocol::Tcp, Some(Ports { first: 7001, last: 7002 }))];
    zone.driver.program_network(&net).await.expect("programmed");
    assert_eq!(first(&seen_as(outside.address, 7000)), "unreachable", "another port than the rule's");
    net.egress = vec![rule(Protocol::Tcp, Some(Ports { first: 7000, last: 7002 }))];
    zone.driver.program_network(&net).await.expect("programmed");
    assert_eq!(
        first(&seen_as(outside.address, 7000)),
        public.to_string(),
        "seen under the source NAT address"
    );

    // Static NAT changes the source address, and its removal restores it.
    net.addresses.push(devcloud::driver::PublicAddress { address: zone.public(12), source_nat: false });
    net.static_nats = vec![(zone.public(12), guest)];
    net.ingress.push(open(zone.public(12), 22, 22, "0.0.0.0/0"));
    zone.driver.program_network(&net).await.expect("programmed");
    assert_eq!(keys.ssh(zone.public(12), 22, "hostname").as_deref(), Ok("first"));
    assert_eq!(first(&seen_as(outside.address, 7000)), zone.public(12).to_string());

    // Networks with the same guest range reach each other only by public address and rule.
    other.egress = vec![rule(Protocol::All, None)];
    zone.driver.program_network(&other).await.expect("programmed");
    assert!(other_guest(&seen_as(public, 1223)).starts_with("SSH-2.0"), "an open forward of another network");
    assert_eq!(other_guest(&seen_as(public, 3000)), "unreachable");
    assert_eq!(
        other_guest(&seen_as(Ipv4Addr::new(172, 16, 0, 21), 22)),
        "unreachable",
        "another network's guest"
    );
    assert_eq!(other_guest(&seen_as(zone.public(1), 22)), "unreachable", "the host itself");
    let _listeners =
        [HOST_PORT, HOST_PORT + 1].map(|port| TcpListener::bind((zone.public(1), port)).expect("a port"));
    let connects = |port| {
        format!(
            "timeout 3 bash -c ': < /dev/tcp/{}/{port}' 2>/dev/null && echo yes || echo no",
            zone.public(1)
        )
    };
    assert_eq!(other_guest(&connects(HOST_PORT)), "yes", "the port of --host-port");
    assert_eq!(other_guest(&connects(HOST_PORT + 1)), "no", "another port of the host");

    // Access to the network's own public address.
    assert!(first(&seen_as(public, 1223)).starts_with("SSH-2.0"), "the own network's forward");
    assert!(first(&seen_as(public, 1222)).starts_with("SSH-2.0"), "a forward to oneself");
    assert_eq!(first(&seen_as(public, 3000)), "unreachable", "no rule opens it, not even for guests");

    // With egress allowed by default, rules deny it: by port, guest, destination and ICMP type.
    other.egress_default = EgressDefault::Allow;
    // An echo request with a new id each time. With the same id it would pass as part of an established connection. The
    // template has no ping program.
    let pinged = format!(
        "sudo python3 -c \"import os, socket, struct; i = os.getpid() & 0x7fff; \
         s = socket.socket(socket.AF_INET, socket.SOCK_RAW, 1); s.settimeout(2); \
         s.sendto(struct.pack('!HHHH', 0x0800, 0xf7fe - i, i, 1), ('{}', 0)); s.recv(99); print('answered')\" \
         2>/dev/null || echo silence",
        outside.address
    );
    let range = |text: String| text.parse::<ipnet::Ipv4Net>().expect("a range");
    let to = |destination: String| EgressRule {
        destinations: vec![range(destination)],
        ..rule(Protocol::All, None)
    };
    let of = |guest: &str| EgressRule { sources: vec![range(guest.to_owned())], ..rule(Protocol::All, None) };
    let seen = other_public.to_string();
    for (what, denied, reached, ping) in [
        ("no rule", vec![], seen.as_str(), "answered"),
        (
            "its port",
            vec![rule(Protocol::Tcp, Some(Ports { first: 7000, last: 7000 }))],
            "unreachable",
            "answered",
        ),
        (
            "another port",
            vec![rule(Protocol::Tcp, Some(Ports { first: 7001, last: 7001 }))],
            &seen,
            "answered",
        ),
        ("UDP", vec![rule(Protocol::Udp, None)], &seen, "answered"),
        ("ICMP", vec![rule(Protocol::Icmp, None)], &seen, "silence"),
        ("its destination", vec![to(format!("{}/32", outside.address))], "unreachable", "silence"),
        ("another destination", vec![to("192.0.2.0/24".to_owned())], &seen, "answered"),
        ("this guest", vec![of("172.16.0.20/32")], "unreachable", "silence"),
        ("another guest", vec![of("172.16.0.21/32")], &seen, "answered"),
    ] {
        println!("denied traffic is {what}");
        other.egress = denied;
        zone.driver.program_network(&other).await.expect("programmed");
        assert_eq!(other_guest(&seen_as(outside.address, 7000)), reached, "denied traffic is {what}");
        assert_eq!(other_guest(&pinged), ping, "denied traffic is {what}");
    }

    // A port forwarding rule applies only to its source ranges. Two rules on one port have different sources.
    let sourced = |port: u16, private: u16, source: String| PortForwardingRule {
        sources: vec![range(source)],
        ..forward(public, port, guest, private)
    };
    net.forwards.push(sourced(3002, 22, format!("{}/32", outside.address)));
    net.forwards.push(sourced(3003, 22, format!("{}/32", outside.address)));
    net.forwards.push(sourced(3003, 9, format!("{}/32", zone.public(1))));
    net.ingress.push(open(public, 3002, 3003, "0.0.0.0/0"));
    zone.driver.program_network(&net).await.expect("programmed");
    for port in [3002, 3003] {
        assert!(!answers(public, port), "the rule for {port} excludes the host");
        let said = outside.ask(public, port, "\n").unwrap_or_default();
        assert!(said.starts_with("SSH-2.0"), "{port}: {said:?}");
    }

    // The port is closed after its firewall rule is removed.
    net.ingress.retain(|rule| rule.ports != Some(Ports { first: 1223, last: 1223 }));
    zone.driver.program_network(&net).await.expect("programmed");
    assert!(!answers(public, 1223));

    // Guests get their own metadata from the router.
    assert_eq!(other_guest("wget -qO- http://data-server/latest/meta-data/local-hostname"), "other");
    assert_eq!(other_guest("wget -qO- http://172.16.0.1/latest/meta-data/nothing || echo none"), "none");
    drop(outside);
    zone.down();
}
