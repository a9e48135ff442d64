//! The gateway's rendered configuration with a real HAProxy, in front of fake masters, Marathons and agents.
//! All servers use loopback addresses of the test.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

mod applications;
mod daemons;
mod group_filter;
mod ingress;
mod metrics;
mod protected;
#[path = "../rendered/mod.rs"]
mod rendered;

use std::{
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, Instant},
};

use daemons::{DaemonKind, NOBODY, Shared, serve};
use mesostack_node::Configuration;
use rendered::{facts, file, render, spec_for_network};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

const HAPROXY: &str = "/usr/sbin/haproxy";
const MESOS: u16 = 15050;
const MARATHON: u16 = 18080;

/// A running HAProxy. Dropping it ends the process.
struct Gateway(Child);

impl Drop for Gateway {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A gateway and the daemons behind it.
struct Cluster {
    network: Ipv4Addr,
    shared: Arc<Shared>,
    _gateway: Gateway,
    /// The folder with the configuration, and with the file `log`.
    directory: tempfile::TempDir,
}

/// Writes a master's configuration of the gateway, and returns its path.
fn configure(network: Ipv4Addr, masters: u16, directory: &Path) -> PathBuf {
    let spec = spec_for_network(network, masters);
    write_configuration(network, &render(&spec, &spec.masters()[0], &facts()), directory)
}

/// Writes the files of the gateway, and returns the path of its configuration.
fn write_configuration(network: Ipv4Addr, configuration: &Configuration, directory: &Path) -> PathBuf {
    let own = directory.display().to_string();
    for name in ["gateway.lua", "gateway.pem"] {
        let path = format!("/etc/mesostack/{name}");
        if configuration.files.iter().any(|file| file.path == path) {
            fs::write(directory.join(name), file(configuration, &path)).unwrap();
        }
    }
    // The test needs its own file paths, and its own address instead of all addresses. Other gateways ask the first
    // master's address for metrics.
    let text = file(configuration, "/etc/mesostack/gateway.cfg")
        .replace("/etc/mesostack", &own)
        .replace("bind :18404", &format!("bind {}:18404", spec_for_network(network, 1).masters()[0].address))
        .replace("bind :", &format!("bind {network}:"));
    let path = directory.join("gateway.cfg");
    fs::write(&path, text).unwrap();
    path
}

impl Cluster {
    async fn start(network: Ipv4Addr, masters: u16) -> Self {
        let spec = spec_for_network(network, masters);
        Self::start_with(network, masters, &render(&spec, &spec.masters()[0], &facts())).await
    }

    async fn start_with(network: Ipv4Addr, masters: u16, configuration: &Configuration) -> Self {
        let cluster = Self::with_configuration(network, configuration, "");
        let spec = spec_for_network(network, masters);
        for (index, node) in spec.masters().iter().enumerate() {
            serve(DaemonKind::Master, node.address, index, &cluster.shared).await;
            serve(DaemonKind::Marathon, node.address, index, &cluster.shared).await;
        }
        for (index, node) in spec.agents().iter().enumerate() {
            serve(DaemonKind::Agent, node.address, index, &cluster.shared).await;
        }
        cluster
    }

    /// Starts only the gateway, with more Lua code before its own.
    fn without_daemons(network: Ipv4Addr, masters: u16, lua: &str) -> Self {
        let spec = spec_for_network(network, masters);
        Self::with_configuration(network, &render(&spec, &spec.masters()[0], &facts()), lua)
    }

    fn with_configuration(network: Ipv4Addr, configuration: &Configuration, lua: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let configuration = write_configuration(network, configuration, directory.path());
        let own = directory.path().join("gateway.lua");
        fs::write(&own, format!("{lua}\n{}", fs::read_to_string(&own).unwrap())).unwrap();
        let child = Command::new(HAPROXY)
            .arg("-db")
            .arg("-f")
            .arg(configuration)
            .stdin(Stdio::null())
            .stdout(fs::File::create(directory.path().join("log")).unwrap())
            .stderr(Stdio::null())
            .spawn()
            .expect("HAProxy, of the package haproxy");
        let shared = Arc::new(Shared::default());
        Self { network, shared, _gateway: Gateway(child), directory }
    }

    async fn ask(&self, port: u16, path: &str) -> std::io::Result<String> {
        self.send(port, &format!("GET {path} HTTP/1.1\r\n"), b"").await
    }

