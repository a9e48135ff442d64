//! Security groups, their rules and their members.

use devcloud::Networking;
use serde_json::{Value, json};

use crate::kit::{self, Caller, borrowed, text};
use crate::shared_networks::{machine, world};

async fn group(user: &Caller, name: &str) -> String {
    text(&user.call("createSecurityGroup", &[("name", name)]).await["securitygroup"]["id"])
}

async fn groups_of(user: &Caller, id: &str) -> Value {
    let machine = machine(user, id).await;
    machine["securitygroup"].as_array().expect("groups").iter().map(|group| group["name"].clone()).collect()
}

#[tokio::test(start_paused = true)]
async fn a_zone_with_groups_chooses_the_network_and_the_default_group() {
    let (world, network) = world(Networking::SecurityGroups, true).await;
    let user = world.user();
    let mut wanted = user.machine(&network, "m").await;
    wanted.retain(|(name, _)| name != "networkids");
    let id = text(&user.run("deployVirtualMachine", &borrowed(&wanted, &[])).await.0["id"]);
    assert_eq!(machine(&user, &id).await["nic"][0]["networkid"], network);
    assert_eq!(groups_of(&user, &id).await, json!(["default"]));
    assert_eq!(user.refused("deleteSecurityGroup", &[("name", "default")]).await.0, 431);
    let free = world.admin().call("listPublicIpAddresses", &[("allocatedonly", "false")]).await;
    assert_eq!(free, json!({}));
}

#[tokio::test(start_paused = true)]
async fn a_network_without_groups_ignores_their_names_and_refuses_their_ids() {
    let (world, network) = world(Networking::Advanced, false).await;
    let user = world.user();
    let web = group(&user, "web").await;
    let id = user.deploy(&network, "a", &[("securitygroupnames", "web")]).await;
    user.call("updateVirtualMachine", &[("id", &id), ("securitygroupids", &web)]).await;
    assert_eq!(groups_of(&user, &id).await, json!([]));
    let wanted = user.machine(&network, "b").await;
    let by_id = borrowed(&wanted, &[("securitygroupids", &web)]);
    assert_eq!(user.refused("deployVirtualMachine", &by_id).await.0, 431);
}

#[tokio::test(start_paused = true)]
async fn members_change_while_stopped_and_block_the_deletion_until_expunged() {
    let (world, network) = world(Networking::Advanced, true).await;
    let (user, other) = (world.user(), world.caller("other"));
    let (web, data) = (group(&user, "web").await, group(&user, "data").await);
    let theirs = other.machine(&network, "theirs").await;
    let with_web = [("securitygroupids", web.as_str())];
    assert_eq!(other.refused("deployVirtualMachine", &borrowed(&theirs, &with_web)).await.0, 531);
    let id = user.deploy(&network, "m", &with_web).await;
    let address = machine(&user, &id).await["ipaddress"].clone();
    user.run("restoreVirtualMachine", &[("virtualmachineid", &id)]).await;
    assert_eq!(machine(&user, &id).await["ipaddress"], address);
    assert_eq!(groups_of(&user, &id).await, json!(["web"]));
    let change = [("id", id.as_str()), ("securitygroupids", &data)];
    assert_eq!(user.refused("updateVirtualMachine", &change).await.0, 530);
    user.run("stopVirtualMachine", &[("id", &id)]).await;
    user.call("updateVirtualMachine", &change).await;
    let found = user.only("listSecurityGroups", "securitygroup", &[("virtualmachineid", &id)]).await;
    assert_eq!((&found["name"], &found["virtualmachineids"]), (&json!("data"), &json!([id])));
    user.call("deleteSecurityGroup", &[("id", &web)]).await;
    user.run("destroyVirtualMachine", &[("id", &id)]).await;
    assert_eq!(user.refused("deleteSecurityGroup", &[("id", &data)]).await.0, 536);
    user.run("expungeVirtualMachine", &[("id", &id)]).await;
    user.call("deleteSecurityGroup", &[("id", &data)]).await;
}

