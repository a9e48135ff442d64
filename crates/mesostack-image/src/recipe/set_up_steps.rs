//! The order of the steps that set a build's machine up.

use mesostack_config::TaskFeatures;
use mesostack_node::{self as node, quote};

use super::{
    Additions, CHECK, FOREIGN_UNITS, File, REFRESH_LISTS, ResolvedPackages, SUPPORT, Step, UNNEEDED_SOURCES,
    UPDATES_KIND, marathon_name,
    package_steps::package_steps,
    script,
    sources::{base_packages, install},
    staging_path,
};

/// Path of the class data archive of Marathon.
const MARATHON_ARCHIVE: &str = "/usr/lib/mesostack/marathon.jsa";

/// Returns the steps before the manifest and the seal.
pub(super) fn set_up_steps(
    material: &ResolvedPackages,
    ours: &[File],
    our_units: &str,
    additions: &Additions,
    features: TaskFeatures,
) -> Vec<Step> {
    let marathon_image = marathon_name(material);
    let marathon = ("MARATHON_IMAGE", marathon_image.as_str());
    let units = [("OUR_UNITS", our_units), ("FOREIGN_UNITS", FOREIGN_UNITS)];
    let mut steps = vec![
        Step { name: "prepare", kind: "prepare", script: script(&[], &[include_str!("scripts/prepare.sh")]) },
        Step {
            name: "refresh package lists",
            kind: "refresh_package_lists",
            script: script(&[], &[REFRESH_LISTS, UNNEEDED_SOURCES, include_str!("scripts/index.sh")]),
        },
        Step {
            name: "install updates",
            kind: UPDATES_KIND,
            script: script(&[], &[include_str!("scripts/updates.sh")]),
        },
        Step {
            name: "install ZooKeeper, HAProxy and Java",
            kind: "install_zookeeper,_haproxy_and_java",
            script: script(
                &[
                    ("METRICS_PROGRAM", node::UPDATE_METRICS_PROGRAM),
                    (
                        "METRICS_SCRIPT",
                        &[
                            node::WAITING_UPDATES_SCRIPT,
                            UNNEEDED_SOURCES,
                            include_str!("scripts/update-metrics.sh"),
                        ]
                        .concat(),
                    ),
                ],
                &[
                    &install(&base_packages(material)),
                    SUPPORT,
                    include_str!("scripts/release.sh"),
                    include_str!("scripts/syslog.sh"),
                    include_str!("scripts/time_servers.sh"),
                    include_str!("scripts/collectors.sh"),
                ],
            ),
        },
    ];
    // A proxy that decrypts HTTPS needs its certificate for the first download.
    steps.splice(1..1, additions.certificates_step());
    steps.extend(package_steps(material));
    if !features.is_empty() {
        let name = if features.docker { "set up cgroups and Docker" } else { "set up cgroups" };
        let docker = if features.docker { "yes" } else { "" };
        let script = script(
            &[("DOCKER", docker), ("UNIT_OF_AGENT", node::Unit::MesosAgent.name())],
            &[include_str!("scripts/tasks.sh")],
        );
        steps.push(Step { name, kind: "set_up_tasks", script });
    }
    let bodies = [include_str!("scripts/layout.sh"), &install_files(ours), include_str!("scripts/units.sh")];
    steps.push(Step { name: "install units", kind: "install_units", script: script(&units, &bodies) });
    steps.extend(additions.steps());
    let check = [units[0], units[1], marathon, ("ZOOKEEPER_CLASSES", node::ZOOKEEPER_CLASSES)];
    steps.push(Step { name: "check", kind: "check", script: script(&check, CHECK) });
    // The Java of Marathon's container image has no such archives. The user's steps can have changed the image's Java.
    if material.label == "debs" {
        let archive =
            [check[3], ("ARCHIVE", MARATHON_ARCHIVE), ("ARCHIVE_VARIABLES", node::MARATHON_JAVA_VARIABLES)];
        let script = script(&archive, &[include_str!("scripts/marathon_archive.sh")]);
        steps.push(Step { name: "archive Marathon's classes", kind: "archive_marathon_classes", script });
    }
    steps
}

fn install_files(ours: &[File]) -> String {
    let mut text = String::from("install_files() {\n    :\n");
    for file in ours {
        let from = quote(&staging_path(&file.path));
        let to = quote(&file.path);
        text.push_str(&format!("    install -D -m {:04o} -o root -g root {from} {to}\n", file.mode));
    }
    text.push_str("}\n");
    text
}
