//! Networks that the accounts of a domain share. The suite uses those that the administrator has created.

use serde_json::Value;

use super::definition::Source::SourceCode;
use super::definition::behaviours;
use super::deployments::USER_DATA;
use crate::answer::{Refusal, refusal};
use crate::cleanup::ResourceKind;
use crate::finding::{Verdict, ensure, has, is, lacks, shown, skipped, text};
use crate::fixture::{Fixture, Lifetime};

behaviours! { "shared-networks":
    listed "A shared network without a balancer is always Setup, and a user sees its range but no account and no VLAN",
        SourceCode("ApiResponseHelper, createNetworkResponse"), ["listNetworks"];
    no_tags_and_no_public_address "A user may neither tag a domain's network nor give it a public address",
        SourceCode("TaggedResourceManagerImpl; NetworkServiceImpl, allocateIP"), ["createTags", "associateIpAddress"];
    address_before_start "A virtual machine in a shared network has its address before its first start",
        SourceCode("DirectNetworkGuru, allocate"), ["deployVirtualMachine"];
    user_data_before_start "A virtual machine that has never run takes other user-data, and then starts at its address",
        SourceCode("UserVmManagerImpl, updateVirtualMachine"), ["updateVirtualMachine", "startVirtualMachine", "getVirtualMachineUserData"];
    unavailable_address "A taken address or one outside the pool is an internal error, and leaves a virtual machine in Error",
        SourceCode("IpAddressManagerImpl, allocateDirectIp"), ["deployVirtualMachine"];
    neighbours "Another account does not see a virtual machine in a shared network, and cannot use its name",
        SourceCode("UserVmManagerImpl, checkIfHostNameUniqueInNtwkDomain"), ["deployVirtualMachine"];
    renaming_to_taken_name "A change to a host name that is in use is an internal error, unlike a change to an illegal one",
        SourceCode("UpdateVMCmd, execute"), ["updateVirtualMachine"];
    groups_without_service "A network without security groups ignores their names, and refuses their ids",
        SourceCode("UserVmManagerImpl, createVirtualMachine"), ["deployVirtualMachine", "listSecurityGroups"];
}

/// The reply to a user's call that failed with an exception that has no code of its own.
pub(super) const INTERNAL: Refusal = refusal(530, 4250, "Internal error executing command");

/// A network that the account's domain shares.
pub(super) struct SharedNetwork {
    listed: Value,
    id: String,
    zone: String,
}

impl SharedNetwork {
    /// Finds a network whose router forwards nothing. A zone with security groups is the suite's zone only on request, so a network
    /// with groups can be in another zone unless the user has named one.
    pub(super) async fn find(fixture: &Fixture, with_groups: bool) -> Verdict<Self> {
        let filter = [("type", "Shared"), ("canusefordeploy", "true")];
        let server = &fixture.server;
        let template = [("templatefilter", "executable"), ("id", server.template.as_str())];
        let copies = fixture.user.list("listTemplates", "template", &template).await?;
        let is_in_usable_zone = |network: &Value| {
            let has_template = copies.iter().any(|copy| copy["zoneid"] == network["zoneid"]);
            network["zoneid"] == server.zone.as_str()
                || (with_groups && !server.is_zone_named && has_template)
        };
        let suits = |network: &Value| {
            let services = network["service"].as_array().into_iter().flatten();
            let has = |name: &str| services.clone().any(|service| service["name"] == name);
            network["acltype"] == "Domain"
                && has("SecurityGroup") == with_groups
                && !["SourceNat", "StaticNat", "Firewall", "PortForwarding", "Lb"].into_iter().any(has)
                && is_in_usable_zone(network)
        };
        let listed = fixture.user.list("listNetworks", "network", &filter).await?.into_iter().find(suits);
        let kind = if with_groups { "with" } else { "without" };
        let listed =
            listed.ok_or_else(|| skipped(format!("there is no shared network {kind} security groups")))?;
        Ok(Self { id: text(&listed, "id")?.to_owned(), zone: text(&listed, "zoneid")?.to_owned(), listed })
    }

    /// Returns the parameters of a virtual machine in this network that is not started.
    fn parameters<'a>(
        &'a self,
        fixture: &'a Fixture,
        name: &'a str,
        more: &[(&'a str, &'a str)],
    ) -> Vec<(&'a str, &'a str)> {
        let mut parameters = fixture.deploy_parameters(&self.id, name);
        parameters.retain(|(name, _)| *name != "zoneid");
        parameters.extend([("zoneid", self.zone.as_str()), ("startvm", "false")]);
        [&parameters, more].concat()
    }

    /// Deploys a virtual machine without starting it. Returns it from the job's result.
    pub(super) async fn deploy(&self, fixture: &Fixture, more: &[(&str, &str)]) -> Verdict<Value> {
        let name = fixture.unique_name();
        let started = fixture.start_deployment(&name, &self.parameters(fixture, &name, more)).await?;
        let end = fixture.user.wait_for_job(&started.job_id).await?;
        ensure(end["jobstatus"] == 1, "a successful job of deployVirtualMachine", &end)?;
        Ok(end["jobresult"]["virtualmachine"].clone())
    }
}

async fn listed(fixture: &Fixture) -> Verdict {
    fixture.require_normal_user()?;
    let network = SharedNetwork::find(fixture, false).await?.listed;
    is(&network, "state", "Setup")?;
    is(&network, "specifyipranges", true)?;
    has(&network, &["cidr", "gateway", "netmask", "networkdomain", "subdomainaccess", "domainid"])?;
    lacks(&network, &["account", "vlan", "egressdefaultpolicy"])
}

