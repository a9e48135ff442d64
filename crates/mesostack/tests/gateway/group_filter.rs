//! A login for deployments on its way through HAProxy and the group filter, and the log of its changes.

use std::{
    fs,
    net::Ipv4Addr,
    process::Command,
    sync::atomic::Ordering::Relaxed,
    time::{Duration, Instant},
};

use mesostack_config::Measures;
use mesostack_node::protection::{LoginKind, Protection, Secrets};
use secrecy::ExposeSecret;

use super::{
    Cluster, Gateway, MARATHON, MESOS,
    protected::{configuration, login, today},
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_login_for_deployments_reaches_only_its_group_and_each_change_is_logged_once() {
    let network = Ipv4Addr::new(127, 90, 24, 0);
    let name = "ci".parse().unwrap();
    let protection = Protection::of_new_cluster(Measures::ALL);
    let mut secrets = Secrets::new("mesos", today()).unwrap().for_protection(protection);
    secrets.logins.add(&name, LoginKind::Deploy, &"/shop".parse().unwrap());
    let mut configuration =
        configuration(network, Protection { logins: secrets.logins.changes(), ..protection }, &secrets);
    let folder = tempfile::tempdir().unwrap();
    for file in &mut configuration.files {
        // The sockets have names that must differ from those of other tests.
        file.contents = file.contents.replace("abns@mesostack", "abns@groups");
        if let Some(path) =
            file.path.strip_prefix("/etc/mesostack/group-filter/").map(|path| folder.path().join(path))
        {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, file.contents.replace("/etc/mesostack/group-filter/", "")).unwrap();
        }
    }
    let cluster = Cluster::start_with(network, 1, &configuration).await;
    cluster.shared.marathon.store(0, Relaxed);
    let ci = login("ci", secrets.logins.get(&name).unwrap().password.expose_secret());
    let operator = login("operator-1", secrets.passwords(1).unwrap().operator.expose_secret());
    let head = |request: &str, login: &str, length: usize| {
        format!("{request} HTTP/1.1\r\nFrom: ada\r\nContent-Length: {length}\r\n{login}")
    };
    cluster.wait_for_answer_to((MARATHON, &head("GET /ping", &operator, 0)), "marathon 0 0 bytes", "-").await;
    assert_eq!(
        cluster.status(MARATHON, &head("GET /ping", &ci, 0), b"").await,
        "503",
        "nothing passes without the filter"
    );
    for path in ["/mesostack/version", "/mesostack/teams"] {
        let status =
            async |login| cluster.status(MARATHON, &head(&format!("GET {path}"), login, 0), b"").await;
        assert_eq!(status(&ci).await, "200", "the gateway answers {path} itself");
        assert_eq!(status("").await, "401", "{path} needs a login");
    }

    let filter = Command::new("python3")
        .args(["-B", "-m", "group_filter", "settings.json"])
        .current_dir(&folder)
        .spawn();
    let _filter = Gateway(filter.unwrap());
    cluster.wait_for_answer_to((MARATHON, &head("GET /ping", &ci, 0)), "marathon 0 0 bytes", "-").await;
    let large = format!(r#"{{"cmd": "{}", "id": "/bank/web"}}"#, "x".repeat(900_000));
    let stranger = login("ci", "wrong");
    let requests = [
        (MARATHON, "PUT /v2/apps/shop/web", &ci, "{}", "200"),
        (MARATHON, "POST /v2/apps", &ci, &large.replace("bank", "shop"), "200"),
        (MARATHON, "POST /v2/apps", &ci, &large, "403"),
        (MARATHON, "DELETE /v2/apps/shop/%2e%2e/bank", &ci, "", "403"),
        (MARATHON, "DELETE /v2/apps/shop/web", &stranger, "", "401"),
        (MESOS, "GET /state", &ci, "", "403"),
        (MESOS, "GET /metrics/127.90.24.20/node", &ci, "", "403"),
        (MARATHON, "PUT /v2/apps/bank/web", &operator, "{}", "200"),
    ];
    for (port, request, login, body, wanted) in requests {
        assert_eq!(
            cluster.status(port, &head(request, login, body.len()), body.as_bytes()).await,
            wanted,
            "{request}"
        );
    }
    assert_eq!(cluster.shared.deletions.load(Relaxed), 0);

    let logged = || {
        let log = fs::read_to_string(cluster.directory.path().join("log")).unwrap();
        let lines = log.lines().filter_map(|line| line.strip_prefix("change ")?.split_once(' '));
        let mut lines = lines.map(|(_, rest)| rest.replace(" 127.0.0.1", "")).collect::<Vec<_>>();
        lines.sort();
        lines
    };
    let began = Instant::now();
    while logged().len() < 5 && began.elapsed() < Duration::from_secs(30) {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let wanted = [
        "200 ci - marathon - POST /v2/apps",
        "200 ci - marathon - PUT /v2/apps/shop/web",
        "200 operator-1 ada marathon - PUT /v2/apps/bank/web",
        "403 ci - marathon - DELETE /v2/apps/shop/%2e%2e/bank",
        "403 ci - marathon - POST /v2/apps",
    ];
    assert_eq!(logged(), wanted);
}
