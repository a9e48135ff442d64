//! The properties that machines and disks get from their offerings and templates: local storage, encryption, leases and appended user-data.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use crate::kit::{self, Caller, text};

async fn service_offering(admin: &Caller, properties: &[(&str, &str)]) -> String {
    let size = [("name", "special"), ("cpunumber", "1"), ("memory", "512")];
    let created = admin.call("createServiceOffering", &[&size[..], properties].concat()).await;
    text(&created["serviceoffering"]["id"])
}

async fn disk_offering(admin: &Caller, property: (&str, &str)) -> String {
    let created = admin.call("createDiskOffering", &[("name", "special"), ("disksize", "1"), property]).await;
    text(&created["diskoffering"]["id"])
}

async fn os_type(user: &Caller) -> String {
    text(&user.call("listOsTypes", &[]).await["ostype"][0]["id"])
}

/// Deploys a machine with these parameters in a network of its own. Returns the machine, or the text of the refusal.
async fn deploy(user: &Caller, name: &str, changed: &[(&str, &str)]) -> Result<Value, String> {
    let mut usual = user.machine(&user.network(name).await, name).await;
    usual.retain(|(name, _)| changed.iter().all(|(other, _)| name != other));
    let reply = kit::inside(&user.send("deployVirtualMachine", &kit::borrowed(&usual, changed)).await);
    let job = reply["jobid"].as_str().ok_or_else(|| text(&reply["errortext"]))?;
    Ok(user.wait(job).await["jobresult"]["virtualmachine"].clone())
}

/// Stops a machine, and returns the parameters that make a template of its disk.
async fn template_parameters(user: &Caller, machine: &Value) -> Vec<(String, String)> {
    let id = text(&machine["id"]);
    user.run("stopVirtualMachine", &[("id", &id)]).await;
    let disk = text(&user.only("listVolumes", "volume", &[("virtualmachineid", &id)]).await["id"]);
    let parameters = [("name", "copy".to_owned()), ("ostypeid", os_type(user).await), ("volumeid", disk)];
    parameters.map(|(name, value)| (name.to_owned(), value)).to_vec()
}

/// Stops a machine, and returns the parameters that make a template of a new snapshot of its disk.
async fn parameters_with_snapshot(user: &Caller, machine: &Value) -> Vec<(String, String)> {
    let mut parameters = template_parameters(user, machine).await;
    let (_, disk) = parameters.pop().expect("the volume's id");
    let snapshot = text(&user.run("createSnapshot", &[("volumeid", &disk)]).await.1["snapshot"]["id"]);
    parameters.push(("snapshotid".to_owned(), snapshot));
    parameters
}

#[tokio::test(start_paused = true)]
async fn local_storage_is_refused_until_the_zone_has_it() {
    let world = kit::world().await;
    let admin = world.admin();
    let zone = admin.zone_id().await;
    let offering = service_offering(&admin, &[("storagetype", "local")]).await;
    let machine = [("serviceofferingid", offering.as_str())];
    let offering = disk_offering(&admin, ("storagetype", "local")).await;
    let disk = [("zoneid", zone.as_str()), ("diskofferingid", &offering)];
    assert!(deploy(&admin, "a", &machine).await.expect_err("refused").contains("local storage"));
    assert!(admin.refused("createVolume", &disk).await.2.contains("local storage"));

    let changed = admin.call("updateZone", &[("id", &zone), ("localstorageenabled", "true")]).await;
    assert_eq!(changed["zone"]["localstorageenabled"], true);
    deploy(&admin, "b", &machine).await.expect("a machine");
    assert_eq!(admin.only("listVolumes", "volume", &[]).await["storagetype"], "local");
    assert_eq!(admin.run("createVolume", &disk).await.1["volume"]["storagetype"], "local");
}

