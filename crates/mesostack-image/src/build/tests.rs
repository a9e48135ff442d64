//! Builds in a simulated zone with simulated time: checks the order of calls, and that no failure leaves
//! resources behind.

use std::{sync::Arc, time::Duration};

use cloudstack::{
    JobLength,
    resource::{
        DeployVirtualMachine, ListServiceOfferings, ListTemplates, ListVirtualMachines, TemplateFilter,
        VirtualMachineState,
    },
};
use jiff::ToSpan as _;
use remote::Identity;
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};

mod existing_network;
mod hazards;
mod kept_packages;
mod limits;
mod shared_network;
mod stops;
mod tiers;
mod updates;
mod vmware;
mod without_user_expunge;

use mesostack_messages::events::Event;

use self::existing_network::network_in_use;
use super::*;
use crate::{
    catalogue,
    error::Error,
    testing::{CallFault, FakeMachines, RecordedEvents, SimulatedCloud, options, recipe, spec},
};

fn in_a_while() -> Instant {
    Instant::now() + Duration::from_secs(120)
}

/// Removes the leftovers of a build, as `image gc` does.
async fn remove(cloud: &SimulatedCloud, build: &BuildId) {
    let removed = leftover::remove(&cloud.client, build, in_a_while(), |_| {}).await.unwrap();
    assert_eq!(removed, leftover::RemovalOutcome::Complete);
}

#[tokio::test(start_paused = true)]
async fn a_simulated_zone_builds_no_image_over_ssh() {
    let cloud = SimulatedCloud::start().await;
    let machines = FakeMachines { needs_real_machines: true, ..FakeMachines::default() };
    let refused = cloud.builder(&machines).build(&spec(), &recipe().await, &options()).await.unwrap_err();
    assert!(refused.to_string().contains("virtual machines are simulated"), "{refused}");
    assert_eq!((machines.calls(), cloud.transport.calls().len()), (Vec::new(), 4));
}

#[tokio::test(start_paused = true)]
async fn a_build_takes_23_calls_in_a_fixed_order() {
    let cloud = SimulatedCloud::start().await;
    let machines = FakeMachines::default();
    let spec = spec();
    let recipe = recipe().await;
    let built = cloud.builder(&machines).build(&spec, &recipe, &options()).await.unwrap();

    let mut calls = cloud.transport.calls();
    assert_eq!((calls.len(), calls.remove(4).as_str()), (23, "listAccounts"));
    let mut look_ups = calls[..4].to_vec();
    look_ups.sort();
    assert_eq!(look_ups, ["listNetworkOfferings", "listServiceOfferings", "listTemplates", "listZones"]);
    assert_eq!(calls[4..7], ["createNetwork", "associateIpAddress", "createEgressFirewallRule"]);
    let mut written_down = calls[7..9].to_vec();
    written_down.sort();
    assert_eq!(written_down, ["createFirewallRule", "deployVirtualMachine"]);
    assert_eq!(calls[9..12], ["createPortForwardingRule", "startVirtualMachine", "listVolumes"]);
    assert_eq!(calls[12..14], ["stopVirtualMachine", "createTemplate"]);
    let mut side_by_side = calls[14..17].to_vec();
    side_by_side.sort();
    assert_eq!(side_by_side, ["createTags", "deployVirtualMachine", "destroyVirtualMachine"]);
    assert_eq!(
        calls[17..],
        [
            "createPortForwardingRule",
            "startVirtualMachine",
            "updateTemplate",
            "destroyVirtualMachine",
            "deleteNetwork"
        ]
    );

    assert_eq!(built.leftovers, None);
    assert_eq!(cloud.contents().await, Vec::<String>::new());
    let images = catalogue::list(&cloud.client, "devcloud").await.unwrap();
    assert_eq!(images.len(), 1);
    assert_eq!(
        (images[0].id.clone(), images[0].name.as_str(), images[0].ready),
        (built.template, "mesos", true)
    );
    assert_eq!(images[0].label, built.label);
    assert_eq!(images[0].label.programs["mesos"], "mesos 1.11.0");
}

