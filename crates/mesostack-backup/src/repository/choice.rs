//! The choice of a run among the folders of a store. Pure functions.
//!
//! A cluster begins a new folder after a restore and with a new key, and names the folder that it follows. Only such a line of
//! folders counts as one cluster. So the newest run of a rehearsal, or of a cluster that was created by mistake, is never chosen unasked.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use mesostack_messages::{first_few, time_text};
use mesostack_node::{one_line, repository::OpenFolder};

use super::{Refusal, WantedRun, restic::Snapshot};

/// The time without a run after which a cluster counts as gone, if a restored copy of it still saves itself.
const LONGEST_SILENCE: SignedDuration = SignedDuration::from_hours(7 * 24);

/// A cluster's folder.
#[derive(Debug)]
pub(super) struct Folder {
    pub(super) name: String,
    pub(super) follows: Option<String>,
    /// True if the folder's cluster has its data from a restore, and so can be a rehearsal.
    pub(super) is_restored: bool,
    /// `None` if no key fits.
    pub(super) open: Option<OpenFolder>,
    pub(super) snapshots: Vec<Snapshot>,
}

impl Folder {
    /// Lists the snapshots with the cluster's own data. Each ends a run.
    fn runs(&self) -> impl Iterator<Item = &Snapshot> {
        self.snapshots.iter().filter(|one| one.tag("part") == Some("cluster"))
    }

    fn first_time(&self) -> Option<Timestamp> {
        self.runs().map(|run| run.time).min()
    }

    fn last_time(&self) -> Option<Timestamp> {
        self.runs().map(|run| run.time).max()
    }

    /// Returns true if this folder has taken over from the other one, which has got no run since.
    fn continues(&self, earlier: &Self) -> bool {
        let mut last_times = self.last_time().zip(earlier.last_time()).into_iter();
        let has_outlived = last_times.any(|(own, other)| own.duration_since(other) > LONGEST_SILENCE);
        let is_next = self.follows.as_ref() == Some(&earlier.name) && self.first_time() > earlier.last_time();
        is_next && (!self.is_restored || has_outlived)
    }

    /// Returns the times of an application's copies, by the beginnings of their ids.
    fn copies<'a>(&'a self, application: &'a str) -> BTreeMap<&'a str, Timestamp> {
        let own = self.snapshots.iter().filter(|one| one.tag("application") == Some(application));
        own.filter_map(|one| Some((one.id.get(..8)?, one.time))).collect()
    }

    fn describe(&self) -> String {
        let times = self.first_time().zip(self.last_time());
        let runs = times.map(|(first, last)| format!("from {} to {}", time_text(first), time_text(last)));
        format!("\n  {}: {}", one_line(&self.name), runs.as_deref().unwrap_or("encrypted to other keys"))
    }
}

/// Lists the folders of a cluster, or the named folder, and those that they follow.
pub(super) fn folders_to_read<'a>(
    shared_keys: &'a [Snapshot],
    source: &str,
) -> Result<BTreeSet<&'a str>, Refusal> {
    let is_wanted = |one: &&Snapshot| [one.tag("cluster"), one.tag("folder")].contains(&Some(source));
    let mut names =
        BTreeSet::from_iter(shared_keys.iter().filter(is_wanted).filter_map(|one| one.tag("folder")));
    if names.is_empty() {
        let known = BTreeSet::from_iter(shared_keys.iter().filter_map(|one| one.tag("folder")));
        return Err(Refusal::UnknownSource {
            name: one_line(source),
            known: one_line(&first_few(&Vec::from_iter(known), 20)),
        });
    }
    loop {
        let read =
            shared_keys.iter().filter(|one| one.tag("folder").is_some_and(|name| names.contains(name)));
        let followed =
            Vec::from_iter(read.filter_map(|one| one.tag("follows")).filter(|name| !names.contains(name)));
        if followed.is_empty() {
            return Ok(names);
        }
        names.extend(followed);
    }
}

/// Chooses the newest run that fits, in the cluster's last folder or in those before it.
pub(super) fn run<'a>(
    folders: &'a [Folder],
    wanted: WantedRun<'_>,
) -> Result<(&'a OpenFolder, &'a Snapshot), Refusal> {
    let mut next = Some(last_folder(folders, wanted.source)?);
    // The earlier folder's later runs are those of another cluster.
    let mut taken_over_at = Timestamp::MAX;
    let mut oldest = None;
    for _ in folders {
        let Some(folder) = next else { break };
        let open =
            folder.open.as_ref().ok_or_else(|| Refusal::WrongKey { folder: one_line(&folder.name) })?;
        let copies = wanted.application.map(|application| folder.copies(application));
        let time_of_data = |run: &Snapshot| match &copies {
            Some(copies) => run.values("uses").filter_map(|id| copies.get(id).copied()).max(),
            None => Some(run.time),
        };
        let own = folder.runs().filter(|run| run.time < taken_over_at);
        let dated = Vec::from_iter(own.filter_map(|run| Some((time_of_data(run)?, run))));
        // Users and tags name whole seconds.
        let fitting = dated
            .iter()
            .filter(|(time, _)| wanted.before.is_none_or(|last| time.as_second() <= last.as_second()));
        if let Some((_, run)) = fitting.max_by_key(|(_, run)| run.time) {
            return Ok((open, run));
        }
        oldest = dated.iter().map(|(time, _)| *time).min().or(oldest);
        taken_over_at = folder.first_time().unwrap_or(taken_over_at);
        next = folders
            .iter()
            .find(|earlier| folder.follows.as_ref() == Some(&earlier.name) && earlier.open.is_some());
    }
    Err(Refusal::NoRun {
        what: one_line(wanted.application.unwrap_or(wanted.source)),
        before: wanted.before.map(|time| format!(" from {} or earlier", time_text(time))).unwrap_or_default(),
        advice: oldest.map_or("`mesostack status` shows which copies a cluster has".to_owned(), |time| {
            format!("the oldest copy is from {}", time_text(time))
        }),
    })
}

/// Returns the named folder, or the only folder of the named cluster that no other one continues.
fn last_folder<'a>(folders: &'a [Folder], source: &str) -> Result<&'a Folder, Refusal> {
    if let Some(named) = folders.iter().find(|folder| folder.name == source) {
        return Ok(named);
    }
    let own = Vec::from_iter(
        folders.iter().filter(|one| one.name.rsplit_once('-').is_some_and(|(cluster, _)| cluster == source)),
    );
    let is_last = |folder: &&Folder| {
        let may_have_runs = folder.open.is_none() || folder.last_time().is_some();
        may_have_runs && !own.iter().any(|later| later.continues(folder))
    };
    let mut last = Vec::from_iter(own.iter().copied().filter(is_last));
    last.sort_by_key(|folder| folder.first_time());
    match last[..] {
        [only] => Ok(only),
        [] => Err(Refusal::NoRun {
            what: one_line(source),
            before: String::new(),
            advice: "no run of that cluster has finished, or its folders were deleted".to_owned(),
        }),
        [first, ..] => Err(Refusal::SeveralClusters {
            cluster: one_line(source),
            folders: last.iter().map(|folder| folder.describe()).collect(),
            example: one_line(&first.name),
        }),
    }
}
