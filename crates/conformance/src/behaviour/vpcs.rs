//! VPCs: tiers, ACL lists, and the addresses and rules of tiers.

use serde_json::Value;

use super::definition::Source::SourceCode;
use super::definition::behaviours;
use crate::answer::refusal;
use crate::cleanup::ResourceKind;
use crate::finding::{Verdict, ensure, is, lacks, shown, skipped, text};
use crate::fixture::{Fixture, Lifetime};

behaviours! { "vpcs":
    started "A started VPC is Enabled and has a source NAT address, which cannot be released",
        SourceCode("VpcManagerImpl, startVpc; NetworkServiceImpl"), ["createVPC", "deleteVPC"];
    not_started "A VPC that was not started has no address until a virtual machine starts in a tier",
        SourceCode("VpcManagerImpl, startVpc; VpcVirtualRouterElement"), ["createVPC", "deleteVPC"];
    tier_listed "A tier names its VPC and its ACL list, and the VPC lists the tier",
        SourceCode("ApiResponseHelper"), ["createVPC", "deleteVPC", "createNetworkACLList"];
    tier_refused "A tier is refused outside of its VPC's range, over another tier, with another domain, or with an offering for isolated networks",
        SourceCode("VpcManagerImpl, validateNewVpcGuestNetwork"), ["createVPC", "deleteVPC"];
    deletion_with_tier "A VPC with a tier cannot be deleted, but loses its tags in the attempt",
        SourceCode("VpcManagerImpl, deleteVpc"), ["createVPC", "deleteVPC", "createTags"];
    built_in_lists "The ACL lists of a VPC include `default_allow` and `default_deny`, which cannot be changed",
        SourceCode("NetworkACLServiceImpl"), ["createVPC", "deleteVPC", "createNetworkACL"];
    acl_rules "An ACL rule allows incoming traffic from everywhere by default, and has a number that is unique in its list",
        SourceCode("NetworkACLServiceImpl, CreateNetworkACLCmd"), ["createVPC", "deleteVPC", "createNetworkACL", "updateNetworkACLItem"];
    list_in_use "An ACL list can be deleted only after its tier has got another list",
        SourceCode("NetworkACLManagerImpl"), ["createVPC", "deleteVPC", "replaceNetworkACLList", "deleteNetworkACLList"];
    address_for_tier "An address for a tier instead of its VPC is accepted, and then its job fails",
        SourceCode("NetworkServiceImpl, associateIPToNetwork"), ["createVPC", "deleteVPC", "associateIpAddress"];
    address_joins_tier "The address of a VPC joins a tier with its first rule, and leaves the tier with its last rule",
        SourceCode("RulesManagerImpl; VpcManagerImpl, unassignIPFromVpcNetwork"), ["createVPC", "deleteVPC", "createPortForwardingRule"];
    tier_deleted "A load balancer rule of a tier keeps its sources; deleting the tier deletes the rule, and the VPC keeps the address",
        SourceCode("LoadBalancingRulesManagerImpl; NetworkOrchestrator, cleanupNetworkResources"), ["createVPC", "deleteVPC", "createLoadBalancerRule"];
    no_firewall "A tier has no egress rules, and its rules cannot open a firewall",
        SourceCode("CreateEgressFirewallRuleCmd, CreateLoadBalancerRuleCmd"), ["createVPC", "deleteVPC", "createEgressFirewallRule"];
}

const TIER_OFFERING: &str = "DefaultIsolatedNetworkOfferingForVpcNetworks";

/// Returns the id of an enabled stock offering. Skips the behaviour on a server without the offering.
async fn offering(fixture: &Fixture, command: &str, key: &str, name: &str) -> Verdict<String> {
    let found = fixture.user.list(command, key, &[("name", name), ("state", "Enabled")]).await?;
    let found = found.iter().find(|offering| offering["name"] == name);
    Ok(text(found.ok_or_else(|| skipped(format!("the server does not offer {name}")))?, "id")?.to_owned())
}

/// Creates a VPC with the range 10.96.0.0/16, and returns its id.
async fn create_vpc(fixture: &Fixture, start: &str) -> Verdict<String> {
    let offering = offering(fixture, "listVPCOfferings", "vpcoffering", "Default VPC offering").await?;
    let name = fixture.unique_name();
    let parameters = [
        ("name", name.as_str()),
        ("displaytext", &name),
        ("zoneid", &fixture.server.zone),
        ("vpcofferingid", &offering),
        ("cidr", "10.96.0.0/16"),
        ("start", start),
    ];
    let started = fixture.start_creation(ResourceKind::Vpc, "createVPC", &name, &parameters).await?;
    let end = fixture.user.wait_for_job(&started.job_id).await?;
    is(&end, "jobstatus", 1)?;
    Ok(text(&end["jobresult"]["vpc"], "id")?.to_owned())
}

