//! Changes the tags of the cluster's network during a run, and knows their present values.

use std::{
    collections::BTreeSet,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use cloudstack::{
    Id, JobLength, TagList,
    resource::{CreateTags, DeleteTags, ListTags},
};
use tokio::time::timeout;

use super::{Record, Tag, TagKind, Tags, queue::TagQueue};
use crate::{
    cluster::{
        engine::{
            Engine, StepError,
            retry_policy::{self, Verdict},
        },
        state::Observed,
    },
    events::Work,
};

/// The most tags in one call. The form then has about 40 kB, and fewer than the 1,000 keys that a server may accept.
const TAGS_PER_CALL: usize = 400;
/// The resource type of a network in tag calls.
const RESOURCE_TYPE: &str = "Network";

/// The network's tags during a run.
#[derive(Debug)]
pub(in crate::cluster) struct Recorder {
    tags: Mutex<Tags>,
    queue: TagQueue,
}

impl Recorder {
    pub(in crate::cluster) fn new(observed: &Observed) -> Self {
        let tags = observed.network.as_ref().map(|network| network.tags.clone());
        Self { tags: Mutex::new(tags.unwrap_or_default()), queue: TagQueue::default() }
    }

    /// Reads the record with the changes that this run has written so far.
    pub(in crate::cluster) fn read<T>(&self, read: impl FnOnce(Record<'_>) -> T) -> T {
        read(Record::of(&self.tags()))
    }

    /// Lists the keys of the present tags of a kind.
    pub(in crate::cluster) fn keys(&self, kind: TagKind) -> Vec<String> {
        self.read(|record| record.keys(kind).collect())
    }

    /// Gives the network the tags in `set`, and removes the other tags whose keys are in `drop`. With a `delay`, the change waits
    /// that long for another change that takes it along.
    pub(in crate::cluster) async fn update(
        &self,
        (engine, work): (&Engine, &Work),
        network: &Id,
        (set, drop): (&[Tag], &[String]),
        delay: Option<Duration>,
    ) -> Result<(), StepError> {
        let change = self.queue.add(set, drop);
        if let Some(delay) = delay {
            timeout(delay, engine.stop_token.cancelled()).await.ok();
        }
        let write = async |set: &Tags, drop: &[String]| {
            let mut attempt = 1;
            while let Err(error) = self.write(engine, network, set, drop).await {
                let pause = match retry_policy::verdict(&error, attempt) {
                    Verdict::FailStep | Verdict::StopRun => None,
                    Verdict::Adopt => retry_policy::LOOKUP_DELAYS.get(attempt as usize - 1).copied(),
                    Verdict::Retry(pause) | Verdict::CheckThenRetry(pause) => Some(pause),
                };
                let Some(pause) = pause else { return Err(error.into()) };
                engine.wait_before_retry(work, error, pause).await?;
                let listed = engine
                    .client
                    .list(&ListTags::new().resource_type(RESOURCE_TYPE).resource_id(network))
                    .await?;
                *self.tags() = listed.into_iter().map(|tag| (tag.key, tag.value)).collect();
                attempt += 1;
            }
            Ok(())
        };
        self.queue.write(change, write).await
    }

    /// Makes the calls for a change. CloudStack cannot change a tag, so a tag with another value is removed first.
    async fn write(
        &self,
        engine: &Engine,
        network: &Id,
        set: &Tags,
        drop: &[String],
    ) -> Result<(), cloudstack::Error> {
        let list = |tags: &[Tag]| tags.iter().cloned().collect::<TagList>();
        let drop = BTreeSet::from_iter(drop);
        let is_obsolete =
            |(key, value): &Tag| set.get(key).map_or_else(|| drop.contains(key), |wanted| wanted != value);
        // The call names the values too: if it arrives late or twice, it does not remove what was written since.
        let obsolete = self.tags().clone().into_iter().filter(is_obsolete).collect::<Vec<_>>();
        for tags in obsolete.chunks(TAGS_PER_CALL) {
            let command = DeleteTags::new(vec![network.clone()], RESOURCE_TYPE).tags(list(tags));
            engine.client.run(&command, JobLength::Short, engine.short_job_deadline()).await?;
            self.tags().retain(|key, _| tags.iter().all(|(removed, _)| removed != key));
        }
        let missing =
            set.clone().into_iter().filter(|(key, _)| !self.tags().contains_key(key)).collect::<Vec<_>>();
        for tags in missing.chunks(TAGS_PER_CALL) {
            let command = CreateTags::new(vec![network.clone()], RESOURCE_TYPE, list(tags));
            engine.client.run(&command, JobLength::Short, engine.short_job_deadline()).await?;
            self.tags().extend(tags.iter().cloned());
        }
        Ok(())
    }

    fn tags(&self) -> MutexGuard<'_, Tags> {
        self.tags.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
