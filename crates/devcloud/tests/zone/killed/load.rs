//! Clients of a zone that can be killed at any time. They record every response until the connection is lost.

mod disks;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use devcloud::host::Credentials;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use secrecy::ExposeSecret;
use serde_json::{Value, json};

use super::Bounds;
use super::ledger::{Attached, Checked, Expected, Ledger, Resource};
use crate::consistency::{LISTS, Seen};
use crate::kit;
use crate::line::Line;

/// API keys of a served zone.
pub(crate) struct Keys {
    pub(crate) user: Credentials,
    pub(crate) admin: Credentials,
}

/// The zone no longer answers.
#[derive(Debug)]
pub(crate) struct ConnectionLost;

/// Connection of a client.
pub(crate) struct ApiClient {
    line: Line,
    keys: devcloud::Keys,
}

impl ApiClient {
    pub(crate) async fn open(port: u16, keys: &Credentials) -> Result<Self, ConnectionLost> {
        let line = Line::connect(port).await.map_err(|_| ConnectionLost)?;
        let keys = devcloud::Keys {
            account: keys.account.clone(),
            api_key: keys.api_key.expose_secret().to_owned(),
            secret_key: keys.secret_key.clone(),
            password: String::new().into(),
        };
        Ok(Self { line, keys })
    }

    /// Sends a command, and returns the contents of the response object.
    pub(crate) async fn call(
        &mut self,
        command: &str,
        parameters: &[(&str, &str)],
    ) -> Result<Value, ConnectionLost> {
        let mut all = vec![("command", command)];
        all.extend_from_slice(parameters);
        let (status, body) =
            self.line.post(&kit::signed(&self.keys, &all)).await.map_err(|_| ConnectionLost)?;
        let answer: Value = serde_json::from_slice(&body).expect("JSON");
        let inside = answer.as_object().and_then(|whole| whole.values().next()).cloned();
        let inside = inside.unwrap_or_default();
        assert_eq!(status, 200, "{command} {parameters:?}: {inside}");
        Ok(inside)
    }

    /// Lists everything in the zone. Needs the keys of a root admin.
    pub(super) async fn list_everything(&mut self) -> Seen {
        let mut seen = Seen::default();
        for (command, object, parameters) in LISTS {
            let mut all = vec![("listall", "true"), ("pagesize", "-1")];
            all.extend_from_slice(parameters);
            seen.add(command, object, &self.call(command, &all).await.expect("it answers"));
        }
        seen
    }

    /// Waits for the end of a job.
    pub(crate) async fn end(&mut self, job: &str) -> Result<Value, ConnectionLost> {
        loop {
            let answer = self.call("queryAsyncJobResult", &[("jobid", job)]).await?;
            if answer["jobstatus"] != json!(0) {
                return Ok(answer);
            }
            tokio::time::sleep(Duration::from_millis(3)).await;
        }
    }
}

/// Compares a restarted zone with the acknowledged changes.
pub(super) async fn check_after_restart(
    port: u16,
    keys: &Keys,
    ledger: &Mutex<Ledger>,
    look: impl Fn(&Seen) -> Vec<String>,
) -> Checked {
    let mut admin = ApiClient::open(port, &keys.admin).await.expect("it answers");
    let seen = admin.list_everything().await;
    let pending = admin.call("listAsyncJobs", &[("listall", "true")]).await.expect("it answers");
    assert_eq!(pending, json!({}), "no pending job is left without a process");
    let asked: Vec<String> = ledger.lock().expect("the ledger").jobs.keys().cloned().collect();
    let mut ends = BTreeMap::new();
    for job in asked {
        let end = admin.call("queryAsyncJobResult", &[("jobid", &job)]).await.expect("it answers");
        ends.insert(job, end);
    }
    let mut ledger = ledger.lock().expect("the ledger");
    let (checked, mut wrong) = ledger.compare(&seen, &ends);
    wrong.extend(seen.defects());
    wrong.extend(look(&seen));
    assert!(wrong.is_empty(), "{wrong:#?}");
    // All jobs are checked after the next crash, and 100 of them after later ones too.
    while ledger.jobs.len() > 100 {
        ledger.jobs.pop_first();
    }
    checked
}

/// A client that creates load.
pub(super) struct LoadClient {
    port: u16,
    keys: Credentials,
    ledger: Arc<Mutex<Ledger>>,
    hand: u64,
    random: StdRng,
    names: u64,
    /// Last used public port. No port is used twice during the life of a zone.
    ports: u64,
    bounds: Bounds,
}

