//! Security groups, their rules and their members.

use serde_json::{Value, json};

use super::definition::Source::SourceCode;
use super::definition::behaviours;
use super::shared_networks::{INTERNAL, SharedNetwork};
use crate::answer::refusal;
use crate::cleanup::ResourceKind;
use crate::finding::{Verdict, ensure, is, lacks, shown, skipped, text};
use crate::fixture::{Fixture, Lifetime};

behaviours! { "security-groups":
    unique_name "A security group's name is unique in the account, in any case, and the group default cannot be deleted",
        SourceCode("SecurityGroupManagerImpl, createSecurityGroup"), ["createSecurityGroup"];
    new_rules_only "An authorization returns only the new rules, and fails if there are none",
        SourceCode("SecurityGroupManagerImpl, authorizeSecurityGroupRule"), ["authorizeSecurityGroupIngress"];
    invalid_rules "The job checks the ports, ranges, ICMP type and groups of a rule",
        SourceCode("SecurityGroupManagerImpl, authorizeSecurityGroupRule"), ["authorizeSecurityGroupIngress"];
    rule_blocks_deletion "A security group cannot be deleted while its own rule names it",
        SourceCode("SecurityGroupManagerImpl, deleteSecurityGroup"), ["revokeSecurityGroupIngress"];
    long_tags "A tag's value is cut at 255 characters without an error, and the tag is deleted with its security group",
        SourceCode("GenericDaoBase, prepareAttribute"), ["createSecurityGroup", "createTags"];
    default_group "A virtual machine without a security group gets the group default, at its deployment and at its start",
        SourceCode("UserVmManagerImpl, startVirtualMachine"), ["deployVirtualMachine", "listSecurityGroups"];
    members_change_while_stopped "The security groups of a virtual machine survive a restore, and change only while it is stopped",
        SourceCode("UserVmManagerImpl, updateSecurityGroup"), ["createSecurityGroup", "restoreVirtualMachine"];
    member_blocks_deletion "A security group cannot be deleted while it has a member, even a destroyed one",
        SourceCode("SecurityGroupManagerImpl, deleteSecurityGroup"), ["createSecurityGroup", "destroyVirtualMachine"];
    zone_without_isolated_networks "A zone with security groups has neither isolated networks nor public addresses",
        SourceCode("NetworkOrchestrator, createGuestNetwork"), ["createNetwork", "associateIpAddress"];
}

const AUTHORIZE: &str = "authorizeSecurityGroupIngress";

/// Creates a group for the current behaviour. Returns its id and its name.
async fn create(fixture: &Fixture) -> Verdict<(String, String)> {
    let name = fixture.unique_name();
    let reply = fixture.user.call("createSecurityGroup", &[("name", &name)]).await?;
    let id = text(&reply["securitygroup"], "id")?.to_owned();
    fixture.record(ResourceKind::SecurityGroup, &id, &name, Lifetime::Behaviour);
    Ok((id, name))
}

async fn read(fixture: &Fixture, id: &str) -> Verdict<Value> {
    fixture.user.list_one("listSecurityGroups", "securitygroup", &[("id", id)]).await
}

/// Passes if a virtual machine is in exactly these groups.
async fn is_in(fixture: &Fixture, machine: &str, names: &[&str]) -> Verdict {
    let machine = fixture.user.list_one("listVirtualMachines", "virtualmachine", &[("id", machine)]).await?;
    let groups = machine["securitygroup"].as_array().into_iter().flatten();
    let found: Value = groups.map(|group| group["name"].clone()).collect();
    ensure(found == json!(names), format!("the groups {names:?}"), found)
}

async fn unique_name(fixture: &Fixture) -> Verdict {
    let (id, name) = create(fixture).await?;
    let group = read(fixture, &id).await?;
    is(&group, "ingressrule", json!([]))?;
    is(&group, "virtualmachinecount", 0)?;
    let taken = refusal(431, 4350, "already exists");
    fixture.user.refused("createSecurityGroup", &[("name", &name.to_uppercase())], taken).await?;
    let reserved = refusal(431, 4350, "The network group default is reserved");
    fixture.user.refused("deleteSecurityGroup", &[("name", "default")], reserved).await.map(drop)
}

async fn new_rules_only(fixture: &Fixture) -> Verdict {
    let (id, _) = create(fixture).await?;
    let ssh = |ranges| {
        let traffic = [("protocol", "TCP"), ("startport", "22"), ("endport", "22")];
        [&traffic[..], &[("securitygroupid", id.as_str()), ("cidrlist", ranges)]].concat()
    };
    fixture.user.run(AUTHORIZE, &ssh("192.0.2.0/24")).await?;
    fixture
        .user
        .fails(AUTHORIZE, &ssh("192.0.2.0/24"), 530, "Failed to authorize security group ingress")
        .await?;
    let group = &fixture.user.run(AUTHORIZE, &ssh("192.0.2.0/24,198.51.100.7/24")).await?["securitygroup"];
    let rule = &group["ingressrule"][0]["ruleid"];
    let added = json!([{"ruleid": rule, "protocol": "tcp", "startport": 22, "endport": 22, "cidr": "198.51.100.7/24"}]);
    is(group, "ingressrule", added)?;
    lacks(group, &["virtualmachinecount"])?;
    let rules = &read(fixture, &id).await?["ingressrule"];
    ensure(rules.as_array().map(Vec::len) == Some(2), "two rules", rules)
}

