//! Load balancer rules on a real router: algorithms, failed members, source ranges, stickiness, and the proxy protocol.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use devcloud::driver::{Algorithm, Driver, LoadBalancerRule, Machine, Network, Stickiness, Stop};
use uuid::Uuid;

use crate::rehearsal::{ExternalHost, Keys, Zone, add_machine, ask, network, open, page, start};

/// A network with two machines, `one` and `two`, which are not started yet.
struct TestNetwork {
    keys: Keys,
    public: Ipv4Addr,
    net: Network,
    members: [Machine; 2],
}

impl TestNetwork {
    async fn of(zone: &Zone, number: u128) -> Self {
        let (keys, public) = (Keys::generate(), zone.public(10));
        zone.driver.recover(&[], &[]).await.expect("an empty zone");
        let mut net = network(number, public);
        let members = [(20, 1222, "one"), (21, 1223, "two")]
            .map(|(last, port, name)| add_machine(&mut net, last, port, name, &keys, &zone.base.layers));
        Self { keys, public, net, members }
    }
}

/// A rule that distributes port 5050 over the two machines.
fn load_balancer_rule(public: Ipv4Addr) -> LoadBalancerRule {
    LoadBalancerRule {
        id: Uuid::from_u128(20),
        address: public,
        public_port: 5050,
        private_port: 15050,
        algorithm: Algorithm::RoundRobin,
        stickiness: None,
        sources: Vec::new(),
        proxy_protocol: false,
        members: vec![Ipv4Addr::new(172, 16, 0, 20), Ipv4Addr::new(172, 16, 0, 21)],
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and machines"]
async fn load_balancer_alternates_and_drops_a_dead_member() {
    let zone = Zone::raise("t-balancer", 15);
    let TestNetwork { keys, public, mut net, members: [one, two] } = TestNetwork::of(&zone, 7).await;
    net.balancers.push(load_balancer_rule(public));
    net.ingress.push(open(public, 5050, 5050, "0.0.0.0/0"));
    start(&zone, &net, &[one, two.clone()]).await;
    for port in [1222, 1223] {
        keys.wait_for(public, port);
        let serve = "sudo sh -c 'hostname > /srv/name; \
                     systemd-run --quiet --unit=web python3 -m http.server --directory /srv 15050'";
        keys.ssh(public, port, serve).expect("a web server");
    }
    let names = |rounds: usize| -> BTreeSet<_> { (0..rounds).filter_map(|_| page(public, 5050)).collect() };
    let both = BTreeSet::from(["one".to_owned(), "two".to_owned()]);
    wait_for("both members answer", || names(4) == both);

    zone.driver.stop_machine(two.id, Stop::Forced).await.expect("stopped");
    let died = Instant::now();
    wait_for("the dead member is dropped", || (0..6).all(|_| page(public, 5050).as_deref() == Some("one")));
    println!("a dead member was dropped after {:?}", died.elapsed());

    let statistics = || ask(public, 8081, "GET /admin?stats HTTP/1.0\r\n\r\n");
    assert_eq!(statistics(), None, "only the firewall keeps the statistics closed");
    net.ingress.push(open(public, 8081, 8081, "0.0.0.0/0"));
    zone.driver.program_network(&net).await.expect("programmed");
    assert!(statistics().is_some_and(|answer| answer.contains(" 401 ")), "the statistics ask for a login");

    // A second rule must not affect the first one.
    net.balancers.push(LoadBalancerRule {
        id: Uuid::from_u128(10),
        public_port: 8080,
        ..net.balancers[0].clone()
    });
    net.ingress.push(open(public, 8080, 8080, "0.0.0.0/0"));
    zone.driver.program_network(&net).await.expect("programmed");
    assert_eq!(page(public, 5050).as_deref(), Some("one"));
    wait_for("the new rule serves", || page(public, 8080).as_deref() == Some("one"));
    net.balancers.clear();
    zone.driver.program_network(&net).await.expect("programmed");
    assert_eq!(page(public, 5050), None);
    zone.down();
}

/// Program of a member. Port 15050 serves the machine's name over HTTP and sets a cookie. Port 15051 returns the first
/// line that the client sent.
const MEMBER: &str = r#"import http.server, socket, socketserver, threading
name = socket.gethostname().encode()
class Web(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Set-Cookie", "own=" + name.decode())
        self.end_headers()
        self.wfile.write(name)
class First(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(self.rfile.readline())
class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
first = Server(("", 15051), First)
threading.Thread(target=first.serve_forever).start()
http.server.ThreadingHTTPServer(("", 15050), Web).serve_forever()
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and machines"]
async fn load_balancer_filters_sources_keeps_sessions_and_sends_the_client_address() {
    let zone = Zone::raise("t-sticky", 19);
    let TestNetwork { keys, public, mut net, members } = TestNetwork::of(&zone, 8).await;
    let plain = load_balancer_rule(public);
    let numbered = |number: u16, change: &dyn Fn(&mut LoadBalancerRule)| {
        let id = Uuid::from_u128(20 + u128::from(number));
        let mut balancer = LoadBalancerRule { id, public_port: 5050 + number, ..plain.clone() };
        change(&mut balancer);
        balancer
    };
    let outside_only = format!("{}/32", zone.public(200)).parse().expect("a range");
    net.balancers = vec![
        plain.clone(),
        numbered(1, &|balancer| balancer.sources = vec![outside_only]),
        numbered(2, &|balancer| (balancer.private_port, balancer.proxy_protocol) = (15051, true)),
        numbered(3, &|balancer| balancer.stickiness = Some(Stickiness::Source)),
        numbered(4, &|balancer| {
            balancer.stickiness = Some(Stickiness::BalancerCookie("kept".parse().expect("a name")));
        }),
        numbered(5, &|balancer| {
            balancer.stickiness = Some(Stickiness::MemberCookie("own".parse().expect("a name")));
        }),
    ];
    net.ingress.push(open(public, 5050, 5055, "0.0.0.0/0"));
    start(&zone, &net, &members).await;
    for port in [1222, 1223] {
        keys.wait_for(public, port);
        let serve = format!(
            "sudo sh -c 'cat > /srv/member.py <<\"END\"\n{MEMBER}END\nsystemd-run --quiet --unit=web python3 \
             /srv/member.py'"
        );
        keys.ssh(public, port, &serve).expect("a web server");
    }
    let outside = ExternalHost::raise(&zone, 200, 7000);
    let names = |port: u16| -> BTreeSet<_> { (0..6).filter_map(|_| page(public, port)).collect() };
    let both = BTreeSet::from(["one".to_owned(), "two".to_owned()]);
    wait_for("both members answer", || names(5050) == both);

    // Source ranges of a rule.
    wait_for("the rule serves its source", || {
        outside.ask(public, 5051, "GET / HTTP/1.0\r\n\r\n").is_some_and(|said| said.contains("200 OK"))
    });
    assert_eq!(page(public, 5051), None, "the rule excludes the host");

    // The proxy protocol passes on the client's address.
    let host = zone.public(1);
    wait_for("the members send the client's address", || {
        ask(public, 5052, "hello\n").is_some_and(|said| {
            said.starts_with(&format!("PROXY TCP4 {host} {public} ")) && said.trim_end().ends_with(" 5052")
        })
    });
    let said = outside.ask(public, 5052, "hello\n").unwrap_or_default();
    assert!(said.starts_with(&format!("PROXY TCP4 {} {public} ", outside.address)), "{said}");

    // Stickiness: by source address, by a cookie of the load balancer, and by a cookie of the members.
    wait_for("there is a member", || page(public, 5053).is_some());
    assert_eq!(names(5053).len(), 1, "one address, one member");
    let with = |port: u16, cookie: &str| {
        ask(public, port, &format!("GET / HTTP/1.0\r\nCookie: {cookie}\r\n\r\n")).unwrap_or_default()
    };
    let name =
        |said: &str| said.split_once("\r\n\r\n").map(|(_, body)| body.trim().to_owned()).unwrap_or_default();
    for (port, cookie) in [(5054, "kept="), (5055, "own=")] {
        wait_for("both members answer clients without a cookie", || names(port) == both);
        let first = with(port, "other=1");
        let set = first.lines().filter_map(|line| {
            let (header, value) = line.split_once(": ")?;
            header
                .eq_ignore_ascii_case("set-cookie")
                .then(|| value.split(';').next().unwrap_or_default().to_owned())
        });
        let set = set
            .into_iter()
            .find(|set| set.starts_with(cookie))
            .unwrap_or_else(|| panic!("no {cookie}: {first}"));
        let met: BTreeSet<_> = (0..6).map(|_| name(&with(port, &set))).collect();
        assert_eq!(met, BTreeSet::from([name(&first)]), "{set}");
    }
    drop(outside);
    zone.down();
}

fn wait_for(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(30);
    while !holds() {
        assert!(Instant::now() < deadline, "{what}: not within 30 s");
        std::thread::sleep(Duration::from_millis(100));
    }
}
