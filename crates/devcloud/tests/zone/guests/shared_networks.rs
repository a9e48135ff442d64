//! Packets in shared networks, with and without security groups.

use std::net::TcpStream;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::{RAISED, World, text};

/// Address of this host in the zone's public range.
const HOST: &str = "198.19.17.1";

impl World {
    /// Starts a zone whose machines are deployed into the shared network 198.19.20.0/24. Returns it with its template.
    async fn with_shared_network(offering: &str) -> (Self, String) {
        let mut world = Self::raise().await;
        let offering = world.id_of("listNetworkOfferings", "networkoffering", &[("name", offering)]).await;
        let names = [("name", "shared"), ("zoneid", world.zone.as_str()), ("networkofferingid", &offering)];
        let range = [("gateway", "198.19.20.1"), ("netmask", "255.255.255.0"), ("vlan", "30")];
        let pool = [("startip", "198.19.20.10"), ("endip", "198.19.20.99")];
        let network = world.admin.call("createNetwork", &[&names[..], &range, &pool].concat()).await;
        world.network = text(&network.expect("it answers")["network"]["id"]);
        let template = world.id_of("listTemplates", "template", &[("templatefilter", "featured")]).await;
        (world, template)
    }

    /// Waits until a machine has booted, and checks that it got its data from the router.
    async fn wait_for_boot(&self, machine: &str) {
        let booted = "cloud-init status --wait --long | grep -q DataSourceCloudStack";
        assert!(self.holds(machine, booted).await, "{machine} got no data from the router");
    }

    /// Returns whether a machine can connect to a TCP port, from the address `source` unless that is empty.
    async fn connects(&self, machine: &str, source: &str, (address, port): (&str, u16)) -> bool {
        let source = if source.is_empty() { "None".to_owned() } else { format!("('{source}', 0)") };
        let connection = format!("socket.create_connection(('{address}', {port}), 3, {source})");
        self.holds(machine, &format!("python3 -c \"import socket; {connection}\" 2>/dev/null")).await
    }

    /// Returns whether a datagram from the address `source` reaches the UDP port 4000 of `server`. That needs no reply.
    async fn sends(&self, machine: &str, source: &str, server: &str) -> bool {
        let udp = "import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.settimeout(5)";
        let receiving = format!("python3 -c \"{udp}; s.bind(('', 4000)); s.recv(1)\" 2>/dev/null");
        let sending =
            format!("python3 -c \"{udp}; s.bind(('{source}', 0)); s.sendto(b'x', ('{server}', 4000))\"");
        // The first request tells the sender the server's hardware address, which a forged request would not.
        assert!(!self.connects(machine, "", (server, 4000)).await);
        let repeated = format!("for _ in 1 2 3 4 5 6; do {sending} && sleep 0.5 || exit; done");
        let (has_arrived, is_sent) =
            tokio::join!(self.holds("server", &receiving), self.holds(machine, &repeated));
        assert!(is_sent);
        has_arrived
    }

    /// Runs `nft` in the namespace of the network's router, and returns the output.
    fn nft(&self, command: &str) -> String {
        let namespace = format!("{}-r-{}", RAISED.name, self.network.replace('-', ""));
        let ended =
            Command::new("ip").args(["netns", "exec", &namespace, "nft", command]).output().expect("ip");
        assert!(ended.status.success(), "{ended:?}");
        String::from_utf8_lossy(&ended.stdout).into_owned()
    }

    /// Adds a rule to the group `web`, and returns the rule's id. `direction` is `Ingress` or `Egress`.
    async fn allow(&mut self, direction: &str, rule: &[(&str, &str)]) -> String {
        let parameters = [rule, &[("securitygroupname", "web")]].concat();
        let result = self.run(&format!("authorizeSecurityGroup{direction}"), &parameters).await;
        text(&result["securitygroup"][format!("{}rule", direction.to_lowercase())][0]["ruleid"])
    }
}

/// Connects from this host to a machine's SSH port.
fn from_host(address: &str) -> Option<TcpStream> {
    TcpStream::connect_timeout(&format!("{address}:22").parse().expect("an address"), Duration::from_secs(3))
        .ok()
}

