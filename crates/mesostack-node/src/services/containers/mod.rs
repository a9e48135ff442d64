//! Limits and Docker on agents.
//!
//! Both are part of the image, with the agent's flags for them. So an agent never changes its launcher while it has tasks: it
//! gets them with a new machine. The agent reads three environment files, and each replaces variables of the one before: the
//! node's, the image's, and the user's flags that the image has too.

use mesostack_config::{Role, Spec, TaskFeatures, Tasks};
use secrecy::ExposeSecret;

use super::task_secrets;
use crate::{
    data::{
        paths::{CONFIG_DIRECTORY, IMAGE_DIRECTORY},
        shell::Script,
        unit::Unit,
    },
    files::{
        file::File,
        own_flags,
        service::{Inputs, Service, Start},
    },
};

/// Device of the bridge network of Mesos' own containers, as in `prepare-bridge.sh`.
pub(super) const BRIDGE: &str = "mesos-bridge";
/// Folder with the Docker client's logins.
const DOCKER_CONFIG: &str = "/etc/mesostack/docker";
/// Description of the tasks' users for systemd-sysusers.
const USER_FILE: &str = "/etc/sysusers.d/mesostack-tasks.conf";

const IMAGES_UNIT: &str = "mesostack-images.service";
const IMAGES_TIMER: &str = "mesostack-images.timer";

/// The units are part of an image with Docker, and start with the agent.
pub(super) const SERVICE: Service = Service {
    name: "images",
    about: Some("Removes unused Docker images from a full disk"),
    units: &[IMAGES_UNIT, IMAGES_TIMER],
    role: Some(Role::Agent),
    files,
    start: Start::BeforeDaemons(script),
    ..Service::DEFAULTS
};

/// Settings of Docker. Since Docker 29, a container would get only 1,024 open files.
const DOCKER_DAEMON: &str = r#"{
  "default-ulimits": { "nofile": { "Name": "nofile", "Soft": 1048576, "Hard": 1048576 } },
  "live-restore": true,
  "log-driver": "json-file",
  "log-opts": { "max-size": "10m", "max-file": "2" }
}
"#;

/// Returns the agent's variables that an image with these features sets.
pub(crate) fn image_variables(features: TaskFeatures) -> Vec<(&'static str, String)> {
    if features.is_empty() {
        return Vec::new();
    }
    let limits = if features.limits { "cgroups/cpu,cgroups/mem" } else { "posix/cpu,posix/mem" };
    let images = if features.docker { ",filesystem/linux,docker/runtime" } else { "" };
    let mut variables = vec![
        ("MESOS_LAUNCHER", "linux".to_owned()),
        ("MESOS_ISOLATION", format!("{limits},disk/du,volume/sandbox_path{images}")),
    ];
    if features.limits {
        // Without it, a task's processors are only its share of a busy machine.
        variables.push(("MESOS_CGROUPS_ENABLE_CFS", "true".to_owned()));
    }
    if features.docker {
        let image_gc =
            r#"{"image_disk_headroom":0.2,"image_disk_watch_interval":{"nanoseconds":60000000000}}"#;
        let docker = [
            ("MESOS_CONTAINERIZERS", "docker,mesos"),
            ("MESOS_IMAGE_PROVIDERS", "docker"),
            ("MESOS_DOCKER_STORE_DIR", "/var/lib/mesos/store/docker"),
            ("MESOS_IMAGE_GC_CONFIG", image_gc),
            // An ended container keeps its image from being removed. The default is six hours.
            ("MESOS_DOCKER_REMOVE_DELAY", "5mins"),
            // The time includes the download of the image. Marathon waits as long.
            ("MESOS_EXECUTOR_REGISTRATION_TIMEOUT", "5mins"),
            ("MESOS_NETWORK_CNI_CONFIG_DIR", "/etc/mesostack/cni"),
            ("MESOS_NETWORK_CNI_PLUGINS_DIR", "/usr/lib/mesostack/cni"),
        ];
        variables.extend(docker.map(|(name, value)| (name, value.to_owned())));
    }
    variables
}

