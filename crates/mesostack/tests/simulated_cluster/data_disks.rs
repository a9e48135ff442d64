//! Data disks outlast the machines of their agents, and the agents too.

use std::{collections::BTreeMap, time::Duration};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use cloudstack::{
    Id, JobLength,
    resource::{
        AttachVolume, CreateVolume, DetachVolume, GetVirtualMachineUserData, ListDiskOfferings, ListVolumes,
        Volume,
    },
};
use mesostack_cluster::{discover_existing, inventory::left_disks, planner::plan_destruction};
use mesostack_config::Role;
use mesostack_operations::commands::upgrade::Options;
use secrecy::ExposeSecret;
use tokio::time::Instant;

use crate::{
    command::TestCommand,
    request::Request,
    runs::inspect,
    test_cluster::{TestCluster, file, file_with_bastion},
    upgrade::OPTIONS,
    volumes::DATABASE,
};

const KEY: &str = "agent_data_disk = \"10GB\"\n";

/// A file with one master, and agents with data disks.
pub(crate) fn file_with_disks(agents: u16) -> String {
    file(1, agents) + KEY
}

pub(crate) fn soon() -> Instant {
    Instant::now() + Duration::from_secs(600)
}

impl TestCluster {
    pub(crate) async fn data_volumes(&self) -> Vec<Volume> {
        self.client().list(&ListVolumes::new().type_("DATADISK")).await.expect("a list")
    }

    pub(crate) async fn user_data_of(&self, machine: &Id) -> String {
        let data = self.client().call(&GetVirtualMachineUserData::new(machine)).await.expect("user-data");
        let data = BASE64_STANDARD.decode(data.user_data.expect("user-data").0.expose_secret());
        String::from_utf8(data.expect("base64")).expect("text")
    }

    /// Returns the ids of the data disks by their names. Asserts that each attached one is mounted by its agent's machine.
    pub(crate) async fn data_disks(&self) -> BTreeMap<String, Id> {
        let mut disks = BTreeMap::new();
        for volume in self.data_volumes().await {
            if let Some(machine) = &volume.virtual_machine_id {
                // A substitute's name has a suffix.
                let host_name = volume.vm_name.as_deref().and_then(|name| name.split("-r").next());
                assert_eq!(host_name, volume.name.strip_suffix("-data"));
                let data = self.user_data_of(machine).await;
                assert!(data.contains(&format!("VOLUME={}", volume.id)), "{} is not mounted", volume.name);
            }
            assert_eq!(disks.insert(volume.name, volume.id), None, "two disks of one name");
        }
        disks
    }

    /// Returns the agents whose disks `mesostack list` shows as kept.
    pub(crate) async fn kept(&self) -> Vec<String> {
        left_disks(&self.client()).await.expect("a list").kept.into_iter().map(|disk| disk.agent).collect()
    }

    /// Returns how agents were removed from Mesos since the last call.
    pub(crate) fn removals(&self) -> Vec<String> {
        std::mem::take(&mut *self.nodes.removals.lock().expect("no panic"))
    }

    pub(crate) async fn plan_text(&self, request: impl Into<Request>) -> String {
        self.inspected(request).await.0.to_string()
    }
}

