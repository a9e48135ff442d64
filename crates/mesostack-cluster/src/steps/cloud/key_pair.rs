//! The SSH key pair that the machines are created with.

use std::collections::BTreeSet;

use cloudstack::resource::*;
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::engine::{StepError, absent_as_found, accept_not_found};
use crate::state::MachineState;
#[cfg(test)]
use crate::test_model::TestCloud;

/// Registers the operator's public key. The key is generated first if this machine has none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RegisterKeyPair {
    pub name: String,
}

impl StepKind for RegisterKeyPair {
    const KIND: &'static str = "register_key_pair";
    const EFFECT: Effect = Effect::ChangesResources;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        format!("register key pair {}", self.name)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::add(format!("key pair {}", self.name)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let name = &self.name;
        let client = &run.engine.client;
        let key = run.desired.key.as_ref();
        let key = key.ok_or_else(|| StepError::unknown("the operator's private key"))?;
        let find = async || {
            let pairs = client.list(&ListSshKeyPairs::new().name(name)).await?;
            match pairs.into_iter().next() {
                Some(pair) if pair.fingerprint != key.fingerprint => Err(StepError::Conflict {
                    what: format!("the key pair {name}"),
                    problem: format!("its fingerprint is {}, and ours {}", pair.fingerprint, key.fingerprint),
                }),
                found => Ok(found),
            }
        };
        let command = RegisterSshKeyPair::new(name, &key.public);
        let pair = run.engine.create_once(work, find, async || client.call(&command).await).await?;
        Ok(Some(pair.fingerprint))
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.observed.key_pair = cloud.desired.key.as_ref().map(|key| key.fingerprint.clone());
    }
}

/// Deletes a key pair that was registered for the cluster. The private key stays where it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DeleteKeyPair {
    pub name: String,
    /// The network's tag that records the key pair, removed afterwards; none if the network is deleted as well.
    pub tag: Option<String>,
}

impl StepKind for DeleteKeyPair {
    const KIND: &'static str = "delete_key_pair";
    const EFFECT: Effect = Effect::ChangesResources;

    fn name(&self) -> String {
        format!("delete key pair {}", self.name)
    }

    fn line(&self) -> Option<Line> {
        let why = match self.tag {
            None => "the private key stays",
            Some(_) => "no machine uses it; the private key stays",
        };
        Some(Line::remove(format!("key pair {} ({why})", self.name)))
    }

    fn phase(&self) -> Phase {
        match self.tag {
            None => Phase::Destruction,
            Some(_) => Phase::Infrastructure,
        }
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let kept = run.delete_key_pair(work, &self.name).await?;
        // A key pair that is kept, since others use it, no longer belongs to the cluster alone: its tag goes as well.
        run.update_tags(work, &[], self.tag.as_slice()).await?;
        Ok(kept)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        if self.name == cloud.desired.spec.access.key_pair {
            cloud.observed.key_pair = None;
        }
        if let Some(tag) = &self.tag {
            cloud.update_tags(&[], std::slice::from_ref(tag));
        }
    }
}

impl RunContext<'_> {
    /// Deletes a key pair. Returns why it is kept if other machines use it, or if the name now belongs to another key.
    async fn delete_key_pair(&self, work: &Work, name: &str) -> StepResult {
        let client = &self.engine.client;
        let network = self.network_id()?;
        // The planner has compared the key pair that the file names with the operator's key.
        if Some(name) != self.desired.spec.access.used_key_pair() {
            let pairs = client.list(&ListSshKeyPairs::new().name(name)).await?;
            match (pairs.into_iter().next(), self.registered_fingerprint(name)) {
                (None, _) => return Ok(None),
                (Some(pair), Some(ours)) if pair.fingerprint == ours => {}
                (Some(_), Some(_)) => {
                    return Ok(Some("kept: the name now belongs to another key".to_owned()));
                }
                (Some(_), None) => {
                    return Ok(Some(
                        "kept: the network's tags do not say which key was registered".to_owned(),
                    ));
                }
            }
        }
        let users = client.list(&ListVirtualMachines::new().key_pair(name)).await?;
        let own = self.observed.machines.iter().chain(self.observed.removed.retired.values());
        let own = BTreeSet::from_iter(own.map(|machine| &machine.reference.id));
        // An existing network has machines of others too. Administrators also see the machines that earlier runs have destroyed.
        let is_of_others = |machine: &&VirtualMachine| {
            machine.nic.iter().all(|nic| nic.network_id != network)
                || MachineState::of(machine.state.as_str()).is_usable() && !own.contains(&machine.id)
        };
        if let Some(user) = users.iter().find(is_of_others) {
            return Ok(Some(format!("kept: {} uses it", user.name)));
        }
        let find = async || {
            let pairs = client.list(&ListSshKeyPairs::new().name(name)).await;
            absent_as_found(pairs.map(|pairs| pairs.is_empty()))
        };
        let delete = async || accept_not_found(client.call(&DeleteSshKeyPair::new(name)).await);
        self.engine.create_once(work, find, delete).await?;
        Ok(None)
    }

    /// Returns the fingerprint that the network's tags record for a key pair of the cluster.
    fn registered_fingerprint(&self, name: &str) -> Option<String> {
        self.record.read(|record| {
            record.key_pairs.iter().filter(|pair| pair.name == name).find_map(|pair| pair.fingerprint.clone())
        })
    }
}
