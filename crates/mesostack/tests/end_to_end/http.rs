//! Requests to the cluster's interfaces with curl, as users send them: with the cluster's certificate and password.

use std::{net::IpAddr, process::Command};

use crate::rehearsal::Rehearsal;

/// An HTTP reply.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) status: u16,
    pub(crate) head: String,
    pub(crate) body: String,
}

/// Writes the configuration of curl.
pub(crate) fn write_configuration(rehearsal: &Rehearsal) {
    rehearsal.ask(&["credentials", "--curl", "cluster.curl"]);
}

/// Requests a path of an interface. Returns none after any failure. Marathon without a leader replies after about 3 s.
pub(crate) fn get(rehearsal: &Rehearsal, address: IpAddr, port: u16, path: &str) -> Option<Reply> {
    send(rehearsal, address, port, path, &["--max-time", "5"])
}

/// Changes an application of Marathon, which must succeed.
pub(crate) fn change(rehearsal: &Rehearsal, address: IpAddr, method: &str, id: &str, definition: &str) {
    let options =
        ["--max-time", "60", "-X", method, "-H", "Content-Type: application/json", "-d", definition];
    let reply = send(rehearsal, address, 8080, &format!("/v2/apps{id}?force=true"), &options);
    assert!(reply.as_ref().is_some_and(|reply| reply.status / 100 == 2), "{method} {id}: {reply:?}");
}

fn send(rehearsal: &Rehearsal, address: IpAddr, port: u16, path: &str, options: &[&str]) -> Option<Reply> {
    let mut curl = Command::new("curl");
    // A cluster without protection has no configuration of curl.
    match rehearsal.folder().join("cluster.curl").exists() {
        true => curl.args(["--config", "cluster.curl", &format!("https://{address}:{port}{path}")]),
        false => curl.arg(format!("http://{address}:{port}{path}")),
    };
    let output =
        curl.args(["--silent", "--include"]).args(options).current_dir(rehearsal.folder()).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let (head, body) = text.split_once("\r\n\r\n")?;
    let status = head.split(' ').nth(1)?.parse().ok()?;
    Some(Reply { status, head: head.to_owned(), body: body.to_owned() })
}
