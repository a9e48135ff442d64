//! Tags of the cluster's network: what later runs have to know.

use std::{collections::BTreeMap, time::Duration};

use mesostack_config::{Node, SafeDefault};
use mesostack_messages::events::Work;
use mesostack_node::Ensemble;
use remote::HostKeyPair;
use serde::Serialize;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
#[cfg(test)]
use crate::test_model::TestCloud;
use crate::{
    engine::StepError,
    record::{Entry, OperatorList, Tag, TagKind, with_fingerprint},
};

/// The longest time that a change of tags waits for another one.
const TAG_DELAY: Duration = Duration::from_secs(5);

/// Writes tags of the network: its cluster, and new host keys for machines that are about to be created.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct WriteTags {
    /// Tags with known values.
    pub set: Vec<Tag>,
    /// Machines that get a new host key.
    pub host_keys: Vec<String>,
    /// Keys of tags about machines that no longer exist.
    pub drop: Vec<String>,
}

impl WriteTags {
    /// Returns true if the step takes this default from the cluster's record.
    pub fn ends(&self, default: SafeDefault) -> bool {
        self.drop.contains(&TagKind::SafeDefault.key_for(default.name()))
    }

    pub(crate) fn setting(set: Vec<Tag>) -> Self {
        Self { set, host_keys: Vec::new(), drop: Vec::new() }
    }

    pub(crate) fn removing(drop: Vec<String>) -> Self {
        Self { set: Vec::new(), host_keys: Vec::new(), drop }
    }
}

impl StepKind for WriteTags {
    const KIND: &'static str = "write_tags";
    const EFFECT: Effect = Effect::WritesTags;
    const TYPICAL_DURATION: Duration = Duration::from_millis(500);

    fn name(&self) -> String {
        "write tags".to_owned()
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.write_tags(work, &self.set, &self.host_keys, &self.drop).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.update_tags(&self.set, &self.drop);
        for name in &self.host_keys {
            assert_eq!(
                cloud.observed.record().node(name).host_key.as_deref(),
                None,
                "the old host key of {name} was not removed"
            );
            cloud.update_tags(
                &[Entry::HostKey(name, "ssh-ed25519 AAAA").tag()],
                &[TagKind::OwnHostKey.key_for(name)],
            );
        }
    }
}

/// Writes the first tags of a cluster that is created from a backup, before any snapshot is copied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MarkRestore {
    pub set: Vec<Tag>,
}

impl StepKind for MarkRestore {
    const KIND: &'static str = "mark_restore";
    const EFFECT: Effect = Effect::WritesTags;

    fn name(&self) -> String {
        "record the restore".to_owned()
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.write_tags(work, &self.set, &[], &[]).await?;
        Ok(None)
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
    const EFFECT: Effect = Effect::RemovesNode;

    fn name(&self) -> String {
        "forget nodes".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("tags of {}", self.host_names.join(", "))))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.update_tags(work, &[], &self.tags).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let exists = |name: &String| cloud.observed.machine(name).is_some();
        assert!(!self.host_names.iter().any(exists), "one of the machines exists");
        cloud.update_tags(&[], &self.tags);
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
    const EFFECT: Effect = Effect::DisbandsMasters;
    const PHASE: Phase = Phase::Destruction;

    fn name(&self) -> String {
        "disband the masters".to_owned()
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        // The destruction of the cluster's own network needs no tags.
        if !run.desired.changes.recovers && !run.observed.is_in_existing_network() {
            run.record.delete_copy().await;
        }
        run.update_tags(work, &[], &self.tags).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.update_tags(&[], &self.tags);
    }
}

impl RunContext<'_> {
    /// Writes the given tags and each new machine's host keys, data disk and operators, and removes the tags in `drop`.
    pub(super) async fn write_tags(
        &self,
        work: &Work,
        set: &[Tag],
        host_keys: &[String],
        drop: &[String],
    ) -> Result<(), StepError> {
        // The public host key is in the cloud before the machine is created with the private one: SSH never connects to a
        // host whose key was not known before.
        let generate = || {
            host_keys.iter().map(|name| (name.clone(), HostKeyPair::generate())).collect::<BTreeMap<_, _>>()
        };
        let pairs = generate();
        let second_pairs = generate();
        let fingerprint = self.desired.key.as_ref().map(|key| key.fingerprint.as_str());
        let mut tags = set.iter().map(|tag| with_fingerprint(tag.clone(), fingerprint)).collect::<Vec<_>>();
        let mut obsolete = drop.to_vec();
        let operators = OperatorList::of(self.desired.operators(self.observed));
        for (name, pair) in &pairs {
            tags.push(Entry::HostKey(name, &pair.public.to_string()).tag());
            tags.push(Entry::SecondHostKey(name, &second_pairs[name].public.to_string()).tag());
            if let Some(disk) = self.next_data_disk(name) {
                tags.push(Entry::DataDisk(name, &disk).tag());
            }
            if let Some(snapshot) = self.source_of_next_disk(name) {
                tags.push(Entry::DiskSource(name, &snapshot).tag());
            }
            if !operators.is_empty() {
                tags.push(operators.node_tag(name));
            }
            if self.desired.grows_by(name) {
                tags.push(Entry::ScaledAgent(name).tag());
            }
            let of_old_machine =
                [TagKind::DataDisk, TagKind::DiskSource, TagKind::AdmittedOperators, TagKind::ScaledAgent];
            obsolete.extend(
                of_old_machine.iter().chain(&TagKind::OF_OWN_HOST_KEYS).map(|kind| kind.key_for(name)),
            );
        }
        self.update_tags(work, &tags, &obsolete).await?;
        self.known().host_keys.extend(pairs);
        self.known().second_host_keys.extend(second_pairs);
        Ok(())
    }

    /// Gives the network these tags, and removes the other tags whose keys are in `drop`.
    pub(super) async fn update_tags(
        &self,
        work: &Work,
        set: &[Tag],
        drop: &[String],
    ) -> Result<(), StepError> {
        self.record.update(&self.engine, work, &self.record_holder(work).await?, set, drop, None).await
    }

    /// Like [`Self::update_tags`], but lets another step's change take this one along. Writes it alone after some seconds.
    pub(super) async fn update_tags_later(
        &self,
        work: &Work,
        set: &[Tag],
        drop: &[String],
    ) -> Result<(), StepError> {
        self.record
            .update(&self.engine, work, &self.record_holder(work).await?, set, drop, Some(TAG_DELAY))
            .await
    }

    /// Returns the tag that says that a node's machine is set up for an ensemble of masters.
    pub(super) fn set_up_tag(&self, node: &Node, ensemble: Ensemble) -> Result<Tag, StepError> {
        Ok(Entry::SetUp(&self.host_name(node), &self.set_up_mark(node, ensemble)?).tag())
    }

    /// Writes the tag that says how many masters the ensemble has, and removes earlier ones afterwards.
    pub(super) async fn write_master_count(&self, work: &Work, masters: u16) -> Result<(), StepError> {
        let tag = [Entry::Masters(masters).tag()];
        self.update_tags(work, &tag, &[]).await?;
        self.update_tags(work, &tag, &self.record.keys(TagKind::Masters)).await
    }
}
