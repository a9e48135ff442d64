//! A machine under QEMU has its own kernel, its template's boot options, and a root disk of real size.

use std::path::Path;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use devcloud::host;
use tokio_util::sync::CancellationToken;

use super::{DIRECTORY, RAISED, World, text};

/// Time limit for a boot, which is emulated on most hosts of tests.
const BOOT_TIMEOUT: Duration = Duration::from_secs(900);

/// Prepares a container to become a template with a boot option, whose machines print what they see at each boot.
const PREPARE_TEMPLATE: &str = include_str!("prepare-qemu-template.sh");

/// User-data that says that it has arrived. It asks for the one host key that takes no time to make.
const USER_DATA: &str = "#cloud-config
ssh_genkeytypes: [ed25519]
bootcmd: ['echo user-data: arrived >/dev/console']
";

/// Waits for a line of the guest's console that has `mark`, and returns the text after it.
async fn console_after(mark: &str) -> String {
    let (name, places) = (RAISED.name.parse().expect("a name"), RAISED.places(Path::new(DIRECTORY)));
    let deadline = Instant::now() + BOOT_TIMEOUT;
    loop {
        let console = host::console(&places, &name, "guest").await.expect("a console");
        if let Some((seen, _)) = console.split_once(mark).and_then(|(_, rest)| rest.split_once('\n')) {
            return seen.trim().to_owned();
        }
        assert!(Instant::now() < deadline && !console.contains("Kernel panic"), "no boot: {console}");
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root, machines and QEMU"]
async fn a_qemu_machine_has_its_own_kernel_boot_options_and_disk() {
    host::can_run_qemu().expect("QEMU runs");
    let mut world = World::raise().await;
    let (name, places) = (RAISED.name.parse().expect("a name"), RAISED.places(Path::new(DIRECTORY)));
    host::enable_qemu(&places, &name, |_| {}).await.expect("a kernel");

    let base = world.first("listTemplates", "template", &[("templatefilter", "featured")]).await;
    let (base, os_type) = (text(&base["id"]), text(&base["ostypeid"]));
    let container = text(&world.deploy("container", &base, &[]).await["id"]);
    assert!(world.holds("container", PREPARE_TEMPLATE).await);
    world.run("stopVirtualMachine", &[("id", &container)]).await;
    let disk = world.root_disk(&container).await;
    let template = [("name", "t"), ("displaytext", "t"), ("ostypeid", &os_type), ("volumeid", &disk)];
    let template = text(&world.run("createTemplate", &template).await["template"]["id"]);

    let offering = [("name", host::QEMU_OFFERING)];
    world.offering = world.id_of("listServiceOfferings", "serviceoffering", &offering).await;
    let more = [("rootdisksize", "3"), ("userdata", &STANDARD.encode(USER_DATA))];
    let id = text(&world.deploy("guest", &template, &more).await["id"]);
    let expected = |boots: u32| {
        let bytes = 3_u64 << 30;
        format!("kernel=cloud-amd64 modules=loaded memory=cgroupfs root=ext4 bytes={bytes} boots={boots}")
    };
    // The machine boots on while the zone's process is replaced.
    world.kill().await;
    assert_eq!(console_after("seen:").await, expected(1));

    let entered = host::exec(&places, &name, "guest", &["true".to_owned()], &CancellationToken::new()).await;
    assert!(entered.expect_err("it is no container").to_string().contains("connect to it with SSH"));
    let disk = world.root_disk(&id).await;
    let refused = world.fails("createSnapshot", &[("volumeid", &disk)]).await;
    assert!(refused.contains("root disk of a QEMU machine"), "{refused}");

    assert_eq!(console_after("user-data:").await, "arrived");
    console_after("the power button works").await;
    world.run("stopVirtualMachine", &[("id", &id)]).await;
    let console = host::console(&places, &name, "guest").await.expect("a console");
    assert!(console.contains("reboot: Power down"), "it did not power off by itself: {console}");
    world.run("startVirtualMachine", &[("id", &id)]).await;
    assert_eq!(console_after("seen:").await, expected(2));
    world.run("destroyVirtualMachine", &[("id", &id), ("expunge", "true")]).await;
}