async fn invalid_rules(fixture: &Fixture) -> Verdict {
    let (id, _) = create(fixture).await?;
    let (range, absent) = (("cidrlist", "192.0.2.0/24"), fixture.unique_name());
    let account = ("usersecuritygrouplist[0].account", fixture.server.account.as_str());
    for (rule, code, why) in [
        (vec![("protocol", "tcp"), range], 431, "Invalid port range specified"),
        (vec![("protocol", "all"), ("startport", "22"), range], 431, "Cannot specify startPort or endPort"),
        (vec![("protocol", "icmp"), range], 530, "Invalid ICMP type/code specified"),
        (vec![("protocol", "all"), ("cidrlist", "192.0.2.1")], 431, "Invalid cidr 192.0.2.1"),
        (vec![("protocol", "all")], 431, "At least one cidr or at least one security group"),
        (vec![account, ("usersecuritygrouplist[0].group", &absent)], 431, "Nonexistent group"),
    ] {
        fixture.user.fails(AUTHORIZE, &[&rule[..], &[("securitygroupid", &id)]].concat(), code, why).await?;
    }
    Ok(())
}

async fn rule_blocks_deletion(fixture: &Fixture) -> Verdict {
    let ((id, name), account) = (create(fixture).await?, fixture.server.account.as_str());
    let itself = [("usersecuritygrouplist[0].account", account), ("usersecuritygrouplist[0].group", &name)];
    fixture.user.run(AUTHORIZE, &[&itself[..], &[("securitygroupid", &id)]].concat()).await?;
    let rules = &read(fixture, &id).await?["ingressrule"];
    let rule = text(&rules[0], "ruleid")?;
    let expected = json!([{"ruleid": rule, "protocol": "all", "startport": 0, "endport": 0, "tags": [],
        "securitygroupname": name, "account": account}]);
    ensure(*rules == expected, &expected, rules)?;
    let named = refusal(536, 9999, "there are security rules that allow this group");
    fixture.user.refused("deleteSecurityGroup", &[("id", &id)], named).await?;
    fixture.user.run("revokeSecurityGroupIngress", &[("id", rule)]).await?;
    is(&fixture.user.call("deleteSecurityGroup", &[("id", &id)]).await?, "success", true)
}

async fn long_tags(fixture: &Fixture) -> Verdict {
    let ((id, key), long) = (create(fixture).await?, "v".repeat(300));
    let tag = [("tags[0].key", key.as_str()), ("tags[0].value", &long)];
    fixture
        .user
        .run("createTags", &[tag, [("resourcetype", "SecurityGroup"), ("resourceids", &id)]].concat())
        .await?;
    is(&read(fixture, &id).await?["tags"][0], "value", &long[..255])?;
    fixture.user.call("deleteSecurityGroup", &[("id", &id)]).await?;
    let left = fixture.user.list("listTags", "tag", &[("key", &key)]).await?;
    ensure(left.is_empty(), "no tags", shown(&left))
}

async fn default_group(fixture: &Fixture) -> Verdict {
    let machine = SharedNetwork::find(fixture, true).await?.deploy(fixture, &[]).await?;
    let id = text(&machine, "id")?;
    is_in(fixture, id, &["default"]).await?;
    fixture.user.call("updateVirtualMachine", &[("id", id), ("securitygroupids", "")]).await?;
    is_in(fixture, id, &[]).await?;
    fixture.user.run("startVirtualMachine", &[("id", id)]).await?;
    is_in(fixture, id, &["default"]).await
}

async fn members_change_while_stopped(fixture: &Fixture) -> Verdict {
    fixture.require_normal_user()?;
    let network = SharedNetwork::find(fixture, true).await?;
    let (first, second) = (create(fixture).await?, create(fixture).await?);
    let machine = network.deploy(fixture, &[("securitygroupids", &first.0)]).await?;
    let id = text(&machine, "id")?;
    fixture.user.run("startVirtualMachine", &[("id", id)]).await?;
    let change = [("id", id), ("securitygroupids", &second.0)];
    fixture.user.refused("updateVirtualMachine", &change, INTERNAL).await?;
    fixture.user.run("stopVirtualMachine", &[("id", id), ("forced", "true")]).await?;
    let restored = fixture.user.run("restoreVirtualMachine", &[("virtualmachineid", id)]).await?;
    is(&restored["virtualmachine"], "ipaddress", machine["ipaddress"].clone())?;
    is_in(fixture, id, &[&first.1]).await?;
    fixture.user.call("updateVirtualMachine", &change).await?;
    is_in(fixture, id, &[&second.1]).await?;
    is(&read(fixture, &second.0).await?, "virtualmachineids", json!([id]))
}

async fn member_blocks_deletion(fixture: &Fixture) -> Verdict {
    let network = SharedNetwork::find(fixture, true).await?;
    let (group, _) = create(fixture).await?;
    let machine = network.deploy(fixture, &[("securitygroupids", &group)]).await?;
    fixture.user.run("destroyVirtualMachine", &[("id", text(&machine, "id")?)]).await?;
    let in_use = refusal(536, 9999, "in use by virtual machines");
    fixture.user.refused("deleteSecurityGroup", &[("id", &group)], in_use).await.map(drop)
}

async fn zone_without_isolated_networks(fixture: &Fixture) -> Verdict {
    let zones = fixture.user.list("listZones", "zone", &[("networktype", "Advanced")]).await?;
    let zone = zones.iter().find(|zone| zone["securitygroupsenabled"] == true);
    let zone = ("zoneid", text(zone.ok_or_else(|| skipped("there is no zone with security groups"))?, "id")?);
    let name = fixture.unique_name();
    let network = [zone, ("name", &name), ("networkofferingid", &fixture.server.network_offering)];
    let only_shared = refusal(431, 4350, "Only shared or L2 guest network can be created");
    fixture.user.refused("createNetwork", &network, only_shared).await?;
    let no_network = refusal(431, 4350, "doesn't have virtual networks in zone");
    fixture.user.refused("associateIpAddress", &[zone], no_network).await.map(drop)
}