#[tokio::test(start_paused = true)]
async fn only_new_rules_are_added_and_invalid_ones_fail_the_job() {
    let user = kit::world().await.user();
    let web = group(&user, "web").await;
    assert_eq!(user.refused("createSecurityGroup", &[("name", "web")]).await.0, 431);
    let rule = |protocol, ports: (&'static str, &'static str), ranges| {
        let traffic = [("protocol", protocol), ("startport", ports.0), ("endport", ports.1)];
        [&traffic[..], &[("securitygroupid", web.as_str()), ("cidrlist", ranges)]].concat()
    };
    const AUTHORIZE: &str = "authorizeSecurityGroupIngress";
    user.run(AUTHORIZE, &rule("tcp", ("22", "22"), "192.0.2.0/24")).await;
    let (_, added) = user.run(AUTHORIZE, &rule("tcp", ("22", "22"), "192.0.2.0/24,2001:db8::/32")).await;
    let [added] = &added["securitygroup"]["ingressrule"].as_array().expect("rules")[..] else {
        panic!("{added}")
    };
    assert_eq!(added["cidr"], "2001:db8::/32");
    for (wrong, code) in [
        (rule("tcp", ("22", "22"), "192.0.2.0/24"), 530),
        (rule("icmp", ("", ""), "192.0.2.0/24"), 530),
        (rule("tcp", ("23", "22"), "192.0.2.0/24"), 431),
        (rule("all", ("22", "22"), "192.0.2.0/24"), 431),
        (rule("tcp", ("22", "22"), "192.0.2.1"), 431),
    ] {
        assert_eq!(user.fails(AUTHORIZE, &wrong).await.0, code, "{wrong:?}");
    }
    let added = text(&added["ruleid"]);
    assert_eq!(user.fails("revokeSecurityGroupEgress", &[("id", &added)]).await.0, 431);
    user.run("revokeSecurityGroupIngress", &[("id", &added)]).await;
    let left = user.only("listSecurityGroups", "securitygroup", &[("id", &web)]).await;
    assert_eq!(left["ingressrule"].as_array().map(Vec::len), Some(1));
}

#[tokio::test(start_paused = true)]
async fn a_project_s_group_is_named_with_the_project_s_account() {
    let user = kit::world().await.user();
    let project = user.run("createProject", &[("name", "p")]).await.1["project"].clone();
    let (account, project) = (text(&project["projectaccountname"]), text(&project["id"]));
    let made = user.call("createSecurityGroup", &[("name", "g"), ("projectid", &project)]).await;
    let id = text(&made["securitygroup"]["id"]);
    let itself = |account| {
        let peer = [("usersecuritygrouplist[0].group", "g"), ("usersecuritygrouplist[0].account", account)];
        [&peer[..], &[("securitygroupid", id.as_str())]].concat()
    };
    assert_eq!(user.fails("authorizeSecurityGroupIngress", &itself("mesostack")).await.0, 431);
    let (_, added) = user.run("authorizeSecurityGroupIngress", &itself(&account)).await;
    assert_eq!(user.refused("deleteSecurityGroup", &[("id", &id)]).await.0, 536);
    let rule = text(&added["securitygroup"]["ingressrule"][0]["ruleid"]);
    user.run("revokeSecurityGroupIngress", &[("id", &rule)]).await;
    user.call("deleteSecurityGroup", &[("id", &id)]).await;
    let left = user.only("listSecurityGroups", "securitygroup", &[("projectid", &project)]).await;
    assert_eq!(left["name"], "default");
}

#[tokio::test(start_paused = true)]
async fn a_group_s_tags_are_cut_at_255_characters_and_deleted_with_it() {
    let user = kit::world().await.user();
    let (id, long) = (group(&user, "record").await, "v".repeat(300));
    let tag = [("tags[0].key", "k"), ("tags[0].value", long.as_str())];
    user.run("createTags", &[&tag[..], &[("resourcetype", "SecurityGroup"), ("resourceids", &id)]].concat())
        .await;
    let found =
        user.only("listSecurityGroups", "securitygroup", &[tag[0], ("tags[0].value", &long[..255])]).await;
    assert_eq!(found["name"], "record");
    user.call("deleteSecurityGroup", &[("id", &id)]).await;
    assert_eq!(user.call("listTags", &[]).await, json!({}));
}
