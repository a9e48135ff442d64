//! `init`, `validate`, `doctor`, `output` and `export` with shared networks, and with the kinds that stay refused.

use cloudstack::Effect;
use devcloud::{Networking, SharedNetwork};
use serde_json::Value;

use super::{
    first_steps::edit_file,
    test_zone::{TestZone, web_server},
};

fn zone(networking: Networking, range: &str) -> TestZone {
    let has_groups = networking != Networking::Advanced;
    TestZone::with_shared_network(networking, SharedNetwork::new(range.parse().unwrap(), has_groups))
}

/// Replaces the zone's file by a file of `init`. Returns the exit code, and all output on one line.
fn init(zone: &TestZone, values: &[&str]) -> (i32, String) {
    let url = format!("cloud.api_url={}", zone.url);
    let always = [
        url.as_str(),
        "access.allow=192.0.2.1",
        "access.private_key=key",
        "risks.neighbours_can_pose_as_nodes=true",
    ];
    let values = always.iter().chain(values).flat_map(|value| ["--set", value]);
    said(zone, &["init", "--force"].into_iter().chain(values).collect::<Vec<_>>())
}

fn said(zone: &TestZone, arguments: &[&str]) -> (i32, String) {
    let (code, output, errors) = zone.run(arguments);
    (code, format!("{output} {errors}").replace('│', "").split_whitespace().collect::<Vec<_>>().join(" "))
}

#[test]
fn init_offers_a_shared_network_and_takes_it_where_there_is_no_other_kind() {
    let (_, text) = init(&zone(Networking::Advanced, "198.19.0.0/24"), &[]);
    assert!(text.contains("an existing network or tier, beside its machines: shared"), "{text}");
    for range in ["198.19.0.0/24", "172.16.0.0/22"] {
        let zone = zone(Networking::SecurityGroups, range);
        let (code, text) = init(&zone, &[]);
        assert!(code == 0 && text.contains("network.existing = true"), "{text}");
        assert_eq!(text.contains("network.range = \"172.16.4.0/24\""), range.starts_with("172"), "{text}");
        let (code, text) = said(&zone, &["plan"]);
        assert!(code == 2 && text.contains("record in the shared network shared"), "{text}");
    }
}

#[test]
fn image_validate_warns_of_neighbours_also_with_quiet_and_in_json() {
    let zone = zone(Networking::SecurityGroups, "198.19.0.0/24");
    init(&zone, &[]);
    assert!(!said(&zone, &["image", "validate"]).1.contains("`data-server`"), "the file accepts that risk");
    edit_file(&zone, "pose_as_nodes = true", "pose_as_nodes = false");
    let (code, text) = said(&zone, &["image", "validate", "--quiet"]);
    assert!(code == 0 && text.contains("`data-server`"), "{text}");
    let answer: Value = serde_json::from_str(&zone.run(&["image", "validate", "--json"]).1).unwrap();
    assert!(answer["warnings"].to_string().contains("`data-server`"), "{answer}");
}

#[test]
fn image_validate_warns_of_neighbours_also_if_the_package_source_is_gone() {
    let zone = TestZone::with_containers();
    zone.add_shared_network(SharedNetwork::new(SharedNetwork::DEFAULT_RANGE, false));
    let url = web_server(|_| "HTTP/1.0 404 Not Found\r\n\r\n".to_owned());
    let address = url.trim_start_matches("http://").trim_end_matches("/client/api");
    let image = format!(
        "packages.clusterd = {{ mirror = '{url}', key = '{url}/key.asc', marathon = '{address}/marathon:1' }}\n\
         [network]\nexisting = true\nname = 'shared'"
    );
    edit_file(&zone, "name = \"Debian 12\"", &image);
    let (code, text) = said(&zone, &["image", "validate", "--quiet"]);
    assert!(code == 1 && text.contains("the archive's key is gone"), "{text}");
    assert!(text.contains("`data-server`"), "{text}");
}

#[test]
fn output_and_exports_have_the_addresses_of_the_machines() {
    let zone = zone(Networking::SecurityGroups, "198.19.0.0/24");
    init(&zone, &["cluster.agents=1", r#"network.public_names=["192.0.2.9", "mesos.example"]"#]);
    let (code, text) = said(&zone, &["apply", "--yes", "--only", "infrastructure"]);
    assert_eq!(code, 0, "{text}");
    let output: Value = serde_json::from_str(&zone.run(&["output", "--json"]).1).unwrap();
    let address = |node: &str| output["machine_addresses"][format!("mesos-{node}")].as_str().unwrap();
    let masters = ["master-1", "master-2", "master-3"].map(address);
    assert_eq!(output["public_addresses"], Value::from_iter(masters));
    let agent = address("agent-1");
    for (command, wanted) in [
        (&["output"][..], format!("Enter {} as the A records of mesos.example, or", masters.join(", "))),
        (&["output"], format!("debian@{agent}")),
        (&["export", "ssh-config"], format!("Host mesos-agent-1 agent-1 HostName {agent} Port 22")),
        (&["export", "known-hosts"], format!("mesos-agent-1,{agent} ssh-ed25519")),
        (&["list"], "mesos".to_owned()),
    ] {
        let (_, text) = said(&zone, command);
        assert!(text.contains(&wanted), "{wanted}: {text}");
    }
}

/// Asserts that `init`, `validate` and `doctor` refuse a network with this reason, and say what to ask for.
fn assert_refused(zone: &TestZone, network: &str, reason: &str) {
    let by_init = init(zone, &["network.existing=true", &format!("network.name={network}")]);
    let file = format!(
        "[cloud]\napi_url = '{}'\nzone = 'devcloud'\n[access]\nallow = ['192.0.2.1']\nprivate_key = 'key'\n\
         [network]\nexisting = true\nname = '{network}'\n",
        zone.url
    );
    std::fs::write(zone.path("mesostack.toml"), file).unwrap();
    for (code, text) in [by_init, said(zone, &["validate"]), said(zone, &["doctor"])] {
        assert!(
            code == 1 && text.contains(reason) && text.contains("Ask the cloud's administrator for"),
            "{text}"
        );
    }
}

#[test]
fn basic_zones_l2_networks_and_routed_networks_are_refused_with_their_reasons() {
    assert_refused(&zone(Networking::Basic, "198.19.0.0/24"), "shared", "is of type Basic");
    let zone = zone(Networking::Advanced, "198.19.0.0/24");
    let call = |command: &str, effect, parameters: &[(&str, &str)]| {
        zone.runtime.block_on(zone.client().raw(command, effect, parameters)).unwrap()
    };
    let zones = call("listZones", Effect::Read, &[]);
    for (name, offering, reason) in [
        ("flat", "DefaultL2NetworkOffering", "is of type L2"),
        ("routed", "DefaultRoutedNSXNetworkOffering", "is routed"),
    ] {
        let offerings = call("listNetworkOfferings", Effect::Read, &[("name", offering)]);
        let offering = offerings["networkoffering"][0]["id"].as_str().unwrap();
        let zone_id = zones["zone"][0]["id"].as_str().unwrap();
        call(
            "createNetwork",
            Effect::Write,
            &[("name", name), ("networkofferingid", offering), ("zoneid", zone_id)],
        );
        assert_refused(&zone, name, reason);
        let (_, text) = said(&zone, &["doctor"]);
        assert!(!text.contains("ok network"), "{text}");
    }
}
