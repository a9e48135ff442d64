//! The gateway of a protected cluster: TLS, passwords, and its own passwords for the daemons.

use std::{
    io::{Read, Write},
    net::{Ipv4Addr, TcpStream},
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use jiff::civil::Date;
use mesostack_config::Measures;
use mesostack_node::{
    Configuration, Facts, GATEWAY_USER,
    protection::{Goal, LoginChanges, LoginGroup, LoginKind, Protection, Secrets},
};
use rustls::{
    ClientConfig, ClientConnection, RootCertStore, StreamOwned,
    pki_types::{CertificateDer, pem::PemObject},
};
use secrecy::ExposeSecret;

use super::{
    Cluster, MARATHON, MESOS,
    daemons::{DaemonKind, Shared, serve},
    rendered::{facts, render, spec_for_network},
};

pub(crate) fn today() -> Date {
    jiff::ZonedDateTime::now().date()
}

/// A state in which both generations of passwords are known.
fn both_generations() -> Protection {
    Protection { other_generation: Some(2), ..Protection::none() }
}

pub(crate) fn configuration(network: Ipv4Addr, protection: Protection, secrets: &Secrets) -> Configuration {
    let spec = spec_for_network(network, 1);
    let facts = Facts { public_address: network, protection, ..facts() };
    render(&spec, &spec.masters()[0], &facts).with_secrets(secrets, today()).unwrap()
}

/// Header with a name and a password.
pub(crate) fn login(user: &str, password: &str) -> String {
    use base64::prelude::{BASE64_STANDARD, Engine as _};
    format!("Authorization: Basic {}\r\n", BASE64_STANDARD.encode(format!("{user}:{password}")))
}

/// Prepares a TLS connection that trusts the cluster's authority only.
fn tls_client(network: Ipv4Addr, secrets: &Secrets) -> ClientConnection {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(secrets.authority_certificate().as_bytes()).unwrap()).unwrap();
    #[expect(deprecated, reason = "the program uses ring too")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let name = network.to_string().try_into().unwrap();
    ClientConnection::new(Arc::new(config), name).unwrap()
}

/// Sends a request over TLS, and returns the reply.
fn ask_over_tls(network: Ipv4Addr, port: u16, secrets: &Secrets, headers: &str) -> std::io::Result<String> {
    let mut stream = StreamOwned::new(tls_client(network, secrets), TcpStream::connect((network, port))?);
    write!(stream, "GET /state HTTP/1.1\r\nHost: x\r\nConnection: close\r\n{headers}\r\n")?;
    let mut answer = String::new();
    let _ = stream.read_to_string(&mut answer);
    Ok(answer)
}

