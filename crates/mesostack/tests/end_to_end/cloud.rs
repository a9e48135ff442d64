//! Calls of the zone's API, for everything that the program has no command for.

use std::time::Duration;

use cloudstack::{
    Client, Credentials, Effect, Id, JobLength,
    resource::{DestroyVirtualMachine, ExpungeVirtualMachine, ListVirtualMachines, VirtualMachineState},
};
use devcloud::host;
use serde_json::Value;
use tokio::{runtime::Runtime, time::Instant};

/// A blocking client of the zone.
#[derive(Debug)]
pub(crate) struct Cloud {
    client: Client,
    /// The root admin, who may expunge.
    admin: Client,
    runtime: Runtime,
}

/// The key of the virtual machines in the reply to `listVirtualMachines`.
pub(crate) const MACHINE: &str = "virtualmachine";

/// The kinds of a cluster's resources: the list command, and the key in its reply.
pub(crate) const KINDS: &[(&str, &str)] = &[
    ("listVirtualMachines", MACHINE),
    ("listNetworks", "network"),
    ("listPublicIpAddresses", "publicipaddress"),
    ("listPortForwardingRules", "portforwardingrule"),
    ("listFirewallRules", "firewallrule"),
    ("listLoadBalancerRules", "loadbalancerrule"),
    ("listVolumes", "volume"),
    ("listSSHKeyPairs", "sshkeypair"),
    ("listAffinityGroups", "affinitygroup"),
    ("listTags", "tag"),
];

impl Cloud {
    /// Connects to a zone with the output of `zone credentials --json`.
    pub(crate) fn new(zone: &str, credentials: &Value) -> Self {
        let text = |name: &str| credentials[name].as_str().unwrap_or_else(|| panic!("no {name}")).to_owned();
        let keys = Credentials::new(text("api_key"), text("secret_key"));
        let client = Client::builder(text("api_url").parse().unwrap(), keys).build().unwrap();
        let places = host::ZoneDirectories::standard().unwrap();
        let admin = host::credentials(&places, &zone.parse().unwrap(), "admin").unwrap();
        let keys = Credentials { api_key: admin.api_key, secret_key: admin.secret_key };
        let admin = Client::builder(admin.url.parse().unwrap(), keys).build().unwrap();
        Self { client, admin, runtime: Runtime::new().unwrap() }
    }

    /// Lists all resources of a kind.
    pub(crate) fn list(&self, command: &str, item: &str) -> Vec<Value> {
        let listing = self.client.raw(command, Effect::Read, &[("listall", "true")]);
        let reply = self.runtime.block_on(listing).unwrap();
        reply.get(item).and_then(Value::as_array).cloned().unwrap_or_default()
    }

    /// The number of resources of each kind except tags, and the names and addresses of the virtual machines.
    pub(crate) fn census(&self) -> Vec<String> {
        let mut census: Vec<_> = KINDS
            .iter()
            .filter(|(_, item)| *item != "tag")
            .map(|(command, item)| format!("{item}: {}", self.list(command, item).len()))
            .collect();
        let machines = self.list("listVirtualMachines", MACHINE);
        census.extend(
            machines.iter().map(|machine| format!("{} {}", machine["name"], machine["nic"][0]["ipaddress"])),
        );
        census.sort();
        census
    }

    /// The virtual machine with this name.
    pub(crate) fn machine(&self, name: &str) -> Value {
        let machines = self.list("listVirtualMachines", MACHINE);
        machines
            .into_iter()
            .find(|machine| machine["name"] == name)
            .unwrap_or_else(|| panic!("no machine {name}"))
    }

    /// Destroys and expunges a virtual machine, and waits for the job.
    pub(crate) fn destroy_machine(&self, name: &str) {
        let id = Id::from(self.machine(name)["id"].as_str().unwrap());
        let destroy = DestroyVirtualMachine::new(&id).expunge(true);
        self.runtime.block_on(async {
            let deadline = Instant::now() + Duration::from_secs(120);
            self.admin.run(&destroy, JobLength::Long, deadline).await.unwrap();
        });
    }

    /// Expunges the destroyed virtual machines, as the cloud does after a day.
    pub(crate) fn expunge_destroyed_machines(&self) {
        let destroyed = ListVirtualMachines::new().list_all(true).state(VirtualMachineState::Destroyed);
        self.runtime.block_on(async {
            let deadline = Instant::now() + Duration::from_secs(600);
            for machine in self.admin.list(&destroyed).await.unwrap() {
                self.admin
                    .run(&ExpungeVirtualMachine::new(&machine.id), JobLength::Long, deadline)
                    .await
                    .unwrap();
            }
        });
    }
}
