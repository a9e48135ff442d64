//! Metrics of all nodes at the gateway. The daemons answer as real ones did: Mesos 1.11, Marathon 1.11 and ZooKeeper
//! 3.8.

use std::{collections::BTreeSet, net::Ipv4Addr};

use mesostack_export::{alerts, dashboard};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
};

use crate::{
    Cluster, MESOS,
    applications::{application, serve_applications},
    rendered::spec_for_network,
};

/// Answers the first bytes of each connection, and closes it.
pub(crate) async fn serve(address: Ipv4Addr, port: u16, reply: String) {
    let listener = TcpListener::bind((address, port)).await.unwrap();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let reply = reply.clone();
            tokio::spawn(async move {
                let _ = stream.read(&mut [0; 4096]).await;
                let _ = stream.write_all(reply.as_bytes()).await;
            });
        }
    });
}

pub(crate) fn page(text: &str) -> String {
    format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{text}", text.len())
}

/// A page in two chunks.
fn chunked_page(text: &str) -> String {
    let (one, other) = text.split_at(1000);
    let chunk = |text: &str| format!("{:X}\r\n{text}\r\n", text.len());
    format!("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{}{}0\r\n\r\n", chunk(one), chunk(other))
}

/// Starts a gateway, the daemons of the first master and of an agent, and the Marathon and the ZooKeeper of a second
/// master, of which the first does not lead and the other has no quorum.
pub(crate) async fn start(network: Ipv4Addr, lua: &str) -> (Cluster, Vec<Ipv4Addr>, Ipv4Addr) {
    let cluster = Cluster::without_daemons(network, 3, lua);
    let spec = spec_for_network(network, 3);
    let masters = spec.masters().iter().map(|master| master.address).collect::<Vec<_>>();
    let agent = spec.agents()[0].address;
    serve(masters[0], 2181, include_str!("replies/zookeeper.txt").to_owned()).await;
    serve(masters[0], 5050, page(&include_str!("replies/mesos-master.json").replace('\n', ""))).await;
    serve(masters[0], 8080, chunked_page(include_str!("replies/marathon.json"))).await;
    // More than the gateway's buffer can hold.
    let node = include_str!("replies/node.txt").to_owned()
        + &"other 1\n".repeat(if lua.is_empty() { 50_000 } else { 0 });
    serve(masters[0], 9100, page(&node)).await;
    serve(agent, 5051, page(include_str!("replies/mesos-agent.json"))).await;
    serve(masters[1], 2181, "This ZooKeeper instance is not currently serving requests\n".to_owned()).await;
    serve(masters[1], 8080, "HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n".to_owned()).await;
    while cluster.ask(MESOS, "/").await.is_err() {
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    (cluster, masters, agent)
}

/// Returns the metrics of a service. Each line has to be a comment, or a name with labels and a number.
pub(crate) async fn metrics(cluster: &Cluster, node: Ipv4Addr, service: &str) -> String {
    let answer = cluster.ask(MESOS, &format!("/metrics/{node}/{service}")).await.unwrap();
    let (head, text) = answer.split_once("\r\n\r\n").unwrap();
    assert!(head.starts_with("HTTP/1.1 200") && head.contains("text/plain; version=0.0.4"), "{answer}");
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        let (name, value) = line.rsplit_once(' ').unwrap();
        let name = name.split('{').next().unwrap();
        assert!(name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'), "{line}");
        assert!(value.parse::<f64>().is_ok(), "{line}");
    }
    text.to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_of_all_services_are_read_through_the_gateway() {
    read_all(Ipv4Addr::new(127, 90, 10, 0), "").await;
}

/// HAProxy 2.4 has no `core.httpclient`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_are_read_without_the_http_client_of_haproxy_too() {
    read_all(Ipv4Addr::new(127, 90, 13, 0), "core.httpclient = nil").await;
}

async fn read_all(network: Ipv4Addr, lua: &str) {
    let (cluster, masters, agent) = start(network, lua).await;
    for (node, service, lines) in [
        (masters[0], "zookeeper", "zk_serving 1\nzk_server_state{state=\"leader\"} 1\nzk_avg_latency 0.0\n"),
        (masters[1], "zookeeper", "zk_serving 0\n"),
        (
            masters[0],
            "mesos-master",
            "mesos_master_elected 1.0\nmesos_registrar_state_store_ms_p99 70.55446527999997\n\
             mesos_allocator_mesos_roles_shares_dominant{role=\"*\"} 0.15625\n\
             mesos_master_frameworks_subscribed{framework=\"batch%20jobs\",framework_id=\"e27962a3-f4ed-4dd9-9675-1fdc6a4b651a-0001\"} 1.0\n",
        ),
        (agent, "mesos-agent", "mesos_slave_registered 1.0\n"),
        (
            masters[0],
            "marathon",
            "marathon_leading 1\nmarathon_tasks_launched_counter 9\nmarathon_apps_active_gauge 1.0\n\
             marathon_http_requests_get_duration_timer_seconds{quantile=\"0.5\"} 0.008\n\
             marathon_http_requests_get_duration_timer_seconds_count 62\n",
        ),
        (masters[1], "marathon", "marathon_leading 0\n"),
        (masters[0], "node", "node_load1 2.65\n"),
        (masters[0], "gateway", "haproxy_process_pool_failures_total 0\n"),
    ] {
        let text = metrics(&cluster, node, service).await;
        for line in lines.lines() {
            assert!(text.lines().any(|known| known == line), "{service}: {line} is not in\n{text}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_task_has_its_use_and_its_reservation_whatever_its_command_says() {
    let (cluster, _, first) = start(Ipv4Addr::new(127, 90, 152, 0), "").await;
    let agent = Ipv4Addr::from_bits(first.to_bits() + 1);
    let misleading = r#"\"mem_rss_bytes\":1,\"executor_id\":\"a\\"#;
    serve(agent, 5051, page(&include_str!("replies/statistics.json").replace("exec python3", misleading)))
        .await;
    let text = metrics(&cluster, agent, "tasks").await;
    let pod = r#"{application="/shop/pod",task="instance-shop_pod.0b6b789e-03d0-11f2-a5c5-020000000b3e""#;
    let app = r#"{application="/shop/chatty",task="shop_chatty.instance-0b1f2d5d-03d0-11f2-a5c5-020000000b3e._app.1""#;
    let wanted =
        [(pod, ["0.37", "0.2", "140021760", "100663296"]), (app, ["2.08", "0.3", "150233088", "100663296"])];
    let names = ["cpu_seconds_total", "cpus_reserved", "memory_used_bytes", "memory_reserved_bytes"];
    let wanted = wanted.iter().flat_map(|(labels, values)| {
        names.iter().zip(values).map(move |(name, value)| format!("mesos_task_{name}{labels},framework_id=\"ae096c15-c00a-4934-baef-9f115bb8dcdb-0000\"}} {value}"))
    });
    assert_eq!(text.lines().map(str::to_owned).collect::<BTreeSet<_>>(), wanted.collect());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_metrics_of_nodes_are_answered() {
    let (cluster, masters, agent) = start(Ipv4Addr::new(127, 90, 11, 0), "").await;
    let master = masters[0];
    for (request, status) in [
        (format!("GET /metrics/{master}/zookeeper?x=y"), "200"),
        (format!("POST /metrics/{master}/zookeeper"), "404"),
        (format!("GET /metrics/{master}/sshd"), "404"),
        (format!("GET /metrics/{master}/zookeeper/"), "404"),
        (format!("GET /metrics/{master}"), "404"),
        ("GET /metrics/127.90.11.1/node".to_owned(), "404"),
        ("GET /metrics/127.90.12.20/node".to_owned(), "404"),
        // An image of an earlier release has no node exporter.
        (format!("GET /metrics/{agent}/node"), "503"),
        (format!("GET /metrics/{}/mesos-master", masters[2]), "503"),
    ] {
        let head = format!("{request} HTTP/1.1\r\nContent-Length: 0\r\n");
        assert_eq!(cluster.status(MESOS, &head, b"").await, status, "{request}");
    }
}

/// Returns all names of metrics in a text.
fn names(text: &str) -> BTreeSet<&str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let prefixes = ["haproxy_", "marathon_", "mesos_", "node_", "zk_"];
    words.filter(|word| prefixes.iter().any(|prefix| word.starts_with(prefix))).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_dashboard_and_the_alerts_use_metrics_that_the_gateway_has() {
    let (cluster, masters, agent) = start(Ipv4Addr::new(127, 90, 12, 0), "").await;
    let mut all = metrics(&cluster, agent, "mesos-agent").await;
    for service in ["zookeeper", "mesos-master", "marathon", "gateway", "node"] {
        all += &metrics(&cluster, masters[0], service).await;
    }
    serve_applications(masters[2], &[application("/web", 1, 0, None)], &[]).await;
    all += &metrics(&cluster, masters[2], "applications").await;
    let known = names(&all);
    for text in [dashboard("a"), alerts("a", 3, 3)] {
        let used = names(&text);
        assert!(used.len() > 5, "{text}");
        let unknown = used.difference(&known).collect::<Vec<_>>();
        assert!(unknown.is_empty(), "{unknown:?}");
    }
}