impl LoadClient {
    pub(super) fn new(
        port: u16,
        keys: Credentials,
        ledger: Arc<Mutex<Ledger>>,
        hand: u64,
        round: u64,
        bounds: Bounds,
    ) -> Self {
        let random = StdRng::from_rng(&mut rand::rng());
        Self {
            port,
            keys,
            ledger,
            hand,
            random,
            names: round << 20,
            ports: 1024 + round % 25 * 2_400,
            bounds,
        }
    }

    /// Sends calls until the zone is killed.
    pub(super) async fn work(mut self) {
        let Ok(mut phone) = ApiClient::open(self.port, &self.keys).await else { return };
        let ConnectionLost = match self.work_until_disconnected(&mut phone).await {
            Err(dead) => dead,
            Ok(never) => match never {},
        };
    }

    async fn work_until_disconnected(
        &mut self,
        phone: &mut ApiClient,
    ) -> Result<std::convert::Infallible, ConnectionLost> {
        let mut ids = [String::new(), String::new(), String::new(), String::new()];
        for (id, (list, object, filter)) in ids.iter_mut().zip([
            ("listZones", "zone", ("listall", "true")),
            ("listServiceOfferings", "serviceoffering", ("name", "t1.small")),
            ("listTemplates", "template", ("templatefilter", "featured")),
            (
                "listNetworkOfferings",
                "networkoffering",
                ("name", "DefaultIsolatedNetworkOfferingWithSourceNatService"),
            ),
        ]) {
            let found = phone.call(list, &[filter]).await?;
            *id = found[object][0]["id"].as_str().expect("an id").to_owned();
        }
        let [zone, offering, base, network_offering] = ids;
        let os_types = phone.call("listOsTypes", &[("keyword", "Debian GNU/Linux 12")]).await?;
        let os_type = os_types["ostype"][0]["id"].as_str().expect("an id").to_owned();
        loop {
            let network = self.any("listNetworks");
            let machine = self.any("listVirtualMachines");
            let address = self.any("listPublicIpAddresses");
            let name = self.name();
            let step = match self.random.random_range(0..16) {
                0 if self.count("listNetworks") >= self.bounds.networks => 7,
                1..=3 if self.count("listVirtualMachines") >= self.bounds.machines => 6,
                step => step,
            };
            match (step, network, machine, address) {
                (0, ..) | (_, None, ..) => {
                    let parameters = [
                        ("name", name.as_str()),
                        ("zoneid", &zone),
                        ("networkofferingid", &network_offering),
                    ];
                    let made = phone.call("createNetwork", &parameters).await?;
                    let id = made["network"]["id"].as_str().expect("an id").to_owned();
                    self.note(&id, "listNetworks", Expected::Present(None), &[]);
                }
                (1..=3, Some(network), ..) => {
                    let start = self.random.random_bool(0.7);
                    let own = self.any("listTemplates").filter(|_| self.random.random_bool(0.5));
                    let template = own.clone().unwrap_or_else(|| base.clone());
                    let of: Vec<&str> =
                        [Some(network.as_str()), own.as_deref()].into_iter().flatten().collect();
                    let parameters = [
                        ("name", name.as_str()),
                        ("zoneid", &zone),
                        ("serviceofferingid", &offering),
                        ("templateid", &template),
                        ("networkids", &network),
                        ("startvm", if start { "true" } else { "false" }),
                    ];
                    let (reply, job) = self.begin(phone, "deployVirtualMachine", &parameters).await?;
                    let id = reply["id"].as_str().expect("an id").to_owned();
                    self.note(&id, "listVirtualMachines", Expected::Present(None), &of);
                    self.end(phone, &job).await?;
                    let state = if start { "Running" } else { "Stopped" };
                    self.note(&id, "listVirtualMachines", Expected::Present(Some(state)), &of);
                }
                (4 | 5, _, Some(machine), _) => {
                    let was = self.thing(&machine);
                    let (command, state) = match was.held {
                        Expected::Present(Some("Running")) => ("stopVirtualMachine", "Stopped"),
                        Expected::Present(Some("Stopped")) => ("startVirtualMachine", "Running"),
                        _ => continue,
                    };
                    self.set(&machine, Expected::Present(None));
                    let (_, job) = self.begin(phone, command, &[("id", &machine)]).await?;
                    self.end(phone, &job).await?;
                    self.set(&machine, Expected::Present(Some(state)));
                }
                (6, _, Some(machine), _) => {
                    let rules = self.belonging_to(&machine);
                    rules.iter().chain([&machine]).for_each(|id| self.set(id, Expected::Unknown));
                    let disks = self.disks_of(&machine);
                    disks.iter().for_each(|disk| self.note_attached(disk, Attached::Unknown));
                    let parameters = [("id", machine.as_str()), ("expunge", "true")];
                    let (_, job) = self.begin(phone, "destroyVirtualMachine", &parameters).await?;
                    self.end(phone, &job).await?;
                    rules.iter().chain([&machine]).for_each(|id| self.set(id, Expected::Absent));
                    disks.iter().for_each(|disk| self.note_attached(disk, Attached::To(None)));
                }
                (7, Some(network), ..) => {
                    let begun = self.begin(phone, "associateIpAddress", &[("networkid", &network)]).await;
                    let (reply, job) = begun.inspect_err(|_| self.doubt_released_addresses(&network))?;
                    let id = reply["id"].as_str().expect("an id").to_owned();
                    self.note(&id, "listPublicIpAddresses", Expected::Present(None), &[&network]);
                    self.end(phone, &job).await?;
                }
                (8, _, _, Some(address)) => {
                    let port = self.port_number();
                    let parameters = [
                        ("ipaddressid", address.as_str()),
                        ("protocol", "tcp"),
                        ("startport", &port),
                        ("endport", &port),
                    ];
                    self.make(phone, "createFirewallRule", "listFirewallRules", &parameters, &[&address])
                        .await?;
                }
                (9, _, Some(machine), Some(address)) => {
                    // Rules need an address and a machine in the same network.
                    if self.thing(&machine).of.first() != self.thing(&address).of.first() {
                        continue;
                    }
                    let port = self.port_number();
                    let parameters = [
                        ("ipaddressid", address.as_str()),
                        ("protocol", "tcp"),
                        ("publicport", &port),
                        ("privateport", "22"),
                        ("virtualmachineid", &machine),
                        ("openfirewall", "false"),
                    ];
                    let of = [address.as_str(), machine.as_str()];
                    self.make(phone, "createPortForwardingRule", "listPortForwardingRules", &parameters, &of)
                        .await?;
                }
                (10, _, _, Some(address)) => {
                    // The source NAT address stays with the network.
                    let found = phone.call("listPublicIpAddresses", &[("id", &address)]).await?;
                    if found["publicipaddress"][0]["issourcenat"] == true {
                        continue;
                    }
                    let rules = self.belonging_to(&address);
                    rules.iter().chain([&address]).for_each(|id| self.set(id, Expected::Unknown));
                    let (_, job) = self.begin(phone, "disassociateIpAddress", &[("id", &address)]).await?;
                    self.end(phone, &job).await?;
                    rules.iter().chain([&address]).for_each(|id| self.set(id, Expected::Absent));
                }
                (11, ..) => {
                    let (reply, job) = self
                        .begin(
                            phone,
                            "createAffinityGroup",
                            &[("name", &name), ("type", "host anti-affinity")],
                        )
                        .await?;
                    self.end(phone, &job).await?;
                    if let Some(id) = reply["id"].as_str() {
                        self.note(id, "listAffinityGroups", Expected::Present(None), &[]);
                    }
                }
                (12, _, Some(machine), _) => match self.any("listSnapshots") {
                    Some(snapshot) => self.delete_resource(phone, "deleteSnapshot", &snapshot).await?,
                    None => {
                        let Some(disk) = self.disk_of(phone, &machine).await? else { continue };
                        let parameters = [("volumeid", disk.as_str())];
                        self.make(phone, "createSnapshot", "listSnapshots", &parameters, &[]).await?;
                    }
                },
                (14 | 15, _, machine, _) => self.handle_disk(phone, &name, &zone, machine.as_deref()).await?,
                (13, _, Some(machine), _) => match self.any("listTemplates") {
                    Some(template) if self.belonging_to(&template).is_empty() => {
                        self.delete_resource(phone, "deleteTemplate", &template).await?;
                    }
                    Some(_) => {}
                    None if self.thing(&machine).held == Expected::Present(Some("Stopped")) => {
                        let Some(disk) = self.disk_of(phone, &machine).await? else { continue };
                        let parameters = [
                            ("name", name.as_str()),
                            ("displaytext", &name),
                            ("ostypeid", &os_type),
                            ("volumeid", &disk),
                        ];
                        self.make(phone, "createTemplate", "listTemplates", &parameters, &[]).await?;
                    }
                    None => {}
                },
                _ => {}
            }
        }
    }

