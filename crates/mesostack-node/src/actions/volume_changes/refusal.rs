//! The reasons why an application cannot get a new reservation.

use std::fmt::Display;

use miette::Diagnostic;

use crate::{data::one_line::one_line, placement::NoPlace};

/// A change that was refused before it has begun.
#[derive(Debug, thiserror::Error)]
#[error("{id} cannot keep its persistent volumes in this change: {reason}")]
pub struct VolumeRefusal {
    pub id: String,
    pub reason: Reason,
}

#[derive(Debug, thiserror::Error)]
pub enum Reason {
    #[error("the nodes have the programs of an earlier release")]
    OutdatedNodes,
    #[error("the masters have no usable answer: {0}")]
    NoAnswer(String),
    #[error("{}", one_line(.0))]
    OfMasters(String),
    #[error("the volume {} on {agent} has {used} MB of data, which is more than its new size of {size} MB", one_line(.name))]
    TooSmall { name: String, agent: String, used: u64, size: u64 },
    #[error("{agent} has not counted the files of the volume {} in time, so they may not fit into a smaller volume", one_line(.name))]
    Unmeasured { name: String, agent: String },
    #[error("{agent} has no folder for the volume {}", one_line(.name))]
    Missing { name: String, agent: String },
    #[error("only volumes of the type `root` can get other volumes' data")]
    OtherDisk,
    #[error("Marathon gives no new reservation the role {}", one_line(.role))]
    Role { role: String, possible: String },
    #[error("a restore of its volumes has not finished")]
    Restore,
    #[error("{with_volumes} instances have volumes, and Marathon would choose any {wanted} of them")]
    SpareVolumes { with_volumes: usize, wanted: u32 },
    #[error("{}", match .0 {
        NoPlace::NoRoom => "no agent that can take its volumes has room for it within its constraints",
        NoPlace::Quota => "it would exceed the quota of its role",
        NoPlace::Competitor => "another application waits for room, and could take its place while it is stopped",
    })]
    NoPlace(NoPlace),
}

impl Reason {
    pub fn about(self, id: &str) -> VolumeRefusal {
        VolumeRefusal { id: id.to_owned(), reason: self }
    }
}

impl From<mesos::Error> for Reason {
    fn from(error: mesos::Error) -> Self {
        match error {
            mesos::Error::Status { status: 403, text, .. } => Self::OfMasters(text),
            other => Self::NoAnswer(other.to_string()),
        }
    }
}

impl VolumeRefusal {
    /// Returns what to do about it.
    pub fn next_step(&self) -> String {
        let id = &self.id;
        match &self.reason {
            Reason::OutdatedNodes => "an operator has to run `mesostack apply`".to_owned(),
            Reason::NoAnswer(_) | Reason::OfMasters(_) => {
                "`mesostack status` shows the cluster's health. Then run the command again".to_owned()
            }
            Reason::TooSmall { .. } => "choose a larger size, or delete data first".to_owned(),
            Reason::Unmeasured { .. } => "keep the size, or run the command again".to_owned(),
            Reason::Missing { .. } => {
                format!("`mesostack apps show {id}` says whether the volume is lost, and how to go on then")
            }
            Reason::OtherDisk => "give the changed definition a new id, and copy the data".to_owned(),
            Reason::Role { possible, .. } => format!("deploy it with the role {}", one_line(possible)),
            Reason::Restore => {
                format!("finish it with `mesostack restore --app {id}`, or give it up with --cancel")
            }
            Reason::SpareVolumes { with_volumes, .. } => {
                format!("make this change with {with_volumes} instances, and scale afterwards")
            }
            Reason::NoPlace(NoPlace::NoRoom) => {
                "ask for less or change the constraints, or add agents in mesostack.toml and run `mesostack apply`".to_owned()
            }
            Reason::NoPlace(NoPlace::Quota) => "ask for less, or let an operator raise the limit".to_owned(),
            Reason::NoPlace(NoPlace::Competitor) => {
                "`mesostack status` names the waiting application: give it room, or scale it down".to_owned()
            }
        }
    }
}

impl Diagnostic for VolumeRefusal {
    fn help<'a>(&'a self) -> Option<Box<dyn Display + 'a>> {
        Some(Box::new(self.next_step()))
    }
}
