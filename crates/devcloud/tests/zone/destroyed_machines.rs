//! Machines of users who may not expunge: the name, address and rules that they free or keep.

use devcloud::ZoneConfig;
use devcloud::simulator::{Capacity, Latencies};
use serde_json::json;

use crate::kit::{self, borrowed, text};

async fn stock_world() -> kit::World {
    let config = ZoneConfig { users_may_expunge: false, ..ZoneConfig::simulated_time() };
    kit::world_with(config, Latencies::NONE, Capacity::default()).await
}

#[tokio::test(start_paused = true)]
async fn a_destroyed_machine_keeps_its_address_and_not_its_data_disk() {
    let world = stock_world().await;
    let user = world.user();
    let network = user.network("n").await;
    let offerings = user.call("listDiskOfferings", &[("name", "Small")]).await;
    let offering = text(&offerings["diskoffering"][0]["id"]);
    let address = ("ipaddress", "172.16.0.20");
    let machine = user.deploy(&network, "first", &[address, ("diskofferingid", &offering)]).await;
    user.run("destroyVirtualMachine", &[("id", &machine)]).await;
    let disk = user.only("listVolumes", "volume", &[("type", "DATADISK")]).await;
    assert_eq!(disk.get("virtualmachineid"), None);
    let second = user.machine(&network, "second").await;
    assert_eq!(user.refused("deployVirtualMachine", &borrowed(&second, &[address])).await.0, 530);
    let refused = user.only("listVirtualMachines", "virtualmachine", &[]).await;
    let rename = [("id", refused["id"].as_str().expect("an id")), ("name", "other")];
    assert_eq!(user.refused("updateVirtualMachine", &rename).await.0, 530, "its state is Error");
}

#[tokio::test(start_paused = true)]
async fn rules_follow_a_machine_to_another_address() {
    let world = stock_world().await;
    let user = world.user();
    let network = user.network("n").await;
    let machine = user.deploy(&network, "m", &[("ipaddress", "172.16.0.20"), ("startvm", "false")]).await;
    let address = user.address(&network).await;
    let to = [("ipaddressid", address.as_str()), ("virtualmachineid", machine.as_str())];
    let ports = [("protocol", "tcp"), ("publicport", "22"), ("privateport", "22")];
    user.run("createPortForwardingRule", &[&to[..], &ports].concat()).await;
    let nic = text(&user.only("listVirtualMachines", "virtualmachine", &[]).await["nic"][0]["id"]);
    user.run("updateVmNicIp", &[("nicid", &nic), ("ipaddress", "172.16.0.99")]).await;
    let rule = user.only("listPortForwardingRules", "portforwardingrule", &[]).await;
    assert_eq!(rule["vmguestip"], json!("172.16.0.99"));
    user.deploy(&network, "next", &[("ipaddress", "172.16.0.20")]).await;
}
