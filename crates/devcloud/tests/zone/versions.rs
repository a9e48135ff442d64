//! Behaviour of the emulated CloudStack versions.

use devcloud::simulator::{Capacity, Latencies};
use devcloud::{CloudStackVersion, ZoneConfig};
use serde_json::json;

use crate::kit::{self, World};

/// Creates a zone of this version, in which users may not expunge machines.
async fn zone_of(cloudstack: CloudStackVersion) -> World {
    let config = ZoneConfig { cloudstack, users_may_expunge: false, ..ZoneConfig::simulated_time() };
    kit::world_with(config, Latencies::default(), Capacity::default()).await
}

#[tokio::test(start_paused = true)]
async fn a_zone_reports_its_configured_version() {
    for (version, release) in [
        (CloudStackVersion::V4_18, "4.18.2.0"),
        (CloudStackVersion::V4_20, "4.20.0.0"),
        (CloudStackVersion::V4_22, "4.22.0.0"),
    ] {
        let world = zone_of(version).await;
        let reply = world.user().call("listCapabilities", &[]).await;
        assert_eq!(reply["capability"]["cloudstackversion"], json!(release));
        let host = world.admin().call("listHosts", &[]).await["host"][0].clone();
        assert_eq!(host["version"], json!(release));
    }
}

#[tokio::test(start_paused = true)]
async fn a_refused_expunge_has_the_text_of_the_version() {
    let older = "Parameter expunge can be passed by Admin only. Or when the allow.user.expunge.recover.vm key is set.";
    let newer = "Account does not have permission for expunging.";
    for (version, words) in [
        (CloudStackVersion::V4_18, older),
        (CloudStackVersion::V4_20, newer),
        (CloudStackVersion::V4_22, newer),
    ] {
        let world = zone_of(version).await;
        let user = world.user();
        let network = user.network("n").await;
        let machine = user.deploy(&network, "m", &[("startvm", "false")]).await;
        let refused = user.fails("destroyVirtualMachine", &[("id", &machine), ("expunge", "true")]).await;
        assert_eq!(refused, (530, words.to_owned()), "{version}");
        let still = user.only("listVirtualMachines", "virtualmachine", &[]).await;
        assert_eq!(still["state"], json!("Stopped"), "a refused expunge destroys nothing");
    }
}

#[tokio::test(start_paused = true)]
async fn older_versions_ignore_the_name_filter_of_networks() {
    for (version, found) in [(CloudStackVersion::V4_20, 2), (CloudStackVersion::V4_22, 1)] {
        let user = zone_of(version).await.user();
        user.network("one").await;
        user.network("other").await;
        let networks = user.call("listNetworks", &[("name", "one")]).await;
        assert_eq!(networks["count"], json!(found), "{version}");
    }
}

#[tokio::test(start_paused = true)]
async fn host_names_can_be_unique_in_an_account_since_4_22() {
    const SCOPE: (&str, &str) = ("name", "vm.distinct.hostname.scope");
    let older = zone_of(CloudStackVersion::V4_20).await.admin();
    assert_eq!(older.call("listConfigurations", &[SCOPE]).await, json!({}));
    assert_eq!(older.refused("updateConfiguration", &[SCOPE, ("value", "account")]).await.0, 431);

    let world = zone_of(CloudStackVersion::V4_22).await;
    let (user, admin) = (world.user(), world.admin());
    let (one, other) = (user.network("one").await, user.network("other").await);
    let not_started = [("startvm", "false")];
    user.deploy(&one, "m", &not_started).await;
    user.deploy(&other, "m", &not_started).await;
    assert_eq!(admin.refused("updateConfiguration", &[SCOPE, ("value", "everywhere")]).await.0, 431);
    admin.call("updateConfiguration", &[SCOPE, ("value", "account")]).await;
    user.deploy(&one, "n", &not_started).await;
    let again = user.machine(&other, "n").await;
    let (code, _, why) = user.refused("deployVirtualMachine", &kit::borrowed(&again, &not_started)).await;
    assert_eq!(code, 431);
    assert!(why.contains("already exists in the network domain") && why.ends_with("network=one"), "{why}");
    // Machines of other accounts do not count, unless the scope is wider than the account.
    let other_account = admin.account("other", &[]).await;
    let theirs = other_account.network("one").await;
    other_account.deploy(&theirs, "n", &not_started).await;
}

#[tokio::test(start_paused = true)]
async fn a_tag_is_cut_at_255_characters() {
    let user = kit::world().await.user();
    let (network, value) = (user.network("n").await, "ä".repeat(256));
    let resource = [("resourceids", network.as_str()), ("resourcetype", "Network")];
    user.run("createTags", &[resource, [("tags[0].key", "k"), ("tags[0].value", &value)]].concat()).await;
    assert_eq!(user.only("listTags", "tag", &[]).await["value"], json!("ä".repeat(255)));
}

#[tokio::test(start_paused = true)]
async fn domain_admins_may_expunge_like_root_admins() {
    let world = zone_of(CloudStackVersion::default()).await;
    let admin = world.admin();
    let domain = admin.call("createDomain", &[("name", "d")]).await["domain"]["id"].clone();
    let domain = kit::text(&domain);
    let chief = admin.account("chief", &[("accounttype", "2"), ("domainid", &domain)]).await;
    let network = chief.network("n").await;
    let machine = chief.deploy(&network, "m", &[("startvm", "false")]).await;
    chief.run("destroyVirtualMachine", &[("id", &machine), ("expunge", "true")]).await;
    assert_eq!(chief.call("listVirtualMachines", &[]).await, json!({}));
}
