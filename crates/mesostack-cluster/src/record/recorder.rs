//! Changes the tags of the cluster's network and their copy during a run, and knows their present values.

use std::{
    collections::BTreeSet,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use cloudstack::{
    Error, Id, JobLength, TagList,
    resource::{
        CreateTags, DeleteTags, ListLoadBalancerRules, ListNetworks, ListSecurityGroups,
        SECURITY_GROUP_RESOURCE_TYPE,
    },
};
use jiff::Timestamp;
use mesostack_messages::events::Work;
use tokio::{sync::Mutex as AsyncMutex, time::timeout};

use super::{
    Record, Tag, TagKind, Tags,
    copy::{LAST_SET_UP, has_set_up_mark, last_set_up_in, own_tags},
    kind::PREFIX,
    queue::TagQueue,
};
use crate::{
    engine::{Engine, StepError, retry_policy, retry_policy::Verdict},
    state::{GroupUse, Observed},
};

/// The most tags in one call. The form then has about 40 kB, and fewer than the 1,000 keys that a server may accept.
const TAGS_PER_CALL: usize = 400;

/// The resources that have the tags and their copy.
#[derive(Clone, Copy, Debug)]
enum Holders {
    NetworkAndRule,
    SecurityGroups,
}

impl Holders {
    /// Returns the resource type for the calls about the tags.
    fn type_of_record(self) -> &'static str {
        match self {
            Self::NetworkAndRule => "Network",
            Self::SecurityGroups => SECURITY_GROUP_RESOURCE_TYPE,
        }
    }

    /// Returns the resource type for the calls about the copy.
    fn type_of_copy(self) -> &'static str {
        match self {
            Self::NetworkAndRule => "LoadBalancer",
            Self::SecurityGroups => SECURITY_GROUP_RESOURCE_TYPE,
        }
    }

    /// Reads the tags with their resource, since CloudStack loses rows between the pages of `listTags`. Returns `None` if the
    /// cloud does not list that resource.
    async fn read_record(self, engine: &Engine, id: &Id) -> Result<Option<Tags>, Error> {
        match self {
            Self::NetworkAndRule => {
                let networks = engine.client.list(&ListNetworks::new()).await?;
                Ok(networks.iter().find(|network| network.id == *id).map(|network| own_tags(&network.tags)))
            }
            Self::SecurityGroups => read_group(engine, id).await,
        }
    }

    /// Reads the copy. Returns `None` if the cloud does not list its resource.
    async fn read_copy(self, engine: &Engine, id: &Id) -> Result<Option<Tags>, Error> {
        match self {
            Self::NetworkAndRule => {
                let rules = engine.client.list(&ListLoadBalancerRules::new()).await?;
                Ok(rules.iter().find(|rule| rule.id == *id).map(|rule| own_tags(&rule.tags)))
            }
            Self::SecurityGroups => read_group(engine, id).await,
        }
    }
}

/// Reads the tags of a security group. Returns `None` if the cloud does not list the group.
async fn read_group(engine: &Engine, id: &Id) -> Result<Option<Tags>, Error> {
    let groups = engine.client.list(&ListSecurityGroups::new().keyword(GroupUse::PREFIX)).await?;
    Ok(groups.iter().find(|group| group.id == *id).map(|group| own_tags(&group.tags)))
}

/// The network's tags during a run.
#[derive(Debug)]
pub(crate) struct Recorder {
    record: Mutex<Record>,
    /// The lock is held while tags are written.
    stored: AsyncMutex<StoredTags>,
    queue: TagQueue,
    /// The earliest time that the copy may give as that of the last set-up.
    earliest_set_up: Mutex<Option<Timestamp>>,
}

/// The tags of mesostack that the cloud is known to have.
#[derive(Debug)]
struct StoredTags {
    holders: Holders,
    network: Tags,
    /// The load balancer rule or the security group with the copy, while there is one.
    rule: Option<Id>,
    copy: Tags,
    /// False if updates delete the copy.
    keeps_copy: bool,
}

/// A half of a change. CloudStack cannot change a tag, so a tag with another value is deleted first.
#[derive(Clone, Copy, Debug)]
enum TagCall {
    Delete,
    Create,
}