    /// Sends one request and returns the whole reply. `head` is the request line with headers.
    ///
    /// Fails if the connection ends without a reply. HAProxy closes or resets connections to a server that stopped leading.
    async fn send(&self, port: u16, head: &str, body: &[u8]) -> std::io::Result<String> {
        let mut stream = TcpStream::connect((self.network, port)).await?;
        stream.write_all(format!("{head}Host: x\r\nConnection: close\r\n\r\n").as_bytes()).await?;
        stream.write_all(body).await?;
        let mut answer = String::new();
        match stream.read_to_string(&mut answer).await? {
            0 => Err(std::io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(answer),
        }
    }

    /// Sends one request and returns the status of the reply.
    async fn status(&self, port: u16, head: &str, body: &[u8]) -> String {
        let answer = self.send(port, head, body).await.unwrap();
        answer.split(' ').nth(1).unwrap_or_default().to_owned()
    }

    /// Repeats a request until the reply ends with `wanted`. Until then, replies may come from the previous
    /// leader, be interrupted, or report that there is no leader. A reply from any other server is an error.
    async fn wait_for_answer(&self, port: u16, wanted: &str, last: &str) {
        self.wait_for_answer_to((port, "GET /state HTTP/1.1\r\n"), wanted, last).await;
    }

    async fn wait_for_answer_to(&self, (port, head): (u16, &str), wanted: &str, last: &str) {
        let began = Instant::now();
        loop {
            match self.send(port, head, b"").await {
                Ok(answer) if answer.ends_with(wanted) => return,
                Ok(answer) => {
                    let none =
                        ["HTTP/1.1 503", "HTTP/1.1 502"].iter().any(|status| answer.starts_with(status));
                    let known = none || answer.ends_with(last);
                    assert!(known, "port {port} while waiting for {wanted}: {answer}");
                }
                // HAProxy is starting, or has closed the connection to the previous leader.
                Err(_) => {}
            }
            assert!(began.elapsed() < Duration::from_secs(30), "port {port} did not come to {wanted}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Returns true if two requests in a row reach the first Marathon, and so no other one is up.
    async fn only_first_marathon_answers(&self) -> bool {
        let is_first =
            async || self.ask(MARATHON, "/").await.is_ok_and(|text| text.ends_with("marathon 0 0 bytes"));
        is_first().await && is_first().await
    }

    /// Makes the first master and the first Marathon leaders, and waits until the gateway has detected that.
    async fn with_leaders(self) -> Self {
        self.shared.master.store(0, Relaxed);
        self.shared.marathon.store(0, Relaxed);
        self.wait_for_answer(MESOS, "master 0", "-").await;
        self.wait_for_answer(MARATHON, "marathon 0 0 bytes", "elsewhere").await;
        self
    }
}

#[test]
fn haproxy_accepts_the_rendered_configuration() {
    for masters in [1, 3, 79] {
        let directory = tempfile::tempdir().unwrap();
        let path = configure(Ipv4Addr::new(127, 90, 1, 0), masters, directory.path());
        let output = Command::new(HAPROXY).arg("-c").arg("-f").arg(&path).output().unwrap();
        let said = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() && !said.contains("WARNING"), "{said}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_leader_gets_requests() {
    for (at, masters) in [(2, 3), (3, 7), (4, 11)] {
        let cluster = Cluster::start(Ipv4Addr::new(127, 90, at, 0), masters).await;
        cluster.wait_for_answer(MESOS, "Ask again in a few seconds.\n", "-").await;
        let mut last = "-".to_owned();
        for leader in [1, 2, 0] {
            cluster.shared.master.store(leader, Relaxed);
            cluster.shared.marathon.store(leader, Relaxed);
            let wanted = format!("master {leader}");
            cluster.wait_for_answer(MESOS, &wanted, &last).await;
            // A standby instance forwards the request, which is a valid reply too.
            cluster
                .wait_for_answer(MARATHON, &format!("marathon {leader} 0 bytes"), "marathon elsewhere")
                .await;
            last = wanted;
        }
        let redirect = cluster.ask(MESOS, "/redirect").await.unwrap();
        assert!(redirect.to_lowercase().contains("location: //198.18.0.10:5050\r\n"), "{redirect}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_hangs_or_has_no_quorum_gets_nothing() {
    let cluster = Cluster::start(Ipv4Addr::new(127, 90, 5, 0), 3).await;
    // This is more than the gateway's buffer can hold.
    cluster.shared.metrics.store(2000, Relaxed);
    let cluster = cluster.with_leaders().await;
    cluster.shared.without_quorum.store(true, Relaxed);
    cluster.wait_for_answer(MESOS, "Ask again in a few seconds.\n", "master 0").await;
    cluster.shared.without_quorum.store(false, Relaxed);
    cluster.wait_for_answer(MESOS, "master 0", "-").await;
    cluster.shared.hanging.store(0, Relaxed);
    cluster.shared.master.store(1, Relaxed);
    cluster.shared.marathon.store(1, Relaxed);
    cluster.wait_for_answer(MESOS, "master 1", "-").await;
    cluster.wait_for_answer(MARATHON, "marathon 1 0 bytes", "marathon elsewhere").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_to_a_leader_that_hangs_is_ended() {
    let cluster = Cluster::start(Ipv4Addr::new(127, 90, 30, 0), 1).await;
    let cluster = cluster.with_leaders().await;
    cluster.shared.hanging.store(0, Relaxed);
    let ended = tokio::time::timeout(Duration::from_secs(60), cluster.ask(MARATHON, "/ping")).await;
    if let Ok(answer) = ended.expect("the request still waits") {
        assert!(answer.starts_with("HTTP/1.1 50"), "{answer:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_wait_from_the_exit_of_the_leading_marathon_until_another_one_leads() {
    let network = Ipv4Addr::new(127, 90, 31, 0);
    let cluster = Cluster::without_daemons(network, 2, "");
    let masters = spec_for_network(network, 2).masters();
    let first = serve(DaemonKind::Marathon, masters[0].address, 0, &cluster.shared).await;
    serve(DaemonKind::Marathon, masters[1].address, 1, &cluster.shared).await;
    cluster.shared.marathon.store(0, Relaxed);
    // All servers are up until their first check.
    cluster.wait_for_answer(MESOS, "Ask again in a few seconds.\n", "-").await;
    let first_checks = async { while !cluster.only_first_marathon_answers().await {} };
    tokio::time::timeout(Duration::from_secs(60), first_checks).await.expect("one server that is up");
    first.abort();
    first.await.unwrap_err();
    let election = async {
        cluster
            .wait_for_answer_to((MARATHON, "GET /ping HTTP/1.1\r\n"), "Ask again in a few seconds.\n", "-")
            .await;
        cluster.shared.marathon.store(1, Relaxed);
    };
    let request = cluster.send(MARATHON, "POST /v2/apps HTTP/1.1\r\nContent-Length: 2\r\n", b"{}");
    let (answer, ()) = tokio::join!(request, election);
    assert!(answer.as_ref().is_ok_and(|answer| answer.ends_with("marathon 1 2 bytes")), "{answer:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_that_has_waited_in_vain_for_marathon_gets_503() {
    let cluster = Cluster::start(Ipv4Addr::new(127, 90, 32, 0), 1).await;
    let ping = (MARATHON, "GET /ping HTTP/1.1\r\n");
    cluster.wait_for_answer_to(ping, "Ask again in a few seconds.\n", "elsewhere").await;
    let mut request = std::pin::pin!(cluster.ask(MARATHON, "/v2/apps"));
    tokio::time::timeout(Duration::from_secs(2), &mut request).await.expect_err("a wait");
    let answer = request.await.unwrap();
    assert!(answer.starts_with("HTTP/1.1 503") && answer.contains("retry-after: 2"), "{answer}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_waiting_request_whose_client_has_gone_never_reaches_marathon() {
    let cluster = Cluster::start(Ipv4Addr::new(127, 90, 33, 0), 1).await;
    let ping = (MARATHON, "GET /ping HTTP/1.1\r\n");
    cluster.wait_for_answer_to(ping, "Ask again in a few seconds.\n", "elsewhere").await;
    let request = cluster.send(MARATHON, "DELETE /v2/apps/web HTTP/1.1\r\n", b"");
    let _ = tokio::time::timeout(Duration::from_secs(2), request).await;
    let cluster = cluster.with_leaders().await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(cluster.shared.deletions.load(Relaxed), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn checks_close_their_connections_and_are_not_passed_to_the_leading_marathon() {
    let cluster = Cluster::start(Ipv4Addr::new(127, 90, 6, 0), 3).await;
    let cluster = cluster.with_leaders().await;
    // Effects of the test's own requests do not count.
    tokio::time::sleep(Duration::from_secs(1)).await;
    cluster.shared.resets.store(0, Relaxed);
    cluster.shared.passed_on.store(0, Relaxed);
    tokio::time::sleep(Duration::from_secs(4)).await;
    assert_eq!(cluster.shared.resets.load(Relaxed), 0, "connections reset");
    assert_eq!(cluster.shared.passed_on.load(Relaxed), 0, "pings passed on");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_open_gateway_says_its_version_and_has_no_teams_and_no_routes() {
    let cluster = Cluster::start(Ipv4Addr::new(127, 90, 34, 0), 1).await;
    let cluster = cluster.with_leaders().await;
    let page = async |path| cluster.ask(MARATHON, path).await.unwrap();
    assert!(page("/mesostack/version").await.ends_with(r#"{"version":1}"#));
    assert!(page("/mesostack/teams").await.ends_with(r#"{"teams":[]}"#));
    assert_eq!(cluster.status(MARATHON, "GET /mesostack/routes HTTP/1.1\r\n", b"").await, "404");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn libprocess_messages_are_refused_and_the_http_api_is_served() {
    let cluster = Cluster::start(Ipv4Addr::new(127, 90, 7, 0), 1).await;
    let cluster = cluster.with_leaders().await;
    for refused in [
        "POST /master/mesos.internal.RegisterFrameworkMessage HTTP/1.1\r\n",
        "POST //master//mesos.scheduler.Call HTTP/1.1\r\n",
        "POST /%6daster/%6Desos%2escheduler.Call HTTP/1.1\r\n",
        "POST /anything HTTP/1.1\r\nLibprocess-From: scheduler-1@198.18.0.1:9090\r\n",
        "POST /anything HTTP/1.1\r\nUser-Agent: libprocess/scheduler-1@198.18.0.1:9090\r\n",
    ] {
        assert_eq!(cluster.status(MESOS, refused, b"").await, "403", "{refused}");
    }
    for accepted in ["POST /api/v1/scheduler", "POST /master/api/v1", "GET /", "GET /static/css/mesos.css"] {
        let head = format!("{accepted} HTTP/1.1\r\nContent-Length: 0\r\n");
        assert_eq!(cluster.status(MESOS, &head, b"").await, "200", "{accepted}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_body_too_large_for_marathon_is_refused_with_a_complete_answer() {
    let cluster = Cluster::start(Ipv4Addr::new(127, 90, 8, 0), 1).await;
    let cluster = cluster.with_leaders().await;
    let measured = |length| format!("POST /v2/apps HTTP/1.1\r\nContent-Length: {length}\r\n");
    let largest = vec![b'x'; 1_000_000];
    let answer = cluster.send(MARATHON, &measured(largest.len()), &largest).await.unwrap();
    assert!(answer.ends_with("marathon 0 1000000 bytes"), "{answer}");
    for length in [1_000_001, 20_000_000] {
        let answer = cluster.send(MARATHON, &measured(length), &vec![b'x'; length]).await.unwrap();
        assert!(answer.starts_with("HTTP/1.1 413") && answer.contains("at most 1000000 bytes"), "{answer}");
    }
    let chunked =
        |length| [format!("{length:x}\r\n").as_bytes(), &vec![b'x'; length], b"\r\n0\r\n\r\n"].concat();
    let head = "POST /v2/apps HTTP/1.1\r\nTransfer-Encoding: chunked\r\n";
    let answer = cluster.send(MARATHON, head, &chunked(40_000)).await.unwrap();
    assert!(answer.ends_with("marathon 0 40000 bytes"), "{answer}");
    for length in [60_000, 2_000_000] {
        assert_eq!(cluster.status(MARATHON, head, &chunked(length)).await, "413", "{length}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_readable_pages_of_agents_pass_the_gateway() {
    let network = Ipv4Addr::new(127, 90, 9, 0);
    let cluster = Cluster::start(network, 1).await;
    let cluster = cluster.with_leaders().await;
    let agent = spec_for_network(network, 1).agents()[0].address;
    for page in ["/slave(1)/state", "/files/read?path=/a%20b&offset=0&jsonp=x", "/metrics/snapshot"] {
        let answer = cluster.ask(MESOS, &format!("/agent/{agent}{page}")).await.unwrap();
        assert!(answer.ends_with(&format!("agent 0 GET {page}")), "{answer}");
        assert!(answer.contains("content-security-policy: sandbox"), "{answer}");
    }
    for refused in [
        format!("POST /agent/{agent}/state"),
        format!("GET /agent/{agent}/api/v1"),
        format!("GET /agent/{agent}/files/../api/v1"),
        format!("GET /agent/{agent}"),
        "GET /agent/127.90.9.20/state".to_owned(),
        "GET /agent/127.90.9.1/state".to_owned(),
        "GET /agent/127.90.10.100/state".to_owned(),
        "GET /agent/localhost/state".to_owned(),
        "GET /agent//state".to_owned(),
    ] {
        let head = format!("{refused} HTTP/1.1\r\nContent-Length: 0\r\n");
        assert_eq!(cluster.status(MESOS, &head, b"").await, "404", "{refused}");
    }
    let nobody = cluster.status(MESOS, "GET /agent/127.90.9.101/state HTTP/1.1\r\n", b"").await;
    assert_eq!(nobody, "503");
    cluster.shared.master.store(NOBODY, Relaxed);
    cluster.wait_for_answer(MESOS, "Ask again in a few seconds.\n", "master 0").await;
    let answer = cluster.ask(MESOS, &format!("/agent/{agent}/state")).await.unwrap();
    assert!(answer.ends_with("agent 0 GET /state"), "while no master leads: {answer}");
}
