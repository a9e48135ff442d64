//! New connections to a master whose ingress is about to stop.

use std::{
    thread::{self, sleep},
    time::Duration,
};

use crate::rehearsal::Rehearsal;

/// A file on the master. The stop of the ingress creates it, and HAProxy gets its signal only when the file is gone.
const STOP_IS_HELD: &str = "/run/ingress-stop-is-held";
/// The port in `ingress.ports` of the tutorial's file.
const LISTED_PORT: u16 = 8000;
/// Exit code of curl for a refused connection.
const REFUSED: i32 = 7;

/// Checks that a master refuses clients before its HAProxy gets the signal to stop. `replace` has to replace that master.
pub(crate) fn refuses_clients_first(rehearsal: &Rehearsal, master: &str, replace: impl FnOnce() + Send) {
    let exit_code_on = |node, command: &str| rehearsal.try_run(&["ssh", node, "--", command]).status.code();
    let request_from = |node, port: u16| {
        exit_code_on(node, &format!("curl --silent --max-time 10 http://mesos-{master}:{port}/"))
    };
    assert_eq!(request_from("agent-1", 80), Some(0), "the master serves before its replacement");
    hold_stop_of_ingress(rehearsal, master);

    thread::scope(|scope| {
        let replacement = scope.spawn(replace);
        // The replacement has its own time limits.
        while exit_code_on(master, &format!("test -e {STOP_IS_HELD}")) != Some(0) {
            assert!(!replacement.is_finished(), "the replacement has not stopped the ingress");
            sleep(Duration::from_millis(500));
        }
        let of_client = [80, LISTED_PORT].map(|port| request_from("agent-1", port));
        let of_master = request_from(master, 80);
        exit_code_on(master, &format!("sudo rm {STOP_IS_HELD}"));
        assert_eq!(of_master, Some(0), "HAProxy still answers the master itself");
        assert_eq!(of_client, [Some(REFUSED); 2], "a connection that is accepted now can lose its request");
    });
}

fn hold_stop_of_ingress(rehearsal: &Rehearsal, master: &str) {
    let hold = format!("touch {STOP_IS_HELD}; while [ -e {STOP_IS_HELD} ]; do sleep 0.1; done");
    let drop_in = format!("[Service]\nExecStop=+/bin/sh -c \"{hold}\"");
    let path = "/run/systemd/system/mesostack-ingress.service.d/hold.conf";
    let install = format!("echo '{drop_in}' | sudo install -D -m 0644 /dev/stdin {path}");
    rehearsal.run(&["ssh", master, "--", &format!("{install} && sudo systemctl daemon-reload")]);
}
