//! Commands for nodes. The zone is simulated, and an sshd on this host stands for each node, at the cluster's public address.

use std::{
    fs::{self, Permissions},
    io::{BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    os::unix::fs::PermissionsExt,
    path::Path,
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use base64::{Engine, engine::general_purpose::STANDARD};
use cloudstack::{Effect, resource::ListVirtualMachines};
use serde_json::Value;

use super::{json, test_zone::TestZone};

/// A cluster of one master and one agent.
struct TestNodes {
    zone: TestZone,
    servers: Vec<Child>,
}

impl Drop for TestNodes {
    fn drop(&mut self) {
        for server in &mut self.servers {
            let _ = server.kill();
            let _ = server.wait();
        }
    }
}

fn create_machines(zone: &TestZone) {
    let (code, _, errors) = zone.run(&["apply", "--only", "infrastructure", "--yes"]);
    assert_eq!(code, 0, "{errors}");
}

/// The settings with which nodes accept a login, and neither run a command nor open a connection on this host.
const NO_COMMANDS: &str = "ForceCommand false\nDisableForwarding yes\n";

fn add_to_file(zone: &TestZone, lines: &str) {
    let file = zone.path("mesostack.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap() + lines).unwrap();
}

impl TestNodes {
    /// Starts the nodes at 127.`network`.0.10.
    fn start(network: u8) -> Self {
        Self::start_with(network, "", create_machines)
    }

    /// Starts the nodes after `create` has created their machines. `settings` are further lines for sshd.
    fn start_with(network: u8, settings: &str, create: impl FnOnce(&TestZone)) -> Self {
        assert!(Path::new("/usr/sbin/sshd").exists(), "no sshd: install openssh-server");
        let user = Command::new("id").arg("-un").output().unwrap();
        let user = String::from_utf8(user.stdout).unwrap();
        if user.trim() == "root" {
            // sshd requires this directory when it runs as root.
            fs::create_dir_all("/run/sshd").unwrap();
        }
        let zone = TestZone::with_machines_elsewhere(network);
        let file = fs::read_to_string(zone.path("mesostack.toml")).unwrap();
        let file = file.replace("[access]\n", &format!("[access]\nuser = \"{}\"\n", user.trim()));
        fs::write(zone.path("mesostack.toml"), file).unwrap();
        create(&zone);
        let rules =
            zone.runtime.block_on(zone.client().raw("listPortForwardingRules", Effect::Read, &[])).unwrap();
        let address = rules["portforwardingrule"][0]["ipaddress"].as_str().unwrap();
        let mut nodes = Self { zone, servers: Vec::new() };
        for (host_name, port) in [("mesos-master-1", 1222), ("mesos-agent-1", 2222)] {
            nodes.start_server(host_name, address, port, settings);
        }
        nodes
    }

    /// Starts an sshd with the host key that the machine got with its set-up, or else in its user-data.
    fn start_server(&mut self, host_name: &str, address: &str, port: u16, more_settings: &str) {
        let client = self.zone.client();
        let data = self.zone.runtime.block_on(async {
            let machines = client.list(&ListVirtualMachines::new().name(host_name)).await.unwrap();
            let id = machines[0].id.to_string();
            let parameters = [("virtualmachineid", id.as_str())];
            client.raw("getVirtualMachineUserData", Effect::Read, &parameters).await.unwrap()
        });
        let data = STANDARD.decode(data["virtualmachineuserdata"]["userdata"].as_str().unwrap()).unwrap();
        let data = String::from_utf8(data).unwrap();
        let data: Value = serde_json::from_str(data.split_once('\n').unwrap().1).unwrap();
        let key = self.zone.path(&format!("{host_name}.key"));
        let first = |half: &str| data["ssh_keys"][half].as_str().unwrap();
        let own = super::test_zone::OWN_HOST_KEYS.lock().unwrap().get(first("ed25519_public")).cloned();
        fs::write(&key, own.as_ref().map_or(first("ed25519_private"), secrecy::ExposeSecret::expose_secret))
            .unwrap();
        fs::set_permissions(&key, Permissions::from_mode(0o600)).unwrap();
        let public =
            Command::new("ssh-keygen").args(["-y", "-f"]).arg(self.zone.path("key")).output().unwrap();
        fs::write(self.zone.path("authorized_keys"), public.stdout).unwrap();
        // With SHLVL, Debian's bash does not run the user's start-up files. They may take long and print lines.
        let settings = format!(
            "Port {port}\nListenAddress {address}\nHostKey {}\nAuthorizedKeysFile {}\nPidFile none\nStrictModes no\nUsePAM no\n\
             PermitOpen 127.0.0.1:*\n\
             PermitRootLogin yes\nMaxStartups 100\nSetEnv SHLVL=1\n",
            key.display(),
            self.zone.path("authorized_keys").display(),
        );
        let file = self.zone.path(&format!("{host_name}.conf"));
        fs::write(&file, settings + more_settings).unwrap();
        let mut command = Command::new("/usr/sbin/sshd");
        let log = self.zone.path(&format!("{host_name}.log"));
        let server = command.args(["-D", "-f"]).arg(file).arg("-E").arg(log).stdin(Stdio::null()).spawn();
        self.servers.push(server.unwrap());
        let until = Instant::now() + Duration::from_secs(60);
        while TcpStream::connect((address, port)).is_err() {
            assert!(Instant::now() < until, "sshd does not start");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    fn ok(&self, arguments: &[&str]) -> String {
        let (code, output, errors) = self.zone.run(arguments);
        assert_eq!(code, 0, "{arguments:?}: {output}{errors}");
        output
    }
}

#[test]
fn a_command_runs_on_a_node_with_and_without_two_hyphens() {
    let nodes = TestNodes::start(28);
    assert_eq!(nodes.ok(&["ssh", "master-1", "echo", "one"]), "one\n");
    assert_eq!(nodes.ok(&["ssh", "master-1", "--", "echo", "two"]), "two\n");
    assert_eq!(nodes.ok(&["ssh", "mesos-agent-1", "printf", "%s", "-n"]), "-n", "its options are its own");
    let (code, output, _) = nodes.zone.run(&["ssh", "agent-1", "--json", "echo out; echo error >&2; exit 7"]);
    let answer: Value = serde_json::from_str(&output).unwrap();
    let expected =
        serde_json::json!({ "node": "agent-1", "status": 7, "stdout": "out\n", "stderr": "error\n" });
    assert_eq!((code, answer), (7, expected));
    let (code, _, errors) = nodes.zone.run(&["ssh", "agent-7", "true"]);
    assert!(code == 1 && errors.contains("its nodes are "), "{errors}");
}

#[test]
fn the_status_of_a_broken_cluster_has_advice_and_the_documented_fields() {
    let nodes = TestNodes::start(25);
    let (code, output, errors) = nodes.zone.run(&["status", "--json"]);
    assert_eq!(code, 3, "{errors}");
    json::check("status", &output);
    let status: Value = serde_json::from_str(&output).unwrap();
    let problems = status["problems"].as_array().unwrap();
    let advice = status["advice"].as_array().unwrap();
    assert!(!problems.is_empty() && advice.len() >= problems.len(), "{output}");
    for (problem, advice) in problems.iter().zip(advice) {
        assert_eq!(problem, &advice["message"]);
        assert!(advice["next_step"].as_str().is_some_and(|step| !step.is_empty()), "{advice}");
    }
    let (code, text, _) = nodes.zone.run(&["status"]);
    assert!(code == 3 && text.contains("\n  next: "), "{text}");
}

#[test]
fn status_names_the_lease_of_a_machine() {
    let nodes = TestNodes::start_with(41, NO_COMMANDS, |zone| {
        let admin = zone.client_with(&zone.administrator);
        let setting = [("name", "instance.lease.enabled"), ("value", "true")];
        let offering = [
            ("name", "leased"),
            ("cpunumber", "2"),
            ("memory", "4096"),
            ("leaseduration", "7"),
            ("leaseexpiryaction", "DESTROY"),
        ];
        zone.runtime.block_on(admin.raw("updateConfiguration", Effect::Write, &setting)).unwrap();
        zone.runtime.block_on(admin.raw("createServiceOffering", Effect::Write, &offering)).unwrap();
        add_to_file(zone, "agent_offering = 'leased'\n");
        // Earlier releases have ignored leases.
        zone.finish_after(|observed| observed.hazards.clear());
    });
    for arguments in [&["status"][..], &["status", "--json"]] {
        let (_, output, errors) = nodes.zone.run(arguments);
        assert!(
            output.contains("the cloud destroys agent-1 at") && output.contains("leaseduration=-1"),
            "{output}{errors}"
        );
    }
}

#[test]
fn audit_names_the_routers_statistics_only_in_a_vpc() {
    for (network, is_in_vpc) in [(42, true), (43, false)] {
        let nodes = TestNodes::start_with(network, NO_COMMANDS, |zone| {
            if is_in_vpc {
                super::terminal::create_vpc_and_network(zone);
                add_to_file(zone, "[network]\nvpc = 'shop'\nrange = '10.9.1.0/24'\n");
            }
            create_machines(zone);
        });
        let (code, output, errors) = nodes.zone.run(&["audit"]);
        assert_eq!((code, output.contains("port 8081")), (3, is_in_vpc), "{output}{errors}");
    }
}

#[test]
fn the_commands_that_output_prints_work_as_they_are() {
    let nodes = TestNodes::start(24);
    let text = nodes.ok(&["output"]);
    let lines = text.lines().filter_map(|line| line.split_once("  ssh ")).collect::<Vec<_>>();
    assert_eq!(lines.len(), 2, "{text}");
    for (_, command) in lines {
        let home = nodes.zone.folder.path().display();
        let options = format!("-F none -o StrictHostKeyChecking=no -o UserKnownHostsFile={home}/known");
        let output =
            Command::new("bash").args(["-c", &format!("ssh {options} {command} echo works")]).output();
        let output = output.unwrap();
        assert_eq!(output.stdout, b"works\n", "{command}: {}", String::from_utf8_lossy(&output.stderr));
    }
}

#[test]
fn output_that_nobody_reads_to_its_end_is_no_error() {
    let nodes = TestNodes::start(20);
    let program = env!("CARGO_BIN_EXE_mesostack");
    let pipe = format!("set -o pipefail; {program} ssh master-1 yes | head -n 1");
    let mut command = Command::new("bash");
    command.args(["-c", &pipe]).current_dir(nodes.zone.folder.path()).envs(nodes.zone.variables());
    let output = command.env("HOME", nodes.zone.folder.path()).output().unwrap();
    let errors = String::from_utf8(output.stderr).unwrap();
    assert_eq!((output.status.code(), output.stdout.as_slice()), (Some(0), &b"y\n"[..]), "{errors}");
    assert_eq!(errors, "");
}

#[test]
fn everyday_commands_do_not_repeat_the_warnings_about_the_file() {
    let zone = TestZone::with(devcloud::Limits::CLOUDSTACK);
    let warns = |arguments: &[&str]| {
        let mut command = super::mesostack(zone.folder.path());
        super::run(command.envs(zone.variables()).args(arguments)).2.contains("one master")
    };
    assert!(warns(&["plan"]) && warns(&["status"]));
    for arguments in [
        &["apps"][..],
        &["apps", "logs", "web"],
        &["ssh", "master-1", "true"],
        &["logs", "master-1"],
        &["backup"],
    ] {
        assert!(!warns(arguments), "{arguments:?}");
    }
}

#[test]
fn files_and_folders_are_copied_to_and_from_nodes() {
    let nodes = TestNodes::start(21);
    let here = |name: &str| nodes.zone.path(name);
    fs::create_dir_all(here("node/etc")).unwrap();
    let there = here("node").display().to_string();
    // More than all buffers on the way.
    let large: Vec<u8> = (0..20_000_000_u32).map(|at| (at.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
    fs::write(here("app.conf"), &large).unwrap();
    fs::set_permissions(here("app.conf"), Permissions::from_mode(0o640)).unwrap();
    nodes.ok(&["copy", "./app.conf", &format!("agent-1:{there}/etc/other.conf")]);
    assert!(fs::read(here("node/etc/other.conf")).unwrap() == large);
    assert_eq!(fs::metadata(here("node/etc/other.conf")).unwrap().permissions().mode() & 0o777, 0o640);

    let output = nodes.ok(&["copy", "--json", &format!("master-1:{there}/etc/other.conf"), "."]);
    assert!(fs::read(here("other.conf")).unwrap() == large);
    let result: Value = serde_json::from_str(output.lines().last().unwrap()).unwrap();
    assert_eq!(
        result["copied"][0]["bytes"].as_u64().map(|bytes| bytes >= 20_000_000),
        Some(true),
        "{result}"
    );

    let (code, _, errors) = nodes.zone.run(&["copy", "node", "master-1:/tmp"]);
    assert!(code == 1 && errors.contains("--recursive"), "{errors}");
    nodes.ok(&["copy", "--recursive", &format!("agents:{there}"), "logs"]);
    assert!(fs::read(here("logs/agent-1/node/etc/other.conf")).unwrap() == large);

    let (code, _, errors) = nodes.zone.run(&["copy", "app.conf", &format!("agent-1:{there}/none/app.conf")]);
    assert!(code == 1 && errors.contains("there is no folder"), "{errors}");
    for (sources, are_others_complete) in
        [(["agents:/none", "masters:/none"], false), (["agents:/none", "masters:/etc/passwd"], true)]
    {
        let (code, _, errors) = nodes.zone.run(&[&["copy"], &sources[..], &["logs"]].concat());
        assert_eq!((code, errors.contains("the other copies")), (1, are_others_complete), "{errors}");
    }
    let (code, _, errors) = nodes.zone.run(&["copy", "agent-1:/none", "."]);
    assert!(code == 1 && errors.contains("there is no /none"), "{errors}");
    let hidden = fs::read_dir(here("node/etc")).unwrap().count();
    assert_eq!(hidden, 1, "no temporary folder is left");
}

#[test]
fn a_port_of_a_node_is_opened_on_this_host_until_ctrl_c() {
    let nodes = TestNodes::start(22);
    let service = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = service.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for connection in service.incoming() {
            let mut connection = connection.unwrap();
            let mut request = [0; 5];
            // The first connection only checks that the port is open.
            if connection.read_exact(&mut request).is_ok() {
                connection.write_all(&request).unwrap();
            }
        }
    });
    let mut command = Command::new(env!("CARGO_BIN_EXE_mesostack"));
    command.args(["open", &format!("agent-1:{port}")]).current_dir(nodes.zone.folder.path()).env_clear();
    command.env("HOME", nodes.zone.folder.path()).envs(nodes.zone.variables());
    let mut open = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut url = String::new();
    BufReader::new(open.stdout.take().unwrap()).read_line(&mut url).unwrap();
    let address = url.trim().strip_prefix("http://").and_then(|url| url.strip_suffix('/'));
    for _ in 0..2 {
        let mut connection = TcpStream::connect(address.unwrap()).unwrap();
        connection.write_all(b"hello").unwrap();
        let mut answer = String::new();
        connection.read_to_string(&mut answer).unwrap();
        assert_eq!(answer, "hello");
    }
    assert!(Command::new("kill").args(["-INT", &open.id().to_string()]).status().unwrap().success());
    let output = open.wait_with_output().unwrap();
    let errors = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.code() == Some(0) && errors.ends_with("Ctrl-C closes it\n"), "{errors}");
}
