//! Networks with redundant routers, which take two addresses that users cannot list.

use cloudstack::{Effect, JobLength, resource::RestartNetwork};
use devcloud::{CloudStackVersion, ZoneConfig};

use crate::{
    data_disks::soon,
    request::Request,
    test_cluster::{TestCluster, file, stock_settings},
};

/// Opens a zone with the network offering `redundant`.
async fn zone(config: ZoneConfig) -> TestCluster {
    let cluster = TestCluster::with(config).await;
    let offering = [
        ("name", "redundant"),
        ("guestiptype", "Isolated"),
        ("traffictype", "Guest"),
        ("enable", "true"),
        ("supportedservices", "Dhcp,Dns,UserData,SourceNat,Firewall,Lb,PortForwarding"),
        ("servicecapabilitylist[0].service", "SourceNat"),
        ("servicecapabilitylist[0].capabilitytype", "RedundantRouter"),
        ("servicecapabilitylist[0].capabilityvalue", "true"),
    ];
    let admin = cluster.client_for_account("admin");
    admin.raw("createNetworkOffering", Effect::Write, &offering).await.expect("an offering");
    cluster
}

/// Returns a file in which this key is 2, so that the routers take the addresses that follow the first node of that role.
fn file_beside_routers(masters: u16, agents: u16, key: &str) -> String {
    format!("{}{key} = 2\n[network]\noffering = 'redundant'\n", file(masters, agents))
}

#[tokio::test(start_paused = true)]
async fn agents_whose_addresses_the_routers_have_get_substitutes() {
    for config in [ZoneConfig::simulated_time(), stock_settings()] {
        let cluster = zone(config).await;
        cluster.apply(file_beside_routers(1, 1, "first_agent")).await;
        let grown = file_beside_routers(1, 4, "first_agent");
        for request in [grown.clone().into(), Request::replacing(grown.clone(), "agent-2")] {
            cluster.apply(request).await;
            cluster.assert_complete(&grown).await;
            for (agent, is_substitute) in
                [("mesos-agent-2", true), ("mesos-agent-3", true), ("mesos-agent-4", false)]
            {
                assert_eq!(cluster.machine_shown_as(agent).await.name != agent, is_substitute, "{agent}");
            }
        }
        cluster.destroy(&grown).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_master_whose_address_a_router_has_is_created_after_the_restart_that_the_error_advises() {
    for config in [ZoneConfig::simulated_time(), stock_settings()] {
        let cluster = zone(config).await;
        cluster.apply(file_beside_routers(1, 1, "first_master")).await;
        let grown = file_beside_routers(3, 1, "first_master");
        let unfinished = cluster.apply_over(cluster.client(), &grown).await.expect_err("taken");
        let refused = unfinished.failures.iter().map(ToString::to_string).collect::<String>();
        assert!(refused.contains("the cloud refuses its address 172.16.0.3"), "{refused}");
        assert!(refused.contains("restart the network") && refused.contains("clean up"), "{refused}");
        let restart = RestartNetwork::new(cluster.network().await.expect("a network").id).cleanup(true);
        cluster.client().run(&restart, JobLength::Long, soon()).await.expect("restarted");
        cluster.apply(&grown).await;
        cluster.assert_complete(&grown).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_plan_warns_of_routers_that_keep_old_leases() {
    for (cloudstack, warns) in [
        (CloudStackVersion::V4_18, true),
        (CloudStackVersion::V4_20, true),
        (CloudStackVersion::V4_22, false),
    ] {
        let cluster = zone(ZoneConfig { cloudstack, ..stock_settings() }).await;
        let file = file_beside_routers(1, 1, "first_master");
        cluster.apply(&file).await;
        let (plan, ..) = cluster.plan(&cluster.client(), &file).await;
        assert_eq!(
            plan.remarks().iter().any(|remark| remark.contains("redundant routers")),
            warns,
            "{cloudstack}: {plan}"
        );
    }
}