    /// Returns the root disk of a machine, if it exists already.
    async fn disk_of(&self, phone: &mut ApiClient, machine: &str) -> Result<Option<String>, ConnectionLost> {
        let found = phone.call("listVolumes", &[("virtualmachineid", machine), ("type", "ROOT")]).await?;
        let disk = &found["volume"][0];
        Ok(disk["id"].as_str().filter(|_| disk["state"] == "Ready").map(str::to_owned))
    }

    async fn delete_resource(
        &mut self,
        phone: &mut ApiClient,
        command: &str,
        id: &str,
    ) -> Result<(), ConnectionLost> {
        self.set(id, Expected::Unknown);
        let (_, job) = self.begin(phone, command, &[("id", id)]).await?;
        self.end(phone, &job).await?;
        self.set(id, Expected::Absent);
        Ok(())
    }

    /// Creates a resource that is acknowledged only by the end of its job.
    async fn make(
        &mut self,
        phone: &mut ApiClient,
        command: &str,
        list: &'static str,
        parameters: &[(&str, &str)],
        of: &[&str],
    ) -> Result<(), ConnectionLost> {
        let (reply, job) = self.begin(phone, command, parameters).await?;
        let id = reply["id"].as_str().expect("an id").to_owned();
        self.note(&id, list, Expected::Unknown, of);
        self.end(phone, &job).await?;
        self.note(&id, list, Expected::Present(None), of);
        Ok(())
    }