#[tokio::test(start_paused = true)]
async fn a_volume_on_a_data_disk_outlasts_a_replacement_and_a_new_id() {
    for file in [file_with_disks(2), file_with_bastion(1, 2) + KEY] {
        let cluster = TestCluster::new().await;
        let file = file + "[mesos.agent]\nattributes = \"rack:r1\"\n";
        assert!(cluster.plan_text(&file).await.contains("  + data disk mesos-agent-2-data (10GB, Custom)\n"));
        cluster.apply(&file).await;
        let disks = cluster.data_disks().await;
        assert_eq!(Vec::from_iter(disks.keys()), ["mesos-agent-1-data", "mesos-agent-2-data"]);
        cluster.create_volume(DATABASE);
        for request in [Request::replacing(file.clone(), "agent-2"), file.replace("r1", "r2").into()] {
            assert_eq!(cluster.inspected(&request).await.0.volume_loss().check(), Ok(()));
            cluster.apply(&request).await;
            cluster.assert_complete(&request.file).await;
            assert_eq!((cluster.data_disks().await, cluster.kept().await), (disks.clone(), vec![]));
        }
        assert_eq!(cluster.removals(), ["lost agent-2 with a disk"]);
    }
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_keeps_the_disks_and_needs_no_option() {
    let file = file_with_disks(2);
    let cluster = TestCluster::with_upgrade_model(&file).await;
    let disks = cluster.data_disks().await;
    cluster.build_newer_image("mesos-agent-1", "1.11.24").await;
    cluster.create_volume(DATABASE);
    let options = Options { only: Some(Role::Agent), ..OPTIONS };
    assert_eq!(cluster.try_upgrade(cluster.client(), &file, &options).await.expect("an upgrade").len(), 2);
    assert_eq!((cluster.data_disks().await, cluster.kept().await), (disks, vec![]));
    let mut removals = cluster.removals();
    removals.sort();
    assert_eq!(removals, ["lost agent-1 with a disk", "lost agent-2 with a disk"]);
}

#[tokio::test(start_paused = true)]
async fn heal_tells_mesos_of_a_destroyed_agent_and_attaches_its_disk_again() {
    for (file, removal) in [(file(1, 2), "lost agent-2"), (file_with_disks(2), "lost agent-2 with a disk")] {
        let cluster = TestCluster::running(&file).await;
        let disks = cluster.data_disks().await;
        cluster.destroy_machine("mesos-agent-2").await;
        let command = TestCommand::of(&cluster);
        assert!(cluster.heal_with(&command, cluster.client(), &file).await.healthy);
        assert_eq!(cluster.removals(), [removal]);
        let steps = command.journals().concat();
        let position = |name: &str| steps.iter().position(|step| step == name).expect(name);
        assert!(position("remove mesos-agent-2 from Mesos") < position("deploy mesos-agent-2"));
        assert_eq!((cluster.data_disks().await, cluster.kept().await), (disks, vec![]));
    }
}

#[tokio::test(start_paused = true)]
async fn an_extra_agent_that_was_left_does_not_take_the_place_of_a_lost_agent_with_a_disk() {
    let cluster = TestCluster::running(&file_with_disks(2)).await;
    let disks = cluster.data_disks().await;
    // An agent without a data disk, like an extra one.
    cluster.apply(file(1, 3)).await;
    cluster.destroy_machine("mesos-agent-1").await;
    cluster.apply(file_with_disks(2)).await;
    assert_eq!((cluster.data_disks().await, cluster.kept().await), (disks, vec![]));
    cluster.assert_complete(&file_with_disks(2)).await;
}

#[tokio::test(start_paused = true)]
async fn a_disk_is_kept_without_its_agent_until_it_is_deleted() {
    let cluster = TestCluster::new().await;
    let two = file_with_disks(2);
    let one = file_with_disks(1);
    cluster.apply(&two).await;
    let disks = cluster.data_disks().await;
    cluster.create_volume(DATABASE);
    let deleting = cluster.inspected(Request::deleting_disks(one.clone())).await.0;
    assert!(deleting.volume_loss().check().is_err(), "{deleting}");
    assert!(
        cluster.plan_text(&one).await.contains("kept with their persistent volumes: mesos-agent-2-data.")
    );
    cluster.apply(&one).await;
    assert_eq!(cluster.kept().await, ["mesos-agent-2"]);
    assert_eq!(cluster.removals(), ["lost agent-2 with a disk"]);
    cluster.destroy(&one).await;
    assert_eq!(cluster.kept().await, ["mesos-agent-1", "mesos-agent-2"]);

    assert!(
        cluster.plan_text(&two).await.contains("mesos-agent-2-data: attach to mesos-agent-2, with its data")
    );
    cluster.apply(&two).await;
    assert_eq!((cluster.data_disks().await, cluster.kept().await), (disks, vec![]));
    cluster.apply(&one).await;
    cluster.apply(Request::deleting_disks(one.clone())).await;
    assert_eq!(Vec::from_iter(cluster.data_disks().await.keys()), ["mesos-agent-1-data"]);
    cluster.try_run(cluster.client(), None, &Request::deleting_disks(one)).await.expect("destroyed");
    cluster.assert_empty().await;
}

#[tokio::test(start_paused = true)]
async fn destroy_names_a_volume_only_if_it_deletes_the_disk() {
    let cluster = TestCluster::new().await;
    let file = file_with_disks(2);
    cluster.apply(&file).await;
    cluster.create_volume(DATABASE);
    for (request, is_lost) in [(file.clone().into(), false), (Request::deleting_disks(file), true)] {
        let desired = cluster.desired(request);
        let observed = discover_existing(&cluster.client(), &desired).await.expect("lists");
        let mut plan = plan_destruction(&desired, &observed);
        inspect(&mut plan, &desired, &observed, &*cluster.nodes).await;
        assert_eq!(plan.volume_loss().check().is_err(), is_lost, "{plan}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_of_the_key_touches_no_existing_agent() {
    let cluster = TestCluster::new().await;
    let without = format!("risks.volumes_on_root_disks = true\nsnapshots.daily = 0\n{}", file(1, 2));
    let with = without.clone() + KEY;
    cluster.apply(&without).await;
    let assert_drift = async |file: &str, line: &str| {
        let (plan, ..) = cluster.inspected(file).await;
        assert!(plan.is_empty() && plan.to_string().contains(line), "{plan}");
    };
    assert_drift(&with, "~ agent-1, agent-2 without a data disk: `mesostack replace NODE`").await;
    cluster.create_volume(DATABASE);
    let on_root_disk = cluster.inspected(Request::replacing(with.clone(), "agent-2")).await.0;
    assert!(on_root_disk.volume_loss().check().is_err(), "{on_root_disk}");

    cluster.apply(Request::replacing(with.clone(), "agent-1")).await;
    assert_eq!(cluster.removals(), ["gone agent-1"]);
    let disks = cluster.data_disks().await;
    assert_eq!(Vec::from_iter(disks.keys()), ["mesos-agent-1-data"]);
    assert_drift(&with.replace("10GB", "20GB"), "~ agent-1 with a data disk of 10GB instead of 20GB").await;
    assert_drift(&without, "~ agent-1 with a data disk that the file does not ask for").await;
    cluster.apply(Request::replacing(without, "agent-1")).await;
    assert_eq!((cluster.data_disks().await, cluster.kept().await), (disks, vec![]));
}

#[tokio::test(start_paused = true)]
async fn a_detached_disk_is_attached_again_and_one_in_use_elsewhere_is_left_alone() {
    let cluster = TestCluster::new().await;
    let file = file_with_disks(1);
    cluster.apply(&file).await;
    let client = cluster.client();
    let disk = cluster.data_volumes().await.remove(0).id;
    client.run(&DetachVolume::new(&disk), JobLength::Long, soon()).await.expect("detached");
    cluster.apply(&file).await;
    assert_eq!(cluster.kept().await, [] as [String; 0]);

    cluster.destroy_machine("mesos-agent-1").await;
    let attach = AttachVolume::new(&disk, &cluster.machine("mesos-master-1").await);
    client.run(&attach, JobLength::Long, soon()).await.expect("attached");
    let refusal = "✗ the data disk mesos-agent-1-data of mesos-agent-1 is attached to mesos-master-1";
    assert!(cluster.plan_text(&file).await.contains(refusal));
}

#[tokio::test(start_paused = true)]
async fn one_of_the_empty_disks_of_a_repeated_call_is_used() {
    let cluster = TestCluster::new().await;
    let file = file_with_disks(1);
    let client = cluster.client();
    let (.., observed) = cluster.plan(&cluster.client(), &file).await;
    let offering = client.list(&ListDiskOfferings::new().name("Custom")).await.expect("a list").remove(0).id;
    let zone = observed.catalogue.zone.expect("a zone").id;
    for name in ["mesos-agent-1-data", "mesos-agent-1-data", "photos"] {
        let create = CreateVolume::new(name).zone_id(&zone).disk_offering_id(&offering).size(10u64);
        client.run(&create, JobLength::Short, soon()).await.expect("a volume");
    }
    cluster.apply(&file).await;
    cluster.assert_complete(&file).await;
    assert_eq!(Vec::from_iter(cluster.data_disks().await.keys()), ["mesos-agent-1-data", "photos"]);
}

#[tokio::test(start_paused = true)]
async fn only_the_first_machine_of_a_disk_is_told_that_the_disk_is_new() {
    for cluster in [TestCluster::new().await, TestCluster::with_expunge().await] {
        let file = file_with_disks(1);
        let replacement = Request::replacing(file.clone(), "agent-1");
        for (request, is_new) in [(Request::from(file), true), (replacement, false)] {
            cluster.apply(request).await;
            let data = cluster.user_data_of(&cluster.machine("mesos-agent-1").await).await;
            assert!(data.contains(&format!("IS_NEW={is_new}")), "{data}");
        }
    }
}
