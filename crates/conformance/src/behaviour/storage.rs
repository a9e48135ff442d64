//! Volumes, snapshots and templates.

use serde_json::Value;

use super::definition::Source::{Recorded, SourceCode};
use super::definition::behaviours;
use crate::answer::refusal;
use crate::cleanup::ResourceKind;
use crate::finding::{Verdict, ensure, has, is, lacks, shown, skipped, text};
use crate::fixture::{Fixture, Lifetime};

behaviours! { "storage":
    root_volume "A virtual machine has one root volume, which is Ready after the first start, with its size in bytes",
        Recorded("listVolumes by VM"), ["listVolumes"];
    template_created "A template of a stopped virtual machine's volume is ready when its job ends, and listed with `templatefilter=self`",
        Recorded("createTemplate; listTemplates, self with own; created"), ["createTemplate", "listVolumes"];
    template_of_running_machine "Creating a template of a running virtual machine's volume is refused at once, with 530",
        Recorded("error: createTemplate, running VM"), ["createTemplate", "listVolumes"];
    template_names_not_unique "Two templates may have the same name",
        Recorded("createTemplate, duplicate name"), ["createTemplate", "listVolumes"];
    template_deployed "A virtual machine can be deployed from the user's own template",
        Recorded("deployVirtualMachine, own template"), ["createTemplate", "listVolumes"];
    template_in_use "A template in use can be deleted only with `forced`: otherwise the job fails and says that virtual machines use it",
        Recorded("error: deleteTemplate, in use; deleteTemplate, forced"), ["createTemplate", "deleteTemplate"];
    template_deleted "A deleted template is no longer listed",
        Recorded("deleteTemplate; listTemplates, after delete"), ["createTemplate", "deleteTemplate"];
    template_renamed "The name of a template changes at once; the reply has neither its zone nor its size",
        Recorded("updateTemplate"), ["createTemplate", "updateTemplate"];
    template_source_needed "A template without a volume or a snapshot is refused",
        SourceCode("TemplateManagerImpl, createPrivateTemplateRecord"), ["createTemplate", "listOsTypes"];
    templates_executable "Public templates are listed with all fields that clients read",
        Recorded("listTemplates, executable"), [];
    snapshot "A snapshot of a volume is BackedUp when its job ends, and is deleted by a job",
        Recorded("createSnapshot; listSnapshots; deleteSnapshot"), ["createSnapshot", "listSnapshots", "deleteSnapshot"];
    data_volume "A volume is created unattached, attached to a virtual machine, detached and deleted",
        SourceCode("CreateVolumeCmd, AttachVolumeCmd, DetachVolumeCmd"), ["createVolume", "attachVolume", "detachVolume", "deleteVolume"];
    policy_overwritten "A second snapshot policy of the same volume and interval overwrites the first, with its tags",
        SourceCode("SnapshotManagerImpl, persistSnapshotPolicy"), ["createSnapshotPolicy", "listSnapshotPolicies", "deleteSnapshotPolicies"];
    policy_refused "A snapshot policy with an unknown interval, an incomplete schedule, or `maxsnaps` out of range is refused",
        SourceCode("SnapshotManagerImpl, createPolicy"), ["createSnapshotPolicy"];
    snapshot_outlasts_volume "A deleted volume loses its policies and keeps its snapshots; a volume made from one has `snapshotid` only in the job's result",
        SourceCode("VolumeServiceImpl, SnapshotJoinDaoImpl, CreateVolumeCmd"), ["createSnapshotPolicy", "createSnapshot", "createVolume"];
}

/// The root volume of a virtual machine.
async fn root_volume_of(fixture: &Fixture, machine: &str) -> Verdict<Value> {
    fixture.user.list_one("listVolumes", "volume", &[("virtualmachineid", machine), ("type", "ROOT")]).await
}

