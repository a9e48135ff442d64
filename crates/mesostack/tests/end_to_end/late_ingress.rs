//! A deployment while the ingress of one master is behind Marathon.

use std::{
    io::{BufRead, BufReader},
    process::Stdio,
};

use crate::rehearsal::Rehearsal;

const DEFINITION: &str = r#"{
    "id": "/late", "cmd": "exec python3 -m http.server $PORT0", "cpus": 0.1, "mem": 64,
    "labels": { "HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "late.example" }
}"#;

/// A table of nftables that keeps the follower from Marathon. The watch would restart a follower that is paused.
const BLOCKING_TABLE: &str = "table ip late { chain output { type filter hook output priority 0; \
                              meta skuid mesostack-ingress tcp dport 8080 reject with tcp reset; }; }";

/// Deploys an application while the follower of master-2 cannot read Marathon, which has to delay the end of the command.
pub(crate) fn deploy_waits_for_each_master(rehearsal: &Rehearsal) {
    std::fs::write(rehearsal.folder().join("late.json"), DEFINITION).unwrap();
    rehearsal.run(&["ssh", "master-2", "--", &format!("sudo nft '{BLOCKING_TABLE}'")]);
    let mut command = rehearsal.command(&["apps", "deploy", "late.json"]);
    let mut deploy = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut notes = BufReader::new(deploy.stderr.take().unwrap()).lines().map(Result::unwrap);
    let has_waited = notes.any(|line| line == "/late: waiting for the ingress");
    rehearsal.run(&["ssh", "master-2", "--", "sudo nft delete table ip late"]);
    let warnings = Vec::from_iter(notes.filter(|line| line.contains("ingress")));
    let output = deploy.wait_with_output().unwrap();

    let table = String::from_utf8(output.stdout).unwrap();
    assert!(has_waited, "the command has ended before master-2 had the route: {table}");
    assert!(output.status.success() && warnings.is_empty(), "{}: {warnings:?}", output.status);
    assert!(table.contains("late.marathon.mesos  http://late.example/"), "{table}");
    assert_eq!(status_at_master_2(rehearsal), "200");
    rehearsal.run(&["apps", "remove", "late", "--yes"]);
    assert_eq!(status_at_master_2(rehearsal), "404");
}

/// Asks on the master itself. For some seconds after its follower was late, the master refuses other clients.
fn status_at_master_2(rehearsal: &Rehearsal) -> String {
    let request = "curl --silent --max-time 30 --output /dev/null --write-out '%{http_code}' \
                   --header 'Host: late.example' http://mesos-master-2/";
    rehearsal.run(&["ssh", "master-2", "--", request])
}