    async fn begin(
        &mut self,
        phone: &mut ApiClient,
        command: &str,
        parameters: &[(&str, &str)],
    ) -> Result<(Value, String), ConnectionLost> {
        let reply = phone.call(command, parameters).await?;
        let job = reply["jobid"].as_str().expect("a job").to_owned();
        self.ledger.lock().expect("the ledger").jobs.insert(job.clone(), None);
        Ok((reply, job))
    }

    /// Waits for a job, which has to succeed.
    async fn end(&mut self, phone: &mut ApiClient, job: &str) -> Result<(), ConnectionLost> {
        let answer = phone.end(job).await?;
        assert_eq!(answer["jobstatus"], json!(1), "{answer}");
        self.ledger.lock().expect("the ledger").jobs.insert(job.to_owned(), Some(answer));
        Ok(())
    }

    fn name(&mut self) -> String {
        self.names += 1;
        format!("h{}-{}", self.hand, self.names)
    }

    fn port_number(&mut self) -> String {
        self.ports += 1;
        self.ports.to_string()
    }

    fn count(&self, list: &str) -> usize {
        let ledger = self.ledger.lock().expect("the ledger");
        let mine = ledger.things.values().filter(|thing| thing.list == list && thing.hand == self.hand);
        mine.filter(|thing| thing.held != Expected::Absent).count()
    }

    /// Selects an existing resource of this client.
    fn any(&mut self, list: &str) -> Option<String> {
        let ledger = self.ledger.lock().expect("the ledger");
        let mine = ledger.things.iter().filter(|(_, thing)| {
            thing.list == list && thing.hand == self.hand && matches!(thing.held, Expected::Present(_))
        });
        let mine: Vec<&String> = mine.map(|(id, _)| id).collect();
        if mine.is_empty() { None } else { Some(mine[self.random.random_range(0..mine.len())].clone()) }
    }

    fn thing(&self, id: &str) -> Resource {
        self.there(id).unwrap_or_else(|| panic!("{id} is unknown"))
    }

    fn there(&self, id: &str) -> Option<Resource> {
        self.ledger.lock().expect("the ledger").things.get(id).cloned()
    }

    fn belonging_to(&self, id: &str) -> Vec<String> {
        let ledger = self.ledger.lock().expect("the ledger");
        let belonging = ledger
            .things
            .iter()
            .filter(|(_, thing)| thing.held != Expected::Absent && thing.of.iter().any(|of| of == id));
        belonging.map(|(id, _)| id.clone()).collect()
    }

    fn note(&self, id: &str, list: &'static str, held: Expected, of: &[&str]) {
        let of = of.iter().map(|id| (*id).to_owned()).collect();
        let thing = Resource { list, held, hand: self.hand, of };
        self.ledger.lock().expect("the ledger").things.insert(id.to_owned(), thing);
    }

    /// Accepts both states for a network's released addresses. A call without a response can have acquired such an address again.
    fn doubt_released_addresses(&self, network: &str) {
        for thing in self.ledger.lock().expect("the ledger").things.values_mut() {
            let is_released = thing.list == "listPublicIpAddresses" && thing.held == Expected::Absent;
            if is_released && thing.of == [network] {
                thing.held = Expected::Unknown;
            }
        }
    }

    fn set(&self, id: &str, held: Expected) {
        let mut ledger = self.ledger.lock().expect("the ledger");
        // Another client may have got the address that this one released.
        if let Some(thing) = ledger.things.get_mut(id).filter(|thing| thing.hand == self.hand) {
            thing.held = held;
        }
    }
}