async fn no_tags_and_no_public_address(fixture: &Fixture) -> Verdict {
    const DENIED: &str = "does not have permission";
    fixture.require_normal_user()?;
    let (network, key) = (SharedNetwork::find(fixture, false).await?.id, fixture.unique_name());
    let tag = [
        ("resourcetype", "Network"),
        ("resourceids", &network),
        ("tags[0].key", &key),
        ("tags[0].value", "v"),
    ];
    fixture.user.fails("createTags", &tag, 530, DENIED).await?;
    fixture
        .user
        .refused("associateIpAddress", &[("networkid", &network)], refusal(531, 4365, DENIED))
        .await
        .map(drop)
}

async fn address_before_start(fixture: &Fixture) -> Verdict {
    let network = SharedNetwork::find(fixture, false).await?;
    let machine = network.deploy(fixture, &[]).await?;
    is(&machine, "state", "Stopped")?;
    let nic = &machine["nic"][0];
    is(nic, "type", "Shared")?;
    is(nic, "gateway", network.listed["gateway"].clone())?;
    has(nic, &["ipaddress", "macaddress", "broadcasturi"])
}

async fn user_data_before_start(fixture: &Fixture) -> Verdict {
    // `#cloud-config` and a comment, in base64.
    const OTHER: &str = "I2Nsb3VkLWNvbmZpZwojCg==";
    let machine =
        SharedNetwork::find(fixture, false).await?.deploy(fixture, &[("userdata", USER_DATA)]).await?;
    let id = text(&machine, "id")?;
    fixture.user.call("updateVirtualMachine", &[("id", id), ("userdata", OTHER)]).await?;
    let started = fixture.user.run("startVirtualMachine", &[("id", id)]).await?;
    is(&started["virtualmachine"]["nic"][0], "ipaddress", machine["nic"][0]["ipaddress"].clone())?;
    let reply = fixture.user.call("getVirtualMachineUserData", &[("virtualmachineid", id)]).await?;
    is(&reply["virtualmachineuserdata"], "userdata", OTHER)
}

async fn unavailable_address(fixture: &Fixture) -> Verdict {
    fixture.require_normal_user()?;
    let network = SharedNetwork::find(fixture, false).await?;
    let first = network.deploy(fixture, &[]).await?;
    for address in [text(&first, "ipaddress")?, text(&network.listed, "gateway")?] {
        let name = fixture.unique_name();
        let parameters = network.parameters(fixture, &name, &[("ipaddress", address)]);
        fixture
            .user
            .refused("deployVirtualMachine", &parameters, Refusal { cserrorcode: Some(0), ..INTERNAL })
            .await?;
        let left = fixture.user.list_one("listVirtualMachines", "virtualmachine", &[("name", &name)]).await?;
        fixture.record(ResourceKind::VirtualMachine, text(&left, "id")?, &name, Lifetime::Behaviour);
        is(&left, "state", "Error")?;
        lacks(&left, &["ipaddress"])?;
        let change = [("id", text(&left, "id")?), ("displayname", "other")];
        fixture.user.refused("updateVirtualMachine", &change, INTERNAL).await?;
    }
    Ok(())
}

async fn neighbours(fixture: &Fixture) -> Verdict {
    let (other, network) = (fixture.other()?, SharedNetwork::find(fixture, false).await?);
    if other.list("listNetworks", "network", &[("id", &network.id)]).await?.is_empty() {
        return Err(skipped("the second account may not use the shared network"));
    }
    let machine = network.deploy(fixture, &[]).await?;
    let seen = other.list("listVirtualMachines", "virtualmachine", &[("networkid", &network.id)]).await?;
    ensure(
        seen.iter().all(|seen| seen["id"] != machine["id"]),
        "only the own virtual machines",
        shown(&seen),
    )?;
    let namesake = network.parameters(fixture, text(&machine, "name")?, &[]);
    let taken = refusal(431, 4350, "already exists in the network domain");
    other.refused("deployVirtualMachine", &namesake, taken).await.map(drop)
}

async fn renaming_to_taken_name(fixture: &Fixture) -> Verdict {
    fixture.require_normal_user()?;
    let network = SharedNetwork::find(fixture, false).await?;
    let (first, second) = (network.deploy(fixture, &[]).await?, network.deploy(fixture, &[]).await?);
    let change = [("id", text(&second, "id")?), ("name", text(&first, "name")?)];
    fixture.user.refused("updateVirtualMachine", &change, INTERNAL).await?;
    let illegal = [change[0], ("name", "no_host_name")];
    fixture
        .user
        .refused("updateVirtualMachine", &illegal, refusal(431, 9999, "due to invalid value"))
        .await
        .map(drop)
}

async fn groups_without_service(fixture: &Fixture) -> Verdict {
    let network = SharedNetwork::find(fixture, false).await?;
    let machine = network.deploy(fixture, &[("securitygroupnames", "default")]).await?;
    is(&machine, "securitygroup", Value::Array(Vec::new()))?;
    let default = [("securitygroupname", "default")];
    let group = fixture.user.list_one("listSecurityGroups", "securitygroup", &default).await?;
    let name = fixture.unique_name();
    let by_id = network.parameters(fixture, &name, &[("securitygroupids", text(&group, "id")?)]);
    let refused = refusal(431, 4350, "security group feature is not enabled per zone");
    fixture.user.refused("deployVirtualMachine", &by_id, refused).await.map(drop)
}
