//! The program's error messages, exit codes and packages.

use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Output};

const PROGRAM: &str = env!("CARGO_BIN_EXE_standin");

fn run(arguments: &[&str], environment: &[(&str, &str)]) -> Output {
    Command::new(PROGRAM).args(arguments).env_clear().envs(environment.iter().copied()).output().unwrap()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// A directory with a fake program `java` of this version.
fn java(version: &str) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("java");
    std::fs::write(&path, format!("#!/bin/sh\necho 'openjdk version \"{version}\"' >&2\n")).unwrap();
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    directory
}

#[test]
fn refused_flags_end_each_daemon_with_its_own_code_and_a_message() {
    let java = java("1.8.0_392");
    let path = [("PATH", java.path().to_str().unwrap())];
    for (arguments, code, message) in [
        (&["mesos-master", "--nonsense=1"][..], 1, "Failed to load unknown flag 'nonsense'"),
        (&["mesos-agent"], 1, "Flag 'work_dir' is required, but it was not provided"),
        (&["mesos-master", "--zk=zk://127.0.0.1/m"], 1, "Need to specify --quorum"),
        (&["marathon"], 1, "Required option 'master' not found"),
        (&["marathon", "--nonsense"], 1, "Unknown option 'nonsense'"),
        (&["marathon", "--version"], 1, "Unknown option 'version'"),
        (&["nonsense"], 2, "unrecognized subcommand"),
    ] {
        let output = run(arguments, &path);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}");
        assert!(stderr(&output).contains(message), "{arguments:?}: {}", stderr(&output));
    }
}

#[test]
fn version_and_help_name_the_stand_in() {
    for daemon in ["mesos-master", "mesos-agent"] {
        let output = run(&[daemon, "--version"], &[]);
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.success() && text.contains("1.11") && text.contains("stand-in"), "{text}");
        assert!(run(&[daemon, "--help"], &[]).stdout.len() > 1000);
    }
    let java = java("17.0.15");
    let output = run(&["marathon", "--help"], &[("PATH", java.path().to_str().unwrap())]);
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success() && text.len() > 1000 && text.contains("stand-in"), "{text}");
}

#[test]
fn marathon_starts_only_on_a_java_that_lets_it() {
    let opening = ("JDK_JAVA_OPTIONS", "--add-opens=java.base/java.lang=ALL-UNNAMED");
    let arguments = ["marathon", "--master=127.0.0.1:1", "--hostname=127.0.0.1", "--http_port=nothing"];
    let starting = &[&arguments[..3], &["--zk=zk://127.0.0.1:1"]].concat();
    for (version, options, arguments, code) in [
        ("17.0.15", None, &arguments[..], 1),
        ("17.0.15", None, starting, 107),
        // Java is accepted here, and the next error is a URL without a path.
        ("17.0.15", Some(opening), starting, 1),
        ("11.0.2", None, starting, 1),
    ] {
        let java = java(version);
        let environment: Vec<_> =
            [("PATH", java.path().to_str().unwrap())].into_iter().chain(options).collect();
        let output = run(arguments, &environment);
        assert_eq!(output.status.code(), Some(code), "{version} {options:?}: {}", stderr(&output));
    }
    let nowhere = tempfile::tempdir().unwrap();
    let output = run(&["marathon", "--help"], &[("PATH", nowhere.path().to_str().unwrap())]);
    assert_eq!(output.status.code(), Some(1));
    assert!(stderr(&output).contains("No java"), "{}", stderr(&output));
}

#[test]
fn mesos_log_initializes_a_stopped_masters_log_once() {
    let directory = tempfile::tempdir().unwrap();
    let path = format!("--path={}", directory.path().join("replicated_log").display());
    let first = run(&["mesos-log", "initialize", &path], &[]);
    assert_eq!((first.status.code(), stderr(&first)), (Some(0), String::new()));
    let second = run(&["mesos-log", "initialize", &path], &[]);
    assert_eq!((second.status.code(), stderr(&second)), (Some(1), "The log is not empty\n".to_owned()));
    let output = run(&["mesos-log", "initialize"], &[]);
    assert_eq!(output.status.code(), Some(1));
    assert!(stderr(&output).contains("Missing required option --path"), "{}", stderr(&output));
}

