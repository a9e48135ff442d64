//! Files of nodes and images for `[tasks]`, `[heap]` and `[environment]`.

use mesostack_config::{Measures, TaskFeatures};

use super::*;
use crate::{
    files::file::File,
    protection::Protection,
    rendering::{image::image_files, set_up_script::apply_script},
};

fn nodes(sections: &str) -> [Configuration; 2] {
    let spec = with_sections(sections);
    let facts = Facts { protection: Protection::of_new_cluster(Measures::ALL), ..facts() };
    [&spec.masters()[0], &spec.agents()[0]].map(|node| render_for_file(&spec, node, &facts))
}

/// Returns a variable as systemd sets it from these files: the last one counts.
fn variable(files: &[File], paths: &[&str], name: &str) -> Option<String> {
    let files = paths.iter().filter_map(|path| files.iter().find(|file| file.path == *path));
    let lines = files.flat_map(|file| file.contents.lines());
    lines.filter_map(|line| line.strip_prefix(name)?.strip_prefix('=')).next_back().map(str::to_owned)
}

#[test]
fn marathon_always_gets_an_unprivileged_user_and_a_role_only_with_the_section() {
    let flags = |sections| {
        let [master, _] = nodes(sections);
        ["MARATHON_MESOS_USER", "MARATHON_MESOS_ROLE"]
            .map(|name| variable(&master.files, &["/etc/mesostack/marathon.env"], name))
    };
    assert_eq!(flags(""), [Some("nobody".into()), None]);
    assert_eq!(flags("[tasks]"), [Some("nobody".into()), Some("marathon".into())]);
}

#[test]
fn an_agent_takes_its_launcher_from_the_image_and_own_flags_from_the_file() {
    let [_, agent] = nodes("[tasks]\n[mesos.agent]\ndocker_remove_delay = '1hrs'");
    let image = image_files(TaskFeatures { limits: true, docker: true });
    let drop_in = &image.iter().find(|file| file.path.ends_with("mesostack-image.conf")).unwrap().contents;
    let of_image = drop_in
        .lines()
        .filter_map(|line| Some(line.strip_prefix("EnvironmentFile=")?.trim_start_matches('-')));
    let paths = ["/etc/mesostack/mesos-agent.env"].into_iter().chain(of_image).collect::<Vec<_>>();
    assert_eq!(variable(&agent.files, &paths[..1], "MESOS_LAUNCHER").unwrap(), "posix", "on an older image");
    let all = [agent.files, image.clone()].concat();
    assert_eq!(variable(&all, &paths, "MESOS_LAUNCHER").unwrap(), "linux");
    assert_eq!(variable(&all, &paths, "MESOS_DOCKER_REMOVE_DELAY").unwrap(), "1hrs");
}

#[test]
fn taking_the_section_on_restarts_only_marathon_and_the_gateway() {
    let before = nodes("");
    let after = nodes("[tasks]\nuser = 'web'");
    let restarts = |unit: &Unit| {
        before.iter().zip(&after).any(|(a, b)| a.restart_digest(*unit) != b.restart_digest(*unit))
    };
    assert_eq!(Unit::ALL.into_iter().filter(restarts).collect::<Vec<_>>(), [Unit::Marathon, Unit::Gateway]);
    assert!(apply_script(&after[1]).contains("systemd-sysusers"));
}

#[test]
fn options_for_java_follow_those_of_mesostack() {
    let [master, _] = nodes(
        "heap.marathon = '2GB'\nenvironment.marathon.JAVA_OPTS = '-Dx=1'\nenvironment.zookeeper.TZ = 'UTC'",
    );
    let of = |file, name| variable(&master.files, &[file], name).unwrap();
    assert_eq!(of("/etc/mesostack/marathon.env", "JAVA_OPTS"), "-Xmx2048m -Dx=1");
    assert_eq!(of("/etc/mesostack/zookeeper/environment", "TZ"), "UTC");
    assert!(
        of("/etc/mesostack/zookeeper/environment", "ZOOKEEPER_JAVA_OPTIONS")
            .starts_with("-XX:MaxRAMPercentage=")
    );
}

#[test]
fn the_masters_user_gets_each_private_file_that_it_reads() {
    let [master, _] = nodes("[mesos.master]\nmodules = { file = 'modules.json' }");
    let script = include_str!("../rendering/scripts/prepare-master.sh");
    let private = master
        .files
        .iter()
        .filter(|file| file.read_by.contains(&Unit::MesosMaster) && file.mode & 0o004 == 0);
    let unnamed = private.filter(|file| !script.contains(&format!(" {} ", file.path)));
    let unnamed = unnamed.map(|file| file.path.as_str()).collect::<Vec<_>>();
    // The script's pattern has the files of flags.
    assert_eq!(unnamed, ["/etc/mesostack/mesos-master.env", "/etc/mesostack/mesos-master.modules"]);
}
