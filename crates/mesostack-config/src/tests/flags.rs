//! Values and combinations of flags that the programs refuse, or take in another sense.

use miette::Diagnostic;

use super::*;

/// Makes a file of `section: line; line | section: line`.
fn file(sections: &str) -> String {
    let sections = sections.split(" | ").map(|section| {
        let (name, lines) = section.split_once(": ").expect("a section");
        let parent = if ["master", "agent"].contains(&name) { "mesos." } else { "" };
        format!("[{parent}{name}]\n{}\n", lines.replace("; ", "\n"))
    });
    format!("{MINIMAL}{}", sections.collect::<String>())
}

/// Returns all problems with their advice.
fn problems(result: Result<Document, Error>) -> String {
    let problems = result.as_ref().err().into_iter().flat_map(Error::problems);
    problems
        .map(|problem| format!("{}: {}\n", problem.message, problem.help.as_deref().unwrap_or_default()))
        .collect()
}

#[track_caller]
fn assert_refused(cases: &[(&str, &str)]) {
    for (sections, says) in cases {
        let problems = problems(parse(&file(sections)));
        assert!(problems.contains(says) && problems.lines().count() == 1, "{sections}: {problems}");
    }
}

#[track_caller]
fn assert_warned(cases: &[(&str, &str)]) {
    for (sections, says) in cases {
        let warnings = accepted(&file(sections)).warnings;
        assert!(matches!(&warnings[..], [only] if only.message.contains(says)), "{sections}: {warnings:?}");
    }
}

#[track_caller]
fn assert_accepted(cases: &[&str]) {
    for sections in cases {
        assert_eq!(accepted(&file(sections)).warnings, [], "{sections}");
    }
}

#[test]
fn values_with_which_a_program_exits_are_refused_with_the_allowed_ones() {
    assert_refused(&[
        ("master: logging_level = 'warn'", "one of INFO, WARNING, ERROR"),
        ("master: agent_reregister_timeout = '1mins'", "at least 10mins"),
        ("master: slave_ping_timeout = '500ms'", "from 1secs to 15mins"),
        ("master: max_agent_ping_timeouts = 0", "at least 1"),
        ("master: registry_strict = true", "must be false"),
        ("master: recovery_agent_removal_limit = 50", "\"100%\""),
        ("master: agent_removal_rate_limit = '1/10m'", "\"1/10mins\""),
        ("master: weights = 'web:2'", "web=2"),
        ("master: roles = 'web, batch'", "without spaces"),
        ("master: rate_limits = { limits = [{ principal = 'a', qps = 0 }] }", "above 0"),
        ("agent: agent_features = { capabilities = [{ type = 'MULTI_ROLE' }] }", "AGENT_DRAINING"),
        (
            "agent: default_container_dns = { docker = [{ network_mode = 'HOST', dns = {} }] }",
            "BRIDGE or USER",
        ),
        ("agent: default_container_dns = { mesos = [{ network_mode = 'CNI' }] }", "nameservers"),
        (
            "agent: default_container_dns = { mesos = [{ network_mode = 'CNI', dns = {} }, { network_mode = 'CNI', dns = {} }] }",
            "each network once",
        ),
        ("master: offer_timeout = '0s'", "above 0"),
        ("master: acls = { run_tasks = [{ principals = 'a', users = 'b' }] }", "values = ["),
        ("agent: attributes = { floor = -1 }", "numbers from 0"),
        ("agent: resources = 'cpus(web:1'", "cpus(web)"),
        ("master: acls = '[]'", "a table"),
        ("master: domain = { region = 'a' }", "fault_domain"),
        ("agent: work_dir = '~/mesos'", "not expanded"),
        ("environment.marathon: JAVA_OPTS = '-Dx=1 -Xmx2gb'", "-Xmx2g"),
        ("environment.zookeeper: JAVA_TOOL_OPTIONS = '-Xms1.5g'", "whole number"),
        ("agent: gc_disk_headroom = 10", "from 0 to 1"),
        ("agent: gc_delay = '99999weeks'", "at most"),
        ("agent: executor_reregistration_timeout = '1m'", "at most 15secs"),
        ("agent: containerizers = 'docker, mesos'", "without spaces"),
        ("agent: launcher = 'systemd'", "linux, posix"),
        ("agent: isolation = 'posix/cpu,posix/cpu'", "each isolator once"),
        ("agent: executor_environment_variables = { N = 1 }", "numbers in quotes"),
        ("agent: attributes = { rack = 'r[1]' }", "square brackets"),
        ("marathon: enable_features = 'vips,gpu'", "gpu_resources"),
        ("marathon: gpu_scheduling_behavior = 'undefined'", "restricted, unrestricted"),
        ("marathon: default_accepted_resource_roles = '*'", "accepted_resource_roles_default_behavior"),
        ("marathon: max_apps = 9999999999", "at most 2147483647"),
    ]);
    assert_accepted(&[
        "master: logging_level = 'WARNING'; agent_reregister_timeout = '600s'; agent_ping_timeout = '15m'",
        "master: recovery_agent_removal_limit = '12.5%'; agent_removal_rate_limit = '1/10mins'; weights = 'a=2,b/c=0.5'",
        "master: acls = { permissive = 'true', run_tasks = [{ principals = { type = 'ANY' }, users = {} }] }",
        "master: min_allocatable_resources = 'cpus:0.1;mem:32|disk:1'; logging_level = 'file:///etc/level'",
        "agent: gc_disk_headroom = 1; executor_reregistration_timeout = '15s'; attributes = 'a:(b);c:[1-2]'",
        "marathon: enable_features = 'vips, secrets'; new_group_enforce_role = 'Top'; logging_level = 'WARN'",
    ]);
}