async fn root_volume(fixture: &Fixture) -> Verdict {
    let implemented = fixture.implemented_network().await?;
    let volume = root_volume_of(fixture, &implemented.machine).await?;
    is(&volume, "type", "ROOT")?;
    is(&volume, "state", "Ready")?;
    is(&volume, "virtualmachineid", implemented.machine.as_str())?;
    ensure(volume["size"].as_u64().is_some_and(|size| size >= 1 << 20), "a size in bytes", &volume["size"])?;
    ensure(text(&volume, "name")?.starts_with("ROOT-"), "ROOT-…", &volume["name"])?;
    has(&volume, &["deviceid", "zoneid", "templateid", "created", "vmname", "vmstate"])?;
    if fixture.server.root_admin {
        return has(&volume, &["storagetype", "hypervisor"]);
    }
    lacks(&volume, &["storagetype", "hypervisor", "storage", "path"])
}

/// The root volume of a virtual machine that was started and stopped.
async fn stopped_volume(fixture: &Fixture) -> Verdict<Value> {
    let implemented = fixture.implemented_network().await?;
    let machine = fixture.deploy(&implemented.network, &[], Lifetime::Behaviour).await?;
    let id = text(&machine, "id")?;
    fixture.user.run("stopVirtualMachine", &[("id", id)]).await?;
    fixture.user.wait_until("listVirtualMachines", "virtualmachine", id, ("state", "Stopped")).await?;
    root_volume_of(fixture, id).await
}

/// Creates a template of a volume. Returns the template from the job's result.
async fn create_template(fixture: &Fixture, volume: &Value, name: &str) -> Verdict<Value> {
    let by_id = [
        ("templatefilter", "executable"),
        ("id", &fixture.server.template),
        ("zoneid", &fixture.server.zone),
    ];
    let template = fixture.user.list_one("listTemplates", "template", &by_id).await?;
    let parameters = [
        ("volumeid", text(volume, "id")?),
        ("name", name),
        ("displaytext", "of the conformance suite"),
        ("ostypeid", text(&template, "ostypeid")?),
    ];
    let started = fixture.start_creation(ResourceKind::Template, "createTemplate", name, &parameters).await?;
    let end = fixture.user.wait_for_job(&started.job_id).await?;
    is(&end, "jobstatus", 1)?;
    is(&end, "jobinstancetype", "Template")?;
    Ok(end["jobresult"]["template"].clone())
}

async fn template_created(fixture: &Fixture) -> Verdict {
    let volume = stopped_volume(fixture).await?;
    let name = fixture.unique_name();
    let template = create_template(fixture, &volume, &name).await?;
    is(&template, "name", name.as_str())?;
    is(&template, "isready", true)?;
    is(&template, "status", "Download Complete")?;
    is(&template, "templatetype", "USER")?;
    is(&template, "ispublic", false)?;
    for filter in ["self", "executable"] {
        let own = [("templatefilter", filter), ("name", name.as_str())];
        let listed = fixture.user.list_one("listTemplates", "template", &own).await?;
        ensure(listed["id"] == template["id"], format!("listed under {filter}"), listed)?;
    }
    let featured = [("templatefilter", "featured"), ("name", name.as_str())];
    let none = fixture.user.call("listTemplates", &featured).await?;
    ensure(none == serde_json::json!({}), "not among the featured", none)
}

async fn template_of_running_machine(fixture: &Fixture) -> Verdict {
    fixture.require_normal_user()?;
    let implemented = fixture.implemented_network().await?;
    let volume = root_volume_of(fixture, &implemented.machine).await?;
    let ostype = fixture.user.list("listOsTypes", "ostype", &[("page", "1"), ("pagesize", "1")]).await?;
    let Some(ostype) = ostype.first() else { return Err(skipped("no OS type")) };
    let name = fixture.unique_name();
    let parameters = [
        ("volumeid", text(&volume, "id")?),
        ("name", name.as_str()),
        ("displaytext", "x"),
        ("ostypeid", text(ostype, "id")?),
    ];
    let wanted =
        refusal(530, 4250, "Internal error executing command, please contact your system administrator");
    fixture.user.refused("createTemplate", &parameters, wanted).await.map(drop)
}

