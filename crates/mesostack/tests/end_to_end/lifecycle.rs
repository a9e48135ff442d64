//! The life of the tutorial's cluster: image, growth, loss of the leader, cuts and destruction.
//! A long run creates the cluster a second time, for killed runs and faults.

use std::{
    net::IpAddr,
    process::Stdio,
    thread::sleep,
    time::{Duration, Instant},
};

use serde_json::Value;

use crate::{
    cloud::{Cloud, KINDS},
    drained_master, faults, first_cluster, http, late_ingress,
    length::Length,
    outsiders,
    rehearsal::Rehearsal,
    web_server,
    zone::ZONE,
};

/// The number of successive answers after which all gateways are known to lead to the new leader.
const ANSWERS_IN_A_ROW: u32 = 10;

/// The time limit for a new leader. ZooKeeper's sessions expire and the gateways check within seconds.
const LEADER_TIMEOUT: Duration = Duration::from_secs(90);
/// The number of killed runs.
const KILLS: u32 = 10;
/// The range of random times after which a run is killed.
const FIRST_MOMENT: Duration = Duration::from_millis(100);
const LAST_MOMENT: Duration = Duration::from_millis(2_500);
/// The time until a killed run's lease has expired: 10 s, and the pause before the next lease.
const LEASE_EXPIRY: Duration = Duration::from_secs(13);

/// The file of docs/start/first-cluster.md with another number of agents.
fn file(agents: u16) -> String {
    let file = first_cluster::file().replace("agents = 3", &format!("agents = {agents}"));
    assert!(file.contains(&format!("agents = {agents}")), "{file}");
    file
}

/// Writes the tutorial's files, and builds its image.
pub(crate) fn build_image(rehearsal: &Rehearsal, cloud: &Cloud) {
    rehearsal.run(&["zone", "credentials", "--name", ZONE, "--profile", "example"]);
    rehearsal.write_file(&file(3));
    first_cluster::run_image_commands(rehearsal);
    remove_build_network(rehearsal, cloud);
}

/// Creates the cluster from the image, changes it, and destroys it.
pub(crate) fn run_all_steps(rehearsal: &Rehearsal, cloud: &Cloud, length: Length) {
    first_cluster::run_cluster_commands(rehearsal);
    let status = rehearsal.ask(&["status"]);
    assert_eq!(status["healthy"], true, "{status}");
    late_ingress::deploy_waits_for_each_master(rehearsal);

    let output = rehearsal.ask(&["output"]);
    let address: IpAddr = output["public_ip"].as_str().unwrap().parse().unwrap();
    assert_both_ports_answer(rehearsal, address);
    assert_eq!(rehearsal.ask(&["audit"])["protected"], true);
    outsiders::try_from_outside(address);
    outsiders::try_inside(rehearsal, &output);
    let tasks = web_server::answering_tasks(rehearsal, address);
    rehearsal.run(&["rotate", "--all", "--yes"]);
    http::write_configuration(rehearsal);
    assert_eq!(
        web_server::answering_tasks(rehearsal, address),
        tasks,
        "tasks outlive the restart of all daemons"
    );
    assert_eq!(rehearsal.ask(&["audit"])["protected"], true, "after all passwords changed");
    assert_both_ports_answer(rehearsal, address);
    assert!(rehearsal.run(&["ssh", "master-1", "--", "hostname"]).contains("master-1"));
    run_command_in_machine_from_host(rehearsal);

    assert_eq!(rehearsal.try_run(&["plan"]).status.code(), Some(0), "nothing to change after an apply");
    let before = cloud.machines();
    let whole = cloud.census();
    rehearsal.run(&["apply", "--yes"]);
    assert_eq!(cloud.machines(), before, "an apply on a finished cluster changes nothing");

    rehearsal.write_file(&file(4));
    rehearsal.run(&["apply", "--yes"]);
    let grown = cloud.machines();
    assert_eq!(grown.len(), before.len() + 1);
    assert!(before.iter().all(|machine| grown.contains(machine)), "growing touches nothing else");
    assert_eq!(rehearsal.ask(&["status"])["agents"].as_array().map(Vec::len), Some(4));

    replace_node(rehearsal, cloud, "agent-2");
    drained_master::refuses_clients_first(rehearsal, "master-3", || {
        replace_node(rehearsal, cloud, "master-3")
    });
    web_server::answering_tasks(rehearsal, address);

    destroy_leading_master(rehearsal, cloud, address);
    rehearsal.run(&["apply", "--yes"]);
    assert_eq!(rehearsal.ask(&["status"])["healthy"], true, "an apply brings the lost master back");

    let route = format!("curl --fail --silent --show-error --max-time 30 http://{address}:8000/");
    first_cluster::run(rehearsal, &route);
    rehearsal.run(&["ssh", "agent-2", "--", "getent hosts web.marathon.mesos"]);

    // A long run's next cluster has the same addresses, and must not inherit these faults.
    let output = rehearsal.ask(&["output"]);
    faults::cut_and_freeze_agents(rehearsal, &output);
    destroy_everything(rehearsal, cloud);

    if length == Length::Long {
        create_with_killed_applies(rehearsal);
        assert_eq!(cloud.census(), whole, "nothing twice, nothing lost");
        faults::meet_their_goals(rehearsal);
        destroy_everything(rehearsal, cloud);
    }
}