#[test]
fn a_port_in_use_ends_each_daemon_with_its_own_code() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    let directory = tempfile::tempdir().unwrap();
    let work_dir = directory.path().to_str().unwrap();
    let mesos = [("MESOS_IP", "127.0.0.1"), ("MESOS_PORT", port.as_str()), ("MESOS_WORK_DIR", work_dir)];
    assert_eq!(run(&["mesos-master"], &mesos).status.code(), Some(134));
    assert_eq!(
        run(&["mesos-agent", "--master=127.0.0.1:1", "--launcher=posix"], &mesos).status.code(),
        Some(134)
    );
    let arguments = ["marathon", "--master=127.0.0.1:1", "--hostname=127.0.0.1", "--http_address=127.0.0.1"];
    let java = java("11.0.2");
    let environment = [("MARATHON_HTTP_PORT", port.as_str()), ("PATH", java.path().to_str().unwrap())];
    let output = run(&arguments, &environment);
    assert_eq!(output.status.code(), Some(111), "{}", stderr(&output));
    assert!(stderr(&output).contains("stand-in"), "the log's first line says so");
}

#[test]
fn marathon_without_zookeeper_gives_up_with_its_code_only_after_its_connection_timeout() {
    let arguments = ["marathon", "--master=127.0.0.1:1", "--hostname=127.0.0.1", "--http_address=127.0.0.1"];
    let environment =
        [("MARATHON_ZK", "zk://127.0.0.1:1/marathon"), ("MARATHON_ZK_CONNECTION_TIMEOUT", "5000")];
    let (java, port) = (java("11.0.2"), super::daemon::free_port().to_string());
    let own = [("MARATHON_HTTP_PORT", port.as_str()), ("PATH", java.path().to_str().unwrap())];
    let environment = [&environment[..], &own].concat();
    let start = std::time::Instant::now();
    assert_eq!(run(&arguments, &environment).status.code(), Some(100));
    assert!(start.elapsed().as_secs() >= 5, "{:?}", start.elapsed());
}

#[test]
fn the_packages_are_the_same_bytes_each_time_and_dpkg_installs_them() {
    let directory = tempfile::tempdir().unwrap();
    let written = |name: &str| {
        let out = directory.path().join(name);
        let output = run(&["packages", "--out", out.to_str().unwrap()], &[]);
        assert!(output.status.success(), "{}", stderr(&output));
        let paths: Vec<String> =
            String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect();
        assert_eq!(paths.len(), 2, "{paths:?}");
        paths
    };
    let (first, second) = (written("a"), written("b"));
    for (one, other) in first.iter().zip(&second) {
        assert!(std::fs::read(one).unwrap() == std::fs::read(other).unwrap(), "{one}");
    }
    let out = directory.path().join("c");
    let arguments = ["packages", "--out", out.to_str().unwrap()];
    assert_eq!(run(&arguments, &[("MESOSTACK_STANDIN_START_SECONDS", "soon")]).status.code(), Some(1));
    assert!(run(&arguments, &[("MESOSTACK_STANDIN_START_SECONDS", "real")]).status.success());
    let root = directory.path().join("root");
    for package in &first {
        let field = |name| {
            let output = Command::new("dpkg-deb").args(["--field", package, name]).output().unwrap();
            String::from_utf8_lossy(&output.stdout).trim().to_owned()
        };
        assert!(field("Description").contains("stand-in"));
        assert!(field("Version").ends_with("+standin"));
        let unpacked = Command::new("dpkg-deb").args(["--extract", package]).arg(&root).status().unwrap();
        assert!(unpacked.success());
    }
    assert!(root.join("usr/share/mesos/webui/app/controllers.js").exists());
    let program = std::fs::metadata(root.join("usr/lib/mesostack-standin/mesostack-standin")).unwrap();
    assert_eq!(program.len(), std::fs::metadata(PROGRAM).unwrap().len());
    for daemon in ["mesos-master", "mesos-agent", "mesos-log", "marathon"] {
        let target = std::fs::read_link(root.join("usr/bin").join(daemon)).unwrap();
        assert_eq!(target, Path::new("/usr/lib/mesostack-standin/mesostack-standin"), "{daemon}");
    }
}
