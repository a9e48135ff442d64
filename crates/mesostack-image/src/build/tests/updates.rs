//! Builds that are repeated for the distribution's updates.

use super::*;
use crate::manifest::Manifest;

#[tokio::test(start_paused = true)]
async fn a_build_without_changes_leaves_no_template_even_if_failed_builds_are_kept() {
    let cloud = SimulatedCloud::with_hypervisor("KVM").await;
    let spec = spec();
    let recipe = recipe().await;
    let builder = cloud.builder(&FakeMachines::default());
    let keeping = || Options { on_error: OnError::Keep, build: BuildId::random(), ..options() };
    let first = builder.build_if_changed(&spec, &recipe, &keeping()).await.unwrap();
    let second = builder.build_if_changed(&spec, &recipe, &keeping()).await.unwrap_err();
    assert!(matches!(second, Error::Unchanged { template } if template == first.template));
    assert!(cloud.client.list(&ListVirtualMachines::new()).await.unwrap().is_empty());
    assert_eq!(catalogue::list(&cloud.client, "devcloud").await.unwrap().len(), 1);

    for _ in 0..2 {
        builder.build(&spec, &recipe, &keeping()).await.unwrap();
    }
    let mut images = catalogue::list(&cloud.client, "devcloud").await.unwrap();
    assert_eq!(catalogue::surplus(&images, "mesos", 2), [&images[2]]);
    assert!(catalogue::surplus(&images, "other", 1).is_empty());
    images[2].machines.push("mesos-agent-1".to_owned());
    assert_eq!(catalogue::surplus(&images, "mesos", 1), [&images[1]]);
}

#[test]
fn packages_and_marathons_container_image_count_as_changes_and_the_time_does_not() {
    let manifest = |packages: &[(&str, &str)], marathon: &str| Manifest {
        kept: Vec::new(),
        kept_checksums: String::new(),
        head: crate::manifest::tests::head(),
        system: String::new(),
        programs: [("marathon".to_owned(), marathon.to_owned())].into(),
        packages: packages
            .iter()
            .map(|(name, version)| ((*name).to_owned(), (*version).to_owned()))
            .collect(),
    };
    let earlier = manifest(&[("a", "1"), ("b", "1")], "m@1");
    for (mut later, changed) in [
        (earlier.clone(), ""),
        (manifest(&[("a", "2"), ("c", "1")], "m@1"), "abc"),
        (manifest(&[("a", "1"), ("b", "1")], "m@2"), "marathon"),
    ] {
        later.head.built = jiff::Timestamp::MAX;
        assert_eq!(
            later.changes_since(&earlier).into_iter().map(|change| change.name).collect::<String>(),
            changed
        );
        assert_eq!(later.contents_digest(&[]) == earlier.contents_digest(&[]), changed.is_empty());
    }
}
