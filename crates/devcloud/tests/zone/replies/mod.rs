//! Comparison with the replies of a real CloudStack: fields and types for users and root admins, and codes and texts of
//! refusals.
//!
//! `facts.txt` was derived from recordings of CloudStack 4.23. To update it, run `REPLIES=directory cargo test
//! --workspace --test zone replies`. The directory contains one recorded call per file.

mod by_hand;
mod changes;
mod facts;
mod provoked;
mod refusals;

use std::path::Path;

use devcloud::ZoneConfig;
use devcloud::simulator::{Capacity, Latencies};
use serde_json::{Value, json};

use self::facts::Facts;
use crate::kit::{self, Caller, World, borrowed, text};

const FACTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/zone/replies/facts.txt");

/// Fields of CloudStack that this zone does not support or measure.
const NOT_HERE: &[&str] = &[
    // Machine settings that only the server changes, measured values, and graphics cards.
    "readonlydetails",
    "cpuused",
    "diskioread",
    "diskiowrite",
    "diskkbsread",
    "diskkbswrite",
    "memoryintfreekbs",
    "memorykbs",
    "memorytargetkbs",
    "networkkbsread",
    "networkkbswrite",
    "gputotal",
    "gpuused",
    // Hosts are names for one computer, so they have no address, capacity or load of their own.
    "listHosts.ipaddress",
    "listHosts.capabilities",
    "listHosts.cpunumber",
    "listHosts.cpuspeed",
    "listHosts.cpuallocated",
    "listHosts.cpuallocatedpercentage",
    "listHosts.cpuallocatedwithoverprovisioning",
    "listHosts.cpuwithoverprovisioning",
    "listHosts.cpuloadaverage",
    "listHosts.memorytotal",
    "listHosts.memorywithoverprovisioning",
    "listHosts.memoryallocatedpercentage",
    "listHosts.memoryused",
    "listHosts.lastpinged",
    "listHosts.events",
    // A router is part of this computer. It has no host, template, scripts or link-local address.
    "listRouters.hostid",
    "listRouters.hostname",
    "listRouters.hostcontrolstate",
    "listRouters.templateid",
    "listRouters.templatename",
    "listRouters.scriptsversion",
    "listRouters.softwareversion",
    "listRouters.linklocalip",
    "listRouters.linklocalmacaddress",
    "listRouters.linklocalnetmask",
    "listRouters.linklocalnetworkid",
    "listRouters.guestmacaddress",
    "listRouters.publicmacaddress",
    "listRouters.nic",
    // The storage pool belongs to the whole zone and is a directory of the driver. It has no pod, cluster or server,
    // and only the driver knows its size.
    "listStoragePools.podid",
    "listStoragePools.podname",
    "listStoragePools.clusterid",
    "listStoragePools.clustername",
    "listStoragePools.ipaddress",
    "listStoragePools.path",
    "listStoragePools.capacitybytes",
    "listStoragePools.disksizetotal",
    "listStoragePools.disksizeused",
    "listStoragePools.capacityiops",
    "listStoragePools.usediops",
    // The image store is a directory too.
    "listImageStores.url",
    "listImageStores.protocol",
    "listImageStores.providername",
    // The recorded server had already downloaded the template. Its development version creates API keys in a job,
    // unlike releases.
    "registerTemplate.size",
    "registerTemplate.physicalsize",
    "registerUserKeys.*",
    // Built-in templates have no download URL.
    "listTemplates.checksum",
    "listTemplates.url",
    "listTemplates.datastoreId",
    "listTemplates.datastoreRole",
    // The recordings contain only events of machines.
    "listEvents.resourcetype",
];

/// Fields that are missing in the recordings, because no recorded resource had them.
const NOT_THERE: &[&str] = &[
    // Present in the recorded conversations, but not in the recorded single calls.
    "keepmacaddressonpublicnic",
    // The recorded machines had no key pair.
    "destroyVirtualMachine.keypairs",
    "rebootVirtualMachine.keypairs",
    "recoverVirtualMachine.keypairs",
    "startVirtualMachine.keypairs",
    // For a template created from a volume. In CloudStack the job's result is slightly older than the list.
    "createTemplate.physicalsize",
    "listTemplates.sourcetemplateid",
];

/// Parameters of a template that the zone has to download first.
const FETCHED: [(&str, &str); 7] = [
    ("name", "late"),
    ("displaytext", "late"),
    ("format", "QCOW2"),
    ("hypervisor", "Simulator"),
    ("ostypeid", "1"),
    ("url", "http://example.org/late.qcow2"),
    ("zoneid", "{zone}"),
];

