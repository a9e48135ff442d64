//! The description of a restore of an application, which the user reads before each question.

use std::fmt;

use jiff::Timestamp;
use mesostack_cluster::PersistentVolume;
use mesostack_messages::time_text;
use miette::Result;
use serde::Serialize;

use super::{
    choice::{AgentSnapshot, Transfer, printable_id},
    fetch::Fetch,
    replaced::ReplacedData,
};
use crate::operation::Operation;

/// The changes that the user is asked about. These are the fields of the event `restore_app`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Overview<'a> {
    pub(super) application: &'a str,
    /// The snapshots from which temporary disks are made.
    pub(super) snapshots: &'a [AgentSnapshot],
    /// True if the backup's definition is deployed.
    pub(super) deploys: bool,
    /// True if a backup was named, but Marathon still has the application.
    pub(super) keeps_definition: bool,
    pub(super) transfers: &'a [Transfer],
    /// The volumes that get a copy from the repository.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub(super) fetches: &'a [Fetch<'a>],
    /// The time of each instance's copy, if the application is created from the repository.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) created_from: Vec<Timestamp>,
    pub(super) owner_changes: &'a [OwnerChange],
    /// The application's volumes that keep their data.
    pub(super) unchanged: Vec<&'a PersistentVolume>,
    /// The saved volumes whose data goes nowhere.
    pub(super) unused: Vec<&'a PersistentVolume>,
    /// The replaced data that an undo puts back.
    pub(super) returned: &'a [ReplacedData],
    pub(super) deleted: &'a [ReplacedData],
    /// The id of the interrupted restore that is finished.
    pub(super) finishes: Option<&'a str>,
    /// True if the temporary disks and the copies of an interrupted restore are removed.
    pub(super) removes_leftovers: bool,
}

/// A volume whose restored files get another owner. Users are names, or numbers that the agent has no names for.
#[derive(Debug, Serialize)]
pub(super) struct OwnerChange {
    pub(super) volume: PersistentVolume,
    pub(super) from: String,
    pub(super) to: String,
}

impl Overview<'_> {
    pub(super) fn show(&self, operation: &Operation<'_>) -> Result<()> {
        operation.show("restore_app", self, self.to_string().trim_end())
    }

    pub(super) fn question(&self) -> &'static str {
        if self.changes_volumes() || !self.created_from.is_empty() {
            "Restore these volumes?"
        } else if self.deploys {
            "Search these snapshots, and deploy the application if they have its data?"
        } else if self.snapshots.is_empty() {
            "Delete this data?"
        } else {
            "Search these snapshots?"
        }
    }

    fn changes_volumes(&self) -> bool {
        !self.transfers.is_empty()
            || !self.fetches.is_empty()
            || !self.returned.is_empty()
            || self.finishes.is_some()
    }
}

impl fmt::Display for Overview<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let application = self.application;
        if self.removes_leftovers {
            writeln!(
                f,
                "  - the temporary disks and the unused copies that an interrupted restore has left"
            )?;
        }
        if let Some(run) = self.finishes {
            writeln!(f, "  ~ the volumes get the data that the interrupted restore {run} has copied")?;
        }
        for AgentSnapshot { agent, snapshot } in self.snapshots {
            writeln!(
                f,
                "  + temporary disk ({}GB) from the snapshot of {agent} of {}",
                snapshot.size_gib,
                snapshot.time()
            )?;
        }
        if self.deploys {
            writeln!(
                f,
                "  + {application}, with the backup's definition. It starts once its volumes have the data"
            )?;
        }
        if self.keeps_definition {
            writeln!(f, "  ! {application} exists, and keeps its present definition")?;
        }
        for Transfer { snapshot, from, to } in self.transfers {
            if from.id == to.id {
                writeln!(f, "  ~ the {to} returns to {}", snapshot.time())?;
            } else {
                writeln!(f, "  ~ the {to} gets the data that the {from} had at {}", snapshot.time())?;
                writeln!(f, "      from {} to {}", printable_id(from), printable_id(to))?;
            }
        }
        for Fetch { to, time, .. } in self.fetches {
            writeln!(f, "  ~ the {to} gets the copy of {} from the repository", time_text(*time))?;
        }
        for time in &self.created_from {
            writeln!(
                f,
                "  + an instance of {application}, with the definition and the data of {}",
                time_text(*time)
            )?;
        }
        for OwnerChange { volume, from, to } in self.owner_changes {
            writeln!(
                f,
                "  ~ in the {volume}, the saved files of the user {from} get the task's present user {to}"
            )?;
        }
        for volume in &self.unchanged {
            writeln!(f, "  ! the {volume} keeps its present data")?;
        }
        for volume in &self.unused {
            writeln!(f, "  ! the saved {volume} is not restored: {}", printable_id(volume))?;
        }
        for ReplacedData { restore, volume } in self.returned {
            writeln!(f, "  ~ the {volume} gets the data back that it had before the restore {restore}")?;
        }
        for ReplacedData { restore, volume } in self.deleted {
            writeln!(
                f,
                "  - the data that the {volume} had before the restore {restore}; this can be the last copy"
            )?;
        }
        if self.changes_volumes() {
            writeln!(
                f,
                "only {application} stops, once the data is ready. Its present data is kept, so that the restore can be undone"
            )?;
        } else if !self.snapshots.is_empty() {
            writeln!(
                f,
                "only these disks can tell where the volumes were. A second plan then says which data goes where"
            )?;
        }
        Ok(())
    }
}
