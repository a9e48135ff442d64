//! A machine sees the memory and processors of its service offering.

use std::time::Duration;

use super::{World, text};

/// Shell command that succeeds if the guest sees this number of processors and this memory, and reports used memory.
fn sees(processors: u32, memory_mib: u64) -> String {
    let last = processors - 1;
    let list = if last == 0 { "0".to_owned() } else { format!("0-{last}") };
    format!(
        "set -e; test $(grep -c ^processor /proc/cpuinfo) = {processors}; test $(nproc) -le {processors}
         test $(getconf _NPROCESSORS_ONLN) = {processors}; test $(cat /sys/devices/system/cpu/online) = {list}
         set -- $(free --mebi | grep ^Mem:); test $2 = {memory_mib}; test $3 -gt 0; test ! -e /run/devcloud"
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and machines"]
async fn a_machine_sees_the_memory_and_processors_of_its_offering() {
    // The reported memory usage is updated every five seconds.
    const REQUEST_TIMEOUT: Duration = Duration::from_secs(6);
    let mut world = World::raise().await;
    let base = world.first("listTemplates", "template", &[("templatefilter", "featured")]).await;
    let base = text(&base["id"]);
    let id = text(&world.deploy("small", &base, &[]).await["id"]);
    tokio::time::sleep(REQUEST_TIMEOUT).await;
    assert!(world.holds("small", &sees(1, 512)).await);

    // The sizes also apply after a reboot by the guest, and after a change of the offering.
    assert!(world.holds("small", "touch /run/before; systemctl --no-block reboot").await);
    tokio::time::sleep(2 * REQUEST_TIMEOUT).await;
    assert!(world.holds("small", "test ! -e /run/before").await);
    assert!(world.holds("small", &sees(1, 512)).await);
    world.run("stopVirtualMachine", &[("id", &id)]).await;
    let medium = world.id_of("listServiceOfferings", "serviceoffering", &[("name", "t1.medium")]).await;
    world.run("scaleVirtualMachine", &[("id", &id), ("serviceofferingid", &medium)]).await;
    world.run("startVirtualMachine", &[("id", &id)]).await;
    tokio::time::sleep(REQUEST_TIMEOUT).await;
    assert!(world.holds("small", &sees(2, 1024)).await);
}