/// Returns the link-local address of a machine whose hardware address begins with 02:00, as a neighbour names it.
fn link_local(machine: &Value) -> String {
    let mac = text(&machine["nic"][0]["macaddress"]);
    let [_, _, c, d, e, f] = mac.split(':').collect::<Vec<_>>()[..] else { panic!("{mac}") };
    format!("fe80::{c}ff:fe{d}:{e}{f}%eth0")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and machines"]
async fn neighbours_and_this_host_reach_a_machine_without_groups() {
    let (mut world, template) = World::with_shared_network("DefaultSharedNetworkOffering").await;
    let first = world.deploy("first", &template, &[("ipaddress", "198.19.20.20")]).await;
    std::mem::swap(&mut world.phone, &mut world.admin);
    world.deploy("neighbour", &template, &[]).await;
    for machine in ["first", "neighbour"] {
        world.wait_for_boot(machine).await;
    }
    let roles = "ip route | grep -q '^default via 198.19.20.1 ' && getent hosts data-server | grep -q '^198.19.20.10 '";
    assert!(world.holds("first", roles).await, "the router is not the gateway");
    for address in ["198.19.20.20", "first", &link_local(&first)] {
        assert!(world.connects("neighbour", "", (address, 22)).await, "{address}");
    }
    let _connection = from_host("198.19.20.20").expect("this host reaches the machine");
    assert!(world.holds("first", &format!("ss -tnH 'sport = :22' | grep -q '{HOST}]*:'")).await);
    assert!(world.connects("first", "", (HOST, 53)).await, "the zone's name server is behind the gateway");
    let server = std::net::TcpListener::bind("198.19.20.1:0").expect("a port");
    let port = server.local_addr().expect("an address").port();
    assert!(!world.connects("first", "", ("198.19.20.1", port)).await, "this host's own ports are closed");

    // The router of an isolated network is in the zone's public range.
    std::mem::swap(&mut world.phone, &mut world.admin);
    world.network = world.id_of("listNetworks", "network", &[("type", "Isolated")]).await;
    world.deploy("outside", &template, &[]).await;
    world
        .run("createEgressFirewallRule", &[("networkid", &world.network.clone()), ("protocol", "all")])
        .await;
    world.wait_for_boot("outside").await;
    assert!(world.connects("outside", "", ("198.19.20.20", 22)).await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and machines"]
async fn security_groups_filter_packets() {
    const SERVER: (&str, u16) = ("198.19.20.20", 22);
    const MEMBER: &str = "198.19.20.21";
    const STRANGER: (&str, u16) = ("198.19.20.22", 22);
    let (mut world, template) = World::with_shared_network("DefaultSharedNetworkOfferingWithSGService").await;
    world.phone.call("createSecurityGroup", &[("name", "web")]).await.expect("it answers");
    let in_web = |address| [("securitygroupnames", "web"), ("ipaddress", address)];
    let server = world.deploy("server", &template, &in_web(SERVER.0)).await;
    world.deploy("stranger", &template, &[("ipaddress", STRANGER.0)]).await;
    let itself =
        [("usersecuritygrouplist[0].account", "mesostack"), ("usersecuritygrouplist[0].group", "web")];
    world.allow("Ingress", &itself).await;
    let member = world.deploy("member", &template, &in_web(MEMBER)).await;
    for machine in ["server", "stranger", "member"] {
        world.wait_for_boot(machine).await;
    }
    assert!(world.connects("member", "", SERVER).await, "a member that started after the rule");
    assert!(!world.connects("stranger", "", SERVER).await);
    assert!(from_host(SERVER.0).is_none());

    let ssh = |ranges| [("protocol", "tcp"), ("startport", "22"), ("endport", "22"), ("cidrlist", ranges)];
    let rule = world.allow("Ingress", &ssh("198.19.17.0/24")).await;
    assert!(from_host(SERVER.0).is_some());
    world.run("revokeSecurityGroupIngress", &[("id", &rule)]).await;
    assert!(from_host(SERVER.0).is_none());

    let over_ipv6 = link_local(&server);
    assert!(!world.connects("stranger", "", (&over_ipv6, 22)).await);
    world.allow("Ingress", &ssh("fe80::/64")).await;
    assert!(world.connects("stranger", "", (&over_ipv6, 22)).await);

    let open_default = [&ssh("0.0.0.0/0")[..], &[("securitygroupname", "default")]].concat();
    world.run("authorizeSecurityGroupIngress", &open_default).await;
    assert!(world.connects("server", "", STRANGER).await, "egress is open without a rule");
    let ping =
        [("protocol", "icmp"), ("icmptype", "8"), ("icmpcode", "0"), ("cidrlist", "198.19.20.0/24,::/0")];
    world.allow("Egress", &ping).await;
    assert!(!world.connects("server", "", STRANGER).await, "the first rule closes all else");
    assert!(world.connects("server", "", (HOST, 53)).await, "except for names");

    // The rule admits the address, which the stranger may use only once the cloud has given it that address.
    const SECOND: &str = "198.19.20.50";
    world.allow("Ingress", &ssh("198.19.20.50/32")).await;
    assert!(world.holds("stranger", &format!("ip address add {SECOND}/32 dev eth0")).await);
    assert!(!world.connects("stranger", SECOND, SERVER).await);
    let udp =
        [("protocol", "udp"), ("startport", "4000"), ("endport", "4000"), ("cidrlist", "198.19.20.50/32")];
    world.allow("Ingress", &udp).await;
    assert!(!world.sends("stranger", SECOND, SERVER.0).await);
    let stranger = world.first("listVirtualMachines", "virtualmachine", &[("name", "stranger")]).await;
    world.run("addIpToNic", &[("nicid", &text(&stranger["nic"][0]["id"])), ("ipaddress", SECOND)]).await;
    let deadline = Instant::now() + Duration::from_secs(60);
    while !world.connects("stranger", SECOND, SERVER).await {
        assert!(Instant::now() < deadline, "a secondary address may send");
    }
    assert!(world.sends("stranger", SECOND, SERVER.0).await);

    // The server's chain has the addresses of both members as one range.
    let admits_both =
        |world: &World| world.nft("list chain inet groups ingress_c6131414").contains("198.19.20.20/31");
    assert!(admits_both(&world));
    world.run("stopVirtualMachine", &[("id", &text(&member["id"])), ("forced", "true")]).await;
    assert!(!admits_both(&world), "a stopped member is not admitted");

    // The address of an expunged member is admitted no longer, also after a restart of the zone.
    world.run("destroyVirtualMachine", &[("id", &text(&member["id"])), ("expunge", "true")]).await;
    world.deploy("successor", &template, &[("ipaddress", MEMBER)]).await;
    world.wait_for_boot("successor").await;
    world.nft("delete table inet groups; delete table bridge groups");
    world.kill().await;
    assert!(world.connects("successor", "", STRANGER).await);
    assert!(!world.connects("successor", "", SERVER).await);
}
