//! Tags of the cluster's network: what later runs have to know.

use std::{collections::BTreeMap, time::Duration};

use cloudstack::{Id, JobLength, TagList, resource::*};
use remote::HostKeyPair;
use serde::Serialize;
use tokio::time::sleep;

use super::{Phase, RunContext, Sign, StepKind, StepResult};
#[cfg(test)]
use crate::cluster::test_model::TestCloud;
use crate::{
    cluster::{
        engine::{
            StepError,
            retry_policy::{self, Verdict},
        },
        state::identity,
    },
    events::Work,
};

/// The most tags in one call. The form then has about 40 kB, and fewer than the 1,000 keys that a server may accept.
const TAGS_PER_CALL: usize = 400;
/// The longest time that a change of tags waits for another one.
const TAG_DELAY: Duration = Duration::from_secs(5);
/// The resource type of a network in tag calls.
const NETWORK_RESOURCE_TYPE: &str = "Network";

/// Writes tags of the network: its cluster, and new host keys for machines that are about to be created.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct WriteTags {
    /// Tags with known values.
    pub set: Vec<(String, String)>,
    /// Machines that get a new host key.
    pub host_keys: Vec<String>,
    /// Keys of tags about machines that no longer exist.
    pub drop: Vec<String>,
}

impl StepKind for WriteTags {
    const KIND: &'static str = "write_tags";
    const TYPICAL_DURATION: Duration = Duration::from_millis(500);

    fn name(&self) -> String {
        "write tags".to_owned()
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.write_tags(work, &self.set, &self.host_keys, &self.drop).await.map(|()| None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.remove_tags(&self.drop);
        let tags = &mut cloud.network().tags;
        tags.extend(self.set.iter().cloned());
        for name in &self.host_keys {
            let previous = tags.insert(identity::host_key_tag(name), "ssh-ed25519 AAAA".to_owned());
            assert!(previous.is_none(), "the old host key of {name} was not removed");
        }
    }
}

/// Removes the tags of nodes that no longer exist.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RemoveNodeTags {
    pub host_names: Vec<String>,
    pub tags: Vec<String>,
}

impl StepKind for RemoveNodeTags {
    const KIND: &'static str = "forget_nodes";

    fn name(&self) -> String {
        "forget nodes".to_owned()
    }

    fn line(&self) -> Option<(Sign, String)> {
        Some((Sign::Remove, format!("tags of {}", self.host_names.join(", "))))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.update_tags(work, &BTreeMap::new(), &self.tags).await.map(|()| None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let exists = |name: &String| cloud.observed.machine(name).is_some();
        assert!(!self.host_names.iter().any(exists), "one of the machines exists");
        cloud.remove_tags(&self.tags);
    }
}

/// Removes the tags that describe the masters' state, before the masters are destroyed. If the run is interrupted, the next
/// apply starts with new masters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RemoveMasterTags {
    pub tags: Vec<String>,
}

impl StepKind for RemoveMasterTags {
    const KIND: &'static str = "disband";

    fn name(&self) -> String {
        "disband the masters".to_owned()
    }

    fn phase(&self) -> Phase {
        Phase::Destruction
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.update_tags(work, &BTreeMap::new(), &self.tags).await.map(|()| None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.remove_tags(&self.tags);
    }
}

impl RunContext<'_> {
    /// Writes the given tags and each machine's new host key and data disk, and removes the tags in `drop`.
    pub(super) async fn write_tags(
        &self,
        work: &Work,
        set: &[(String, String)],
        host_keys: &[String],
        drop: &[String],
    ) -> Result<(), StepError> {
        // The public host key is in the cloud before the machine is created with the private one: SSH never connects to a
        // host whose key was not known before.
        let pairs =
            host_keys.iter().map(|name| (name.clone(), HostKeyPair::generate())).collect::<BTreeMap<_, _>>();
        let keys = pairs.iter().map(|(name, pair)| (identity::host_key_tag(name), pair.public.to_string()));
        let fingerprint = self.desired.key.as_ref().map(|key| key.fingerprint.as_str());
        let set = set.iter().cloned().map(|(key, value)| match fingerprint {
            Some(fingerprint) if identity::is_key_pair_tag(&key) => {
                let mark = identity::key_pair_mark(&value, fingerprint);
                (key, mark)
            }
            _ => (key, value),
        });
        let disks = host_keys.iter().filter_map(|name| self.data_disk_tag(name));
        let tags = set.chain(keys).chain(disks).collect::<BTreeMap<_, _>>();
        let no_disks = host_keys.iter().map(|name| identity::data_disk_tag(name));
        let no_disks = no_disks.filter(|key| !tags.contains_key(key) && self.observed.tag(key).is_some());
        self.update_tags(work, &tags, &no_disks.chain(drop.iter().cloned()).collect::<Vec<_>>()).await?;
        self.known().host_keys.extend(pairs);
        Ok(())
    }

