//! An account of any CloudStack, with the networks that a user may have before a cluster. The nodes are fakes.

use std::{sync::Arc, time::Duration};

use cloudstack::{Client, Effect, Id, JobLength, resource::*};
use mesostack_cluster::{
    Desired, Limits, Observed, OperatorKey, Plan, RequestedChanges,
    apply::Context,
    discover, discover_existing,
    planner::{plan, plan_destruction, plan_record_repair},
};
use mesostack_config::Document;
use mesostack_messages::events::NullListener;
use serde_json::Value;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::{nodes::FakeNodes, runs::apply};

/// The range of the cluster's network in each place, and the address of the user's machine in an existing network.
pub(crate) const RANGE: &str = "10.9.1.0/24";
const NEIGHBOUR: [u8; 4] = [10, 9, 1, 7];
/// The line of `access.allow` in [`Account::file`].
pub(crate) const ALLOW: &str = "allow = ['192.0.2.0/24', '198.18.0.1']";

/// A kind of network that a cluster can be in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    Isolated,
    ExistingNetwork,
    Vpc,
    ExistingTier,
    /// A network of the administrator, with or without security groups.
    Shared,
}

impl Place {
    pub(crate) const ALL: [Self; 5] =
        [Self::Isolated, Self::ExistingNetwork, Self::Vpc, Self::ExistingTier, Self::Shared];

    /// The kinds with a router and a public address.
    pub(crate) const WITH_ROUTER: [Self; 4] =
        [Self::Isolated, Self::ExistingNetwork, Self::Vpc, Self::ExistingTier];

    pub(crate) fn is_existing(self) -> bool {
        matches!(self, Self::ExistingNetwork | Self::ExistingTier)
    }

    pub(crate) fn is_tier(self) -> bool {
        matches!(self, Self::Vpc | Self::ExistingTier)
    }
}

pub(crate) struct Account {
    pub(crate) client: Client,
    pub(crate) nodes: Arc<FakeNodes>,
    key: OperatorKey,
    /// The ids of the zone, the service offering and the template.
    zone: Id,
    offering: Id,
    template: Id,
    /// The first shared network in the zone.
    pub(crate) shared_network: Option<Network>,
}

impl Account {
    /// Chooses the first Advanced zone, its smallest offering and its first featured template, unless `named` gives a name for
    /// `ZONE`, `OFFERING` or `TEMPLATE`.
    pub(crate) async fn open(
        client: Client,
        key: OperatorKey,
        named: impl Fn(&str) -> Option<String>,
    ) -> Self {
        let fits = |what: &str, name: &str, is_default: bool| {
            named(what).map_or(is_default, |wanted| wanted == name)
        };
        let zones = client.list(&ListZones::new()).await.expect("zones");
        let is_advanced = |zone: &Zone| zone.network_type == "Advanced" && !zone.security_groups_enabled;
        let zone =
            zones.into_iter().find(|zone| fits("ZONE", &zone.name, is_advanced(zone))).expect("a zone").id;
        let offerings = client.list(&ListServiceOfferings::new()).await.expect("offerings").into_iter();
        let offerings =
            offerings.filter(|offering| fits("OFFERING", &offering.name, !offering.is_customized));
        let offering = offerings.min_by_key(|offering| offering.memory).expect("an offering").id;
        let filter =
            if named("TEMPLATE").is_some() { TemplateFilter::Executable } else { TemplateFilter::Featured };
        let mut templates =
            client.list(&ListTemplates::new(filter).zone_id(&zone)).await.expect("templates").into_iter();
        let template =
            templates.find(|one| one.is_ready && fits("TEMPLATE", &one.name, true)).expect("a template").id;
        let networks = client.list(&ListNetworks::new().zone_id(&zone)).await.expect("networks");
        let shared_network = networks.into_iter().find(|network| network.type_ == "Shared");
        Self { client, nodes: Arc::default(), key, zone, offering, template, shared_network }
    }

