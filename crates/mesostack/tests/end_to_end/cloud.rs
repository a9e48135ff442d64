//! Calls of the zone's API, for everything that the program has no command for.

use std::time::Duration;

use cloudstack::{
    Client, Credentials, Effect, Id, JobLength,
    resource::{DestroyVirtualMachine, ExpungeVirtualMachine},
};
use devcloud::host;
use serde_json::Value;
use tokio::{runtime::Runtime, time::Instant};

use crate::zone::ZONE;

/// An ordinary account of the zone, with its keys.
#[derive(Debug)]
pub(crate) struct Account {
    pub(crate) name: &'static str,
    pub(crate) api_url: String,
    pub(crate) api_key: String,
    pub(crate) secret_key: String,
}

/// A virtual machine's state, with the id of its root disk. A reinstalled machine keeps its own id.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Machine {
    root_disk: String,
    pub(crate) state: String,
}

/// A blocking client of one account.
#[derive(Debug)]
pub(crate) struct Cloud {
    account: Account,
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
    pub(crate) fn new(account: Account) -> Self {
        let keys = Credentials::new(account.api_key.clone(), account.secret_key.clone());
        let client = Client::builder(account.api_url.parse().unwrap(), keys).build().unwrap();
        let places = host::ZoneDirectories::standard().unwrap();
        let admin = host::credentials(&places, &ZONE.parse().unwrap(), "admin").unwrap();
        let keys = Credentials { api_key: admin.api_key, secret_key: admin.secret_key };
        let admin = Client::builder(admin.url.parse().unwrap(), keys).build().unwrap();
        Self { account, client, admin, runtime: Runtime::new().unwrap() }
    }

    /// Returns the environment variables with the account's keys.
    pub(crate) fn variables(&self) -> Vec<(&'static str, String)> {
        vec![
            ("CLOUDSTACK_API_URL", self.account.api_url.clone()),
            ("CLOUDSTACK_API_KEY", self.account.api_key.clone()),
            ("CLOUDSTACK_SECRET_KEY", self.account.secret_key.clone()),
        ]
    }

    fn call_as_admin(&self, command: &str, effect: Effect, parameters: &[(&str, &str)]) -> Value {
        self.runtime.block_on(self.admin.raw(command, effect, parameters)).unwrap()
    }

    /// Creates another ordinary account, and connects to it.
    pub(crate) fn create_account(&self, name: &'static str) -> Self {
        let parameters = [
            ("accounttype", "0"),
            ("username", name),
            ("password", "secret"),
            ("email", "operator@example.org"),
            ("firstname", "An"),
            ("lastname", "Operator"),
        ];
        let created = self.call_as_admin("createAccount", Effect::Write, &parameters);
        let user = created["account"]["user"][0]["id"].as_str().unwrap();
        let registered = self.call_as_admin("registerUserKeys", Effect::Write, &[("id", user)]);
        let key = |field: &str| registered["userkeys"][field].as_str().unwrap().to_owned();
        Self::new(Account {
            name,
            api_url: self.account.api_url.clone(),
            api_key: key("apikey"),
            secret_key: key("secretkey"),
        })
    }

    /// Lets all accounts use the template with this name.
    pub(crate) fn publish_template(&self, name: &str) {
        let filter = [("templatefilter", "all"), ("listall", "true"), ("name", name)];
        let found = self.call_as_admin("listTemplates", Effect::Read, &filter);
        let id = found["template"][0]["id"].as_str().unwrap();
        self.call_as_admin("updateTemplatePermissions", Effect::Write, &[("id", id), ("ispublic", "true")]);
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

    /// Lists the account's virtual machines, sorted by their root disks.
    pub(crate) fn machines(&self) -> Vec<Machine> {
        let volumes = self.list("listVolumes", "volume");
        let mut machines = Vec::new();
        for machine in self.list("listVirtualMachines", MACHINE) {
            let is_root =
                |volume: &&Value| volume["virtualmachineid"] == machine["id"] && volume["type"] == "ROOT";
            let root = volumes.iter().find(is_root).expect("a root disk");
            machines.push(Machine {
                root_disk: root["id"].as_str().unwrap().to_owned(),
                state: machine["state"].as_str().unwrap().to_owned(),
            });
        }
        machines.sort();
        machines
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

    /// Expunges the account's destroyed virtual machines, as the cloud does after a day.
    pub(crate) fn expunge_destroyed_machines(&self) {
        let filter = [("listall", "true"), ("state", "Destroyed")];
        let found = self.call_as_admin("listVirtualMachines", Effect::Read, &filter);
        let destroyed = found[MACHINE].as_array().into_iter().flatten();
        let deadline = Instant::now() + Duration::from_secs(600);
        for machine in destroyed.filter(|machine| machine["account"] == self.account.name) {
            let id = Id::from(machine["id"].as_str().unwrap());
            let expunge = ExpungeVirtualMachine::new(&id);
            self.runtime.block_on(self.admin.run(&expunge, JobLength::Long, deadline)).unwrap();
        }
    }
}