#[tokio::test(start_paused = true)]
async fn the_image_has_the_size_of_the_build_machine_s_root_disk() {
    let cloud = SimulatedCloud::start().await;
    let mut spec = spec();
    let recipe = recipe().await;
    for (size, gib) in [(None, 8), (Some("30GB"), 30), (Some("2GB"), 2)] {
        spec.image.root_disk = size.map(|size| size.parse().unwrap());
        let built = cloud.builder(&FakeMachines::default()).build(&spec, &recipe, &options()).await.unwrap();
        let image = ListTemplates::new(TemplateFilter::OwnOnly).id(&built.template);
        assert_eq!(cloud.client.list(&image).await.unwrap()[0].size, Some(gib << 30));
    }
    let before = cloud.transport.calls().len();
    spec.image.root_disk = "1GB".parse().ok();
    let refused =
        cloud.builder(&FakeMachines::default()).build(&spec, &recipe, &options()).await.unwrap_err();
    assert!(refused.to_string().contains("the base Debian 12 needs 2GB"), "{refused}");
    assert!(cloud.transport.calls()[before..].iter().all(|call| call.starts_with("list")));
}

/// Steps in the order of their start, and the steps of the graph with their dependencies.
fn started_and_planned(events: &[Event]) -> (Vec<String>, Vec<(String, Vec<usize>)>) {
    let started = events.iter().filter_map(|event| match event {
        Event::Started { work, .. } => Some(work.0.to_string()),
        _ => None,
    });
    let promised = events.iter().find_map(|event| match event {
        Event::Graph { steps, .. } => Some(steps),
        _ => None,
    });
    let promised = promised.unwrap().iter().map(|step| (step.work.0.to_string(), step.after.clone()));
    (started.collect(), promised.collect())
}

#[tokio::test(start_paused = true)]
async fn a_build_runs_exactly_the_steps_of_its_graph_in_order() {
    for access in [BuildAccess::PortForwarding, BuildAccess::None] {
        let cloud = SimulatedCloud::start().await;
        let machines = FakeMachines::default();
        let mut spec = spec();
        let recipe = recipe().await;
        spec.image.access = access;
        let recorded = Arc::new(RecordedEvents::default());
        let builder = Builder { listener: recorded.clone(), ..cloud.builder(&machines) };
        let mut options = options();
        if access == BuildAccess::None {
            // Nothing powers the simulated machine off, so only the first steps are checked.
            options.lifetime = Duration::from_secs(60);
        }
        let _ = builder.build(&spec, &recipe, &options).await;
        let events = recorded.0.lock().unwrap().clone();
        let (started, promised) = started_and_planned(&events);
        for (at, (name, after)) in promised.iter().enumerate() {
            let place = |name: &String| started.iter().position(|started| started == name);
            let Some(began) = place(name) else {
                assert!(access == BuildAccess::None && at > 2, "{name} was promised");
                continue;
            };
            let before = after.iter().filter_map(|before| place(&promised[*before].0)).max();
            assert!(before.is_none_or(|before| before < began), "{name} began too early");
        }
        assert!(
            started.iter().all(|name| promised.iter().any(|(promised, _)| promised == name)),
            "{started:?}"
        );
        let jobs = |wanted: &str| {
            let of = |event: &&Event| matches!(event, Event::JobStarted { work, .. } if &*work.0 == wanted);
            events.iter().filter(of).count()
        };
        let expected = if access == BuildAccess::None { 1 } else { 2 };
        assert_eq!(jobs("prepare network"), expected, "an egress rule, and an address where one is needed");
    }
}

#[tokio::test(start_paused = true)]
async fn all_recipe_steps_run_and_the_template_is_tested() {
    let cloud = SimulatedCloud::start().await;
    let machines = FakeMachines::default();
    let recipe = recipe().await;
    cloud.builder(&machines).build(&spec(), &recipe, &options()).await.unwrap();
    let calls = machines.calls();
    assert_eq!(calls[..3], ["reach debian:2201", "other", "deliver 0"]);
    assert_eq!(calls[3], "policy-rc.d");
    let end = &calls[calls.len() - 4..];
    assert_eq!(end, ["MANIFEST_HEAD", "BUILD_KEY", "reach debian:2202", "EXPECTED_HOST"]);
    assert_eq!(calls.len(), 3 + recipe.step_count() + 2);
}

