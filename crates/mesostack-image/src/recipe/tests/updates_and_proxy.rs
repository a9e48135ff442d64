//! The distribution's updates, and the proxy of a build.

use std::path::Path;

use mesostack_config::Spec;

use super::{Recipe, circumstances, sandbox};

async fn load(keys: &str) -> (Spec, Recipe) {
    let text = format!("cloud.zone = 'z'\naccess.allow = ['192.0.2.1']\n{keys}");
    let spec = Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap().0;
    (spec.clone(), Recipe::of_spec(&spec, None).await.unwrap())
}

/// Installs version 1 of the packages `plain` and `held`. A local archive has version 2, which needs a further package.
const OUTDATED: &str = r#"
mkdir -p /archive/package/DEBIAN && cd /archive && : >/var/lib/dpkg/status
make_package() {
    printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: t\nDescription: t\n%b' "$@" | tee -a Packages >package/DEBIAN/control
    dpkg-deb --build package "$1$2.deb"
    printf 'Filename: ./%s\nSize: %s\nSHA256: %.64s\n\n' "$1$2.deb" "$(stat -c %s "$1$2.deb")" "$(sha256sum "$1$2.deb")" >>Packages
}
make_package further 1
for name in plain held; do make_package $name 1 && dpkg -i ${name}1.deb && make_package $name 2 'Depends: further\n'; done
apt-mark hold held
echo 'deb [trusted=yes] file:/archive ./' >/etc/apt/sources.list
"#;

#[tokio::test]
#[ignore = "needs root on Debian or Ubuntu"]
async fn updates_are_installed_with_their_new_dependencies_unless_the_file_says_no() {
    for (keys, is_updated) in [("", true), ("image.updates = false", false)] {
        let mut steps = load(keys).await.1.steps(&circumstances());
        steps.truncate(steps.iter().position(|step| step.name.contains("ZooKeeper")).unwrap());
        steps.iter_mut().for_each(|step| step.script.insert_str(0, "exec 2>&1\n"));
        let said = sandbox::run(OUTDATED, &steps).unwrap();
        assert_eq!(said.contains("Setting up plain (2)"), is_updated, "{said}");
        assert_eq!(said.contains("holds back the updates of these packages: held."), is_updated, "{said}");
    }
}

#[tokio::test]
async fn the_proxy_is_in_each_step_but_not_in_the_digest_or_in_user_data() {
    let (spec, recipe) = load("network.proxy = 'http://ada:sesame@proxy:3128'\nimage.access = 'none'").await;
    let steps = recipe.steps(&circumstances());
    assert!(
        steps.iter().all(|step| step.script.starts_with("export http_proxy=http://ada:sesame@proxy:3128 "))
    );
    assert_eq!(recipe.digest(), load("").await.1.digest());
    assert!(!format!("{recipe:?} {steps:?}").contains("sesame"));
    assert!(
        crate::validate::recipe(&spec, &recipe).unwrap_err().to_string().contains("the proxy's password")
    );
}

#[test]
#[ignore = "needs root on Debian or Ubuntu"]
fn a_kernel_counts_as_replaced_by_a_later_kernel_of_its_flavour_and_by_a_new_file() {
    // The running kernel, another installed kernel, the time of the files, and the metric.
    for (running, other, written, metric) in [
        ("6.1.0-9-cloud-amd64", "6.1.0-10-cloud-amd64", 0_u64, 1),
        ("6.1.0-10-cloud-amd64", "6.1.0-9-cloud-amd64", 0, 0),
        ("6.1.0-10-cloud-amd64", "6.1.0-9-cloud-amd64", 1 << 40, 1),
        ("6.1.0-9-amd64", "6.1.0-10-cloud-amd64", 0, 0),
        ("6.12.9+deb13-cloud-amd64", "6.12.10+deb13-cloud-amd64", 0, 1),
        ("6.8.0-99-generic", "6.8.0-100-generic", 0, 1),
    ] {
        let script = format!(
            "set +e; mkdir -p /boot; rm -f /boot/vmlinuz-*; touch /boot/vmlinuz-{{{running},{other}}}
             uname() {{ echo {running}; }}; stat() {{ echo {written}; }}; systemd-detect-virt() {{ false; }}\n{}",
            include_str!("../scripts/update-metrics.sh")
        );
        let said = sandbox::run(&script, &[]).unwrap();
        assert!(
            said.contains(&format!("mesostack_kernel_replaced {metric}\n")),
            "{running}, {other}: {said}"
        );
    }
}
