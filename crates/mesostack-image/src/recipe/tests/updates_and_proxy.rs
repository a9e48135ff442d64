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

/// Installs version 1 of three packages. `publish SUITE PACKAGE VERSION` adds a version to a local archive.
const SUITES: &str = r#"
entry() { printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: t\nDescription: t\n%s\n\n' "$@"; }
for name in hidden plain current; do entry $name 1 'Status: install ok installed'; done >/var/lib/dpkg/status
publish() {
    mkdir -p /archive/$1 && cd /archive/$1
    entry $2 $3 "Filename: $2.deb" >>Packages
    printf 'Origin: Test\nSuite: %s\nCodename: one\nSHA256:\n %.64s %s Packages\n' $1 "$(sha256sum Packages)" $(stat -c %s Packages) >Release
    echo "deb [trusted=yes] file:/archive/$1 ./" >/etc/apt/sources.list.d/$1.list
    apt-get -qq update >&2
}
"#;

#[test]
#[ignore = "needs root on Debian or Ubuntu"]
fn waiting_updates_are_counted_without_the_collector_and_a_later_version_hides_no_security_update() {
    let pending = |versions: &str| {
        let script = format!(
            "{SUITES}{versions}\nset +e; rm -rf /usr/share/prometheus-node-exporter-collectors\n{}{}",
            mesostack_node::WAITING_UPDATES_SCRIPT,
            include_str!("../scripts/update-metrics.sh")
        );
        let said = sandbox::run(&script, &[]).unwrap();
        let lines = said.lines().filter_map(|line| line.strip_prefix("apt_upgrades_pending"));
        let mut lines = lines.map(str::to_owned).collect::<Vec<_>>();
        lines.sort();
        lines
    };
    assert_eq!(pending("publish security current 1"), [r#"{origin="",arch=""} 0"#]);
    assert_eq!(
        pending(
            "publish security hidden 2; publish updates hidden 3; publish security plain 1; publish updates plain 2"
        ),
        [
            r#"{origin="Test:one/updates",arch="all"} 1"#,
            r#"{origin="Test:one/updates,Test:one/security",arch="all"} 1"#
        ]
    );
}

#[test]
#[ignore = "needs root on Debian or Ubuntu"]
fn the_built_in_time_servers_end_with_an_address_and_a_list_of_the_base_stays() {
    let settings = |of_base: &str| {
        let script = format!(
            "mkdir -p /etc/systemd; rm -rf {{/etc,/usr/lib}}/systemd/timesyncd.conf.d
             echo '#FallbackNTP=a.test b.test\n{of_base}' >/etc/systemd/timesyncd.conf\n{}cat /etc/systemd/timesyncd.conf.d/*",
            include_str!("../scripts/time_servers.sh")
        );
        sandbox::run(&script, &[]).unwrap()
    };
    assert!(settings("").ends_with("ConnectionRetrySec=5min\nFallbackNTP=a.test b.test 127.0.0.1\n"));
    assert!(!settings("FallbackNTP=own.test").contains("FallbackNTP"));
}