#[tokio::test(start_paused = true)]
async fn an_encrypted_root_disk_cannot_become_a_template() {
    let world = kit::world().await;
    let admin = world.admin();
    let offering = service_offering(&admin, &[("encryptroot", "true")]).await;
    let machine = deploy(&admin, "a", &[("serviceofferingid", &offering)]).await.expect("a machine");
    assert_eq!(
        admin.only("listVolumes", "volume", &[("isencrypted", "true")]).await["encryptformat"],
        "luks"
    );
    let template = template_parameters(&admin, &machine).await;
    assert!(admin.refused("createTemplate", &kit::borrowed(&template, &[])).await.2.contains("encrypted"));
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_of_an_encrypted_root_disk_cannot_become_a_template() {
    let world = kit::world().await;
    let admin = world.admin();
    let offering = service_offering(&admin, &[("encryptroot", "true")]).await;
    let machine = deploy(&admin, "a", &[("serviceofferingid", &offering)]).await.expect("a machine");
    let template = parameters_with_snapshot(&admin, &machine).await;
    let why = admin.refused("createTemplate", &kit::borrowed(&template, &[])).await.2;
    assert!(why.contains("snapshots of encrypted volumes"), "{why}");
}

#[tokio::test(start_paused = true)]
async fn a_machine_under_vmware_gets_no_encrypted_disk() {
    let world = kit::world().await;
    let admin = world.admin();
    let zone = admin.zone_id().await;
    let os = os_type(&admin).await;
    let template = [
        ("name", "v"),
        ("url", "http://images.invalid/v.qcow2"),
        ("format", "QCOW2"),
        ("hypervisor", "VMware"),
        ("ostypeid", &os),
        ("zoneid", &zone),
    ];
    let template = text(&admin.call("registerTemplate", &template).await["template"][0]["id"]);
    tokio::time::sleep(std::time::Duration::from_secs(600)).await;
    let offering = service_offering(&admin, &[("encryptroot", "true")]).await;
    let refused = deploy(&admin, "a", &[("templateid", &template), ("serviceofferingid", &offering)]).await;
    assert!(refused.expect_err("refused").contains("encryption is not supported"));

    let machine = text(&deploy(&admin, "b", &[("templateid", &template)]).await.expect("a machine")["id"]);
    let offering = disk_offering(&admin, ("encrypt", "true")).await;
    let disk =
        text(&admin.run("createVolume", &[("zoneid", &zone), ("diskofferingid", &offering)]).await.0["id"]);
    let (_, why) = admin.fails("attachVolume", &[("id", &disk), ("virtualmachineid", &machine)]).await;
    assert!(why.contains("encryption is not supported"), "{why}");
}

#[tokio::test(start_paused = true)]
async fn a_template_passes_a_lease_on_unless_the_new_machine_has_its_own() {
    let world = kit::world().await;
    let admin = world.admin();
    admin.call("updateConfiguration", &[("name", "instance.lease.enabled"), ("value", "true")]).await;
    let first = deploy(&admin, "a", &[("leaseduration", "7"), ("leaseexpiryaction", "STOP")])
        .await
        .expect("a machine");
    let template = template_parameters(&admin, &first).await;
    let template = text(&admin.run("createTemplate", &kit::borrowed(&template, &[])).await.0["id"]);
    let second = deploy(&admin, "b", &[("templateid", &template)]).await.expect("a machine");
    assert_eq!(second["leaseexpiryaction"], "STOP");
    assert_eq!(second["leaseexpirydate"], first["leaseexpirydate"]);
    let own = [("templateid", template.as_str()), ("leaseduration", "9"), ("leaseexpiryaction", "DESTROY")];
    assert_eq!(deploy(&admin, "c", &own).await.expect("a machine")["leaseexpiryaction"], "DESTROY");
}

#[tokio::test(start_paused = true)]
async fn a_template_of_a_snapshot_passes_a_lease_on() {
    let world = kit::world().await;
    let admin = world.admin();
    admin.call("updateConfiguration", &[("name", "instance.lease.enabled"), ("value", "true")]).await;
    let lease = [("leaseduration", "7"), ("leaseexpiryaction", "STOP")];
    let first = deploy(&admin, "a", &lease).await.expect("a machine");
    let template = parameters_with_snapshot(&admin, &first).await;
    let template = text(&admin.run("createTemplate", &kit::borrowed(&template, &[])).await.0["id"]);
    let second = deploy(&admin, "b", &[("templateid", &template)]).await.expect("a machine");
    assert_eq!(second["leaseexpiryaction"], "STOP");
    assert_eq!(second["leaseexpirydate"], first["leaseexpirydate"]);
}

#[tokio::test(start_paused = true)]
async fn a_users_data_is_appended_to_that_of_the_providers_template() {
    let world = kit::world().await;
    let admin = world.admin();
    admin
        .call("registerUserData", &[("name", "a"), ("userdata", &STANDARD.encode("#cloud-config\na: 1"))])
        .await;
    let data = text(&admin.only("listUserData", "userdata", &[]).await["id"]);
    let template = admin.template_id().await;
    admin
        .call(
            "linkUserDataToTemplate",
            &[("templateid", &template), ("userdataid", &data), ("userdatapolicy", "APPEND")],
        )
        .await;
    let user = world.user();
    let machine = deploy(&user, "a", &[("userdata", &STANDARD.encode("#cloud-config\nb: 2"))])
        .await
        .expect("a machine");
    let stored = user.call("getVirtualMachineUserData", &[("virtualmachineid", &text(&machine["id"]))]).await;
    assert_eq!(stored["virtualmachineuserdata"]["userdata"], STANDARD.encode("#cloud-config\na: 1\n\nb: 2"));
}
