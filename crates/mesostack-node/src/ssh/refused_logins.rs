//! The nodes that have refused the key in use, or have shown another host key.
//!
//! Such a node looks like one that does not answer, but no repair helps. So a command names the real cause.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use mesostack_config::{Node, NodeName, Role};
use miette::Diagnostic;

/// Reason why mesostack cannot log in to the nodes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Diagnostic)]
pub enum RefusedLogin {
    /// The node does not accept the key with this fingerprint.
    #[error("{node} refuses the SSH key {key} for the user {user}, so the cluster's health is unknown")]
    #[diagnostic(help(
        "ask an operator to add your public key to `access.operators`, and to run `mesostack apply`. If the nodes know another \
         key of yours, name that key in the variable MESOSTACK_SSH_KEY"
    ))]
    Key { node: NodeName, user: String, key: String },
    /// The node has shown another host key than the network's tags have.
    #[error(
        "the SSH host key of {node} has changed from {expected} to {found}, so the cluster's health is unknown"
    )]
    #[diagnostic(help(
        "another machine may answer at this address, so mesostack has not logged in. Check the machine and its port forwarding \
         rule in CloudStack, and ask who has changed the key"
    ))]
    HostKey { node: NodeName, expected: String, found: String },
}

/// The result of the last login on each node that has answered.
#[derive(Debug, Default)]
pub struct LoginResults(Mutex<BTreeMap<NodeName, Result<(), RefusedLogin>>>);

impl LoginResults {
    fn results(&self) -> MutexGuard<'_, BTreeMap<NodeName, Result<(), RefusedLogin>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes the result of a login. The error of a master on the way to an agent says nothing about the agent.
    pub(crate) fn note(&self, node: &Node, target: &remote::Target, error: Option<&remote::Error>) {
        let node = NodeName::from(node);
        let own = target.to_string();
        let last = match error {
            Some(remote::Error::Unreachable { last, .. }) => Some(&**last),
            other => other,
        };
        match last {
            None => self.results().insert(node, Ok(())),
            Some(remote::Error::Authentication { target: refusing, identity }) if *refusing == own => {
                let refusal = RefusedLogin::Key { node, user: target.user.clone(), key: identity.clone() };
                self.results().insert(node, Err(refusal))
            }
            Some(remote::Error::HostKeyMismatch { target, expected, found }) if *target == own => {
                let refusal =
                    RefusedLogin::HostKey { node, expected: expected.clone(), found: found.clone() };
                self.results().insert(node, Err(refusal))
            }
            Some(_) => self.results().remove(&node),
        };
    }

    /// Lists the refusals.
    pub fn refusals(&self) -> Vec<RefusedLogin> {
        self.results().values().filter_map(|result| result.clone().err()).collect()
    }

    /// Returns the first refusal, unless a master has let mesostack in.
    pub fn refusal_of_cluster(&self) -> Option<RefusedLogin> {
        let has_master =
            self.results().iter().any(|(node, result)| node.role == Role::Master && result.is_ok());
        if has_master { None } else { self.refusals().into_iter().next() }
    }
}
