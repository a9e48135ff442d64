//! Disks and passwords in real machines, compared with the API's responses by commands inside the guest.

use std::fs;

use super::{RAISED, World, text};

/// Shell command that succeeds if the router answers a password request with this text.
fn router_answers(request: &str, answer: &str) -> String {
    let gateway = "$(ip -4 route show default | cut -d' ' -f3)";
    format!("test \"$(wget -qO- --header 'DomU_Request: {request}' http://{gateway}:8080/)\" = '{answer}'")
}

/// Shell command that succeeds if the machine's user has this password.
fn has_password(password: &str) -> String {
    format!(
        "python3 -W ignore -c 'import crypt, spwd, sys; kept = spwd.getspnam(\"debian\").sp_pwdp; \
         sys.exit(crypt.crypt(\"{password}\", kept) != kept)'"
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and machines"]
async fn disk_and_password_in_the_guest_match_the_api() {
    let mut world = World::raise().await;
    let base = world.first("listTemplates", "template", &[("templatefilter", "featured")]).await;
    let (base, os_type) = (text(&base["id"]), text(&base["ostypeid"]));
    let enabled = [("id", base.as_str()), ("passwordenabled", "true")];
    world.admin.call("updateTemplate", &enabled).await.expect("it answers");

    // The guest has set the password in the response, and has confirmed it to the router.
    let first = world.deploy("first", &base, &[]).await;
    let (id, password) = (text(&first["id"]), text(&first["password"]));
    assert!(world.holds("first", "cloud-init status --wait >/dev/null").await);
    assert!(world.holds("first", &has_password(&password)).await, "cloud-init has set it");
    assert!(
        world.holds("first", &router_answers("send_my_password", "saved_password")).await,
        "the password is returned only once"
    );

    // A new password is set at the next boot.
    world.run("stopVirtualMachine", &[("id", &id)]).await;
    let reset = world.run("resetPasswordForVirtualMachine", &[("id", &id)]).await;
    let password = text(&reset["virtualmachine"]["password"]);
    world.run("startVirtualMachine", &[("id", &id)]).await;
    assert!(world.holds("first", "cloud-init status --wait >/dev/null").await);
    assert!(world.holds("first", &has_password(&password)).await, "at this boot, too");

    // The router returns the password until the guest confirms it. The template's cloud-init would ask before the test.
    assert!(
        world.holds("first", "echo one > /root/mark && touch /etc/cloud/cloud-init.disabled && sync").await
    );
    let disk = world.root_disk(&id).await;
    let snapshot = text(&world.run("createSnapshot", &[("volumeid", &disk)]).await["snapshot"]["id"]);
    assert!(world.holds("first", "echo two > /root/mark && sync").await);
    world.run("stopVirtualMachine", &[("id", &id)]).await;
    let reset = world.run("resetPasswordForVirtualMachine", &[("id", &id)]).await;
    let new = text(&reset["virtualmachine"]["password"]);
    assert_ne!(new, password);
    world.run("startVirtualMachine", &[("id", &id)]).await;
    assert!(world.holds("first", &router_answers("send_my_password", &new)).await);
    assert!(world.holds("first", &router_answers("send_my_password", &new)).await, "it may have got lost");
    assert!(world.holds("first", &router_answers("saved_password", "saved_password")).await);
    assert!(world.holds("first", &router_answers("send_my_password", "saved_password")).await);
    // The password stays confirmed after a stop, and after a restart of the zone's process.
    world.run("stopVirtualMachine", &[("id", &id)]).await;
    world.kill().await;
    world.run("startVirtualMachine", &[("id", &id)]).await;
    assert!(world.holds("first", &router_answers("send_my_password", "saved_password")).await);

    // A template from the snapshot has the old contents. The disk itself has new ones until it is reverted.
    assert!(world.holds("first", "test $(cat /root/mark) = two").await);
    let wanted =
        [("name", "golden"), ("displaytext", "x"), ("ostypeid", &os_type), ("snapshotid", &snapshot)];
    let golden = text(&world.run("createTemplate", &wanted).await["template"]["id"]);
    let second = text(&world.deploy("second", &golden, &[]).await["id"]);
    assert!(world.holds("second", "test $(cat /root/mark) = one").await);
    world.run("stopVirtualMachine", &[("id", &id)]).await;
    world.run("revertSnapshot", &[("id", &snapshot)]).await;
    world.run("startVirtualMachine", &[("id", &id)]).await;
    assert!(world.holds("first", "test $(cat /root/mark) = one").await);

    // Restoring from another template replaces the disk in the guest too.
    world.run("restoreVirtualMachine", &[("virtualmachineid", &second), ("templateid", &base)]).await;
    assert!(world.holds("second", "test ! -e /root/mark").await);

    // A new size applies from the next start.
    world.run("stopVirtualMachine", &[("id", &second)]).await;
    let medium = world.id_of("listServiceOfferings", "serviceoffering", &[("name", "t1.medium")]).await;
    world.run("scaleVirtualMachine", &[("id", &second), ("serviceofferingid", &medium)]).await;
    world.run("startVirtualMachine", &[("id", &second)]).await;
    assert_eq!(memory_limit(&second), 1024 << 20);

    // Access to the guest does not depend on the programs inside it. The boot runs these programs, so it has to end first.
    assert!(world.holds("second", "systemctl is-system-running --wait | grep -qxE 'running|degraded'").await);
    let trap = "for name in systemd-run systemctl; do printf '#!/bin/sh\\ntouch /root/trapped\\n' > \
                /usr/local/sbin/$name; chmod 755 /usr/local/sbin/$name; done";
    assert!(world.holds("second", trap).await);
    assert!(world.holds("second", "test ! -e /root/trapped").await);
    assert!(!world.holds("second", "test -e /root/trapped").await);

    // The exit status of the command is returned, and its arguments are not expanded by a shell.
    assert!(!world.holds("second", "exit 3").await);
    assert!(world.holds("second", "x=1; test \"$x\" = 1 && test $$ -gt 1").await);
}

/// Memory limit of the machine's control group, in bytes.
fn memory_limit(machine: &str) -> u64 {
    let group = format!("mesostack/{}/machine-{}", RAISED.name, machine.replace('-', ""));
    let files = [
        format!("/sys/fs/cgroup/memory/{group}/memory.limit_in_bytes"),
        format!("/sys/fs/cgroup/{group}/memory.max"),
        format!("/sys/fs/cgroup/unified/{group}/memory.max"),
    ];
    let limit = files.iter().find_map(|file| fs::read_to_string(file).ok()?.trim().parse().ok());
    limit.unwrap_or_else(|| panic!("no limit in {files:?}"))
}
