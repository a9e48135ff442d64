//! Authentication of executors to their agent. A pod's executor starts its containers and health checks through the agent's API.
//!
//! The agent gives each executor a token, signed with a key that never leaves the node. A Mesos that was built without SSL has no
//! tokens and ignores their flags. Its API stays closed then, also to pods.

use std::ops::RangeInclusive;

use super::Variables;
use crate::{
    data::{shell::Script, unit::Unit},
    files::file::File,
    services::mesos_filter,
};

/// File with the key that signs the tokens. The node makes it before the agent's first start.
const KEY_FILE: &str = "/etc/mesostack/executors.key";
/// Folder in which the agent finds its executors and other programs.
pub(crate) const LAUNCHER_DIRECTORY: &str = "/usr/local/libexec/mesostack";
const SCRIPT_HEAD: &str = "#!/bin/sh\n# Written by mesostack\n";

/// Variables of an agent that requires authentication.
pub(super) fn variables() -> Variables {
    vec![
        ("MESOS_AUTHENTICATE_HTTP_EXECUTORS", "true".to_owned()),
        ("MESOS_JWT_SECRET_KEY", KEY_FILE.to_owned()),
        // Without this flag, a token allows everything. With it, Mesos limits a token to its executor's own containers.
        ("MESOS_ACLS", "{}".to_owned()),
        ("MESOS_LAUNCHER_DIR", LAUNCHER_DIRECTORY.to_owned()),
    ]
}

/// The measures that keep the tasks of an agent from its executors.
pub(crate) enum Separation {
    None,
    /// The executors of pods run as a user that no task has. Other executors listen at any port.
    PodUser,
    /// The executors of pods have their own user, and those of commands and of Docker listen at these closed ports.
    PodUserAndPorts(RangeInclusive<u16>),
}

/// Creates the files of an agent that requires authentication.
pub(crate) fn files(separation: Separation) -> Vec<File> {
    let agent = &[Unit::MesosAgent];
    let packaged = |name: &str| format!("{LAUNCHER_DIRECTORY}/packaged/mesos-{name}");
    let start = |name: &str| format!("exec {} \"$@\"\n", packaged(name));
    let link = |name: &str| format!("ExecStartPre=ln -sfT {name} {LAUNCHER_DIRECTORY}/mesos-{name}\n");
    let prepare = program("prepare-executors", script(include_str!("prepare-executors.sh")), agent);
    let mut service = format!(
        "# Written by mesostack\n[Service]\nExecStartPre={} {KEY_FILE} {LAUNCHER_DIRECTORY}\n",
        prepare.path
    );
    let mut files = vec![prepare];
    let mut of_commands = script(include_str!("hide-token.sh"));
    let mut of_docker = script(SCRIPT_HEAD);
    let mut containerizer = script(SCRIPT_HEAD);
    if let Separation::PodUserAndPorts(ports) = &separation {
        let chooser = port_chooser(ports);
        let choice = format!("LIBPROCESS_PORT=$({})\nexport LIBPROCESS_PORT\n", chooser.path);
        of_commands = of_commands.text(&choice).text(include_str!("hide-port.sh"));
        // The container does not get the variables of Docker's executor.
        of_docker = of_docker.text(&choice);
        service += &link("docker-executor");
        files.push(chooser);
    }
    if !matches!(separation, Separation::None) {
        containerizer = containerizer.text(&mesos_filter::pod_script(&packaged("containerizer")));
        service += &link("containerizer");
    }
    let drop_in = format!("/etc/systemd/system/{}.d/mesostack-executors.conf", Unit::MesosAgent.name());
    // The scripts for teams go on with the first two programs, so each agent has them.
    files.extend([
        program("containerizer", containerizer.text(&start("containerizer")), &[]),
        program("docker-executor", of_docker.text(&start("docker-executor")), &[]),
        program("mesos-executor", of_commands.text(&start("executor")), agent),
        File::public(drop_in, service, agent),
    ]);
    files
}

/// Creates the program that prints the port of a new executor.
fn port_chooser(ports: &RangeInclusive<u16>) -> File {
    let range = script(SCRIPT_HEAD).variable("FIRST", ports.start()).variable("COUNT", ports.len());
    program("executor-port", range.text(include_str!("executor-port.sh")), &[])
}

fn script(text: &str) -> Script {
    Script::default().text(text)
}

fn program(name: &str, script: Script, read_by: &[Unit]) -> File {
    File { mode: 0o755, ..File::public(format!("{LAUNCHER_DIRECTORY}/{name}"), script.into_text(), read_by) }
}

#[cfg(test)]
mod tests {
    use std::{fs, net::TcpListener, os::unix::fs::PermissionsExt, path::PathBuf, process::Command};

    use super::*;

    /// Folders of an agent's node. Its programs print their names, their arguments and the token.
    struct AgentNode(tempfile::TempDir);

    impl AgentNode {
        fn new() -> Self {
            Self::with_ports(None)
        }

        fn with_ports(ports: Option<RangeInclusive<u16>>) -> Self {
            let node = Self(tempfile::tempdir().unwrap());
            for folder in ["package", "own"] {
                fs::create_dir(node.path(folder)).unwrap();
            }
            for name in ["mesos-executor", "mesos-default-executor"] {
                let text = format!("#!/bin/sh\necho {name} \"$@\" $MESOS_EXECUTOR_AUTHENTICATION_TOKEN\n");
                node.install(&format!("package/{name}"), &text);
            }
            for file in files(ports.map_or(Separation::None, Separation::PodUserAndPorts))
                .iter()
                .filter(|file| file.mode == 0o755)
            {
                let moved = |text: &str| text.replace(LAUNCHER_DIRECTORY, node.path("own").to_str().unwrap());
                node.install(&moved(&file.path), &moved(&file.contents));
            }
            node
        }

