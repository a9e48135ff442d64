//! Checks that the agents' flags fit `[tasks]` and the source of Mesos.

use super::{AgentGroup, FlagValues, Packages, Spec, TaskFeatures, mistake::Mistake, section::Findings};

/// Isolators that ClusterD refuses on cgroup v2.
const ONLY_CGROUP_V1: [&str; 3] = ["cgroups/blkio", "cgroups/net_cls", "cgroups/net_prio"];

/// Reports flags with which agents or their tasks would not start, or would lack what `[tasks]` asks for.
pub(super) fn check(spec: &Spec, found: &mut Findings) {
    let features = spec.task_features();
    if features.is_empty() {
        return;
    }
    let groups =
        spec.cluster.groups.iter().map(|group| (AgentGroup::path_of(&group.name, "mesos"), &group.flags));
    let is_clusterd = matches!(spec.image.packages, Packages::ClusterD { .. });
    for (section, flags) in groups.chain([("mesos.agent".to_owned(), &spec.program_flags.agent)]) {
        for (flag, reason, help) in conflicts(flags, features, is_clusterd) {
            let path = format!("{section}.{flag}");
            found.add_problem(Mistake::new(found.spans.of(&path), format!("`{path}` {reason}")).help(help));
        }
    }
}

/// Lists each flag that cannot work, with the reason and a setting that works.
fn conflicts(
    flags: &FlagValues,
    features: TaskFeatures,
    is_clusterd: bool,
) -> Vec<(&'static str, String, String)> {
    let mut found = Vec::new();
    let keys =
        features.names().iter().map(|name| format!("`{name} = false`")).collect::<Vec<_>>().join(" and ");
    if flags.text("launcher").is_some_and(|launcher| launcher != "linux") {
        let reason = "must be \"linux\" for limits and for Docker images".to_owned();
        found.push(("launcher", reason, format!("remove the flag, or write {keys} in [tasks]")));
    }
    let entries = |flag| flags.text(flag).map(|text| text.split(',').collect::<Vec<_>>());
    let needed: [(_, _, _, &[&str]); 3] = [
        ("limits", features.limits, "isolation", &["cgroups/cpu", "cgroups/mem"]),
        ("docker", features.docker, "isolation", &["filesystem/linux", "docker/runtime"]),
        ("docker", features.docker, "containerizers", &["docker", "mesos"]),
    ];
    for (key, _, flag, needed) in needed.into_iter().filter(|(_, is_on, ..)| *is_on) {
        let Some(entries) = entries(flag) else { continue };
        let has = |name: &str| {
            entries.contains(&name) || name.starts_with("cgroups/") && entries.contains(&"cgroups/all")
        };
        let missing = needed.iter().copied().filter(|name| !has(name)).collect::<Vec<_>>().join(" and ");
        if !missing.is_empty() {
            let help =
                format!("add {missing} to the list without a space, or write `{key} = false` in [tasks]");
            found.push((flag, format!("lacks {missing}, which `tasks.{key}` needs"), help));
        }
    }
    if !is_clusterd {
        return found;
    }
    let isolators = entries("isolation").unwrap_or_default();
    for name in ONLY_CGROUP_V1.into_iter().filter(|name| isolators.contains(name)) {
        let help = "remove it, or build the image from Apache Mesos 1.11, which uses cgroup v1";
        found.push((
            "isolation",
            format!("has {name}, which ClusterD refuses on cgroup v2"),
            help.to_owned(),
        ));
    }
    if flags.text("agent_subsystems").is_some() {
        let reason = "makes every task of ClusterD 0.9 fail on cgroup v2".to_owned();
        found.push(("agent_subsystems", reason, "remove the flag: mesostack creates the cgroups".to_owned()));
    }
    for flag in ["cgroups_limit_swap", "systemd_enable_support"].into_iter().filter(|flag| flags.is_on(flag))
    {
        found.push((
            flag,
            "keeps ClusterD from starting on cgroup v2".to_owned(),
            "remove the flag".to_owned(),
        ));
    }
    found
}