fn create_with_killed_applies(rehearsal: &Rehearsal) {
    rehearsal.write_file(&file(3));
    kill_applies(rehearsal);
    rehearsal.run(&["apply", "--yes", "--wait"]);
    assert_eq!(rehearsal.ask(&["status"])["healthy"], true, "healthy after killed applies");
    assert_eq!(rehearsal.try_run(&["plan"]).status.code(), Some(0), "and nothing to change");
}

/// Runs commands in a virtual machine with `zone exec`, which needs no network, key or rule.
fn run_command_in_machine_from_host(rehearsal: &Rehearsal) {
    let exec = ["zone", "exec", "--name", ZONE, "mesos-master-1", "--"];
    let script = r#"hostname; id -un; test -n "$HOME" && echo at home; echo "$1""#;
    let said = rehearsal.run(&[&exec[..], &["sh", "-c", script, "sh", "$HOME %n"]].concat());
    assert_eq!(said, "mesos-master-1\nroot\nat home\n$HOME %n\n");
    let output = rehearsal.try_run(&[&exec[..], &["sh", "-c", "echo wrong >&2; exit 7"]].concat());
    assert_eq!(output.status.code(), Some(7));
    assert_eq!(String::from_utf8_lossy(&output.stderr), "wrong\n");
    let console = rehearsal.run(&["zone", "console", "--name", ZONE, "mesos-master-1"]);
    assert!(console.contains("cloud-init") && !console.contains('\u{1b}'), "{console}");
    assert!(rehearsal.run(&["zone", "logs", "--name", ZONE]).contains("the zone answers"));
}

/// Replaces a node, and checks that the others stay unchanged.
fn replace_node(rehearsal: &Rehearsal, cloud: &Cloud, node: &str) {
    let before = cloud.machines();
    rehearsal.run(&["replace", node, "--yes"]);
    let after = cloud.machines();
    let stayed = before.iter().filter(|machine| after.contains(machine)).count();
    assert_eq!((after.len(), stayed), (before.len(), before.len() - 1), "{node} alone is another machine");
    assert_eq!(rehearsal.ask(&["status"])["healthy"], true, "with another {node}");
    assert_eq!(rehearsal.try_run(&["plan"]).status.code(), Some(0), "nothing to change after a replacement");
}

/// Removes the network of the image build, which its destroyed machine keeps until the expunge.
fn remove_build_network(rehearsal: &Rehearsal, cloud: &Cloud) {
    cloud.expunge_destroyed_machines();
    for network in cloud.list("listNetworks", "network") {
        if let Some(build) = network["name"].as_str().unwrap().strip_prefix("mesostack-build-") {
            rehearsal.run(&["image", "gc", "--build", build, "--yes"]);
        }
    }
}

