//! The contents of the persistent volumes on each disk and in each snapshot. A volume's data is a short text.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, Default)]
pub(crate) struct Disks {
    /// The disks and the snapshots, by their ids.
    pub(crate) by_id: BTreeMap<String, Folders>,
    /// The ids of the data disks, by the host names of their agents.
    pub(crate) mounted: BTreeMap<String, String>,
    /// The agents that are prepared for a temporary disk.
    pub(super) expecting: BTreeSet<String>,
    pub(super) are_full: bool,
}

/// The work directory on one disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Folders {
    /// The data, by the ids of the volumes.
    pub(crate) volumes: BTreeMap<String, String>,
    pub(crate) replaced: BTreeMap<Place, String>,
    pub(super) copies: BTreeMap<Place, NextData>,
}

/// The name of a folder that a restore has made.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub(crate) run: String,
    pub(crate) volume: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum NextData {
    HalfCopied,
    Copied(String),
    Replaced(Place),
}

impl Place {
    pub(crate) fn new(run: &str, volume: &str) -> Self {
        Self { run: run.to_owned(), volume: volume.to_owned() }
    }
}

impl Disks {
    /// Gives a new disk or snapshot the present contents of its source.
    pub(crate) fn notice(&mut self, id: &str, source: &str) {
        if !self.by_id.contains_key(id) {
            let folders = self.by_id.get(source).cloned().unwrap_or_default();
            self.by_id.insert(id.to_owned(), folders);
        }
    }

    pub(crate) fn of_agent(&mut self, host: &str) -> Option<&mut Folders> {
        Some(self.by_id.entry(self.mounted.get(host)?.clone()).or_default())
    }

    pub(super) fn in_use(&self) -> impl Iterator<Item = &Folders> {
        self.mounted.values().filter_map(|disk| self.by_id.get(disk))
    }

    /// Returns true if a restore has put some of its copies into their volumes, but not all copies.
    pub(super) fn is_half_swapped(&self) -> bool {
        let mut waiting = self.in_use().flat_map(|folders| folders.copies.keys());
        waiting.any(|copy| {
            self.in_use().flat_map(|folders| folders.replaced.keys()).any(|done| done.run == copy.run)
        })
    }
}

impl Folders {
    /// Puts a copy in the place of its volume, and keeps the data of that volume.
    pub(super) fn swap(&mut self, place: &Place) {
        let next = match self.copies.remove(place).expect("a copy") {
            NextData::HalfCopied => panic!("{} gets half-copied data", place.volume),
            NextData::Copied(data) => data,
            NextData::Replaced(earlier) => self.replaced.remove(&earlier).expect("replaced data"),
        };
        let earlier = self.volumes.insert(place.volume.clone(), next).unwrap_or_default();
        assert_eq!(self.replaced.insert(place.clone(), earlier), None, "two restores have one id");
    }
}