fn facts() -> Facts {
    if let Ok(directory) = std::env::var("REPLIES") {
        std::fs::write(FACTS, Facts::derive(Path::new(&directory)).text()).expect("written");
    }
    Facts::read(&std::fs::read_to_string(FACTS).expect("facts"))
}

/// A zone with the recorded kinds of resources, and the replies received while they were created.
struct PreparedZone {
    world: World,
    alice: Caller,
    /// Ids of resources, by the names used in the calls.
    things: Vec<(&'static str, String)>,
    answered: Facts,
}

impl PreparedZone {
    async fn new() -> Self {
        let config =
            ZoneConfig { users_may_expunge: false, strict_signatures: true, ..ZoneConfig::simulated_time() };
        let world = kit::world_with(config, Latencies::default(), Capacity::default()).await;
        let alice = world.admin().account("alice", &[]).await;
        let mut prepared = Self { world, alice, things: Vec::new(), answered: Facts::default() };
        prepared.fill().await;
        prepared
    }

    fn put(&mut self, name: &'static str, id: &Value) {
        self.things.push((name, text(id)));
    }

    /// Replaces the names of resources in the parameters by their ids.
    fn filled(&self, parameters: &[(&str, &str)]) -> Vec<(String, String)> {
        let fill = |value: &str| {
            let known = self.things.iter().find(|(name, _)| value == format!("{{{name}}}"));
            known.map_or_else(|| value.to_owned(), |(_, id)| id.clone())
        };
        parameters.iter().map(|(name, value)| ((*name).to_owned(), fill(value))).collect()
    }

    /// Sends a call as the user alice, which has to succeed. Returns the contents of the response or of the job's
    /// result.
    async fn ask(&mut self, command: &str, parameters: &[(&str, &str)]) -> Value {
        let parameters = self.filled(parameters);
        let parameters = borrowed(&parameters, &[]);
        let mut inside = self.alice.call(command, &parameters).await;
        if let Some(job) = inside["jobid"].as_str().filter(|_| command != "listAsyncJobs") {
            let ended = self.alice.wait(job).await;
            assert_eq!(ended["jobstatus"], json!(1), "{command}: {ended}");
            inside = ended["jobresult"].clone();
        }
        self.answered.learn(command, "user", "", &inside);
        inside
    }