async fn ask(network: Ipv4Addr, port: u16, secrets: &Secrets, headers: String) -> String {
    let secrets = secrets.clone();
    tokio::task::spawn_blocking(move || ask_over_tls(network, port, &secrets, &headers))
        .await
        .unwrap()
        .unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_protected_gateway_needs_tls_and_a_password_and_uses_its_own_behind_it() {
    let network = Ipv4Addr::new(127, 90, 20, 0);
    let secrets = Secrets::new("mesos", today()).unwrap().for_protection(both_generations());
    let first = Protection::of_new_cluster(Measures::ALL);
    // While passwords change, both generations are accepted.
    let (_, rotating) =
        first.next(Goal { measures: Measures::ALL, generation: 2, masters_generation: 1 }).unwrap();
    let cluster = Cluster::start_with(network, 1, &configuration(network, rotating, &secrets)).await;
    cluster.shared.master.store(0, Relaxed);
    cluster.shared.marathon.store(0, Relaxed);
    let password = |generation| secrets.passwords(generation).unwrap().gateway.expose_secret().to_owned();
    // Requests from the master itself need no TLS, but a password.
    let head = |headers: &str| format!("GET /state HTTP/1.1\r\n{headers}");
    let authorized = head(&login(GATEWAY_USER, &password(1)));
    cluster.wait_for_answer_to((MESOS, &authorized), "master 0", "-").await;
    cluster.wait_for_answer_to((MARATHON, &authorized), "marathon 0 0 bytes", "-").await;
    for port in [MESOS, MARATHON] {
        let refused = cluster.send(port, &head(""), b"").await.unwrap();
        assert!(
            refused.starts_with("HTTP/1.1 401") && refused.contains("Basic realm=\"mesostack\""),
            "{refused}"
        );
        assert_eq!(cluster.status(port, &head(&login(GATEWAY_USER, "wrong")), b"").await, "401");
        assert!(ask(network, port, &secrets, String::new()).await.starts_with("HTTP/1.1 401"));
        for generation in [1, 2] {
            let answer = ask(network, port, &secrets, login(GATEWAY_USER, &password(generation))).await;
            assert!(answer.starts_with("HTTP/1.1 200"), "generation {generation}: {answer}");
        }
    }
    let used = cluster.shared.authorization.lock().unwrap().clone();
    let operator = login("operator-1", secrets.passwords(1).unwrap().operator.expose_secret());
    let operator = operator.trim().strip_prefix("Authorization: ").map(str::to_owned);
    assert_eq!(used[&DaemonKind::Master], operator);
    assert_eq!(used[&DaemonKind::Marathon], None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_kind_of_login_has_its_requests_and_a_framework_keeps_its_own_name() {
    let network = Ipv4Addr::new(127, 90, 23, 0);
    let mut protection = Protection::of_new_cluster(Measures::ALL);
    let mut secrets = Secrets::new("mesos", today()).unwrap().for_protection(protection);
    let [full, read_only, framework] = LoginKind::ALL.map(|kind| {
        let name = kind.to_string().parse().unwrap();
        secrets.logins.add(&name, kind, &LoginGroup::default());
        login(&kind.to_string(), secrets.logins.get(&name).unwrap().password.expose_secret())
    });
    protection.logins = secrets.logins.changes();
    let mut configuration = configuration(network, protection, &secrets);
    for file in &mut configuration.files {
        file.contents = file.contents.replace("abns@mesostack", "abns@logins");
    }
    let cluster = Cluster::start_with(network, 1, &configuration).await;
    cluster.shared.master.store(0, Relaxed);
    cluster.shared.marathon.store(0, Relaxed);
    let head = format!("GET /state HTTP/1.1\r\n{full}");
    cluster.wait_for_answer_to((MESOS, &head), "master 0", "-").await;
    cluster.wait_for_answer_to((MARATHON, &head), "marathon 0 0 bytes", "-").await;
    for (port, request, wanted) in [
        (MESOS, "GET /metrics/snapshot", "200 200 403"),
        (MESOS, "GET /master/state-summary", "200 200 403"),
        (MESOS, "GET /logging/toggle?level=3", "200 403 403"),
        (MESOS, "GET /files/read?path=/master/log", "200 403 403"),
        (MESOS, "POST /api/v1", "200 403 403"),
        (MESOS, "POST /api/v1/scheduler", "200 403 200"),
        (MARATHON, "GET /metrics", "200 200 403"),
        // These requests of a read-only login go to the group filter, which this test does not start.
        (MESOS, "GET /master/state", "200 503 403"),
        (MESOS, "GET /frameworks", "200 503 403"),
        (MARATHON, "GET /v2/apps", "200 503 403"),
        (MARATHON, "GET /metrics/../v2/apps", "200 503 403"),
        (MARATHON, "DELETE /v2/leader", "200 403 403"),
    ] {
        let mut statuses = Vec::new();
        for header in [&full, &read_only, &framework] {
            let head = format!("{request} HTTP/1.1\r\nContent-Length: 0\r\n{header}");
            statuses.push(cluster.status(port, &head, b"").await);
        }
        assert_eq!(statuses.join(" "), wanted, "{request}");
    }
    let scheduler =
        |header: &str| format!("POST /api/v1/scheduler HTTP/1.1\r\nContent-Length: 0\r\n{header}");
    assert_eq!(cluster.status(MESOS, &scheduler(&login("framework", "wrong")), b"").await, "401");
    // The gateway's health checks come with its own login at any moment.
    for attempt in 0.. {
        cluster.status(MESOS, &scheduler(&framework), b"").await;
        let seen = cluster.shared.authorization.lock().unwrap()[&DaemonKind::Master].clone();
        if framework.trim().strip_prefix("Authorization: ") == seen.as_deref() {
            break;
        }
        assert!(attempt < 20, "the master does not get the framework's login");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tls_hello_may_arrive_in_any_number_of_segments() {
    let network = Ipv4Addr::new(127, 90, 22, 0);
    let protection = Protection::of_new_cluster(Measures::ALL);
    let secrets = Secrets::new("mesos", today()).unwrap().for_protection(protection);
    // The sockets inside have names that must differ from those of other tests.
    let mut configuration = configuration(network, protection, &secrets);
    for file in &mut configuration.files {
        file.contents = file.contents.replace("abns@mesostack", "abns@segments");
    }
    let cluster = Cluster::start_with(network, 1, &configuration).await;
    let login = login(GATEWAY_USER, secrets.passwords(1).unwrap().gateway.expose_secret());
    let head = format!("GET /state HTTP/1.1\r\n{login}");
    cluster.wait_for_answer_to((MESOS, &head), "Ask again in a few seconds.\n", "-").await;
    for (port, size) in [(MESOS, 1), (MESOS, 100), (MARATHON, 100)] {
        let mut client = tls_client(network, &secrets);
        let mut hello = Vec::new();
        client.write_tls(&mut hello).unwrap();
        let mut stream = TcpStream::connect((network, port)).unwrap();
        stream.set_nodelay(true).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
        for segment in hello.chunks(size) {
            stream.write_all(segment).unwrap();
            tokio::time::sleep(Duration::from_micros(500 * size as u64)).await;
        }
        client.complete_io(&mut stream).unwrap();
        assert!(!client.is_handshaking(), "port {port}, segments of {size} bytes");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_registered_agents_and_the_masters_get_the_passwords_of_the_gateway() {
    let network = Ipv4Addr::new(127, 90, 25, 0);
    let other = Ipv4Addr::new(127, 90, 25, 200);
    let protection = Protection::of_new_cluster(Measures { tls: false, ..Measures::ALL });
    let secrets = Secrets::new("mesos", today()).unwrap().for_protection(protection);
    let cluster = Cluster::start_with(network, 1, &configuration(network, protection, &secrets)).await;
    let spec = spec_for_network(network, 1);
    let of_others = Arc::new(Shared::default());
    serve(DaemonKind::Agent, other, 7, &of_others).await;
    serve(DaemonKind::Master, other, 7, &of_others).await;
    let master = spec.masters()[0].address;
    let agent = spec.agents()[0].address;
    *cluster.shared.agents.lock().unwrap() = format!(r#"{{"slaves":[{{"pid":"slave(1)@{agent}:5051"}}]}}"#);
    cluster.shared.master.store(0, Relaxed);
    let login = login(GATEWAY_USER, secrets.passwords(1).unwrap().gateway.expose_secret());
    let head = |path: String| format!("GET {path} HTTP/1.1\r\n{login}");
    cluster
        .wait_for_answer_to((MESOS, &head(format!("/agent/{agent}/state"))), "agent 0 GET /state", "-")
        .await;
    for (path, wanted) in [
        (format!("/metrics/{agent}/mesos-agent"), "200"),
        (format!("/metrics/{master}/mesos-master"), "200"),
        (format!("/agent/{other}/state"), "503"),
        (format!("/metrics/{other}/mesos-agent"), "503"),
        (format!("/metrics/{other}/mesos-master"), "503"),
    ] {
        assert_eq!(cluster.status(MESOS, &head(path.clone()), b"").await, wanted, "{path}");
    }
    assert!(of_others.authorization.lock().unwrap().is_empty());
}

#[test]
fn haproxy_accepts_every_state_of_the_protection() {
    let secrets = Secrets::new("mesos", today()).unwrap().for_protection(both_generations());
    let only = |measures: Measures| Goal { measures, generation: 1, masters_generation: 1 };
    let mut states = vec![Protection::none()];
    let tls = Measures { tls: true, ..Measures::default() };
    let password = Measures { password: true, ..Measures::default() };
    for goal in [
        only(tls),
        only(password),
        only(Measures::ALL),
        Goal { measures: Measures::ALL, generation: 2, masters_generation: 1 },
    ] {
        while let Some((_, next)) = states[states.len() - 1].next(goal) {
            states.push(next);
        }
    }
    let logins = LoginChanges { all: 1, frameworks: 1 };
    let with_logins = |state: Protection| Protection { revision: state.revision + 1, logins, ..state };
    for state in states.into_iter().flat_map(|state| [state, with_logins(state)]) {
        let network = Ipv4Addr::new(127, 90, 21, 0);
        let directory = tempfile::tempdir().unwrap();
        let path =
            super::write_configuration(network, &configuration(network, state, &secrets), directory.path());
        let output =
            std::process::Command::new(super::HAPROXY).arg("-c").arg("-f").arg(&path).output().unwrap();
        let said = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() && !said.contains("WARNING"), "{state}: {said}");
    }
}
