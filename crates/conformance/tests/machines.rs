//! Runs the suite against a zone with real machines, over HTTP on loopback.
//!
//! Needs root on Linux and the programs that a zone runs. The zone has
//! its own name and public range, and is removed when its guard is dropped, also after a panic.
#![cfg(target_os = "linux")]
#![expect(clippy::print_stdout, reason = "the test prints skipped checks")]

mod zone;

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use devcloud::host::ZoneName;
use devcloud::machines::{Machines, MachinesConfig, remove_everything};
use devcloud::{PublicRange, ZoneConfig};
use ipnet::Ipv4Net;

/// A zone's machines and files on this host, which are removed on drop.
struct ZoneOnHost {
    name: ZoneName,
    directory: PathBuf,
    range: Ipv4Net,
}

impl Drop for ZoneOnHost {
    fn drop(&mut self) {
        if let Err(error) = remove_everything(&self.name, &self.directory, Some(self.range)) {
            println!("failed to remove the zone {}: {error}", self.name);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and machines"]
async fn a_zone_of_machines_behaves_like_a_cloudstack() {
    let range = Ipv4Net::new(Ipv4Addr::new(198, 19, 77, 0), 24).expect("a range");
    let host = ZoneOnHost {
        name: "conform".parse().expect("a name"),
        directory: Path::new("/var/tmp").join("mesostack-conform"),
        range,
    };
    // Removes what a killed run has left.
    remove_everything(&host.name, &host.directory, Some(range)).expect("a clean start");
    let mut config = MachinesConfig::new(host.name.clone(), host.directory.clone(), range);
    let base = tokio::task::spawn_blocking({
        let layers = config.layers();
        move || {
            devcloud::base::prepare(Path::new("/var/cache/mesostack"), &layers, &|step| println!("{step}"))
        }
    });
    config.base_templates = vec![base.await.expect("no panic").expect("a base")];
    let driver = Machines::new(config).expect("a driver");
    let settings = ZoneConfig {
        name: host.name.to_string(),
        public: PublicRange {
            range,
            gateway: Ipv4Addr::new(198, 19, 77, 1),
            first: Ipv4Addr::new(198, 19, 77, 10),
            last: Ipv4Addr::new(198, 19, 77, 200),
        },
        dns: Ipv4Addr::new(198, 19, 77, 1),
        ..zone::config()
    };
    let report = zone::run_suite("machines", Arc::new(driver), settings).await;
    drop(host);
    zone::assert_fine(&report);
    assert!(report.counts().0 >= 100, "{report:?}");
}
