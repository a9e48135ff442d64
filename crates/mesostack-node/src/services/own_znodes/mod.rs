//! The command `mesostack-znode` on masters, which gives a user's program a place in ZooKeeper.
//!
//! Its program is `own_znodes` in the Python package.

use std::net::Ipv4Addr;

use serde::Serialize;

use crate::{
    data::{paths::ZOOKEEPER_URL_FILE, ports::ZOOKEEPER_PORT},
    files::{file::File, programs::Program, service::Inputs},
};

/// Name of the command.
pub const ZNODE_COMMAND: &str = "mesostack-znode";

const PROGRAM: Program = Program {
    name: "own_znodes",
    folder: "/etc/mesostack/own-znodes",
    shared: &["tickets", "typed_json", "znodes", "zookeeper"],
};

/// Settings of the program, as in its `settings.py`.
#[derive(Serialize)]
struct Settings {
    masters: Vec<Ipv4Addr>,
    zookeeper_port: u16,
    zookeeper_login_file: &'static str,
}

/// Creates the files of a master, if the masters log in to ZooKeeper.
pub(crate) fn files(node: Inputs<'_>) -> Vec<File> {
    if !node.facts.protection.used.authentication {
        return Vec::new();
    }
    let mut files = PROGRAM.files(&Settings {
        masters: node.master_addresses_from_own(),
        zookeeper_port: ZOOKEEPER_PORT,
        zookeeper_login_file: ZOOKEEPER_URL_FILE,
    });
    let command = format!(
        "#!/bin/sh\n# Written by mesostack\ncd {} && exec {}\n",
        PROGRAM.folder,
        PROGRAM.command("settings.json \"$@\"")
    );
    files
        .push(File { mode: 0o755, ..File::public(format!("/usr/local/sbin/{ZNODE_COMMAND}"), command, &[]) });
    files
}