        fn path(&self, name: &str) -> PathBuf {
            self.0.path().join(name)
        }

        /// Writes a program. Another process does that, since a file that any thread has open for writing cannot be run.
        fn install(&self, name: &str, text: &str) {
            let mut command = Command::new("sh");
            command.args(["-c", r#"printf %s "$1" > "$0" && chmod 755 "$0""#]).arg(self.path(name)).arg(text);
            assert!(command.status().unwrap().success());
        }

        /// Runs the script before a start of an agent whose help has this further flag. Returns the script's output.
        fn prepare(&self, flag: &str) -> String {
            let help = format!(
                "  --{flag}=VALUE  Text (default: /other)\n  --launcher_dir=VALUE  Text\n      and more (default: {})\n  --port=VALUE",
                self.path("package").display()
            );
            self.install("mesos-agent", &format!("#!/bin/sh\necho '{help}'\n"));
            let mut command = Command::new(self.path("own/prepare-executors"));
            command.args([self.path("key"), self.path("own")]);
            output(command.env("PATH", format!("{}:/usr/bin:/bin", self.0.path().display())))
        }
    }

    fn output(command: &mut Command) -> String {
        let output = command.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    #[test]
    fn each_node_has_a_private_key_that_stays_over_restarts() {
        let key = |node: &AgentNode| {
            assert_eq!(node.prepare("jwt_secret_key"), "");
            assert_eq!(fs::metadata(node.path("key")).unwrap().permissions().mode() & 0o777, 0o600);
            fs::read_to_string(node.path("key")).unwrap()
        };
        let node = AgentNode::new();
        let first = key(&node);
        assert_eq!(first.len(), 64);
        assert_eq!(key(&node), first);
        assert_ne!(key(&AgentNode::new()), first);
    }

    #[test]
    fn only_executors_that_hide_their_token_get_it() {
        let node = AgentNode::new();
        node.prepare("jwt_secret_key");
        let run = |name: &str, http: &str| {
            let variables =
                [("MESOS_EXECUTOR_AUTHENTICATION_TOKEN", "token"), ("MESOS_HTTP_COMMAND_EXECUTOR", http)];
            output(Command::new(node.path("own").join(name)).arg("--flag").envs(variables))
        };
        assert_eq!(run("mesos-executor", "0"), "mesos-executor --flag\n");
        assert_eq!(run("mesos-executor", "1"), "mesos-executor --flag token\n");
        assert_eq!(run("mesos-default-executor", "0"), "mesos-default-executor --flag token\n");
    }

    /// Starts an executor through the agent's folder, and returns the port and the arguments that the packaged program gets.
    fn start(node: &AgentNode, name: &str, arguments: &[&str]) -> Vec<String> {
        for packaged in ["package/mesos-executor", "package/mesos-docker-executor"] {
            node.install(packaged, "#!/bin/sh\nprintf '%s\\n' \"$LIBPROCESS_PORT\" \"$@\"\n");
        }
        node.prepare("jwt_secret_key");
        let mut command = Command::new(node.path("own").join(name));
        output(command.args(arguments).env("PATH", "/nowhere")).lines().map(str::to_owned).collect()
    }

    #[test]
    fn an_executor_gets_a_free_port_of_the_range_and_its_task_does_not() {
        let node = AgentNode::with_ports(Some(63_000..=63_001));
        let _taken = TcpListener::bind("127.0.0.1:63000").unwrap();
        let of_task = r#"--task_environment={"variables":[{"name":"LIBPROCESS_PORT","value":"0"}"#;
        assert_eq!(start(&node, "docker-executor", &["--a b"]), ["63001", "--a b"]);
        assert_eq!(start(&node, "mesos-executor", &["--a b"]), ["63001", "--a b", &format!("{of_task}]}}")]);
        let of_image = r#"{"name":"A","value":"[*] $b"}]}"#;
        let given = format!(r#"--task_environment={{"variables":[{of_image}"#);
        assert_eq!(
            start(&node, "mesos-executor", &[&given, "-c"]),
            ["63001", "-c", &format!("{of_task},{of_image}")]
        );
        let _last = TcpListener::bind("127.0.0.1:63001").unwrap();
        assert_eq!(start(&node, "docker-executor", &[]), ["0"]);
    }

    #[test]
    fn the_choice_of_a_port_changes_no_variable_of_the_task() {
        let node = AgentNode::with_ports(Some(63_002..=63_003));
        let names = ["option", "variables", "argument", "port", "FIRST", "PATH"];
        node.install("package/mesos-executor", &format!("#!/bin/sh\necho ${}\n", names.join(" $")));
        node.prepare("jwt_secret_key");
        let mut command = Command::new(node.path("own/mesos-executor"));
        assert_eq!(output(command.arg("-a").envs(names.map(|name| (name, name)))).trim(), names.join(" "));
    }

    #[test]
    fn a_mesos_without_ssl_starts_and_its_journal_says_that_pods_do_not() {
        assert!(AgentNode::new().prepare("isolation").contains("built without SSL, so pods cannot"));
    }
}
