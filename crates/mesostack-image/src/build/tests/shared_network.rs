//! Builds in a shared network, where no router stands before the machines.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use cloudstack::{
    Id,
    resource::{DestroyVirtualMachine, GetVirtualMachineUserData, ListSecurityGroups},
};
use devcloud::SharedNetwork;
use secrecy::ExposeSecret as _;

use super::*;
use crate::{permissions, testing::EXPUNGE_DELAY};

async fn in_shared_network(cloud: &SimulatedCloud, has_groups: bool) -> Spec {
    cloud
        .zone
        .add_shared_network(SharedNetwork::new(SharedNetwork::DEFAULT_RANGE, has_groups))
        .await
        .unwrap();
    let mut spec = spec();
    spec.network.existing = true;
    spec.network.name = "shared".to_owned();
    spec
}

fn has_warning(recorded: &RecordedEvents, text: &str) -> bool {
    recorded.warnings().iter().any(|message| message.contains(text))
}

async fn user_data_of(cloud: &SimulatedCloud, machine: &Id) -> String {
    let reply = cloud.client.call(&GetVirtualMachineUserData::new(machine)).await.unwrap();
    String::from_utf8(STANDARD.decode(reply.user_data.unwrap().0.expose_secret()).unwrap()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_build_needs_no_address_and_leaves_nothing() {
    for (has_groups, may_expunge) in [(false, true), (true, true), (true, false)] {
        let cloud = if may_expunge {
            SimulatedCloud::start().await
        } else {
            SimulatedCloud::without_user_expunge().await
        };
        let spec = in_shared_network(&cloud, has_groups).await;
        let (machines, recorded) = (FakeMachines::default(), Arc::new(RecordedEvents::default()));
        let builder = Builder { listener: recorded.clone(), ..cloud.builder(&machines) };
        let built = builder.build(&spec, &recipe().await, &options()).await.unwrap();
        let warns = |text| has_warning(&recorded, text);
        assert_eq!([warns("`data-server`"), warns("can forge addresses")], [true, !has_groups]);
        let calls = cloud.transport.calls();
        let has = |command: &str| calls.iter().any(|call| call == command);
        assert_eq!(
            [has("associateIpAddress"), has("createNetwork"), has("createSecurityGroup")],
            [false, false, has_groups]
        );
        let allowed = [permissions::CLUSTER, permissions::IMAGE, permissions::SHARED_NETWORK].concat();
        assert!(calls.iter().all(|call| allowed.contains(&call.as_str())), "{calls:?}");
        assert_eq!(built.leftovers, None);
        assert_eq!(cloud.contents().await, ["network shared"]);
    }
}

#[tokio::test(start_paused = true)]
async fn the_group_of_a_failed_build_admits_only_ssh_and_is_removed_after_the_expunge() {
    let cloud = SimulatedCloud::without_user_expunge().await;
    let spec = in_shared_network(&cloud, true).await;
    let options = Options { on_error: OnError::Keep, ..options() };
    let machines = FakeMachines { fail: Some("apt-get -q install"), ..FakeMachines::default() };
    cloud.builder(&machines).build(&spec, &recipe().await, &options).await.unwrap_err();
    let machine = cloud.client.list(&ListVirtualMachines::new()).await.unwrap().remove(0);
    let group = cloud
        .client
        .list(&ListSecurityGroups::new().id(&machine.security_groups[0].id))
        .await
        .unwrap()
        .remove(0);
    let mut rules = Vec::from_iter(
        group.ingress_rules.iter().map(|rule| (rule.start_port, rule.end_port, rule.cidr.as_deref())),
    );
    rules.sort();
    assert_eq!(rules, [(Some(22), Some(22), None), (Some(22), Some(22), Some("198.18.0.1/32"))]);

    // Somebody else destroys the machine, which stays in the group.
    cloud.client.run(&DestroyVirtualMachine::new(&machine.id), JobLength::Long, in_a_while()).await.unwrap();
    let removed = leftover::remove(&cloud.client, &options.build, in_a_while(), |_| {}).await.unwrap();
    assert!(removed.remark().unwrap().starts_with("security group"), "{removed:?}");
    sleep(EXPUNGE_DELAY * 2).await;
    let left = leftover::find(&cloud.client).await.unwrap().remove(0);
    assert!(left.expires_at().is_some(), "`image gc` needs the group's age");
    remove(&cloud, &options.build).await;
    assert_eq!(cloud.contents().await, ["network shared"]);
}

#[tokio::test(start_paused = true)]
async fn the_machine_with_kept_packages_admits_only_a_machine_that_builds_itself() {
    let cloud = SimulatedCloud::start().await;
    let mut spec = in_shared_network(&cloud, true).await;
    let (recipe, machines) =
        (recipe().await, FakeMachines { keeps_packages: true, ..FakeMachines::default() });
    let builder = cloud.builder(&machines);
    builder.build(&spec, &recipe, &options()).await.unwrap();
    spec.image.access = BuildAccess::None;
    let options = options();
    let watch = async {
        let running = ListVirtualMachines::new().state("Running");
        let machines = loop {
            sleep(Duration::from_secs(1)).await;
            let machines = cloud.client.list(&running).await.unwrap();
            if machines.len() == 2 {
                break machines;
            }
        };
        let named = |name: String| machines.iter().find(|machine| machine.name == name).unwrap();
        let address = machine::address(named(options.build.name())).unwrap();
        let rules = user_data_of(&cloud, &named(options.build.earlier_machine_name()).id).await;
        assert_eq!(rules.matches("ip saddr").count(), 1, "{rules}");
        assert!(rules.contains(&format!("ip saddr {address}/32 tcp dport 22 accept")), "{rules}");
        power_off(&cloud, true).await;
    };
    tokio::select! {
        built = builder.build(&spec, &recipe, &options) => built.unwrap(),
        () = watch => unreachable!(),
    };
    assert_eq!(cloud.contents().await, ["network shared"]);
}

#[tokio::test(start_paused = true)]
async fn the_check_before_a_build_warns_of_neighbours_also_if_the_user_arranges_the_access() {
    let cloud = SimulatedCloud::start().await;
    in_shared_network(&cloud, true).await;
    let mut spec = spec();
    spec.image.network = Some("shared".to_owned());
    spec.image.access = BuildAccess::None;
    let checked = validate::everything(&cloud.client, &spec, &recipe().await).await.unwrap();
    assert!(checked.warnings.concat().contains("`data-server`"), "{checked:?}");
}

#[tokio::test(start_paused = true)]
async fn an_export_of_packages_warns_of_neighbours_and_leaves_nothing() {
    let cloud = SimulatedCloud::start().await;
    let spec = in_shared_network(&cloud, true).await;
    let (recipe, machines) =
        (recipe().await, FakeMachines { keeps_packages: true, ..FakeMachines::default() });
    cloud.builder(&machines).build(&spec, &recipe, &options()).await.unwrap();
    let recorded = Arc::new(RecordedEvents::default());
    let builder = Builder { listener: recorded.clone(), ..cloud.builder(&machines) };
    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().join("packages");
    assert!(builder.export_packages(&spec, &recipe, &options(), &folder).await.unwrap().is_some());
    assert!(has_warning(&recorded, "`data-server`"));
    assert_eq!(cloud.contents().await, ["network shared"]);
}