impl Recorder {
    pub(crate) fn new(observed: &Observed) -> Self {
        let mut tags = observed.record().tags.clone();
        tags.retain(|key, _| key.starts_with(PREFIX));
        let copy = observed.record_copy.clone();
        let earliest_set_up = Mutex::new(last_set_up_in(&copy).max(copy.newest_root_disk));
        let network = copy.on_network.unwrap_or_else(|| tags.clone());
        let holders =
            if observed.is_in_shared_network() { Holders::SecurityGroups } else { Holders::NetworkAndRule };
        let stored = AsyncMutex::new(StoredTags {
            holders,
            network,
            rule: copy.rule,
            copy: copy.tags,
            keeps_copy: true,
        });
        Self { record: Mutex::new(Record::of(tags)), stored, queue: TagQueue::default(), earliest_set_up }
    }

    /// Reads the record with the changes that this run has written so far.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&Record) -> T) -> T {
        read(&self.record())
    }

    /// Lists the keys of the present tags of a kind.
    pub(crate) fn keys(&self, kind: TagKind) -> Vec<String> {
        self.read(|record| record.keys(kind).collect())
    }

    /// Notes the server's time at which this run has given a machine a new root disk. Later plans then take that disk for ours.
    pub(crate) fn note_root_disk(&self, created: Option<Timestamp>) {
        let mut earliest = self.earliest_set_up.lock().unwrap_or_else(PoisonError::into_inner);
        *earliest = created.max(*earliest);
    }

    /// Makes the next update write the copy to another rule. Deletes the copy from the earlier rule.
    pub(crate) async fn move_copy(&self, engine: &Engine, rule: Id) {
        let mut stored = self.stored.lock().await;
        // Others may have deleted the earlier rule meanwhile.
        stored.change_copy(engine, TagCall::Delete, &Tags::new()).await.ok();
        stored.rule = Some(rule);
        stored.copy = Tags::new();
        stored.keeps_copy = true;
    }

    /// Makes the next update delete the whole copy. CloudStack can keep the tags of a deleted rule, so that update precedes the
    /// deletion of the rule.
    pub(crate) async fn delete_copy(&self) {
        self.stored.lock().await.keeps_copy = false;
    }

    /// Adds a change to the next update, so that the change needs no call of its own.
    pub(crate) fn add_to_next_update(&self, set: &[Tag], drop: &[String]) {
        self.queue.add(set, drop);
    }

    /// Gives the network the tags in `set`, and removes the other tags whose keys are in `drop`. With a `delay`, the change waits
    /// that long for another change that takes it along.
    ///
    /// Every update also writes the tags that others have deleted, and completes the copy.
    pub(crate) async fn update(
        &self,
        engine: &Engine,
        work: &Work,
        network: &Id,
        set: &[Tag],
        drop: &[String],
        delay: Option<Duration>,
    ) -> Result<(), StepError> {
        let change = self.queue.add(set, drop);
        if let Some(delay) = delay {
            timeout(delay, engine.stop_token.cancelled()).await.ok();
        }
        let write = async |set: &Tags, drop: &[String]| {
            let mut stored = self.stored.lock().await;
            let earliest = *self.earliest_set_up.lock().unwrap_or_else(PoisonError::into_inner);
            let now = engine.client.now().max(earliest.unwrap_or_default());
            let mut attempt = 1;
            while let Err(error) = self.write(engine, network, &mut stored, set, drop, now).await {
                let pause = match retry_policy::verdict(&error, attempt) {
                    Verdict::FailStep | Verdict::StopRun => None,
                    Verdict::Adopt => retry_policy::LOOKUP_DELAYS.get(attempt as usize - 1).copied(),
                    Verdict::Retry(pause) | Verdict::CheckThenRetry(pause) => Some(pause),
                };
                let Some(pause) = pause else { return Err(error.into()) };
                engine.wait_before_retry(work, error, pause).await?;
                // Lists can show a new resource late. If it has unknown tags, the next attempt fails and reads again.
                if let Some(listed) = stored.holders.read_record(engine, network).await? {
                    stored.network = listed;
                }
                // Others may have deleted tags since the plan was made.
                let mut tags = self.record().tags.clone();
                tags.retain(|key, value| stored.copy.get(key) == Some(value));
                tags.extend(stored.network.clone());
                self.set_tags(tags);
                attempt += 1;
            }
            Ok(())
        };
        self.queue.write(change, write).await
    }

    /// Makes the calls for a change, in the order that [`copy`](super::copy) explains.
    async fn write(
        &self,
        engine: &Engine,
        network: &Id,
        stored: &mut StoredTags,
        set: &Tags,
        drop: &[String],
        now: Timestamp,
    ) -> Result<(), Error> {
        let mut present = self.record().tags.clone();
        let mut wanted = present.clone();
        let drop = BTreeSet::from_iter(drop);
        wanted.retain(|key, _| !drop.contains(key));
        wanted.extend(set.clone());
        let copy = stored.wanted_copy(&wanted, set, now);

        let kind = stored.holders.type_of_record();
        stored.change_copy(engine, TagCall::Delete, &copy).await?;
        TagCall::Delete.send(engine, kind, network, &mut stored.network, &wanted).await?;
        present.retain(|key, value| wanted.get(key) == Some(value));
        self.set_tags(present);
        TagCall::Create.send(engine, kind, network, &mut stored.network, &wanted).await?;
        self.set_tags(wanted);
        stored.change_copy(engine, TagCall::Create, &copy).await
    }

    /// Parses the tags, unless the record has them already.
    fn set_tags(&self, tags: Tags) {
        let mut record = self.record();
        if record.tags != tags {
            *record = Record::of(tags);
        }
    }

    fn record(&self) -> MutexGuard<'_, Record> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl StoredTags {
    /// Makes one half of a change to the copy. Does nothing if the rule is gone: the step that creates the next rule writes the copy.
    async fn change_copy(&mut self, engine: &Engine, call: TagCall, wanted: &Tags) -> Result<(), Error> {
        let Some(id) = self.rule.clone() else { return Ok(()) };
        let Err(error) = call.send(engine, self.holders.type_of_copy(), &id, &mut self.copy, wanted).await
        else {
            return Ok(());
        };
        let Ok(listed) = self.holders.read_copy(engine, &id).await else { return Err(error) };
        match listed {
            Some(copy) => self.copy = copy,
            // Lists can show a new rule late.
            None if error.is_outcome_unknown() || error.is_conflict() => {}
            None => self.rule = None,
        }
        if self.rule.is_some() { Err(error) } else { Ok(()) }
    }

    /// Returns the tags that the copy is to have when the network has the `wanted` tags, of which this change writes `set`.
    fn wanted_copy(&self, wanted: &Tags, set: &Tags, now: Timestamp) -> Tags {
        if !self.keeps_copy {
            return Tags::new();
        }
        // A mark or a host key that the copy lacks can be from an earlier version, which has not updated the time.
        let is_new = |(key, value): (&String, &String)| {
            matches!(TagKind::of(key), Some((TagKind::SetUp | TagKind::HostKey, _)))
                && self.copy.get(key) != Some(value)
        };
        let has_later_set_up = has_set_up_mark(set) || wanted.iter().any(is_new);
        let mut copy = wanted.clone();
        if !has_later_set_up && let Some(time) = self.copy.get(LAST_SET_UP) {
            copy.insert(LAST_SET_UP.to_owned(), time.clone());
        } else if has_set_up_mark(wanted) {
            copy.insert(LAST_SET_UP.to_owned(), now.to_string());
        }
        copy
    }
}

