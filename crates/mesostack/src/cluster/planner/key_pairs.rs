//! Key pairs that were registered for the cluster. The file can name another one later. The network's tags
//! list all of them, and an earlier one is deleted when no machine uses it any more.

use std::collections::BTreeMap;

use cloudstack::is_same_name;

use super::machines::MachineChanges;
use crate::cluster::{
    desired::Desired,
    plan::Plan,
    state::{MachineState, Observed, Obstacle, VirtualMachine, identity},
    steps::DeleteKeyPair,
};

/// Returns the cluster's earlier key pairs with the keys of their tags, by name.
pub(super) fn earlier<'a>(desired: &Desired, observed: &'a Observed) -> BTreeMap<&'a str, String> {
    let earlier =
        observed.record().key_pairs().filter(|pair| !is_same_name(pair.name, &desired.spec.access.key_pair));
    earlier.map(|pair| (pair.name, pair.key)).collect()
}

/// Refuses to register a key that has another name already: CloudStack refuses it too, but only after the network is made.
pub(super) fn check_other_name(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    obstacles: &mut Vec<Obstacle>,
) {
    let registers = observed.key_pair.is_none() && !machines.to_create.is_empty();
    if let Some(name) = observed.key_registered_as.as_ref().filter(|_| registers) {
        let file = desired.spec.access.private_key.display();
        let message = format!("the key {file} is registered in the cloud already, as {name}");
        let help = format!(
            "write key_pair = {} into [access]: a key cannot have two names",
            toml::Value::from(name.as_str())
        );
        obstacles.push(Obstacle::new("access.key_pair", message).with_help(help));
    }
}

/// Adds steps that delete earlier key pairs after the steps in `discarded`. A key pair stays while a machine
/// may use it, also if the cloud does not report which one it uses.
pub(super) fn delete_earlier(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    discarded: &[usize],
    plan: &mut Plan,
) {
    if desired.changes.only.is_some() {
        return;
    }
    let stays = |machine: &&VirtualMachine| {
        machine.state != MachineState::BeingDestroyed && !machines.destroys(&machine.reference.name)
    };
    for (name, tag) in earlier(desired, observed) {
        // Unmanaged machines without a key pair look like machines whose key pair is not reported.
        let unused = |machine: &VirtualMachine| match machine.uses_key_pair(name) {
            Some(used) => !used,
            None => !identity::is_node_name(desired.cluster(), &machine.reference.name),
        };
        if observed.machines.iter().filter(stays).all(unused) {
            let action = DeleteKeyPair { name: name.to_owned(), tag: Some(tag) };
            plan.add(action, discarded.to_vec(), []);
        }
    }
}