/// Destroys the cluster, and after the expunge the network that it has left.
fn destroy_everything(rehearsal: &Rehearsal, cloud: &Cloud) {
    rehearsal.run(&["destroy", "--yes"]);
    cloud.expunge_destroyed_machines();
    rehearsal.run(&["destroy", "--yes"]);
    for (command, item) in KINDS {
        // The image and its tags stay.
        let left: Vec<_> =
            cloud.list(command, item).into_iter().filter(|left| left["resourcetype"] != "Template").collect();
        assert!(left.is_empty(), "{command}: {left:?}");
    }
}

/// Starts an apply and kills it at a random moment, several times. Each run continues where the one before was killed.
fn kill_applies(rehearsal: &Rehearsal) {
    for kill in 1..=KILLS {
        let moment = rand::random_range(FIRST_MOMENT..LAST_MOMENT);
        let mut run = rehearsal.command(&["apply", "--yes", "--wait", "--lease", "10s"]);
        let mut run = run.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        sleep(moment);
        let ended = run.try_wait().unwrap();
        run.kill().unwrap();
        run.wait().unwrap();
        if ended.is_none() {
            sleep(LEASE_EXPIRY);
        }
        let outcome = match ended {
            None => "killed",
            Some(status) if status.success() => "had ended well",
            Some(status) => panic!("it ended by itself with {status}"),
        };
        rehearsal.print_step(moment, &format!("kill {kill} of {KILLS}: {outcome}"));
    }
}

/// Checks that both ports lead to the leading master and the leading Marathon, without a proxy between.
fn assert_both_ports_answer(rehearsal: &Rehearsal, address: IpAddr) {
    http::write_configuration(rehearsal);
    // The router uses a gateway after two checks, which are 2 s apart.
    let started = Instant::now();
    while [5050, 8080].iter().any(|port| http::get(rehearsal, address, *port, "/").is_none()) {
        assert!(started.elapsed() < LEADER_TIMEOUT, "the router uses no gateway");
        sleep(Duration::from_millis(100));
    }
    let mesos = http::get(rehearsal, address, 5050, "/metrics/snapshot").expect("port 5050 answers");
    let metrics: Value = serde_json::from_str(&mesos.body).unwrap();
    assert_eq!((mesos.status, metrics["master/elected"].as_f64()), (200, Some(1.0)), "{}", mesos.body);
    let marathon = http::get(rehearsal, address, 8080, "/ping").expect("port 8080 answers");
    assert_eq!(marathon.status, 200);
    assert!(
        !marathon.head.to_lowercase().contains("x-marathon-via"),
        "not the leader itself: {}",
        marathon.head
    );
}

fn answers_as_leader(rehearsal: &Rehearsal, address: IpAddr) -> bool {
    let mesos = http::get(rehearsal, address, 5050, "/metrics/snapshot").is_some_and(|reply| {
        let metrics: Value = serde_json::from_str(&reply.body).unwrap_or_default();
        reply.status == 200 && metrics["master/elected"].as_f64() == Some(1.0)
    });
    mesos && http::get(rehearsal, address, 8080, "/ping").is_some_and(|reply| reply.status == 200)
}

/// Destroys the leading master's virtual machine through the API, and checks that both ports answer again.
fn destroy_leading_master(rehearsal: &Rehearsal, cloud: &Cloud, address: IpAddr) {
    let status = rehearsal.ask(&["status"]);
    let leader = status["leading_master"].as_str().unwrap().to_owned();
    cloud.destroy_machine(&format!("mesos-{leader}"));
    let started = Instant::now();
    // The gateways notice the new leader independently, about a second apart.
    let mut in_a_row = 0;
    while in_a_row < ANSWERS_IN_A_ROW {
        assert!(started.elapsed() < LEADER_TIMEOUT, "no new leader answers");
        in_a_row = if answers_as_leader(rehearsal, address) { in_a_row + 1 } else { 0 };
        sleep(Duration::from_millis(100));
    }
    rehearsal.print_step(started.elapsed(), "both ports answer from the new leader");
    assert_both_ports_answer(rehearsal, address);
    let output = rehearsal.try_run(&["status", "--json"]);
    assert_eq!(output.status.code(), Some(3), "a cluster without one of its masters is not healthy");
    let status: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(status["leading_master"].is_string() && status["leading_master"] != leader.as_str(), "{status}");
}