#[tokio::test(start_paused = true)]
async fn only_allowed_networks_reach_the_build_machine_and_no_key_pair_is_registered() {
    let cloud = SimulatedCloud::start().await;
    let machines = FakeMachines { unreachable: true, ..FakeMachines::default() };
    let recipe = recipe().await;
    let events = Arc::new(RecordedEvents::default());
    let builder = Builder { listener: events.clone(), ..cloud.builder(&machines) };
    let build = async { builder.build(&spec(), &recipe, &options()).await };
    let meanwhile = async {
        sleep(Duration::from_secs(60)).await;
        let says_to_whom = |event: &Event| matches!(event, Event::Waiting { waits_for, .. } if waits_for.ends_with(", open to 198.18.0.1/32 only"));
        assert!(events.0.lock().unwrap().iter().any(says_to_whom), "who waits in vain learns why");
        let rules = cloud.client.list(&cloudstack::resource::ListFirewallRules::new()).await.unwrap();
        assert_eq!(rules.len(), 1);
        assert_eq!(rules[0].cidr_list[..], ["198.18.0.1/32"]);
        assert_eq!((rules[0].start_port, rules[0].end_port), (Some(2201), Some(2202)));
        let machine = cloud.client.list(&ListVirtualMachines::new()).await.unwrap().remove(0);
        assert_eq!(machine.key_pairs[..], Vec::<String>::new());
    };
    let (built, ()) = tokio::join!(Box::pin(build), meanwhile);
    let error = built.unwrap_err();
    assert!(matches!(error, Error::Deadline { .. } | Error::Machine { .. }), "{error}");
    assert_eq!(cloud.contents().await, Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn a_call_refused_anywhere_leaves_nothing_behind() {
    let recipe = recipe().await;
    for at in 1..=23 {
        let cloud = SimulatedCloud::start().await;
        cloud.transport.set_fault(CallFault::Refused(at));
        let outcome = cloud.builder(&FakeMachines::default()).build(&spec(), &recipe, &options()).await;
        cloud.transport.set_fault(CallFault::None);
        // Only the last two calls are made after the image is finished. The fifth reads the limits, which a role may forbid.
        let is_built = at == 5 || at > 21;
        assert_eq!(outcome.is_ok(), is_built, "call {at}: {:?}", outcome.err());
        assert_eq!(cloud.contents().await, Vec::<String>::new(), "call {at}");
        let images = catalogue::list(&cloud.client, "devcloud").await.unwrap();
        assert_eq!(images.len(), usize::from(is_built), "call {at}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_reply_lost_anywhere_leaves_nothing_behind() {
    let recipe = recipe().await;
    for at in 1..=23 {
        let cloud = SimulatedCloud::start().await;
        cloud.transport.set_fault(CallFault::Lost(at));
        let outcome = cloud.builder(&FakeMachines::default()).build(&spec(), &recipe, &options()).await;
        cloud.transport.set_fault(CallFault::None);
        assert_eq!(cloud.contents().await, Vec::<String>::new(), "call {at}");
        let images = catalogue::list(&cloud.client, "devcloud").await.unwrap();
        assert_eq!(images.len(), usize::from(outcome.is_ok()), "call {at}: {:?}", outcome.err());
    }
}

#[tokio::test(start_paused = true)]
async fn cancelled_at_any_call_it_ends_early_and_leaves_nothing_behind() {
    let recipe = recipe().await;
    for at in 1..=21 {
        let cloud = SimulatedCloud::start().await;
        let builder = cloud.builder(&FakeMachines::default());
        cloud.transport.set_fault(CallFault::Cancel(at, builder.stop.clone()));
        let outcome = builder.build(&spec(), &recipe, &options()).await;
        match outcome {
            Err(Error::Cancelled { .. }) => {}
            // The last call of the build had been sent already.
            Ok(_) if at == 21 => {}
            other => panic!("call {at}: {other:?}"),
        }
        assert_eq!(cloud.contents().await, Vec::<String>::new(), "call {at}");
    }
}

#[tokio::test(start_paused = true)]
async fn killed_at_any_call_the_next_gc_removes_what_it_left() {
    let recipe = recipe().await;
    for at in 7..=23 {
        let cloud = SimulatedCloud::start().await;
        let reached = Arc::new(Notify::new());
        cloud.transport.set_fault(CallFault::Notify(at, reached.clone()));
        {
            let builder = cloud.builder(&FakeMachines::default());
            let spec = spec();
            let options = options();
            let build = builder.build(&spec, &recipe, &options);
            tokio::select! {
                outcome = build => panic!("call {at} was never made: {outcome:?}"),
                () = reached.notified() => {}
            }
        }
        for left in leftover::find(&cloud.client).await.unwrap() {
            let now = left.since.unwrap();
            assert!(!left.has_expired(now + 10.minutes()), "a live build has to be left alone");
            assert!(left.has_expired(now + 21.minutes()));
            assert_eq!(left.holder.as_deref(), Some("tester@here"));
            remove(&cloud, &left.build).await;
        }
        assert_eq!(cloud.contents().await, Vec::<String>::new(), "call {at}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_that_fails_is_quoted_and_everything_is_removed() {
    let recipe = recipe().await;
    for mark in ["policy-rc.d", "apt-get -q install", "BUILD_KEY=", "EXPECTED_HOST="] {
        let cloud = SimulatedCloud::start().await;
        let machines = FakeMachines { fail: Some(mark), ..FakeMachines::default() };
        let error = cloud.builder(&machines).build(&spec(), &recipe, &options()).await.unwrap_err();
        assert!(error.to_string().contains("exit status 1): fake failure"), "{error}");
        assert_eq!(cloud.contents().await, Vec::<String>::new());
        assert_eq!(catalogue::list(&cloud.client, "devcloud").await.unwrap(), []);
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_build_is_kept_on_request_and_its_login_reported() {
    let cloud = SimulatedCloud::start().await;
    let directory = tempfile::tempdir().unwrap();
    let machines = FakeMachines { fail: Some("BUILD_KEY="), ..FakeMachines::default() };
    let recorded = Arc::new(RecordedEvents::default());
    let builder = Builder { listener: recorded.clone(), ..cloud.builder(&machines) };
    let options =
        Options { on_error: OnError::Keep, key_directory: directory.path().to_owned(), ..options() };
    builder.build(&spec(), &recipe().await, &options).await.unwrap_err();
    let key = directory.path().join(format!("{}.key", options.build.name()));
    Identity::load(&key).unwrap();
    let reported =
        recorded.warnings().iter().any(|message| message.contains("ssh -i") && message.contains("-p 2201"));
    assert!(reported);
    assert!(!cloud.contents().await.is_empty());
    remove(&cloud, &options.build).await;
    assert_eq!(cloud.contents().await, Vec::<String>::new());
    options.build.forget_key(directory.path()).unwrap();
    assert!(!key.exists());
    // Most builds have no kept key.
    options.build.forget_key(directory.path()).unwrap();
}

#[tokio::test(start_paused = true)]
async fn all_unknown_names_are_reported_at_once_before_anything_is_created() {
    let cloud = SimulatedCloud::start().await;
    let mut spec = spec();
    spec.cloud.zone = "devclod".into();
    spec.image.offering = "t1.medim".into();
    spec.image.base = "Debain 12".into();
    let error =
        cloud.builder(&FakeMachines::default()).build(&spec, &recipe().await, &options()).await.unwrap_err();
    let text = error.to_string();
    for part in ["devcloud", "t1.medium", "Debian 12"] {
        assert!(text.contains(&format!("did you mean {part}?")), "{text}");
    }
    assert_eq!(cloud.transport.calls().len(), 4);
}

#[tokio::test(start_paused = true)]
async fn a_base_without_packages_for_mesos_is_refused_before_the_first_call() {
    let cloud = SimulatedCloud::start().await;
    let mut spec = spec();
    spec.image.base = "Debian 13".into();
    let builder = cloud.builder(&FakeMachines::default());
    let error = builder.build(&spec, &recipe().await, &options()).await.unwrap_err().to_string();
    assert!(error.contains("ClusterD has no packages for Debian 13"), "{error}");
    assert_eq!(cloud.transport.calls().len(), 0);
}

/// Powers off the build machines after they have run for a while, as their scripts would do.
async fn power_off(cloud: &SimulatedCloud, also_when_trying: bool) {
    loop {
        sleep(Duration::from_secs(20)).await;
        for machine in cloud.client.list(&ListVirtualMachines::new()).await.unwrap() {
            let trying = machine.name.ends_with("-try");
            if machine.state == VirtualMachineState::Running && (also_when_trying || !trying) {
                cloud.simulator.power_off(machine.id.as_str().parse().unwrap());
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_unattended_build_runs_by_user_data_and_ends_with_power_off() {
    let cloud = SimulatedCloud::start().await;
    let mut spec = spec();
    spec.image.access = BuildAccess::None;
    let machines = FakeMachines::default();
    let builder = cloud.builder(&machines);
    let recipe = recipe().await;
    let options = options();
    let built = tokio::select! {
        built = builder.build(&spec, &recipe, &options) => built.unwrap(),
        () = power_off(&cloud, true) => unreachable!(),
    };
    assert_eq!(machines.calls(), Vec::<String>::new());
    assert_eq!(built.manifest, None);
    assert_eq!(built.label.head.recipe, recipe.digest());
    assert_eq!(cloud.contents().await, Vec::<String>::new());
    assert!(
        !cloud
            .transport
            .calls()
            .iter()
            .any(|call| call == "associateIpAddress" || call == "createFirewallRule")
    );
}

#[tokio::test(start_paused = true)]
async fn an_unattended_build_whose_machine_only_stopped_creates_no_image() {
    let cloud = SimulatedCloud::start().await;
    let mut spec = spec();
    spec.image.access = BuildAccess::None;
    let builder = cloud.builder(&FakeMachines::default());
    let recipe = recipe().await;
    let options = options();
    // The test machine does not find the manifest, so it stays on.
    let error = tokio::select! {
        built = builder.build(&spec, &recipe, &options) => built.unwrap_err(),
        () = power_off(&cloud, false) => unreachable!(),
    };
    assert!(matches!(error, Error::Deadline { .. }), "{error}");
    assert_eq!(cloud.contents().await, Vec::<String>::new());
    assert_eq!(catalogue::list(&cloud.client, "devcloud").await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn an_image_in_use_is_not_deleted_and_its_machines_are_named() {
    let cloud = SimulatedCloud::start().await;
    let spec = spec();
    let recipe = recipe().await;
    let older = cloud.builder(&FakeMachines::default()).build(&spec, &recipe, &options()).await.unwrap();
    sleep(Duration::from_secs(5)).await;
    let newer = cloud.builder(&FakeMachines::default()).build(&spec, &recipe, &options()).await.unwrap();
    network_in_use(&cloud).await;
    let client = &cloud.client;
    let network = client.list(&cloudstack::resource::ListNetworks::new()).await.unwrap().remove(0);
    let size = client.list(&ListServiceOfferings::new().name("t1.small")).await.unwrap().remove(0).id;
    let command = DeployVirtualMachine::new(&network.zone_id, &size)
        .template_id(&newer.template)
        .network_ids([&network.id])
        .name("mesos-master-1");
    let machine = client.run(&command, JobLength::Long, in_a_while()).await.unwrap();

    let images = catalogue::list(client, "devcloud").await.unwrap();
    assert_eq!(images.iter().map(|image| &image.id).collect::<Vec<_>>(), [&newer.template, &older.template]);
    assert!(matches!(catalogue::find_image(&images, "mesos", "devcloud"), Err(Error::Ambiguous { .. })));
    assert!(matches!(catalogue::find_image(&images, "nomos", "devcloud"), Err(Error::NoSuchImage { .. })));
    assert_eq!(catalogue::outdated(&images).len(), 1);

    let image = catalogue::find_image(&images, newer.template.as_str(), "devcloud").unwrap();
    let error = catalogue::delete(client, image, in_a_while()).await.unwrap_err();
    assert!(error.to_string().contains("in use by mesos-master-1"), "{error}");

    assert_eq!(leftover::destroy_machine(client, &machine.id, in_a_while()).await.unwrap(), Deletion::Done);
    for image in catalogue::list(client, "devcloud").await.unwrap() {
        catalogue::delete(client, &image, in_a_while()).await.unwrap();
    }
    assert_eq!(catalogue::list(client, "devcloud").await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn a_custom_offering_builds_with_the_size_in_the_file() {
    let cloud = SimulatedCloud::start().await;
    let offering = [("name", "custom")];
    cloud.admin.raw("createServiceOffering", cloudstack::Effect::Write, &offering).await.unwrap();
    let machines = FakeMachines::default();
    let mut spec = spec();
    spec.image.offering = "custom".into();
    let refused = cloud.builder(&machines).build(&spec, &recipe().await, &options()).await.unwrap_err();
    assert!(matches!(&refused, Error::Obstacles { obstacles } if obstacles[0].path == "image.processors"));
    spec.image.size.processors = Some(2);
    spec.image.size.memory_mib = Some(2048);
    cloud.builder(&machines).build(&spec, &recipe().await, &options()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn the_output_of_a_build_lacks_the_passwords_of_addresses() {
    let output = Some("http://ci:sesame@packages.invalid/a.deb could not be fetched");
    let machines = FakeMachines { fail: Some("apt-get -q install"), output, ..FakeMachines::default() };
    let cloud = SimulatedCloud::start().await;
    let recorded = Arc::new(RecordedEvents::default());
    let builder = Builder { listener: recorded.clone(), ..cloud.builder(&machines) };
    let error = builder.build(&spec(), &recipe().await, &options()).await.unwrap_err();
    for text in [error.to_string(), format!("{recorded:?}")] {
        assert!(text.contains("http://packages.invalid/a.deb") && !text.contains("sesame"), "{text}");
    }
}
