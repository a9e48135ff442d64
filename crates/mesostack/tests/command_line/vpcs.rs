//! `init`, `plan` and `doctor` in a VPC that has a tier of the user.

use cloudstack::{Client, Effect};
use devcloud::Limits;
use serde_json::Value;

use super::{terminal::create_vpc_and_network, test_zone::TestZone};

/// Returns a zone whose VPC `shop` has the tier `web`, with an offering of the provider and without an ACL list.
fn zone_with_tier(conserve_mode: &str) -> TestZone {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    create_vpc_and_network(&zone);
    let call = |client: Client, command: &str, parameters: &[(&str, &str)]| {
        zone.runtime.block_on(client.raw(command, Effect::Write, parameters)).unwrap()
    };
    let offering = [
        ("name", "Provider tier"),
        ("guestiptype", "Isolated"),
        ("traffictype", "Guest"),
        ("supportedservices", "Dhcp,Dns,UserData,SourceNat,Lb,PortForwarding,NetworkACL"),
        ("forvpc", "true"),
        ("enable", "true"),
        ("conservemode", conserve_mode),
    ];
    let offering = call(zone.client_with(&zone.administrator), "createNetworkOffering", &offering);
    let vpc = call(zone.client(), "listVPCs", &[])["vpc"][0].clone();
    let tier = [
        ("name", "web"),
        ("networkofferingid", offering["networkoffering"]["id"].as_str().unwrap()),
        ("vpcid", vpc["id"].as_str().unwrap()),
        ("zoneid", vpc["zoneid"].as_str().unwrap()),
        ("gateway", "10.9.0.1"),
        ("netmask", "255.255.255.0"),
    ];
    call(zone.client(), "createNetwork", &tier);
    zone
}

/// Replaces the zone's file by a file of `init`. Returns the output.
fn init(zone: &TestZone, values: &[&str]) -> String {
    let url = format!("cloud.api_url={}", zone.url);
    let always = [url.as_str(), "access.allow=192.0.2.1", "access.private_key=key"];
    let values = always.iter().chain(values).flat_map(|value| ["--set", value]);
    let (code, output, errors) = zone.run(&["init", "--force"].into_iter().chain(values).collect::<Vec<_>>());
    assert_eq!(code, 0, "{errors}");
    output
}

#[test]
fn init_writes_the_offering_that_the_tiers_of_the_vpc_have() {
    let zone = zone_with_tier("true");
    let output = init(&zone, &["network.vpc=shop"]);
    let (code, _, errors) = zone.run(&["plan"]);
    assert_eq!(code, 2, "{errors}");
    assert!(output.contains("network.offering = \"Provider tier\": the tier web has"), "{output}");
    let output = init(&zone_with_tier("false"), &["network.vpc=shop"]);
    assert!(output.contains("A cluster cannot use that offering"), "{output}");
}

#[test]
fn doctor_reports_a_tier_without_an_acl_list_in_the_row_of_the_network() {
    let zone = zone_with_tier("true");
    init(&zone, &["network.existing=true", "network.name=web"]);
    let checks: Vec<Value> = serde_json::from_str(&zone.run(&["doctor", "--json"]).1).unwrap();
    let about_list = checks.iter().filter(|check| check["message"].as_str().unwrap().contains("ACL list"));
    assert_eq!(about_list.map(|check| &check["name"]).collect::<Vec<_>>(), ["network"], "{checks:?}");
}
