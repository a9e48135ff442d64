//! The cloud's side of a cluster's life in each kind of network: on devcloud, and with `make test-cloud` on any CloudStack.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use cloudstack::{Client, Credentials, Effect, Id, JobLength, resource::*};
use devcloud::ZoneConfig;
use mesostack_cluster::{Entrance, Observed, OperatorKey, RequestedChanges, networks::shared};
use remote::Identity;
use tokio::time::{Instant, sleep, timeout};

use crate::{
    account::{ALLOW, Account, Place},
    shared_network::Filtering,
    test_cluster::{TestCluster, stock_settings},
};

/// The times after which the runs of a series are killed, in seconds.
const KILLS: [f32; 4] = [0.7, 1.5, 3.0, 6.0];
/// The time between a kill and the next run. The lease of a killed run lasts longer.
const RESTART: Duration = Duration::from_secs(10);

/// Kills a run several times, and then lets it end.
async fn with_kills<T>(run: impl AsyncFn() -> T) -> T {
    for seconds in KILLS {
        if let Ok(ended) = timeout(Duration::from_secs_f32(seconds), Box::pin(run())).await {
            return ended;
        }
        sleep(RESTART).await;
    }
    Box::pin(run()).await
}

/// Lists the sources that reach a public port of the cluster, as the cloud's own rules say.
async fn sources(account: &Account, observed: &Observed, place: Place, port: u16) -> Vec<String> {
    let client = &account.client;
    let address = &observed.public_address().expect("an address").id;
    let lists: Vec<_> = if !place.is_tier() {
        let rules = client.list(&ListFirewallRules::new().ip_address_id(address)).await.expect("rules");
        rules
            .into_iter()
            .filter(|rule| (rule.start_port..=rule.end_port).contains(&Some(port)))
            .map(|rule| rule.cidr_list)
            .collect()
    } else if [5050, 443].contains(&port) {
        let rules = client.list(&ListLoadBalancerRules::new().public_ip_id(address)).await.expect("rules");
        rules.into_iter().filter(|rule| rule.public_port == port).map(|rule| rule.cidr_list).collect()
    } else if place.is_existing() {
        let rules = client.list(&ListPortForwardingRules::new().ip_address_id(address)).await.expect("rules");
        rules.into_iter().filter(|rule| rule.public_port == port).map(|rule| rule.cidr_list).collect()
    } else {
        let list = observed
            .network
            .as_ref()
            .and_then(|network| network.tier.clone()?.acl_list)
            .expect("an ACL list");
        let rules = client.list(&ListNetworkAcls::new().acl_id(list)).await.expect("rules");
        rules.into_iter().map(|rule| rule.cidr_list).collect()
    };
    let mut sources = lists.iter().flat_map(|list| list.iter().cloned()).collect::<Vec<_>>();
    sources.sort();
    sources
}

/// Asserts that the record has the sources that the nodes admit. If the network has security groups, asserts that each machine is
/// in one group, with the same rules.
async fn assert_guarded_in_shared_network(account: &Account, observed: &Observed, operators: &[&str]) {
    let of_operators = [22, 5050, 8080]
        .into_iter()
        .flat_map(|port| operators.iter().map(move |source| format!("{port}-{source}")));
    let wanted =
        of_operators.chain([80, 443].map(|port| format!("{port}-203.0.113.0/24"))).collect::<BTreeSet<_>>();
    let tags = observed.record().texts().keys();
    assert_eq!(
        tags.filter_map(|key| key.strip_prefix("mesostack.allow."))
            .map(str::to_owned)
            .collect::<BTreeSet<_>>(),
        wanted
    );
    let groups = account.client.list(&ListSecurityGroups::new()).await.expect("groups");
    assert!(groups.iter().all(|group| group.tags.is_empty() || group.ingress_rules.is_empty()));
    let group = groups.iter().find(|group| group.name.ends_with("-nodes"));
    assert_eq!(group.is_some(), account.shared_network.as_ref().is_some_and(shared::has_security_groups));
    let Some(group) = group else { return };
    let rules = group
        .ingress_rules
        .iter()
        .filter_map(|rule| Some(format!("{}-{}", rule.start_port?, rule.cidr.as_ref()?)));
    assert_eq!(rules.collect::<BTreeSet<_>>(), wanted);
    assert_eq!(group.ingress_rules.len(), wanted.len() + 1, "and the rule for WireGuard");
    let machines = account.client.list(&ListVirtualMachines::new()).await.expect("machines");
    for machine in machines.iter().filter(|machine| machine.state.as_str() == "Running") {
        assert_eq!(
            Vec::from_iter(machine.security_groups.iter().map(|one| &one.id)),
            [&group.id],
            "{}",
            machine.name
        );
    }
}