async fn template_names_not_unique(fixture: &Fixture) -> Verdict {
    let volume = stopped_volume(fixture).await?;
    let name = fixture.unique_name();
    let first = create_template(fixture, &volume, &name).await?;
    let second = create_template(fixture, &volume, &name).await?;
    ensure(first["id"] != second["id"], "another template", &second["id"])
}

async fn template_deployed(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let volume = stopped_volume(fixture).await?;
    let template = create_template(fixture, &volume, &fixture.unique_name()).await?;
    let name = fixture.unique_name();
    let mut parameters = fixture.deploy_parameters(&allocated.network, &name);
    parameters.retain(|(name, _)| *name != "templateid");
    parameters.extend([("templateid", text(&template, "id")?), ("startvm", "false")]);
    let started = fixture.start_deployment(&name, &parameters).await?;
    let end = fixture.user.wait_for_job(&started.job_id).await?;
    is(&end["jobresult"]["virtualmachine"], "templateid", text(&template, "id")?)
}

async fn template_in_use(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let volume = stopped_volume(fixture).await?;
    let template = create_template(fixture, &volume, &fixture.unique_name()).await?;
    let id = text(&template, "id")?;
    let name = fixture.unique_name();
    let mut parameters = fixture.deploy_parameters(&allocated.network, &name);
    parameters.retain(|(name, _)| *name != "templateid");
    parameters.extend([("templateid", id), ("startvm", "false")]);
    let started = fixture.start_deployment(&name, &parameters).await?;
    fixture.user.wait_for_job(&started.job_id).await?;
    let message = fixture.user.fails("deleteTemplate", &[("id", id)], 431, "Unable to delete ").await?;
    // The ends of the texts of 4.22 and of 4.23.
    let ends = ["] are using it.", "because there are [1] VM instances using it."];
    ensure(ends.iter().any(|end| message.ends_with(end)), format!("one of the ends {ends:?}"), message)?;
    is(&fixture.user.run("deleteTemplate", &[("id", id), ("forced", "true")]).await?, "success", true)
}

async fn template_deleted(fixture: &Fixture) -> Verdict {
    let volume = stopped_volume(fixture).await?;
    let template = create_template(fixture, &volume, &fixture.unique_name()).await?;
    let id = text(&template, "id")?;
    is(&fixture.user.run("deleteTemplate", &[("id", id)]).await?, "success", true)?;
    let none = fixture.user.call("listTemplates", &[("templatefilter", "self"), ("id", id)]).await?;
    ensure(none == serde_json::json!({}), "{}", none)
}

async fn template_renamed(fixture: &Fixture) -> Verdict {
    let volume = stopped_volume(fixture).await?;
    let template = create_template(fixture, &volume, &fixture.unique_name()).await?;
    let (id, name) = (text(&template, "id")?, fixture.unique_name());
    let reply = fixture.user.call("updateTemplate", &[("id", id), ("name", &name)]).await?;
    is(&reply["template"], "name", name.as_str())?;
    // The reply has fewer fields than the list, and `isready` is false although the template is ready.
    is(&reply["template"], "isready", false)?;
    lacks(&reply["template"], &["zoneid", "zonename", "status", "size"])?;
    let own = [("templatefilter", "self"), ("id", id)];
    is(&fixture.user.list_one("listTemplates", "template", &own).await?, "name", name)
}

async fn template_source_needed(fixture: &Fixture) -> Verdict {
    let ostype = fixture.user.list("listOsTypes", "ostype", &[("page", "1"), ("pagesize", "1")]).await?;
    let Some(ostype) = ostype.first() else { return Err(skipped("no OS type")) };
    let name = fixture.unique_name();
    let parameters = [("name", name.as_str()), ("displaytext", "x"), ("ostypeid", text(ostype, "id")?)];
    let answer = fixture.user.send("createTemplate", &parameters).await?;
    ensure(answer.status == 431, "431", answer.summary())
}