/// Creates the files of an image with these features. The image's build adds `cgroups.env`, which depends on its Mesos.
pub(crate) fn image_files(features: TaskFeatures) -> Vec<File> {
    if features.is_empty() {
        return Vec::new();
    }
    let text = |path: String, text: &str| File::public(path, format!("# Written by mesostack\n{text}"), &[]);
    let system = |name: &str, contents: &str| text(format!("/etc/systemd/system/{name}"), contents);
    let variables = image_variables(features).into_iter().map(|(name, value)| format!("{name}={value}\n"));
    let mut drop_in = format!(
        "[Service]\nEnvironmentFile={IMAGE_DIRECTORY}/cgroups.env\nEnvironmentFile={IMAGE_DIRECTORY}/mesos-agent.env\n\
         EnvironmentFile=-{}\nExecStartPre={IMAGE_DIRECTORY}/prepare-cgroups\n",
        own_flags_path()
    );
    let mut files = vec![
        text(format!("{IMAGE_DIRECTORY}/mesos-agent.env"), &variables.collect::<String>()),
        File::program("prepare-cgroups", include_str!("prepare-cgroups.sh")),
    ];
    if features.docker {
        drop_in += &format!(
            "ExecStartPre={IMAGE_DIRECTORY}/prepare-bridge\n\n[Unit]\nWants=docker.service {IMAGES_TIMER}\n\
             After=docker.service\n"
        );
        let service = format!(
            "[Unit]\nDescription=Removes unused Docker images from a full disk\nAfter=docker.service\n\n[Service]\n\
             Type=oneshot\nExecStart={IMAGE_DIRECTORY}/remove-images\nLogLevelMax=notice\nSyslogLevel=notice\n"
        );
        files.extend([
            File::program("prepare-bridge", include_str!("prepare-bridge.sh")),
            File::program("remove-images", include_str!("remove-images.sh")),
            File::public("/etc/docker/daemon.json", DOCKER_DAEMON.to_owned(), &[]),
            system(IMAGES_UNIT, &service),
            system(IMAGES_TIMER, "[Timer]\nOnActiveSec=1min\nOnUnitInactiveSec=1min\nAccuracySec=5s\n"),
        ]);
    }
    files.push(system(&format!("{}.d/mesostack-image.conf", Unit::MesosAgent.name()), &drop_in));
    files
}

/// Returns the line of a unit with which the firewall also sees the packets between the containers of one bridge.
/// New versions of Docker do not load that module.
pub(super) fn bridge_module_line(spec: &Spec) -> &'static str {
    let has_bridges = spec.tasks.as_ref().is_some_and(|tasks| tasks.docker);
    if has_bridges { "Wants=modprobe@br_netfilter.service\n" } else { "" }
}

fn own_flags_path() -> String {
    format!("{CONFIG_DIRECTORY}/mesos-agent-flags.env")
}

/// Creates the files of an agent. They are the same on every image.
fn files(Inputs { spec, .. }: Inputs<'_>) -> Vec<File> {
    let all = image_variables(TaskFeatures { limits: true, docker: true });
    let lines = own_flags::environment_lines(spec, Unit::MesosAgent, &[]);
    let is_of_image = |line: &&str| all.iter().any(|(name, _)| line.split('=').next() == Some(name));
    let own = lines.split_inclusive('\n').filter(is_of_image).collect::<String>();
    // The node's environment has these lines too, and restarts the agent when they change.
    let own = File::public(own_flags_path(), format!("# Written by mesostack\n{own}"), &[]);
    let mut files = vec![File { mode: 0o600, ..own }];
    let Some(tasks) = &spec.tasks else { return files };
    let unlisted = tasks.user_without_id();
    let users = tasks
        .users
        .iter()
        .map(|(user, id)| format!("{user} {id}"))
        .chain(unlisted.map(|user| format!("{user} -")));
    let lines = users.map(|user| format!("u {user} \"Tasks of Mesos\" /nonexistent\n")).collect::<String>();
    if !lines.is_empty() {
        files.push(File::public(USER_FILE, format!("# Written by mesostack\n{lines}"), &[]));
    }
    if let Some(logins) = &tasks.registry_logins {
        let contents = logins.contents().expose_secret().to_owned();
        files.push(File { mode: 0o600, ..File::public(logins_path(), contents, &[]) });
    }
    files
}

fn logins_path() -> String {
    format!("{DOCKER_CONFIG}/config.json")
}

/// Returns the variable that gives the logins to the agent's Docker client. The agent would log the flag `docker_config` with
/// its passwords.
pub(super) fn logins_variable(tasks: &Tasks) -> Option<(&'static str, String)> {
    tasks.registry_logins.as_ref().map(|_| ("DOCKER_CONFIG", DOCKER_CONFIG.to_owned()))
}

/// Part of the script that applies a configuration. It creates the tasks' users, writes their secrets, and removes logins that are
/// not wanted any more.
fn script(files: &[File]) -> Script {
    let has = |path: &str| files.iter().any(|file| file.path == path);
    let mut script = Script::default();
    if has(USER_FILE) {
        script = script.command(["systemd-sysusers", USER_FILE]);
    }
    if has(task_secrets::AGENTS_COPY) {
        script = script.then(task_secrets::script());
    }
    if !has(&logins_path()) {
        script = script.command(["rm", "-f", &logins_path()]);
    }
    script
}
