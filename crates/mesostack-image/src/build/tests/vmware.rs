//! Builds from bases whose root disks VMware cannot enlarge.

use cloudstack::{Effect, resource::ListZones};

use super::*;

#[tokio::test(start_paused = true)]
async fn a_base_is_refused_before_the_first_change_exactly_if_vmware_refuses_its_size() {
    const CONTROLLER: &str = "details[0].rootDiskController";
    let recipe = recipe().await;
    for (detail, refusal) in [
        (("displaytext", "the default controller"), Some("unsupported root disk controller [ide]")),
        ((CONTROLLER, "ide"), Some("unsupported root disk controller [ide]")),
        (("deployasis", "true"), Some("deploy as-is")),
        ((CONTROLLER, "pvscsi"), None),
    ] {
        let cloud = SimulatedCloud::start().await;
        let zone = cloud.client.list(&ListZones::new()).await.unwrap().remove(0).id;
        let url = ("url", "http://example.org/debian.ova");
        let name = ("name", "of VMware");
        let base =
            [name, url, ("format", "OVA"), ("hypervisor", "VMware"), ("zoneid", zone.as_str()), detail];
        let registered = cloud.client.raw("registerTemplate", Effect::Write, &base).await.unwrap();
        sleep(Duration::from_secs(600)).await;
        let mut spec = spec();
        spec.image.base = name.1.to_owned();
        let earlier = cloud.transport.calls().len();
        let built = cloud.builder(&FakeMachines::default()).build(&spec, &recipe, &options()).await;
        let Some(refusal) = refusal else {
            built.unwrap();
            continue;
        };
        assert!(built.unwrap_err().to_string().contains("VMware cannot give the base"), "{detail:?}");
        assert!(cloud.transport.calls()[earlier..].iter().all(|call| call.starts_with("list")));

        let offering = cloud.client.list(&ListServiceOfferings::new()).await.unwrap().remove(0).id;
        let template = registered["template"][0]["id"].as_str().unwrap();
        let sized = [
            ("zoneid", zone.as_str()),
            ("serviceofferingid", offering.as_str()),
            ("templateid", template),
            ("rootdisksize", "8"),
        ];
        let refused = cloud.client.raw("deployVirtualMachine", Effect::Write, &sized).await.unwrap_err();
        assert!(refused.to_string().contains(refusal), "{refused}");
    }
}
