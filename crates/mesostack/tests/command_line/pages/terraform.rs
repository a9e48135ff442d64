//! The changes that Terraform has made in the zone before a page begins.

use std::{fs, thread, time::Duration};

use cloudstack::Effect;
use remote::{HostKeyPair, Identity};
use serde_json::{Value, json};

use super::{Reader, TestZone};

/// Deletes all tags of the cluster's network.
pub(super) fn delete_tags(zone: &TestZone) {
    let network = find(zone, "listNetworks", "network", "subnet01");
    run_job(zone, "deleteTags", &[("resourcetype", "Network"), ("resourceids", network.as_str())]);
}

/// Makes a cluster as Terraform's provider does, with a public address beside the source NAT address. Writes its state
/// file, its key and its host keys.
pub(super) fn create_cluster(reader: &Reader, zone: &TestZone) {
    let key = Identity::generate();
    fs::create_dir(reader.home.path().join(".ssh")).unwrap();
    key.save_new(&reader.home.path().join(".ssh/mesostack")).unwrap();
    call(zone, "registerSSHKeyPair", &[("name", "ubuntu"), ("publickey", &key.public_openssh())]);
    let zone_id = find(zone, "listZones", "zone", "devcloud");
    let offering = "DefaultIsolatedNetworkOfferingWithSourceNatService";
    let offering = find(zone, "listNetworkOfferings", "networkoffering", offering);
    let size = find(zone, "listServiceOfferings", "serviceoffering", "t1.medium");
    let template = find(zone, "listTemplates", "template", "Debian 12");
    let wanted = [
        ("name", "subnet01"),
        ("displaytext", "subnet01"),
        ("gateway", "172.16.0.1"),
        ("netmask", "255.255.255.0"),
        ("networkofferingid", &offering),
        ("zoneid", &zone_id),
    ];
    let network = id_of(&call(zone, "createNetwork", &wanted)["network"]);
    let machines =
        [("master-0", "1222", "172.16.0.20"), ("slave-0", "2222", "172.16.0.30")].map(|(name, port, at)| {
            let wanted = [
                ("name", name),
                ("networkids", &network),
                ("serviceofferingid", &size),
                ("templateid", &template),
                ("zoneid", &zone_id),
                ("keypair", "ubuntu"),
                ("ipaddress", at),
            ];
            (name, port, id_of(&run_job(zone, "deployVirtualMachine", &wanted)))
        });
    let address = id_of(&run_job(zone, "associateIpAddress", &[("networkid", &network)]));
    let addresses = call(zone, "listPublicIpAddresses", &[("id", &address)]);
    let public = addresses["publicipaddress"][0]["ipaddress"].as_str().unwrap().to_owned();
    let mut known_hosts = String::new();
    for (_, port, machine) in &machines {
        let rule = [("ipaddressid", address.as_str()), ("protocol", "tcp")];
        run_job(zone, "createFirewallRule", &[&rule[..], &[("startport", port), ("endport", port)]].concat());
        let forward = [
            ("publicport", *port),
            ("privateport", "22"),
            ("virtualmachineid", machine),
            ("openfirewall", "false"),
        ];
        run_job(zone, "createPortForwardingRule", &[&rule[..], &forward].concat());
        known_hosts.push_str(&format!("[{public}]:{port} {}\n", HostKeyPair::generate().public));
    }
    reader.write(".ssh/known_hosts", &known_hosts);
    reader.write(
        "terraform.tfstate",
        &state_file(&network, machines.map(|(name, _, id)| (name, id))).to_string(),
    );
}

/// Terraform's state, without most attributes.
fn state_file(network: &str, machines: [(&str, String); 2]) -> Value {
    let resource = |kind: &str, name: &str, id: &str| {
        let instances = [json!({ "schema_version": 0, "attributes": { "id": id } })];
        json!({ "mode": "managed", "type": kind, "name": name, "instances": instances })
    };
    let machines = machines.iter().map(|(name, id)| resource("cloudstack_instance", name, id));
    let resources = [resource("cloudstack_network", "subnet01", network)].into_iter().chain(machines);
    json!({ "version": 4, "terraform_version": "1.11.0", "resources": resources.collect::<Vec<_>>() })
}

fn call(zone: &TestZone, command: &str, parameters: &[(&str, &str)]) -> Value {
    let effect = if command.starts_with("list") { Effect::Read } else { Effect::Write };
    let client = zone.client();
    zone.runtime.block_on(client.raw(command, effect, parameters)).unwrap()
}

/// Waits for the end of the command's job, and returns the reply that has accepted the command.
fn run_job(zone: &TestZone, command: &str, parameters: &[(&str, &str)]) -> Value {
    let accepted = call(zone, command, parameters);
    let job = accepted["jobid"].as_str().unwrap();
    while call(zone, "queryAsyncJobResult", &[("jobid", job)])["jobstatus"] == 0 {
        thread::sleep(Duration::from_millis(5));
    }
    accepted
}

/// Returns the id of the resource with this name.
fn find(zone: &TestZone, command: &str, kind: &str, name: &str) -> String {
    let found = call(zone, command, &[("templatefilter", "executable")]);
    id_of(found[kind].as_array().unwrap().iter().find(|one| one["name"] == name).unwrap())
}

fn id_of(resource: &Value) -> String {
    resource["id"].as_str().unwrap().to_owned()
}
