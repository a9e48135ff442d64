//! Tests inside real machines. A separate process serves the zone, and devcloud's own command gives access to the
//! guests.
#![cfg(target_os = "linux")]

mod data_disks;
mod disk_and_password;
mod hardware;
mod qemu;
mod shared_networks;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use devcloud::host;
use serde_json::Value;
use tokio::sync::{Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;

use crate::killed::hosted::TearDown;
use crate::killed::load::{ApiClient, Keys};
use crate::killed::{Served, Victim, a_port, hosted};

pub(crate) const RAISED: Victim =
    Victim { name: "t-guests", public_range: "198.19.17.0/24", faults: "", ..hosted::WITH_MACHINES };
const DIRECTORY: &str = "/var/tmp/mesostack-t-guests";

/// The right to use the zone's name, among the threads of `cargo test`. For nextest, these tests are a test group.
static ZONE_NAME: Mutex<()> = Mutex::const_new(());

/// The zone, its clients, and access to its machines.
struct World {
    phone: ApiClient,
    admin: ApiClient,
    zone: String,
    offering: String,
    network: String,
    port: u16,
    served: Served,
    /// Has to be dropped after the zone's process.
    _guard: TearDown,
    /// Has to be dropped last.
    _zone_name: MutexGuard<'static, ()>,
}

impl World {
    /// Starts a zone with a network.
    async fn raise() -> Self {
        let zone_name = ZONE_NAME.lock().await;
        // Removes the remains of an earlier run that was killed.
        drop(TearDown(&RAISED, DIRECTORY));
        let guard = TearDown(&RAISED, DIRECTORY);
        fs::create_dir_all(DIRECTORY).expect("a directory");
        let port = a_port();
        let mut served = Served::start(&RAISED, &PathBuf::from(DIRECTORY), port);
        let Keys { user, admin } = served.keys(&RAISED, Path::new(DIRECTORY)).await;
        let mut world = Self {
            phone: ApiClient::open(port, &user).await.expect("it answers"),
            admin: ApiClient::open(port, &admin).await.expect("it answers"),
            zone: String::new(),
            offering: String::new(),
            network: String::new(),
            port,
            served,
            _guard: guard,
            _zone_name: zone_name,
        };
        world.zone = world.id_of("listZones", "zone", &[]).await;
        world.offering =
            world.id_of("listServiceOfferings", "serviceoffering", &[("name", "t1.small")]).await;
        let isolated = [("name", "DefaultIsolatedNetworkOfferingWithSourceNatService")];
        let isolated = world.id_of("listNetworkOfferings", "networkoffering", &isolated).await;
        let zone = world.zone.clone();
        let network = [("name", "n"), ("zoneid", zone.as_str()), ("networkofferingid", &isolated)];
        let network = world.phone.call("createNetwork", &network).await.expect("it answers");
        world.network = text(&network["network"]["id"]);
        world
    }

    /// Kills the zone's process, and starts another one.
    async fn kill(&mut self) {
        self.served.kill();
        self.served = Served::start(&RAISED, &PathBuf::from(DIRECTORY), self.port);
        let Keys { user, admin } = self.served.keys(&RAISED, Path::new(DIRECTORY)).await;
        self.phone = ApiClient::open(self.port, &user).await.expect("it answers");
        self.admin = ApiClient::open(self.port, &admin).await.expect("it answers");
    }

    /// Returns the first item of a list.
    async fn first(&mut self, command: &str, object: &str, wanted: &[(&str, &str)]) -> Value {
        let found = self.phone.call(command, wanted).await.expect("it answers");
        assert!(found[object][0].is_object(), "{command} {wanted:?}: {found}");
        found[object][0].clone()
    }

    async fn id_of(&mut self, command: &str, object: &str, wanted: &[(&str, &str)]) -> String {
        text(&self.first(command, object, wanted).await["id"])
    }

    /// Runs a job and returns its result.
    async fn run(&mut self, command: &str, parameters: &[(&str, &str)]) -> Value {
        let ended = self.ended(command, parameters).await;
        assert_eq!(ended["jobstatus"], 1, "{command} {parameters:?}: {ended}");
        ended["jobresult"].clone()
    }

    /// Runs a job that has to fail, and returns its error text.
    async fn fails(&mut self, command: &str, parameters: &[(&str, &str)]) -> String {
        let ended = self.ended(command, parameters).await;
        assert_eq!(ended["jobstatus"], 2, "{command} {parameters:?}: {ended}");
        text(&ended["jobresult"]["errortext"])
    }

    async fn ended(&mut self, command: &str, parameters: &[(&str, &str)]) -> Value {
        let reply = self.phone.call(command, parameters).await.expect("it answers");
        self.phone.end(reply["jobid"].as_str().expect("a job")).await.expect("it answers")
    }

    async fn deploy(&mut self, name: &str, template: &str, more: &[(&str, &str)]) -> Value {
        let (zone, offering, network) = (self.zone.clone(), self.offering.clone(), self.network.clone());
        let parameters = [
            ("name", name),
            ("zoneid", &zone),
            ("serviceofferingid", &offering),
            ("networkids", &network),
            ("templateid", template),
        ];
        let parameters = [&parameters, more].concat();
        self.run("deployVirtualMachine", &parameters).await["virtualmachine"].clone()
    }

    /// Returns whether a shell command succeeds in the machine.
    async fn holds(&self, machine: &str, command: &str) -> bool {
        let name = RAISED.name.parse().expect("a name");
        let places = RAISED.places(Path::new(DIRECTORY));
        let command = ["sh", "-c", command].map(str::to_owned);
        let ended = host::exec(&places, &name, machine, &command, &CancellationToken::new()).await;
        ended.unwrap_or_else(|error| panic!("{machine}: {error}")).expect("nobody stops it").success()
    }

    /// Advances the zone's clock.
    async fn forward(&self, hours: u64) {
        let name = RAISED.name.parse().expect("a name");
        let places = RAISED.places(Path::new(DIRECTORY));
        let moved = host::advance_clock(&places, &name, Duration::from_secs(hours * 3600), false).await;
        assert_eq!(moved.expect("it is moved").ahead_seconds, hours * 3600);
    }

    async fn root_disk(&mut self, machine: &str) -> String {
        self.id_of("listVolumes", "volume", &[("virtualmachineid", machine), ("type", "ROOT")]).await
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("no text: {value}")).to_owned()
}
