//! Key pairs that were registered for the cluster. The file can name another one later. The network's tags
//! list all of them, and an earlier one is deleted when no machine uses it any more.

use std::{collections::BTreeMap, path::Path};

use cloudstack::is_same_name;

use super::machines::MachineChanges;
use crate::{
    desired::Desired,
    plan::Plan,
    record::LONGEST_KEY_PAIR_NAME,
    state::{MachineState, Observed, Obstacle, VirtualMachine, identity},
    steps::DeleteKeyPair,
};

/// Returns the cluster's earlier key pairs with the keys of their tags, by name.
pub(super) fn earlier<'a>(desired: &Desired, observed: &'a Observed) -> BTreeMap<&'a str, String> {
    let is_used = |name| desired.spec.access.used_key_pair().is_some_and(|used| is_same_name(name, used));
    let earlier = observed.record().key_pairs.iter().filter(|pair| !is_used(&pair.name));
    earlier.map(|pair| (pair.name.as_str(), pair.key.clone())).collect()
}

/// Returns true if the plan registers the operator's key under the name that the file has.
pub(super) fn registers(desired: &Desired, observed: &Observed, machines: &MachineChanges<'_>) -> bool {
    desired.spec.access.used_key_pair().is_some()
        && observed.key_pair.is_none()
        && !machines.to_create.is_empty()
}

/// Refuses a key pair that has another key than the operator's, or that cannot be registered.
pub(super) fn check(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    obstacles: &mut Vec<Obstacle>,
) {
    let Some(name) = desired.spec.access.used_key_pair() else { return };
    let file = &desired.spec.access.private_key;
    match (&observed.key_pair, &desired.key) {
        (Some(_), None) => obstacles.push(KeyPairObstacle::NoPrivateKey { name, file }.into()),
        (Some(registered), Some(key)) if key.fingerprint != *registered => obstacles
            .push(KeyPairObstacle::OtherKey { name, file, registered, local: &key.fingerprint }.into()),
        _ => {}
    }
    if !registers(desired, observed, machines) {
        return;
    }
    let length = name.chars().count();
    if length > LONGEST_KEY_PAIR_NAME {
        obstacles.push(KeyPairObstacle::LongName { length }.into());
    }
    // CloudStack refuses a second name for a key too, but only after the network is made.
    if let Some(other) = &observed.key_registered_as {
        obstacles.push(KeyPairObstacle::HasOtherName { file, other }.into());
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

const TEAM: &str = "To share a cluster, its operator lists everybody's key in access.operators";

/// The reason why the operator's key cannot be the file's key pair.
#[derive(Debug, thiserror::Error)]
enum KeyPairObstacle<'a> {
    #[error("key pair {name} exists in the cloud, but its private key {file} is missing")]
    NoPrivateKey { name: &'a str, file: &'a Path },
    #[error("key pair {name} in the cloud ({registered}) does not match {file} ({local})")]
    OtherKey { name: &'a str, file: &'a Path, registered: &'a str, local: &'a str },
    #[error(
        "the key pair's name has {length} characters, and only {longest} fit into its tag",
        longest = LONGEST_KEY_PAIR_NAME
    )]
    LongName { length: usize },
    #[error("the key {file} is registered in the cloud already, as {other}")]
    HasOtherName { file: &'a Path, other: &'a str },
}

impl From<KeyPairObstacle<'_>> for Obstacle {
    fn from(obstacle: KeyPairObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            KeyPairObstacle::NoPrivateKey { .. } => {
                Self::new("access.private_key", message).with_help(format!(
                    "copy the private key to that path; a new cluster can have another access.key_pair. \
                 {TEAM}"
                ))
            }
            KeyPairObstacle::OtherKey { .. } => Self::new("access.key_pair", message).with_help(format!(
                "set access.private_key to the matching key; a new cluster can have another \
                 access.key_pair. {TEAM}"
            )),
            KeyPairObstacle::LongName { .. } => Self::new("access.key_pair", message).with_help(
                "choose a shorter name, or register the key pair yourself with `mesostack keypair \
                 register`",
            ),
            KeyPairObstacle::HasOtherName { other, .. } => {
                Self::new("access.key_pair", message).with_help(format!(
                    "write key_pair = {} into [access]: a key cannot have two names",
                    toml::Value::from(other)
                ))
            }
        }
    }
}
