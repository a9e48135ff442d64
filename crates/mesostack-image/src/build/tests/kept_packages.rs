//! Builds that take their packages from an earlier image.

use std::path::Path;

use mesostack_config::{PackageSource, Packages};

use super::*;
use crate::{
    kept::{self, NewImage},
    recipe::ResolvedPackages,
};

fn keeping() -> FakeMachines {
    FakeMachines { keeps_packages: true, ..FakeMachines::default() }
}

async fn build(cloud: &SimulatedCloud, recipe: &Recipe) -> Result<Built> {
    cloud.builder(&keeping()).build(&spec(), recipe, &options()).await
}

fn deployed_machines(cloud: &SimulatedCloud) -> usize {
    cloud.transport.calls().iter().filter(|call| *call == "deployVirtualMachine").count()
}

#[tokio::test(start_paused = true)]
async fn only_a_build_after_an_image_with_kept_packages_starts_a_third_machine() {
    let cloud = SimulatedCloud::start().await;
    let recipe = recipe().await;
    cloud.builder(&FakeMachines::default()).build(&spec(), &recipe, &options()).await.unwrap();
    for (recipe, machines) in [(&recipe, 2), (&recipe, 3), (&recipe.clone().downloading(), 2)] {
        let before = deployed_machines(&cloud);
        build(&cloud, recipe).await.unwrap();
        assert_eq!((deployed_machines(&cloud) - before, cloud.contents().await), (machines, Vec::new()));
    }
    let unchanged = cloud.builder(&keeping()).build_if_changed(&spec(), &recipe, &options()).await;
    assert!(matches!(unchanged, Err(Error::Unchanged { .. })));
    assert_eq!(cloud.contents().await, Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn no_refusal_lost_reply_or_kill_leaves_the_third_machine_behind() {
    let cloud = SimulatedCloud::start().await;
    let recipe = recipe().await;
    build(&cloud, &recipe).await.unwrap();
    // The third machine is destroyed within these calls.
    for call in 1..=20 {
        for fault in [CallFault::Refused, CallFault::Lost] {
            cloud.transport.set_fault(fault(cloud.transport.calls().len() + call));
            build(&cloud, &recipe).await.ok();
            assert_eq!(cloud.contents().await, Vec::<String>::new(), "call {call}");
        }
        let kill = Arc::new(Notify::new());
        cloud.transport.set_fault(CallFault::Notify(cloud.transport.calls().len() + call, kill.clone()));
        tokio::select! {
            _ = build(&cloud, &recipe) => panic!("call {call} was not made"),
            () = kill.notified() => sleep(Duration::from_secs(300)).await,
        }
        for left in leftover::find(&cloud.client).await.unwrap() {
            remove(&cloud, &left.build).await;
        }
        assert_eq!(cloud.contents().await, Vec::<String>::new(), "call {call}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_copy_is_the_last_only_if_no_other_image_has_it() {
    let cloud = SimulatedCloud::without_user_expunge().await;
    let recipe = recipe().await;
    let first = build(&cloud, &recipe).await.unwrap().template;
    let second = build(&cloud, &recipe).await.unwrap().template;
    let images = kept::list(&cloud.client, "devcloud").await.unwrap();
    assert_eq!(kept::last_copies(&images, &[&first]), []);
    let last = kept::last_copies(&images, &[&first, &second]);
    assert_eq!(last, [kept::LastCopy { image: second, files: "mesos.deb".to_owned() }]);
}

#[tokio::test(start_paused = true)]
async fn the_exported_folder_builds_an_image_which_then_replaces_that_folder() {
    let cloud = SimulatedCloud::start().await;
    let parent = tempfile::tempdir().unwrap();
    let folder = &parent.path().join("packages");
    let recipe = recipe().await;
    let export = async || {
        cloud.builder(&keeping()).export_packages(&spec(), &recipe, &options(), folder).await.unwrap()
    };
    let of_folder = async |path: &Path| {
        let packages = Packages::Debs(vec![PackageSource::Folder(path.to_owned())]);
        Recipe::new(&ResolvedPackages::load(&packages, None).await.unwrap(), &[])
    };
    assert!(export().await.is_none());
    let built = build(&cloud, &recipe).await.unwrap();
    assert_eq!((export().await.unwrap().image, cloud.contents().await), (built.template, Vec::new()));

    let elsewhere = of_folder(Path::new("/nonexistent/packages")).await;
    assert!(build(&cloud, &elsewhere).await.unwrap_err().to_string().contains("was not built from it"));
    build(&cloud, &of_folder(folder).await).await.unwrap();
    let unchanged = cloud.builder(&keeping()).build_if_changed(&spec(), &elsewhere, &options()).await;
    assert!(matches!(unchanged, Err(Error::Unchanged { .. })), "{unchanged:?}");

    let mut refill = std::process::Command::new("sh");
    assert!(
        refill
            .args(["-c", "echo 2 >mesos.deb && sha256sum *.deb >SHA256SUMS"])
            .current_dir(folder)
            .status()
            .unwrap()
            .success()
    );
    let other = of_folder(folder).await;
    assert!(build(&cloud, &other).await.unwrap_err().to_string().contains("may be outdated"));
    build(&cloud, &other.downloading()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_folder_for_another_distribution_is_refused_before_anything_is_created() {
    let cloud = SimulatedCloud::start().await;
    let folder = tempfile::tempdir().unwrap();
    let script = "echo 1 >mesos.deb && echo 2 >marathon.tar && echo 'a mesos.deb ubuntu-24.04-amd64' >sources.txt \
        && sha256sum * >SHA256SUMS";
    let mut fill = std::process::Command::new("sh");
    assert!(fill.args(["-c", script]).current_dir(folder.path()).status().unwrap().success());
    let text = format!(
        "cloud.zone = 'devcloud'\naccess.allow = ['192.0.2.1']\nimage.packages.folder = '{}'",
        folder.path().display()
    );
    let spec = Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap().0;
    let recipe = Recipe::of_spec(&spec, None).await.unwrap();
    for error in [
        cloud.builder(&keeping()).build(&spec, &recipe, &options()).await.unwrap_err(),
        validate::everything(&cloud.client, &spec, &recipe).await.unwrap_err(),
        validate::needed_sources(&cloud.client, &spec).await.unwrap_err(),
    ] {
        assert!(error.to_string().contains("is for Ubuntu 24.04, and the base is Debian 12"), "{error}");
    }
    assert!(cloud.transport.calls().iter().all(|call| call.starts_with("list")));
}

#[tokio::test(start_paused = true)]
async fn only_another_version_source_or_release_is_downloaded_again() {
    let cloud = SimulatedCloud::start().await;
    let mut spec = spec();
    spec.image.access = BuildAccess::None;
    let recipe = Recipe::of_spec(&spec, None).await.unwrap();
    let builder = cloud.builder(&keeping());
    let options = options();
    tokio::select! {
        built = builder.build(&spec, &recipe, &options) => drop(built.unwrap()),
        () = power_off(&cloud, true) => unreachable!(),
    }
    let images = kept::list(&cloud.client, "devcloud").await.unwrap();
    // The keys of `clusterd`, the base, and whether Mesos and Marathon are downloaded.
    for (keys, base_name, expected) in [
        ("", "bookworm-2027-03", (false, false)),
        ("", "debian-cloud-2027", (false, false)),
        ("key = 'https://example.org/renewed'", "Debian 12", (false, false)),
        ("version = '1.11.0-0.9.1'", "Debian 12", (true, false)),
        ("mirror = 'https://example.org'", "Debian 12", (true, false)),
        ("marathon = 'example.org/marathon:2'", "Debian 12", (false, true)),
        ("", "Ubuntu 24.04", (true, false)),
    ] {
        let text =
            format!("cloud.zone = 'z'\naccess.allow = ['192.0.2.1']\n[image.packages.clusterd]\n{keys}");
        let recipe = Recipe::of_spec(&Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap().0, None)
            .await
            .unwrap();
        let supply = recipe.supply(&images, NewImage { name: "other", base_id: "new", base_name }).unwrap();
        assert_eq!((supply.downloads_mesos(), supply.downloads_marathon()), expected, "{keys}, {base_name}");
        assert_eq!(supply.is_for_new_release, base_name == "Ubuntu 24.04");
    }
}