async fn templates_executable(fixture: &Fixture) -> Verdict {
    let by_id = [
        ("templatefilter", "executable"),
        ("id", &fixture.server.template),
        ("zoneid", &fixture.server.zone),
    ];
    let template = fixture.user.list_one("listTemplates", "template", &by_id).await?;
    has(
        &template,
        &[
            "id",
            "name",
            "displaytext",
            "hypervisor",
            "format",
            "ostypeid",
            "ostypename",
            "isready",
            "isfeatured",
            "ispublic",
            "isextractable",
            "passwordenabled",
            "zoneid",
            "zonename",
            "created",
            "templatetype",
            "tags",
            "crossZones",
            "size",
        ],
    )
}

async fn snapshot(fixture: &Fixture) -> Verdict {
    let volume = stopped_volume(fixture).await?;
    let name = fixture.unique_name();
    let started = fixture
        .start_creation(
            ResourceKind::Snapshot,
            "createSnapshot",
            &name,
            &[("volumeid", text(&volume, "id")?), ("name", &name)],
        )
        .await?;
    let id = started.id.unwrap_or_default();
    let end = fixture.user.wait_for_job(&started.job_id).await?;
    is(&end, "jobstatus", 1)?;
    let snapshot = &end["jobresult"]["snapshot"];
    is(snapshot, "state", "BackedUp")?;
    is(snapshot, "name", name)?;
    is(snapshot, "volumeid", text(&volume, "id")?)?;
    is(snapshot, "snapshottype", "MANUAL")?;
    let listed = [("volumeid", text(&volume, "id")?)];
    let listed = fixture.user.list("listSnapshots", "snapshot", &listed).await?;
    ensure(listed.iter().any(|found| found["id"] == id.as_str()), "listed with its volume", shown(&listed))?;
    is(&fixture.user.run("deleteSnapshot", &[("id", &id)]).await?, "success", true)
}

async fn data_volume(fixture: &Fixture) -> Verdict {
    let id = detached_volume(fixture).await?;
    is(&fixture.user.call("deleteVolume", &[("id", &id)]).await?, "success", true)
}

/// Creates a data disk, attaches it and detaches it, so that it is Ready. Returns its id.
async fn detached_volume(fixture: &Fixture) -> Verdict<String> {
    let implemented = fixture.implemented_network().await?;
    let offerings = fixture.user.list("listDiskOfferings", "diskoffering", &[]).await?;
    let fixed = offerings.iter().filter(|offering| offering["iscustomized"] == false);
    let Some(offering) = fixed.min_by_key(|offering| offering["disksize"].as_u64().unwrap_or(u64::MAX))
    else {
        return Err(skipped("the server has no disk offering of a fixed size"));
    };
    let name = fixture.unique_name();
    let parameters = [
        ("name", name.as_str()),
        ("diskofferingid", text(offering, "id")?),
        ("zoneid", &fixture.server.zone),
    ];
    let started = fixture.start_creation(ResourceKind::Volume, "createVolume", &name, &parameters).await?;
    let id = started.id.unwrap_or_default();
    let end = fixture.user.wait_for_job(&started.job_id).await?;
    is(&end["jobresult"]["volume"], "state", "Allocated")?;
    is(&end["jobresult"]["volume"], "type", "DATADISK")?;
    let attach = [("id", id.as_str()), ("virtualmachineid", &implemented.machine)];
    let attached = fixture.user.run("attachVolume", &attach).await?;
    is(&attached["volume"], "virtualmachineid", implemented.machine.as_str())?;
    let answer = fixture.user.send("deleteVolume", &[("id", &id)]).await?;
    ensure(answer.status == 431, "431 for a volume that is attached", answer.summary())?;
    let detached = fixture.user.run("detachVolume", &[("id", &id)]).await?;
    ensure(detached["volume"].get("virtualmachineid").is_none(), "no machine", &detached["volume"])?;
    Ok(id)
}

/// Returns the parameters of a policy with one tag.
fn policy<'a>(volume: &'a str, [interval, schedule, kept, key]: [&'a str; 4]) -> [(&'a str, &'a str); 7] {
    [
        ("volumeid", volume),
        ("intervaltype", interval),
        ("schedule", schedule),
        ("maxsnaps", kept),
        ("timezone", "UTC"),
        ("tags[0].key", key),
        ("tags[0].value", "yes"),
    ]
}