    /// Returns the file of a cluster with three masters in a place.
    pub(crate) fn file(&self, place: Place, agents: u16) -> String {
        let Self { zone, offering, template, .. } = self;
        let existing = place.is_existing() || place == Place::Shared;
        let name = match place {
            Place::Shared => self.shared_network.as_ref().expect("a shared network in the zone").id.as_str(),
            _ => "office",
        };
        let vpc = if place == Place::Vpc { "vpc = 'shop'" } else { "" };
        format!(
            "[cloud]\nzone = '{zone}'\n[access]\n{ALLOW}\n[image]\nname = '{template}'\n\
             [network]\nname = '{name}'\nrange = '{RANGE}'\nexisting = {existing}\n{vpc}\n[ingress]\nallow = ['203.0.113.0/24']\n\
             [cluster]\nanti_affinity = 'none'\nmaster_offering = '{offering}'\nagent_offering = '{offering}'\n\
             masters = 3\nagents = {agents}\n"
        )
    }

    /// Runs an asynchronous command, and returns its result.
    pub(crate) async fn run<C: cloudstack::AsyncCommand>(&self, command: C) -> C::Outcome {
        self.client
            .run(&command, JobLength::Long, Instant::now() + Duration::from_secs(900))
            .await
            .expect(C::NAME)
    }

    /// Creates what the user has in a place. An existing network gets a running machine with a rule.
    pub(crate) async fn prepare(&self, place: Place) {
        let vpc = if place.is_tier() { Some(self.create_vpc().await) } else { None };
        if !place.is_existing() {
            return;
        }
        let network = self.create_network(vpc.as_ref()).await;
        let machine = self.deploy("neighbour", &network, NEIGHBOUR).await;
        let address = match &vpc {
            Some(vpc) => self.run(AssociateIpAddress::new().vpc_id(vpc)).await,
            None => self.client.list(&ListPublicIpAddresses::new()).await.expect("addresses").remove(0),
        };
        // The cluster has the same port at its own address.
        self.run(
            CreatePortForwardingRule::new(address.id, Protocol::Tcp, 1222_u16, machine, 22_u16)
                .network_id(network),
        )
        .await;
    }

    pub(crate) async fn create_vpc(&self) -> Id {
        let offerings =
            self.client.raw("listVPCOfferings", Effect::Read, &[("name", "Default VPC offering")]).await;
        let offerings = offerings.expect("VPC offerings");
        let mut offerings = offerings["vpcoffering"].as_array().into_iter().flatten();
        let offering =
            offerings.find(|one| one["name"] == "Default VPC offering").and_then(|one| one["id"].as_str());
        let wanted = [
            ("name", "shop"),
            ("displaytext", "shop"),
            ("cidr", "10.9.0.0/16"),
            ("zoneid", self.zone.as_str()),
            ("vpcofferingid", offering.expect("CloudStack's own VPC offering")),
        ];
        let started = self.client.raw("createVPC", Effect::Write, &wanted).await.expect("a job");
        let job = cloudstack::JobId::from(started["jobid"].as_str().expect("a job"));
        let deadline = Instant::now() + Duration::from_secs(900);
        let _: Value = self.client.jobs().wait(job, JobLength::Long, deadline).await.expect("a VPC");
        Id::from(started["id"].as_str().expect("an id"))
    }

    /// Creates the network `office`. A tier gets an ACL list that lets everybody use SSH.
    pub(crate) async fn create_network(&self, vpc: Option<&Id>) -> Id {
        let name = mesostack_config::Network::default_offering(vpc.is_some());
        let offerings = self.client.list(&ListNetworkOfferings::new()).await.expect("offerings");
        let offering = offerings.into_iter().find(|offering| offering.name == name).expect(name).id;
        let mut command = CreateNetwork::new("office", offering, &self.zone)
            .gateway([10, 9, 1, 1])
            .netmask([255, 255, 255, 0]);
        if let Some(vpc) = vpc {
            let list = self.run(CreateNetworkAclList::new("theirs", vpc)).await.id;
            self.run(
                CreateNetworkAcl::new(&list, Protocol::Tcp)
                    .start_port(22_u16)
                    .end_port(22_u16)
                    .cidr_list(["0.0.0.0/0"]),
            )
            .await;
            command = command.vpc_id(vpc).acl_id(list);
        }
        self.client.call(&command.display_text("office")).await.expect("a network").id
    }

    pub(crate) async fn deploy(&self, name: &str, network: &Id, address: [u8; 4]) -> Id {
        let command = DeployVirtualMachine::new(&self.zone, &self.offering).template_id(&self.template);
        self.run(command.name(name).network_ids([network]).ip_address(address)).await.id
    }

