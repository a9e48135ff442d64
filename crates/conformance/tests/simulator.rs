//! Runs the suite against a simulated zone, over HTTP on loopback.
#![expect(clippy::print_stdout, reason = "the test prints skipped checks")]

mod zone;

use std::sync::Arc;

use devcloud::simulator::{Capacity, Latencies, Simulator};
use devcloud::{CloudStackVersion, Networking, ZoneConfig};

#[tokio::test(flavor = "multi_thread")]
async fn a_simulated_zone_behaves_like_a_cloudstack() {
    let driver = Simulator::new(Latencies::NONE, Capacity::default());
    let report = zone::run_suite("simulator", Arc::new(driver), zone::config()).await;
    zone::assert_fine(&report);
    assert!(report.counts().0 >= 20, "{report:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_expunges_have_the_text_of_each_version() {
    for version in CloudStackVersion::ALL {
        let driver = Simulator::new(Latencies::NONE, Capacity::default());
        let config = ZoneConfig { cloudstack: version, ..zone::config() };
        let only = vec!["virtual-machines/expunge_by_user".to_owned()];
        let report = zone::run_behaviours(only, Arc::new(driver), config).await;
        zone::assert_fine(&report);
        assert_eq!(report.counts(), (1, 0, 0), "{version}: {report:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_zone_with_security_groups_behaves_like_a_cloudstack() {
    let driver = Simulator::new(Latencies::NONE, Capacity::default());
    let config = ZoneConfig { networking: Networking::SecurityGroups, ..zone::config() };
    let report = zone::run_behaviours(vec!["security-groups/".to_owned()], Arc::new(driver), config).await;
    zone::assert_fine(&report);
    assert_eq!(report.counts(), (9, 0, 0), "{report:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_behaviour_of_shared_networks_is_skipped() {
    let driver = Simulator::new(Latencies::NONE, Capacity::default());
    let only = vec!["shared-networks/".to_owned()];
    let report = zone::run_behaviours(only, Arc::new(driver), zone::config()).await;
    assert_eq!(report.counts(), (8, 0, 0), "{report:?}");
}
