//! A cluster as Terraform's provider makes it: the commands and parameters of a recorded `terraform apply`, with the
//! resources of the first mesostack.

use std::time::Duration;

use cloudstack::{Client, Effect};
use serde_json::Value;
use tokio::time::sleep;

use crate::test_cluster::TestCluster;

/// The network offering of the first mesostack.
const OFFERING: &str = "DefaultIsolatedNetworkOfferingWithSourceNatService";

/// Differences between configurations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Variant {
    /// Masters have fixed addresses, and exist before the public address: it is one beside the source NAT address.
    FixedAddresses,
    /// The public address comes first, and so is the source NAT address. The cloud chooses the masters' addresses.
    ChosenAddresses,
}

/// Terraform's provider.
pub(crate) struct Provider {
    pub(crate) client: Client,
}

impl Provider {
    async fn call(&self, command: &str, parameters: &[(&str, &str)]) -> Value {
        let effect = if command.starts_with("list") { Effect::Read } else { Effect::Write };
        let reply = self.client.raw(command, effect, parameters).await;
        reply.unwrap_or_else(|error| panic!("{command}: {error}"))
    }

    /// Runs a job. Returns the id of its resource; empty if it has none.
    pub(crate) async fn create(&self, command: &str, parameters: &[(&str, &str)]) -> String {
        let accepted = self.call(command, parameters).await;
        let job = accepted["jobid"].as_str().expect("a job");
        loop {
            let result = self.call("queryAsyncJobResult", &[("jobid", job)]).await;
            match result["jobstatus"].as_u64() {
                Some(0) => sleep(Duration::from_secs(1)).await,
                Some(1) => return accepted["id"].as_str().unwrap_or_default().to_owned(),
                _ => panic!("{command}: {result}"),
            }
        }
    }

    async fn id_of(&self, command: &str, kind: &str, name: &str, more: &[(&str, &str)]) -> String {
        let found = self.call(command, &[&[("name", name)][..], more].concat()).await;
        let found = found[kind].as_array().and_then(|all| all.iter().find(|one| one["name"] == name));
        found.unwrap_or_else(|| panic!("no {kind} {name}"))["id"].as_str().expect("an id").to_owned()
    }
}

/// Makes 3 masters and 3 agents: `master-0` to `master-2` and `slave-0` to `slave-2`. Returns the state file.
pub(crate) async fn terraform_apply(cluster: &TestCluster, variant: Variant) -> String {
    let provider = Provider { client: cluster.client() };
    let zone = provider.id_of("listZones", "zone", "devcloud", &[]).await;
    let in_zone = ("zoneid", zone.as_str());
    let offering = provider.id_of("listNetworkOfferings", "networkoffering", OFFERING, &[]).await;
    let wanted = [
        ("displaytext", "subnet01"),
        ("gateway", "172.16.0.1"),
        ("name", "subnet01"),
        ("netmask", "255.255.255.0"),
        ("networkofferingid", &offering),
        in_zone,
    ];
    let made = provider.call("createNetwork", &wanted).await;
    let network = made["network"]["id"].as_str().expect("an id").to_owned();
    let on_network = ("networkid", network.as_str());
    provider.call("registerSSHKeyPair", &[("name", "ubuntu"), ("publickey", &cluster.key.public)]).await;
    let size = provider.id_of("listServiceOfferings", "serviceoffering", "t1.medium", &[in_zone]).await;
    let executable = [("templatefilter", "executable"), in_zone];
    let template = provider.id_of("listTemplates", "template", "Debian 12", &executable).await;
    let deploy = async |name: &str, address: Option<&str>| {
        let wanted = [
            ("displayname", name),
            ("keypair", "ubuntu"),
            ("name", name),
            ("networkids", network.as_str()),
            ("serviceofferingid", size.as_str()),
            ("startvm", "true"),
            ("templateid", template.as_str()),
            in_zone,
        ];
        let address = address.map(|address| ("ipaddress", address));
        let wanted = wanted.into_iter().chain(address).collect::<Vec<_>>();
        provider.create("deployVirtualMachine", &wanted).await
    };
    let mut address = None;
    if variant == Variant::ChosenAddresses {
        address = Some(provider.create("associateIpAddress", &[on_network, in_zone]).await);
    }
    let mut machines = Vec::new();
    for number in 0..3 {
        let fixed = (variant == Variant::FixedAddresses).then(|| format!("172.16.0.{}", 20 + number));
        machines.push((format!("master-{number}"), 1222 + number, fixed));
    }
    machines.extend((0..3).map(|number| (format!("slave-{number}"), 2222 + number, None)));
    let mut ids = Vec::new();
    for (name, _, fixed) in &machines {
        ids.push(deploy(name, fixed.as_deref()).await);
    }
    let address = match address {
        Some(address) => address,
        None => provider.create("associateIpAddress", &[on_network, in_zone]).await,
    };
    let guests = ("cidrlist", "172.16.0.0/24");
    for rule in [
        &[("protocol", "tcp"), ("startport", "1"), ("endport", "65535")][..],
        &[("protocol", "udp"), ("startport", "1"), ("endport", "65535")],
        &[("protocol", "icmp"), ("icmptype", "-1"), ("icmpcode", "-1")],
    ] {
        provider.create("createEgressFirewallRule", &[&[guests, on_network][..], rule].concat()).await;
    }
    let ssh = machines.iter().zip(&ids).map(|((_, port, _), id)| (*port, 22, id));
    for (public, private, machine) in ssh.chain([(5050, 5050, &ids[0]), (8080, 8080, &ids[0])]) {
        let public = public.to_string();
        let private = private.to_string();
        let on_address = ("ipaddressid", address.as_str());
        let everybody = ("cidrlist", "0.0.0.0/0");
        let ports = [("protocol", "tcp"), ("startport", public.as_str()), ("endport", public.as_str())];
        provider.create("createFirewallRule", &[&[everybody, on_address][..], &ports].concat()).await;
        provider
            .create(
                "createPortForwardingRule",
                &[
                    on_address,
                    on_network,
                    ("openfirewall", "false"),
                    ("privateport", &private),
                    ("protocol", "tcp"),
                    ("publicport", &public),
                    ("virtualmachineid", machine),
                ],
            )
            .await;
    }
    state_file(&network, &machines.iter().map(|(name, ..)| name.as_str()).zip(&ids).collect::<Vec<_>>())
}

/// The state that Terraform 1.11 writes, without most attributes.
pub(crate) fn state_file(network: &str, machines: &[(&str, &String)]) -> String {
    let resource = |kind: &str, name: &str, instances: Vec<Value>| serde_json::json!({ "mode": "managed", "type": kind, "name": name, "instances": instances });
    let instance = |id: &str| serde_json::json!({ "schema_version": 0, "attributes": { "id": id } });
    let of = |name: &str| {
        let ours = machines.iter().filter(|(machine, _)| machine.starts_with(name));
        resource("cloudstack_instance", name, ours.map(|(_, id)| instance(id)).collect())
    };
    serde_json::json!({
        "version": 4,
        "terraform_version": "1.11.0",
        "resources": [
            resource("cloudstack_network", "network01", vec![instance(network)]), of("master"), of("slave"),
        ],
    })
    .to_string()
}
