//! Faults of nodes: the zone's commands for them, and a short run of tests/faults.

use serde_json::Value;

use crate::{
    first_cluster,
    rehearsal::{Rehearsal, program},
    zone::ZONE,
};

/// Runs three faults. Other tests share the host, so only the run with real programs judges times.
pub(crate) fn meet_their_goals(rehearsal: &Rehearsal) {
    first_cluster::run(
        rehearsal,
        &format!(
            "python3 -B '{}/../../tests/faults/main.py' --program '{}' --zone {ZONE} --no-volume --untimed --seed 1 \
             --seconds 8 --fault cut-nodes:mesos-leader --fault hang-all:master --fault freeze:web",
            env!("CARGO_MANIFEST_DIR"),
            program().display(),
        ),
    );
}

/// Checks which connections each kind of cut and a freeze prevent. Leaves agent-1 frozen, and agent-2 cut off.
pub(crate) fn cut_and_freeze_agents(rehearsal: &Rehearsal, output: &Value) {
    let change = |line: &str| {
        let words: Vec<_> = line.split(' ').collect();
        rehearsal.run(&[&["zone"], &words[..], &["--name", ZONE]].concat());
    };
    let address = |role: &str, index: usize| output[role][index]["address"].as_str().unwrap();
    // Prints + or - for master-1, agent-1 and the router's metadata service.
    let script = format!(
        "for place in {}/22 {}/22 \"$(ip route show default | cut -d' ' -f3)/80\"; do \
         timeout 1 bash -c \": </dev/tcp/$place\" && printf + || printf -- -; done",
        address("masters", 0),
        address("agents", 0)
    );
    let reached =
        || rehearsal.run(&["zone", "exec", "--name", ZONE, "mesos-agent-2", "--", "bash", "-c", &script]);
    for (line, expected) in [
        ("cut mesos-agent-2 --from mesos-master-1", "-++"),
        ("cut mesos-agent-2 --keep-router", "--+"),
        ("reconnect mesos-agent-2", "+++"),
        ("freeze mesos-agent-1", "+-+"),
        ("thaw mesos-agent-1", "+++"),
        ("cut mesos-agent-2", "---"),
    ] {
        change(line);
        let mut found = reached();
        // After the end of a fault, the kernel can still wait for ARP requests that were dropped, for up to 3 s.
        if expected == "+++" && found != expected {
            std::thread::sleep(std::time::Duration::from_secs(3));
            found = reached();
        }
        assert_eq!(found, expected, "after `zone {line}`");
    }
    change("freeze mesos-agent-1");
    let refused = rehearsal.try_run(&["zone", "exec", "--name", ZONE, "mesos-agent-1", "--", "true"]);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("frozen"), "{refused:?}");
}
