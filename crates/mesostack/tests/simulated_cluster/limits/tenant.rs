//! An account or a project with limits that a test sets, and a transport that measures what a command needs.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use cloudstack::{
    Client, Credentials, Effect, JobId, JobLength, RawReply, SignedRequest, Transport, TransportError,
    resource::{ListVirtualMachines, VirtualMachineState},
};
use devcloud::InProcess;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::test_cluster::{TestCluster, file};

/// A limited resource: its name, its number, and the start of its fields in `listAccounts`.
pub(super) type Resource = (&'static str, &'static str, &'static str);

pub(super) const MACHINES: Resource = ("user_vm", "0", "vm");
pub(super) const VOLUMES: Resource = ("volume", "2", "volume");
const STORAGE: Resource = ("primary_storage", "10", "primarystorage");
const NETWORKS: Resource = ("network", "6", "network");
const ADDRESSES: Resource = ("public_ip", "1", "ip");
/// The resources of a cluster. A virtual machine needs the first five.
pub(super) const RESOURCES: [Resource; 7] =
    [VOLUMES, STORAGE, MACHINES, ("cpu", "8", "cpu"), ("memory", "9", "memory"), NETWORKS, ADDRESSES];

/// The owner of the limits, and the kind of account that runs the commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Owner {
    Account,
    Project,
    DomainOfAdministrator,
    DomainOfUser,
    DomainOfProject,
    ParentDomainOfAdministrator,
}

impl Owner {
    pub(super) const ALL: [Self; 6] = [
        Self::Account,
        Self::Project,
        Self::DomainOfAdministrator,
        Self::DomainOfUser,
        Self::DomainOfProject,
        Self::ParentDomainOfAdministrator,
    ];

    /// Returns true if a list call shows the limits to the account.
    pub(super) fn is_readable(self) -> bool {
        matches!(self, Self::Account | Self::Project | Self::DomainOfAdministrator)
    }

    /// Returns the word that messages have for the owner.
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Account => "account",
            Self::Project => "project",
            _ => "domain",
        }
    }
}

/// An account, or a project of it. It also exists in the copies of its zone.
#[derive(Clone, Debug)]
pub(super) struct Tenant {
    keys: (String, String),
    project: Option<String>,
    /// The parameters of `updateResourceLimit` that name the owner of the limits.
    owner: Vec<(&'static str, String)>,
}

/// Returns a file with these numbers of masters and agents, and with the image of [`Tenant::register_image`].
pub(super) fn with_own_image(masters: u16, agents: u16) -> String {
    file(masters, agents).replace("Debian 12", "mesos")
}

fn text(value: &Value) -> String {
    value.as_str().expect("a text").to_owned()
}

/// Sends a command, and waits for its job if it has one.
pub(super) async fn send(client: &Client, command: &str, parameters: &[(&str, &str)]) -> Value {
    let reply = client.raw(command, Effect::Write, parameters).await.expect(command);
    if let Some(job) = reply["jobid"].as_str() {
        let soon = Instant::now() + Duration::from_secs(600);
        client.jobs().wait::<Value>(JobId::from(job), JobLength::Short, soon).await.expect(command);
    }
    reply
}

impl Tenant {
    pub(super) async fn create(cluster: &TestCluster, owner: Owner) -> Self {
        let admin = cluster.client_for_account("admin");
        let mut domains = vec![text(&send(&admin, "listAccounts", &[]).await["account"][0]["domainid"])];
        let depth = match owner {
            Owner::Account | Owner::Project => 0,
            Owner::ParentDomainOfAdministrator => 2,
            _ => 1,
        };
        for (level, name) in ["sales", "team"].into_iter().enumerate().take(depth) {
            let created =
                send(&admin, "createDomain", &[("name", name), ("parentdomainid", &domains[level])]).await;
            domains.push(text(&created["domain"]["id"]));
        }
        let is_administrator =
            matches!(owner, Owner::DomainOfAdministrator | Owner::ParentDomainOfAdministrator);
        let mut account =
            ["username", "password", "firstname", "lastname"].map(|name| (name, "ops")).to_vec();
        let kind = if is_administrator { "2" } else { "0" };
        account.extend([("email", "ops@example.org"), ("accounttype", kind), ("domainid", &domains[depth])]);
        let user = text(&send(&admin, "createAccount", &account).await["account"]["user"][0]["id"]);
        let keys = &send(&admin, "registerUserKeys", &[("id", &user)]).await["userkeys"];
        let mut tenant = Self {
            keys: (text(&keys["apikey"]), text(&keys["secretkey"])),
            project: None,
            owner: Vec::new(),
        };
        if matches!(owner, Owner::Project | Owner::DomainOfProject) {
            let lab = [("name", "lab"), ("displaytext", "lab")];
            tenant.project = Some(text(&send(&tenant.client(cluster), "createProject", &lab).await["id"]));
        }
        tenant.owner = match owner {
            Owner::Account => vec![("account", "ops".to_owned()), ("domainid", domains.remove(0))],
            Owner::Project => Vec::from_iter(tenant.project.clone().map(|id| ("projectid", id))),
            _ => vec![("domainid", domains.remove(1))],
        };
        tenant
    }

