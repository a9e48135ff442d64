//! Checks of the agents' isolators, launcher and containerizers against each other and against the image.

use super::{
    AddedPackage, FlagValues, Spec, TaskFeatures, Tasks, flag_checks::report, program_flags::Conflict,
    section::Findings, similarity::most_similar,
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
        conflicts.extend(conflicts_of(&section, &flags, features));
        conflicts.extend(unknown_isolators(&section, &flags));
        if !has_docker && list(&flags, "containerizers").any(|name| name == "docker") {
            let reason = "needs Docker, which only the section [tasks] adds to the image: agents do not start unless \
                          your base or your scripts install it";
            warnings.push((format!("{section}.containerizers"), reason.to_owned()));
        }
    }
    report(conflicts, warnings, found);
}

fn list<'a>(flags: &'a FlagValues, flag: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    flags.plain_text(flag).into_iter().flat_map(|text| text.split(',')).filter(|entry| !entry.is_empty())
}

/// Lists the isolators that Mesos does not have, with advice.
fn unknown_isolators(section: &str, flags: &FlagValues) -> Vec<Conflict> {
    let known = [ISOLATORS.as_slice(), &NEED_FILESYSTEM, &[FILESYSTEM]].concat();
    let has_modules = flags.contains("modules") || flags.contains("modules_dir");
    let unknown = list(flags, "isolation").filter(|name| !has_modules && !known.contains(name));
    let mut conflicts = Vec::new();
    for name in unknown {
        let help = match most_similar(name.trim(), &known) {
            Some(similar) if similar == name.trim() => "remove the space".to_owned(),
            Some(similar) => format!("did you mean `{similar}`?"),
            None => "remove it, or load its module with `modules`".to_owned(),
        };
        let reason = format!("has the unknown isolator `{name}`");
        conflicts.push(Conflict::new(section, "isolation", reason, help));
    }
    conflicts
}

/// Lists each flag that lacks another, with the reason and advice.
fn conflicts_of(section: &str, flags: &FlagValues, features: TaskFeatures) -> Vec<Conflict> {
    let mut conflicts = Vec::new();
    // The containerizer `docker` has no isolators.
    let has_isolators = flags.plain_text("containerizers").is_none_or(|names| names.contains("mesos"));
    let is_on_nodes = |flag| flags.contains(flag) && flags.plain_text(flag).is_none();
    if !has_isolators || is_on_nodes("isolation") || is_on_nodes("launcher") {
        return conflicts;
    }
    let has = |name: &str| {
        if flags.contains("isolation") {
            list(flags, "isolation").any(|other| other == name)
        } else {
            features.docker && [FILESYSTEM, "docker/runtime"].contains(&name)
        }
    };
    let is_linux = flags.text("launcher").map_or(!features.is_empty(), |launcher| launcher == "linux");
    let mut needs = |flag: &str, what: &str, isolators: &[&str]| {
        let mut missing: Vec<_> =
            isolators.iter().filter(|name| !has(name)).map(|name| format!("{name} in `isolation`")).collect();
        if !is_linux {
            missing.push("`launcher = \"linux\"`".to_owned());
        }
        if !missing.is_empty() {
            let reason = format!("keeps agents from starting: {what} needs {}", missing.join(" and "));
            conflicts.push(Conflict::new(section, flag, reason, format!("add what is missing, {USE_TASKS}")));
        }
    };
    if let Some(providers) = flags.plain_text("image_providers") {
        if providers.to_lowercase().contains("docker") {
            needs("image_providers", providers, &[FILESYSTEM, "docker/runtime"]);
        } else {
            needs("image_providers", providers, &[FILESYSTEM]);
        }
    }
    if let Some(name) =
        list(flags, "isolation").find(|name| *name == FILESYSTEM || NEED_FILESYSTEM.contains(name))
    {
        needs("isolation", name, &[FILESYSTEM]);
    }
    let mut lacks = |flag: &str, what: &str| {
        let reason = format!("keeps agents from starting without {what}");
        conflicts.push(Conflict::new(section, flag, reason, "add it"));
    };
    if flags.contains("nvidia_gpu_devices") && !has("gpu/nvidia") {
        lacks("nvidia_gpu_devices", "gpu/nvidia in `isolation`");
    }
    if has("linux/seccomp") && !flags.contains("seccomp_config_dir") {
        lacks("isolation", "`seccomp_config_dir`");
    }
    // An image with Docker has both folders.
    if !features.docker {
        match (flags.contains("network_cni_config_dir"), flags.contains("network_cni_plugins_dir")) {
            (true, false) => lacks("network_cni_config_dir", "`network_cni_plugins_dir`"),
            (false, true) => lacks("network_cni_plugins_dir", "`network_cni_config_dir`"),
            _ => {}
        }
    }
    conflicts
}