async fn policy_overwritten(fixture: &Fixture) -> Verdict {
    let (user, volume) = (&fixture.user, detached_volume(fixture).await?);
    let first = user.call("createSnapshotPolicy", &policy(&volume, ["WEEKLY", "5:3:1", "1", "old"])).await?;
    let id = text(&first["snapshotpolicy"], "id")?;
    user.call("createSnapshotPolicy", &policy(&volume, ["WEEKLY", "06:04:2", "2", "new"])).await?;
    let listed = user.list_one("listSnapshotPolicies", "snapshotpolicy", &[("volumeid", &volume)]).await?;
    is(&listed, "id", id)?;
    is(&listed, "intervaltype", 2)?;
    is(&listed, "maxsnaps", 2)?;
    is(&listed, "schedule", "06:04:2")?;
    is(&listed, "timezone", "UTC")?;
    let tags = &listed["tags"];
    ensure(tags[0]["key"] == "new" && tags[1].is_null(), "only the new tag", tags)?;
    is(&user.call("deleteSnapshotPolicies", &[("id", id)]).await?, "success", true)?;
    let left = user.list("listSnapshotPolicies", "snapshotpolicy", &[("volumeid", &volume)]).await?;
    ensure(left.is_empty(), "no policy", shown(&left))
}

async fn policy_refused(fixture: &Fixture) -> Verdict {
    let volume = detached_volume(fixture).await?;
    for (wrong, why) in [
        (["YEARLY", "5:3", "1", "k"], "Unsupported interval type"),
        (["DAILY", "5", "1", "k"], "invalid schedule"),
        (["DAILY", "5:3", "0", "k"], "should be greater than 0"),
        (["DAILY", "5:3", "100000", "k"], "exceeds limit"),
    ] {
        fixture
            .user
            .refused("createSnapshotPolicy", &policy(&volume, wrong), refusal(431, 4350, why))
            .await?;
    }
    Ok(())
}

async fn snapshot_outlasts_volume(fixture: &Fixture) -> Verdict {
    let (user, volume, name) = (&fixture.user, detached_volume(fixture).await?, fixture.unique_name());
    let source = user.list_one("listVolumes", "volume", &[("id", &volume)]).await?;
    let made = user.call("createSnapshotPolicy", &policy(&volume, ["MONTHLY", "5:3:1", "1", "k"])).await?;
    let (key, value) = (("tags[0].key", "of"), ("tags[0].value", name.as_str()));
    let wanted = [("volumeid", volume.as_str()), ("name", name.as_str()), key, value];
    let started = fixture.start_creation(ResourceKind::Snapshot, "createSnapshot", &name, &wanted).await?;
    is(&user.wait_for_job(&started.job_id).await?, "jobstatus", 1)?;
    user.call("deleteVolume", &[("id", &volume)]).await?;
    let answer = user.send("listSnapshotPolicies", &[("id", text(&made["snapshotpolicy"], "id")?)]).await?;
    ensure(answer.status == 431, "431 for the policy of a deleted volume", answer.summary())?;

    let zone = ("zoneid", fixture.server.zone.as_str());
    let snapshot = user.list_one("listSnapshots", "snapshot", &[zone, key, value]).await?;
    for (field, of_volume) in [("volumeid", "id"), ("volumename", "name"), ("virtualsize", "size")] {
        is(&snapshot, field, source[of_volume].clone())?;
    }
    is(&snapshot, "zoneid", zone.1)?;
    is(&snapshot["tags"][0], "value", value.1)?;
    let id = text(&snapshot, "id")?;
    let wanted = [("name", name.as_str()), ("snapshotid", id)];
    let started = fixture.start_creation(ResourceKind::Volume, "createVolume", &name, &wanted).await?;
    is(&user.wait_for_job(&started.job_id).await?["jobresult"]["volume"], "snapshotid", id)?;
    let copy = user.list_one("listVolumes", "volume", &[("name", &name)]).await?;
    is(&copy, "state", "Ready")?;
    is(&copy, "diskofferingid", text(&source, "diskofferingid")?)?;
    lacks(&copy, &["snapshotid"])
}
