//! Builds on a CloudStack with default settings: users may destroy machines but not expunge them. Destroyed
//! machines disappear from every list, but block the deletion of their network until the server expunges
//! them.

use cloudstack::resource::ListNetworks;

use super::*;
use crate::testing::{EXPUNGE_DELAY, RecordedEvents};

#[tokio::test(start_paused = true)]
async fn a_build_succeeds_and_its_network_is_removed_later() {
    let cloud = SimulatedCloud::without_user_expunge().await;
    let spec = spec();
    let recipe = recipe().await;
    let options = options();
    let built = cloud.builder(&FakeMachines::default()).build(&spec, &recipe, &options).await.unwrap();
    let left = built.leftovers.unwrap();
    assert!(left.contains(&options.build.name()) && left.contains("`mesostack image gc`"), "{left}");
    assert!(built.took < Duration::from_secs(180), "it waited for nothing: {:?}", built.took);
    assert_eq!(catalogue::list(&cloud.client, "devcloud").await.unwrap().len(), 1);

    // Before the server expunges the machine, the removal ends soon and reports the rest.
    let began = Instant::now();
    let removed = leftover::remove(&cloud.client, &options.build, in_a_while(), |_| {}).await.unwrap();
    assert!(removed.remark().unwrap().contains("a day"), "{removed:?}");
    assert!(began.elapsed() < Duration::from_secs(20), "{:?}", began.elapsed());

    sleep(EXPUNGE_DELAY * 2).await;
    remove(&cloud, &options.build).await;
    assert_eq!(cloud.contents().await, Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn a_failed_build_ends_soon_and_leaves_no_template() {
    let recipe = recipe().await;
    for mark in ["apt-get -q install", "EXPECTED_HOST="] {
        let cloud = SimulatedCloud::without_user_expunge().await;
        let options = options();
        let machines = FakeMachines { fail: Some(mark), ..FakeMachines::default() };
        let recorded = Arc::new(RecordedEvents::default());
        let builder = Builder { listener: recorded.clone(), ..cloud.builder(&machines) };
        let began = Instant::now();
        let error = builder.build(&spec(), &recipe, &options).await.unwrap_err();
        assert!(matches!(error, Error::Step { .. }), "{error}");
        assert!(began.elapsed() < Duration::from_secs(180), "{:?}", began.elapsed());
        let reported = recorded.0.lock().unwrap().iter().any(|event| {
            matches!(event, Event::Done { work, detail: Some(detail), .. }
                if &*work.0 == "clean up" && detail.contains("`mesostack image gc`"))
        });
        assert!(reported, "the remaining network has to be reported");
        let networks = cloud.client.list(&ListNetworks::new()).await.unwrap();
        assert_eq!(networks.len(), 1);
        sleep(EXPUNGE_DELAY * 2).await;
        remove(&cloud, &options.build).await;
        assert_eq!(cloud.contents().await, Vec::<String>::new(), "{mark}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_rule_remains_in_an_existing_network() {
    let recipe = recipe().await;
    for mark in [None, Some("BUILD_KEY="), Some("EXPECTED_HOST=")] {
        let cloud = SimulatedCloud::without_user_expunge().await;
        network_in_use(&cloud).await;
        let before = cloud.contents().await;
        let mut spec = spec();
        spec.image.network = Some("office".into());
        let machines = FakeMachines { fail: mark, ..FakeMachines::default() };
        let outcome = cloud.builder(&machines).build(&spec, &recipe, &options()).await;
        assert_eq!(
            outcome.as_ref().map(|built| built.leftovers.clone()).ok(),
            mark.is_none().then_some(None)
        );
        assert_eq!(cloud.contents().await, before, "{mark:?}");
    }
}