    /// Gives the network these tags, and removes those in `drop`. CloudStack cannot change a tag: one with another value is
    /// removed first.
    pub(super) async fn update_tags(
        &self,
        work: &Work,
        tags: &BTreeMap<String, String>,
        drop: &[String],
    ) -> Result<(), StepError> {
        let write = async |tags: &BTreeMap<String, String>, drop: &[String]| {
            self.write_queued_tags(work, tags, drop).await
        };
        self.tag_queue.write(self.tag_queue.add(tags, drop), write).await
    }

    /// Like [`Self::update_tags`], but lets another step's change take this one along. Writes it alone after some seconds.
    pub(super) async fn update_tags_later(
        &self,
        work: &Work,
        tags: &BTreeMap<String, String>,
        drop: &[String],
    ) -> Result<(), StepError> {
        let change = self.tag_queue.add(tags, drop);
        tokio::select! {
            () = sleep(TAG_DELAY) => {}
            () = self.engine.stop_token.cancelled() => {}
        }
        let write = async |tags: &BTreeMap<String, String>, drop: &[String]| {
            self.write_queued_tags(work, tags, drop).await
        };
        self.tag_queue.write(change, write).await
    }

    async fn write_queued_tags(
        &self,
        work: &Work,
        tags: &BTreeMap<String, String>,
        drop: &[String],
    ) -> Result<(), StepError> {
        let network = self.network_id()?;
        let mut attempt = 1;
        loop {
            let Err(error) = self.try_update_tags(&network, tags, drop).await else { return Ok(()) };
            let pause = match retry_policy::verdict(&error, attempt) {
                Verdict::FailStep | Verdict::StopRun => return Err(error.into()),
                Verdict::Adopt => match retry_policy::LOOKUP_DELAYS.get(attempt as usize - 1) {
                    Some(pause) => *pause,
                    None => return Err(error.into()),
                },
                Verdict::Retry(pause) | Verdict::CheckThenRetry(pause) => pause,
            };
            self.engine.wait_before_retry(work, error, pause).await?;
            let command = ListTags::new().resource_type(NETWORK_RESOURCE_TYPE).resource_id(&network);
            let existing = self.engine.client.list(&command).await?;
            self.known().tags = existing.into_iter().map(|tag| (tag.key, tag.value)).collect();
            attempt += 1;
        }
    }

    async fn try_update_tags(
        &self,
        network: &Id,
        tags: &BTreeMap<String, String>,
        drop: &[String],
    ) -> Result<(), cloudstack::Error> {
        let client = &self.engine.client;
        let existing = self.known().tags.clone();
        let is_obsolete = |key: &&String| {
            tags.get(*key).map_or(drop.contains(key), |value| existing.get(*key) != Some(value))
        };
        // The call names the values too: if it arrives late or twice, it does not remove what was written since.
        let obsolete = existing.iter().filter(|(key, _)| is_obsolete(key)).collect::<Vec<_>>();
        for tags in obsolete.chunks(TAGS_PER_CALL) {
            let list = tags.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect::<TagList>();
            let command = DeleteTags::new(vec![network.clone()], NETWORK_RESOURCE_TYPE).tags(list);
            client.run(&command, JobLength::Short, self.engine.short_job_deadline()).await?;
            self.known().tags.retain(|key, _| !tags.iter().any(|(removed, _)| *removed == key));
        }
        let existing = self.known().tags.clone();
        let missing = tags.iter().filter(|(key, _)| !existing.contains_key(*key)).collect::<Vec<_>>();
        for tags in missing.chunks(TAGS_PER_CALL) {
            let list = tags.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect::<TagList>();
            let command = CreateTags::new(vec![network.clone()], NETWORK_RESOURCE_TYPE, list);
            client.run(&command, JobLength::Short, self.engine.short_job_deadline()).await?;
            let written = tags.iter().map(|(key, value)| ((*key).clone(), (*value).clone()));
            self.known().tags.extend(written);
        }
        Ok(())
    }

    /// Writes the tag that says how many masters the ensemble has, and removes earlier ones.
    pub(super) async fn write_master_count(&self, work: &Work, masters: u16) -> Result<(), StepError> {
        let tag = identity::masters_tag(masters);
        self.update_tags(work, &[(tag.clone(), identity::FLAG_VALUE.to_owned())].into(), &[]).await?;
        let others = self.known().tags.keys().cloned().collect::<Vec<_>>();
        let others = others.into_iter().filter(|key| identity::masters_of_tag(key).is_some() && *key != tag);
        self.update_tags(work, &BTreeMap::new(), &others.collect::<Vec<_>>()).await
    }
}