async fn assert_guarded(account: &Account, observed: &Observed, place: Place, operators: &[&str]) {
    if place == Place::Shared {
        return assert_guarded_in_shared_network(account, observed, operators).await;
    }
    for port in [1222, 2222, 5050] {
        assert_eq!(sources(account, observed, place, port).await, operators, "port {port}");
    }
    assert_eq!(sources(account, observed, place, 443).await, ["203.0.113.0/24"]);
}

async fn root_disk(client: &Client, machine: &Id) -> Id {
    let wanted = [("virtualmachineid", machine.as_str()), ("type", "ROOT")];
    let found = client.raw("listVolumes", Effect::Read, &wanted).await.expect("a list");
    Id::from(found["volume"][0]["id"].as_str().expect("a root disk"))
}

/// Takes a cluster through its life in a place. Calls `passed` after each stage.
async fn live(account: &Account, place: Place, mut passed: impl FnMut(&str)) {
    let file = |agents| account.file(place, agents);
    let nothing = RequestedChanges::default;
    let id = |observed: &Observed, name: &str| observed.machine(name).expect(name).reference.id.clone();
    account.prepare(place).await;
    let before = account.resources().await;
    passed("the user's own resources");

    let observed = with_kills(async || account.apply(&file(2), nothing()).await).await;
    assert_guarded(account, &observed, place, &["192.0.2.0/24", "198.18.0.1/32"]).await;
    passed("first apply, killed four times");
    account.apply(&file(4), nothing()).await;
    passed("growth");
    account.apply(&file(2), RequestedChanges { prune: true, ..nothing() }).await;
    passed("shrinking, with --prune");

    let file = file(2).replace(ALLOW, "allow = ['192.0.2.0/25']");
    let observed = account.apply(&file, nothing()).await;
    assert_guarded(account, &observed, place, &["192.0.2.0/25"]).await;
    passed("another access.allow");

    let may_expunge =
        account.client.call(&ListCapabilities::new()).await.expect("a reply").allow_user_expunge_recover_vm;
    let lose = DestroyVirtualMachine::new(id(&observed, "mesos-agent-2")).expunge(may_expunge);
    match account.client.run(&lose, JobLength::Long, Instant::now() + Duration::from_secs(900)).await {
        // The result for an expunged machine has no machine in it.
        Ok(_) | Err(cloudstack::Error::Decode { .. }) => {}
        Err(error) => panic!("{error}"),
    }
    let observed = account.apply(&file, nothing()).await;
    passed("a lost machine");
    let old_disk = root_disk(&account.client, &id(&observed, "mesos-agent-1")).await;
    let replace = ["agent-1".parse().expect("a name")].into();
    let observed = account.apply(&file, RequestedChanges { replace, ..nothing() }).await;
    assert_ne!(root_disk(&account.client, &id(&observed, "mesos-agent-1")).await, old_disk);
    assert_guarded(account, &observed, place, &["192.0.2.0/25"]).await;
    passed("a replaced or reinstalled machine");

    let addresses = Entrance::of_clients(&observed);
    let old_disk = root_disk(&account.client, &id(&observed, "mesos-master-2")).await;
    let replace = ["master-2".parse().expect("a name")].into();
    let observed = account.apply(&file, RequestedChanges { replace, ..nothing() }).await;
    assert_ne!(root_disk(&account.client, &id(&observed, "mesos-master-2")).await, old_disk);
    assert_eq!(Entrance::of_clients(&observed), addresses);
    passed("a replaced master, with the same address for clients");

    let network = observed.network.as_ref().expect("a network");
    let groups = account.client.list(&ListSecurityGroups::new().keyword("-record")).await.expect("groups");
    let holder = groups.first().map_or(&network.reference.id, |group| &group.id);
    let kind = if place == Place::Shared { SECURITY_GROUP_RESOURCE_TYPE } else { "Network" };
    account.run(DeleteTags::new(vec![holder.clone()], kind)).await;
    for (plan, ..) in [account.plan(&file, nothing()).await, account.plan_destruction(&file).await] {
        let obstacles = plan.obstacles();
        let advice = obstacles.iter().filter_map(|obstacle| obstacle.help.as_deref()).collect::<String>();
        assert!(plan.is_empty() && advice.contains("`mesostack repair-tags`"), "{plan}");
    }
    account.recover_tags(&file).await;
    let listed = account.client.list(&ListTags::new().resource_id(holder)).await.expect("tags");
    assert_eq!(
        listed.into_iter().map(|tag| (tag.key, tag.value)).collect::<BTreeMap<_, _>>(),
        *network.record.texts()
    );
    passed("deleted tags of the network");

    let agent = id(&observed, "mesos-agent-2");
    // The times of a machine and of its first disk count as equal for some seconds.
    sleep(Duration::from_secs(6)).await;
    account.run(RestoreVirtualMachine::new(&agent)).await;
    let (plan, ..) = account.plan(&file, nothing()).await;
    assert!(plan.to_string().contains("node mesos-agent-2: set up, since its root disk is newer"), "{plan}");
    assert_eq!(id(&account.apply(&file, nothing()).await, "mesos-agent-2"), agent);
    passed("a machine that somebody else has reinstalled");

    with_kills(async || account.destroy(&file).await).await;
    let after = account.resources().await;
    assert_eq!(
        before.iter().filter(|one| !after.contains(one)).collect::<Vec<_>>(),
        [] as [&String; 0],
        "changed or removed"
    );
    // The cluster's own network stays until the cloud has expunged the destroyed machines.
    let is_left = after.iter().any(|one| one.contains("office-destroyed"));
    // A machine that somebody else has destroyed stays in its security group until then.
    let may_stay = |one: &str| {
        is_left && (!place.is_tier() || one.starts_with("listNetwork"))
            || !may_expunge && one.contains("-nodes\" ")
    };
    assert_eq!(
        after.iter().filter(|one| !before.contains(one) && !may_stay(one)).collect::<Vec<_>>(),
        [] as [&String; 0],
        "left"
    );
    passed("destroy, killed four times");
}

