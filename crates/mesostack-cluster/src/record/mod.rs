//! The record of a cluster in the cloud: its tags, and the marks in display names and display texts.
//!
//! There is no state file, so a later run knows only what the record says. No other code reads or spells a tag or a mark.
//! `docs/formats.md` lists them all.
//!
//! - [`Record::of`] parses the tags of the cluster's network, and [`earlier_forms`] converts the tags of earlier releases for it.
//! - [`Observed::roster`] joins the record with the machines to a list of nodes.
//! - [`Entry`] spells a tag, and [`TagKind`] the key of a tag to remove. Plans carry both as text, which they never look into.
//! - [`Recorder`] changes the tags during a run, and keeps a [copy] of them on a load balancer rule.
//! - In a shared network, the tags and their copy are on [security groups](shared_network). Other code sees them as the network's.
//!
//! [`Observed::roster`]: super::Observed::roster

pub(crate) mod app_restore;
pub mod builds;
mod copy;
pub(crate) mod data_disks;
mod display_names;
pub(crate) mod earlier_forms;
mod entry;
mod host_keys;
mod key_pairs;
mod kind;
mod moves;
mod network;
mod obstacles;
mod operators;
mod parser;
mod peers;
mod queue;
pub(crate) mod ranges;
mod recorder;
mod roster;
mod set_up_mark;
mod shared_network;
pub(crate) mod snapshots;
pub mod templates;
#[cfg(test)]
mod tests;
mod upgrades;

pub(crate) use self::{
    copy::add_deleted_tags,
    display_names::{host_name_of, left_by},
    shared_network::take_record_of_groups,
};
pub(super) use self::{
    display_names::{
        is_left_network, is_retired, is_substitute, left_network_description, other_host_names,
        retired_display_name, substitute_name, with_node_names,
    },
    entry::{Entry, Tag, digest},
    host_keys::HostKeyTags,
    key_pairs::{LONGEST_KEY_PAIR_NAME, with_fingerprint},
    kind::TagKind,
    recorder::Recorder,
    roster::{NodeState, RecordedNode},
};
pub use self::{kind::host_key_tag, network::is_network_of};
pub use crate::state::record::{AppRestore, Decline, NodeRecord, OperatorList, Record, Soak, VolumeSwitch};
pub(crate) use crate::state::record::{
    GrowthPause, MarkedConfiguration, MoveRecord, PendingRemoval, Policies, PublicKey, Published,
    RecordedKey, RecordedKeyPair, RecordedPolicies, RecordedRemoval, SetUpMark, Tags, Target,
};
