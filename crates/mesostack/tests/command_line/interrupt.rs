//! Signals to commands that change a simulated cloud.

use std::{
    io::{BufRead, BufReader},
    path::Path,
    process::{Child, Command, Stdio},
    sync::Arc,
    time::Duration,
};

use cloudstack::{
    Client, Credentials,
    resource::{ListNetworks, ListVirtualMachines},
};
use devcloud::{
    MemoryRecords, Records, Zone, ZoneConfig,
    faults::{Faults, JobFault, When},
    simulator::Simulator,
};
use secrecy::ExposeSecret;
use serde_json::Value;
use tokio::{net::TcpListener, runtime::Runtime};
use tokio_util::sync::CancellationToken;

const FILE: &str = "[cloud]\nzone = \"devcloud\"\n[access]\nallow = [\"127.0.0.1\"]\nprivate_key = \"key\"\n[image]\n\
                    name = \"Debian 12\"\n[cluster]\nmasters = 1\nagents = 1\n";

/// Starts a zone whose machines need an hour to start.
fn slow_zone() -> (Runtime, String, (String, String)) {
    let slow = JobFault::Slow(Duration::from_secs(3_600).into());
    zone(Faults::seeded(1).job("startVirtualMachine", When::Always, slow), Simulator::default())
}

/// Starts a zone on a local port. Returns its runtime, its URL and the keys of an account.
fn zone(faults: Faults, simulator: Simulator) -> (Runtime, String, (String, String)) {
    let runtime = Runtime::new().unwrap();
    let (zone, listener) = runtime.block_on(async {
        let config = ZoneConfig { faults, ..ZoneConfig::default() };
        let records = Records::memory(MemoryRecords::default());
        let zone = Zone::open(config, Arc::new(simulator), records).await.unwrap();
        (zone, TcpListener::bind("127.0.0.1:0").await.unwrap())
    });
    let url = format!("http://{}/client/api", listener.local_addr().unwrap());
    let keys = zone.credentials("mesostack").unwrap();
    let keys = (keys.api_key, keys.secret_key.expose_secret().to_owned());
    runtime.spawn(devcloud::serve(zone, listener, CancellationToken::new()));
    (runtime, url, keys)
}

/// Starts a command for the zone. Returns its process and its JSON lines.
fn spawn_command(
    mut command: Command,
    folder: &Path,
    url: &str,
    (key, secret): &(String, String),
) -> (Child, impl Iterator<Item = Value> + use<>) {
    let mut child = command
        .current_dir(folder)
        .env_clear()
        .env("HOME", folder)
        .env("CLOUDSTACK_API_URL", url)
        .env("CLOUDSTACK_API_KEY", key)
        .env("CLOUDSTACK_SECRET_KEY", secret)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let lines = BufReader::new(child.stdout.take().unwrap()).lines();
    (child, lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap()))
}

/// Starts an apply and waits until it starts machines. Returns its process and its next JSON lines.
fn apply_until_machines_start(
    folder: &Path,
    url: &str,
    keys: &(String, String),
    options: &[&str],
) -> (Child, impl Iterator<Item = Value>) {
    std::fs::write(folder.join("mesostack.toml"), FILE).unwrap();
    let mut apply = Command::new(env!("CARGO_BIN_EXE_mesostack"));
    apply.args(["apply", "--only", "infrastructure", "--yes", "--json"]).args(options);
    let (apply, mut lines) = spawn_command(apply, folder, url, keys);
    let is_start = |line: &Value| line["event"] == "job_started" && line["command"] == "startVirtualMachine";
    let mut seen = Vec::new();
    let found = lines.by_ref().any(|line| {
        seen.push(line.clone());
        is_start(&line)
    });
    assert!(found, "no machine was started: {seen:#?}");
    let at = |event: &str| seen.iter().position(|line| line["event"] == event).expect(event);
    assert!(at("estimated") < at("started"), "{seen:#?}");
    assert!(seen[at("estimated")]["takes"].as_f64().is_some_and(|seconds| seconds > 1.0), "{seen:#?}");
    (apply, lines)
}

fn interrupt(child: &Child) {
    let status = Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap();
    assert!(status.success());
}

#[test]
fn the_first_signal_stops_the_run_and_lists_running_jobs() {
    let (_runtime, url, keys) = slow_zone();
    let folder = tempfile::tempdir().unwrap();
    let (apply, lines) = apply_until_machines_start(folder.path(), &url, &keys, &[]);
    interrupt(&apply);
    let lines = lines.collect::<Vec<_>>();
    let output = apply.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(130));
    let at = lines.iter().position(|line| line["event"] == "stopping").expect("an event");
    assert!(
        lines[at]["running"].as_array().unwrap().contains(&"start mesos-master-1".into()),
        "{}",
        lines[at]
    );
    assert!(lines[at..].iter().all(|line| line["event"] != "started"), "{lines:#?}");
    let unfinished = lines.iter().find(|line| line["event"] == "unfinished").expect("the result");
    assert_eq!(unfinished["interrupted"], true);
    assert!(
        unfinished["detached"].as_array().unwrap().iter().any(|job| job["step"] == "start mesos-master-1"),
        "{unfinished}"
    );
    let text = String::from_utf8(output.stderr).unwrap();
    assert!(text.contains("still under way in the cloud") && text.contains("startVirtualMachine"), "{text}");
}