/// Creates a tier with the range 10.96.1.0/24, and returns its id.
async fn create_tier(fixture: &Fixture, vpc: &str, more: &[(&str, &str)]) -> Verdict<String> {
    let offering = offering(fixture, "listNetworkOfferings", "networkoffering", TIER_OFFERING).await?;
    let name = fixture.unique_name();
    let parameters = [&tier_parameters(fixture, vpc, &name, &offering, "10.96.1.1"), more].concat();
    let tier = text(&fixture.user.call("createNetwork", &parameters).await?["network"], "id")?.to_owned();
    fixture.record(ResourceKind::Network, &tier, &name, Lifetime::Behaviour);
    Ok(tier)
}

fn tier_parameters<'a>(
    fixture: &'a Fixture,
    vpc: &'a str,
    name: &'a str,
    offering: &'a str,
    gateway: &'a str,
) -> [(&'a str, &'a str); 7] {
    [
        ("name", name),
        ("displaytext", name),
        ("zoneid", &fixture.server.zone),
        ("vpcid", vpc),
        ("networkofferingid", offering),
        ("gateway", gateway),
        ("netmask", "255.255.255.0"),
    ]
}

async fn create_list(fixture: &Fixture, vpc: &str) -> Verdict<String> {
    let parameters = [("vpcid", vpc), ("name", &fixture.unique_name())];
    Ok(text(&fixture.user.run("createNetworkACLList", &parameters).await?["networkacllist"], "id")?
        .to_owned())
}

async fn built_in_list(fixture: &Fixture, vpc: &str, name: &str) -> Verdict<String> {
    let filter = [("vpcid", vpc), ("name", name)];
    let list = fixture.user.list_one("listNetworkACLLists", "networkacllist", &filter).await?;
    lacks(&list, &["vpcid"])?;
    Ok(text(&list, "id")?.to_owned())
}

/// Acquires two addresses for a VPC that was not started. Returns the id of the second, which is no source NAT address.
async fn second_address(fixture: &Fixture, vpc: &str) -> Verdict<String> {
    let first = fixture.user.run("associateIpAddress", &[("vpcid", vpc)]).await?;
    is(&first["ipaddress"], "issourcenat", true)?;
    let second = fixture.user.run("associateIpAddress", &[("vpcid", vpc)]).await?;
    is(&second["ipaddress"], "issourcenat", false)?;
    Ok(text(&second["ipaddress"], "id")?.to_owned())
}

async fn address(fixture: &Fixture, filter: (&str, &str)) -> Verdict<Value> {
    fixture.user.list_one("listPublicIpAddresses", "publicipaddress", &[filter]).await
}

async fn expect_no_address(fixture: &Fixture, vpc: &str) -> Verdict {
    let found = fixture.user.list("listPublicIpAddresses", "publicipaddress", &[("vpcid", vpc)]).await?;
    ensure(found.is_empty(), "no address", shown(&found))
}

fn balancer<'a>(
    name: &'a str,
    address: &'a str,
    tier: &'a str,
    more: (&'a str, &'a str),
) -> [(&'a str, &'a str); 7] {
    [
        ("name", name),
        ("publicipid", address),
        ("networkid", tier),
        ("algorithm", "roundrobin"),
        ("publicport", "80"),
        ("privateport", "8000"),
        more,
    ]
}

async fn started(fixture: &Fixture) -> Verdict {
    let vpc = create_vpc(fixture, "true").await?;
    is(&fixture.user.list_one("listVPCs", "vpc", &[("id", &vpc)]).await?, "state", "Enabled")?;
    let source = address(fixture, ("vpcid", &vpc)).await?;
    is(&source, "issourcenat", true)?;
    lacks(&source, &["associatednetworkid"])?;
    let wanted = "address is used for source nat purposes";
    fixture.user.fails("disassociateIpAddress", &[("id", text(&source, "id")?)], 530, wanted).await.map(drop)
}

async fn not_started(fixture: &Fixture) -> Verdict {
    let vpc = create_vpc(fixture, "false").await?;
    let tier = create_tier(fixture, &vpc, &[]).await?;
    expect_no_address(fixture, &vpc).await?;
    is(&fixture.deploy(&tier, &[], Lifetime::Behaviour).await?, "state", "Running")?;
    is(&address(fixture, ("vpcid", &vpc)).await?, "issourcenat", true)
}

