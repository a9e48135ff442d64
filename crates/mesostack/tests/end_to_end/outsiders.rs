//! Attempts of people without a password: from outside, and as an ordinary user of a machine in the cluster's network.

use std::{net::IpAddr, process::Command};

use serde_json::Value;

use crate::rehearsal::Rehearsal;

/// Prints a line for each attempt of an ordinary user on an agent.
const ATTEMPTS: &str = r#"
status() {
  timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/$1" && printf "%s %s HTTP/1.0\r\nHost: test\r\n\r\n" "$2" "$3" >&3 && head -n 1 <&3' \
    "$2" "$3" "$4" "$5" 2>/dev/null | cut -d " " -f 2
}
attempt() { echo "$1: $(status "$@")"; }
attempt "state of the master" MASTER 5050 GET /state
attempt "operator call" MASTER 5050 POST /api/v1
attempt "Marathon past the gateway" MASTER 8080 GET /v2/apps
attempt "state of another agent" AGENT 5051 GET /state
echo "refused by ZooKeeper: $(printf '%s\n' 'create /mesos/stranger' 'ls /marathon' 'create /marathon/stranger' quit |
  java -cp /usr/share/java/zookeeper.jar:/usr/share/java/commons-cli.jar org.apache.zookeeper.ZooKeeperMain -server MASTER 2>&1 |
  grep -c '^Insufficient permission') of 3"
ls /etc/mesostack/agent.json >/dev/null && ! cat /etc/mesostack/agent.json 2>/dev/null && echo "password of the agent: unreadable"
"#;

/// Checks that nobody gets in from outside without the password, and that the ports of nodes have no way in.
pub(crate) fn try_from_outside(address: IpAddr) {
    for (url, expected) in [
        (format!("https://{address}:5050/state"), "401"),
        (format!("https://{address}:8080/v2/apps"), "401"),
        (format!("https://{address}:8080/metrics"), "401"),
        (format!("http://{address}:8080/v2/apps"), "307"),
        (format!("http://{address}:5051/state"), "000"),
        (format!("http://{address}:2181/"), "000"),
    ] {
        let arguments = [
            "--silent",
            "--insecure",
            "--max-time",
            "3",
            "--output",
            "/dev/null",
            "--write-out",
            "%{http_code}",
        ];
        let output = Command::new("curl").args(arguments).arg(&url).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stdout), expected, "{url}");
    }
}

/// Checks that an ordinary user of an agent gets nothing from the other nodes.
pub(crate) fn try_inside(rehearsal: &Rehearsal, output: &Value) {
    let address = |role: &str, index: usize| output[role][index]["address"].as_str().unwrap().to_owned();
    let script = ATTEMPTS.replace("MASTER", &address("masters", 0)).replace("AGENT", &address("agents", 1));
    let said = rehearsal.run(&["ssh", "agent-1", "--", &script]);
    let expected = "state of the master: 401\noperator call: 401\nMarathon past the gateway: \n\
                    state of another agent: \nrefused by ZooKeeper: 3 of 3\npassword of the agent: unreadable\n";
    assert_eq!(said, expected);
}