#[test]
fn flags_that_need_each_other_are_refused_alone() {
    let domain = "domain = { fault_domain = { region = { name = 'a' }, zone = { name = 'b' } } }";
    assert_refused(&[
        ("master: role_sorter = 'random'", "both \"random\""),
        ("master: allocator = 'drf'", "\"hierarchical\""),
        ("master: require_agent_domain = true", "add `domain` to [mesos.agent]"),
        ("master: roles = 'web' | tasks: ", "lacks marathon"),
        (&format!("agent: {domain}"), "add `domain` to [mesos.master]"),
        ("agent: container_logger = 'org_apache_mesos_LogrotateContainerLogger'", "`modules`"),
        ("agent: nvidia_gpu_devices = [0]", "gpu/nvidia"),
        ("marathon: plugin_dir = '/plugins'", "needs `plugin_conf`"),
        ("marathon: max_running_deployments = 500", "above twice"),
    ]);
    assert_accepted(&[
        "master: role_sorter = 'random'; framework_sorter = 'random'",
        &format!("master: require_agent_domain = true; {domain} | agent: {domain}"),
        "agent: container_logger = 'own'; isolation = 'own'; modules_dir = '/modules'",
        "marathon: max_running_deployments = 500; group_versions_cache_size = 1001",
    ]);
}

#[test]
fn flags_for_docker_say_what_is_missing() {
    let group = "[cluster.group]: name = 'a'; agents = 1";
    assert_refused(&[
        (
            "agent: image_providers = 'docker'",
            "filesystem/linux in `isolation` and docker/runtime in `isolation` and",
        ),
        ("agent: isolation = 'posix/cpu, posix/mem'", "remove the space"),
        ("agent: isolation = 'filesystem/linux'", "needs `launcher = \"linux\"`"),
        ("agent: isolation = 'namespaces/pid'; launcher = 'linux'", "needs filesystem/linux"),
        ("agent: isolation = 'cgroups/cpu,cgroups/memory'", "did you mean `cgroups/mem`"),
        ("agent: image_providers = 'docker' | tasks: docker = false", "docker/runtime"),
        (&format!("agent: image_providers = 'appc' | {group}"), "`mesos.agent.image_providers`"),
    ]);
    assert_warned(&[("agent: containerizers = 'docker,mesos'", "needs Docker")]);
    assert_accepted(&[
        "agent: containerizers = 'docker,mesos'; image_providers = 'DOCKER' | tasks: ",
        "agent: containerizers = 'docker,mesos' | image: install = ['docker.io']",
        "agent: image_providers = 'docker'; isolation = 'filesystem/linux,docker/runtime'; launcher = 'linux'",
    ]);
}