    /// Lists all resources of the account that a cluster could change or leave, sorted.
    pub(crate) async fn resources(&self) -> Vec<String> {
        let mut found = Vec::new();
        for (command, fields) in [
            ("listNetworks", &["name", "displaytext", "aclid"][..]),
            ("listVirtualMachines", &["name", "state"]),
            ("listPublicIpAddresses", &["ipaddress"]),
            ("listFirewallRules", &["startport", "cidrlist"]),
            ("listEgressFirewallRules", &["protocol"]),
            ("listPortForwardingRules", &["publicport"]),
            ("listLoadBalancerRules", &["publicport"]),
            ("listNetworkACLLists", &["name"]),
            ("listNetworkACLs", &["number", "cidrlist"]),
            ("listSSHKeyPairs", &["name"]),
            ("listSecurityGroups", &["name", "ingressrule"]),
            ("listTags", &["key"]),
        ] {
            let reply = self.client.raw(command, Effect::Read, &[]).await.expect(command);
            let items =
                reply.as_object().into_iter().flatten().filter_map(|(_, items)| items.as_array()).flatten();
            let text = |item: &Value| {
                fields.iter().map(|field| item[*field].to_string()).collect::<Vec<_>>().join(" ")
            };
            found.extend(items.map(|item| format!("{command} {} {}", text(item), item["id"])));
        }
        found.sort();
        found
    }

    fn desired(&self, file: &str, changes: RequestedChanges) -> Desired {
        let document =
            Document::parse(file, "mesostack.toml", std::path::Path::new("/")).expect("a specification");
        Desired::of(&document.spec, Some(self.key.clone())).with_changes(changes)
    }

    pub(crate) async fn plan(&self, file: &str, changes: RequestedChanges) -> (Plan, Desired, Observed) {
        let desired = self.desired(file, changes);
        let mut observed = discover(&self.client, &desired).await.expect("lists");
        // No machine has to run Mesos, so any template will do.
        observed.catalogue.problems.retain(|problem| problem.path != "image.name");
        (plan(&desired, &observed), desired, observed)
    }

    pub(crate) async fn plan_destruction(&self, file: &str) -> (Plan, Desired, Observed) {
        let desired = self.desired(file, RequestedChanges::default());
        let observed = discover_existing(&self.client, &desired).await.expect("lists");
        (plan_destruction(&desired, &observed), desired, observed)
    }

    pub(crate) async fn carry_out(&self, plan: Plan, desired: Desired, observed: Observed) {
        assert!(plan.obstacles().is_empty(), "{plan}");
        let context = Context {
            client: self.client.clone(),
            limits: Limits::from(desired.spec()),
            desired,
            observed,
            nodes: Some(self.nodes.clone()),
            listener: Arc::new(NullListener),
            stop: CancellationToken::new(),
            deadline: None,
        };
        Box::pin(apply(&plan, &context))
            .await
            .unwrap_or_else(|error| panic!("{plan}\n{error}: {:#?}", error.failures));
    }

    /// Applies a file, and asserts that the next plan has nothing to do.
    pub(crate) async fn apply(&self, file: &str, changes: RequestedChanges) -> Observed {
        let (plan, desired, observed) = self.plan(file, changes).await;
        self.carry_out(plan, desired, observed).await;
        let (next, desired, observed) = self.plan(file, RequestedChanges::default()).await;
        assert!(next.is_empty() && next.obstacles().is_empty() && next.drift().is_empty(), "{next}");
        assert_eq!(observed.machines.len(), desired.machines().len());
        observed
    }

    /// Writes back the tags that others have deleted from the network.
    pub(crate) async fn recover_tags(&self, file: &str) {
        let (_, desired, observed) = self.plan_destruction(file).await;
        let (plan, observed) = plan_record_repair(&desired, observed);
        self.carry_out(plan, desired, observed).await;
    }

    pub(crate) async fn destroy(&self, file: &str) {
        let (plan, desired, observed) = self.plan_destruction(file).await;
        self.carry_out(plan, desired, observed).await;
        self.nodes.voters.lock().expect("no panic").forget();
    }
}
