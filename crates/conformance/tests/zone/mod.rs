//! Serves a zone of this process on loopback, and runs the suite against it.

use std::sync::Arc;
use std::time::Duration;

use cloudstack::resource::{CreateNetwork, ListNetworkOfferings, ListZones};
use cloudstack::{Client, Credentials};
use conformance::{Login, Outcome, Preferences, Report, Settings};
use devcloud::driver::Driver;
use devcloud::{Keys, MemoryRecords, Records, SharedNetwork, Zone, ZoneConfig};
use tokio_util::sync::CancellationToken;

/// Settings with CloudStack's defaults instead of devcloud's more permissive ones.
pub(crate) fn config() -> ZoneConfig {
    ZoneConfig {
        strict_signatures: true,
        users_may_expunge: false,
        accounts: vec!["another".to_owned()],
        ..ZoneConfig::default()
    }
}

/// Runs the suite, or the behaviours in MESOSTACK_CONFORMANCE_ONLY, against a zone with this driver. If
/// MESOSTACK_CONFORMANCE_REPORTS names a folder, writes the report to a file there that is named after the label.
pub(crate) async fn run_suite(label: &str, driver: Arc<dyn Driver>, config: ZoneConfig) -> Report {
    let only = std::env::var("MESOSTACK_CONFORMANCE_ONLY").ok().into_iter().collect();
    let report = run_behaviours(only, driver, config).await;
    if let Some(directory) = std::env::var_os("MESOSTACK_CONFORMANCE_REPORTS") {
        let file = std::path::Path::new(&directory).join(format!("{label}.json"));
        std::fs::write(file, serde_json::to_vec_pretty(&report).expect("JSON")).expect("a file");
    }
    report
}

/// Runs the behaviours with one of these texts in their names against a zone; all if `only` is empty.
pub(crate) async fn run_behaviours(only: Vec<String>, driver: Arc<dyn Driver>, config: ZoneConfig) -> Report {
    let preferences = Preferences { zone: Some(config.name.clone()), ..Preferences::default() };
    let zone = Zone::open(config, driver, Records::memory(MemoryRecords::default())).await.expect("a zone");
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address");
    let shutdown = CancellationToken::new();
    let served = tokio::spawn(devcloud::serve(Arc::clone(&zone), listener, shutdown.clone()));
    let keys = |account: &str| zone.credentials(account).expect("the account exists");
    let login = keys("mesostack");
    let settings = Settings {
        endpoint: format!("http://{address}/client/api").parse().expect("a URL"),
        insecure: false,
        user: credentials(&keys("mesostack")),
        other: Some(credentials(&keys("another"))),
        admin: Some(credentials(&keys("admin"))),
        login: Some(Login { user: login.account, password: login.password, domain: "/".to_owned() }),
        preferences,
        only,
        skip: Vec::new(),
        timeout: Duration::from_secs(120),
        removal_timeout: Duration::from_secs(120),
    };
    add_shared_networks(&zone, &settings).await;
    let report =
        conformance::run(&settings, |_, _| (), std::future::pending()).await.expect("the zone can be asked");
    shutdown.cancel();
    served.await.expect("no panic").expect("served to the end");
    report
}

/// Gives the zone a shared network with security groups, and one without.
async fn add_shared_networks(zone: &Zone, settings: &Settings) {
    let with_groups = SharedNetwork::new("198.19.75.0/24".parse().expect("a range"), true);
    zone.add_shared_network(with_groups).await.expect("a network");
    let keys = settings.admin.clone().expect("an admin");
    let admin = Client::builder(settings.endpoint.clone(), keys).build().expect("a client");
    let offerings = admin.list(&ListNetworkOfferings::new().name("DefaultSharedNetworkOffering")).await;
    let zones = admin.list(&ListZones::new()).await.expect("zones");
    let plain = CreateNetwork::new("plain", &offerings.expect("offerings")[0].id, &zones[0].id)
        .vlan("30")
        .gateway([198, 19, 76, 1])
        .netmask([255, 255, 255, 0])
        .start_ip([198, 19, 76, 10])
        .end_ip([198, 19, 76, 99]);
    admin.call(&plain).await.expect("a network");
}

fn credentials(keys: &Keys) -> Credentials {
    Credentials { api_key: keys.api_key.clone().into(), secret_key: keys.secret_key.clone() }
}

pub(crate) fn assert_fine(report: &Report) {
    let mut wrong = String::new();
    for checked in &report.checked {
        match &checked.outcome {
            Outcome::Passed => {}
            Outcome::Differs { expected, actual } => {
                wrong += &format!("\n{}\n  expected: {expected}\n  actual:   {actual}\n", checked.behaviour);
            }
            Outcome::Skipped { reason } => println!("skipped {}: {reason}", checked.behaviour),
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
    assert!(report.left.is_empty(), "left behind: {:?}", report.left);
}