#[test]
fn values_that_probably_mean_something_else_get_a_warning() {
    assert_warned(&[
        ("agent: resources = { cpu = 4 }", "did you mean `cpus`"),
        ("agent: resources = 'Memory(web):8192'", "did you mean `mem`"),
        ("agent: resources = { mem = 8 }", "did you mean \"8GB\""),
        ("agent: resources = { ports = 31000 }", "write ranges"),
        ("agent: attributes = 'rack:r1,zone:a'", "`;` separates"),
        ("marathon: logging_level = 'warning'", "takes `warning` for debug"),
    ]);
    assert_accepted(&[
        "agent: resources = { seats = 4, gpus = 1 }; attributes = { disks = 'a,b', at = 'a:b' }",
    ]);
}

#[test]
fn variables_and_newer_flags_are_sent_to_the_environment() {
    assert_refused(&[
        ("marathon: JAVA_OPTS = '-Xmx2g'", "[environment.marathon]; [heap]"),
        ("master: LIBPROCESS_NUM_WORKER_THREADS = 8", "[environment.master]"),
        ("agent: GLOG_v = 1", "[environment.agent]"),
        ("agent: newest_flag = 1", "MESOS_NEWEST_FLAG in [environment.agent]"),
        ("environment.marathon: MARATHON_DISABLE_HA = 'x'", "would be read as a flag"),
    ]);
    assert_warned(&[
        ("environment.agent: MESOS_NEWEST_FLAG = '1'", "unchecked"),
        ("environment.marathon: JAVA_OPTS = '-Xmx2G'", "[heap]"),
    ]);
    assert_accepted(&["agent: http_cors_allowed_origins = ['https://a:5050']"]);
}

#[test]
fn a_flag_that_needs_logins_keeps_those_of_mesostack() {
    for sections in [
        "master: authenticate_agents = true",
        "master: authenticate_frameworks = true; acls = { permissive = true }",
        "marathon: mesos_authentication = true",
    ] {
        assert_warned(&[(sections, "`security.authentication` is on")]);
        assert!(accepted(&file(sections)).spec.security.measures.authentication, "{sections}");
    }
}

#[test]
fn own_authentication_must_let_agents_and_marathon_in() {
    assert_refused(&[
        ("master: authenticate_agents = true | security: authentication = false", "keeps out agents"),
        ("master: authenticate_agents = true; credentials = '/a'", "add `credential`"),
        ("master: authenticate_frameworks = true; credentials = '/a'", "keeps out Marathon"),
        ("master: authenticate_http_frameworks = true; credentials = '/a'", "http_framework_authenticators"),
        ("agent: credential = '/a'", "add `credentials`"),
        ("[cluster.group]: name = 'a'; agents = 1; mesos = { credential = '/a' }", "add `credentials`"),
    ]);
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    write(
        "mesostack.toml",
        &file(
            "master: authenticate_agents = true; authenticate_frameworks = true; credentials = { file = 'all' } | \
             agent: credential = { file = 'agent' } | marathon: mesos_authentication = true; \
             mesos_authentication_principal = 'm'; mesos_authentication_secret = { file = 'marathon' }",
        ),
    );
    write(
        "all",
        r#"{"credentials": [{"principal": "a", "secret": "one"}, {"principal": "m", "secret": "two"}]}"#,
    );
    for (agent, marathon, wrong) in [("a one", "two", 0), ("a sesame", "two", 1), ("b one", "sesame", 2)] {
        write("agent", agent);
        write("marathon", marathon);
        let problems = problems(Document::read(&folder.path().join("mesostack.toml"), LocalFiles::All));
        assert_eq!(
            (problems.lines().count(), problems.matches("does not have").count()),
            (wrong, wrong),
            "{problems}"
        );
        assert!(!problems.contains("sesame"), "{problems}");
    }
}

#[test]
fn of_many_problems_and_warnings_the_first_are_shown_with_a_count() {
    let keys = (0..3000).map(|number| format!("key{number} = 1")).collect::<Vec<_>>().join("; ");
    for section in ["cluster", "agent"] {
        let error = parse(&file(&format!("{section}: {keys}"))).unwrap_err();
        assert_eq!(error.related().unwrap().count(), 20);
        assert_eq!(error.help().unwrap().to_string(), "the first 20 are shown, and 2980 are not");
    }
    let variables = keys.replace("key", "MESOS_KEY").replace("= 1", "= '1'");
    let warnings = accepted(&file(&format!("environment.agent: {variables}"))).warnings;
    assert_eq!((warnings.len(), warnings[20].message.as_str()), (21, "2980 more warnings are not shown"));
}
