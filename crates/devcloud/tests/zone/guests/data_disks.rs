//! Data disks in real machines: block devices with the right size and persistent contents.

use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::time::Instant;

use super::{DIRECTORY, RAISED, World, text};
use crate::killed::hosted::this_host;

const FORMAT: &str = "mkfs.ext4 -q /dev/vdb && mount /dev/vdb /mnt && echo kept > /mnt/mark && umount /mnt";

/// Shell command that waits for the end of the boot. A machine accepts commands before that.
///
/// A service with `ProtectSystem=strict` opens its copy of each mount while the service starts, and `umount` fails at that moment.
const BOOTED: &str = "timeout 300 systemctl is-system-running --wait | grep -qxE 'running|degraded'";

/// Shell command that succeeds if a file on the device's file system has this text, and the device is unmounted again.
fn has(device: &str, mark: &str) -> String {
    format!("{BOOTED} && mount {device} /mnt && test \"$(cat /mnt/mark)\" = {mark} && umount /mnt")
}

/// Files of the zone that are attached to loop devices of the host.
fn devices() -> Vec<PathBuf> {
    this_host::loops().into_iter().filter(|file| file.starts_with(DIRECTORY)).collect()
}

/// Returns the file of a volume.
fn image(volume: &str) -> PathBuf {
    Path::new(DIRECTORY).join("zones").join(RAISED.name).join("volumes").join(volume).join("disk")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and machines"]
async fn a_data_disk_is_a_persistent_block_device() {
    let mut world = World::raise().await;
    let base = world.id_of("listTemplates", "template", &[("templatefilter", "featured")]).await;
    let custom = world.id_of("listDiskOfferings", "diskoffering", &[("name", "Custom")]).await;
    let zone = world.zone.clone();

    // The first machine has its data disk since its boot, the second one has none yet.
    let with_disk = [("diskofferingid", custom.as_str()), ("size", "1")];
    let first = text(&world.deploy("first", &base, &with_disk).await["id"]);
    let second = text(&world.deploy("second", &base, &[]).await["id"]);
    let disk = [("virtualmachineid", first.as_str()), ("type", "DATADISK")];
    let disk = world.first("listVolumes", "volume", &disk).await;
    assert_eq!((&disk["state"], &disk["deviceid"]), (&"Ready".into(), &1.into()), "{disk}");
    let disk = text(&disk["id"]);
    assert!(world.holds("first", "test \"$(blockdev --getsize64 /dev/vdb)\" = 1073741824").await);
    // The machine has no access to other disks of the host.
    assert!(world.holds("first", "! mknod /run/another b 7 0").await);
    // Writes beyond the end of the disk fail.
    let over = "dd if=/dev/zero of=/dev/vdb bs=1M seek=1020 count=8 2>/dev/null; written=$?; \
                dd if=/dev/vdb of=/dev/null bs=1M skip=1020 2>&1 | grep -q '^4194304 bytes' && test $written -ne 0";
    assert!(world.holds("first", over).await);
    assert!(world.holds("first", BOOTED).await);
    assert!(world.holds("first", FORMAT).await);
    assert!(world.holds("second", "test ! -e /dev/vdb").await);
    let serial = disk.replace('-', "")[..20].to_owned();
    assert!(world.holds("first", &format!("test -b /dev/disk/by-id/virtio-{serial}")).await);

    // Detaching a mounted disk fails. After the unmount it succeeds, and the disk can be attached to another running
    // machine.
    assert!(world.holds("first", "mount /dev/vdb /mnt").await);
    let why = world.fails("detachVolume", &[("id", &disk)]).await;
    assert!(why.contains("/dev/vdb is in use in the machine first: unmount it there"), "{why}");
    assert!(world.holds("first", "test \"$(cat /mnt/mark)\" = kept && umount /mnt").await, "it still has it");
    world.run("detachVolume", &[("id", &disk)]).await;
    assert!(world.holds("first", "test ! -e /dev/vdb").await);
    assert_eq!(devices(), <[PathBuf; 0]>::default(), "a disk of no machine is no device");
    let to_second = [("id", disk.as_str()), ("virtualmachineid", second.as_str())];
    world.run("attachVolume", &to_second).await;
    assert!(world.holds("second", &has("/dev/vdb", "kept")).await);

    // The disk grows while the machine runs. A second disk becomes vdc.
    world.run("resizeVolume", &[("id", &disk), ("size", "2")]).await;
    let grown =
        "e2fsck -fp /dev/vdb; resize2fs /dev/vdb && test \"$(blockdev --getsize64 /dev/vdb)\" = 2147483648";
    assert!(world.holds("second", grown).await);
    let other = [("name", "other"), ("zoneid", zone.as_str()), ("diskofferingid", &custom), ("size", "1")];
    let other = text(&world.run("createVolume", &other).await["volume"]["id"]);
    world.run("attachVolume", &[("id", &other), ("virtualmachineid", &second)]).await;
    assert!(world.holds("second", "mkfs.ext4 -q /dev/vdc && test -b /dev/vdb").await);

    // A systemd unit mounts the disk at boot. An entry in fstab is mounted on request only, as documented, because
    // systemd ignores it.
    let unit = "mkdir /data /table && printf '[Mount]\\nWhat=/dev/vdc\\nWhere=/data\\n[Install]\\nWantedBy=multi-user.target\\n' \
                > /etc/systemd/system/data.mount && systemctl -q enable data.mount && \
                echo '/dev/vdb /table ext4 defaults 0 0' >> /etc/fstab";
    assert!(world.holds("second", unit).await);

    // The disk persists through a reboot by the guest, a reboot by the API, a stop, and a crash of the zone's process.
    let since = "cut -d' ' -f22 /proc/1/stat";
    assert!(
        world.holds("second", &format!("({since}) > /root/since; sync; systemctl --no-block reboot")).await
    );
    wait_until_holds(&world, "second", &format!("test \"$({since})\" != \"$(cat /root/since)\"")).await;
    assert!(world.holds("second", &has("/dev/vdb", "kept")).await, "after its own reboot");
    world.run("rebootVirtualMachine", &[("id", &second)]).await;
    assert!(world.holds("second", &has("/dev/vdb", "kept")).await, "after a reboot");
    wait_until_holds(&world, "second", "mountpoint -q /data").await;
    let table = "! mountpoint -q /table && mount -a && mountpoint -q /table && umount /table";
    assert!(world.holds("second", table).await);
    assert!(world.holds("second", "systemctl -q disable --now data.mount && ! mountpoint -q /data").await);
    assert!(world.holds("second", "mount /dev/vdb /mnt").await);
    world.kill().await;
    assert!(world.holds("second", "test \"$(cat /mnt/mark)\" = kept && umount /mnt").await, "after a kill");
    world.run("detachVolume", &[("id", &other)]).await;
    assert!(world.holds("second", "test ! -e /dev/vdc && test -b /dev/vdb").await);
    world.run("stopVirtualMachine", &[("id", &second)]).await;
    assert_eq!(devices(), <[PathBuf; 0]>::default(), "a machine that is stopped holds no device");
    world.run("startVirtualMachine", &[("id", &second)]).await;
    assert!(world.holds("second", &has("/dev/vdb", "kept")).await, "after a stop");

    // A snapshot keeps the contents of the disk. It can become another disk, and the disk can be reverted to it.
    // It shows one point in time, although the machine appends to two files in turn.
    let write = "mount /dev/vdb /mnt && systemd-run -q --unit writer sh -c \
                 'while echo >> /mnt/a && sync /mnt/a && echo >> /mnt/b && sync /mnt/b; do :; done'";
    assert!(world.holds("second", write).await);
    wait_until_holds(&world, "second", "test -s /mnt/b && sync -f /mnt").await;
    let snapshot = text(&world.run("createSnapshot", &[("volumeid", &disk)]).await["snapshot"]["id"]);
    let change = "systemctl stop writer && echo changed > /mnt/mark && umount /mnt";
    assert!(world.holds("second", change).await);
    let copy = text(
        &world.run("createVolume", &[("name", "copy"), ("snapshotid", &snapshot)]).await["volume"]["id"],
    );
    world.run("attachVolume", &[("id", &copy), ("virtualmachineid", &first)]).await;
    assert!(world.holds("first", &has("/dev/vdb", "kept")).await, "made of the snapshot");
    let in_step = "mount /dev/vdb /mnt && ahead=$(($(wc -l < /mnt/a) - $(wc -l < /mnt/b))) && umount /mnt && \
                   test $ahead -ge 0 && test $ahead -le 1";
    assert!(world.holds("first", in_step).await);
    world.run("stopVirtualMachine", &[("id", &second)]).await;
    world.run("revertSnapshot", &[("id", &snapshot)]).await;
    world.run("startVirtualMachine", &[("id", &second)]).await;
    assert!(world.holds("second", &has("/dev/vdb", "kept")).await, "gone back");

    // A snapshot of a root disk can become a data disk with its files.
    assert!(world.holds("first", "echo rooted > /root/mark; sync").await);
    let root = world.root_disk(&first).await;
    let root = text(&world.run("createSnapshot", &[("volumeid", &root)]).await["snapshot"]["id"]);
    let files =
        text(&world.run("createVolume", &[("name", "files"), ("snapshotid", &root)]).await["volume"]["id"]);
    world.run("attachVolume", &[("id", &files), ("virtualmachineid", &second)]).await;
    let rooted = "mount -o ro /dev/vdc /mnt && test \"$(cat /mnt/root/mark)\" = rooted && test -x /mnt/usr/bin/apt && \
                  umount /mnt";
    assert!(world.holds("second", rooted).await);

    // A machine that shut itself down releases its disks.
    world.holds("first", "systemctl --no-block poweroff").await;
    wait_until(|| !devices().contains(&image(&copy))).await;
    world.run("detachVolume", &[("id", &copy)]).await;
    world.run("attachVolume", &[("id", &copy), ("virtualmachineid", &second)]).await;
    assert!(
        world.holds("second", &has("/dev/vde", "kept")).await,
        "its place is the fifth: the fourth is the disc drive's"
    );
    world.run("startVirtualMachine", &[("id", &first)]).await;
    assert!(world.holds("second", &has("/dev/vde", "kept")).await, "the other one's start left it alone");

    // A deleted disk is removed. Other disks stay after their machine is removed.
    world.run("detachVolume", &[("id", &copy)]).await;
    assert!(image(&copy).exists());
    world.phone.call("deleteVolume", &[("id", &copy)]).await.expect("it answers");
    wait_until(|| !image(&copy).exists()).await;
    // The machine is expunged after the delay by the zone's clock. The clocks of the guests are those of the host.
    world.run("destroyVirtualMachine", &[("id", &second)]).await;
    world.forward(25).await;
    let left = world.admin.call("listVirtualMachines", &[("id", &second)]).await.expect("it answers");
    assert_eq!(left, serde_json::json!({}), "it was due");
    let now = jiff::Timestamp::now().as_second();
    assert!(world.holds("first", &format!("test $(($(date +%s) - {now})) -lt 60")).await);
    assert_eq!(devices(), <[PathBuf; 0]>::default());
    world.run("attachVolume", &[("id", &disk), ("virtualmachineid", &first)]).await;
    assert!(world.holds("first", &has("/dev/vdb", "kept")).await);
    assert_eq!(devices(), [image(&disk)]);
    drop(world);
    assert_eq!(devices(), <[PathBuf; 0]>::default(), "a zone that is down has no devices");
}

async fn wait_until(mut holds: impl FnMut() -> bool) {
    let began = Instant::now();
    while !holds() {
        assert!(began.elapsed() < Duration::from_secs(60), "it does not come true");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

async fn wait_until_holds(world: &World, machine: &str, command: &str) {
    let began = Instant::now();
    while !world.holds(machine, command).await {
        assert!(began.elapsed() < Duration::from_secs(60), "it does not come true");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}
