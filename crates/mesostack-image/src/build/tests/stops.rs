//! Builds without access whose machines are stopped from outside.

use cloudstack::{Client, resource::StopVirtualMachine};

use super::*;

/// Runs a build without access while `meanwhile` acts on its machines. Returns the result and the warnings.
async fn build(cloud: &SimulatedCloud, meanwhile: impl Future<Output = ()>) -> (Result<Built>, String) {
    let mut spec = spec();
    let recipe = recipe().await;
    let options = options();
    spec.image.access = BuildAccess::None;
    let recorded = Arc::new(RecordedEvents::default());
    let builder = Builder { listener: recorded.clone(), ..cloud.builder(&FakeMachines::default()) };
    let built = tokio::select! {
        built = builder.build(&spec, &recipe, &options) => built,
        () = meanwhile => unreachable!(),
    };
    assert_eq!(cloud.contents().await, Vec::<String>::new());
    assert_eq!(catalogue::list(&cloud.client, "devcloud").await.unwrap().len(), usize::from(built.is_ok()));
    (built, recorded.warnings().concat())
}

/// Lets `caller` stop one of the two machines. The other one powers itself off.
async fn stop(cloud: &SimulatedCloud, caller: &Client, the_test_machine: bool) {
    loop {
        sleep(Duration::from_secs(20)).await;
        for machine in cloud.client.list(&ListVirtualMachines::new()).await.unwrap() {
            if machine.state != VirtualMachineState::Running {
                continue;
            } else if machine.name.ends_with("-try") == the_test_machine {
                caller.start(&StopVirtualMachine::new(&machine.id)).await.unwrap();
            } else {
                cloud.simulator.power_off(machine.id.as_str().parse().unwrap());
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_stop_by_the_owner_or_an_administrator_creates_no_image() {
    for (by_admin, the_test_machine) in [(false, false), (false, true), (true, false), (true, true)] {
        let cloud = SimulatedCloud::start().await;
        let (caller, user) = if by_admin { (&cloud.admin, "admin") } else { (&cloud.client, "mesostack") };
        let error = build(&cloud, stop(&cloud, caller, the_test_machine)).await.0.unwrap_err().to_string();
        assert!(error.contains(&format!("the user {user} stopped it")), "{error}");
        assert_eq!(error.contains("-try "), the_test_machine, "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_stop_on_a_failed_host_creates_no_image() {
    for (state, is_built) in [("Offline", false), ("Maintenance", false), ("Disabled", true)] {
        let cloud = SimulatedCloud::start().await;
        cloud.transport.set_fault(CallFault::HostsAre(state));
        match build(&cloud, power_off(&cloud, true)).await.0 {
            Ok(_) => assert!(is_built, "{state}"),
            Err(error) => assert!(!is_built && error.to_string().contains(state), "{error}"),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_role_without_events_builds_with_a_warning() {
    let cloud = SimulatedCloud::start().await;
    cloud.transport.set_fault(CallFault::Forbidden("listEvents"));
    let (built, warnings) = build(&cloud, power_off(&cloud, true)).await;
    assert!(built.is_ok() && warnings.contains("lacks listEvents"), "{built:?} {warnings}");
}