async fn live_on_devcloud(config: ZoneConfig) {
    for place in Place::ALL {
        let zone = TestCluster::with(config.clone()).await;
        if place == Place::Shared {
            zone.add_shared_network(Filtering::SecurityGroups).await;
        }
        Box::pin(live(&Account::open(zone.client(), zone.key.clone(), |_| None).await, place, |_| {})).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_cluster_lives_in_each_kind_of_network_of_a_stock_account() {
    live_on_devcloud(stock_settings()).await;
}

#[tokio::test(start_paused = true)]
async fn a_cluster_lives_in_each_kind_of_network_where_users_may_expunge() {
    live_on_devcloud(ZoneConfig::simulated_time()).await;
}

/// Runs in the empty account that tests/cloud/in_new_accounts.py has created.
#[tokio::test]
#[ignore = "needs a CloudStack: make test-cloud"]
async fn on_the_cloud_of_the_environment() {
    let variable = |name: &str| std::env::var(format!("CLOUDSTACK_{name}")).ok();
    let needed = |name: &str| variable(name).unwrap_or_else(|| panic!("CLOUDSTACK_{name} is not set"));
    let place =
        Place::ALL.into_iter().find(|place| format!("{place:?}") == needed("PLACE")).expect("a place");
    let credentials =
        Credentials { api_key: needed("API_KEY").into(), secret_key: needed("SECRET_KEY").into() };
    let client = Client::builder(needed("API_URL").parse().expect("an address"), credentials)
        .build()
        .expect("a client");
    let account = Account::open(client, OperatorKey::of(&Identity::generate()), variable).await;
    let mut since = Instant::now();
    let passed = |stage: &str| {
        println!("passed: {stage} ({} s)", since.elapsed().as_secs());
        since = Instant::now();
    };
    Box::pin(live(&account, place, passed)).await;
}
