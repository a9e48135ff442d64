//! The account's SSH key pairs. CloudStack registers a key only once, so its other name matters too.

use cloudstack::{is_same_name, resource::SshKeyPair};

use crate::{desired::Desired, state::Observed};

impl Observed {
    /// Adds the key pair with the file's name, and another name that the operator's key is registered with.
    pub(super) fn with_key_pairs(self, desired: &Desired, pairs: Vec<SshKeyPair>) -> Self {
        let has_name = |pair: &SshKeyPair| is_same_name(&pair.name, &desired.spec.access.key_pair);
        let (named, others): (Vec<_>, Vec<_>) = pairs.into_iter().partition(has_name);
        let is_ours =
            |pair: &SshKeyPair| desired.key.as_ref().is_some_and(|key| key.fingerprint == pair.fingerprint);
        Self {
            key_pair: named.into_iter().next().map(|pair| pair.fingerprint),
            key_registered_as: others.into_iter().find(is_ours).map(|pair| pair.name),
            ..self
        }
    }
}
