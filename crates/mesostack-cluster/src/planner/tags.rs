//! The step that updates the network's tags before machines are created and nodes are configured.

use std::collections::{BTreeMap, BTreeSet};

use super::{Comparison, Prerequisites, agent_groups, key_pairs, moves, snapshot_policies};
use crate::{
    plan::Plan,
    record::{Entry, SetUpMark, Tag, TagKind},
    steps::WriteTags,
};

/// Adds the step, unless the tags are right. `marks` are the tags of the nodes that are configured again.
pub(super) fn add_step(
    comparison: Comparison<'_>,
    mut marks: Vec<Tag>,
    before: &Prerequisites,
    plan: &mut Plan,
) -> Option<usize> {
    let Comparison { observed, machines, .. } = comparison;
    let record = observed.record();
    let host_keys = machines.to_create.iter().map(|machine| machine.host_name.clone()).collect::<Vec<_>>();
    // The tags of the replaced machines. The tag that marks a machine as being removed stays until the new machine is set
    // up: it alone says that the node is to exist again.
    let mut drop = BTreeSet::new();
    for name in &host_keys {
        drop.insert(TagKind::HostKey.key_for(name));
        drop.insert(TagKind::SetUp.key_for(name));
    }
    marks.retain(|(key, _)| !drop.contains(key));

    let wanted = wanted_tags(comparison, marks);
    let set = wanted.into_iter().filter(|tag| !record.has_tag(tag)).collect::<BTreeMap<_, _>>();
    drop.extend(obsolete_keys(comparison));
    // Tags are removed before others are written, and the newest state has to be known at any time.
    if !set.is_empty() {
        let newest = observed.protection();
        let earlier = record.protections.iter().filter(|state| state.revision < newest.revision);
        drop.extend(earlier.map(|state| TagKind::Protection.key_for(state)));
    }
    drop.retain(|key| record.has_key(key) && !set.contains_key(key));
    if set.is_empty() && host_keys.is_empty() && drop.is_empty() {
        return None;
    }

    // The host key tag is needed as long as the old machine exists.
    let mut old_machines = machines.replaced.keys().collect::<Vec<_>>();
    if observed.knows_machines_only_by_tags() {
        old_machines.extend(machines.failed.keys());
    }
    let mut after = before.network.clone();
    after.extend(old_machines.into_iter().filter_map(|name| before.discarded.get(*name)));
    Some(plan.add(WriteTags { set: Vec::from_iter(set), host_keys, drop: Vec::from_iter(drop) }, after, []))
}

/// Lists the tags that the network needs, whether it has these tags or not.
fn wanted_tags(comparison: Comparison<'_>, marks: Vec<Tag>) -> Vec<Tag> {
    let Comparison { desired, observed, machines, ensemble_state } = comparison;
    let mut entries = Vec::from_iter(observed.name_entry(desired.cluster()));
    entries.extend(observed.missing_range_entry(desired));
    let protection = desired.protection(observed);
    if observed.protection() != protection {
        entries.push(Entry::Protection(protection));
    }
    if observed.is_new_cluster() {
        entries.push(Entry::RotatesOutput);
    }
    entries.extend(desired.spec.safe_defaults.iter().copied().map(Entry::SafeDefault));
    if desired.adds_zookeeper_logins(observed) {
        entries.push(Entry::ZooKeeperLogins);
    }
    // A plan for some of the nodes can come from an outdated file.
    let records_teams = desired.changes.only.is_none() || observed.record().teams.is_none();
    if records_teams && !desired.spec.teams.is_empty() {
        entries.push(Entry::Teams(&desired.spec.teams));
    }
    entries.extend(desired.spec.team_labels.iter().map(|(team, label)| Entry::TeamLabel(team, *label)));
    entries.extend(desired.spec.has_had_teams.then_some(Entry::TeamSecrets));
    entries.extend(snapshot_policies::entry(desired, observed, &machines.to_create));
    if let Some(restore) = &desired.restore().cluster {
        entries.push(Entry::Restoring(&restore.backup));
    }
    entries.extend(agent_groups::entries(&machines.to_create));
    entries.extend(moves::extra_entries(desired, &machines.to_create));

    let mut tags = entries.into_iter().map(Entry::tag).collect::<Vec<_>>();
    tags.push(masters_tag(comparison));
    if key_pairs::registers(desired, observed, machines) {
        tags.push(observed.record().key_pair_tag(&desired.spec.access.key_pair));
    }
    tags.extend(marks);
    for wanted in &machines.to_create {
        if wanted.is_master() && ensemble_state.is_replacement(wanted.node.number) {
            tags.push(Entry::SetUp(&wanted.host_name, &SetUpMark::EmptyReplica).tag());
        }
    }
    tags
}

/// Lists the keys of the tags that no longer hold, whether the network has these tags or not.
fn obsolete_keys(comparison: Comparison<'_>) -> Vec<String> {
    let Comparison { desired, observed, machines, ensemble_state } = comparison;
    let (masters_key, _) = masters_tag(comparison);
    let mut keys =
        observed.record().keys(TagKind::Masters).filter(|key| *key != masters_key).collect::<Vec<_>>();
    keys.extend(ensemble_state.obsolete_initializer_tags(observed));
    for name in &observed.changes_of_others.reinstalled {
        keys.push(TagKind::AdmittedOperators.key_for(name));
    }
    if desired.changes.only.is_none() {
        keys.extend(desired.spec.teams.is_empty().then(|| TagKind::Teams.key()));
        let labelled = observed.record().team_labels.keys();
        let removed = labelled.filter(|team| !desired.spec.team_labels.contains_key(*team));
        keys.extend(removed.map(|team| TagKind::TeamLabel.key_for(team)));
    }
    // A line of `[risks]` can end a default, and an interrupted first `apply` can have recorded some that a restored cluster lacks.
    let unwanted = observed.record().safe_defaults.difference(&desired.spec.safe_defaults);
    keys.extend(unwanted.map(|default| TagKind::SafeDefault.key_for(default.name())));
    keys.extend(agent_groups::obsolete_tags(&machines.to_create));
    keys.extend(moves::obsolete_extra_tags(desired, observed));
    keys
}

/// Returns the tag with the present number of masters, or with the file's number for a new ensemble.
fn masters_tag(comparison: Comparison<'_>) -> Tag {
    let masters = match comparison.ensemble_state.masters {
        0 => comparison.desired.spec.cluster.masters,
        present => present,
    };
    Entry::Masters(masters).tag()
}