impl TagCall {
    /// Deletes the tags of a resource that are not `wanted`, or creates the wanted tags that it lacks. Keeps `present` true.
    async fn send(
        self,
        engine: &Engine,
        kind: &str,
        id: &Id,
        present: &mut Tags,
        wanted: &Tags,
    ) -> Result<(), Error> {
        let differing = match self {
            Self::Delete => difference(present, wanted),
            Self::Create => difference(wanted, present),
        };
        for tags in differing.chunks(TAGS_PER_CALL) {
            let ids = vec![id.clone()];
            let list = tags.iter().cloned().collect::<TagList>();
            match self {
                Self::Delete => {
                    // The call names the values too: if it arrives late or twice, it does not remove what was written since.
                    engine.run_job(&DeleteTags::new(ids, kind).tags(list), JobLength::Short).await?;
                    present.retain(|key, _| tags.iter().all(|(removed, _)| removed != key));
                }
                Self::Create => {
                    engine.run_job(&CreateTags::new(ids, kind, list), JobLength::Short).await?;
                    present.extend(tags.iter().cloned());
                }
            }
        }
        Ok(())
    }
}

/// Returns the tags that `other` lacks, or has with another value.
fn difference(tags: &Tags, other: &Tags) -> Vec<Tag> {
    tags.iter()
        .filter(|(key, value)| other.get(*key) != Some(*value))
        .map(|(key, value)| (key.clone(), value.clone()))
        .collect()
}