    pub(super) fn client(&self, cluster: &TestCluster) -> Client {
        self.client_over(cluster, cluster.transport())
    }

    pub(super) fn client_over(&self, cluster: &TestCluster, transport: Arc<dyn Transport>) -> Client {
        let credentials =
            Credentials { api_key: self.keys.0.clone().into(), secret_key: self.keys.1.clone().into() };
        let endpoint = "https://zone.invalid/client/api".parse().expect("an address");
        let zone = cluster.zone.clone();
        let builder = Client::builder(endpoint, credentials).transport(transport).clock(move || zone.now());
        let client = builder.jitter_seed(7).build().expect("a client");
        self.project.as_deref().map_or_else(|| client.clone(), |project| client.in_project(project))
    }

    /// Returns a client whose calls are measured.
    pub(super) fn measured_client(&self, cluster: &TestCluster) -> (Client, Arc<Meter>) {
        let zone = InProcess::new(cluster.zone.clone());
        let reader = self.client(cluster);
        let meter = Arc::new(Meter { zone, reader, peaks: Mutex::default() });
        (self.client_over(cluster, meter.clone()), meter)
    }

    /// Registers a template that counts as the newest image. The simulator fetches nothing.
    pub(super) async fn register_image(&self, cluster: &TestCluster) {
        let client = self.client(cluster);
        let base = &send(&client, "listTemplates", &[("templatefilter", "featured")]).await["template"][0];
        let copied =
            ["hypervisor", "ostypeid", "zoneid"].map(|name| (name, base[name].as_str().expect(name)));
        let own = [
            ("name", "mesos"),
            ("displaytext", "mesos from Debian 12, by mesostack 0"),
            ("url", "http://images.invalid/mesos.qcow2"),
            ("format", "QCOW2"),
        ];
        send(&client, "registerTemplate", &[&own[..], &copied].concat()).await;
        sleep(Duration::from_secs(600)).await;
    }

    pub(super) async fn set_limit(&self, cluster: &TestCluster, (_, number, _): Resource, limit: i64) {
        let limit = limit.to_string();
        let mut parameters = vec![("resourcetype", number), ("max", &limit)];
        parameters.extend(self.owner.iter().map(|(name, value)| (*name, value.as_str())));
        send(&cluster.client_for_account("admin"), "updateResourceLimit", &parameters).await;
    }

    /// Lists the nodes whose machines run.
    pub(super) async fn running_nodes(&self, cluster: &TestCluster) -> BTreeSet<String> {
        let running = ListVirtualMachines::new().state(VirtualMachineState::Running);
        let machines = self.client(cluster).list(&running).await.expect("a list");
        machines.into_iter().map(|machine| machine.display_name).collect()
    }
}

/// A transport that reads the use of resources after each call that takes some.
#[derive(Debug)]
pub(super) struct Meter {
    zone: InProcess,
    reader: Client,
    /// The highest use of each resource that a call has taken.
    pub(super) peaks: Mutex<BTreeMap<Resource, i64>>,
}

impl Meter {
    pub(super) async fn usage(&self) -> BTreeMap<Resource, i64> {
        let (command, key) = if self.reader.project().is_some() {
            ("listProjects", "project")
        } else {
            ("listAccounts", "account")
        };
        let listed = self.reader.raw(command, Effect::Read, &[]).await.expect("a list");
        let used =
            |resource: Resource| listed[key][0][format!("{}total", resource.2)].as_i64().expect("a number");
        RESOURCES.into_iter().map(|resource| (resource, used(resource))).collect()
    }
}

#[async_trait]
impl Transport for Meter {
    async fn send(&self, request: SignedRequest) -> Result<RawReply, TransportError> {
        let taken: &[Resource] = match request.command.as_str() {
            "deployVirtualMachine" => &RESOURCES[..5],
            "createVolume" => &RESOURCES[..2],
            "createNetwork" => &[NETWORKS],
            "associateIpAddress" => &[ADDRESSES],
            _ => &[],
        };
        let reply = self.zone.send(request).await?;
        if reply.status == 200 && !taken.is_empty() {
            let usage = self.usage().await;
            let mut peaks = self.peaks.lock().expect("no panic");
            for resource in taken {
                let peak = peaks.entry(*resource).or_default();
                *peak = usage[resource].max(*peak);
            }
        }
        Ok(reply)
    }
}