    async fn fill(&mut self) {
        let zone = self.alice.zone_id().await;
        let service = self.alice.offering_id("t1.small").await;
        let template = self.alice.template_id().await;
        self.things = vec![
            ("zone", zone),
            ("offering", service),
            ("template", template),
            ("nothing", "00000000-0000-0000-0000-000000000000".to_owned()),
        ];
        let isolated = [("name", "DefaultIsolatedNetworkOfferingWithSourceNatService")];
        let offering = self.ask("listNetworkOfferings", &isolated).await["networkoffering"][0]["id"].clone();
        self.put("networkoffering", &offering);
        let network = [
            ("name", "net1"),
            ("displaytext", "net1"),
            // The default has the account's number in hexadecimal, and its letters would change the digests of texts.
            ("networkdomain", "cs4cloud.internal"),
            ("zoneid", "{zone}"),
            ("networkofferingid", "{networkoffering}"),
            ("gateway", "10.1.5.1"),
            ("netmask", "255.255.255.0"),
        ];
        let made = self.ask("createNetwork", &network).await;
        self.put("network", &made["network"]["id"]);
        let allocated = self.ask("createNetwork", &network).await;
        self.put("allocated", &allocated["network"]["id"]);
        self.ask("createSSHKeyPair", &[("name", "kp1")]).await;
        let group = [("name", "ag1"), ("type", "host anti-affinity"), ("description", "apart")];
        let group = self.ask("createAffinityGroup", &group).await["affinitygroup"]["id"].clone();
        self.put("group", &group);
        let machine = [
            ("zoneid", "{zone}"),
            ("serviceofferingid", "{offering}"),
            ("templateid", "{template}"),
            ("networkids", "{network}"),
        ];
        let first = [
            &machine[..],
            &[
                ("name", "vm1"),
                ("displayname", "VM one"),
                ("keypairs", "kp1"),
                ("ipaddress", "10.1.5.50"),
                ("userdata", "aGVsbG8="),
                ("affinitygroupids", "{group}"),
            ],
        ];
        let first = self.ask("deployVirtualMachine", &first.concat()).await;
        self.put("vm1", &first["virtualmachine"]["id"]);
        let second = [&machine[..], &[("name", "vm2"), ("keypairs", "kp1")]].concat();
        let second = self.ask("deployVirtualMachine", &second).await;
        self.put("vm2", &second["virtualmachine"]["id"]);
        self.ask("stopVirtualMachine", &[("id", "{vm2}")]).await;
        let address = self.ask("associateIpAddress", &[("networkid", "{network}")]).await;
        self.put("address", &address["ipaddress"]["id"]);
        let source_nat = self.ask("listPublicIpAddresses", &[("issourcenat", "true")]).await;
        self.put("sourcenat", &source_nat["publicipaddress"][0]["id"]);
        let rule = [("ipaddressid", "{address}"), ("protocol", "tcp")];
        let ssh = [("startport", "22"), ("endport", "22"), ("cidrlist", "10.0.0.0/8,192.168.0.0/16")];
        self.ask("createFirewallRule", &[&rule[..], &ssh].concat()).await;
        let range = [("startport", "9000"), ("endport", "9010")];
        self.ask("createFirewallRule", &[&rule[..], &range].concat()).await;
        let egress = [
            ("networkid", "{network}"),
            ("protocol", "tcp"),
            ("startport", "443"),
            ("endport", "443"),
            ("cidrlist", "10.1.5.0/24"),
        ];
        self.ask("createEgressFirewallRule", &egress).await;
        let forward = [
            ("publicport", "22"),
            ("privateport", "22"),
            ("virtualmachineid", "{vm1}"),
            ("openfirewall", "false"),
        ];
        self.ask("createPortForwardingRule", &[&rule[..], &forward].concat()).await;
        let range = [
            ("publicport", "9000"),
            ("publicendport", "9010"),
            ("privateport", "9000"),
            ("privateendport", "9010"),
            ("virtualmachineid", "{vm1}"),
            ("openfirewall", "false"),
        ];
        self.ask("createPortForwardingRule", &[&rule[..], &range].concat()).await;
        let balancer = [
            ("publicipid", "{address}"),
            ("name", "web"),
            ("algorithm", "roundrobin"),
            ("publicport", "80"),
            ("privateport", "8080"),
            ("openfirewall", "false"),
        ];
        let balancer = self.ask("createLoadBalancerRule", &balancer).await["loadbalancer"]["id"].clone();
        self.put("lb", &balancer);
        let idle = [
            ("publicipid", "{address}"),
            ("name", "web2"),
            ("algorithm", "roundrobin"),
            ("publicport", "443"),
            ("privateport", "8443"),
            ("openfirewall", "false"),
        ];
        self.ask("createLoadBalancerRule", &idle).await;
        self.ask("registerSSHKeyPair", &[("name", "kp2"), ("publickey", kit::PUBLIC_KEY)]).await;
        let domain = self.ask("listUsers", &[]).await["user"][0]["domainid"].clone();
        self.put("domain", &domain);
        self.ask("assignToLoadBalancerRule", &[("id", "{lb}"), ("virtualmachineids", "{vm1}")]).await;
        let sticky = [("lbruleid", "{lb}"), ("name", "stick"), ("methodname", "LbCookie")];
        self.ask("createLBStickinessPolicy", &sticky).await;
        let tags = [
            ("tags[0].key", "env"),
            ("tags[0].value", "test"),
            ("tags[1].key", "owner"),
            ("tags[1].value", "alice"),
        ];
        let tags = [&[("resourceids", "{vm1}"), ("resourcetype", "UserVm")][..], &tags].concat();
        self.ask("createTags", &tags).await;
        let volumes = self.ask("listVolumes", &[("virtualmachineid", "{vm2}")]).await;
        self.put("volume2", &volumes["volume"][0]["id"]);
        let volumes = self.ask("listVolumes", &[("virtualmachineid", "{vm1}")]).await;
        self.put("volume1", &volumes["volume"][0]["id"]);
        self.ask("createSnapshot", &[("volumeid", "{volume2}"), ("name", "snap1")]).await;
        let golden =
            [("volumeid", "{volume2}"), ("name", "golden"), ("displaytext", "golden"), ("ostypeid", "1")];
        let golden = self.ask("createTemplate", &golden).await["template"]["id"].clone();
        self.put("golden", &golden);
        self.ask("updateTemplate", &[("id", "{golden}"), ("displaytext", "gold")]).await;
        self.ask("updateVMAffinityGroup", &[("id", "{vm2}"), ("affinitygroupids", "{group}")]).await;
    }

