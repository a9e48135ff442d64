//! Connections of provisioners: login name and private key of the cluster's machines.

use std::path::Path;

use super::{addresses::Addresses, machines::Machines, module::Evaluated};
use crate::{evaluation::Record, explain::propose_setting, paths::absolute, proposal::Proposal};

/// Takes login name and private key from the connections to machines of the cluster.
pub(super) fn propose(
    evaluated: &Evaluated,
    machines: &Machines<'_>,
    addresses: &Addresses,
    folder: &Path,
    proposal: &mut Proposal,
) {
    for record in evaluated.records() {
        let is_machine = record.kind == "cloudstack_instance";
        for connection in record.all_blocks("connection") {
            let host = connection.reference(&["host"]);
            let is_host = |host: String| machines.has_host(&host) || addresses.is_own(&host);
            if machines.has(record) || (!is_machine && host.is_some_and(is_host)) {
                propose_connection(connection, folder, proposal);
                continue;
            }
            hide_key(connection, proposal);
            if !is_machine {
                let text = "connection: it is not known to be one of the cluster's machines, so its user and key are not used";
                proposal.remark(Some(&connection.place), text);
            }
        }
    }
}

fn propose_connection(connection: &Record, folder: &Path, proposal: &mut Proposal) {
    propose_setting(connection, &["user"], "access.user", proposal);
    let Some(key) = connection.setting(&["private_key", "key_file"]) else { return };
    if !hide_key(connection, proposal)
        && let Some(path) = key.path()
    {
        proposal.add("access.private_key", absolute(&path, folder), &key.place);
    }
}

/// Remembers a key that the file itself has. Returns whether it has one.
fn hide_key(connection: &Record, proposal: &mut Proposal) -> bool {
    let key = connection.text(&["private_key"]);
    if let Some(key) = &key {
        proposal.hide(key);
    }
    key.is_some()
}
