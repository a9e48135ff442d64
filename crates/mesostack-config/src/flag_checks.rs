//! Checks that flags fit each other. `program_flags/limits.rs` checks each value by itself.

use std::collections::BTreeSet;

use super::{
    FlagValues, ProgramFlags, Spec,
    mistake::Mistake,
    program_flags::{Conflict, login_conflicts},
    section::Findings,
};

/// Flags that name parts of Mesos, with the parts that need no module.
const BUILT_IN: [(&str, &[&str]); 11] = [
    ("allocator", &["hierarchical", "HierarchicalDRF"]),
    ("authenticatee", &["crammd5"]),
    ("authenticators", &["crammd5"]),
    ("authorizer", &["local"]),
    ("authorizers", &["local"]),
    ("container_logger", &[]),
    ("disk_profile_adaptor", &[]),
    ("hooks", &[]),
    ("qos_controller", &[]),
    ("resource_estimator", &[]),
    ("secret_resolver", &[]),
];

/// Reports flags with which a program does not start, or is not let into the cluster.
pub(super) fn check(spec: &Spec, found: &mut Findings) {
    let flags = &spec.program_flags;
    let mut conflicts = login_conflicts(spec);
    conflicts.extend(of_modules("mesos.master", &flags.master));
    for (section, agent) in spec.agent_sections() {
        conflicts.extend(of_modules(&section, &agent));
        conflicts.extend(of_domains(&section, &flags.master, &agent));
    }
    conflicts.extend(of_master(spec));
    conflicts.extend(of_marathon(flags));
    let mut warnings = Vec::new();
    if spec.security.measures.authentication
        && let Some(flag) = flags.first_without_logins()
    {
        let reason = "needs logins, and the file has none. `security.authentication` is on and provides the \
            logins. Remove the flag: a cluster that is not protected yet would refuse its own nodes";
        warnings.push((flag, reason.to_owned()));
    }
    report(conflicts, warnings, found);
}

/// Adds problems and warnings about flags, each once. A flag that a group inherits is reported where it is written.
pub(super) fn report(conflicts: Vec<Conflict>, warnings: Vec<(String, String)>, found: &mut Findings) {
    let written = |path: String| match path.rsplit_once(".mesos.") {
        Some((_, flag)) if found.spans.first_written(&[&path]).is_none() => format!("mesos.agent.{flag}"),
        _ => path,
    };
    let conflicts =
        conflicts.into_iter().map(|conflict| Conflict { path: written(conflict.path), ..conflict });
    let conflicts = conflicts.collect::<BTreeSet<_>>();
    let warnings =
        warnings.into_iter().map(|(path, reason)| (written(path), reason)).collect::<BTreeSet<_>>();
    for Conflict { path, reason, help } in conflicts {
        found.add_problem(Mistake::new(found.spans.of(&path), format!("`{path}` {reason}")).help(help));
    }
    for (path, reason) in warnings {
        found.warn(&path, format!("`{path}` {reason}"));
    }
}

fn of_modules(section: &str, flags: &FlagValues) -> Vec<Conflict> {
    match (flags.contains("modules"), flags.contains("modules_dir")) {
        (true, true) => {
            vec![Conflict::new(
                section,
                "modules",
                "and `modules_dir` exclude each other",
                "remove one of them",
            )]
        }
        (false, false) => {
            let missing = BUILT_IN.into_iter().filter_map(|(flag, built_in)| {
                let name = flags.plain_text(flag).filter(|name| !built_in.contains(name))?;
                let other = built_in.first().map(|name| format!(", or write \"{name}\"")).unwrap_or_default();
                let help = format!("load it with `modules` or `modules_dir`{other}");
                Some(Conflict::new(
                    section,
                    flag,
                    format!("names `{name}`, which is no part of Mesos without a module"),
                    help,
                ))
            });
            missing.collect()
        }
        _ => Vec::new(),
    }
}

fn of_domains(section: &str, master: &FlagValues, agent: &FlagValues) -> Option<Conflict> {
    match (master.contains("domain"), agent.contains("domain")) {
        (_, false) if master.is_on("require_agent_domain") => Some(Conflict::new(
            "mesos.master",
            "require_agent_domain",
            "keeps out agents without a domain",
            format!("add `domain` to [{section}]"),
        )),
        (false, true) => Some(Conflict::new(
            section,
            "domain",
            "makes masters without a domain refuse the agent",
            "add `domain` to [mesos.master]",
        )),
        _ => None,
    }
}

fn of_master(spec: &Spec) -> Vec<Conflict> {
    let flags = &spec.program_flags.master;
    let mut conflicts = Vec::new();
    let mut add = |flag: &str, reason: String, help: String| {
        conflicts.push(Conflict::new("mesos.master", flag, reason, help))
    };
    let sorters = ["role_sorter", "framework_sorter"].map(|flag| flags.text(flag).unwrap_or("drf"));
    let is_built_in = flags.text("allocator").is_none_or(|name| BUILT_IN[0].1.contains(&name));
    if is_built_in && !matches!(sorters, ["drf", "drf"] | ["random", "random"]) {
        let flag = if flags.contains("role_sorter") { "role_sorter" } else { "framework_sorter" };
        let help = "`role_sorter` and `framework_sorter` must both be \"drf\", or both \"random\"";
        add(flag, "keeps the masters from starting".to_owned(), help.to_owned());
    }
    if let Some(roles) = flags.plain_text("roles") {
        let weighted = flags.plain_text("weights").into_iter().flat_map(|weights| weights.split(','));
        let weighted = weighted.filter_map(|weight| Some(weight.split_once('=')?.0));
        let of_tasks = spec.tasks.as_ref().map(|tasks| tasks.role.as_str());
        let mut used = weighted.chain(of_tasks.or(spec.program_flags.marathon.text("mesos_role")));
        if let Some(role) = used.find(|role| *role != "*" && !roles.split(',').any(|known| known == *role)) {
            add(
                "roles",
                format!("lacks {role}, which Marathon or `weights` uses"),
                format!("add {role} to the list"),
            );
        }
    }
    conflicts
}

fn of_marathon(flags: &ProgramFlags) -> Vec<Conflict> {
    let flags = &flags.marathon;
    let mut conflicts = Vec::new();
    let mut add = |flag: &str, reason: String, help: &str| {
        conflicts.push(Conflict::new("marathon", flag, reason, help))
    };
    for (flag, other) in [("plugin_conf", "plugin_dir"), ("plugin_dir", "plugin_conf")] {
        if flags.contains(flag) && !flags.contains(other) {
            add(flag, format!("needs `{other}`"), "set both or neither");
        }
    }
    if flags.contains("mesos_authentication_secret") && flags.contains("mesos_authentication_secret_file") {
        let reason = "and `mesos_authentication_secret` exclude each other".to_owned();
        add("mesos_authentication_secret_file", reason, "remove one of them");
    }
    let number =
        |flag, default| flags.text(flag).and_then(|text| text.parse::<i128>().ok()).unwrap_or(default);
    let deployments = number("max_running_deployments", 100);
    let versions = number("group_versions_cache_size", 1000);
    if versions <= 2 * deployments {
        let flag = ["max_running_deployments", "group_versions_cache_size"]
            .into_iter()
            .find(|flag| flags.contains(flag));
        let reason = format!(
            "keeps Marathon from starting: {deployments} deployments need more than {versions} versions"
        );
        add(
            flag.unwrap_or_default(),
            reason,
            "`group_versions_cache_size` must be above twice `max_running_deployments`",
        );
    }
    conflicts
}