    /// Calls all lists, as alice and as the root admin.
    async fn list(&mut self) {
        for (command, parameters) in [
            ("listAccounts", &[][..]),
            ("listAffinityGroupTypes", &[]),
            ("listAffinityGroups", &[]),
            ("listCapabilities", &[]),
            ("listDiskOfferings", &[]),
            ("listEgressFirewallRules", &[]),
            ("listEventTypes", &[]),
            ("listEvents", &[]),
            ("listFirewallRules", &[]),
            ("listHypervisors", &[]),
            ("listLBHealthCheckPolicies", &[("lbruleid", "{lb}")]),
            ("listLBStickinessPolicies", &[("lbruleid", "{lb}")]),
            ("listLoadBalancerRuleInstances", &[("id", "{lb}")]),
            ("listLoadBalancerRules", &[]),
            ("listNetworkOfferings", &[]),
            ("listNetworks", &[]),
            ("listNics", &[("virtualmachineid", "{vm1}")]),
            ("listOsCategories", &[]),
            ("listOsTypes", &[]),
            ("listPortForwardingRules", &[]),
            ("listPublicIpAddresses", &[]),
            ("listResourceLimits", &[]),
            ("listSSHKeyPairs", &[]),
            ("listServiceOfferings", &[]),
            ("listSnapshots", &[]),
            ("listTags", &[]),
            ("listTemplates", &[("templatefilter", "executable")]),
            ("listUsers", &[]),
            ("listVirtualMachines", &[]),
            ("listVolumes", &[]),
            ("listZones", &[]),
        ] {
            self.ask(command, parameters).await;
            let everything = [parameters, &[("listall", "true")]].concat();
            let everything = self.filled(&everything);
            let listed = self.world.admin().call(command, &borrowed(&everything, &[])).await;
            self.answered.learn(command, "admin", "", &listed);
        }
        for command in
            ["listHosts", "listRouters", "listStoragePools", "listImageStores", "listConfigurations"]
        {
            let listed = self.world.admin().call(command, &[("listall", "true")]).await;
            self.answered.learn(command, "admin", "", &listed);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn replies_have_the_recorded_fields() {
    let facts = facts();
    let mut prepared = PreparedZone::new().await;
    prepared.list().await;
    prepared.change().await;
    let mut wrong = Vec::new();
    for ((command, role, path), ours) in &prepared.answered.fields {
        let place = (command.clone(), role.clone(), path.clone());
        let Some(theirs) = facts.fields.get(&place) else { continue };
        let at = format!("{command} ({role}) {path}");
        for name in theirs.always().filter(|name| !excused(NOT_HERE, command, name)) {
            if ours.always().all(|own| own != name) {
                wrong.push(format!("{at}: {name} is not always there"));
            }
        }
        for name in ours.names() {
            let own = ours.types(name).expect("a type");
            match theirs.types(name) {
                None if excused(NOT_THERE, command, name) => {}
                None => wrong.push(format!("{at}: {name} is not in the recordings")),
                Some(types) if own.is_subset(types) => {}
                Some(types) => wrong.push(format!("{at}: {name} is {own:?} and not {types:?}")),
            }
        }
    }
    assert!(wrong.is_empty(), "{} differences:\n{}", wrong.len(), wrong.join("\n"));
}

#[tokio::test(start_paused = true)]
async fn lists_have_the_recorded_order() {
    let facts = facts();
    let mut prepared = PreparedZone::new().await;
    for name in ["net2", "net3", "net4"] {
        let network = [
            ("name", name),
            ("displaytext", name),
            ("zoneid", "{zone}"),
            ("networkofferingid", "{networkoffering}"),
        ];
        tokio::time::sleep(std::time::Duration::from_secs(2)).await;
        prepared.ask("createNetwork", &network).await;
        let template = [("volumeid", "{volume2}"), ("name", name), ("displaytext", name), ("ostypeid", "1")];
        prepared.ask("createTemplate", &template).await;
        let machine = [
            ("zoneid", "{zone}"),
            ("serviceofferingid", "{offering}"),
            ("templateid", "{template}"),
            ("networkids", "{network}"),
            ("startvm", "false"),
        ];
        prepared.ask("deployVirtualMachine", &machine).await;
    }
    prepared.list().await;
    let mut compared = 0;
    for (command, theirs) in &facts.orders {
        let Some(ours) = prepared.answered.orders.get(command) else { continue };
        assert_eq!(ours, theirs, "{command}");
        compared += 1;
    }
    assert!(compared >= 5, "{compared} lists had enough in them: {:?}", prepared.answered.orders);
}

/// Returns whether a list of exceptions contains a field, or this command's field (`command.field`).
fn excused(list: &[&str], command: &str, name: &str) -> bool {
    list.iter().any(|known| match known.split_once('.') {
        Some((of, field)) => of == command && (field == name || field == "*"),
        None => *known == name,
    })
}
