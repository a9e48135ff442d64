//! Zones and network offerings that do not support a cluster: refused before anything is created.

use std::sync::Arc;

use cloudstack::{Effect, resource::ListZones};
use devcloud::{InProcess, ZoneConfig};
use mesostack_cluster::{Obstacle, inspection::validate};

use crate::{
    rewritten_replies::RewrittenReplies,
    test_cluster::{TestCluster, file},
};

const USUAL: &str = "DefaultIsolatedNetworkOfferingWithSourceNatService";

/// The problems of a file, by `plan` and by `validate`.
async fn problems(cluster: &TestCluster, client: &cloudstack::Client, text: &str) -> [Vec<Obstacle>; 2] {
    let (plan, desired, _) = cluster.plan(client, text).await;
    assert!(plan.is_empty(), "{plan}");
    [plan.obstacles(), validate(client, &desired).await.expect("lists").problems]
}

#[tokio::test(start_paused = true)]
async fn offerings_that_cannot_carry_the_rules_are_refused_and_the_right_ones_named() {
    let cluster = TestCluster::new().await;
    let all = "Dhcp,Dns,Lb,UserData,SourceNat,Firewall,PortForwarding,StaticNat";
    for (name, services, conserves, why) in [
        ("plain", all.replace("Lb,", ""), "true", "lacks load balancing"),
        ("nameless", all.replace("Dns,", ""), "true", "lacks DNS"),
        ("separate", all.to_owned(), "false", "has conserve mode off, so one public address cannot serve"),
    ] {
        let offering = [
            ("name", name),
            ("guestiptype", "Isolated"),
            ("traffictype", "Guest"),
            ("supportedservices", &services),
            ("conservemode", conserves),
            ("enable", "true"),
        ];
        let admin = cluster.client_for_account("admin");
        admin.raw("createNetworkOffering", Effect::Write, &offering).await.expect("an offering");
        let text = format!("{}[network]\noffering = '{name}'\n", file(1, 1));
        for problems in problems(&cluster, &cluster.client(), &text).await {
            assert_eq!(problems.len(), 1, "{problems:?}");
            assert_eq!(problems[0].path, "network.offering");
            assert!(
                problems[0].message.starts_with(&format!("the network offering {name} {why}")),
                "{problems:?}"
            );
            assert!(problems[0].help.as_ref().is_some_and(|help| help.contains(USUAL)), "{problems:?}");
        }
    }
    cluster.assert_empty().await;

    // The offering matters only for a new network.
    cluster.apply(&file(1, 1)).await;
    let text = format!("{}[network]\noffering = 'separate'\n", file(1, 1));
    let validation = validate(&cluster.client(), &cluster.desired(&text)).await.expect("lists");
    assert_eq!(validation.problems, []);
    assert!(validation.remarks.iter().any(|remark| remark.contains("conserve mode off")));
}

#[tokio::test(start_paused = true)]
async fn a_zone_with_security_groups_is_refused_for_a_new_network() {
    // A zone with security groups has no public addresses for routers, so the only address is used up here.
    let mut config = ZoneConfig::simulated_time();
    config.public.last = config.public.first;
    let cluster = TestCluster::with(config).await;
    let other = file(1, 0).replace("[cluster]", "[network]\nname = \"theirs\"\n[cluster]\nname = \"theirs\"");
    cluster.apply(&other).await;
    let client = cluster.client_over(Arc::new(RewrittenReplies {
        zone: InProcess::new(cluster.zone.clone()),
        command: "listZones",
        words: (r#""securitygroupsenabled":false"#, r#""securitygroupsenabled":true"#),
    }));
    assert!(client.list(&ListZones::new()).await.expect("a list")[0].security_groups_enabled);
    for problems in problems(&cluster, &client, &file(1, 1)).await {
        let problems = problems.iter().map(|it| (it.path.as_str(), it.message.as_str())).collect::<Vec<_>>();
        let expected = "the zone devcloud has security groups and no isolated networks. Use one of its shared networks: \
                        write `existing = true` and the network's `name` into [network]";
        assert_eq!(problems, [("cloud.zone", expected)]);
    }
}