async fn tier_listed(fixture: &Fixture) -> Verdict {
    let vpc = create_vpc(fixture, "false").await?;
    let list = create_list(fixture, &vpc).await?;
    let id = create_tier(fixture, &vpc, &[("aclid", &list)]).await?;
    let tier = fixture.user.list_one("listNetworks", "network", &[("vpcid", &vpc)]).await?;
    let vpc = fixture.user.list_one("listVPCs", "vpc", &[("id", &vpc)]).await?;
    is(&vpc["network"][0], "id", id)?;
    is(&tier, "aclid", list)?;
    is(&tier, "vpcname", text(&vpc, "name")?)?;
    is(&tier, "networkdomain", text(&vpc, "networkdomain")?)?;
    for services in [&tier["service"], &vpc["service"]] {
        let has =
            |name: &str| services.as_array().into_iter().flatten().any(|service| service["name"] == name);
        ensure(
            has("NetworkACL") && !has("Firewall"),
            "the service NetworkACL instead of Firewall",
            services,
        )?;
    }
    Ok(())
}

async fn tier_refused(fixture: &Fixture) -> Verdict {
    let vpc = create_vpc(fixture, "false").await?;
    create_tier(fixture, &vpc, &[]).await?;
    let for_tiers = offering(fixture, "listNetworkOfferings", "networkoffering", TIER_OFFERING).await?;
    let name = fixture.unique_name();
    for (offering, gateway, domain, words) in [
        (&for_tiers, "10.95.0.1", None, "is not within vpc"),
        (&for_tiers, "10.96.1.2", None, "crosses other network cidr"),
        (&for_tiers, "10.96.2.1", Some("other.internal"), "should match network domain of vpc"),
        (&fixture.server.network_offering, "10.96.2.1", None, "can't be used for VPC networks"),
    ] {
        let mut parameters = tier_parameters(fixture, &vpc, &name, offering, gateway).to_vec();
        parameters.extend(domain.map(|domain| ("networkdomain", domain)));
        fixture.user.refused("createNetwork", &parameters, refusal(431, 4350, words)).await?;
    }
    Ok(())
}

async fn deletion_with_tier(fixture: &Fixture) -> Verdict {
    let vpc = create_vpc(fixture, "false").await?;
    create_tier(fixture, &vpc, &[]).await?;
    let tag = [
        ("resourceids", vpc.as_str()),
        ("resourcetype", "Vpc"),
        ("tags[0].key", "k"),
        ("tags[0].value", "v"),
    ];
    fixture.user.run("createTags", &tag).await?;
    is(&fixture.user.list_one("listVPCs", "vpc", &[("id", &vpc)]).await?["tags"][0], "key", "k")?;
    fixture.user.fails("deleteVPC", &[("id", &vpc)], 431, "as its used by 1 networks").await?;
    is(&fixture.user.list_one("listVPCs", "vpc", &[("id", &vpc)]).await?, "tags", Vec::<Value>::new())
}

async fn built_in_lists(fixture: &Fixture) -> Verdict {
    let vpc = create_vpc(fixture, "false").await?;
    for (name, action) in [("default_allow", "Allow"), ("default_deny", "Deny")] {
        let list = built_in_list(fixture, &vpc, name).await?;
        for direction in ["Ingress", "Egress"] {
            let filter = [("aclid", list.as_str()), ("traffictype", direction)];
            let rule = fixture.user.list_one("listNetworkACLs", "networkacl", &filter).await?;
            is(&rule, "action", action)?;
            is(&rule, "protocol", "all")?;
        }
        let wanted = refusal(431, 4350, "Default ACL cannot be modified");
        fixture.user.refused("createNetworkACL", &[("aclid", &list), ("protocol", "tcp")], wanted).await?;
    }
    Ok(())
}

async fn acl_rules(fixture: &Fixture) -> Verdict {
    let list = create_list(fixture, &create_vpc(fixture, "false").await?).await?;
    let ssh = [("aclid", list.as_str()), ("protocol", "tcp"), ("startport", "22"), ("endport", "22")];
    let tenth = [ssh.as_slice(), &[("number", "10")]].concat();
    fixture.user.run("createNetworkACL", &tenth).await?;
    let taken = refusal(431, 4350, "ACL item with number 10 already exists");
    fixture.user.refused("createNetworkACL", &tenth, taken).await?;
    let rule = &fixture.user.run("createNetworkACL", &ssh).await?["networkacl"];
    is(rule, "number", 11)?;
    is(rule, "action", "Allow")?;
    is(rule, "traffictype", "Ingress")?;
    ensure(text(rule, "cidrlist")?.contains("0.0.0.0/0"), "0.0.0.0/0 in `cidrlist`", rule)?;
    let id = ("id", text(rule, "id")?);
    let changed = &fixture.user.run("updateNetworkACLItem", &[id, ("action", "deny")]).await?["networkacl"];
    is(changed, "action", "Deny")?;
    is(changed, "startport", "22")?;
    fixture.user.run("deleteNetworkACL", &[id]).await?;
    is(&fixture.user.list_one("listNetworkACLs", "networkacl", &[("aclid", &list)]).await?, "number", 10)
}