#[test]
fn a_passed_deadline_is_reported_with_advice() {
    let (_runtime, url, keys) = slow_zone();
    let folder = tempfile::tempdir().unwrap();
    let (apply, lines) =
        apply_until_machines_start(folder.path(), &url, &keys, &["--deadline", "15s", "--lease", "30s"]);
    let lines = lines.collect::<Vec<_>>();
    let output = apply.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    let find = |event: &str| lines.iter().find(|line| line["event"] == event).expect(event);
    assert_eq!(find("stopping")["why"], "deadline_passed");
    assert_eq!(find("run_ended")["outcome"], "deadline_passed");
    let unfinished = find("unfinished");
    assert_eq!((&unfinished["deadline_passed"], &unfinished["interrupted"]), (&true.into(), &false.into()));
    let text = String::from_utf8(output.stderr).unwrap();
    assert!(text.contains("the deadline has passed: ") && text.contains("longer --deadline"), "{text}");
    assert!(!text.contains("interrupted"), "{text}");
}

#[test]
fn the_second_signal_ends_the_process() {
    let (_runtime, url, keys) = slow_zone();
    let folder = tempfile::tempdir().unwrap();
    let (mut apply, mut lines) = apply_until_machines_start(folder.path(), &url, &keys, &[]);
    interrupt(&apply);
    assert!(lines.by_ref().any(|line| line["event"] == "stopping"));
    // A signal right after the first one belongs to the same request, so the test repeats it until the process ends.
    let ended = loop {
        match apply.try_wait().unwrap() {
            Some(ended) => break ended,
            None => interrupt(&apply),
        }
        std::thread::sleep(Duration::from_millis(100));
    };
    assert_eq!(ended.code(), Some(130));
    let errors = std::io::read_to_string(apply.stderr.take().unwrap()).unwrap();
    assert!(errors.contains("stopped at once") && errors.contains("--wait"), "{errors}");
}

#[test]
fn a_killed_run_is_named_and_a_plan_tells_of_a_run_at_work() {
    let (_runtime, url, keys) = slow_zone();
    let folder = tempfile::tempdir().unwrap();
    let (mut apply, _lines) = apply_until_machines_start(folder.path(), &url, &keys, &[]);
    let next = |arguments: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_mesostack"));
        command.args(arguments);
        let (child, _) = spawn_command(command, folder.path(), &url, &keys);
        let output = child.wait_with_output().unwrap();
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    };
    let mut plan = Command::new(env!("CARGO_BIN_EXE_mesostack"));
    plan.args(["plan", "--json"]).current_dir(folder.path()).env_clear().env("HOME", folder.path());
    plan.env("CLOUDSTACK_API_URL", &url)
        .env("CLOUDSTACK_API_KEY", &keys.0)
        .env("CLOUDSTACK_SECRET_KEY", &keys.1);
    let plan: Value = serde_json::from_slice(&plan.output().unwrap().stdout).unwrap();
    let remarks = plan["remarks"].to_string();
    let process = format!("(process {})", apply.id());
    assert!(remarks.contains(&process) && remarks.contains("has been working on this cluster"), "{remarks}");

    let (code, errors) = next(&["apply", "--yes"]);
    assert!(code == Some(4) && errors.contains("is locked by"), "{errors}");
    apply.kill().unwrap();
    apply.wait().unwrap();
    let (code, errors) = next(&["apply", "--yes"]);
    let expected = format!("your run {} on this host has ended", apply.id());
    assert!(code == Some(4) && errors.contains(&expected) && !errors.contains("unknown@"), "{errors}");
}

/// `timeout` sends a signal to the process and then to its group, so one request arrives as two signals.
#[test]
fn an_image_build_cleans_up_after_two_signals_of_one_request() {
    const FILE: &str = "[cloud]\nzone = \"devcloud\"\n[access]\nallow = [\"127.0.0.1\"]\n[image]\naccess = \"none\"\n\
                        packages = { debs = [{ url = \"http://packages.invalid/mesos.deb\", sha256 = \"SUM\" }] }\n";
    // A zone that names the simulator as its hypervisor builds no image.
    let (runtime, url, keys) = zone(Faults::default(), Simulator::default().with_hypervisor("KVM"));
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("mesostack.toml"), FILE.replace("SUM", &"0".repeat(64))).unwrap();
    let mut build = Command::new(env!("CARGO_BIN_EXE_mesostack"));
    build.args(["image", "build", "--json"]);
    let (build, mut lines) = spawn_command(build, folder.path(), &url, &keys);
    let mut seen = Vec::new();
    let works = lines.by_ref().any(|line| {
        seen.push(line.clone());
        line["event"] == "waiting" && line["waits_for"].as_str().unwrap().contains("power off")
    });
    assert!(works, "no machine was started: {seen:#?}");

    // The kernel merges two pending signals, so there is a pause between them.
    let signals = format!("kill -TERM {0} && sleep 0.01 && kill -TERM {0}", build.id());
    assert!(Command::new("sh").args(["-c", &signals]).status().unwrap().success());
    let rest = lines.collect::<Vec<_>>();
    let output = build.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(130), "{rest:#?}");

    let credentials = Credentials { api_key: keys.0.into(), secret_key: keys.1.into() };
    let client = Client::builder(url.parse().unwrap(), credentials).build().unwrap();
    let (machines, networks) = runtime.block_on(async {
        let machines = client.list(&ListVirtualMachines::new()).await.unwrap();
        (machines, client.list(&ListNetworks::new()).await.unwrap())
    });
    assert!(machines.is_empty() && networks.is_empty(), "{machines:#?} {networks:#?} {rest:#?}");
}
