//! Checks of the agents' isolators, launcher and containerizers against each other and against the image.

use super::{
    AddedPackage, FlagValues, Spec, TaskFeatures, Tasks, flag_checks::report, section::Findings,
    similarity::most_similar,
};

/// Isolators of Mesos 1.11 and ClusterD that need no other one, and their old names. Some builds lack a few.
#[rustfmt::skip]
const ISOLATORS: [&str; 32] = [
    "appc/runtime", "cgroups", "cgroups/all", "cgroups/blkio", "cgroups/cpu", "cgroups/cpuset", "cgroups/devices",
    "cgroups/hugetlb", "cgroups/mem", "cgroups/net_cls", "cgroups/net_prio", "cgroups/perf_event", "cgroups/pids",
    "disk/du", "disk/xfs", "docker/runtime", "docker/volume", "environment_secret", "filesystem/posix",
    "filesystem/shared", "linux/capabilities", "linux/nnp", "linux/seccomp", "network/cni", "network/port_mapping",
    "network/ports", "posix/cpu", "posix/disk", "posix/mem", "posix/rlimits", "process", "volume/sandbox_path",
];

/// Isolators that need `filesystem/linux`, which needs the launcher `linux`.
#[rustfmt::skip]
const NEED_FILESYSTEM: [&str; 8] = [
    "gpu/nvidia", "linux/devices", "namespaces/ipc", "namespaces/pid", "volume/csi", "volume/host_path",
    "volume/image", "volume/secret",
];

const FILESYSTEM: &str = "filesystem/linux";
const USE_TASKS: &str = "or let the section [tasks] set up Docker images";

/// Reports flags with which agents do not start. Warns where that depends on what the image has.
pub(super) fn check(spec: &Spec, found: &mut Findings) {
    let features = spec.tasks.as_ref().map(Tasks::features).unwrap_or_default();
    let is_docker =
        |package: &AddedPackage| matches!(package, AddedPackage::Name(name) if name.starts_with("docker"));
    let has_docker = features.docker || spec.image.additions.install.iter().any(is_docker);
    let mut conflicts = Vec::new();
    let mut warnings = Vec::new();
    for (section, flags) in spec.agent_sections() {
        let path = |flag: &str| format!("{section}.{flag}");
        let own = conflicts_of(&flags, features).into_iter();
        conflicts.extend(own.map(|(flag, reason, help)| (path(flag), reason, help)));
        for (name, help) in unknown_isolators(&flags) {
            conflicts.push((path("isolation"), format!("has the unknown isolator `{name}`"), help));
        }
        if !has_docker && list(&flags, "containerizers").any(|name| name == "docker") {
            let reason = "needs Docker, which only the section [tasks] adds to the image: agents do not start unless \
                          your base or your scripts install it";
            warnings.push((path("containerizers"), reason.to_owned()));
        }
    }
    report(conflicts, warnings, found);
}

fn list<'a>(flags: &'a FlagValues, flag: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    flags.plain_text(flag).into_iter().flat_map(|text| text.split(',')).filter(|entry| !entry.is_empty())
}

/// Lists the isolators that Mesos does not have, with advice.
fn unknown_isolators(flags: &FlagValues) -> Vec<(&str, String)> {
    let known = [ISOLATORS.as_slice(), &NEED_FILESYSTEM, &[FILESYSTEM]].concat();
    let has_modules = flags.contains("modules") || flags.contains("modules_dir");
    let unknown = list(flags, "isolation").filter(|name| !has_modules && !known.contains(name));
    let advised = unknown.map(|name| match most_similar(name.trim(), &known) {
        Some(similar) if similar == name.trim() => (name, "remove the space".to_owned()),
        Some(similar) => (name, format!("did you mean `{similar}`?")),
        None => (name, "remove it, or load its module with `modules`".to_owned()),
    });
    advised.collect()
}

/// Lists each flag that lacks another, with the reason and advice.
fn conflicts_of(flags: &FlagValues, features: TaskFeatures) -> Vec<(&'static str, String, String)> {
    let mut found = Vec::new();
    // The containerizer `docker` has no isolators.
    let has_isolators = flags.plain_text("containerizers").is_none_or(|names| names.contains("mesos"));
    let is_on_nodes = |flag| flags.contains(flag) && flags.plain_text(flag).is_none();
    if !has_isolators || is_on_nodes("isolation") || is_on_nodes("launcher") {
        return found;
    }
    let has = |name: &str| {
        if flags.contains("isolation") {
            list(flags, "isolation").any(|other| other == name)
        } else {
            features.docker && [FILESYSTEM, "docker/runtime"].contains(&name)
        }
    };
    let is_linux = flags.text("launcher").map_or(!features.is_empty(), |launcher| launcher == "linux");
    let mut needs = |flag, what: &str, isolators: &[&str]| {
        let missing = isolators.iter().filter(|name| !has(name)).map(|name| format!("{name} in `isolation`"));
        let missing =
            missing.chain((!is_linux).then(|| "`launcher = \"linux\"`".to_owned())).collect::<Vec<_>>();
        if !missing.is_empty() {
            let reason = format!("keeps agents from starting: {what} needs {}", missing.join(" and "));
            found.push((flag, reason, format!("add what is missing, {USE_TASKS}")));
        }
    };
    if let Some(providers) = flags.plain_text("image_providers") {
        let needed = [FILESYSTEM, "docker/runtime"];
        needs(
            "image_providers",
            providers,
            &needed[..if providers.to_lowercase().contains("docker") { 2 } else { 1 }],
        );
    }
    if let Some(name) =
        list(flags, "isolation").find(|name| *name == FILESYSTEM || NEED_FILESYSTEM.contains(name))
    {
        needs("isolation", name, &[FILESYSTEM]);
    }
    let gpu = flags.contains("nvidia_gpu_devices") && !has("gpu/nvidia");
    let seccomp = has("linux/seccomp") && !flags.contains("seccomp_config_dir");
    // An image with Docker has both folders.
    let lacks_folder = |has, lacks| !features.docker && flags.contains(has) && !flags.contains(lacks);
    let config = "network_cni_config_dir";
    let plugins = "network_cni_plugins_dir";
    for (is_missing, flag, what) in [
        (gpu, "nvidia_gpu_devices", "gpu/nvidia in `isolation`"),
        (seccomp, "isolation", "`seccomp_config_dir`"),
        (lacks_folder(config, plugins), config, "`network_cni_plugins_dir`"),
        (lacks_folder(plugins, config), plugins, "`network_cni_config_dir`"),
    ] {
        if is_missing {
            found.push((flag, format!("keeps agents from starting without {what}"), "add it".to_owned()));
        }
    }
    found
}