async fn list_in_use(fixture: &Fixture) -> Verdict {
    let vpc = create_vpc(fixture, "false").await?;
    let list = create_list(fixture, &vpc).await?;
    let tier = create_tier(fixture, &vpc, &[("aclid", &list)]).await?;
    fixture
        .user
        .fails("deleteNetworkACLList", &[("id", &list)], 530, "still associated with 1 tier(s)")
        .await?;
    let other = built_in_list(fixture, &vpc, "default_deny").await?;
    fixture.user.run("replaceNetworkACLList", &[("aclid", &other), ("networkid", &tier)]).await?;
    is(
        &fixture.user.list_one("listNetworks", "network", &[("id", &tier)]).await?,
        "aclname",
        "default_deny",
    )?;
    is(&fixture.user.run("deleteNetworkACLList", &[("id", &list)]).await?, "success", true)
}

async fn address_for_tier(fixture: &Fixture) -> Verdict {
    let vpc = create_vpc(fixture, "false").await?;
    let tier = create_tier(fixture, &vpc, &[]).await?;
    fixture.user.fails("associateIpAddress", &[("networkid", &tier)], 431, "Specify vpcId").await?;
    expect_no_address(fixture, &vpc).await
}

async fn address_joins_tier(fixture: &Fixture) -> Verdict {
    let vpc = create_vpc(fixture, "false").await?;
    let tier = create_tier(fixture, &vpc, &[]).await?;
    let id = second_address(fixture, &vpc).await?;
    let machine = fixture.deploy_stopped(&tier, Lifetime::Behaviour).await?;
    let mut forward = vec![
        ("ipaddressid", id.as_str()),
        ("protocol", "tcp"),
        ("publicport", "2222"),
        ("privateport", "22"),
        ("virtualmachineid", text(&machine, "id")?),
    ];
    let wanted = refusal(431, 4350, "no networkId is passed in");
    fixture.user.refused("createPortForwardingRule", &forward, wanted).await?;
    forward.push(("networkid", &tier));
    let rule = &fixture.user.run("createPortForwardingRule", &forward).await?["portforwardingrule"];
    is(&address(fixture, ("id", &id)).await?, "associatednetworkid", tier.as_str())?;
    fixture.user.run("deletePortForwardingRule", &[("id", text(rule, "id")?)]).await?;
    let left = address(fixture, ("id", &id)).await?;
    lacks(&left, &["associatednetworkid"])?;
    is(&left, "vpcid", vpc)
}

async fn tier_deleted(fixture: &Fixture) -> Verdict {
    let vpc = create_vpc(fixture, "false").await?;
    let tier = create_tier(fixture, &vpc, &[]).await?;
    let (id, name) = (second_address(fixture, &vpc).await?, fixture.unique_name());
    fixture
        .user
        .run("createLoadBalancerRule", &balancer(&name, &id, &tier, ("cidrlist", "192.0.2.0/24")))
        .await?;
    let filter = [("publicipid", id.as_str())];
    is(
        &fixture.user.list_one("listLoadBalancerRules", "loadbalancerrule", &filter).await?,
        "cidrlist",
        "192.0.2.0/24",
    )?;
    fixture.user.run("deleteNetwork", &[("id", &tier)]).await?;
    let rules = fixture.user.list("listLoadBalancerRules", "loadbalancerrule", &filter).await?;
    ensure(rules.is_empty(), "no rule", shown(&rules))?;
    let kept = address(fixture, ("id", &id)).await?;
    lacks(&kept, &["associatednetworkid"])?;
    is(&kept, "vpcid", vpc)
}

async fn no_firewall(fixture: &Fixture) -> Verdict {
    let vpc = create_vpc(fixture, "false").await?;
    let tier = create_tier(fixture, &vpc, &[]).await?;
    let wanted = refusal(431, 4350, "only for non VPC networks");
    fixture
        .user
        .refused("createEgressFirewallRule", &[("networkid", &tier), ("protocol", "all")], wanted)
        .await?;
    let (id, name) = (second_address(fixture, &vpc).await?, fixture.unique_name());
    let opening = balancer(&name, &id, &tier, ("openfirewall", "true"));
    let answer = fixture.user.send("createLoadBalancerRule", &opening).await?;
    let refused = answer.status == 431 && answer.body.contains("when IP address belongs to VPC");
    ensure(refused, "431, because the address belongs to a VPC", answer.summary())
}
